// Lets calls of open fail now and then. Load it with LD_PRELOAD.
//
// Of each thread's calls for the paths that match the pattern SHIM_PATHS, the first one fails with
// SHIM_ERRNO, and then one in SHIM_PERIOD. SHIM_FIRST lets so many calls succeed before.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>

// kvd defines open itself, which calls this.
int open64(const char *path, int flags, int mode) {
    static _Thread_local int count;
    const char *first = getenv("SHIM_FIRST");
    if (fnmatch(getenv("SHIM_PATHS"), path, 0) == 0
        && count++ % atoi(getenv("SHIM_PERIOD")) == atoi(first ? first : "0")) {
        errno = atoi(getenv("SHIM_ERRNO"));
        return -1;
    }
    int (*next)(const char *, int, ...) = dlsym(RTLD_NEXT, "open64");
    return next(path, flags, mode);
}
