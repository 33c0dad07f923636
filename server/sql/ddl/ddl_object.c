/* ddl_object.c: views, schemas, databases. */
#include <string.h>

#include "parser/ast_print.h"
#include "parser/parser.h"
#include "planner/bind/bind_dml.h"
#include "planner/catalog/database.h"
#include "server/sql/ddl/ddl_access.h"
#include "server/sql/ddl/ddl_class.h"
#include "server/sql/ddl/ddl_database_option.h"
#include "server/sql/ddl/ddl_temp.h"
#include "server/sql/ddl/ddl_template.h"
#include "server/sql/ddl/ddl_view_option.h"
#include "server/sql/host/sequence.h"
#include "server/sql/session/activity.h"
#include "storage/kv_gates.h"
#include "types/type/type.h"

/* ---- views ---- */

static int take_view_columns(struct ddl *d, struct cat_object *obj,
                             const struct cat_column *columns, uint32_t n,
                             const struct ast_list *names, struct err *err)
{
    struct cat_relation *r = obj->relation;
    if (ast_count(names) > n)
        return err_set(err, ERR_SYNTAX_ERROR,
                       "CREATE VIEW specifies more column names than columns");
    r->n_columns = n;
    r->columns = arena_array(obj->arena, struct cat_column, n + 1);
    for (uint32_t i = 0; i < n; i++) {
        const char *name = i < ast_count(names) ? ast_string_at(names, i) : columns[i].name;
        for (uint32_t k = 0; k < i; k++)
            if (strcmp(r->columns[k].name, name) == 0)
                return err_set(err, ERR_DUPLICATE_COLUMN, "column \"%s\" specified more than once",
                               name);
        uint32_t type = columns[i].type_oid == TYPE_UNKNOWN ? TYPE_TEXT : columns[i].type_oid;
        int rc = ddl_check_type(d, name, type, err);
        if (rc)
            return rc;
        r->columns[i] = (struct cat_column){.attnum = (int32_t)i + 1,
                                            .name = arena_strdup(obj->arena, name),
                                            .type_oid = type,
                                            .typmod = columns[i].typmod,
                                            .domain_oid = columns[i].domain_oid,
                                            .collation = columns[i].collation};
    }
    r->next_attnum = (int32_t)n + 1;
    return 0;
}

static int check_replacement(struct ddl *d, const struct cat_object *old,
                             const struct cat_object *new, struct err *err)
{
    const struct cat_relation *a = old->relation, *b = new->relation;
    if (b->n_columns < a->n_columns)
        return err_set(err, ERR_INVALID_TABLE_DEFINITION, "cannot drop columns from view");
    for (uint32_t i = 0; i < a->n_columns; i++) {
        if (strcmp(a->columns[i].name, b->columns[i].name) != 0) {
            err_set(err, ERR_INVALID_TABLE_DEFINITION,
                    "cannot change name of view column \"%s\" to \"%s\"", a->columns[i].name,
                    b->columns[i].name);
            return err_hint(
                err, "Use ALTER VIEW ... RENAME COLUMN ... to change name of view column instead.");
        }
        if (a->columns[i].type_oid != b->columns[i].type_oid ||
            a->columns[i].typmod != b->columns[i].typmod)
            return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                           "cannot change data type of view column \"%s\" from %s to %s",
                           a->columns[i].name, type_name(a->columns[i].type_oid, d->arena),
                           type_name(b->columns[i].type_oid, d->arena));
        b->columns[i].has_default = a->columns[i].has_default;
        if (a->columns[i].default_expr)
            b->columns[i].default_expr = arena_strdup(new->arena, a->columns[i].default_expr);
    }
    return 0;
}

static int shape_view(struct ddl *d, struct cat_object *obj, const struct ast_view_stmt *stmt,
                      struct err *err)
{
    const char *bound;
    struct cat_column *columns;
    uint32_t n, n_depends, *depends;
    if (bind_writes_in_with(stmt->query))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "views must not contain data-modifying statements in WITH");
    int rc = bind_view_query(&d->po, stmt->query, d->arena, &bound, &columns, &n, &depends,
                             &n_depends, err);
    if (!rc)
        rc = take_view_columns(d, obj, columns, n, stmt->columns, err);
    if (!rc)
        rc = ddl_use_read(d, depends, n_depends, err);
    if (rc)
        return rc;
    obj->relation->view_query = arena_strdup(obj->arena, bound);
    obj->relation->depends = arena_memdup(obj->arena, depends, n_depends * sizeof *depends);
    obj->relation->n_depends = n_depends;
    return 0;
}

