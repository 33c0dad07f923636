/* scope.c: which column a name means. */
#include <assert.h>
#include <string.h>

#include "base/cluster_version.h"
#include "planner/bind/bind_access.h"
#include "planner/bind/bind_variable.h"
#include "planner/bind/bind_version.h"
#include "planner/bind/binder.h"
#include "planner/bind/bound_alias.h"
#include "planner/bind/bound_write.h"
#include "planner/bind/collate.h"
#include "planner/bind/stored_context.h"
#include "planner/catalog/deparse/bound_sql.h"
#include "planner/catalog/deparse/inherit.h"
#include "planner/catalog/stored_tree.h"
#include "planner/catalog/system_layout.h"
#include "planner/catalog/system_table.h"
#include "types/func/builtin_version.h"
#include "types/func/func_oid.h"
#include "types/func/row_version.h"
#include "types/stored/stored_name.h"
#include "types/type/module/tid.h"

/* Returns true for a table or view without an alias, which shares the string of its name. */
static bool has_own_name(const struct rel *rel)
{
    return rel->object && rel->alias == rel->object->name;
}

int scope_add_rel(struct binder *b, struct scope *s, struct rel *rel, bool columns, struct err *err)
{
    for (uint32_t i = 0; rel->alias && i < s->n_rels; i++) {
        const struct rel *other = s->rels[i].rel;
        if (!s->rels[i].alias || strcmp(s->rels[i].alias, rel->alias) != 0)
            continue;
        if (!has_own_name(rel) || !has_own_name(other) || rel->object->oid == other->object->oid)
            return err_set(err, ERR_DUPLICATE_ALIAS, "table name \"%s\" specified more than once",
                           rel->alias);
        bound_alias_request(b, rel);
    }
    s->rels = bind_grow(b, s->rels, s->n_rels, &s->cap_rels, sizeof *s->rels);
    s->rels[s->n_rels++] = (struct scope_rel){.rel = rel, .alias = rel->alias, .visible = true};
    for (uint32_t i = 0; columns && i < rel->n_visible; i++) {
        const struct rel_column *c = &rel->columns[i];
        s->columns = bind_grow(b, s->columns, s->n_columns, &s->cap_columns, sizeof *s->columns);
        struct expr *e = rel_column_expr(b, rel, i);
        s->columns[s->n_columns++] = (struct scope_column){.name = c->name, .expr = e, .rel = rel};
    }
    return 0;
}

struct scope_rel *scope_find_rel(struct scope *s, const char *schema, const char *name)
{
    for (uint32_t i = 0; i < s->n_rels; i++) {
        struct scope_rel *r = &s->rels[i];
        if (!r->visible || !r->alias || strcmp(r->alias, name) != 0)
            continue;
        if (schema && (!r->rel->object || strcmp(r->rel->object->name, name) != 0))
            continue;
        return r;
    }
    return NULL;
}

static struct scope_rel *find_table(struct scope *s, uint32_t oid, const char *name)
{
    for (uint32_t i = 0; i < s->n_rels; i++) {
        struct scope_rel *r = &s->rels[i];
        if (r->visible && r->alias && r->rel->object &&
            system_layout_public_oid(r->rel->object->oid) == system_layout_public_oid(oid) &&
            strcmp(r->alias, name) == 0)
            return r;
    }
    return NULL;
}

/* Returns true if the level also has a table of that name from another schema. */
static bool shares_name(const struct scope *level, const struct scope_rel *r)
{
    for (uint32_t i = 0; has_own_name(r->rel) && i < level->n_rels; i++) {
        const struct scope_rel *other = &level->rels[i];
        if (other != r && other->visible && other->alias && strcmp(other->alias, r->alias) == 0)
            return true;
    }
    return false;
}

static int report_ambiguous_table(struct binder *b, const char *name, const struct ast_node *at,
                                  struct err *err)
{
    err_set(err, ERR_AMBIGUOUS_ALIAS, "table reference \"%s\" is ambiguous", name);
    return bind_error(b, at, err);
}

