#pragma once
// Verifies chains of certificates with OpenSSL's libcrypto. Keeps no state. All certificates are DER.

#include <stdint.h>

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
