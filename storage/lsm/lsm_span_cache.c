/* lsm_span_cache.c: makes, validates and returns the cached rows of a span. */
#include "storage/lsm/lsm_span_cache.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/hash.h"
#include "base/mem.h"

enum { ENTRY_BYTES_MAX = 2 << 20 };

struct entry {
    struct sst_cached cached;
    hlc_time ts;
    uint64_t span_nodes;
    _Atomic uint64_t
        checked_nodes; /* The nodes of all keys when `span_nodes` was last confirmed. */
    bool has_rows;     /* Otherwise the rows are too many, too long, or have nulls. */
    uint32_t row_count;
    struct bytes_view name;
    struct bytes_view values[]; /* Column by column. The bytes of the name and the values follow. */
};

static bool is_cacheable(const struct lsm_scan *scan, const struct kv_span *span)
{
    const struct lsm_scan_spec *spec = &scan->spec;
    for (uint32_t c = 0; c < spec->n_columns; c++)
        if (scan->columns[c].kind != PHYS_BYTES)
            return false;
    return OPTIMIZATION(span_cache) && spec->may_cut && span->start && span->end &&
           !spec->n_tests && !spec->reverse && !spec->with_key && !spec->with_ts && !spec->with_row;
}

/* Returns the number under which the block cache has the entries of the snapshot's version. */
static uint64_t get_cache_id(const struct lsm_snapshot *s)
{
    uint64_t id = atomic_load(&s->version->cache_id);
    if (id)
        return id;
    uint64_t fresh = sst_store_next_id(s->node->store);
    return atomic_compare_exchange_strong(&s->version->cache_id, &id, fresh) ? fresh : id;
}

static struct bytes_view name_entry(struct lsm_scan *scan, const struct kv_span *span)
{
    struct buf *name = &scan->bytes;
    buf_reset(name);
    buf_put_sized(name, span->start, span->start_len);
    buf_put_sized(name, span->end, span->end_len);
    buf_put_le32(name, scan->spec.schema->version);
    buf_put(name, scan->spec.column_ids, scan->spec.n_columns * sizeof *scan->spec.column_ids);
    return view_of(name->data, (uint32_t)name->len);
}

static uint64_t count_all_nodes(const struct lsm_snapshot *s)
{
    uint64_t count = 0;
    for (size_t i = 0; i < s->n_mems; i++)
        count += atomic_load_explicit(&s->mems[i]->count, memory_order_acquire);
    return count;
}

static uint64_t count_span_nodes(struct task *task, const struct lsm_snapshot *s,
                                 const struct kv_span *span)
{
    uint64_t count = 0;
    for (size_t i = 0; i < s->n_mems; i++) {
        const struct mem_node *n = memtable_seek(s->mems[i], span->start, span->start_len, HLC_MAX);
        for (; n && key_compare(mem_node_key(n), n->key_len, span->end, span->end_len) < 0;
             n = mem_node_next(n))
            if (++count % 64 == 0)
                task_tick(task, 64);
    }
    return count;
}

/* ---- making an entry ---- */

struct collected_rows {
    struct buf values; /* Row by row, each value with its length. */
    uint32_t count;
    bool fit, are_newest;
};

static void collect_batch(struct collected_rows *rows, struct batch *b)
{
    for (uint32_t c = 0; c < b->n_cols; c++)
        vec_flatten(&b->cols[c], b->sel, b->n_sel, b->arena);
    rows->count += batch_count(b);
    rows->fit = rows->count <= BATCH_ROWS;
    for (uint32_t i = 0; i < batch_count(b); i++) {
        for (uint32_t c = 0; rows->fit && c < b->n_cols; c++) {
            const struct bytes_view *v = (struct bytes_view *)b->cols[c].data + batch_row(b, i);
            rows->fit = !vec_is_null(&b->cols[c], batch_row(b, i)) &&
                        rows->values.len + v->len <= ENTRY_BYTES_MAX;
            if (rows->fit)
                buf_put_sized(&rows->values, view_data(v), v->len);
        }
    }
}

static int collect_rows(struct task *task, struct lsm_scan *scan, struct kv_span span,
                        struct collected_rows *rows, struct err *err)
{
    struct lsm_scan_spec spec = scan->spec;
    struct lsm_scan *inner;
    span.is_hot = span.wants_one = spec.with_span = spec.may_pause = false;
    spec.granted_bytes = spec.unread_columns = 0;
    spec.spans = &span;
    spec.n_spans = 1;
    spec.uncertain_limit = HLC_MAX;
    int rc = lsm_scan_open(task, scan->snapshot, &spec, &inner, err);
    if (rc)
        return rc;
    for (rows->fit = true; rows->fit;) {
        struct batch *b;
        rc = lsm_scan_next(task, inner, BATCH_ROWS, NULL, &b, err);
        if (rc || !b)
            break;
        collect_batch(rows, b);
        batch_destroy(b);
    }
    rows->are_newest = !inner->uncertain;
    scan->reads.blocks += inner->reads.blocks;
    scan->reads.blocks_from_disk += inner->reads.blocks_from_disk;
    scan->reads.bytes_from_disk += inner->reads.bytes_from_disk;
    scan->reads.waits += inner->reads.waits;
    lsm_scan_close(inner);
    task_tick(task, TASK_BYTES(rows->values.len));
    return rc;
}

