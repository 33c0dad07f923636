/* datetime_path.h: keeps a jsonpath whose result depends on the reported version out of indexes.
 *
 * Under version 18, .datetime() without a template reads zone abbreviations. A path can suppress
 * the error that version 15 gives for them, so the two versions would compute different entries.
 */
#ifndef CAIRN_PLANNER_BIND_DATETIME_PATH_H
#define CAIRN_PLANNER_BIND_DATETIME_PATH_H

#include "planner/bind/binder.h"

/* Checks an expression of an index or a partition key. Under version 18, fails with
 * feature_not_supported (0A000) if it gives such a path to a jsonb_path_ function or operator. */
int datetime_path_check(const struct binder *b, const struct expr *e, struct err *err) MUST_CHECK;

#endif
