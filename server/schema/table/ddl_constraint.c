/* ddl_constraint.c: keys, checks, foreign keys, generated columns: their shape, and checking the
 * rows there are. */
#include <stdio.h>
#include <string.h>

#include "parser/ast_print.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/physical.h"
#include "server/query/constraint/foreign.h"
#include "server/query/constraint/foreign_period.h"
#include "server/query/portal/portal.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_column_name.h"
#include "server/schema/common/ddl_deferral.h"
#include "server/schema/common/ddl_tablespace_use.h"
#include "server/schema/foreign/ddl_foreign_table.h"
#include "server/schema/index/ddl_index.h"
#include "server/schema/rows/ddl_proof.h"
#include "server/schema/table/ddl_not_null.h"
#include "server/schema/table/ddl_temporal.h"
#include "storage/kv_cluster_version.h"
#include "types/func/func.h"
#include "types/type/extension.h"
#include "types/type/type.h"
#include "types/type/user_type.h"

enum { KEY_COLUMNS_MAX = 32, AM_BTREE = 403 };

struct cat_constraint *ddl_append_constraint(struct cat_object *table)
{
    struct cat_relation *r = table->relation;
    struct cat_constraint *grown =
        arena_array(table->arena, struct cat_constraint, r->n_constraints + 1);
    if (r->n_constraints)
        memcpy(grown, r->constraints, r->n_constraints * sizeof *grown);
    r->constraints = grown;
    struct cat_constraint *c = &grown[r->n_constraints++];
    *c = (struct cat_constraint){.validated = true};
    return c;
}

static int key_columns(struct ddl *d, const struct cat_object *table, const struct ast_list *names,
                       struct arena *arena, bool foreign, int32_t **out, struct err *err)
{
    uint32_t n = ast_count(names);
    if (n > KEY_COLUMNS_MAX)
        return err_set(err, ERR_TOO_MANY_COLUMNS, "cannot use more than %d columns in an index",
                       KEY_COLUMNS_MAX);
    *out = arena_array(arena, int32_t, n + 1);
    for (uint32_t i = 0; i < n; i++) {
        const char *name = ast_string_at(names, i);
        const struct cat_column *c = cat_column_named(table->relation, name);
        if (ddl_column_name_is_system(table->relation, name))
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           foreign ? "system columns cannot be used in foreign keys"
                                   : "index creation on system columns is not supported");
        if (!c)
            return err_set(err, ERR_UNDEFINED_COLUMN,
                           foreign
                               ? "column \"%s\" referenced in foreign key constraint does not exist"
                               : "column \"%s\" named in key does not exist",
                           name);
        for (uint32_t k = 0; k < i && !foreign; k++)
            if ((*out)[k] == c->attnum)
                return err_set(err, ERR_DUPLICATE_COLUMN, "column \"%s\" appears twice in key",
                               name);
        (*out)[i] = c->attnum;
    }
    return 0;
}

/* ---- PRIMARY KEY, UNIQUE ---- */

static int fill_keys(struct ddl *d, struct cat_object *table, struct cat_index *x,
                     const int32_t *columns, uint32_t n, struct err *err)
{
    x->n_keys = n;
    x->keys = arena_array(table->arena, struct cat_key_part, n);
    for (uint32_t i = 0; i < n; i++) {
        const struct cat_column *c = cat_column_at(table->relation, columns[i]);
        x->keys[i] = (struct cat_key_part){.attnum = c->attnum,
                                           .type_oid = c->type_oid,
                                           .typmod = c->typmod,
                                           .collation = c->collation};
        collation_resolve_key(d->view, x, &x->keys[i]);
        int rc = ddl_index_check_key(d, x, &x->keys[i], err);
        if (rc)
            return rc;
    }
    return 0;
}

const struct cat_constraint *ddl_primary_key(const struct cat_relation *r)
{
    for (uint32_t i = 0; i < r->n_constraints; i++)
        if (r->constraints[i].kind == 'p')
            return &r->constraints[i];
    return NULL;
}

