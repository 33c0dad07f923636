/* bind_policy.h: applies row-level security. Policies become filters ("guards", see leakproof.h) on
 * the rows that a statement reads, and checks on the rows that it writes.
 *
 * The policies that apply are those of the role that accesses the table (bind_access.h). For each
 * command, permissive policies are combined with OR and restrictive policies with AND. If there is
 * no permissive policy, no row qualifies. The commands whose policies apply are those in the table
 * in PostgreSQL's CREATE POLICY documentation. In particular, a statement that reads a column of
 * the rows it writes is also subject to the SELECT policies.
 */
#ifndef CAIRN_PLANNER_BIND_BIND_POLICY_H
#define CAIRN_PLANNER_BIND_BIND_POLICY_H

#include "planner/bind/binder.h"

/* Applies the policies to a table in FROM. The relation keeps its number but becomes a subquery
 * that returns only the visible rows. */
int bind_policies_of_scan(struct binder *b, struct rel *rel, struct err *err) MUST_CHECK;
/* Applies the policies to the target of the data-modifying statement `q`. `stmt` is NULL for COPY
 * FROM, which fails if policies apply. */
int bind_policies_of_write(struct binder *b, const struct ast_node *stmt, struct query *q,
                           struct err *err) MUST_CHECK;
/* Combines a security filter with a WHERE clause so that no condition can leak hidden rows. Returns
 * `guard` AND the leakproof terms of `where` AND CASE WHEN `again` THEN the other terms END.
 * `again` is a separately bound copy of `guard`. `where` may be NULL. */
struct expr *bind_behind_guard(struct binder *b, const struct rel *target, struct expr *guard,
                               struct expr *again, struct expr *where);

/* A policy condition as CREATE POLICY stores it: its stored text, the table columns that it reads
 * and the objects that it depends on. */
struct policy_condition {
    const char *bound;
    uint32_t n_columns, n_depends;
    int32_t *columns;
    uint32_t *depends;
};
/* Binds a USING or WITH CHECK condition of a policy on `table` and converts it to its stored form.
 */
int bind_policy_condition(const struct planner_options *options, const struct cat_object *table,
                          const struct ast_node *condition, struct arena *arena,
                          struct policy_condition *out, struct err *err) MUST_CHECK;

#endif
