/* access_nearest.h: plans ORDER BY distance with LIMIT as a search of a vector index.
 *
 * A Vector Scan claims the order of the distance, so that joins and partitions treat it like an
 * ordered index scan. That order is only approximate. In return the scan loses no rows, so a LIMIT
 * is filled whatever lies between the two. The scan is therefore offered only for the sort key in
 * planner.nearest, and the code that sets this member must sort the rows again above the LIMIT.
 * An index of shapes is planned in the same way, although its order is exact.
 */
#ifndef CAIRN_PLANNER_OPT_ACCESS_ACCESS_NEAREST_H
#define CAIRN_PLANNER_OPT_ACCESS_ACCESS_NEAREST_H

#include "planner/opt/access/index_paths.h"

/* Returns the key's expression if it is an ascending distance between vectors or shapes, and
 * otherwise NULL. */
const struct expr *nearest_distance(const struct expr_order *key);
/* Returns whether the order that `n` claims comes from a Vector Scan. */
bool nearest_is_approximate(const struct pnode *n);
/* Sets *out to a Vector Scan, or to NULL if no index applies or an exact search is cheaper. */
int nearest_plan(struct planner *p, const struct search *s, struct pnode **out,
                 struct err *err) MUST_CHECK;

/* Implements index_paths.plan_nearest for an inverted index. */
int nearest_plan_shapes(struct planner *p, const struct nearest_request *request,
                        const struct cat_index *x, struct pnode **out, struct err *err) MUST_CHECK;

/* The parts of a Vector Scan that struct pnode has no members for. See struct plan_vector_scan. */
struct pnearest {
    struct expr *query, *distance, *cutoff;
    uint32_t class_oid, dimensions, lists;
    uint8_t key;
    double entry_us, row_us, exact_us;
};

#endif
