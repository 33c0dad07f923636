/* bind_with.c: common table expressions. */
#include <string.h>

#include "planner/bind/bind_search_cycle.h"
#include "planner/bind/binder.h"
#include "planner/bind/collate.h"
#include "planner/bind/stored_context.h"
#include "types/type/array.h"

static int name_columns(struct binder *b, struct cte *cte, const struct query *q,
                        const struct ast_common_table_expr *def, struct err *err)
{
    uint32_t n = q->in_with ? q->n_returning : query_output_count(q);
    if (ast_count(def->columns) > n) {
        err_set(err, ERR_INVALID_COLUMN_REFERENCE,
                "WITH query \"%s\" has %u columns available but %u columns specified", def->name, n,
                ast_count(def->columns));
        return bind_error(b, &def->node, err);
    }
    cte->n_columns = n;
    cte->columns = arena_array(b->arena, struct rel_column, n + 1);
    for (uint32_t i = 0; i < n; i++) {
        const struct target *t = q->in_with ? &q->returning[i] : &q->targets[i];
        cte->columns[i] = (struct rel_column){
            .name = i < ast_count(def->columns) ? ast_string_at(def->columns, i) : t->name,
            .type = t->expr->type,
            .typmod = t->expr->typmod,
            .collation = t->expr->collation,
        };
    }
    return 0;
}

static void push_cte(struct binder *b, struct scope *s, struct cte *cte)
{
    struct cte_scope *link = arena_new(b->arena, struct cte_scope);
    link->cte = cte;
    link->next = s->ctes;
    s->ctes = link;
}

/* PostgreSQL cannot hash these types. Released versions accept them, so version 15 still does. */
static int check_hashable(const struct binder *b, const struct cte *cte, const struct query *q,
                          struct err *err)
{
    if (q->set != SET_UNION || b->view_depth || b->view->pg_version < PG_18)
        return 0;
    for (uint32_t c = 0; c < cte->n_columns; c++) {
        uint32_t type = q->arms[0]->targets[c].expr->type;
        type = array_element_type(type) ? array_element_type(type) : type;
        if (type == TYPE_BIT || type == TYPE_VARBIT || type == TYPE_MONEY ||
            type == TYPE_TSVECTOR || type == TYPE_TSQUERY) {
            err_set(err, ERR_FEATURE_NOT_SUPPORTED, "could not implement recursive UNION");
            return err_detail(err, "All column datatypes must be hashable.");
        }
    }
    return 0;
}

/* first UNION [ALL] recursive term */
static int bind_recursive(struct binder *b, struct scope *s, struct cte *cte,
                          const struct ast_common_table_expr *def, struct err *err)
{
    if (!ast_is(select_stmt, def->query)) {
        err_set(err, ERR_INVALID_RECURSION,
                "recursive query \"%s\" must not contain data-modifying statements", def->name);
        return bind_error(b, &def->node, err);
    }
    int rc = recursion_check(b, def, err);
    if (rc)
        return rc;
    const struct ast_select_stmt *stmt = ast_to(select_stmt, def->query);
    struct query *q = arena_new(b->arena, struct query);
    struct scope level = {.parent = s, .query = q};
    q->set = stmt->all ? SET_UNION_ALL : SET_UNION;
    q->n_arms = 2;
    q->arms = arena_array(b->arena, struct query *, 2);
    rc = stmt->with ? bind_with(b, &level, stmt->with, err) : 0;
    if (rc == 0)
        rc = bind_query(b, &level, recursion_start(b, stmt), false, &q->arms[0], err);
    if (rc == 0)
        rc = name_columns(b, cte, q->arms[0], def, err);
    if (rc == 0 && (def->search || def->cycle))
        rc = bind_search_start(b, def, cte, bind_expr, &q->arms[0], err);
    if (rc)
        return rc;
    cte->query = q;
    cte->recursive = cte->materialize = cte->in_recursion = true;
    push_cte(b, s, cte);
    rc = bind_query(b, &level, stmt->arms->items[ast_count(stmt->arms) - 1], false, &q->arms[1],
                    err);
    cte->in_recursion = false;
    if (rc == 0 && cte->n_added && query_output_count(q->arms[1]) + cte->n_added == cte->n_columns)
        rc = bind_search_step(b, def, cte, bind_expr, &q->arms[1], err);
    if (rc)
        return rc;
    if (query_output_count(q->arms[1]) != cte->n_columns)
        return err_set(err, ERR_SYNTAX_ERROR,
                       "each UNION query must have the same number of columns");
    for (uint32_t i = 0; i < cte->n_columns; i++) {
        struct target *t = &q->arms[1]->targets[i];
        const struct rel_column *c = &cte->columns[i];
        bool other_length = c->typmod != -1 && t->expr->typmod != c->typmod;
        if (other_length || !coerce_possible(t->expr->type, c->type, COERCE_IMPLICIT)) {
            err_set(
                err, ERR_DATATYPE_MISMATCH,
                "recursive query \"%s\" column %u has type %s in non-recursive term but type %s "
                "overall",
                def->name, i + 1, type_name(c->type, b->arena),
                type_name(other_length ? c->type : t->expr->type, b->arena));
            err_hint(err, "Cast the output of the non-recursive term to the correct type.");
            return bind_expr_error(b, q->arms[0]->targets[i].expr, err);
        }
        /* Grouping relies on every value of a char(n) column being padded to n characters. */
        if (t->expr->type != c->type) {
            rc = coerce_to(b, t->expr, c->type, c->typmod, COERCE_IMPLICIT, &t->expr, err);
            if (rc)
                return rc;
        }
    }
    return check_hashable(b, cte, q, err) ? (int)err->code : collate_recursion(b, cte, q, err);
}

