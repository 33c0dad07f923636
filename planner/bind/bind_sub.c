/* bind_sub.c: subqueries in expressions. */
#include <string.h>

#include "base/config/optimization.h"
#include "base/hash.h"
#include "parser/ast_print.h"
#include "planner/bind/bind_routine.h"
#include "planner/bind/bind_trace.h"
#include "planner/bind/binder.h"
#include "planner/bind/collate.h"
#include "types/type/array.h"

static struct expr *make_subquery(struct binder *b, struct sub_link *link, uint32_t type,
                                  int32_t typmod)
{
    struct query *q = link->query;
    struct expr *e = expr_new(b->arena, EXPR_SUBQUERY, type, typmod, q->n_params);
    for (uint32_t i = 0; i < q->n_params; i++)
        e->args[i] = q->params[i].from;
    e->extra = link;
    uint32_t traits = query_traits(b, q);
    e->sub = (uint8_t)((traits & EXPR_HAS_VOLATILE ? EXPR_SUB_VOLATILE : 0) |
                       (traits & EXPR_IN_TURN ? EXPR_SUB_IN_TURN : 0) |
                       (q->reads_varying ? EXPR_SUB_VARIES : 0));
    return e;
}

static uint32_t visible_targets(const struct query *q)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < q->n_targets; i++)
        n += !q->targets[i].junk;
    return n;
}

static int bind_value(struct binder *b, struct scope *s, const struct ast_sub_link *link,
                      struct expr **out, struct err *err)
{
    struct sub_link *l = arena_new(b->arena, struct sub_link);
    int rc = bind_query(b, s, link->query, false, &l->query, err);
    if (rc)
        return rc;
    if (link->kind == AST_SUB_EXISTS) {
        struct query *q = l->query;
        /* Whether there is a row does not depend on what it shows: the target list is not computed.
         */
        if (!q->set && !q->distinct && !q->has_agg && !q->has_srf && !q->has_window) {
            q->n_targets = 1;
            q->targets = arena_new(b->arena, struct target);
            q->targets[0] =
                (struct target){.expr = expr_const_bool(b->arena, true), .name = "exists"};
            q->n_sort = 0;
        }
        struct query from = {.command = PLAN_SELECT, .from = q->from};
        l->is_run_anew = q->n_params && (query_traits(b, &from) & EXPR_HAS_OUTER);
        l->kind = PLAN_SUB_EXISTS;
        *out = make_subquery(b, l, TYPE_BOOL, -1);
        return 0;
    }
    if (visible_targets(l->query) != 1) {
        err_set(err, ERR_SYNTAX_ERROR, "subquery must return only one column");
        return bind_error(b, &link->node, err);
    }
    const struct expr *column = l->query->targets[0].expr;
    l->kind = link->kind == AST_SUB_ARRAY ? PLAN_SUB_ARRAY : PLAN_SUB_SCALAR;
    if (l->kind == PLAN_SUB_ARRAY) {
        uint32_t item = array_element_type(column->type); /* An oidvector stays one element. */
        uint32_t type = item && array_type_of(item) == column->type ? column->type
                                                                    : array_type_of(column->type);
        if (!type) {
            err_set(err, ERR_UNDEFINED_OBJECT, "could not find array type for data type %s",
                    type_name(column->type, b->arena));
            return bind_error(b, &link->node, err);
        }
        *out = make_subquery(b, l, type, -1);
    } else {
        *out = make_subquery(b, l, column->type, column->typmod);
    }
    return 0;
}

/* Returns whether a subquery reads the row of the query that contains it. */
static bool reads_row(const struct query *q)
{
    for (uint32_t i = 0; i < q->n_params; i++)
        if (q->params[i].from->op != EXPR_OUTER)
            return true;
    return false;
}

/* Rows that are compared with many a value are made once all the same: it shows when making them is
 * volatile, and saves time when every value is compared with all of them. */
