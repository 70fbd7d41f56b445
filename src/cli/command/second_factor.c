/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/command/second_factor.h"

#include "cli/client/api.h"
#include "cli/prompt.h"

static json_t *requirement_of(const json_t *secret)
{
    return json_map_at(json_map_at(secret, "auth"), "mfa_requirement");
}

bool second_factor_is_due(const json_t *secret)
{
    return requirement_of(secret) != NULL;
}

/* The id of the method, if there is no choice; NULL otherwise. */
static const char *only_method(const json_t *secret)
{
    json_t *constraints = json_map_at(requirement_of(secret), "mfa_constraints");
    const json_t *any = json_list_at(json_object_iter_value(json_object_iter(constraints)), "any");

    if (json_object_size(constraints) != 1 || json_array_size(any) != 1)
        return NULL;
    return json_str(json_array_get(any, 0), "id", NULL);
}

int second_factor(struct cli *cli, json_t **secret)
{
    const char *method = only_method(*secret), *code;
    struct err err = {0};
    if (method == NULL || prompt_secret(cli, "Code from your authenticator app (will be hidden): ", &code, &err) != OK)
        return EXIT_OK;
    json_t *body =
        json_pack("{s:O, s:{s:[s]}}", "mfa_request_id", json_object_get(requirement_of(*secret), "mfa_request_id"),
                  "mfa_payload", method, cli_trim(cli, code, ""));
    if (api_post(cli, "sys/mfa/validate", body, secret))
        return cli_fail(cli, "Error validating the second factor");
    return EXIT_OK;
}
