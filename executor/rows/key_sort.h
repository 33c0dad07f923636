/* key_sort.h: a stable radix sort for large numbers of byte-string keys, in memcmp order.
 *
 * The keys of one index have most of their bytes in common, such as marker bytes and the high bytes
 * of numbers. The sort finds the first eight byte positions in which any keys differ and packs
 * those bytes into one 64-bit word per key. It sorts the words one byte at a time, most significant
 * first, until a bucket is small or already sorted. Whole keys are compared only if their words are
 * equal.
 *
 * The sort yields to other fibers through compute.h.
 */
#ifndef CAIRN_EXECUTOR_ROWS_KEY_SORT_H
#define CAIRN_EXECUTOR_ROWS_KEY_SORT_H

#include "base/column.h"
#include "base/err.h"

struct key_ref {
    uint64_t word;       /* Scratch space for the sort. */
    uint32_t batch, row; /* The position of the key, which is keys[batch][row]. */
};

/* Sorts the `n` references in `refs` by their keys. `spare` is scratch space for `n` more
 * references. Fails if the statement is canceled. */
int key_sort(struct key_ref *refs, struct key_ref *spare, size_t n, struct bytes_view *const *keys,
             struct err *err) MUST_CHECK;

#endif