static void keep_rows(struct binder *b, struct query *outer, struct rel *rel, bool is_in)
{
    bool tests_many_values =
        rel->query->n_params ? reads_row(outer) && OPTIMIZATION(list_reuse) : outer->n_params > 0;
    bool read_again = !is_in && tests_many_values && !rel->query->reads_varying;
    if (!read_again && !(query_traits(b, rel->query) & EXPR_HAS_VOLATILE))
        return;
    struct cte *cte = arena_new(b->arena, struct cte);
    *cte = (struct cte){.name = "",
                        .slot = b->n_ctes++,
                        .query = rel->query,
                        .materialize = true,
                        .is_list = true,
                        .n_refs = 1,
                        .n_columns = rel->n_columns,
                        .columns = rel->columns};
    rel->kind = REL_CTE;
    rel->cte = cte;
    rel->query = NULL;
    outer->ctes = arena_new(b->arena, struct cte *);
    outer->ctes[outer->n_ctes++] = cte;
}

/* A query's rows as something to select from; it has n columns. */
static struct rel *make_rel(struct binder *b, struct query *q, uint32_t n)
{
    struct rel *rel = bind_new_rel(b, REL_SUBQUERY, NULL);
    rel->query = q;
    rel->n_columns = rel->n_visible = n;
    rel->columns = arena_array(b->arena, struct rel_column, n);
    for (uint32_t i = 0; i < n; i++)
        rel->columns[i] = (struct rel_column){.name = q->targets[i].name,
                                              .type = q->targets[i].expr->type,
                                              .typmod = q->targets[i].expr->typmod};
    return rel;
}

/* Column `at` of it, if it has so many; *n: how many it has. */
static int bind_column(struct binder *b, struct scope *s, const struct ast_node *query, uint32_t at,
                       struct expr **out, uint32_t *n, struct err *err)
{
    struct query *outer = arena_new(b->arena, struct query);
    struct scope scope = {.parent = s, .query = outer};
    struct sub_link *l = arena_new(b->arena, struct sub_link);
    struct query *inner;
    int rc = bind_query(b, &scope, query, false, &inner, err);
    if (rc)
        return rc;
    *n = visible_targets(inner);
    if (at >= *n)
        return 0;
    struct rel *rel = make_rel(b, inner, *n);
    struct expr *column = rel_column_expr(b, rel, at);
    outer->from = bind_leaf(b, rel);
    outer->n_targets = 1;
    outer->targets = arena_new(b->arena, struct target);
    outer->targets[0] = (struct target){.expr = column, .name = rel->columns[at].name};
    l->kind = PLAN_SUB_SCALAR;
    l->query = outer;
    l->source = query;
    *out = make_subquery(b, l, column->type, column->typmod);
    return 0;
}

/* An expression of a table is evaluated on one row, without a plan that could run a subquery. */
static int check_allowed(struct binder *b, const struct scope *s, const struct ast_node *at,
                         struct err *err)
{
    static const char *const names[] = {[CLAUSE_CHECK] = "check constraint",
                                        [CLAUSE_DEFAULT] = "DEFAULT expression",
                                        [CLAUSE_INDEX] = "index expression",
                                        [CLAUSE_STATISTICS] = "statistics expression",
                                        [CLAUSE_PREDICATE] = "index predicate",
                                        [CLAUSE_GENERATED] = "column generation expression"};
    if (s->clause >= sizeof names / sizeof *names || !names[s->clause])
        return 0;

    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot use subquery in %s", names[s->clause]);
    return bind_error(b, at, err);
}

int bind_sub_row(struct binder *b, struct scope *s, const struct ast_node *query,
                 struct expr ***columns, uint32_t *n, struct err *err)
{
    if (check_allowed(b, s, query, err))
        return err->code;

    struct expr *first = NULL;
    int rc = bind_column(b, s, query, 0, &first, n, err);
    if (rc || !first)
        return rc;
    if (*n > 1 && (first->sub & EXPR_SUB_VOLATILE)) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "a volatile function in a multiple-column subquery is not supported");
        return bind_error(b, query, err);
    }
    *columns = arena_array(b->arena, struct expr *, *n);
    (*columns)[0] = first;
    for (uint32_t i = 1; rc == 0 && i < *n; i++)
        rc = bind_column(b, s, query, i, &(*columns)[i], n, err);
    return rc;
}

