/* SPDX-License-Identifier: Apache-2.0 */
/*
 * setup.h — `coffer operator setup`, which writes the files of a cluster:
 *
 *     setup.json, ca.pem, ca.key    what a later run needs
 *     nodes/HOST/                   the node's /etc/coffer
 *     haproxy/                      the load balancer's /etc/haproxy
 *
 * All files are planned in memory first, so that bad input leaves nothing behind. Strings belong to the command's
 * arena.
 */
#ifndef COFFER_CLI_SETUP_SETUP_H
#define COFFER_CLI_SETUP_SETUP_H

#include "cli/cli_private.h"

#define SETUP_NODES_MAX 15

struct setup_host {
    const char *name;     /* a DNS name or an IP address, in canonical form */
    const char *url_name; /* with brackets around an IPv6 address */
    const char *id;       /* valid as a node_id */
    bool is_ip;
};

struct setup_balancer_type {
    const char *name;
    const char *drain_time; /* longer than the balancer's health checks take to fail */
    bool terminates_tls;
    bool is_haproxy;
};

struct setup_file;

struct setup {
    struct cli *cli;
    const char *dir;
    struct setup_host nodes[SETUP_NODES_MAX];
    size_t n_nodes;
    size_t n_known;             /* the first n_known of `nodes` come from earlier runs; 0 for a new cluster */
    struct setup_host balancer; /* its name is NULL if there is none */
    const char *balancer_ip;    /* separated by commas; "" if unknown */
    const struct setup_balancer_type *balancer_type;
    const char *aws_bucket; /* the S3 bucket of the AWS module, or "" */
    json_t *answers;        /* the contents of setup.json */
    const char *admin;      /* admin, seal and password_hash are set only for a new cluster */
    const char *seal;
    const char *password_hash;
    struct setup_file *files; /* the files to write, in order */
};

/* answers.c: reads the settings from the options, setup.json or the terminal. */
int setup_read_answers(struct setup *setup, struct err *err) MUST_CHECK;
void setup_plan_answers(struct setup *setup);

/* configuration.c, certificates.c */
int setup_plan_configuration(struct setup *setup, struct err *err) MUST_CHECK;
int setup_plan_certificates(struct setup *setup, struct err *err) MUST_CHECK;

/* files.c */
const char *setup_path(struct setup *setup, const char *name);
const char *setup_node_path(struct setup *setup, const struct setup_host *node, const char *name);
/* Reads a text file. If the file is planned, returns the planned content instead of what is on disk. */
int setup_read(struct setup *setup, const char *path, const char **ret_text, struct err *err) MUST_CHECK;
void setup_plan(struct setup *setup, const char *path, const char *text);
/* Plans a copy of a file, which may be binary, such as a raw key. Never overwrites an existing file. */
int setup_plan_copy(struct setup *setup, const char *from, const char *to, struct err *err) MUST_CHECK;
int setup_write(struct setup *setup, struct err *err) MUST_CHECK;

/* next_steps.c */
void setup_print_next_steps(struct setup *setup);

#endif
