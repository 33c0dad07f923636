/* year_range.c: recognizes comparisons of a year, and builds their ranges. */
#include "planner/opt/year_range.h"

#include <math.h>
#include <strings.h>

#include "base/config/optimization.h"
#include "planner/catalog/index_kind.h"
#include "planner/opt/node/opt.h"
#include "types/func/func_oid.h"
#include "types/type/datetime/datetime.h"
#include "types/type/numeric/numeric.h"

enum {
    YEAR_MAX = 9999,
};

static bool is_constant(const struct expr *e)
{
    return e->op == EXPR_CONST && !e->value.null;
}

/* Returns the column of which `e` is the year, or NULL. */
static struct expr *find_column(const struct expr *e)
{
    if (e->op != EXPR_FUNC ||
        (e->func != FN_DATE_PART_TEXT_TIMESTAMP && e->func != FN_EXTRACT_TEXT_DATE &&
         e->func != FN_EXTRACT_TEXT_TIMESTAMP))
        return NULL;
    const struct bytes_view *unit = &e->args[0]->value.u.bytes;
    bool is_year = is_constant(e->args[0]) && unit->len == 4 &&
                   !strncasecmp((const char *)view_data(unit), "year", 4);
    return is_year && e->args[1]->op == EXPR_COLUMN ? e->args[1] : NULL;
}

static bool is_plain_table(const struct rel *rel)
{
    if (!rel || rel->kind != REL_TABLE || rel->partitioned)
        return false;
    const struct cat_relation *table = rel->object->relation;
    for (uint32_t i = 0; i < table->n_indexes; i++)
        if (table->indexes[i].predicate || index_has_expressions(&table->indexes[i]))
            return false;
    return true;
}

/* Returns the value of `e` if it is a constant whole number from 1 to YEAR_MAX, and otherwise 0. */
static int32_t read_year(struct planner *p, const struct expr *e)
{
    double year = is_constant(e) && e->type == TYPE_FLOAT8 ? e->value.u.f64 : 0;
    if (is_constant(e) && e->type == TYPE_NUMERIC) {
        struct numeric value;
        numeric_open(&e->value, p->arena, &value);
        year = value.scale ? 0 : numeric_to_f64(&value);
    }
    return year >= 1 && year <= YEAR_MAX && year == floor(year) ? (int32_t)year : 0;
}

/* Returns the comparison of `column` with the start of `year` by the operator `name`. */
static struct expr *compare(struct planner *p, struct expr *column, const char *name, int32_t year)
{
    int32_t days = date_from_ymd(year, 1, 1);
    struct datum start = column->type == TYPE_DATE
                             ? (struct datum){.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = days}
                             : datum_i64(days * US_PER_DAY);
    return expr_oper(p->arena, oper_exact(name, column->type, column->type), column,
                     expr_const(p->arena, column->type, -1, &start));
}

struct expr *year_range_rewrite(struct planner *p, struct expr *term)
{
    if (term->op != EXPR_FUNC || !term->oper || term->n_args != 2 || !OPTIMIZATION(year_ranges))
        return term;
    bool is_flipped = term->args[0]->op == EXPR_CONST;
    struct expr *column = find_column(term->args[is_flipped]);
    int32_t year = column ? read_year(p, term->args[!is_flipped]) : 0;
    enum opclass_strategy op = year ? oper_strategy(term->oper) : STRATEGY_NONE;
    if (op == STRATEGY_NONE || (column->type != TYPE_DATE && column->type != TYPE_TIMESTAMP) ||
        !is_plain_table(bind_rel(p->b, column->rel)))
        return term;
    op = is_flipped ? flip_strategy(op) : op;
    struct expr *ends[2];
    uint32_t count = 0;
    if (op >= STRATEGY_EQ)
        ends[count++] = compare(p, column, ">=", year + (op == STRATEGY_GT));
    if (op <= STRATEGY_EQ)
        ends[count++] = compare(p, column, "<", year + (op != STRATEGY_LT));
    return expr_and(p->arena, ends, count);
}
