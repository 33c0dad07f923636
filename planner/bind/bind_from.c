/* bind_from.c: relations of FROM: tables, views, subqueries, functions, joins. */
#include <string.h>

#include "parser/output_name.h"
#include "parser/parser.h"
#include "planner/bind/bind_access.h"
#include "planner/bind/bind_routine.h"
#include "planner/bind/bind_sample.h"
#include "planner/bind/bind_sql_json.h"
#include "planner/bind/bind_table.h"
#include "planner/bind/bind_trace.h"
#include "planner/bind/bind_type.h"
#include "planner/bind/bind_xml.h"
#include "planner/bind/binder.h"
#include "planner/bind/collate.h"
#include "planner/bind/stored_context.h"
#include "planner/bind/table_function.h"
#include "planner/bind/variable.h"
#include "planner/bind/write_view.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/join_alias.h"
#include "planner/catalog/system_layout.h"
#include "planner/catalog/system_table.h"
#include "types/stored/stored_name.h"
#include "types/type/array.h"
#include "types/type/scalar/text.h"
#include "types/type/user_type.h"

/* ---- views ---- */

enum { VIEW_DEPTH_MAX = 64 };

/* The queries of information_schema leave the types of their columns to the declaration. */
static int cast_view_columns(struct binder *b, struct rel *rel, struct err *err)
{
    for (uint32_t i = 0; i < rel->n_visible; i++) {
        struct target *t = &rel->query->targets[i];
        int rc = coerce_to(b, t->expr, rel->columns[i].type, rel->columns[i].typmod,
                           COERCE_EXPLICIT, &t->expr, err);
        if (rc)
            return rc;
    }
    return 0;
}

/* Returns true if `rel` is a view whose query is being bound. */
static bool is_expanding(const struct rel *rel)
{
    return rel->object && rel->object->relation->kind == 'v' && rel->kind != REL_SUBQUERY;
}

/* Fails because views are nested too deeply, and names the first one that contains itself. */
static int refuse_depth(const struct binder *b, struct err *err)
{
    for (uint32_t i = 0; i < b->n_rels; i++)
        for (uint32_t k = 0; is_expanding(b->rels[i]) && k < i; k++)
            if (b->rels[k]->object == b->rels[i]->object && is_expanding(b->rels[k]))
                return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                               "infinite recursion detected in rules for relation \"%s\"",
                               b->rels[i]->object->name);
    return err_set(err, ERR_STATEMENT_TOO_COMPLEX, "views are nested more than %d levels deep",
                   VIEW_DEPTH_MAX);
}

static int expand_view(struct binder *b, struct rel *rel, struct err *err)
{
    const struct cat_object *obj = rel->object;
    if (b->view_depth >= VIEW_DEPTH_MAX)
        return refuse_depth(b, err);
    struct parse_result parsed;
    const char *text = obj->relation->view_query;
    int rc = parse_sql(text, strlen(text), b->arena, NULL, &parsed, err);
    if (rc)
        return rc;
    if (bug_if(parsed.count != 1, err))
        return err->code;
    const char *casts = bind_enter_stored(b, text);
    uint32_t as_role = bind_access_enter_view(b, obj);
    bool was_in_system_view = b->is_in_system_view;
    b->is_in_system_view = obj->relation->system;
    rc = bind_query(b, NULL, parsed.statements[0].node, true, &rel->query, err);
    b->is_in_system_view = was_in_system_view;
    bind_access_leave_view(b, rel, as_role);
    bind_leave_stored(b, casts);
    rel->kind = REL_SUBQUERY;
    return rc || !obj->relation->system ? rc : cast_view_columns(b, rel, err);
}

static struct cte *find_cte(struct scope *s, const char *name)
{
    for (struct scope *level = s; level; level = level->parent)
        for (struct cte_scope *c = level->ctes; c; c = c->next)
            if (strcmp(c->cte->name, name) == 0)
                return c->cte;
    return NULL;
}

static bool has_cte(const struct scope *s, const struct cte *cte)
{
    for (const struct cte_scope *c = s->ctes; c; c = c->next)
        if (c->cte == cte)
            return true;
    return false;
}

static int bind_cte_rel(struct binder *b, struct scope *s, struct cte *cte,
                        const struct ast_range_var *rv, struct rel **out, struct err *err)
{
    if (cte->query && cte->query->in_with && !cte->query->n_returning) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "WITH query \"%s\" does not have a RETURNING clause", cte->name);
        return bind_error(b, &rv->node, err);
    }
    struct rel *rel = bind_new_rel(b, REL_CTE, rv->alias ? rv->alias->name : rv->name);
    rel->cte = cte;
    cte->n_refs++;
    /* Queries between here and there are asked again when it changes, whatever they read else. */
    const struct query *body = cte->in_recursion ? NULL : cte->query; /* It is incomplete. */
    bool is_volatile = body && (body->in_with || body->reads_volatile ||
                                (query_traits(b, body) & EXPR_HAS_VOLATILE));
    for (struct scope *l = s; l && !has_cte(l, cte); l = l->parent)
        if (l->query) {
            l->query->reads_varying |= cte_varies(cte);
            l->query->reads_volatile |= is_volatile;
        }
    rel->n_columns = cte->n_columns;
    rel->n_visible = cte->n_columns - cte->n_hidden;
    rel->columns = arena_memdup(b->arena, cte->columns, cte->n_columns * sizeof *cte->columns);
    *out = rel;
    return bind_table_alias(b, rel, rv->alias, err);
}

