/* field_sort.h: a stable radix sort of row numbers by a list of fields.
 *
 * A field gives each row either an unsigned number of a few bits or a byte string. The sort packs
 * as many leading bits of the fields as fit into one word for each row, above the row's number:
 *
 *     | field 0 | field 1 | first bits of field 2 | row |
 *
 * It sorts the words, most significant digit first. Rows that tie get new words with the next bits
 * and are sorted again. Most sorts therefore move eight bytes a row and never read their last keys.
 */
#ifndef CAIRN_EXECUTOR_ROWS_FIELD_SORT_H
#define CAIRN_EXECUTOR_ROWS_FIELD_SORT_H

#include "base/column.h"

enum sort_field_kind {
    SORT_FIELD_VALIDITY, /* 0 for a null and 1 for a value. */
    SORT_FIELD_BOOL,
    SORT_FIELD_INT16,
    SORT_FIELD_INT32,
    SORT_FIELD_INT64,
    SORT_FIELD_UINT64,
    SORT_FIELD_INT128_HIGH,
    SORT_FIELD_INT128_LOW,
    SORT_FIELD_FLOAT32,
    SORT_FIELD_FLOAT64,
    SORT_FIELD_BYTES, /* Views in memcmp order. The views of nulls must be empty. */
};

struct sort_field {
    enum sort_field_kind kind;
    bool is_descending;
    const void *data;
    const uint64_t *valid; /* All nulls tie. A validity field before this one orders them. */
    uint64_t base;         /* The lowest code, which is subtracted from all codes. */
    uint32_t bit_count;    /* The bits that remain after that, or 0 if all rows tie. */
};

typedef int sort_task_fn(void *ctx, uint32_t index, uint32_t worker, struct err *err);

/* Runs the tasks of a sort, possibly on several cores, and waits for them. */
struct sort_runner {
    int (*run)(void *owner, uint32_t task_count, sort_task_fn *fn, void *ctx, struct err *err);
    void *owner;
};

/* The result of a sort. The caller frees `words`. */
struct row_order {
    uint64_t *words;
    uint64_t row_mask;
};

enum { FIELD_SORT_ROW_BYTES = 16 }; /* The caller charges this much for each row. */

static inline uint32_t row_order_at(const struct row_order *order, uint32_t position)
{
    return (uint32_t)(order->words[position] & order->row_mask);
}

/* Sets `base` and `bit_count` of a field that is not a string. */
void sort_field_measure(struct sort_field *field, uint32_t row_count);

/* Sorts the rows 0 to row_count - 1. No number field may have a bit_count of 0. `runner` may be
 * NULL. Fails if the statement is canceled. */
MUST_CHECK int field_sort(const struct sort_field *fields, uint32_t field_count, uint32_t row_count,
                          const struct sort_runner *runner, struct row_order *out, struct err *err);

#endif
