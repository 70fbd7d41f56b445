/* SPDX-License-Identifier: Apache-2.0 */
#include "auth/ldap/directory.h"

#include <ldap.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <unistd.h>

#include "auth/ldap/gnutls.h"
#include "auth/ldap/tls_version.h"
#include "base/buf.h"
#include "base/clock.h"
#include "base/failpoint.h"
#include "base/file.h"
#include "base/json.h"
#include "base/library.h"
#include "base/lookup.h"
#include "base/pool.h"
#include "base/timing.h"
#include "crypto/pem.h"
#include "base/text.h"
#include "http/trust.h"

#define WAIT_MAX_S 90 /* no request lasts longer */
#define PAGES_MAX  10000
#define SHARED_MS  60000 /* how long a TLS context is reused: ldap.conf may name more files than the machine's CAs */

/* Releases the reference that LDAP_OPT_X_TLS_CTX returns. libldap exports it, but installs no header with it. */
void ldap_pvt_tls_ctx_free(void *context);

#define FUNCTIONS(X)                                                                                                   \
    X(ldap_url_parse)                                                                                                  \
    X(ldap_free_urldesc)                                                                                               \
    X(ldap_initialize)                                                                                                 \
    X(ldap_set_option)                                                                                                 \
    X(ldap_get_option)                                                                                                 \
    X(ldap_connect)                                                                                                    \
    X(ldap_install_tls)                                                                                                \
    X(ldap_pvt_tls_ctx_free)                                                                                           \
    X(ldap_start_tls_s)                                                                                                \
    X(ldap_sasl_bind_s)                                                                                                \
    X(ldap_passwd_s)                                                                                                   \
    X(ldap_search_ext_s)                                                                                               \
    X(ldap_count_entries)                                                                                              \
    X(ldap_first_entry)                                                                                                \
    X(ldap_next_entry)                                                                                                 \
    X(ldap_first_attribute)                                                                                            \
    X(ldap_next_attribute)                                                                                             \
    X(ber_free)                                                                                                        \
    X(ldap_get_dn)                                                                                                     \
    X(ldap_memfree)                                                                                                    \
    X(ldap_get_values_len)                                                                                             \
    X(ldap_value_free_len)                                                                                             \
    X(ldap_msgfree)                                                                                                    \
    X(ldap_unbind_ext_s)                                                                                               \
    X(ldap_err2string)                                                                                                 \
    X(ldap_create_page_control)                                                                                        \
    X(ldap_parse_result)                                                                                               \
    X(ldap_control_find)                                                                                               \
    X(ldap_parse_pageresponse_control)                                                                                 \
    X(ldap_control_free)                                                                                               \
    X(ldap_controls_free)                                                                                              \
    X(ldap_str2dn)                                                                                                     \
    X(ldap_dnfree)

static struct {
#define MEMBER(name) __typeof__(name) *name;
    FUNCTIONS(MEMBER)
#undef MEMBER
} lib;

static const struct library_function functions[] = {
#define ENTRY(name) {#name, offsetof(__typeof__(lib), name)},
    FUNCTIONS(ENTRY)
#undef ENTRY
        {0},
};

/* Of one ABI since 2.4: that of Debian 13 and Red Hat; Debian 12 and Ubuntu 22.04; SUSE. */
static struct library library = {.soname = "libldap.so.2 libldap-2.5.so.0 libldap_r-2.4.so.2",
                                 .package = "libldap2 or libldap-2.5-0",
                                 .rpm = "openldap",
                                 .functions = functions,
                                 .table = &lib};

int directory_load_library(struct err *err)
{
    return library_load(&library, err);
}

struct directory {
    LDAP *ldap;
    bool is_large; /* libldap has parsed all of the machine's CAs for this one connection */
};

/* Only few large connections may exist at once, so their threads do not make room for others. */
static void wait_begin(const struct directory *directory)
{
    if (!directory->is_large)
        pool_wait_begin();
    timing_begin(TIMING_SERVICE);
}

