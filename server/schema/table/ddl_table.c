/* ddl_table.c: CREATE TABLE and CREATE TABLE AS. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cluster_version.h"
#include "planner/bind/bind_dml.h"
#include "planner/catalog/catalog_trait.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/collation.h"
#include "server/schema/common/ddl_column_name.h"
#include "server/schema/common/ddl_int.h"
#include "server/schema/common/ddl_membership.h"
#include "server/schema/common/ddl_tablespace_use.h"
#include "server/schema/common/ddl_temp.h"
#include "server/schema/foreign/ddl_foreign_table.h"
#include "server/schema/rows/ddl_distribution.h"
#include "server/schema/rows/ddl_reshard.h"
#include "server/schema/table/ddl_not_null.h"
#include "server/schema/table/ddl_shadowed_name.h"
#include "server/schema/table/ddl_storage_hint.h"
#include "server/schema/table/ddl_table_option.h"
#include "storage/kv_cluster_version.h"
#include "storage/tablet/store.h"
#include "types/type/type.h"
#include "types/type/type_module.h"

enum { COLUMNS_MAX = 1600 };

/* ---- columns ---- */

static uint32_t serial_type(const struct ast_type_name *t)
{
    static const struct {
        const char *name;
        uint32_t type;
    } serials[] = {{"serial", TYPE_INT4},  {"serial4", TYPE_INT4},     {"bigserial", TYPE_INT8},
                   {"serial8", TYPE_INT8}, {"smallserial", TYPE_INT2}, {"serial2", TYPE_INT2}};
    if (ast_count(t->names) != 1)
        return 0;
    for (size_t i = 0; i < sizeof serials / sizeof *serials; i++)
        if (strcmp(ast_string_at(t->names, 0), serials[i].name) == 0)
            return serials[i].type;
    return 0;
}

bool ddl_is_serial(const struct ast_type_name *type)
{
    return serial_type(type) != 0;
}

static struct cat_column *append_column(struct ddl *d, struct cat_object *table)
{
    struct cat_relation *r = table->relation;
    size_t bytes = r->n_columns * sizeof(struct cat_column);
    struct cat_column *grown = arena_alloc(table->arena, bytes + sizeof *grown);
    if (bytes)
        memcpy(grown, r->columns, bytes);
    task_tick(d->task, TASK_BYTES(bytes));
    r->columns = grown;
    struct cat_column *c = &grown[r->n_columns++];
    *c = (struct cat_column){.attnum = r->next_attnum++, .typmod = -1};
    return c;
}

static int column_collation(struct ddl *d, const struct ast_column_def *def, struct cat_column *c,
                            struct err *err)
{
    return ast_count(def->collation)
               ? ddl_collation(d, def->collation, c->type_oid, &c->collation, err)
               : 0;
}

static int check_column(struct ddl *d, const struct cat_object *table,
                        const struct ast_column_def *def, struct err *err)
{
    if (cat_column_named(table->relation, def->name)) {
        if (catalog_view_object(d->view, table->oid))
            return err_set(err, ERR_DUPLICATE_COLUMN,
                           "column \"%s\" of relation \"%s\" already exists", def->name,
                           table->name);
        return err_set(err, ERR_DUPLICATE_COLUMN, "column \"%s\" specified more than once",
                       def->name);
    }
    if (ddl_column_name_check(table->relation, def->name, err))
        return err->code;
    if (table->relation->n_columns >= COLUMNS_MAX)
        return err_set(err, ERR_TOO_MANY_COLUMNS, "tables can have at most %d columns",
                       COLUMNS_MAX);
    return 0;
}

