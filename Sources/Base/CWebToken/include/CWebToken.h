#pragma once
// The signatures of JSON Web Tokens (RFC 7518, RFC 8037), by libcrypto. A key does not change, so any thread may
// use it.

#include <stdint.h>

enum { kvd_scheme_hmac, kvd_scheme_rsa, kvd_scheme_pss, kvd_scheme_ecdsa, kvd_scheme_eddsa };

// Enough for RSA with 16,384 bits.
enum { kvd_signature_bytes_max = 2048 };

struct kvd_token_key;

// Reads the secret for HMAC, or else a PEM text: a private key if `is_private`, else a public key or a
// certificate. `bits` is 256, 384 or 512. Returns NULL unless the bytes hold a key for this scheme and size.
struct kvd_token_key *kvd_token_key_read(int scheme, int bits, int is_private, const uint8_t *bytes, int count);
void kvd_token_key_free(struct kvd_token_key *key);

// Returns the size of the signature, or 0 if the key cannot sign. `signature` has `kvd_signature_bytes_max` bytes.
int kvd_token_sign(const struct kvd_token_key *key, const uint8_t *text, long count, uint8_t *signature);
int kvd_token_verify(
    const struct kvd_token_key *key, const uint8_t *text, long count, const uint8_t *signature, long signature_count);

// Returns 0 if this libcrypto refuses it.
int kvd_sha256(const uint8_t *bytes, long count, uint8_t digest[32]);
