#include <assert.h>
#include <stdlib.h>

#include "base/column_dictionary.h"
#include "base/encoding/row.h"
#include "base/mem.h"
#include "base/simd/simd.h"
#include "storage/lsm/lsm_scan_int.h"

/* ---- pins ---- */

struct batch_pins {
    struct lsm_snapshot *snapshot; /* It is NULL if nothing points into a memtable. */
    uint64_t charged_bytes;
    struct scan_counters *counters;
    size_t n_blocks;
    struct sst_cached *blocks[];
};

void scan_counters_unref(struct scan_counters *c)
{
    if (atomic_fetch_sub(&c->refs, 1) == 1)
        free(c);
}

static void unpin_batch(void *arg)
{
    struct batch_pins *pins = arg;
    for (size_t i = 0; i < pins->n_blocks; i++)
        sst_cached_unref(pins->blocks[i]);
    lsm_snapshot_release(pins->snapshot);
    scan_memory_set(&pins->charged_bytes, 0);
    scan_counters_unref(pins->counters);
    free(pins);
}

void scan_pin_block(struct lsm_scan *scan, struct sst_block *block)
{
    size_t recent = 2 * scan->snapshot->version->n_runs;
    for (size_t i = scan->n_pins; i > 0 && i + recent > scan->n_pins; i--)
        if (scan->pins[i - 1] == &block->cached)
            return;
    scan->pinned_bytes += scan->n_pins ? block->cached.size_bytes : 0;
    if (scan->n_pins == scan->cap_pins) {
        scan->cap_pins = scan->cap_pins ? scan->cap_pins * 2 : 16;
        scan->pins = mem_resize(scan->pins, scan->cap_pins * sizeof *scan->pins);
    }
    sst_cached_ref(&block->cached);
    scan->pins[scan->n_pins++] = &block->cached;
}

void scan_drop_pins(struct lsm_scan *scan)
{
    for (size_t i = 0; i < scan->n_pins; i++)
        sst_cached_unref(scan->pins[i]);
    scan->n_pins = 0;
}

/* Charges the long values of a new batch before they are fetched. */
static int reserve_batch(struct task *task, struct lsm_scan *scan, struct batch *b, uint64_t bytes,
                         struct err *err)
{
    struct batch_pins *pins = b->pins;
    if (!scan->spec.granted_bytes || bytes <= scan->spec.granted_bytes)
        return bytes ? scan_reserve(task, scan, bytes, &pins->charged_bytes, err) : 0;
    scan->refused_bytes = bytes;
    return err_set(err, ERR_OUT_OF_MEMORY, "a batch exceeds its reader's memory grant");
}

/* Replaces the reservation of a complete batch with a charge for its real size. */
static void settle_batch(struct batch *b)
{
    struct batch_pins *pins = b->pins;
    if (b->arena->account)
        return;
    scan_memory_charge_batch(b);
    scan_memory_set(&pins->charged_bytes, 0);
}

/* Returns bytes of a memtable in a form that lasts as long as the batch. */
static struct bytes_view keep_bytes(struct task *task, const struct lsm_scan *scan, struct batch *b,
                                    const uint8_t *data, uint32_t len)
{
    return scan->spec.may_pause && len > VIEW_INLINE ? view_copy_slowly(task, b->arena, data, len)
                                                     : view_of(data, len);
}

/* The batch takes over the scan's pins. */
static struct batch *begin_batch(struct lsm_scan *scan, uint32_t n_rows,
                                 struct mem_account *account)
{
    const struct lsm_scan_spec *spec = &scan->spec;
    uint32_t n_cols = (uint32_t)spec->n_columns + spec->with_key + spec->with_span + spec->with_ts +
                      2u * spec->with_row;
    struct batch *b = batch_create(n_cols, account);
    b->n_rows = n_rows;
    struct batch_pins *pins = mem_alloc(sizeof *pins + scan->n_pins * sizeof pins->blocks[0]);
    pins->snapshot = spec->may_pause ? NULL : lsm_snapshot_ref(scan->snapshot);
    pins->charged_bytes = 0;
    pins->counters = scan->counters;
    atomic_fetch_add(&scan->counters->refs, 1);
    pins->n_blocks = scan->n_pins;
    if (scan->n_pins)
        memcpy(pins->blocks, scan->pins, scan->n_pins * sizeof pins->blocks[0]);
    scan->n_pins = 0;
    scan->pinned_bytes = scan->long_bytes = 0;
    b->pins = pins;
    b->unpin = unpin_batch;
    return b;
}

