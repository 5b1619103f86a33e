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

long kvd_gunzip(const void *source, unsigned count, void *target, unsigned capacity) {
    z_stream stream = {
        .next_in = (Bytef *)source, .avail_in = count, .next_out = target, .avail_out = capacity};
    // The 16 selects the gzip format.
    if (inflateInit2(&stream, 16 + MAX_WBITS) != Z_OK) return -1;
    int result = inflate(&stream, Z_FINISH);
    inflateEnd(&stream);
    if (result == Z_STREAM_END) return stream.avail_in == 0 ? (long)stream.total_out : -1;
    return result == Z_BUF_ERROR && stream.avail_out == 0 ? -2 : -1;
}
