/* exclusion_order.h: finds the dependencies that an exclusion constraint adds to update_order.h.
 *
 * A row must follow each row whose old value conflicts with its new value.
 */
#ifndef CAIRN_EXECUTOR_WRITE_EXCLUSION_ORDER_H
#define CAIRN_EXECUTOR_WRITE_EXCLUSION_ORDER_H

#include "executor/write/update_order.h"
#include "executor/write/write_int.h"

/* The state for one constraint. It starts zeroed. */
struct exclusion_order {
    struct batch_list freed,
        taken;          /* The old and the new keys, each followed by its row's number. */
    bool has_freed_key; /* Whether a row of the last call gives up a key. */
};

/* Notes the keys of dense rows, which are numbered from rows->row_count on. Keys are compared in
 * pairs, so after some thousands, every row whose key changes is split instead. */
int exclusion_order_add(struct exclusion_order *order, struct target *t, uint32_t index,
                        struct batch *old, struct batch *new_rows, struct update_order *rows,
                        struct err *err) MUST_CHECK;
/* Compares the keys, and passes the dependencies to `rows`. */
int exclusion_order_finish(const struct exclusion_order *order, struct target *t, uint32_t index,
                           struct update_order *rows, struct err *err) MUST_CHECK;
/* Forgets the keys, and frees their memory. */
void exclusion_order_reset(struct exclusion_order *order);

#endif
