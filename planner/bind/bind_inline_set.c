/* bind_inline_set.c: inlines set-returning SQL functions.
 *
 * The binder has turned a function in FROM into a subquery over a REL_FUNCTION. That subquery keeps
 * its columns and its lateral parameters, and gets the function's body as its new source. */
#include "planner/bind/bind_inline_set.h"

#include <string.h>

#include "base/config/optimization.h"
#include "parser/parser.h"
#include "planner/bind/bind_inline.h"
#include "planner/bind/coerce_user.h"
#include "planner/bind/stored_context.h"
#include "planner/bind/variable.h"
#include "planner/catalog/extension_seal.h"
#include "types/stored/stored_name.h"
#include "types/type/user_type.h"

/* COPIED_NODES_MAX bounds the expression nodes of the arguments that a statement's bodies get. */
enum { SOURCE_BYTES_MAX = 8000, RELS_MAX = 60, COPIED_NODES_MAX = 20000 };

struct inlining {
    struct binder *b;
    struct rel *rel; /* The subquery around the call. */
    const struct cat_object *function;
    struct expr *const *arguments;
    uint32_t argument_count;
    uint32_t reference_count;      /* The names in the body that may stand for an argument. */
    int64_t nodes_left;            /* What remains of COPIED_NODES_MAX. */
    const struct inlining *caller; /* The inlined body that contains the call, or NULL. */
};

/* Domains, collations and the fields of rows are left to a real call. */
static bool is_plain_value(const struct binder *b, const struct expr *e)
{
    return !type_is_record(e->type) && !bind_domain_of(b, e) &&
           e->collation == expr_const_null(b->arena, e->type, -1)->collation;
}

/* Returns the call of a user's set-returning function that `rel` stands for, or NULL. */
static struct expr *find_set_call(struct binder *b, const struct rel *rel,
                                  struct routine_call *call)
{
    const struct query *q = rel->kind == REL_SUBQUERY ? rel->query : NULL;
    const struct rel *source = q && q->from && q->from->is_leaf ? b->rels[q->from->rel] : NULL;
    if (!source || source->kind != REL_FUNCTION || source->n_args != 1 || source->ordinality ||
        !routine_call_of(source->args[0], b->arena, call) || !call->returns_set)
        return NULL;
    return source->args[0];
}

static bool is_inlinable(const struct cat_function *f, const struct routine_call *call,
                         const struct expr *e)
{
    return f->language == LANGUAGE_SQL && !f->strict && !f->security_definer && !f->n_settings &&
           call->result != TYPE_VOID && !(expr_traits(e) & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY));
}

static void mark_call(struct binder *b, const struct rel *rel)
{
    struct routine_call call;
    struct expr *e = find_set_call(b, rel, &call);
    if (!e || !is_inlinable(catalog_view_object(b->view, call.oid)->function, &call, e))
        return;
    call.is_inlinable = true;
    e->args[0]->value = routine_call_encode(&call, b->arena);
}

static bool find_call(struct inlining *in)
{
    struct binder *b = in->b;
    const struct query *q = in->rel->query;
    struct routine_call call;
    const struct expr *e = find_set_call(b, in->rel, &call);
    if (!e)
        return false;
    in->function = catalog_view_object(b->view, call.oid);
    /* The arguments of a recursive function can grow exponentially, even if they are constants. */
    for (const struct inlining *caller = in->caller; caller; caller = caller->caller)
        if (caller->function->oid == call.oid)
            return false;
    in->arguments = e->args + 1;
    in->argument_count = e->n_args - 1;
    const struct cat_function *f = in->function->function;
    bool is_plain =
        is_inlinable(f, &call, e) && !f->sql_body && strlen(f->source) <= SOURCE_BYTES_MAX;
    for (uint32_t i = 0; i < call.n_params; i++)
        is_plain &= !catalog_domain(b->view, call.types[i]);
    for (uint32_t i = 0; i < in->argument_count; i++)
        is_plain &= is_plain_value(b, in->arguments[i]);
    for (uint32_t i = 0; i < in->rel->n_visible; i++)
        is_plain &= is_plain_value(b, q->targets[i].expr);
    return is_plain;
}

static int check_node(struct ast_node *node, void *arg)
{
    struct inlining *in = arg;
    in->reference_count += ast_is(column_ref, node) || ast_is(param_ref, node);
    if (ast_is(range_var, node) && stored_name_is_marker(ast_to(range_var, node)->name))
        return -1; /* The name is an OID, which hides its schema. */
    if (!ast_is(param_ref, node))
        return 0;
    int64_t number = ast_to(param_ref, node)->number;
    return number < 1 || number > in->argument_count ? -1 : 0;
}

static bool charge_node(const struct expr *e, void *arg, bool *stop)
{
    struct inlining *in = arg;
    in->nodes_left -= in->reference_count;
    *stop = in->nodes_left < 0;
    return true;
}

/* Charges a copy of the largest argument for each reference, and returns whether that fits. */
static bool charge_arguments(struct inlining *in)
{
    int64_t before = in->nodes_left, least = before;
    for (uint32_t i = 0; i < in->argument_count; i++) {
        in->nodes_left = before;
        expr_walk(in->arguments[i], charge_node, in);
        least = in->nodes_left < least ? in->nodes_left : least;
    }
    in->nodes_left = least;
    return least >= 0;
}

static void add_variable(struct planner_variables *all, const struct ast_list *names,
                         uint32_t param)
{
    all->items[all->n++] = (struct planner_variable){.names = names, .param = param, .typmod = -1};
}

