/* SPDX-License-Identifier: Apache-2.0 */
/* groups.c — finds a user's groups, with groupfilter or with tokenGroups (token_groups.c). */
#include "auth/ldap/ldap_private.h"
#include "base/json.h"
#include "base/template.h"

void ldap_add_group_names(const json_t *entries, json_t *names)
{
    json_t *entry, *value;
    size_t i, at;
    json_array_foreach(entries, i, entry) {
        const json_t *values = json_object_get(entry, "values");
        json_array_foreach(values, at, value)
            json_array_append_new(names, directory_common_name(json_string_value(value)));
        if (json_array_size(values) == 0)
            json_array_append_new(names, directory_common_name(json_str(entry, "dn", "")));
    }
}

/* Renders groupfilter for each of the names, and joins the results with an LDAP "or". */
static int render_group_filter(struct request *req, const json_t *config, const struct person *person,
                               const json_t *names, const char **ret_filter, struct err *err)
{
    const char *all = "", *one;
    for (size_t i = 0; i < json_array_size(names); i++) {
        const struct template_field fields[] = {
            {"UserDN", ldap_escape_filter(req, person->dn)},
            {"Username", ldap_escape_filter(req, json_string_value(json_array_get(names, i)))},
            {0}};
        int rc = ldap_render_filter(req, json_str(config, "groupfilter", ""), fields, &one, err);
        if (rc != OK)
            return rc;
        all = i == 0 ? one : arena_join(&req->arena, "(|", all, one, ")", NULL);
    }
    *ret_filter = all;
    return OK;
}

static int find_by_filter(struct request *req, const json_t *config, const struct person *person, const char **ret_gap,
                          struct err *err)
{
    struct search search = {.base = json_str(config, "groupdn", ""),
                            .attribute = json_str(config, "groupattr", ""),
                            .page_size = (int)json_int(config, "max_page_size", 0)};
    json_t *names, *entries;
    if (search.base[0] == '\0' || json_str(config, "groupfilter", "")[0] == '\0')
        return OK;
    int rc = ldap_find_spellings(req, config, person, &names, ret_gap, err);
    if (rc == OK)
        rc = render_group_filter(req, config, person, names, &search.filter, err);
    if (rc == OK)
        rc = ldap_find_entries(req, person, &search, &entries, err);
    if (rc == OK)
        ldap_add_group_names(entries, person->groups.names);
    return rc == ERR_NOTFOUND ? err_set(err, ERR_INVALID, "LDAP search for groups failed: there is no groupdn") : rc;
}

int person_find_groups(struct request *req, const json_t *config, struct person *person)
{
    struct err err = {0};
    const char *gap = NULL;
    person->groups = groups_found(req, json_array());
    int rc = json_flag(config, "use_token_groups", false) ? ldap_find_token_groups(req, person, &gap, &err)
                                                          : find_by_filter(req, config, person, &gap, &err);
    if (rc != OK)
        return ldap_fail_lookup(req, &err);
    return gap != NULL ? groups_incomplete(req, &person->groups, json_object_get(config, REQUIRE_GROUPS), gap) : OK;
}