/* Not a table of that name in another schema; but a stored query's may have moved to one. */
static struct scope_rel *find_meant(const struct binder *b, struct scope *level, const char *schema,
                                    const char *name)
{
    if (stored_name_is_marker(schema))
        return find_table(level, stored_name_oid(schema), name);
    struct scope_rel *r = scope_find_rel(level, schema, name);
    if (!r || !schema)
        return r;
    const struct cat_object *meant = catalog_view_relation(b->view, schema, name);
    for (struct scope *up = level; meant && up; up = up->parent) {
        struct scope_rel *exact = find_table(up, meant->oid, name);
        if (exact)
            return up == level ? exact : NULL;
    }
    return b->view_depth ? r : NULL;
}

/* An expression of `owner`'s level as `from`'s level sees it: each query in between gets a
 * parameter. */
static struct expr *make_outer(struct binder *b, const struct expr *from, uint32_t slot)
{
    struct expr *e = expr_new(b->arena, EXPR_OUTER, from->type, from->typmod, 0);
    e->index = slot;
    e->collation = from->collation;
    e->derivation = from->derivation;
    e->extra = (void *)from; /* for bind_record_fields and bind_domain_of */
    return e;
}

struct expr *scope_outer(struct binder *b, struct scope *from, struct scope *owner,
                         struct expr *expr)
{
    if (from == owner)
        return expr;
    struct expr *above = scope_outer(b, from->parent, owner, expr);
    struct query *q = from->query;
    /* A scope may share its parent's query (ON clauses, RETURNING): no boundary to cross. */
    if (q == from->parent->query)
        return above;
    /* A parameter of an outer apply keeps its slot all the way down: its value is set once, up
     * there. */
    bool same_slot = above->op == EXPR_OUTER;
    for (uint32_t i = 0; i < q->n_params; i++)
        if (expr_equal(q->params[i].from, above))
            return make_outer(b, above, q->params[i].slot);
    struct query_param *params = arena_array(b->arena, struct query_param, q->n_params + 1);
    if (q->n_params)
        memcpy(params, q->params, q->n_params * sizeof *params);
    params[q->n_params] =
        (struct query_param){.slot = same_slot ? above->index : b->n_outer++, .from = above};
    q->params = params;
    return make_outer(b, above, params[q->n_params++].slot);
}

/* *again: another one is called so, too. */
static int find_in_rel(struct rel *rel, const char *name, bool *again)
{
    int found = -1;
    *again = false;
    for (uint32_t i = 0; i < rel->n_visible; i++) {
        if (strcmp(rel->columns[i].name, name) != 0)
            continue;
        *again = found >= 0;
        found = found < 0 ? (int)i : found;
    }
    return found;
}

static int report_ambiguous(struct binder *b, const char *name, const struct ast_node *at,
                            struct err *err)
{
    err_set(err, ERR_AMBIGUOUS_COLUMN, "column reference \"%s\" is ambiguous", name);
    return bind_error(b, at, err);
}

static int report_system_column(struct binder *b, const char *name, const struct ast_node *at,
                                struct err *err)
{
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "system column \"%s\" is not supported", name);
    err_hint(err, "Use the primary key to identify a row.");
    return bind_error(b, at, err);
}

static bool is_system_column(const char *name)
{
    static const char *const names[] = {"ctid", "xmin", "xmax", "cmin", "cmax"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcmp(name, names[i]) == 0)
            return true;
    return false;
}

/* INSERT ... ON CONFLICT ... RETURNING xmax: 0 tells rows that are new from those that were
 * updated. The operator gives it as a last column; nobody else has one. */
static struct expr *xmax_of(struct binder *b, struct rel *rel)
{
    if (rel->columns[rel->n_columns - 1].attnum != REL_XMAX) {
        struct rel_column *more = arena_array(b->arena, struct rel_column, rel->n_columns + 1);
        memcpy(more, rel->columns, rel->n_columns * sizeof *more);
        more[rel->n_columns++] =
            (struct rel_column){.name = "", .type = TYPE_XID, .typmod = -1, .attnum = REL_XMAX};
        rel->columns = more;
    }
    return rel_column_expr(b, rel, rel->n_columns - 1);
}

static int report_lateral(struct binder *b, const char *table, const struct ast_node *at,
                          struct err *err)
{
    err_set(err, ERR_INVALID_COLUMN_REFERENCE,
            "invalid reference to FROM-clause entry for table \"%s\"", table);
    err_detail(err, "The combining JOIN type must be INNER or LEFT for a LATERAL reference.");
    return bind_error(b, at, err);
}

