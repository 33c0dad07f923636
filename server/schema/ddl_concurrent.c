/* ddl_concurrent.c: the steps of CREATE INDEX CONCURRENTLY and REINDEX CONCURRENTLY that follow the
 * transaction that created the empty index. They serve temporary tables and cluster versions below
 * 13, which have no jobs (index/index_job.h).
 *
 * - DRAIN waits for all transactions that wrote the table without knowing about the index.
 * - FILL locks one batch of rows per transaction and adds their index entries with ordinary writes.
 *   The build is then just another writer, which waits for the others as they wait for it.
 * - READY marks the index as readable by snapshots taken from then on (transactions.md, S18).
 * - DONE means that READY has been committed and no work is left.
 *
 * If the build stops earlier, the index remains invalid, so writers maintain it but no query reads
 * it. The table is not locked between the transactions of the build. Transactions that change the
 * table meanwhile also update the index.
 */
#include "base/encoding/key.h"
#include "server/schema/common/ddl_int.h"
#include "server/schema/index/ddl_index_drop.h"
#include "server/schema/partition/ddl_partition.h"
#include "server/schema/rows/ddl_reshard.h"
#include "storage/kv_scan_fill.h"

enum { FILL_ROWS = BATCH_ROWS };

static const struct cat_index *find_index(struct ddl *d, const struct cat_object **table,
                                          struct err *err)
{
    const struct index_build *b = &d->result->build;
    *table = catalog_view_object(d->view, b->table);
    for (uint32_t i = 0; *table && i < (*table)->relation->n_indexes; i++)
        if ((*table)->relation->indexes[i].oid == b->index)
            return &(*table)->relation->indexes[i];
    err_set(err, ERR_UNDEFINED_OBJECT, "the index was dropped while it was being built");
    return NULL;
}

/* ---- filling the index, one batch at a time ---- */

/* Sets build.end to just past the table's current last key. Rows that are inserted later get their
 * entries from their writers. Without a fixed end, the build might never finish on a table with
 * increasing keys. */
static int find_end(struct ddl *d, const struct kv_schema *schema, const struct kv_read *read,
                    struct err *err)
{
    struct buf *end = &d->result->build.end;
    struct kv_scan_spec spec = {
        .schema = schema, .with_key = true, .ordered = true, .reverse = true, .limit_hint = 1};
    struct kv_scan *scan;
    struct batch *last = NULL;
    buf_reset(end);
    int rc = kv_scan_open(d->task, d->s->node->kv, d->txn, read, &spec, &scan, err);
    if (rc)
        return rc;
    rc = kv_scan_next(d->task, scan, 1, &last, err);
    kv_scan_close(d->task, scan);
    if (rc || !last)
        return rc;
    vec_flatten(&last->cols[0], last->sel, last->n_sel, last->arena);
    struct bytes_view key = vec_datum(&last->cols[0], batch_row(last, 0)).u.bytes;
    buf_put(end, view_data(&key), key.len);
    buf_put_u8(end, 0);
    batch_destroy(last);
    return 0;
}

static int scan_rows(struct ddl *d, const struct kv_schema *schema, const struct kv_read *read,
                     const uint32_t *ids, uint32_t n_ids, struct batch **rows, struct err *err)
{
    const struct buf *after = &d->result->build.after, *end = &d->result->build.end;
    if (!after->len && find_end(d, schema, read, err))
        return err->code;
    if (!end->len || key_compare(after->data, after->len, end->data, end->len) >= 0)
        return 0;
    struct kv_span span = {.start = after->data,
                           .start_len = (uint32_t)after->len,
                           .end = end->data,
                           .end_len = (uint32_t)end->len};
    struct kv_scan_spec spec = {.schema = schema,
                                .column_ids = ids,
                                .n_columns = (uint16_t)n_ids,
                                .spans = &span,
                                .n_spans = 1,
                                .with_key = true,
                                .ordered = true,
                                .limit_hint = FILL_ROWS};
    struct kv_scan *scan;
    int rc = kv_scan_open(d->task, d->s->node->kv, d->txn, read, &spec, &scan, err);
    if (rc)
        return rc;
    kv_scan_fill_batches(scan);
    rc = kv_scan_next(d->task, scan, FILL_ROWS, rows, err);
    kv_scan_close(d->task, scan);
    return rc;
}

