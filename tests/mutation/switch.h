/* SPDX-License-Identifier: Apache-2.0 */
/*
 * switch.h — included by each mutated file of the scratch copy, so that one build contains all mutants.
 *
 * MUTANT in the environment is the number of the active one. MUTANTS_REACHED names a file with one byte for each
 * mutant, which is set when that mutant would have changed the value of its condition.
 */
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

/* Some mutants do pass NULL. */
#pragma GCC diagnostic ignored "-Wnonnull"
#ifndef __clang__
#pragma GCC diagnostic ignored "-Wformat-overflow"
#endif

static long mutant_active = -1;
static volatile char *mutants_reached;

__attribute__((constructor)) static void mutants_init(void)
{
    const char *active = getenv("MUTANT"), *path = getenv("MUTANTS_REACHED");
    if (active != NULL)
        mutant_active = strtol(active, NULL, 10);
    int fd = path != NULL ? open(path, O_RDWR | O_CLOEXEC) : -1;
    if (fd < 0)
        return;
    void *map = mmap(NULL, (size_t)lseek(fd, 0, SEEK_END), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    mutants_reached = map != MAP_FAILED ? map : NULL;
    close(fd);
}

__attribute__((noinline, unused)) static bool mutant_force(long number, bool forced, bool value)
{
    if (mutants_reached != NULL && value != forced)
        mutants_reached[number] = 1;
    return number == mutant_active ? forced : value;
}
