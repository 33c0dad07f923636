#include "tests/sim/kv_sim_lsm.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/encoding/key.h"
#include "base/prng.h"
#include "base/runtime/task.h"
#include "storage/kv_schema.h"
#include "storage/lsm/lsm_count.h"
#include "storage/lsm/lsm_inherit.h"
#include "storage/lsm/lsm_overlay.h"
#include "storage/lsm/lsm_purge.h"
#include "storage/lsm/lsm_scan_pause.h"
#include "storage/lsm/lsm_scan_summary.h"
#include "storage/lsm/lsm_unread.h"
#include "storage/lsm/transfer/lsm_history.h"
#include "storage/lsm/transfer/lsm_weigh.h"

static void *must_alloc(size_t bytes)
{
    void *p = calloc(1, bytes ? bytes : 1);
    if (!p)
        abort();
    return p;
}

struct lsm *sim_lsm_create(const struct kv_schema *schema, uint16_t shard, struct prng *rng)
{
    struct lsm *lsm = must_alloc(sizeof *lsm);
    lsm->storage = schema->id;
    lsm->shard = shard;
    lsm->rng = rng;
    arena_init(&lsm->schema_arena, NULL);
    lsm->schema = kv_schema_copy(schema, &lsm->schema_arena);
    return lsm;
}

const struct kv_schema *lsm_schema(const struct lsm *lsm)
{
    return lsm->schema;
}

void sim_lsm_alter(struct lsm *lsm, const struct kv_schema *schema)
{
    if (schema->version > lsm->schema->version)
        lsm->schema = kv_schema_copy(schema, &lsm->schema_arena);
}

static void free_lsm(struct lsm *lsm)
{
    for (uint32_t i = 0; i < lsm->n_rows; i++) {
        while (lsm->rows[i].versions) {
            struct sim_version *v = lsm->rows[i].versions;
            lsm->rows[i].versions = v->older;
            free(v->data);
            free(v);
        }
        free(lsm->rows[i].key);
    }
    free(lsm->rows);
    arena_done(&lsm->schema_arena);
    free(lsm);
}

void sim_lsm_drop(struct lsm *lsm)
{
    lsm->dropped = true;
    if (!lsm->pins)
        free_lsm(lsm);
}

static uint32_t find_place(const struct lsm *lsm, const void *key, uint32_t key_len)
{
    uint32_t lo = 0, hi = lsm->n_rows;
    while (lo < hi) {
        uint32_t mid = (lo + hi) / 2;
        if (key_compare(lsm->rows[mid].key, lsm->rows[mid].key_len, key, key_len) < 0)
            lo = mid + 1;
        else
            hi = mid;
    }
    return lo;
}

static struct sim_row *find_row(const struct lsm *lsm, const void *key, uint32_t key_len)
{
    uint32_t at = find_place(lsm, key, key_len);
    bool found = at < lsm->n_rows &&
                 key_compare(lsm->rows[at].key, lsm->rows[at].key_len, key, key_len) == 0;
    return found ? &lsm->rows[at] : NULL;
}

void sim_lsm_put(struct lsm *lsm, const void *key, uint32_t key_len, hlc_time ts, bool deleted,
                 const void *data, uint32_t len)
{
    struct sim_row *row = find_row(lsm, key, key_len);
    if (!row) {
        uint32_t at = find_place(lsm, key, key_len);
        if (lsm->n_rows == lsm->cap_rows) {
            lsm->cap_rows = lsm->cap_rows ? 2 * lsm->cap_rows : 16;
            lsm->rows = realloc(lsm->rows, lsm->cap_rows * sizeof *lsm->rows);
            if (!lsm->rows)
                abort();
        }
        memmove(lsm->rows + at + 1, lsm->rows + at, (lsm->n_rows - at) * sizeof *lsm->rows);
        lsm->n_rows++;
        row = &lsm->rows[at];
        *row = (struct sim_row){.key_len = key_len, .key = must_alloc(key_len)};
        memcpy(row->key, key, key_len);
    }
    struct sim_version **at = &row->versions;
    while (*at && (*at)->ts > ts)
        at = &(*at)->older;
    if (*at && (*at)->ts == ts)
        return;
    if (!deleted && row_inherits(data, len)) {
        struct row_parts parts = row_split(data, len);
        assert(*at && (*at)->ts == load_le64(parts.ids)); /* lsm_inherit.h, invariant 1 */
        data = parts.body;
        len = (uint32_t)parts.body_len;
    }
    struct sim_version *v = must_alloc(sizeof *v);
    *v = (struct sim_version){
        .older = *at, .ts = ts, .deleted = deleted, .len = len, .data = must_alloc(len)};
    if (len)
        memcpy(v->data, data, len);
    *at = v;
}

