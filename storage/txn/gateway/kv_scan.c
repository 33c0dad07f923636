#include "storage/txn/gateway/kv_scan.h"

#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "base/runtime/scan_memory.h"
#include "storage/kv_lock_order.h"
#include "storage/kv_range.h"
#include "storage/kv_regions.h"
#include "storage/kv_scan_fill.h"
#include "storage/kv_scan_summary.h"
#include "storage/lsm/lsm_prefetch.h"
#include "storage/txn/gateway/kv_buffer_scan.h"
#include "storage/txn/gateway/kv_certify.h"
#include "storage/txn/gateway/kv_first_scan.h"
#include "storage/txn/gateway/kv_follower_int.h"
#include "storage/txn/gateway/kv_pieces.h"
#include "storage/txn/gateway/kv_sampler.h"

/* ---- opening -------------------------------------------------------------------------------- */

static int compare_points(const struct kv_span *a, const struct kv_span *b)
{
    return key_compare(a->start, a->start_len, b->start, b->start_len);
}

/* Ordered scans of points read them in key order: a merge sort, stable. */
static void sort_points(const struct kv_span *spans, uint32_t *order, uint32_t *scratch, uint32_t n,
                        bool reverse)
{
    if (n < 2)
        return;
    uint32_t half = n / 2, i = 0, j = half, k = 0;
    sort_points(spans, order, scratch, half, reverse);
    sort_points(spans, order + half, scratch, n - half, reverse);
    while (i < half && j < n) {
        int cmp = compare_points(&spans[order[i]], &spans[order[j]]);
        scratch[k++] = (reverse ? cmp >= 0 : cmp <= 0) ? order[i++] : order[j++];
    }
    while (i < half)
        scratch[k++] = order[i++];
    while (j < n)
        scratch[k++] = order[j++];
    memcpy(order, scratch, n * sizeof *order);
}

/* Order in which the spans are read, NULL = as given. */
static uint32_t *order_spans(struct kv_scan *scan)
{
    const struct kv_scan_spec *spec = scan->spec;
    bool points = spec->n_spans > 1 && spec->ordered;
    for (uint32_t i = 0; i < spec->n_spans && points; i++)
        points = spec->spans[i].point;
    if (!points)
        return NULL;
    uint32_t *order = arena_array(&scan->arena, uint32_t, spec->n_spans);
    uint32_t *scratch = arena_array(&scan->arena, uint32_t, spec->n_spans);
    for (uint32_t i = 0; i < spec->n_spans; i++)
        order[i] = i;
    sort_points(spec->spans, order, scratch, spec->n_spans, spec->reverse);
    return order;
}

/* How the spans of a scan are divided among its shards. */
struct span_routes {
    const uint32_t *order; /* From order_spans. */
    /* The only shard of each span, or -1 if it touches all. NULL if the table has one shard. */
    int *shards;
};

static struct span_routes route_spans(struct kv_scan *scan)
{
    const struct kv_scan_spec *spec = scan->spec;
    struct span_routes routes = {.order = order_spans(scan)};
    if (spec->schema->n_shards > 1 && spec->n_spans)
        routes.shards = arena_alloc(&scan->arena, spec->n_spans * sizeof *routes.shards);
    for (uint32_t i = 0; routes.shards && i < spec->n_spans; i++)
        routes.shards[i] = kv_schema_shard_of_span(spec->schema, &spec->spans[i]);
    return routes;
}

/* Whether a span may hold rows of the shard. */
static bool span_touches(const struct span_routes *routes, uint32_t span, int shard)
{
    return !routes->shards || routes->shards[span] < 0 || routes->shards[span] == shard;
}

