/* access_value.c: converts a value that is compared with an index key column to the type of that
 * column.
 *
 * Some conversions are exact. Others only preserve order, such as rounding a numeric to the
 * column's scale. An inclusive bound on such a value admits every row that the original condition
 * admits.
 */
#include "planner/opt/node/access_term.h"
#include "types/func/type_family.h"

#include "types/func/func_oid.h"
#include "types/type/array.h"
#include "types/type/numeric/numeric.h"

static bool is_text_type(uint32_t t)
{
    return t == TYPE_TEXT || t == TYPE_VARCHAR;
}

static bool is_network_type(uint32_t t)
{
    return t == TYPE_INET || t == TYPE_CIDR;
}

static bool is_string_type(uint32_t t)
{
    return is_text_type(t) || t == TYPE_NAME;
}

static struct expr *relabel(struct planner *p, struct expr *value, uint32_t type)
{
    if (value->op == EXPR_CONST)
        return expr_const(p->arena, type, -1, &value->value);
    struct expr *relabeled = expr_new(p->arena, EXPR_RELABEL, type, -1, 1);
    relabeled->args[0] = value;
    return relabeled;
}

struct expr *fit_value(struct planner *p, struct expr *value, uint32_t type)
{
    /* A numeric constant may have more digits than the column's scale, so its key encoding would
     * represent a different value. Such conditions remain filters. */
    if (type == TYPE_NUMERIC)
        return NULL;
    if (value->type == type || (is_text_type(value->type) && is_text_type(type)))
        return value;
    if (type_family_shares_values(value->type, type) ||
        (is_network_type(value->type) && is_network_type(type)))
        return relabel(p, value, type);
    if (!type_is_integer(value->type) || !type_is_integer(type))
        return NULL;
    if (value->op == EXPR_CONST && !value->value.null) {
        struct datum d;
        return type_resize_integer(value->type, &value->value, type, &d)
                   ? expr_const(p->arena, type, -1, &d)
                   : NULL;
    }
    bool widens = type == TYPE_INT8 || (type == TYPE_INT4 && value->type == TYPE_INT2);
    struct expr *out = NULL;
    struct err ignored;
    if (!widens || coerce_to(p->b, value, type, -1, COERCE_IMPLICIT, &out, &ignored) != 0)
        return NULL;
    return out;
}

/* Returns `e` cast to `type`, or NULL if there is no such cast. A NULL argument gives NULL, here
 * and in the helpers below, so that calls can be nested. */
static struct expr *cast(struct planner *p, struct expr *e, uint32_t type, int32_t typmod)
{
    struct err ignored;
    return e && !coerce_to(p->b, e, type, typmod, COERCE_EXPLICIT, &e, &ignored) ? e : NULL;
}

static struct expr *operate(struct planner *p, struct expr *a, const char *oper, struct expr *b)
{
    struct err ignored;
    return a && b && !resolve_oper_name(p->b, oper, a, b, NULL, &a, &ignored) ? a : NULL;
}

/* Returns an expression that casts an integer to the narrower `type`, and yields SQL NULL if it is
 * out of range. Such a value equals no key, just like NULL. */
static struct expr *narrow_or_null(struct planner *p, struct expr *value, uint32_t type)
{
    int64_t most = type == TYPE_INT2 ? INT16_MAX : INT32_MAX;
    struct expr *fits[] = {operate(p, value, ">=", expr_const_int(p->arena, TYPE_INT8, -most - 1)),
                           operate(p, value, "<=", expr_const_int(p->arena, TYPE_INT8, most))};
    struct expr *e = expr_new(p->arena, EXPR_CASE, type, -1, 2);
    e->args[1] = cast(p, value, type, -1);
    e->args[0] = fits[0] && fits[1] ? expr_and(p->arena, fits, 2) : NULL;
    return e->args[0] && e->args[1] ? e : NULL;
}

static struct expr *fold(struct planner *p, struct expr *e)
{
    struct err ignored;
    return e && !expr_fold(p->arena, e, p->opt->env, false, &e, &ignored) && e->op == EXPR_CONST &&
                   !e->value.null
               ? e
               : NULL;
}

/* Returns the constant `value` in the subject's narrower type if the conversion is lossless, as for
 * a timestamp at midnight or a numeric with few digits. Otherwise returns NULL. */
static struct expr *narrow_constant(struct planner *p, struct expr *value,
                                    const struct expr *subject)
{
    if (value->op != EXPR_CONST)
        return NULL;
    struct expr *narrow = fold(p, cast(p, value, subject->type, subject->typmod));
    struct expr *same = fold(p, operate(p, narrow, "=", value));
    return same && same->value.u.b ? narrow : NULL;
}

/* Returns whether every possible value of `value` fits, without rounding, in the scaled integer
 * that stores the numeric column `subject`. */
