/* SPDX-License-Identifier: Apache-2.0 */
/* person.c — somebody, as the directory knows him: his entry, whether it is his password, his groups. */
#include <string.h>

#include "auth/ldap/ldap_private.h"
#include "base/json.h"
#include "base/log.h"
#include "base/template.h"
#include "core/engine/identity.h"
#include "core/engine/request.h"

/* ---- What somebody typed, where other characters would mean something ---- */

/* In a DN (RFC 4514, 2.4). Bytes beyond ASCII stay, as UTF-8. */
static const char *escape_dn(struct request *req, const char *value)
{
    struct buf text = BUF_INIT;
    size_t len = strlen(value);
    for (size_t i = 0; i < len; i++) {
        bool is_edge = (i == 0 && strchr(" #", value[i]) != NULL) || (i == len - 1 && value[i] == ' ');
        if ((unsigned char)value[i] < ' ' || value[i] == 0x7f)
            buf_printf(&text, "\\%02x", (unsigned char)value[i]);
        else if (is_edge || strchr("\"+,;<>\\=#", value[i]) != NULL)
            buf_printf(&text, "\\%c", value[i]);
        else
            buf_put_u8(&text, (uint8_t)value[i]);
    }
    const char *escaped = arena_strdup(&req->arena, buf_str(&text));
    buf_close(&text);
    return escaped;
}

/* RFC 4515, 3. */
const char *ldap_escape_filter(struct request *req, const char *value)
{
    struct buf text = BUF_INIT;
    for (; *value != '\0'; value++) {
        if ((unsigned char)*value < ' ' || strchr("()*\\", *value) != NULL || (unsigned char)*value >= 0x7f)
            buf_printf(&text, "\\%02x", (unsigned char)*value);
        else
            buf_put_u8(&text, (uint8_t)*value);
    }
    const char *escaped = arena_strdup(&req->arena, buf_str(&text));
    buf_close(&text);
    return escaped;
}

/* ---- His entry ---- */

int ldap_find_entries(struct request *req, const struct person *person, const struct search *search,
                      json_t **ret_entries, struct err *err)
{
    int rc = directory_search(person->directory, search, ret_entries, err);
    if (rc == OK)
        request_own(req, *ret_entries);
    return rc;
}

int ldap_fail_lookup(struct request *req, const struct err *err)
{
    if (err->code != ERR_UPSTREAM) /* the core logs those */
        login_log_unknown(req, err_text(err));
    if (err->code == ERR_NOTFOUND || err->code == ERR_DENIED)
        return fail(req, ERR_INVALID, "ldap operation failed: he may not look for groups: set binddn");
    return fail_with(req, err);
}

static const char *with_domain(struct request *req, const json_t *config, const char *name)
{
    const char *domain = json_str(config, "upndomain", "");
    return domain[0] != '\0' ? arena_join(&req->arena, name, "@", domain, NULL) : name;
}

static bool looks_for_people(const json_t *config)
{
    return json_flag(config, "discoverdn", false) ||
           (json_str(config, "binddn", "")[0] != '\0' && json_str(config, "bindpass", "")[0] != '\0');
}

#define USUAL_FILTER "({{.UserAttr}}={{.Username}})"

/* An empty one is as none. */
const char *ldap_user_filter(const json_t *config)
{
    const char *filter = json_str(config, "userfilter", "");
    return filter[0] != '\0' ? filter : USUAL_FILTER;
}

/* Whether people are found by userattr, and not by another attribute of theirs. */
static bool is_found_by_attribute(const json_t *config)
{
    return json_str(config, "upndomain", "")[0] == '\0' && strstr(ldap_user_filter(config), ".UserAttr") != NULL;
}