/* ---- columns still encoded ---- */

struct scan_enc {
    const struct enc_chunk *chunk;
    struct scan_counters *counters;
    uint32_t column;
};

static void count_decoded(struct scan_counters *c, uint32_t column, uint64_t values)
{
    atomic_fetch_or_explicit(&c->columns, (uint64_t)1 << (column & 63), memory_order_relaxed);
    atomic_fetch_add_explicit(&c->values_decoded, values, memory_order_relaxed);
}

static void decode_column(const struct vec *v, const uint16_t *sel, uint32_t n_sel, void *data,
                          struct arena *arena)
{
    const struct scan_enc *e = v->enc;
    uint32_t n = sel ? n_sel : v->n;
    enc_decode(e->chunk, v->enc_row, sel, n, data);
    count_decoded(e->counters, e->column, n);
}

static const struct vec_codec column_codec = {.decode = decode_column};

static void set_encoded(struct lsm_scan *scan, struct vec *v, const struct enc_chunk *c,
                        uint32_t first, uint32_t n, uint32_t column, struct arena *arena)
{
    struct scan_enc *e = arena_new(arena, struct scan_enc);
    *e = (struct scan_enc){c, scan->counters, column};
    enc_prefetch(c, first);
    *v = (struct vec){.kind = c->kind,
                      .form = VEC_ENCODED,
                      .dec_scale = c->dec_scale,
                      .n = n,
                      .codec = &column_codec,
                      .enc = e,
                      .enc_row = first};
    v->valid = enc_validity(c, first, n, arena);
}

static void decode_dictionary(const struct vec *v, void *entries, uint16_t *codes)
{
    const struct scan_enc *e = v->enc;
    enc_decode_entries(e->chunk, entries);
    enc_decode_codes(e->chunk, v->enc_row, v->n, codes);
}

static void offer_dictionary(struct vec *v, const struct enc_chunk *c, struct arena *arena)
{
    struct encoded_dictionary *dictionary = arena_alloc(arena, sizeof *dictionary);
    *dictionary = (struct encoded_dictionary){
        .entries = {.kind = PHYS_BYTES, .form = VEC_FLAT, .dec_scale = -1, .n = c->count},
        .decode = decode_dictionary};
    v->dict = &dictionary->entries;
}

/* Values out of line have to be fetched while there is a task to wait with. */
static int set_fetched(struct task *task, struct lsm_scan *scan, struct vec *v,
                       const struct enc_chunk *c, struct scan_source *s, uint32_t first, uint32_t n,
                       const uint64_t *live, struct arena *arena, struct err *err)
{
    vec_alloc(v, PHYS_BYTES, n, arena);
    v->dec_scale = c->dec_scale;
    v->valid = enc_validity(c, first, n, arena);
    struct bytes_view *data = v->data;
    for (uint32_t k = 0; k < n; k++) {
        if ((live && !bit_get(live, k)) || enc_is_null(c, first + k))
            continue;
        struct datum d = enc_get(c, first + k);
        if (!enc_is_blob(c, first + k)) {
            data[k] = d.u.bytes;
            continue;
        }
        struct scan_row row = {
            .block = s->block, .row = first + k, .file = s->run->files[s->file_at]};
        int code = scan_fetch(task, scan, &row, c->column_id, arena, &d, err);
        if (code)
            return code;
        data[k] = d.u.bytes;
        if (d.null)
            vec_set_null(v, k, arena);
    }
    return 0;
}