static int column_type(struct ddl *d, const struct ast_column_def *def, struct cat_column *c,
                       bool *serial, struct err *err)
{
    uint32_t serial_of = serial_type(def->type);
    *serial = serial_of != 0;
    if (serial_of && ast_count(def->type->array_bounds))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "array of serial is not implemented");
    uint32_t declared = serial_of;
    int32_t typmod = -1;
    int rc = *serial ? 0 : bind_declared_type(&d->po, def->type, d->arena, &declared, &typmod, err);
    if (rc)
        return rc;
    catalog_type_declare(d->view, declared, typmod, c);
    rc = ddl_check_type(d, def->name, c->type_oid, err);
    if (rc)
        return rc;
    c->ndims = (int32_t)ast_count(def->type->array_bounds);
    return column_collation(d, def, c, err);
}

static int add_default(struct ddl *d, struct cat_object *table, struct cat_column *c,
                       const struct ast_node *expr, struct err *err)
{
    struct expr *tree;
    const char *bound;
    /* Released versions accept another default after DEFAULT NULL. */
    if (c->default_expr && strcmp(c->default_expr, "NULL") != 0) {
        err_set(err, ERR_SYNTAX_ERROR,
                "multiple default values specified for column \"%s\" of table \"%s\"", c->name,
                table->name);
        return ddl_position(d, expr, err);
    }
    int rc = bind_default(&d->po, expr, c, d->arena, &bound, &tree, err);
    if (rc == ERR_STRING_DATA_RIGHT_TRUNCATION && !catalog_view_object(d->view, table->oid)) {
        /* As in PostgreSQL, a default that is too long fails only when a row needs it. */
        struct cat_column unlimited = *c;
        unlimited.typmod = -1;
        rc = bind_default(&d->po, expr, &unlimited, d->arena, &bound, &tree, err);
    }
    if (rc || ddl_is_null(tree))
        return rc;
    c->has_default = true;
    c->default_expr = arena_strdup(table->arena, bound);
    return 0;
}

static int add_serial(struct ddl *d, struct cat_object *table, struct cat_column *c,
                      struct err *err)
{
    uint32_t oid;
    int rc = ddl_make_sequence(d, table, c, NULL, &oid, err);
    if (rc)
        return rc;
    c->not_null = c->has_default = true;
    c->default_expr = arena_printf(table->arena, "nextval('%u'::regclass)", oid);
    c->sequence_oid = oid;
    return 0;
}

int ddl_add_identity(struct ddl *d, struct cat_object *table, struct cat_column *c,
                     const struct ast_constraint *con, struct err *err)
{
    int rc = ddl_check_identity_type(c->type_oid, err);
    if (rc)
        return rc;
    if (c->has_default || c->identity)
        return err_set(err, ERR_SYNTAX_ERROR,
                       "both default and identity specified for column \"%s\" of table \"%s\"",
                       c->name, table->name);
    c->identity = con->generated_always ? 'a' : 'd';
    c->not_null = true;
    return ddl_make_sequence(d, table, c, con->options, &c->sequence_oid, err);
}

/* A column constraint that belongs to the table: its column becomes its key. */
static void put_off(struct ddl *d, const struct ast_constraint *con, const char *column,
                    struct ast_list **later)
{
    struct ast_constraint *copy = arena_memdup(d->arena, con, sizeof *con);
    if (con->kind != AST_CONSTR_CHECK)
        copy->keys = ast_list_add(d->arena, NULL, ast_new_string(d->arena, column));
    *later = ast_list_add(d->arena, *later, copy);
}

/* DEFERRABLE and INITIALLY DEFERRED stand after the constraint they are about. */
static int add_attribute(const struct ast_constraint *con, const char *column,
                         const struct ast_list *later, struct err *err)
{
    uint32_t n = ast_count(later);
    struct ast_constraint *last = n ? ast_to(constraint, later->items[n - 1]) : NULL;
    if (!last || last->kind == AST_CONSTR_CHECK || ast_count(last->keys) != 1 ||
        strcmp(ast_string_at(last->keys, 0), column) != 0)
        return err_set(err, ERR_SYNTAX_ERROR, "misplaced %s clause",
                       con->kind == AST_CONSTR_ATTR_DEFERRED ? "INITIALLY DEFERRED" : "DEFERRABLE");
    last->deferrable = true;
    last->initially_deferred |= con->kind == AST_CONSTR_ATTR_DEFERRED;
    return 0;
}

