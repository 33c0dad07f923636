/* exclusion_order.h: finds the rows of an UPDATE that a subscriber could not replay in order.
 *
 * Cairn checks an exclusion constraint at the end of a statement, but PostgreSQL checks it after
 * each row. A row is in the way if its old value conflicts with the new value of an earlier row.
 */
#ifndef CAIRN_EXECUTOR_WRITE_EXCLUSION_ORDER_H
#define CAIRN_EXECUTOR_WRITE_EXCLUSION_ORDER_H

#include "executor/write/write_int.h"

/* The state for one constraint. It starts zeroed. */
struct exclusion_order {
    struct batch_list taken; /* The new keys of the rows so far. */
    uint64_t cost;           /* The comparisons made plus the bytes kept. */
    bool has_freed_key;      /* Whether a row of the last call gives up a key. */
};

/* Flags the dense rows that are in the way of an earlier row of this or a former call. Rows are
 * compared in pairs, so after some thousands, every row whose key changes is flagged. */
int exclusion_order_flag(struct exclusion_order *order, struct target *t, uint32_t index,
                         struct batch *old, struct batch *new_rows, bool *is_in_way,
                         struct err *err) MUST_CHECK;
/* Forgets the rows, and frees their memory. */
void exclusion_order_reset(struct exclusion_order *order);

#endif
