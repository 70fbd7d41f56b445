/* SPDX-License-Identifier: Apache-2.0 */
/*
 * trust.h — the authorities that this machine trusts, as Go's programs find them: SSL_CERT_FILE stands for the system's
 * file, and SSL_CERT_DIR (directories, with colons between them) for the system's directory.
 */
#ifndef COFFER_BASE_TRUST_H
#define COFFER_BASE_TRUST_H

#include <curl/curl.h>

#include "base/buf.h"

/* For libraries that take a file alone. It may not be there. */
const char *trust_file(void);

/* The machine's authorities, and those of a PEM besides; NULL: of none. */
void trust_machine(CURL *curl, const char *pem);

/* Appends the machine's authorities as PEM, except those with hashed names. Returns SSL_CERT_DIR, or NULL. */
const char *trust_read_machine(struct buf *ret_pem);

/* Those in directories, with hashed names or any others, and nobody else. */
void trust_directories(CURL *curl, const char *dirs);

#endif
