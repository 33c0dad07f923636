/* signature.h: hashes that identify a part of a statement for learned row counts.
 *
 * A signature does not depend on aliases, on the order of tables and conditions, or on the plan.
 * Tables are identified by their storage, so a table that is created again has a new signature.
 */
#ifndef CAIRN_PLANNER_OPT_NODE_SIGNATURE_H
#define CAIRN_PLANNER_OPT_NODE_SIGNATURE_H

#include "planner/opt/node/opt.h"

struct signature {
    uint64_t shape;     /* The tables, columns and operators. */
    uint64_t magnitude; /* The rough selectivities of the conditions. */
    uint64_t constants;
    bool has_variables; /* Some value is not known until execution. */
};

/* Adds `part` to `sum`. The order of the parts does not matter. */
void signature_add(struct signature *sum, struct signature part);
struct signature signature_of_terms(const struct planner *p, struct expr *const *terms,
                                    uint32_t count);
struct signature signature_of_relation(const struct planner *p, const struct rel *rel);
struct signature signature_of_join(const struct planner *p, const struct join_node *join);

#endif
