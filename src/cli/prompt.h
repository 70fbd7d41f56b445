/* SPDX-License-Identifier: Apache-2.0 */
/* prompt.h — questions to the person at the terminal. */
#ifndef COFFER_CLI_PROMPT_H
#define COFFER_CLI_PROMPT_H

#include "cli/cli_private.h"

/*
 * Prints the question on standard error and reads a line from the terminal. The answer is borrowed.
 * ERR_UNAVAILABLE, with the sentence, when standard input is no terminal or -non-interactive was given.
 */
int prompt_secret(struct cli *cli, const char *question, const char **ret_answer, struct err *err) MUST_CHECK;

/* Whether standard input is a terminal, and -non-interactive was not given. */
bool prompt_is_possible(const struct cli *cli);
/* Whether, in addition, a person typed the command: a script that runs on a terminal must not be asked. */
bool prompt_is_attended(struct cli *cli);

/*
 * As prompt_secret(), for a value that is stored unchecked; appends it. ERR_INVALID if it is empty, or if it would be
 * cut off: a paste of several lines, or a line longer than the terminal takes.
 */
int prompt_value(const char *question, struct buf *ret, struct err *err) MUST_CHECK;

/* Asks for a line that is no secret. Returns the fallback if the line is empty, or if nobody can be asked. */
char *prompt_line(struct cli *cli, const char *question, const char *fallback);

/* Asks a question that is answered with y or n; anything but yes is no. */
bool prompt_yes(const char *question);

/* For commands that call prompt_confirm(). */
#define PROMPT_YES_OPTION                                                                                              \
    {                                                                                                                  \
        "yes", OPTION_FLAG, "Do not ask for confirmation on a terminal.", NULL, "YES"                                  \
    }
extern const struct option_def prompt_yes_option[];

/* Whether prompt_confirm() would ask. */
bool prompt_confirms(struct cli *cli);
/*
 * Before something that cannot be undone: says what will happen, and asks whether to go on. A script is never asked,
 * nor is anybody who gave -yes or whose request is only printed. Returns an exit code; EXIT_OK means go on.
 */
int prompt_confirm(struct cli *cli, const char *consequence, ...) PRINTF_LIKE(2, 3) MUST_CHECK;

#endif