/* (a, b) <= (c, d) is a < c OR a = c AND b <= d. terms: a <= c, b <= d; the first becomes that. */
static int order_rows(struct binder *b, const char *name, struct expr *const *left, struct rel *rel,
                      struct expr **terms, const struct ast_node *at, struct err *err)
{
    const char *strictly = name[0] == '<' ? "<" : ">";
    if (strcmp(name, strictly) != 0 && strcmp(name, name[0] == '<' ? "<=" : ">=") != 0)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "operator %s on rows is not supported",
                       name);
    for (uint32_t i = rel->n_columns - 1; i-- > 0;) {
        struct expr *either[2], *both[2] = {NULL, terms[i + 1]};
        if (resolve_implied_oper(b, strictly, USER_OPER_REJECTED, left[i],
                                 rel_column_expr(b, rel, i), at, &either[0], err) ||
            resolve_implied_oper(b, "=", USER_OPER_REJECTED, left[i], rel_column_expr(b, rel, i),
                                 at, &both[0], err) ||
            collate_expr(b, either[0], err) || collate_expr(b, both[0], err))
            return err->code;
        either[1] = expr_and(b->arena, both, 2);
        terms[i] = expr_or(b->arena, either, 2);
    }
    return 0;
}

/* Returns whether PostgreSQL makes no join of an ANY over `rows`. Version 15 makes none if the rows
 * depend on the enclosing query, and version 18 makes an array of a list of values. */
static bool stays_condition(const struct binder *b, bool is_correlated, const struct query *rows)
{
    if (b->view->pg_version < PG_18)
        return is_correlated;
    if (!rows->from)
        return is_correlated && !rows->set && !rows->has_srf; /* There is no row to keep. */
    return !is_correlated && rows->from->is_leaf && b->rels[rows->from->rel]->kind == REL_VALUES &&
           rows->n_targets == 1 && !rows->n_sort && !rows->limit && !rows->offset;
}

/* x op ANY (q): SELECT x op column FROM (q), asked with x as a parameter. */
static int wrap_comparison(struct binder *b, struct scope *s, const struct ast_sub_link *link,
                           struct expr **tests, uint32_t n, struct sub_link *l, struct err *err)
{
    struct query *outer = arena_new(b->arena, struct query);
    struct scope scope = {.parent = s, .query = outer};
    struct query *inner;
    int rc = bind_query(b, &scope, link->query, false, &inner, err);
    if (rc)
        return rc;
    if (visible_targets(inner) != n) {
        err_set(err, ERR_SYNTAX_ERROR,
                visible_targets(inner) < n ? "subquery has too few columns"
                                           : "subquery has too many columns");
        return bind_error(b, &link->node, err);
    }
    bool is_correlated = reads_row(outer); /* The tested values are no parameters yet. */
    l->is_run_anew = stays_condition(b, is_correlated, inner);
    struct rel *rel = make_rel(b, inner, n);
    struct expr **terms = arena_array(b->arena, struct expr *, n);
    const char *name = link->oper ? ast_string_at(link->oper, ast_count(link->oper) - 1) : "=";
    for (uint32_t i = 0; i < n; i++) {
        struct expr *right = rel_column_expr(b, rel, i), *written = tests[i];
        if (tests[i]->op != EXPR_CONST && tests[i]->op != EXPR_PARAM)
            tests[i] = scope_outer(b, &scope, s, tests[i]);
        if (b->trace)
            bind_trace_proxy(b, written, tests[i]);
        rc = resolve_implied_oper(b, name, USER_OPER_REJECTED, tests[i], right, &link->node,
                                  &terms[i], err);
        if (rc || (rc = collate_expr(b, terms[i], err)))
            return rc;
        if (terms[i]->type != TYPE_BOOL) {
            err_set(err, ERR_DATATYPE_MISMATCH, "operator %s must return type boolean, not type %s",
                    name, type_name(terms[i]->type, b->arena));
            return bind_error(b, &link->node, err);
        }
        bind_xmin_rewrite(b, &scope, &terms[i]);
    }
    if (n > 1 && strcmp(name, "=") != 0 && strcmp(name, "<>") != 0) {
        if (order_rows(b, name, tests, rel, terms, &link->node, err))
            return err->code;
        n = 1;
    }
    l->is_in = strcmp(name, "=") == 0;
    if (!is_correlated)
        keep_rows(b, outer, rel, l->is_in && l->kind == PLAN_SUB_ANY);
    outer->from = bind_leaf(b, rel);
    outer->n_targets = 1;
    outer->targets = arena_new(b->arena, struct target);
    outer->targets[0].expr =
        strcmp(name, "<>") == 0 ? expr_or(b->arena, terms, n) : expr_and(b->arena, terms, n);
    outer->targets[0].name = "?column?";
    l->query = outer;
    return 0;
}

