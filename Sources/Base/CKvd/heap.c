#define _GNU_SOURCE
#include "CKvd.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#ifdef __GLIBC__

#include <malloc.h>
#include <sys/auxv.h>
#include <sys/stat.h>
#include <unistd.h>

static int is_tuned(const char *name) {
    const char *tunables = getenv("GLIBC_TUNABLES");
    return tunables && strstr(tunables, name);
}

void kvd_heap_measure(size_t *free_bytes, size_t *used_bytes) {
    struct mallinfo2 info = mallinfo2();
    *free_bytes = info.fordblks;
    *used_bytes = info.uordblks + info.hblkhd;
}

void kvd_heap_trim(void) { malloc_trim(0); }

void kvd_heap_extend(size_t bytes) {
    void *volatile block = malloc(bytes);
    free(block);
}

// Set before other threads exist.
static bool shows_arenas;

bool kvd_heap_is_main(void) {
    // This is too large for a thread's cache, which may hold blocks of other arenas.
    size_t *volatile block = shows_arenas ? malloc(2048) : NULL;
    // The word before a block is its size, with the flag NON_MAIN_ARENA.
    bool is_main = !block || !(block[-1] & 4);
    free(block);
    return is_main;
}

void kvd_heap_limit_arenas(int count) {
    // With another allocator, such as a sanitizer's, glibc's arenas stay empty.
    shows_arenas = mallinfo2().arena > 0;
    if (getenv("MALLOC_ARENA_MAX") || is_tuned("glibc.malloc.arena_max")) return;
    mallopt(M_ARENA_MAX, count);
}

void kvd_heap_disable_fast_bins(void) {
    if (!is_tuned("glibc.malloc.mxfast")) mallopt(M_MXFAST, 0);
}

// Returns NULL if the file was replaced since the start, or if a loader has run it.
static const char *own_path(void) {
    const char *path = (const char *)getauxval(AT_EXECFN);
    struct stat named, running;
    if (!path || stat(path, &named) != 0 || stat("/proc/self/exe", &running) != 0) return NULL;
    return named.st_dev == running.st_dev && named.st_ino == running.st_ino ? path : NULL;
}

void kvd_heap_restart_with_cache(int block_count, char *const *arguments) {
    static const char name[] = "glibc.malloc.tcache_count";
    // A privileged program loses its tunables, so it would start again for ever.
    if (is_tuned(name) || getauxval(AT_SECURE)) return;
    const char *path = own_path(), *others = getenv("GLIBC_TUNABLES");
    char *tunables;
    if (!path || !arguments[0]) return;
    if (asprintf(&tunables, "%s=%d%s%s", name, block_count, others ? ":" : "",
                 others ? others : "") < 0)
        return;
    if (setenv("GLIBC_TUNABLES", tunables, 1) == 0) execv(path, arguments);
    free(tunables);
}

#else

void kvd_heap_measure(size_t *free_bytes, size_t *used_bytes) { *free_bytes = *used_bytes = 0; }
void kvd_heap_trim(void) {}
void kvd_heap_extend(size_t bytes) {}
bool kvd_heap_is_main(void) { return true; }
void kvd_heap_limit_arenas(int count) {}
void kvd_heap_disable_fast_bins(void) {}
void kvd_heap_restart_with_cache(int block_count, char *const *arguments) {}

#endif
