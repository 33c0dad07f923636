/* emit_foreign_write.h: emits what a FIRE operator needs to write to a foreign table. */
#ifndef CAIRN_PLANNER_OPT_EMIT_EMIT_FOREIGN_WRITE_H
#define CAIRN_PLANNER_OPT_EMIT_EMIT_FOREIGN_WRITE_H

#include "planner/opt/node/opt.h"

/* Emits the struct plan_foreign_write of `n`, whose target has been emitted. `set` is the
 * result of emit_columns_set. */
int emit_foreign_write(struct planner *p, const struct pnode *n, struct expr *const *set,
                       plan_off *out, struct err *err) MUST_CHECK;

#endif
