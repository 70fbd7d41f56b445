/* SPDX-License-Identifier: Apache-2.0 */
/* names.h — names whose case the old server ignores in all alphabets, and Coffer only from A to Z. */
#ifndef COFFER_IMPORT_NAMES_H
#define COFFER_IMPORT_NAMES_H

struct import;

/* Reports the lost restriction "PATH#case" if the name may have spellings that would no longer match it. */
void import_check_case(struct import *import, const char *path, const char *name);

#endif
