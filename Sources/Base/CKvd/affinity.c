#define _GNU_SOURCE
#include "CKvd.h"

#include <sched.h>

int kvd_affinity_count(void) {
    // The kernel refuses a set that is smaller than its own, which has at most 8192 processors.
    cpu_set_t sets[8192 / CPU_SETSIZE];
    if (sched_getaffinity(0, sizeof sets, sets) != 0) return 0;
    return CPU_COUNT_S(sizeof sets, sets);
}