/* Makes each argument a variable, under its names and under one that replaces $n in *body. */
static struct planner_variables name_arguments(const struct inlining *in, struct ast_node **body)
{
    struct arena *arena = in->b->arena;
    struct planner_variables all = {
        .items = arena_array(arena, struct planner_variable, 3 * in->argument_count + 1),
        .prefer_column = true,
        .routine_owner = in->function->owner,
        .arguments = in->arguments};
    struct ast_node **numbered = arena_array(arena, struct ast_node *, in->argument_count + 1);
    const struct cat_param *param = in->function->function->params;
    for (uint32_t i = 0; i < in->argument_count; i++, param++) {
        struct ast_column_ref *ref = ast_new(arena, column_ref);
        ref->fields = ast_name_list(arena, NULL, arena_printf(arena, "\x03%u", i));
        numbered[i] = &ref->node;
        add_variable(&all, ref->fields, i);
        while (!cat_param_is_input(param))
            param++;
        if (!param->name)
            continue;
        add_variable(&all, ast_name_list(arena, NULL, param->name), i);
        add_variable(&all, ast_name_list(arena, in->function->name, param->name), i);
    }
    *body = ast_fill(arena, *body, numbered);
    return all;
}

/* Returns the bound body, or NULL if it cannot replace the call. */
static struct query *bind_body(struct inlining *in)
{
    struct binder *b = in->b;
    const char *source = in->function->function->source;
    struct parse_result parsed;
    struct err ignored;
    if (parse_sql(source, strlen(source), b->arena, NULL, &parsed, &ignored) || parsed.count != 1)
        return NULL;
    struct ast_node *select = parsed.statements[0].node;
    if (!ast_is(select_stmt, select) || ast_to(select_stmt, select)->into ||
        ast_walk(select, b->arena, check_node, in) || !charge_arguments(in))
        return NULL;
    bind_inline_check_schemas(b, select);
    struct planner_variables variables = name_arguments(in, &select);
    const struct planner_options *outer = b->opt;
    struct planner_options options = *outer;
    options.variables = &variables;
    options.sealed_extension = extension_seal_of(b->view, in->function->oid);
    options.text = NULL;
    options.env = options.function_env ? options.function_env : options.env;
    struct scope scope = {.query = in->rel->query, .clause = CLAUSE_FROM_FUNCTION};
    struct query *body;
    const char *casts = b->casts;
    uint32_t depth = b->view_depth;
    b->opt = &options;
    bind_enter_body(b);
    int rc = bind_query(b, &scope, select, false, &body, &ignored);
    b->opt = outer;
    b->casts = casts;
    b->view_depth = depth;
    return rc || b->refusal || (query_traits(b, body) & EXPR_HAS_VOLATILE) ? NULL : body;
}

/* Makes the subquery around the call select from `body`, if their columns match. */
static bool replace_source(const struct inlining *in, struct query *body)
{
    struct binder *b = in->b;
    struct query *q = in->rel->query;
    struct rel *rows = bind_new_rel(b, REL_SUBQUERY, in->function->name);
    rows->query = body;
    rows->columns = arena_array(b->arena, struct rel_column, body->n_targets + 1);
    for (const struct target *t = body->targets; t < body->targets + body->n_targets && !t->junk;
         t++)
        rows->columns[rows->n_columns++] =
            (struct rel_column){.name = t->name, .type = t->expr->type, .typmod = t->expr->typmod};
    rows->n_visible = rows->n_columns;
    if (rows->n_columns != in->rel->n_visible || b->n_rels > RELS_MAX)
        return false;
    struct target *targets = arena_memdup(b->arena, q->targets, q->n_targets * sizeof *targets);
    for (uint32_t i = 0; i < rows->n_columns; i++) {
        const struct expr *declared = q->targets[i].expr;
        struct expr *column = rel_column_expr(b, rows, i);
        struct err ignored;
        if (!is_plain_value(b, column) ||
            !coerce_possible(column->type, declared->type, COERCE_ASSIGNMENT) ||
            coerce_to(b, column, declared->type, declared->typmod, COERCE_ASSIGNMENT, &column,
                      &ignored))
            return false;
        targets[i].expr = column;
        if (column->typmod != declared->typmod) {
            targets[i].expr = expr_new(b->arena, EXPR_RELABEL, declared->type, declared->typmod, 1);
            targets[i].expr->args[0] = column;
        }
    }
    q->targets = targets;
    q->from = bind_leaf(b, rows);
    return true;
}

static void inline_calls(struct binder *b)
{
    /* Inlining decides what a locking query computes again after a wait, so it is not optional. */
    if (!(OPTIMIZATION(function_inlining) || b->first_lock) || b->is_refresh ||
        b->view->is_trusted || b->refusal)
        return;
    const struct inlining *callers[RELS_MAX] = {0};
    int64_t nodes_left = COPIED_NODES_MAX;
    for (uint32_t i = 0; i < b->n_rels && b->n_rels < RELS_MAX; i++) {
        struct inlining in = {b, b->rels[i], .nodes_left = nodes_left, .caller = callers[i]};
        if (!find_call(&in))
            continue;
        struct binder before = *b;
        struct query *body = bind_body(&in);
        if (!body || !replace_source(&in, body)) {
            *b = before;
            continue;
        }
        nodes_left = in.nodes_left;
        const struct inlining *caller = arena_memdup(b->arena, &in, sizeof in);
        for (uint32_t added = before.n_rels; added < b->n_rels; added++)
            callers[added] = caller;
    }
}

void bind_inline_sets(struct binder *b)
{
    inline_calls(b);
    for (uint32_t i = 0; i < b->n_rels; i++)
        mark_call(b, b->rels[i]);
}
