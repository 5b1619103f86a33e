#define _GNU_SOURCE
#include "CKvd.h"

#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

int setpriority(__priority_which_t which, id_t who, int priority) {
    // libdispatch would log a failure.
    if (!kvd_may_set_priorities()) return 0;
    return (int)syscall(SYS_setpriority, which, who, priority);
}