/* NULL, NOT NULL, or an identity, which says the latter. */
static int set_not_null(struct ddl *d, struct cat_object *table, struct cat_column *c,
                        const struct ast_constraint *con, bool *said_null, struct err *err)
{
    bool not_null = con->kind != AST_CONSTR_NULL;
    if (*said_null && c->not_null != not_null) {
        err_set(err, ERR_SYNTAX_ERROR,
                "conflicting NULL/NOT NULL declarations for column \"%s\" of table \"%s\"", c->name,
                table->name);
        return ddl_position(d, &con->node, err);
    }
    *said_null = true;
    return not_null ? ddl_not_null_declare(d, table, c, con, err) : 0;
}

/* Applies the clause at `index`, which is ENFORCED or NOT ENFORCED, to the constraint before it. */
static int set_enforcement(const struct ast_list *clauses, uint32_t index,
                           const struct ast_list *later, struct err *err)
{
    bool is_enforced = ast_to(constraint, clauses->items[index])->kind == AST_CONSTR_ATTR_ENFORCED;
    while (index--) {
        enum ast_constraint_kind kind = ast_to(constraint, clauses->items[index])->kind;
        if (kind == AST_CONSTR_ATTR_ENFORCED || kind == AST_CONSTR_ATTR_NOT_ENFORCED)
            return err_set(err, ERR_SYNTAX_ERROR,
                           "multiple ENFORCED/NOT ENFORCED clauses not allowed");
        if (later && (kind == AST_CONSTR_CHECK || kind == AST_CONSTR_FOREIGN)) {
            ast_to(constraint, later->items[later->count - 1])->not_enforced = !is_enforced;
            return 0;
        }
        if (kind < AST_CONSTR_ATTR_DEFERRABLE)
            break;
    }
    return err_set(err, ERR_SYNTAX_ERROR, "misplaced %sENFORCED clause", is_enforced ? "" : "NOT ");
}

static int add_column_constraint(struct ddl *d, struct cat_object *table, struct cat_column *c,
                                 const struct ast_constraint *con, bool *said_null,
                                 struct ast_list **later, struct err *err)
{
    switch (con->kind) {
    case AST_CONSTR_NULL:
    case AST_CONSTR_NOT_NULL:
        return set_not_null(d, table, c, con, said_null, err);
    case AST_CONSTR_DEFAULT:
        return add_default(d, table, c, con->expr, err);
    case AST_CONSTR_IDENTITY:
        if (set_not_null(d, table, c, con, said_null, err))
            return err->code;
        return ddl_add_identity(d, table, c, con, err);
    case AST_CONSTR_GENERATED:
    case AST_CONSTR_CHECK:
    case AST_CONSTR_PRIMARY:
    case AST_CONSTR_UNIQUE:
    case AST_CONSTR_FOREIGN:
        put_off(d, con, c->name, later);
        return 0;
    case AST_CONSTR_ATTR_NOT_DEFERRABLE:
    case AST_CONSTR_ATTR_IMMEDIATE:
        return 0;
    case AST_CONSTR_ATTR_DEFERRABLE:
    case AST_CONSTR_ATTR_DEFERRED:
        return add_attribute(con, c->name, *later, err);
    default:
        return session_unsupported(err, "an exclusion constraint");
    }
}