static void add_spans(struct kv_scan *scan, struct kv_stream *s, const struct span_routes *routes,
                      uint32_t count)
{
    const struct kv_scan_spec *spec = scan->spec;
    const uint32_t *order = routes->order;
    uint32_t n = 0;
    s->spans = arena_alloc(&scan->arena, count * sizeof *s->spans);
    if (!spec->n_spans) {
        s->spans[n++] = (struct kv_span){.start = (const uint8_t *)""};
    } else {
        bool all = count == spec->n_spans;
        s->ordinals = all && !order ? NULL : arena_array(&scan->arena, uint32_t, count);
        for (uint32_t i = 0; i < spec->n_spans; i++) {
            uint32_t span = order ? order[i] : i;
            if (!all && !span_touches(routes, span, s->spec.shard))
                continue;
            if (s->ordinals)
                s->ordinals[n] = span;
            s->spans[n] = spec->spans[span];
            if (!s->spans[n].start)
                s->spans[n].start = (const uint8_t *)"";
            n++;
        }
    }
    s->spec.spans = s->spans;
    s->spec.n_spans = n;
}

static void add_stream(struct kv_scan *scan, uint16_t shard, const struct span_routes *routes)
{
    const struct kv_scan_spec *spec = scan->spec;
    uint32_t count = !spec->n_spans;
    for (uint32_t i = 0; i < spec->n_spans; i++)
        count += span_touches(routes, i, shard);
    if (!count)
        return;
    struct kv_stream *s = memset(&scan->streams[scan->n_streams++], 0, sizeof *s);
    assert(shard < spec->schema->n_shards);
    s->scan = scan;
    s->group = kv_group_of(scan->kv, spec->schema, shard);
    s->limit = spec->lock ? 0 : spec->limit_hint;
    s->spec = (struct txn_scan_spec){
        .schema = spec->schema,
        .column_ids = spec->column_ids,
        .n_columns = spec->n_columns,
        .n_tests = spec->n_tests,
        .tests = spec->tests,
        .with_key = scan->with_key,
        .with_span = spec->with_span,
        .reverse = spec->reverse,
        .shard = shard,
        .rows_wanted = s->limit <= BATCH_ROWS ? (uint32_t)s->limit : 0,
    };
    add_spans(scan, s, routes, count);
}

static int compare_streams(const void *left, const void *right)
{
    const struct kv_stream *a = left, *b = right;
    return a->group != b->group ? (int)a->group - (int)b->group : a->spec.shard - b->spec.shard;
}

/* Rows that may be locked come in the order in which kv_lock visits the groups (W7). */
static void order_for_locks(struct kv_scan *scan)
{
    for (struct kv_stream *s = scan->streams; s < scan->streams + scan->n_streams; s++)
        s->group = kv_lock_rank(scan->kv, s->spec.schema, s->spec.shard);
    qsort(scan->streams, scan->n_streams, sizeof *scan->streams, compare_streams);
}

static void add_streams(struct kv_scan *scan, uint32_t shard_count)
{
    const struct kv_scan_spec *spec = scan->spec;
    struct span_routes routes = route_spans(scan);
    bool is_one = routes.shards && spec->n_spans == 1 && routes.shards[0] >= 0;
    scan->streams = arena_alloc(&scan->arena, (is_one ? 1 : shard_count) * sizeof *scan->streams);
    for (uint32_t i = 0; i < shard_count; i++)
        add_stream(scan, spec->shards ? spec->shards[i] : (uint16_t)i, &routes);
    if (scan->n_streams > 1 && scan->txn && spec->with_key && !spec->shards && !scan->merges)
        order_for_locks(scan);
    scan->merges &= scan->n_streams > 1;
    for (uint32_t i = 0; scan->merges && i < scan->n_streams; i++)
        scan->streams[i].spec.peer_count = (uint16_t)(scan->n_streams - 1);

    if (kv_range_has_moved(scan->kv, spec->schema->id))
        for (uint32_t i = 0; i < scan->n_streams; i++)
            kv_pieces_route(&scan->streams[i]);
}

static int enroll_streams(struct task *task, struct kv_scan *scan, struct err *err)
{
    uint32_t *groups = arena_array(&scan->arena, uint32_t, kv_scan_count_leaves(scan) + 1), n = 0;
    for (const struct kv_stream *s = kv_scan_first_leaf(scan); s; s = kv_scan_next_leaf(s))
        groups[n++] = s->group;
    return kv_serial_enroll(task, scan->txn, groups, n, err);
}

