/* ddl_reshape.c: rewrites the tables that store values of a row type whose fields have changed.
 *
 * ddl_admit records the changed row types while a statement runs. The rewrite happens at the end of
 * the statement, once for each type. A "holder" is a type or relation that contains values of the
 * changed type.
 */
#include <string.h>

#include "parser/ast_print.h"
#include "planner/bind/stored/bind_verify.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/index_kind.h"
#include "server/schema/common/ddl_batch.h"
#include "server/schema/type/ddl_type.h"
#include "server/session/run_as_owner.h"

static int verify(struct ddl *d, const struct cat_object *changed, const struct cat_object *user,
                  struct err *err)
{
    struct err why;
    int rc = bind_verify(&d->po, user, d->arena, &why);
    if (rc && strncmp(err_sqlstate(rc), "42", 2) != 0 && strncmp(err_sqlstate(rc), "22", 2) != 0)
        *err = why;
    else if (rc) {
        err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST,
                "cannot alter %s because %s depends on its fields", ddl_describe(d, changed),
                ddl_describe(d, user));
        rc = err_detail(err, "%s", why.message);
    }
    return rc;
}

/* Verifies the objects that call `function`, which uses the changed row type. They may read the
 * fields of its result. */
static int verify_callers(struct ddl *d, const struct cat_object *changed, uint32_t function,
                          struct err *err)
{
    const struct cat_object *user;
    int rc = 0;
    for (uint64_t at = 0; !rc && (user = catalog_view_next_dependant(d->view, function, &at));)
        rc = verify(d, changed, user, err);
    return rc;
}

static int verify_users(struct ddl *d, const struct cat_object *changed, uint32_t holder,
                        struct err *err)
{
    const struct cat_object *user;
    int rc = 0;
    for (uint64_t at = 0; !rc && (user = catalog_view_next_dependant(d->view, holder, &at));) {
        rc = verify(d, changed, user, err);
        if (!rc && user->function)
            rc = verify_callers(d, changed, user->oid, err);
    }
    return rc;
}

/* Returns an array literal such as "{0,2,-1}" that gives, for each field of the altered row type
 * `now`, its position in the `old` row type, or -1 for an added field. */
static const char *list_sources(struct ddl *d, const struct cat_relation *old,
                                const struct cat_relation *now)
{
    struct buf list = {0};
    for (uint32_t i = 0, place = 0; i < now->n_columns; i++) {
        bool was = i < old->n_columns && !old->columns[i].dropped;
        if (!now->columns[i].dropped)
            buf_printf(&list, "%s%d", list.len ? "," : "", was ? (int)place : -1);
        place += was;
    }
    const char *text = arena_printf(d->arena, "{%s}", buf_text(&list));
    buf_done(&list);
    return text;
}

/* Checks that `table` can be rewritten after a row type that it stores has changed. The changed
 * type must not be in the table's partition key, because partition bounds are stored as text. No
 * running statement of this session may use the table, because that statement would keep using the
 * table's old storage. */
static int check_rewritable(struct ddl *d, const struct cat_object *table,
                            const struct cat_object *const *holders, uint32_t n_holders,
                            struct err *err)
{
    const struct cat_relation *r = table->relation;
    for (const struct cat_column *c = r->columns; c < r->columns + r->n_columns; c++)
        for (uint32_t i = 0; is_partitioned(table) && i < partition_count(&r->partition_key); i++)
            if (bound_uses(partition_item(&r->partition_key, i), c->attnum) &&
                catalog_column_holds(c, holders, n_holders))
                return session_unsupported(err, "altering a row type in a partition key");
    return d->s->above->check_unused(d->s, table, "rewrite table", err);
}

static int check_holder(struct ddl *d, const struct cat_object *table,
                        const struct cat_object *const *holders, uint32_t n_holders,
                        struct err *err)
{
    const struct cat_relation *r = table->relation;
    int rc = 0;
    for (const struct cat_column *c = r->columns; !rc && c < r->columns + r->n_columns; c++)
        if (catalog_column_holds(c, holders, n_holders))
            rc = ddl_check_retyped(d, table->oid, c->attnum, err);
    return rc;
}

