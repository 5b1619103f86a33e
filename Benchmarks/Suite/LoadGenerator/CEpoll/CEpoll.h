// What Swift's Glibc module leaves out: epoll, eventfd, signalfd, prctl and syscall (variadic
// in C).
#ifndef KVD_CEPOLL_H
#define KVD_CEPOLL_H

#include <errno.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <unistd.h>

// How late the kernel may wake the calling thread from a timed wait. 0 or the errno.
static inline int kvd_bench_set_timer_slack(unsigned long nanoseconds) {
    return prctl(PR_SET_TIMERSLACK, nanoseconds, 0UL, 0UL, 0UL) == 0 ? 0 : errno;
}

// epoll_pwait2, which glibc has only from 2.35 on.
static inline int kvd_bench_epoll_wait(
    int fd, struct epoll_event *events, int count, const struct timespec *timeout) {
    return (int)syscall(SYS_epoll_pwait2, fd, events, count, timeout, NULL, 0UL);
}

// Keeps the calling thread on one core. Has no effect if there is no such core.
static inline void kvd_bench_bind_to_core(int core) {
    unsigned long cores = 1UL << core;
    syscall(SYS_sched_setaffinity, 0, sizeof cores, &cores);
}

#endif
