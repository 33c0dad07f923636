/* row_hints.h: row counts that override the planner's estimates (EXPLAIN option ROWS), and support
 * for measuring the true counts (EXPLAIN option SETS).
 *
 * A set is a subset of a statement's relations, written as their numbers, for example `0+2`. Its
 * row count is that of the join of these relations under all conditions that read only them. The
 * table of an EXISTS or IN subquery counts as one of the relations. If the planner is given the
 * true row counts, any remaining flaw in the plan is due to the cost model.
 */
#ifndef CAIRN_PLANNER_OPT_NODE_ROW_HINTS_H
#define CAIRN_PLANNER_OPT_NODE_ROW_HINTS_H

#include "base/buf.h"
#include "base/err.h"

struct planner;
struct pnode;

enum { ROW_HINTS_SETS_MAX = 256, ROW_HINTS_RELS_MAX = 64 };

struct row_hints {
    /* True for EXPLAIN (SETS), which measures the true row count of each set of joined relations.
     * EXPLAIN then names each node's set, and runtime join filters are disabled so that they do not
     * reduce the counts. */
    bool counts;
    uint32_t n;
    struct {
        uint64_t set;
        double rows;
    } of[ROW_HINTS_SETS_MAX];
};

/* Parses hints such as "0=120 0+2=4500". Fails with invalid_parameter_value (22023) if the text is
 * malformed. */
int row_hints_parse(const char *text, struct row_hints *out, struct err *err) MUST_CHECK;

/* Sets *set to the set that contains only relation `rel`, or to 0 if rows are neither hinted nor
 * measured. Fails with feature_not_supported (0A000) if `rel` is ROW_HINTS_RELS_MAX or more. */
int row_hints_set_of(const struct planner *p, uint32_t rel, uint64_t *set,
                     struct err *err) MUST_CHECK;
/* Returns the hinted row count of `set`, which is at least 1, or `estimated` if there is no hint
 * for it. */
double row_hints_rows_or(const struct planner *p, uint64_t set, double estimated);

/* Under EXPLAIN (SETS), appends the line that names the set of relations that node `n` has joined,
 * if it has such a set. */
void row_hints_describe(const struct planner *p, const struct pnode *n, struct buf *details);
/* Under EXPLAIN (SETS), if `n` is a hash join, returns a copy with a LIMIT ALL on its probe side.
 * That keeps runtime join filters from reducing the measured row counts. Otherwise returns `n`
 * unchanged. */
struct pnode *row_hints_block_key_filter(struct planner *p, struct pnode *n);

#endif
