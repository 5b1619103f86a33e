#include "CCrypto.h"

#include <dlfcn.h>
#include <stdio.h>
#include <unistd.h>

static __typeof__(crypt_rn) *function;

// The library is libcrypt.so.1 on Debian and Ubuntu, and libcrypt.so.2 on RHEL and Amazon Linux.
// A linked program could name only one of them.
__attribute__((constructor)) static void load(void) {
    static const char *const names[] = {"libcrypt.so.1", "libcrypt.so.2"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        void *library = dlopen(names[i], RTLD_NOW);
        if (library && (function = dlsym(library, "crypt_rn"))) return;
    }
    fputs("cannot load libcrypt.so.1 or libcrypt.so.2: install libcrypt1 or libxcrypt\n", stderr);
    // The dynamic linker has this status for a missing library.
    _exit(127);
}

char *kvd_crypt(const char *phrase, const char *setting, void *memory, int memory_bytes) {
    return function(phrase, setting, memory, memory_bytes);
}