/* The constraint that an index, with its name and keys, stands for. */
static int add_key_constraint(struct ddl *d, struct cat_object *table, struct cat_index *x,
                              const struct ast_constraint *c, struct err *err)
{
    int rc = ddl_not_null_check_name(d->view, table, x->name, err);
    if (!rc)
        rc = ddl_oid_in(d, table->namespace_oid, &x->constraint_oid, err);
    if (rc)
        return rc;
    struct cat_constraint *con = ddl_append_constraint(table);
    con->oid = x->constraint_oid;
    con->name = x->name;
    con->kind = c->kind == AST_CONSTR_PRIMARY ? 'p' : c->kind == AST_CONSTR_UNIQUE ? 'u' : 'x';
    con->deferrable = c->deferrable;
    con->initially_deferred = c->initially_deferred;
    con->index_oid = x->oid;
    con->has_period = c->has_period;
    con->n_columns = x->n_keys;
    con->columns = arena_array(table->arena, int32_t, x->n_keys);
    for (uint32_t i = 0; i < x->n_keys; i++) {
        con->columns[i] = x->keys[i].attnum;
        const struct cat_column *column = cat_column_at(table->relation, con->columns[i]);
        if (con->kind == 'p' && ddl_not_null_imply(table, (struct cat_column *)column, c, err))
            return err->code;
    }
    return 0;
}

static int check_adoptable(const struct cat_relation *r, const struct cat_index *x, bool primary,
                           struct err *err)
{
    if (x->constraint_oid)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "index \"%s\" is already associated with a constraint", x->name);
    if (!x->valid)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "index \"%s\" is not valid",
                       x->name);
    if (!x->unique)
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is not a unique index", x->name);
    if (!index_is_key(x)) {
        err_set(err, ERR_WRONG_OBJECT_TYPE,
                index_has_expressions(x) ? "index \"%s\" contains expressions"
                                         : "\"%s\" is a partial index",
                x->name);
        return err_detail(err, "Cannot create a primary key or unique constraint using such an "
                               "index.");
    }
    for (uint32_t i = 0; i < x->n_keys; i++) {
        if (x->keys[i].desc || x->keys[i].nulls_first || x->keys[i].opclass ||
            collation_of_key(&x->keys[i]) != cat_column_at(r, x->keys[i].attnum)->collation)
            return err_set(err, ERR_WRONG_OBJECT_TYPE,
                           "index \"%s\" column number %u does not have default sorting behavior",
                           x->name, i + 1);
        for (uint32_t k = 0; k < i && primary; k++)
            if (x->keys[k].attnum == x->keys[i].attnum)
                return err_set(err, ERR_DUPLICATE_COLUMN, "column \"%s\" appears twice in key",
                               cat_column_at(r, x->keys[i].attnum)->name);
    }
    return 0;
}

/* ADD CONSTRAINT ... USING INDEX: it stays the index that foreign keys point at. A primary key's
 * comes first; the table is yet to be put in its order. */
static int adopt_index(struct ddl *d, struct cat_object *table, const struct ast_constraint *c,
                       struct err *err)
{
    struct cat_relation *r = table->relation;
    bool primary = c->kind == AST_CONSTR_PRIMARY;
    uint32_t at = 0;
    while (at < r->n_indexes && strcmp(r->indexes[at].name, c->index_name) != 0)
        at++;
    if (at == r->n_indexes)
        return err_set(err, ERR_UNDEFINED_OBJECT, "index \"%s\" does not exist", c->index_name);
    struct cat_index x = r->indexes[at];
    if (primary && x.nulls_not_distinct && d->view->pg_version >= PG_18)
        return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                       "primary keys cannot use NULLS NOT DISTINCT indexes");
    int rc = check_adoptable(r, &x, primary, err);
    if (rc)
        return rc;
    if (c->name && strcmp(c->name, x.name) != 0) {
        session_notice(
            d->s, "NOTICE", ERR_OK,
            "ALTER TABLE / ADD CONSTRAINT USING INDEX will rename index \"%s\" to \"%s\"", x.name,
            c->name);
        if (ddl_name_taken(d, table->namespace_oid, c->name))
            return err_set(err, ERR_DUPLICATE_TABLE, "relation \"%s\" already exists", c->name);
        x.name = arena_strdup(table->arena, c->name);
    }
    if (c->deferrable && (rc = ddl_defer_key(d, &x, err)))
        return rc;
    if (primary && !c->deferrable) {
        x.primary = true;
        memmove(&r->indexes[1], &r->indexes[0], at * sizeof x);
        at = 0;
    }
    r->indexes[at] = x;
    return add_key_constraint(d, table, &r->indexes[at], c, err);
}