const char *ldap_choose_value(struct request *req, const json_t *values, const char *typed)
{
    const json_t *value;
    size_t i;
    json_array_foreach(values, i, value)
    {
        if (json_array_size(values) == 1 ||
            strcmp(ldap_name(req, NULL, json_string_value(value)), ldap_name(req, NULL, typed)) == 0)
            return json_string_value(value);
    }
    return "";
}

/*
 * How the directory writes what he logs in by is his name here: he may have typed it in any way that it takes for that.
 * Where it does not say it, what he typed is, and his entry tells that it is always the same one who is guessed at.
 */
static void take_entry(struct request *req, const json_t *config, const json_t *entry, struct person *person)
{
    const json_t *values = json_object_get(entry, "values");
    person->exists = true;
    person->dn = json_str(entry, "dn", "");
    person->alias = ldap_choose_value(req, values, person->typed);
    person->account = person->dn;
    if (!is_found_by_attribute(config) || person->alias[0] == '\0')
        return;
    person->name = ldap_name(req, config, person->alias);
    if (json_array_size(values) == 1) /* with several, failed logins by all of them count together */
        person->account = person->name;
}

int ldap_render_filter(struct request *req, const char *template, const struct template_field *fields,
                       const char **ret_filter, struct err *err)
{
    int rc = template_render(template, fields, &req->arena, ret_filter, err);
    if (rc == OK && (*ret_filter)[strspn(*ret_filter, " \t\r\n")] != '(')
        *ret_filter = arena_join(&req->arena, "(", *ret_filter, ")", NULL);
    return rc;
}

static int render_filter(struct request *req, const char *template, const char *attribute, const char *name,
                         const char **ret_filter, struct err *err)
{
    const struct template_field fields[] = {{"UserAttr", attribute}, {"Username", name}, {0}};
    return ldap_render_filter(req, template, fields, ret_filter, err);
}

/* A filter for what he typed. Where people may log in by their account's name too, all of it holds for that name. */
static int filter_for(struct request *req, const json_t *config, const char *template, const struct person *person,
                      const char **ret_filter, struct err *err)
{
    bool has_domain = json_str(config, "upndomain", "")[0] != '\0';
    const char *typed = ldap_escape_filter(req, person->typed), *by_account;
    const char *attribute =
        has_domain ? "userPrincipalName" : ldap_escape_filter(req, json_str(config, "userattr", ""));
    int rc = render_filter(req, template, attribute, with_domain(req, config, typed), ret_filter, err);
    if (rc != OK || !has_domain || !json_flag(config, "enable_samaccountname_login", false))
        return rc;
    rc = render_filter(req, template, "sAMAccountName", typed, &by_account, err);
    if (rc == OK)
        *ret_filter = arena_join(&req->arena, "(|", *ret_filter, by_account, ")", NULL);
    return rc;
}

/* ret_entry: NULL unless exactly one entry matches. A wrong userdn refuses everybody, so the log names it. */
static int find_only_entry(struct request *req, const struct person *person, struct search *search,
                           const json_t **ret_entry, struct err *err)
{
    json_t *entries = NULL;
    search->max = 2;
    int rc = ldap_find_entries(req, person, search, &entries, err);
    if (rc == ERR_NOTFOUND)
        login_log_unknown(req, arena_printf(&req->arena, "%s; is userdn right, and readable?", err_text(err)));
    *ret_entry = json_array_size(entries) == 1 ? json_array_get(entries, 0) : NULL;
    return rc == ERR_NOTFOUND ? OK : rc;
}

static int look_for(struct request *req, const json_t *config, struct person *person, struct err *err)
{
    struct search search = {.base = json_str(config, "userdn", ""), .attribute = json_str(config, "userattr", "")};
    const json_t *entry = NULL;
    int rc = ldap_bind_as_service(req, person->directory, config, err);
    if (rc == OK)
        rc = filter_for(req, config, ldap_user_filter(config), person, &search.filter, err);
    if (rc == OK)
        rc = find_only_entry(req, person, &search, &entry, err);
    if (entry != NULL)
        take_entry(req, config, entry, person);
    return rc;
}

