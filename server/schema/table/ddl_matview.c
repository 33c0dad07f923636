/* ddl_matview.c: creates materialized views and computes their rows. */
#include "server/schema/table/ddl_matview.h"

#include <stdio.h>

#include <string.h>

#include "parser/parser.h"
#include "planner/catalog/catalog_temp.h"
#include "server/schema/common/ddl_access.h"
#include "server/session/run_as_owner.h"
#include "types/stored/stored_name.h"

/* Inserts the result of the view's query into the materialized view `oid`, which must be empty.
 * Sets *n_rows to the number of rows. */
static int fill(struct ddl *d, uint32_t oid, uint64_t *n_rows, struct err *err)
{
    const struct cat_object *obj = catalog_view_object(d->view, oid);
    const char *sql = arena_printf(d->arena, "INSERT INTO %s SELECT * FROM (%s) fresh",
                                   stored_name_quoted(d->arena, oid), obj->relation->view_query);
    struct parse_result parsed;
    int rc = parse_sql(sql, strlen(sql), d->arena, NULL, &parsed, err);
    if (!rc) {
        struct ast_node *insert = parsed.statements[0].node;
        insert->end = 0; /* This tells session_plan that the owner needs no USAGE on the schemas. */
        rc = session_run_nested(d->task, d->s, insert, sql, NULL, NULL, n_rows, err);
    }
    if (rc)
        err->position = 0;
    return rc;
}

/* ---- CREATE ---- */

static int find_parameter(struct ast_node *node, void *found)
{
    *(bool *)found |= ast_is(param_ref, node);
    return 0;
}

static int take_query(struct ddl *d, struct cat_object *obj, struct ast_node *query,
                      struct err *err)
{
    struct cat_relation *r = obj->relation;
    struct cat_column *columns;
    const char *bound;
    uint32_t n, *depends;
    int rc = bind_view_query(&d->po, query, d->arena, &bound, &columns, &n, &depends, &r->n_depends,
                             err);
    if (rc)
        return rc;
    r->view_query = arena_strdup(obj->arena, bound);
    r->depends = arena_memdup(obj->arena, depends, r->n_depends * sizeof *depends);
    for (uint32_t i = 0; i < r->n_depends; i++)
        if (temp_is_own(d->view, depends[i]))
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "materialized views must not use temporary tables or views");
    return 0;
}

int ddl_create_matview(struct ddl *d, const struct ast_create_table_as *stmt, struct err *err)
{
    struct ast_into_clause empty = *stmt->into;
    uint32_t namespace_oid;
    bool has_parameter = false;
    ast_walk(stmt->query, d->arena, find_parameter, &has_parameter);
    if (has_parameter)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "materialized views may not be defined using bound parameters");
    if (empty.relation->persistence == AST_UNLOGGED)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "materialized views cannot be unlogged");
    int rc = ddl_namespace_for(d, empty.relation, &namespace_oid, err);
    if (rc)
        return rc;
    bool existed = ddl_name_taken(d, namespace_oid, empty.relation->name);
    empty.no_data = true;
    rc = ddl_create_table_as(d, ast_copy(d->arena, stmt->query), &empty, stmt->if_not_exists, err);
    if (rc || existed)
        return rc;
    const struct cat_object *table =
        catalog_view_named(d->view, CLASS_RELATION, namespace_oid, empty.relation->name);
    if (bug_if(!table, err))
        return err->code;
    /* IF NOT EXISTS skipped the creation, because another session has just created this view. */
    if (table->relation->view_query)
        return 0;
    struct cat_object *obj = cat_object_copy(table);
    uint64_t n_rows;
    obj->relation->unpopulated = stmt->into->no_data;
    rc = ddl_put_unless(take_query(d, obj, stmt->query, err), d, table, obj, err);
    if (rc || stmt->into->no_data)
        return rc;
    /* PostgreSQL 18 fills a new view by refreshing it. */
    if (d->view->pg_version >= PG_18 && ddl_freeze_table(d->task, d->s, table, err))
        return err->code;
    rc = fill(d, table->oid, &n_rows, err);
    if (!rc)
        (void)snprintf(d->result->tag, sizeof d->result->tag, "SELECT %llu",
                       (unsigned long long)n_rows);
    return rc;
}

/* ---- REFRESH ---- */

static bool has_plain_unique_index(const struct cat_relation *r)
{
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        const struct cat_index *x = &r->indexes[i];
        bool plain = x->unique && x->valid && !x->predicate;
        for (uint32_t k = 0; k < x->n_keys; k++)
            plain &= x->keys[k].attnum != 0;
        if (plain)
            return true;
    }
    return false;
}

