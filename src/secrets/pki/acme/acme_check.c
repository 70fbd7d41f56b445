/* SPDX-License-Identifier: Apache-2.0 */
/*
 * acme_check.c — whether a name is somebody's: he has put there what only he could know. RFC 8555, 8.3 and 8.4; RFC
 * 8737.
 *
 * Strangers say where this server is to look. So it connects to nothing but the ports of the web, and to no address
 * that only it can reach: each is looked at right before it is connected to, whatever the name stood for a moment ago.
 */
#include <curl/curl.h>
#include <netdb.h>
#include <openssl/sha.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <string.h>
#include <unistd.h>

#include "base/cidr.h"
#include "base/encoding.h"
#include "base/wait.h"
#include "secrets/pki/acme/acme.h"
#include "secrets/pki/acme/acme_dns.h"

#define WAIT_MS   5000
#define TRIES     3 /* he may have been slower than his client */
#define PAUSE_MS  700
#define BODY_MAX  1024
#define REDIRECTS 5

struct looker {
    struct arena *arena;
    const struct acme_check *check;
    const char *why; /* it is not found */
    char body[BODY_MAX];
    size_t len;
};

static bool not_found(struct looker *looker, const char *why)
{
    looker->why = why;
    return false;
}

/* ---- Where it may look ---- */

/* Whether an address is one of those that only this server may reach, or that config/acme excludes. */
static bool is_forbidden(const struct acme_check *check, const struct sockaddr *address, socklen_t len)
{
    static const char *const blocks[] = {"0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/4", "240.0.0.0/4",
                                         "::/128",    "::1/128",     "fc00::/7",       "fe80::/10",   "ff00::/8"};
    char host[NI_MAXHOST], port[NI_MAXSERV];
    if (getnameinfo(address, len, host, sizeof host, port, sizeof port, NI_NUMERICHOST | NI_NUMERICSERV) != 0)
        return true;
    if (host_check_address(check->host, address, NULL) != OK)
        return true;
    host[strcspn(host, "%")] = '\0'; /* a zone */
    for (size_t i = 0; i < sizeof blocks / sizeof blocks[0]; i++)
        if (cidr_has(blocks[i], host))
            return true;
    if (json_array_size(check->excluded) > 0 && cidr_list_has(check->excluded, host))
        return true;
    if (json_array_size(check->permitted) > 0 && !cidr_list_has(check->permitted, host))
        return true;
    return strcmp(port, "80") != 0 && strcmp(port, "443") != 0;
}

/* Those of a name's addresses that it may go to. */
static bool find_addresses(struct looker *looker, const char *port, struct acme_addresses *ret)
{
    size_t n = 0;
    if (!acme_dns_addresses(looker->check->resolver, looker->check->name, port, ret))
        return not_found(looker, "dns_resolver cannot be used");
    if (ret->n == 0)
        return not_found(looker, "the name has no address in the DNS");
    for (size_t i = 0; i < ret->n; i++)
        if (!is_forbidden(looker->check, (const struct sockaddr *)&ret->list[i].address, ret->list[i].len))
            ret->list[n++] = ret->list[i];
    ret->n = n;
    return n > 0 || not_found(looker, "the name's address is one that this server does not go to");
}

/* "192.0.2.1:53", "[2001:db8::1]:53", or either without a port: the address, which is cut out in place. */
static const char *address_of(char *server)
{
    char *colon = strchr(server, ':');
    server[strcspn(server, "]")] = '\0';
    if (server[0] != '[' && colon != NULL && colon == strrchr(server, ':'))
        *colon = '\0';
    return server + (server[0] == '[');
}

static bool may_ask_resolver(struct looker *looker)
{
    struct err err = {0};
    char *rest = arena_strdup(looker->arena, looker->check->resolver), *server;
    while ((server = strsep(&rest, ", ")) != NULL)
        if (server[0] != '\0' && host_check_ip(looker->check->host, address_of(server), &err) != OK)
            return not_found(looker, arena_join(looker->arena, "dns_resolver cannot be used: ", err_text(&err), NULL));
    return true;
}

/* ---- http-01 ---- */

