/* tree_shorthand.c: builds and searches expression trees in the ways that many callers need. */
#include "types/expr/tree.h"

struct expr *expr_const_int(struct arena *arena, uint32_t type, int64_t value)
{
    struct datum narrow = {.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = (int32_t)value};
    struct datum wide = datum_i64(value);
    return expr_const(arena, type, -1, type == TYPE_INT4 ? &narrow : &wide);
}

struct expr *expr_null_test(struct arena *arena, struct expr *value, bool negated)
{
    struct expr *e = expr_new(arena, EXPR_IS_NULL, TYPE_BOOL, -1, 1);
    e->sub = negated;
    e->args[0] = value;
    return e;
}

struct expr *expr_int8_or(struct arena *arena, struct expr *value, int64_t otherwise)
{
    struct expr *e = expr_new(arena, EXPR_COALESCE, TYPE_INT8, -1, 2);
    e->args[0] = value;
    e->args[1] = expr_const_int(arena, TYPE_INT8, otherwise);
    return e;
}

struct expr *expr_both(struct arena *arena, struct expr *first, struct expr *second)
{
    if (!first || !second)
        return first ? first : second;
    return expr_and(arena, (struct expr *[]){first, second}, 2);
}

bool expr_is_listed(struct expr *const *list, uint32_t count, const struct expr *e)
{
    for (uint32_t i = 0; i < count; i++)
        if (expr_equal(list[i], e))
            return true;
    return false;
}

struct search {
    bool (*test)(const struct expr *e);
    bool is_found;
};

static bool test_node(const struct expr *e, void *search, bool *stop)
{
    struct search *s = search;
    if (s->test(e))
        *stop = s->is_found = true;
    return true;
}

bool expr_contains(const struct expr *e, bool (*test)(const struct expr *e))
{
    struct search search = {.test = test};
    expr_walk(e, test_node, &search);
    return search.is_found;
}
