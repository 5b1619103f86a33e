#define _GNU_SOURCE

#include <fcntl.h>
#include <unistd.h>

// A file gets the lowest free descriptor. If the parent has closed standard error, log lines would
// then overwrite that file, which can be a segment of the log.
__attribute__((constructor)) static void open_standard_streams(void) {
    for (int descriptor = STDIN_FILENO; descriptor <= STDERR_FILENO; descriptor++) {
        if (fcntl(descriptor, F_GETFD) != -1) continue;
        // A chroot may have no /dev. The root directory takes the number, and refuses writes.
        if (open("/dev/null", O_RDWR) == -1 && open("/", O_PATH) == -1) _exit(1);
    }
}
