/* apply_copy.c: the initial copy of a table, which commits with the position of its snapshot. */
#include "base/err_text.h"
#include "server/replication/apply/apply_int.h"
#include "server/replication/apply/apply_relation.h"

static int copy_rows(struct apply_session *a, const char *schema, const char *name,
                     struct subscription_table *table, struct err *err)
{
    struct pgclient_rows columns;
    if (publisher_start_copy(&a->publisher, schema, name, &columns, &table->lsn, &table->remote_oid,
                             err) ||
        apply_session_begin(a, table->lsn, err))
        return err->code;
    struct apply_relation *r = apply_relation_create(a, schema, name, columns.count);
    table->name_hash = r->name_hash;
    for (uint32_t i = 0; i < columns.count; i++)
        r->table.columns[i].source.name = columns.values[i][0];
    int rc = apply_session_run(
        a, arena_printf(&r->arena, "LOCK ONLY %s IN ROW EXCLUSIVE MODE", r->table.name), err);
    rc = rc ? rc : apply_relation_find(a, r, 0, err);
    if (!rc && r->oid != table->oid)
        rc = err_set(err, ERR_SERIALIZATION_FAILURE,
                     "table \"%s.%s\" was replaced before its initial copy", schema, name);
    rc = rc ? rc : apply_relation_match(a, r, err);
    rc = rc ? rc
            : apply_session_write(a, r->owner,
                                  arena_printf(&r->arena, "COPY %s %s FROM STDIN", r->table.name,
                                               r->table.column_list),
                                  NULL, err);
    apply_relation_destroy(r);
    return rc;
}

int apply_copy_run(struct apply_worker *w, uint32_t table_oid, struct err *err)
{
    struct apply_session *a = &w->copier.session;
    struct subscription_table table = {table_oid, SUBSCRIPTION_COPIED};
    struct arena *arena = &a->publisher.arena;
    if (publisher_open(a->task, a->s, w->subscription, &a->publisher, err))
        return err->code;
    const struct cat_object *obj = catalog_view_object(&a->s->view, table_oid);
    if (obj) {
        const char *schema =
            arena_strdup(arena, catalog_view_namespace_name(&a->s->view, obj->namespace_oid));
        const char *name = arena_strdup(arena, obj->name);
        if (copy_rows(a, schema, name, &table, err)) {
            err_text_add_context(
                err, arena_printf(arena, "initial copy of table \"%s.%s\"", schema, name));
            return err->code;
        }
    } else {
        table.state = 0; /* The table has been dropped. */
        if (apply_session_begin(a, 0, err))
            return err->code;
    }
    struct job_txn t;
    if (apply_session_fence(a, w->control.epoch, &t, err) ||
        subscription_store_put_table(&t, w->subscription->oid, &table, err))
        return err->code;
    return apply_session_run(a, "COMMIT", err);
}