static int bind_quantified(struct binder *b, struct scope *s, const struct ast_sub_link *link,
                           struct expr **out, struct err *err)
{
    const struct ast_list *row =
        ast_is(row_expr, link->test) ? ast_to(row_expr, link->test)->args : NULL;
    uint32_t n = row ? ast_count(row) : 1;
    struct expr **tests = arena_array(b->arena, struct expr *, n);
    for (uint32_t i = 0; i < n; i++) {
        int rc = bind_expr(b, s, row ? row->items[i] : link->test, &tests[i], err);
        if (rc)
            return rc;
        /* An unknown literal compared with a column is read as the column's type in resolve_oper.
         */
    }
    struct sub_link *l = arena_new(b->arena, struct sub_link);
    l->kind = link->kind == AST_SUB_ALL ? PLAN_SUB_ALL : PLAN_SUB_ANY;
    int rc = wrap_comparison(b, s, link, tests, n, l, err);
    if (rc)
        return rc;
    *out = make_subquery(b, l, TYPE_BOOL, -1);
    return 0;
}

static uint64_t hash_sub(struct sub_link *link)
{
    if (!link->hash) {
        struct arena scratch;
        arena_init(&scratch, NULL);
        const char *text = ast_print(&scratch, &link->written->node);
        link->hash = hash_bytes(text, strlen(text), 0) | 1;
        arena_done(&scratch);
    }
    return link->hash;
}

static bool same_sub(const struct expr *x, const struct expr *y)
{
    struct sub_link *a = x->extra, *b = y->extra;
    bool same = x->type == y->type && x->n_args == y->n_args && a->written && b->written;
    for (uint32_t i = 0; same && i < x->n_args; i++)
        same = expr_equal(x->args[i], y->args[i]);
    if (!same || a == b || hash_sub(a) != hash_sub(b))
        return same && a == b;
    struct arena scratch;
    arena_init(&scratch, NULL);
    same = ast_equal(&a->written->node, &b->written->node, &scratch);
    arena_done(&scratch);
    return same;
}

/* A subquery written again as what to group by is the one that stands elsewhere: both are one
 * value. Apart from that each is asked for itself. One that gives another value each time only
 * stands for one other, see bind_unite_target. */
static void unite_keys(struct binder *b, struct scope *s, struct expr *e)
{
    bool varies = !e->n_args && (e->sub & EXPR_SUB_VOLATILE);
    bool is_key = s->clause == CLAUSE_GROUP && !varies;
    struct bound_sub *sub = arena_new(b->arena, struct bound_sub);
    *sub = (struct bound_sub){e, is_key, s->subs};
    for (struct bound_sub *other = s->subs; other; other = other->next) {
        if (varies || (!is_key && !other->is_key) || !same_sub(other->expr, e))
            continue;
        if (is_key)
            other->expr->extra = e->extra;
        else
            e->extra = other->expr->extra;
    }
    s->subs = sub;
}

/* The subqueries and window calls of an expression, in order. */
struct sub_walk {
    struct binder *b;
    const struct query *query;
    const struct sub_walk *like; /* ends with the first that is none of these */
    struct expr **subs, **windows;
    uint32_t n_subs, cap_subs, n_windows, cap_windows;
    bool differs;
};

static bool collect_subs(const struct expr *e, void *ctx, bool *stop);

static void collect_window(const struct window_spec *spec, struct sub_walk *w)
{
    for (uint32_t i = 0; i < spec->n_partition; i++)
        expr_walk(spec->partition[i], collect_subs, w);
    for (uint32_t i = 0; i < spec->n_order; i++)
        expr_walk(spec->order[i].expr, collect_subs, w);
    if (spec->start_offset)
        expr_walk(spec->start_offset, collect_subs, w);
    if (spec->end_offset)
        expr_walk(spec->end_offset, collect_subs, w);
}