static int set_slice_column(struct task *task, struct lsm_scan *scan, struct scan_source *s,
                            uint32_t column, uint32_t first, uint32_t n, const uint64_t *live,
                            struct batch *b, struct err *err)
{
    const struct scan_column *col = &scan->columns[column];
    const struct enc_chunk *c = sst_block_column(s->block, col->id);
    struct vec *v = &b->cols[column];
    if (!c) {
        vec_const(v, &col->absent, n, b->arena);
        v->dec_scale = col->dec_scale;
        return 0;
    }
    if (c->enc == ENC_CONST && (c->null_count == 0 || c->null_count == c->n)) {
        struct datum d = enc_get(c, 0);
        vec_const(v, &d, n, b->arena);
    } else if (c->blobs) {
        int code = set_fetched(task, scan, v, c, s, first, n, live, b->arena, err);
        if (code)
            return code;
        count_decoded(scan->counters, column, n);
    } else {
        set_encoded(scan, v, c, first, n, column, b->arena);
        if (c->enc == ENC_DICT && c->kind == PHYS_BYTES)
            offer_dictionary(v, c, b->arena);
    }
    v->dec_scale = col->dec_scale;
    return 0;
}

static void set_keys(struct scan_source *s, uint32_t first, uint32_t n, const uint64_t *live,
                     struct vec *v, struct arena *arena)
{
    vec_alloc(v, PHYS_BYTES, n, arena);
    for (uint32_t k = 0; k < n;) {
        if (live && !bit_get(live, k)) {
            k++;
            continue;
        }
        const uint8_t *key = sst_keys_get(&s->keys, s->block, first + k);
        uint32_t width = s->keys.width, end = s->keys.first + s->keys.n - first;
        end = end < n ? end : n;
        if (width > VIEW_INLINE) /* all that the window has, at once */
            key = arena_memdup(arena, key, (size_t)(end - k) * width);
        for (; k < end; k++, key += width)
            ((struct bytes_view *)v->data)[k] = view_of(key, width);
    }
}

static void set_span(struct lsm_scan *scan, struct vec *v, uint32_t n, struct arena *arena)
{
    struct datum d = {.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = (int32_t)scan->span_at};
    vec_const(v, &d, n, arena);
}

void scan_set_selection(struct batch *b, const uint64_t *live, uint32_t n)
{
    if (simd()->count_marked(live, n) == n)
        return;
    uint16_t *sel = arena_alloc(b->arena, (size_t)n * sizeof *sel);
    b->n_sel = (uint32_t)simd()->select_marked(live, n, sel);
    b->sel = sel;
}

int scan_emit_slice(struct task *task, struct lsm_scan *scan, struct scan_source *s, uint32_t first,
                    uint32_t n, const uint64_t *live, struct mem_account *account,
                    struct batch **out, struct err *err)
{
    assert(scan->n_pins == 0);
    int code = scan_source_load_whole(task, scan, s, err);
    if (code)
        return code;
    scan_pin_block(scan, s->block);
    struct batch *b = begin_batch(scan, n, account);
    uint64_t long_bytes = 0;
    for (uint32_t k = 0; s->block->has_blobs && scan->returned_bytes && k < n; k++)
        if (!live || bit_get(live, k))
            long_bytes += scan_long_bytes(scan, s->block, first + k);
    code = reserve_batch(task, scan, b, long_bytes, err);
    for (uint32_t i = 0; i < scan->spec.n_columns && code == 0; i++)
        code = set_slice_column(task, scan, s, i, first, n, live, b, err);
    if (code) {
        batch_destroy(b);
        return code;
    }
    uint32_t at = scan->spec.n_columns;
    if (scan->spec.with_key)
        set_keys(s, first, n, live, &b->cols[at++], b->arena);
    if (scan->spec.with_span)
        set_span(scan, &b->cols[at++], n, b->arena);
    if (scan->spec.with_ts)
        set_encoded(scan, &b->cols[at++], s->block->ts, first, n, 63, b->arena);
    settle_batch(b);
    scan->stats.rows_out += live ? simd()->count_marked(live, n) : n;
    *out = b;
    return 0;
}

/* ---- gathered rows ---- */

static void store_value(struct vec *v, uint32_t at, const struct datum *d, struct arena *arena)
{
    if (d->null) {
        vec_set_null(v, at, arena);
        return;
    }
    /* Bytes stay where they are: the batch pins their blocks. */
    memcpy((char *)v->data + (size_t)at * phys_width[v->kind], &d->u, phys_width[v->kind]);
}

