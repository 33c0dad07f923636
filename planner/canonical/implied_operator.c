/* implied_operator.c: writes out the comparisons that SQL implies without a place for a schema.
 *
 * PostgreSQL looks up their operators on the search path. If that lacks an extension's schema, as
 * in a dump, it finds another operator or none, and compares citext as text. The explicit operator
 * gets its schema from casts.c.
 */
#include "base/mem.h"
#include "planner/canonical/canonical_int.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "types/stored/stored_name.h"
#include "types/type/array.h"
#include "types/type/extension.h"

static bool is_hidden(const struct canonical *c, uint32_t type)
{
    return extension_has(type) && !array_element_type(type) &&
           catalog_builtin_qualifier(c->reader, type);
}

/* Returns the operand's type if the reader cannot see that type's operators, and otherwise 0. */
static uint32_t find_hidden_type(const struct canonical *c, const struct ast_node *operand)
{
    const struct bind_note *note = bind_trace_find(&c->binder, operand);
    if (!note)
        return 0;

    uint32_t type = note->converted_to ? catalog_type_base(c->reader, note->converted_to, NULL)
                                       : note->expr->type;
    return is_hidden(c, type) ? type : 0;
}

/* Each WHEN converts the operand in its own way, and the note has only the last conversion. */
static bool has_hidden_operand(const struct canonical *c, const struct ast_case_expr *e)
{
    const struct bind_note *note = e->arg ? bind_trace_find(&c->binder, e->arg) : NULL;
    return note && (is_hidden(c, note->expr->type) || find_hidden_type(c, e->arg));
}

static bool has_hidden_item(const struct canonical *c, const struct ast_list *operands)
{
    for (uint32_t i = 0; i < ast_count(operands); i++)
        if (find_hidden_type(c, operands->items[i]))
            return true;
    return false;
}

static bool has_hidden_field(const struct canonical *c, const struct ast_node *row)
{
    return ast_is(row_expr, row) && has_hidden_item(c, ast_to(row_expr, row)->args);
}

/* Returns false if evaluating `operand` twice could change the result, or is not allowed. */
static bool may_repeat(const struct canonical *c, const struct ast_node *operand)
{
    const struct bind_note *note = bind_trace_find(&c->binder, operand);
    return !note || !(expr_traits(note->expr) & (EXPR_HAS_VOLATILE | EXPR_HAS_SRF));
}

/* ---- new nodes, which get copies of their operands ---- */

static struct ast_node *make_equality(struct canonical *c, const struct ast_node *left,
                                      const struct ast_node *right)
{
    struct ast_a_expr *e = ast_new(c->arena, a_expr);
    e->kind = AST_EXPR_OP;
    e->name = ast_name_list(c->arena, NULL, "=");
    e->args = ast_list_add(c->arena, NULL, ast_copy(c->arena, left));
    ast_list_add(c->arena, e->args, ast_copy(c->arena, right));
    return &e->node;
}

static struct ast_node *make_not_null(struct canonical *c, const struct ast_node *operand)
{
    struct ast_null_test *test = ast_new(c->arena, null_test);
    test->arg = ast_copy(c->arena, operand);
    test->is_not = true;
    return &test->node;
}

static struct ast_node *make_logic(struct canonical *c, enum ast_bool_kind kind,
                                   struct ast_node *left, struct ast_node *right)
{
    struct ast_bool_expr *e = ast_new(c->arena, bool_expr);
    e->kind = kind;
    e->args = ast_list_add(c->arena, ast_list_add(c->arena, NULL, left), right);
    return &e->node;
}

/* Builds (a = b) IS NOT TRUE AND (a IS NOT NULL OR b IS NOT NULL). */
static struct ast_node *make_distinct(struct canonical *c, const struct ast_node *a,
                                      const struct ast_node *b)
{
    struct ast_boolean_test *differs = ast_new(c->arena, boolean_test);
    differs->kind = AST_IS_NOT_TRUE;
    differs->arg = make_equality(c, a, b);
    return make_logic(c, AST_BOOL_AND, &differs->node,
                      make_logic(c, AST_BOOL_OR, make_not_null(c, a), make_not_null(c, b)));
}

/* Builds CASE WHEN a = b THEN NULL ELSE a END. */
static struct ast_node *make_nullif(struct canonical *c, struct ast_node *a,
                                    const struct ast_node *b, uint32_t type)
{
    struct ast_type_cast *null = ast_new(c->arena, type_cast);
    null->arg = &ast_new(c->arena, a_const)->node;
    null->type = ast_new(c->arena, type_name);
    null->type->names = ast_name_list(c->arena, NULL, stored_name_of_object(c->arena, type));

    struct ast_case_when *when = ast_new(c->arena, case_when);
    when->expr = make_equality(c, a, b);
    when->result = &null->node;

    struct ast_case_expr *e = ast_new(c->arena, case_expr);
    e->whens = ast_list_add(c->arena, NULL, when);
    e->otherwise = a;
    return &e->node;
}