static bool collect_subs(const struct expr *e, void *ctx, bool *stop)
{
    struct sub_walk *w = ctx;
    if (e->op == EXPR_WINDOW) {
        w->windows = bind_grow(w->b, w->windows, w->n_windows, &w->cap_windows, sizeof *w->windows);
        w->windows[w->n_windows++] = (struct expr *)e;
        collect_window(&w->query->windows[e->index], w);
    }
    if (e->op == EXPR_SUBQUERY) {
        const struct sub_link *link = e->extra;
        w->differs |=
            !link->written ||
            (w->like && (w->n_subs == w->like->n_subs || !same_sub(w->like->subs[w->n_subs], e)));
        w->subs = bind_grow(w->b, w->subs, w->n_subs, &w->cap_subs, sizeof *w->subs);
        w->subs[w->n_subs++] = (struct expr *)e;
    }
    *stop = w->differs;
    return true;
}

/* Windows are told apart by their number: takes the target's where they are the same but for that.
 */
static void unite_windows(const struct sub_walk *own, const struct sub_walk *theirs)
{
    const struct window_spec *all = own->query->windows;
    for (uint32_t i = 0; i < own->n_windows; i++)
        if (bind_same_window(&all[own->windows[i]->index], &all[theirs->windows[i]->index]))
            own->windows[i]->index = theirs->windows[i]->index;
}

/* Takes `e` for the same as the target when only their subqueries are two, written alike. */
static bool unite_target(const struct expr *target, const struct expr *e,
                         const struct sub_walk *own, struct sub_walk *theirs)
{
    theirs->n_subs = theirs->n_windows = 0;
    theirs->differs = false;
    expr_walk(target, collect_subs, theirs);
    if (theirs->differs || theirs->n_subs != own->n_subs || theirs->n_windows != own->n_windows)
        return false;
    struct binder *b = own->b;
    void **links = arena_array(b->arena, void *, own->n_subs);
    uint32_t *windows = arena_array(b->arena, uint32_t, own->n_windows + 1);
    for (uint32_t i = 0; i < own->n_windows; i++)
        windows[i] = own->windows[i]->index;
    for (uint32_t i = 0; i < own->n_subs; i++) {
        links[i] = own->subs[i]->extra;
        own->subs[i]->extra = theirs->subs[i]->extra;
    }
    unite_windows(own, theirs);
    bool same = expr_equal(target, e);
    for (uint32_t i = 0; !same && i < own->n_subs; i++)
        own->subs[i]->extra = links[i];
    for (uint32_t i = 0; !same && i < own->n_windows; i++)
        own->windows[i]->index = windows[i];
    return same;
}

void bind_unite_target(struct binder *b, const struct query *q, const struct expr *e)
{
    struct sub_walk own = {.b = b, .query = q}, theirs = {.b = b, .query = q, .like = &own};
    expr_walk(e, collect_subs, &own);
    if (!own.n_subs || own.differs)
        return;
    for (uint32_t i = 0; i < q->n_targets; i++)
        if (unite_target(q->targets[i].expr, e, &own, &theirs))
            return;
}

int bind_sub_link(struct binder *b, struct scope *s, const struct ast_sub_link *link,
                  struct expr **out, struct err *err)
{
    if (check_allowed(b, s, &link->node, err))
        return err->code;

    struct bind_nesting outside = bind_nesting_enter(&b->nesting);
    int rc = link->kind == AST_SUB_ANY || link->kind == AST_SUB_ALL
                 ? bind_quantified(b, s, link, out, err)
                 : bind_value(b, s, link, out, err);
    bind_nesting_leave(&b->nesting, outside);
    if (rc == 0)
        ((struct sub_link *)(*out)->extra)->source = &link->node;
    if (rc == 0 && s->clause != CLAUSE_WHERE && s->clause != CLAUSE_ON &&
        s->clause != CLAUSE_VALUES) {
        ((struct sub_link *)(*out)->extra)->written = link;
        unite_keys(b, s, *out);
    }
    return rc;
}