static int bind_subselect(struct binder *b, struct scope *s, const struct ast_range_subselect *sub,
                          struct join_node **out, struct err *err);

/* Binds a query written instead of what is in FROM, whose $1... are `parts` of that: as they stand,
 * since bound.c keeps them. Frees the text. */
static int bind_rewritten(struct binder *b, struct scope *s, struct buf *sql,
                          struct ast_node *const *parts, struct ast_alias *alias, const char *name,
                          struct join_node **out, struct err *err)
{
    struct parse_result parsed;
    int rc =
        parse_sql(arena_strdup(b->arena, buf_text(sql)), sql->len, b->arena, NULL, &parsed, err);
    buf_done(sql);
    if (rc)
        return rc;
    struct ast_range_subselect *sub = ast_new(b->arena, range_subselect);
    sub->lateral = true;
    sub->query = ast_fill(b->arena, parsed.statements[0].node, parts);
    sub->alias = alias;
    if (!sub->alias) {
        sub->alias = ast_new(b->arena, alias);
        sub->alias->name = name;
    }
    return bind_subselect(b, s, sub, out, err);
}

/* A stored view lists a sequence's columns as a table's (pin_columns): all three, in order. */
static struct ast_alias *sequence_alias(struct arena *arena, struct ast_alias *alias)
{
    if (!alias || !ast_count(alias->columns) ||
        !stored_name_alias(ast_string_at(alias->columns, 0)).attnum)
        return alias;
    struct ast_alias *plain = arena_memdup(arena, alias, sizeof *alias);
    plain->columns = NULL;
    for (uint32_t i = 0; i < ast_count(alias->columns); i++) {
        const char *name = stored_name_alias(ast_string_at(alias->columns, i)).name;
        plain->columns = ast_list_add(arena, plain->columns, ast_new_string(arena, name));
    }
    return plain;
}

/* A sequence read as a table is its one row. */
static int bind_sequence(struct binder *b, struct scope *s, const struct cat_object *obj,
                         struct ast_alias *alias, struct join_node **out, struct err *err)
{
    struct buf sql = {0};
    buf_printf(
        &sql,
        "SELECT pg_catalog.pg_sequence_last_value(%u::pg_catalog.regclass) AS last_value, "
        "0::pg_catalog.int8 AS log_cnt, "
        "pg_catalog.pg_sequence_last_value(%u::pg_catalog.regclass) IS NOT NULL AS is_called",
        obj->oid | OID_SEQUENCE_STATE, obj->oid);
    return bind_rewritten(b, s, &sql, NULL, sequence_alias(b->arena, alias), obj->name, out, err);
}

static int refuse_unpopulated(const struct cat_object *obj, struct err *err)
{
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "materialized view \"%s\" has not been populated", obj->name);
    return err_hint(err, "Use the REFRESH MATERIALIZED VIEW command.");
}

static int bind_range_var(struct binder *b, struct scope *s, const struct ast_range_var *rv,
                          struct join_node **out, struct err *err)
{
    struct rel *rel;
    struct cte *cte = rv->schema ? NULL : find_cte(s, rv->name);
    int rc;
    if (cte) {
        if (bind_with_reader(b, &cte, err))
            return err->code;
        rc = bind_cte_rel(b, s, cte, rv, &rel, err);
    } else {
        rc = bind_table_rel(b, rv, &rel, err);
        if (rc == 0 && bind_stores(b)) {
            b->refs = bind_grow(b, b->refs, b->n_refs, &b->cap_refs, sizeof *b->refs);
            b->refs[b->n_refs++] = (struct view_ref){(struct ast_range_var *)rv, rel->object, rel};
        }
        if (rc == 0 && rel->object->relation->unpopulated && !b->records_refs)
            return refuse_unpopulated(rel->object, err);
        if (rc == 0 && rel->object->relation->kind == 'v')
            rc = expand_view(b, rel, err);
        if (rc == 0 && rel->object->relation->kind == 'S')
            return bind_sequence(b, s, rel->object, rv->alias, out, err);
        if (rc == 0)
            rc = bind_table_alias(b, rel, rv->alias, err);
    }
    if (rc == 0 && (rc = scope_add_rel(b, s, rel, true, err)))
        rc = bind_error(b, &rv->node, err);
    if (rc == 0)
        *out = bind_leaf(b, rel);
    return rc;
}

/* ---- subqueries and functions ---- */

