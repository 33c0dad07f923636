/* rule_context.c: finds the enabled rules of a relation and makes OLD and NEW visible to actions.
 */
#include "planner/bind/rule_context.h"
#include "planner/catalog/catalog_lookup.h"

uint32_t rules_in_force(struct binder *b, const struct cat_object *relation, uint8_t command,
                        const struct cat_object ***out)
{
    uint32_t n_all = catalog_view_list_attached(b->view, CLASS_RULE, relation->oid, b->arena, out),
             n = 0;
    for (const struct rule_passed *p = b->rules ? b->rules->passed : NULL; p; p = p->next)
        if (p->oid == relation->oid)
            return 0;
    for (uint32_t i = 0; i < n_all; i++) {
        const struct cat_rule *r = (*out)[i]->rule;
        if ((r->command == command || command == PLAN_MERGE) &&
            (r->enabled == 'A' || r->enabled == (b->opt->is_replica ? 'R' : 'O')))
            (*out)[n++] = (*out)[i];
    }
    return n;
}

int rule_offer_names(struct binder *b, struct scope *s, struct err *err)
{
    for (int i = 0; b->rules && !b->rules->select && i < 2; i++) {
        struct rel *rel = b->rules->names[i];
        b->rules->names[i] = NULL;
        if (rel && scope_add_rel(b, s, rel, false, err))
            return err->code;
    }
    return 0;
}

int rule_offer_to_select(struct binder *b, struct scope *s, const struct ast_select_stmt *select,
                         struct err *err)
{
    if (!b->rules || b->rules->select != select)
        return 0;
    b->rules->select = NULL;
    b->rules->reader = s->query;
    return rule_offer_names(b, s, err);
}
