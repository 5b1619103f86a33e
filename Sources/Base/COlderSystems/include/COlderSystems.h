// Lets programs that are built on Debian 12 start on RHEL 9 and Amazon Linux 2023.
//
// The Swift runtime calls three functions that have a new symbol version in glibc 2.35 or in the
// libstdc++ of GCC 12, and the linker takes the newest version. A program that depends on this
// target has its own definitions instead. No code imports it. Packaging/check-symbols finds any
// further such function.
