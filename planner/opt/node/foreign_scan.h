/* foreign_scan.h: plans the scan of a foreign table with the help of its wrapper.
 *
 * The `terms`, `sort`, `limit`, `offset` and `remote` of a FOREIGN_SCAN node are what the server
 * does. All other conditions are in a FILTER above the node. Its `ids` are as
 * plan_foreign_scan.attnums.
 */
#ifndef CAIRN_PLANNER_OPT_NODE_FOREIGN_SCAN_H
#define CAIRN_PLANNER_OPT_NODE_FOREIGN_SCAN_H

#include "planner/bind/foreign_query.h"
#include "planner/opt/node/opt.h"

/* Fails with object_not_in_prerequisite_state (55000) if the table's wrapper has no handler. */
int foreign_scan_plan(struct planner *p, struct rel *rel, struct expr **terms, uint32_t n_terms,
                      struct pnode **out, struct err *err) MUST_CHECK;
/* If `n` is a LIMIT that takes the first rows of a foreign scan, perhaps after a sort, returns a
 * copy whose scan asks the server for only those rows. Otherwise returns `n`. */
struct pnode *foreign_scan_push_limit(struct planner *p, struct pnode *n);
/* Writes the query of a FOREIGN_SCAN node. The caller frees out->sql. */
void foreign_scan_write(struct planner *p, const struct pnode *n, struct foreign_text *out);
/* Writes an UPDATE or DELETE that reads only its target, or returns false if the server cannot run
 * it. The caller frees out->sql. */
bool foreign_scan_write_change(struct planner *p, const struct query *q, struct expr **terms,
                               uint32_t n_terms, struct foreign_text *out);

#endif
