/* ddl_index.c: CREATE INDEX: shape, storage, and the rows there are. Writers of the table wait
 * (SHARE lock). */
#include "server/schema/index/ddl_index.h"

#include <string.h>

#include "base/config/optimization.h"
#include "parser/parser.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/deparse/system_def.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_tablespace_use.h"
#include "server/schema/index/index_job.h"
#include "server/session/ddl_event.h"
#include "storage/kv_cluster_version.h"

enum { INDEX_COLUMNS_MAX = 32 };

struct cat_index *ddl_append_index(struct cat_object *table, bool first)
{
    struct cat_relation *r = table->relation;
    struct cat_index *grown = arena_array(table->arena, struct cat_index, r->n_indexes + 1);
    if (r->n_indexes)
        memcpy(grown + (first ? 1 : 0), r->indexes, r->n_indexes * sizeof *grown);
    r->indexes = grown;
    r->n_indexes++;
    struct cat_index *x = &grown[first ? 0 : r->n_indexes - 1];
    *x = (struct cat_index){.valid = true};
    return x;
}

static int take_method(struct ddl *d, struct cat_index *x, const struct ast_index_stmt *stmt,
                       struct err *err)
{
    const char *name = stmt->access_method ? stmt->access_method : "btree";
    const struct index_method_info *method = index_method_named(name);
    if (!method || !catalog_builtin_schema(d->view, method->oid))
        return err_set(err, ERR_UNDEFINED_OBJECT, "access method \"%s\" does not exist", name);
    const char *lacks = NULL;
    if (stmt->unique && !method->can_unique)
        lacks = "unique indexes";
    else if (ast_count(stmt->including) && !method->can_include)
        lacks = "included columns";
    else if (ast_count(stmt->params) > 1 && !method->can_several)
        lacks = "multicolumn indexes";
    if (lacks)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "access method \"%s\" does not support %s",
                       name, lacks);
    x->method = method->oid == INDEX_BTREE ? 0 : method->oid;
    return 0;
}

static int add_includes(struct cat_object *table, struct cat_index *x,
                        const struct ast_list *including, struct err *err)
{
    x->include = arena_array(table->arena, int32_t, ast_count(including) + 1);
    for (uint32_t i = 0; i < ast_count(including); i++) {
        const struct ast_index_elem *e = ast_to(index_elem, including->items[i]);
        if (e->expr || !e->name)
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "expressions are not supported in included columns");
        const struct cat_column *c = cat_column_named(table->relation, e->name);
        if (!c)
            return err_set(err, ERR_UNDEFINED_COLUMN, "column \"%s\" does not exist", e->name);
        x->include[x->n_include++] = c->attnum;
    }
    return 0;
}

const char *ddl_name_index(struct ddl *d, const struct cat_object *table, const struct cat_index *x,
                           const char *label)
{
    const char **names = index_column_names(table->relation, x, d->arena);
    const char *joined = NULL;
    for (uint32_t i = 0; !x->primary && i < x->n_keys + x->n_include; i++)
        joined = joined ? arena_printf(d->arena, "%s_%s", joined, names[i]) : names[i];
    return ddl_choose_name(d, table->namespace_oid, table->name, joined, label, table);
}

int ddl_shape_index(struct ddl *d, struct cat_object *table, const struct ast_index_stmt *stmt,
                    const char *label, struct cat_index **out, struct err *err)
{
    struct cat_index *x = *out = ddl_append_index(table, false);
    uint32_t n = ast_count(stmt->params);
    x->name = "";
    x->unique = stmt->unique;
    x->nulls_not_distinct = stmt->nulls_not_distinct;
    if (n + ast_count(stmt->including) > INDEX_COLUMNS_MAX)
        return err_set(err, ERR_TOO_MANY_COLUMNS, "cannot use more than %d columns in an index",
                       INDEX_COLUMNS_MAX);
    if (ddl_tablespace_check_index(d, table, stmt->tablespace, err))
        return err->code;
    x->keys = arena_array(table->arena, struct cat_key_part, n);
    int rc = take_method(d, x, stmt, err);
    if (!rc)
        rc = ddl_index_set_predicate(d, table, x, stmt->where, err);
    for (uint32_t i = 0; i < n && !rc; i++)
        rc = ddl_index_add_key(d, table, x, ast_to(index_elem, stmt->params->items[i]), err);
    if (!rc)
        rc = add_includes(table, x, stmt->including, err);
    if (!rc)
        rc = ddl_index_set_options(d, table, x, stmt->options, false, err);
    if (rc || (rc = ddl_index_set_form(x, err)))
        return rc;
    x->name =
        arena_strdup(table->arena, stmt->name ? stmt->name : ddl_name_index(d, table, x, label));
    return ddl_oid_in(d, table->namespace_oid, &x->oid, err);
}

int ddl_copy_index(struct ddl *d, const struct cat_object *from, const struct cat_index *x,
                   struct cat_object *table, struct err *err)
{
    struct parse_result parsed;
    struct cat_index *copy;
    struct buf sql = {0};
    int rc = system_def_index(d->view, from, x, 0, true, &sql, err);
    const char *text = arena_take_text(d->arena, &sql);
    if (!rc)
        rc = parse_sql(text, strlen(text), d->arena, NULL, &parsed, err);
    if (rc)
        return rc;
    struct ast_index_stmt *stmt = ast_to(index_stmt, parsed.statements[0].node);
    stmt->name = NULL;
    return ddl_shape_index(d, table, stmt, "idx", &copy, err);
}

