/* key_bucket.c: computes the bucket of a key part. */
#include "base/encoding/key_bucket.h"

/* 2^64 divided by the golden ratio. Multiplying by it (Fibonacci hashing) spreads consecutive
 * integers more evenly than a random hash does, which matters when there are few tenants. */
#define GOLDEN_RATIO UINT64_C(0x9e3779b97f4a7c15)

static bool is_integer(const struct key_part *part)
{
    return part->kind == PHYS_INT16 || part->kind == PHYS_INT32 || part->kind == PHYS_INT64;
}

/* Returns the integer in a key part that is not null, extended to 64 bits. */
static uint64_t read_integer(const struct key_part *part, const uint8_t *bytes, uint32_t len)
{
    uint8_t flip = part->desc ? 0xff : 0, first = (uint8_t)(bytes[1] ^ flip ^ 0x80);
    uint64_t value = first & 0x80 ? ~UINT64_C(0xff) | first : first;
    for (uint32_t i = 2; i < len; i++)
        value = value << 8 | (uint8_t)(bytes[i] ^ flip);
    return value;
}

/* Returns the FNV-1a hash of the value's bytes in ascending order, folded so that its high bits
 * reach the result of a later multiplication. */
static uint64_t hash_value(const struct key_part *part, const uint8_t *bytes, uint32_t len)
{
    uint8_t flip = part->desc ? 0xff : 0;
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    for (uint32_t i = 1; i < len; i++)
        hash = (hash ^ (uint8_t)(bytes[i] ^ flip)) * UINT64_C(0x100000001b3);
    return hash ^ hash >> 32;
}

uint32_t key_bucket_of_value(const struct key_part *part, const uint8_t *bytes, uint32_t len)
{
    /* A null is only its marker byte. */
    if (len == 1)
        return 0;
    uint64_t value =
        is_integer(part) ? read_integer(part, bytes, len) : hash_value(part, bytes, len);
    return (uint32_t)(value * GOLDEN_RATIO >> (64 - KEY_BUCKET_BITS));
}

uint32_t key_bucket_of_sorted_text(const struct key_part *part, const uint8_t *bytes, uint32_t len)
{
    uint8_t zero = part->desc ? 0xff : 0;
    /* A zero is encoded as two bytes. The second one takes the place of the marker. */
    for (uint32_t i = 2; i < len; i++)
        if (bytes[i - 1] == zero)
            return key_bucket_of_value(part, bytes + i, len - i);
    return 0;
}

uint32_t key_bucket_of_row_id(const struct key_part *part, const uint8_t *bytes, uint32_t len)
{
    uint64_t id = len > 1 && is_integer(part) ? read_integer(part, bytes, len) : 0;
    return id >> 63 ? (uint32_t)(id >> KEY_ROW_ID_BUCKET_SHIFT) % KEY_BUCKETS
                    : key_bucket_of_value(part, bytes, len);
}
