/* ddl_backfill.c: fills new physical tables, such as a new index, from the existing rows of a
 * table.
 *
 * The rows are read by a plain scan and passed to the executor, which builds their index entries as
 * it does for an INSERT. A physical table that only this transaction can see is written in bulk,
 * without row locks.
 */
#include "server/sql/ddl/rows/ddl_backfill.h"

#include "executor/exec_run.h"
#include "executor/write/key_sample.h"
#include "planner/backfill_plan.h"
#include "planner/catalog/codec/catalog_renumber.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/physical.h"
#include "server/sql/ddl/rows/ddl_reshard.h"
#include "server/sql/monitor/progress.h"
#include "server/sql/session/row_id.h"
#include "server/sql/session/run_as_owner.h"
#include "server/sql/session/session_role.h"
#include "storage/kv_reshard.h"

/* Supplies full table rows to the backfill plan, either from a scan or from a single batch. */
struct row_source {
    struct ddl *d;
    struct kv_scan *scan;
    const struct batch *rows;
    uint32_t n_columns;
    /* The position of each column in the scan's output, or -1 if the column is not needed. */
    int32_t *places;
    /* The map from old to new OIDs if the rows are copied to a renumbered table, otherwise NULL. */
    const struct intmap *numbers;
    /* The type of each column whose values contain OIDs to translate, or 0 for other columns. */
    uint32_t *types;
    /* The pending permission error if the owner may not execute a function that the index uses,
     * otherwise NULL. */
    const struct err *refusal;
    struct kv_skew *skew; /* If not NULL, index keys are sampled into it instead of written. */
};

/* Raises the pending permission error, if any, when the first rows arrive. As in PostgreSQL,
 * building an index on an empty table does not require EXECUTE. */
static int raise_pending_denial(struct row_source *source, struct err *err)
{
    if (!source->refusal)
        return 0;
    *err = *source->refusal;
    source->refusal = NULL;
    return session_refuse(source->d->s, err);
}

static int renumber_column(const struct row_source *source, uint32_t type, struct batch *b,
                           struct vec *column, struct err *err)
{
    struct vec was = *column;
    vec_flatten(&was, b->sel, b->n_sel, b->arena);
    vec_alloc(column, was.kind, b->n_rows, b->arena);
    for (uint32_t i = 0; i < batch_count(b); i++) {
        struct datum value = vec_datum(&was, batch_row(b, i));
        if (!value.null && cat_renumber_value(source->numbers, type, &value, b->arena, err))
            return err->code;
        vec_put_slowly(source->d->task, column, batch_row(b, i), &value, b->arena);
    }
    return 0;
}

static int scan_rows(void *ctx, struct task *task, uint32_t rows_max, struct batch **out,
                     struct err *err)
{
    struct row_source *source = ctx;
    int rc = kv_scan_next(task, source->scan, rows_max, out, err);
    struct batch *b = rc ? NULL : *out;
    if (!b)
        return rc;
    source->d->s->monitor.progress.rows_done += batch_count(b);
    struct vec *columns = arena_array(b->arena, struct vec, source->n_columns + 1);
    const struct datum null = datum_null(PHYS_BOOL);
    for (uint32_t c = 0; c < source->n_columns; c++) {
        if (source->places[c] >= 0)
            columns[c] = b->cols[source->places[c]];
        else
            vec_const(&columns[c], &null, b->n_rows, b->arena);
        if (source->numbers && source->types[c] &&
            renumber_column(source, source->types[c], b, &columns[c], err)) {
            batch_destroy(b);
            *out = NULL;
            return err->code;
        }
    }
    b->cols = columns;
    b->n_cols = source->n_columns;
    return raise_pending_denial(source, err);
}

static int give_rows(void *ctx, struct task *task, uint32_t rows_max, struct batch **out,
                     struct err *err)
{
    struct row_source *source = ctx;
    *out = source->rows ? batch_compact(source->rows, &source->d->s->account) : NULL;
    source->rows = NULL;
    return *out ? raise_pending_denial(source, err) : 0;
}

static int run_fill(struct ddl *d, const struct fill_request *wish, const struct kv_read *read,
                    struct row_source *source, struct err *err)
{
    struct session *s = d->s;
    struct plan plan;
    struct exec_env env = {.task = d->task,
                           .kv = s->node->kv,
                           .txn = d->txn,
                           .read = read,
                           .host = &d->host.host,
                           .view = d->view,
                           .account = &s->account,
                           .source = source->scan ? scan_rows : give_rows,
                           .source_ctx = source,
                           .row_id = session_row_id,
                           .row_id_in_bucket = session_row_id_in_bucket,
                           .row_id_ctx = s->node};
    int rc = plan_fill(wish, &d->po, d->arena, &plan, err);
    source->refusal = !rc && wish->index && !d->restores_all ? plan.refusal : NULL;
    const struct kv_read *read_before = d->host.read;
    d->host.read = read;
    struct run_as_owner loan;
    run_as_owner_begin(s, wish->table->owner, &loan);
    if (!rc && !source->skew)
        rc = exec_run(&plan, &env, err);
    else if (!rc && !source->refusal)
        rc = exec_sample_keys(&plan, &env,
                              &(struct key_sampler){source->skew, kv_skew_thin, kv_skew_add}, err);
    rc = run_as_owner_end(s, &loan, rc, err);
    d->host.read = read_before;
    return rc;
}

