/* SPDX-License-Identifier: Apache-2.0 */
/* aws.c — upgrade rules for the AWS engine and auth method. */
#include "cli/upgrade/detect.h"

const struct upgrade_rule upgrade_aws_rules[] = {
    {.id = "aws-session-name",
     .from = UP_TO_A75B8110,
     .needs_action = true,
     .change = "For an `assumed_role`, `.Type` in `username_template` is `IAM` instead of `STS`. The default session "
               "name changes from `vault-<time>-<random>` to `vault-<who>-<role>-<time>-<random>`.",
     .advice = "For the old names, write `session_name_type=STS` to `config/root` after the upgrade. Until then, a "
               "template of your own gives its old name only if AWS refuses the new one.",
     .page = "using/secrets/aws.md",
     .mount = "aws",
     .path = "roles/",
     .affects = detect_renamed_session},
    {.id = "aws-iam-region",
     .from = UP_TO_A75B8110,
     .change = "Calls to an `iam_endpoint` are signed for the home region of the partition, as IAM requires, instead "
               "of `region`.",
     .mount = "aws",
     .path = "config/root",
     .affects = detect_iam_endpoint},
    {.id = "aws-throttling",
     .from = UP_TO_A75B8110,
     .change = "A request that AWS throttles waits, or gets 503 with `Retry-After`, instead of 502.",
     .page = "using/credentials-under-load.md"},
    {.id = "aws-user-ttl",
     .from = UP_TO_A75B8110,
     .change = "`ttl` was ignored for IAM users, and now shortens the lease.",
     .advice = "For the old behaviour, leave it out."},
    {.id = "aws-half-key",
     .from = UP_TO_A75B8110,
     .change = "`aws/config/root` answers 400 to half a key. The mount used to act with the server's own AWS identity.",
     .advice = "To use that identity, write `access_key=\"\"`."},
    {.id = "aws-web-identity",
     .from = UP_TO_A75B8110,
     .change = "`role_arn` and `identity_token_audience` were ignored, and now take effect. An audience without a "
               "role, or a role with an access key, gets 400.",
     .advice = "For the old behaviour, leave them out."},
    {.id = "aws-role-lifetimes",
     .from = UP_TO_A63F8F64,
     .change = "`ttl` and `max_ttl` of a role for IAM users were ignored, and now take effect when it is written. A "
               "role beyond the limits of STS is still stored, with a warning in a header.",
     .page = "using/secrets/aws.md#parameters"},
    {.id = "aws-default-region",
     .from = UP_TO_A63F8F64,
     .change = "A new `aws/config/root` without `region` uses the server's `AWS_REGION`. So does a mount that uses the "
               "server's credentials in another partition, such as GovCloud.",
     .advice = "For the old behaviour, write `region=us-east-1`.",
     .page = "using/secrets/aws.md#parameters"},
    {.id = "aws-locked-out",
     .from = UP_TO_A63F8F64,
     .change = "The lease of a revoked IAM user is no longer listed as `locked_out` while a key or session that the "
               "user has created may still work.",
     .page = "using/secrets/aws.md#many-requests-at-once"},
    {.id = "settings-aws",
     .from = UP_TO_A75B8110,
     .change = "A write to `config/root` keeps what it leaves out, including the key.",
     .advice = "To reset a setting, send it empty; `access_key=\"\"` removes the key.",
     .page = "using/settings.md",
     .mount = "aws",
     .path = "config/root"},
    {0},
};
