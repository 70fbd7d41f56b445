/* SPDX-License-Identifier: Apache-2.0 */
/* asan.h — lets our own allocators tell AddressSanitizer which bytes are in use. Does nothing in other builds. */
#ifndef COFFER_BASE_ASAN_H
#define COFFER_BASE_ASAN_H

/* gcc defines the macro; clang before version 17 has only the feature test. */
#if defined(__SANITIZE_ADDRESS__)
#define HAS_ASAN 1
#elif defined(__has_feature)
#define HAS_ASAN __has_feature(address_sanitizer)
#else
#define HAS_ASAN 0
#endif

#if HAS_ASAN
#include <sanitizer/asan_interface.h>
#else
#define ASAN_POISON_MEMORY_REGION(start, size)   ((void)(start), (void)(size))
#define ASAN_UNPOISON_MEMORY_REGION(start, size) ((void)(start), (void)(size))
#endif

#endif