/* ---- the constructs ---- */

static void write_operation(struct canonical *c, const struct tree_place *place)
{
    const struct ast_a_expr *e = ast_to(a_expr, *place->slot);
    if (ast_count(e->args) != 2)
        return;

    /* One operator name must fit all fields of two rows. */
    struct ast_node *a = e->args->items[0], *b = e->args->items[1];
    c->is_inexpressible |= (ast_is(row_expr, b) || ast_is(sub_link, b)) && has_hidden_field(c, a);
    uint32_t type = find_hidden_type(c, a);
    if (!type || (e->kind != AST_EXPR_DISTINCT && e->kind != AST_EXPR_NULLIF))
        return;
    if (!may_repeat(c, a) || (e->kind == AST_EXPR_DISTINCT && !may_repeat(c, b))) {
        c->is_inexpressible = true;
        return;
    }

    /* The parent's pass needs the type of the result. */
    struct bind_note *note = bind_trace_find(&c->binder, e);
    *place->slot = e->kind == AST_EXPR_NULLIF ? make_nullif(c, a, b, type) : make_distinct(c, a, b);
    if (note)
        intmap_put(&c->trace.notes, (uintptr_t)*place->slot, note);
    c->needs_binding = true;
}

static int write_case(struct canonical *c, struct ast_case_expr *e)
{
    if (!has_hidden_operand(c, e))
        return 0;
    if (!may_repeat(c, e->arg)) {
        c->is_inexpressible = true;
        return 0;
    }

    for (uint32_t i = 0; i < e->whens->count; i++) {
        if (mem_check(c->arena->account, c->err))
            return c->err->code;
        struct ast_case_when *when = ast_to(case_when, e->whens->items[i]);
        when->expr = make_equality(c, e->arg, when->expr);
    }
    e->arg = NULL;
    c->needs_binding = true;
    return 0;
}

static void write_subquery_test(struct canonical *c, struct ast_sub_link *link)
{
    c->is_inexpressible |= link->test && has_hidden_field(c, link->test);
    uint32_t type = link->test ? find_hidden_type(c, link->test) : 0;
    if (!type)
        return;

    const char *symbol = link->oper ? ast_string_at(link->oper, link->oper->count - 1) : "=";
    link->oper = ast_name_list(c->arena, catalog_builtin_qualifier(c->reader, type), symbol);
}

int implied_operator_write_out(struct canonical *c, const struct tree_place *place)
{
    struct ast_node *node = *place->slot;
    if (ast_is(case_expr, node))
        return write_case(c, ast_to(case_expr, node));

    if (ast_is(a_expr, node))
        write_operation(c, place);
    else if (ast_is(sub_link, node))
        write_subquery_test(c, ast_to(sub_link, node));
    else if (ast_is(join_expr, node)) /* ON cannot merge columns as USING does. */
        c->is_inexpressible |= has_hidden_item(c, ast_to(join_expr, node)->using_columns);
    return 0;
}

static bool implies_hidden_operator(const struct canonical *c, const struct ast_node *node)
{
    const struct ast_node *operand = NULL;
    if (ast_is(join_expr, node))
        return has_hidden_item(c, ast_to(join_expr, node)->using_columns);
    if (ast_is(case_expr, node) && has_hidden_operand(c, ast_to(case_expr, node)))
        return true;
    if (ast_is(case_expr, node))
        operand = ast_to(case_expr, node)->arg;
    if (ast_is(sub_link, node))
        operand = ast_to(sub_link, node)->test;

    /* An operator that was written as such has been stored with its OID. */
    const struct ast_a_expr *e = ast_is(a_expr, node) ? ast_to(a_expr, node) : NULL;
    bool is_written =
        e && (e->kind == AST_EXPR_OP || e->kind == AST_EXPR_OP_ANY || e->kind == AST_EXPR_OP_ALL);
    if (e && (!is_written || ast_is(row_expr, e->args->items[0])))
        operand = e->args->items[0];
    return operand && (find_hidden_type(c, operand) || has_hidden_field(c, operand));
}

int implied_operator_find(struct canonical *c, const struct tree_place *place)
{
    c->is_inexpressible |= implies_hidden_operator(c, *place->slot);
    return 0;
}
