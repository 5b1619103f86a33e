// Gives kvd a thread limit, which `ulimit -u` cannot do for root. Load it with LD_PRELOAD.
//
// While the file SHIM_NO_THREADS exists, pthread_create fails.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

int pthread_create(pthread_t *id, const pthread_attr_t *attributes, void *(*run)(void *), void *argument) {
    const char *file = getenv("SHIM_NO_THREADS");
    if (file && access(file, F_OK) == 0) return EAGAIN;
    __typeof__(pthread_create) *create = dlsym(RTLD_NEXT, "pthread_create");
    return create(id, attributes, run, argument);
}