/* charged_bytes: NULL if a blob has been charged already. */
static int read_block_value(struct task *task, struct lsm_scan *scan, const struct scan_row *row,
                            const struct scan_column *col, uint64_t *charged_bytes,
                            struct arena *arena, struct datum *out, struct err *err)
{
    const struct enc_chunk *c = sst_block_column(row->block, col->id);
    if (!c) {
        *out = col->absent;
        return 0;
    }
    int code = sst_file_stored(task, &scan->values, row->file->sst, row->block, c, row->row, arena,
                               out, err);
    if (code || out->null || !enc_is_blob(c, row->row))
        return code;
    if (charged_bytes && scan_reserve(task, scan, sst_blob_length(out), charged_bytes, err))
        return err->code;
    return scan_fetch(task, scan, row, col->id, arena, out, err);
}

static int malformed(struct lsm_scan *scan, struct err *err)
{
    return err_set(err, ERR_DATA_CORRUPTED, "a memtable row of physical table %llu is malformed",
                   (unsigned long long)scan->spec.schema->id);
}

static bool key_value(struct lsm_scan *scan, const struct mem_node *n, int32_t part,
                      struct arena *arena, struct datum *out)
{
    const struct sst_key_schema *keys = scan->snapshot->schema->keys;
    const uint8_t *at = mem_node_key(n), *end = at + n->key_len;
    for (int32_t i = 0; i <= part; i++)
        if (!key_decode(&at, end, &keys->parts[i].part, out, arena))
            return false;
    return true;
}

int scan_value(struct task *task, struct lsm_scan *scan, const struct scan_row *row,
               const struct scan_column *col, uint64_t *charged_bytes, struct datum *out,
               struct err *err)
{
    struct arena *arena = &scan->scratch;
    const struct mem_node *node = row->node;
    if (row->block)
        return read_block_value(task, scan, row, col, charged_bytes, arena, out, err);
    if (col->key_part >= 0)
        return key_value(scan, node, col->key_part, arena, out) ? 0 : malformed(scan, err);
    task_tick(task, (col->id < node->row_len ? col->id : node->row_len) / 8);
    struct row_parts parts = row_split(mem_node_row(node), node->row_len);
    int got = row_find(parts.body, parts.body_len, col->id, out);
    if (got < 0 || (got > 0 && out->kind != col->kind))
        return malformed(scan, err);
    if (got == 0)
        *out = col->absent;
    if (!parts.count || !row_inherits_column(&parts, col->id))
        return 0;
    int code = scan_reserve(task, scan, sst_blob_length(out), charged_bytes, err);
    return code ? code : scan_fetch(task, scan, row, col->id, arena, out, err);
}

/* How many pending rows from `at` on lie in one block, or in memory. */
static uint32_t stretch_from(const struct scan_row *rows, uint32_t at, uint32_t n)
{
    uint32_t k = at + 1;
    while (k < n && rows[k].block == rows[at].block)
        k++;
    return k - at;
}

static bool gather_stretch(const struct enc_chunk *c, const uint32_t *rows, uint32_t n,
                           const struct scan_column *col, struct vec *v, uint32_t at,
                           struct arena *arena)
{
    if (!c || c->blobs || c->kind != col->kind)
        return false;
    enc_gather(c, rows, n, (char *)v->data + (size_t)at * phys_width[v->kind]);
    for (uint32_t k = 0; c->null_count && k < n; k++)
        if (enc_is_null(c, rows[k]))
            vec_set_null(v, at + k, arena);
    return true;
}

/* Rows that were looked up lie in as many blocks, and each value is two misses of the CPU's cache
 * away: first its chunk is asked for, and some rows later its bits. Blocks mostly have a column in
 * the same place. */
static void prefetch_rows(const struct lsm_scan *scan, uint32_t at, uint32_t place)
{
    enum { AHEAD = 24 };
    const struct scan_row *rows = scan->pending + at;
    uint32_t left = scan->n_pending - at;
    if (left > 2 * AHEAD && rows[2 * AHEAD].block && place < rows[2 * AHEAD].block->n_cols) {
        __builtin_prefetch(&rows[2 * AHEAD].block->cols[place]);
        __builtin_prefetch(&rows[2 * AHEAD].block->cols[place].packed);
    }
    if (left > AHEAD && rows[AHEAD].block && place < rows[AHEAD].block->n_cols)
        enc_prefetch(&rows[AHEAD].block->cols[place], rows[AHEAD].row);
}

