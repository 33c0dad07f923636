/* bind_dml.c: INSERT, UPDATE, DELETE. */
#include "planner/bind/bind_dml.h"

#include <string.h>

#include "parser/parser.h"
#include "planner/bind/bind_access.h"
#include "planner/bind/bind_assign.h"
#include "planner/bind/bind_current.h"
#include "planner/bind/bind_index.h"
#include "planner/bind/bind_partition.h"
#include "planner/bind/bind_returning.h"
#include "planner/bind/binder.h"
#include "planner/bind/bound_write.h"
#include "planner/bind/coerce_user.h"
#include "planner/bind/rule_context.h"
#include "planner/bind/settings_update.h"
#include "planner/bind/stored_context.h"
#include "planner/bind/write_view.h"
#include "planner/catalog/deparse/partition_identity.h"
#include "planner/catalog/relkind.h"
#include "types/func/func_oid.h"
#include "types/stored/stored_name.h"

/* ---- stored expressions and defaults ---- */

int bind_stored(struct binder *b, const struct cat_object *table, uint32_t rel, const char *bound,
                struct expr **out, struct err *err)
{
    struct ast_node *tree;
    int rc = parse_expression(bound, strlen(bound), b->arena, &tree, err);
    if (rc)
        return rc;
    const struct cat_object *table_before = b->bound_table;
    uint32_t rel_before = b->bound_rel;
    b->bound_table = table;
    b->bound_rel = rel;
    const char *casts = bind_enter_stored(b, NULL);
    struct query q = {0};
    struct scope s = {.query = &q, .clause = CLAUSE_SELECT};
    struct rel row;
    struct scope_rel own = {.rel = &row, .visible = true};
    if (table && bind_rel(b, rel)) {
        row = *bind_rel(b, rel);
        row.access = NULL; /* A constraint needs no privileges. */
        row.nullable = false;
        /* Cluster version 12 stored a whole row as the name of its table. */
        own.alias = strstr(bound, stored_name_row) ? stored_name_row : table->name;
        s.rels = &own;
        s.n_rels = 1;
    }
    rc = bind_expr(b, &s, tree, out, err);
    bind_leave_stored(b, casts);
    b->bound_table = table_before;
    b->bound_rel = rel_before;
    return rc;
}

int bind_stored_value(struct binder *b, const struct cat_object *table, uint32_t rel,
                      const char *bound, const struct cat_column *column, struct expr **out,
                      struct err *err)
{
    if (bind_stored(b, table, rel, bound, out, err))
        return err->code;
    const char *casts = bind_enter_stored(b, bound);
    int rc = coerce_column(b, *out, column, out, err);
    bind_leave_stored(b, casts);
    return rc;
}

static int make_nextval(struct binder *b, uint32_t sequence, struct expr **out, struct err *err)
{
    if (bug_if(!func_info(FN_NEXTVAL), err))
        return err->code;
    struct datum oid = {.kind = PHYS_INT64, .dec_scale = -1, .u.i64 = sequence};
    struct expr *arg = expr_const(b->arena, TYPE_REGCLASS, -1, &oid);
    *out = expr_call(b->arena, FN_NEXTVAL, TYPE_INT8, &arg, 1);
    return 0;
}

int bind_default_of(struct binder *b, const struct cat_object *table,
                    const struct cat_column *column, struct expr **out, struct err *err)
{
    struct expr *e = NULL;
    int rc;
    const struct cat_column *source = partition_identity_source(b->view, table, column);
    if (source->identity)
        rc = make_nextval(b, source->sequence_oid, &e, err);
    else if (column->has_default && column->default_expr)
        return bind_stored_value(b, table, UINT32_MAX, column->default_expr, column, out, err);
    else if (column->generated_expr) {
        *out = expr_const_null(b->arena, column->type_oid, column->typmod);
        return 0;
    } else
        return bind_type_default(b, column, out, err);
    return rc ? rc : coerce_column(b, e, column, out, err);
}

/* ---- the target ---- */

int bind_refuse_catalog_write(const char *catalog, bool is_superuser, struct err *err)
{
    if (!is_superuser)
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                       "permission denied: \"%s\" is a system catalog", catalog);
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "this change of system catalog \"%s\" is not supported",
            catalog);
    return err_hint(err, "Use the matching CREATE, ALTER, DROP or SET command.");
}