static void wait_end(const struct directory *directory)
{
    timing_end();
    if (!directory->is_large)
        pool_wait_end();
}

static int say(int code, const char *doing, struct err *err)
{
    if (code == LDAP_INVALID_CREDENTIALS || code == LDAP_NO_SUCH_OBJECT || code == LDAP_INVALID_DN_SYNTAX ||
        code == LDAP_UNWILLING_TO_PERFORM || code == LDAP_INAPPROPRIATE_AUTH || code == LDAP_CONSTRAINT_VIOLATION)
        return err_set(err, ERR_DENIED, "%s: %s", doing, lib.ldap_err2string(code));
    if (code == LDAP_STRONG_AUTH_REQUIRED || code == LDAP_CONFIDENTIALITY_REQUIRED)
        return err_set(err, ERR_UPSTREAM, "%s: it takes passwords over TLS alone: use ldaps:// or starttls", doing);
    return err_set(err, ERR_UPSTREAM, "%s: %s", doing, lib.ldap_err2string(code));
}

/* ---- Connecting ---- */

static int say_unusable(struct err *err)
{
    return err_set(
        err, ERR_INVALID,
        "the TLS settings cannot be used: certificate, client_tls_cert and client_tls_key must be in PEM format");
}

static const struct {
    const char *name;
    int option;
} pems[] = {{"certificate", LDAP_OPT_X_TLS_CACERTFILE},
            {"client_tls_cert", LDAP_OPT_X_TLS_CERTFILE},
            {"client_tls_key", LDAP_OPT_X_TLS_KEYFILE}};
enum { N_PEMS = sizeof pems / sizeof pems[0] };

/* The library reads PEM from files alone: ret_fd is of one, and stays until it was read. */
static int set_pem(LDAP *ldap, int option, const char *pem, int *ret_fd, struct err *err)
{
    char path[32];
    int rc = pem_make_file(pem, ret_fd, err);
    if (rc != OK)
        return rc;
    snprintf(path, sizeof path, FILE_NAME_OF_FD, *ret_fd);
    return lib.ldap_set_option(ldap, option, path) == LDAP_OPT_SUCCESS ? OK : say_unusable(err);
}

/* The first n, or there is no connection: without `certificate` it would believe whomever the system does. */
static int read_pems(LDAP *ldap, const json_t *config, size_t n, struct err *err)
{
    int fds[N_PEMS] = {-1, -1, -1}, as_client = 0, rc = OK;
    for (size_t i = 0; rc == OK && i < n; i++) {
        const char *pem = json_str(config, pems[i].name, "");
        if (pem[0] != '\0')
            rc = set_pem(ldap, pems[i].option, pem, &fds[i], err);
    }
    if (rc == OK && (failpoint("ldap.new_tls_context") ||
                     lib.ldap_set_option(ldap, LDAP_OPT_X_TLS_NEWCTX, &as_client) != LDAP_OPT_SUCCESS))
        rc = say_unusable(err);
    for (size_t i = 0; i < N_PEMS; i++)
        if (fds[i] >= 0)
            close(fds[i]);
    return rc;
}

/* Parsing the machine's CAs costs several times the rest of a login, so connections share the context that has them. */
struct shared_context {
    void *context; /* libldap counts its references */
    struct stat cas;
    int64_t ends_ms;
};

static bool has_machine_cas(const json_t *config)
{
    return json_str(config, "certificate", "")[0] == '\0';
}

/* A client certificate becomes part of the context, whether it is the mount's or that of ~/.ldaprc. */
static bool may_share_context(LDAP *ldap, const json_t *config)
{
    char *file = NULL;
    lib.ldap_get_option(ldap, LDAP_OPT_X_TLS_CERTFILE, &file);
    bool has_client_certificate = file != NULL || json_str(config, "client_tls_cert", "")[0] != '\0';
    lib.ldap_memfree(file);
    return has_machine_cas(config) && !has_client_certificate;
}

