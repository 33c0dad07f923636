/* bind_rule.h: what rules (catalog/deparse/rule.h) make of a statement that is bound.
 *
 * The rows that the statement would write become a subquery: its FROM and WHERE, with each row's
 * old values and its new ones. A rule's action is bound with that subquery joined to its own FROM,
 * so it runs once for all rows, and computes what it uses of them anew:
 *
 *     UPDATE t SET a = a + 1 WHERE c         ON UPDATE TO t DO INSERT INTO log VALUES (NEW.a)
 *     INSERT INTO log SELECT new_a FROM (SELECT t.a + 1 AS new_a FROM t WHERE c)
 *
 * NEW and OLD are relations in no FROM; rewriting puts the subquery's columns in their place
 * (query.levels). A statement is used up by one action: it is bound again for the next
 * (planner/rule_plan.c).
 */
#ifndef CAIRN_PLANNER_BIND_BIND_RULE_H
#define CAIRN_PLANNER_BIND_BIND_RULE_H

#include "planner/bind/rule_context.h"

/* Those that apply to a statement that is bound. */
uint32_t rules_of_statement(struct binder *b, const struct query *q,
                            const struct cat_object ***out);

/* `q` becomes the rule's action, which RETURNING goes to if that is done INSTEAD. passed: the views
 * whose rules are seen to for the action itself. */
int bind_rule_action(struct binder *b, struct query **q, const struct cat_object *rule,
                     uint32_t action, const struct rule_passed *passed, struct err *err) MUST_CHECK;
/* `q` leaves out the rows for which the rule is done instead. */
int bind_rule_exception(struct binder *b, struct query *q, const struct cat_object *rule,
                        struct err *err) MUST_CHECK;
/* 0A000 for what rules cannot be applied to. */
int bind_rule_check(struct binder *b, const struct query *q, const struct cat_object *const *rules,
                    uint32_t n, struct err *err) MUST_CHECK;
/* binder.bind_writer: within WITH a statement can give way to one other, no more. */
int bind_rule_writer(struct binder *b, struct scope *parent, const struct ast_node *stmt,
                     struct query **out, struct err *err) MUST_CHECK;

/* For DDL: the bound texts of a rule as it is written, into `out` (in the arena). The trees are
 * used up. */
int bind_rule_texts(const struct planner_options *options, const struct cat_object *relation,
                    const struct ast_rule_stmt *stmt, struct arena *arena, struct cat_rule *out,
                    struct err *err) MUST_CHECK;
/* Does a stored one still mean something? */
int bind_rule_verify(const struct planner_options *options, const struct cat_object *rule,
                     struct arena *arena, struct err *err) MUST_CHECK;

#endif