int ddl_add_column(struct ddl *d, struct cat_object *table, const struct ast_column_def *def,
                   struct ast_list **later, struct err *err)
{
    struct cat_column shape = {.name = def->name};
    bool serial = false;
    int rc = check_column(d, table, def, err);
    if (!rc)
        rc = column_type(d, def, &shape, &serial, err);
    if (!rc)
        rc = ddl_storage_hint_set(d, &shape, def->storage, def->compression, err);
    if (rc)
        return rc;
    struct cat_column *c = append_column(d, table);
    shape.attnum = c->attnum;
    *c = shape;
    c->name = arena_strdup(table->arena, def->name);
    bool said_null = serial;
    if (def->options)
        rc = ddl_foreign_table_set_options(d, table, c, def->options, err);
    if (!rc && serial)
        rc = add_serial(d, table, c, err);
    for (uint32_t i = 0; i < ast_count(def->constraints) && !rc; i++) {
        const struct ast_constraint *con = ast_to(constraint, def->constraints->items[i]);
        rc = con->kind == AST_CONSTR_ATTR_ENFORCED || con->kind == AST_CONSTR_ATTR_NOT_ENFORCED
                 ? set_enforcement(def->constraints, i, *later, err)
                 : add_column_constraint(d, table, c, con, &said_null, later, err);
    }
    return rc;
}

/* ---- options ---- */

static const char *name_option(struct ddl *d, const struct ast_def_elem *e)
{
    return e->name_space ? arena_printf(d->arena, "%s.%s", e->name_space, e->name) : e->name;
}

static int add_option(struct ddl *d, struct cat_object *table, const struct ast_def_elem *e,
                      struct err *err)
{
    struct cat_relation *r = table->relation;
    int64_t number = 0;
    bool tablets = strcmp(e->name, "tablets") == 0;
    if (ddl_is_distribution_option(d, e->name))
        return 0;
    if (strcmp(e->name, "oids") == 0)
        return (ddl_int_of(e->arg, &number)
                    ? !number
                    : ddl_text_of(e->arg) && !strcasecmp(ddl_text_of(e->arg), "false"))
                   ? 0
                   : session_unsupported(err, "WITH OIDS");
    if (tablets && (!ddl_int_of(e->arg, &number) || number < 1 || number > DDL_TABLETS_MAX))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "value out of bounds for option \"tablets\" (1 to %d)", DDL_TABLETS_MAX);
    if (tablets && number > 1 && table->namespace_oid == d->s->temp.oid)
        session_notice(
            d->s, "NOTICE", ERR_OK,
            "temporary table \"%s\" has one tablet, regardless of the option \"tablets\"",
            table->name);
    const char *text = ddl_text_of(e->arg);
    if (!text)
        text = ddl_int_of(e->arg, &number) ? arena_printf(d->arena, "%lld", (long long)number)
                                           : "true";
    if (strcmp(e->name, "reference") == 0 && ddl_table_option_reference(d, table, e, &text, err))
        return err->code;
    cat_option_set(&r->options, &r->n_options, name_option(d, e), text, table->arena);
    return 0;
}

int ddl_set_options(struct ddl *d, struct cat_object *table, const struct ast_list *options,
                    bool reset, struct err *err)
{
    int rc = ddl_table_option_check(d, options, reset, err);
    for (uint32_t i = 0; i < ast_count(options) && !rc; i++) {
        const struct ast_def_elem *e = ast_to(def_elem, options->items[i]);
        cat_option_set(&table->relation->options, &table->relation->n_options, name_option(d, e),
                       NULL, table->arena);
        if (!reset)
            rc = add_option(d, table, e, err);
    }
    return rc ? rc : catalog_check_reference(table, err);
}

/* ---- CREATE TABLE ---- */

static int refuse_forms(const struct ast_create_stmt *stmt, struct err *err)
{
    /* ddl_partition_run has seen to these */
    if (bug_if(stmt->inherits || stmt->of_type || stmt->partition_of || stmt->partition_by, err))
        return err->code;
    if (stmt->access_method && strcmp(stmt->access_method, "heap") != 0)
        return err_set(err, ERR_UNDEFINED_OBJECT, "access method \"%s\" does not exist",
                       stmt->access_method);
    return 0;
}