struct lsm_snapshot {
    struct lsm *lsm;
};

/* ---- lsm.h: single rows --------------------------------------------------------------------- */

static const struct sim_version *see(const struct lsm *lsm, const void *key, uint32_t key_len,
                                     hlc_time ts)
{
    const struct sim_row *row = find_row(lsm, key, key_len);
    const struct sim_version *v = row ? row->versions : NULL;
    while (v && v->ts > ts)
        v = v->older;
    return v;
}

static void fill_info(const struct sim_version *v, struct lsm_version_info *info)
{
    *info = (struct lsm_version_info){
        .found = v != NULL, .deleted = v && v->deleted, .ts = v ? v->ts : 0};
}

void sim_lsm_get(const struct lsm *lsm, const void *key, uint32_t key_len, hlc_time ts,
                 struct lsm_version_info *info, struct buf *row)
{
    const struct sim_version *v = see(lsm, key, key_len, ts);
    fill_info(v, info);
    if (v && row)
        buf_put(row, v->data, v->len);
}

int lsm_get(struct task *task, struct lsm *lsm, const void *key, uint32_t key_len, hlc_time ts,
            struct lsm_version_info *info, struct buf *row, struct err *err)
{
    struct lsm_snapshot *pinned = lsm_snapshot_take(lsm);
    int code =
        prng_chance(lsm->rng, 0.1) ? task_sleep(task, prng_below(lsm->rng, 2000000), err) : 0;
    if (!code)
        sim_lsm_get(lsm, key, key_len, ts, info, row);
    lsm_snapshot_release(pinned);
    return code;
}

int lsm_unread_get(struct task *task, struct lsm *lsm, const struct lsm_unread *request,
                   struct lsm_version_info *info, struct buf *row, struct err *err)
{
    return lsm_get(task, lsm, request->key, request->key_len, HLC_MAX, info, row, err);
}

/* The simulated rows have no long values. In place of column IDs, a shortened row has the timestamp
 * of the version that must precede it. */
int lsm_inherit_shorten(struct task *task, const struct lsm_inherit *version, const uint8_t *row,
                        size_t len, struct buf *out, struct err *err)
{
    struct lsm *lsm = version->snapshot->lsm;
    const struct sim_version *previous = see(lsm, version->key, version->key_len, version->ts);
    uint8_t ts[8];
    if (previous && !previous->deleted) {
        store_le64(ts, previous->ts);
        row_join(&(struct row_parts){ts, 2, row, len}, out);
    }
    return prng_chance(lsm->rng, 0.2) ? task_sleep(task, prng_below(lsm->rng, 2000000), err) : 0;
}

int lsm_inherit_expand(struct task *task, const struct lsm_inherit *version, struct row_parts row,
                       const struct kv_schema *schema, const bool *wanted, struct buf *out,
                       struct err *err)
{
    assert(see(version->snapshot->lsm, version->key, version->key_len, load_le64(row.ids)));
    buf_put(out, row.body, row.body_len);
    return 0;
}

int lsm_newest(struct task *task, struct lsm *lsm, const void *key, uint32_t key_len,
               struct lsm_version_info *info, struct err *err)
{
    struct lsm_snapshot *pinned = lsm_snapshot_take(lsm);
    int code = task_sleep(task, prng_below(lsm->rng, 2000000), err);
    if (!code)
        fill_info(see(lsm, key, key_len, HLC_MAX), info);
    lsm_snapshot_release(pinned);
    return code;
}

bool lsm_newest_now(struct lsm *lsm, const void *key, uint32_t key_len,
                    struct lsm_version_info *info)
{
    if (prng_chance(lsm->rng, 0.2))
        return false;
    fill_info(see(lsm, key, key_len, HLC_MAX), info);
    return true;
}

