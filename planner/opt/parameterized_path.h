/* parameterized_path.h: a relation that no look-up reaches, planned once more with the keys of one
 * outer row: a partitioned table, or a subquery whose arms each read a table (UNION ALL, a view
 * with groups). A few rows that are joined to it then read its indexes, and not all of it. */
#ifndef CAIRN_PLANNER_OPT_PARAMETERIZED_PATH_H
#define CAIRN_PLANNER_OPT_PARAMETERIZED_PATH_H

#include "planner/opt/node/opt.h"

/* The tables that rel, which has a plan already, reads; 0: it may not be planned again. */
uint32_t count_tables_again(const struct planner *p, const struct rel *rel);
/* Leaves rel as it was. */
int plan_again(struct planner *p, struct rel *rel, struct expr **terms, uint32_t n_terms,
               struct pnode **out, struct err *err) MUST_CHECK;

#endif
