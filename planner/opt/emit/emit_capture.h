/* emit_capture.h: emits what a writing operator needs for logical replication. */
#ifndef CAIRN_PLANNER_OPT_EMIT_EMIT_CAPTURE_H
#define CAIRN_PLANNER_OPT_EMIT_EMIT_CAPTURE_H

#include "planner/catalog/publication/capture_spec.h"
#include "planner/opt/node/opt.h"

/* Binds a row filter over the columns of `rel`, which may be a partition of the filter's table. */
int emit_capture_bind_filter(struct planner *p, const struct rel *rel,
                             const struct published *published, struct expr **out,
                             struct err *err) MUST_CHECK;
/* Returns plan_target.capture. `filters` has a program for each of spec->filters. */
plan_off emit_capture(struct planner *p, const struct capture_spec *spec, const plan_off *filters);
/* Returns plan_target.identity_error. `has_set` says whether existing rows get new values. */
plan_off emit_identity_error(struct planner *p, const struct rel *rel, uint8_t command,
                             bool has_set);

#endif