static bool is_current(const struct shared_context *shared, const struct stat *cas)
{
    return shared->context != NULL && clock_steady_ms() < shared->ends_ms && shared->cas.st_ino == cas->st_ino &&
           shared->cas.st_size == cas->st_size && shared->cas.st_ctim.tv_sec == cas->st_ctim.tv_sec &&
           shared->cas.st_ctim.tv_nsec == cas->st_ctim.tv_nsec;
}

static int reuse_or_renew(LDAP *ldap, const json_t *config, struct shared_context *shared, struct err *err)
{
    struct stat cas = {0};
    (void)stat(trust_file(), &cas);
    if (is_current(shared, &cas))
        return lib.ldap_set_option(ldap, LDAP_OPT_X_TLS_CTX, shared->context) == LDAP_OPT_SUCCESS ? OK
                                                                                                  : say_unusable(err);
    int rc = read_pems(ldap, config, 0, err);
    lib.ldap_pvt_tls_ctx_free(shared->context);
    *shared = (struct shared_context){.cas = cas, .ends_ms = clock_steady_ms() + SHARED_MS};
    if (rc == OK)
        lib.ldap_get_option(ldap, LDAP_OPT_X_TLS_CTX, &shared->context);
    return rc;
}

/* A context also fixes whether the server is verified, and with OpenSSL the highest version. */
static int set_context(LDAP *ldap, const json_t *config, size_t n_pems, struct err *err)
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    static struct shared_context contexts[2][TLS_NEWEST + 1];
    if (!may_share_context(ldap, config))
        return read_pems(ldap, config, n_pems, err);
    struct shared_context *shared = &contexts[json_flag(config, "insecure_tls", false)][tls_version_max(config)];
    pthread_mutex_lock(&mutex);
    int rc = reuse_or_renew(ldap, config, shared, err);
    pthread_mutex_unlock(&mutex);
    return rc;
}

static bool has_gnutls(LDAP *ldap)
{
    char *package = NULL;
    lib.ldap_get_option(ldap, LDAP_OPT_X_TLS_PACKAGE, &package);
    bool has = package != NULL && strcmp(package, "GnuTLS") == 0;
    lib.ldap_memfree(package);
    return has;
}

static int set_limit(LDAP *ldap, int option, const void *value, struct err *err)
{
    return lib.ldap_set_option(ldap, option, value) == LDAP_OPT_SUCCESS
               ? OK
               : err_set(err, ERR_INVALID, "this libldap cannot limit the TLS version: set tls_max_version to tls13");
}

static int set_other_tls(LDAP *ldap, const json_t *config, struct err *err)
{
    const int max = tls_version_max(config), protocol = LDAP_OPT_X_TLS_PROTOCOL_TLS1_0 + max;
    int rc = max < TLS_NEWEST ? set_limit(ldap, LDAP_OPT_X_TLS_PROTOCOL_MAX, &protocol, err) : OK;
    return rc == OK ? set_context(ldap, config, N_PEMS, err) : rc;
}

/* libldap gets only `certificate`; the callback sets the rest. */
static int set_gnutls(LDAP *ldap, const json_t *config, struct err *err)
{
    int rc = ldap_gnutls_load(err);
    if (rc == OK)
        rc = set_limit(ldap, LDAP_OPT_X_TLS_CONNECT_CB, __extension__(const void *) ldap_gnutls_configure, err);
    if (rc == OK)
        rc = set_limit(ldap, LDAP_OPT_X_TLS_CONNECT_ARG, config, err);
    return rc == OK ? set_context(ldap, config, 1, err) : rc;
}

