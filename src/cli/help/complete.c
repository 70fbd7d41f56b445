/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/help/complete.h"

#include <ctype.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/arena.h"
#include "cli/command.h"
#include "cli/help/complete_values.h"
#include "cli/options.h"

#define WORDS_MAX 64

/* The line as words; the last one is what is being typed, and may be empty. */
struct typed {
    char *words[WORDS_MAX];
    int count;
};

struct offer {
    FILE *out;
    const char *prefix;
    bool is_bash; /* which inserts a word as it is; zsh and fish quote it */
    size_t kept;  /* how much of the prefix the shell does not replace */
};

/* Without its backslashes. Moves *at to its end. */
static char *take_word(struct arena *arena, const char **at)
{
    char *word = arena_alloc(arena, strlen(*at) + 1), *end = word;
    for (; **at != '\0' && **at != ' ' && **at != '\t'; ++*at) {
        *at += (*at)[0] == '\\' && (*at)[1] != '\0';
        *end++ = **at;
    }
    return word;
}

/* Quotes are not looked into: where they are, no command's name follows. */
static void split(struct arena *arena, const char *line, struct typed *ret)
{
    ret->count = 0;
    for (line += strspn(line, " \t"); *line && ret->count < WORDS_MAX - 1; line += strspn(line, " \t")) {
        ret->words[ret->count++] = take_word(arena, &line);
        if (!*line)
            return;
    }
    ret->words[ret->count++] = "";
}

static bool has_control_character(const char *word)
{
    while (*word != '\0' && !iscntrl((unsigned char)*word))
        word++;
    return *word != '\0';
}

/* Others choose the names on the server, and none of them may become shell syntax. */
static void offer_word(const struct offer *offer, const char *word)
{
    if (strncmp(word, offer->prefix, strlen(offer->prefix)) != 0 || has_control_character(word))
        return;
    for (const char *at = word + offer->kept; *at != '\0'; at++) {
        if (offer->is_bash && strchr(" !\"#$&'()*;<>?[\\]^`{|}~", *at) != NULL)
            fputc('\\', offer->out);
        fputc(*at, offer->out);
    }
    fputc('\n', offer->out);
}

static void offer_command(const struct command *command, void *arg)
{
    offer_word(arg, command_word(command));
}

static void offer_options(const struct offer *offer, const struct option_def *table)
{
    char word[80];
    for (; table != NULL && table->name != NULL; table++) {
        snprintf(word, sizeof word, "-%s", table->name);
        offer_word(offer, word);
    }
}

static void offer_all_options(const struct offer *offer, const struct command *command)
{
    offer_options(offer, command->options);
    if (command->flags & (COMMAND_FORMAT | COMMAND_FIELD | COMMAND_DETAILED | COMMAND_RAW))
        offer_options(offer, format_option);
    if (command->flags & COMMAND_FIELD)
        offer_options(offer, field_option);
    if (command->flags & COMMAND_DETAILED)
        offer_options(offer, detailed_option);
    if (!(command->flags & COMMAND_LOCAL))
        offer_options(offer, http_options);
    offer_word(offer, "-help");
}

/* The options in a text of help are what begins a line after two blanks and a dash. */
static void offer_described_options(const struct offer *offer, const char *usage)
{
    char word[80];
    for (const char *at = usage; at != NULL && (at = strstr(at, "\n  -")) != NULL; at += 4) {
        size_t len = strcspn(at + 3, "= \n");
        snprintf(word, sizeof word, "%.*s", (int)len, at + 3);
        offer_word(offer, word);
    }
}

/* Whether the line begins with the name, and something is being typed behind it. */
static bool is_behind(const char *name, const struct typed *typed)
{
    int at = 1;
    while (*name) {
        size_t len = strcspn(name, " ");
        if (at >= typed->count - 1 || strlen(typed->words[at]) != len || strncmp(typed->words[at], name, len) != 0)
            return false;
        at++;
        name += len + (name[len] == ' ');
    }
    return true;
}

static const struct cli_foreign *find_foreign(const struct cli_foreign *foreign, const struct typed *typed)
{
    for (; foreign != NULL && foreign->name != NULL; foreign++) {
        if (is_behind(foreign->name, typed))
            return foreign;
    }
    return NULL;
}

static void offer_first(const struct offer *offer, const struct cli_foreign *foreign)
{
    command_each("", offer_command, (void *)offer);
    for (; foreign != NULL && foreign->name != NULL; foreign++) {
        if (strchr(foreign->name, ' ') == NULL)
            offer_word(offer, foreign->name);
    }
    offer_word(offer, "version");
}

