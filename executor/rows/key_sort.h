/* key_sort.h: millions of keys (bytes, memcmp order) into their order.
 *
 * Keys of one index have most of their bytes in common: markers, and the high bytes of numbers. The
 * first eight places in which any differ are gathered into one word a key, and those words are
 * sorted by their digits, the highest first, until a bucket is small or in order. Whole keys are
 * compared only where words are equal. Stable; gives way by compute.h.
 */
#ifndef CAIRN_EXECUTOR_ROWS_KEY_SORT_H
#define CAIRN_EXECUTOR_ROWS_KEY_SORT_H

#include "base/column.h"
#include "base/err.h"

struct key_ref {
    uint64_t word;       /* the sort's own */
    uint32_t batch, row; /* its key is keys[batch][row] */
};

/* spare: room for n more. Fails when the statement is ended. */
int key_sort(struct key_ref *refs, struct key_ref *spare, size_t n, struct bytes_view *const *keys,
             struct err *err) MUST_CHECK;

#endif
