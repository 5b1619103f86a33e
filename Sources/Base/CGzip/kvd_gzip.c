#include "kvd_gzip.h"

#include <fcntl.h>
#include <unistd.h>
#include <zlib.h>

int kvd_gzip(int source, int target) {
    // zlib closes the descriptor that it gets.
    int copy = fcntl(target, F_DUPFD_CLOEXEC, 0);
    if (copy < 0) return -1;
    gzFile stream = gzdopen(copy, "wb");
    if (stream == NULL) {
        close(copy);
        return -1;
    }
    char buffer[16384];
    ssize_t count;
    do {
        count = read(source, buffer, sizeof buffer);
    } while (count > 0 && gzwrite(stream, buffer, (unsigned)count) == count);
    return gzclose(stream) == Z_OK && count == 0 ? 0 : -1;
}
