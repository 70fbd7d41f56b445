/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "api/http/http_private.h"
#include "base/buf.h"
#include "base/log.h"
#include "base/text.h"
#include "crypto/x509_client.h"

/* Forward secrecy and authenticated encryption only; TLS 1.3 has nothing else. */
#define TLS12_CIPHERS "ECDHE+AESGCM:ECDHE+CHACHA20"
/* A handshake hashes a lot, and processors have instructions for SHA-256. */
#define TLS13_CIPHERS "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256"

/* Of a client's certificates. */
#define CHAIN_MAX       10
#define CHAIN_BYTES_MAX 32768

/* What it says last is "PEM lib"; what it says first is the reason. */
static int fail_ssl(struct err *err, const char *what, const char *file)
{
    unsigned long code = ERR_peek_error();
    const char *reason = ERR_reason_error_string(code);
    if ((ERR_GET_LIB(code) == ERR_LIB_PEM && ERR_GET_REASON(code) == PEM_R_NO_START_LINE) ||
        ERR_GET_LIB(code) == ERR_LIB_OSSL_DECODER)
        reason = "it contains none in PEM format";
    if (ERR_GET_LIB(code) == ERR_LIB_UI)
        reason = "it is encrypted, and there is no terminal to ask for its passphrase";
    ERR_clear_error();
    return err_set(err, ERR_INVALID, "%s %s: %s", what, file, reason != NULL ? reason : "unknown reason");
}

