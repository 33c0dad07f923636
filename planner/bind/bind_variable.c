/* bind_variable.c: resolves names that refer to the variables of a routine. */
#include "planner/bind/bind_variable.h"

#include <string.h>

#include "planner/bind/bind_routine.h"
#include "planner/bind/stored_context.h"

/* Returns the variables of the enclosing routine, or NULL while binding the stored text of a view
 * or table, which cannot refer to them. */
static const struct planner_variables *variables_of(const struct binder *b)
{
    return b->is_refresh || b->view_depth > bind_own_depth(b) || b->bound_table ? NULL
                                                                                : b->opt->variables;
}

static bool is_same_name(const struct ast_list *a, const struct ast_list *b)
{
    bool same = a && a->count == b->count;
    for (uint32_t i = 0; same && i < a->count; i++)
        same =
            a->items[i]->tag == b->items[i]->tag &&
            (!ast_is(string, a->items[i]) || strcmp(ast_string_at(a, i), ast_string_at(b, i)) == 0);
    return same;
}

static const struct planner_variable *find_named(const struct binder *b,
                                                 const struct ast_column_ref *ref)
{
    const struct planner_variables *all = variables_of(b);
    for (uint32_t i = 0; all && i < all->n; i++)
        if (is_same_name(all->items[i].names, ref->fields))
            return &all->items[i];
    return NULL;
}

bool bind_is_variable(const struct binder *b, const struct ast_column_ref *ref)
{
    return find_named(b, ref) != NULL;
}

static int report_conflict(struct binder *b, const struct ast_column_ref *ref, struct err *err)
{
    const char *name = "";
    for (uint32_t i = 0; i < ref->fields->count; i++)
        name = arena_printf(b->arena, "%s%s%s", name, i ? "." : "",
                            ast_is(string, ref->fields->items[i]) ? ast_string_at(ref->fields, i)
                                                                  : "*");
    err_set(err, ERR_AMBIGUOUS_COLUMN, "column reference \"%s\" is ambiguous", name);
    err_detail(err, "It could refer to either a PL/pgSQL variable or a table column.");
    return bind_error(b, &ref->node, err);
}

struct argument_use {
    struct binder *b;
    struct scope *scope;
};

static struct expr *pass_down(struct expr *e, void *arg, struct err *err)
{
    const struct argument_use *use = arg;
    struct scope *outermost = use->scope;
    if (e->op != EXPR_OUTER)
        return e;
    while (outermost->parent)
        outermost = outermost->parent;
    /* An aggregate over nothing but a lateral argument looks like one of an outer query, and has
     * moved out of the body. The error keeps the function from being inlined. */
    if (use->scope->query == outermost->query) {
        err_set(err, ERR_GROUPING_ERROR, "an aggregate cannot move out of a function");
        return NULL;
    }
    return scope_outer(use->b, use->scope, outermost, e);
}

static int bind_variable(struct binder *b, struct scope *s, const struct planner_variable *v,
                         const struct ast_column_ref *ref, struct expr **out, struct err *err)
{
    if (v->problem) {
        *err = *v->problem;
        return bind_error(b, &ref->node, err);
    }
    if (bind_stores(b)) {
        b->names = bind_grow(b, b->names, b->n_names, &b->cap_names, sizeof *b->names);
        b->names[b->n_names++] = (struct stored_name){.ref = (struct ast_column_ref *)ref};
    }
    struct expr *const *arguments = b->opt->variables->arguments;
    if (arguments)
        return expr_rewrite(b->arena, expr_copy(b->arena, arguments[v->param]), pass_down,
                            &(struct argument_use){b, s}, out, err);
    *out = expr_new(b->arena, EXPR_PARAM, b->param_types[v->param], v->typmod, 0);
    (*out)->index = v->param;
    (*out)->position = (int32_t)ref->node.at + 1;
    return 0;
}

static bool is_missing(int code)
{
    return code == ERR_UNDEFINED_COLUMN || code == ERR_UNDEFINED_TABLE ||
           code == ERR_FEATURE_NOT_SUPPORTED;
}

int bind_name(struct binder *b, struct scope *s, const struct ast_column_ref *ref,
              struct expr **out, struct err *err)
{
    const struct planner_variable *v = find_named(b, ref);
    if (v && b->opt->variables->prefer_variable)
        return bind_variable(b, s, v, ref, out, err);
    int rc = scope_find_column(b, s, ref, out, err);
    if (v && is_missing(rc))
        return bind_variable(b, s, v, ref, out, err);
    if (v && !rc && !v->problem && !b->opt->variables->prefer_column)
        return report_conflict(b, ref, err);
    return rc;
}

int bind_star(struct binder *b, struct scope *s, const struct ast_column_ref *ref,
              struct target **targets, uint32_t *n, uint32_t *cap, struct err *err)
{
    const struct planner_variable *v = find_named(b, ref);
    struct expr *row;
    struct target *fields;
    int rc = v ? bind_name(b, s, ref, &row, err) : 0;
    if (rc)
        return rc;
    if (!v || row->op != EXPR_PARAM)
        return scope_expand_star(b, s, ref, targets, n, cap, err);
    for (uint32_t i = 0, n_fields = bind_routine_fields(b, row, &fields); i < n_fields; i++) {
        *targets = bind_grow(b, *targets, *n, cap, sizeof **targets);
        (*targets)[(*n)++] = fields[i];
    }
    return 0;
}

const struct ast_range_function *bind_transition_table(struct binder *b,
                                                       const struct ast_range_var *rv)
{
    const struct planner_variables *all = rv->schema ? NULL : variables_of(b);
    for (int i = 0; all && i < 2; i++) {
        if (!all->tables[i].name || strcmp(all->tables[i].name, rv->name) != 0)
            continue;
        struct ast_range_function *rows = ast_new(b->arena, range_function);
        struct ast_range_function_item *item = ast_new(b->arena, range_function_item);
        struct ast_func_call *call = ast_new(b->arena, func_call);
        struct ast_param_ref *array = ast_new(b->arena, param_ref);
        array->number = all->tables[i].param + 1;
        call->name = ast_name_list(b->arena, "pg_catalog", "unnest");
        call->args = ast_list_add(b->arena, NULL, array);
        item->func = &call->node;
        rows->functions = ast_list_add(b->arena, NULL, item);
        rows->alias = rv->alias ? rv->alias : ast_new(b->arena, alias);
        if (!rv->alias)
            rows->alias->name = rv->name;
        return rows;
    }
    return NULL;
}

void bind_transition_pages(struct binder *b, const struct rel *rel)
{
    const struct planner_variables *all = variables_of(b);
    struct expr **rows = &bind_rel(b, rel->query->from->rel)->args[0];
    uint32_t param = (*rows)->index;
    for (int i = 0; i < 2; i++) {
        if (!all->tables[i].has_pages || all->tables[i].param != param)
            continue;
        struct expr *number = expr_new(b->arena, EXPR_PARAM, TYPE_INT8, -1, 0);
        number->index = param + 1;

        struct datum no_routine = datum_bytes("", 0);
        struct expr *args[] = {expr_const(b->arena, TYPE_BYTEA, -1, &no_routine), *rows, number};
        uint32_t caller = routine_caller(&(struct cat_function){.volatility = 's'});
        *rows = expr_call(b->arena, caller, (*rows)->type, args, 3);
    }
}