int kv_scan_prepare_leaves(struct task *task, struct kv_scan *scan, struct err *err)
{
    int code = 0;
    if (scan->deferred_read)
        code = kv_first_scan_prepare(task, scan, err);
    else
        kv_scan_take_leases(scan);
    if (!code && scan->txn && scan->txn->ssi.serial && !kv_is_temp(scan->spec->schema->id))
        code = enroll_streams(task, scan, err);
    return code ? code : kv_scan_request_read_indexes(task, scan, err);
}

int kv_scan_open(struct task *task, struct kv *kv, struct kv_txn *txn, const struct kv_read *read,
                 const struct kv_scan_spec *spec, struct kv_scan **out, struct err *err)
{
    if (spec->lock && !txn)
        return err_set(err, ERR_INTERNAL_ERROR, "a locking scan can run only on the gateway node");
    uint32_t n = spec->shards ? spec->n_shards : spec->schema->n_shards;
    assert(read->read_ts); /* kv_stmt_begin gave it */
    struct kv_scan *scan = mem_zalloc(1, sizeof *scan);
    arena_init(&scan->arena, mem_budget_for_arena(BUDGET_STATEMENTS));
    scan->kv = kv;
    scan->txn = txn;
    scan->read = *read;
    scan->spec = spec;
    scan->merges = spec->ordered && n > 1;
    scan->with_key = spec->with_key || scan->merges || spec->lock;
    if (txn)
        txn->retry = KV_RETRY_NONE;
    if (txn && txn->ssi.serial)
        kv_serial_use(txn, spec->schema);
    if (txn && txn->sample)
        kv_sampler_note_scan(txn, spec);
    if (txn && txn->reads.deferred == read)
        scan->deferred_read = read;
    add_streams(scan, n);
    int code = kv_buffer_scan_answer(scan) ? 0 : kv_scan_prepare_leaves(task, scan, err);
    if (code) {
        kv_scan_close(task, scan);
        return code;
    }
    if (scan->n_streams > 1 && !scan->merges)
        kv_streams_start(task, scan, 0);
    *out = scan;
    return 0;
}

/* ---- rows ----------------------------------------------------------------------------------- */

/* Local streams are read one after another, and each may have only a key or two. If the one before
 * `next` has waited for the disk, this opens the following ones and prefetches for them
 * together. */
static int prefetch_streams(struct task *task, struct kv_scan *scan, uint32_t next, struct err *err)
{
    if (next + 1 >= scan->n_streams || next < scan->prefetched_streams || !scan->spec->n_spans ||
        !lsm_scan_has_waited(txn_scan_tablet(scan->streams[next - 1].local)))
        return 0;
    struct lsm_scan *tablets[SST_PREFETCH_ITEMS_MAX];
    uint32_t n = 0;
    for (uint32_t spans = 0; next + n < scan->n_streams && spans < SST_PREFETCH_ITEMS_MAX; n++) {
        struct kv_stream *s = &scan->streams[next + n];
        int code = kv_stream_open(task, s, err);
        if (code)
            return code;
        tablets[n] = s->given || s->done ? NULL : txn_scan_tablet(s->local);
        spans += s->local ? s->spec.n_spans : 1;
    }
    scan->prefetched_streams = next + lsm_prefetch_scans(task, tablets, n);
    return 0;
}

static int next_in_turn(struct task *task, struct kv_scan *scan, uint32_t rows_max,
                        struct batch **out, struct err *err)
{
    *out = NULL;
    while (scan->at_stream < scan->n_streams) {
        struct kv_stream *s = &scan->streams[scan->at_stream];
        *out = s->batch; /* next_gathered had no room for it. */
        s->batch = NULL;
        int code = *out ? 0 : kv_stream_next(task, s, rows_max, out, err);
        if (code || *out)
            return code;
        code = prefetch_streams(task, scan, ++scan->at_stream, err);
        if (code)
            return code;
    }
    return 0;
}