/* OpenSSL does not say why a file cannot be read. */
static int check_readable(const char *what, const char *file, struct err *err)
{
    int fd = open(file, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return err_set(err, ERR_INVALID, "%s %s: %s", what, file, strerror(errno));
    close(fd);
    return OK;
}

static int parse_version(const char *text, int fallback, int *ret_version, struct err *err)
{
    if (text == NULL)
        *ret_version = fallback;
    else if (strcmp(text, "tls12") == 0)
        *ret_version = TLS1_2_VERSION;
    else if (strcmp(text, "tls13") == 0)
        *ret_version = TLS1_3_VERSION;
    else
        return err_set(err, ERR_INVALID, "TLS version \"%s\" is not supported; use tls12 or tls13", text);
    return OK;
}

static int set_versions(SSL_CTX *ssl, const struct listener *listener, struct err *err)
{
    int least = 0, most = 0;
    int rc = parse_version(listener->min_version, TLS1_2_VERSION, &least, err);
    if (rc == OK)
        rc = parse_version(listener->max_version, TLS1_3_VERSION, &most, err);
    if (rc != OK)
        return rc;
    if (least > most)
        return err_set(err, ERR_INVALID, "tls_min_version is higher than tls_max_version");
    SSL_CTX_set_min_proto_version(ssl, least);
    SSL_CTX_set_max_proto_version(ssl, most);
    return OK;
}

static int load_certificate(SSL_CTX *ssl, const struct listener *listener, struct err *err)
{
    static const char certificate[] = "cannot use the certificate in", key[] = "cannot use the private key in";
    int rc = check_readable(certificate, listener->cert_file, err);
    if (rc == OK)
        rc = check_readable(key, listener->key_file, err);
    if (rc != OK)
        return rc;
    if (SSL_CTX_use_certificate_chain_file(ssl, listener->cert_file) != 1)
        return fail_ssl(err, certificate, listener->cert_file);
    if (SSL_CTX_use_PrivateKey_file(ssl, listener->key_file, SSL_FILETYPE_PEM) != 1) {
        if (ERR_GET_REASON(ERR_peek_last_error()) != X509_R_KEY_VALUES_MISMATCH)
            return fail_ssl(err, key, listener->key_file);
        ERR_clear_error();
        return err_set(err, ERR_INVALID, "the private key in %s does not belong to the certificate in %s",
                       listener->key_file, listener->cert_file);
    }
    return OK;
}

static bool is_offered(const char *suite)
{
    return strncmp(suite, "TLS_ECDHE_", 10) == 0 &&
           (strstr(suite, "_GCM_") != NULL || strstr(suite, "_CHACHA20_POLY1305_") != NULL) &&
           strcmp(OPENSSL_cipher_name(suite), "(NONE)") != 0;
}

/*
 * "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,…", as Go's programs name them; those of TLS 1.3 are always offered. Many a
 * configuration names weak ones as well: without them it is as good.
 */
static int set_ciphers(SSL_CTX *ssl, const struct listener *listener, struct err *err)
{
    struct buf names = BUF_INIT;
    char *list = must_have(strdup(listener->ciphers != NULL ? listener->ciphers : "")), *rest = list, *suite;
    while ((suite = strtok_r(rest, ", ", &rest)) != NULL) {
        if (is_offered(suite))
            buf_printf(&names, "%s%s", names.len > 0 ? ":" : "", OPENSSL_cipher_name(suite));
        else if (strstr(suite, "_WITH_") != NULL)
            log_warn("http", "listener %s: the cipher suite %s is not offered", listener->address, suite);
    }
    int rc = SSL_CTX_set_cipher_list(ssl, names.len > 0 ? buf_str(&names) : TLS12_CIPHERS) == 1 &&
                     SSL_CTX_set_ciphersuites(ssl, TLS13_CIPHERS) == 1
                 ? OK
                 : fail_ssl(err, "cannot set the ciphers of", listener->address);
    free(list);
    buf_close(&names);
    return rc;
}

/* Tries the groups one by one, since OpenSSL refuses a whole list for one that it lacks. */
static int set_groups(SSL_CTX *ssl, const struct listener *listener, struct err *err)
{
    struct buf names = BUF_INIT;
    char *list = must_have(strdup(listener->groups)), *rest = list, *group;
    while ((group = strtok_r(rest, ":", &rest)) != NULL) {
        size_t len = names.len;
        buf_printf(&names, "%s%s", len > 0 ? ":" : "", group);
        if (SSL_CTX_set1_groups_list(ssl, buf_str(&names)) == 1)
            continue;
        log_warn("http", "listener %s: the key exchange %s is unavailable or repeated", listener->address, group);
        names.len = len;
    }
    bool is_set = names.len > 0 && SSL_CTX_set1_groups_list(ssl, buf_str(&names)) == 1;
    ERR_clear_error();
    free(list);
    buf_close(&names);
    return is_set ? OK : err_set(err, ERR_INVALID, "this OpenSSL has none of tls_key_exchange_preferences");
}

/* All settings that need no file. */
static int set_protocol(SSL_CTX *ssl, const struct listener *listener, struct err *err)
{
    int rc = set_ciphers(ssl, listener, err);
    if (rc == OK && listener->groups != NULL)
        rc = set_groups(ssl, listener, err);
    return rc == OK ? set_versions(ssl, listener, err) : rc;
}

int tls_check_protocol(const struct listener *listener, struct err *err)
{
    SSL_CTX *ssl = SSL_CTX_new(TLS_server_method());
    if (ssl == NULL)
        return fail_ssl(err, "cannot create a TLS context for", listener->address);
    int rc = set_protocol(ssl, listener, err);
    SSL_CTX_free(ssl);
    return rc;
}

/* ---- Certificates of clients ---- */

static bool put_certificate(struct buf *text, X509 *certificate)
{
    unsigned char *der = NULL;
    int len = i2d_X509(certificate, &der);
    if (len <= 0)
        return false;
    json_t *encoded = text_base64(der, (size_t)len);
    buf_printf(text, "%s%s", text->len > 0 ? " " : "", json_string_value(encoded));
    json_decref(encoded);
    OPENSSL_free(der);
    return true;
}

/* Who speaks HTTP here is told so, in the words that clients know; libh2o would close the connection without any. */
static void answer_in_clear(h2o_socket_t *sock)
{
    static const char answer[] = "HTTP/1.0 400 Bad Request\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\n"
                                 "Client sent an HTTP request to an HTTPS server.\n";
    (void)send(h2o_socket_get_fd(sock), answer, sizeof answer - 1, MSG_DONTWAIT | MSG_NOSIGNAL);
}

/* What OpenSSL has written last on this thread: it stays there until it writes again. */
static _Thread_local struct {
    const char *bytes;
    size_t len;
} written;

static long note_written(BIO *bio, int operation, const char *bytes, size_t len, int argi, long argl, int ret,
                         size_t *processed)
{
    (void)bio, (void)argi, (void)argl, (void)processed;
    if (operation == BIO_CB_WRITE) {
        written.bytes = bytes;
        written.len = len;
    }
    return ret;
}

/* Why a handshake has failed: libh2o closes the connection without sending that. */
static void send_alert(struct conn *conn)
{
    (void)send(h2o_socket_get_fd(conn->sock), written.bytes, written.len, MSG_DONTWAIT | MSG_NOSIGNAL);
    written.len = 0;
    conn_will_linger(conn);
}

static void on_failure(struct conn *conn)
{
    unsigned long code = ERR_peek_last_error();
    const char *reason = ERR_reason_error_string(code);
    if (ERR_GET_LIB(code) == ERR_LIB_SSL && ERR_GET_REASON(code) == SSL_R_HTTP_REQUEST)
        answer_in_clear(conn->sock);
    if (code != 0)
        conn_complain(conn, &conn->port->has_told_tls, reason != NULL ? reason : "unknown reason");
}

/* libh2o has no way to the SSL of a connection; but there is one back: its BIO knows the socket. */
static void on_state(const SSL *ssl, int where, int ret)
{
    struct buf text = BUF_INIT;
    const h2o_socket_t *sock = BIO_get_data(SSL_get_rbio(ssl));
    struct conn *conn = sock->on_close.data;
    if ((where & (SSL_CB_HANDSHAKE_START | SSL_CB_HANDSHAKE_DONE)) != 0)
        BIO_set_callback_ex(SSL_get_wbio(ssl), where == SSL_CB_HANDSHAKE_START ? note_written : NULL);
    if (where == SSL_CB_HANDSHAKE_START && conn->worker->n_conns > HTTP_BUFFERED_CONNS_MAX)
        SSL_set_mode((SSL *)ssl, SSL_MODE_RELEASE_BUFFERS);
    if ((where & SSL_CB_HANDSHAKE_DONE) != 0)
        conn->ssl = (SSL *)ssl;
    if (where == SSL_CB_WRITE_ALERT && ret >> 8 == SSL3_AL_FATAL && SSL_in_init(ssl))
        send_alert(conn);
    if (where == SSL_CB_ACCEPT_EXIT && ret <= 0 && SSL_get_error(ssl, ret) == SSL_ERROR_SSL)
        on_failure(conn);
    X509 *own = (where & SSL_CB_HANDSHAKE_DONE) != 0 ? SSL_get0_peer_certificate(ssl) : NULL;
    if (own == NULL || !put_certificate(&text, own))
        return;
    STACK_OF(X509) *others = SSL_get_peer_cert_chain(ssl);
    for (int i = 0; i < sk_X509_num(others); i++)
        (void)put_certificate(&text, sk_X509_value(others, i));
    free(conn->client_certs);
    conn->client_certs = buf_detach(&text);
}

/*
 * Whom to believe is up to the method that he logs in by; here he has only proved that the key is his. A connection
 * keeps what he has shown, so that must not be much.
 */
static int accept_any(X509_STORE_CTX *store, void *arg)
{
    (void)arg;
    if (sk_X509_num(X509_STORE_CTX_get0_untrusted(store)) <= CHAIN_MAX)
        return 1;
    X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_CHAIN_TOO_LONG);
    return 0;
}

