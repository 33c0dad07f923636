/* birth_order.h: returns the rows of a short scan in the order of their insertion.
 *
 * The operator is read ahead. If it ends within plan_birth_order.rows_max rows, these are sorted
 * and returned as one batch. Otherwise all rows keep the order in which they come.
 */
#ifndef CAIRN_EXECUTOR_BIRTH_ORDER_H
#define CAIRN_EXECUTOR_BIRTH_ORDER_H

#include "base/column.h"

struct op;

/* Sorts each run of rows that are equal in the columns `ties` by the integers in `column`. */
void birth_order_sort(struct batch *rows, uint32_t column, const uint32_t *ties,
                      uint32_t tie_count);
/* Takes the place of op->vt->next. It may leave a further batch in op->read_ahead. */
int birth_order_next(struct op *op, uint32_t rows_max, struct batch **out,
                     struct err *err) MUST_CHECK;

#endif