int bind_dml_target(struct binder *b, const struct ast_range_var *rv, const char *verb,
                    struct rel **out, struct err *err)
{
    int rc = bind_table_rel(b, rv, out, err);
    if (rc)
        return rc;
    const struct cat_object *obj = (*out)->object;
    bind_access_target(*out, verb);
    if (obj->relation->system) {
        bind_refuse_catalog_write(obj->name, role_is_superuser(b->view, b->view->role_oid), err);
        return bind_error(b, &rv->node, err);
    }
    if (obj->relation->kind == 'v') {
        const struct rel *view = *out;
        rc = write_view_open(b, rv, verb, out, err);
        if (rc == 0)
            bind_access_through(b, view, *out, verb);
        return rc;
    }
    /* REFRESH goes by its OID, as its owner. */
    if (cat_relkind(obj->relation) == 'm' &&
        (!stored_name_is_marker(rv->name) ||
         !role_acts_as(b->view, b->view->role_oid, obj->owner))) {
        err_set(err, ERR_WRONG_OBJECT_TYPE, "cannot change materialized view \"%s\"", obj->name);
        return bind_error(b, &rv->node, err);
    }
    if (obj->relation->kind == 'S') {
        err_set(err, ERR_WRONG_OBJECT_TYPE, "cannot change sequence \"%s\"", obj->name);
        return bind_error(b, &rv->node, err);
    }
    bind_partition_target(b, *out, verb[0] == 'i');
    return 0;
}

static const struct cat_column *find_target_column(struct binder *b, const struct rel *rel,
                                                   const char *name, const struct ast_node *at,
                                                   struct err *err)
{
    const struct cat_column *c = rel->through ? write_view_column(rel->through, name, err)
                                              : cat_column_named(rel->object->relation, name);
    if (!c && !rel->through)
        err_set(err, ERR_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist", name,
                rel->object->name);
    if (!c)
        bind_error(b, at, err);
    return c;
}

static int open_scope(struct binder *b, struct scope *s, const struct ast_with_clause *with,
                      struct err *err)
{
    if (rule_offer_names(b, s, err))
        return err->code;
    return with ? bind_with(b, s, with, err) : 0;
}

/* ---- INSERT ---- */

/* What follows the name of a column in INSERT's list; NULL: nothing. */
static const struct ast_list *steps_of(const struct ast_list *columns, uint32_t i)
{
    return columns ? ast_to(res_target, columns->items[i])->indirection : NULL;
}

static int refuse_part_default(struct binder *b, const struct ast_list *steps,
                               const struct ast_node *value, struct err *err)
{
    if (!steps || !ast_is(set_to_default, value))
        return 0;
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot set %s to DEFAULT",
            ast_is(string, steps->items[0]) ? "a subfield" : "an array element");
    return bind_error(b, value, err);
}

static int bind_insert_columns(struct binder *b, const struct rel *rel,
                               const struct ast_list *columns, const struct cat_column ***out,
                               uint32_t *n, struct err *err)
{
    const struct cat_relation *r = rel->object->relation;
    uint32_t width = row_width(r);
    if (rel->through && !columns) {
        *out = write_view_row(b, rel->through, n);
        return 0;
    }
    *n = columns ? ast_count(columns) : width;
    *out = arena_array(b->arena, const struct cat_column *, *n + 1);
    for (uint32_t i = 0; i < *n; i++) {
        if (!columns) {
            (*out)[i] = cat_live_column(r, i);
            continue;
        }
        const struct ast_res_target *t = ast_to(res_target, columns->items[i]);
        (*out)[i] = find_target_column(b, rel, t->name, &t->node, err);
        if (!(*out)[i])
            return err->code;
        for (uint32_t k = 0; k < i; k++) {
            if ((*out)[k]->attnum == (*out)[i]->attnum &&
                !(steps_of(columns, k) && t->indirection)) {
                err_set(err, ERR_DUPLICATE_COLUMN, "column \"%s\" specified more than once",
                        t->name);
                return bind_error(b, &t->node, err);
            }
        }
        if (t->indirection) { /* the source is to give values of the part's type */
            struct cat_column *part = arena_new(b->arena, struct cat_column);
            if (bind_part_type(b, (*out)[i], t->indirection, part, err))
                return err->code;
            (*out)[i] = part;
        }
    }
    return 0;
}

