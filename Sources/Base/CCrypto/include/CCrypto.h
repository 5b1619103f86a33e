#pragma once
// What kvd uses of OpenSSL's libcrypto and of libcrypt: digests, certificates, tokens and bcrypt.
// TLS itself is swift-nio-ssl's. Nothing here keeps state, and every call may be made on any thread.

#include <crypt.h>
#include <stdint.h>

// The memory that `crypt_rn` works in; the struct itself is too large for Swift to see.
enum { kvd_crypt_memory_bytes = sizeof(struct crypt_data) };

// libcrypt's `crypt_rn`.
char *kvd_crypt(const char *phrase, const char *setting, void *memory, int memory_bytes);

// SHA-1 of `count` bytes. Cannot fail.
void kvd_sha1(const uint8_t *bytes, long count, uint8_t digest[20]);

// HMAC-SHA-256 of `count` bytes. Cannot fail.
void kvd_hmac_sha256(const uint8_t key[32], const uint8_t *bytes, long count, uint8_t mac[32]);

// What a certificate says. Texts and bytes belong to it.
struct kvd_certificate {
    // As RFC 4514 writes names.
    const char *subject;
    const char *issuer;
    // The subject's, or NULL.
    const char *common_name;
    // The name of the signature's algorithm, such as sha256WithRSAEncryption. Never freed; may be NULL.
    const char *signature;
    // Bits of its key usage and extended key usage; all bits without the field.
    uint32_t key_usage;
    uint32_t extended_key_usage;
    int names_count;
};

enum {
    kvd_usage_digital_signature = 0x80,
    kvd_usage_server = 0x1,
    kvd_usage_client = 0x2,
    kvd_usage_any = 0x100,
};

// Reads a certificate in DER; NULL if it is none. Free it with `kvd_certificate_free`.
struct kvd_certificate *kvd_certificate_read(const uint8_t *der, long count);
void kvd_certificate_free(struct kvd_certificate *certificate);

// A name of its subjectAltName, 0 ..< names_count. Returns its bytes: text if `is_address` is 0, else the 4 or
// 16 bytes of an address; NULL for names of other kinds.
const uint8_t *kvd_certificate_name(
    const struct kvd_certificate *certificate, int index, int *is_address, int *count);

// Whether the key in the certificate `issuer` made the signature of `certificate`, and its names say so. Says
// nothing of dates and constraints. Both are DER.
int kvd_certificate_is_signed_by(
    const uint8_t *certificate, long count, const uint8_t *issuer, long issuer_count);

// Makes a P-256 key and a certificate that it signs itself, for TLS servers and clients, valid from an hour
// ago. Each host is a name or an address; the first is the subject's, too. Returns 0 if it cannot be made, or
// PEM texts to `free`.
int kvd_certificate_make(
    const char *const *hosts, int hosts_count, int days, char **certificate, char **key);

// Verifies chains of certificates. All certificates are DER.

enum {
    // It may sign no certificates, or cannot be read.
    kvd_role_leaf = 0,
    kvd_role_intermediate = 1,
    kvd_role_root = 2,
};

int kvd_certificate_role(const uint8_t *der, long count);

// Verifies signatures, dates, constraints and usages from a leaf up to and including `anchor`, which
// may be a root, an intermediate CA or the leaf itself. Host names are not compared.
//
// `chain` is the leaf, followed without gaps by certificates that may lead to the anchor.
// Returns NULL if the chain is good. Otherwise returns the reason, which is never freed, and sets
// `is_of_issuer` to whether a certificate above the leaf causes it.
const char *kvd_chain_verify(
    const uint8_t *chain, long count, const uint8_t *anchor, long anchor_count, int is_of_server,
    int *is_of_issuer);

// Reads certificate revocation lists.

// Calls `visit` with the serial number of each revoked certificate: big-endian, without a sign.
// `bytes` are one or more lists, in PEM or in DER. Signatures and dates are not checked.
// Returns 0 if there is no list, or if one is malformed.
int kvd_revocation_list_read(
    const uint8_t *bytes, int count, void *context,
    void (*visit)(void *context, const uint8_t *serial, int count));

// SHA-256 of a stream. No call can fail.

// A plain value: it can be copied, and needs no freeing.
struct kvd_sha256 {
    uint64_t opaque[16];
};

void kvd_sha256_start(struct kvd_sha256 *state);
void kvd_sha256_add(struct kvd_sha256 *state, const void *bytes, long count);
void kvd_sha256_finish(struct kvd_sha256 *state, uint8_t digest[32]);

// The signatures of JSON Web Tokens (RFC 7518, RFC 8037), by libcrypto. A key does not change, so any thread may
// use it.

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
