#define _GNU_SOURCE
#include "CKvd.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int kvd_preallocate(int fd, int64_t size) {
    struct stat before;
    if (fstat(fd, &before) != 0) return errno;
    for (;;) {
        if (fallocate(fd, 0, 0, size) == 0) return 0;
        int code = errno;
        if (code == EINTR) continue;
        // The arguments are valid, so EINVAL also means that the file system lacks the call.
        if (code == EOPNOTSUPP || code == ENOSYS || code == EINVAL) {
            if (before.st_size >= size) return 0;
            return ftruncate(fd, size) == 0 ? 0 : errno;
        }
        // ext4 keeps the blocks that it found before it ran out of them.
        if (ftruncate(fd, before.st_size) != 0) return errno;
        return code;
    }
}

// Both kinds of lock return 0, EWOULDBLOCK or another errno. NFS refuses an exclusive lock of either
// kind on a file that is open for reading, so such a file gets a shared one.
static int lock_with_flock(int fd) {
    int kind = LOCK_EX;
    while (flock(fd, kind | LOCK_NB) != 0) {
        if (errno == EBADF && kind == LOCK_EX) kind = LOCK_SH;
        else if (errno != EINTR) return errno == EACCES ? EWOULDBLOCK : errno;
    }
    return 0;
}

static int lock_description(int fd) {
    struct flock whole = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    while (fcntl(fd, F_OFD_SETLK, &whole) != 0) {
        if (errno == EBADF && whole.l_type == F_WRLCK) whole.l_type = F_RDLCK;
        else if (errno != EINTR) return errno == EACCES ? EWOULDBLOCK : errno;
    }
    return 0;
}

static int is_lock_missing(int code) {
    return code == EINVAL || code == ENOSYS || code == EOPNOTSUPP || code == ENOLCK;
}

int kvd_lock_exclusive(int fd) {
    int first = lock_with_flock(fd);
    if (first != 0 && !is_lock_missing(first)) return first;
    int second = lock_description(fd);
    if (second == 0) return 0;
    // Where the second kind is missing, etcd 3.x takes the first one, too.
    if (is_lock_missing(second)) return first;
    if (first != 0) return second;
    flock(fd, LOCK_UN);
    // A network file system may make one kind of the two, so that the conflict was with the flock
    // above. Then the second kind is free now, and keeps both kinds out.
    if (second != EWOULDBLOCK || lock_description(fd) != 0) return second;
    // On other file systems, the holder has just ended.
    (void)lock_with_flock(fd);
    return 0;
}

const char *kvd_errno_name(int code) { return strerrorname_np(code); }

const char *kvd_errno_text(int code) { return strerrordesc_np(code); }

static int64_t nanoseconds(clockid_t clock) {
    struct timespec now;
    if (clock_gettime(clock, &now) != 0) return 0;
    return (int64_t)now.tv_sec * 1000000000 + now.tv_nsec;
}

int64_t kvd_boottime_nanoseconds(void) { return nanoseconds(CLOCK_BOOTTIME); }

int64_t kvd_monotonic_nanoseconds(void) { return nanoseconds(CLOCK_MONOTONIC); }

void kvd_set_thread_stacks(size_t bytes) {
    pthread_attr_t attributes;
    if (pthread_getattr_default_np(&attributes) != 0) return;
    if (pthread_attr_setstacksize(&attributes, bytes) == 0) pthread_setattr_default_np(&attributes);
    pthread_attr_destroy(&attributes);
}

void kvd_name_thread(const char *name) {
    char cut[16] = {0};
    strncpy(cut, name, sizeof cut - 1);
    pthread_setname_np(pthread_self(), cut);
}

size_t kvd_find(const void *bytes, size_t count, size_t from, const void *pattern, size_t size) {
    const uint8_t *start = bytes;
    while (count >= size && from <= count - size) {
        const uint8_t *hit =
            memchr(start + from, *(const uint8_t *)pattern, count - size - from + 1);
        if (hit == NULL) return count;
        if (memcmp(hit, pattern, size) == 0) return (size_t)(hit - start);
        from = (size_t)(hit - start) + 1;
    }
    return count;
}

size_t kvd_count_without_trailing_zeros(const void *bytes, size_t count) {
    const uint8_t *p = bytes;
    while (count >= 8) {
        uint64_t word;
        memcpy(&word, p + count - 8, sizeof word);
        if (word != 0) break;
        count -= 8;
    }
    while (count > 0 && p[count - 1] == 0) count--;
    return count;
}

#if defined(__x86_64__)
__attribute__((target("prfchw")))
#endif
void kvd_prefetch_each(const void *pointers, size_t count) {
    const void *const *each = pointers;
    for (size_t i = 0; i < count; i++) __builtin_prefetch(each[i], 1);
}

// A prefetch waits until its page is found. In this order the processor looks for many at once.
void kvd_prefetch_objects(const void *pointers, size_t count, size_t size) {
    const char *const *each = pointers;
    for (size_t offset = 0; offset < size; offset += 64) {
        for (size_t i = 0; i < count; i++) {
            if (each[i]) __builtin_prefetch(each[i] + offset, 1);
        }
    }
}