bool lsm_may_hold(struct lsm *lsm, const void *first, uint32_t first_len, const void *last,
                  uint32_t last_len, hlc_time after)
{
    for (uint32_t i = 0; i < lsm->n_rows; i++)
        if (key_compare(lsm->rows[i].key, lsm->rows[i].key_len, first, first_len) >= 0 &&
            key_compare(lsm->rows[i].key, lsm->rows[i].key_len, last, last_len) <= 0 &&
            lsm->rows[i].versions && lsm->rows[i].versions->ts > after)
            return true;
    return prng_chance(lsm->rng, 0.2);
}

void lsm_stats_get(const struct lsm *lsm, struct lsm_stats *out)
{
    enum { ROW_BYTES = 400 }; /* so some annexes are adopted, and others too small */
    *out = (struct lsm_stats){.rows_est = lsm->n_rows, .memtable_bytes = ROW_BYTES * lsm->n_rows};
}

int lsm_flush(struct task *task, struct lsm *lsm, struct err *err)
{
    return task_sleep(task, prng_below(lsm->rng, 20000000), err);
}

/* ---- lsm.h: statistics, which no transaction asks for ---- */

int lsm_sample(struct task *task, struct lsm_snapshot *snapshot, const struct lsm_sample *sample,
               struct err *err)
{
    abort();
}

int lsm_weigh(struct task *task, struct lsm_snapshot *snapshot, const struct kv_span *span,
              struct lsm_weight *sum, struct err *err)
{
    return 0;
}

int lsm_weigh_pieces(struct task *task, struct lsm_snapshot *snapshot, const struct kv_span *span,
                     uint32_t piece_count, lsm_weigh_fn *visit, void *ctx, struct err *err)
{
    return 0;
}

int lsm_zone_add(struct task *task, struct lsm_snapshot *snapshot, uint32_t column_id,
                 struct arena *arena, struct kv_zone *zone, struct err *err)
{
    abort();
}

/* ---- lsm.h: scans --------------------------------------------------------------------------- */

struct found_row {
    uint32_t row, span;
    const struct sim_version *version;
};

struct lsm_scan {
    struct arena arena;
    struct lsm *lsm;
    struct lsm_snapshot *snapshot;
    const struct lsm_scan_spec *spec;
    struct found_row *found;
    uint32_t n_found, at;
    hlc_time uncertain;
};

struct lsm_snapshot *lsm_snapshot_take(struct lsm *lsm)
{
    struct lsm_snapshot *snapshot = must_alloc(sizeof *snapshot);
    snapshot->lsm = lsm;
    lsm->pins++;
    return snapshot;
}

void lsm_snapshot_release(struct lsm_snapshot *snapshot)
{
    if (!snapshot)
        return;
    if (!--snapshot->lsm->pins && snapshot->lsm->dropped)
        free_lsm(snapshot->lsm);
    free(snapshot);
}

/* An overlay is a private copy of the tablet. */
struct lsm_snapshot *lsm_overlay_create(const struct lsm_snapshot *base)
{
    const struct lsm *from = base->lsm;
    struct lsm *copy = sim_lsm_create(from->schema, from->shard, from->rng);
    for (uint32_t i = 0; i < from->n_rows; i++)
        for (const struct sim_version *v = from->rows[i].versions; v; v = v->older)
            sim_lsm_put(copy, from->rows[i].key, from->rows[i].key_len, v->ts, v->deleted, v->data,
                        v->len);
    copy->dropped = true;
    return lsm_snapshot_take(copy);
}

void lsm_overlay_put(struct task *task, struct lsm_snapshot *overlay, const struct lsm_write *row)
{
    struct sim_row *stored = find_row(overlay->lsm, row->key, row->key_len);
    for (struct sim_version *v = stored ? stored->versions : NULL; v; v = v->older)
        v->ts -= v->ts == row->ts;
    struct row_parts parts = row_split(row->row, row->op == LSM_DELETE ? 0 : row->row_len);
    sim_lsm_put(overlay->lsm, row->key, row->key_len, row->ts, row->op == LSM_DELETE, parts.body,
                (uint32_t)parts.body_len);
}

