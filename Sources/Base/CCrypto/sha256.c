// The calls that cannot fail are deprecated in OpenSSL 3 in favour of ones that can.
#define OPENSSL_SUPPRESS_DEPRECATED
#include "CCrypto.h"

#include <openssl/sha.h>

_Static_assert(sizeof(SHA256_CTX) <= sizeof(struct kvd_sha256), "the state fits");

void kvd_sha256_start(struct kvd_sha256 *state) { SHA256_Init((SHA256_CTX *)state); }

void kvd_sha256_add(struct kvd_sha256 *state, const void *bytes, long count) {
    SHA256_Update((SHA256_CTX *)state, bytes, (size_t)count);
}

void kvd_sha256_finish(struct kvd_sha256 *state, uint8_t digest[32]) {
    SHA256_Final(digest, (SHA256_CTX *)state);
}