/* *place: where the last block had it. */
static const struct enc_chunk *find_chunk(const struct sst_block *block, uint32_t id,
                                          uint32_t *place)
{
    if (*place < block->n_cols && block->cols[*place].column_id == id)
        return &block->cols[*place];
    const struct enc_chunk *c = sst_block_column(block, id);
    *place = c ? (uint32_t)(c - block->cols) : *place;
    return c;
}

/* Gathers one column of the rows that come from blocks, except for values stored in pages. */
static int gather_column(struct task *task, struct lsm_scan *scan, uint32_t column,
                         const uint32_t *rows, struct batch *b, struct err *err)
{
    const struct scan_column *col = &scan->columns[column];
    struct vec *v = &b->cols[column];
    for (uint32_t k = 0, end = 0, place = 0, prefetched = 0; k < b->n_rows;) {
        const struct scan_row *row = &scan->pending[k];
        if (k == end) {
            end += stretch_from(scan->pending, k, b->n_rows);
            const struct enc_chunk *c = row->block ? find_chunk(row->block, col->id, &place) : NULL;
            for (uint32_t ahead = k; ahead < end; ahead++)
                prefetch_rows(scan, ahead, place);
            if (!row->block || (c && c->in_pages) ||
                gather_stretch(c, rows + k, end - k, col, v, k, b->arena)) {
                k = end;
                continue;
            }
        }
        struct datum d;
        int code = read_block_value(task, scan, row, col, NULL, b->arena, &d, err);
        if (code)
            return code;
        store_value(v, k, &d, b->arena);
        k++;
        if (scan_wants_prefetch(scan))
            scan_prefetch_values(task, scan, k, sst_column_bit(col->id), &prefetched);
    }
    return 0;
}

/* Returns the end of the rows from `at` on that follow each other closely in one block. */
static uint32_t find_adjacent_end(const struct scan_row *rows, uint32_t at, uint32_t count)
{
    enum { STEP_ROWS_MAX = 4 }; /* Old versions and deleted rows leave small gaps. */
    uint32_t end = at + 1;
    while (end < count && rows[end].block == rows[at].block &&
           abs((int32_t)(rows[end].row - rows[end - 1].row)) <= STEP_ROWS_MAX)
        end++;
    return end;
}

/* Goes row by row, because the wide values of a row share a page. */
static int gather_paged(struct task *task, struct lsm_scan *scan, struct batch *b, struct err *err)
{
    for (uint32_t k = 0, end = 0, prefetched = 0; k < b->n_rows; k++) {
        const struct scan_row *row = &scan->pending[k];
        sst_columns paged = row->block ? row->block->cached.in_pages & scan->wanted : 0;
        if (paged && k >= end)
            end = find_adjacent_end(scan->pending, k, b->n_rows);
        /* Adjacent rows share a read, so only the rows behind them gain from a prefetch. The pages
         * of cold blocks are cold too, and need not prove it by another wait. */
        bool is_cold =
            scan_wants_prefetch(scan) || (!k && scan->reads.waits && !scan->stats.rows_out);
        if (paged && is_cold)
            scan_prefetch_values(task, scan, end == k + 1 || row->block->has_blobs ? k : end, paged,
                                 &prefetched);
        uint64_t read_bytes = scan->reads.bytes_from_disk;
        for (uint32_t i = 0; paged && i < scan->spec.n_columns; i++) {
            uint32_t id = scan->columns[i].id;
            const struct enc_chunk *c =
                paged & sst_column_bit(id) ? sst_block_column(row->block, id) : NULL;
            if (!c || !c->in_pages)
                continue;
            struct datum d;
            scan->values.rows_ahead = (int32_t)(scan->pending[end - 1].row - row->row);
            int code =
                read_block_value(task, scan, row, &scan->columns[i], NULL, b->arena, &d, err);
            scan->values.rows_ahead = 0;
            if (code)
                return code;
            store_value(&b->cols[i], k, &d, b->arena);
        }
        if (paged)
            task_tick(task, 2 + (uint32_t)((scan->reads.bytes_from_disk - read_bytes) / 32));
    }
    return 0;
}