/* tableoid reads as the table's OID, or as null where an outer join has no row of a stored
 * table. */
static struct expr *tableoid_of(struct binder *b, struct scope *s, struct scope *owner,
                                struct rel *rel)
{
    bind_access_read_system(b, rel);
    for (uint32_t i = 0; rel->partitioned && i < rel->n_columns; i++)
        if (rel->columns[i].attnum == REL_TABLEOID)
            return scope_outer(b, s, owner, rel_column_expr(b, rel, i));
    struct datum oid = datum_i64(system_layout_public_oid(rel->object->oid));
    struct expr *value = expr_const(b->arena, TYPE_OID, -1, &oid);
    for (uint32_t i = 0; rel->nullable && !rel->object->relation->system && i < rel->n_columns;
         i++) {
        if (rel->columns[i].attnum != REL_KEY)
            continue;
        struct expr *if_present = expr_new(b->arena, EXPR_CASE, TYPE_OID, -1, 2);
        if_present->args[0] = expr_null_test(b->arena, rel_column_expr(b, rel, i), true);
        if_present->args[1] = value;
        return scope_outer(b, s, owner, if_present);
    }
    return value;
}

/* A row's key (types/type/module/tid.h). Only scans give it: not what a statement makes of a row,
 * which stored expressions may come to be asked about. A view can have it in its select list. */
static int find_ctid(struct binder *b, struct scope *s, struct scope *owner, struct rel *rel,
                     const struct ast_node *at, struct expr **out, struct err *err)
{
    uint32_t i = 0;
    while (i < rel->n_columns && rel->columns[i].attnum != REL_KEY)
        i++;
    const struct query *q = owner->query;
    bool is_written = q->command != PLAN_SELECT && q->target_rel == rel->number;
    bool is_stored = bind_stores(b) && !(b->opt->variables && b->opt->variables->is_of_definition);
    if (owner->clause == CLAUSE_SELECT)
        is_stored = false;
    if (i == rel->n_columns || is_stored || rel->object->relation->kind != 'r' ||
        rel->object->relation->is_foreign ||
        (is_written && (owner->clause == CLAUSE_RETURNING || q->command == PLAN_INSERT)))
        return report_system_column(b, "ctid", at, err);
    enum { BYTEACAT = 2011 };
    struct datum first = datum_bytes(TID_FIRST, sizeof TID_FIRST - 1);
    struct expr *parts[] = {expr_const(b->arena, TYPE_BYTEA, -1, &first),
                            scope_outer(b, s, owner, rel_column_expr(b, rel, i))};
    bind_access_read_system(b, rel);
    *out = expr_new(b->arena, EXPR_RELABEL, TYPE_TID, -1, 1);
    (*out)->args[0] = expr_call(b->arena, BYTEACAT, TYPE_BYTEA, parts, 2);
    return 0;
}

/* The size estimates in a row of pg_class change although the relation does not. */
static void omit_estimates(struct binder *b, const struct cat_relation *pg_class, struct expr *row)
{
    struct expr **fields = (row->op == EXPR_CASE ? row->args[2] : row)->args;
    for (uint32_t i = 0; i < pg_class->n_columns; i++)
        if (strcmp(pg_class->columns[i].name, "relpages") == 0 ||
            strcmp(pg_class->columns[i].name, "reltuples") == 0)
            fields[i] = expr_const_null(b->arena, fields[i]->type, -1);
}

/* Returns the column CATALOG_WRITER, or NULL if a table that `rel` reads has no stamps yet. */
static struct expr *find_writer(struct binder *b, struct rel *rel)
{
    const struct cat_object **family = &rel->object;
    uint32_t count = rel->partitioned ? inherit_family(b->view, rel->object, b->arena, &family) : 1;
    for (uint32_t i = 0; i < count; i++)
        if (!family[i]->relation->has_stamps && (!i || !family[i]->relation->is_foreign))
            return NULL;
    return rel_attnum_expr(b, rel, CATALOG_WRITER);
}

