/* SPDX-License-Identifier: Apache-2.0 */
/* digest.c — "coffer_digest FOLDER…": for each folder of a node that is down, its applied index and its state's digest.
 */
#include <stdio.h>

#include "raft/cluster/cluster_private.h"

static int print_digest(const char *folder, struct err *err)
{
    char path[4096], raft_dir[4096];
    struct journal *journal = NULL;
    struct store *store = NULL;
    struct store_view *view = NULL;
    unsigned char digest[32];
    snprintf(path, sizeof path, "%s/state", folder);
    snprintf(raft_dir, sizeof raft_dir, "%s/raft", folder);
    int rc = store_open(path, &store, err);
    if (rc == OK)
        rc = journal_open_behind(raft_dir, store_durable_index(store), &journal, err);
    if (rc == OK) /* as the node itself does */
        rc = cluster_replay(raft_dir, journal, store, err);
    if (rc == OK)
        rc = store_view_begin(store, &view, err);
    if (rc == OK)
        rc = store_digest(view, digest, err);
    if (rc == OK) {
        printf("%llu ", (unsigned long long)store_view_index(view));
        for (size_t i = 0; i < sizeof digest; i++)
            printf("%02x", digest[i]);
        putchar('\n');
    }
    store_view_end(view);
    store_close(store);
    if (journal != NULL)
        journal_close(journal);
    return rc;
}

int main(int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        struct err err = {0};
        if (print_digest(argv[i], &err) != OK) {
            fprintf(stderr, "%s: %s\n", argv[i], err_text(&err));
            return 1;
        }
    }
    return 0;
}
