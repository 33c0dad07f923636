/* vector_search.h: finds the entries of a vector index that are probably nearest to a point.
 *
 * A search for the best n entries reads partitions in the order of their centroids, and keeps the
 * 8n entries with the best estimated scores. It has read enough when its last `patience` partitions
 * have contributed at most 2.5 % of the best n. If they have contributed as few to the best 8n,
 * fewer partitions prove that. For sparse vectors and Jaccard distances, the patience grows with
 * the number of partitions that have contributed. The caller takes the row keys, computes the exact
 * distances, and may then continue with a larger n.
 *
 * A sweep relies on no estimate. It reads all partitions, and takes every entry that can be within
 * a given score.
 *
 * A row key is taken at most once, even if the index has outdated entries for it.
 */
#ifndef CAIRN_EXTENSIONS_VECTOR_INDEX_VECTOR_SEARCH_H
#define CAIRN_EXTENSIONS_VECTOR_INDEX_VECTOR_SEARCH_H

#include "base/hashmap.h"
#include "extensions/vector/index/vector_directory.h"

struct vector_search {
    /* The caller sets these members, and zeroes the others. */
    struct vector_index index;
    struct kv_read read;
    struct arena *arena;
    const float *query;
    uint32_t patience;
    double share_min; /* The search reads at least this share of the partitions. */

    uint32_t aim;
    uint64_t entries_read;      /* This includes repeated reads. */
    struct kv_scan_stats stats; /* Of the last scan. */

    struct vector_directory *directory;
    /* A heap of the unread partitions. The others follow it, with the nearest last. */
    struct ranked_item *partitions;
    struct ranked_item *best; /* A heap of the kept entries, with the worst of them on top. */
    struct kept_entry *entries;
    uint32_t unread_count, kept_count, kept_max;
    struct hashmap taken;
};

int vector_search_open(struct vector_search *search, struct err *err) MUST_CHECK;
/* The search may be zeroed. */
void vector_search_close(struct vector_search *search);

/* Raises the number of entries to look for. The search starts again if it has kept too few.
 * Returns false if it cannot find more entries, or lacks the memory. */
bool vector_search_aim(struct vector_search *search, uint32_t count);
/* Returns how many more partitions must be read at least. */
uint32_t vector_search_lacks(struct vector_search *search);
/* Reads that many partitions, or fewer, with one scan. Stops early and sets *is_full when the
 * search has more than `entries_max` entries or too little memory, after which it can only be
 * closed. */
int vector_search_read(struct vector_search *search, uint32_t count, uint64_t entries_max,
                       bool *is_full, struct err *err) MUST_CHECK;

/* Once no partitions are lacking, these append a point span (struct kv_span) for each row key that
 * has not been taken. The first takes the best entries, and the second the entries whose true score
 * may be below `score`. */
void vector_search_take_best(struct vector_search *search, struct buf *spans);
void vector_search_take_rivals(struct vector_search *search, float score, struct buf *spans);
/* Returns true if the codes cannot tell the worst kept entry from the best one, or from a row with
 * this true score. Better rows may then be among the entries that were not kept. */
bool vector_search_is_crowded(const struct vector_search *search, float score);

struct vector_sweep {
    float score;
    struct buf *spans; /* It receives the row keys, as above. */
    /* The sweep gives up if a row costs as much as `row_cost` entries, and the search's entries and
     * the new rows together cost more than `entries_max`. */
    double row_cost, entries_max;
    uint32_t position; /* The next partition in the directory. */
};

/* Continues a sweep with one scan. *is_full has the meaning that it has for vector_search_read. */
int vector_search_sweep(struct vector_search *search, struct vector_sweep *sweep, bool *is_full,
                        struct err *err) MUST_CHECK;

#endif
