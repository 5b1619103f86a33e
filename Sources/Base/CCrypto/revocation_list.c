#include "CCrypto.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <string.h>

typedef void (*visitor)(void *context, const uint8_t *serial, int count);

static int read_der(const uint8_t *bytes, long count, void *context, visitor visit) {
    const uint8_t *end = bytes + count;
    do {
        X509_CRL *list = d2i_X509_CRL(NULL, &bytes, end - bytes);
        if (list == NULL) return 0;
        STACK_OF(X509_REVOKED) *revoked = X509_CRL_get_REVOKED(list);
        for (int i = 0; i < sk_X509_REVOKED_num(revoked); i++) {
            const ASN1_INTEGER *serial = X509_REVOKED_get0_serialNumber(sk_X509_REVOKED_value(revoked, i));
            visit(context, ASN1_STRING_get0_data(serial), ASN1_STRING_length(serial));
        }
        X509_CRL_free(list);
    } while (bytes < end);
    return 1;
}

static int count_blocks(const uint8_t *bytes, int count) {
    static const char mark[] = "BEGIN X509 CRL";
    int blocks = 0;
    for (int i = 0; i <= count - (int)(sizeof mark - 1); i++) {
        blocks += memcmp(bytes + i, mark, sizeof mark - 1) == 0;
    }
    return blocks;
}

// OpenSSL skips a block whose first line it does not recognize. Counting the blocks finds that.
static int read_pem(const uint8_t *bytes, int count, int blocks, void *context, visitor visit) {
    BIO *input = BIO_new_mem_buf(bytes, count);
    int is_read = input != NULL;
    while (is_read && blocks > 0) {
        char *name = NULL, *header = NULL;
        uint8_t *der = NULL;
        long size = 0;
        is_read = PEM_read_bio(input, &name, &header, &der, &size) == 1;
        if (is_read && strcmp(name, PEM_STRING_X509_CRL) == 0) {
            is_read = read_der(der, size, context, visit);
            blocks--;
        }
        OPENSSL_free(name);
        OPENSSL_free(header);
        OPENSSL_free(der);
    }
    BIO_free(input);
    return is_read;
}

int kvd_revocation_list_read(const uint8_t *bytes, int count, void *context, visitor visit) {
    if (count <= 0) return 0;
    int blocks = count_blocks(bytes, count);
    int is_read =
        blocks > 0 ? read_pem(bytes, count, blocks, context, visit) : read_der(bytes, count, context, visit);
    ERR_clear_error();
    return is_read;
}
