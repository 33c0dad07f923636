/* bind_search_cycle.c: adds the SEARCH and CYCLE columns to the terms of a recursive query. */
#include "planner/bind/bind_search_cycle.h"

#include <string.h>

#include "parser/parser.h"

enum { ADDED_MAX = 4 };

/* The state for wrapping a term as the subquery of a new query, in which the term's columns are
 * called c0, c1 and so on. */
struct wrapping {
    struct binder *b;
    const struct ast_common_table_expr *def;
    struct cte *cte;
    expr_binder *bind;
    struct scope scope;
    uint32_t n_own;
};

static int32_t find_column(const struct wrapping *w, const char *name)
{
    for (uint32_t i = 0; i < w->n_own; i++)
        if (strcmp(w->cte->columns[i].name, name) == 0)
            return (int32_t)i;
    return -1;
}

/* Translates the column names of a SEARCH or CYCLE clause to a list such as "c1, c0". Fails if a
 * name is unknown or repeated. */
static int list_columns(const struct wrapping *w, const struct ast_list *names, const char *what,
                        const char **out, struct err *err)
{
    *out = "";
    for (uint32_t i = 0; i < ast_count(names); i++) {
        const char *name = ast_string_at(names, i);
        if (find_column(w, name) < 0)
            return err_set(err, ERR_SYNTAX_ERROR, "%s column \"%s\" not in WITH query column list",
                           what, name);
        for (uint32_t k = 0; k < i; k++)
            if (strcmp(ast_string_at(names, k), name) == 0)
                return err_set(err, ERR_DUPLICATE_COLUMN,
                               "%s column \"%s\" specified more than once", what, name);
        *out = arena_printf(w->b->arena, "%s%sc%d", *out, i ? ", " : "", find_column(w, name));
    }
    return 0;
}

static int wrap(struct wrapping *w, struct query *term, uint32_t n, struct err *err)
{
    struct binder *b = w->b;
    struct query *q = w->scope.query = arena_new(b->arena, struct query);
    struct rel *rel = bind_new_rel(b, REL_SUBQUERY, w->def->name);
    b->n_queries++;
    rel->query = term;
    rel->n_columns = rel->n_visible = n;
    rel->columns = arena_array(b->arena, struct rel_column, n + 1);
    for (uint32_t i = 0; i < n; i++) {
        const struct expr *e = term->targets[i].expr;
        rel->columns[i] =
            (struct rel_column){arena_printf(b->arena, "c%u", i), e->type, e->typmod, e->collation};
    }
    q->from = bind_leaf(b, rel);
    q->params = arena_memdup(b->arena, term->params, term->n_params * sizeof *q->params);
    q->n_params = term->n_params;
    /* The wrapper receives the term's outer references and passes them on in the same slots. */
    for (uint32_t i = 0; i < term->n_params; i++) {
        const struct expr *from = term->params[i].from;
        term->params[i].from = expr_new(b->arena, EXPR_OUTER, from->type, from->typmod, 0);
        term->params[i].from->index = term->params[i].slot;
    }
    q->targets = arena_array(b->arena, struct target, w->n_own + ADDED_MAX);
    for (; q->n_targets < w->n_own; q->n_targets++)
        q->targets[q->n_targets] = (struct target){.expr = rel_column_expr(b, rel, q->n_targets),
                                                   .name = w->cte->columns[q->n_targets].name};
    w->scope.clause = CLAUSE_SELECT;
    return scope_add_rel(b, &w->scope, rel, true, err);
}

/* Parses and binds the expression `sql` in the wrapper's scope. In `sql`, $1 is the CYCLE mark
 * value and $2 is its default. */
static int bind_text(struct wrapping *w, const char *sql, struct expr **out, struct err *err)
{
    struct binder *b = w->b;
    const struct ast_cte_cycle *cycle = w->def->cycle;
    struct ast_node *tree,
        *marks[2] = {cycle ? cycle->mark_value : NULL, cycle ? cycle->mark_default : NULL};
    for (int i = 0; i < 2; i++)
        if (!marks[i] &&
            parse_expression(i ? "false" : "true", i ? 5 : 4, b->arena, &marks[i], err))
            return err->code;
    if (parse_expression(sql, strlen(sql), b->arena, &tree, err))
        return err->code;
    b->view_depth++; /* Prevents routine variables from capturing the generated column names. */
    int rc = w->bind(b, &w->scope, ast_fill(b->arena, tree, marks), out, err);
    b->view_depth--;
    return rc;
}

static int add_target(struct wrapping *w, const char *name, const char *sql, struct err *err)
{
    struct query *q = w->scope.query;
    struct target *t = &q->targets[q->n_targets++];
    t->name = name;
    return bind_text(w, sql, &t->expr, err);
}

/* Adds the SEARCH and CYCLE columns to the wrapper. `first` is true for the non-recursive term. The
 * recursive term supplies the previous row's added columns after its own columns, in the same
 * order. */
