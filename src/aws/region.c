/* SPDX-License-Identifier: Apache-2.0 */
/* region.c — finds the region of a caller that has none configured. */
#include "aws/keys_private.h"
#include "aws/metadata.h"
#include "base/json.h"
#include "base/shared_fetch.h"

const char *aws_region_from_env(struct arena *arena)
{
    return aws_env(arena, "AWS_REGION", "AWS_DEFAULT_REGION");
}

static int fetch_region(void *arena, json_t **ret_region, struct err *err)
{
    const char *pass = aws_instance_pass(arena), *region;
    if (pass == NULL)
        return err_set(err, ERR_INVALID, "this machine has no EC2 metadata service");
    int rc = aws_ask_instance(arena, pass, "placement/region", &region, err);
    if (rc == OK)
        *ret_region = json_string_nocheck(region);
    return rc;
}

static bool never_changes(void *arg, const json_t *region, const struct shared_fetch_age *age)
{
    (void)arg, (void)region, (void)age;
    return true;
}

const char *aws_instance_region(struct arena *arena)
{
    const struct shared_fetch fetch = {
        .key = "aws-instance-region", .fetch = fetch_region, .is_fresh = never_changes, .arg = arena};
    json_t *region = NULL;
    bool is_known = shared_fetch_get(&fetch, &region, &(struct err){0}) == OK;
    const char *copy = is_known ? arena_strdup(arena, json_string_value(region)) : "";
    json_decref(region);
    return copy;
}

const char *aws_region_find(struct arena *arena)
{
    const char *region = aws_region_from_env(arena);
    if (region[0] == '\0')
        region = aws_configured_region(arena);
    return region[0] != '\0' ? region : aws_instance_region(arena);
}