static int check_assignable(struct binder *b, const struct cat_column *c,
                            const struct ast_node *value, enum ast_overriding overriding,
                            bool insert, struct err *err)
{
    if (ast_is(set_to_default, value))
        return 0;
    if (c->generated_expr) {
        err_set(err, ERR_GENERATED_ALWAYS,
                insert ? "cannot insert a non-DEFAULT value into column \"%s\""
                       : "column \"%s\" can only be updated to DEFAULT",
                c->name);
        err_detail(err, "Column \"%s\" is a generated column.", c->name);
        return bind_error(b, value, err);
    }
    if (c->identity == 'a' && overriding == AST_OVERRIDING_NONE) {
        err_set(err, ERR_GENERATED_ALWAYS,
                insert ? "cannot insert a non-DEFAULT value into column \"%s\""
                       : "column \"%s\" can only be updated to DEFAULT",
                c->name);
        err_detail(err, "Column \"%s\" is an identity column defined as GENERATED ALWAYS.",
                   c->name);
        if (insert)
            err_hint(err, "Use OVERRIDING SYSTEM VALUE to override.");
        return bind_error(b, value, err);
    }
    return 0;
}

/* Binds the default of a target's column. A generated or identity column has a default expression
 * only if a view has given it one, and that counts as an explicit value. */
static int bind_target_default(struct binder *b, const struct rel *target,
                               const struct cat_column *c, enum ast_overriding overriding,
                               bool insert, struct expr **out, struct err *err)
{
    const struct cat_column *source = partition_identity_source(b->view, target->object, c);
    if (!target->through || !c->has_default || !c->default_expr ||
        (source->identity && overriding == AST_OVERRIDING_USER))
        return c->generated_expr && !insert ? 0 : bind_default_of(b, target->object, c, out, err);
    if (check_assignable(b, source, NULL, overriding, insert, err))
        return err->code;
    return bind_stored_value(b, target->object, UINT32_MAX, c->default_expr, c, out, err);
}

static int report_count(struct binder *b, bool more, const struct ast_node *at, struct err *err)
{
    err_set(err, ERR_SYNTAX_ERROR,
            more ? "INSERT has more expressions than target columns"
                 : "INSERT has more target columns than expressions");
    return bind_error(b, at, err);
}

/* INSERT ... VALUES: each value takes its column's type at once, DEFAULT is the column's. */
static int bind_insert_values(struct binder *b, struct scope *s, const struct ast_insert_stmt *stmt,
                              const struct ast_select_stmt *values, struct rel *target,
                              const struct cat_column **columns, uint32_t n_columns,
                              struct rel **out, struct err *err)
{
    struct ast_select_stmt *written = (struct ast_select_stmt *)values;
    if (bind_spread_values(b, s, &values, err))
        return err->code;
    if (bind_stores(b))
        written->values = values->values;
    uint32_t n_rows = ast_count(values->values);
    uint32_t given = ast_count(ast_to(node_list, values->values->items[0])->items);
    struct rel *rel = bind_new_rel(b, REL_VALUES, "*VALUES*");
    rel->n_rows = n_rows;
    rel->n_columns = rel->n_visible = given;
    rel->columns = arena_array(b->arena, struct rel_column, given + 1);
    rel->rows = arena_array(b->arena, struct expr *, (size_t)n_rows * given);
    if (given > n_columns)
        return report_count(
            b, true, ast_to(node_list, values->values->items[0])->items->items[n_columns], err);
    if (stmt->columns && given < n_columns)
        return report_count(b, false, stmt->columns->items[given], err);
    for (uint32_t r = 0; r < n_rows; r++) {
        const struct ast_list *row = ast_to(node_list, values->values->items[r])->items;
        if (ast_count(row) != given) {
            err_set(err, ERR_SYNTAX_ERROR, "VALUES lists must all be the same length");
            return bind_error(b, row->items[0], err);
        }
        for (uint32_t c = 0; c < given; c++) {
            const struct cat_column *col =
                partition_identity_source(b->view, target->object, columns[c]);
            struct expr *e;
            int rc = check_assignable(b, col, row->items[c], stmt->overriding, true, err);
            if (rc == 0)
                rc = refuse_part_default(b, steps_of(stmt->columns, c), row->items[c], err);
            if (rc == 0 && (ast_is(set_to_default, row->items[c]) ||
                            (col->identity && stmt->overriding == AST_OVERRIDING_USER)))
                rc = bind_target_default(b, target, columns[c], stmt->overriding, true, &e, err);
            else if (rc == 0) {
                s->clause = CLAUSE_VALUES;
                rc = bind_expr(b, s, row->items[c], &e, err);
                if (rc == 0)
                    rc = coerce_column(b, e, col, &e, err);
            }
            if (rc == 0 && s->has_srf && n_rows > 1) {
                err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                        "set-returning functions are not allowed in VALUES");
                rc = bind_error(b, row->items[c], err);
            }
            if (rc)
                return rc;
            rel->rows[r * given + c] = e;
        }
    }
    for (uint32_t c = 0; c < given; c++)
        rel->columns[c] = (struct rel_column){
            .name = columns[c]->name, .type = columns[c]->type_oid, .typmod = columns[c]->typmod};
    *out = rel;
    return 0;
}

