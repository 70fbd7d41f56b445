/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/setup.h"

#include "cli/options.h"

static int operator_setup(struct cli *cli)
{
    const char *dir = option_text(cli, "dir");
    struct setup setup = {.cli = cli, .dir = dir != NULL ? dir : "coffer-cluster"};
    struct err err = {0};
    if (*setup.dir == '\0')
        return cli_mistake("Nothing was written: -dir is empty");
    if (setup_read_answers(&setup, &err) != OK || setup_plan_configuration(&setup, &err) != OK ||
        setup_plan_certificates(&setup, &err) != OK)
        return cli_mistake("Nothing was written: %s", err_text(&err));
    setup_plan_answers(&setup); /* last, so that setup.json lists a node only once all its files exist */
    if (setup_write(&setup, &err) != OK)
        return cli_mistake("Error writing the files: %s", err_text(&err));
    setup_print_next_steps(&setup);
    return EXIT_OK;
}

static const struct option_def options[] = {
    {.name = "admin", .kind = OPTION_TEXT, .help = "User name of the first administrator. Default: admin."},
    {.name = "admin-password-file",
     .kind = OPTION_TEXT,
     .help = "File with the administrator's password. Only its hash is stored."},
    {.name = "aws-bucket",
     .kind = OPTION_TEXT,
     .help = "S3 bucket of the module for AWS, which delivers the files. A new cluster saves its snapshots there."},
    {.name = "balancer",
     .kind = OPTION_TEXT,
     .help = "Host name of the load balancer, which clients use. Every certificate includes it."},
    {.name = "balancer-ip",
     .kind = OPTION_LIST,
     .help = "IP addresses or CIDR blocks from which the load balancer connects, separated by commas. The nodes trust "
             "them to report clients' addresses."},
    {.name = "balancer-type",
     .kind = OPTION_TEXT,
     .help = "\"haproxy\" (the default), or AWS's \"nlb\" or \"alb\". It sets how long a node drains, and how it "
             "learns clients' addresses."},
    {.name = "certificate-ttl",
     .kind = OPTION_DURATION,
     .help = "Lifetime of the nodes' certificates. Default: one year."},
    {.name = "certificates",
     .kind = OPTION_TEXT,
     .help = "Directory with your own certificates: ca.pem, and HOST.pem and HOST.key for each node. Default: create a "
             "CA."},
    {.name = "dir", .kind = OPTION_TEXT, .help = "Directory to write to. Default: coffer-cluster."},
    {.name = "non-interactive", .kind = OPTION_FLAG, .help = "Use the defaults instead of asking on a terminal."},
    {.name = "seal",
     .kind = OPTION_TEXT,
     .help = "How the nodes unseal: \"static\" for a key file (the default), the ARN of an AWS KMS key, or a file with "
             "a seal stanza."},
    {0},
};

const struct command setup_commands[] = {
    {.name = "operator setup",
     .run = operator_setup,
     .help = "Write the files of a production cluster",
     .args = "[HOST...]",
     .about = "Writes a directory for each node and a configuration for HAProxy, and prints the commands that install "
              "them. It contacts no host. The cluster has TLS, auto-unseal, an audit log, hourly snapshots, the web "
              "UI, a kv engine at secret/, one administrator and no root token.\n\n"
              "$ coffer operator setup node1.example.com node2.example.com node3.example.com\n\n"
              "Run it again to renew the certificates, and to add any new hosts that you name. It keeps all keys and "
              "your edits.\n\n"
              "$ coffer operator setup node4.example.com\n",
     .options = options,
     .args_max = ARGS_ANY,
     .flags = COMMAND_LOCAL},
    {0},
};
