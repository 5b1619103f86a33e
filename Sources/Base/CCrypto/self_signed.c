#include "CCrypto.h"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>

static int add_extension(X509 *certificate, int kind, const char *value) {
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, NULL, kind, value);
    int is_added = extension != NULL && X509_add_ext(certificate, extension, -1);
    X509_EXTENSION_free(extension);
    return is_added;
}

static int add_names(X509 *certificate, const char *const *hosts, int count) {
    GENERAL_NAMES *names = GENERAL_NAMES_new();
    int is_well = names != NULL;
    for (int i = 0; is_well && i < count; i++) {
        GENERAL_NAME *name = a2i_GENERAL_NAME(NULL, NULL, NULL, GEN_IPADD, hosts[i], 0);
        if (name == NULL) name = a2i_GENERAL_NAME(NULL, NULL, NULL, GEN_DNS, hosts[i], 0);
        is_well = name != NULL && sk_GENERAL_NAME_push(names, name) > 0;
        if (!is_well) GENERAL_NAME_free(name);
    }
    is_well =
        is_well && (count == 0 || X509_add1_ext_i2d(certificate, NID_subject_alt_name, names, 0, 0) == 1);
    GENERAL_NAMES_free(names);
    return is_well;
}

static int add_subject(X509 *certificate, const char *host) {
    X509_NAME *name = X509_get_subject_name(certificate);
    return X509_NAME_add_entry_by_txt(name, "O", MBSTRING_UTF8, (const uint8_t *)"kvd", -1, -1, 0)
        // The field takes 64 letters.
        && (strlen(host) > 64
            || X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_UTF8, (const uint8_t *)host, -1, -1, 0))
        && X509_set_issuer_name(certificate, name);
}

static int fill(X509 *certificate, EVP_PKEY *key, const char *const *hosts, int count, int days) {
    uint64_t serial = 0;
    if (RAND_bytes((uint8_t *)&serial, sizeof serial) != 1) return 0;
    return X509_set_version(certificate, 2)
        && ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate), serial >> 1 | 1)
        // Clocks differ a little.
        && X509_gmtime_adj(X509_getm_notBefore(certificate), -3600) != NULL
        && X509_gmtime_adj(X509_getm_notAfter(certificate), days * 86400L) != NULL
        && X509_set_pubkey(certificate, key) && add_subject(certificate, count > 0 ? hosts[0] : "kvd")
        && add_extension(certificate, NID_basic_constraints, "critical,CA:FALSE")
        && add_extension(certificate, NID_key_usage, "critical,digitalSignature")
        && add_extension(certificate, NID_ext_key_usage, "serverAuth,clientAuth")
        && add_names(certificate, hosts, count) && X509_sign(certificate, key, EVP_sha256()) > 0;
}

// Returns NULL if `is_written` is 0 or there is no memory.
static char *take_text(BIO *bio, int is_written) {
    char *bytes = NULL;
    long count = BIO_get_mem_data(bio, &bytes);
    char *text = is_written && count > 0 ? strndup(bytes, (size_t)count) : NULL;
    BIO_free(bio);
    return text;
}

int kvd_certificate_make(
    const char *const *hosts, int hosts_count, int days, char **certificate, char **key) {
    EVP_PKEY *pair = EVP_EC_gen("P-256");
    X509 *made = X509_new();
    *certificate = *key = NULL;
    if (pair != NULL && made != NULL && fill(made, pair, hosts, hosts_count, days)) {
        BIO *text = BIO_new(BIO_s_mem());
        if (text != NULL) *certificate = take_text(text, PEM_write_bio_X509(text, made));
        text = BIO_new(BIO_s_mem());
        if (text != NULL)
            *key = take_text(text, PEM_write_bio_PrivateKey(text, pair, NULL, NULL, 0, NULL, NULL));
    }
    X509_free(made);
    EVP_PKEY_free(pair);
    ERR_clear_error();
    if (*certificate != NULL && *key != NULL) return 1;
    free(*certificate);
    free(*key);
    *certificate = *key = NULL;
    return 0;
}
