/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes all that a client without a token reaches, on a whole node: logins, MFA, ACME, OCSP, the OIDC provider,
 * joining. An input is a script (script.h) of requests, and of what other services reply to the node. No response may
 * contain the node's secret.
 *
 * The node is configured by tests/fuzz/anonymous.setup, so run this from the top of the repository.
 *
 *   FUZZ_SHOW=1    prints the requests and responses
 *   FUZZ_CHECK=1   requires the statuses that the script names: for the seeds, corpus/anonymous/NAME.seed
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "core/context/core.h"
#include "core/records/request/request_run.h"
#include "node.h"
#include "raft/cluster.h"
#include "script.h"
#include "stand_ins.h"
#include "storage/txn/txn.h"

int LLVMFuzzerInitialize(int *argc, char ***argv);
int LLVMFuzzerTestOneInput(const unsigned char *data, size_t size);
__typeof__(cluster_add_member) __wrap_cluster_add_member;

#define SETUP        "tests/fuzz/anonymous.setup"
#define SETUP_MAX    (1 << 20)
#define SECRET       "no-client-may-read-this"
#define EXIT_SKIPPED 77

static struct script setup = {.is_setup = true, .checks_statuses = true};

int __wrap_cluster_add_member(struct cluster *cluster, const char *csr, const char *node_id, const char *address,
                              bool non_voter, struct err *err)
{
    (void)cluster, (void)csr, (void)node_id, (void)address, (void)non_voter, (void)err;
    return ERR_BUSY;
}

/* A joining node gets this from the unseal key. */
static int note_join_secret(struct request *req, void *variables)
{
    json_t *join;
    int rc = txn_get(req->txn, "core/join", &join);
    if (rc != OK)
        return rc;
    json_object_set(variables, "join_secret", json_object_get(join, "secret"));
    json_decref(join);
    return OK;
}

static void run_setup(void)
{
    struct buf text = BUF_INIT;
    struct err err = {0};
    setup.scope = (struct template_scope){.variables = json_object(), .macros = json_object()};
    if (file_read(SETUP, SETUP_MAX, &text, &err) != OK ||
        request_run_internal(node_core(), core_epoch(node_core()), note_join_secret, setup.scope.variables, &err) !=
            OK) {
        fprintf(stderr, "fuzz_anonymous: %s\n", err_text(&err));
        abort();
    }
    json_object_set_new(setup.scope.variables, "secret", json_string(SECRET));
    script_run(&setup, buf_str(&text), text.len);
    json_object_del(setup.scope.variables, "secret");
    stand_ins_keep();
    buf_close(&text);
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    node_leave_leaks_to_the_end(argc, argv);
    node_start();
    if (!node_is_isolated()) { /* inputs name hosts, which the node would call */
        fprintf(stderr, "fuzz_anonymous: skipped, because it needs a network namespace\n");
        exit(EXIT_SKIPPED);
    }
    stand_ins_start();
    run_setup();
    return 0;
}

int LLVMFuzzerTestOneInput(const unsigned char *data, size_t size)
{
    static unsigned n_runs;
    /* libFuzzer learns the secret from comparisons, and an error message may repeat the input. */
    bool knows_secret = memmem(data, size, SECRET, strlen(SECRET) / 2) != NULL;
    struct script script = {.scope = {json_copy(setup.scope.variables), setup.scope.macros},
                            .checks_statuses = getenv("FUZZ_CHECK") != NULL,
                            .shows = getenv("FUZZ_SHOW") != NULL,
                            .forbidden = knows_secret ? NULL : SECRET};
    /* For names and keys that no earlier input has used up. */
    json_object_set_new(script.scope.variables, "run", json_sprintf("%u", ++n_runs));
    script_run(&script, (const char *)data, size);
    stand_ins_forget();
    json_decref(script.scope.variables);
    return 0;
}
