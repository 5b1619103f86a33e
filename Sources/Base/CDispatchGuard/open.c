// With either macro, the headers would define or rename open().
#undef _FORTIFY_SOURCE
#undef _FILE_OFFSET_BITS
#define _GNU_SOURCE

#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdbool.h>
#include <string.h>

#ifdef __GLIBC__

// Linux has no file descriptor this high, so read() and close() fail harmlessly.
enum { unreadable_file = INT_MAX };

static bool is_from_dispatch(const char *path, int flags) {
    static const char prefix[] = "/proc/";
    if (flags != (O_RDONLY | O_NONBLOCK) || strncmp(path, prefix, strlen(prefix)) != 0) return false;
    const char *thread = path + strlen(prefix);
    return strcmp(thread + strspn(thread, "0123456789"), "/stat") == 0;
}

int open(const char *path, int flags, ...) {
    bool creates = (flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE;
    va_list arguments;
    va_start(arguments, flags);
    mode_t mode = creates ? va_arg(arguments, mode_t) : 0;
    va_end(arguments);
    int file = open64(path, flags, mode);
    return file < 0 && is_from_dispatch(path, flags) ? unreadable_file : file;
}

#endif
