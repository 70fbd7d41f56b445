/* SPDX-License-Identifier: Apache-2.0 */
/* aws.c — upgrade rules for the AWS engine and auth method, seals, and snapshots in S3. */
#include "cli/upgrade/detect.h"

static bool has_awskms_seal(const struct upgrade_record *status)
{
    const json_t *seals = json_list_at(status->data, "seals");
    for (size_t i = 0; i < json_array_size(seals); i++)
        if (json_str_is(json_array_get(seals, i), "type", "awskms"))
            return true;
    return json_str_is(status->data, "type", "awskms");
}

static bool is_in_root(const struct upgrade_record *mount)
{
    return mount->namespace[0] == '\0';
}

const struct upgrade_rule upgrade_aws_rules[] = {
    {.id = "awskms-identity",
     .from = UP_TO_0C1B5559,
     .change = "An `awskms` seal ignored `role_arn`, `web_identity_token_file`, `shared_creds_filename`, "
               "`shared_creds_profile`, half a key, an `AWS_PROFILE` without keys, `AWS_ROLE_ARN` without a token, and "
               "AWS's variables for endpoints and FIPS. It now tries them first. If they fail, it unseals as before, "
               "with the finding `seal_fallback`.",
     .advice =
         "Remove those that you do not want. With a role of another account, give `kms_key_id` as an ARN, because "
         "an alias names that account's key.",
     .page = "operating/unsealing.md#aws-kms",
     .mount = "sys",
     .path = "seal-status",
     .affects = has_awskms_seal,
     .affects_mount = is_in_root},
    {.id = "snapshot-s3-confirmation",
     .from = UP_TO_0C1B5559,
     .change =
         "A scheduled snapshot counts as saved, and an old one as deleted, only if S3's response confirms it. Any "
         "200 used to count, even a web page. An object that is already missing no longer stops retention.",
     .advice = "If a schedule begins to fail, check that its bucket has any snapshots.",
     .page = "operating/snapshots.md#s3"},
    {.id = "snapshot-s3-restored",
     .from = UP_TO_0C1B5559,
     .change =
         "A snapshot in S3 that is restored, or whose upload was not confirmed, stays until `retain` newer ones are "
         "saved. The next run used to delete it.",
     .page = "operating/snapshots.md#s3"},
    {.id = "snapshot-s3-endpoint",
     .from = UP_TO_0C1B5559,
     .change = "A schedule without `aws_s3_endpoint` that is created after the upgrade follows the server's "
               "`AWS_ENDPOINT_URL_S3`, `AWS_ENDPOINT_URL`, `AWS_USE_FIPS_ENDPOINT` and `AWS_USE_DUALSTACK_ENDPOINT`. "
               "Existing schedules still ignore them.",
     .advice = "To ignore them in a new schedule, set `aws_s3_endpoint`.",
     .page = "operating/snapshots.md#s3"},
    {.id = "ca-bundle-variable",
     .from = UP_TO_0C1B5559,
     .change = "Calls to AWS also trust the CAs in the server's `AWS_CA_BUNDLE`, which was ignored."},
    {.id = "seal-transit-without-token",
     .from = UP_TO_0C1B5559,
     .change = "A server starts with a `transit` seal that has no `token`, for a proxy that adds one."},
    {.id = "seal-plugin-key-id",
     .from = UP_TO_0C1B5559,
     .change =
         "A seal plugin is asked to encrypt when Coffer checks for a new key. A plugin with two names for one key "
         "caused a migration at each reload and change of leader."},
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
     .page = "using/credentials-under-load.md",
     .mount = "aws",
     .path = ""},
    {.id = "aws-user-ttl",
     .from = UP_TO_A75B8110,
     .change = "`ttl` was ignored for IAM users, and now shortens the lease.",
     .advice = "For the old behaviour, leave it out.",
     .mount = "aws",
     .path = "roles/",
     .affects = detect_iam_user},
    {.id = "aws-half-key",
     .from = UP_TO_A75B8110,
     .change = "`aws/config/root` answers 400 to half a key. The mount used to act with the server's own AWS identity.",
     .advice = "To use that identity, write `access_key=\"\"`.",
     .mount = "aws",
     .path = ""},
    {.id = "aws-web-identity",
     .from = UP_TO_A75B8110,
     .change = "`role_arn` and `identity_token_audience` were ignored, and now take effect. An audience without a "
               "role, or a role with an access key, gets 400.",
     .advice = "For the old behaviour, leave them out.",
     .mount = "aws auth/aws",
     .path = ""},
    {.id = "aws-role-lifetimes",
     .from = UP_TO_A63F8F64,
     .change = "`ttl` and `max_ttl` of a role for IAM users were ignored, and now take effect when it is written. A "
               "role beyond the limits of STS is still stored, with a warning in a header.",
     .advice =
         "Write such a role again once the last node is upgraded. Until then, both are still ignored with a warning.",
     .page = "using/secrets/aws.md#parameters",
     .mount = "aws",
     .path = "roles/"},
    {.id = "aws-default-region",
     .from = UP_TO_A63F8F64,
     .change = "A new `aws/config/root` without `region` uses the server's `AWS_REGION` instead of `us-east-1`. So "
               "does an existing mount that uses the server's credentials in another partition, such as GovCloud.",
     .advice = "For the old behaviour, add `region=us-east-1` to the scripts that set up mounts.",
     .page = "using/secrets/aws.md#parameters",
     .mount = "aws",
     .path = "",
     .affects = detect_default_region},
    {.id = "aws-locked-out",
     .from = UP_TO_A63F8F64,
     .change = "The lease of a revoked IAM user is no longer listed as `locked_out` while a key or session that the "
               "user has created may still work.",
     .page = "using/secrets/aws.md#many-requests-at-once",
     .mount = "aws",
     .path = "roles/",
     .affects = detect_iam_user},
    {.id = "aws-deny-policy",
     .from = UP_TO_A63F8F64,
     .change = "Revoking an IAM user with several policies or groups first calls `PutUserPolicy` with a policy that "
               "denies everything. If AWS refuses that, the revocation continues.",
     .advice = "Allow `iam:PutUserPolicy` and `iam:DeleteUserPolicy`, and expect these calls in CloudTrail alerts.",
     .page = "using/secrets/aws.md",
     .mount = "aws",
     .path = "roles/",
     .affects = detect_iam_user_with_several_policies},
    {.id = "aws-static-roles",
     .from = UP_TO_A63F8F64,
     .change = "A static role's new key is tried before it replaces the old one. `disable_automated_rotation` was "
               "ignored, and stops rotations from the next write that contains it.",
     .advice = "To keep rotating, leave `disable_automated_rotation` out.",
     .page = "using/secrets/aws.md",
     .mount = "aws",
     .path = "static-roles/"},
    {.id = "settings-aws",
     .from = UP_TO_A75B8110,
     .change = "A write to `config/root` keeps what it leaves out, including the key.",
     .advice = "To reset a setting, send it empty; `access_key=\"\"` removes the key.",
     .page = "using/settings.md",
     .mount = "aws",
     .path = "config/root"},
    {.id = "aws-refused-session",
     .from = UP_TO_A40FF679,
     .change = "When AWS refuses a call of one of Coffer's own sessions, Coffer gets a new session and calls again. A "
               "revoked session used to fail requests until it expired.",
     .page = "using/secrets/aws.md",
     .mount = "aws auth/aws",
     .path = ""},
    {.id = "aws-new-root-key",
     .from = UP_TO_A40FF679,
     .change = "While AWS does not know the key of a root rotation everywhere, requests wait or get 503, instead of "
               "400 with `InvalidClientTokenId`.",
     .page = "using/root-rotation.md",
     .mount = "aws auth/aws",
     .path = ""},
    {.id = "aws-retry-after",
     .from = UP_TO_A40FF679,
     .change = "A call to AWS is not repeated before its `Retry-After`. If that is too long to wait for, the request "
               "gets 503 with that header.",
     .page = "using/credentials-under-load.md",
     .mount = "aws auth/aws",
     .path = ""},
    {.id = "aws-foreign-sessions",
     .from = FROM_A40FF679,
     .change = "`revoke_sessions` with an AWS role of another account gives a warning when the role is written and "
               "with each session. Such a session could never be revoked.",
     .advice = "If a role has one, move it to a mount that works in that account.",
     .page = "using/secrets/aws.md",
     .mount = "aws",
     .path = "roles/",
     .affects = detect_revoked_sessions},
    {0},
};
