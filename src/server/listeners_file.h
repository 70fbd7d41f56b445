/* SPDX-License-Identifier: Apache-2.0 */
/* listeners_file.h — tells the image's health check where the server listens. */
#ifndef COFFER_SERVER_LISTENERS_FILE_H
#define COFFER_SERVER_LISTENERS_FILE_H

#include "config/config.h"

/* Whether "host:port" stands for all addresses of the machine. */
bool listeners_is_wildcard(const char *address);

/* Writes one URL per line to the file that COFFER_LISTENERS_FILE names, if it is set. A failure is only logged. */
void listeners_file_write(const struct config *config);

#endif
