/* spill_filter.h: a Bloom filter of the keys that a transaction has spilled.
 *
 * A request for a row lock must look into the spill tablet of every other transaction. When memory
 * is short, hundreds of small transactions have one, and the filter avoids nearly all of these
 * lookups. It has a fixed size, so it lets every key pass once a transaction is very large. A
 * transaction that first spilled at another leader has no filter, which is a NULL pointer.
 */
#ifndef CAIRN_STORAGE_TXN_GROUP_SPILL_FILTER_H
#define CAIRN_STORAGE_TXN_GROUP_SPILL_FILTER_H

#include "base/hash.h"

enum { SPILL_FILTER_WORDS = 2048 };

struct spill_filter {
    uint64_t words[SPILL_FILTER_WORDS];
};

static inline uint64_t spill_filter_hash(uint64_t storage, const uint8_t *key, uint32_t key_len)
{
    return hash_bytes(key, key_len, storage);
}

static inline uint64_t spill_filter_bits(uint64_t hash)
{
    return UINT64_C(1) << (hash >> 58) | UINT64_C(1) << (hash >> 52 & 63) |
           UINT64_C(1) << (hash >> 46 & 63);
}

static inline void spill_filter_add(struct spill_filter *filter, uint64_t hash)
{
    if (filter)
        filter->words[hash % SPILL_FILTER_WORDS] |= spill_filter_bits(hash);
}

static inline bool spill_filter_may_have(const struct spill_filter *filter, uint64_t hash)
{
    return !filter || !(spill_filter_bits(hash) & ~filter->words[hash % SPILL_FILTER_WORDS]);
}

#endif