/* CREATE RECURSIVE VIEW v (a, b) AS query is a view of WITH RECURSIVE v (a, b) AS (query). */
static int unfold_recursion(struct ddl *d, const struct ast_view_stmt **stmt, struct err *err)
{
    struct ast_view_stmt *plain = arena_memdup(d->arena, *stmt, sizeof **stmt);
    struct parse_result parsed;
    struct buf sql = {0}, names = {0};
    for (uint32_t i = 0; i < ast_count(plain->columns); i++)
        buf_printf(&names, "%s%s", i ? ", " : "",
                   ast_print_name(d->arena, ast_string_at(plain->columns, i)));
    buf_printf(&sql, "WITH RECURSIVE %s (%s) AS (%s) SELECT %s FROM %s",
               ast_print_name(d->arena, plain->relation->name), buf_text(&names),
               ast_print(d->arena, plain->query), buf_text(&names),
               ast_print_name(d->arena, plain->relation->name));
    const char *text = arena_strdup(d->arena, buf_text(&sql));
    buf_done(&sql);
    buf_done(&names);
    int rc = parse_sql(text, strlen(text), d->arena, NULL, &parsed, err);
    if (rc)
        return rc;
    plain->query = parsed.statements[0].node;
    plain->recursive = false;
    *stmt = plain;
    return 0;
}

/* The view to replace, locked; NULL: none has the name, perhaps since the lock was waited for. */
static int find_replaced(struct ddl *d, const struct ast_range_var *relation, uint32_t ns,
                         const struct cat_object **old, struct err *err)
{
    struct ast_range_var rv = *relation;
    rv.schema = catalog_view_namespace_name(d->view, ns);
    *old = NULL;
    if (!ddl_name_taken(d, ns, rv.name))
        return 0;
    int rc = ddl_find(d, &rv, "v", KV_ACCESS_EXCLUSIVE, false, old, err);
    return rc == ERR_UNDEFINED_TABLE ? 0 : rc;
}

int ddl_create_view(struct ddl *d, const struct ast_view_stmt *stmt, struct err *err)
{
    uint32_t ns, oid = 0;
    ddl_tag(d, "CREATE VIEW");
    int rc = stmt->recursive ? unfold_recursion(d, &stmt, err) : 0;
    if (!rc)
        rc = ddl_temp_view(d, &stmt, err);
    if (!rc)
        rc = ddl_namespace_for(d, stmt->relation, &ns, err);
    if (rc)
        return rc;
    const struct cat_object *old;
    if (!stmt->replace && ddl_name_taken(d, ns, stmt->relation->name))
        return err_set(err, ERR_DUPLICATE_TABLE, "relation \"%s\" already exists",
                       stmt->relation->name);
    rc = find_replaced(d, stmt->relation, ns, &old, err);
    if (!rc && !old)
        rc = ddl_oid_in(d, ns, &oid, err);
    if (rc)
        return rc;
    struct cat_object *obj =
        old ? cat_object_copy(old) : ddl_new_relation(d, 'v', oid, ns, stmt->relation->name);
    rc = shape_view(d, obj, stmt, err);
    if (!rc && old)
        rc = check_replacement(d, old, obj, err);
    if (rc) {
        cat_object_unref(obj);
        return rc;
    }
    return ddl_view_put(d, old, obj, stmt, err);
}

/* ---- schemas ---- */

/* The relation that an element is about, and when its turn is: tables before the views of them. */
static struct ast_range_var *place_element(struct ast_node *e, int *turn)
{
    *turn = ast_is(create_seq_stmt, e) ? 0
            : ast_is(create_stmt, e)   ? 1
            : ast_is(view_stmt, e)     ? 2
                                       : 3;
    return ast_is(create_seq_stmt, e)       ? ast_to(create_seq_stmt, e)->relation
           : ast_is(create_stmt, e)         ? ast_to(create_stmt, e)->relation
           : ast_is(view_stmt, e)           ? ast_to(view_stmt, e)->relation
           : ast_is(index_stmt, e)          ? ast_to(index_stmt, e)->relation
           : ast_is(create_trigger_stmt, e) ? ast_to(create_trigger_stmt, e)->relation
                                            : NULL;
}

/* Names are looked for in the new schema first. */
static int find_in_new_schema(struct ast_node *node, void *ddl)
{
    const struct ddl *d = ddl;
    struct ast_range_var *rv = ast_to(range_var, node);
    if (ast_is(range_var, node) && !rv->schema && ddl_name_taken(d, d->new_schema, rv->name))
        rv->schema = catalog_view_namespace_name(d->view, d->new_schema);
    return 0;
}

