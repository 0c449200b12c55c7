// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Authenticates the messages between nodes with HMAC-SHA-256.
 */
#ifndef RHA_LIB_BASE_HMAC_H
#define RHA_LIB_BASE_HMAC_H

#include <stddef.h>
#include <stdint.h>

#define HMAC_SIZE 32 /* Bytes of a key, and of a code. */

/* Returns false if libcrypto fails. */
bool hmac_compute(const uint8_t key[HMAC_SIZE], const void *bytes, size_t length,
                  uint8_t code[HMAC_SIZE]);

/* Writes a code as uppercase hexadecimal digits. */
void hmac_format(const uint8_t code[HMAC_SIZE], char digits[2 * HMAC_SIZE + 1]);

/* Compares secrets in constant time. */
bool hmac_equal(const void *a, const void *b, size_t length);

/* Returns false if the key is all zero, which stands for none, and which anybody could use. */
bool hmac_has_key(const uint8_t key[HMAC_SIZE]);

#endif
