/* SPDX-License-Identifier: Apache-2.0 */
/* peers.json, which people write when a majority is lost: of a node that was a member alone before. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/json.h"
#include "base/log.h"
#include "raft/cluster/cluster_private.h"

int LLVMFuzzerInitialize(int *argc, char ***argv);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static char dir[64], path[80];
static struct cluster cluster = {.id = 7, .node_id = "a"};
static struct store *store;

static void clean_up(void)
{
    journal_close(cluster.journal);
    store_close(store);
    file_remove_tree(dir, NULL);
}

static void ignore_log(void *arg, enum log_level level, const char *text)
{
    (void)arg, (void)level, (void)text;
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    (void)argc, (void)argv;
    json_setup();
    log_divert(ignore_log, NULL);
    snprintf(dir, sizeof dir, "%s/fuzz-peers-XXXXXX", access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp");
    if (mkdtemp(dir) == NULL || store_open(dir, &store, NULL) != OK ||
        journal_open(dir, &cluster.journal, NULL) != OK || atexit(clean_up) != 0)
        abort();
    cluster.options.store = store;
    cluster.options.dir = dir;
    snprintf(cluster.raft_dir, sizeof cluster.raft_dir, "%s/raft", dir);
    snprintf(path, sizeof path, "%s/raft/peers.json", dir);
    if (file_make_dir(cluster.raft_dir, 0700, NULL) != OK)
        abort();
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct err err = {0};
    FILE *file = fopen(path, "w");
    if (file == NULL || fwrite(data, 1, size, file) != size || fclose(file) != 0)
        abort();
    if (cluster_recover(&cluster, &err) != OK && err.text[0] == '\0')
        abort(); /* whoever reads it is in trouble already */
    return 0;
}
