/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cli.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/env.h"
#include "base/secret.h"
#include "base/str.h"
#include "cli/client/advice.h"
#include "cli/client/api.h"
#include "cli/help/complete.h"
#include "cli/help/help.h"
#include "cli/help/man.h"
#include "cli/options.h"
#include "cli/output/output.h"
#include "cli/prompt.h"

json_t *cli_keep(struct cli *cli, json_t *value)
{
    if (value != NULL)
        json_array_append_new(cli->kept, value);
    return value;
}

char *cli_printf(struct cli *cli, const char *fmt, ...)
{
    va_list args;
    char *text;
    va_start(args, fmt);
    text = arena_vprintf(&cli->arena, fmt, args);
    va_end(args);
    return text;
}

int cli_in_scratch_memory(struct cli *cli, int (*fn)(void *arg), void *arg)
{
    struct arena arena = cli->arena;
    json_t *kept = cli->kept;
    arena_init(&cli->arena);
    cli->kept = json_array();
    int code = fn(arg);
    arena_close(&cli->arena);
    json_decref(cli->kept);
    cli->arena = arena;
    cli->kept = kept;
    return code;
}

const char *cli_text(const json_t *value)
{
    const char *text = json_string_value(value);
    return text != NULL ? text : "";
}

const char *cli_flag_text(const json_t *object, const char *key)
{
    return json_flag(object, key, false) ? "true" : "false";
}

const char *cli_int_text(struct cli *cli, const json_t *object, const char *key)
{
    return cli_printf(cli, "%lld", (long long)json_int(object, key, 0));
}

const char *cli_join(struct cli *cli, const json_t *list, const char *separator)
{
    const char *text = "";

    for (size_t i = 0; i < json_array_size(list); i++)
        text = cli_printf(cli, "%s%s%s", text, i > 0 ? separator : "", cli_text(json_array_get(list, i)));
    return text;
}

static void complain(const char *fmt, va_list args)
{
    /* What was printed before on standard output stands before it on a terminal. */
    fflush(stdout);
    vfprintf(stderr, fmt, args);
    fputc('\n', stderr);
}

int cli_mistake(const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    complain(fmt, args);
    va_end(args);
    return EXIT_LOCAL;
}

int cli_refuse(const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    complain(fmt, args);
    va_end(args);
    return EXIT_REMOTE;
}

/* A person reads the hint first, since the error takes many lines. For scripts, the error stays at the start. */
static void print_failure(struct cli *cli, const char *error)
{
    json_t *reply = cli->status ? json_read(cli->body.data, cli->body.len) : NULL;
    const char *advice = advice_for(cli);
    bool is_advice_first = advice != NULL && prompt_is_attended(cli);
    if (is_advice_first)
        fprintf(stderr, "Hint: %s\n\n", advice);
    fprintf(stderr, "%s\n", error);
    output_warnings(reply);
    if (advice != NULL && !is_advice_first)
        fprintf(stderr, "\nHint: %s\n", advice);
    json_decref(reply);
}

int cli_fail(struct cli *cli, const char *doing, ...)
{
    struct buf error = BUF_INIT; /* a copy, because finding the advice may make another request */
    va_list args;
    if (cli->is_dry_run)
        return EXIT_OK;
    fflush(stdout);
    if (doing != NULL) {
        va_start(args, doing);
        buf_printf(&error, "%s: ", arena_vprintf(&cli->arena, doing, args));
        va_end(args);
    }
    buf_puts(&error, buf_str(&cli->failure));
    print_failure(cli, buf_str(&error));
    buf_close(&error);
    return EXIT_REMOTE;
}

int cli_success(struct cli *cli, const char *fmt, ...)
{
    va_list args;
    if (cli->approval.instructions.len > 0)
        return EXIT_REMOTE;
    if (cli->format != FORMAT_TABLE)
        return EXIT_OK;
    va_start(args, fmt);
    vprintf(fmt, args);
    va_end(args);
    putchar('\n');
    return EXIT_OK;
}

const char *cli_env_name(struct cli *cli, const char *name)
{
    char full[64];
    return cli_printf(cli, "%s", env_name(name, full, sizeof full));
}

char *cli_trim(struct cli *cli, const char *text, const char *more)
{
    const char *edges = cli_printf(cli, " \t\r\n%s", more);
    size_t len;
    text += strspn(text, edges);
    for (len = strlen(text); len && strchr(edges, text[len - 1]) != NULL; len--)
        ;
    return arena_strndup(&cli->arena, text, len);
}

char *cli_trim_path(struct cli *cli, const char *path)
{
    return cli_trim(cli, path, "/");
}

