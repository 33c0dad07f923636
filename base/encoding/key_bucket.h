/* key_bucket.h: maps the values of a distribution column to buckets, and buckets to shards
 * (resharding.md, H1).
 *
 * These functions are stored formats. Every node must compute the same results forever.
 */
#ifndef CAIRN_BASE_ENCODING_KEY_BUCKET_H
#define CAIRN_BASE_ENCODING_KEY_BUCKET_H

#include "base/encoding/key.h"
#include "base/hash.h"

/* How the leading key parts of a physical table (kv_schema.n_hash_parts) determine the shard. The
 * values are stored. */
enum key_hash_method {
    KEY_HASH_PREFIX, /* A hash of the bytes of all these parts. */
    KEY_HASH_VALUE,  /* The bucket of the value of the last of these parts. */
    KEY_HASH_ROW_ID, /* The last of these parts is a row ID. If negative, it contains its bucket. */
    /* As KEY_HASH_PREFIX, but a hash of the whole key if one of these parts is null (version
     * 13). */
    KEY_HASH_UNLESS_NULL,
    /* As KEY_HASH_VALUE, for a part that holds a sort key, a zero byte and a text. Only the text is
     * hashed, because sort keys differ between versions of ICU (version 13). */
    KEY_HASH_SORTED_TEXT,
};

enum {
    KEY_BUCKET_BITS = 10,
    KEY_BUCKETS = 1 << KEY_BUCKET_BITS,
    /* A negative row ID has its bucket in the bits that follow the sign. */
    KEY_ROW_ID_BUCKET_SHIFT = 63 - KEY_BUCKET_BITS,
};

/* Returns the bucket of the value in one well-formed key part of `len` bytes. It does not depend on
 * the sort order of the part or on the width of an integer. */
uint32_t key_bucket_of_value(const struct key_part *part, const uint8_t *bytes, uint32_t len);
/* Returns the bucket of the text in a part that KEY_HASH_SORTED_TEXT describes. */
uint32_t key_bucket_of_sorted_text(const struct key_part *part, const uint8_t *bytes, uint32_t len);
/* Returns the bucket of a part that holds a hidden row ID. */
uint32_t key_bucket_of_row_id(const struct key_part *part, const uint8_t *bytes, uint32_t len);

/* Each shard has a contiguous range of buckets. */
static inline uint32_t key_bucket_shard(uint32_t bucket, uint32_t n_shards)
{
    return bucket * n_shards >> KEY_BUCKET_BITS;
}

/* Returns the shard for KEY_HASH_PREFIX. Each shard has a contiguous range of hash values. */
static inline uint32_t key_prefix_shard(const uint8_t *prefix, size_t len, uint32_t n_shards)
{
    return (uint32_t)((uint128)hash_bytes(prefix, len, 0) * n_shards >> 64);
}

#endif