static int bind_subselect(struct binder *b, struct scope *s, const struct ast_range_subselect *sub,
                          struct join_node **out, struct err *err)
{
    struct query *q;
    int rc = bind_query(b, s, sub->query, !sub->lateral, &q, err);
    if (rc)
        return rc;
    struct rel *rel = bind_new_rel(b, REL_SUBQUERY, sub->alias->name);
    rel->query = q;
    rel->lateral = sub->lateral;
    rel->columns = arena_array(b->arena, struct rel_column, q->n_targets + 1);
    for (uint32_t i = 0; i < q->n_targets && !q->targets[i].junk; i++)
        rel->columns[rel->n_columns++] = (struct rel_column){.name = q->targets[i].name,
                                                             .type = q->targets[i].expr->type,
                                                             .typmod = q->targets[i].expr->typmod};
    rel->n_visible = rel->n_columns;
    rc = bind_table_alias(b, rel, sub->alias, err);
    if (rc == 0 && (rc = scope_add_rel(b, s, rel, true, err)))
        rc = bind_error(b, &sub->node, err);
    if (rc == 0)
        *out = bind_leaf(b, rel);
    return rc;
}

/* NULL: not one that is read like a table. */
static struct rel *bind_table_function(struct binder *b, const struct ast_range_function *f)
{
    const struct ast_range_function_item *item =
        ast_to(range_function_item, f->functions->items[0]);
    if (!ast_is(func_call, item->func) || f->ordinality)
        return NULL;
    const struct ast_list *name = ast_to(func_call, item->func)->name;
    const struct cat_object *obj = table_function_find(b->view, ast_to(func_call, item->func));
    if (!obj)
        return NULL;
    if (!b->view_depth && !b->records_refs) /* A stored call cannot name a layout. */
        obj = system_layout_in(b->view->pg_version, obj);
    struct rel *rel = bind_object_rel(b, obj);
    rel->alias = f->alias ? f->alias->name : ast_string_at(name, name->count - 1);
    if (obj->oid < SYSTEM_FUNCTION_OID_FIRST) /* It needs the privileges of its view. */
        bind_access_named(b, rel);
    return rel;
}

static const char *function_name(const struct ast_range_function *f)
{
    struct ast_range_function_item *item = ast_to(range_function_item, f->functions->items[0]);
    return ast_output_name(&(struct ast_res_target){.val = item->func});
}

static int check_top_level(struct binder *b, const struct ast_node *at, const struct expr *e,
                           struct err *err)
{
    uint32_t traits = e->op == EXPR_SRF ? 0 : expr_traits(e);
    for (uint32_t i = 0; e->op == EXPR_SRF && i < e->n_args; i++)
        traits |= expr_traits(e->args[i]);
    if (!(traits & EXPR_HAS_SRF))
        return 0;
    err_set(err, ERR_FEATURE_NOT_SUPPORTED,
            "set-returning functions must appear at top level of FROM");
    return bind_error(b, at, err);
}

/* A function in FROM reads columns of items to its left: bound as a lateral SELECT of its own. */
/* The relation over a function's own columns, the targets of q. Where its one value, `e`, is a row,
 * the fields stand in its place. */
static struct rel *show_function(struct binder *b, struct query *q, struct expr *e,
                                 const char *alias)
{
    struct target *fields, *own = q->targets;
    uint32_t n = e && type_is_record(e->type) ? bind_record_fields(b, e, &fields) : 0;
    if (n) {
        q->targets = arena_array(b->arena, struct target, n + 1);
        for (uint32_t i = 0; i < n; i++) {
            const struct expr *like = fields[i].expr;
            struct expr *field = expr_new(b->arena, EXPR_FIELD, like->type, like->typmod, 1);
            field->args[0] = own[0].expr;
            field->index = like->op == EXPR_FIELD ? like->index : i;
            q->targets[i] = (struct target){.name = fields[i].name, .expr = field};
        }
        if (q->n_targets > 1) /* WITH ORDINALITY */
            q->targets[n] = own[1];
        q->n_targets += n - 1;
    }
    struct rel *rel = bind_new_rel(b, REL_SUBQUERY, alias);
    rel->query = q;
    rel->lateral = true;
    rel->scalar = !n && q->n_targets == 1;
    rel->n_columns = rel->n_visible = q->n_targets;
    rel->columns = arena_array(b->arena, struct rel_column, q->n_targets + 1);
    for (uint32_t i = 0; i < q->n_targets; i++)
        rel->columns[i] = (struct rel_column){q->targets[i].name, q->targets[i].expr->type,
                                              q->targets[i].expr->typmod};
    return rel;
}

/* A routine returns the base types of its column definition list. This adds the domains. */
static int apply_domains(struct binder *b, const struct ast_list *definitions,
                         struct target *fields, struct err *err)
{
    for (uint32_t i = 0; i < ast_count(definitions); i++) {
        const struct ast_column_def *c = ast_to(column_def, definitions->items[i]);
        uint32_t type;
        int32_t typmod;
        if (bind_declared_type(b->opt, bind_type_meant(b, c->type), b->arena, &type, &typmod, err))
            return err->code;
        if (catalog_domain(b->view, type) &&
            coerce_to(b, fields[i].expr, type, -1, COERCE_ASSIGNMENT, &fields[i].expr, err))
            return err->code;
    }
    return 0;
}

static int refuse_definitions(struct err *err)
{
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                   "a column definition list for several functions is not supported");
}

