/* bind_table.c: finds the table that a statement names, and describes its columns. */
#include "planner/bind/bind_table.h"

#include <stdlib.h>
#include <string.h>

#include "planner/bind/bind_access.h"
#include "planner/bind/variable.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/deparse/inherit.h"
#include "planner/catalog/relkind.h"
#include "planner/catalog/system_layout.h"
#include "types/stored/stored_name.h"

static int report_no_relation(struct binder *b, const struct ast_range_var *rv, struct err *err)
{
    if (rv->schema && catalog_view_namespace(b->view, rv->schema) == 0 &&
        strcmp(rv->schema, "pg_temp") != 0)
        err_set(err, ERR_UNDEFINED_TABLE, "relation \"%s.%s\" does not exist", rv->schema,
                rv->name);
    else
        err_set(err, ERR_UNDEFINED_TABLE, "relation \"%s%s%s\" does not exist",
                rv->schema ? rv->schema : "", rv->schema ? "." : "", rv->name);
    return bind_error(b, &rv->node, err);
}

static const struct cat_object *find_relation(struct binder *b, const struct ast_range_var *rv)
{
    if (stored_name_is_marker(rv->name))
        return catalog_view_object(b->view, stored_name_oid(rv->name));
    /* Stored text has bare names only for the catalogs: no temporary table takes their place. */
    bool is_bare = b->view_depth && !rv->schema;
    const struct cat_object *built_in =
        is_bare ? catalog_view_relation(b->view, "pg_catalog", rv->name) : NULL;
    const struct cat_object *obj =
        built_in ? built_in : catalog_view_relation(b->view, rv->schema, rv->name);
    if (b->is_in_system_view && obj && obj->namespace_oid == OID_PG_CATALOG)
        return system_layout_in(PG_18, obj);
    /* Stored text has markers for layouts, so a name means the columns of version 15. The same
     * holds for a standard body that an earlier release kept as written. */
    bool is_stored = b->view_depth || (b->opt->variables && b->opt->variables->is_of_standard_body);
    return is_stored ? obj : system_layout_in(b->view->pg_version, obj);
}

void bind_table_columns(struct binder *b, struct rel *rel, const struct cat_object *obj, bool only)
{
    const struct cat_relation *r = obj->relation;
    rel->partitioned = !only && (r->partition_key.n || inherit_has_children(b->view, obj));
    rel->columns = arena_array(b->arena, struct rel_column, r->n_columns + 5);
    rel->n_columns = 0;
    for (uint32_t i = 0; i < r->n_columns; i++) {
        const struct cat_column *c = &r->columns[i];
        if (c->dropped)
            continue;
        rel->columns[rel->n_columns++] = (struct rel_column){.name = c->name,
                                                             .type = c->type_oid,
                                                             .typmod = c->typmod,
                                                             .collation = c->collation,
                                                             .attnum = c->attnum};
    }
    rel->n_visible = rel->n_columns;
    for (int32_t stamp = CATALOG_BIRTH;
         stamp <= CATALOG_WRITER && (r->has_stamps || rel->partitioned); stamp++)
        rel->columns[rel->n_columns++] =
            (struct rel_column){.name = stamp == CATALOG_WRITER ? "xmin" : "",
                                .type = TYPE_INT8,
                                .typmod = -1,
                                .attnum = stamp};
    if (r->hidden_rowid || rel->partitioned)
        rel->columns[rel->n_columns++] = (struct rel_column){
            .name = "", .type = TYPE_INT8, .typmod = -1, .attnum = CATALOG_ROWID};
    if (rel->partitioned)
        rel->columns[rel->n_columns++] = (struct rel_column){
            .name = "tableoid", .type = TYPE_OID, .typmod = -1, .attnum = REL_TABLEOID};
    if (!r->system)
        rel->columns[rel->n_columns++] =
            (struct rel_column){.name = "", .type = TYPE_BYTEA, .typmod = -1, .attnum = REL_KEY};
    rel->object = obj;
}

