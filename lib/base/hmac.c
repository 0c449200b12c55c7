// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Only the programs that call these functions are linked with libcrypto for them.
 */
#include "lib/base/hmac.h"

#include <openssl/crypto.h>
#include <openssl/hmac.h>

bool hmac_compute(const uint8_t key[HMAC_SIZE], const void *bytes, size_t length,
                  uint8_t code[HMAC_SIZE])
{
    return HMAC(EVP_sha256(), key, HMAC_SIZE, bytes, length, code, nullptr) != nullptr;
}

void hmac_format(const uint8_t code[HMAC_SIZE], char digits[2 * HMAC_SIZE + 1])
{
    (void)OPENSSL_buf2hexstr_ex(digits, 2 * HMAC_SIZE + 1, nullptr, code, HMAC_SIZE, '\0');
}

bool hmac_equal(const void *a, const void *b, size_t length)
{
    return CRYPTO_memcmp(a, b, length) == 0;
}

bool hmac_has_key(const uint8_t key[HMAC_SIZE])
{
    static const uint8_t none[HMAC_SIZE];

    return !hmac_equal(key, none, HMAC_SIZE);
}
