/* ddl_proof.c: turns constraints into facts for the prover of types/expr/imply.h.
 *
 * The prover needs conditions that are true, but a CHECK also admits rows for which it is null. So
 * CHECK (a > 0) gives the fact "a > 0 OR a IS NULL", unless other facts show that a is not null.
 */
#include "server/schema/rows/ddl_proof.h"

#include <string.h>

#include "base/config/optimization.h"
#include "parser/ast_print.h"
#include "parser/parser.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/relation_part.h"
#include "types/expr/imply.h"
#include "types/type/array.h"
#include "types/type/collator.h"
#include "types/type/user_type.h"

enum { DEPTH_MAX = 12 };

struct facts {
    struct arena *arena;
    struct expr **items;
    uint32_t count;
};

static bool is_junction(const struct expr *e)
{
    return e->op == EXPR_AND || e->op == EXPR_OR;
}

static struct expr *make_null_test(struct arena *arena, struct expr *subject, bool is_negated)
{
    struct expr *test = expr_new(arena, EXPR_IS_NULL, TYPE_BOOL, -1, 1);
    test->args[0] = subject;
    test->sub = is_negated;
    return test;
}

/* Rewrites (a, b) < (x, y) as a < x OR (a = x AND b < y). Returns `e` itself if a pair of fields
 * does not compare by the default operators of one type. */
static struct expr *expand_row_comparison(struct arena *arena, struct expr *e)
{
    uint32_t width = e->n_args / 2;
    bool is_less = e->sub == STRATEGY_LT || e->sub == STRATEGY_LE;
    bool admits_equal = e->sub == STRATEGY_LE || e->sub == STRATEGY_GE;
    struct expr *rest = NULL;
    for (uint32_t i = width; i--;) {
        struct expr *a = e->args[i], *b = e->args[width + i];
        const struct opclass_info *class = opclass_default(INDEX_BTREE, a->type);
        if (!class || class->type != a->type || a->type != b->type || width > DEPTH_MAX ||
            collation_is_icu(a->collation | b->collation))
            return e;
        uint32_t strict = is_less ? class->lt : class->gt, loose = is_less ? class->le : class->ge;
        struct expr *first =
            expr_oper(arena, oper_info(!rest && admits_equal ? loose : strict), a, b);
        struct expr *tie[] = {expr_oper(arena, oper_info(class->eq), a, b), rest};
        rest = rest ? expr_or(arena, (struct expr *[]){first, expr_and(arena, tie, 2)}, 2) : first;
    }
    return rest ? rest : e;
}

/* Returns `e`, or its negation, with each NOT moved below AND and OR. */
static struct expr *push_not(struct arena *arena, struct expr *e, bool negates, uint32_t depth)
{
    if (e->op == EXPR_ROW_COMPARE)
        e = expand_row_comparison(arena, e);
    if (e->op == EXPR_NOT && depth < DEPTH_MAX)
        return push_not(arena, e->args[0], !negates, depth + 1);
    if (e->op == EXPR_IS_NULL && !type_is_record(e->args[0]->type))
        return make_null_test(arena, (struct expr *)expr_bare(e->args[0]), e->sub != negates);
    if (!is_junction(e) || depth >= DEPTH_MAX)
        return negates ? expr_not(arena, e) : e;
    struct expr *copy = expr_clone(arena, e);
    copy->op = (e->op == EXPR_AND) != negates ? EXPR_AND : EXPR_OR;
    for (uint32_t i = 0; i < e->n_args; i++)
        copy->args[i] = push_not(arena, e->args[i], negates, depth + 1);
    return copy;
}

/* Binds a condition over the table. Returns NULL if that fails, since a proof can do without it. */
static struct expr *read_condition(struct ddl *d, const struct cat_object *table, const char *sql)
{
    struct ast_node *node;
    struct expr *e;
    struct err ignored;
    const char *bound;
    if (parse_expression(sql, strlen(sql), d->arena, &node, &ignored) ||
        bind_table_expr(&d->po, node, table, TYPE_BOOL, "CHECK", d->arena, &bound, &e, &ignored) ||
        expr_fold(d->arena, e, d->po.env, false, &e, &ignored))
        return NULL;
    return push_not(d->arena, e, false, 0);
}

