/* SPDX-License-Identifier: Apache-2.0 */
/* commands.c — upgrade rules for the command line. */
#include "cli/upgrade/rules.h"

const struct upgrade_rule upgrade_command_rules[] = {
    {.id = "cli-confirmation",
     .from = UP_TO_A75B8110,
     .change = "Commands that destroy data ask first if they are typed on a terminal, or are its only command, as with "
               "`ssh -t HOST coffer …`.",
     .advice = "Add `-yes`, or set `COFFER_YES=true`.",
     .page = "using/command-line.md#questions-and-warnings"},
    {.id = "cli-scripts",
     .from = FROM_A63F8F64,
     .change = "Commands within a script no longer ask for confirmation, even on a terminal."},
    {.id = "cli-hidden-input",
     .from = UP_TO_A75B8110,
     .change = "On a terminal, `name=-` asks for one hidden line. It used to read until Ctrl-D, with echo and the last "
               "newline.",
     .advice = "For the old behaviour, use `-non-interactive` or a pipe."},
    {.id = "cli-mistakes",
     .changes_exit_code = true,
     .from = UP_TO_A75B8110,
     .change = "An option after the arguments exits with 1 instead of being sent as data. `lease revoke PREFIX` "
               "without `-prefix` exits with 2 if there are leases below it. `kv put -cas=0` exits with 2 instead of "
               "replacing a secret of kv version 1.",
     .advice = "Put `--` before arguments that look like options. To replace such a secret, leave `-cas` out."},
    {.id = "cli-upgrade-check",
     .changes_exit_code = true,
     .from = FROM_A40FF679,
     .change = "`operator upgrade-check` also reads static roles, and exits with 3 for database connections and roles "
               "that need action. It overlooked them.",
     .advice = "Give its token `read` and `list` on `static-roles/` of database and AWS mounts, or it skips them with "
               "a warning.",
     .page = "operating/how-to/upgrading.md"},
    {.id = "cli-validate-config",
     .changes_exit_code = true,
     .from = UP_TO_A40FF679,
     .change = "`operator validate-config` and `operator diagnose` exit with 1 for TLS versions or key exchanges with "
               "which a listener cannot start. They accepted them."},
    {.id = "cli-token-uses",
     .from = UP_TO_A40FF679,
     .change =
         "`status` and `operator unseal` spent a use of the token to list the nodes, which destroyed wrapping "
         "tokens. With a token that has limited uses, no command looks for other nodes any more. Called as `vault` or "
         "`bao`, the two show `nodes` only in JSON, where a search of the text no longer finds the nodes' `sealed`. It "
         "was mistaken for the server's.",
     .advice = "For the nodes, use `coffer status`, `-field=nodes` or `operator raft list-peers`.",
     .page = "using/command-line.md#cluster-status"},
    {.id = "entity-revoke-related",
     .changes_exit_code = true,
     .from = FROM_A40FF679,
     .change = "`entity revoke` exits with 2 while another entity that has had the same login, in or below its "
               "namespace, is not revoked. It reported success although that person could keep their access. It now "
               "accepts an ID of a namespace below, and a deleted entity that holds nothing. With `-created`, it also "
               "exits with 2 while something that a former entity of the login created is left.",
     .advice = "Revoke the entities in `related` too, if they are the same person. Add `identity/lookup/entities` to "
               "the policy.",
     .page = "using/holders.md#who-somebody-is"},
    {.id = "entity-revoke-namesakes",
     .from = FROM_0533FF59,
     .needs_action = true,
     .change =
         "`entity revoke` only suggests an entity that has an equal name, and exits with 0. It exited with 2 until "
         "that entity was revoked, even if it was somebody else. It suggests more: those with the name in their "
         "alias's metadata, such as LDAP and SSO logins. An entity that 2.2.0 revoked counts as revoked.",
     .advice = "A script that relies on that status must look in `related` for entities without `entity_revoked`.",
     .page = "using/holders.md#who-somebody-is"},
    {.id = "audit-search-paths",
     .from = FROM_0533FF59,
     .change =
         "In `audit search -to-rotate`, `copies` has only secrets that have a value which was seen; it followed "
         "their later values too. The table ends with all other paths, and leaves created tokens to the JSON. "
         "`-entity` includes logins with a secret ID that the entity created. A file with the newest lines first is "
         "refused only by `-to-rotate`.",
     .page = "operating/audit.md#what-to-rotate"},
    {.id = "cli-login-without-token",
     .changes_exit_code = true,
     .from = UP_TO_0533FF59,
     .change = "`login` exits with 2 if the response has no token. It reported success."},
    {.id = "proxy-host-names",
     .from = UP_TO_0533FF59,
     .change = "A host name that begins with `127.` goes through the environment's proxy. It was taken for a loopback "
               "address.",
     .advice = "To reach it directly, add it to `no_proxy`."},
    {.id = "audit-search-complete",
     .changes_exit_code = true,
     .from = FROM_A40FF679,
     .change = "`audit search -to-rotate` keeps a changed secret, in the state `changed`; it dropped secrets that were "
               "only edited. It follows a token in `-value` to those that it created. `-entity` includes former "
               "entities and unwrapped tokens, and `-path` earlier names. With `-to-rotate`, a file with the newest "
               "lines first exits with 1 instead of giving wrong results.",
     .advice = "A script that waits for an empty list must leave out `changed`.",
     .page = "operating/audit.md#what-to-rotate"},
    {.id = "run-inputs",
     .from = FROM_A63F8F64,
     .needs_action = true,
     .change = "`coffer run` passes on the region of `AWS_PROFILE`, and with `-pass-token` the namespace. `| file` "
               "after text with references makes a file; it was passed as text.",
     .advice = "If a program that gets `-pass-token` writes the namespace into its paths, its requests now fail: add "
               "`-env=VAULT_NAMESPACE=`.",
     .page = "using/run.md"},
    {.id = "run-supervision",
     .from = FROM_A63F8F64,
     .change = "`coffer run` waits 15 s for the server at its start, and stops what a program leaves behind after "
               "SIGTERM or SIGINT. Every 5 s, it looks up leases that it would replace, and with `-on-change` reads "
               "static roles of plugins.",
     .advice = "For fewer requests and audit entries, raise `-poll`. To fail at once, add `-wait=0`.",
     .page = "using/run.md"},
    {.id = "kv-trailing-slash",
     .changes_exit_code = true,
     .from = UP_TO_A63F8F64,
     .change = "`kv metadata delete`, `kv destroy` and version 1's `kv delete` refuse `app/` if there is both a folder "
               "and a secret of that name. They destroyed the secret and left the folder.",
     .advice = "Leave out the slash for the secret, or delete the folder with `-recursive`."},
    {.id = "import-restrictions",
     .changes_exit_code = true,
     .from = UP_TO_A75B8110,
     .change = "`operator import` takes over namespaces with their own seal, given their keys. It refuses to drop such "
               "a namespace, a policy, a second factor or an unknown setting. In its report, the last three have moved "
               "from `left_out` to `lost_restrictions`.",
     .advice = "Accept each loss by name.",
     .page = "operating/migrating.md#restrictions-that-cannot-be-imported"},
    {.id = "import-mistakes",
     .from = UP_TO_A75B8110,
     .needs_action = true,
     .change = "Earlier imports applied a namespace's rate limit to the root, lost the `deny` rules of policies that "
               "they left out, revived soft-deleted transit keys, put off overdue rotations of static database roles "
               "for 32 days, and did not apply `max_lease_ttl` of `auth/token` in namespaces.",
     .advice = "If you imported: write those quotas again with their whole `path`, write the policies again, "
               "soft-delete the keys, write to `database/rotate-role/NAME`, and tune `auth/token` in each namespace."},
    {.id = "import-logins",
     .from = UP_TO_A40FF679,
     .needs_action = true,
     .change = "Earlier imports ignored policies of entities and groups that were named with capitals, even their "
               "`deny` rules. They stored 0 for lockout settings that were not set, and let JWT roles admit tokens "
               "without their `groups_claim`. An issuer's `always_enforce_err` became `err` without `-accept`. Nor did "
               "they stop at names with letters such as `ä`, whose case matters here. Imported tokens of `auth/aws` "
               "could not be renewed.",
     .advice = "If you imported: write the `policies` of such entities and groups again, tune each lockout setting "
               "that reads 0, and add the groups to `bound_claims`. Check the spelling of such policies, aliases and "
               "LDAP names, and have AWS clients log in again."},
    {.id = "import-refusals",
     .from = UP_TO_A40FF679,
     .needs_action = true,
     .change = "`operator import` stops at policy rules that would allow more than on the old server. Imported `ssh` "
               "roles and `pki` issuers keep its checks of principals, templates and name constraints, and revoked "
               "leases cannot be extended. Earlier imports lost all of this without notice.",
     .advice = "If you imported: run `operator import -check` on the old snapshot, and review those roles and issuers. "
               "A script that imports such policies needs `-accept`.",
     .page = "operating/migrating.md#rules-that-decide-differently"},
    {.id = "import-warnings",
     .from = UP_TO_0533FF59,
     .needs_action = true,
     .change = "`operator import` warns of settings that may not work, of tokens that may not be renewable, and if "
               "auditing is off afterwards. Earlier imports did not. Rules that differ only for `cubbyhole/` no longer "
               "need `-accept`.",
     .advice = "If you imported: check `audit list`, and run `operator import -check` on the old snapshot.",
     .page = "operating/migrating.md#1-prepare"},
    {.id = "import-repeated-keys",
     .changes_exit_code = true,
     .from = UP_TO_30CEBE31,
     .change = "`operator import` exits with 2 if a JSON policy repeats a key, even with the same value. Only the last "
               "value counts here, so a `deny` could be lost without notice.",
     .advice = "Write each key once on the old server, or add the `-accept` that the error names.",
     .page = "operating/migrating.md#restrictions-that-cannot-be-imported"},
    {.id = "cli-status-hint",
     .from = UP_TO_0533FF59,
     .change = "`status` prints its hint only if standard output is a terminal. With `kubectl exec -t`, the hint got "
               "into the output of scripts."},
    {.id = "run-missing-secret",
     .from = FROM_A63F8F64 | FROM_A40FF679,
     .change = "`coffer run` keeps the value of a secret or field that is gone, and replaces the others. It restarted "
               "the program without the variable, or stopped it at the next expiry.",
     .page = "reference/environment.md#when-a-secret-is-gone"},
    {.id = "run-denied-secret",
     .from = FROM_A40FF679 | FROM_0533FF59,
     .change = "While one of its secrets is denied, `coffer run` passes on no changes, and stops the program at the "
               "next expiry. It handed the denied value to restarts.",
     .advice = "Take a secret out of the options, and restart `coffer run`, before you take it out of the policy.",
     .page = "reference/environment.md#when-a-secret-is-gone"},
    {.id = "run-second-refusal",
     .from = FROM_A63F8F64 | FROM_A40FF679,
     .change = "`coffer run` logs in again if its token ends while it replaces an expired credential. It stopped the "
               "program.",
     .page = "using/run.md#when-a-credential-expires"},
    {0},
};
