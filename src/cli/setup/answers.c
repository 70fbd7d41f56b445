/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the cluster's settings. Answers end up in configuration files and shell commands, so each is validated. */
#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/cidr.h"
#include "base/file.h"
#include "cli/options.h"
#include "cli/prompt.h"
#include "cli/setup/setup.h"
#include "crypto/bcrypt.h"

#define ANSWERS_FILE "setup.json"
#define DIGITS       "0123456789"
#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyz" DIGITS
#define LABEL_MAX    63 /* also the limit for a node_id */
#define DNS_NAME_MAX 253
#define PASSWORD_MIN 8
#define BUCKET_MIN   3
#define BUCKET_MAX   63

static const struct setup_balancer_type balancer_types[] = {
    {.name = "haproxy", .drain_time = "3s", .is_haproxy = true},
    {.name = "nlb", .drain_time = "55s"}, /* an NLB can send new connections for 40 s after a failed check */
    {.name = "alb", .drain_time = "15s", .terminates_tls = true},
};

/* Options that are fixed once the cluster's files exist: a later run of the command cannot change them. */
static const struct fixed_option {
    const char *name;
    const char *unsaved; /* the default if setup.json lacks the option; NULL if a later run may add it */
} fixed_options[] = {
    {"admin", "admin"},
    {"admin-password-file", ""},
    {"aws-bucket", NULL},
    {"balancer-ip", ""},
    {"balancer-type", "haproxy"},
    {"seal", "static"},
    {0},
};

/* The values of a list are joined by commas. NULL if the option is not given. */
static const char *given_option(struct cli *cli, const char *name)
{
    const json_t *list = option_list(cli, name);
    if (json_array_size(list) == 0)
        return option_text(cli, name);
    const char *text = cli_text(json_array_get(list, 0));
    for (size_t i = 1; i < json_array_size(list); i++)
        text = cli_printf(cli, "%s,%s", text, cli_text(json_array_get(list, i)));
    return text;
}

/* ---- Hosts ---- */

static bool is_dns_name(const char *name)
{
    for (const char *label = name;;) {
        size_t len = strspn(label, ALPHANUMERIC "-");
        if (len == 0 || len > LABEL_MAX || label[0] == '-' || label[len - 1] == '-')
            return false;
        if (label[len] != '.') /* a last label of digits is a mistyped address */
            return label[len] == '\0' && strspn(label, DIGITS) < len && strlen(name) <= DNS_NAME_MAX;
        label += len + 1;
    }
}

static int parse_host(struct cli *cli, const char *text, struct setup_host *ret, struct err *err)
{
    struct in6_addr address = {0};
    char canonical[INET6_ADDRSTRLEN];
    int family = strchr(text, ':') != NULL ? AF_INET6 : AF_INET;
    bool is_ip = inet_pton(family, text, &address) == 1 && !IN6_IS_ADDR_UNSPECIFIED(&address);
    const char *name =
        arena_lower(&cli->arena, is_ip ? inet_ntop(family, &address, canonical, sizeof canonical) : text);
    if (!is_ip && !is_dns_name(name))
        return err_set(err, ERR_INVALID, "\"%.255s\" is not a host's name or IP address, without scheme and port",
                       text);
    char *id = arena_strdup(&cli->arena, name);
    for (char *colon = id; (colon = strchr(colon, ':')) != NULL;)
        *colon = '_';
    *ret = (struct setup_host){
        .name = name, .url_name = family == AF_INET6 ? cli_printf(cli, "[%s]", name) : name, .id = id, .is_ip = is_ip};
    return OK;
}

static int add_node(struct setup *setup, const char *text, struct err *err)
{
    struct setup_host node = {.name = ""};
    if (parse_host(setup->cli, text, &node, err) != OK)
        return ERR_INVALID;
    if (strlen(node.name) > LABEL_MAX)
        return err_set(err, ERR_INVALID, "%s is too long: a node's name has at most %d characters", text, LABEL_MAX);
    for (size_t i = 0; i < setup->n_nodes; i++) {
        if (strcmp(setup->nodes[i].name, node.name) == 0)
            return i < setup->n_known ? OK : err_set(err, ERR_INVALID, "%s is named twice", node.name);
    }
    if (setup->n_nodes == SETUP_NODES_MAX)
        return err_set(err, ERR_INVALID, "at most %d nodes can be set up", SETUP_NODES_MAX);
    setup->nodes[setup->n_nodes++] = node;
    return OK;
}

static int read_new_nodes(struct setup *setup, struct err *err)
{
    struct cli *cli = setup->cli;
    int rc = OK;
    for (int i = 0; rc == OK && i < cli->argc; i++)
        rc = add_node(setup, cli->argv[i], err);
    if (rc != OK || setup->n_nodes > 0)
        return rc;
    char *rest = prompt_line(cli, "Host names of a new cluster's nodes, usually three", "");
    for (const char *word; rc == OK && (word = strtok_r(rest, " ,", &rest)) != NULL;)
        rc = add_node(setup, word, err);
    if (rc == OK && setup->n_nodes == 0)
        return err_set(err, ERR_INVALID, "%s has no cluster yet: name the hosts of its nodes", setup->dir);
    return rc;
}