static const struct bytes_view *stream_key(const struct kv_scan *scan, const struct kv_stream *s)
{
    const struct bytes_view *keys = s->batch->cols[scan->spec->n_columns].data;
    return &keys[batch_row(s->batch, s->at_row)];
}

int kv_stream_fill(struct task *task, struct kv_stream *s, struct err *err)
{
    if (s->batch && s->at_row < batch_count(s->batch))
        return 0;
    batch_destroy(s->batch);
    s->batch = NULL;
    s->at_row = 0;
    int code = kv_stream_next(task, s, s->merge_rows, &s->batch, err);
    s->merge_rows = s->merge_rows < BATCH_ROWS / 2 ? 2 * s->merge_rows : BATCH_ROWS;
    for (uint32_t c = 0; !code && s->batch && c < s->batch->n_cols; c++)
        vec_flatten(&s->batch->cols[c], s->batch->sel, s->batch->n_sel, s->batch->arena);
    return code;
}

struct batch *kv_scan_create_batch(const struct kv_scan *scan, bool with_span, uint32_t rows)
{
    const struct kv_scan_spec *spec = scan->spec;
    struct batch *out = batch_create((uint32_t)spec->n_columns + scan->with_key + with_span, NULL);
    uint32_t c = 0;
    for (; c < spec->n_columns; c++) {
        int at = kv_schema_column(spec->schema, spec->column_ids[c]);
        vec_alloc(&out->cols[c], spec->schema->columns[at].kind, rows, out->arena);
        out->cols[c].dec_scale = spec->schema->columns[at].dec_scale;
    }
    if (scan->with_key)
        vec_alloc(&out->cols[c++], PHYS_BYTES, rows, out->arena);
    if (with_span)
        vec_alloc(&out->cols[c++], PHYS_INT32, rows, out->arena);
    return out;
}

static void set_rows(struct batch *batch, uint32_t n)
{
    batch->n_rows = n;
    for (uint32_t c = 0; c < batch->n_cols; c++)
        batch->cols[c].n = n;
}

/* Returns whether the scan may read beyond a short batch. With tests, the next row of a range could
 * be far away. */
static bool may_gather(const struct kv_scan *scan)
{
    const struct kv_scan_spec *spec = scan->spec;
    bool has_pieces =
        scan->n_streams && scan->streams->pieces && !kv_pieces_are_lazy(scan->streams);
    return (scan->n_streams > 1 || has_pieces) && spec->n_spans &&
           (spec->spans->point || !spec->n_tests) && OPTIMIZATION(gathered_shard_rows);
}

uint64_t kv_scan_flatten_batch(struct batch *batch)
{
    uint64_t bytes = 0;
    for (struct vec *v = batch->cols; v < batch->cols + batch->n_cols; v++) {
        vec_flatten(v, batch->sel, batch->n_sel, batch->arena);
        for (uint32_t i = 0; v->kind == PHYS_BYTES && i < batch_count(batch); i++)
            if (!vec_is_null(v, batch_row(batch, i)))
                bytes += ((const struct bytes_view *)v->data)[batch_row(batch, i)].len;
    }
    return bytes;
}

static void append_rows(struct batch *to, const struct batch *from)
{
    for (uint32_t c = 0; c < to->n_cols; c++) {
        for (uint32_t i = 0; i < batch_count(from); i++) {
            struct datum value = vec_datum(&from->cols[c], batch_row(from, i));
            vec_put(&to->cols[c], to->n_rows + i, &value, to->arena);
        }
    }
    to->n_rows += batch_count(from);
}

/* Acts as next_in_turn, but combines the short batches of consecutive shards. The consumer then
 * makes one lookup, lock request or write for all of them. */
