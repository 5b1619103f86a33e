#pragma once
// What kvd uses of OpenSSL's libcrypto: digests, what a certificate says, and a certificate that signs itself.
// TLS itself is swift-nio-ssl's. Nothing here keeps state, and every call may be made on any thread.

#include <stdint.h>

// SHA-1 of `count` bytes. Cannot fail.
void kvd_sha1(const uint8_t *bytes, long count, uint8_t digest[20]);

// HMAC-SHA-256. Returns 0 if this libcrypto refuses it.
int kvd_hmac_sha256(
    const uint8_t *key, int key_count, const uint8_t *bytes, long count, uint8_t mac[32]);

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
