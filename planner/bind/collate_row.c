/* collate_row.c: finds the collations of the fields of rows that are ordered under a locale. */
#include "planner/bind/collate.h"
#include "types/type/array.h"
#include "types/type/record.h"
#include "types/type/user_type.h"

enum { DESCRIPTION_BYTES_MAX = 65536 };

static bool is_anonymous(uint32_t type)
{
    return type == TYPE_RECORD || type == TYPE_RECORD_ARRAY;
}

/* Returns an expression that supplies the anonymous rows of `e`, or NULL. */
static struct expr *find_source(const struct binder *b, const struct expr *e)
{
    if (e->op == EXPR_OUTER)
        return e->extra;
    if (e->op == EXPR_SUBQUERY)
        return ((const struct sub_link *)e->extra)->query->targets[0].expr;
    const struct rel *rel = e->op == EXPR_COLUMN && e->rel < b->n_rels ? b->rels[e->rel] : NULL;
    if (rel && (rel->kind == REL_SUBQUERY || rel->kind == REL_CTE)) {
        const struct query *q = rel->kind == REL_CTE ? rel->cte->query : rel->query;
        while (q && q->n_arms)
            q = q->arms[0];
        return q && e->index < q->n_targets ? q->targets[e->index].expr : NULL;
    }
    if (e->op == EXPR_FIELD || e->op == EXPR_LET || e->op == EXPR_FUNC)
        return NULL;
    for (uint32_t i = 0; i < e->n_args; i++)
        if (is_anonymous(e->args[i]->type) || type_is_named_row(e->args[i]->type))
            return e->args[i];
    return NULL;
}

static bool put_field(const struct binder *b, const struct expr *e, int depth, struct buf *out)
{
    if (!is_anonymous(e->type) || depth > RECORD_DEPTH_MAX || out->len > DESCRIPTION_BYTES_MAX)
        return collation_put_field(b->view, e->type, e->collation, out);
    if (e->op != EXPR_ROW) {
        const struct expr *source = find_source(b, e);
        return source ? put_field(b, source, depth + 1, out)
                      : collation_put_field(b->view, e->type, 0, out);
    }
    bool differs = false;
    buf_put_u8(out, '(');
    for (uint32_t i = 0; i < e->n_args - (e->sub != 0); i++)
        differs |= put_field(b, e->args[i], depth + 1, out);
    buf_put_u8(out, ')');
    return differs;
}

void collate_row_describe(struct binder *b, struct expr *const *keys, uint32_t n)
{
    struct buf rules = {0};
    bool differs = false;
    for (uint32_t i = 0; !differs && i < n; i++) {
        const struct expr *value = keys[i]->args[0];
        buf_reset(&rules);
        differs =
            (type_is_record(value->type) || type_is_record(array_element_type(value->type))) &&
            put_field(b, value, 0, &rules);
    }
    if (differs) {
        char locale[COLLATOR_RULES_MAX];
        collation_rules(b->view, COLLATION_DATABASE, locale);
        buf_put_text(&rules, locale);
        struct datum value = datum_bytes(rules.data, (uint32_t)rules.len);
        for (uint32_t i = 0; i < n; i++)
            keys[i]->args[1] = expr_const(b->arena, TYPE_TEXT, -1, &value);
    }
    buf_done(&rules);
}
