/* bind_verify.h: does what an object has stored still bind?
 *
 * Bound text names the fields of rows as they were called, and ROW(...) has as many as the type
 * had: who changes a row type asks this of all that may use it.
 */
#ifndef CAIRN_PLANNER_BIND_BIND_VERIFY_H
#define CAIRN_PLANNER_BIND_BIND_VERIFY_H

#include "planner/bind/planner_options.h"

/* Its query, defaults, checks and index expressions; a view's columns must keep their types. */
int bind_verify(const struct planner_options *options, const struct cat_object *obj,
                struct arena *arena, struct err *err) MUST_CHECK;

#endif