static int set_tls(LDAP *ldap, const json_t *config, struct err *err)
{
    int check = json_flag(config, "insecure_tls", false) ? LDAP_OPT_X_TLS_NEVER : LDAP_OPT_X_TLS_DEMAND;
    if (!has_machine_cas(config))
        lib.ldap_set_option(ldap, LDAP_OPT_X_TLS_CACERTDIR, NULL); /* of the system's ldap.conf */
    else if (access(trust_file(), R_OK) == 0)
        lib.ldap_set_option(ldap, LDAP_OPT_X_TLS_CACERTFILE, trust_file());
    if (lib.ldap_set_option(ldap, LDAP_OPT_X_TLS_REQUIRE_CERT, &check) != LDAP_OPT_SUCCESS)
        return say_unusable(err);
    return has_gnutls(ldap) ? set_gnutls(ldap, config, err) : set_other_tls(ldap, config, err);
}

static int deref_of(const char *word)
{
    return strcmp(word, "finding") == 0     ? LDAP_DEREF_FINDING
           : strcmp(word, "searching") == 0 ? LDAP_DEREF_SEARCHING
           : strcmp(word, "always") == 0    ? LDAP_DEREF_ALWAYS
                                            : LDAP_DEREF_NEVER;
}

/* 0 is without a limit, for clients. */
static struct timeval limit_of(const json_t *config, const char *name)
{
    int64_t seconds = json_int(config, name, 0);
    return (struct timeval){.tv_sec = seconds > 0 && seconds < WAIT_MAX_S ? seconds : WAIT_MAX_S};
}

static bool set_options(LDAP *ldap, const json_t *config)
{
    const int version = LDAP_VERSION3, deref = deref_of(json_str(config, "dereference_aliases", ""));
    const struct timeval to_connect = limit_of(config, "connection_timeout"),
                         to_answer = limit_of(config, "request_timeout");
    return lib.ldap_set_option(ldap, LDAP_OPT_PROTOCOL_VERSION, &version) == LDAP_OPT_SUCCESS &&
           lib.ldap_set_option(ldap, LDAP_OPT_REFERRALS, LDAP_OPT_OFF) == LDAP_OPT_SUCCESS &&
           lib.ldap_set_option(ldap, LDAP_OPT_DEREF, &deref) == LDAP_OPT_SUCCESS &&
           lib.ldap_set_option(ldap, LDAP_OPT_NETWORK_TIMEOUT, &to_connect) == LDAP_OPT_SUCCESS &&
           lib.ldap_set_option(ldap, LDAP_OPT_TIMEOUT, &to_answer) == LDAP_OPT_SUCCESS;
}

/* After the handshake and before anything is sent: with GnuTLS, libldap ignores LDAP_OPT_X_TLS_PROTOCOL_MIN. */
static bool has_allowed_version(LDAP *ldap, const json_t *config)
{
    char *version = NULL;
    lib.ldap_get_option(ldap, LDAP_OPT_X_TLS_VERSION, &version);
    bool has = tls_version_is_allowed(config, version);
    lib.ldap_memfree(version);
    return has;
}

/*
 * TLS always begins on a connection that is there already, for ldaps:// too: the library alone would wait for the
 * handshake of a silent server for ever. So the socket does not wait longer than it may, and with CONNECT_ASYNC the
 * library looks at the clock after each wait.
 */
static int begin_tls(LDAP *ldap, const json_t *config, bool is_ldaps)
{
    const struct timeval limit = limit_of(config, "connection_timeout");
    const int yes = 1;
    int fd = -1;
    if (lib.ldap_get_option(ldap, LDAP_OPT_DESC, &fd) != LDAP_OPT_SUCCESS ||
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit) != 0 ||
        setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit) != 0 ||
        lib.ldap_set_option(ldap, LDAP_OPT_CONNECT_ASYNC, &yes) != LDAP_OPT_SUCCESS)
        return LDAP_CONNECT_ERROR;
    int code = is_ldaps ? lib.ldap_install_tls(ldap) : lib.ldap_start_tls_s(ldap, NULL, NULL);
    return code != LDAP_SUCCESS || has_allowed_version(ldap, config) ? code : LDAP_INAPPROPRIATE_AUTH;
}