static int bind_insert_query(struct binder *b, struct scope *s, const struct ast_insert_stmt *stmt,
                             uint32_t n_columns, struct rel **out, struct err *err)
{
    struct query *source;
    s->arms_keep_unknown = true;
    int rc = bind_query(b, s, stmt->query, false, &source, err);
    s->arms_keep_unknown = false;
    if (rc)
        return rc;
    struct rel *rel = bind_new_rel(b, REL_SUBQUERY, "*SELECT*");
    rel->query = source;
    rel->columns = arena_array(b->arena, struct rel_column, source->n_targets + 1);
    for (uint32_t i = 0; i < source->n_targets && !source->targets[i].junk; i++)
        rel->columns[rel->n_columns++] =
            (struct rel_column){.name = source->targets[i].name,
                                .type = source->targets[i].expr->type,
                                .typmod = source->targets[i].expr->typmod};
    rel->n_visible = rel->n_columns;
    if (rel->n_columns > n_columns)
        return report_count(b, true, stmt->query, err);
    if (stmt->columns && rel->n_columns < n_columns)
        return report_count(b, false, stmt->columns->items[rel->n_columns], err);
    *out = rel;
    return 0;
}

/* A value goes into the row, or into a part of one of its columns. */
static int place_value(struct binder *b, const struct cat_relation *r, const struct cat_column *c,
                       const struct ast_list *steps, struct expr *value, struct expr **row,
                       struct err *err)
{
    struct expr **at = &row[row_position(r, c->attnum)];
    struct query none = {0};
    if (!steps) {
        *at = value;
        return 0;
    }
    c = cat_column_at(r, c->attnum);
    return bind_assign_part(b, &(struct scope){.query = &none, .clause = CLAUSE_VALUES}, c, steps,
                            *at ? *at : expr_const_null(b->arena, c->type_oid, c->typmod), value,
                            at, err);
}

/* The full row: source columns coerced, defaults elsewhere. One row's VALUES are computed among the
 * defaults, in the order of the columns: currval() sees what the row's own default drew. */
