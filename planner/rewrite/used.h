/* used.h: removal of one output column of a query. opt.h declares the rest of used.c. */
#ifndef CAIRN_PLANNER_REWRITE_USED_H
#define CAIRN_PLANNER_REWRITE_USED_H

#include "planner/opt/node/opt.h"

/* Replaces a target that no other query reads by NULL, unless `q` itself needs it or computing it
 * has an effect. Returns whether anything changed. */
bool drop_unused_target(struct planner *p, struct query *q, uint32_t target);
/* Allocates p->used and p->known for the current relations, with no column in use. */
void reset_used(struct planner *p);
/* Marks the columns that `q` reads. */
void mark_used(struct planner *p, struct query *q);
/* Replaces the unmarked columns of views and of subqueries in FROM by NULL, which may leave further
 * columns unused. Returns false if there were none. */
bool drop_unused_columns(struct planner *p);

#endif