static int add_key(struct ddl *d, struct cat_object *table, const struct ast_constraint *c,
                   struct err *err)
{
    bool primary = c->kind == AST_CONSTR_PRIMARY;
    int32_t *columns, *include;
    uint32_t n = ast_count(c->keys);
    if (primary && ddl_primary_key(table->relation)) {
        err_set(err, ERR_INVALID_TABLE_DEFINITION,
                "multiple primary keys for table \"%s\" are not allowed", table->name);
        return ddl_position(d, &c->node, err);
    }
    if (c->index_name)
        return adopt_index(d, table, c, err);
    int rc = key_columns(d, table, c->keys, table->arena, false, &columns, err);
    if (!rc)
        rc = key_columns(d, table, c->including, table->arena, false, &include, err);
    if (rc)
        return ddl_position(d, &c->node, err);
    uint32_t n_all = n + ast_count(c->including);
    int32_t *all = arena_array(d->arena, int32_t, n_all + 1);
    memcpy(all, columns, n * sizeof *all);
    if (n_all > n)
        memcpy(all + n, include, (n_all - n) * sizeof *all);
    const char *name =
        c->name   ? c->name
        : primary ? ddl_choose_name(d, table->namespace_oid, table->name, NULL, "pkey", table)
                  : ddl_choose_name(d, table->namespace_oid, table->name,
                                    ddl_join_names(d, table, all, n_all), "key", table);
    if (c->name && ddl_name_taken(d, table->namespace_oid, name))
        return err_set(err, ERR_DUPLICATE_TABLE, "relation \"%s\" already exists", name);
    session_notice(
        d->s, "DEBUG", ERR_OK, "%s %s will create implicit index \"%s\" for table \"%s\"",
        catalog_view_object(d->view, table->oid) ? "ALTER TABLE / ADD" : "CREATE TABLE /",
        primary ? "PRIMARY KEY" : "UNIQUE", name, table->name);
    struct cat_index *x = NULL;
    if (c->has_period) {
        rc = ddl_temporal_add_index(d, table, c, name, &x, err);
        return rc ? rc : add_key_constraint(d, table, x, c, err);
    }
    x = ddl_append_index(table, primary && !c->deferrable);
    x->name = arena_strdup(table->arena, name);
    x->primary = primary && !c->deferrable;
    x->unique = true;
    x->nulls_not_distinct = c->nulls_not_distinct;
    x->n_include = ast_count(c->including);
    x->include = include;
    rc = ddl_oid_in(d, table->namespace_oid, &x->oid, err);
    if (!rc)
        rc = fill_keys(d, table, x, columns, n, err);
    if (!rc)
        rc = ddl_index_set_options(d, table, x, c->options, false, err);
    if (!rc && c->deferrable)
        rc = ddl_defer_key(d, x, err);
    return rc ? rc : add_key_constraint(d, table, x, c, err);
}

static int add_exclusion(struct ddl *d, struct cat_object *table, const struct ast_constraint *c,
                         struct err *err)
{
    struct cat_index *x = NULL;
    int rc = ddl_shape_exclusion(d, table, c, &x, err);
    return rc ? rc : add_key_constraint(d, table, x, c, err);
}

/* ---- CHECK, GENERATED ---- */

struct column_use {
    const struct cat_object *table;
    const char *name; /* the only column used; NULL = none or several */
    uint32_t n;
};

static int note_column(struct ast_node *node, void *arg)
{
    struct column_use *u = arg;
    if (!ast_is(column_ref, node))
        return 0;
    const struct ast_list *fields = ast_to(column_ref, node)->fields;
    const struct ast_node *last = fields->items[ast_count(fields) - 1];
    if (ast_is(string, last) && (!u->name || strcmp(u->name, ast_to(string, last)->text) != 0)) {
        u->name = ast_to(string, last)->text;
        u->n++;
    }
    return 0;
}

