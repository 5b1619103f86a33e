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

// A bit for each core.
typedef struct { unsigned long words[16]; } kvd_bench_cores;

// Keeps the calling thread on the first of its cores, and saves them in `before`. 0 or the errno.
static inline int kvd_bench_bind_to_first_core(kvd_bench_cores *before) {
    if (syscall(SYS_sched_getaffinity, 0, sizeof *before, before) < 0) return errno;
    kvd_bench_cores first = {{0}};
    int word = 0;
    while (word < 15 && before->words[word] == 0) word++;
    first.words[word] = before->words[word] & -before->words[word];
    return syscall(SYS_sched_setaffinity, 0, sizeof first, &first) == 0 ? 0 : errno;
}

// Lets the calling thread run on `cores`. 0 or the errno.
static inline int kvd_bench_bind_to_cores(const kvd_bench_cores *cores) {
    return syscall(SYS_sched_setaffinity, 0, sizeof *cores, cores) == 0 ? 0 : errno;
}

#endif