static int add_columns(struct wrapping *w, bool first, struct err *err)
{
    struct arena *arena = w->b->arena;
    const struct ast_cte_search *search = w->def->search;
    const struct ast_cte_cycle *cycle = w->def->cycle;
    uint32_t mark = w->n_own + (search != NULL), path = mark + 1, after = cycle ? path + 1 : mark;
    const char *by, *depth = first ? "0::int8" : arena_printf(arena, "c%u + 1", after);
    const char *longer = "pg_catalog.array_cat(c%u, ARRAY[ROW(%s)])";
    if (search && (list_columns(w, search->columns, "search", &by, err) ||
                   add_target(w, search->sequence_column,
                              search->breadth_first ? arena_printf(arena, "ROW(%s, %s)", depth, by)
                              : first               ? arena_printf(arena, "ARRAY[ROW(%s)]", by)
                                                    : arena_printf(arena, longer, w->n_own, by),
                              err)))
        return err->code;
    if (cycle) {
        if (list_columns(w, cycle->columns, "cycle", &by, err))
            return err->code;
        const char *met = first ? "false" : arena_printf(arena, "ROW(%s) = ANY (c%u)", by, path);
        if (add_target(w, cycle->mark_column,
                       arena_printf(arena, "CASE WHEN %s THEN $1 ELSE $2 END", met), err) ||
            add_target(w, cycle->path_column,
                       first ? arena_printf(arena, "ARRAY[ROW(%s)]", by)
                             : arena_printf(arena, longer, path, by),
                       err) ||
            (!first &&
             bind_text(w, arena_printf(arena, "c%u <> $1", mark), &w->scope.query->where, err)))
            return err->code;
    }
    return search && search->breadth_first ? add_target(w, "", depth, err) : 0;
}

int bind_search_start(struct binder *b, const struct ast_common_table_expr *def, struct cte *cte,
                      expr_binder *bind, struct query **term, struct err *err)
{
    struct wrapping w = {b, def, cte, bind, .n_own = cte->n_columns};
    if (wrap(&w, *term, w.n_own, err) || add_columns(&w, true, err))
        return err->code;
    struct query *q = *term = w.scope.query;
    struct rel_column *all = arena_array(b->arena, struct rel_column, q->n_targets);
    memcpy(all, cte->columns, w.n_own * sizeof *all);
    for (uint32_t i = w.n_own; i < q->n_targets; i++) {
        const struct target *t = &q->targets[i];
        all[i] = (struct rel_column){t->name, t->expr->type, t->expr->typmod, t->expr->collation};
        for (uint32_t k = 0; k < i; k++)
            if (strcmp(all[k].name, t->name) == 0)
                return err_set(err, ERR_SYNTAX_ERROR,
                               "column name \"%s\" already used in WITH query column list",
                               t->name);
    }
    cte->columns = all;
    cte->n_columns = q->n_targets;
    cte->n_added = q->n_targets - w.n_own;
    cte->n_hidden = def->search && def->search->breadth_first;
    return 0;
}

static struct rel *find_itself(struct binder *b, const struct join_node *j, const struct cte *cte)
{
    if (!j)
        return NULL;
    if (j->is_leaf)
        return b->rels[j->rel]->cte == cte ? b->rels[j->rel] : NULL;
    struct rel *left = find_itself(b, j->left, cte);
    return left ? left : find_itself(b, j->right, cte);
}

int bind_search_step(struct binder *b, const struct ast_common_table_expr *def, struct cte *cte,
                     expr_binder *bind, struct query **term, struct err *err)
{
    struct wrapping w = {b, def, cte, bind, .n_own = cte->n_columns - cte->n_added};
    struct query *q = *term;
    struct rel *before = find_itself(b, q->from, cte);
    if (q->set)
        return err_set(
            err, ERR_SYNTAX_ERROR,
            "with a SEARCH or CYCLE clause, the right side of the UNION must be a SELECT");
    if (!before || q->n_targets != w.n_own || q->has_agg)
        return err_set(
            err, ERR_FEATURE_NOT_SUPPORTED,
            "with a SEARCH or CYCLE clause, the recursive reference to WITH query \"%s\" "
            "must be at the top level of its right-hand SELECT",
            def->name);
    struct target *targets = arena_array(b->arena, struct target, cte->n_columns);
    memcpy(targets, q->targets, w.n_own * sizeof *targets);
    for (uint32_t i = 0; i < cte->n_columns; i++) {
        const struct rel_column *c = &cte->columns[i];
        if (i >= w.n_own)
            targets[i] = (struct target){.expr = rel_column_expr(b, before, i), .name = c->name};
        /* All rows in a path must have the same field types. */
        else if (targets[i].expr->type != c->type &&
                 coerce_possible(targets[i].expr->type, c->type, COERCE_IMPLICIT) &&
                 coerce_to(b, targets[i].expr, c->type, -1, COERCE_IMPLICIT, &targets[i].expr, err))
            return err->code;
    }
    q->targets = targets;
    q->n_targets = cte->n_columns;
    if (wrap(&w, q, cte->n_columns, err) || add_columns(&w, false, err))
        return err->code;
    *term = w.scope.query;
    return 0;
}
