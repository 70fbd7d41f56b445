/* SPDX-License-Identifier: Apache-2.0 */
/*
 * watch_policy.c — suggests policy rules. In a policy, only the rule with the most specific path applies. So a
 * suggested rule must repeat the capabilities of the wider rule that it displaces, and must not displace a deny.
 */
#include "cli/run/watch_policy.h"

#include <string.h>

#include "base/glob.h"
#include "base/json_text.h"
#include "cli/client/api.h"
#include "cli/run/watch.h"

static const char *route_of(struct cli *cli, const struct secret *secret)
{
    return cli_printf(cli, "sys/events/subscribe/%s", watch_events_of(secret)->pattern);
}

/* `rules` is a set: a JSON object. */
static void add_route_rule(struct cli *cli, json_t *rules, const struct secret *secret)
{
    const char *rule = cli_printf(cli, "path \"%s\" {\n  capabilities = [\"read\"]\n}\n", route_of(cli, secret));
    json_object_set_new(rules, rule, json_true());
}

/* Writes the sorted union of both lists. Takes ownership of `needed`. */
static void put_union(struct cli *cli, struct buf *out, json_t *present, json_t *needed)
{
    json_array_extend(cli_keep(cli, needed), present);
    const json_t *all = cli_keep(cli, json_list_sorted(needed));
    for (size_t i = 0; i < json_array_size(all); i++) {
        buf_puts(out, i > 0 ? ", " : "[");
        json_put(out, json_array_get(all, i));
    }
    buf_puts(out, "]\n");
}

static void add_secret_rule(struct cli *cli, json_t *rules, const struct secret *secret, const char *comment,
                            json_t *capabilities, json_t *event_types)
{
    struct buf rule = BUF_INIT;
    buf_printf(&rule, "%spath ", comment);
    json_put_string(&rule, secret->path, strlen(secret->path));
    buf_puts(&rule, " {\n  capabilities          = ");
    put_union(cli, &rule, capabilities, json_pack("[s, s]", "read", "subscribe"));
    buf_puts(&rule, "  subscribe_event_types = ");
    put_union(cli, &rule, event_types, json_pack("[s]", watch_events_of(secret)->pattern));
    buf_puts(&rule, "}\n");
    json_object_set_new(rules, buf_str(&rule), json_true());
    buf_close(&rule);
}

static void print_rules(FILE *stream, json_t *rules)
{
    for (void *rule = json_object_iter(rules); rule != NULL; rule = json_object_iter_next(rules, rule))
        fputs(json_object_iter_key(rule), stream);
}

void watch_policy_print(struct cli *cli, const struct secrets *secrets)
{
    json_t *rules = cli_keep(cli, json_object());
    for (const struct secret *secret = secrets->first; secret != NULL; secret = secret->next) {
        if (watch_covers(secret)) {
            add_route_rule(cli, rules, secret);
            add_secret_rule(cli, rules, secret, "", NULL, NULL);
        }
    }
    print_rules(stdout, rules);
}

/* Returns NULL if the token may not use the route, or the server does not have it. */
static json_t *ask_about(struct cli *cli, const char *route, const char *path)
{
    json_t *reply = NULL;
    return api_post(cli, route, json_pack("{s:s}", "path", path), &reply) == OK ? json_map_at(reply, "data") : NULL;
}

static void advise_on_route(struct cli *cli, json_t *rules, const struct secret *secret)
{
    const json_t *verdict = ask_about(cli, "sys/policies/explain-self", route_of(cli, secret));
    if (verdict == NULL)
        json_object_set_new(rules, "# Rules for these paths outrank a deny on a wider path.\n", json_true());
    if (strcmp(json_str(verdict, "reason", ""), "denied") != 0)
        add_route_rule(cli, rules, secret);
    else
        json_object_set_new(rules,
                            cli_printf(cli,
                                       "# It needs read on %s, which the rule for \"%s\" denies. Ask its author.\n",
                                       route_of(cli, secret), json_str(verdict, "rule", "")),
                            json_true());
}

static void advise_on_secret(struct cli *cli, json_t *rules, const struct secret *secret, json_t *event_types)
{
    const char *rule = json_str(ask_about(cli, "sys/policies/explain-self", secret->path), "rule", NULL);
    json_t *capabilities = json_list_at(ask_about(cli, "sys/capabilities-self", secret->path), "capabilities");
    if (!json_list_has(capabilities, "read"))
        capabilities = NULL;
    const char *comment = cli_printf(cli, "# For this path, it replaces %s: copy its %s too.\n",
                                     rule != NULL ? cli_printf(cli, "the rule for \"%s\"", rule) : "any wider rule",
                                     capabilities != NULL ? "restrictions" : "capabilities and restrictions");
    add_secret_rule(cli, rules, secret, rule != NULL && strcmp(rule, secret->path) == 0 ? "" : comment, capabilities,
                    event_types);
}

static bool allows_all(const json_t *patterns, const char *const *types)
{
    while (*types != NULL && glob_list_fits(patterns, *types))
        types++;
    return *types == NULL;
}

/* Adds rules only for missing permissions. Other errors are reported later, by the subscription itself. */
static void add_missing_rules(struct cli *cli, json_t *rules, const struct secret *secret)
{
    json_t *reply = NULL;
    int rc = api_call(cli, "GET", route_of(cli, secret), json_pack("{s:s}", "path", secret->path), NULL, &reply);
    json_t *patterns = json_list_at(json_map_at(reply, "data"), "subscribe_event_types");
    bool is_denied = cli->status == 403;
    if (is_denied)
        advise_on_route(cli, rules, secret);
    if (is_denied || (rc == OK && !allows_all(patterns, watch_events_of(secret)->types)))
        advise_on_secret(cli, rules, secret, patterns);
}

int watch_policy_check(struct cli *cli, const struct secrets *secrets)
{
    json_t *rules = cli_keep(cli, json_object());
    for (const struct secret *secret = secrets->first; secret != NULL; secret = secret->next) {
        if (watch_covers(secret))
            add_missing_rules(cli, rules, secret);
    }
    if (json_object_size(rules) == 0)
        return EXIT_OK;
    int code = cli_refuse("coffer run: -on-change needs this in a policy:\n");
    print_rules(stderr, rules);
    return code;
}