/* ---- Earlier runs ---- */

static int check_unused(const char *path, struct err *err)
{
    DIR *dir = opendir(path);
    if (dir == NULL)
        return errno == ENOENT ? OK : err_set(err, ERR_IO, "cannot open %s: %s", path, strerror(errno));
    const struct dirent *entry;
    while ((entry = readdir(dir)) != NULL && entry->d_name[0] == '.')
        continue;
    bool is_empty = entry == NULL;
    closedir(dir);
    return is_empty
               ? OK
               : err_set(err, ERR_EXISTS, "%s is not empty, and has no " ANSWERS_FILE ": choose another -dir", path);
}

static int read_saved(struct setup *setup, json_t **ret_saved, struct err *err)
{
    const char *path = setup_path(setup, ANSWERS_FILE), *text;
    if (file_is_absent(path))
        return check_unused(setup->dir, err);
    int rc = setup_read(setup, path, &text, err);
    if (rc != OK)
        return rc;
    rc = json_parse(text, strlen(text), ret_saved, err);
    const json_t *nodes = rc == OK ? json_list_at(cli_keep(setup->cli, *ret_saved), "nodes") : NULL;
    for (size_t i = 0; rc == OK && i < json_array_size(nodes); i++)
        rc = add_node(setup, cli_text(json_array_get(nodes, i)), err);
    setup->n_known = setup->n_nodes;
    if (rc == OK && setup->n_known == 0)
        rc = err_set(err, ERR_INVALID, "it lists no nodes");
    return rc == OK ? OK : err_wrap(err, "%s", path);
}

static int check_balancer_kept(struct setup *setup, const json_t *saved, struct err *err)
{
    const char *former = json_str(saved, "balancer", ""), *given = option_text(setup->cli, "balancer");
    if (given == NULL || *former == '\0' || strcasecmp(given, former) == 0)
        return OK;
    return err_set(err, ERR_INVALID,
                   "clients that use %s would refuse the new certificates. To drop that name, change it in %s", former,
                   setup_path(setup, ANSWERS_FILE));
}

/* A later run may repeat the original options, but a different value would have no effect and is refused. */
static int check_unchanged(struct setup *setup, const json_t *saved, struct err *err)
{
    for (const struct fixed_option *option = fixed_options; option->name != NULL; option++) {
        const char *value = json_str(saved, option->name, option->unsaved);
        const char *given = given_option(setup->cli, option->name);
        if (value != NULL && given != NULL && strcmp(given, value) != 0)
            return err_set(err, ERR_INVALID, "-%s applies only to a new cluster, and %s has one", option->name,
                           setup->dir);
    }
    return OK;
}

void setup_plan_answers(struct setup *setup)
{
    json_t *nodes = json_array();
    for (size_t i = 0; i < setup->n_nodes; i++)
        json_array_append_new(nodes, json_string(setup->nodes[i].name));
    json_object_set_new(setup->answers, "nodes", nodes);
    char *text = json_format(setup->answers);
    setup_plan(setup, setup_path(setup, ANSWERS_FILE), cli_printf(setup->cli, "%s\n", text));
    json_text_free(text);
}

/* ---- Questions ---- */

/* Takes a setting from the option, the prompt, setup.json or `fallback`. There is no prompt if `question` is NULL. */
static const char *read_answer(struct setup *setup, const char *option, const char *question, const char *fallback)
{
    const char *text = given_option(setup->cli, option);
    if (text == NULL && setup->n_known == 0 && question != NULL)
        text = prompt_line(setup->cli, question, fallback);
    if (text == NULL)
        return json_str(setup->answers, option, fallback);
    if (setup->n_known == 0 || strcmp(option, "balancer") == 0 ||
        strcmp(option, "aws-bucket") == 0) /* a later run may set only these two */
        json_object_set_new(setup->answers, option, json_string(text));
    return text;
}

static int read_balancer_type(struct setup *setup, struct err *err)
{
    const char *name = read_answer(setup, "balancer-type", NULL, balancer_types[0].name);
    for (size_t i = 0; i < sizeof balancer_types / sizeof *balancer_types; i++) {
        if (strcasecmp(name, balancer_types[i].name) == 0)
            setup->balancer_type = &balancer_types[i];
    }
    return setup->balancer_type != NULL ? OK : err_set(err, ERR_INVALID, "-balancer-type must be haproxy, nlb or alb");
}

