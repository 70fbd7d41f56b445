/* SPDX-License-Identifier: Apache-2.0 */
#include "http/go_errors.h"

#include <ctype.h>
#include <errno.h>
#include <netdb.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

/* ---- Failures to connect ---- */

static curl_socket_t open_socket(void *arg, curlsocktype purpose, struct curl_sockaddr *address)
{
    struct dialed *dialed = arg;
    (void)purpose;
    if (dialed->n < DIALED_MAX && address->addrlen <= sizeof dialed->addresses[0]) {
        struct sockaddr_storage *copy = memset(&dialed->addresses[dialed->n++], 0, sizeof *copy);
        memcpy(copy, (const char *)address + offsetof(struct curl_sockaddr, addr), address->addrlen);
    }
    return socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
}

void go_errors_watch(CURL *curl, struct dialed *dialed)
{
    curl_easy_setopt(curl, CURLOPT_OPENSOCKETFUNCTION, open_socket);
    curl_easy_setopt(curl, CURLOPT_OPENSOCKETDATA, dialed);
}

/* Connecting a datagram socket only looks up the route, and sends nothing. */
static bool has_route(const struct sockaddr_storage *address)
{
    int fd = socket(address->ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool is_found = fd >= 0 && connect(fd, (const struct sockaddr *)address, sizeof *address) == 0;
    if (fd >= 0)
        close(fd);
    return is_found;
}

/*
 * libcurl keeps only the error of the last address, and Go that of the first usable one. So where IPv6 is off, as in
 * most containers, the failure of ::1 would hide that 127.0.0.1 has refused. Corrects *error in that case.
 */
static const struct sockaddr_storage *find_failed(const struct dialed *dialed, int *error)
{
    bool is_local_error = *error == EADDRNOTAVAIL || *error == ENETUNREACH || *error == EAFNOSUPPORT;
    for (size_t i = 0; dialed->n > 1 && i < dialed->n; i++) {
        if (!has_route(&dialed->addresses[i]))
            continue;
        if (is_local_error && !has_route(&dialed->addresses[dialed->n - 1]))
            *error = ECONNREFUSED;
        return &dialed->addresses[i];
    }
    return &dialed->addresses[0];
}

static void put_address(struct buf *out, const struct sockaddr_storage *address)
{
    const struct sockaddr_un *local = (const struct sockaddr_un *)address;
    char host[NI_MAXHOST] = "", port[NI_MAXSERV] = "";
    if (address->ss_family == AF_UNIX) {
        buf_printf(out, "unix %.*s", (int)sizeof local->sun_path, local->sun_path);
        return;
    }
    (void)getnameinfo((const struct sockaddr *)address, sizeof *address, host, sizeof host, port, sizeof port,
                      NI_NUMERICHOST | NI_NUMERICSERV);
    buf_printf(out, address->ss_family == AF_INET6 ? "tcp [%s]:%s" : "tcp %s:%s", host, port);
}

/* Go's texts for errno are those of the C library, in lower case. */
static void put_dial_error(struct buf *out, CURL *curl, const struct dialed *dialed)
{
    long last_error = 0;
    curl_easy_getinfo(curl, CURLINFO_OS_ERRNO, &last_error);
    int error = (int)last_error;
    if (dialed->n == 0 || error == 0)
        return;
    buf_puts(out, ": dial ");
    put_address(out, find_failed(dialed, &error));
    const char *text = strerror(error);
    buf_printf(out, ": connect: %c%s", tolower((unsigned char)text[0]), text + 1);
}

/* ---- Other failures ---- */

#define UNVERIFIED "tls: failed to verify certificate: x509: "
#define PLAIN_HTTP "http: server gave HTTP response to HTTPS client"

/* The first row that fits counts. */
static const struct {
    CURLcode code;      /* CURLE_OK: any */
    const char *reason; /* a part of libcurl's text */
    const char *words;  /* a * stands for the host, which is the last word of libcurl's text */
} failures[] = {
    {CURLE_COULDNT_RESOLVE_HOST, "", "dial tcp: lookup *: no such host"},
    {CURLE_COULDNT_RESOLVE_PROXY, "", "dial tcp: lookup *: no such host"},
    {CURLE_OPERATION_TIMEDOUT, "", "context deadline exceeded"},
    {CURLE_GOT_NOTHING, "", "EOF"},
    {CURLE_PARTIAL_FILE, "", "unexpected EOF"},
    {CURLE_PEER_FAILED_VERIFICATION, "has expired", UNVERIFIED "certificate has expired or is not yet valid"},
    {CURLE_PEER_FAILED_VERIFICATION, "not yet valid", UNVERIFIED "certificate has expired or is not yet valid"},
    {CURLE_PEER_FAILED_VERIFICATION, "subject name", UNVERIFIED "certificate is valid for other names, not *"},
    {CURLE_PEER_FAILED_VERIFICATION, "issuer certificate", UNVERIFIED "certificate signed by unknown authority"},
    {CURLE_PEER_FAILED_VERIFICATION, "signed certificate", UNVERIFIED "certificate signed by unknown authority"},
    {CURLE_PEER_FAILED_VERIFICATION, "signature failure", UNVERIFIED "certificate signed by unknown authority"},
    {CURLE_OK, "wrong version number", PLAIN_HTTP},
    {CURLE_OK, "packet length too long", PLAIN_HTTP},
    {CURLE_OK, "alert certificate required", "remote error: tls: certificate required"},
    {CURLE_OK, "alert bad certificate", "remote error: tls: bad certificate"},
    {CURLE_OK, "alert unknown ca", "remote error: tls: unknown certificate authority"},
    {CURLE_OK, "reset by peer", "read: connection reset by peer"},
    {CURLE_OK, "Broken pipe", "write: broken pipe"},
    {CURLE_OK, "unexpected eof", "EOF"},
    {CURLE_OK, "SSL_ERROR_SYSCALL", "EOF"},
};

static void put_words(struct buf *out, const char *words, const char *reason)
{
    const char *star = strchr(words, '*'), *host = strrchr(reason, ' ');
    if (star == NULL || host == NULL) {
        buf_printf(out, ": %s", words);
        return;
    }
    host += strspn(host, " '");
    buf_printf(out, ": %.*s%.*s%s", (int)(star - words), words, (int)strcspn(host, "'"), host, star + 1);
}

void go_errors_put(struct buf *out, CURL *curl, CURLcode code, const char *reason, const struct dialed *dialed)
{
    if (code == CURLE_COULDNT_CONNECT) {
        put_dial_error(out, curl, dialed);
        return;
    }
    for (size_t i = 0; i < sizeof failures / sizeof *failures; i++) {
        if ((failures[i].code == CURLE_OK || failures[i].code == code) && strstr(reason, failures[i].reason) != NULL) {
            put_words(out, failures[i].words, reason);
            return;
        }
    }
}