static int run_elements(struct ddl *d, const struct ast_create_schema_stmt *stmt, const char *name,
                        ddl_command *run_element, struct err *err)
{
    enum { TURNS = 4 };
    int rc = 0;
    for (uint32_t i = 0, n = ast_count(stmt->elements); !rc && i < TURNS * n; i++) {
        int turn;
        struct ast_node *e = stmt->elements->items[i % n];
        struct ast_range_var *rv = place_element(e, &turn);
        if (rv && rv->schema && strcmp(rv->schema, name) != 0)
            rc = err_set(err, ERR_INVALID_SCHEMA_DEFINITION,
                         "CREATE specifies a schema (%s) different from the one being created (%s)",
                         rv->schema, name);
        if (rc || (uint32_t)turn != i / n)
            continue;
        if (rv)
            rv->schema = name;
        ast_walk(e, d->arena, find_in_new_schema, d);
        rc = run_element(d, e, err);
    }
    ddl_tag(d, "CREATE SCHEMA");
    return rc;
}

int ddl_create_schema(struct ddl *d, const struct ast_create_schema_stmt *stmt,
                      ddl_command *run_element, struct err *err)
{
    uint32_t owner = d->s->role_oid, oid;
    ddl_tag(d, "CREATE SCHEMA");
    int rc = stmt->owner ? ddl_role(d, stmt->owner, &owner, err) : 0;
    if (rc)
        return rc;
    const char *name = stmt->name;
    const struct cat_object *role = catalog_view_object(d->view, owner);
    if (!role)
        return err_set(err, ERR_UNDEFINED_OBJECT, "role with OID %u does not exist", owner);
    if (!name)
        name = role->name;
    if (strncmp(name, "pg_", 3) == 0) {
        err_set(err, ERR_RESERVED_NAME, "unacceptable schema name \"%s\"", name);
        return err_detail(err, "The prefix \"pg_\" is reserved for system schemas.");
    }
    if (catalog_view_namespace(d->view, name)) {
        if (!stmt->if_not_exists)
            return err_set(err, ERR_DUPLICATE_SCHEMA, "schema \"%s\" already exists", name);
        session_notice(d->s, "NOTICE", ERR_DUPLICATE_SCHEMA,
                       "schema \"%s\" already exists, skipping", name);
        return 0;
    }
    rc = ddl_oid(d, &oid, err);
    if (rc)
        return rc;
    struct cat_object *obj = cat_object_create(CLASS_NAMESPACE, oid, d->s->db_oid, name);
    obj->owner = owner;
    rc = ddl_put(d, NULL, obj, err);
    d->new_schema = oid;
    if (!rc && stmt->elements) /* what they make is its owner's */
        rc = ddl_act_as_owner(d, catalog_view_object(d->view, oid), err);
    return rc ? rc : run_elements(d, stmt, name, run_element, err);
}

/* ---- databases ---- */

static int create_public(struct ddl *d, uint32_t db_oid, struct err *err)
{
    uint32_t oid;
    int rc = ddl_oid(d, &oid, err);
    if (rc)
        return rc;
    struct cat_object *ns = cat_object_create(CLASS_NAMESPACE, oid, db_oid, "public");
    ns->owner = OID_ROLE_CAIRN;
    acl_init_public(ns);
    ns->comment = arena_strdup(ns->arena, "standard public schema");
    return ddl_put(d, NULL, ns, err);
}

int ddl_create_database(struct ddl *d, const struct ast_create_database_stmt *stmt, struct err *err)
{
    uint32_t oid;
    ddl_tag(d, "CREATE DATABASE");
    int rc = session_forbid_block(d->s, "CREATE DATABASE", err);
    if (rc)
        return rc;
    if (catalog_view_named(d->view, CLASS_DATABASE, 0, stmt->name))
        return err_set(err, ERR_DUPLICATE_DATABASE, "database \"%s\" already exists", stmt->name);
    rc = ddl_oid(d, &oid, err);
    if (rc)
        return rc;
    struct cat_object *obj = cat_object_create(CLASS_DATABASE, oid, 0, stmt->name);
    obj->owner = d->s->role_oid;
    struct unused_options unused = {0};
    if (ddl_database_apply_options(d, obj, stmt->options, &unused, err)) {
        cat_object_unref(obj);
        return err->code;
    }
    const struct cat_object *template = NULL;
    rc = ddl_put(d, NULL, obj, err);
    if (!rc)
        rc = ddl_find_template(d, stmt->options, &template, err);
    if (!rc)
        rc = template ? ddl_copy_database(d, template->oid, oid, err) : create_public(d, oid, err);
    if (!rc)
        unused_options_warn(&unused, d->s);
    return rc;
}

