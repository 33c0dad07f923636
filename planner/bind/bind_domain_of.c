/* bind_domain_of.c: finds the domain of a bound expression (see coerce_user.h).
 *
 * The domain comes from a column, a cast, a variable or a function's declaration. A construct with
 * several inputs, such as CASE or UNION, has a domain only if all of its inputs have the same one.
 */
#include "base/hashmap.h"
#include "base/runtime/stack.h"
#include "planner/bind/coerce_user.h"
#include "planner/bind/variable.h"
#include "planner/catalog/deparse/routine_def.h"
#include "types/func/func_oid.h"
#include "types/type/array.h"

enum { FUNC_INTERNAL_FIRST = 10000 };

struct search {
    const struct binder *b;
    /* Maps the select list items that have been visited to their domains. This keeps the search
     * linear, and ends it in a recursive query. */
    struct intmap visited;
};

static uint32_t find_domain(struct search *s, const struct expr *e);

static uint32_t of_all(struct search *s, struct expr *const *items, size_t count, size_t stride)
{
    uint32_t domain = count ? find_domain(s, items[0]) : 0;
    for (size_t i = 1; domain && i < count; i++)
        if (find_domain(s, items[i * stride]) != domain)
            return 0;
    return domain;
}

static uint32_t array_of(const struct search *s, uint32_t domain)
{
    bool is_scalar = domain && !array_element_type(catalog_type_base(s->b->view, domain, NULL));
    return is_scalar ? domain | USER_TYPE_ARRAY : 0;
}

/* ---- queries ---- */

struct visit {
    struct search *search;
    const struct expr *expr;
    const struct query *query; /* If `expr` is NULL, the subject is this query's `column`. */
    uint32_t column, domain;
};

static int visit_here(void *arg);

/* The search continues on a new stack segment if necessary. It needs less stack than binding the
 * expression did, so it does not reach the limit. */
static uint32_t run_visit(struct visit *visit)
{
    struct err too_deep;
    return stack_call(visit_here, visit, &too_deep) ? 0 : visit->domain;
}

static uint32_t find_output_domain(struct search *s, const struct query *q, uint32_t column)
{
    return q ? run_visit(&(struct visit){.search = s, .query = q, .column = column}) : 0;
}

static uint32_t of_output(struct search *s, const struct query *q, uint32_t column)
{
    uint64_t key = (uint64_t)(uintptr_t)q << 16 | column;
    uint32_t *domain = intmap_get(&s->visited, key);
    if (domain)
        return *domain;
    domain = arena_new(s->b->arena, uint32_t);
    intmap_put(&s->visited, key, domain);
    if (q->set)
        *domain = find_output_domain(s, q->arms[0], column);
    else if (column < (q->in_with ? q->n_returning : q->n_targets))
        *domain = find_domain(s, (q->in_with ? q->returning : q->targets)[column].expr);
    /* A recursive term is NULL while it is being bound. */
    for (uint32_t i = 1; *domain && i < q->n_arms; i++)
        if (q->arms[i] && find_output_domain(s, q->arms[i], column) != *domain)
            *domain = 0;
    return *domain;
}

/* ---- calls and fields ---- */

static uint32_t only_domain(const struct search *s, uint32_t declared)
{
    return catalog_domain(s->b->view, declared) ? declared : 0;
}

/* `set` is an array, or the call of a user-defined function that returns a set. */
static uint32_t of_unnested(struct search *s, const struct expr *set)
{
    uint32_t domain = find_domain(s, set);
    if (set->type == TYPE_BYTEA)
        return domain;
    return domain & USER_TYPE_ARRAY ? array_element_type(domain) : 0;
}

static bool is_any_array(uint32_t declared)
{
    return declared == TYPE_ANYARRAY || declared == TYPE_ANYCOMPATIBLEARRAY;
}

/* Returns the domain that all polymorphic arguments, or their elements, have in common. */
static uint32_t of_polymorphic(struct search *s, const struct func_info *f, const struct expr *e)
{
    uint32_t common = 0;
    for (uint32_t i = 0; i < f->n_args && i < e->n_args; i++) {
        if (!routine_type_is_polymorphic(f->args[i]))
            continue;
        uint32_t domain =
            is_any_array(f->args[i]) ? of_unnested(s, e->args[i]) : find_domain(s, e->args[i]);
        if (!domain || (common && common != domain))
            return 0;
        common = domain;
    }
    return common;
}

static uint32_t of_call(struct search *s, const struct expr *e)
{
    struct routine_call call;
    const struct func_info *f = func_info(e->func);
    if (routine_call_of(e, s->b->arena, &call))
        return only_domain(s, call.result);
    if (!f || !e->n_args)
        return 0;
    if (e->func == FN_UNNEST_ANYARRAY)
        return of_unnested(s, e->args[0]);
    if (f->kind == PROKIND_WINDOW && routine_type_is_polymorphic(f->result))
        return of_polymorphic(s, f, e);
    /* An internal function, such as the assignment to an element, may add unchecked nulls. */
    bool keeps_elements = is_any_array(f->result) && f->oid < FUNC_INTERNAL_FIRST;
    return keeps_elements ? array_of(s, of_polymorphic(s, f, e)) : 0;
}

