/* emit_fragment.h: writes exchanges and the fragments below them into the plan. */
#ifndef CAIRN_PLANNER_OPT_EMIT_EMIT_FRAGMENT_H
#define CAIRN_PLANNER_OPT_EMIT_EMIT_FRAGMENT_H

#include "planner/opt/node/opt.h"

/* A fragment for other nodes while it is being written. */
struct fragment_draft {
    uint32_t *inputs; /* The offsets of the exchanges that it reads. */
    uint32_t input_count;
    uint32_t input_capacity;
    bool may_have_values; /* The current expression may contain gateway values (portable.h). */
};

/* Writes an EXCHANGE node and its fragment. `merge` has the keys of the order that it keeps. */
MUST_CHECK int emit_exchange(struct planner *p, struct pnode *n, struct plan_list merge,
                             plan_off *out, struct err *err);
/* Replaces a gateway value by a subplan that reads it from a broadcast of one row. */
MUST_CHECK int emit_gateway_value(struct planner *p, struct expr *value, struct expr **out,
                                  struct err *err);

#endif
