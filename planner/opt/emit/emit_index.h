/* emit_index.h: writes the index-related parts of a plan, which describe how index entries are
 * built and how indexes are searched. */
#ifndef CAIRN_PLANNER_OPT_EMIT_EMIT_INDEX_H
#define CAIRN_PLANNER_OPT_EMIT_EMIT_INDEX_H

#include "planner/opt/node/opt.h"

/* Emits the list plan_target.indexes for the table `rel`. `row` is a node that outputs all columns
 * of `rel`. Returns 0 or an error code. */
int emit_indexes(struct planner *p, const struct rel *rel, const struct pnode *row,
                 struct plan_list *out, struct err *err) MUST_CHECK;
/* Emits the Key Set Scan node `n`, whose children are already emitted at `kids`. Returns 0 or an
 * error code. */
int emit_key_scan(struct planner *p, struct pnode *n, const plan_off *kids, plan_off *out,
                  struct err *err) MUST_CHECK;
/* Works like emit_key_scan for a Vector Scan. */
int emit_vector_scan(struct planner *p, struct pnode *n, const plan_off *kids, plan_off *out,
                     struct err *err) MUST_CHECK;
/* Appends the EXPLAIN title and details of the Key Set Scan node `n`. */
void describe_key_scan(struct planner *p, const struct pnode *n, struct buf *title,
                       struct buf *details);

#endif
