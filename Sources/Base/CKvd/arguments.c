#include <unistd.h>

#ifdef __GLIBC__

// A function of Swift's runtime.
void _swift_stdlib_overrideUnsafeArgvArgc(char **arguments, int count) __attribute__((weak));

// Swift reads the command line from /proc, and has an empty one in a chroot or sandbox without it.
// glibc passes the arguments of main to constructors, too.
__attribute__((constructor)) static void pass_arguments_to_swift(int count, char **arguments) {
    if (_swift_stdlib_overrideUnsafeArgvArgc && access("/proc/self/cmdline", R_OK) != 0)
        _swift_stdlib_overrideUnsafeArgvArgc(arguments, count);
}

#endif