static int add_check(struct ddl *d, struct cat_object *table, const struct ast_constraint *c,
                     struct err *err)
{
    struct column_use use = {.table = table};
    ast_walk(c->expr, d->arena, note_column, &use);
    const char *column = use.n == 1 ? use.name : NULL; /* before binding marks the names */
    if (column && strcmp(column, table->name) == 0 && !cat_column_named(table->relation, column))
        column = NULL; /* It is the whole row. */
    struct expr *tree;
    const char *bound;
    uint32_t oid;
    int rc =
        bind_table_expr(&d->po, c->expr, table, TYPE_BOOL, "CHECK", d->arena, &bound, &tree, err);
    const char *name =
        c->name ? c->name
                : ddl_choose_name(d, table->namespace_oid, table->name, column, "check", table);
    if (!rc)
        rc = ddl_not_null_check_name(d->view, table, name, err);
    if (!rc)
        rc = ddl_oid_in(d, table->namespace_oid, &oid, err);
    if (rc)
        return rc;
    struct cat_constraint *con = ddl_append_constraint(table);
    con->oid = oid;
    con->name = arena_strdup(table->arena, name);
    con->kind = 'c';
    con->check_expr = arena_strdup(table->arena, bound);
    cat_check_columns(con, table->arena);
    con->validated = !c->not_enforced && (!c->not_valid || !table->relation->schema);
    con->not_enforced = c->not_enforced;
    con->no_inherit = c->no_inherit;
    return 0;
}

/* Whichever of the two was added last. */
static int check_generated(const struct cat_relation *r, struct err *err)
{
    for (uint32_t i = 0; i < r->n_columns; i++)
        for (uint32_t k = 0; k < r->n_columns; k++) {
            const struct cat_column *by = &r->columns[k];
            if (!by->generated_expr || !bound_uses(r->columns[i].generated_expr, by->attnum))
                continue;
            err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                    "cannot use generated column \"%s\" in column generation expression", by->name);
            return err_detail(err, i == k ? "This would cause the generated column to depend on "
                                            "its own value."
                                          : "A generated column cannot reference another generated "
                                            "column.");
        }
    return 0;
}

static int add_generated(struct ddl *d, struct cat_object *table, const struct ast_constraint *c,
                         struct err *err)
{
    struct cat_column *column =
        (struct cat_column *)cat_column_named(table->relation, ast_string_at(c->keys, 0));
    struct expr *tree;
    const char *bound;
    if (column->generated_expr)
        return err_set(err, ERR_SYNTAX_ERROR,
                       "multiple generation clauses specified for column \"%s\" of table \"%s\"",
                       column->name, table->name);
    /* Released versions accept DEFAULT NULL on a generated column. */
    if (column->default_expr && strcmp(column->default_expr, "NULL") == 0) {
        column->default_expr = NULL;
        column->has_default = false;
    }
    if (column->has_default || column->identity)
        return err_set(
            err, ERR_SYNTAX_ERROR,
            "both default and generation expression specified for column \"%s\" of table \"%s\"",
            column->name, table->name);
    int rc = bind_table_expr(&d->po, c->expr, table, column->type_oid, "GENERATED", d->arena,
                             &bound, &tree, err);
    if (rc)
        return rc;
    column->generated_expr = arena_strdup(table->arena, bound);
    column->is_virtual = c->is_virtual;
    return check_generated(table->relation, err);
}

/* ---- FOREIGN KEY ---- */

static char action_code(enum ast_fk_action action)
{
    switch (action) {
    case AST_FK_RESTRICT:
        return 'r';
    case AST_FK_CASCADE:
        return 'c';
    case AST_FK_SET_NULL:
        return 'n';
    case AST_FK_SET_DEFAULT:
        return 'd';
    default:
        return 'a';
    }
}

static bool has_duplicates(const int32_t *columns, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        for (uint32_t k = 0; k < i; k++)
            if (columns[k] == columns[i])
                return true;
    return false;
}

