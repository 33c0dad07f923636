/* subquery_keys.h: the keys for which a subquery's cache holds rows, if it does not hold all.
 *
 * The keys of a batch of outer rows become runtime filters (key_filter.h) for the scans of the plan
 * that reads the rows of all keys. A scan may ignore a filter, so the result can have any part of
 * the rows of other keys. It has all rows of a key that every filter admits, and only such a key is
 * called covered. A key with a null is covered too, because it has no rows.
 */
#ifndef CAIRN_EXECUTOR_OP_SUBQUERY_SUBQUERY_KEYS_H
#define CAIRN_EXECUTOR_OP_SUBQUERY_SUBQUERY_KEYS_H

#include "executor/exec_int.h"
#include "executor/key_filter.h"

struct subquery_keys {
    uint32_t count;          /* The number of key columns. */
    const uint32_t *columns; /* Their positions in the plan's output. */
    const uint32_t *types;
    struct key_filter *filters; /* One for each column. Without any filter, all keys are covered. */
    struct mem_account *account;
};

void subquery_keys_init(struct subquery_keys *keys, struct exec *x, const uint32_t *columns,
                        const uint32_t *types, uint32_t count);
/* Frees the filters, which no scan may still have, and leaves the struct reusable. */
void subquery_keys_clear(struct subquery_keys *keys);

/* Returns whether the type of some column suits a filter, and a scan of `all` supplies it. `all`
 * must not have started. */
bool subquery_keys_may_filter(const struct subquery_keys *keys, struct op *all);
/* Gives the scans of `all` filters that cover the rows of `values`, which has a flat vector for
 * each key column and no selection. The scans have them until `all` is rewound or released. */
void subquery_keys_filter(struct subquery_keys *keys, struct op *all, const struct batch *values);

/* Returns whether the key in row `row` of `values` is covered. */
bool subquery_keys_cover(const struct subquery_keys *keys, const struct batch *values,
                         uint32_t row);

/* Estimates of the number of distinct keys in a batch. */
struct subquery_key_counts {
    uint32_t all, uncovered;
};
struct subquery_key_counts subquery_keys_count(const struct subquery_keys *keys,
                                               const struct batch *values);

#endif
