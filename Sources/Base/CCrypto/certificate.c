#include "CCrypto.h"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/objects.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>

// With what only this file looks at.
struct certificate {
    struct kvd_certificate facts;
    GENERAL_NAMES *names;
};

// What a BIO in memory holds, as a string to free; NULL without memory.
static char *take_text(BIO *bio) {
    char *bytes = NULL;
    long count = BIO_get_mem_data(bio, &bytes);
    char *text = count < 0 ? NULL : malloc((size_t)count + 1);
    if (text != NULL) {
        if (count > 0) memcpy(text, bytes, (size_t)count);
        text[count] = 0;
    }
    BIO_free(bio);
    return text;
}

static char *text_of(const X509_NAME *name) {
    BIO *bio = BIO_new(BIO_s_mem());
    if (bio == NULL) return NULL;
    // Letters beyond ASCII as they are, not as escapes.
    X509_NAME_print_ex(bio, name, 0, XN_FLAG_RFC2253 & ~ASN1_STRFLGS_ESC_MSB);
    return take_text(bio);
}

static char *common_name(const X509_NAME *name) {
    // Go takes the last of several, so etcd's users and allowed names refer to that one.
    int place = -1, next;
    while ((next = X509_NAME_get_index_by_NID(name, NID_commonName, place)) >= 0) place = next;
    if (place < 0) return NULL;
    unsigned char *text = NULL;
    int count = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, place)));
    // A name with a zero byte in it would be cut there, and pass for another.
    int is_name = count >= 0 && memchr(text, 0, (size_t)count) == NULL;
    char *copy = is_name ? strndup((const char *)text, (size_t)count) : NULL;
    OPENSSL_free(text);
    return copy;
}

struct kvd_certificate *kvd_certificate_read(const uint8_t *der, long count) {
    X509 *parsed = d2i_X509(NULL, &der, count);
    struct certificate *result = parsed == NULL ? NULL : calloc(1, sizeof *result);
    if (result != NULL) {
        const X509_NAME *subject = X509_get_subject_name(parsed);
        result->facts.subject = text_of(subject);
        result->facts.issuer = text_of(X509_get_issuer_name(parsed));
        result->facts.common_name = common_name(subject);
        result->facts.signature = OBJ_nid2ln(X509_get_signature_nid(parsed));
        // A certificate with a field that cannot be read has no usages here, rather than none that count.
        int is_valid = !(X509_get_extension_flags(parsed) & EXFLAG_INVALID);
        result->facts.key_usage = is_valid ? X509_get_key_usage(parsed) : UINT32_MAX;
        result->facts.extended_key_usage = is_valid ? X509_get_extended_key_usage(parsed) : UINT32_MAX;
        result->names = X509_get_ext_d2i(parsed, NID_subject_alt_name, NULL, NULL);
        result->facts.names_count = result->names == NULL ? 0 : sk_GENERAL_NAME_num(result->names);
    }
    X509_free(parsed);
    ERR_clear_error();
    if (result != NULL && (result->facts.subject == NULL || result->facts.issuer == NULL)) {
        kvd_certificate_free(&result->facts);
        return NULL;
    }
    return result == NULL ? NULL : &result->facts;
}

void kvd_certificate_free(struct kvd_certificate *certificate) {
    struct certificate *all = (struct certificate *)certificate;
    free((void *)all->facts.subject);
    free((void *)all->facts.issuer);
    free((void *)all->facts.common_name);
    GENERAL_NAMES_free(all->names);
    free(all);
}

const uint8_t *kvd_certificate_name(
    const struct kvd_certificate *certificate, int index, int *is_address, int *count) {
    const struct certificate *all = (const struct certificate *)certificate;
    int type = 0;
    const ASN1_STRING *value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(all->names, index), &type);
    if (type != GEN_DNS && type != GEN_IPADD) return NULL;
    *is_address = type == GEN_IPADD;
    *count = ASN1_STRING_length(value);
    return ASN1_STRING_get0_data(value);
}

int kvd_certificate_is_signed_by(
    const uint8_t *certificate, long count, const uint8_t *issuer, long issuer_count) {
    X509 *signed_one = d2i_X509(NULL, &certificate, count);
    X509 *signer = d2i_X509(NULL, &issuer, issuer_count);
    int result =
        signed_one != NULL && signer != NULL
        && X509_NAME_cmp(X509_get_issuer_name(signed_one), X509_get_subject_name(signer)) == 0
        && X509_verify(signed_one, X509_get0_pubkey(signer)) == 1;
    X509_free(signed_one);
    X509_free(signer);
    ERR_clear_error();
    return result;
}
