// Changes the pace of the clocks, and of sleeps and timers with them. Load it with LD_PRELOAD.
//
//   SHIM_CLOCK_RATE=4     the clocks run four times as fast, so the machine seems four times slower
//   SHIM_CLOCK_RATE=0.25  the machine seems four times faster
//
// The first process sets SHIM_CLOCK_ORIGIN, so that its children read the same time. Programs that
// do not use the C library's clocks, such as etcd, keep the true pace.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

// Looked up at the first call, which may come before this library's constructor.
#define NEXT(name) \
    ({ \
        static __typeof__(name) *found; \
        if (!found) found = dlsym(RTLD_NEXT, #name); \
        found; \
    })

static const int64_t second = 1000000000;
static double rate = 1;
// The monotonic time at which the true and the shown clocks agree.
static int64_t origin;

static int64_t nanoseconds(struct timespec time) { return time.tv_sec * second + time.tv_nsec; }

static struct timespec timespec(int64_t time) {
    return (struct timespec){time / second, time % second};
}

static int64_t true_time(clockid_t clock) {
    struct timespec now;
    NEXT(clock_gettime)(clock, &now);
    return nanoseconds(now);
}

// How far the shown clocks are ahead.
static int64_t lead(void) { return (int64_t)((true_time(CLOCK_MONOTONIC) - origin) * (rate - 1)); }

__attribute__((constructor)) static void set_up(void) {
    char now[24];
    snprintf(now, sizeof now, "%lld", (long long)true_time(CLOCK_MONOTONIC));
    setenv("SHIM_CLOCK_ORIGIN", now, 0);
    const char *first = getenv("SHIM_CLOCK_ORIGIN"), *wanted = getenv("SHIM_CLOCK_RATE");
    origin = atoll(first ? first : now);
    if (wanted && atof(wanted) > 0) rate = atof(wanted);
}

// Times that stand for "never" would overflow.
static int is_endless(struct timespec time) { return time.tv_sec > 2 * second; }

// Zero stays zero, and no other span becomes zero, because that stops a timer.
static struct timespec true_span(struct timespec span) {
    if (is_endless(span) || nanoseconds(span) <= 0) return span;
    return timespec((int64_t)(nanoseconds(span) / rate) + 1);
}

static int true_milliseconds(int span) { return span <= 0 ? span : (int)(span / rate) + 1; }

// The calls do not name the deadline's clock, but no machine has run for thirty years.
static struct timespec true_deadline(struct timespec deadline) {
    if (is_endless(deadline) || nanoseconds(deadline) == 0) return deadline;
    int64_t now = true_time(deadline.tv_sec > second ? CLOCK_REALTIME : CLOCK_MONOTONIC);
    int64_t left = nanoseconds(deadline) - now - lead();
    return timespec(now + (left > 0 ? (int64_t)(left / rate) + 1 : 0));
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    switch (clock) {
    case CLOCK_MONOTONIC:
    case CLOCK_MONOTONIC_COARSE:
    case CLOCK_MONOTONIC_RAW:
        // One reading, as the difference of two could make the clock go back.
        *time = timespec(origin + (int64_t)((true_time(CLOCK_MONOTONIC) - origin) * rate));
        return 0;
    case CLOCK_BOOTTIME:
        *time = timespec(origin + (int64_t)((true_time(CLOCK_BOOTTIME) - origin) * rate));
        return 0;
    case CLOCK_REALTIME:
    case CLOCK_REALTIME_COARSE:
        *time = timespec(true_time(CLOCK_REALTIME) + lead());
        return 0;
    default: return NEXT(clock_gettime)(clock, time);
    }
}

int gettimeofday(struct timeval *restrict time, void *restrict zone) {
    (void)zone;
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    *time = (struct timeval){now.tv_sec, now.tv_nsec / 1000};
    return 0;
}

int nanosleep(const struct timespec *span, struct timespec *left) {
    struct timespec scaled = true_span(*span);
    int result = NEXT(nanosleep)(&scaled, left);
    if (result != 0 && left) *left = timespec((int64_t)(nanoseconds(*left) * rate));
    return result;
}

int usleep(useconds_t span) {
    struct timespec time = timespec((int64_t)span * 1000);
    return nanosleep(&time, NULL);
}

int poll(struct pollfd *descriptors, nfds_t count, int timeout) {
    return NEXT(poll)(descriptors, count, true_milliseconds(timeout));
}

int epoll_wait(int descriptor, struct epoll_event *events, int count, int timeout) {
    return NEXT(epoll_wait)(descriptor, events, count, true_milliseconds(timeout));
}

int timerfd_settime(int timer, int flags, const struct itimerspec *new, struct itimerspec *old) {
    struct itimerspec scaled = {
        true_span(new->it_interval),
        flags & TFD_TIMER_ABSTIME ? true_deadline(new->it_value) : true_span(new->it_value)};
    return NEXT(timerfd_settime)(timer, flags, &scaled, old);
}

int sem_timedwait(sem_t *restrict semaphore, const struct timespec *restrict deadline) {
    struct timespec scaled = true_deadline(*deadline);
    return NEXT(sem_timedwait)(semaphore, &scaled);
}

int pthread_cond_timedwait(
    pthread_cond_t *restrict condition, pthread_mutex_t *restrict mutex,
    const struct timespec *restrict deadline
) {
    struct timespec scaled = true_deadline(*deadline);
    return NEXT(pthread_cond_timedwait)(condition, mutex, &scaled);
}