/* Returns the subset of `from` whose lock result is `which`. results[i] belongs to row `first` + i,
 * for i below `n`. The result has the first `n_ids` columns and uses `sel` as its selection vector.
 */
static struct batch pick(const struct batch *from, uint32_t first, const uint8_t *results,
                         uint32_t n, uint8_t which, uint32_t n_ids, uint16_t *sel)
{
    struct batch part = *from;
    part.sel = sel;
    part.n_sel = 0;
    part.n_cols = n_ids;
    for (uint32_t i = 0; i < n; i++)
        if (results[i] == which)
            sel[part.n_sel++] = (uint16_t)batch_row(from, first + i);
    return part;
}

struct filling {
    const struct cat_object *table;
    const struct cat_index *index;
    const struct kv_read *read;
    const uint32_t *ids;
    uint32_t n_ids;
    struct batch *rows; /* The columns listed in `ids`, followed by the row's key. */
    struct bytes_view *keys;
    uint32_t done; /* The number of rows that already have their index entries. */
};

/* Locks up to `n` more rows and adds an index entry for the newest version of each. It stops at the
 * first row that is skipped because it is locked. A deleted row needs no entry, and a row whose key
 * has changed got its entry from the transaction that changed it. */
static int add_rows(struct ddl *d, struct filling *f, uint32_t n, uint8_t wait, struct err *err)
{
    uint8_t *results = arena_array(d->arena, uint8_t, n + 1);
    uint16_t *sel = arena_array(d->arena, uint16_t, n + 1);
    struct batch *changed = NULL;
    uint32_t taken = 0;
    struct kv_lock_request request = {.schema = f->table->relation->schema,
                                      .read = f->read,
                                      .mode = KV_LOCK_SHARE,
                                      .wait = wait,
                                      .n_rows = n,
                                      .keys = f->keys + f->done,
                                      .column_ids = f->ids,
                                      .n_columns = (uint16_t)f->n_ids};
    int rc = kv_lock(d->task, d->txn, &request, results, &changed, err);
    while (!rc && taken < n && results[taken] != KV_ROW_SKIPPED)
        taken++;
    if (!rc) {
        struct batch same = pick(f->rows, f->done, results, taken, KV_ROW_OK, f->n_ids, sel);
        rc = ddl_add_entries(d, f->table, f->index, f->read, &same, err);
    }
    if (!rc && changed) {
        for (uint32_t c = 0; c < f->n_ids; c++)
            vec_flatten(&changed->cols[c], changed->sel, changed->n_sel, changed->arena);
        struct batch newer = pick(changed, 0, results, taken, KV_ROW_CHANGED, f->n_ids, sel);
        rc = ddl_add_entries(d, f->table, f->index, f->read, &newer, err);
    }
    if (changed)
        batch_destroy(changed);
    f->done += taken;
    return rc;
}

/* Adds index entries for a prefix of the batch. To avoid deadlocks, it waits only for the first
 * row, while it holds no other row lock. It then continues until it reaches a row that another
 * transaction has locked. */
static int add_batch(struct ddl *d, struct filling *f, struct err *err)
{
    uint32_t n = batch_count(f->rows);
    f->keys = arena_array(d->arena, struct bytes_view, n);
    for (uint32_t c = 0; c <= f->n_ids; c++)
        vec_flatten(&f->rows->cols[c], f->rows->sel, f->rows->n_sel, f->rows->arena);
    for (uint32_t i = 0; i < n; i++)
        f->keys[i] = vec_datum(&f->rows->cols[f->n_ids], batch_row(f->rows, i)).u.bytes;
    int rc = add_rows(d, f, 1, KV_WAIT, err);
    return rc || n == 1 ? rc : add_rows(d, f, n - 1, KV_SKIP_LOCKED, err);
}