static void destroy_entry(struct sst_cached *cached)
{
    free(cached);
}

static struct entry *create_entry(const struct bytes_view *name, const struct collected_rows *rows,
                                  size_t column_count)
{
    size_t count = rows->fit ? rows->count : 0, value_bytes = rows->fit ? rows->values.len : 0;
    size_t head_bytes = sizeof(struct entry) + count * column_count * sizeof(struct bytes_view);
    size_t size = head_bytes + name->len + value_bytes;
    struct entry *e = mem_alloc(size);
    uint8_t *bytes = memcpy((uint8_t *)e + head_bytes, view_data(name), name->len);
    *e = (struct entry){.cached = {.size_bytes = size, .destroy = destroy_entry},
                        .has_rows = rows->fit,
                        .row_count = (uint32_t)count,
                        .name = view_of(bytes, name->len)};
    if (value_bytes)
        memcpy(bytes + name->len, rows->values.data, value_bytes);
    struct buf_reader in = buf_reader_of(bytes + name->len, value_bytes);
    for (size_t i = 0; i < count; i++) {
        for (size_t c = 0, len; c < column_count; c++) {
            const uint8_t *value = buf_take_sized(&in, &len);
            e->values[c * count + i] = view_of(value, (uint32_t)len);
        }
    }
    return e;
}

/* Sets *out to a pinned entry that is up to date, or to NULL. */
static int find_entry(struct task *task, struct lsm_scan *scan, const struct kv_span *span,
                      struct entry **out, struct err *err)
{
    const struct lsm_snapshot *s = scan->snapshot;
    struct sst_cache *cache = sst_store_cache(s->node->store);
    struct bytes_view name = name_entry(scan, span);
    uint64_t id = get_cache_id(s), hash = hash_bytes(view_data(&name), name.len, 0);
    uint64_t all_nodes = count_all_nodes(s);
    struct entry *e = *out = (struct entry *)sst_cache_get(cache, id, hash);
    bool is_same = e && view_equal(&e->name, &name);
    if (is_same && atomic_load(&e->checked_nodes) == all_nodes)
        return 0;
    uint64_t span_nodes = count_span_nodes(task, s, span);
    if (is_same && e->span_nodes == span_nodes) {
        atomic_store(&e->checked_nodes, all_nodes);
        return 0;
    }
    *out = NULL;
    if (e) {
        sst_cache_remove(cache, &e->cached);
        sst_cached_unref(&e->cached);
    }
    struct collected_rows rows = {0};
    int rc = collect_rows(task, scan, *span, &rows, err);
    if (!rc && rows.are_newest) {
        e = create_entry(&name, &rows, scan->spec.n_columns);
        e->cached.file = id;
        e->cached.offset = hash;
        e->ts = scan->spec.ts;
        e->span_nodes = span_nodes;
        atomic_init(&e->checked_nodes, all_nodes);
        e = (struct entry *)sst_cache_put(cache,
                                          &e->cached); /* Another scan may have been faster. */
        if (view_equal(&e->name, &name) && e->span_nodes == span_nodes)
            *out = e;
        else
            sst_cached_unref(&e->cached);
    }
    buf_done(&rows.values);
    return rc;
}

/* ---- returning an entry ---- */

static void unpin_entry(void *entry)
{
    sst_cached_unref(entry);
}

static struct batch *make_batch(struct lsm_scan *scan, struct entry *e, struct mem_account *account)
{
    uint32_t columns = scan->spec.n_columns;
    struct batch *b = batch_create(columns + scan->spec.with_span, account);
    struct datum span = {.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = (int32_t)scan->span_at};
    b->n_rows = e->row_count;
    for (size_t c = 0; c < columns; c++)
        b->cols[c] = (struct vec){.kind = PHYS_BYTES,
                                  .form = VEC_FLAT,
                                  .dec_scale = scan->columns[c].dec_scale,
                                  .n = e->row_count,
                                  .data = e->values + c * e->row_count};
    if (scan->spec.with_span)
        vec_const(&b->cols[columns], &span, b->n_rows, b->arena);
    sst_cached_ref(&e->cached);
    b->pins = e;
    b->unpin = unpin_entry;
    scan->stats.rows_out += b->n_rows;
    return b;
}

int lsm_span_cache_read(struct task *task, struct lsm_scan *scan, uint32_t rows_max,
                        struct mem_account *account, bool *is_served, struct batch **out,
                        struct err *err)
{
    const struct kv_span *span = &scan->spec.spans[scan->span_at];
    struct entry *e = NULL;
    int rc = is_cacheable(scan, span) ? find_entry(task, scan, span, &e, err) : 0;
    *is_served = e && e->has_rows && e->ts <= scan->spec.ts && e->row_count <= rows_max;
    *out = *is_served && e->row_count ? make_batch(scan, e, account) : NULL;
    if (e)
        sst_cached_unref(&e->cached);
    return rc;
}