/* key_columns: with the number of their part for an id. */
static bool decode_key(struct lsm_scan *scan, const struct row_columns *key_columns, uint32_t at,
                       struct arena *arena)
{
    const struct sst_key_schema *keys = scan->snapshot->schema->keys;
    const struct mem_node *node = scan->pending[at].node;
    const uint8_t *key = mem_node_key(node), *end = key + node->key_len;
    for (uint32_t part = 0, i = 0; i < key_columns->n; part++) {
        struct datum d;
        if (!key_decode(&key, end, &keys->parts[part].part, &d, arena))
            return false;
        for (; i < key_columns->n && key_columns->items[i].id == part; i++)
            vec_put(key_columns->items[i].to, at, &d, arena);
    }
    return true;
}

/* The rows that lie in memory, each read once for all columns. */
static int gather_nodes(struct task *task, struct lsm_scan *scan, struct batch *b, struct err *err)
{
    uint32_t n = scan->spec.n_columns;
    struct row_columns values = {arena_alloc(b->arena, n * sizeof *values.items), 0};
    struct row_columns keys = {arena_alloc(b->arena, n * sizeof *keys.items), 0};
    for (uint32_t i = 0; i < n; i++) {
        const struct scan_column *col = &scan->columns[i];
        struct row_columns *list = col->key_part < 0 ? &values : &keys;
        list->items[list->n++] =
            (struct row_column){.id = col->key_part < 0 ? col->id : (uint32_t)col->key_part,
                                .to = &b->cols[i],
                                .absent = &col->absent};
    }
    row_columns_sort(&values);
    row_columns_sort(&keys);
    uint32_t units = 1 + (values.n ? scan->spec.schema->n_columns / 8u : 0);
    for (uint32_t k = 0; n && k < b->n_rows; k++) {
        const struct mem_node *node = scan->pending[k].node;
        if (!node)
            continue;
        struct row_parts parts = row_split(mem_node_row(node), node->row_len);
        if (!decode_key(scan, &keys, k, b->arena) ||
            (values.n && !row_decode(&values, k, parts.body, parts.body_len, b->arena)))
            return malformed(scan, err);
        for (uint32_t i = 0; scan->returned_bytes && i < values.n; i++) {
            const struct row_column *c = &values.items[i];
            if (c->to->kind != PHYS_BYTES || vec_is_null(c->to, k))
                continue;
            if (!parts.count || !row_inherits_column(&parts, c->id)) {
                struct bytes_view *view = (struct bytes_view *)c->to->data + k;
                /* A column's default is not in the memtable. */
                if (c->absent->null || view_data(view) != view_data(&c->absent->u.bytes))
                    scan_detach_value(task, scan, node, c->id, b->arena, view);
                continue;
            }
            struct datum d = vec_datum(c->to, k);
            if (scan_fetch(task, scan, &scan->pending[k], c->id, b->arena, &d, err))
                return err->code;
            store_value(c->to, k, &d, b->arena);
        }
        task_tick(task, units);
    }
    return 0;
}

static void gather_key(struct task *task, struct lsm_scan *scan, struct vec *v, struct batch *b)
{
    vec_alloc(v, PHYS_BYTES, b->n_rows, b->arena);
    struct bytes_view *data = v->data;
    const struct sst_block *block = NULL;
    struct sst_keys keys = {0};
    for (uint32_t k = 0; k < b->n_rows; k++) {
        const struct scan_row *r = &scan->pending[k];
        if (r->node) {
            data[k] = keep_bytes(task, scan, b, mem_node_key(r->node), r->node->key_len);
            continue;
        }
        if (scan->points) {
            const struct kv_span *span = &scan->spec.spans[r->span];
            data[k] = view_copy(b->arena, span->start, span->start_len);
            continue;
        }
        if (r->block != block)
            sst_keys_forget(&keys);
        block = r->block;
        const uint8_t *key = sst_keys_get(&keys, block, r->row);
        data[k] = view_copy(b->arena, key, keys.width);
    }
    sst_keys_done(&keys);
}