static int make_insert_row(struct binder *b, struct query *q, struct rel *target,
                           struct rel *source, const struct cat_column **columns,
                           const struct ast_insert_stmt *stmt, struct err *err)
{
    const struct cat_relation *r = target->object->relation;
    uint32_t width = row_width(r);
    struct expr **row = arena_array(b->arena, struct expr *, width + 1);
    bool single = source && source->kind == REL_VALUES && source->n_rows == 1;
    for (uint32_t i = 0; source && i < source->n_columns; i++) {
        const struct cat_column *c = columns[i];
        if (single) {
            if (place_value(b, r, c, steps_of(stmt->columns, i), source->rows[i], row, err))
                return err->code;
            continue;
        }
        const struct cat_column *shared = partition_identity_source(b->view, target->object, c);
        if (source->kind == REL_SUBQUERY && shared->identity &&
            stmt->overriding == AST_OVERRIDING_USER)
            continue; /* its default */
        if (source->kind == REL_SUBQUERY && (c->generated_expr || shared->identity == 'a')) {
            int rc = check_assignable(b, shared, stmt->query, stmt->overriding, true, err);
            if (rc)
                return rc;
        }
        struct expr *e = expr_column(b->arena, source->number, i, source->columns[i].type,
                                     source->columns[i].typmod);
        if (source->kind == REL_SUBQUERY && e->type == TYPE_UNKNOWN) {
            /* A literal below takes the column's type there. */
            struct expr **at = &source->query->targets[i].expr;
            int rc = coerce_column(b, *at, c, at, err);
            if (rc)
                return rc;
            source->columns[i].type = (*at)->type;
            source->columns[i].typmod = (*at)->typmod;
            e = expr_column(b->arena, source->number, i, (*at)->type, (*at)->typmod);
        }
        int rc = coerce_column(b, e, c, &e, err);
        if (rc || place_value(b, r, c, steps_of(stmt->columns, i), e, row, err))
            return err->code;
    }
    for (uint32_t i = 0; i < width; i++) {
        const struct cat_column *c = cat_live_column(r, i);
        int rc = !row[i] ? bind_target_default(b, target, c, stmt->overriding, true, &row[i], err)
                 : c->domain_oid ? coerce_column(b, row[i], c, &row[i], err)
                                 : 0;
        if (rc)
            return rc;
    }
    q->n_targets = width;
    q->targets = arena_array(b->arena, struct target, width + 1);
    for (uint32_t i = 0; i < width; i++)
        q->targets[i] = (struct target){.expr = row[i], .name = target->columns[i].name};
    return 0;
}

static int bind_on_conflict(struct binder *b, struct scope *s, struct query *q,
                            const struct ast_on_conflict *c, struct rel *target, struct err *err)
{
    struct on_conflict *out = q->conflict = arena_new(b->arena, struct on_conflict);
    out->action = c->action == AST_CONFLICT_NOTHING ? PLAN_CONFLICT_NOTHING : PLAN_CONFLICT_UPDATE;
    int rc = bind_arbiters(b, s, target, write_view_conflict(b, target, c), out, err);
    if (rc || c->action == AST_CONFLICT_NOTHING)
        return rc;
    if (!c->constraint && !ast_count(c->index_elems)) {
        err_set(err, ERR_SYNTAX_ERROR,
                "ON CONFLICT DO UPDATE requires inference specification or constraint name");
        err_hint(err, "For example, ON CONFLICT (column_name).");
        return bind_error(b, &c->node, err);
    }
    struct rel *excluded = bind_new_rel(b, REL_EXCLUDED, "excluded");
    excluded->object = target->object;
    excluded->access = target->access;
    excluded->columns = target->columns;
    excluded->n_columns = excluded->n_visible = target->n_visible;
    out->excluded_rel = excluded->number;
    struct scope inner = {.parent = s->parent, .query = q, .ctes = s->ctes};
    rc = scope_add_rel(b, &inner, write_view_named(target), true, err);
    if (rc == 0)
        rc = write_view_excluded(b, target, &excluded, err);
    if (rc == 0)
        rc = scope_add_rel(b, &inner, excluded, true, err);
    if (rc == 0)
        rc = bind_set_list(b, &inner, c->targets, target, &out->set, err);
    if (rc == 0 && c->where)
        rc = bind_bool(b, &inner, c->where, CLAUSE_WHERE, "WHERE", &out->where, err);
    return rc;
}

int bind_insert_rows(struct binder *b, struct scope *s, const struct ast_insert_stmt *stmt,
                     struct rel *target, struct query *q, struct err *err)
{
    struct rel *source = NULL;
    const struct cat_column **columns;
    uint32_t n_columns;
    int rc = bind_insert_columns(b, target, stmt->columns, &columns, &n_columns, err);
    if (rc)
        return rc;
    const struct ast_select_stmt *sel =
        ast_is(select_stmt, stmt->query) ? ast_to(select_stmt, stmt->query) : NULL;
    /* Several rows that may read a rule's NEW need a subquery of their own. */
    if (sel && ast_count(sel->values) && !sel->order_by && !sel->limit && !sel->offset &&
        !sel->with && !sel->locking && (!s->n_rels || ast_count(sel->values) == 1))
        rc = bind_insert_values(b, s, stmt, sel, target, columns, n_columns, &source, err);
    else if (stmt->query)
        rc = bind_insert_query(b, s, stmt, n_columns, &source, err);
    if (rc == 0 && source && (source->kind != REL_VALUES || source->n_rows > 1))
        q->from = bind_leaf(b, source);
    if (rc == 0 && source && target->through && !stmt->columns)
        rc = write_view_check_row(target->through, source->n_columns, err);
    q->has_srf = s->has_srf;
    q->n_given = source ? source->n_columns : 0;
    for (uint32_t i = 0; rc == 0 && source && i < source->n_columns; i++)
        bind_access_write(b, target, ACL_INSERT, columns[i]->attnum);
    if (rc || make_insert_row(b, q, target, source, columns, stmt, err))
        return err->code;
    if (bind_stores(b) && !stmt->columns)
        ((struct ast_insert_stmt *)stmt)->columns =
            bound_write_columns(b->arena, write_view_named(target), q->n_given);
    return 0;
}