static curl_socket_t open_socket(void *arg, curlsocktype purpose, struct curl_sockaddr *address)
{
    const struct looker *looker = arg;
    (void)purpose;
    if (is_forbidden(looker->check, &address->addr, address->addrlen))
        return CURL_SOCKET_BAD;
    return socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
}

static size_t on_body(char *bytes, size_t size, size_t n, void *arg)
{
    struct looker *looker = arg;
    if (size * n > sizeof looker->body - 1 - looker->len)
        return 0;
    memcpy(looker->body + looker->len, bytes, size * n);
    looker->len += size * n;
    return size * n;
}

/* "name:80:address,address", so that curl goes where was looked. */
static struct curl_slist *pinned(struct looker *looker, const struct acme_addresses *found)
{
    const char *pin = arena_join(looker->arena, looker->check->name, ":80:", NULL);
    for (size_t i = 0; i < found->n; i++) {
        char host[NI_MAXHOST];
        if (getnameinfo((const struct sockaddr *)&found->list[i].address, found->list[i].len, host, sizeof host, NULL,
                        0, NI_NUMERICHOST) == 0)
            pin = arena_join(looker->arena, pin, i > 0 ? "," : "", host, NULL);
    }
    return curl_slist_append(NULL, pin);
}

/* Bounded in all it does; and it may be waiting for this very certificate. */
static void set_bounds(CURL *curl, struct looker *looker)
{
    curl_easy_setopt(curl, CURLOPT_OPENSOCKETDATA, looker);
    curl_easy_setopt(curl, CURLOPT_OPENSOCKETFUNCTION, open_socket);
    curl_easy_setopt(curl, CURLOPT_PROXY, "");
    curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(curl, CURLOPT_FOLLOWLOCATION, 1L);
    curl_easy_setopt(curl, CURLOPT_MAXREDIRS, (long)REDIRECTS);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)WAIT_MS);
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
}

/* What is there into looker's body. */
static CURLcode get(struct looker *looker, const char *url, const struct acme_addresses *found, long *ret_status)
{
    CURL *curl = curl_easy_init();
    struct curl_slist *pin = pinned(looker, found);
    looker->len = 0;
    set_bounds(curl, looker);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_RESOLVE, pin);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_body);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, looker);
    CURLcode code = curl_easy_perform(curl);
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, ret_status);
    curl_easy_cleanup(curl);
    curl_slist_free_all(pin);
    while (looker->len > 0 && strchr(" \t\r\n", looker->body[looker->len - 1]) != NULL)
        looker->len--;
    looker->body[looker->len] = '\0';
    return code;
}

static bool look_http(struct looker *looker)
{
    const struct acme_check *check = looker->check;
    bool is_ipv6 = strchr(check->name, ':') != NULL;
    const char *site = arena_join(looker->arena, "http://", is_ipv6 ? "[" : "", check->name, is_ipv6 ? "]" : "", NULL);
    struct acme_addresses found;
    long status = 0;
    if (!find_addresses(looker, "80", &found))
        return false;
    CURLcode code = get(looker, arena_join(looker->arena, site, "/.well-known/acme-challenge/", check->token, NULL),
                        &found, &status);
    if (code != CURLE_OK)
        return not_found(looker, arena_join(looker->arena, site, " does not answer: ", curl_easy_strerror(code), NULL));
    return (status == 200 && strcmp(looker->body, check->answer) == 0) ||
           not_found(looker,
                     arena_printf(looker->arena, "%s responds with status %ld, and not with the expected content", site,
                                  status));
}

/* ---- dns-01 ---- */

static bool look_dns(struct looker *looker)
{
    unsigned char hash[SHA256_DIGEST_LENGTH];
    char wanted[BASE64_SIZE(sizeof hash)];
    bool is_there = false;
    SHA256((const unsigned char *)looker->check->answer, strlen(looker->check->answer), hash);
    base64url_encode(hash, sizeof hash, wanted);
    const char *name = arena_join(looker->arena, "_acme-challenge.", looker->check->name, NULL);
    if (!acme_dns_has_text(looker->check->resolver, name, wanted, &is_there))
        return not_found(looker, "dns_resolver cannot be used");
    return is_there || not_found(looker, arena_join(looker->arena, "there is no TXT record ", name,
                                                    " with what it should have", NULL));
}

