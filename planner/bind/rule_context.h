/* rule_context.h: the state of rule rewriting that ordinary statement binding needs (see
 * bind_rule.h). */
#ifndef CAIRN_PLANNER_BIND_RULE_CONTEXT_H
#define CAIRN_PLANNER_BIND_RULE_CONTEXT_H

#include "planner/bind/binder.h"
#include "planner/catalog/deparse/rule.h"

/* A list of views whose rules have already been handled. A write to such a view continues to its
 * underlying relation. */
struct rule_passed {
    const struct rule_passed *next;
    uint32_t oid;
};

struct rule_context {
    const struct rule_passed *passed;
    /* The relations OLD and NEW for the action that is bound next. Each is NULL if the action does
     * not have it. */
    struct rel *names[2];
    /* The action's SELECT if OLD and NEW belong to its FROM clause, and then its bound form. */
    const struct ast_select_stmt *select;
    struct query *reader;
};

/* Stores in *out the enabled rules of `relation` for `command`, and returns their number. Returns 0
 * if the relation is in the list rule_context.passed. */
uint32_t rules_in_force(struct binder *b, const struct cat_object *relation, uint8_t command,
                        const struct cat_object ***out);
/* If the statement being bound is a rule's action, adds OLD and NEW to its scope `s`, unless
 * they belong to its SELECT. */
int rule_offer_names(struct binder *b, struct scope *s, struct err *err) MUST_CHECK;
/* Adds OLD and NEW to the scope `s` of `select`, if they belong to it. */
int rule_offer_to_select(struct binder *b, struct scope *s, const struct ast_select_stmt *select,
                         struct err *err) MUST_CHECK;

#endif