/* True: there is one already and that is all right. */
static int check_exists(struct ddl *d, uint32_t ns, const char *name, bool if_not_exists,
                        bool *exists, struct err *err)
{
    *exists = ddl_name_taken(d, ns, name);
    if (!*exists)
        return 0;
    if (!if_not_exists)
        return err_set(err, ERR_DUPLICATE_TABLE, "relation \"%s\" already exists", name);
    session_notice(d->s, "NOTICE", ERR_DUPLICATE_TABLE, "relation \"%s\" already exists, skipping",
                   name);
    return ddl_membership_check_reuse(d, catalog_view_named(d->view, CLASS_RELATION, ns, name),
                                      err);
}

static int add_elements(struct ddl *d, struct cat_object *table, const struct ast_list *elements,
                        struct ast_list **later, struct err *err)
{
    struct ast_list *of_table = NULL;
    for (uint32_t i = 0; i < ast_count(elements); i++) {
        const struct ast_node *e = elements->items[i];
        int rc = 0;
        if (ast_is(column_def, e))
            rc = ddl_add_column(d, table, ast_to(column_def, e), later, err);
        else if (ast_is(table_like, e)) {
            struct ast_list *alike;
            rc = ddl_like_elements(d, ast_to(table_like, e), &alike, err);
            if (!rc)
                rc = add_elements(d, table, alike, later, err);
        } else if (ast_is(constraint, e))
            of_table = ast_list_add(d->arena, of_table, (void *)e);
        if (rc)
            return rc;
    }
    for (uint32_t i = 0; i < ast_count(of_table); i++)
        *later = ast_list_add(d->arena, *later, of_table->items[i]);
    return 0;
}

static bool are_same_names(const struct ast_list *a, const struct ast_list *b)
{
    bool are_same = ast_count(a) == ast_count(b);
    for (uint32_t i = 0; are_same && i < ast_count(a); i++)
        are_same = strcmp(ast_string_at(a, i), ast_string_at(b, i)) == 0;
    return are_same;
}

/* Returns true if `c` is a UNIQUE constraint that demands the same as the key `key`. */
static bool repeats_key(const struct ast_constraint *c, const struct ast_constraint *key)
{
    return c->kind == AST_CONSTR_UNIQUE &&
           (key->kind == AST_CONSTR_UNIQUE || key->kind == AST_CONSTR_PRIMARY) &&
           are_same_names(c->keys, key->keys) && are_same_names(c->including, key->including) &&
           c->nulls_not_distinct == key->nulls_not_distinct && c->has_period == key->has_period &&
           c->deferrable == key->deferrable && c->initially_deferred == key->initially_deferred;
}

/* Programs that were written for released versions may rely on the other repeats being separate
 * constraints, so only version 18 merges those. */
static bool may_merge(const struct ddl *d, const struct ast_constraint *c)
{
    return d->view->pg_version >= PG_18 ||
           !(c->name || c->deferrable || c->has_period || ast_count(c->including));
}

/* Removes the constraints that repeat `key` from `pending`, and returns the key with the first name
 * that any of them has. As in PostgreSQL, `a int UNIQUE, PRIMARY KEY (a)` makes one index. */
static const struct ast_constraint *absorb_repeats(struct ddl *d, const struct ast_constraint *key,
                                                   struct ast_node **pending, uint32_t n)
{
    struct ast_constraint *merged = arena_memdup(d->arena, key, sizeof *key);
    for (uint32_t i = 0; i < n; i++) {
        const struct ast_constraint *c = pending[i] ? ast_to(constraint, pending[i]) : NULL;
        if (!c || !repeats_key(c, key) || !may_merge(d, c))
            continue;
        merged->name = merged->name ? merged->name : c->name;
        pending[i] = NULL;
    }
    return merged;
}

/* Keys first: a foreign key to the table itself looks for them. */
static int add_constraints(struct ddl *d, struct cat_object *table, const struct ast_list *later,
                           struct err *err)
{
    uint32_t n = ast_count(later);
    struct ast_node **pending =
        n ? arena_memdup(d->arena, later->items, n * sizeof(struct ast_node *)) : NULL;
    for (int pass = 0; pass < 3; pass++) {
        for (uint32_t i = 0; i < n; i++) {
            if (!pending[i])
                continue;
            const struct ast_constraint *c = ast_to(constraint, pending[i]);
            int at = c->kind == AST_CONSTR_PRIMARY ? 0 : c->kind == AST_CONSTR_FOREIGN ? 2 : 1;
            if (at != pass)
                continue;
            pending[i] = NULL;
            int rc = ddl_add_constraint(d, table, absorb_repeats(d, c, pending, n), err);
            if (rc)
                return rc;
        }
    }
    return 0;
}