/* ---- tls-alpn-01 ---- */

/* The extension that only this protocol has: an OCTET STRING of the hash in it (RFC 8737, 3). */
static bool has_hash(X509 *certificate, const char *answer)
{
    unsigned char wanted[2 + SHA256_DIGEST_LENGTH] = {V_ASN1_OCTET_STRING, SHA256_DIGEST_LENGTH};
    ASN1_OBJECT *oid = OBJ_txt2obj("1.3.6.1.5.5.7.1.31", 1);
    int at = X509_get_ext_by_OBJ(certificate, oid, -1);
    X509_EXTENSION *extension = at >= 0 ? X509_get_ext(certificate, at) : NULL;
    const ASN1_OCTET_STRING *value = extension != NULL ? X509_EXTENSION_get_data(extension) : NULL;
    ASN1_OBJECT_free(oid);
    SHA256((const unsigned char *)answer, strlen(answer), wanted + 2);
    return value != NULL && X509_EXTENSION_get_critical(extension) && ASN1_STRING_length(value) == sizeof wanted &&
           memcmp(ASN1_STRING_get0_data(value), wanted, sizeof wanted) == 0;
}

static int connect_to(const struct acme_address *to)
{
    const struct timeval wait = {.tv_sec = WAIT_MS / 1000};
    int fd = socket(to->address.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -1;
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof wait);
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof wait);
    if (connect(fd, (const struct sockaddr *)&to->address, to->len) == 0)
        return fd;
    close(fd);
    return -1;
}

static bool shake_hands(struct looker *looker, int fd)
{
    static const unsigned char protocol[] = "\x0a"
                                            "acme-tls/1";
    const char *name = looker->check->name;
    const unsigned char *chosen;
    unsigned chosen_len;
    SSL_CTX *ctx = SSL_CTX_new(TLS_client_method());
    SSL *ssl = ctx != NULL ? SSL_new(ctx) : NULL;
    bool is_there = ssl != NULL && SSL_set_alpn_protos(ssl, protocol, sizeof protocol - 1) == 0 &&
                    SSL_set_tlsext_host_name(ssl, name) == 1 && SSL_set_fd(ssl, fd) == 1 && SSL_connect(ssl) == 1;
    X509 *certificate = is_there ? SSL_get1_peer_certificate(ssl) : NULL;
    if (is_there)
        SSL_get0_alpn_selected(ssl, &chosen, &chosen_len);
    is_there = certificate != NULL && chosen_len == sizeof protocol - 2 &&
               memcmp(chosen, protocol + 1, chosen_len) == 0 && has_hash(certificate, looker->check->answer) &&
               (X509_check_host(certificate, name, 0, 0, NULL) == 1 || X509_check_ip_asc(certificate, name, 0) == 1);
    X509_free(certificate);
    SSL_free(ssl);
    SSL_CTX_free(ctx);
    return is_there || not_found(looker, "port 443 does not respond to acme-tls/1 with the expected certificate");
}

static bool look_tls(struct looker *looker)
{
    struct acme_addresses found;
    int fd = -1;
    if (!find_addresses(looker, "443", &found))
        return false;
    for (size_t i = 0; i < found.n && fd < 0; i++)
        fd = connect_to(&found.list[i]);
    if (fd < 0)
        return not_found(looker, "port 443 cannot be reached");
    bool is_there = shake_hands(looker, fd);
    close(fd);
    return is_there;
}

bool acme_check(struct arena *arena, const struct acme_check *check, const char **ret_why)
{
    static const struct {
        const char *type;
        bool (*look)(struct looker *looker);
    } ways[] = {{"http-01", look_http}, {"dns-01", look_dns}, {"tls-alpn-01", look_tls}};
    struct looker looker = {.arena = arena, .check = check, .why = "unknown type"};
    bool may_look = may_ask_resolver(&looker);
    for (size_t i = 0; may_look && i < sizeof ways / sizeof ways[0]; i++) {
        for (int tries = 0; strcmp(ways[i].type, check->type) == 0 && tries < TRIES; tries++) {
            if (tries > 0)
                wait_pause(PAUSE_MS);
            if (ways[i].look(&looker))
                return true;
        }
    }
    *ret_why = looker.why;
    return false;
}