static int next_gathered(struct task *task, struct kv_scan *scan, uint32_t rows_max,
                         struct batch **out, struct err *err)
{
    enum { BATCHES_MAX = 64, SHORT_ROWS = 64, BYTES_MAX = 128 << 10 };
    struct batch *batches[BATCHES_MAX], *next = NULL;
    uint32_t count = 0, rows = 0, room = rows_max < KV_ORDERED_ROWS ? rows_max : KV_ORDERED_ROWS;
    uint64_t bytes = 0;
    int code = 0;
    while (count < BATCHES_MAX && rows < room &&
           !(code = next_in_turn(task, scan, rows_max - rows, &next, err)) && next) {
        if (batch_count(next) > SHORT_ROWS || rows + batch_count(next) > room ||
            (bytes += kv_scan_flatten_batch(next)) > BYTES_MAX)
            break;
        rows += batch_count(next);
        batches[count++] = next;
        next = NULL;
    }
    if (!code && count && next)
        scan->streams[scan->at_stream].batch = next;
    if (!code && count <= 1) {
        *out = count ? batches[0] : next;
        return 0;
    }
    *out = code ? NULL : kv_scan_create_batch(scan, scan->spec->with_span, rows);
    for (uint32_t i = 0; i < count; i++) {
        if (*out)
            append_rows(*out, batches[i]);
        batch_destroy(batches[i]);
    }
    return code;
}

static bool precedes(const struct kv_scan *scan, const struct kv_stream *a,
                     const struct kv_stream *b)
{
    int cmp = view_compare(stream_key(scan, a), stream_key(scan, b));
    return scan->spec->reverse ? cmp > 0 : cmp < 0;
}

static void sift_down(struct kv_scan *scan, uint32_t at)
{
    struct kv_stream **heap = scan->heap, *moved = heap[at];
    for (uint32_t child; (child = 2 * at + 1) < scan->heap_count; at = child) {
        child += child + 1 < scan->heap_count && precedes(scan, heap[child + 1], heap[child]);
        if (!precedes(scan, heap[child], moved))
            break;
        heap[at] = heap[child];
    }
    heap[at] = moved;
}

/* Reads the first rows of every stream. Hashing spreads the requested `rows` evenly,
 * so each stream begins with about its share. A remote one asks for more, to save round trips. */
static int begin_merge(struct task *task, struct kv_scan *scan, uint32_t rows, struct err *err)
{
    enum { REMOTE_SPARE_ROWS = 16 };
    const struct kv_scan_spec *spec = scan->spec;
    bool is_short = OPTIMIZATION_CHOOSES(small_merge_requests,
                                         (rows < BATCH_ROWS || spec->limit_hint == rows) &&
                                             !(spec->n_spans && spec->spans[0].point));
    uint32_t share = 1 + (rows + rows / 2) / scan->n_streams;
    share = share < rows ? share : rows;
    for (uint32_t i = 0; i < scan->n_streams; i++)
        scan->streams[i].merge_rows = is_short ? share : BATCH_ROWS;
    if (scan->n_streams > 1)
        kv_streams_start(task, scan, is_short ? share + REMOTE_SPARE_ROWS : 0);
    scan->heap = arena_array(&scan->arena, struct kv_stream *, scan->n_streams);
    for (struct kv_stream *s = scan->streams; s < scan->streams + scan->n_streams; s++) {
        int code = kv_stream_fill(task, s, err);
        if (!code)
            code = prefetch_streams(task, scan, (uint32_t)(s - scan->streams) + 1, err);
        if (code)
            return code;
        if (s->batch)
            scan->heap[scan->heap_count++] = s;
    }
    for (uint32_t i = scan->heap_count / 2; i-- > 0;)
        sift_down(scan, i);
    return 0;
}

/* The stream with the next row in key order, NULL at the end. */
static int choose_stream(struct task *task, struct kv_scan *scan, struct kv_stream **best,
                         struct err *err)
{
    *best = NULL;
    int code = scan->heap_count ? kv_stream_fill(task, scan->heap[0], err) : 0;
    if (code || !scan->heap_count)
        return code;
    if (!scan->heap[0]->batch)
        scan->heap[0] = scan->heap[--scan->heap_count];
    sift_down(scan, 0);
    *best = scan->heap_count ? scan->heap[0] : NULL;
    return 0;
}