static int bind_json_table_rel(struct binder *b, struct scope *s,
                               const struct ast_range_function *f, const struct ast_func_call *call,
                               struct rel **out, struct err *err)
{
    struct query *q;
    if (bind_json_table(b, s, call, &q, err))
        return err->code;
    *out = show_function(b, q, NULL, f->alias ? f->alias->name : "json_table");
    (*out)->scalar = false;
    return bind_table_alias(b, *out, f->alias, err);
}

static int bind_function_rel(struct binder *b, struct scope *s, const struct ast_range_function *f,
                             struct rel **out, struct err *err)
{
    if (ast_count(f->functions) != 1)
        return refuse_definitions(err);
    if (!f->column_defs && (*out = bind_table_function(b, f)))
        return bind_table_alias(b, *out, f->alias, err);
    const struct ast_range_function_item *item =
        ast_to(range_function_item, f->functions->items[0]);
    const struct ast_func_call *call = ast_to(func_call, item->func);
    if (ast_is(func_call, call) && sql_json_clause(call->clauses, AST_JSON_COLUMNS) &&
        !f->ordinality && !f->is_rows_from && !f->column_defs)
        return bind_json_table_rel(b, s, f, call, out, err);
    const char *name = function_name(f);
    struct query *q = arena_new(b->arena, struct query);
    struct scope inner = {.parent = s, .query = q, .clause = CLAUSE_FROM_FUNCTION};
    struct expr *e;
    int rc = bind_expr(b, &inner, item->func, &e, err);
    if (rc == 0)
        rc = coerce_unknown_text(b, e, &e, err);
    if (rc == 0)
        rc = check_top_level(b, item->func, e, err);
    if (rc == 0)
        rc = bind_routine_columns(b, e, f->column_defs ? f->column_defs : item->column_defs, err);
    if (rc)
        return rc;
    const char *alias = f->alias ? f->alias->name : name;
    struct rel *fn = bind_new_rel(b, REL_FUNCTION, alias);
    bool srf = e->op == EXPR_SRF;
    const struct func_out *outs;
    uint32_t n_outs = srf ? func_outs(e->func, &outs) : 0;
    fn->func = srf ? e->func : 0;
    struct datum first = datum_i64(1);
    struct expr *row[2] = {e, expr_const(b->arena, TYPE_INT8, -1, &first)}; /* of a plain one */
    fn->n_args = srf ? e->n_args : 1u + f->ordinality;
    fn->args = srf ? e->args : arena_memdup(b->arena, row, sizeof row);
    fn->ordinality = f->ordinality;
    fn->columns = arena_array(b->arena, struct rel_column, n_outs + 2);
    for (uint32_t i = 0; i < n_outs; i++)
        fn->columns[fn->n_columns++] =
            (struct rel_column){.name = outs[i].name, .type = outs[i].type, .typmod = -1};
    if (!n_outs)
        fn->columns[fn->n_columns++] = (struct rel_column){
            .name = bind_value_name(b, e, alias), .type = e->type, .typmod = e->typmod};
    if (f->ordinality)
        fn->columns[fn->n_columns++] =
            (struct rel_column){.name = "ordinality", .type = TYPE_INT8, .typmod = -1};
    fn->n_visible = fn->n_columns;
    q->from = bind_leaf(b, fn);
    q->n_targets = fn->n_columns;
    q->targets = arena_array(b->arena, struct target, fn->n_columns);
    for (uint32_t i = 0; i < fn->n_columns; i++)
        q->targets[i] =
            (struct target){.name = fn->columns[i].name, .expr = rel_column_expr(b, fn, i)};
    *out = show_function(b, q, n_outs ? NULL : e, alias);
    if (apply_domains(b, f->column_defs ? f->column_defs : item->column_defs, q->targets, err))
        return err->code;
    for (uint32_t i = 0; i < q->n_targets; i++)
        if (collate_expr(b, q->targets[i].expr, err))
            return err->code;
    return bind_table_alias(b, *out, f->alias, err);
}

/* json_each and the like: their columns are named one by one. */
static bool gives_columns(const struct ast_node *func)
{
    if (!ast_is(func_call, func))
        return false;
    const struct ast_list *parts = ast_to(func_call, func)->name;
    const char *name = ast_string_at(parts, ast_count(parts) - 1);
    const struct func_out *outs;
    uint32_t first;
    return func_find(name, strlen(name), &first) && func_outs(func_by_name(first)->oid, &outs) > 1;
}

/* One of several functions side by side, or one of unnest's arrays. */
struct side {
    const char *name; /* of its column; NULL: it gives rows, whose fields are the columns */
    bool is_spread;   /* gives_columns */
    uint32_t single;  /* the type of its one value; 0: it gives a set */
};