static int lock_contents(struct ddl *d, uint32_t db_oid, struct err *err)
{
    struct catalog_view inside = *d->view;
    struct buf schemas = {0};
    const struct cat_object *obj;
    uint32_t n = 0;
    inside.db_oid = db_oid;
    for (uint64_t at = 0; (obj = catalog_view_next(&inside, 0, &at));) {
        if (obj->db_oid != db_oid || !obj->relation || obj->relation->kind != 'r' ||
            !obj->relation->schema)
            continue;
        buf_put(&schemas, &obj->relation->schema, sizeof obj->relation->schema);
        n++;
    }
    int rc = kv_gates_close(d->task, d->txn, (const struct kv_schema *const *)schemas.data, n,
                            KV_ACCESS_EXCLUSIVE, err);
    buf_done(&schemas);
    return rc;
}

/* Everything of a database, seen as from inside it. */
static int drop_contents(struct ddl *d, uint32_t db_oid, struct err *err)
{
    uint64_t at = 0;
    if (lock_contents(d, db_oid, err))
        return err->code;
    for (;;) {
        struct catalog_view inside = *d->view; /* each step changes it */
        inside.db_oid = db_oid;
        const struct cat_object *obj = catalog_view_next(&inside, 0, &at);
        if (!obj)
            return 0;
        if (obj->db_oid != db_oid)
            continue;
        char kind = obj->relation ? obj->relation->kind : 0;
        int rc = kind == 'r'   ? ddl_drop_storages(d, obj, err)
                 : kind == 'S' ? sequence_remove(d->task, d->s, obj, err)
                               : 0;
        if (!rc)
            rc = ddl_put(d, obj, NULL, err);
        if (rc)
            return rc;
    }
}

/* As in PostgreSQL, sessions that are about to end have five seconds; `force` ends them. The nodes'
 * own, which have no client, are cancelled in any case. */
static int wait_unused(struct ddl *d, const struct cat_object *database, bool force,
                       struct err *err)
{
    uint32_t used = 1;
    for (int tries = 0; used && tries < 50; tries++) {
        struct session_info *infos;
        uint32_t n;
        int rc = tries ? task_sleep(d->task, UINT64_C(100000000), err) : 0;
        if (!rc)
            rc = activity_list(d->task, d->s->node, true, d->arena, &infos, &n, err);
        if (rc)
            return rc;
        used = 0;
        for (uint32_t i = 0; i < n; i++) {
            if (infos[i].db_oid != database->oid)
                continue;
            used++;
            if (force || !*infos[i].client_address)
                activity_cancel(d->task, d->s->node,
                                &(struct activity_end){.pid = infos[i].pid, .terminate = force});
        }
    }
    if (!used)
        return 0;
    err_set(err, ERR_OBJECT_IN_USE, "database \"%s\" is being accessed by other users",
            database->name);
    return used == 1 ? err_detail(err, "There is 1 other session using the database.")
                     : err_detail(err, "There are %u other sessions using the database.", used);
}

int ddl_drop_database(struct ddl *d, const struct ast_drop_database_stmt *stmt, struct err *err)
{
    ddl_tag(d, "DROP DATABASE");
    int rc = session_forbid_block(d->s, "DROP DATABASE", err);
    if (rc)
        return rc;
    const struct cat_object *obj = catalog_view_named(d->view, CLASS_DATABASE, 0, stmt->name);
    if (!obj && stmt->missing_ok) {
        session_notice(d->s, "NOTICE", ERR_OK, "database \"%s\" does not exist, skipping",
                       stmt->name);
        return 0;
    }
    if (!obj)
        return err_set(err, ERR_INVALID_CATALOG_NAME, "database \"%s\" does not exist", stmt->name);
    if (ddl_need(d, obj, DDL_NEEDS_OWNER, err))
        return err->code;
    if (obj->oid == d->s->db_oid)
        return err_set(err, ERR_OBJECT_IN_USE, "cannot drop the currently open database");
    if (database_attributes_get(obj).is_template)
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "cannot drop a template database");
    rc = wait_unused(d, obj, ast_count(stmt->options) > 0, err);
    if (!rc)
        rc = drop_contents(d, obj->oid, err);
    return rc ? rc : ddl_put(d, obj, NULL, err);
}