/* Where nobody may look for people, his entry is where the config says, and he exists if he was here before. */
static int guess_entry(struct request *req, const json_t *config, struct person *person)
{
    const char *escaped = escape_dn(req, person->typed);
    person->dn = json_str(config, "upndomain", "")[0] != '\0'
                     ? with_domain(req, config, escaped)
                     : arena_join(&req->arena, json_str(config, "userattr", ""), "=", escaped, ",",
                                  json_str(config, "userdn", ""), NULL);
    person->alias = person->dn;
    return holder_has_alias(req, person_alias(config, person), &person->exists);
}

static bool is_ascii(const char *text)
{
    while (*text > 0)
        text++;
    return *text == '\0';
}

/*
 * Beyond ASCII, a directory takes many spellings for one name. Where nobody could ask before which one is his, the
 * others are refused with the right password, too: so nobody can go on guessing by them.
 */
static bool is_spelt(struct request *req, const json_t *config, const struct person *person)
{
    bool has_domain = json_str(config, "upndomain", "")[0] != '\0';
    const char *attribute = has_domain ? "userPrincipalName" : json_str(config, "userattr", "");
    const char *typed = with_domain(req, config, ldap_escape_filter(req, person->typed));
    const struct search search = {.base = json_str(config, "userdn", ""),
                                  .filter = arena_join(&req->arena, "(", attribute, "=", typed, ")", NULL),
                                  .attribute = attribute,
                                  .max = 1};
    json_t *entries, *value;
    size_t i;
    if (looks_for_people(config) || is_ascii(person->typed))
        return true;
    if (ldap_find_entries(req, person, &search, &entries, NULL) != OK)
        return false;
    json_array_foreach(json_object_get(json_array_get(entries, 0), "values"), i, value)
    {
        if (strcmp(ldap_name(req, config, json_string_value(value)),
                   ldap_name(req, config, with_domain(req, config, person->typed))) == 0)
            return true;
    }
    return false;
}

const char *person_alias(const json_t *config, const struct person *person)
{
    return json_flag(config, "username_as_alias", false) ? person->name : person->alias;
}

/* ---- All of it ---- */

/* A bind as name@domain does not tell whose entry that is: Active Directory also accepts the account's name there. */
static int own_entry_search(struct request *req, const json_t *config, const struct person *person, struct search *ret,
                            struct err *err)
{
    bool has_domain = json_str(config, "upndomain", "")[0] != '\0';
    const char *by_name;
    *ret = (struct search){.base = has_domain ? json_str(config, "userdn", "") : person->dn, .is_alone = !has_domain};
    int rc = filter_for(req, config, ldap_user_filter(config), person, &ret->filter, err);
    if (rc == OK && has_domain && (rc = filter_for(req, config, USUAL_FILTER, person, &by_name, err)) == OK)
        ret->filter = arena_join(&req->arena, "(&", by_name, ret->filter, ")", NULL);
    return rc;
}

/*
 * For a directory that binds name@domain but has no such userPrincipalName. Users may be able to write another's name
 * into the attribute that userfilter compares, so a bind must prove that the entry is theirs, as with discoverdn.
 */
static int find_by_filter_alone(struct request *req, const json_t *config, const char *password,
                                const struct person *person, const json_t **ret_entry, struct err *err)
{
    const char *filter = ldap_user_filter(config);
    struct search search = {.base = json_str(config, "userdn", "")};
    if (strstr(filter, ".Username") == NULL || strcmp(filter, USUAL_FILTER) == 0)
        return OK;
    int rc = filter_for(req, config, filter, person, &search.filter, err);
    if (rc == OK)
        rc = find_only_entry(req, person, &search, ret_entry, err);
    if (rc != OK || *ret_entry == NULL)
        return rc;
    return directory_bind(person->directory, json_str(*ret_entry, "dn", ""), password, err);
}

