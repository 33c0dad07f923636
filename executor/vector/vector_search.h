/* vector_search.h: finds the entries of a vector index that are probably nearest to a point.
 *
 * A search reads partitions in the order of their centroids, and keeps an estimated score for each
 * entry. It has read enough for the best n entries when its last `patience` partitions have
 * contributed less than a tenth of them. The caller takes their row keys, computes the exact
 * distances, and may then continue with a larger n.
 *
 * A row key is taken at most once, even if the index has outdated entries for it.
 */
#ifndef CAIRN_EXECUTOR_VECTOR_VECTOR_SEARCH_H
#define CAIRN_EXECUTOR_VECTOR_VECTOR_SEARCH_H

#include "base/hashmap.h"
#include "executor/vector/vector_directory.h"

struct vector_search {
    /* The caller sets these members, and zeroes the others. */
    struct vector_index index;
    struct kv_read read;
    struct arena *arena;
    const float *query;
    uint32_t patience;
    double share_min; /* The search reads at least this share of the partitions. */

    uint64_t entry_count;
    uint32_t partitions_read;
    struct kv_scan_stats stats;

    struct vector_directory *directory;
    struct ranked_item *unread; /* A heap of the remaining partitions. */
    struct ranked_item *best;   /* A heap of the best entries, with the worst of them on top. */
    uint32_t unread_count, best_count, best_max;
    struct entry_block *blocks;
    struct hashmap taken;
};

int vector_search_open(struct vector_search *search, struct err *err) MUST_CHECK;
/* The search may be zeroed. */
void vector_search_close(struct vector_search *search);

/* Sets the number of entries to look for. */
void vector_search_aim(struct vector_search *search, uint32_t count);
/* Returns how many more partitions must be read at least. */
uint32_t vector_search_lacks(struct vector_search *search);
/* Reads that many partitions, or fewer, with one scan. Stops early and sets *is_full when the search
 * has more than `entries_max` entries or too little memory, after which it can only be closed. */
int vector_search_read(struct vector_search *search, uint32_t count, uint64_t entries_max,
                       bool *is_full, struct err *err) MUST_CHECK;

/* These append a point span (struct kv_span) for each row key that has not been taken. The first
 * takes the best entries, and the second the entries whose true score may be below `score`. */
void vector_search_take_best(struct vector_search *search, struct buf *spans);
void vector_search_take_rivals(struct vector_search *search, float score, struct buf *spans);

#endif
