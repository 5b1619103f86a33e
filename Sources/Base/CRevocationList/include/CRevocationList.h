#pragma once
// Reads certificate revocation lists with OpenSSL's libcrypto. Keeps no state.

#include <stdint.h>

// Calls `visit` with the serial number of each revoked certificate: big-endian, without a sign.
// `bytes` are one or more lists, in PEM or in DER. Signatures and dates are not checked.
// Returns 0 if there is no list, or if one is malformed.
int kvd_revocation_list_read(
    const uint8_t *bytes, int count, void *context,
    void (*visit)(void *context, const uint8_t *serial, int count));
