/* single_row_pullup.h: FROM doc, to_tsquery($1) q WHERE words @@ q. A join looks rows up by
 * equalities alone, so what a relation of one row gives to any other operator is put in its
 * column's place: there an index can search by it. The relation stays, for who else reads it. */
#ifndef CAIRN_PLANNER_REWRITE_SINGLE_ROW_PULLUP_H
#define CAIRN_PLANNER_REWRITE_SINGLE_ROW_PULLUP_H

#include "planner/opt/node/opt.h"

/* After subqueries were pulled up. */
int use_one_rows(struct planner *p, struct query *q, struct err *err) MUST_CHECK;

#endif
