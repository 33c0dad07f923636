/* datetime_path.h: keeps the entries of an index independent of the reported version.
 *
 * Under version 18, .datetime() without a template reads zone abbreviations. A path can suppress
 * the error that version 15 gives for them, so the two versions would compute different entries.
 * If nothing suppresses the error, the version decides only whether a row can be stored.
 */
#ifndef CAIRN_PLANNER_BIND_DATETIME_PATH_H
#define CAIRN_PLANNER_BIND_DATETIME_PATH_H

#include "planner/bind/binder.h"

/* Checks a partition key, or an expression of a new index. Under version 18, fails with
 * feature_not_supported (0A000) if it gives such a path to a jsonb_path_ function or operator. */
int datetime_path_check(const struct binder *b, const struct expr *e, struct err *err) MUST_CHECK;
/* Makes such paths in the expression of an index follow version 15. Under version 18, the result
 * matches no expression of a query. */
int datetime_path_pin(const struct binder *b, struct expr **e, struct err *err) MUST_CHECK;

#endif
