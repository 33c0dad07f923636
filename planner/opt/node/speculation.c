/* speculation.c: recognizes expressions that cannot fail. */
#include "planner/opt/node/speculation.h"

#include <math.h>

#include "planner/opt/node/cost_inputs.h"
#include "types/expr/imply.h"
#include "types/func/func_oid.h"
#include "types/type/array.h"
#include "types/type/numeric/numeric.h"
#include "types/type/user_type.h"

enum {
    /* A numeric has 131,072 digits and a declared one at most 2,000, so this many operations on
     * declared ones cannot overflow. */
    OPERATIONS_MAX = 32
};

bool has_exact_equality(const struct expr *e)
{
    if (e->type == TYPE_NUMERIC || e->type == TYPE_BPCHAR)
        return e->typmod >= 0;
    return is_integer_key(e) || e->type == TYPE_BOOL || e->type == TYPE_TEXT ||
           e->type == TYPE_VARCHAR || e->type == TYPE_UUID || e->type == TYPE_BYTEA ||
           type_is_enum(e->type);
}

bool has_ordinary_equality(const struct expr *e)
{
    uint32_t element = array_element_type(e->type), type = element ? element : e->type;
    return has_exact_equality(&(struct expr){.type = type, .typmod = -1}) || type == TYPE_NUMERIC ||
           type == TYPE_BPCHAR || type == TYPE_FLOAT4 || type == TYPE_FLOAT8 ||
           type == TYPE_INTERVAL || type == TYPE_JSONB || type == TYPE_INET;
}

bool comparison_may_fail(const struct expr *e)
{
    return type_is_record(e->type) || (array_element_type(e->type) && !has_ordinary_equality(e));
}

enum plain_aggregate classify_aggregate(const struct expr *call)
{
    uint32_t f = call->func;
    if (call->agg->n_order)
        return PLAIN_NONE;
    if (f == FN_COUNT_ANY || f == FN_COUNT)
        return PLAIN_COUNT;
    if ((f >= FN_SUM_INT8 && f <= FN_SUM_INT2) || f == FN_SUM_NUMERIC)
        return PLAIN_SUM;
    if (f >= FN_AVG_INT8 && f <= FN_AVG_NUMERIC)
        return PLAIN_AVG;
    if ((f >= FN_BIT_AND_INT2 && f <= FN_BIT_OR_INT8) || f == FN_ANY_VALUE)
        return PLAIN_EXTREME;
    const struct agg_info *info = agg_info(f);
    return info && info->sort_oper && call->n_args == 1 ? PLAIN_EXTREME : PLAIN_NONE;
}

struct expr *make_plain_aggregate(struct arena *arena, uint32_t func, uint32_t type,
                                  struct expr *arg, struct expr *filter)
{
    struct expr *call = expr_new(arena, EXPR_AGG, type, -1, arg != NULL);
    call->func = func;
    call->agg = arena_new(arena, struct expr_agg);
    call->agg->star = !arg;
    call->agg->filter = filter;
    if (arg)
        call->args[0] = arg;
    return call;
}

static bool is_arithmetic(const struct expr *e)
{
    return e->op == EXPR_FUNC && e->func >= FN_NUMERIC_ADD && e->func <= FN_NUMERIC_DIV;
}

/* Returns the magnitude of a numeric constant, or -1 if `e` is not one. */
static double constant_magnitude(const struct expr *e)
{
    struct arena scratch;
    struct numeric n;
    if (e->op != EXPR_CONST || e->value.null)
        return -1;
    arena_init(&scratch, NULL);
    numeric_open(&e->value, &scratch, &n);
    double magnitude = fabs(numeric_to_f64(&n));
    arena_done(&scratch);
    return magnitude;
}

/* Sets *found if a numeric operand may have any number of digits. */
static bool find_unbounded(const struct expr *e, void *found, bool *stop)
{
    if (e->type != TYPE_NUMERIC || e->typmod >= 0)
        return false;
    if (e->op == EXPR_CONST ? !isfinite(constant_magnitude(e)) : !e->n_args)
        *stop = *(bool *)found = true;
    return true;
}

