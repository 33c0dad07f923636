/* order_key.h: separates the value of a sort key from its collation.
 *
 * The binder writes a key with an ICU collation as a call around the value (bind/collate.h), so
 * that two orders are the same only if their collations are. A rule that asks what a key sorts, or
 * that moves a key into or out of a subquery, uses these functions instead of reading the
 * expression. It then holds under every collation.
 */
#ifndef CAIRN_PLANNER_OPT_NODE_ORDER_KEY_H
#define CAIRN_PLANNER_OPT_NODE_ORDER_KEY_H

#include "planner/opt/node/opt.h"

/* Returns the value that `key` sorts, which is `key` itself if it has no ICU collation. */
struct expr *order_key_value(const struct expr *key);
/* Returns the column that `key` sorts, or NULL if its value is not a column. */
struct expr *order_key_column(const struct expr *key);
/* Returns whether rows that are equal in `e` are also equal in `key`. */
bool order_key_follows(const struct expr *key, const struct expr *e);
/* Returns the key that sorts `value` under the collation of `key`. The two values have one type.
 * The result lacks the no-op casts of `value` unless `keeps_casts` is set, which is necessary above
 * an operator that returns only `value` itself. */
struct expr *order_key_move(struct planner *p, const struct expr *key, struct expr *value,
                            bool keeps_casts);
/* Returns whether `own` sorts `value` under the collation of `key`. */
bool order_key_is_moved(const struct expr *own, const struct expr *key, struct expr *value);
/* Returns the key that ORDER BY `value` would have, or `value` if it cannot have one. */
struct expr *order_key_make(struct planner *p, struct expr *value);
/* Returns the order in which the result of a call of min or max comes first among the values that
 * are not NULL. */
struct expr_order order_key_of_extreme(struct planner *p, const struct expr *call);

/* Returns `child` with a column for each of the keys. It is in node.c. */
struct pnode *node_with_keys(struct planner *p, struct pnode *child, const struct expr_order *keys,
                             uint32_t n_keys);

#endif
