/* sort_by.h: binds the direction and null ordering of one ORDER BY key of a query, aggregate or
 * window.
 *
 * USING accepts the ordering operators < and >, and for strings also ~<~ and ~>~, which compare
 * bytes. sort_by_bind fails with wrong_object_type (42809) for an operator that is not an ordering
 * operator, with undefined_function (42883) if the type lacks the operator, and with
 * feature_not_supported (0A000) for bytewise ordering of a string that has an ICU collation.
 */
#ifndef CAIRN_PLANNER_BIND_SORT_BY_H
#define CAIRN_PLANNER_BIND_SORT_BY_H

#include "planner/bind/binder.h"

int sort_by_bind(struct binder *b, const struct ast_sort_by *by, const struct expr *key, bool *desc,
                 bool *nulls_first, struct err *err) MUST_CHECK;
/* Returns true for USING ~<~ and ~>~, which ignore the database's locale. */
bool sort_by_is_bytewise(const struct ast_sort_by *by);
/* Applies sort_by_bind to the sort key of an aggregate or a window. May replace order->expr. */
MUST_CHECK int sort_by_bind_order(struct binder *b, const struct ast_sort_by *by,
                                  struct expr_order *order, struct err *err);

#endif