/* A LIKE fails only if its pattern ends with the escape character. */
static bool is_safe_like(const struct expr *e)
{
    const struct expr *pattern = expr_bare(e->args[1]);
    bool is_like = e->func == FN_TEXTLIKE || e->func == FN_TEXTNLIKE || e->func == FN_TEXTICLIKE ||
                   e->func == FN_TEXTICNLIKE;
    if (!is_like || pattern->op != EXPR_CONST || pattern->value.null)
        return false;

    const struct bytes_view *text = &pattern->value.u.bytes;
    return !text->len || view_data(text)[text->len - 1] != '\\';
}

static bool is_safe_call(const struct expr *e)
{
    bool is_unbounded = false;
    if (e->n_args != 2)
        return false;
    if (is_safe_like(e))
        return true;
    if (!is_arithmetic(e)) {
        uint32_t a = e->args[0]->type, b = e->args[1]->type;
        return e->oper && oper_strategy(e->oper) != STRATEGY_NONE &&
               ((a == TYPE_DATE && b == TYPE_TIMESTAMP) || (a == TYPE_TIMESTAMP && b == TYPE_DATE));
    }
    expr_walk(e, find_unbounded, &is_unbounded);
    return !is_unbounded && (e->func != FN_NUMERIC_DIV || constant_magnitude(e->args[1]) > 0);
}

/* Every integer and UUID has a text, and it is short. */
static bool is_safe_text_cast(const struct expr *e)
{
    if (e->op != EXPR_CAST_IO || (e->type != TYPE_TEXT && e->type != TYPE_VARCHAR))
        return false;

    uint32_t from = e->args[0]->type;
    return from == TYPE_INT2 || from == TYPE_INT4 || from == TYPE_INT8 || from == TYPE_UUID;
}

static bool is_safe_aggregate(const struct expr *call)
{
    enum plain_aggregate kind = classify_aggregate(call);
    bool compares = kind == PLAIN_EXTREME || call->agg->distinct;
    return kind != PLAIN_NONE && !(compares && comparison_may_fail(call->args[0]));
}

struct verdict {
    uint32_t n_operations;
    bool may_fail;
};

static bool check_node(const struct expr *e, void *arg, bool *stop)
{
    struct verdict *v = arg;
    struct expr alone = *e;
    alone.n_args = e->op == EXPR_ARRAY ? e->n_args : 0;
    if (e->op == EXPR_AGG)
        v->may_fail = !is_safe_aggregate(e);
    else if (!is_safe_text_cast(e) &&
             (expr_traits(&alone) & (EXPR_FALLIBLE | EXPR_HAS_VOLATILE | EXPR_WAITS)))
        v->may_fail = e->op != EXPR_FUNC || ++v->n_operations > OPERATIONS_MAX || !is_safe_call(e);
    *stop = v->may_fail;
    return true;
}

bool may_speculate(const struct expr *e)
{
    struct verdict v = {0};
    expr_walk(e, check_node, &v);
    return !v.may_fail;
}

bool compares_with_setting(const struct expr *term)
{
    const uint32_t allowed = EXPR_HAS_STABLE | EXPR_HAS_HOST | EXPR_HAS_SETTING | EXPR_FALLIBLE;
    if (term->op != EXPR_FUNC || !term->oper || term->n_args != 2 ||
        oper_strategy(term->oper) == STRATEGY_NONE)
        return false;
    int side = expr_bare(term->args[1])->op == EXPR_COLUMN;
    uint32_t traits = expr_traits(term->args[!side]);
    struct expr alone = *term;
    alone.n_args = 0;
    return expr_bare(term->args[side])->op == EXPR_COLUMN && (traits & EXPR_HAS_STABLE) &&
           !(traits & ~allowed) && !(expr_traits(&alone) & EXPR_FALLIBLE);
}

bool may_speculate_distinct(const struct expr *call)
{
    uint32_t f = call->func;
    if (classify_aggregate(call) != PLAIN_NONE)
        return may_speculate(call);

    bool makes_json = f == FN_JSON_AGG || f == FN_JSONB_AGG;
    bool is_safe = makes_json || f == FN_ARRAY_AGG_ANYNONARRAY || f == FN_STRING_AGG_TEXT_TEXT;
    for (uint32_t i = 0; i < call->n_args; i++) {
        const struct expr *arg = call->args[i];
        bool may_have_cast = type_is_user(arg->type) || type_is_user(array_element_type(arg->type));
        is_safe &=
            has_ordinary_equality(arg) && may_speculate(arg) && !(makes_json && may_have_cast);
    }
    return is_safe && (!call->agg->filter || may_speculate(call->agg->filter));
}
