/* bind_rule.h: applies rewrite rules (catalog/deparse/rule.h) to a bound statement.
 *
 * The rows that the statement would write become a subquery, which has the statement's FROM and
 * WHERE clauses and returns the old and new values of each row. A rule's action is bound with that
 * subquery joined to its own FROM clause. The action therefore runs once for all rows, and
 * recomputes the values that it uses:
 *
 *     UPDATE t SET a = a + 1 WHERE c         ON UPDATE TO t DO INSERT INTO log VALUES (NEW.a)
 *     INSERT INTO log SELECT new_a FROM (SELECT t.a + 1 AS new_a FROM t WHERE c)
 *
 * NEW and OLD are relations that appear in no FROM clause. The rewriter replaces their columns with
 * those of the subquery (query.levels). Applying an action consumes the bound statement, so
 * planner/rule_plan.c binds the statement again for each action.
 */
#ifndef CAIRN_PLANNER_BIND_STORED_BIND_RULE_H
#define CAIRN_PLANNER_BIND_STORED_BIND_RULE_H

#include "planner/bind/rule_context.h"

/* Stores in *out the rules that apply to the bound statement `q`, and returns their number. */
uint32_t rules_of_statement(struct binder *b, const struct query *q,
                            const struct cat_object ***out);

/* Replaces *q with the bound form of the rule's action number `action`. The statement's RETURNING
 * list moves to the action if the rule is DO INSTEAD. `passed` lists the views whose rules have
 * already been handled for the action itself. */
int bind_rule_action(struct binder *b, struct query **q, const struct cat_object *rule,
                     uint32_t action, const struct rule_passed *passed, struct err *err) MUST_CHECK;
/* Restricts `q` to the rows for which the condition of a conditional DO INSTEAD rule is not true.
 */
int bind_rule_exception(struct binder *b, struct query *q, const struct cat_object *rule,
                        struct err *err) MUST_CHECK;
/* Fails with feature_not_supported (0A000) if the rules cannot be applied to `q`, for example
 * because it is a MERGE or has ON CONFLICT. */
int bind_rule_check(struct binder *b, const struct query *q, const struct cat_object *const *rules,
                    uint32_t n, struct err *err) MUST_CHECK;
/* Binds a data-modifying statement in WITH and applies its rules. Only a rule that replaces the
 * statement with exactly one other is supported there. This is the binder.bind_writer callback. */
int bind_rule_writer(struct binder *b, struct scope *parent, const struct ast_node *stmt,
                     struct query **out, struct err *err) MUST_CHECK;

/* Binds the condition and actions of CREATE RULE and stores their text in `out`, allocated in
 * `arena`. The syntax trees in `stmt` are modified and cannot be used again. */
int bind_rule_texts(const struct planner_options *options, const struct cat_object *relation,
                    const struct ast_rule_stmt *stmt, struct arena *arena, struct cat_rule *out,
                    struct err *err) MUST_CHECK;
/* Checks that the condition and actions of a stored rule can still be bound. */
int bind_rule_verify(const struct planner_options *options, const struct cat_object *rule,
                     struct arena *arena, struct err *err) MUST_CHECK;

struct cat_text;

/* Binds the tree of a stored rule's action, or of its condition. */
int bind_rule_part(struct binder *b, const struct cat_object *rule, const struct cat_text *text,
                   struct ast_node *tree, struct err *err) MUST_CHECK;

#endif