static int parent_columns(struct ddl *d, struct cat_object *table, const struct cat_object *parent,
                          const struct ast_constraint *c, int32_t **columns, uint32_t *n,
                          const struct cat_index **index, struct err *err)
{
    const struct cat_relation *r = parent->relation;
    if (ast_count(c->pk_keys)) {
        *n = ast_count(c->pk_keys);
        int rc = key_columns(d, parent, c->pk_keys, table->arena, true, columns, err);
        if (rc)
            return rc;
        if (has_duplicates(*columns, *n))
            return err_set(err, ERR_INVALID_FOREIGN_KEY,
                           "foreign key referenced-columns list must not contain duplicates");
        *index = index_find_referenced(r, *columns, *n, c->has_pk_period);
        if (!*index)
            return err_set(
                err, ERR_INVALID_FOREIGN_KEY,
                "there is no unique constraint matching given keys for referenced table \"%s\"",
                parent->name);
        return 0;
    }
    const struct cat_constraint *key = ddl_primary_key(r);
    if (key && key->deferrable)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "cannot use a deferrable primary key for referenced table \"%s\"",
                       parent->name);
    if (!key)
        return err_set(err, ERR_UNDEFINED_OBJECT,
                       "there is no primary key for referenced table \"%s\"", parent->name);
    *index = &r->indexes[0];
    while ((*index)->oid != key->index_oid)
        ++*index;
    *n = (*index)->n_keys;
    *columns = arena_array(table->arena, int32_t, *n);
    for (uint32_t i = 0; i < *n; i++)
        (*columns)[i] = (*index)->keys[i].attnum;
    return 0;
}

/* A value that may stand where one of the type is asked for is compared as that. */
static bool casts_to(uint32_t from, uint32_t to)
{
    const struct cast_info *cast = cast_find(from, to);
    return cast && cast->context == 'i';
}

static int check_types(struct ddl *d, const struct cat_object *table,
                       const struct cat_object *parent, const char *name, const int32_t *columns,
                       const int32_t *ref, uint32_t n, bool has_period, struct err *err)
{
    for (uint32_t i = 0; i < n; i++) {
        const struct cat_column *a = cat_column_at(table->relation, columns[i]),
                                *b = cat_column_at(parent->relation, ref[i]);
        if (a->type_oid == b->type_oid ||
            (!has_period && oper_exact("=", b->type_oid, a->type_oid)))
            continue;
        const struct opclass_info *x = opclass_default(AM_BTREE, a->type_oid),
                                  *y = opclass_default(AM_BTREE, b->type_oid);
        /* One class serves all enums, all rows or all arrays, but compares only those of a type. */
        bool generic = y && (type_info(y->type)->flags & TYPE_PSEUDO);
        /* An extension's family need not have an operator for each pair of its types. */
        bool needs_operator = generic || has_period || extension_has(a->type_oid);
        if ((x && y && x->family == y->family && !needs_operator) ||
            (y && casts_to(a->type_oid, y->type)))
            continue;
        err_set(err, ERR_DATATYPE_MISMATCH, "foreign key constraint \"%s\" cannot be implemented",
                name);
        return err_detail(
            err, "Key columns \"%s\" and \"%s\" are of incompatible types: %s and %s.", a->name,
            b->name, type_name(a->type_oid, d->arena), type_name(b->type_oid, d->arena));
    }
    return 0;
}

/* Does the name mean this table, which the catalog may not have yet? */
static bool is_named(const struct ddl *d, const struct cat_object *table,
                     const struct ast_range_var *rv)
{
    if (strcmp(rv->name, table->name) != 0)
        return false;
    if (rv->schema)
        return catalog_view_namespace(d->view, rv->schema) == table->namespace_oid;
    if (d->new_schema == table->namespace_oid || d->view->temp_oid == table->namespace_oid)
        return true;
    for (uint32_t i = 0; i < d->view->n_search_path; i++) {
        if (d->view->search_path[i] == table->namespace_oid)
            return true;
        if (ddl_name_taken(d, d->view->search_path[i], rv->name))
            return false;
    }
    return false;
}

/* ON DELETE SET NULL (names) */
static int take_set_columns(struct ddl *d, struct cat_object *table, struct cat_constraint *con,
                            const struct ast_list *names, struct err *err)
{
    con->n_set_columns = ast_count(names);
    if (!con->n_set_columns)
        return 0;
    int rc = key_columns(d, table, names, table->arena, true, &con->set_columns, err);
    for (uint32_t i = 0; i < con->n_set_columns && !rc; i++) {
        uint32_t k = 0;
        while (k < con->n_columns && con->columns[k] != con->set_columns[i])
            k++;
        if (k == con->n_columns)
            rc = err_set(err, ERR_INVALID_COLUMN_REFERENCE,
                         "column \"%s\" referenced in ON DELETE SET action must be part of foreign "
                         "key",
                         ast_string_at(names, i));
    }
    con->n_set_columns = 0;
    for (uint32_t i = 0; i < ast_count(names) && !rc; i++) {
        con->set_columns[con->n_set_columns] = con->set_columns[i];
        con->n_set_columns += !has_duplicates(con->set_columns, con->n_set_columns + 1);
    }
    return rc;
}

