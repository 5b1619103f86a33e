// Answers lookups of names below .test from the files in the folder $SHIM_NAMES.
//
// A host's file has its address and the delay of the answer in milliseconds. With a negative delay
// the lookup fails after ten seconds, as with a silent name server. Without a file there is no such
// host. A real name server would need root, for port 53 and resolv.conf.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                struct addrinfo **list) {
    __typeof__(getaddrinfo) *real = dlsym(RTLD_NEXT, "getaddrinfo");
    const char *folder = getenv("SHIM_NAMES"), *zone = host ? strrchr(host, '.') : NULL;
    if (!folder || !zone || strcmp(zone, ".test") != 0) return real(host, service, hints, list);

    char path[4096], address[64];
    int delay = 0;
    snprintf(path, sizeof path, "%s/%s", folder, host);
    FILE *file = fopen(path, "re");
    if (!file) return EAI_NONAME;
    int count = fscanf(file, "%63s %d", address, &delay);
    fclose(file);
    usleep((delay < 0 ? 10000 : delay) * 1000u);
    return count != 2 || delay < 0 ? EAI_AGAIN : real(address, service, hints, list);
}