/* Returns the stream that has the start key of a forward range, if it is read without a request. */
static struct kv_stream *find_start_stream(struct kv_scan *scan)
{
    const struct kv_scan_spec *spec = scan->spec;
    if (scan->n_streams < 2 || spec->n_spans != 1 || !spec->spans->start_len || spec->reverse ||
        spec->lock || scan->read.isolation == KV_SERIALIZABLE || !OPTIMIZATION(first_row_shard))
        return NULL;
    struct kv_span start = *spec->spans;
    start.end = start.start;
    start.end_len = start.start_len;
    int shard = kv_schema_shard_of_span(spec->schema, &start);
    struct kv_stream *found = NULL;
    for (struct kv_stream *s = scan->streams; s < scan->streams + scan->n_streams; s++) {
        if (s->opened || s->is_combined)
            return NULL;
        if (s->spec.shard == shard)
            found = s;
    }
    const struct txn_group *group = found ? txn_local_group(scan->kv, found->group) : NULL;
    return group && (group->leading || kv_stream_prefers_follower(found)) ? found : NULL;
}

/* Sets *first to the stream with the first row if no other shard can have an earlier key, as when
 * the search for the least a > 7 finds an 8. Otherwise the merge starts with what was read here. */
static int try_start_stream(struct task *task, struct kv_scan *scan, struct kv_stream **first,
                            struct err *err)
{
    struct kv_stream *s = find_start_stream(scan);
    if (!s)
        return 0;
    s->merge_rows = 1;
    int code = kv_stream_fill(task, s, err);
    if (code || !s->batch)
        return code;
    struct kv_span earlier = *scan->spec->spans;
    earlier.end = view_data(stream_key(scan, s));
    earlier.end_len = stream_key(scan, s)->len;
    if (kv_schema_shard_of_span(scan->spec->schema, &earlier) == s->spec.shard)
        *first = s;
    return 0;
}

static int next_merged(struct task *task, struct kv_scan *scan, uint32_t rows_max,
                       struct batch **out, struct err *err)
{
    uint32_t rows = rows_max && rows_max < BATCH_ROWS ? rows_max : BATCH_ROWS, n = 0;
    struct kv_stream *first = NULL;
    int code = scan->heap || rows > 1 ? 0 : try_start_stream(task, scan, &first, err);
    if (!code && !first && !scan->heap)
        code = begin_merge(task, scan, rows, err);
    struct batch *batch = kv_scan_create_batch(scan, scan->spec->with_span, rows);
    size_t bytes_max = batch->arena->total_bytes + scan_memory_allowance(0);
    while (!code && n < rows && batch->arena->total_bytes < bytes_max) {
        struct kv_stream *s = first;
        code = first ? 0 : choose_stream(task, scan, &s, err);
        if (code || !s)
            break;
        uint32_t row = batch_row(s->batch, s->at_row++);
        for (uint32_t c = 0; c < batch->n_cols; c++) {
            struct datum value = vec_datum(&s->batch->cols[c], row);
            vec_put_slowly(task, &batch->cols[c], n, &value, batch->arena);
        }
        n++;
    }
    set_rows(batch, n);
    if (code || !n) {
        batch_destroy(batch);
        batch = NULL;
    }
    *out = batch;
    return code;
}

void kv_scan_fill_batches(struct kv_scan *scan)
{
    assert(scan->spec->ordered && scan->with_key && !scan->begun);
    scan->merges = scan->n_streams > 0;
}

/* ---- locking -------------------------------------------------------------------------------- */

/* Columns of the lock request: the output's, then those the tests need. */
static uint32_t *list_lock_columns(struct kv_scan *scan)
{
    const struct kv_scan_spec *spec = scan->spec;
    uint32_t *ids = arena_array(&scan->arena, uint32_t, (size_t)spec->n_columns + spec->n_tests);
    if (spec->n_columns)
        memcpy(ids, spec->column_ids, spec->n_columns * sizeof *ids);
    for (uint32_t i = 0; i < spec->n_tests; i++)
        ids[spec->n_columns + i] = spec->tests[i].column_id;
    return ids;
}

