/* ddl_backfill.c: fills new physical tables, such as a new index, from the existing rows of a
 * table.
 *
 * The rows are read by a plain scan and passed to the executor, which builds their index entries as
 * it does for an INSERT. The entries are sorted once. A physical table that only this transaction
 * can see is written in bulk, without row locks.
 */
#include "server/schema/rows/ddl_backfill.h"

#include "base/config/optimization.h"
#include "base/runtime/fan_out.h"
#include "executor/exec_run.h"
#include "executor/vector_method.h"
#include "executor/write/entry_build.h"
#include "planner/backfill_plan.h"
#include "planner/catalog/codec/catalog_renumber.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/physical.h"
#include "server/monitor/progress.h"
#include "server/schema/common/ddl_deferral.h"
#include "server/schema/common/ddl_virtual.h"
#include "server/schema/rows/ddl_reshard.h"
#include "server/session/row_id.h"
#include "server/session/run_as_owner.h"
#include "server/session/session_role.h"
#include "storage/kv_database.h"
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
    const struct entry_scan *part; /* NULL stands for the whole table. */
    bool has_ended;
    struct bytes_view *row_keys; /* The keys of the last batch's rows, if entries are tagged. */
    bool has_tags;
    /* The destination of the entries. Without `sorters`, they are written with row locks. */
    struct entry_sink sink;
    struct entry_sorter *const *sorters;
    struct vector_build **vector_builds; /* A vector index has one in front of its sorter. */
};

/* Raises the pending permission error, if any, when the first rows arrive. As in PostgreSQL,
 * building an index on an empty table does not require EXECUTE. */