/*
 * Where nobody has looked for the user, they look for their own entry: to apply userfilter, and with upndomain to learn
 * their DN. ERR_DENIED without a message unless exactly one entry matches.
 */
static int confirm_entry(struct request *req, const json_t *config, const char *password, struct person *person,
                         struct err *err)
{
    bool has_domain = json_str(config, "upndomain", "")[0] != '\0';
    const json_t *entry = NULL;
    struct search search;
    if (looks_for_people(config) || (!has_domain && strcmp(ldap_user_filter(config), USUAL_FILTER) == 0))
        return OK;
    int rc = own_entry_search(req, config, person, &search, err);
    if (rc == OK)
        rc = find_only_entry(req, person, &search, &entry, err);
    if (rc == OK && entry == NULL && has_domain)
        rc = find_by_filter_alone(req, config, password, person, &entry, err);
    if (rc == OK && entry == NULL && has_domain)
        log_info("auth",
                 "%s refused a user with the right password: not exactly one entry below userdn has that "
                 "userPrincipalName and matches userfilter; set enable_samaccountname_login, or a userfilter "
                 "that finds users by another attribute",
                 req->mount->accessor);
    if (entry != NULL && has_domain)
        person->dn = json_str(entry, "dn", "");
    return rc == OK && entry == NULL ? ERR_DENIED : rc;
}

/* Groups are looked for by whoever may look for people; by himself where that is nobody. */
static int choose_searcher(struct request *req, struct directory *directory, const json_t *config, struct err *err)
{
    if (json_flag(config, "anonymous_group_search", false))
        return directory_bind(directory, "", "", err);
    return json_str(config, "bindpass", "")[0] != '\0' ? ldap_bind_as_service(req, directory, config, err) : OK;
}

/* The directory is asked about nobody, too: else the time of the answer would tell which names there are. */
static const char *dn_of_nobody(struct request *req, const json_t *config)
{
    return arena_join(&req->arena, "cn=", req->id, ",", json_str(config, "userdn", ""), NULL);
}

/* Many directories accept an empty password for any DN, as an anonymous login (RFC 4513, 5.1.2). */
static int check_password(struct request *req, const json_t *config, const char *password, struct person *person,
                          struct err *err)
{
    bool exists = person->dn != NULL;
    if (password[0] == '\0')
        return ERR_DENIED;
    int rc = directory_bind(person->directory, exists ? person->dn : dn_of_nobody(req, config), password, err);
    if (rc == OK && !(exists && is_spelt(req, config, person)))
        rc = ERR_DENIED;
    return rc == OK ? confirm_entry(req, config, password, person, err) : rc;
}

int person_find(struct request *req, const json_t *config, const char *typed, struct person *ret)
{
    struct err err = {0};
    *ret = (struct person){.typed = typed, .name = typed, .account = typed, .alias = ""};
    int rc = looks_for_people(config) ? OK : guess_entry(req, config, ret);
    if (rc == OK)
        rc = request_still_leading(req);
    if (rc != OK)
        return rc;
    rc = directory_open(namespace_host_access(req), config, &ret->directory, &err);
    if (rc == OK && looks_for_people(config))
        rc = look_for(req, config, ret, &err);
    return rc == OK ? OK : ldap_fail_lookup(req, &err);
}

int person_prove(struct request *req, const json_t *config, const char *password, struct person *person)
{
    struct err err = {0};
    int rc = request_still_leading(req);
    if (rc != OK)
        return rc;
    rc = check_password(req, config, password, person, &err);
    if (rc == ERR_DENIED)
        return rc;
    if (rc == OK)
        rc = choose_searcher(req, person->directory, config, &err);
    return rc == OK ? person_find_groups(req, config, person) : ldap_fail_lookup(req, &err);
}

void person_leave(struct person *person)
{
    directory_close(person->directory);
    person->directory = NULL;
}