char *cli_mount_path(struct cli *cli, const char *path)
{
    return cli_printf(cli, "%s/", cli_trim_path(cli, path));
}

static char *expected_args(struct cli *cli)
{
    int min = cli->command->args_min, max = cli->command->args_max;
    if (max == min || (max == ARGS_ANY && min == 1))
        return cli_printf(cli, "%d", min);
    if (max == ARGS_ANY)
        return cli_printf(cli, "at least %d", min);
    return cli_printf(cli, "%d-%d", min, max);
}

static int check_arg_count(struct cli *cli)
{
    const struct command *command = cli->command;
    bool is_short = cli->argc < command->args_min;
    if (!is_short && (command->args_max == ARGS_ANY || cli->argc <= command->args_max))
        return EXIT_OK;
    return cli_mistake("%s arguments (expected %s, got %d)\n\nHint: coffer %s [options]%s%s",
                       is_short ? "Not enough" : "Too many", expected_args(cli), cli->argc, command->name,
                       *command->args ? " " : "", command->args);
}

static int run_command(struct cli *cli, int argc, char **argv)
{
    struct err err = {0};
    int code;
    if (options_parse(cli, argc, argv, &err) || options_set_format(cli, &err))
        return cli_mistake("%s", err_text(&err));
    code = check_arg_count(cli);
    if (!code)
        code = cli->command->run(cli);
    /* A script must not take a cut-off answer, on a full disk say, for a whole one. */
    if (fflush(stdout) || ferror(stdout))
        return cli_mistake("Error writing the output");
    return code == EXIT_OK && cli->approval.instructions.len > 0 ? EXIT_REMOTE : code;
}

void cli_init(struct cli *cli, const struct command *command)
{
    *cli = (struct cli){.command = command, .options = json_object(), .kept = json_array()};
    if (command == NULL || command->flags & COMMAND_NO_HOLD)
        cli->approval.mode = HOLD_NEVER;
    else if (command->flags & COMMAND_HOLD_ATTENDED)
        cli->approval.mode = HOLD_IF_ATTENDED;
    arena_init(&cli->arena);
}

void cli_close(struct cli *cli)
{
    fputs(buf_str(&cli->approval.instructions), stderr);
    buf_close(&cli->approval.instructions);
    api_close(cli);
    json_decref(cli->kept);
    json_decref(cli->options);
    buf_close(&cli->failure);
    buf_close(&cli->body);
    arena_close(&cli->arena);
}

static int run_in_context(const struct command *command, int argc, char **argv)
{
    struct cli cli;
    cli_init(&cli, command);
    int code = run_command(&cli, argc, argv);
    cli_close(&cli);
    return code;
}

/* Whether help is asked for among the options. */
static bool wants_help(int argc, char **argv)
{
    static const char *const words[] = {"-h", "-help", "--help", NULL};
    for (int i = 0; i < argc && argv[i][0] == '-' && strcmp(argv[i], "--") != 0; i++) {
        if (str_is_one_of(argv[i], words))
            return true;
    }
    return false;
}

/* group: the command below which `word` was looked for, or NULL for the first word. */
static int refuse_unknown(const struct command *group, const char *word)
{
    const char *prefix = group != NULL ? group->name : "", *space = group != NULL ? " " : "";
    const char *nearest = command_nearest(prefix, word);
    fprintf(stderr, "There is no command \"%s%s%s\".", prefix, space, word);
    if (nearest != NULL)
        fprintf(stderr, " Did you mean \"%s\"?", nearest);
    fprintf(stderr, "\n\nHint: \"coffer %s%s-help\" lists the commands.\n", prefix, space);
    return group != NULL ? EXIT_LOCAL : EXIT_NO_COMMAND;
}

static bool is_agent(const char *word)
{
    return strcmp(word, "agent") == 0 || strcmp(word, "proxy") == 0;
}

static int refuse_agent(const char *word)
{
    cli_mistake("There is no command \"%s\".\n\n"
                "To run a program with secrets in its environment or in files, use \"coffer run\".\n"
                "For templates or a caching proxy, use OpenBao's \"bao %s\", which works with Coffer.",
                word, word);
    return EXIT_NO_COMMAND;
}

static int refuse_pki(void)
{
    cli_mistake(
        "There is no command \"pki\".\n\n"
        "Use \"coffer read\" and \"coffer write\" on the engine's paths. For \"health-check\" and the like, use\n"
        "OpenBao's \"bao pki\", which works with Coffer.");
    return EXIT_NO_COMMAND;
}

static int print_version(void)
{
    puts("Coffer v" COFFER_VERSION);
    return EXIT_OK;
}

