// Stalls the syncs and polls of kvd, as a busy disk and a busy machine do. Load it with LD_PRELOAD.
//
//   SHIM_STALL_MS=N      some syncs and polls, chosen at random, take up to N ms longer
//   SHIM_SYNC_MS=N       each sync takes N ms longer, also in the tools and the tests
//   SHIM_SYNC_FILE=PATH  syncs wait while this file exists and is empty; if it holds a number,
//                        each sync takes so many ms longer
//
// Other programs, which inherit the variables, are not affected.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/random.h>
#include <unistd.h>

// One in so many calls stalls. Races of the start have few calls, so the first polls stall often.
enum { SYNC_ODDS = 32, POLL_ODDS = 256, EARLY_POLL_ODDS = 4, EARLY_POLL_COUNT = 64 };

static int (*next_fsync)(int);
static int (*next_fdatasync)(int);
static int (*next_epoll_wait)(int, struct epoll_event *, int, int);
static const char *sync_file;
static unsigned stall_ms, sync_ms;
static atomic_ulong poll_count;

__attribute__((constructor)) static void set_up(void) {
    next_fsync = dlsym(RTLD_NEXT, "fsync");
    next_fdatasync = dlsym(RTLD_NEXT, "fdatasync");
    next_epoll_wait = dlsym(RTLD_NEXT, "epoll_wait");
    const char *delay = getenv("SHIM_SYNC_MS");
    if (delay && strncmp(program_invocation_short_name, "kv", 2) == 0) sync_ms = (unsigned)atoi(delay);
    if (strcmp(program_invocation_short_name, "kvd") != 0) return;
    sync_file = getenv("SHIM_SYNC_FILE");
    const char *longest = getenv("SHIM_STALL_MS");
    if (longest) stall_ms = (unsigned)atoi(longest);
}

static void stall_at_random(unsigned odds) {
    unsigned dice[2];
    if (stall_ms == 0 || getrandom(dice, sizeof dice, 0) != sizeof dice) return;
    if (dice[0] % odds == 0) usleep(dice[1] % (stall_ms * 1000));
}

static void obey_sync_file(void) {
    int file;
    while (sync_file && (file = open(sync_file, O_RDONLY | O_CLOEXEC)) >= 0) {
        char text[16] = {0};
        ssize_t count = read(file, text, sizeof text - 1);
        close(file);
        usleep(count > 0 ? (unsigned)atoi(text) * 1000 : 2000);
        if (count > 0) return;
    }
}

static void stall_sync(void) {
    obey_sync_file();
    if (sync_ms) usleep(sync_ms * 1000);
    stall_at_random(SYNC_ODDS);
}

int fsync(int descriptor) {
    stall_sync();
    return next_fsync(descriptor);
}

int fdatasync(int descriptor) {
    stall_sync();
    return next_fdatasync(descriptor);
}

// Stalls after the poll, so the thread acts on events that are old by then.
int epoll_wait(int descriptor, struct epoll_event *events, int count, int timeout) {
    int result = next_epoll_wait(descriptor, events, count, timeout), code = errno;
    stall_at_random(poll_count++ < EARLY_POLL_COUNT ? EARLY_POLL_ODDS : POLL_ODDS);
    errno = code;
    return result;
}
