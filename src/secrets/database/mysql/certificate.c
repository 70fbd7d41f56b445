/* SPDX-License-Identifier: Apache-2.0 */
/*
 * certificate.c — verifies the server's certificate where libmariadb 3.4 does not: for the names 127.0.0.1 and ::1.
 * Any local user can listen there, and a tunnel leads anywhere.
 */
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "base/library.h"
#include "secrets/database/mysql/private.h"

#include <ma_pvio.h> /* it needs <mysql.h> */

/* The start of MARIADB_TLS, from <ma_tls.h>, which includes a file that Debian's package lacks. */
struct mariadb_tls {
    void *data, *pvio;
    const SSL *session;
};

#define TLS_FUNCTIONS(X) X(SSL_get_verify_result) X(SSL_get0_peer_certificate) X(X509_check_host) X(X509_check_ip_asc)

/* The functions are looked up through libmariadb, so one that uses another TLS library gets an error. */
static struct tls_library {
#define MEMBER(name) __typeof__(name) *(name);
    TLS_FUNCTIONS(MEMBER)
#undef MEMBER
} tls;

static const struct library_function functions[] = {
#define ENTRY(name) {#name, offsetof(struct tls_library, name)},
    TLS_FUNCTIONS(ENTRY)
#undef ENTRY
        {0},
};

static struct library library = {MYSQL_LIBRARY, .functions = functions, .table = &tls};

bool mysql_skips_verification(const char *name)
{
    return strcmp(name, "127.0.0.1") == 0 || strcmp(name, "::1") == 0;
}

int mysql_verify_certificate(const MYSQL *mysql, struct err *err)
{
    int rc = library_load(&library, err);
    if (rc != OK)
        return rc;
    const SSL *session = ((const struct mariadb_tls *)mysql->net.pvio->ctls)->session;
    X509 *certificate = tls.SSL_get0_peer_certificate(session);
    if (certificate == NULL || tls.SSL_get_verify_result(session) != X509_V_OK)
        return err_set(err, ERR_UPSTREAM, "the server's certificate is not trusted");
    if (tls.X509_check_ip_asc(certificate, mysql->host, 0) != 1 &&
        tls.X509_check_host(certificate, mysql->host, 0, 0, NULL) != 1)
        return err_set(err, ERR_UPSTREAM, "the server's certificate is not for %s: set tls_server_name to its name",
                       mysql->host);
    return OK;
}