/* Not connected yet; whatever the URL says, without TLS. */
static int initialize(const char *url, LDAP **ret_ldap, bool *ret_is_ldaps)
{
    LDAPURLDesc *parts = NULL;
    struct buf plain = BUF_INIT;
    if (lib.ldap_url_parse(url, &parts) != LDAP_SUCCESS)
        return LDAP_PARAM_ERROR;
    const char *host = parts->lud_host != NULL ? parts->lud_host : "localhost";
    buf_printf(&plain, strchr(host, ':') != NULL ? "ldap://[%s]:%d" : "ldap://%s:%d", host, parts->lud_port);
    *ret_is_ldaps = strcmp(parts->lud_scheme, "ldaps") == 0;
    int code = lib.ldap_initialize(ret_ldap, buf_str(&plain));
    lib.ldap_free_urldesc(parts);
    buf_close(&plain);
    return code;
}

/* Nothing is said to a server before it is asked something: here, what it offers. With TLS it has answered already. */
static int knock(LDAP *ldap)
{
    char *none[] = {LDAP_NO_ATTRS, NULL};
    LDAPMessage *message = NULL;
    int code =
        lib.ldap_search_ext_s(ldap, "", LDAP_SCOPE_BASE, "(objectClass=*)", none, 0, NULL, NULL, NULL, 1, &message);
    lib.ldap_msgfree(message);
    return code == LDAP_SERVER_DOWN || code == LDAP_CONNECT_ERROR || code == LDAP_TIMEOUT ? code : LDAP_SUCCESS;
}

/* Of TLS, the library has no more to say than that something is wrong. */
static int say_unreachable(LDAP *ldap, const char *url, int code, struct err *err)
{
    char *why = NULL;
    lib.ldap_get_option(ldap, LDAP_OPT_DIAGNOSTIC_MESSAGE, &why);
    bool is_tls = why != NULL && why[0] != '\0';
    lib.ldap_memfree(why);
    return err_set(
        err, ERR_UPSTREAM, "error connecting to host \"%s\": %s", url,
        is_tls ? "TLS failed. Its certificate must be for this host, and of an authority that is known here: see "
                 "`certificate`"
               : lib.ldap_err2string(code));
}

static int check_name(struct host_access host, const char *url, struct err *err)
{
    struct lookup_addresses addresses;
    LDAPURLDesc *parts = NULL;
    if (lib.ldap_url_parse(url, &parts) != LDAP_SUCCESS)
        return err_set(err, ERR_INVALID, "%s is not a URL of an LDAP server", url);
    int rc = lookup_allowed(host, parts->lud_host != NULL ? parts->lud_host : "localhost", &addresses, err);
    lib.ldap_free_urldesc(parts);
    return rc;
}

static int check_peer(struct host_access host, LDAP *ldap, const char *url, struct err *err)
{
    struct sockaddr_storage peer;
    socklen_t len = sizeof peer;
    int fd = -1;
    if (lib.ldap_get_option(ldap, LDAP_OPT_DESC, &fd) != LDAP_OPT_SUCCESS ||
        getpeername(fd, (struct sockaddr *)&peer, &len) != 0)
        return say_unreachable(ldap, url, LDAP_SERVER_DOWN, err);
    return host_check_address(host, (struct sockaddr *)&peer, err);
}

/* The library resolves the name again, maybe to another address: so the peer is checked too, before anything is sent.
 */
static int connect_allowed(struct host_access host, LDAP *ldap, const char *url, struct err *err)
{
    int rc = host.is_unrestricted ? OK : check_name(host, url, err);
    if (rc != OK)
        return rc;
    int code = lib.ldap_connect(ldap);
    if (code != LDAP_SUCCESS)
        return say_unreachable(ldap, url, code, err);
    return host.is_unrestricted ? OK : check_peer(host, ldap, url, err);
}

