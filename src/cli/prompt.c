/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/prompt.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <termios.h>
#include <unistd.h>

#include "cli/client/api.h"
#include "cli/options.h"

#define ANSWER_BYTES_MAX  65536
#define TERMINAL_LINE_MAX 4095 /* the kernel drops the rest of a longer line */

const struct option_def prompt_yes_option[] = {PROMPT_YES_OPTION, {0}};

/* Signals that end or stop the process while nothing is echoed; the terminal is put right first. */
static const int deadly_signals[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGTSTP};
#define DEADLY_SIGNALS (sizeof deadly_signals / sizeof *deadly_signals)

static struct termios shown;

static void on_deadly_signal(int signal_number)
{
    tcsetattr(STDIN_FILENO, TCSAFLUSH, &shown);
    signal(signal_number, SIG_DFL);
    raise(signal_number);
}

static void read_line(struct buf *line)
{
    char c;
    ssize_t n;
    while (line->len < ANSWER_BYTES_MAX) {
        n = read(STDIN_FILENO, &c, 1);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0 || c == '\n')
            return;
        buf_put_u8(line, (uint8_t)c);
    }
}

/* Discards what follows the line within a tenth of a second, which the shell would otherwise run. */
static bool discard_rest_of_paste(struct termios mode)
{
    bool has_text = false;
    char c;
    mode.c_lflag &= ~(tcflag_t)ICANON;
    mode.c_cc[VMIN] = 0;
    mode.c_cc[VTIME] = 1;
    tcsetattr(STDIN_FILENO, TCSANOW, &mode);
    while (read(STDIN_FILENO, &c, 1) == 1)
        has_text = has_text || (c != '\n' && c != '\r' && c != '\0'); /* a pending Ctrl-D is read as NUL */
    return has_text;
}

/* The question comes once echo is off, so that a quick answer is neither shown nor lost. ret_has_more may be NULL. */
static void read_hidden(const char *question, struct buf *line, bool *ret_has_more)
{
    struct sigaction before[DEADLY_SIGNALS], during = {.sa_handler = on_deadly_signal};
    struct termios hidden = shown;
    for (size_t i = 0; i < DEADLY_SIGNALS; i++)
        sigaction(deadly_signals[i], &during, &before[i]);
    hidden.c_lflag &= ~(tcflag_t)ECHO;
    tcsetattr(STDIN_FILENO, TCSAFLUSH, &hidden);
    fputs(question, stderr);
    read_line(line);
    if (ret_has_more != NULL)
        *ret_has_more = discard_rest_of_paste(hidden);
    tcsetattr(STDIN_FILENO, TCSAFLUSH, &shown);
    for (size_t i = 0; i < DEADLY_SIGNALS; i++)
        sigaction(deadly_signals[i], &before[i], NULL);
    fputc('\n', stderr);
}

int prompt_secret(struct cli *cli, const char *question, const char **ret_answer, struct err *err)
{
    struct buf line = BUF_INIT;
    if (option_flag(cli, "non-interactive"))
        return err_set(err, ERR_UNAVAILABLE, "prompts are disabled by -non-interactive");
    if (tcgetattr(STDIN_FILENO, &shown))
        return err_set(err, ERR_UNAVAILABLE, "standard input is not a terminal");
    read_hidden(question, &line, NULL);
    *ret_answer = arena_strdup(&cli->arena, buf_str(&line));
    buf_close(&line);
    return OK;
}

bool prompt_is_possible(const struct cli *cli)
{
    return isatty(STDIN_FILENO) && !json_flag(cli->options, "non-interactive", false);
}

int prompt_value(const char *question, struct buf *ret, struct err *err)
{
    bool has_more;
    if (tcgetattr(STDIN_FILENO, &shown))
        return err_set(err, ERR_UNAVAILABLE, "standard input is not a terminal");
    read_hidden(question, ret, &has_more);
    if (has_more || ret->len >= TERMINAL_LINE_MAX)
        return err_set(err, ERR_INVALID, "the prompt takes one line of less than %d bytes; use name=@file, or a pipe",
                       TERMINAL_LINE_MAX);
    return ret->len > 0 ? OK : err_set(err, ERR_INVALID, "nothing was typed; for an empty value, write name=");
}

char *prompt_line(struct cli *cli, const char *question, const char *fallback)
{
    struct buf line = BUF_INIT;
    if (prompt_is_possible(cli)) {
        fprintf(stderr, "%s%s: ", question, *fallback != '\0' ? cli_printf(cli, " [%s]", fallback) : "");
        read_line(&line);
    }
    char *answer = cli_trim(cli, buf_str(&line), "");
    buf_close(&line);
    return *answer != '\0' ? answer : arena_strdup(&cli->arena, fallback);
}

bool prompt_yes(const char *question)
{
    struct buf line = BUF_INIT;
    fprintf(stderr, "%s [y/N] ", question);
    read_line(&line);
    bool is_yes = strcasecmp(buf_str(&line), "y") == 0 || strcasecmp(buf_str(&line), "yes") == 0;
    buf_close(&line);
    return is_yes;
}

/* A typed command leads the foreground process group; one in a script is in its shell's group. */
bool prompt_is_attended(struct cli *cli)
{
    return prompt_is_possible(cli) && isatty(STDOUT_FILENO) && isatty(STDERR_FILENO) &&
           tcgetpgrp(STDIN_FILENO) == getpid() && getenv("CI") == NULL;
}

bool prompt_confirms(struct cli *cli)
{
    return !option_flag(cli, "yes") && !option_flag(cli, "output-curl-string") && !option_flag(cli, "output-policy") &&
           prompt_is_attended(cli);
}

int prompt_confirm(struct cli *cli, const char *consequence, ...)
{
    if (!prompt_confirms(cli))
        return EXIT_OK;
    const char *namespace = option_text(cli, "namespace");
    va_list args;
    va_start(args, consequence);
    vfprintf(stderr, consequence, args);
    va_end(args);
    fprintf(stderr, "\nServer: %s%s%s\n", api_address(cli), namespace != NULL && *namespace ? ", namespace " : "",
            namespace != NULL ? namespace : "");
    return prompt_yes("This cannot be undone. Continue?") ? EXIT_OK : cli_mistake("Nothing was changed.");
}