static int bind_insert(struct binder *b, struct scope *parent, const struct ast_insert_stmt *stmt,
                       struct query **out, struct err *err)
{
    struct query *q = arena_new(b->arena, struct query);
    struct scope s = {.parent = parent, .query = q};
    q->command = PLAN_INSERT;
    int rc = open_scope(b, &s, stmt->with, err);
    struct rel *target = NULL;
    if (rc == 0)
        rc = bind_dml_target(b, stmt->relation, "insert into", &target, err);
    if (rc)
        return rc;
    q->target_rel = target->number;
    struct scope named = {.query = q};
    s.level = &named;
    rc = scope_add_rel(b, &named, write_view_named(target), true, err);
    if (rc == 0)
        rc = bind_insert_rows(b, &s, stmt, target, q, err);
    if (rc == 0 && stmt->on_conflict)
        rc = bind_on_conflict(b, &s, q, stmt->on_conflict, target, err);
    if (rc)
        return rc;
    struct scope returning = {.parent = parent, .query = q, .ctes = s.ctes};
    rc = scope_add_rel(b, &returning, write_view_named(target), true, err);
    *out = q;
    b->inserted = target;
    if (rc == 0)
        rc = bind_returning(b, &returning, stmt->returning_names, stmt->returning, err);
    b->inserted = NULL;
    return rc ? rc : write_view_finish(b, q, err);
}

/* ---- UPDATE, DELETE ---- */

/* What a SET list has made of the row so far. */
struct set_row {
    struct rel *target;
    struct expr **values; /* NULL: as it was */
    bool *in_parts;       /* not yet converted to the column's domain */
};

static int find_set_column(struct binder *b, const struct ast_res_target *t,
                           const struct set_row *row, const struct ast_node *value,
                           const struct cat_column **column, struct err *err)
{
    const struct cat_column *c = find_target_column(b, row->target, t->name, &t->node, err);
    *column = c;
    if (!c)
        return err->code;
    bind_access_write(b, row->target, ACL_UPDATE, c->attnum);
    int32_t at = row_position(row->target->object->relation, c->attnum);
    if (!row->values[at] || (row->in_parts[at] && t->indirection))
        return check_assignable(b, partition_identity_source(b->view, row->target->object, c),
                                value,
                                b->opt->applies_rows ? AST_OVERRIDING_SYSTEM : AST_OVERRIDING_NONE,
                                false, err);
    err_set(err, ERR_SYNTAX_ERROR, "multiple assignments to same column \"%s\"", t->name);
    return bind_error(b, &t->node, err);
}

static int set_value(struct binder *b, struct scope *s, const struct ast_res_target *t,
                     const struct cat_column *c, struct expr *value, struct set_row *row,
                     struct err *err)
{
    uint32_t at = (uint32_t)row_position(row->target->object->relation, c->attnum);
    if (!t->indirection)
        return coerce_column(b, value, c, &row->values[at], err);
    struct expr *old = row->values[at] ? row->values[at] : rel_column_expr(b, row->target, at);
    bind_access_read(b, old);
    row->in_parts[at] = true;
    return bind_assign_part(b, s, c, t->indirection, old, value, &row->values[at], err);
}