static int greet(LDAP *ldap, const json_t *config, const char *url, bool is_ldaps, bool has_tls, struct err *err)
{
    int code = has_tls ? begin_tls(ldap, config, is_ldaps) : knock(ldap);
    if (code == LDAP_SUCCESS)
        return OK;
    int rc = say_unreachable(ldap, url, code, err);
    if (!has_tls || tls_version_max(config) == TLS_NEWEST)
        return rc;
    struct err cause = *err;
    return err_set(err, rc, "%s; tls_max_version allows at most TLS 1.%d", err_text(&cause), tls_version_max(config));
}

/* Which ~/.ldaprc or LDAPTLS_CERT may have named. */
static void forget_client_certificate(LDAP *ldap)
{
    lib.ldap_set_option(ldap, LDAP_OPT_X_TLS_CERTFILE, NULL);
    lib.ldap_set_option(ldap, LDAP_OPT_X_TLS_KEYFILE, NULL);
}

static int open_one(struct host_access host, const json_t *config, const char *url, struct directory *ret,
                    struct err *err)
{
    LDAP *ldap = NULL;
    bool is_ldaps;
    if (initialize(url, &ldap, &is_ldaps) != LDAP_SUCCESS)
        return err_set(err, ERR_INVALID, "%s is not a URL of an LDAP server", url);
    bool has_tls = is_ldaps || json_flag(config, "starttls", false);
    int rc = set_options(ldap, config) ? OK : err_set(err, ERR_INTERNAL, "libldap refuses an option");
    if (!host_lends(host, HOST_ENVIRONMENT) || json_str(config, "client_tls_cert", "")[0] != '\0')
        forget_client_certificate(ldap);
    const struct directory opened = {ldap, has_tls && has_machine_cas(config) && !may_share_context(ldap, config)};
    if (rc == OK && has_tls)
        rc = set_tls(ldap, config, err);
    wait_begin(&opened);
    if (rc == OK)
        rc = connect_allowed(host, ldap, url, err);
    if (rc == OK)
        rc = greet(ldap, config, url, is_ldaps, has_tls, err);
    wait_end(&opened);
    if (rc == OK)
        *ret = opened;
    else
        lib.ldap_unbind_ext_s(ldap, NULL, NULL);
    return rc;
}

int directory_open(struct host_access host, const json_t *config, struct directory **ret, struct err *err)
{
    char *urls = strdup(json_str(config, "url", "")), *rest = urls, *url;
    struct directory opened = {0};
    int rc = library_load(&library, err);
    if (urls == NULL)
        abort();
    if (rc == OK)
        rc = err_set(err, ERR_UPSTREAM, "no url of a directory is configured");
    while (rc == ERR_UPSTREAM && (url = strsep(&rest, DIRECTORY_URL_ENDS)) != NULL)
        if (url[0] != '\0')
            rc = open_one(host, config, url, &opened, err);
    free(urls);
    if (rc != OK)
        return rc;
    *err = (struct err){0}; /* of those that did not answer */
    *ret = must_have(malloc(sizeof **ret));
    **ret = opened;
    return OK;
}

void directory_close(struct directory *directory)
{
    if (directory != NULL)
        lib.ldap_unbind_ext_s(directory->ldap, NULL, NULL);
    free(directory);
}

/* ---- Asking ---- */

int directory_bind(struct directory *directory, const char *dn, const char *password, struct err *err)
{
    struct berval secret = {.bv_len = strlen(password), .bv_val = (char *)password};
    wait_begin(directory);
    int code = lib.ldap_sasl_bind_s(directory->ldap, dn, LDAP_SASL_SIMPLE, &secret, NULL, NULL, NULL);
    wait_end(directory);
    return code == LDAP_SUCCESS ? OK : say(code, "LDAP bind failed", err);
}

