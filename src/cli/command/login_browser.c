/* SPDX-License-Identifier: Apache-2.0 */
/*
 * login_browser.c — the user logs in at a site that he knows, in his browser, and that sends it back here with a code.
 * The server turns that into a token; client_nonce, which only it and this program know, proves who began.
 */
#include "cli/command/login_browser.h"

#include <fcntl.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/secret.h"
#include "cli/client/api.h"
#include "cli/client/callback.h"

#define WAIT_MS     120000
#define OUTAGES_MAX 3
#define SLOW_DOWN_S 5 /* RFC 8628, section 3.5 */

extern char **environ;

/* Whatever it prints is not ours. A browser that is not there is no failure: the user has the address. */
static void open_browser(const char *url)
{
    char *const words[] = {"xdg-open", (char *)url, NULL};
    posix_spawn_file_actions_t actions;
    pid_t pid;
    posix_spawn_file_actions_init(&actions);
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        posix_spawn_file_actions_addopen(&actions, fd, "/dev/null", O_RDWR, 0);
    int failed = posix_spawnp(&pid, words[0], &actions, NULL, words, environ);
    posix_spawn_file_actions_destroy(&actions);
    if (failed != 0)
        fprintf(stderr, "Cannot open a browser (%s). Open the link yourself.\n\n", strerror(failed));
}

/* Where the user has to go, and that he is expected back here. */
static int ask_for_url(struct cli *cli, const char *mount, const json_t *config, const char *client_nonce,
                       const json_t **ret_data)
{
    const char *port = json_str(config, "callbackport", json_str(config, "port", "8250"));
    const char *redirect_uri = cli_printf(cli, "%s://%s:%s/oidc/callback", json_str(config, "callbackmethod", "http"),
                                          json_str(config, "callbackhost", "localhost"), port);
    const char *role = json_str(config, "role", "");
    json_t *body =
        json_pack("{s:s, s:s, s:s}", "role", role, "redirect_uri", redirect_uri, "client_nonce", client_nonce);
    json_t *secret;
    api_set_token(cli, "");
    if (api_write(cli, cli_printf(cli, "auth/%s/oidc/auth_url", mount), body, &secret))
        return cli_fail(cli, "Error authenticating");
    *ret_data = json_map_at(secret, "data");
    if (cli->is_dry_run || json_str(*ret_data, "auth_url", "")[0] != '\0')
        return EXIT_OK;
    return cli_refuse("Error authenticating: Unable to authorize role \"%s\" with redirect_uri \"%s\". Check that the "
                      "role's allowed_redirect_uris include it. The server log has more details.",
                      role, redirect_uri);
}

/* What the browser brought is given to the server: of all that providers add, what it knows. */
static int bring(struct cli *cli, const char *mount, const json_t *brought, const char *client_nonce,
                 json_t **ret_secret)
{
    static const char *const names[] = {"state", "code", "iss", "error"};
    json_t *query = json_pack("{s:s}", "client_nonce", client_nonce);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        json_t *value = json_object_get(brought, names[i]);
        if (value != NULL)
            json_object_set(query, names[i], value);
    }
    if (api_read(cli, cli_printf(cli, "auth/%s/oidc/callback", mount), query, ret_secret))
        return cli_fail(cli, "Error authenticating");
    return *ret_secret != NULL ? EXIT_OK : cli_refuse("Error authenticating: the server returned an empty response");
}

static int wait_for_login(struct cli *cli, const char *mount, int listener, const char *client_nonce,
                          json_t **ret_secret)
{
    struct err err = {0};
    json_t *query;
    int browser;
    fprintf(stderr, "Waiting for OIDC authentication to complete...\n");
    if (callback_wait(listener, WAIT_MS, &browser, &query, &err))
        return cli_refuse("Error authenticating: %s", err_text(&err));
    int code = bring(cli, mount, cli_keep(cli, query), client_nonce, ret_secret);
    callback_answer(browser, code ? "Login failed. See your terminal for the reason.\n"
                                  : "You are logged in. You can close this window and return to your terminal.\n");
    return code;
}

/* The browser is on another machine. The server ends the polling when the code has expired. */
static int login_as_device(struct cli *cli, const char *mount, const json_t *data, const char *client_nonce,
                           json_t **ret_secret)
{
    const char *path = cli_printf(cli, "auth/%s/oidc/poll", mount), *state = json_str(data, "state", "");
    unsigned interval_s = (unsigned)strtoul(json_str(data, "poll_interval", ""), NULL, 10);
    fprintf(stderr,
            "Complete the login via your OIDC provider. Open the following link in any browser:\n\n    %s\n\n"
            "When prompted, enter code %s\n\nWaiting for OIDC authentication to complete...\n",
            json_str(data, "auth_url", ""), json_str(data, "user_code", ""));
    for (int n_outages = 0;;) {
        sleep(interval_s > 0 ? interval_s : SLOW_DOWN_S);
        if (api_write(cli, path, json_pack("{s:s, s:s}", "state", state, "client_nonce", client_nonce), ret_secret) ==
            OK)
            return *ret_secret != NULL ? EXIT_OK
                                       : cli_refuse("Error authenticating: the server returned an empty response");
        if (api_rejected_with(cli, "slow_down"))
            interval_s += SLOW_DOWN_S;
        else if (cli->status >= 500 && ++n_outages <= OUTAGES_MAX)
            interval_s *= 2; /* RFC 8628, 3.5 */
        else if (!api_rejected_with(cli, "authorization_pending"))
            return cli_fail(cli, "Error authenticating");
    }
}

int login_with_browser(struct cli *cli, const char *mount, json_t *config, json_t **ret_secret)
{
    char client_nonce[21];
    const json_t *data = NULL;
    struct err err = {0};
    int listener;
    random_base62(client_nonce, sizeof client_nonce - 1);
    int code = ask_for_url(cli, mount, config, client_nonce, &data);
    if (code || cli->is_dry_run)
        return code;
    if (json_object_get(data, "user_code") != NULL)
        return login_as_device(cli, mount, data, client_nonce, ret_secret);
    const char *url = json_str(data, "auth_url", "");
    if (callback_listen(json_str(config, "listenaddress", "localhost"), json_str(config, "port", "8250"), &listener,
                        &err))
        return cli_mistake("Error authenticating: %s", err_text(&err));
    fprintf(stderr, "Complete the login via your OIDC provider. %s:\n\n    %s\n\n\n",
            strcmp(json_str(config, "skip_browser", "false"), "true") == 0 ? "Open the following link in your browser"
                                                                           : "Launching browser to",
            url);
    if (strcmp(json_str(config, "skip_browser", "false"), "true") != 0)
        open_browser(url);
    code = wait_for_login(cli, mount, listener, client_nonce, ret_secret);
    close(listener);
    return code;
}