/* One that writes runs once, whether it is read or not: it counts as read. */
static int bind_writer(struct binder *b, struct scope *s, struct cte *cte,
                       const struct ast_common_table_expr *def, struct err *err)
{
    if (s->parent || b->view_depth > bind_own_depth(b) || !b->bind_writer) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "WITH clause containing a data-modifying statement must be at the top level");
        return bind_error(b, &def->node, err);
    }
    b->n_queries++;
    int rc = b->bind_writer(b, s, def->query, &cte->query, err);
    if (rc)
        return rc;
    cte->query->in_with = cte->query->shares = s->query->shares = true;
    cte->materialize = true;
    cte->n_refs = 1;
    return 0;
}

static void add_to_query(struct binder *b, struct query *q, struct cte *cte)
{
    struct cte **all = arena_array(b->arena, struct cte *, q->n_ctes + 1);
    if (q->n_ctes)
        memcpy(all, q->ctes, q->n_ctes * sizeof *all);
    all[q->n_ctes++] = cte;
    q->ctes = all;
}

/* The text of a WITH query, and the names that were visible where it was defined. */
struct cte_source {
    const struct ast_node *query;
    struct scope scope;
    /* New readers get a copy unless this is 0. It counts the option NOT MATERIALIZED, and the
     * queries that are being copied and can read this one. */
    int32_t reason_count;
};

static void keep_source(struct binder *b, const struct scope *s, struct cte *cte,
                        const struct ast_common_table_expr *def)
{
    if (cte->materialize || b->records_refs)
        return;

    cte->source = arena_new(b->arena, struct cte_source);
    *cte->source =
        (struct cte_source){def->query, *s, def->materialize == AST_CTE_NOT_MATERIALIZED};
}

/* Copies of copies grow exponentially, so they may use only a part of the limit on relations. */
static bool needs_copy(struct binder *b, const struct cte *cte)
{
    if (!cte->source || !cte->source->reason_count || cte->n_refs != 1)
        return false;

    const struct query *q = cte->query;
    bool has_effects =
        q->in_with || q->locks || q->reads_volatile || query_traits(b, q) & EXPR_HAS_VOLATILE;
    return !has_effects && !cte_varies(cte) && b->n_rels < REL_NESTED_MAX / 4;
}

/* A WITH query that is inlined into its only reader must also be inlined into copies of it. */
static void add_reason(const struct scope *s, int32_t change)
{
    for (; s; s = s->parent)
        for (const struct cte_scope *c = s->ctes; c; c = c->next)
            if (c->cte->source)
                c->cte->source->reason_count += change;
}

int bind_with_reader(struct binder *b, struct cte **cte, struct err *err)
{
    if (!needs_copy(b, *cte))
        return 0;

    struct cte_source *source = (*cte)->source;
    struct cte *copy = arena_memdup(b->arena, *cte, sizeof *copy);
    copy->slot = b->n_ctes++;
    copy->n_refs = 0;

    add_reason(&source->scope, 1);
    int rc = bind_query(b, &source->scope, source->query, false, &copy->query, err);
    add_reason(&source->scope, -1);
    if (rc)
        return rc;

    add_to_query(b, source->scope.query, copy);
    *cte = copy;
    return 0;
}

int bind_with(struct binder *b, struct scope *s, const struct ast_with_clause *with,
              struct err *err)
{
    const struct ast_common_table_expr **defs;
    int rc = recursion_order(b, with, &defs, err);
    for (uint32_t i = 0; rc == 0 && i < ast_count(with->ctes); i++) {
        const struct ast_common_table_expr *def = defs[i];
        for (struct cte_scope *c = s->ctes; c; c = c->next) {
            if (strcmp(c->cte->name, def->name) == 0) {
                err_set(err, ERR_DUPLICATE_ALIAS, "WITH query name \"%s\" specified more than once",
                        def->name);
                return bind_error(b, &def->node, err);
            }
        }
        bool recursive = with->recursive && recursion_mentions(b, def->query, def->name);
        if ((def->search || def->cycle) && !recursive)
            return err_set(err, ERR_SYNTAX_ERROR, "WITH query is not recursive");
        struct cte *cte = arena_new(b->arena, struct cte);
        cte->name = def->name;
        cte->slot = b->n_ctes++;
        cte->materialize = def->materialize == AST_CTE_MATERIALIZED;
        if (recursive) {
            rc = bind_recursive(b, s, cte, def, err);
            if (rc)
                return rc;
        } else {
            rc = ast_is(select_stmt, def->query)
                     ? bind_query(b, s, def->query, false, &cte->query, err)
                     : bind_writer(b, s, cte, def, err);
            if (rc == 0)
                rc = name_columns(b, cte, cte->query, def, err);
            if (rc)
                return rc;
            keep_source(b, s, cte, def);
            push_cte(b, s, cte);
        }
        add_to_query(b, s->query, cte);
    }
    return rc;
}