/* No action may assign to a generated column. */
static int check_actions(const struct cat_relation *r, const struct ast_constraint *c,
                         const int32_t *columns, uint32_t n, struct err *err)
{
    const char *action = strchr("cnd", action_code(c->on_update))  ? "ON UPDATE"
                         : strchr("nd", action_code(c->on_delete)) ? "ON DELETE"
                                                                   : NULL;
    for (uint32_t i = 0; action && i < n; i++)
        if (cat_column_at(r, columns[i])->generated_expr)
            return err_set(
                err, ERR_SYNTAX_ERROR,
                "invalid %s action for foreign key constraint containing generated column", action);
    return 0;
}

static int add_foreign(struct ddl *d, struct cat_object *table, const struct ast_constraint *c,
                       struct err *err)
{
    const struct cat_object *parent = table;
    int32_t *columns, *ref;
    uint32_t n = ast_count(c->keys), n_ref = 0, oid;
    const struct cat_index *index = NULL;
    int rc = 0;
    bool own = is_named(d, table, c->pk_table);
    if (!own)
        rc = ddl_find_for(d, c->pk_table, "r", KV_SHARE_ROW_EXCLUSIVE, false, DDL_NEEDS_NOTHING,
                          &parent, err);
    if (!rc)
        rc = key_columns(d, table, c->keys, table->arena, true, &columns, err);
    if (!rc)
        rc = check_actions(table->relation, c, columns, n, err);
    if (!rc)
        rc = parent_columns(d, table, parent, c, &ref, &n_ref, &index, err);
    if (!rc)
        rc = ddl_temporal_check_reference(c, index, err);
    if (!rc && !own)
        rc = ddl_need_columns(d, parent, ref, n_ref, ACL_REFERENCES, err);
    if (rc)
        return rc;
    if (n != n_ref)
        return err_set(err, ERR_INVALID_FOREIGN_KEY,
                       "number of referencing and referenced columns for foreign key disagree");
    const char *name = c->name
                           ? c->name
                           : ddl_choose_name(d, table->namespace_oid, table->name,
                                             ddl_join_names(d, table, columns, n), "fkey", table);
    rc = ddl_not_null_check_name(d->view, table, name, err);
    if (!rc)
        rc = check_types(d, table, parent, name, columns, ref, n, c->has_period, err);
    if (!rc)
        rc = ddl_oid_in(d, table->namespace_oid, &oid, err);
    if (rc)
        return rc;
    struct cat_constraint *con = ddl_append_constraint(table);
    *con = (struct cat_constraint){.oid = oid,
                                   .name = arena_strdup(table->arena, name),
                                   .kind = 'f',
                                   .n_columns = n,
                                   .columns = columns,
                                   .index_oid = index->oid,
                                   .ref_table = parent->oid,
                                   .n_ref_columns = n,
                                   .ref_columns = ref,
                                   .match = c->match == AST_FK_MATCH_FULL ? 'f' : 's',
                                   .on_update = action_code(c->on_update),
                                   .on_delete = action_code(c->on_delete),
                                   .deferrable = c->deferrable,
                                   .initially_deferred = c->initially_deferred,
                                   .not_enforced = c->not_enforced,
                                   .has_period = c->has_period,
                                   .validated = !c->not_valid && !c->not_enforced};
    if (own) {
        struct cat_relation *r = table->relation;
        uint32_t *grown = arena_array(table->arena, uint32_t, r->n_referenced_by + 1);
        if (r->n_referenced_by)
            memcpy(grown, r->referenced_by, r->n_referenced_by * sizeof *grown);
        grown[r->n_referenced_by++] = table->oid;
        r->referenced_by = grown;
    }
    return take_set_columns(d, table, con, c->on_delete_columns, err);
}

