/* SPDX-License-Identifier: Apache-2.0 */
#include "auth/ldap/gnutls.h"

#include <stddef.h>
#include <string.h>

#include "auth/ldap/tls_version.h"
#include "base/json.h"
#include "base/library.h"
#include "base/log.h"

/* From GnuTLS's ABI, so that the build does not need its headers. */
#define GNUTLS_CRD_CERTIFICATE 1
#define GNUTLS_X509_FMT_PEM    1

struct datum {
    const char *data;
    unsigned size;
};

static struct {
    int (*priority_set_direct)(void *session, const char *priorities, const char **ret_error_at);
    int (*credentials_get)(void *session, int type, void **ret_credentials);
    int (*certificate_set_x509_key_mem)(void *credentials, const struct datum *certificate, const struct datum *key,
                                        int format);
} gnutls;

static const struct library_function functions[] = {
    {"gnutls_priority_set_direct", offsetof(__typeof__(gnutls), priority_set_direct)},
    {"gnutls_credentials_get", offsetof(__typeof__(gnutls), credentials_get)},
    {"gnutls_certificate_set_x509_key_mem", offsetof(__typeof__(gnutls), certificate_set_x509_key_mem)},
    {0},
};

static struct library library = {
    .soname = "libgnutls.so.30", .package = "libgnutls30", .rpm = "gnutls", .functions = functions, .table = &gnutls};

int ldap_gnutls_load(struct err *err)
{
    return library_load(&library, err);
}

static int limit_version(void *session, int max)
{
    static const char *const priorities[TLS_NEWEST] = {"NORMAL:-VERS-TLS1.3:-VERS-TLS1.2:-VERS-TLS1.1",
                                                       "NORMAL:-VERS-TLS1.3:-VERS-TLS1.2", "NORMAL:-VERS-TLS1.3"};
    return max < TLS_NEWEST ? gnutls.priority_set_direct(session, priorities[max], NULL) : 0;
}

static struct datum pem_of(const json_t *config, const char *name)
{
    const char *pem = json_str(config, name, "");
    return (struct datum){pem, (unsigned)strlen(pem)};
}

/* The credentials belong to this connection's own TLS context, and are freed with it. */
static void add_client_certificate(void *session, const json_t *config)
{
    const struct datum certificate = pem_of(config, "client_tls_cert"), key = pem_of(config, "client_tls_key");
    void *credentials;
    if (certificate.size == 0)
        return;
    if (gnutls.credentials_get(session, GNUTLS_CRD_CERTIFICATE, &credentials) < 0 ||
        gnutls.certificate_set_x509_key_mem(credentials, &certificate, &key, GNUTLS_X509_FMT_PEM) < 0)
        log_warn("auth", "GnuTLS cannot use client_tls_cert and client_tls_key, so LDAP is tried without them");
}

int ldap_gnutls_configure(LDAP *ldap, void *session, void *context, void *config)
{
    void *own = *(void **)session; /* libldap's session struct begins with the GnuTLS session */
    (void)ldap;
    (void)context;
    add_client_certificate(own, config);
    return limit_version(own, tls_version_max(config));
}
