/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stand_ins.h — the other services that a login or an ACME challenge calls. They reply what the fuzzer's input says.
 *
 * A request gets the newest reply whose key it contains:
 *
 *   service                      the request            the reply
 *   HTTP, 192.0.2.1:80           its first line         a status, a blank and the body. Without one: 404
 *   DNS, 127.0.0.1:53            dns-ipv4, -ipv6, -text the record's data. Without one: no such name
 *   LDAP, 127.0.0.1:389          ldap-bind, or the      a result code, a blank and the entries in BER.
 *                                bytes of a search      Without one: success
 *
 * 192.0.2.1 is an address of the loopback interface, because ACME validation refuses 127.0.0.1. So the process must
 * have a network namespace of its own.
 */
#ifndef COFFER_TESTS_FUZZ_STAND_INS_H
#define COFFER_TESTS_FUZZ_STAND_INS_H

#include "base/buf.h"

void stand_ins_start(void);

/* Copies its arguments. headers: for HTTP, each line with its CR LF. */
void stand_ins_add(const char *key, const char *headers, const struct buf *reply);
/* stand_ins_forget() drops the replies that were added after the last stand_ins_keep(). */
void stand_ins_keep(void);
void stand_ins_forget(void);

#endif