static int add_to_parents(struct ddl *d, const struct cat_object *table, struct err *err)
{
    const struct cat_relation *r = table->relation;
    for (uint32_t i = 0; i < r->n_constraints; i++) {
        if (r->constraints[i].kind != 'f' || r->constraints[i].ref_table == table->oid)
            continue;
        int rc = ddl_reference(d, r->constraints[i].ref_table, table->oid, true, err);
        if (rc)
            return rc;
    }
    return 0;
}

static int finish_table(struct ddl *d, struct cat_object *table, const struct ast_list *options,
                        struct err *err)
{
    table->relation->hidden_rowid =
        !(table->relation->n_indexes && table->relation->indexes[0].primary);
    table->relation->has_stamps =
        !table->relation->is_foreign && store_level(d->s->node->store) >= ROW_STAMP_LEVEL;
    int rc = ddl_distribution_set(d, table, options, false, err);
    if (!rc) {
        ddl_place_with_family(d, table);
        rc = ddl_create_storages(d, table, false, err);
    }
    if (!rc)
        rc = add_to_parents(d, table, err);
    return ddl_put_unless(rc, d, NULL, table, err);
}

int ddl_create_table(struct ddl *d, const struct ast_create_stmt *stmt, struct err *err)
{
    uint32_t ns, oid;
    bool exists;
    int rc = refuse_forms(stmt, err);
    if (!rc)
        rc = ddl_namespace_for(d, stmt->relation, &ns, err);
    if (!rc)
        rc = check_exists(d, ns, stmt->relation->name, stmt->if_not_exists, &exists, err);
    if (rc || exists)
        return rc;
    rc = ddl_oid_in(d, ns, &oid, err);
    if (rc)
        return rc;
    struct cat_object *table = ddl_new_relation(d, 'r', oid, ns, stmt->relation->name);
    table->relation->unlogged = stmt->relation->persistence == AST_UNLOGGED;
    struct ast_list *later = NULL;
    d->host.new_table = table;
    rc = stmt->server ? ddl_foreign_table_begin(d, stmt, table, err)
                      : ddl_tablespace_assign(d, table, stmt->tablespace, err);
    if (!rc)
        rc = ddl_set_options(d, table, stmt->options, false, err);
    if (!rc)
        rc = ddl_temp_on_commit(d, table, stmt->on_commit, err);
    if (!rc)
        rc = add_elements(d, table, stmt->elements, &later, err);
    if (!rc)
        rc = add_constraints(d, table, later, err);
    for (uint32_t i = 0; i < ast_count(stmt->elements) && !rc; i++)
        if (ast_is(table_like, stmt->elements->items[i]))
            rc = ddl_like_rest(d, ast_to(table_like, stmt->elements->items[i]), table, err);
    d->host.new_table = NULL;
    if (rc) {
        cat_object_unref(table);
        return rc;
    }
    return finish_table(d, table, stmt->options, err);
}

/* ---- CREATE TABLE AS, SELECT INTO ---- */

