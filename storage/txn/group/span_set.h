/* span_set.h: which keys a transaction has read or written in a group. Pure, bounded.
 *
 * A set may say that it holds a key that was never added, never the opposite. Keys count by their
 * first SPAN_KEY_BYTES, and a set that is full joins neighbouring spans with what lies between.
 *
 *     place := storage (8 bytes, big end first), key filled up with zeros, its length (1 byte)
 *
 * Places compare as bytes in the order of their keys. All zeros is an empty set.
 */
#ifndef CAIRN_STORAGE_TXN_SPAN_SET_H
#define CAIRN_STORAGE_TXN_SPAN_SET_H

#include "storage/kv.h"

enum { SPAN_KEY_BYTES = 55, SPAN_PLACE_BYTES = 8 + SPAN_KEY_BYTES + 1, SPAN_SET_MAX = 512 };

struct span_range {
    uint8_t first[SPAN_PLACE_BYTES], last[SPAN_PLACE_BYTES];
};

struct span_set {
    struct span_range *ranges; /* ascending, disjoint */
    uint32_t n, cap;
};

void span_set_done(struct span_set *set);
void span_set_add(struct span_set *set, storage_id storage, const struct kv_span *span);
void span_set_add_all(struct span_set *set, const struct span_set *other);
bool span_set_has(const struct span_set *set, storage_id storage, const struct kv_span *span);
/* Have they a key in common? */
bool span_sets_meet(const struct span_set *a, const struct span_set *b);

static inline size_t span_set_bytes(const struct span_set *set)
{
    return set->cap * sizeof *set->ranges;
}

#endif