static int read_side(struct binder *b, struct scope *s, struct ast_node *part, bool is_array,
                     struct side *out, struct err *err)
{
    struct query none = {0};
    struct scope inner = {.parent = s, .query = &none, .clause = CLAUSE_SELECT};
    struct target *fields;
    struct expr *e;
    *out = (struct side){.is_spread = !is_array && gives_columns(part)};
    if (out->is_spread)
        return 0;
    int rc = bind_expr(b, &inner, part, &e, err);
    if (rc)
        return rc;
    out->single = is_array || (expr_traits(e) & EXPR_HAS_SRF) ? 0 : e->type;
    if (is_array)
        out->name = type_is_named_row(array_element_type(e->type)) ? NULL : "unnest";
    else if (!type_is_record(e->type) || !bind_record_fields(b, e, &fields))
        out->name = bind_value_name(b, e, ast_output_name(&(struct ast_res_target){.val = part}));
    return 0;
}

/* Beside a set a select list would repeat a single value: it is made a set of one. */
static int check_singles(struct side *sides, uint32_t n, struct err *err)
{
    bool has_set = false;
    for (uint32_t i = 0; i < n; i++)
        has_set |= !sides[i].single;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t type = sides[i].single = has_set ? sides[i].single : 0;
        if (type && (type == TYPE_RECORD || array_element_type(type) || !array_type_of(type)))
            return err_set(
                err, ERR_FEATURE_NOT_SUPPORTED,
                "combining a single array or record with a set in ROWS FROM is not supported");
    }
    return 0;
}

/* Rows are taken apart a level above their functions, which are so called once. */
static void put_sides(const struct side *sides, uint32_t n, bool are_arrays, struct buf *sql)
{
    bool has_rows = false;
    for (uint32_t i = 0; i < n; i++)
        has_rows |= !sides[i].name && !sides[i].is_spread;
    for (uint32_t i = 0; has_rows && i < n; i++) {
        buf_put_text(sql, i ? ", " : "SELECT ");
        buf_printf(sql, sides[i].name ? "f.c%u AS " : "(f.c%u).*", i);
        if (sides[i].name)
            text_quote_ident(sides[i].name, strlen(sides[i].name), sql);
    }
    buf_put_text(sql, has_rows ? " FROM (" : "");
    for (uint32_t i = 0; i < n; i++) {
        buf_put_text(sql, i ? ", " : "SELECT ");
        buf_printf(sql,
                   are_arrays                        ? "pg_catalog.unnest($%u)"
                   : sides[i].single                 ? "pg_catalog.unnest(ARRAY[$%u])"
                   : sides[i].is_spread && !has_rows ? "($%u).*"
                                                     : "$%u",
                   i + 1);
        if (has_rows) {
            buf_printf(sql, " AS c%u", i);
        } else if (sides[i].single) {
            buf_put_text(sql, " AS ");
            text_quote_ident(sides[i].name, strlen(sides[i].name), sql);
        }
    }
    buf_put_text(sql, has_rows ? ") AS f" : "");
}

static bool unnests_several(const struct ast_node *func)
{
    const struct ast_func_call *call = ast_to(func_call, func);
    return ast_is(func_call, func) && ast_count(call->args) > 1 &&
           strcmp(ast_string_at(call->name, ast_count(call->name) - 1), "unnest") == 0;
}

/* ROWS FROM (unnest(a, b), f()) is ROWS FROM (unnest(a), unnest(b), f()). */
static const struct ast_range_function *split_unnests(struct arena *arena,
                                                      const struct ast_range_function *f)
{
    struct ast_range_function *split = arena_memdup(arena, f, sizeof *f);
    split->functions = NULL;
    for (uint32_t i = 0; i < ast_count(f->functions); i++) {
        struct ast_range_function_item *item = ast_to(range_function_item, f->functions->items[i]);
        const struct ast_func_call *all = ast_to(func_call, item->func);
        if (!unnests_several(item->func)) {
            split->functions = ast_list_add(arena, split->functions, item);
            continue;
        }
        for (uint32_t k = 0; k < ast_count(all->args); k++) {
            struct ast_range_function_item *one = arena_memdup(arena, item, sizeof *item);
            struct ast_func_call *call = arena_memdup(arena, all, sizeof *all);
            call->args = ast_list_add(arena, NULL, all->args->items[k]);
            one->func = &call->node;
            split->functions = ast_list_add(arena, split->functions, one);
        }
    }
    return split;
}

/* unnest(a, b) and ROWS FROM (f(), g()): functions side by side, as in a select list, where the
 * shorter ones go on with nulls. */
static int bind_several(struct binder *b, struct scope *s, const struct ast_range_function *f,
                        struct join_node **out, struct err *err)
{
    f = ast_count(f->functions) > 1 ? split_unnests(b->arena, f) : f;
    const struct ast_func_call *only =
        ast_count(f->functions) == 1
            ? ast_to(func_call, ast_to(range_function_item, f->functions->items[0])->func)
            : NULL;
    uint32_t n = only ? ast_count(only->args) : ast_count(f->functions);
    struct ast_node **parts = arena_array(b->arena, struct ast_node *, n);
    struct side *sides = arena_array(b->arena, struct side, n);
    for (uint32_t i = 0; i < n; i++) {
        const struct ast_range_function_item *item =
            ast_to(range_function_item, f->functions->items[only ? 0 : i]);
        if (ast_count(item->column_defs))
            return refuse_definitions(err);
        parts[i] = only ? only->args->items[i] : item->func;
        int rc = read_side(b, s, parts[i], only != NULL, &sides[i], err);
        if (rc)
            return rc;
    }
    if (check_singles(sides, n, err))
        return err->code;
    struct buf sql = {0};
    if (f->ordinality)
        buf_put_text(&sql, "SELECT *, pg_catalog.row_number() OVER () AS ordinality FROM (");
    put_sides(sides, n, only != NULL, &sql);
    buf_put_text(&sql, f->ordinality ? ") AS f" : "");
    return bind_rewritten(b, s, &sql, parts, f->alias, only ? "unnest" : "rows", out, err);
}

