/* rule_plan.h: the plan of a statement to which rules apply (bind/bind_rule.h).
 *
 * They make any number of statements of it, which run one after the other, each seeing what those
 * before have written: an INSERT itself comes before its rules' actions, an UPDATE or DELETE behind
 * them. Rules apply to actions in turn. Each statement has a plan of its own, and one Steps
 * operator holds them all. The command tag counts the statement's own rows or, if it does not run,
 * those of the last action of its kind that is done instead.
 */
#ifndef CAIRN_PLANNER_RULE_PLAN_H
#define CAIRN_PLANNER_RULE_PLAN_H

#include "planner/bind/binder.h"

typedef int query_planner(struct binder *b, struct query *q, struct arena *arena, struct plan *out,
                          struct err *err);

/* `q` is `stmt` as `b` has bound it. */
int plan_with_rules(struct binder *b, struct query *q, const struct ast_node *stmt,
                    query_planner *plan, struct plan *out, struct err *err) MUST_CHECK;

#endif
