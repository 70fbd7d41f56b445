/* SPDX-License-Identifier: Apache-2.0 */
/* monitor: the server's log as it is written. */
#include <unistd.h>

#include "http/http.h"
#include "cli/client/api.h"
#include "cli/options.h"

static int monitor(struct cli *cli)
{
    const struct http_files files = {.upload = -1, .download = STDOUT_FILENO};
    const char *level = option_text(cli, "log-level"), *format = option_text(cli, "log-format");
    json_t *query = json_pack("{s:s, s:s}", "log_format", format != NULL ? format : "standard", "log_level",
                              level != NULL ? level : "info");
    return api_transfer(cli, "GET", "sys/monitor", query, &files) ? cli_fail(cli, "Error starting monitor") : EXIT_OK;
}

static const struct option_def monitor_options[] = {
    {"log-level", OPTION_TEXT, "Lowest level to show: trace, debug, info, warn or error. The default is info.", NULL,
     NULL},
    {"log-format", OPTION_TEXT, "standard or json. The default is standard.", NULL, NULL},
    {0},
};

const struct command monitor_commands[] = {
    {"monitor", monitor, "Stream a server's log", "",
     "Prints the server's new log entries until the server stops, the token ends, or you press Ctrl-C. -log-level is "
     "independent of the server's own log level, so it can show entries that the server does not write to its log.\n\n"
     "$ coffer monitor -log-level=debug\n",
     monitor_options, 0, 0, 0},
    {0},
};