/* Binds xmin as the row's stamp, or else as a digest of its values (row-stamps.md). */
static int find_xmin(struct binder *b, struct scope *s, struct scope *owner, struct rel *rel,
                     const struct ast_node *at, struct expr **out, struct err *err)
{
    if (rel->object->relation->system && rel->object->oid >= SYSTEM_VIEW_OID_FIRST)
        return scope_no_column(b, s, NULL, "xmin", at, err);
    if (s->clause == CLAUSE_CHECK || s->clause == CLAUSE_GENERATED) {
        err_set(err, ERR_INVALID_COLUMN_REFERENCE, "%s",
                s->clause == CLAUSE_CHECK
                    ? "system column \"xmin\" reference in check constraint is invalid"
                    : "cannot use system column \"xmin\" in column generation expression");
        return bind_error(b, at, err);
    }
    if (s->clause == CLAUSE_INDEX || s->clause == CLAUSE_PREDICATE || s->clause == CLAUSE_WHEN) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "system column \"xmin\" is not supported in an index or a trigger condition");
        return bind_error(b, at, err);
    }
    bind_access_read_system(b, rel);
    b->xmin.is_used = true;
    struct expr *writer = find_writer(b, rel);
    if (writer) {
        *out = scope_outer(b, s, owner, bind_xmin_of_writer(b, writer));
        return 0;
    }

    struct expr *row = bind_whole_row(b, rel);
    if (system_layout_public_oid(rel->object->oid) == CLASS_RELATION)
        omit_estimates(b, rel->object->relation, row);
    struct expr *digest = expr_call(b->arena, FN_CAIRN_ROW_VERSION, TYPE_XID, &row, 1);
    digest->extra = rel; /* See bind_xmin.c. */
    *out = scope_outer(b, s, owner, digest);
    return 0;
}

/* The name by which s finds the relation of its own or an outer level; NULL: none. */
static const char *find_alias(const struct binder *b, struct scope *s, struct scope *owner,
                              const struct rel *rel)
{
    const struct scope_rel *own = NULL;
    for (uint32_t i = 0; rel && i < owner->n_rels && !own; i++)
        if (owner->rels[i].rel == rel && owner->rels[i].visible && owner->rels[i].alias)
            own = &owner->rels[i];
    if (own && bound_alias_is_requested(b, rel))
        return own->alias; /* bound_alias_assign replaces it. */
    for (struct scope *level = s; own; level = level->parent) {
        const struct scope_rel *first = scope_find_rel(level, NULL, own->alias);
        if (first || level == owner)
            return first == own ? own->alias : NULL;
    }
    return NULL;
}

/* What is stored names its columns by their tables: another table may get such a column. */
static void note_name(struct binder *b, struct scope *s, struct scope *owner, const struct rel *rel,
                      const struct ast_node *ref)
{
    const char *table = bind_stores(b) ? find_alias(b, s, owner, rel) : NULL;
    if (!table)
        return;
    b->names = bind_grow(b, b->names, b->n_names, &b->cap_names, sizeof *b->names);
    b->names[b->n_names++] = (struct stored_name){ast_to(column_ref, ref), table, rel};
}

static int find_qualified(struct binder *b, struct scope *s, const char *schema, const char *table,
                          const char *column, const struct ast_node *at, struct expr **out,
                          struct err *err)
{
    bool blocked = false;
    for (struct scope *level = s; level; blocked = level->is_barrier, level = level->parent) {
        struct scope_rel *r = find_meant(b, level, schema, table);
        if (!r)
            continue;
        if (blocked && !r->rel->is_rule_row)
            return scope_no_table(b, s, schema, table, at, err);
        if (!schema && shares_name(level, r))
            return report_ambiguous_table(b, table, at, err);
        if (r->lateral_only)
            return report_lateral(b, table, at, err);
        bool again;
        int i = find_in_rel(r->rel, stored_tree_column_name(b->view, column), &again);
        if (again)
            return report_ambiguous(b, column, at, err);
        bool is_of_table = r->rel->kind == REL_TABLE || r->rel->partitioned;
        if (i < 0 && is_of_table && strcmp(column, "tableoid") == 0) {
            *out = tableoid_of(b, s, level, r->rel);
            return 0;
        }
        if (i < 0 && r->rel == b->inserted && strcmp(column, "xmax") == 0) {
            *out = xmax_of(b, r->rel);
            return 0;
        }
        if (i < 0 && r->rel->kind == REL_TABLE && strcmp(column, "ctid") == 0)
            return find_ctid(b, s, level, r->rel, at, out, err);
        if (i < 0 && r->rel->kind == REL_TABLE && strcmp(column, "xmin") == 0)
            return find_xmin(b, s, level, r->rel, at, out, err);
        if (i < 0 && is_of_table && is_system_column(column))
            return report_system_column(b, column, at, err);
        if (i < 0)
            return scope_no_column(b, s, table, column, at, err);
        note_name(b, s, level, r->rel, at);
        struct expr *found = rel_column_expr(b, r->rel, (uint32_t)i);
        bind_access_read(b, found);
        *out = scope_outer(b, s, level, found);
        return 0;
    }
    return scope_no_table(b, s, schema, table, at, err);
}

