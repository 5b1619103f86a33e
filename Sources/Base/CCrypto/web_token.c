#include "CCrypto.h"

#include <openssl/crypto.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>
#include <stdlib.h>

struct kvd_token_key {
    EVP_PKEY *key;
    int scheme;
    // NULL for EdDSA, which hashes by itself.
    const EVP_MD *digest;
};

// Without this callback, libcrypto asks on the terminal for the password of an encrypted key.
static int no_password(char *buffer, int size, int is_writing, void *context) { return -1; }

static EVP_PKEY *read_pem(int is_private, const uint8_t *bytes, int count) {
    BIO *text = BIO_new_mem_buf(bytes, count);
    if (text == NULL) return NULL;
    EVP_PKEY *key = is_private ? PEM_read_bio_PrivateKey(text, NULL, no_password, NULL)
                               : PEM_read_bio_PUBKEY(text, NULL, no_password, NULL);
    if (key == NULL && !is_private && BIO_reset(text) == 1) {
        X509 *certificate = PEM_read_bio_X509(text, NULL, no_password, NULL);
        if (certificate != NULL) key = X509_get_pubkey(certificate);
        X509_free(certificate);
    }
    BIO_free(text);
    return key;
}

static int fits(const EVP_PKEY *key, int scheme, int bits) {
    switch (scheme) {
    case kvd_scheme_hmac: return 1;
    case kvd_scheme_ecdsa: return EVP_PKEY_is_a(key, "EC") && EVP_PKEY_get_bits(key) == (bits == 512 ? 521 : bits);
    case kvd_scheme_eddsa: return EVP_PKEY_is_a(key, "ED25519");
    default: return EVP_PKEY_is_a(key, "RSA") && EVP_PKEY_get_size(key) <= kvd_signature_bytes_max;
    }
}

struct kvd_token_key *kvd_token_key_read(int scheme, int bits, int is_private, const uint8_t *bytes, int count) {
    if (count <= 0) return NULL;
    EVP_PKEY *key = scheme == kvd_scheme_hmac
        ? EVP_PKEY_new_raw_private_key(EVP_PKEY_HMAC, NULL, bytes, (size_t)count)
        : read_pem(is_private, bytes, count);
    struct kvd_token_key *result = key != NULL && fits(key, scheme, bits) ? malloc(sizeof *result) : NULL;
    ERR_clear_error();
    if (result == NULL) {
        EVP_PKEY_free(key);
        return NULL;
    }
    const EVP_MD *digest = bits == 256 ? EVP_sha256() : bits == 384 ? EVP_sha384() : EVP_sha512();
    *result = (struct kvd_token_key){key, scheme, scheme == kvd_scheme_eddsa ? NULL : digest};
    return result;
}

void kvd_token_key_free(struct kvd_token_key *key) {
    EVP_PKEY_free(key->key);
    free(key);
}

static int set_padding(const struct kvd_token_key *key, EVP_PKEY_CTX *context, int salt_count) {
    return key->scheme != kvd_scheme_pss
        || (EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_PSS_PADDING) > 0
            && EVP_PKEY_CTX_set_rsa_pss_saltlen(context, salt_count) > 0);
}

// A token has the two numbers of an ECDSA signature side by side, each of this size. libcrypto has them in DER.
static int number_size(const struct kvd_token_key *key) { return (EVP_PKEY_get_bits(key->key) + 7) / 8; }

// Converts in place. Returns the new size, or 0.
static int numbers_of_der(uint8_t *signature, long count, int size) {
    const uint8_t *cursor = signature;
    ECDSA_SIG *numbers = d2i_ECDSA_SIG(NULL, &cursor, count);
    int is_well = numbers != NULL && BN_bn2binpad(ECDSA_SIG_get0_r(numbers), signature, size) == size
        && BN_bn2binpad(ECDSA_SIG_get0_s(numbers), signature + size, size) == size;
    ECDSA_SIG_free(numbers);
    return is_well ? 2 * size : 0;
}

// Returns the size of `der`, or 0.
static int der_of_numbers(const uint8_t *signature, long count, int size, uint8_t *der) {
    if (count != 2 * size) return 0;
    ECDSA_SIG *numbers = ECDSA_SIG_new();
    BIGNUM *r = BN_bin2bn(signature, size, NULL), *s = BN_bin2bn(signature + size, size, NULL);
    int der_count = 0;
    if (numbers != NULL && ECDSA_SIG_set0(numbers, r, s) == 1) {
        der_count = i2d_ECDSA_SIG(numbers, &der);
    } else {
        BN_free(r);
        BN_free(s);
    }
    ECDSA_SIG_free(numbers);
    return der_count > 0 ? der_count : 0;
}

int kvd_token_sign(const struct kvd_token_key *key, const uint8_t *text, long count, uint8_t *signature) {
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    EVP_PKEY_CTX *options = NULL;
    size_t size = kvd_signature_bytes_max;
    int is_signed = context != NULL && EVP_DigestSignInit(context, &options, key->digest, NULL, key->key) == 1
        && set_padding(key, options, RSA_PSS_SALTLEN_DIGEST)
        && EVP_DigestSign(context, signature, &size, text, (size_t)count) == 1;
    EVP_MD_CTX_free(context);
    ERR_clear_error();
    if (!is_signed) return 0;
    return key->scheme == kvd_scheme_ecdsa ? numbers_of_der(signature, (long)size, number_size(key)) : (int)size;
}

int kvd_token_verify(
    const struct kvd_token_key *key, const uint8_t *text, long count, const uint8_t *signature, long signature_count) {
    uint8_t own[kvd_signature_bytes_max];
    if (key->scheme == kvd_scheme_hmac) {
        int own_count = kvd_token_sign(key, text, count, own);
        return own_count > 0 && own_count == signature_count && CRYPTO_memcmp(own, signature, (size_t)own_count) == 0;
    }
    if (key->scheme == kvd_scheme_ecdsa) {
        signature_count = der_of_numbers(signature, signature_count, number_size(key), own);
        signature = own;
    }
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    EVP_PKEY_CTX *options = NULL;
    int is_right = signature_count > 0 && context != NULL
        && EVP_DigestVerifyInit(context, &options, key->digest, NULL, key->key) == 1
        && set_padding(key, options, RSA_PSS_SALTLEN_AUTO)
        && EVP_DigestVerify(context, signature, (size_t)signature_count, text, (size_t)count) == 1;
    EVP_MD_CTX_free(context);
    ERR_clear_error();
    return is_right;
}