static bool is_refusal(int code)
{
    return code == LDAP_CONSTRAINT_VIOLATION || code == LDAP_INSUFFICIENT_ACCESS || code == LDAP_UNWILLING_TO_PERFORM ||
           code == LDAP_INVALID_CREDENTIALS || code == LDAP_NO_SUCH_OBJECT || code == LDAP_REFERRAL ||
           code == LDAP_CONFIDENTIALITY_REQUIRED || code == LDAP_STRONG_AUTH_REQUIRED;
}

int directory_change_password(struct directory *directory, const char *old, const char *password, struct err *err)
{
    struct berval from = {.bv_len = strlen(old), .bv_val = (char *)old}, generated = {0};
    struct berval to = {.bv_len = strlen(password), .bv_val = (char *)password};
    int code = lib.ldap_passwd_s(directory->ldap, NULL, &from, &to, &generated, NULL, NULL);
    lib.ldap_memfree(generated.bv_val);
    if (code == LDAP_SUCCESS)
        return OK;
    if (code == LDAP_PROTOCOL_ERROR) /* RFC 4511, 4.12 */
        return err_set(err, ERR_INVALID, "the directory does not support the Password Modify operation (RFC 3062)");
    return err_set(err, is_refusal(code) ? ERR_INVALID : ERR_UPSTREAM, "LDAP password change failed: %s",
                   lib.ldap_err2string(code));
}

/* What should be a text and is none is left out. */
static json_t *values_of(LDAP *ldap, LDAPMessage *entry, const struct search *search)
{
    struct berval **values = search->attribute != NULL ? lib.ldap_get_values_len(ldap, entry, search->attribute) : NULL;
    json_t *list = json_array();
    for (size_t i = 0; values != NULL && values[i] != NULL; i++)
        json_array_append_new(list, search->is_binary ? text_base64(values[i]->bv_val, values[i]->bv_len)
                                                      : json_stringn(values[i]->bv_val, values[i]->bv_len));
    lib.ldap_value_free_len(values);
    return list;
}

/* Active Directory sends the first 1,500 values of a longer list under another name: "memberOf;range=0-1499". */
static bool has_partial_values(LDAP *ldap, LDAPMessage *entry)
{
    BerElement *position = NULL;
    char *name = lib.ldap_first_attribute(ldap, entry, &position);
    bool has = false;
    for (; name != NULL; name = lib.ldap_next_attribute(ldap, entry, position)) {
        has |= strcasestr(name, ";range=") != NULL;
        lib.ldap_memfree(name);
    }
    lib.ber_free(position, 0);
    return has;
}

static int add_entries(LDAP *ldap, LDAPMessage *message, const struct search *search, json_t *entries)
{
    for (LDAPMessage *entry = lib.ldap_first_entry(ldap, message); entry != NULL;
         entry = lib.ldap_next_entry(ldap, entry)) {
        if (has_partial_values(ldap, entry))
            return LDAP_PARTIAL_RESULTS;
        char *dn = lib.ldap_get_dn(ldap, entry);
        json_array_append_new(
            entries, json_pack("{s:s, s:o}", "dn", dn != NULL ? dn : "", "values", values_of(ldap, entry, search)));
        lib.ldap_memfree(dn);
    }
    return LDAP_SUCCESS;
}

/* Replaces the cookie with that of the next page, which is empty after the last. Only a first page may lack one. */
static int take_cookie(LDAP *ldap, LDAPMessage *message, struct berval *cookie)
{
    LDAPControl **controls = NULL;
    ber_int_t estimate;
    int code = lib.ldap_parse_result(ldap, message, NULL, NULL, NULL, NULL, &controls, 0);
    LDAPControl *control = lib.ldap_control_find(LDAP_CONTROL_PAGEDRESULTS, controls, NULL);
    if (code == LDAP_SUCCESS && control == NULL && cookie->bv_len > 0)
        code = LDAP_CONTROL_NOT_FOUND;
    lib.ldap_memfree(cookie->bv_val);
    *cookie = (struct berval){0};
    if (code == LDAP_SUCCESS && control != NULL)
        code = lib.ldap_parse_pageresponse_control(ldap, control, &estimate, cookie);
    lib.ldap_controls_free(controls);
    return code;
}

