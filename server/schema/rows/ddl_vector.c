/* ddl_vector.c: runs a step of a vector index in a session. */
#include "server/schema/rows/ddl_vector.h"

#include "server/schema/rows/writer_settings.h"

struct session_step {
    struct vector_txn txn;
    struct ddl *d;
    const struct cat_object *table;
    const struct ddl_vector_call *call;
};

int ddl_vector_scan(struct vector_txn *txn, const struct entry_scan *part, struct err *err)
{
    const struct session_step *s = container_of(txn, struct session_step, txn);
    uint32_t owner = likely_schemas_part_of(txn->index);
    struct writer_settings settings;
    if (!s->call->is_background || !likely_schemas_are_needed(s->d, s->table, owner))
        return ddl_scan_entries(s->d, s->table, txn->index, part, err);
    writer_settings_init(&settings, s->d, s->table, owner);
    int rc = writer_settings_enter(&settings, s->d, s->call->path % settings.path_count, err);
    if (!rc)
        rc = ddl_scan_entries(s->d, s->table, txn->index, part, err);
    return writer_settings_leave(&settings, s->d, rc, err);
}

static int read_points(struct vector_txn *txn, const struct item_list *row_keys,
                       vector_point_fn *fn, void *arg, struct err *err)
{
    struct kv_span *points = arena_array(txn->arena, struct kv_span, row_keys->n);
    for (uint32_t i = 0; i < row_keys->n; i++)
        points[i] = (struct kv_span){.start = view_data(&row_keys->items[i]),
                                     .start_len = row_keys->items[i].len,
                                     .point = true};
    struct entry_scan part = {
        .read = txn->read, .spans = points, .n_spans = row_keys->n, .arg = arg, .add_point = fn};
    return ddl_vector_scan(txn, &part, err);
}

int ddl_vector_run(struct ddl *d, const struct ddl_vector_call *call, struct err *err)
{
    if (ddl_lock_object(d, call->table_oid, call->writes ? KV_ROW_EXCLUSIVE : KV_ACCESS_SHARE, err))
        return err->code;
    const struct cat_object *table = catalog_view_object(d->view, call->table_oid);
    for (uint32_t i = 0; table && i < table->relation->n_indexes; i++) {
        const struct cat_index *x = &table->relation->indexes[i];
        if (x->storage != call->storage || x->retired)
            continue;
        struct session_step s = {
            {d->task, d->s->node->kv, d->txn, x, table->relation->schema, d->arena, read_points},
            d,
            table,
            call};
        return vector_method()->run_step(&s.txn, call->writes, call->fn, call->arg, err);
    }
    return err_set(err, ERR_SERIALIZATION_FAILURE, "a vector index was dropped or got new tablets");
}
