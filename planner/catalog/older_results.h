/* older_results.h: whether an index or a table's rows may hold results that today's functions and
 * binder would not compute (library-stamps.md).
 *
 * A descriptor stores the cluster version whose results its data is known to have. Releases before
 * 0.16 store none, and drop the field when they change a table. server/upgrade examines such data.
 */
#ifndef CAIRN_PLANNER_CATALOG_OLDER_RESULTS_H
#define CAIRN_PLANNER_CATALOG_OLDER_RESULTS_H

#include "planner/catalog/catalog.h"

/* No query reads an index unless it is current. */
enum older_results : uint8_t {
    RESULTS_CURRENT,
    RESULTS_UNEXAMINED,
    /* The index needs a rebuild, or some rows contradict their table's definition. */
    RESULTS_AFFECTED,
    /* The affected index enforces a constraint, and its keys have not been compared yet. */
    RESULTS_UNCOMPARED,
    /* The index enforces a constraint, and is known to have other keys than its rows have now. */
    RESULTS_OUTDATED,
};

/* Returns whether other keys would break a constraint, and not only searches. */
static inline bool index_guards_constraint(const struct cat_index *index)
{
    return index->unique || index->keys->oper;
}

/* These return false if nothing is computed, so that the descriptor needs no version. */
bool older_results_apply_to_index(const struct cat_index *index);
bool older_results_apply_to_rows(const struct cat_relation *table);

uint32_t older_results_encode(enum older_results results);
uint32_t older_results_encode_index(const struct cat_index *index);
enum older_results older_results_decode(uint32_t stored);
/* Returns whether a valid index is stored as invalid, so that release 0.15 does not read it. */
bool older_results_hide_index(uint32_t stored);

/* Fails with object_not_in_prerequisite_state (55000) if an index might misjudge the
 * conflicts of a new row. */
MUST_CHECK int older_results_check_writable(const struct cat_relation *table, struct err *err);
/* Fails in that way for an index that awaits its first comparison. */
MUST_CHECK int older_results_refuse_uncompared(const struct cat_index *index, struct err *err);

#endif
