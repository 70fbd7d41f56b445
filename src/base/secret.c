/* SPDX-License-Identifier: Apache-2.0 */
#include "base/secret.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <openssl/rand.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/asan.h"

#define UUID_BYTES 16

static bool lock_memory = false;

void secret_process_init(bool with_mlock)
{
    lock_memory = with_mlock;
    prctl(PR_SET_DUMPABLE, 0);
    setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
}

/* The size stands in a page of its own before the memory, so that a free needs no argument to get wrong. */
static size_t page_size(void)
{
    return (size_t)sysconf(_SC_PAGESIZE);
}

bool secret_can_lock(size_t size)
{
    void *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    bool can = memory != MAP_FAILED && mlock(memory, size) == 0;
    if (memory != MAP_FAILED)
        munmap(memory, size);
    return can;
}

void *secret_alloc(size_t size)
{
    size_t page = page_size(), total = page + (size + (HAS_ASAN ? 1 : 0) + page - 1) / page * page;
    unsigned char *memory = mmap(NULL, total, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED)
        abort();
    if (lock_memory && mlock(memory, total) != 0) {
        fprintf(stderr,
                "Failed to lock memory: %s. Allow it (ulimit -l, LimitMEMLOCK=, or the capability IPC_LOCK), or set "
                "disable_mlock = true and keep swap off or encrypted.\n",
                strerror(errno));
        exit(1);
    }
    madvise(memory, total, MADV_DONTDUMP);
    madvise(memory, total, MADV_DONTFORK);
    memcpy(memory, &total, sizeof total);
    ASAN_POISON_MEMORY_REGION(memory, total);
    ASAN_UNPOISON_MEMORY_REGION(memory + page, size);
    return memory + page;
}

void secret_free(void *memory)
{
    if (memory == NULL)
        return;
    unsigned char *start = (unsigned char *)memory - page_size();
    size_t total;
    ASAN_UNPOISON_MEMORY_REGION(start, sizeof total);
    memcpy(&total, start, sizeof total);
    ASAN_UNPOISON_MEMORY_REGION(start, total);
    secret_wipe(start, total);
    munmap(start, total);
}

void secret_wipe(void *memory, size_t size)
{
    explicit_bzero(memory, size);
}

bool secret_equal(const void *a, const void *b, size_t size)
{
    return CRYPTO_memcmp(a, b, size) == 0;
}

bool secret_equal_str(const char *a, const char *b)
{
    size_t len = strlen(a);
    return len == strlen(b) && secret_equal(a, b, len);
}

static void must_have_random(bool is_there)
{
    if (is_there)
        return;
    fprintf(stderr, "No random numbers are to be had from the system.\n");
    abort();
}

/* So few that the kernel gives them all at once. */
static void fresh_bytes(unsigned char *ret, size_t size)
{
    ssize_t n;
    do
        n = getrandom(ret, size, 0);
    while (n < 0 && errno == EINTR);
    must_have_random(n == (ssize_t)size);
}

void random_bytes(void *ret, size_t size)
{
    unsigned char fresh[256], *bytes = ret;
    must_have_random(RAND_bytes(ret, (int)size) == 1);
    for (size_t at = 0; at < size; at += sizeof fresh) {
        size_t n = size - at < sizeof fresh ? size - at : sizeof fresh;
        fresh_bytes(fresh, n);
        for (size_t i = 0; i < n; i++)
            bytes[at + i] ^= fresh[i];
    }
    secret_wipe(fresh, size < sizeof fresh ? size : sizeof fresh);
}

void random_stir(void)
{
    unsigned char fresh[32];
    fresh_bytes(fresh, sizeof fresh);
    RAND_add(fresh, sizeof fresh, 0);
    secret_wipe(fresh, sizeof fresh);
}

void random_base62(char *ret, size_t n)
{
    static const char digits[] = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
    for (size_t done = 0; done < n;) {
        unsigned char bytes[64];
        random_bytes(bytes, sizeof bytes);
        for (size_t i = 0; i < sizeof bytes && done < n; i++)
            if (bytes[i] < 248) /* 4 × 62: a remainder would favour the first digits */
                ret[done++] = digits[bytes[i] % 62];
        secret_wipe(bytes, sizeof bytes);
    }
    ret[n] = '\0';
}

/* Of 16 random bytes. */
static void format_uuid(const unsigned char *b, char *ret)
{
    static const char digits[] = "0123456789abcdef";
    for (size_t i = 0; i < UUID_BYTES; i++) {
        unsigned char byte = i == 6 ? (b[i] & 0x0f) | 0x40 : i == 8 ? (b[i] & 0x3f) | 0x80 : b[i];
        if (i == 4 || i == 6 || i == 8 || i == 10)
            *ret++ = '-';
        *ret++ = digits[byte >> 4];
        *ret++ = digits[byte & 15];
    }
    *ret = '\0';
}

void random_uuid(char *ret)
{
    unsigned char bytes[UUID_BYTES];
    random_bytes(bytes, sizeof bytes);
    format_uuid(bytes, ret);
    secret_wipe(bytes, sizeof bytes);
}

void random_public_uuid(char *ret)
{
    static _Thread_local unsigned char bytes[64 * UUID_BYTES];
    static _Thread_local size_t left;
    if (left == 0) {
        random_bytes(bytes, sizeof bytes);
        left = sizeof bytes;
    }
    left -= UUID_BYTES;
    format_uuid(bytes + left, ret);
}
