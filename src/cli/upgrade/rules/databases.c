/* SPDX-License-Identifier: Apache-2.0 */
/* databases.c — upgrade rules for the database engine. */
#include "cli/upgrade/detect.h"

const struct upgrade_rule upgrade_database_rules[] = {
    {.id = "database-expiration",
     .from = UP_TO_A75B8110,
     .change = "`{{expiration}}` was the latest time to which a lease could be renewed. Where Coffer can move it, it "
               "is now the lease's end: each renewal moves it, and fails if the database is unreachable.",
     .advice = "To renew without the database, leave `VALID UNTIL` out of the role.",
     .page = "using/secrets/database.md",
     .mount = "database",
     .path = "roles/",
     .affects = detect_expiration},
    {.id = "database-connections",
     .from = UP_TO_A75B8110,
     .change = "`max_open_connections` takes effect, and is 4 by default. Idle connections stay open for a minute, "
               "during which PostgreSQL refuses `DROP DATABASE`.",
     .advice = "For the old behaviour, set `max_open_connections=-1 max_idle_connections=-1`.",
     .page = "using/credentials-under-load.md",
     .mount = "database",
     .path = "config/"},
    {.id = "database-url",
     .from = UP_TO_A75B8110,
     .needs_action = true,
     .change = "A `connection_url` is refused if `sslkey` contains a colon, if it has `sslkeylogfile`, `oauth_…` or "
               "`scram_…` parameters, or if a MySQL host contains `;`, `=` or `/`.",
     .advice = "Change the URL before the upgrade.",
     .mount = "database",
     .path = "config/",
     .affects = detect_refused_connection},
    {.id = "database-lockout",
     .from = UP_TO_A75B8110,
     .change =
         "A PostgreSQL user is locked out before `revocation_statements` drop it, so it cannot log in if they fail.",
     .mount = "database",
     .path = "roles/",
     .affects = detect_custom_postgresql_revocation},
    {.id = "database-owned-objects",
     .from = UP_TO_A63F8F64,
     .needs_action = true,
     .change = "A revoked database user who owns functions, views or other code now stays, locked. PostgreSQL ran them "
               "with the privileges of Coffer's login afterwards; in MySQL they broke, or the user kept working.",
     .advice = "In PostgreSQL, review the functions and views that Coffer's login owns. In roles that run migrations, "
               "add `ALTER ROLE \"{{name}}\" SET ROLE <owner>` now, or set `object_owner` after the upgrade.",
     .page = "using/secrets/database.md#what-the-user-has-created",
     .mount = "database",
     .path = "config/ roles/",
     .affects = detect_no_object_owner},
    {.id = "database-revocation",
     .from = UP_TO_A63F8F64,
     .change = "`revocation_statements` run even if no user has the generated name, and accounts such as `{{name}}_ro` "
               "are revoked too. A MySQL user is locked out before statements drop it. A PostgreSQL drop fails and is "
               "retried if a lock takes over 0.5 s.",
     .advice = "If a role creates logins of other names, remove those that earlier revocations have left. If a "
               "synchronous revocation gets 400 because of a lock, repeat it; the user is locked out already.",
     .page = "using/secrets/database.md#what-happens-when-a-lease-ends",
     .mount = "database",
     .path = "roles/",
     .affects = detect_builtin_database},
    {.id = "database-requests",
     .from = UP_TO_A63F8F64,
     .change = "`ttl` in a request for a database user, and a PostgreSQL `connect_timeout` below 15 s, were ignored "
               "and now take effect. A read-only database gives 502 instead of 400. A name collision no longer drops "
               "the existing user.",
     .mount = "database",
     .path = "config/"},
    {.id = "database-fixed-expiration",
     .from = FROM_A63F8F64,
     .change = "Where renewals cannot move `{{expiration}}`, it covers all of them again. Such logins ended before "
               "their lease. Users that exist already keep their end, and their renewals still fail.",
     .advice = "Request new credentials, or give the role `renew_statements` that set `{{expiration}}`.",
     .mount = "database",
     .path = "roles/",
     .affects = detect_expiration_without_renewal},
    {.id = "database-static-roles",
     .from = UP_TO_A63F8F64,
     .change = "`disable_automated_rotation` of a static role was ignored, and takes effect from the next write that "
               "contains it: rotations stop, and `static-creds` has no `ttl` or `rotation_period`. Moving a static "
               "role gets 400 if its user is already managed on the other connection.",
     .advice = "To keep rotating, leave `disable_automated_rotation` out.",
     .page = "using/secrets/database.md",
     .mount = "database",
     .path = "static-roles/"},
    {.id = "rotation-verified",
     .from = UP_TO_A63F8F64,
     .change = "A rotation logs in with the new password or key, and fails if only the old one works. A static "
               "database user that cannot log in from Coffer's hosts, or through a pooler, is still rotated, with "
               "failed logins and a warning in `static-creds`. In MariaDB and MySQL, `rotate-root` changes "
               "`CURRENT_USER()` instead of the account at `%`.",
     .advice = "After the upgrade, set `verify_password=false` for such users, which turns these logins off.",
     .page = "using/secrets/database.md#verifying-passwords",
     .mount = "database",
     .path = "config/ static-roles/"},
    {.id = "rotation-retries",
     .from = UP_TO_A63F8F64,
     .change = "A static database role that misses its `rotation_window` waits for the next one. A `rotate-role` that "
               "fails without changing the password is no longer carried out later. Overlapping rotations of one login "
               "wait for each other.",
     .page = "using/root-rotation.md#how-a-rotation-works",
     .mount = "database",
     .path = "static-roles/"},
    {.id = "database-primary",
     .from = UP_TO_A40FF679,
     .change = "A revocation at a replica does not count, and is repeated until it reaches the primary. It could "
               "succeed while the user went on working there.",
     .advice = "If the database has had a switchover, run `coffer lease orphans`.",
     .page = "using/secrets/database.md#replicas-and-poolers",
     .mount = "database",
     .path = "config/",
     .affects = detect_builtin_database},
    {.id = "database-read-only",
     .from = UP_TO_A40FF679,
     .needs_action = true,
     .change =
         "A MySQL or MariaDB server with `read_only` is taken for a former primary: requests get 502, and revoked "
         "users are locked out there but not dropped. Only you can tell whether a connection leads to one on purpose.",
     .advice =
         "If it does, set `allow_read_only=true` in the connection once the active node is upgraded. If you would "
         "rather point `connection_url` at the primary, revoke the leases first, or their users stay on the replica.",
     .page = "using/secrets/database.md#replicas-and-poolers",
     .mount = "database",
     .path = "config/",
     .affects = detect_possible_replica},
    {.id = "rotation-read-only",
     .from = UP_TO_A40FF679,
     .needs_action = true,
     .change = "A rotation gets 502 if a whole PostgreSQL server or database has `default_transaction_read_only`, even "
               "if its statements overrule that. It may be a former primary. A default of Coffer's login alone does "
               "not count.",
     .advice = "If the server is read-only on purpose, set `allow_read_only=true` in the connection once the active "
               "node is upgraded.",
     .page = "using/secrets/database.md#replicas-and-poolers",
     .mount = "database",
     .path = "config/ static-roles/",
     .affects = detect_forced_rotation},
    {.id = "database-sessions",
     .from = UP_TO_A40FF679,
     .needs_action = true,
     .change = "If `revocation_statements` lock a user, or a function in them drops it, its open sessions now end too.",
     .advice =
         "If running jobs are meant to finish, set `keep_sessions=true` in the role once the active node is upgraded.",
     .page = "using/secrets/database.md#what-happens-when-a-lease-ends",
     .mount = "database",
     .path = "roles/",
     .affects = detect_ended_sessions},
    {.id = "database-grantors",
     .from = UP_TO_A40FF679,
     .change =
         "A revoked PostgreSQL user now stays, locked, if it has used a grant option or, from PostgreSQL 16, created "
         "or granted a role: others lost those rights. It also stays if its foreign keys would fail under Coffer's "
         "login, or its members would lose its tables. Ending a session no longer changes memberships. Users are "
         "dropped although Coffer's login is `NOINHERIT`, or several roles that it can join have granted them "
         "privileges.",
     .advice = "Revoke the memberships in former users that Coffer's login still has.",
     .page = "using/secrets/database.md#what-the-user-has-created",
     .mount = "database",
     .path = "config/ roles/",
     .affects = detect_postgresql},
    {.id = "database-kept-owners",
     .from = FROM_A40FF679,
     .change =
         "The tables of a revoked PostgreSQL user who stayed made `GRANT … ON ALL TABLES` fail in every role. Coffer's "
         "login now gets the grant option on them. Deleting such a user as an orphan uses `object_owner`.",
     .advice = "If a role fails with `permission denied for table`, delete the users that `coffer lease orphans` lists "
               "after the upgrade. That mends the role even if they have to stay.",
     .page = "using/secrets/database.md#what-the-user-has-created",
     .mount = "database",
     .path = "roles/",
     .affects = detect_postgresql},
    {.id = "database-statements-checked",
     .from = UP_TO_A40FF679,
     .change = "In PostgreSQL, `revocation_statements` such as `REASSIGN OWNED` got the user's privileges only if "
               "it had a session. They now always do, unless its objects or grants would be lost. If they fail, the "
               "user is locked out. A function's own error about a user that is gone no longer keeps the lease.",
     .advice = "Statements that are to drop its objects without a superuser must begin with `GRANT \"{{name}}\" TO "
               "<Coffer's login>`.",
     .page = "using/secrets/database.md#what-happens-when-a-lease-ends",
     .mount = "database",
     .path = "roles/",
     .affects = detect_custom_revocation},
    {.id = "database-mysql-sessions",
     .from = UP_TO_A40FF679,
     .change = "If Coffer's MySQL login may not see or end sessions, a user is dropped and its lease ends, with a "
               "warning. The revocation failed at every try. The definer of an event also loses its roles, with which "
               "the event ran on; disabled events no longer count.",
     .advice = "Grant `PROCESS` and `CONNECTION ADMIN`, so that sessions end.",
     .page = "using/secrets/database.md#mariadb-and-mysql",
     .mount = "database",
     .path = "config/",
     .affects = detect_mysql},
    {.id = "rotation-accepted",
     .from = FROM_A40FF679,
     .change = "After a failed trial login, `static-creds` went on returning a password that the database had "
               "replaced, and a new role was not stored. It now returns the accepted one, or both, and the role stays. "
               "`rotate-root` sets the old password again if a pooler "
               "does not know the new one.",
     .page = "using/secrets/database.md#verifying-passwords",
     .mount = "database",
     .path = "config/ static-roles/"},
    {.id = "rotation-unverified",
     .from = FROM_A40FF679,
     .needs_action = true,
     .change =
         "`verify_password=false` makes no trial logins. If a static role's statements change another account, its "
         "rotation failed; now `static-creds` returns a password that does not work.",
     .advice =
         "Before the upgrade, check that `rotate-role` succeeds for these roles, and mend those for which it fails.",
     .page = "using/secrets/database.md#verifying-passwords",
     .mount = "database",
     .path = "static-roles/",
     .affects = detect_unverified_rotation},
    {.id = "rotation-trials",
     .from = FROM_30CEBE31,
     .change =
         "Once a trial login of a static database role is refused and the old password fails too, later rotations "
         "make none: they could block another account. They begin again when the role is written, or when its "
         "user has only one account in MySQL or MariaDB.",
     .advice = "To try at every rotation, set `verify_password=true`.",
     .page = "using/secrets/database.md#verifying-passwords",
     .mount = "database",
     .path = "static-roles/"},
    {.id = "database-read-back",
     .from = UP_TO_0533FF59,
     .change =
         "A revocation warns if its user was never found; on a server that folds names, the login went on "
         "working. A transaction that statements leave open is committed; it was rolled back. A creation that "
         "times out gets 502 instead of 400. A user is dropped although its sessions cannot be ended, or "
         "some catalogs are hidden. A PostgreSQL user stays, locked, if it owns a subscription or has a privilege "
         "that Coffer's login cannot revoke. Writing a role no longer gives advice on ownership.",
     .advice = "Run `coffer lease orphans` for users that earlier revocations have left.",
     .page = "using/secrets/database.md#what-happens-when-a-lease-ends",
     .mount = "database",
     .path = "config/",
     .affects = detect_builtin_database},
    {.id = "database-replica-lock",
     .from = FROM_0533FF59,
     .change = "A revocation at a read-only MySQL or MariaDB server locks the user there if it may, and still does not "
               "count. "
               "Its login went on working.",
     .advice = "If Coffer's login can write to a replica, let it turn off `sql_log_bin`, or the lock is an errant "
               "transaction. If the users belong there, set `allow_read_only=true`.",
     .page = "using/secrets/database.md#replicas-and-poolers",
     .mount = "database",
     .path = "config/",
     .affects = detect_possible_replica},
    {.id = "database-mongodb",
     .from = FROM_A63F8F64 | FROM_A40FF679 | FROM_0533FF59,
     .needs_action = true,
     .change =
         "A MongoDB user is dropped in the `db` of its `creation_statements`. Without `revocation_statements` that "
         "named it, users outside `admin` went on working after their lease.",
     .advice = "If a role creates such users, drop those whose leases have ended: `db.getUsers()` lists them.",
     .page = "operating/plugins.md#database-plugins",
     .mount = "database",
     .path = "config/",
     .affects = detect_mongodb},
    {.id = "database-stored-code",
     .from = UP_TO_30CEBE31,
     .change = "In MySQL and MariaDB, a revoked user's session survived inside a procedure, function or trigger, and "
               "other users' sessions were ended inside the revoked user's. Without `performance_schema`, a revocation "
               "now warns of busy sessions that it cannot identify.",
     .advice =
         "End the sessions of dropped users that are still in the process list. If applications use stored code, turn "
         "`performance_schema` on; in MariaDB, also grant Coffer's login `SELECT` on `performance_schema.threads`.",
     .page = "using/secrets/database.md#mariadb-and-mysql",
     .mount = "database",
     .path = "config/",
     .affects = detect_mysql},
    {.id = "database-doubts",
     .from = UP_TO_0C1B5559,
     .change =
         "In MySQL and MariaDB without `performance_schema`, a revoked user's session survived inside a long "
         "routine. While a busy session cannot be identified, the revoked lease now stays for up to an hour, "
         "with a TTL of 0, and Coffer ends the session if it turns out to be that user's. On Galera and "
         "multi-primary Group Replication, sessions at the other nodes survive as before, but now with a warning.",
     .advice = "End the sessions of dropped users that are still in the process list of any node.",
     .page = "using/secrets/database.md#replicas-and-poolers",
     .mount = "database",
     .path = "config/",
     .affects = detect_mysql},
    {.id = "run-outliving-leases",
     .from = FROM_0C1B5559,
     .change = "When `coffer run` has logged in by itself, it now also revokes the leases of roles with "
               "`outlives_token` when the program ends. They stayed until their TTL ended.",
     .page = "using/leases.md#leases-that-outlive-their-token"},
    {.id = "database-timeouts",
     .from = UP_TO_30CEBE31,
     .change = "A statement that has timed out counts against `max_open_connections` while the database still runs it; "
               "such statements used up the server's connections. MySQL gives up a statement after 13 s of waiting for "
               "a lock, as during a backup.",
     .page = "using/secrets/database.md#many-requests-at-once",
     .mount = "database",
     .path = "config/",
     .affects = detect_builtin_database},
    {.id = "database-definers",
     .from = FROM_30CEBE31,
     .change = "A revoked MariaDB user who is a definer stays, locked, even without a privilege to define anything. It "
               "was dropped, and its views and routines failed. Revocations take longer on servers with many tables.",
     .advice = "If a view or routine fails with error 1449, give it another `DEFINER`.",
     .page = "using/secrets/database.md#what-the-user-has-created",
     .mount = "database",
     .path = "config/",
     .affects = detect_mysql},
    {.id = "database-mysql-passwords",
     .from = UP_TO_30CEBE31,
     .change = "With `NO_BACKSLASH_ESCAPES`, MySQL and MariaDB got a wrong password if it had a backslash. A static "
               "role keeps MariaDB's plugins `ed25519` and `parsec`; it changed them to `mysql_native_password`.",
     .mount = "database",
     .path = "config/",
     .affects = detect_mysql},
    {0},
};
