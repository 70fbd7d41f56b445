/* SPDX-License-Identifier: Apache-2.0 */
/*
 * data_dir.h — whether a directory is one to keep a server's data in. Threads: any.
 */
#ifndef COFFER_CORE_DATA_DIR_H
#define COFFER_CORE_DATA_DIR_H

#include "base/err.h"

/*
 * ERR_INVALID, naming the file, when it has the data of OpenBao or Vault and none of Coffer's: an empty cluster beside
 * them would look like their loss.
 */
int data_dir_check(const char *dir, struct err *err) MUST_CHECK;
/* What a file system is called that is on another machine, where LMDB does not work; NULL: it is none. */
const char *data_dir_network(const char *dir);

#endif