/* Returns true if the scope sees columns that stored text does not list, and that can be added or
 * renamed: those of a statement's target, and the fields of a function's result. */
static bool may_gain_columns(const struct binder *b, const struct scope *s)
{
    for (; s; s = s->parent) {
        if (s->n_columns && s->query && s->query->command != PLAN_SELECT)
            return true;
        for (uint32_t i = 0; i < s->n_rels; i++)
            if (bound_write_result_type(b, s->rels[i].rel, 0))
                return true;
    }
    return false;
}

/* Stores the whole row t as t.*::type, which no column can hide and no list expands. */
static void note_whole(struct binder *b, struct scope *s, struct scope *owner,
                       const struct scope_rel *r, const struct ast_node *at, uint32_t type)
{
    struct ast_column_ref *star = ast_new(b->arena, column_ref);
    struct ast_type_cast *cast = ast_new(b->arena, type_cast);
    star->fields =
        ast_list_add(b->arena, ast_name_list(b->arena, NULL, r->alias), ast_new(b->arena, star));
    cast->arg = &star->node;
    cast->type = bound_type_name(b->arena, type);
    note_name(b, s, owner, r->rel, &star->node);
    b->replaced = ast_list_add(b->arena, ast_list_add(b->arena, b->replaced, (void *)at), cast);
}

/* Binds t, t.* or s.t.* as a whole row. */
static int find_whole(struct binder *b, struct scope *s, const char *schema, const char *name,
                      const struct ast_node *at, struct expr **out, struct err *err)
{
    bool blocked = false, is_bare = ast_to(column_ref, at)->fields->count == 1;
    for (struct scope *level = s; level; blocked = level->is_barrier, level = level->parent) {
        struct scope_rel *r = find_meant(b, level, schema, name);
        if (!r || r->lateral_only || (blocked && !r->rel->is_rule_row))
            continue;
        if (!schema && shares_name(level, r))
            return report_ambiguous_table(b, name, at, err);
        *out = scope_outer(b, s, level, bind_whole_row(b, r->rel));
        if (is_bare && bind_stores(b) &&
            (may_gain_columns(b, s) || bound_alias_is_requested(b, r->rel)))
            note_whole(b, s, level, r, at, (*out)->type);
        return 0;
    }
    if (is_bare) /* The error is discarded for a variable, so it needs no search for a hint. */
        return scope_no_column(b, bind_is_variable(b, ast_to(column_ref, at)) ? NULL : s, NULL,
                               name, at, err);
    err_set(err, ERR_UNDEFINED_TABLE, "missing FROM-clause entry for table \"%s\"", name);
    return bind_error(b, at, err);
}

/* 1 found, 0 not here, -1 ambiguous. */
static int find_plain(struct scope *s, const char *name, const struct scope_column **out)
{
    int found = 0;
    for (uint32_t i = 0; i < s->n_columns; i++) {
        if (s->columns[i].hidden || strcmp(s->columns[i].name, name) != 0)
            continue;
        if (found)
            return -1;
        *out = &s->columns[i];
        found = 1;
    }
    return found;
}