/* Returns the current catalog version of `holder`, an object that contains values of the changed
 * row type, if it is a relation that stores rows. Otherwise returns NULL. */
static const struct cat_object *find_stored(struct ddl *d, const struct cat_object *holder)
{
    const struct cat_object *table = catalog_view_object(d->view, holder->oid);
    return table && table->relation && table->relation->schema ? table : NULL;
}

static int rewrite_holder(struct ddl *d, const struct cat_object *table, uint32_t type,
                          const char *sources, const struct cat_object *const *holders,
                          uint32_t n_holders, struct err *err)
{
    const struct cat_relation *r = table->relation;
    struct ddl_value *values = arena_array(d->arena, struct ddl_value, r->n_columns + 1);
    uint32_t n = 0;
    for (const struct cat_column *c = r->columns; c < r->columns + r->n_columns; c++)
        if (catalog_column_holds(c, holders, n_holders))
            values[n++] = (struct ddl_value){
                .attnum = c->attnum,
                .sql = arena_printf(d->arena, "pg_catalog.cairn_row_reshape(%s, '%u', '%s')",
                                    ast_print_name(d->arena, c->name), type, sources)};
    if (!n)
        return 0;
    /* Run the rewrite as the table's owner. The user who alters a type must not run the check
     * expressions of other users' tables with that user's own privileges. */
    struct run_as_owner as_owner;
    run_as_owner_begin(d->s, table->owner, &as_owner);
    int rc = ddl_rewrite(d, table, cat_object_copy(table), values, n, err);
    return run_as_owner_end(d->s, &as_owner, rc, err);
}

static int reshape_type(struct ddl *d, const struct cat_object *old, struct err *err)
{
    const struct cat_object **holders, *now = catalog_view_object(d->view, old->oid);
    uint32_t n = 0, n_locks;
    int rc = 0;
    if (!now)
        return 0;
    /* Lock all types and tables that contain the changed row type (`holders`). Repeat until no new
     * one has appeared while waiting for a lock. */
    do {
        n_locks = object_lock_count(d->s);
        n = catalog_type_holders(d->view, now, d->arena, &holders);
        rc = ddl_batch_lock_objects(d, holders, n, KV_ACCESS_EXCLUSIVE, err);
    } while (!rc && n_locks != object_lock_count(d->s));
    for (uint32_t i = 0; i < n && !rc; i++)
        rc = verify_users(d, now, holders[i]->oid, err);
    const char *sources = list_sources(d, old->relation, now->relation);
    const struct cat_object *table;
    for (uint32_t i = 1; i < n && !rc; i++)
        if ((table = find_stored(d, holders[i])))
            rc = check_rewritable(d, table, holders, n, err);
    for (uint32_t i = 1; i < n && !rc; i++)
        if ((table = find_stored(d, holders[i])))
            rc = rewrite_holder(d, table, cat_object_type(now), sources, holders, n, err);
    /* Recheck foreign keys last, because only now have both the referencing and the referenced
     * table been rewritten with the row type's new fields. */
    for (uint32_t i = 1; i < n && !rc; i++)
        if ((table = find_stored(d, holders[i])))
            rc = check_holder(d, table, holders, n, err);
    return rc;
}

int ddl_reshape(struct ddl *d, struct err *err)
{
    int rc = 0;
    for (const struct ddl_reshaped *r = d->reshaped; r && !rc; r = r->next)
        rc = reshape_type(d, r->old, err);
    return rc;
}

int ddl_reshape_table(struct ddl *d, const struct cat_object *table, const struct cat_object *old,
                      struct err *err)
{
    const struct cat_object **holders, *now = catalog_view_object(d->view, old->oid);
    uint32_t n = catalog_type_holders(d->view, now, d->arena, &holders);
    const char *sources = list_sources(d, old->relation, now->relation);
    bool holds = false;
    for (uint32_t i = 1; i < n; i++)
        holds |= holders[i]->oid == table->oid;
    int rc = holds ? check_rewritable(d, table, holders, n, err) : 0;
    return rc || !holds ? rc
                        : rewrite_holder(d, table, cat_object_type(now), sources, holders, n, err);
}