static int dispatch(int argc, char **argv)
{
    const struct command *command;
    int words;
    if (strcmp(argv[0], "options") == 0 && wants_help(argc - 1, argv + 1)) {
        help_put_common_options(stdout);
        return EXIT_OK;
    }
    command = command_find(argc, argv, &words);
    if (command == NULL && strcmp(argv[0], "pki") == 0)
        return refuse_pki();
    if (command == NULL)
        return is_agent(argv[0]) ? refuse_agent(argv[0]) : refuse_unknown(NULL, argv[0]);
    if (wants_help(argc - words, argv + words)) {
        help_put_command(stdout, command);
        return EXIT_OK;
    }
    if (command->run != NULL)
        return run_in_context(command, argc - words, argv + words);
    if (words < argc && argv[words][0] != '-')
        return refuse_unknown(command, argv[words]);
    help_put_command(stderr, command);
    return EXIT_LOCAL;
}

/* ---- What is asked of the program itself ---- */

static int own_path(char *path, size_t size, struct err *err)
{
    ssize_t len = readlink("/proc/self/exe", path, size - 1);
    if (len <= 0)
        return err_set(err, ERR_IO, "cannot find the path of this program");
    path[len] = '\0';
    return OK;
}

static int change_completion(int (*change)(const char *program, struct err *err))
{
    char program[4096];
    struct err err = {0};
    if (own_path(program, sizeof program, &err) || change(program, &err))
        return cli_mistake("%s", err_text(&err));
    return EXIT_OK;
}

/* For the build: what a package installs beside the program. */
static int write_documents(const char *dir, const struct cli_foreign *foreign)
{
    struct err err = {0};
    if (man_write_pages(dir, foreign, &err) || complete_write_files(dir, &err))
        return cli_mistake("%s", err_text(&err));
    return EXIT_OK;
}

/* Whether the first word is one of these; then ret_code is the exit code. */
static bool run_on_itself(const char *word, const struct cli_foreign *foreign, int *ret_code)
{
    static const char documents[] = "-write-documents=";
    word += word[0] == '-' && word[1] == '-';
    if (strcmp(word, "-autocomplete-install") == 0)
        *ret_code = change_completion(complete_install);
    else if (strcmp(word, "-autocomplete-uninstall") == 0)
        *ret_code = change_completion(complete_uninstall);
    else if (strncmp(word, documents, strlen(documents)) == 0)
        *ret_code = write_documents(word + strlen(documents), foreign);
    else
        return false;
    return true;
}

/* How many words the name is, if the arguments begin with it; else 0. */
static int count_words(const char *name, int argc, char **argv)
{
    const char *space = strchr(name, ' ');
    size_t len = space != NULL ? (size_t)(space - name) : strlen(name);
    if (argc < 1 || strncmp(argv[0], name, len) != 0 || argv[0][len] != '\0')
        return 0;
    if (space == NULL)
        return 1;
    return argc > 1 && strcmp(argv[1], space + 1) == 0 ? 2 : 0;
}

/* "help kv get" is "kv get -help". */
static void move_help(int argc, char **argv)
{
    static char help[] = "-help";
    memmove(argv + 1, argv + 2, (size_t)(argc - 2) * sizeof *argv);
    argv[argc - 1] = help;
}

const struct cli_hooks *cli_hooks;

int cli_main(int argc, char **argv, const struct cli_foreign *foreign)
{
    static const char *const version_words[] = {"version", "-v", "-version", "--version", NULL};
    static const char *const help_words[] = {"help", "-h", "-help", "--help", NULL};
    const char *line = getenv("COMP_LINE");
    int code;
    if (line != NULL) {
        secret_process_init(false);
        complete_line(stdout, line, argc > 2 ? argv[2] : NULL, foreign);
        return EXIT_OK;
    }
    if (argc > 2 && str_is_one_of(argv[1], help_words))
        move_help(argc, argv);
    for (const struct cli_foreign *each = foreign; each != NULL && each->name != NULL; each++) {
        int words = count_words(each->name, argc - 1, argv + 1);
        if (words > 0)
            return each->run(argc - words, argv + words);
    }
    secret_process_init(false);
    json_setup();
    if (argc < 2) {
        help_put_overview(stderr, foreign);
        return EXIT_NO_COMMAND;
    }
    if (str_is_one_of(argv[1], version_words))
        return print_version();
    if (str_is_one_of(argv[1], help_words)) {
        help_put_overview(stdout, foreign);
        return EXIT_OK;
    }
    if (run_on_itself(argv[1], foreign, &code))
        return code;
    return dispatch(argc - 1, argv + 1);
}