static bool is_needed(const struct fill_request *wish, uint32_t id)
{
    const struct cat_index *primary = phys_primary(wish->table->relation);
    return !wish->index || id == CATALOG_ROWID || index_uses(wish->index, (int32_t)id) ||
           (primary && index_uses(primary, (int32_t)id));
}

static int fill_at(struct ddl *d, const struct cat_relation *from, struct fill_request *wish,
                   const struct kv_read *read, const struct intmap *numbers, struct kv_skew *skew,
                   struct err *err)
{
    const uint32_t *all;
    struct row_source source = {.d = d,
                                .numbers = numbers,
                                .skew = skew,
                                .n_columns = ddl_column_ids(d, wish->table->relation, &all)};
    wish->has_row_ids = wish->table->relation->hidden_rowid && from->hidden_rowid &&
                        !ddl_needs_new_row_ids(from, wish->table->relation);
    source.n_columns -= wish->table->relation->hidden_rowid && !wish->has_row_ids;
    source.places = arena_array(d->arena, int32_t, source.n_columns + 1);
    source.types = arena_array(d->arena, uint32_t, source.n_columns + 1);
    uint32_t *ids = arena_array(d->arena, uint32_t, source.n_columns + 1);
    struct kv_scan_spec spec = {.schema = from->schema, .column_ids = ids};
    for (uint32_t c = 0; c < source.n_columns; c++) {
        source.places[c] = is_needed(wish, all[c]) ? spec.n_columns : -1;
        if (source.places[c] >= 0)
            ids[spec.n_columns++] = all[c];
        const struct cat_column *column = numbers ? cat_column_at(from, (int32_t)all[c]) : NULL;
        if (column && cat_type_has_oids(column->type_oid))
            source.types[c] = column->type_oid;
    }
    int rc = kv_scan_open(d->task, d->s->node->kv, d->txn, read, &spec, &source.scan, err);
    if (rc)
        return rc;
    progress_set_phase(d->s, wish->index ? PHASE_BUILDING_INDEX : PHASE_COPYING, wish->table->oid,
                       wish->index ? wish->index->oid : 0, from->schema);
    rc = run_fill(d, wish, read, &source, err);
    kv_scan_close(d->task, source.scan);
    return rc;
}

static int fill_from(struct ddl *d, const struct cat_relation *from, struct fill_request *wish,
                     struct err *err)
{
    struct kv_read read;
    int rc = ddl_read_latest(d, from->schema, &read, err);
    return rc ? rc : fill_at(d, from, wish, &read, NULL, NULL, err);
}

int ddl_switch_database(struct ddl *d, uint32_t db_oid, struct err *err)
{
    if (d->s->db_oid == db_oid)
        return 0;
    d->s->db_oid = db_oid;
    /* Set a version number that no catalog has, which forces the session's catalog view to be
     * rebuilt for the new database. */
    d->s->view_number = UINT64_MAX;
    return session_view_refresh(d->task, d->s, err);
}

int ddl_copy_rows(struct ddl *d, const struct cat_relation *from, const struct cat_object *to,
                  const struct kv_read *read, const struct intmap *numbers, struct err *err)
{
    return fill_at(d, from, &(struct fill_request){.table = to}, read, numbers, NULL, err);
}

int ddl_fill_index(struct ddl *d, const struct cat_object *table, const struct cat_index *index,
                   struct err *err)
{
    const struct cat_object *committed = catalog_find(d->view->catalog, table->oid);
    if (index->form == INDEX_EMPTY)
        return 0;
    /* The index is built from the latest rows, so it is newer than this transaction's own snapshot.
     * The transaction must stop reading through secondary indexes (transactions.md, S18). */
    if (d->s->txn.isolation != KV_READ_COMMITTED && committed &&
        (committed->relation->storage == table->relation->storage ||
         kv_copy_has_versions(d->txn, table->relation->storage)))
        d->s->txn.tables_only = true;
    return fill_from(d, table->relation, &(struct fill_request){.table = table, .index = index},
                     err);
}

int ddl_sample_index(struct ddl *d, const struct cat_object *table, const struct cat_index *index,
                     struct kv_skew *skew, struct err *err)
{
    struct fill_request wish = {.table = table, .index = index};
    struct kv_read read;
    int rc = ddl_read_latest(d, table->relation->schema, &read, err);
    rc = rc ? rc : fill_at(d, table->relation, &wish, &read, NULL, skew, err);
    d->s->monitor.progress.rows_done = 0;
    return rc;
}

int ddl_add_entries(struct ddl *d, const struct cat_object *table, const struct cat_index *index,
                    const struct kv_read *read, const struct batch *rows, struct err *err)
{
    struct fill_request wish = {.table = table,
                                .index = index,
                                .has_row_ids = table->relation->hidden_rowid,
                                .shared = true};
    struct row_source source = {.d = d, .rows = rows};
    progress_set_phase(d->s, PHASE_BUILDING_INDEX, table->oid, index->oid, table->relation->schema);
    d->s->monitor.progress.rows_done += batch_count(rows);
    return batch_count(rows) ? run_fill(d, &wish, read, &source, err) : 0;
}

int ddl_rekey(struct ddl *d, const struct cat_object *old, struct cat_object *new, struct err *err)
{
    int rc = ddl_create_storages(d, new, true, err);
    if (!rc)
        rc = fill_from(d, old->relation, &(struct fill_request){.table = new}, err);
    if (!rc)
        rc = kv_note_rewrite(d->task, d->txn, old->relation->schema, new->relation->schema, err);
    return rc ? rc : ddl_drop_storages(d, old, err);
}
