/* ddl_capture.c: captures TRUNCATE and the rows of restored tables. */
#include "server/schema/publication/ddl_capture.h"

#include "executor/write/change_writer.h"
#include "parser/ast_print.h"
#include "planner/catalog/publication/capture_spec.h"
#include "storage/kv_journal.h"

int ddl_capture_truncate(struct ddl *d, const struct ast_truncate_stmt *stmt,
                         const uint32_t *tables, uint32_t count, struct err *err)
{
    struct change change = {.kind = CHANGE_TRUNCATE};
    change.truncate.options = (stmt->behavior == AST_DROP_CASCADE ? CHANGE_CASCADE : 0) |
                              (stmt->restart_identity ? CHANGE_RESTART_IDENTITY : 0);
    change.truncate.tables = arena_array(d->arena, uint32_t, count + 1);
    for (uint32_t i = 0; i < count; i++, task_tick(d->task, 10)) {
        struct capture_spec spec =
            capture_spec_make(d->view, catalog_view_object(d->view, tables[i]), d->arena);
        if (!(spec.actions & PUBLISH_TRUNCATE))
            continue;
        if (kv_journal_define(d->task, d->txn, d->s->db_oid, tables[i], spec.record_hash,
                              spec.record, spec.record_len, err))
            return err->code;
        change.truncate.tables[change.truncate.count++] = tables[i];
    }
    if (!change.truncate.count)
        return 0;
    struct buf record = {0};
    change_encode(&change, &record);
    int rc =
        kv_journal_append(d->task, d->txn, d->s->db_oid, record.data, (uint32_t)record.len, err);
    buf_done(&record);
    return rc;
}

struct table_scan {
    struct task *task;
    struct change_writer writer;
};

static int append_batch(void *ctx, struct batch *rows, struct err *err)
{
    struct table_scan *scan = ctx;
    for (uint32_t c = 0; c < scan->writer.width; c++)
        vec_flatten(&rows->cols[c], rows->sel, rows->n_sel, rows->arena);
    return change_writer_append(scan->task, &scan->writer, NULL, rows, NULL, err);
}

int ddl_capture_restored(struct ddl *d, uint32_t table_oid, struct err *err)
{
    const struct cat_object *table = catalog_view_object(d->view, table_oid);
    struct capture_spec spec = capture_spec_make(d->view, table, d->arena);
    if (!(spec.actions & PUBLISH_INSERT) || spec.table.is_partitioned)
        return 0;
    if (bug_if(spec.filter_count, err))
        return err->code;
    uint32_t width = spec.table.column_count;
    struct table_scan scan = {
        .task = d->task,
        .writer = {.txn = d->txn,
                   .env = d->po.env,
                   .database = d->s->db_oid,
                   .table_oid = table_oid,
                   .record = spec.record,
                   .record_len = spec.record_len,
                   .record_hash = spec.record_hash,
                   .width = width,
                   .named_types = spec.named_types,
                   .values = arena_array(d->arena, struct datum, 2 * width + 1)}};
    const char *name = ast_print_name(d->arena, ddl_bound_name(d, table));
    return ddl_run_latest(d, arena_printf(d->arena, "SELECT * FROM ONLY %s", name), append_batch,
                          &scan, err);
}