static void gather_extras(struct task *task, struct lsm_scan *scan, struct batch *b)
{
    uint32_t at = scan->spec.n_columns;
    if (scan->spec.with_key)
        gather_key(task, scan, &b->cols[at++], b);
    if (scan->spec.with_span) {
        struct vec *v = &b->cols[at++];
        vec_alloc(v, PHYS_INT32, b->n_rows, b->arena);
        for (uint32_t k = 0; k < b->n_rows; k++)
            ((int32_t *)v->data)[k] = (int32_t)scan->pending[k].span;
    }
    if (scan->spec.with_ts) {
        struct vec *v = &b->cols[at];
        vec_alloc(v, PHYS_INT64, b->n_rows, b->arena);
        for (uint32_t k = 0; k < b->n_rows; k++) {
            const struct scan_row *r = &scan->pending[k];
            ((int64_t *)v->data)[k] =
                (int64_t)(r->node ? r->node->ts : sst_block_ts(r->block, r->row));
        }
    }
}

/* The last two columns. */
static int gather_rows(struct task *task, struct lsm_scan *scan, struct batch *b, struct err *err)
{
    struct vec *rows = &b->cols[b->n_cols - 2], *deleted = rows + 1;
    struct buf row = {.task = task};
    int code = 0;
    vec_alloc(rows, PHYS_BYTES, b->n_rows, b->arena);
    vec_alloc(deleted, PHYS_BOOL, b->n_rows, b->arena);
    for (uint32_t k = 0; k < b->n_rows && !code; k++) {
        const struct scan_row *r = &scan->pending[k];
        struct lsm_found f = {.node = r->node, .block = r->block, .row = r->row, .file = r->file};
        struct bytes_view *view = (struct bytes_view *)rows->data + k;
        ((bool *)deleted->data)[k] = lsm_found_deleted(&f);
        if (r->node && !mem_node_inherits(r->node)) {
            *view = keep_bytes(task, scan, b, mem_node_row(r->node), r->node->row_len);
            continue;
        }
        buf_reset(&row);
        code = lsm_found_append(task, scan->snapshot, &f, scan->spec.schema, scan->spec.row_columns,
                                &row, err);
        *view = view_copy_slowly(task, b->arena, row.data, (uint32_t)row.len);
        task_tick(task, 1u + scan->spec.schema->n_columns / 4u);
    }
    buf_done(&row);
    return code;
}

int scan_emit_pending(struct task *task, struct lsm_scan *scan, struct mem_account *account,
                      struct batch **out, struct err *err)
{
    uint64_t long_bytes = scan->long_bytes;
    struct batch *b = begin_batch(scan, scan->n_pending, account);
    int code = reserve_batch(task, scan, b, long_bytes, err);
    uint32_t *rows = arena_alloc(b->arena, b->n_rows * sizeof *rows), in_blocks = 0;
    for (uint32_t k = 0; k < b->n_rows; k++) {
        rows[k] = scan->pending[k].row;
        in_blocks += scan->pending[k].block != NULL;
    }
    for (uint32_t i = 0; i < scan->spec.n_columns && code == 0; i++) {
        vec_alloc(&b->cols[i], (enum phys_kind)scan->columns[i].kind, b->n_rows, b->arena);
        b->cols[i].dec_scale = scan->columns[i].dec_scale;
        code = in_blocks ? gather_column(task, scan, i, rows, b, err) : 0;
        count_decoded(scan->counters, i, b->n_rows);
        task_tick(task, 1 + b->n_rows / 8);
    }
    if (code == 0 && in_blocks)
        code = gather_paged(task, scan, b, err);
    if (code == 0 && in_blocks < b->n_rows)
        code = gather_nodes(task, scan, b, err);
    if (code == 0 && scan->spec.with_row)
        code = gather_rows(task, scan, b, err);
    if (code) {
        batch_destroy(b);
        return code;
    }
    gather_extras(task, scan, b);
    settle_batch(b);
    scan->stats.rows_out += scan->n_pending;
    scan->n_pending = 0;
    *out = b;
    return 0;
}
