/* exclusion_batch.h: finds out which of many written rows violate an exclusion constraint.
 *
 * A search for each row costs several requests. Instead, one search of the inverted index finds the
 * candidates for all rows. The rows are sorted by the values that the constraint compares with =
 * and by the start of their ranges, so each candidate is compared only with the rows near it.
 */
#ifndef CAIRN_EXECUTOR_WRITE_EXCLUSION_BATCH_H
#define CAIRN_EXECUTOR_WRITE_EXCLUSION_BATCH_H

#include "executor/key_stream.h"
#include "executor/write/write_int.h"

struct exclusion_batch {
    struct target *t;
    uint32_t index;
    const struct index_input *in;      /* The written rows. No key column is null. */
    const struct bytes_view *row_keys; /* Their table keys, by row number. */
    bool *has_conflict;                /* The result, by row number. */
    struct exclusion_extent *extents;  /* Set by exclusion_batch_search. */
};

/* Sets *out to a stream that has the keys of all rows that conflict with a written one. It is NULL
 * if separate searches are likely to be cheaper. */
int exclusion_batch_search(struct exclusion_batch *batch, struct key_streams *all,
                           struct key_stream **out, struct err *err) MUST_CHECK;
/* Marks the written rows that conflict with one of `others`, which have all columns of the table
 * followed by their keys. */
int exclusion_batch_compare(const struct exclusion_batch *batch, struct batch *others,
                            struct err *err) MUST_CHECK;

#endif