static int parse_balancer_ips(struct setup *setup, const char *text, struct err *err)
{
    char *rest = arena_strdup(&setup->cli->arena, text);
    const char *all = "";
    for (const char *block; (block = strtok_r(rest, " ,", &rest)) != NULL;) {
        if (!cidr_is_valid(block))
            return err_set(err, ERR_INVALID, "\"%.64s\" is not an IP address or a CIDR block", block);
        all = cli_printf(setup->cli, "%s%s%s", all, *all != '\0' ? "," : "", block);
    }
    setup->balancer_ip = all;
    return OK;
}

static int read_balancer(struct setup *setup, struct err *err)
{
    const char *name = read_answer(setup, "balancer", "Host name of the load balancer (optional)", "");
    if (*name != '\0' && parse_host(setup->cli, name, &setup->balancer, err) != OK)
        return ERR_INVALID;
    const char *question = "IP address from which it connects to the nodes (optional)";
    int rc = parse_balancer_ips(setup, read_answer(setup, "balancer-ip", *name != '\0' ? question : NULL, ""), err);
    return rc == OK ? read_balancer_type(setup, err) : rc;
}

static int read_aws_bucket(struct setup *setup, struct err *err)
{
    const char *name = read_answer(setup, "aws-bucket", NULL, "");
    size_t len = strspn(name, ALPHANUMERIC ".-");
    if (name[len] != '\0' || len > BUCKET_MAX || (len < BUCKET_MIN && option_is_set(setup->cli, "aws-bucket")))
        return err_set(err, ERR_INVALID, "\"%.64s\" is not the name of an S3 bucket", name);
    setup->aws_bucket = name;
    return OK;
}

static int read_admin(struct setup *setup, struct err *err)
{
    const char *name =
        arena_lower(&setup->cli->arena, read_answer(setup, "admin", "User name of the administrator", "admin"));
    size_t len = strspn(name, ALPHANUMERIC "._-");
    if (len == 0 || len > LABEL_MAX || name[len] != '\0' || strchr(".-", name[0]) != NULL ||
        strchr(".-", name[len - 1]) != NULL)
        return err_set(err, ERR_INVALID, "a user name has up to %d letters and digits, with . _ or - between them",
                       LABEL_MAX);
    setup->admin = name;
    return OK;
}

static int ask_password(struct cli *cli, const char **ret_password, struct err *err)
{
    const char *again = "";
    if (!prompt_is_possible(cli))
        return err_set(err, ERR_INVALID,
                       "the administrator needs a password: give -admin-password-file, or use a terminal");
    int rc = prompt_secret(cli, "Password of the administrator (will be hidden): ", ret_password, err);
    if (rc == OK)
        rc = prompt_secret(cli, "Repeat the password: ", &again, err);
    return rc != OK || strcmp(*ret_password, again) == 0 ? rc : err_set(err, ERR_INVALID, "the passwords differ");
}

static int hash_password(struct setup *setup, const char *line, struct err *err)
{
    size_t len = strcspn(line, "\r\n");
    if (len < PASSWORD_MIN || len > BCRYPT_PASSWORD_MAX || line[len + strspn(line + len, " \t\r\n")] != '\0' ||
        cli_keep(setup->cli, json_string(line)) == NULL)
        return err_set(err, ERR_INVALID, "the password must be one line of %d to %d bytes in UTF-8", PASSWORD_MIN,
                       BCRYPT_PASSWORD_MAX);
    char *hash = arena_alloc(&setup->cli->arena, BCRYPT_HASH_SIZE);
    int rc = bcrypt_load(err);
    if (rc == OK && bcrypt_hash(arena_strndup(&setup->cli->arena, line, len), hash) != OK)
        rc = err_set(err, ERR_INTERNAL, "cannot hash the password");
    setup->password_hash = hash;
    return rc;
}

static int read_password(struct setup *setup, struct err *err)
{
    const char *path = read_answer(setup, "admin-password-file", NULL, NULL), *line = "";
    int rc = path != NULL ? setup_read(setup, path, &line, err) : ask_password(setup->cli, &line, err);
    return rc == OK ? hash_password(setup, line, err) : rc;
}

int setup_read_answers(struct setup *setup, struct err *err)
{
    setup->answers = cli_keep(setup->cli, json_object());
    int rc = read_saved(setup, &setup->answers, err);
    if (rc == OK && setup->n_known > 0)
        rc = check_unchanged(setup, setup->answers, err);
    if (rc == OK)
        rc = check_balancer_kept(setup, setup->answers, err);
    if (rc == OK)
        rc = read_new_nodes(setup, err);
    if (rc == OK)
        rc = read_balancer(setup, err);
    if (rc == OK)
        rc = read_aws_bucket(setup, err);
    if (rc != OK || setup->n_known > 0)
        return rc;
    setup->seal =
        read_answer(setup, "seal", "Seal: static, the ARN of an AWS KMS key, or a file with a seal stanza", "static");
    rc = read_admin(setup, err);
    return rc == OK ? read_password(setup, err) : rc;
}
