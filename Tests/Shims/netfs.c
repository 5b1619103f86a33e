// Gives kvd the calls of a network file system. Load it with LD_PRELOAD.
//
//   flock       becomes a record lock, which conflicts with the other kind and needs write access
//   fallocate   is missing
//   rename      fails between the directory SHIM_VOLUME and others, as for a mount point
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>

int flock(int descriptor, int operation) {
    short type = operation & LOCK_UN ? F_UNLCK : operation & LOCK_EX ? F_WRLCK : F_RDLCK;
    struct flock whole = {.l_type = type, .l_whence = SEEK_SET};
    return fcntl(descriptor, F_SETLK, &whole);
}

int fallocate(int descriptor, int mode, off_t offset, off_t length) {
    errno = EINVAL;
    return -1;
}

static int is_on_volume(const char *path) {
    const char *volume = getenv("SHIM_VOLUME");
    return volume && strncmp(path, volume, strlen(volume)) == 0 && path[strlen(volume)] == '/';
}

int rename(const char *source, const char *target) {
    const char *volume = getenv("SHIM_VOLUME");
    int is_mount_point = volume && strcmp(source, volume) == 0;
    if (!is_mount_point && is_on_volume(source) == is_on_volume(target))
        return renameat(AT_FDCWD, source, AT_FDCWD, target);
    errno = is_mount_point ? EBUSY : EXDEV;
    return -1;
}