static bool changed_row_passes(const struct kv_scan_spec *spec, const struct batch *changed,
                               uint32_t row)
{
    struct datum values[spec->schema->n_columns];
    for (uint32_t i = 0; i < spec->n_tests; i++) {
        int at = kv_schema_column(spec->schema, spec->tests[i].column_id);
        values[at] = vec_datum(&changed->cols[spec->n_columns + i], row);
    }
    return kv_schema_tests_pass(spec->schema, spec->tests, spec->n_tests, values);
}

static uint32_t put_locked(struct task *task, const struct kv_scan *scan, const struct batch *found,
                           const struct batch *changed, const uint8_t *results, struct batch *out)
{
    const struct kv_scan_spec *spec = scan->spec;
    uint32_t n = 0;
    for (uint32_t i = 0; i < batch_count(found); i++) {
        bool new_version = results[i] == KV_ROW_CHANGED;
        if ((results[i] != KV_ROW_OK && !new_version) ||
            (new_version && !changed_row_passes(spec, changed, i)))
            continue;
        for (uint32_t c = 0; c < out->n_cols; c++) {
            struct datum value = new_version && c < spec->n_columns
                                     ? vec_datum(&changed->cols[c], i)
                                     : vec_datum(&found->cols[c], batch_row(found, i));
            vec_put_slowly(task, &out->cols[c], n, &value, out->arena);
        }
        n++;
    }
    return n;
}

/* Locks each row found and puts its latest version in place of what the snapshot showed. */
static int lock_batch(struct task *task, struct kv_scan *scan, struct batch *take_found,
                      struct batch **out, struct err *err)
{
    const struct kv_scan_spec *spec = scan->spec;
    uint32_t n = batch_count(take_found);
    struct batch *changed = NULL, *batch = kv_scan_create_batch(scan, spec->with_span, n);
    assert(scan->txn && scan->with_key && n <= BATCH_ROWS);
    struct bytes_view *keys = arena_array(batch->arena, struct bytes_view, n);
    uint8_t *results = arena_array(batch->arena, uint8_t, n);
    for (uint32_t c = 0; c < take_found->n_cols; c++)
        vec_flatten(&take_found->cols[c], take_found->sel, take_found->n_sel, take_found->arena);
    for (uint32_t i = 0; i < n; i++)
        keys[i] = vec_datum(&take_found->cols[spec->n_columns], batch_row(take_found, i)).u.bytes;
    struct kv_lock_request request = {
        .schema = spec->schema,
        .read = &scan->read,
        .mode = spec->lock,
        .wait = spec->wait,
        .same_row = true,
        .n_rows = n,
        .keys = keys,
        .column_ids = list_lock_columns(scan),
        .n_columns = (uint16_t)(spec->n_columns + spec->n_tests),
    };
    int code = kv_lock(task, scan->txn, &request, results, &changed, err);
    if (!code)
        set_rows(batch, put_locked(task, scan, take_found, changed, results, batch));
    batch_destroy(changed);
    batch_destroy(take_found);
    if (code || !batch->n_rows) {
        batch_destroy(batch);
        batch = NULL;
    }
    *out = batch;
    return code;
}

/* Takes the key column off that only the scan itself needed. */
static void strip_key(const struct kv_scan *scan, struct batch *batch)
{
    const struct kv_scan_spec *spec = scan->spec;
    if (!batch || spec->with_key || !scan->with_key)
        return;
    assert(batch->n_cols == spec->n_columns + 1u + spec->with_span);
    if (spec->with_span)
        batch->cols[spec->n_columns] = batch->cols[spec->n_columns + 1u];
    batch->n_cols--;
}

/* A consumer whose first request is for a few rows will probably stop soon, as under a LIMIT with a
 * filter between. */
