/* update_order.h: finds an order in which a subscriber can replay the rows of an UPDATE.
 *
 * Cairn checks unique keys at the end of a statement, but PostgreSQL checks them after each row. A
 * row that takes a key must therefore follow the row that gives it up. These dependencies form a
 * graph, which is sorted topologically. One row of each cycle is *split* into a delete, which
 * precedes all updates, and an insert, which follows them.
 *
 * Rows are numbered from 0. Their keys are matched by a sort, which spills. The graph stays in
 * memory, and a row is also split if a dependency on it does not fit.
 */
#ifndef CAIRN_EXECUTOR_WRITE_UPDATE_ORDER_H
#define CAIRN_EXECUTOR_WRITE_UPDATE_ORDER_H

#include "executor/sorter.h"

/* The state of a row. The last two mean that it is split. */
enum update_state { UPDATE_UNSEEN, UPDATE_ON_PATH, UPDATE_RANKED, UPDATE_SPLIT, UPDATE_DELETED };

struct update_order {
    struct exec *x;
    uint64_t row_count; /* The caller counts the rows. */
    bool is_changed;    /* Whether a row is split, or depends on a later one. */
    bool has_keys;
    struct sorter keys;
    struct buf states; /* A byte for each row, up to the last one that is not UPDATE_UNSEEN. */
    struct buf edges;
    /* For each row, one more than the index of its next edge, and later its rank, or NULL. */
    uint32_t *links;
    uint64_t charged_bytes;
};

void update_order_init(struct update_order *order, struct exec *x);
/* Forgets all rows, and frees their memory. */
void update_order_clear(struct update_order *order);
/* Notes the old and new keys in one index of `count` rows, from order->row_count on. A row without
 * an entry has an empty key. Sets *has_freed_key if a row gives up a key. */
int update_order_add_keys(struct update_order *order, uint32_t index, const struct bytes_view *from,
                          const struct bytes_view *to, uint32_t count, bool *has_freed_key,
                          struct err *err) MUST_CHECK;
/* Makes `taker` follow `giver`. All rows must have been counted. */
void update_order_depend(struct update_order *order, uint64_t taker, uint64_t giver);
/* Splits a row. `state` is UPDATE_DELETED if the caller has already captured the delete. */
void update_order_split(struct update_order *order, uint64_t row, enum update_state state);
/* Matches the keys, breaks the cycles, and ranks the rows. */
int update_order_finish(struct update_order *order, struct err *err) MUST_CHECK;

enum update_state update_order_state(const struct update_order *order, uint64_t row);
/* Returns the number by which a row is sorted. That of a split row is INT64_MAX. */
int64_t update_order_rank(const struct update_order *order, uint64_t row);

#endif
