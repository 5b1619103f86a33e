#define _GNU_SOURCE
#include "CKvd.h"

#include <fcntl.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/vfs.h>

enum : uint32_t { BTRFS = 0x9123683e, XFS = 0x58465342, ZFS = 0x2fc12fc1, BCACHEFS = 0xca451a4e };
enum { EXTENTS_IN_CALL = 64, CALLS_MAX = 1024 };

static uint32_t file_system(int fd) {
    struct statfs volume;
    return fstatfs(fd, &volume) == 0 ? (uint32_t)volume.f_type : 0;
}

void kvd_disable_copy_on_write(int fd) {
    int flags = 0;
    if (file_system(fd) != BTRFS || ioctl(fd, FS_IOC_GETFLAGS, &flags) != 0) return;
    // A file inherits the flags of compression from its directory, and btrfs refuses them here.
    flags = (flags | FS_NOCOW_FL) & ~(FS_COMPR_FL | FS_NOCOMP_FL);
    int plain = flags & ~FS_NOCOW_FL;
    if (ioctl(fd, FS_IOC_SETFLAGS, &flags) != 0 && ioctl(fd, FS_IOC_SETFLAGS, &plain) == 0)
        ioctl(fd, FS_IOC_SETFLAGS, &flags);
}

static bool shares_blocks(int fd) {
    union {
        struct fiemap map;
        char room[sizeof(struct fiemap) + EXTENTS_IN_CALL * sizeof(struct fiemap_extent)];
    } request;
    uint64_t start = 0;
    for (int call = 0; call < CALLS_MAX; call++) {
        request.map = (struct fiemap){
            .fm_start = start, .fm_length = FIEMAP_MAX_OFFSET, .fm_extent_count = EXTENTS_IN_CALL};
        if (ioctl(fd, FS_IOC_FIEMAP, &request.map) != 0) return false;
        for (uint32_t i = 0; i < request.map.fm_mapped_extents; i++) {
            const struct fiemap_extent *extent = &request.map.fm_extents[i];
            if (extent->fe_flags & FIEMAP_EXTENT_SHARED) return true;
            start = extent->fe_logical + extent->fe_length;
        }
        if (request.map.fm_mapped_extents < EXTENTS_IN_CALL) break;
    }
    return false;
}

bool kvd_copies_on_write(int fd) {
    int flags = 0;
    switch (file_system(fd)) {
    case ZFS:
    case BCACHEFS: return true;
    case XFS: return shares_blocks(fd);
    case BTRFS:
        return ioctl(fd, FS_IOC_GETFLAGS, &flags) != 0 || !(flags & FS_NOCOW_FL) || shares_blocks(fd);
    default: return false;
    }
}

const int kvd_open_direct = O_DIRECT;