/* The control is not critical, so a server that cannot page sends all entries at once. Returns libldap's code. */
static int read_page(struct directory *directory, const struct search *search, struct berval *cookie, json_t *entries)
{
    LDAP *ldap = directory->ldap;
    char *attributes[] = {search->attribute != NULL ? (char *)search->attribute : LDAP_NO_ATTRS, NULL};
    LDAPControl *page[] = {NULL, NULL};
    LDAPMessage *message = NULL;
    if (search->page_size > 0)
        (void)lib.ldap_create_page_control(ldap, search->page_size, cookie->bv_len > 0 ? cookie : NULL, 0, &page[0]);
    wait_begin(directory);
    int code = lib.ldap_search_ext_s(ldap, search->base, search->is_alone ? LDAP_SCOPE_BASE : LDAP_SCOPE_SUBTREE,
                                     search->filter, attributes, 0, page, NULL, NULL, search->max, &message);
    wait_end(directory);
    bool has_enough = search->max > 0 && message != NULL && lib.ldap_count_entries(ldap, message) >= search->max;
    if (code == LDAP_SUCCESS || (code == LDAP_SIZELIMIT_EXCEEDED && has_enough))
        code = add_entries(ldap, message, search, entries);
    if (code == LDAP_SUCCESS && search->page_size > 0)
        code = take_cookie(ldap, message, cookie);
    lib.ldap_msgfree(message);
    lib.ldap_control_free(page[0]);
    return code;
}

static int say_search_failed(int code, struct err *err)
{
    if (code == LDAP_NO_SUCH_OBJECT || code == LDAP_INVALID_DN_SYNTAX)
        return err_set(err, ERR_NOTFOUND, "LDAP search failed: %s", lib.ldap_err2string(code));
    return err_set(err, ERR_UPSTREAM, "LDAP search failed: %s", lib.ldap_err2string(code));
}

int directory_search(struct directory *directory, const struct search *search, json_t **ret_entries, struct err *err)
{
    struct berval cookie = {0};
    json_t *entries = json_array();
    int code = read_page(directory, search, &cookie, entries);
    for (int n_pages = 1; code == LDAP_SUCCESS && cookie.bv_len > 0; n_pages++)
        code = n_pages < PAGES_MAX ? read_page(directory, search, &cookie, entries) : LDAP_SIZELIMIT_EXCEEDED;
    lib.ldap_memfree(cookie.bv_val);
    if (search->ret_failure != NULL)
        *search->ret_failure = code == LDAP_REFERRAL              ? SEARCH_REFERRED
                               : code == LDAP_INSUFFICIENT_ACCESS ? SEARCH_FORBIDDEN
                                                                  : SEARCH_OTHER;
    if (code != LDAP_SUCCESS) {
        json_decref(entries);
        return say_search_failed(code, err);
    }
    *ret_entries = entries;
    return OK;
}

/* ---- Names ---- */

json_t *directory_common_name(const char *text)
{
    LDAPDN dn = NULL;
    json_t *name = NULL;
    if (lib.ldap_str2dn(text, &dn, LDAP_DN_FORMAT_LDAPV3) != LDAP_SUCCESS)
        return json_string(text);
    for (size_t i = 0; name == NULL && dn != NULL && dn[i] != NULL; i++)
        for (size_t j = 0; name == NULL && dn[i][j] != NULL; j++)
            if (dn[i][j]->la_attr.bv_len == 2 && strncasecmp(dn[i][j]->la_attr.bv_val, "cn", 2) == 0)
                name = json_stringn(dn[i][j]->la_value.bv_val, dn[i][j]->la_value.bv_len);
    lib.ldap_dnfree(dn);
    return name != NULL ? name : json_string(text);
}