/* Completion prints no errors, sends its requests whatever the options say, and does not recurse in a token helper. */
static bool prepare_calls(struct cli *cli, int argc, char **argv)
{
    struct err err = {0};
    static const char *const ignored[] = {"output-curl-string", "output-policy", "wrap-ttl", "mfa"};
    int nothing = open("/dev/null", O_WRONLY | O_CLOEXEC);
    dup2(nothing, STDERR_FILENO);
    close(nothing);
    unsetenv("COMP_LINE");
    setenv("COFFER_MAX_RETRIES", "0", 1);
    bool is_parsed = options_parse(cli, argc, argv, &err) == OK;
    for (size_t i = 0; i < sizeof ignored / sizeof *ignored; i++)
        json_object_del(cli->options, ignored[i]);
    return is_parsed;
}

/* For the value of an option, or for an argument if that is NULL. `lead` is what precedes the value in its word. */
static void offer_values(const struct offer *offer, const struct command *command, int argc, char **argv,
                         const struct option_def *option, size_t lead)
{
    struct cli cli;
    cli_init(&cli, command);
    json_t *found = cli_keep(&cli, json_array());
    bool is_parsed = prepare_calls(&cli, argc, argv);
    if (is_parsed && option != NULL)
        complete_option_value(&cli, option->name, offer->prefix + lead, found);
    else if (is_parsed)
        complete_argument(&cli, offer->prefix, found);
    for (size_t i = 0; i < json_array_size(found); i++)
        offer_word(offer, cli_printf(&cli, "%.*s%s", (int)lead, offer->prefix, cli_text(json_array_get(found, i))));
    cli_close(&cli);
}

static bool has_ended_options(int argc, char **argv)
{
    while (argc > 0 && strcmp(argv[argc - 1], "--") != 0)
        argc--;
    return argc > 0;
}

/* argv: the finished words behind the command's name. */
static void offer_behind(const struct offer *offer, const struct command *command, int argc, char **argv)
{
    const char *equals = strchr(offer->prefix, '='), *before = argc > 0 ? argv[argc - 1] : "";
    const struct option_def *own = option_named_by(command, offer->prefix), *open = option_named_by(command, before);
    if (has_ended_options(argc, argv))
        offer_values(offer, command, argc, argv, NULL, 0);
    else if (open != NULL && open->kind != OPTION_FLAG && strchr(before, '=') == NULL)
        offer_values(offer, command, argc - 1, argv, open, 0);
    else if (own != NULL && equals != NULL)
        offer_values(offer, command, argc, argv, own, (size_t)(equals + 1 - offer->prefix));
    else if (offer->prefix[0] == '-')
        offer_all_options(offer, command);
    else if (argc == 0 && command_is_group(command))
        command_each(command->name, offer_command, (void *)offer);
    else
        offer_values(offer, command, argc, argv, NULL, 0);
}

/* bash passes the whole line, and the cursor's position in characters. */
static const char *cut_at_cursor(struct arena *arena, const char *line)
{
    const char *point = getenv("COMP_POINT"), *end = line;
    for (long left = point != NULL ? strtol(point, NULL, 10) : LONG_MAX; *end != '\0' && left > 0; left--) {
        while ((*++end & 0xc0) == 0x80)
            continue;
    }
    return arena_strndup(arena, line, (size_t)(end - line));
}

static struct offer offer_for(struct arena *arena, FILE *out, const char *prefix, const char *bash_word)
{
    struct offer offer = {.out = out, .prefix = prefix, .is_bash = bash_word != NULL};
    size_t replaced = offer.is_bash ? strlen(take_word(arena, &bash_word)) : SIZE_MAX;
    offer.kept = replaced < strlen(prefix) ? strlen(prefix) - replaced : 0;
    return offer;
}

void complete_line(FILE *out, const char *line, const char *bash_word, const struct cli_foreign *foreign)
{
    struct arena arena;
    struct typed typed;
    int words = 0;
    arena_init(&arena);
    split(&arena, cut_at_cursor(&arena, line), &typed);
    struct offer offer = offer_for(&arena, out, typed.words[typed.count - 1], bash_word);
    const struct command *command = typed.count > 2 ? command_find(typed.count - 2, typed.words + 1, &words) : NULL;
    const struct cli_foreign *elsewhere = find_foreign(foreign, &typed);
    if (typed.count <= 2)
        offer_first(&offer, foreign);
    else if (elsewhere != NULL)
        offer_described_options(&offer, elsewhere->usage);
    else if (command != NULL)
        offer_behind(&offer, command, typed.count - 2 - words, typed.words + 1 + words);
    arena_close(&arena);
}
