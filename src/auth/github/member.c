/* SPDX-License-Identifier: Apache-2.0 */
/* member.c — GitHub's API: who has a token, and in which organisations and teams he is. */
#include <stdlib.h>
#include <string.h>

#include "auth/fetch.h"
#include "auth/github/github_private.h"
#include "base/json.h"

#define PUBLIC_API "https://api.github.com/"
#define SSO_HEADER "x-github-sso"
#define PAGES_MAX  100 /* of 100 entries each */

/* ---- Asking ---- */

static int say_status(struct request *req, int status, const json_t *headers, const json_t *answer)
{
    /* A limit is told by either status, and by 403 with one of these headers. */
    bool is_limited =
        status == 429 || (status == 403 && (strcmp(json_str(headers, "x-ratelimit-remaining", ""), "0") == 0 ||
                                            json_str(headers, "retry-after", "")[0] != '\0'));
    int rc = fail(req,
                  is_limited          ? ERR_UPSTREAM_BUSY
                  : status / 100 != 4 ? ERR_UPSTREAM
                                      : ERR_INVALID,
                  "GitHub answered with HTTP status %d: %.200s", status, json_str(answer, "message", ""));
    if (rc == ERR_INVALID && status != 401) /* only that one is certainly about the token */
        login_log_unknown(req, err_text(&req->err));
    return rc;
}

/* Both members are owned by the request. */
struct answer {
    json_t *body, *headers;
};

static int ask(struct request *req, const json_t *config, const char *path, const char *token, struct answer *ret)
{
    struct err err = {0};
    const char *base = json_str(config, "base_url", "");
    int status;
    ret->headers =
        json_pack("{s:s, s:s, s:s, s:s}", "link", "", "x-ratelimit-remaining", "", "retry-after", "", SSO_HEADER, "");
    request_own(req, ret->headers);
    if (base[0] == '\0')
        base = PUBLIC_API;
    const struct fetch fetch = {
        .url = arena_join(&req->arena, base, base[strlen(base) - 1] == '/' ? "" : "/", path, NULL),
        .bearer = token,
        .headers = ret->headers,
    };
    int rc = fetch_json(req, &fetch, &status, &ret->body, &err);
    if (rc != OK)
        return fail_with(req, &err);
    request_own(req, ret->body);
    return status / 100 == 2 && status != 202 ? OK : say_status(req, status, ret->headers, ret->body);
}

/*
 * The query of the next page; NULL: there is none. Of `<https://…?page=2>; rel="next", <…>; rel="last"` no more is
 * taken: the token is for nobody but whom the configuration names.
 */
static const char *next_query(struct request *req, const char *link)
{
    const char *end;
    for (; (link = strchr(link, '<')) != NULL && (end = strchr(link, '>')) != NULL; link = end) {
        const char *query = memchr(link, '?', (size_t)(end - link));
        if (query != NULL && memmem(end, strcspn(end, ","), "rel=\"next\"", 10) != NULL)
            return arena_strndup(&req->arena, query + 1, (size_t)(end - query - 1));
    }
    return NULL;
}

/* ---- Lists ---- */

struct search {
    struct request *req;
    const json_t *config;
    const char *token;
    int64_t organization_id;
    json_t *teams;
    bool is_found;   /* the last list had the entry that was looked for, and was not read further */
    bool is_partial; /* the last list left out what belongs to the organisation */
};

/* "partial-results; organizations=21955855,20582480" names those for which the token lacks single sign-on. */
static bool hides_organization(const json_t *headers, int64_t id)
{
    const char *header = json_str(headers, SSO_HEADER, ""), *at = strstr(header, "organizations=");
    if (strstr(header, "partial-results") == NULL)
        return false;
    for (; at != NULL && (at = strpbrk(at, "=,")) != NULL; at++)
        if (strtoll(at + 1, NULL, 10) == id)
            return true;
    return strstr(header, "organizations=") == NULL;
}

/* Returns false for a malformed entry. */
typedef bool entry_visitor(struct search *search, const json_t *entry);

static int visit_page(struct search *search, const char *path, const struct answer *page, entry_visitor *visit)
{
    bool is_valid = json_is_array(page->body);
    search->is_partial |= hides_organization(page->headers, search->organization_id);
    for (size_t i = 0; is_valid && !search->is_found && i < json_array_size(page->body); i++)
        is_valid = visit(search, json_array_get(page->body, i));
    return is_valid ? OK : fail(search->req, ERR_UPSTREAM, "GitHub's list of %s is malformed", path);
}

static int visit_list(struct search *search, const char *path, entry_visitor *visit)
{
    struct request *req = search->req;
    const char *query = "per_page=100";
    search->is_found = search->is_partial = false;
    for (int n = 0; query != NULL && !search->is_found; n++) {
        struct answer page;
        if (n == PAGES_MAX)
            return fail(req, ERR_UPSTREAM, "GitHub's list of %s has more than %d pages", path, PAGES_MAX);
        int rc = ask(req, search->config, arena_join(&req->arena, path, "?", query, NULL), search->token, &page);
        if (rc == OK)
            rc = visit_page(search, path, &page, visit);
        if (rc != OK)
            return rc;
        query = next_query(req, json_str(page.headers, "link", ""));
    }
    return OK;
}

/* ---- Who it is ---- */

static bool match_organization(struct search *search, const json_t *organization)
{
    search->is_found = json_int(organization, "id", 0) == search->organization_id;
    return true;
}

static bool add_team(struct search *search, const json_t *team)
{
    static const char *const names[] = {"name", "slug"};
    int64_t organization_id = json_int(json_map_at(team, "organization"), "id", 0);
    if (organization_id != search->organization_id)
        return organization_id != 0;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        const char *name = json_str(team, names[i], "");
        if (name[0] != '\0' && !json_list_has(search->teams, name))
            json_array_append_new(search->teams, json_string(name));
    }
    return true;
}

static int find_teams(struct search *search, struct group_lookup *ret)
{
    *ret = groups_found(search->req, json_array());
    search->teams = ret->names;
    int rc = visit_list(search, "user/teams", add_team);
    if (rc != OK || !search->is_partial)
        return rc;
    return groups_incomplete(search->req, ret, json_object_get(search->config, REQUIRE_GROUPS),
                             "the GitHub token is not authorized for the organization's single sign-on");
}

int member_ask(struct request *req, const json_t *config, const char *token, struct member *ret)
{
    struct search search = {req, config, token, .organization_id = json_int(config, "organization_id", 0)};
    struct answer user;
    int rc = ask(req, config, "user", token, &user);
    if (rc == OK && (ret->login = json_str(user.body, "login", ""))[0] == '\0')
        rc = fail(req, ERR_UPSTREAM, "GitHub did not say whose token it is");
    if (rc == OK)
        rc = visit_list(&search, "user/orgs", match_organization);
    if (rc == OK && (!search.is_found || search.organization_id == 0))
        rc = fail(req, ERR_INVALID, "user is not part of required org");
    return rc == OK ? find_teams(&search, &ret->teams) : rc;
}

int organization_ask(struct request *req, const json_t *config, int64_t *ret_id)
{
    struct answer organization;
    const char *path = arena_printf(&req->arena, "orgs/%s", json_str(config, "organization", ""));
    int rc = ask(req, config, path, NULL, &organization);
    if (rc == OK)
        *ret_id = json_int(organization.body, "id", 0);
    return rc;
}