static bool is_several(const struct ast_range_function *f)
{
    if (ast_count(f->functions) > 1)
        return !ast_count(f->column_defs);
    return unnests_several(ast_to(range_function_item, f->functions->items[0])->func);
}

/* What is stored names the one column of a function with an alias, as PostgreSQL shows it. */
static void pin_column_name(struct binder *b, struct ast_alias *alias, const struct rel *rel)
{
    if (bind_stores(b) && alias && !alias->columns && rel->scalar)
        alias->columns = ast_name_list(b->arena, NULL, rel->columns[0].name);
}

static int bind_function(struct binder *b, struct scope *s, const struct ast_range_function *f,
                         struct join_node **out, struct err *err)
{
    struct buf sql = {0};
    struct rel *rel = NULL;
    if (is_several(f))
        return bind_several(b, s, f, out, err);
    struct ast_node *arg = NULL;
    int rc = json_record_query(b, f, &sql, &arg, err);
    if (rc == 0 && sql.len)
        return bind_rewritten(b, s, &sql, &arg, f->alias, function_name(f), out, err);
    buf_done(&sql);
    if (rc == 0)
        rc = bind_function_rel(b, s, f, &rel, err);
    if (rc == 0)
        rc = scope_add_rel(b, s, rel, true, err);
    if (rc)
        return bind_error(b, &f->node, err);
    if (!f->column_defs)
        pin_column_name(b, f->alias, rel);
    *out = bind_leaf(b, rel);
    return 0;
}

/* ---- joins ---- */

static struct scope_column *find_side(struct scope *s, uint32_t from, uint32_t to, const char *name,
                                      uint32_t *count)
{
    struct scope_column *found = NULL;
    *count = 0;
    for (uint32_t i = from; i < to; i++) {
        if (!s->columns[i].hidden && strcmp(s->columns[i].name, name) == 0) {
            found = &s->columns[i];
            (*count)++;
        }
    }
    return found;
}

static int merge_column(struct binder *b, struct scope *s, uint32_t at, uint32_t middle,
                        const char *name, const struct ast_join_expr *j, struct expr **term,
                        struct scope_column *merged, struct err *err)
{
    uint32_t n_left, n_right;
    struct scope_column *l = find_side(s, at, middle, name, &n_left);
    struct scope_column *r = find_side(s, middle, s->n_columns, name, &n_right);
    for (int side = 0; side < 2; side++) {
        uint32_t n = side ? n_right : n_left;
        if (n == 1)
            continue;
        if (n == 0)
            err_set(err, ERR_UNDEFINED_COLUMN,
                    "column \"%s\" specified in USING clause does not exist in %s table", name,
                    side ? "right" : "left");
        else
            err_set(err, ERR_AMBIGUOUS_COLUMN,
                    "common column name \"%s\" appears more than once in %s table", name,
                    side ? "right" : "left");
        return bind_error(b, &j->node, err);
    }
    int rc =
        resolve_implied_oper(b, "=", USER_OPER_REJECTED, l->expr, r->expr, &j->node, term, err);
    if (rc || (rc = collate_expr(b, *term, err)))
        return rc;
    struct expr *pair[2] = {l->expr, r->expr}, *e;
    uint32_t type;
    rc = coerce_common(b, pair, 2, "JOIN/USING", &type, err);
    for (int i = 0; rc == 0 && i < 2; i++)
        rc = coerce_to(b, pair[i], type, -1, COERCE_IMPLICIT, &pair[i], err);
    if (rc)
        return rc;
    if (j->kind == AST_JOIN_FULL) {
        e = expr_new(b->arena, EXPR_COALESCE, type, coerce_common_typmod(pair, 2, type), 2);
        memcpy(e->args, pair, sizeof pair);
    } else {
        /* An inner join's sides are equal: the one that is of the type already. */
        bool right = j->kind == AST_JOIN_RIGHT ||
                     (j->kind == AST_JOIN_INNER && l->expr->type != type && r->expr->type == type);
        e = pair[right];
    }
    bind_access_read(b, l->expr);
    bind_access_read(b, r->expr);
    l->hidden = r->hidden = true;
    *merged = (struct scope_column){.name = name, .expr = e};
    merged->rel = e == l->expr ? l->rel : e == r->expr ? r->rel : NULL;
    return rc;
}

/* NATURAL is stored as the columns it means today. */
static void write_using(struct arena *arena, struct ast_join_expr *j, const char *const *names,
                        uint32_t n)
{
    struct ast_a_const *always = ast_new(arena, a_const);
    always->kind = AST_CONST_BOOL;
    always->ival = 1;
    j->natural = false;
    for (uint32_t i = 0; i < n; i++)
        j->using_columns = ast_list_add(arena, j->using_columns, ast_new_string(arena, names[i]));
    if (!n)
        j->on = &always->node;
}