static bool is_constant_without_nulls(const struct expr *e)
{
    struct array array;
    struct datum item;
    e = expr_bare(e);
    if (e->op != EXPR_CONST || e->value.null)
        return false;
    if (array_element_type(e->type) && array_open(&e->value.u.bytes, &array))
        while (array_next(&array, &item))
            if (item.null)
                return false;
    return true;
}

static bool is_comparison(const struct expr *e)
{
    if (e->op != EXPR_FUNC && e->op != EXPR_ANY_ARRAY)
        return e->op == EXPR_IN;
    const struct oper_info *oper = oper_info(e->oper);
    return oper && (oper_strategy(e->oper) || oper_strategy(oper->negator));
}

/* Returns an expression that is null whenever the condition `e` is null. For a comparison with
 * constants, this is the other operand. */
static struct expr *find_null_source(struct expr *e)
{
    e = e->op == EXPR_NOT ? e->args[0] : e;
    if (!is_comparison(e))
        return e;
    uint32_t subject = e->op == EXPR_FUNC && is_constant_without_nulls(e->args[0]);
    for (uint32_t i = 0; i < e->n_args; i++)
        if (i != subject && !is_constant_without_nulls(e->args[i]))
            return e;
    return (struct expr *)expr_bare(e->args[subject]);
}

/* Returns a condition that is true for each row that passes the check `e`. */
static struct expr *make_fact(const struct facts *known, struct expr *e, uint32_t depth)
{
    struct arena *arena = known->arena;
    if (is_junction(e) && depth < DEPTH_MAX) {
        struct expr *copy = expr_clone(arena, e);
        for (uint32_t i = 0; i < e->n_args; i++)
            copy->args[i] = make_fact(known, e->args[i], depth + 1);
        return copy;
    }
    if (expr_traits(e) & (EXPR_HAS_VOLATILE | EXPR_HAS_STABLE))
        return expr_const_bool(arena, true);
    struct expr *source = find_null_source(e);
    if (e->op == EXPR_IS_NULL || e->op == EXPR_BOOL_TEST ||
        expr_implies(known->items, known->count, make_null_test(arena, source, true)))
        return e;
    return expr_or(arena, (struct expr *[]){e, make_null_test(arena, source, false)}, 2);
}

static void add_constraint(struct ddl *d, const struct cat_object *table, const char *sql,
                           struct facts *constraints)
{
    struct expr *e = read_condition(d, table, sql);
    if (e)
        constraints->items[constraints->count++] = e;
}

static struct facts read_constraints(struct ddl *d, const struct cat_object *table)
{
    const struct cat_relation *r = table->relation;
    struct facts all = {d->arena,
                        arena_array(d->arena, struct expr *, r->n_columns + r->n_constraints + 1)};
    for (uint32_t i = 0; i < r->n_columns; i++) {
        const char *name = ast_print_name(d->arena, r->columns[i].name);
        if (r->columns[i].not_null && !type_is_record(r->columns[i].type_oid))
            add_constraint(d, table, arena_printf(d->arena, "%s IS NOT NULL", name), &all);
    }
    for (uint32_t i = 0; i < r->n_constraints; i++) {
        const struct cat_constraint *c = &r->constraints[i];
        struct buf sql = {0};
        struct err ignored;
        if (c->kind == CONTYPE_CHECK && c->validated &&
            !system_def_expr(d->view, c->check_expr, table->oid, &sql, &ignored))
            add_constraint(d, table, arena_strdup(d->arena, buf_text(&sql)), &all);
        buf_done(&sql);
    }
    return all;
}

bool ddl_proof_exists(struct ddl *d, const struct cat_object *table, const char *condition)
{
    struct expr *claim = read_condition(d, table, condition);
    if (!claim)
        return false;
    struct facts constraints = read_constraints(d, table), known = {d->arena};
    /* The second round uses what the first has found out about nulls. */
    for (int round = 0; round < 2; round++) {
        struct expr **items = arena_array(d->arena, struct expr *, constraints.count + 1);
        for (uint32_t i = 0; i < constraints.count; i++)
            items[i] = make_fact(&known, constraints.items[i], 0);
        known = (struct facts){d->arena, items, constraints.count};
    }
    return expr_implies(known.items, known.count, claim);
}

bool ddl_proof_holds(struct ddl *d, const struct cat_object *table, const char *condition)
{
    return OPTIMIZATION(constraint_proofs) && ddl_proof_exists(d, table, condition);
}
