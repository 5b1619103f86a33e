#pragma once
// SHA-256 of a stream, by OpenSSL's libcrypto. No call can fail.

#include <stdint.h>

// A plain value: it can be copied, and needs no freeing.
struct kvd_sha256 {
    uint64_t opaque[16];
};

void kvd_sha256_start(struct kvd_sha256 *state);
void kvd_sha256_add(struct kvd_sha256 *state, const void *bytes, long count);
void kvd_sha256_finish(struct kvd_sha256 *state, uint8_t digest[32]);