/* USING (...) AS name: a relation in no FROM, whose columns rewriting replaces. */
static int name_merged(struct binder *b, struct scope *s, const char *name,
                       const struct scope_column *merged, uint32_t n, struct err *err)
{
    struct rel *rel = bind_new_rel(b, REL_VALUES, name);
    struct view_level *level = arena_new(b->arena, struct view_level);
    *level = (struct view_level){s->query->levels, rel->number, arena_new(b->arena, struct query)};
    s->query->levels = level;
    level->query->targets = arena_array(b->arena, struct target, n);
    rel->columns = arena_array(b->arena, struct rel_column, n);
    rel->n_columns = rel->n_visible = n;
    for (uint32_t i = 0; i < n; i++) {
        struct expr *e = level->query->targets[i].expr = merged[i].expr;
        rel->columns[i] = (struct rel_column){merged[i].name, e->type, e->typmod, e->collation};
    }
    return scope_add_rel(b, s, rel, false, err);
}

/* USING / NATURAL: merged columns come first in *. */
static int merge_columns(struct binder *b, struct scope *s, uint32_t at, uint32_t middle,
                         const struct ast_join_expr *j, struct expr **on, struct err *err)
{
    uint32_t n = ast_count(j->using_columns), cap = n;
    const char **names = arena_array(b->arena, const char *, n + s->n_columns + 1);
    for (uint32_t i = 0; i < n; i++)
        names[i] = ast_string_at(j->using_columns, i);
    for (uint32_t i = at; j->natural && i < middle; i++) {
        uint32_t count;
        if (!s->columns[i].hidden && find_side(s, middle, s->n_columns, s->columns[i].name, &count))
            names[n++] = s->columns[i].name;
    }
    (void)cap;
    struct expr **terms = arena_array(b->arena, struct expr *, n + 1);
    struct scope_column *merged = arena_array(b->arena, struct scope_column, n + 1);
    for (uint32_t i = 0; i < n; i++) {
        int rc = merge_column(b, s, at, middle, names[i], j, &terms[i], &merged[i], err);
        if (rc)
            return rc;
        if (b->trace && i < ast_count(j->using_columns))
            bind_trace_node(b, j->using_columns->items[i],
                            &(struct expr *){expr_clone(b->arena, merged[i].expr)});
    }
    for (uint32_t i = 0; i < n; i++)
        s->columns =
            bind_grow(b, s->columns, s->n_columns + i, &s->cap_columns, sizeof *s->columns);
    memmove(s->columns + at + n, s->columns + at, (s->n_columns - at) * sizeof *s->columns);
    memcpy(s->columns + at, merged, n * sizeof *merged);
    s->n_columns += n;
    *on = n ? expr_and(b->arena, terms, n) : NULL;
    if (j->natural && bind_stores(b))
        write_using(b->arena, (struct ast_join_expr *)j, names, n);
    return j->using_alias ? name_merged(b, s, j->using_alias->name, merged, n, err) : 0;
}

/* (a JOIN b ...) AS j is (SELECT * FROM a JOIN b ...) AS j: what is inside has no other name. */
static int bind_named_join(struct binder *b, struct scope *s, const struct ast_join_expr *j,
                           struct join_node **out, struct err *err)
{
    static const char all[] = "SELECT * FROM j";
    struct parse_result parsed;
    int rc = parse_sql(all, sizeof all - 1, b->arena, NULL, &parsed, err);
    if (rc)
        return rc;
    struct ast_join_expr *unnamed = arena_memdup(b->arena, j, sizeof *j);
    struct ast_range_subselect *sub = ast_new(b->arena, range_subselect);
    sub->lateral = true;
    sub->alias = b->view_depth ? join_alias_current(b->view, b->arena, j) : j->alias;
    unnamed->alias = NULL;
    sub->query = parsed.statements[0].node;
    ast_to(select_stmt, sub->query)->from->items[0] = &unnamed->node;
    rc = bind_subselect(b, s, sub, out, err);
    unnamed->alias = sub->alias;
    if (bind_stores(b)) /* with what write_using changed */
        *(struct ast_join_expr *)j = *unnamed;
    return rc;
}

static void hide_left(struct scope *s, uint32_t rel, uint32_t rel_end, uint32_t column,
                      uint32_t column_end, bool hide)
{
    for (; rel < rel_end; rel++)
        s->rels[rel].lateral_only = hide;
    for (; column < column_end; column++)
        s->columns[column].lateral_only = hide;
}