static int columns_of_query(struct ddl *d, struct cat_object *table, const struct ast_node *query,
                            const struct ast_list *names, struct err *err)
{
    const char *bound;
    struct cat_column *columns;
    uint32_t n, n_depends, *depends;
    int rc =
        bind_view_query(&d->po, query, d->arena, &bound, &columns, &n, &depends, &n_depends, err);
    if (!rc)
        rc = ddl_use_read(d, depends, n_depends, err);
    if (rc)
        return rc;
    if (ast_count(names) > n)
        return err_set(err, ERR_SYNTAX_ERROR, "too many column names were specified");
    for (uint32_t i = 0; i < n; i++) {
        const char *name = i < ast_count(names) ? ast_string_at(names, i) : columns[i].name;
        if (cat_column_named(table->relation, name))
            return err_set(err, ERR_DUPLICATE_COLUMN, "column \"%s\" specified more than once",
                           name);
        if (ddl_column_name_check(table->relation, name, err))
            return err->code;
        uint32_t type = columns[i].type_oid == TYPE_UNKNOWN ? TYPE_TEXT : columns[i].type_oid;
        rc = ddl_check_type(d, name, type, err);
        if (rc)
            return rc;
        struct cat_column *c = append_column(d, table);
        *c = (struct cat_column){.attnum = c->attnum,
                                 .name = arena_strdup(table->arena, name),
                                 .type_oid = type,
                                 .typmod = columns[i].typmod,
                                 .domain_oid = columns[i].domain_oid,
                                 .collation = columns[i].collation};
        if (!c->collation && type_info(type))
            c->collation = type_info(type)->collation;
    }
    return 0;
}

static int load_rows(struct ddl *d, const struct cat_object *table, struct ast_node *query,
                     uint64_t *affected, struct err *err)
{
    struct ast_insert_stmt *insert = ast_new(d->arena, insert_stmt);
    insert->relation = ast_new(d->arena, range_var);
    insert->relation->schema =
        arena_strdup(d->arena, catalog_view_namespace_name(d->view, table->namespace_oid));
    insert->relation->name = arena_strdup(d->arena, table->name);
    insert->query = query;
    if (bind_writes_in_with(query)) { /* which stands at the top */
        insert->with = ast_to(select_stmt, query)->with;
        ast_to(select_stmt, query)->with = NULL;
    }
    /* The statement looks at no object after this. So the query's functions may change the catalog,
     * as those do that work with temporary tables. */
    session_views_drop(d->s);
    int rc = session_run_nested(d->task, d->s, &insert->node, d->text, NULL, NULL, affected, err);
    session_views_keep(d->s);
    return rc;
}

int ddl_create_table_as(struct ddl *d, const struct ast_node *query,
                        const struct ast_into_clause *into, bool if_not_exists, struct err *err)
{
    uint32_t ns, oid;
    bool exists;
    if (!ast_is(select_stmt, query))
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "prepared statement is not a SELECT");
    int rc = ddl_namespace_for(d, into->relation, &ns, err);
    if (!rc)
        rc = check_exists(d, ns, into->relation->name, if_not_exists, &exists, err);
    if (rc || exists)
        return rc;
    rc = ddl_oid_in(d, ns, &oid, err);
    if (rc)
        return rc;
    ast_to(select_stmt, query)->into = NULL;
    struct ast_node *run = into->no_data ? NULL : ast_copy(d->arena, query); /* binding marks it */
    struct cat_object *table = ddl_new_relation(d, 'r', oid, ns, into->relation->name);
    table->relation->unlogged = into->relation->persistence == AST_UNLOGGED;
    struct ast_list *references = ddl_find_references(d, (struct ast_node *)query, table->name);
    rc = ddl_tablespace_assign(d, table, into->tablespace, err);
    if (!rc)
        rc = ddl_set_options(d, table, into->options, false, err);
    if (!rc)
        rc = ddl_temp_on_commit(d, table, into->on_commit, err);
    if (!rc)
        rc = columns_of_query(d, table, query, into->columns, err);
    if (rc) {
        cat_object_unref(table);
        return rc;
    }
    if (run)
        ddl_qualify_references(d, references, ddl_find_references(d, run, table->name));
    rc = finish_table(d, table, into->options, err);
    uint64_t affected = 0;
    if (!rc && run) {
        rc = load_rows(d, catalog_view_object(d->view, oid), run, &affected, err);
        snprintf(d->result->tag, sizeof d->result->tag, "SELECT %llu",
                 (unsigned long long)affected);
    }
    return rc;
}