static int fill(struct ddl *d, struct err *err)
{
    struct index_build *b = &d->result->build;
    const struct cat_object *table;
    const uint32_t *ids;
    struct kv_read read;
    struct batch *rows = NULL;
    int rc = ddl_lock_object(d, b->table, KV_ROW_EXCLUSIVE, err);
    const struct cat_index *index = rc ? NULL : find_index(d, &table, err);
    if (!index)
        return err->code;
    const struct kv_schema *schemas[] = {table->relation->schema, index->schema};
    const uint8_t modes[] = {KV_ROW_EXCLUSIVE, KV_ROW_EXCLUSIVE};
    if (schemas[0]->id != b->storage)
        buf_reset(&b->after);
    b->storage = schemas[0]->id;
    uint32_t n_ids = ddl_column_ids(d, table->relation, &ids);
    rc = kv_stmt_begin(d->task, d->txn, schemas, 2, modes, &read, err);
    if (!rc)
        rc = scan_rows(d, schemas[0], &read, ids, n_ids, &rows, err);
    if (!rc && !rows)
        b->step = BUILD_READY;
    if (rc || !rows)
        return rc;
    struct filling f = {table, index, &read, ids, n_ids, rows, NULL, 0};
    rc = add_batch(d, &f, err);
    if (!rc) {
        struct bytes_view last = f.keys[f.done - 1];
        buf_reset(&b->after);
        buf_put(&b->after, view_data(&last), last.len);
        /* The next batch starts after this batch's last key. Appending a zero byte to that key
         * gives the smallest key that follows it. */
        buf_put_u8(&b->after, 0);
    }
    batch_destroy(rows);
    return rc;
}

/* ---- the first and last steps ---- */

static int drain(struct ddl *d, struct err *err)
{
    const struct cat_object *table;
    if (!find_index(d, &table, err))
        return err->code;
    int rc = kv_table_lock_drain(d->task, d->txn, table->relation->schema, err);
    if (!rc)
        d->result->build.step = BUILD_FILL;
    return rc;
}

/* Marks the index as valid. It also raises the version of the index's schema, which tells the Raft
 * groups from which timestamp the index may be read. */
static int make_ready(struct ddl *d, struct err *err)
{
    struct index_build *b = &d->result->build;
    const struct cat_object *table;
    int rc = ddl_lock_object(d, b->table, KV_SHARE_UPDATE_EXCLUSIVE, err);
    const struct cat_index *index = rc ? NULL : find_index(d, &table, err);
    if (!index)
        return err->code;
    struct cat_object *copy = cat_object_copy(table);
    struct cat_index *mine = &copy->relation->indexes[index - table->relation->indexes];
    mine->valid = true;
    mine->schema->version++;
    rc = kv_storage_alter(d->task, d->txn, mine->schema, err);
    rc = ddl_put_unless(rc, d, table, copy, err);
    if (!rc)
        b->step = BUILD_DONE;
    return rc;
}

static int take_step(struct ddl *d, struct err *err)
{
    switch (d->result->build.step) {
    case BUILD_ANALYZE:
        return ddl_analyze_next(d, err);
    case BUILD_TABLES:
        return ddl_reindex_next(d, err);
    case BUILD_DROP_INDEX:
        return ddl_index_drop_next(d, err);
    case BUILD_DETACH:
        return ddl_partition_detach_next(d, err);
    case BUILD_FAMILY:
        return ddl_reshard_next_member(d, err);
    case BUILD_DRAIN:
        return drain(d, err);
    case BUILD_FILL:
        return fill(d, err);
    case BUILD_READY:
        return make_ready(d, err);
    default:
        d->result->build.step = BUILD_NONE;
        return 0;
    }
}

void ddl_step_back(struct index_build *b)
{
    if (b->step == BUILD_ANALYZE) {
        b->n_analyzed -= b->n_analyzed > 0;
        return;
    }
    if (b->step == BUILD_TABLES || b->step == BUILD_FAMILY)
        b->table = 0;
    if (b->step >= BUILD_READY)
        b->step--;
    buf_reset(&b->after);
}

int ddl_go_on(struct task *task, struct session *s, struct command_result *result, struct err *err)
{
    struct arena arena;
    arena_init(&arena, &s->account);
    struct ddl d = {.task = task, .s = s, .arena = &arena, .result = result};
    int rc = ddl_begin(&d, err);
    if (!rc)
        rc = take_step(&d, err);
    ddl_done(&d);
    return rc;
}