bool scope_has_column(struct scope *s, const struct ast_node *node)
{
    const struct ast_list *fields =
        ast_is(column_ref, node) ? ast_to(column_ref, node)->fields : NULL;
    const struct scope_column *ignored;
    return fields && ast_count(fields) == 1 && ast_is(string, fields->items[0]) &&
           find_plain(s, ast_string_at(fields, 0), &ignored) != 0;
}

static bool has_table(const struct scope *s)
{
    for (uint32_t i = 0; i < s->n_rels; i++)
        if (s->rels[i].visible && s->rels[i].rel->kind == REL_TABLE)
            return true;
    return false;
}

/* Returns whether an outer column or a variable is called xmin. In stored text, the bare name then
 * means that one, because the system column is qualified. */
static bool has_other_xmin(struct binder *b, struct scope *s, const struct ast_node *at)
{
    const struct scope_column *ignored;
    for (; s->parent; s = s->parent)
        if (!s->is_barrier && find_plain(s->parent, "xmin", &ignored))
            return true;
    return bind_is_variable(b, ast_to(column_ref, at));
}

/* A system column of the one table of `owner`. It hides columns of that name further out. */
static int find_system(struct binder *b, struct scope *s, struct scope *owner, const char *name,
                       const struct ast_node *at, struct expr **out, struct err *err)
{
    const struct scope_rel *table = NULL;
    for (const struct scope_rel *r = owner->rels; r < owner->rels + owner->n_rels; r++) {
        if (!r->visible || r->rel->kind != REL_TABLE)
            continue;
        if (table)
            return report_ambiguous(b, name, at, err);
        table = r;
    }
    assert(table);
    if (table->lateral_only)
        return report_lateral(b, table->alias, at, err);
    if (strcmp(name, "ctid") == 0)
        return find_ctid(b, s, owner, table->rel, at, out, err);
    if (strcmp(name, "tableoid") == 0) {
        *out = tableoid_of(b, s, owner, table->rel);
        return 0;
    }

    if (bind_stores(b) && has_other_xmin(b, owner, at))
        *ast_to(column_ref, at)->fields = *ast_name_list(b->arena, table->alias, name);
    return find_xmin(b, s, owner, table->rel, at, out, err);
}

static int find_unqualified(struct binder *b, struct scope *s, const char *name,
                            const struct ast_node *at, struct expr **out, struct err *err)
{
    bool blocked = false;
    for (struct scope *level = s; level; blocked = level->is_barrier, level = level->parent) {
        const struct scope_column *column = NULL;
        if (blocked)
            continue;
        int found = find_plain(level, name, &column);
        if (found < 0)
            return report_ambiguous(b, name, at, err);
        if (found && column->lateral_only)
            return report_lateral(b, column->rel ? column->rel->alias : "unnamed_join", at, err);
        if (found) {
            note_name(b, s, level, column->rel, at);
            bind_access_read(b, column->expr);
            *out = scope_outer(b, s, level, expr_clone(b->arena, column->expr));
            return 0;
        }
        bool is_xmin =
            strcmp(name, "xmin") == 0 && !(b->view_depth && has_other_xmin(b, level, at));
        bool is_scanned_column =
            is_xmin || strcmp(name, "ctid") == 0 || strcmp(name, "tableoid") == 0;
        if (is_scanned_column && has_table(level))
            return find_system(b, s, level, name, at, out, err);
    }
    if (b->inserted && s->n_rels && s->rels[0].rel == b->inserted && strcmp(name, "xmax") == 0) {
        *out = xmax_of(b, b->inserted);
        return 0;
    }
    if (is_system_column(name) && strcmp(name, "xmin") != 0 && s->n_rels)
        return report_system_column(b, name, at, err);
    return find_whole(b, s, NULL, name, at, out, err);
}

/* A numbered column of the stored object's own table. */
static int find_bound(struct binder *b, const char *name, struct expr **out, struct err *err)
{
    int32_t attnum = stored_name_attnum(name);
    struct rel *rel = bind_rel(b, b->bound_rel);
    for (uint32_t i = 0; rel && i < rel->n_columns; i++) {
        if (rel->columns[i].attnum == attnum) {
            *out = rel_column_expr(b, rel, i);
            return 0;
        }
    }
    return err_set(err, ERR_UNDEFINED_COLUMN,
                   "a stored expression refers to column %d, which does not exist", attnum);
}