static void expect_few_rows(struct kv_scan *scan, uint32_t rows)
{
    enum { SPARE_ROWS = 16 };
    for (uint32_t i = 0; i < scan->n_streams; i++) {
        struct kv_stream *s = &scan->streams[i];
        if ((!s->opened || s->pieces) && !s->limit && !s->spans[0].point)
            s->spec.rows_wanted = rows + SPARE_ROWS;
    }
}

void kv_scan_prefetch(struct task *task, struct kv_scan *scan, uint32_t rows)
{
    assert(!scan->begun && !scan->deferred_read && !scan->lock_ahead_mode);
    if (scan->is_read_ahead)
        return;

    if (rows && rows < OPTIMIZATION(short_scan_rows))
        expect_few_rows(scan, rows);
    kv_streams_start(task, scan, 0);
}

static struct batch *take_ready(struct kv_scan *scan)
{
    const struct kv_ready_batch *first = scan->ready;
    if (!first)
        return NULL;
    scan->ready = first->next;
    return first->batch;
}

int kv_scan_next(struct task *task, struct kv_scan *scan, uint32_t rows_max, struct batch **out,
                 struct err *err)
{
    if (scan->is_read_ahead) {
        *out = take_ready(scan);
        return 0;
    }

    struct batch *batch;
    uint32_t rows = rows_max && rows_max < BATCH_ROWS ? rows_max : BATCH_ROWS;
    if (!scan->begun && rows < OPTIMIZATION(short_scan_rows))
        expect_few_rows(scan, rows);
    scan->begun = true;
    for (;;) {
        int code = scan->merges       ? next_merged(task, scan, rows, &batch, err)
                   : may_gather(scan) ? next_gathered(task, scan, rows, &batch, err)
                                      : next_in_turn(task, scan, rows, &batch, err);
        if (!code && batch && scan->spec->lock) {
            code = lock_batch(task, scan, batch, &batch, err);
            if (!code && !batch)
                continue; /* every row of it was gone or skipped */
        }
        if (code)
            return code;
        break;
    }
    strip_key(scan, batch);
    scan_memory_charge_batch(batch);
    if (batch)
        scan->stats.rows_out += batch_count(batch);
    *out = batch;
    return 0;
}

void kv_scan_allow_summaries(struct kv_scan *scan)
{
    scan->may_summarize = true;
}

uint64_t kv_scan_omitted_rows(const struct kv_scan *scan)
{
    return scan->omitted_rows;
}

void kv_scan_stats_get(const struct kv_scan *scan, struct kv_scan_stats *out)
{
    *out = scan->stats;
    for (const struct kv_stream *s = kv_scan_first_leaf(scan); s; s = kv_scan_next_leaf(s)) {
        if (s->local)
            txn_scan_stats_add(s->local, out);
        if (s->temp.rows)
            lsm_scan_stats_add(s->temp.rows, out);
    }
    out->rows_out = scan->stats.rows_out;
    out->tablets = scan->n_streams + scan->further_tablets;
}

static void close_streams(struct task *task, struct kv_scan *scan)
{
    while (scan->ready)
        batch_destroy(take_ready(scan));
    for (uint32_t i = 0; i < scan->n_streams; i++)
        kv_stream_close(task, &scan->streams[i]);
}

void kv_scan_rewind(struct task *task, struct kv_scan *scan)
{
    assert(!scan->omitted_rows);
    close_streams(task, scan);
    scan->begun = false;
    scan->n_streams = scan->at_stream = scan->prefetched_streams = scan->further_tablets = 0;
    scan->heap = NULL;
    scan->heap_count = 0;

    /* The planner learns from the counts of rows, so only the traffic still counts. */
    scan->stats = (struct kv_scan_stats){.remote_requests = scan->stats.remote_requests,
                                         .remote_bytes = scan->stats.remote_bytes};
    add_streams(scan, scan->spec->shards ? scan->spec->n_shards : scan->spec->schema->n_shards);
}

void kv_scan_close(struct task *task, struct kv_scan *scan)
{
    close_streams(task, scan);
    arena_done(&scan->arena);
    free(scan);
}
