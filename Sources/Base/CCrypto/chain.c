#include "CCrypto.h"

#include <openssl/err.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

// `openssl x509 -req -signkey` makes roots without basicConstraints. Go refuses them, but BoringSSL
// and so kvds before 0.3 do not. A certificate that names hosts is meant as a leaf.
static int is_unmarked_root(X509 *certificate) {
    return (X509_get_extension_flags(certificate) & (EXFLAG_SS | EXFLAG_BCONS)) == EXFLAG_SS
        && X509_get_key_usage(certificate) & KU_KEY_CERT_SIGN
        && X509_get_ext_by_NID(certificate, NID_subject_alt_name, -1) < 0;
}

// The anchor is the last certificate of the chain.
static int allow_unmarked_root(int is_good, X509_STORE_CTX *context) {
    if (is_good) return 1;
    int error = X509_STORE_CTX_get_error(context), depth = X509_STORE_CTX_get_error_depth(context);
    return (error == X509_V_ERR_INVALID_CA || error == X509_V_ERR_INVALID_PURPOSE) && depth > 0
        && depth == sk_X509_num(X509_STORE_CTX_get0_chain(context)) - 1
        && is_unmarked_root(X509_STORE_CTX_get_current_cert(context));
}

static int role_of(X509 *certificate) {
    if (is_unmarked_root(certificate)) return kvd_role_root;
    // 1 is basicConstraints, and 3 a root of version 1. Go accepts none of the other kinds.
    int kind = X509_check_ca(certificate);
    if (kind != 1 && kind != 3) return kvd_role_leaf;
    return X509_get_extension_flags(certificate) & EXFLAG_SS ? kvd_role_root : kvd_role_intermediate;
}

int kvd_certificate_role(const uint8_t *der, long count) {
    X509 *certificate = d2i_X509(NULL, &der, count);
    int role = certificate == NULL ? kvd_role_leaf : role_of(certificate);
    X509_free(certificate);
    ERR_clear_error();
    return role;
}

// Returns NULL unless there is a certificate, and all can be read.
static STACK_OF(X509) *read_all(const uint8_t *bytes, long count) {
    const uint8_t *end = bytes + count;
    STACK_OF(X509) *all = sk_X509_new_null();
    if (all == NULL) return NULL;
    do {
        X509 *certificate = d2i_X509(NULL, &bytes, end - bytes);
        if (certificate == NULL || sk_X509_push(all, certificate) <= 0) {
            X509_free(certificate);
            sk_X509_pop_free(all, X509_free);
            return NULL;
        }
    } while (bytes < end);
    return all;
}

static const char *verify(
    X509_STORE_CTX *context, STACK_OF(X509) *chain, STACK_OF(X509) *anchors, int is_of_server,
    int *is_of_issuer) {
    X509 *leaf = sk_X509_value(chain, 0), *anchor = sk_X509_value(anchors, 0);
    if (!X509_STORE_CTX_init(context, NULL, leaf, chain)
        || !X509_STORE_CTX_set_default(context, is_of_server ? "ssl_server" : "ssl_client"))
        return "out of memory";
    X509_STORE_CTX_set0_trusted_stack(context, anchors);
    X509_STORE_CTX_set_flags(context, X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_TRUSTED_FIRST);
    X509_STORE_CTX_set_verify_cb(context, allow_unmarked_root);
    if (X509_verify_cert(context) != 1) {
        *is_of_issuer = X509_STORE_CTX_get_error_depth(context) > 0;
        return X509_verify_cert_error_string(X509_STORE_CTX_get_error(context));
    }
    if (X509_cmp(leaf, anchor) == 0 || role_of(anchor) != kvd_role_leaf) return NULL;
    *is_of_issuer = 1;
    return X509_verify_cert_error_string(X509_V_ERR_INVALID_CA);
}

const char *kvd_chain_verify(
    const uint8_t *chain, long count, const uint8_t *anchor, long anchor_count, int is_of_server,
    int *is_of_issuer) {
    STACK_OF(X509) *shown = read_all(chain, count), *anchors = read_all(anchor, anchor_count);
    X509_STORE_CTX *context = X509_STORE_CTX_new();
    *is_of_issuer = 0;
    const char *reason = shown == NULL || anchors == NULL || context == NULL
        ? "a certificate cannot be read"
        : verify(context, shown, anchors, is_of_server, is_of_issuer);
    X509_STORE_CTX_free(context);
    sk_X509_pop_free(shown, X509_free);
    sk_X509_pop_free(anchors, X509_free);
    ERR_clear_error();
    return reason;
}