static bool is_in_span(const struct sim_row *row, const struct kv_span *span)
{
    int cmp = key_compare(row->key, row->key_len, span->start, span->start_len);
    if (span->point)
        return cmp == 0;
    return cmp >= 0 &&
           (!span->end || key_compare(row->key, row->key_len, span->end, span->end_len) < 0);
}

static void look_at_row(struct lsm_scan *scan, uint32_t row, uint32_t span)
{
    const struct sim_version *v = scan->lsm->rows[row].versions;
    for (; v && v->ts > scan->spec->ts; v = v->older)
        if (v->ts <= scan->spec->uncertain_limit && v->ts > scan->uncertain)
            scan->uncertain = v->ts;
    if (v && (!v->deleted || scan->spec->with_row))
        scan->found[scan->n_found++] = (struct found_row){row, span, v};
}

int lsm_scan_open(struct task *task, struct lsm_snapshot *snapshot,
                  const struct lsm_scan_spec *spec, struct lsm_scan **out, struct err *err)
{
    struct lsm *lsm = snapshot->lsm;
    struct lsm_scan *scan = must_alloc(sizeof *scan);
    arena_init(&scan->arena, NULL);
    scan->lsm = lsm;
    scan->snapshot = lsm_snapshot_take(lsm);
    scan->spec = spec;
    scan->found = must_alloc((size_t)(lsm->n_rows + 1) * (spec->n_spans + 1) * sizeof *scan->found);
    bool points = true;
    for (uint32_t i = 0; i < spec->n_spans; i++)
        points &= spec->spans[i].point;
    for (uint32_t i = 0; i < spec->n_spans; i++) {
        uint32_t span = spec->reverse && !points ? spec->n_spans - 1 - i : i;
        for (uint32_t r = 0; r < lsm->n_rows; r++) {
            uint32_t row = spec->reverse ? lsm->n_rows - 1 - r : r;
            if (is_in_span(&lsm->rows[row], &spec->spans[span]))
                look_at_row(scan, row, span);
        }
    }
    /* Values are copied now: the rows may move while the scan lasts. */
    for (uint32_t i = 0; i < scan->n_found; i++) {
        struct sim_row *row = &lsm->rows[scan->found[i].row];
        struct sim_row *copy = arena_memdup(&scan->arena, row, sizeof *row);
        copy->key = arena_memdup(&scan->arena, row->key, row->key_len);
        struct sim_version *v = arena_memdup(&scan->arena, scan->found[i].version, sizeof *v);
        v->data = arena_memdup(&scan->arena, v->data, v->len ? v->len : 1);
        copy->versions = v;
        v->older = (struct sim_version *)(void *)copy;
        scan->found[i].version = v;
    }
    *out = scan;
    return 0;
}

static void put_found(struct lsm_scan *scan, const struct found_row *found,
                      const struct datum *values, const struct sim_row *row, struct batch *batch)
{
    const struct lsm_scan_spec *spec = scan->spec;
    uint32_t at = batch->n_rows++, c = 0;
    for (; c < spec->n_columns; c++)
        vec_put(&batch->cols[c], at, &values[kv_schema_column(spec->schema, spec->column_ids[c])],
                batch->arena);
    struct datum key = datum_bytes(row->key, row->key_len);
    struct datum span = {.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = (int32_t)found->span};
    if (spec->with_key)
        vec_put(&batch->cols[c++], at, &key, batch->arena);
    if (spec->with_span)
        vec_put(&batch->cols[c++], at, &span, batch->arena);
    struct datum ts = datum_i64((int64_t)found->version->ts);
    if (spec->with_ts)
        vec_put(&batch->cols[c++], at, &ts, batch->arena);
    struct datum bytes = datum_bytes(found->version->data, found->version->len);
    struct datum deleted = {.kind = PHYS_BOOL, .dec_scale = -1, .u.b = found->version->deleted};
    if (spec->with_row) {
        vec_put(&batch->cols[c++], at, &bytes, batch->arena);
        vec_put(&batch->cols[c++], at, &deleted, batch->arena);
    }
}

