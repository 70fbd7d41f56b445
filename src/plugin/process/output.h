/* SPDX-License-Identifier: Apache-2.0 */
/*
 * output.h — what a plugin prints: passed on to the server's log, within limits, and remembered for error messages.
 */
#ifndef COFFER_PLUGIN_PROCESS_OUTPUT_H
#define COFFER_PLUGIN_PROCESS_OUTPUT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define OUTPUT_LINE_MAX 4096 /* the rest of a line is dropped */

/* Collects the lines of one stream. A zeroed one is valid. */
struct line_buffer {
    char text[OUTPUT_LINE_MAX];
    size_t len;
};

/* Calls on_line for each line that the data completes. */
void line_buffer_add(struct line_buffer *lines, const void *data, size_t len,
                     void (*on_line)(void *arg, const char *line), void *arg);

/* A zeroed one with a label is valid. */
struct output {
    const char *label; /* "secret/ldap" */
    char last_words[240];
    bool has_final_words; /* what follows them, such as a stack trace, would explain less */
    int64_t window_start_ms;
    size_t window_bytes, window_lines;
};

/* Counts bytes that were received. False if they are a flood. */
bool output_count(struct output *output, size_t len);
/* A line of the SDKs' logger, which is JSON, or any other. */
void output_log(struct output *output, const char *line);

#endif
