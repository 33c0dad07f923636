/* bind_policy.h: row security: policies become guards of the rows a statement reads (leakproof.h)
 * and checks of those it writes.
 *
 * The policies are those for the role that the table is used as (bind_access.h). For one command
 * the permissive ones are joined by OR and the restrictive ones by AND; without a permissive one
 * there is no row. Which commands count is as in PostgreSQL's table in CREATE POLICY: who reads a
 * column of the rows he writes is held to the policies for SELECT too.
 */
#ifndef CAIRN_PLANNER_BIND_BIND_POLICY_H
#define CAIRN_PLANNER_BIND_BIND_POLICY_H

#include "planner/bind/binder.h"

/* A table of FROM becomes, under its number, a query over the rows that may be seen. */
int bind_policies_of_scan(struct binder *b, struct rel *rel, struct err *err) MUST_CHECK;
/* stmt NULL: a COPY. */
int bind_policies_of_write(struct binder *b, const struct ast_node *stmt, struct query *q,
                           struct err *err) MUST_CHECK;
/* The guard, those terms of `where` that are leak-proof, and the others where `again`, which is
 * the guard bound once more, holds. `where` may be NULL. */
struct expr *bind_behind_guard(struct binder *b, struct expr *guard, struct expr *again,
                               struct expr *where);

/* For CREATE POLICY: the bound text of a condition, and the table's columns that it reads. */
struct policy_condition {
    const char *bound;
    uint32_t n_columns, n_depends;
    int32_t *columns;
    uint32_t *depends;
};
int bind_policy_condition(const struct planner_options *options, const struct cat_object *table,
                          const struct ast_node *condition, struct arena *arena,
                          struct policy_condition *out, struct err *err) MUST_CHECK;

#endif