static int set_one(struct binder *b, struct scope *s, const struct ast_res_target *t,
                   const struct ast_node *value, struct set_row *row, struct err *err)
{
    const struct cat_object *table = row->target->object;
    const struct cat_column *c;
    struct expr *e;
    int rc = find_set_column(b, t, row, value, &c, err);
    if (rc || refuse_part_default(b, t->indirection, value, err))
        return err->code;
    if (ast_is(set_to_default, value)) {
        struct expr **at = &row->values[row_position(table->relation, c->attnum)];
        b->sets_generated |= c->generated_expr != NULL;
        return bind_target_default(b, row->target, c, AST_OVERRIDING_NONE, false, at, err);
    }
    s->clause = CLAUSE_SET;
    rc = bind_expr(b, s, value, &e, err);
    return rc ? rc : set_value(b, s, t, c, e, row, err);
}

static int set_from_query(struct binder *b, struct scope *s, const struct ast_multi_assign *m,
                          struct set_row *row, struct err *err)
{
    struct expr **values;
    uint32_t n;
    s->clause = CLAUSE_SET;
    int rc = bind_sub_row(b, s, ast_to(sub_link, m->source)->query, &values, &n, err);
    if (rc == 0 && n != ast_count(m->targets)) {
        err_set(err, ERR_SYNTAX_ERROR, "number of columns does not match number of values");
        return bind_error(b, m->source, err);
    }
    for (uint32_t k = 0; rc == 0 && k < n; k++) {
        const struct cat_column *c;
        const struct ast_res_target *t = ast_to(res_target, m->targets->items[k]);
        rc = find_set_column(b, t, row, m->source, &c, err);
        if (rc == 0)
            rc = set_value(b, s, t, c, values[k], row, err);
    }
    return rc;
}

/* (a, b) = (SELECT ...) or ROW(...) */
static int set_several(struct binder *b, struct scope *s, const struct ast_multi_assign *m,
                       struct set_row *row, struct err *err)
{
    if (ast_is(sub_link, m->source) && ast_to(sub_link, m->source)->kind == AST_SUB_EXPR)
        return set_from_query(b, s, m, row, err);
    if (!ast_is(row_expr, m->source)) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "source for a multiple-column UPDATE item must be a sub-SELECT or ROW() "
                "expression");
        return bind_error(b, m->source, err);
    }
    struct ast_list *values = NULL;
    s->clause = CLAUSE_SET;
    if (bind_spread_row(b, s, ast_to(row_expr, m->source)->args, &values, err))
        return bind_error(b, m->source, err);
    if (ast_count(values) != ast_count(m->targets)) {
        err_set(err, ERR_SYNTAX_ERROR, "number of columns does not match number of values");
        return bind_error(b, &m->node, err);
    }
    int rc = 0;
    for (uint32_t k = 0; rc == 0 && k < ast_count(values); k++)
        rc = set_one(b, s, ast_to(res_target, m->targets->items[k]), values->items[k], row, err);
    return rc;
}

int bind_set_list(struct binder *b, struct scope *s, const struct ast_list *list,
                  struct rel *target, struct expr ***out, struct err *err)
{
    uint32_t width = row_width(target->object->relation);
    struct set_row row = {.target = target,
                          .values = *out = arena_array(b->arena, struct expr *, width + 1),
                          .in_parts = arena_array(b->arena, bool, width + 1)};
    int rc = 0;
    for (uint32_t i = 0; i < ast_count(list) && !rc; i++) {
        if (ast_is(res_target, list->items[i])) {
            const struct ast_res_target *t = ast_to(res_target, list->items[i]);
            rc = set_one(b, s, t, t->val, &row, err);
        } else {
            rc = set_several(b, s, ast_to(multi_assign, list->items[i]), &row, err);
        }
    }
    for (uint32_t i = 0; i < width && !rc; i++)
        if (row.in_parts[i])
            rc = coerce_column(b, row.values[i], cat_live_column(target->object->relation, i),
                               &row.values[i], err);
    return rc;
}

static int join_sources(struct binder *b, struct scope *s, struct query *q, struct rel *target,
                        const struct ast_list *sources, struct err *err)
{
    struct join_node *others;
    int rc = scope_add_rel(b, s, write_view_named(target), true, err);
    if (rc == 0)
        rc = bind_from(b, s, sources, &others, err);
    if (rc)
        return rc;
    q->from = bind_leaf(b, target);
    if (others) {
        struct join_node *both = arena_new(b->arena, struct join_node);
        both->type = PLAN_JOIN_INNER;
        both->left = q->from;
        both->right = others;
        q->from = both;
    }
    return 0;
}

