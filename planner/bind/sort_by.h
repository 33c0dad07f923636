/* sort_by.h: the direction of one key of an ORDER BY, of a query, an aggregate or a window.
 *
 * USING takes the operators that order: < and >, and for texts ~<~ and ~>~, which order bytes.
 * Fails: 42809 for any other, 42883 where the type has none such, 0A000 for bytes of a text that
 * has a collation of ICU.
 */
#ifndef CAIRN_PLANNER_BIND_SORT_BY_H
#define CAIRN_PLANNER_BIND_SORT_BY_H

#include "planner/bind/binder.h"

int sort_by_bind(struct binder *b, const struct ast_sort_by *by, const struct expr *key, bool *desc,
                 bool *nulls_first, struct err *err) MUST_CHECK;

#endif