static int write_ticket(SSL *ssl, void *arg)
{
    (void)ssl, (void)arg;
    return 1;
}

/* A ticket remembers a client's certificate, but not those that vouch for it: so who showed one shows it again. */
static SSL_TICKET_RETURN read_ticket(SSL *ssl, SSL_SESSION *session, const unsigned char *name, size_t len,
                                     SSL_TICKET_STATUS status, void *arg)
{
    (void)ssl, (void)name, (void)len, (void)arg;
    bool is_good = status == SSL_TICKET_SUCCESS || status == SSL_TICKET_SUCCESS_RENEW;
    if (!is_good || SSL_SESSION_get0_peer(session) != NULL)
        return SSL_TICKET_RETURN_IGNORE_RENEW;
    return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_USE_RENEW;
}

static int check_client(X509_STORE_CTX *check, void *arg)
{
    (void)arg;
    return x509_client_check(check);
}

/* As elsewhere, the authority counts only where a certificate must be shown. */
static int require_certificates(SSL_CTX *ssl, const struct listener *listener, struct err *err)
{
    if (listener->client_ca_file == NULL)
        return err_set(err, ERR_INVALID, "client certificates are required, but tls_client_ca_file is not set");
    SSL_CTX_set_verify(ssl, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    SSL_CTX_set_cert_verify_callback(ssl, check_client, NULL);
    if (check_readable("cannot use the client CA in", listener->client_ca_file, err) != OK)
        return ERR_INVALID;
    if (SSL_CTX_load_verify_locations(ssl, listener->client_ca_file, NULL) != 1)
        return fail_ssl(err, "cannot use the client CA in", listener->client_ca_file);
    SSL_CTX_set_client_CA_list(ssl, SSL_load_client_CA_file(listener->client_ca_file));
    return OK;
}

static int ask_for_certificates(SSL_CTX *ssl, const struct listener *listener, struct err *err)
{
    static const unsigned char session_context[] = "coffer";
    if (listener->no_client_certs)
        return OK;
    SSL_CTX_set_max_cert_list(ssl, CHAIN_BYTES_MAX);
    SSL_CTX_set_session_id_context(ssl, session_context, sizeof session_context - 1);
    SSL_CTX_set_session_ticket_cb(ssl, write_ticket, read_ticket, NULL);
    if (listener->require_client_cert)
        return require_certificates(ssl, listener, err);
    SSL_CTX_set_verify(ssl, SSL_VERIFY_PEER, NULL);
    SSL_CTX_set_cert_verify_callback(ssl, accept_any, NULL);
    return OK;
}

/* The write buffer goes with the next write. The read buffer goes with a read that finds nothing, so one is tried. */
void tls_release_buffers(struct conn *conn)
{
    char byte;
    if (conn->ssl == NULL)
        return;
    SSL_set_mode(conn->ssl, SSL_MODE_RELEASE_BUFFERS);
    (void)SSL_peek(conn->ssl, &byte, 1);
    ERR_clear_error();
}

int tls_context_new(const struct listener *listener, SSL_CTX **ret_ssl, struct err *err)
{
    static const h2o_iovec_t protocols[] = {{(char *)"http/1.1", 8}, {NULL, 0}};
    int rc;
    ERR_clear_error();
    SSL_CTX *ssl = SSL_CTX_new(TLS_server_method());
    if (ssl == NULL)
        return fail_ssl(err, "cannot create a TLS context for", listener->address);
    SSL_CTX_set_options(ssl, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_CIPHER_SERVER_PREFERENCE |
                                 SSL_OP_CLEANSE_PLAINTEXT);
    SSL_CTX_set_session_cache_mode(ssl, SSL_SESS_CACHE_OFF); /* tickets resume sessions, */
    SSL_CTX_set_num_tickets(ssl, 0); /* but not with TLS 1.3: there a ticket costs more than its use would save */
    SSL_CTX_set_info_callback(ssl, on_state);
    rc = set_protocol(ssl, listener, err);
    if (rc == OK)
        rc = load_certificate(ssl, listener, err);
    if (rc == OK)
        rc = ask_for_certificates(ssl, listener, err);
    if (rc != OK) {
        SSL_CTX_free(ssl);
        return rc;
    }
    h2o_ssl_register_alpn_protocols(ssl, protocols);
    *ret_ssl = ssl;
    return OK;
}

/* ---- The certificates in use ---- */

static int64_t unix_time(const ASN1_TIME *time)
{
    struct tm parts;
    return ASN1_TIME_to_tm(time, &parts) == 1 ? (int64_t)timegm(&parts) : 0;
}

static void visit_chain(const struct listener *listener, http_certificate_fn *visit, void *arg)
{
    STACK_OF(X509) *chain = NULL;
    SSL_CTX_get0_chain_certs(listener->ssl, &chain);
    const X509 *certificate = SSL_CTX_get0_certificate(listener->ssl);
    for (int i = 0; certificate != NULL; i++) {
        visit(arg, listener->cert_file, unix_time(X509_get0_notBefore(certificate)),
              unix_time(X509_get0_notAfter(certificate)));
        certificate = i < sk_X509_num(chain) ? sk_X509_value(chain, i) : NULL;
    }
}

void http_server_each_certificate(struct http_server *server, http_certificate_fn *visit, void *arg)
{
    pthread_mutex_lock(&server->reload_lock);
    for (size_t i = 0; i < server->n_listeners; i++) {
        if (server->listeners[i].is_tls)
            visit_chain(&server->listeners[i], visit, arg);
    }
    pthread_mutex_unlock(&server->reload_lock);
}