struct rel *bind_object_rel(struct binder *b, const struct cat_object *obj)
{
    bind_depend(b, obj->oid);
    struct rel *rel = bind_new_rel(b, REL_TABLE, obj->name);
    bind_table_columns(b, rel, obj, !is_partitioned(obj));
    return rel;
}

/* Shows exactly the columns that the alias of a stored query lists, under the names it gives. */
static void pin_columns(struct binder *b, struct rel *rel, const struct ast_list *names)
{
    struct rel_column *pinned =
        arena_array(b->arena, struct rel_column, rel->n_columns + ast_count(names));
    uint32_t n = 0;
    for (uint32_t i = 0; i < ast_count(names); i++) {
        struct stored_alias entry = stored_name_alias(ast_string_at(names, i));
        for (uint32_t k = 0; k < rel->n_columns; k++) {
            if (rel->columns[k].attnum == entry.attnum && entry.attnum > 0) {
                pinned[n] = rel->columns[k];
                pinned[n++].name = entry.name;
            }
        }
    }
    uint32_t visible = n;
    for (uint32_t k = 0; k < rel->n_columns; k++) {
        bool there = false;
        for (uint32_t i = 0; i < visible; i++)
            there |= pinned[i].attnum == rel->columns[k].attnum;
        if (!there)
            pinned[n++] = rel->columns[k];
    }
    rel->columns = pinned;
    rel->n_columns = n;
    rel->n_visible = visible;
}

int bind_table_alias(struct binder *b, struct rel *rel, const struct ast_alias *alias,
                     struct err *err)
{
    uint32_t n = alias ? ast_count(alias->columns) : 0;
    if (n && stored_name_alias(ast_string_at(alias->columns, 0)).attnum) {
        pin_columns(b, rel, alias->columns);
        return 0;
    }
    if (n > rel->n_visible) {
        err_set(err, ERR_INVALID_COLUMN_REFERENCE,
                "table \"%s\" has %u columns available but %u columns specified", alias->name,
                rel->n_visible, n);
        return bind_error(b, &alias->node, err);
    }
    if (n) {
        rel->columns = arena_memdup(b->arena, rel->columns, rel->n_columns * sizeof *rel->columns);
        for (uint32_t i = 0; i < n; i++)
            rel->columns[i].name = ast_string_at(alias->columns, i);
    }
    return 0;
}

int bind_table_rel(struct binder *b, const struct ast_range_var *rv, struct rel **out,
                   struct err *err)
{
    if (rv->catalog && strcmp(rv->catalog, b->opt->database_name) != 0) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "cross-database references are not implemented: \"%s.%s.%s\"", rv->catalog,
                rv->schema, rv->name);
        return bind_error(b, &rv->node, err);
    }
    const struct cat_object *obj = find_relation(b, rv);
    if (!obj || obj->class_oid != CLASS_RELATION) {
        uint32_t at;
        if (catalog_view_index(b->view, rv->schema, rv->name, &at)) {
            err_set(err, ERR_WRONG_OBJECT_TYPE, "cannot open relation \"%s\"", rv->name);
            err_detail(err, "This operation is not supported for indexes.");
            return bind_error(b, &rv->node, err);
        }
        return report_no_relation(b, rv, err);
    }
    if (!stored_name_is_marker(rv->name) && temp_check_access(b->view, obj, err))
        return err->code;
    if (obj->relation->kind == RELKIND_COMPOSITE) {
        err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is a composite type", obj->name);
        return bind_error(b, &rv->node, err);
    }
    *out = bind_object_rel(b, obj);
    if ((*out)->partitioned || obj->relation->had_heirs)
        bind_table_columns(b, *out, obj, rv->only);
    if (rv->alias)
        (*out)->alias = rv->alias->name;
    bind_access_named(b, *out);
    return 0;
}