/* t.* and s.t.* as a value: the whole row, so that f(t.*) is f(t). */
static int find_star(struct binder *b, struct scope *s, const struct ast_column_ref *ref,
                     struct expr **out, struct err *err)
{
    uint32_t n = ast_count(ref->fields);
    if (n == 1) {
        err_set(err, ERR_SYNTAX_ERROR, "row expansion via \"*\" is not supported here");
        return bind_error(b, &ref->node, err);
    }
    const char *table = ast_string_at(ref->fields, n - 2),
               *schema = n > 2 ? ast_string_at(ref->fields, n - 3) : NULL;
    return find_whole(b, s, schema, table, &ref->node, out, err);
}

/* Takes the schema out of a name that will be stored, because a schema can be renamed. If a nearer
 * relation has the same alias, the marker of the table takes the schema's place. */
static void remove_schema(struct binder *b, struct scope *s, const struct ast_column_ref *ref)
{
    struct ast_list *fields = ref->fields;
    uint32_t n = fields->count;
    const char *schema = n > 2 ? ast_string_at(fields, n - 3) : NULL;
    const char *table = ast_string_at(fields, n - 2);
    for (struct scope *level = s; level; level = level->parent) {
        const struct scope_rel *r = find_meant(b, level, schema, table);
        if (!r)
            continue;
        /* The tree may be bound again, so such a name changes only when the text is written. */
        if (bound_alias_is_requested(b, r->rel) ||
            (shares_name(level, r) && find_alias(b, s, level, r->rel))) {
            note_name(b, s, level, r->rel, &ref->node);
            return;
        }
        if (!schema)
            return;
        const char *marker = find_alias(b, s, level, r->rel)
                                 ? NULL
                                 : stored_name_of_object(b->arena, r->rel->object->oid);
        *fields =
            *ast_list_add(b->arena, ast_name_list(b->arena, marker, table), fields->items[n - 1]);
        return;
    }
}

int scope_find_column(struct binder *b, struct scope *s, const struct ast_column_ref *ref,
                      struct expr **out, struct err *err)
{
    uint32_t n = ast_count(ref->fields);
    const struct ast_node *at = &ref->node;
    int rc;
    if (n > 4) {
        err_set(err, ERR_SYNTAX_ERROR, "improper qualified name (too many dotted names)");
        return bind_error(b, at, err);
    }
    if (n == 4 && strcmp(ast_string_at(ref->fields, 0), b->opt->database_name) != 0) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cross-database references are not implemented");
        return bind_error(b, at, err);
    }
    if (!ast_is(string, ref->fields->items[n - 1])) {
        rc = find_star(b, s, ref, out, err);
    } else if (n == 1) {
        const char *name = ast_string_at(ref->fields, 0);
        rc = b->bound_table && stored_name_attnum(name)
                 ? find_bound(b, name, out, err)
                 : find_unqualified(b, s, name, at, out, err);
    } else {
        rc = find_qualified(b, s, n > 2 ? ast_string_at(ref->fields, n - 3) : NULL,
                            ast_string_at(ref->fields, n - 2), ast_string_at(ref->fields, n - 1),
                            at, out, err);
    }
    if (rc == 0 && n > 1 && bind_stores(b))
        remove_schema(b, s, ref);
    if (rc == 0)
        (*out)->position = (int32_t)at->at + 1;
    return rc;
}

static void add_star_target(struct binder *b, const struct scope_column *c, struct target **targets,
                            uint32_t *n, uint32_t *cap)
{
    bind_access_read(b, c->expr);
    *targets = bind_grow(b, *targets, *n, cap, sizeof **targets);
    (*targets)[(*n)++] = (struct target){.expr = expr_clone(b->arena, c->expr), .name = c->name};
}

struct ast_node *scope_column_name(struct binder *b, struct scope *s, const struct expr *column)
{
    struct rel *rel = column->op == EXPR_COLUMN ? bind_rel(b, column->rel) : NULL;
    const char *alias = rel ? find_alias(b, s, s, rel) : NULL;
    bool again;
    if (!alias || column->index >= rel->n_visible ||
        find_in_rel(rel, rel->columns[column->index].name, &again) < 0 || again)
        return NULL;
    struct ast_column_ref *ref = ast_new(b->arena, column_ref);
    ref->fields = ast_name_list(b->arena, alias, rel->columns[column->index].name);
    note_name(b, s, s, rel, &ref->node);
    return &ref->node;
}

