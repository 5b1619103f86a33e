// Gives kvd a thread limit, which `ulimit -u` cannot do for root. Load it with LD_PRELOAD.
//
// While the file SHIM_NO_THREADS exists, pthread_create fails.
// Dispatch's detached threads are exempt, because it would wait for them.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

int pthread_create(pthread_t *id, const pthread_attr_t *attributes, void *(*run)(void *), void *argument) {
    int state = PTHREAD_CREATE_JOINABLE;
    if (attributes) pthread_attr_getdetachstate(attributes, &state);
    const char *file = getenv("SHIM_NO_THREADS");
    if (state == PTHREAD_CREATE_JOINABLE && file && access(file, F_OK) == 0) return EAGAIN;
    __typeof__(pthread_create) *create = dlsym(RTLD_NEXT, "pthread_create");
    return create(id, attributes, run, argument);
}
