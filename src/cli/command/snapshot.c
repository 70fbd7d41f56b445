/* SPDX-License-Identifier: Apache-2.0 */
/* operator raft snapshot: saving, looking into, checking and restoring a snapshot's file. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "http/http.h"
#include "archive/snapshot_file.h"
#include "cli/client/advice.h"
#include "cli/client/api.h"
#include "cli/command/send_file.h"
#include "cli/options.h"
#include "cli/output/output.h"
#include "cli/prompt.h"
#include "cli/output/text.h"

/* ---- The file ---- */

static int read_file(const char *path, struct snapshot_contents *ret, struct err *err)
{
    struct file_range file;
    int rc = send_open_file(path, &file, err);
    if (rc)
        return rc;
    rc = snapshot_file_read(file.fd, 0, file.size, NULL, NULL, ret, err);
    close(file.fd);
    return rc;
}

/* ---- save ---- */

/* Where the bytes go until they are known to be whole: beside the file, or nowhere in sight where they are to be piped.
 */
struct target {
    const char *path, *part; /* part: NULL for a pipe or a device */
    int fd;
};

static int open_target(struct cli *cli, const char *path, struct target *ret)
{
    struct stat info;
    bool is_pipe = strncmp(path, "/dev/", 5) == 0 || (stat(path, &info) == 0 && !S_ISREG(info.st_mode));
    const char *dir = getenv("TMPDIR") != NULL ? getenv("TMPDIR") : "/tmp";
    *ret = (struct target){.path = path, .part = is_pipe ? NULL : cli_printf(cli, "%s.part", path)};
    ret->fd = is_pipe ? open(dir, O_RDWR | O_TMPFILE | O_CLOEXEC, 0600)
                      : open(ret->part, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    return ret->fd >= 0 ? EXIT_OK
                        : cli_mistake("Error opening the file: %s: %s", is_pipe ? dir : ret->part, strerror(errno));
}

static int pour(int fd, uint64_t size, const char *path, struct err *err)
{
    off_t at = 0;
    int out = open(path, O_WRONLY | O_CLOEXEC), rc = OK;
    while (out >= 0 && (uint64_t)at < size && sendfile(out, fd, &at, size - (uint64_t)at) > 0)
        continue;
    if (out < 0 || (uint64_t)at < size)
        rc = err_set(err, ERR_IO, "%s: %s", path, strerror(errno));
    if (out >= 0)
        close(out);
    return rc;
}

/* What came is checked before it gets its name: a file of that name is whole. */
static int keep_file(const struct target *target, struct err *err)
{
    struct snapshot_contents contents;
    struct stat info;
    const char *path = target->path;
    if (fsync(target->fd) || fstat(target->fd, &info))
        return err_set(err, ERR_IO, "%s: %s", path, strerror(errno));
    int rc = snapshot_file_read(target->fd, 0, (uint64_t)info.st_size, NULL, NULL, &contents, err);
    if (rc)
        return rc;
    snapshot_contents_close(&contents);
    if (target->part == NULL)
        return pour(target->fd, (uint64_t)info.st_size, path, err);
    return rename(target->part, path) ? err_set(err, ERR_IO, "%s: %s", path, strerror(errno)) : OK;
}

static int snapshot_save(struct cli *cli)
{
    struct send_progress progress = {.verb = "Saving"};
    struct http_files files = {.upload = -1, .is_anew = true, .arg = &progress};
    struct target target;
    struct err err = {0};
    int code = open_target(cli, cli->argv[0], &target);
    if (code != EXIT_OK)
        return code;
    files.download = target.fd;
    if (isatty(STDERR_FILENO))
        files.progress = send_show_progress;
    int rc = api_transfer(cli, "GET", "sys/storage/raft/snapshot", NULL, &files);
    send_end_progress(&progress);
    if (rc)
        code = cli_fail(cli, "Error taking the snapshot");
    else if (keep_file(&target, &err))
        code = cli_refuse("Error taking the snapshot: %s", err_text(&err));
    close(target.fd);
    if (target.part != NULL)
        unlink(target.part);
    return code;
}

/* ---- restore, verify ---- */

static bool is_primary_site(struct cli *cli)
{
    json_t *status;
    return api_preflight(cli, "sys/seal-status", &status) == OK &&
           json_str_is(status, "replication_dr_mode", "primary");
}

static void warn_after_restore(struct cli *cli, bool is_forced)
{
    const char *advice = is_forced ? advice_ask_missing_seal(cli) : NULL;
    if (advice != NULL)
        fprintf(stderr, "WARNING! The snapshot is restored, but cannot be unsealed yet: %s\n", advice);
    if (!api_is_coffer(cli))
        return;
    if (is_forced)
        fputs("WARNING! The unseal and recovery keys from the time of the snapshot apply now, also in namespaces with "
              "their own seal. If these keys were retired, rekey.\n",
              stderr);
    fprintf(
        stderr,
        "WARNING! A quarantine holds expired leases and overdue rotations until you end it. Leases that expire from "
        "now on are revoked, even if their renewal was lost.%s See \"coffer operator raft quarantine\".\n",
        is_forced ? " But if the snapshot is another cluster's, the quarantine holds those too, and all scheduled "
                    "rotations and snapshots."
                  : "");
    fputs("WARNING! Only revocations that this cluster still had stay on their CRL. Certificates issued since the "
          "snapshot are unknown: revoke them by their PEM, or replace their issuer.\n",
          stderr);
    if (is_primary_site(cli))
        fprintf(stderr, "WARNING! Secondary sites have stopped following this one. Join each of them again, with "
                        "\"coffer operator site join\".\n");
}

static int snapshot_restore(struct cli *cli)
{
    if (prompt_confirm(cli, "This replaces all data of the cluster with that of %s.", cli->argv[0]))
        return EXIT_LOCAL;
    bool is_forced = option_flag(cli, "force");
    int code = send_file(cli, is_forced ? "sys/storage/raft/snapshot-force" : "sys/storage/raft/snapshot", "Restoring",
                         "Error installing the snapshot");
    if (code == EXIT_OK && !cli->is_dry_run)
        warn_after_restore(cli, is_forced);
    return code;
}

static int snapshot_verify(struct cli *cli)
{
    struct snapshot_contents contents;
    struct err err = {0};
    bool is_foreign;
    int code;
    if (read_file(cli->argv[0], &contents, &err))
        return cli_mistake("%s", err_text(&err));
    is_foreign = snapshot_is_foreign(contents.meta);
    snapshot_contents_close(&contents);
    if (is_foreign)
        return cli_mistake("The file is complete and undamaged, but " SNAPSHOT_FOREIGN ": it cannot be restored here.");
    if (!option_flag(cli, "remote"))
        return cli_success(cli, "The file is complete and undamaged.");
    code = send_file(cli, "sys/storage/raft/snapshot-verify", "Verifying", "Error verifying the snapshot");
    if (code == EXIT_OK && !cli->is_dry_run)
        output_warnings(cli_keep(cli, json_read(cli->body.data, cli->body.len)));
    return code ? code : cli_success(cli, "The file is complete and undamaged, and is a snapshot of this cluster.");
}

/* ---- inspect ---- */

static void add_row(struct cli *cli, struct table *table, const json_t *meta, const char *key)
{
    const json_t *value = json_object_get(meta, key);
    if (json_is_integer(value))
        table_row(table, key, cli_printf(cli, "%lld", (long long)json_integer_value(value)));
    else
        table_row_if_set(table, key, cli_text(value));
}

static int snapshot_inspect(struct cli *cli)
{
    static const char *const keys[] = {"ID", "Version", "Index", "Term", "Size", "Saved", "cluster_name", "cluster_id"};
    struct snapshot_contents contents;
    struct table table;
    struct err err = {0};
    json_t *meta, *server;
    size_t i;
    if (read_file(cli->argv[0], &contents, &err))
        return cli_mistake("%s", err_text(&err));
    meta = cli_keep(cli, json_incref(contents.meta));
    snapshot_contents_close(&contents);
    table_init_key_value(&table, &cli->arena);
    for (i = 0; i < sizeof keys / sizeof *keys; i++)
        add_row(cli, &table, meta, keys[i]);
    if (snapshot_is_foreign(meta))
        table_row(&table, "Program", "OpenBao or Vault");
    json_array_foreach(json_list_at(json_map_at(meta, "Configuration"), "Servers"), i, server) {
        table_row(&table, "Server",
                  cli_printf(cli, "%s %s", json_str(server, "ID", ""), json_str(server, "Address", "")));
    }
    return output_table_or_value(cli, &table, meta);
}

/* ---- quarantine ---- */

static void add_held_rows(struct table *table, const json_t *leases)
{
    json_t *lease;
    size_t i;
    json_array_foreach(leases, i, lease) {
        table_row(table, json_str(lease, "lease_id", ""), json_str(lease, "expire_time", ""),
                  json_str(lease, "state", ""), json_str(lease, "ended", ""));
    }
}

static int quarantine_list(struct cli *cli)
{
    json_t *secret, *data;
    struct table table;
    if (api_read(cli, "sys/storage/raft/quarantine", NULL, &secret))
        return cli_fail(cli, "Error reading the quarantine");
    if (secret == NULL)
        return cli_success(cli, "Nothing is in quarantine.");
    if (cli->format != FORMAT_TABLE)
        return output_secret(cli, secret);
    output_warnings(secret);
    data = json_map_at(secret, "data");
    if (json_str(data, "summary", NULL) != NULL)
        fprintf(stderr, "%s\n\n", json_str(data, "summary", ""));
    table_init(&table, &cli->arena, 4);
    table_header(&table, "Lease ID", "Expire Time", "State", "Ended");
    add_held_rows(&table, json_list_at(data, "leases"));
    add_held_rows(&table, json_list_at(data, "rotations"));
    if (json_str(data, "next", NULL) != NULL)
        cli_success(cli, "There are more leases; -format=json shows where the next page starts.\n");
    return output_table(&table);
}

static int quarantine_revoke(struct cli *cli)
{
    json_t *reply;
    if (api_call(cli, "POST", "sys/storage/raft/quarantine/revoke", NULL, NULL, &reply))
        return cli_fail(cli, "Error ending the quarantine");
    return cli_success(cli, "Success! The quarantined leases are being revoked.");
}

static int quarantine_extend(struct cli *cli)
{
    json_t *body = json_object(), *reply;
    option_into(cli, "ttl", body, NULL);
    if (api_call(cli, "POST", "sys/storage/raft/quarantine/extend", NULL, body, &reply))
        return cli_fail(cli, "Error ending the quarantine");
    output_warnings(reply);
    const json_t *lost = json_list_at(json_map_at(reply, "data"), "not_extended");
    for (size_t i = 0; i < json_array_size(lost); i++)
        fprintf(stderr, "Not extended: %s\n", cli_text(json_array_get(lost, i)));
    if (json_int(json_map_at(reply, "data"), "renewed", 0) > 0)
        fprintf(stderr, "Unexpired leases and tokens renewed: %s\n",
                cli_int_text(cli, json_map_at(reply, "data"), "renewed"));
    return cli_success(cli, "Success! Leases kept: %lld", (long long)json_int(json_map_at(reply, "data"), "leases", 0));
}

static const struct option_def extend_options[] = {
    {"ttl", OPTION_DURATION,
     "How long expired leases last from now, and the least that other leases and tokens get, within their maximum TTL. "
     "By default, each gets one renewal.",
     NULL, NULL},
    {0},
};

static const struct option_def restore_options[] = {
    {"force", OPTION_FLAG, "Also accept a snapshot of another cluster, and put its keys in force.", NULL, NULL},
    PROMPT_YES_OPTION,
    {0},
};

static const struct option_def verify_options[] = {
    {"remote", OPTION_FLAG, "Also check with the server whether it would restore the snapshot.", NULL, NULL},
    {0},
};

const struct command snapshot_commands[] = {
    {"operator raft snapshot", NULL, "Save and restore all data", "",
     "A snapshot is a file with all data, encrypted, at one point in time.\n\n"
     "$ coffer operator raft snapshot save backup.snap\n",
     NULL, 0, 0, 0},
    {"operator raft snapshot save", snapshot_save, "Save a snapshot to a file", "FILE",
     "Saves a snapshot of all current data. The file appears under its name only once it is complete and verified.\n\n"
     "$ coffer operator raft snapshot save backup.snap\n",
     NULL, 1, 1, COMMAND_FORMAT},
    {"operator raft snapshot restore", snapshot_restore, "Restore all data from a snapshot", "FILE",
     "Replaces all data of the cluster with that of a snapshot of the same cluster. The server verifies the file "
     "before it changes anything. Leases that have expired since the snapshot was taken are put in quarantine. Tokens "
     "and certificates revoked since then are valid again: revoke them once more.\n\n"
     "The present unseal and recovery keys stay in force. With -force, the snapshot may be of another cluster, and its "
     "own keys apply instead, even if they were retired since.\n\n"
     "$ coffer operator raft snapshot restore backup.snap\n",
     restore_options, 1, 1, COMMAND_FORMAT},
    {"operator raft snapshot inspect", snapshot_inspect, "Show the metadata of a snapshot", "FILE",
     "Verifies a snapshot file and shows its metadata. Does not contact a server.\n\n"
     "$ coffer operator raft snapshot inspect backup.snap\n",
     NULL, 1, 1, COMMAND_FORMAT | COMMAND_LOCAL},
    {"operator raft snapshot verify", snapshot_verify, "Verify a snapshot", "FILE",
     "Checks that a snapshot file is complete and undamaged. With -remote, also checks that it is of the server's "
     "cluster, as a restore would.\n\n"
     "$ coffer operator raft snapshot verify -remote backup.snap\n",
     verify_options, 1, 1, 0},
    {"operator raft quarantine", quarantine_list, "Show the leases and rotations in quarantine", "",
     "After a restore, a recovery, a site's forced promotion or a primary's outage, leases that look expired may have "
     "been renewed, and another cluster may still use the passwords. A quarantine holds those leases and rotations "
     "until you end it with \"revoke\" or \"extend\".\n\n"
     "$ coffer operator raft quarantine\n",
     NULL, 0, 0, COMMAND_FIELD},
    {"operator raft quarantine revoke", quarantine_revoke, "End a quarantine and revoke its leases", "",
     "Ends the quarantine. Its leases are revoked, and its rotations run.\n\n"
     "$ coffer operator raft quarantine revoke\n",
     NULL, 0, 0, 0},
    {"operator raft quarantine extend", quarantine_extend, "End a quarantine and make up for lost renewals", "",
     "Ends the quarantine, and renews the leases and unexpired tokens from before it, as far as their clients could "
     "have. "
     "Expired leases that no renewal could have kept are named and revoked. The rotations run.\n\n"
     "$ coffer operator raft quarantine extend\n",
     extend_options, 0, 0, 0},
    {0},
};
