/* key_ranges.h: converts point lookups of nearby integer keys into range scans.
 *
 * Rows that are requested together, such as the rows inserted in one hour, often have nearby IDs.
 * One point lookup costs as much as scanning dozens of rows. Each run of nearby keys is therefore
 * read as one span, and the rows that were not requested are discarded.
 */
#ifndef CAIRN_EXECUTOR_KEY_RANGES_H
#define CAIRN_EXECUTOR_KEY_RANGES_H

#include "storage/kv.h"

struct key_ranges {
    struct kv_scan_spec spec; /* The range scan to run instead of the point lookups. */
    struct near_run *runs;    /* One run of nearby keys for each key range (span) of `spec`. */
    uint32_t key_column;      /* The position of the key column among the columns of `spec`. */
    uint32_t n_columns;       /* The number of columns that the caller requested. */
    /* Whether the caller wants to know, for each row, which of its lookups found the row. */
    bool with_span;
    uint64_t flip; /* The XOR mask that turns a column value into its encoded key. */
};

/* Builds near->spec from the point lookups in `points`. Returns false if the point lookups should
 * be run unchanged. The lookups must not take locks or run under SERIALIZABLE, because the rows
 * between the keys would count as read. */
bool key_ranges_init(struct key_ranges *near, const struct kv_scan_spec *points,
                     struct arena *arena);
/* Converts a batch read with near->spec into the result of the original point lookups. */
void key_ranges_filter_batch(const struct key_ranges *near, struct batch *b);

#endif
