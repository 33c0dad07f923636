/* emit_index.h: indexes in a plan: how their entries are made and searched. */
#ifndef CAIRN_PLANNER_OPT_EMIT_EMIT_INDEX_H
#define CAIRN_PLANNER_OPT_EMIT_EMIT_INDEX_H

#include "planner/opt/node/opt.h"

/* plan_target.indexes. row: a node whose outs are the full row of rel. */
int emit_indexes(struct planner *p, const struct rel *rel, const struct pnode *row,
                 struct plan_list *out, struct err *err) MUST_CHECK;
int emit_key_scan(struct planner *p, struct pnode *n, const plan_off *kids, plan_off *out,
                  struct err *err) MUST_CHECK;
/* For EXPLAIN. */
void describe_key_scan(struct planner *p, const struct pnode *n, struct buf *title,
                       struct buf *details);

#endif