int ddl_reference(struct ddl *d, uint32_t parent_oid, uint32_t child_oid, bool add, struct err *err)
{
    const struct cat_object *parent = catalog_view_object(d->view, parent_oid);
    if (!parent)
        return 0;
    struct cat_object *copy = cat_object_copy(parent);
    struct cat_relation *r = copy->relation;
    uint32_t *list = arena_array(copy->arena, uint32_t, r->n_referenced_by + 1), n = 0;
    for (uint32_t i = 0; i < r->n_referenced_by; i++)
        if (r->referenced_by[i] != child_oid)
            list[n++] = r->referenced_by[i];
    if (add)
        list[n++] = child_oid;
    r->referenced_by = list;
    r->n_referenced_by = n;
    int rc = add ? ddl_oblige_writers(d, parent, copy, err) : 0;
    rc = ddl_put_unless(rc, d, parent, copy, err);
    return rc || !add ? rc : ddl_partition_referenced(d, parent_oid, err);
}

int ddl_add_constraint(struct ddl *d, struct cat_object *table, const struct ast_constraint *c,
                       struct err *err)
{
    const struct cat_column *column;
    if (ddl_foreign_table_check_constraint(d, table, c, err))
        return err->code;
    switch (c->kind) {
    case AST_CONSTR_NOT_NULL:
        if (cat_column_require(table, ast_string_at(c->keys, 0), &column, err))
            return err->code;
        return ddl_not_null_declare(d, table, (struct cat_column *)column, c, err);
    case AST_CONSTR_PRIMARY:
    case AST_CONSTR_UNIQUE:
        if (ddl_tablespace_check_index(d, table, c->tablespace, err))
            return err->code;
        return add_key(d, table, c, err);
    case AST_CONSTR_CHECK:
        return add_check(d, table, c, err);
    case AST_CONSTR_GENERATED:
        return add_generated(d, table, c, err);
    case AST_CONSTR_FOREIGN:
        return add_foreign(d, table, c, err);
    case AST_CONSTR_EXCLUSION:
        return add_exclusion(d, table, c, err);
    default:
        return session_unsupported(err, "this constraint");
    }
}

/* ---- checking the rows there are ---- */

static int count_batch(void *ctx, struct batch *batch, struct err *err)
{
    *(uint64_t *)ctx += batch_count(batch);
    return 0;
}

/* Does the query give a row? */
static int any_row(struct ddl *d, const char *sql, bool *any, struct err *err)
{
    uint64_t n = 0;
    d->s->txn.validation_depth = d->s->routine_depth + 1;
    int rc = ddl_run_latest(d, sql, count_batch, &n, err);
    d->s->txn.validation_depth = 0;
    *any = n > 0;
    return rc;
}

static void put_table(struct ddl *d, const struct cat_object *table, struct buf *out)
{
    system_def_name(out, ddl_bound_name(d, table));
}

int ddl_validate_check(struct ddl *d, const struct cat_object *table,
                       const struct cat_constraint *c, struct err *err)
{
    if (is_foreign_table(table) || ddl_defer_scan(d, table))
        return 0;
    struct buf sql = {0};
    buf_put_text(&sql, "SELECT 1 FROM ONLY ");
    put_table(d, table, &sql);
    buf_put_text(&sql, " WHERE NOT (");
    bool any = false;
    int rc = system_def_expr(d->view, c->check_expr, table->oid, &sql, err);
    buf_put_text(&sql, ") LIMIT 1");
    if (!rc)
        rc = any_row(d, buf_text(&sql), &any, err);
    buf_done(&sql);
    if (!rc && any) {
        rc = err_set(err, ERR_CHECK_VIOLATION,
                     "check constraint \"%s\" of relation \"%s\" is violated by some row", c->name,
                     table->name);
        snprintf(err->table_name, sizeof err->table_name, "%s", table->name);
        snprintf(err->constraint_name, sizeof err->constraint_name, "%s", c->name);
    }
    return rc;
}

int ddl_validate_not_null(struct ddl *d, const struct cat_object *table, const struct cat_column *c,
                          struct err *err)
{
    if (is_foreign_table(table) || ddl_defer_scan(d, table))
        return 0;
    const char *name = ast_print_name(d->arena, c->name);
    /* The constraints of a virtual column prove nothing about its new expression. */
    if (!c->is_virtual && ddl_proof_holds(d, table, arena_printf(d->arena, "%s IS NOT NULL", name)))
        return 0;
    struct buf sql = {0};
    buf_put_text(&sql, "SELECT 1 FROM ONLY ");
    put_table(d, table, &sql);
    /* IS NULL is also true for a row whose fields are all null. */
    if (type_is_record(c->type_oid))
        buf_printf(&sql, " WHERE pg_catalog.num_nulls(%s) = 1 LIMIT 1", name);
    else
        buf_printf(&sql, " WHERE %s IS NULL LIMIT 1", name);
    bool any = false;
    int rc = any_row(d, buf_text(&sql), &any, err);
    buf_done(&sql);
    if (!rc && any) {
        rc = err_set(err, ERR_NOT_NULL_VIOLATION,
                     "column \"%s\" of relation \"%s\" contains null values", c->name, table->name);
        snprintf(err->table_name, sizeof err->table_name, "%s", table->name);
        snprintf(err->column_name, sizeof err->column_name, "%s", c->name);
    }
    return rc;
}

