/* SPDX-License-Identifier: Apache-2.0 */
#include "secrets/pki/public_key_peek.h"

#include <openssl/ec.h>
#include <openssl/obj_mac.h>
#include <pthread.h>

#include "base/err.h"

#define ED25519_SIZE 32
#define RSA_SIZE_MAX 2048 /* bytes of a modulus */

#define BYTES(literal) literal, sizeof(literal) - 1
#define EC_PUBLIC_KEY  "\x06\x07\x2a\x86\x48\xce\x3d\x02\x01"

/* Returns the key's size in bits, or 0 if it is invalid or unusual. group is NULL except for an EC key. */
typedef int key_measure(struct cursor key, const EC_GROUP *group);

static int measure_rsa(struct cursor key, const EC_GROUP *group)
{
    struct cursor numbers, modulus, exponent;
    (void)group;
    if (!cursor_take_last(&key, TAG_SEQUENCE, &numbers) || !cursor_take_positive(&numbers, &modulus) ||
        !cursor_take_positive(&numbers, &exponent) || cursor_len(&numbers) > 0 || cursor_len(&modulus) > RSA_SIZE_MAX)
        return 0;
    return 8 * (int)(cursor_len(&modulus) - 1) + BN_num_bits_word(modulus.at[0]);
}

/* OpenSSL checks that the point is on the curve. */
static int measure_ec(struct cursor key, const EC_GROUP *group)
{
    if (group == NULL || !cursor_is_at(&key, POINT_CONVERSION_UNCOMPRESSED))
        return 0;
    EC_POINT *point = must_have(EC_POINT_new(group));
    bool is_valid = EC_POINT_oct2point(group, point, key.at, (size_t)cursor_len(&key), NULL) == 1;
    EC_POINT_free(point);
    return is_valid ? EC_GROUP_order_bits(group) : 0;
}

static int measure_ed25519(struct cursor key, const EC_GROUP *group)
{
    (void)group;
    return cursor_len(&key) == ED25519_SIZE ? 8 * ED25519_SIZE : 0;
}

static const struct {
    const char *algorithm; /* the content of the AlgorithmIdentifier */
    size_t algorithm_len;
    const char *type;
    key_measure *measure;
    int curve;
} kinds[] = {
    {BYTES("\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x01\x01\x05\x00"), "rsa", measure_rsa, NID_undef},
    {BYTES(EC_PUBLIC_KEY "\x06\x05\x2b\x81\x04\x00\x21"), "ec", measure_ec, NID_secp224r1},
    {BYTES(EC_PUBLIC_KEY "\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07"), "ec", measure_ec, NID_X9_62_prime256v1},
    {BYTES(EC_PUBLIC_KEY "\x06\x05\x2b\x81\x04\x00\x22"), "ec", measure_ec, NID_secp384r1},
    {BYTES(EC_PUBLIC_KEY "\x06\x05\x2b\x81\x04\x00\x23"), "ec", measure_ec, NID_secp521r1},
    {BYTES("\x06\x03\x2b\x65\x70"), "ed25519", measure_ed25519, NID_undef},
};

#define N_KINDS (sizeof kinds / sizeof kinds[0])

static EC_GROUP *groups[N_KINDS]; /* live as long as the process; NULL for a curve that OpenSSL refuses */

static void make_groups(void)
{
    for (size_t i = 0; i < N_KINDS; i++)
        if (kinds[i].curve != NID_undef)
            groups[i] = EC_GROUP_new_by_curve_name(kinds[i].curve);
}

bool public_key_peek(struct cursor *cursor, const char **ret_type, int *ret_bits)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct cursor info, algorithm, key;
    if (!cursor_take(cursor, TAG_SEQUENCE, &info) || !cursor_take(&info, TAG_SEQUENCE, &algorithm) ||
        !cursor_take_last_bits(&info, &key))
        return false;
    pthread_once(&once, make_groups);
    size_t i = 0;
    while (i < N_KINDS && !cursor_equals(&algorithm, kinds[i].algorithm, kinds[i].algorithm_len))
        i++;
    int bits = i < N_KINDS ? kinds[i].measure(key, groups[i]) : 0;
    if (bits == 0)
        return false;
    *ret_type = kinds[i].type;
    *ret_bits = bits;
    return true;
}