static int bind_where(struct binder *b, struct scope *s, struct query *q,
                      const struct ast_node *where, struct err *err)
{
    return where && ast_is(current_of, where)
               ? bind_current_of(b, q, ast_to(current_of, where), err)
               : bind_locked_where(b, s, q, where, err);
}

static int bind_update(struct binder *b, struct scope *parent, const struct ast_update_stmt *stmt,
                       struct query **out, struct err *err)
{
    struct query *q = arena_new(b->arena, struct query);
    struct scope s = {.parent = parent, .query = q};
    struct rel *target = NULL;
    q->command = PLAN_UPDATE;
    int rc = open_scope(b, &s, stmt->with, err);
    if (rc == 0)
        rc = bind_dml_target(b, stmt->relation, "update", &target, err);
    if (rc == 0) {
        q->target_rel = target->number;
        rc = join_sources(b, &s, q, target, stmt->from, err);
    }
    /* PostgreSQL's order: it shows in an untyped parameter that stands in several places. */
    if (rc == 0)
        rc = bind_where(b, &s, q, stmt->where, err);
    if (rc == 0)
        rc = bind_returning(b, &s, stmt->returning_names, stmt->returning, err);
    *out = q;
    if (rc == 0)
        rc = bind_set_list(b, &s, stmt->targets, target, &q->set_exprs, err);
    return rc ? rc : write_view_finish(b, q, err);
}

static int bind_delete(struct binder *b, struct scope *parent, const struct ast_delete_stmt *stmt,
                       struct query **out, struct err *err)
{
    struct query *q = arena_new(b->arena, struct query);
    struct scope s = {.parent = parent, .query = q};
    struct rel *target = NULL;
    q->command = PLAN_DELETE;
    int rc = open_scope(b, &s, stmt->with, err);
    if (rc == 0)
        rc = bind_dml_target(b, stmt->relation, "delete from", &target, err);
    if (rc == 0) {
        q->target_rel = target->number;
        rc = join_sources(b, &s, q, target, stmt->using_items, err);
    }
    if (rc == 0)
        rc = bind_where(b, &s, q, stmt->where, err);
    *out = q;
    if (rc == 0)
        rc = bind_returning(b, &s, stmt->returning_names, stmt->returning, err);
    return rc ? rc : write_view_finish(b, q, err);
}

static int bind_command(struct binder *b, struct scope *parent, const struct ast_node *stmt,
                        struct query **out, struct err *err)
{
    switch ((enum ast_tag)stmt->tag) {
    case AST_select_stmt:
        return bind_query(b, parent, stmt, false, out, err);
    case AST_insert_stmt:
        return bind_insert(b, parent, ast_to(insert_stmt, stmt), out, err);
    case AST_update_stmt:
        return bind_update(b, parent, ast_to(update_stmt, stmt), out, err);
    case AST_delete_stmt:
        return bind_delete(b, parent, ast_to(delete_stmt, stmt), out, err);
    case AST_merge_stmt:
        return bind_merge(b, parent, ast_to(merge_stmt, stmt), out, err);
    default:
        return err_set(err, ERR_INTERNAL_ERROR, "%s cannot be planned",
                       ast_info((enum ast_tag)stmt->tag)->name);
    }
}

int bind_statement(struct binder *b, struct scope *parent, const struct ast_node *stmt,
                   struct query **out, struct err *err)
{
    bool is_whole_update = ast_is(update_stmt, stmt) && !parent && !b->rules && !b->records_refs;
    const struct ast_node *query =
        is_whole_update ? settings_update_convert(b, ast_to(update_stmt, stmt)) : NULL;
    int rc = bind_command(b, parent, query ? query : stmt, out, err);
    if (!rc && query) {
        (*out)->updates_settings = true;
        return 0;
    }
    return rc ? rc : bind_access_finish_write(b, stmt, *out, err);
}

bool bind_writes_in_with(const struct ast_node *query)
{
    const struct ast_with_clause *with =
        ast_is(select_stmt, query) ? ast_to(select_stmt, query)->with : NULL;
    for (uint32_t i = 0; with && i < ast_count(with->ctes); i++)
        if (!ast_is(select_stmt, ast_to(common_table_expr, with->ctes->items[i])->query))
            return true;
    return false;
}