/* The rows a foreign key asks about: all columns given, or, of MATCH FULL, any. */
static void put_asked(const struct cat_object *table, const struct cat_constraint *c,
                      struct buf *out)
{
    buf_put_text(out, "(");
    for (uint32_t i = 0; i < c->n_columns; i++) {
        buf_put_text(out, i == 0 ? "c." : c->match == 'f' ? " OR c." : " AND c.");
        system_def_name(out, cat_column_at(table->relation, c->columns[i])->name);
        buf_put_text(out, " IS NOT NULL");
    }
    buf_put_text(out, ")");
}

static void put_unmatched(struct ddl *d, const struct cat_object *table,
                          const struct cat_object *parent, const struct cat_constraint *c,
                          struct buf *sql)
{
    buf_put_text(sql, "NOT EXISTS (SELECT 1 FROM ");
    buf_put_text(sql, is_partitioned(parent) ? "" : "ONLY ");
    put_table(d, parent, sql);
    buf_put_text(sql, " AS p WHERE ");
    for (uint32_t i = 0; i < c->n_columns; i++) {
        const struct cat_column *key = cat_column_at(parent->relation, c->ref_columns[i]);
        const struct cat_column *own = cat_column_at(table->relation, c->columns[i]);
        buf_put_text(sql, i ? " AND p." : "p.");
        system_def_name(sql, key->name);
        buf_put_text(sql, " = c.");
        system_def_name(sql, own->name);
        buf_put_text(sql, foreign_cast(own->type_oid, key->type_oid));
    }
    buf_put_text(sql, ")");
}

int ddl_validate_foreign_key(struct ddl *d, const struct cat_object *table,
                             const struct cat_constraint *c, struct err *err)
{
    if (ddl_defer_foreign_key(d, c))
        return 0;
    int rc = ddl_lock_object(d, c->ref_table, KV_ROW_SHARE, err); /* its columns keep their names */
    if (rc)
        return rc;
    const struct cat_object *parent = catalog_view_object(d->view, c->ref_table);
    if (bug_if(!parent, err))
        return err->code;
    struct buf sql = {0};
    buf_put_text(&sql, "SELECT 1 FROM ONLY ");
    put_table(d, table, &sql);
    buf_put_text(&sql, " AS c WHERE ");
    put_asked(table, c, &sql);
    buf_put_text(&sql, " AND ");
    if (c->has_period)
        foreign_period_put_test(d->view, table, c, PERIOD_ROW_UNCOVERED, &sql);
    else
        put_unmatched(d, table, parent, c, &sql);
    buf_put_text(&sql, " LIMIT 1");
    bool any = false;
    rc = any_row(d, buf_text(&sql), &any, err);
    buf_done(&sql);
    if (!rc && any) {
        rc = err_set(err, ERR_FOREIGN_KEY_VIOLATION,
                     "insert or update on table \"%s\" violates foreign key constraint \"%s\"",
                     table->name, c->name);
        snprintf(err->table_name, sizeof err->table_name, "%s", table->name);
        snprintf(err->constraint_name, sizeof err->constraint_name, "%s", c->name);
    }
    return rc;
}

int ddl_recheck_foreign_key(struct ddl *d, const struct cat_object *table,
                            const struct cat_constraint *c, struct err *err)
{
    const struct cat_object *parent = catalog_view_object(d->view, c->ref_table);
    if (bug_if(!parent, err))
        return err->code;
    int rc = check_types(d, table, parent, c->name, c->columns, c->ref_columns, c->n_columns,
                         c->has_period, err);
    return rc || !c->validated ? rc : ddl_validate_foreign_key(d, table, c, err);
}