/* The columns that SEARCH and CYCLE add have names within the recursion, but no star means them. */
static uint32_t count_starred(const struct rel *rel)
{
    bool within = rel->kind == REL_CTE && rel->cte->in_recursion;
    return within ? rel->n_columns - rel->cte->n_added : rel->n_visible;
}

static bool is_starred(const struct scope_column *c)
{
    return !c->hidden && !(c->rel && c->rel->kind == REL_CTE && c->expr->op == EXPR_COLUMN &&
                           c->expr->index >= count_starred(c->rel));
}

struct ast_list *scope_star_columns(struct binder *b, struct scope *s,
                                    const struct ast_column_ref *ref)
{
    uint32_t parts = ast_count(ref->fields);
    const char *table = parts > 1 ? ast_string_at(ref->fields, parts - 2) : NULL;
    const char *schema = parts > 2 ? ast_string_at(ref->fields, parts - 3) : NULL;
    const struct scope_rel *r = NULL;
    struct scope *owner = s;
    while (table && !(r = find_meant(b, owner, schema, table)) && owner->parent)
        owner = owner->parent;
    struct ast_list *columns = NULL;
    for (uint32_t i = 0; i < (r ? count_starred(r->rel) : table ? 0 : s->n_columns); i++) {
        const struct scope_column *c = r ? NULL : &s->columns[i];
        struct rel *rel = r ? r->rel : c->rel;
        const char *name = r ? rel->columns[i].name : c->name;
        const char *alias = find_alias(b, s, owner, rel);
        bool again;
        if (c && !is_starred(c))
            continue;
        if (rel && (!alias || (find_in_rel(rel, name, &again) >= 0 && again)))
            return NULL;
        struct ast_column_ref *one = ast_new(b->arena, column_ref);
        one->fields = ast_name_list(b->arena, alias, name); /* merged by USING: of no table */
        note_name(b, s, owner, rel, &one->node);
        columns = ast_list_add(b->arena, columns, one);
    }
    return columns;
}

int scope_expand_star(struct binder *b, struct scope *s, const struct ast_column_ref *ref,
                      struct target **targets, uint32_t *n, uint32_t *cap, struct err *err)
{
    uint32_t parts = ast_count(ref->fields);
    if (parts == 1) {
        if (s->n_rels == 0) {
            err_set(err, ERR_SYNTAX_ERROR, "SELECT * with no tables specified is not valid");
            return bind_error(b, &ref->node, err);
        }
        for (uint32_t i = 0; i < s->n_columns; i++)
            if (is_starred(&s->columns[i]))
                add_star_target(b, &s->columns[i], targets, n, cap);
        return 0;
    }
    const char *table = ast_string_at(ref->fields, parts - 2);
    const char *schema = parts > 2 ? ast_string_at(ref->fields, parts - 3) : NULL;
    bool blocked = false;
    for (struct scope *level = s; level; blocked = level->is_barrier, level = level->parent) {
        struct scope_rel *r = find_meant(b, level, schema, table);
        if (!r)
            continue;
        if (blocked && !r->rel->is_rule_row)
            return scope_no_table(b, s, schema, table, &ref->node, err);
        if (!schema && shares_name(level, r))
            return report_ambiguous_table(b, table, &ref->node, err);
        if (r->lateral_only)
            return report_lateral(b, table, &ref->node, err);
        if (bind_stores(b))
            remove_schema(b, s, ref);
        bind_access_read_whole(b, r->rel);
        for (uint32_t i = 0; i < count_starred(r->rel); i++) {
            struct expr *e = scope_outer(b, s, level, rel_column_expr(b, r->rel, i));
            struct scope_column c = {.name = r->rel->columns[i].name, .expr = e};
            add_star_target(b, &c, targets, n, cap);
        }
        return 0;
    }
    err_set(err, ERR_UNDEFINED_TABLE, "missing FROM-clause entry for table \"%s\"", table);
    return bind_error(b, &ref->node, err);
}
