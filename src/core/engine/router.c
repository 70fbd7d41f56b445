/* SPDX-License-Identifier: Apache-2.0 */
#include "core/engine/router.h"
#include "core/engine/internal.h"

#include <ctype.h>
#include <string.h>

#define NAME_RULE "a name here can have only A-Z, a-z, 0-9 and \"_\", and between those also "

const char *operation_name(enum operation operation)
{
    static const char *const names[] = {
        [OP_READ] = "read",   [OP_LIST] = "list",     [OP_CREATE] = "create", [OP_UPDATE] = "update",
        [OP_PATCH] = "patch", [OP_DELETE] = "delete", [OP_HELP] = "help",     [OP_REVOKE] = "revoke",
        [OP_RENEW] = "renew", [OP_SCAN] = "scan",
    };
    return names[operation];
}

static bool is_word(char c)
{
    return isalnum((unsigned char)c) || c == '_';
}

/* The length of a name at `at` that one segment may be captured as; 0 when it is none. inside: what there may be
 * between letters. */
static size_t name_length(const char *at, const char *inside)
{
    size_t len = strcspn(at, "/");
    if (len == 0 || !is_word(at[0]) || !is_word(at[len - 1]))
        return 0;
    for (size_t i = 0; i < len; i++)
        if (!is_word(at[i]) && strchr(inside, at[i]) == NULL)
            return 0;
    return len;
}

static void keep(json_t *captures, const char *name, size_t name_len, const char *value, size_t value_len)
{
    if (captures != NULL)
        json_object_setn_new(captures, name, name_len, json_stringn(value, value_len));
}

/* The length of what `*name` takes at `at`: all but the tail that the pattern wants behind it; 0 when it does not fit.
 */
static size_t rest_length(const char *at, const char *tail)
{
    size_t len = strlen(at), tail_len = strlen(tail);
    return len > tail_len && strcmp(at + len - tail_len, tail) == 0 ? len - tail_len : 0;
}

enum fit { FITS_NOT, FITS, FITS_AS_DIR }; /* the last: but for the slash at the pattern's end */

static const char *inner_characters(char sigil)
{
    return sigil == '@' ? "-.@" : "-.";
}

/* With `refusing`, any segment passes as a name, and *refusing is set to the sigil of one that is none. */
static enum fit fit_loosely(const char *pattern, const char *path, json_t *captures, char *refusing)
{
    while (*pattern != '\0') {
        if (*path == '\0')
            return strcmp(pattern, "/") == 0 ? FITS_AS_DIR : FITS_NOT;
        if (*pattern == '*') {
            size_t name_len = strcspn(pattern + 1, "/"), len = rest_length(path, pattern + 1 + name_len);
            if (len > 0)
                keep(captures, pattern + 1, name_len, path, len);
            return len > 0 ? FITS : FITS_NOT;
        }
        if (*pattern == ':' || *pattern == '@') {
            size_t name_len = strcspn(pattern + 1, "/"), len = name_length(path, inner_characters(*pattern));
            if (len == 0 && refusing != NULL) {
                *refusing = *pattern;
                len = strcspn(path, "/");
            }
            if (len == 0)
                return FITS_NOT;
            keep(captures, pattern + 1, name_len, path, len);
            pattern += 1 + name_len;
            path += len;
        } else if (*pattern++ != *path++) {
            return FITS_NOT;
        }
    }
    return *path == '\0' ? FITS : FITS_NOT;
}

static enum fit fit(const char *pattern, const char *path, json_t *captures)
{
    return fit_loosely(pattern, path, captures, NULL);
}

const char *router_name_rule(const struct route *routes, const char *path)
{
    for (const struct route *route = routes; route != NULL && route->path != NULL; route++) {
        char sigil = '\0';
        if (fit_loosely(route->path, path, NULL, &sigil) == FITS && sigil != '\0')
            return sigil == '@' ? NAME_RULE "\"-\", \".\" and \"@\"" : NAME_RULE "\"-\" and \".\"";
    }
    return NULL;
}

bool router_fits(const char *pattern, const char *path, json_t *captures)
{
    return fit(pattern, path, captures) == FITS;
}

static bool does(const struct route *route, enum operation operation)
{
    return route->operation == operation || (operation == OP_CREATE && route->operation == OP_UPDATE) ||
           (operation == OP_UPDATE && route->operation == OP_CREATE);
}

int router_match(const struct route *routes, const char *path, enum operation operation, const struct route **ret_route,
                 json_t **ret_captures)
{
    bool path_known = false;
    for (const struct route *route = routes; route != NULL && route->path != NULL; route++) {
        if (!does(route, operation) && path_known)
            continue;
        enum fit fits = fit(route->path, path, NULL);
        path_known = path_known || fits != FITS_NOT;
        if (fits != FITS || !does(route, operation))
            continue;
        *ret_captures = json_object();
        router_fits(route->path, path, *ret_captures);
        *ret_route = route;
        return OK;
    }
    return path_known ? ERR_UNSUPPORTED : ERR_NOTFOUND;
}

const struct route *router_find(const struct route *routes, const char *path, enum operation operation)
{
    for (const struct route *route = routes; route != NULL && route->path != NULL; route++)
        if (does(route, operation) && fit(route->path, path, NULL) == FITS)
            return route;
    return NULL;
}

bool route_has_path(const struct route *routes, const char *path, unsigned flag)
{
    for (const struct route *route = routes; route != NULL && route->path != NULL; route++)
        if ((route->flags & flag) && router_fits(route->path, path, NULL))
            return true;
    return false;
}

const char *router_fold_path(struct arena *arena, const char *path, size_t n_segments)
{
    char *folded = arena_strdup(arena, path);
    for (char *c = folded; *c != '\0'; c++) {
        if (n_segments == 0)
            *c = (char)tolower((unsigned char)*c);
        else
            n_segments -= *c == '/';
    }
    return folded;
}
