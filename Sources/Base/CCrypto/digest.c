// The calls that cannot fail are deprecated in OpenSSL 3 in favour of ones that can.
#define OPENSSL_SUPPRESS_DEPRECATED
#include "CCrypto.h"

#include <openssl/sha.h>

void kvd_sha1(const uint8_t *bytes, long count, uint8_t digest[20]) {
    SHA_CTX context;
    SHA1_Init(&context);
    SHA1_Update(&context, bytes, (size_t)count);
    SHA1_Final(digest, &context);
}

static void digest_after_key(
    const uint8_t key[32], uint8_t pad, const uint8_t *bytes, size_t count, uint8_t digest[32]) {
    uint8_t block[SHA256_CBLOCK];
    for (size_t i = 0; i < sizeof block; i++) block[i] = (i < 32 ? key[i] : 0) ^ pad;
    SHA256_CTX context;
    SHA256_Init(&context);
    SHA256_Update(&context, block, sizeof block);
    SHA256_Update(&context, bytes, count);
    SHA256_Final(digest, &context);
}

// RFC 2104. libcrypto's HMAC() looks up its algorithms at each call, under a lock of all threads.
void kvd_hmac_sha256(const uint8_t key[32], const uint8_t *bytes, long count, uint8_t mac[32]) {
    uint8_t inner[32];
    digest_after_key(key, 0x36, bytes, (size_t)count, inner);
    digest_after_key(key, 0x5c, inner, sizeof inner, mac);
}
