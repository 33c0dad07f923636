/* join_nodes.h: builds and prices the plan node of each join method. */
#ifndef CAIRN_PLANNER_OPT_JOIN_NODES_H
#define CAIRN_PLANNER_OPT_JOIN_NODES_H

#include "planner/opt/join_int.h"

struct pnode *hash_join(struct planner *p, const struct unit *l, const struct unit *r,
                        const struct join_terms *t, uint8_t type);
struct pnode *nested_join(struct planner *p, const struct unit *l, const struct unit *r,
                          struct expr **terms, uint32_t n_terms, const struct join_terms *t,
                          uint8_t type);
/* Returns the cheapest join that looks up the table of `r` by an index, or NULL if none can. */
struct pnode *lookup_join(struct planner *p, const struct unit *l, const struct unit *r,
                          struct expr **terms, uint32_t n_terms, double rows, uint8_t type);
/* Returns a join that runs `r` for each row of `l`, with r->params set from that row. */
struct pnode *apply_join(struct planner *p, const struct unit *l, const struct unit *r,
                         struct expr **terms, uint32_t n_terms, uint8_t type);
/* Removes the computed columns of an outer join's nullable side, such as hash keys, that would be
 * wrong above the join. In a null-extended row, a column computed as coalesce(x, 0) below the join
 * is NULL, whereas the same expression above the join must be 0. */
struct pnode *drop_computed_columns(struct planner *p, struct pnode *join);

#endif
