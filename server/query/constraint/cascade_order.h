/* cascade_order.h: decides whether the referential actions of a statement may run in any order.
 *
 * PostgreSQL runs the actions row by row. One statement for many keys is much cheaper, but it
 * changes the order in which rows are deleted and checked. That order cannot be observed if, among
 * all tables that the actions can reach:
 *
 * 1. no table has a trigger or a rule for the operation that is applied to it;
 * 2. all foreign keys of one table have the same kind of action, so that no check depends on
 *    whether another action has already run;
 * 3. there is no SET DEFAULT, and SET NULL changes only a single column that nothing references.
 */
#ifndef CAIRN_SERVER_QUERY_CONSTRAINT_CASCADE_ORDER_H
#define CAIRN_SERVER_QUERY_CONSTRAINT_CASCADE_ORDER_H

#include <stdint.h>

/* Returns true if the ON DELETE actions for these tables may run in any order, in which case all
 * keys can be passed as arrays. This is the trigger_host.is_order_free callback. */
bool cascade_is_order_free(void *session, const uint32_t *table_oids, uint32_t count);

struct session;
struct cat_object;
/* Returns the same for the ON UPDATE actions of a table. No referencing table may have a trigger, a
 * rule, partitions or two keys to the table, and nothing may reference the changed columns. */
bool cascade_is_update_order_free(struct session *s, const struct cat_object *parent);

#endif
