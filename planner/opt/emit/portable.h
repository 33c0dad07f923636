/* portable.h: decides which expressions and operators can run on a node that has no session.
 *
 * A fragment knows the statement's parameters, its time zone and its date style. An expression that
 * needs more of the session can still be part of a fragment if it has one value for the whole
 * statement, such as current_date or an uncorrelated subquery. The gateway computes such a "gateway
 * value" and broadcasts it.
 */
#ifndef CAIRN_PLANNER_OPT_EMIT_PORTABLE_H
#define CAIRN_PLANNER_OPT_EMIT_PORTABLE_H

#include "planner/opt/node/opt.h"

/* Returns whether any part of `e`, which may be NULL, depends on the session. */
bool portable_needs_session(const struct expr *e);
/* Returns whether `e` depends on the session and has one value for the whole statement. */
bool portable_is_gateway_value(const struct planner *p, const struct expr *e);
/* Returns whether `e` must follow a setting that changes between two fetches. That excludes now()
 * and the date and time arithmetic of a gateway value, such as current_date. */
bool portable_reads_settings(const struct planner *p, const struct expr *e);
/* Returns whether a fragment can evaluate the expressions of `n`. The children are not examined. */
bool portable_node(const struct planner *p, const struct pnode *n, bool with_gateway_values);

#endif