static int check_concurrent(struct ddl *d, const struct cat_object *obj, bool no_data,
                            struct err *err)
{
    if (obj->relation->unpopulated)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "CONCURRENTLY cannot be used when the materialized view is not populated");
    if (no_data)
        return err_set(err, ERR_SYNTAX_ERROR,
                       "CONCURRENTLY and WITH NO DATA options cannot be used together");
    if (has_plain_unique_index(obj->relation))
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "cannot refresh materialized view \"%s.%s\" concurrently",
            catalog_view_namespace_name(d->view, obj->namespace_oid), obj->name);
    return err_hint(err, "Create a unique index with no WHERE clause on one or more columns of the "
                         "materialized view.");
}

/* Refreshes the materialized view `obj` in place. A row is kept if its binary representation occurs
 * exactly once among the old rows and once among the new ones. This distinguishes 1.0 from 1.00 and
 * needs no equality operator for the column types. The inserts run after the deletes, because they
 * may reuse the same unique keys. */
static int change_rows(struct ddl *d, const struct cat_object *obj, struct err *err)
{
    struct buf columns = {0}, sql = {0};
    for (uint32_t i = 0; i < obj->relation->n_columns; i++)
        buf_printf(&columns, "%sc%u", i ? ", " : "", i);
    const char *list = buf_text(&columns), *table = stored_name_quoted(d->arena, obj->oid);
    const char *image = arena_printf(d->arena, "pg_catalog.record_send(ROW(%s))", list);
    buf_printf(&sql,
               "WITH fresh (%s) AS MATERIALIZED (%s), "
               "kept AS MATERIALIZED (SELECT image FROM (SELECT %s, 1 FROM fresh UNION ALL "
               "SELECT %s, -1 FROM %s o (%s)) u (image, side) GROUP BY image "
               "HAVING pg_catalog.count(*) = 2 AND pg_catalog.sum(side) = 0), ",
               list, obj->relation->view_query, image, image, table, list);
    buf_printf(&sql,
               "gone AS (DELETE FROM %s o WHERE NOT EXISTS (SELECT FROM kept "
               "WHERE kept.image = pg_catalog.record_send(ROW(o.*))) RETURNING 1) "
               "INSERT INTO %s SELECT * FROM fresh "
               "WHERE (SELECT pg_catalog.count(*) FROM gone) >= 0 "
               "AND NOT EXISTS (SELECT FROM kept WHERE kept.image = %s)",
               table, table, image);

    struct parse_result parsed;
    uint64_t row_count;
    const char *text = buf_text(&sql);
    int rc = parse_sql(text, sql.len, d->arena, NULL, &parsed, err);
    if (!rc)
        rc = session_run_nested(d->task, d->s, parsed.statements[0].node, text, NULL, NULL,
                                &row_count, err);
    if (rc)
        err->position = 0;
    buf_done(&sql);
    buf_done(&columns);
    return rc;
}

static int compute(struct ddl *d, const struct cat_object *obj, bool concurrently, struct err *err)
{
    struct run_as_owner loan;
    uint64_t n_rows;
    run_as_owner_begin(d->s, obj->owner, &loan);
    int rc = concurrently ? change_rows(d, obj, err) : fill(d, obj->oid, &n_rows, err);
    return run_as_owner_end(d->s, &loan, rc, err);
}

/* A plain refresh fills new physical tables and blocks readers. Every snapshot sees the new rows.
 * With CONCURRENTLY, it deletes and inserts only the rows that differ, and readers continue. */
int ddl_refresh_matview(struct ddl *d, const struct ast_refresh_stmt *stmt, struct err *err)
{
    const struct cat_object *obj;
    int rc =
        ddl_find_for(d, stmt->relation, "m", stmt->concurrent ? KV_EXCLUSIVE : KV_ACCESS_EXCLUSIVE,
                     false, ACL_MAINTAIN, &obj, err);
    if (rc == ERR_WRONG_OBJECT_TYPE)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "\"%s\" is not a materialized view",
                       stmt->relation->name);
    d->reads_as_user = true;
    if (!rc && stmt->concurrent)
        rc = check_concurrent(d, obj, stmt->no_data, err);
    if (rc || stmt->concurrent)
        return rc ? rc : compute(d, obj, true, err);
    struct cat_object *empty = cat_object_copy(obj);
    empty->relation->unpopulated = stmt->no_data;
    rc = ddl_create_storages(d, empty, false, err);
    if (!rc)
        rc = ddl_freeze_table(d->task, d->s, empty, err);
    if (!rc)
        rc = ddl_drop_storages(d, obj, err);
    rc = ddl_put_unless(rc, d, obj, empty, err);
    return rc || stmt->no_data ? rc : compute(d, obj, false, err);
}