static int bind_join(struct binder *b, struct scope *s, const struct ast_join_expr *j,
                     struct join_node **out, struct err *err)
{
    if (j->alias)
        return bind_named_join(b, s, j, out, err);
    struct join_node *node = arena_new(b->arena, struct join_node);
    uint32_t column_at = s->n_columns, rel_at = s->n_rels;
    int rc = bind_from_item(b, s, j->left, &node->left, err);
    uint32_t middle = s->n_columns, rel_middle = s->n_rels;
    /* The right side of RIGHT and FULL joins cannot see the left, even laterally. */
    bool hides = j->kind == AST_JOIN_RIGHT || j->kind == AST_JOIN_FULL;
    if (hides)
        hide_left(s, rel_at, rel_middle, column_at, middle, true);
    if (rc == 0)
        rc = bind_from_item(b, s, j->right, &node->right, err);
    if (hides)
        hide_left(s, rel_at, rel_middle, column_at, middle, false);
    if (rc)
        return rc;
    if (j->natural || ast_count(j->using_columns)) {
        rc = merge_columns(b, s, column_at, middle, j, &node->on, err);
    } else if (j->on) {
        /* ON sees the two sides only. */
        struct scope sides = {.parent = s->parent,
                              .level = s,
                              .query = s->query,
                              .is_barrier = s->is_barrier,
                              .ctes = s->ctes,
                              .rels = s->rels + rel_at,
                              .n_rels = s->n_rels - rel_at,
                              .columns = s->columns + column_at,
                              .n_columns = s->n_columns - column_at};
        rc = bind_bool(b, &sides, j->on, CLAUSE_ON, "JOIN/ON", &node->on, err);
    }
    if (rc)
        return rc;
    for (uint32_t i = rel_at; i < s->n_rels; i++)
        s->rels[i].rel->nullable |= j->kind == AST_JOIN_FULL ||
                                    j->kind == (i < rel_middle ? AST_JOIN_RIGHT : AST_JOIN_LEFT);
    node->type = j->kind == AST_JOIN_INNER  ? PLAN_JOIN_INNER
                 : j->kind == AST_JOIN_FULL ? PLAN_JOIN_FULL
                                            : PLAN_JOIN_LEFT;
    if (j->kind == AST_JOIN_RIGHT) {
        struct join_node *left = node->left;
        node->left = node->right;
        node->right = left;
    }
    *out = node;
    return 0;
}

static int bind_sample(struct binder *b, struct scope *s,
                       const struct ast_range_table_sample *sample, struct join_node **out,
                       struct err *err)
{
    const struct ast_range_var *rv = ast_to(range_var, sample->relation);
    struct ast_range_subselect *sub;
    struct sample bound = {.node = sample, .is_cte = !rv->schema && find_cte(s, rv->name)};
    if (bind_expr(b, s, sample->args->items[0], &bound.percent, err) ||
        (sample->repeatable && bind_expr(b, s, sample->repeatable, &bound.seed, err)) ||
        sample_as_subquery(b, &bound, &sub, err))
        return err->code;
    return bind_subselect(b, s, sub, out, err);
}

struct join_args {
    struct binder *b;
    struct scope *s;
    const struct ast_join_expr *join;
    struct join_node **out;
    struct err *err;
};

static int bind_join_here(void *arg)
{
    const struct join_args *a = arg;
    return bind_join(a->b, a->s, a->join, a->out, a->err);
}

int bind_from_item(struct binder *b, struct scope *s, const struct ast_node *item,
                   struct join_node **out, struct err *err)
{
    const struct ast_range_function *rows;
    int rc = bind_check_rels(b, err);
    if (rc)
        return rc;
    switch ((enum ast_tag)item->tag) {
    case AST_range_var:
        rows = bind_transition_table(b, ast_to(range_var, item));
        if (!rows || find_cte(s, ast_to(range_var, item)->name))
            return bind_range_var(b, s, ast_to(range_var, item), out, err);
        if (bind_function(b, s, rows, out, err))
            return err->code;
        bind_transition_pages(b, bind_rel(b, (*out)->rel));
        return 0;
    case AST_xml_table: {
        struct ast_node *query;
        return xml_table_query(b, ast_to(xml_table, item), &query, err)
                   ? bind_error(b, item, err)
                   : bind_subselect(b, s, ast_to(range_subselect, query), out, err);
    }
    case AST_range_subselect:
        return bind_subselect(b, s, ast_to(range_subselect, item), out, err);
    case AST_join_expr: {
        struct join_args args = {b, s, ast_to(join_expr, item), out, err};
        return bind_deeper(b, bind_join_here, &args, err);
    }
    case AST_range_function:
        return bind_function(b, s, ast_to(range_function, item), out, err);
    case AST_range_table_sample:
        return bind_sample(b, s, ast_to(range_table_sample, item), out, err);
    default:
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "%s in FROM is not supported",
                ast_info((enum ast_tag)item->tag)->name);
        break;
    }
    return bind_error(b, item, err);
}

int bind_from(struct binder *b, struct scope *s, const struct ast_list *from,
              struct join_node **out, struct err *err)
{
    *out = NULL;
    for (uint32_t i = 0; i < ast_count(from); i++) {
        struct join_node *item;
        int rc = bind_from_item(b, s, from->items[i], &item, err);
        if (rc)
            return rc;
        if (*out) {
            struct join_node *both = arena_new(b->arena, struct join_node);
            both->type = PLAN_JOIN_INNER;
            both->left = *out;
            both->right = item;
            item = both;
        }
        *out = item;
    }
    return 0;
}