int lsm_scan_next(struct task *task, struct lsm_scan *scan, uint32_t rows_max,
                  struct mem_account *account, struct batch **out, struct err *err)
{
    const struct lsm_scan_spec *spec = scan->spec;
    uint32_t rows = rows_max < 5 ? rows_max : 5; /* small batches: boundaries everywhere */
    struct datum values[spec->schema->n_columns];
    uint32_t n_more = 2u * spec->with_row + spec->with_key + spec->with_span + spec->with_ts;
    struct batch *batch = batch_create(spec->n_columns + n_more, account);
    uint32_t c = 0;
    for (; c < spec->n_columns; c++)
        vec_alloc(&batch->cols[c],
                  spec->schema->columns[kv_schema_column(spec->schema, spec->column_ids[c])].kind,
                  rows, batch->arena);
    if (spec->with_key)
        vec_alloc(&batch->cols[c++], PHYS_BYTES, rows, batch->arena);
    if (spec->with_span)
        vec_alloc(&batch->cols[c++], PHYS_INT32, rows, batch->arena);
    if (spec->with_ts)
        vec_alloc(&batch->cols[c++], PHYS_INT64, rows, batch->arena);
    if (spec->with_row) {
        vec_alloc(&batch->cols[c++], PHYS_BYTES, rows, batch->arena);
        vec_alloc(&batch->cols[c++], PHYS_BOOL, rows, batch->arena);
    }
    while (scan->at < scan->n_found && batch->n_rows < rows) {
        const struct found_row *found = &scan->found[scan->at++];
        const struct sim_version *v = found->version;
        const struct sim_row *row = (const void *)v->older;
        if (!spec->with_row && !kv_schema_row_decode(spec->schema, row->key, row->key_len, v->data,
                                                     v->len, values, batch->arena))
            abort();
        if (kv_schema_tests_pass(spec->schema, spec->tests, spec->n_tests, values))
            put_found(scan, found, values, row, batch);
    }
    if (!batch->n_rows) {
        batch_destroy(batch);
        batch = NULL;
    }
    for (c = 0; batch && c < batch->n_cols; c++)
        batch->cols[c].n = batch->n_rows;
    *out = batch;
    return 0;
}

void lsm_scan_pause(struct lsm_scan *scan)
{
    /* A modeled tablet has no memtables or files to give up. */
}

void lsm_scan_allow_summaries(struct lsm_scan *scan)
{
    /* A modeled tablet has no blocks to summarize. */
}

uint64_t lsm_scan_take_omitted_rows(struct lsm_scan *scan)
{
    return 0;
}

struct lsm_snapshot *lsm_scan_snapshot(const struct lsm_scan *scan)
{
    return lsm_snapshot_take(scan->lsm);
}

uint64_t lsm_scan_refused_bytes(const struct lsm_scan *scan)
{
    return 0;
}

hlc_time lsm_scan_uncertain(const struct lsm_scan *scan)
{
    return scan->uncertain;
}

void lsm_scan_stats_add(const struct lsm_scan *scan, struct kv_scan_stats *to)
{
    to->rows_tested += scan->n_found;
}

void lsm_scan_close(struct lsm_scan *scan)
{
    if (!scan)
        return;
    lsm_snapshot_release(scan->snapshot);
    arena_done(&scan->arena);
    free(scan->found);
    free(scan);
}

int lsm_history_read(struct task *task, struct lsm_snapshot *snapshot,
                     const struct history_range *range, size_t bytes_max, struct buf *out,
                     bool *last, struct err *err)
{
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "modelled tablets are not backed up");
}

int lsm_history_read_changes(struct task *task, struct lsm *lsm, const struct history_range *range,
                             struct buf *out, uint8_t *flags, struct err *err)
{
    return lsm_history_read(task, NULL, range, 0, out, NULL, err);
}

/* Modelled tablets are too small to be cut. */
int lsm_snapshot_split(struct task *task, struct lsm_snapshot *snapshot, const struct kv_span *span,
                       uint32_t n, struct buf *keys, uint32_t *ends, uint32_t *n_keys,
                       struct err *err)
{
    *n_keys = 0;
    return 0;
}

void lsm_count_rows(struct task *task, struct lsm *lsm, uint64_t until_ns, uint64_t *live_rows,
                    uint64_t *dead_rows)
{
    abort(); /* Only the statistics views count rows, and this simulator has no SQL. */
}

void lsm_purge_start_flush(struct lsm *lsm)
{
    /* A modeled tablet has no files. */
}

uint64_t lsm_flushed(const struct lsm *lsm)
{
    return 0;
}
