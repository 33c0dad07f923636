/* row_mask.c: finds out what a condition reads of a write's target, and masks it. */
#include "planner/bind/row_mask.h"

#include "planner/bind/leakproof.h"
#include "planner/bind/write_view.h"

enum { SIDE_OTHER = 1, SIDE_TARGET = 2 };

struct reading {
    const struct rel *target;
    unsigned sides;
    bool has_leaky_column;
};

static bool note_column(const struct expr *e, void *arg, bool *stop)
{
    struct reading *r = arg;
    const struct rel *target = r->target;
    if (e->op != EXPR_COLUMN)
        return true;
    const struct view_level *level = target->through ? target->through->levels : NULL;
    while (level && level->rel != e->rel)
        level = level->next;
    r->sides |= level || e->rel == target->number ? SIDE_TARGET : SIDE_OTHER;
    if (e->rel == target->number) {
        const struct cat_column *c =
            cat_column_at(target->object->relation, target->columns[e->index].attnum);
        r->has_leaky_column |= c && c->is_virtual;
    } else if (level && !r->has_leaky_column) {
        /* Only plain columns are followed, which bounds the work for deeply nested views. */
        const struct expr *value = level->query->targets[e->index].expr;
        while (value->op == EXPR_RELABEL)
            value = value->args[0];
        r->has_leaky_column = value->op == EXPR_COLUMN ? !row_mask_is_leakproof(target, value)
                                                       : value->op != EXPR_CONST;
    }
    return true;
}

static struct reading read_columns(const struct rel *target, const struct expr *e)
{
    struct reading r = {target};
    expr_walk(e, note_column, &r);
    return r;
}

bool row_mask_is_leakproof(const struct rel *target, const struct expr *e)
{
    return term_is_leakproof(e) && !read_columns(target, e).has_leaky_column;
}

bool row_mask_is_join_term(const struct rel *target, const struct expr *term)
{
    return read_columns(target, term).sides == (SIDE_TARGET | SIDE_OTHER);
}

int row_mask_find_key(const struct rel *target, const struct expr *term)
{
    if (term->op != EXPR_FUNC || !term->oper || term->n_args != 2 ||
        oper_strategy(term->oper) != STRATEGY_EQ)
        return -1;
    for (int i = 0; i < 2; i++)
        if (read_columns(target, term->args[i]).sides == SIDE_TARGET &&
            read_columns(target, term->args[1 - i]).sides == SIDE_OTHER)
            return i;
    return -1;
}

struct expr *row_mask_value(struct binder *b, struct expr *visible, struct expr *value)
{
    struct expr *e = expr_new(b->arena, EXPR_CASE, value->type, value->typmod, 2);
    e->args[0] = visible;
    e->args[1] = value;
    e->collation = value->collation;
    return e;
}

/* A leakproof key needs no mask, and a volatile filter in one would keep it from being hashed. */
static bool is_plain_key(const struct rel *target, const struct expr *term)
{
    return row_mask_find_key(target, term) >= 0 && row_mask_is_leakproof(target, term);
}

int row_mask_join(struct binder *b, const struct rel *target, row_mask_fn *mask, void *ctx,
                  struct expr **on, struct err *err)
{
    bool is_list = (*on)->op == EXPR_AND, has_plain_key = false;
    struct expr **terms = is_list ? (*on)->args : on;
    uint32_t count = is_list ? (*on)->n_args : 1, kept_count = 0, other_count = 0;
    struct expr **kept = arena_array(b->arena, struct expr *, count + 1);
    struct expr **others = arena_array(b->arena, struct expr *, count);
    for (uint32_t i = 0; i < count; i++)
        has_plain_key |= is_plain_key(target, terms[i]);
    for (uint32_t i = 0; i < count; i++) {
        struct expr *term = expr_clone(b->arena, terms[i]);
        int key = row_mask_find_key(target, term);
        /* A full join without a key needs to see that its condition is false. */
        bool is_constant = !read_columns(target, term).sides && term_is_leakproof(term);
        if (is_constant || is_plain_key(target, term)) {
            kept[kept_count++] = term;
        } else if (key < 0 || (has_plain_key && !term_is_leakproof(term->args[1 - key]))) {
            /* The source's operand could show which of its rows a hidden row has matched. */
            others[other_count++] = term;
        } else {
            kept[kept_count++] = term;
            if (mask(ctx, &term->args[key], err))
                return err->code;
        }
    }
    kept[kept_count] = expr_and(b->arena, others, other_count);
    if (mask(ctx, &kept[kept_count], err))
        return err->code;
    *on = expr_and(b->arena, kept, kept_count + 1);
    return 0;
}
