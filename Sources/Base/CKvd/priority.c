#define _GNU_SOURCE
#include "CKvd.h"

#include <errno.h>
#include <sched.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

// Written only before other threads exist.
static int has_survived_probe;

int kvd_may_set_priorities(void) { return has_survived_probe || prctl(PR_GET_SECCOMP) <= 0; }

void kvd_probe_priorities(void) {
    if (kvd_may_set_priorities()) return;
    pid_t child = fork();
    if (child < 0) return;
    if (child == 0) {
        // A child that the filter kills must leave no core dump.
        prctl(PR_SET_DUMPABLE, 0L);
        signal(SIGSYS, SIG_DFL);
        // The kernel refuses these arguments, so the start never waits for an idle child.
        syscall(SYS_setpriority, -1, 0, 0);
        syscall(SYS_ioprio_set, -1, 0, 0);
        syscall(SYS_sched_setscheduler, 0, SCHED_IDLE, NULL);
        _exit(0);
    }
    int status = -1;
    while (waitpid(child, &status, 0) < 0 && errno == EINTR) {}
    has_survived_probe = status == 0;
}

void kvd_lower_thread_priority(void) {
    if (!kvd_may_set_priorities()) return;
    // On Linux a thread has a nice value and an I/O priority of its own; the latter's class is
    // in the bits from 13 on: 2, best effort, with level 7, its lowest.
    setpriority(PRIO_PROCESS, (id_t)syscall(SYS_gettid), 15);
    syscall(SYS_ioprio_set, 1, 0, 2 << 13 | 7);
}

void kvd_idle_thread_priority(void) {
    if (!kvd_may_set_priorities()) return;
    kvd_lower_thread_priority();
    // Of this thread only: to the kernel a thread is a process of its own.
    struct sched_param none = {0};
    sched_setscheduler(0, SCHED_IDLE, &none);
}
