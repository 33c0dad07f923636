/* rule_plan.h: plans a statement to which rewrite rules apply (see bind/stored/bind_rule.h).
 *
 * Rules expand one statement into any number of statements. These run in sequence, and each sees
 * what the earlier ones wrote. An original INSERT runs before the actions of its rules, and an
 * original UPDATE or DELETE runs after them. Rules also apply recursively to the actions.
 *
 * Each resulting statement has its own plan, and one Steps operator holds all of the plans. The
 * command tag counts the rows of the original statement. If that statement does not run, the tag
 * counts the rows of the last INSTEAD action of the same command type.
 */
#ifndef CAIRN_PLANNER_RULE_PLAN_H
#define CAIRN_PLANNER_RULE_PLAN_H

#include "planner/bind/binder.h"

typedef int query_planner(struct binder *b, struct query *q, struct arena *arena, struct plan *out,
                          struct err *err);

/* Expands the rules and plans each resulting statement with the callback `plan`. `q` must be the
 * result of binding `stmt` with `b`. Returns 0 or an error code. */
int plan_with_rules(struct binder *b, struct query *q, const struct ast_node *stmt,
                    query_planner *plan, struct plan *out, struct err *err) MUST_CHECK;

#endif
