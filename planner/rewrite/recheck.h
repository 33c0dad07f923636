/* recheck.h: plans what happens to a result row after a locked row in it was replaced by a newer
 * version. This corresponds to PostgreSQL's EvalPlanQual (transactions.md, L2).
 *
 * Everything that was derived from the locked row is derived again, while every other relation
 * keeps the row that it contributed. FROM and WHERE therefore reduce to a list of steps:
 *
 * - The condition of an inner join or a WHERE clause drops the row if it fails.
 * - The condition of a LEFT JOIN, or one within its right side, sets that side to null instead.
 * - A semi-join keeps its partner, so its key must be unchanged. An anti-join has no partner.
 *   The same holds for a subquery that only PostgreSQL turns into such a join.
 * - The columns of a transparent subquery are computed again. Such a subquery is one that
 *   PostgreSQL merges into its parent. Any other subquery keeps its row, like a table.
 * - A row of a lateral UNION ALL runs the steps of the arm that it came from.
 * - The newer version has another ctid.
 *
 * The steps read the relations inside a transparent subquery under their own names. The subquery
 * outputs those columns as hidden ones, and a projection below the locks restores the names.
 */
#ifndef CAIRN_PLANNER_REWRITE_RECHECK_H
#define CAIRN_PLANNER_REWRITE_RECHECK_H

#include "planner/opt/node/opt.h"

/* The right side of a LEFT JOIN. */
struct recheck_side {
    struct recheck_side *parent; /* The side that contains this one, or NULL. */
    struct relset rels;
    bool has_stored_rows; /* It cannot get a row unless it had one before the wait. */
    struct expr *is_kept; /* A column that is true until the side is set to null, or NULL. */
};

struct recheck_step {
    struct expr *value;
    struct expr *column;       /* The column that gets the value, or NULL for a condition. */
    struct recheck_side *side; /* What a failed condition sets to null, or NULL to drop the row. */
};

/* A column that is added to the rows before they are locked. */
struct recheck_input {
    struct expr *name, *value;
};

struct recheck_table {
    const struct rel *rel;
    struct expr *ctid_suffix; /* See plan_lock_rel.ctid_suffix. NULL if no condition reads ctid. */
};

struct recheck {
    struct recheck_step *steps;
    struct recheck_input *inputs;
    struct recheck_table *tables; /* The tables that a SELECT locks. */
    uint32_t step_count, input_count, table_count;
    struct relset changing; /* The relations whose columns may differ after a wait. */
};

/* Returns whether `rel` is a transparent subquery. Its rows are locked by the enclosing query. */
bool recheck_is_transparent(const struct rel *rel);
/* Returns whether `term` is an equality by which the partner of a semi-join can be kept. */
bool recheck_is_equality(const struct expr *term);
/* Returns whether `rel` is locked FOR KEY SHARE and the column is part of a secondary key. */
bool rel_locks_column(const struct rel *rel, int32_t attnum);
/* Plans the recheck of a locking SELECT, an UPDATE, a DELETE or a MERGE. This must precede the
 * planning of FROM, because it adds columns to scans and subqueries. */
MUST_CHECK int recheck_plan(struct planner *p, const struct query *q, struct recheck **out,
                            struct err *err);
/* Returns `rows` with the columns of recheck->inputs. */
struct pnode *recheck_add_inputs(struct planner *p, const struct recheck *recheck,
                                 struct pnode *rows);
/* Returns the recheck of a write as one condition, or NULL if it has none. A write has no other
 * steps, because the items of its FROM clause cannot read the target. */
struct expr *recheck_condition(struct planner *p, const struct recheck *recheck);
/* Returns whether `q` takes the first rows of a locking subquery that has the same order and never
 * waits. Its sort must then follow its LIMIT, so that the other rows stay unlocked. */
bool recheck_may_limit_first(struct planner *p, const struct query *q);

#endif
