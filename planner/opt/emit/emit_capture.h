/* emit_capture.h: emits what a writing operator needs for logical replication. */
#ifndef CAIRN_PLANNER_OPT_EMIT_EMIT_CAPTURE_H
#define CAIRN_PLANNER_OPT_EMIT_EMIT_CAPTURE_H

#include "planner/opt/node/opt.h"

/* Sets target->capture and target->identity_error. `row` has the full row of `rel`, and `has_set`
 * says whether the statement assigns to existing rows. */
int emit_capture(struct planner *p, const struct rel *rel, const struct pnode *row, uint8_t command,
                 bool has_set, struct plan_target *target, struct err *err) MUST_CHECK;

#endif
