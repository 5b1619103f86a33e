// The calls of SHA-1 that cannot fail are deprecated in OpenSSL 3 in favour of ones that can.
#define OPENSSL_SUPPRESS_DEPRECATED
#include "CCrypto.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

void kvd_sha1(const uint8_t *bytes, long count, uint8_t digest[20]) {
    SHA_CTX context;
    SHA1_Init(&context);
    SHA1_Update(&context, bytes, (size_t)count);
    SHA1_Final(digest, &context);
}

int kvd_hmac_sha256(
    const uint8_t *key, int key_count, const uint8_t *bytes, long count, uint8_t mac[32]) {
    unsigned int size = 32;
    return HMAC(EVP_sha256(), key, key_count, bytes, (size_t)count, mac, &size) != NULL && size == 32;
}