static int raise_pending_denial(struct row_source *source, struct err *err)
{
    if (!source->refusal)
        return 0;
    *err = *source->refusal;
    source->refusal = NULL;
    return err->code;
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

/* Handles the last column of a partial scan, which has the keys of the rows. */
static int visit_keys(struct row_source *source, struct batch *b, struct err *err)
{
    const struct entry_scan *part = source->part;
    struct vec *keys = &b->cols[b->n_cols - 1];
    uint32_t n = batch_count(b);
    if (source->has_tags) {
        vec_flatten(keys, b->sel, b->n_sel, b->arena);
        source->row_keys = arena_alloc(b->arena, n * sizeof *source->row_keys);
        for (uint32_t i = 0; i < n; i++)
            source->row_keys[i] = ((const struct bytes_view *)keys->data)[batch_row(b, i)];
    }
    struct datum last = vec_datum(keys, batch_row(b, n - 1));
    return part->visit ? part->visit(part->arg, n, &last.u.bytes, &source->has_ended, err) : 0;
}

static int scan_rows(void *ctx, struct task *task, uint32_t rows_max, struct batch **out,
                     struct err *err)
{
    struct row_source *source = ctx;
    *out = NULL;
    int rc = source->has_ended ? 0 : kv_scan_next(task, source->scan, rows_max, out, err);
    struct batch *b = rc ? NULL : *out;
    if (!b)
        return rc;
    if (raise_pending_denial(source, err) ||
        (source->part && batch_count(b) && visit_keys(source, b, err))) {
        batch_destroy(b);
        *out = NULL;
        return err->code;
    }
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
    return 0;
}

static int give_rows(void *ctx, struct task *task, uint32_t rows_max, struct batch **out,
                     struct err *err)
{
    struct row_source *source = ctx;
    const struct batch *rows = source->rows;
    if (rows && source->sorters && !rows->sel) { /* A sorter copies what it needs at once. */
        *out = batch_create(rows->n_cols, &source->d->s->account);
        (*out)->n_rows = rows->n_rows;
        memcpy((*out)->cols, rows->cols, rows->n_cols * sizeof *rows->cols);
    } else {
        *out = rows ? batch_compact(rows, &source->d->s->account) : NULL;
    }
    source->rows = NULL;
    return *out ? raise_pending_denial(source, err) : 0;
}

static int sort_entries(void *ctx, uint32_t index, const struct kv_write *entries, struct err *err)
{
    const struct row_source *source = ctx;
    return entry_sorter_add(source->d->task, source->sorters[index], entries, source->row_keys,
                            err);
}

static int pass_point(void *ctx, uint32_t index, const struct bytes_view *row_key,
                      const float *point, struct err *err)
{
    const struct row_source *source = ctx;
    return source->part
               ? source->part->add_point(source->part->arg, row_key, point, err)
               : vector_method()->build_add(source->vector_builds[index], row_key, point, err);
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
    source->sink.ctx = source;
    source->sink.add = sort_entries;
    source->sink.add_point = pass_point;
    if (!rc && source->sorters)
        rc = exec_build_entries(&plan, &env, &source->sink, err);
    else if (!rc)
        rc = exec_run(&plan, &env, err);
    rc = run_as_owner_end(s, &loan, rc, err);
    d->host.read = read_before;
    return rc;
}

static bool is_needed(const struct fill_request *wish, uint32_t id)
{
    const struct cat_index *primary = phys_primary(wish->table->relation);
    return !wish->index || id == CATALOG_ROWID || id == CATALOG_BIRTH ||
           index_uses(wish->index, (int32_t)id) || (primary && index_uses(primary, (int32_t)id));
}

static int scan_table(const struct cat_relation *from, struct fill_request *wish,
                      const struct kv_read *read, struct row_source *source, struct err *err)
{
    struct ddl *d = source->d;
    const uint32_t *all;
    source->n_columns = ddl_column_ids(d, wish->table->relation, &all);
    wish->has_row_ids = wish->table->relation->hidden_rowid && from->hidden_rowid &&
                        !ddl_needs_new_row_ids(from, wish->table->relation);
    source->n_columns -= wish->table->relation->hidden_rowid && !wish->has_row_ids;
    source->places = arena_array(d->arena, int32_t, source->n_columns + 1);
    source->types = arena_array(d->arena, uint32_t, source->n_columns + 1);
    uint32_t *ids = arena_array(d->arena, uint32_t, source->n_columns + 1);
    struct kv_scan_spec spec = {.schema = from->schema, .column_ids = ids};
    for (uint32_t c = 0; c < source->n_columns; c++) {
        source->places[c] = is_needed(wish, all[c]) ? spec.n_columns : -1;
        if (source->places[c] >= 0)
            ids[spec.n_columns++] = all[c];
        const struct cat_column *column =
            source->numbers ? cat_column_at(from, (int32_t)all[c]) : NULL;
        if (column && cat_type_has_oids(column->type_oid))
            source->types[c] = column->type_oid;
    }
    if (source->part) {
        spec.spans = source->part->spans;
        spec.n_spans = source->part->n_spans;
        spec.shards = source->part->shard;
        spec.n_shards = spec.ordered = spec.shards != NULL;
        spec.with_key = true;
    }
    int rc = kv_scan_open(d->task, d->s->node->kv, d->txn, read, &spec, &source->scan, err);
    if (rc)
        return rc;
    progress_set_phase(d->s, wish->index ? PHASE_BUILDING_INDEX : PHASE_COPYING, wish->table->oid,
                       wish->index ? wish->index->oid : 0, from->schema);
    rc = run_fill(d, wish, read, source, err);
    kv_scan_close(d->task, source->scan);
    return rc;
}

int ddl_scan_entries(struct ddl *d, const struct cat_object *table, const struct cat_index *index,
                     const struct entry_scan *part, struct err *err)
{
    struct row_source source = {
        .d = d,
        .part = part,
        .has_tags = index->unique && index->form == INDEX_ORDERED,
        .sink = {.is_wanted = (const bool[]){false, true}, .duplicate = part->duplicate},
        .sorters = (struct entry_sorter *[]){NULL, part->sorter}};
    return scan_table(table->relation, &(struct fill_request){.table = table, .index = index},
                      part->read, &source, err);
}

static uint32_t count_storages(const struct cat_relation *r)
{
    return r->n_indexes + !phys_primary(r);
}

int ddl_sort_rows(struct ddl *d, const struct cat_object *table, const struct batch *rows,
                  struct entry_sorter *const *sorters, struct err *err)
{
    struct fill_request wish = {.table = table, .has_row_ids = table->relation->hidden_rowid};
    struct arena *outer = d->arena, arena;
    struct kv_read no_read = {0};
    arena_init(d->arena = &arena, &d->s->account);
    bool *is_wanted = arena_array(&arena, bool, count_storages(table->relation));
    for (uint32_t i = 0; i < count_storages(table->relation); i++)
        is_wanted[i] = sorters[i] != NULL;
    struct row_source source = {
        .d = d, .rows = rows, .sink = {.is_wanted = is_wanted}, .sorters = sorters};
    int rc = run_fill(d, &wish, d->host.read ? d->host.read : &no_read, &source, err);
    d->arena = outer;
    arena_done(&arena);
    return rc;
}

/* ---- bulk loads ---- */

struct bulk_load {
    struct row_source source;
    const struct kv_schema **schemas; /* These are numbered as in struct entry_sink. */
    uint32_t count, index;
    struct entry_batch *batch;
    struct buf duplicate;
};

static int load_lane(struct task *task, void *arg, uint32_t number, struct err *err)
{
    struct bulk_load *load = arg;
    struct entry_lane *lane = &load->batch->lanes[number];
    if (!lane->entries.count)
        return 0;
    if (kv_entries_load(task, load->source.d->txn, load->schemas[load->index], &lane->entries,
                        lane->results.data, err))
        return err->code;
    const uint8_t *refused = memchr(lane->results.data, KV_ROW_EXISTS, lane->entries.count);
    if (!refused)
        return 0;
    struct buf_reader in = buf_reader_of(lane->entries.bytes.data, lane->entries.bytes.len);
    struct kv_entry entry = kv_entry_take(&in);
    for (; refused > lane->results.data; refused--)
        entry = kv_entry_take(&in);
    struct buf *smallest = &load->duplicate;
    if (!smallest->len ||
        key_compare(entry.key, entry.key_len, smallest->data, smallest->len) < 0) {
        buf_reset(smallest);
        buf_put(smallest, entry.key, entry.key_len);
    }
    return 0;
}

static int load_batch(struct bulk_load *load, struct err *err)
{
    struct ddl *d = load->source.d;
    const struct kv_schema *schema = load->schemas[load->index];
    if (schema->n_shards > 1 && kv_storage_is_private(d->txn, schema))
        return fan_out(d->task, "index load", ENTRY_LANES, load_lane, load, err);
    for (uint32_t i = 0; i < ENTRY_LANES; i++)
        if (load_lane(d->task, load, i, err))
            return err->code;
    return 0;
}

static int load_sorted(void *ctx, struct err *err)
{
    struct bulk_load *load = container_of(ctx, struct bulk_load, source);
    for (uint32_t i = 1; i < load->count; i++)
        if (load->source.vector_builds[i] &&
            vector_method()->build_end_pass(load->source.vector_builds[i], err))
            return err->code;
    while (load->index < load->count) {
        if (entry_sorter_read(load->source.d->task, load->source.sorters[load->index],
                              (size_t)OPTIMIZATION(bulk_request_bytes), &load->batch, err) ||
            (load->batch->count && load_batch(load, err)))
            return err->code;
        if (load->duplicate.len)
            return err_set(err, ERR_UNIQUE_VIOLATION, "could not create unique index");
        load->index += !load->batch->count;
    }
    return 0;
}

/* Entries do not keep the values of their rows, so the table is read again for the message. */
static int report_duplicate(struct bulk_load *load, const struct cat_relation *from,
                            struct fill_request *wish, const struct kv_read *read, struct err *err)
{
    bool *is_wanted = arena_array(load->source.d->arena, bool, load->count);
    is_wanted[load->index] = true;
    load->source.sink = (struct entry_sink){.is_wanted = is_wanted, .duplicate = &load->duplicate};
    if (scan_table(from, wish, read, &load->source, err))
        return err->code;
    err_set(err, ERR_UNIQUE_VIOLATION, "could not create unique index on table \"%s\"",
            wish->table->name);
    return err_detail(err, "Duplicate keys exist.");
}

static int sort_vector_rows(struct task *task, void *sorter, const struct kv_write *rows,
                            struct err *err)
{
    return entry_sorter_add(task, sorter, rows, NULL, err);
}

/* Starts the build of a vector index, and makes all its passes over the table but the last. */
static int train(struct bulk_load *load, uint32_t number, const struct cat_relation *from,
                 struct fill_request wish, const struct kv_read *read, struct err *err)
{
    struct row_source source = load->source;
    struct session *s = source.d->s;
    struct vector_txn txn = {source.d->task, s->node->kv, source.d->txn, wish.index};
    struct vector_build *build = source.vector_builds[number] =
        vector_method()->build_create(&txn, &s->account, sort_vector_rows, source.sorters[number]);
    source.sink = (struct entry_sink){.is_wanted = (const bool[]){false, true}};
    source.vector_builds = (struct vector_build *[]){NULL, build};
    while (vector_method()->build_is_training(build)) {
        if (scan_table(from, &wish, read, &source, err) ||
            vector_method()->build_end_pass(build, err))
            return err->code;
        s->monitor.progress.rows_done = 0;
    }
    return 0;
}

static int fill_at(struct ddl *d, const struct cat_relation *from, struct fill_request *wish,
                   const struct kv_read *read, const struct intmap *numbers, struct err *err)
{
    const struct cat_relation *r = wish->table->relation;
    uint32_t first = wish->index ? 1 : 0, count = wish->index ? 2 : count_storages(r);
    const struct cat_index *secondary = wish->index       ? wish->index
                                        : phys_primary(r) ? r->indexes + 1
                                                          : r->indexes;
    struct entry_sorter **sorters = arena_array(d->arena, struct entry_sorter *, count);
    bool *is_wanted = arena_array(d->arena, bool, count);
    struct bulk_load load = {.source = {.d = d, .numbers = numbers, .sorters = sorters},
                             .schemas = arena_array(d->arena, const struct kv_schema *, count),
                             .count = count,
                             .index = first};
    load.source.sink = (struct entry_sink){.is_wanted = is_wanted, .store = load_sorted};
    for (uint32_t i = first; i < count; i++) {
        load.schemas[i] = i ? secondary[i - 1].schema : r->schema;
        sorters[i] = entry_sorter_create(d->s, load.schemas[i], count - first);
        is_wanted[i] = true;
    }
    int rc = 0;
    load.source.vector_builds = arena_array(d->arena, struct vector_build *, count);
    for (uint32_t i = 1; !rc && i < count; i++)
        if (secondary[i - 1].form == INDEX_VECTOR)
            rc = train(&load, i, from,
                       (struct fill_request){.table = wish->table, .index = &secondary[i - 1]},
                       read, err);
    rc = rc ? rc : scan_table(from, wish, read, &load.source, err);
    for (uint32_t i = first; i < count; i++) {
        if (load.source.vector_builds[i])
            vector_method()->build_destroy(load.source.vector_builds[i]);
        entry_sorter_destroy(d->task, sorters[i]);
    }
    if (rc == ERR_UNIQUE_VIOLATION && load.duplicate.len)
        rc = report_duplicate(&load, from, wish, read, err);
    buf_done(&load.duplicate);
    return rc;
}

static int fill_from(struct ddl *d, const struct cat_relation *from, struct fill_request *wish,
                     struct err *err)
{
    struct kv_read read;
    int rc = ddl_read_latest(d, from->schema, &read, err);
    return rc ? rc : fill_at(d, from, wish, &read, NULL, err);
}

int ddl_switch_database(struct ddl *d, uint32_t db_oid, struct err *err)
{
    if (d->s->db_oid == db_oid)
        return 0;
    if (d->s->txn.kv)
        kv_txn_set_database(d->s->txn.kv, KV_ALL_DATABASES);
    d->s->db_oid = db_oid;
    /* Set a version number that no catalog has, which forces the session's catalog view to be
     * rebuilt for the new database. */
    d->s->view_state.number = UINT64_MAX;
    return session_view_refresh(d->task, d->s, err);
}

int ddl_copy_rows(struct ddl *d, const struct cat_relation *from, const struct cat_object *to,
                  const struct kv_read *read, const struct intmap *numbers, struct err *err)
{
    return fill_at(d, from, &(struct fill_request){.table = to}, read, numbers, err);
}

int ddl_fill_index(struct ddl *d, const struct cat_object *table, const struct cat_index *index,
                   struct err *err)
{
    const struct cat_object *committed = catalog_find(d->view->catalog, table->oid);
    if (index->method == INDEX_BRIN)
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
    if (ddl_virtual_check(d, new, err))
        return err->code;
    if (ddl_defer_rewrite(d, old, NULL, 0))
        return 0;
    int rc = ddl_create_storages(d, new, true, err);
    if (!rc)
        rc = fill_from(d, old->relation, &(struct fill_request){.table = new}, err);
    if (!rc)
        rc = kv_note_rewrite(d->task, d->txn, old->relation->schema, new->relation->schema, err);
    return rc ? rc : ddl_drop_storages(d, old, err);
}