static bool has_same_rows(const struct cat_relation *a, const struct cat_relation *b)
{
    bool same = a->storage == b->storage && a->n_columns == b->n_columns &&
                kv_version_form(a->schema->version) == kv_version_form(b->schema->version);
    for (uint32_t i = 0; same && i < a->n_columns; i++)
        same = a->columns[i].type_oid == b->columns[i].type_oid &&
               a->columns[i].typmod == b->columns[i].typmod &&
               a->columns[i].collation == b->columns[i].collation;
    return same;
}

/* Builds the index `x` of `draft`, a copy of its table, and only then locks the table's catalog row
 * and adds the index to the newest version. Several builds can thus run at once (S15). */
static int build_and_add(struct ddl *d, struct cat_object *draft, struct cat_index *x,
                         struct err *err)
{
    if (ddl_create_index_storage(d, draft, x, err) || ddl_fill_index(d, draft, x, err) ||
        ddl_own(d, draft->oid, err))
        return err->code;
    const struct cat_object *newest = catalog_view_object(d->view, draft->oid);
    if (!newest || !has_same_rows(draft->relation, newest->relation) ||
        ddl_name_taken(d, newest->namespace_oid, x->name))
        return ddl_again(d, draft->name, err);
    struct cat_object *borrowing = cat_object_copy(newest);
    *ddl_append_index(borrowing, false) = *x;
    struct cat_object *table = cat_object_copy(borrowing);
    cat_object_unref(borrowing);
    return ddl_put_unless(ddl_oblige_writers(d, newest, table, err), d, newest, table, err);
}

/* A statement on a table with partitions or a parent restarts if the table has changed, so it must
 * lock the catalog row before it builds. */
static bool may_overlap(const struct ddl *d, const struct ast_index_stmt *stmt)
{
    const struct cat_object *table =
        catalog_view_relation(d->view, stmt->relation->schema, stmt->relation->name);
    const struct cat_relation *r = table ? table->relation : NULL;
    return OPTIMIZATION(overlapping_index_builds) && !stmt->concurrent && r &&
           !r->partition_key.n && !r->partition_bound.n && !r->n_parents && !r->had_heirs;
}

/* pg_restore sends CREATE INDEX in one query with statements such as ALTER INDEX, which need a
 * stronger lock. A second build would hold SHARE while it waits for the table's catalog row, and
 * the two would deadlock. So a build that more statements follow excludes other builds. */
static enum kv_table_lock choose_lock(const struct ddl *d, const struct ast_index_stmt *stmt)
{
    if (stmt->concurrent)
        return KV_SHARE_UPDATE_EXCLUSIVE;
    return d->s->txn.block == TXN_IMPLICIT && d->s->txn.has_next_statement ? KV_SHARE_ROW_EXCLUSIVE
                                                                           : KV_SHARE;
}

int ddl_create_index(struct ddl *d, const struct ast_index_stmt *stmt, struct err *err)
{
    const struct cat_object *old;
    int rc = stmt->concurrent ? session_forbid_block(d->s, "CREATE INDEX CONCURRENTLY", err) : 0;
    bool overlaps = d->changes_nothing = may_overlap(d, stmt);
    if (!rc)
        rc = ddl_find(d, stmt->relation, "rm", choose_lock(d, stmt), false, &old, err);
    d->changes_nothing = false;
    if (!rc) /* a statement that is under way would go on without it */
        rc = d->s->above->check_unused(d->s, old, "CREATE INDEX", err);
    if (rc)
        return rc;
    if (stmt->name && ddl_name_taken(d, old->namespace_oid, stmt->name)) {
        if (!stmt->if_not_exists)
            return err_set(err, ERR_DUPLICATE_TABLE, "relation \"%s\" already exists", stmt->name);
        session_notice(d->s, "NOTICE", ERR_DUPLICATE_TABLE,
                       "relation \"%s\" already exists, skipping", stmt->name);
        return 0;
    }
    struct cat_object *table = cat_object_copy(old);
    struct cat_index *x = NULL;
    rc = ddl_shape_index(d, table, stmt, "idx", &x, err);
    if (!rc && !temp_is_own(d->view, old->oid))
        rc = session_need(d->s, ACL_OF_SCHEMA, old->namespace_oid, ACL_CREATE, err);
    if (!rc) {
        x->valid = !stmt->concurrent;
        rc = overlaps ? build_and_add(d, table, x, err) : ddl_build_index(d, old, table, x, err);
    }
    if (rc || overlaps) {
        cat_object_unref(table);
        return rc;
    }
    uint32_t oid = table->oid, index = x->oid;
    bool has_job =
        stmt->concurrent && index_job_is_possible(d, table) && !ddl_event_prevents_job(d->s);
    rc = ddl_put(d, old, table, err);
    if (!rc && has_job)
        return index_job_create(d, oid, index, err);
    if (!rc && stmt->concurrent)
        d->result->build = (struct index_build){.step = BUILD_DRAIN, .table = oid, .index = index};
    return rc;
}
