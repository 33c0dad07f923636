/* rule_context.h: what the binding of a statement must know of rules (bind_rule.h). */
#ifndef CAIRN_PLANNER_BIND_RULE_CONTEXT_H
#define CAIRN_PLANNER_BIND_RULE_CONTEXT_H

#include "planner/bind/binder.h"
#include "planner/catalog/deparse/rule.h"

/* Views whose rules have been seen to: the statement goes on to what they read. */
struct rule_passed {
    const struct rule_passed *next;
    uint32_t oid;
};

struct rule_context {
    const struct rule_passed *passed;
    struct rel *names[2]; /* OLD and NEW, for the action that is bound next; NULL: it has none */
};

/* The enabled rules of a relation for a command, unless it is passed. */
uint32_t rules_in_force(struct binder *b, const struct cat_object *relation, uint8_t command,
                        const struct cat_object ***out);
/* Gives the scope of a statement OLD and NEW, if it is an action. */
int rule_offer_names(struct binder *b, struct scope *s, struct err *err) MUST_CHECK;

#endif