static bool fits_scale(const struct expr *value, const struct expr *subject)
{
    enum { INT4_DIGITS = 10 };
    struct type_storage to = type_storage(TYPE_NUMERIC, subject->typmod);
    int32_t room = to.kind == PHYS_INT64 ? NUMERIC_DEC64_DIGITS : NUMERIC_DEC128_DIGITS;
    if (value->op == EXPR_FUNC)
        return (value->func == FN_NUMERIC_INT4 || value->func == FN_NUMERIC_INT2) &&
               INT4_DIGITS + to.dec_scale <= room;
    if ((value->op != EXPR_COLUMN && value->op != EXPR_OUTER) || value->typmod < 4)
        return false;
    int32_t scale = numeric_typmod_scale(value->typmod);
    return scale <= to.dec_scale &&
           numeric_typmod_precision(value->typmod) - scale + to.dec_scale <= room;
}

struct expr *fit_exactly(struct planner *p, struct expr *value, const struct expr *subject,
                         bool equal)
{
    uint32_t from = value->type, to = subject->type;
    struct expr *fitted = fit_value(p, value, to);
    if (fitted)
        return fitted;
    /* A cast to name would truncate a long text, but the comparison does not. */
    if ((is_string_type(from) && is_string_type(to)) ||
        (!array_element_type(to) && to != TYPE_NUMERIC && type_compares_alike(from, to)))
        return relabel(p, value, to);
    if (type_is_integer(from) && type_is_integer(to))
        return equal && !(expr_traits(value) & EXPR_HAS_SUBQUERY) ? narrow_or_null(p, value, to)
                                                                  : cast(p, value, to, -1);
    /* A numeric column without a fixed scale can encode any numeric value as a key. */
    if (from == TYPE_NUMERIC && to == TYPE_NUMERIC)
        return type_storage(to, subject->typmod).key_form == TYPE_KEY_OPAQUE ||
                       fits_scale(value, subject)
                   ? value
                   : narrow_constant(p, value, subject);
    if (from == TYPE_TIMESTAMP && to == TYPE_DATE)
        return narrow_constant(p, value, subject);
    bool widens = (from == TYPE_DATE && (to == TYPE_TIMESTAMP || to == TYPE_TIMESTAMPTZ)) ||
                  (from == TYPE_TIMESTAMP && to == TYPE_TIMESTAMPTZ) ||
                  (from == TYPE_FLOAT4 && to == TYPE_FLOAT8);
    return widens ? cast(p, value, to, -1) : NULL;
}

/* Returns an expression for the earliest local timestamp, or the latest if `latest` is set, that
 * can correspond to the timestamptz `moment`. The two differ if the session's time zone changes its
 * UTC offset within a day of that instant. */
static struct expr *clock_time(struct planner *p, struct expr *moment, bool latest)
{
    static const char text[] = "24:00";
    struct datum d;
    struct err ignored;
    if (type_in(&type_env_default, TYPE_INTERVAL, -1, text, sizeof text - 1, p->arena, &d,
                &ignored))
        return NULL;
    struct expr *day = expr_const(p->arena, TYPE_INTERVAL, -1, &d);
    struct expr *e = expr_new(p->arena, latest ? EXPR_GREATEST : EXPR_LEAST, TYPE_TIMESTAMP, -1, 3);
    e->args[0] = cast(p, moment, TYPE_TIMESTAMP, -1);
    e->args[1] = operate(p, cast(p, operate(p, moment, "-", day), TYPE_TIMESTAMP, -1), "+", day);
    e->args[2] = operate(p, cast(p, operate(p, moment, "+", day), TYPE_TIMESTAMP, -1), "-", day);
    return e->args[0] && e->args[1] && e->args[2] ? e : NULL;
}

struct expr *fit_loosely(struct planner *p, struct expr *value, const struct expr *subject,
                         bool is_high)
{
    uint32_t from = value->type, to = subject->type;
    if (from == TYPE_TIMESTAMPTZ && (to == TYPE_TIMESTAMP || to == TYPE_DATE))
        return expr_traits(value) & EXPR_HAS_SUBQUERY
                   ? NULL
                   : cast(p, clock_time(p, value, is_high), to, -1);
    if (from == TYPE_NUMERIC && to == TYPE_NUMERIC)
        return cast(p, value, to, subject->typmod);
    bool narrows =
        (from == TYPE_TIMESTAMP && to == TYPE_DATE) || (from == TYPE_FLOAT8 && to == TYPE_FLOAT4);
    return narrows ? cast(p, value, to, -1) : NULL;
}

static bool is_float_type(uint32_t t)
{
    return t == TYPE_FLOAT4 || t == TYPE_FLOAT8;
}

struct expr *fit_array(struct planner *p, struct expr *array, const struct expr *subject)
{
    uint32_t from = array_element_type(array->type), to = subject->type;
    /* Two local times can equal one timestamptz, so its cast could miss one of them. */
    bool are_times = (from == TYPE_DATE || from == TYPE_TIMESTAMP) &&
                     (to == TYPE_DATE || to == TYPE_TIMESTAMP || to == TYPE_TIMESTAMPTZ);
    bool are_related = are_times || (is_float_type(from) && is_float_type(to)) ||
                       (is_string_type(from) && is_string_type(to)) ||
                       (is_network_type(from) && is_network_type(to));
    struct expr *fitted = are_related ? cast(p, array, array_type_of(to), -1) : NULL;
    struct expr *folded = fold(p, fitted);
    return folded ? folded : fitted;
}
