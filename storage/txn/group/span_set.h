/* span_set.h: a bounded set of the key ranges that a transaction has read or written in a Raft
 * group. These are the predicate locks of SERIALIZABLE. The module does no I/O.
 *
 * The set may have false positives but never false negatives. Only the first SPAN_KEY_BYTES of a
 * key are significant, and a full set merges neighboring ranges together with the gap between them.
 * Each bound of a range is encoded as:
 *
 *     place := physical table ID (8 bytes, big-endian), zero-padded key, key length (1 byte)
 *
 * Comparing two bounds with memcmp gives the order of their keys. A zeroed struct is an empty set.
 */
#ifndef CAIRN_STORAGE_TXN_SPAN_SET_H
#define CAIRN_STORAGE_TXN_SPAN_SET_H

#include "storage/kv.h"

enum { SPAN_KEY_BYTES = 55, SPAN_PLACE_BYTES = 8 + SPAN_KEY_BYTES + 1, SPAN_SET_MAX = 512 };

struct span_range {
    uint8_t first[SPAN_PLACE_BYTES], last[SPAN_PLACE_BYTES];
    uint32_t seq; /* The smallest sequence number among the spans that it covers. */
};

struct span_set {
    struct span_range *ranges; /* The ranges are disjoint and in ascending order. */
    uint32_t n, cap;
};

void span_set_done(struct span_set *set);
void span_set_add(struct span_set *set, storage_id storage, const struct kv_span *span,
                  uint32_t seq);
/* Removes the ranges whose spans were all added with a sequence number of at least `seq`. */
void span_set_remove_since(struct span_set *set, uint32_t seq);
void span_set_add_all(struct span_set *set, const struct span_set *other);
/* Returns whether any key of `span` is in the set. */
bool span_set_has(const struct span_set *set, storage_id storage, const struct kv_span *span);
/* Returns whether the two sets have a key in common. */
bool span_sets_overlap(const struct span_set *a, const struct span_set *b);

static inline size_t span_set_bytes(const struct span_set *set)
{
    return set->cap * sizeof *set->ranges;
}

#endif