static uint32_t of_output_parameter(const struct search *s, uint32_t routine, uint32_t position)
{
    const struct cat_function *f = catalog_view_object(s->b->view, routine)->function;
    for (uint32_t i = 0, at = 0; i < f->n_params; i++)
        if (cat_param_is_output(&f->params[i]) && at++ == position)
            return only_domain(s, f->params[i].type);
    return 0;
}

static uint32_t of_field(const struct search *s, const struct expr *row, uint32_t position)
{
    const struct binder *b = s->b;
    struct routine_call call;
    if (type_is_named_row(row->type)) {
        struct user_field *fields;
        uint32_t n =
            catalog_type_names.user->fields_of((void *)b->view, row->type, b->arena, &fields);
        return position < n ? fields[position].domain : 0;
    }
    if (row->op == EXPR_PARAM) {
        const struct planner_variable *v = variable_of_param(b->opt->variables, row->index);
        return v && position < v->n_fields ? v->fields[position].domain : 0;
    }
    const struct rel *rel = row->op == EXPR_COLUMN ? bind_rel(b, row->rel) : NULL;
    if (rel && rel->kind == REL_FUNCTION && rel->n_args)
        row = rel->args[0];
    return routine_call_of(row, b->arena, &call) ? of_output_parameter(s, call.oid, position) : 0;
}

/* ---- expressions ---- */

static uint32_t of_column(struct search *s, const struct rel *rel, uint32_t column)
{
    if (!rel || column >= rel->n_columns)
        return 0;
    switch ((enum rel_kind)rel->kind) {
    case REL_SUBQUERY:
        return find_output_domain(s, rel->query, column);
    case REL_CTE:
        return find_output_domain(s, rel->cte->query, column);
    case REL_VALUES:
        return rel->rows ? of_all(s, rel->rows + column, rel->n_rows, rel->n_columns) : 0;
    case REL_FUNCTION:
        if (column || !rel->n_args || (rel->func && rel->func != FN_UNNEST_ANYARRAY))
            return 0;
        return rel->func ? of_unnested(s, rel->args[0]) : find_domain(s, rel->args[0]);
    case REL_TABLE:
    case REL_EXCLUDED:
        break;
    }
    const struct cat_column *c =
        rel->object ? cat_column_at(rel->object->relation, rel->columns[column].attnum) : NULL;
    return c ? c->domain_oid : 0;
}

static uint32_t of_subquery(struct search *s, const struct sub_link *link)
{
    if (link->kind == PLAN_SUB_ARRAY)
        return array_of(s, find_output_domain(s, link->query, 0));
    return link->kind == PLAN_SUB_SCALAR ? find_output_domain(s, link->query, 0) : 0;
}

static uint32_t of_expr(struct search *s, const struct expr *e)
{
    switch (e->op) {
    case EXPR_COLUMN:
        return of_column(s, bind_rel(s->b, e->rel), e->index);
    case EXPR_OUTER:
        return find_domain(s, e->extra);
    case EXPR_PARAM: {
        const struct planner_variable *v = variable_of_param(s->b->opt->variables, e->index);
        return v ? v->domain : 0;
    }
    case EXPR_RELABEL: /* A COLLATE clause keeps the type. */
        return e->rel ? find_domain(s, e->args[0]) : e->index;
    case EXPR_CASE: {
        uint32_t domain = e->n_args % 2 ? find_domain(s, e->args[e->n_args - 1]) : 0;
        return domain && of_all(s, e->args + 1, e->n_args / 2, 2) == domain ? domain : 0;
    }
    case EXPR_LET:
        return find_domain(s, e->args[1]);
    case EXPR_COALESCE:
    case EXPR_GREATEST:
    case EXPR_LEAST:
        return of_all(s, e->args, e->n_args, 1);
    case EXPR_ARRAY:
        return array_of(s, of_all(s, e->args, e->n_args, 1));
    case EXPR_FIELD:
        return of_field(s, e->args[0], e->index);
    case EXPR_SUBQUERY:
        return of_subquery(s, e->extra);
    case EXPR_FUNC:
    case EXPR_SRF:
    case EXPR_AGG:
    case EXPR_WINDOW:
        return of_call(s, e);
    default:
        return 0;
    }
}

static int visit_here(void *arg)
{
    struct visit *v = arg;
    v->domain = v->expr ? of_expr(v->search, v->expr) : of_output(v->search, v->query, v->column);
    return 0;
}

static uint32_t find_domain(struct search *s, const struct expr *e)
{
    return e ? run_visit(&(struct visit){.search = s, .expr = e}) : 0;
}

uint32_t bind_domain_of(const struct binder *b, const struct expr *e)
{
    struct search s = {.b = b};
    intmap_init(&s.visited);
    uint32_t domain = find_domain(&s, e);
    intmap_done(&s.visited);
    return domain;
}

uint32_t bind_domain_of_output(const struct binder *b, const struct query *q, uint32_t column)
{
    if (!q->set)
        return bind_domain_of(b,
                              (q->command == PLAN_SELECT ? q->targets : q->returning)[column].expr);
    struct search s = {.b = b};
    intmap_init(&s.visited);
    uint32_t domain = find_output_domain(&s, q, column);
    intmap_done(&s.visited);
    return domain;
}
