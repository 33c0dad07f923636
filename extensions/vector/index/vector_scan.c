/* vector_scan.c: the VECTOR_SCAN operator, which returns a table's rows by approximate distance.
 *
 * It works in rounds. A round takes candidates from the index (vector_search.h), fetches and
 * filters their rows, and returns the nearest by their exact distance. The first round has the rows
 * that the LIMIT needs, and later rounds grow.
 *
 * The child is an exact search, which returns keys. It takes over when the index has no more
 * entries or cannot rank them, when memory is short, or when the index would cost more.
 *
 * Invariants:
 * 1. Read to its end, the operator returns every row that passes the filter and the cutoff exactly
 *    once. With a cutoff, it may leave out rows whose distance is NaN.
 * 2. The rows of a round are sorted. A later round may have nearer rows, unless the search is
 *    exhaustive. Each round of such a search ends with a sweep.
 */
#include "extensions/vector/index/vector_scan.h"

#include <math.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/runtime/compute.h"
#include "executor/exec_int.h"
#include "extensions/vector/index/vector_class.h"
#include "extensions/vector/index/vector_search.h"
#include "extensions/vector/vector.h"
#include "planner/plan/plan_index.h"
#include "storage/kv_serial.h"
#include "types/expr/host.h"
#include "types/type/bit.h"
#include "types/type/float_rank.h"
#include "types/type/sort.h"

enum { AIM_MIN = 10, AIM_MAX = 1 << 15, GROWTH = 4, FETCH_ROWS = 256 };
enum { PATIENCE_MAX = 1000 }; /* The largest value of hnsw.ef_search. */

enum phase { NOT_STARTED, APPROXIMATE, EXACT, ENDED };

struct found_row {
    uint64_t rank;
    struct datum *values; /* The fetched columns, the key and the distance. */
};

struct vector_scan_op {
    struct op op;
    const struct plan_vector_scan *plan;
    struct program query, distance, filter, cutoff, limit, offset;
    enum phase phase;
    bool is_exhaustive;
    bool has_met_cutoff; /* The row at `position` has failed the cutoff, and one round remains. */
    struct vector_search search;
    struct arena arena; /* It holds the search and the found rows. */
    struct buf spans;   /* The keys to fetch next. */
    struct buf found;   /* An array of struct found_row. */
    /* The found rows before `position` have been returned, and the round ends at `round_end`. */
    size_t position, round_end;
    double wanted; /* The number of rows of this round and the earlier ones. */
    uint64_t fetched;
    struct hashmap returned; /* The keys of the rows that were returned before the exact search. */
    struct arena returned_arena;
};

static struct found_row *found_rows(const struct vector_scan_op *v)
{
    return (void *)v->found.data;
}

static size_t count_found(const struct vector_scan_op *v)
{
    return v->found.len / sizeof(struct found_row);
}

static void count_reads(struct plan_actual *actual, const struct kv_scan_stats *stats)
{
    actual->blocks_read += stats->blocks_read;
    actual->blocks_from_disk += stats->blocks_from_disk;
    actual->remote_requests += stats->remote_requests;
    actual->network_bytes += stats->remote_bytes;
}

static void forget_rows(struct vector_scan_op *v)
{
    vector_search_close(&v->search);
    arena_reset(&v->arena);
    buf_reset(&v->spans);
    buf_reset(&v->found);
    v->position = v->round_end = 0;
}

static void switch_to_exact(struct vector_scan_op *v)
{
    for (size_t i = 0; i < v->position && !compute_over(1); i++) {
        const struct bytes_view *key = &found_rows(v)[i].values[v->plan->columns.n].u.bytes;
        hashmap_put(&v->returned, arena_memdup(&v->returned_arena, view_data(key), key->len),
                    key->len, v);
    }
    forget_rows(v);
    v->phase = EXACT;
}

/* ---- fetching rows ---- */

static int keep_rows(struct vector_scan_op *v, struct batch *b, struct err *err)
{
    const uint32_t type = TYPE_FLOAT8;
    uint32_t count;
    struct vec distances;
    if (v->filter.exec && v->phase == APPROXIMATE &&
        program_filter(v->op.x, &v->filter, b, BATCH_ROWS, &count, err))
        return err->code;
    if (!batch_count(b))
        return 0;
    for (uint32_t c = 0; c < b->n_cols; c++)
        vec_flatten(&b->cols[c], b->sel, b->n_sel, b->arena);
    if (programs_eval(v->op.x, &v->distance, 1, &type, b, &distances, &count, err))
        return err->code;
    for (uint32_t i = 0; i < count; i++) {
        struct datum distance = vec_datum(&distances, batch_row(b, i));
        if (v->phase == APPROXIMATE && (distance.null || isnan(distance.u.f64)))
            continue; /* The exact search returns such rows last. */
        struct found_row row = {distance.null ? UINT64_MAX : float_rank(distance.u.f64) - 1,
                                arena_array(&v->arena, struct datum, b->n_cols + 1)};
        for (uint32_t c = 0; c < b->n_cols; c++) {
            struct datum value = vec_datum(&b->cols[c], batch_row(b, i));
            row.values[c] = compute_copy_datum(&value, &v->arena);
        }
        row.values[b->n_cols] = distance;
        buf_put(&v->found, &row, sizeof row);
    }
    return mem_is_over(v->arena.account) ? exec_no_memory(v->op.x, "a vector search", err)
                                         : compute_check(count, err);
}

static int fetch_some(struct vector_scan_op *v, const struct kv_span *spans, uint32_t count,
                      struct err *err)
{
    struct exec *x = v->op.x;
    struct kv_scan_spec spec = {.schema = x->plan->schemas[v->plan->table_schema],
                                .column_ids =
                                    plan_at(&x->plan->plan, v->plan->columns.at, uint32_t),
                                .n_columns = (uint16_t)v->plan->columns.n,
                                .spans = spans,
                                .n_spans = count,
                                .with_key = true};
    struct kv_scan *scan;
    struct kv_scan_stats stats;
    int rc = kv_scan_open(x->env.task, x->env.kv, x->env.txn, &x->read, &spec, &scan, err);
    if (rc)
        return rc;
    while (!rc) {
        struct batch *b = NULL;
        rc = kv_scan_next(x->env.task, scan, BATCH_ROWS, &b, err);
        if (rc || !b)
            break;
        b = batch_charged(x, b);
        rc = keep_rows(v, b, err);
        batch_destroy(b);
    }
    kv_scan_stats_get(scan, &stats);
    count_reads(&v->op.actual, &stats);
    kv_scan_close(x->env.task, scan);
    v->fetched += count;
    v->op.actual.asked += count;
    return rc;
}

/* Returns how many rows to fetch at once. Wide rows must not exhaust the memory. */
static uint32_t count_fetch_rows(const struct vector_scan_op *v)
{
    enum { FETCH_BYTES = 256 << 10 };
    return (uint32_t)fmin(FETCH_ROWS, 1 + FETCH_BYTES / (1 + (double)v->plan->op.work.width));
}

static int compare_rows(const void *a, const void *b, void *key_column)
{
    const struct found_row *x = a, *y = b;
    uint32_t key = *(const uint32_t *)key_column;
    if (x->rank != y->rank)
        return x->rank < y->rank ? -1 : 1;
    return view_compare(&x->values[key].u.bytes, &y->values[key].u.bytes);
}

/* Adds the rows of v->spans to the found rows, and sorts those that have not been returned. */
static int fetch_rows(struct vector_scan_op *v, struct err *err)
{
    const struct kv_span *spans = (void *)v->spans.data;
    uint32_t count = (uint32_t)(v->spans.len / sizeof *spans), step = count_fetch_rows(v);
    uint32_t key_column = v->plan->columns.n;
    for (uint32_t at = 0; at < count; at += step) {
        if (v->phase == APPROXIMATE && !mem_has_room(v->arena.account, v->arena.total_bytes)) {
            switch_to_exact(v);
            return 0;
        }
        if (fetch_some(v, spans + at, count - at < step ? count - at : step, err))
            return err->code;
    }
    buf_reset(&v->spans);
    if (count && count_found(v))
        sort_items(found_rows(v) + v->position, count_found(v) - v->position,
                   sizeof(struct found_row), compare_rows, &key_column);
    return compute_check(0, err);
}

/* ---- rounds ---- */

static int run_exact_round(struct vector_scan_op *v, struct err *err)
{
    struct batch *keys;
    forget_rows(v);
    if (op_next(v->op.child[0], (uint32_t)fmin(v->wanted, count_fetch_rows(v)), &keys, err))
        return err->code;
    if (!keys) {
        v->phase = ENDED;
        return 0;
    }
    for (uint32_t i = 0; i < batch_count(keys); i++) {
        struct bytes_view key = vec_datum(&keys->cols[0], batch_row(keys, i)).u.bytes;
        struct kv_span span = {.start = arena_memdup(&v->arena, view_data(&key), key.len),
                               .start_len = key.len,
                               .point = true};
        if (!hashmap_get(&v->returned, span.start, span.start_len))
            buf_put(&v->spans, &span, sizeof span);
    }
    batch_destroy(keys);
    int rc = fetch_rows(v, err);
    v->round_end = count_found(v);
    return rc;
}

/* Returns how many candidates will probably yield the wanted rows. */
static double choose_aim(const struct vector_scan_op *v)
{
    double last = v->search.aim, found = (double)count_found(v);
    if (!last)
        return fmax(v->wanted, AIM_MIN);
    double expected = v->wanted * (double)v->fetched / fmax(found, 1);
    return ceil(fmin(fmax(expected, 1.25 * last), GROWTH * last));
}

static int read_partitions(struct vector_scan_op *v, uint32_t count, uint64_t entries_max,
                           bool *is_full, struct err *err)
{
    struct vector_search *search = &v->search;
    uint64_t entries = search->entries_read, unread = search->unread_count;
    if (vector_search_read(search, count, entries_max, is_full, err))
        return err->code;
    count_reads(&v->op.actual, &search->stats);
    v->op.actual.scanned += search->entries_read - entries;
    v->op.actual.partitions += unread - search->unread_count;
    return 0;
}

static int fetch_best(struct vector_scan_op *v, double aim, struct err *err)
{
    struct vector_search *search = &v->search;
    double entries_max =
        ((double)v->plan->exact_us - aim * (double)v->plan->row_us) / (double)v->plan->entry_us;
    bool gives_up = aim > AIM_MAX || entries_max < (double)search->entries_read ||
                    !vector_search_aim(search, (uint32_t)aim);
    while (!gives_up) {
        uint32_t count = vector_search_lacks(search);
        if (!count) {
            vector_search_take_best(search, &v->spans);
            return fetch_rows(v, err);
        }
        if (read_partitions(v, count, (uint64_t)entries_max, &gives_up, err))
            return err->code;
    }
    switch_to_exact(v);
    return 0;
}

static float score_at(const struct vector_scan_op *v, size_t position)
{
    enum ann_metric metric = v->search.index.space.metric;
    double distance = found_rows(v)[position].values[v->plan->columns.n + 1].u.f64;
    return (float)(metric == ANN_L2       ? distance * distance
                   : metric == ANN_COSINE ? 2 * distance
                                          : distance);
}

/* Finds all remaining rows whose scores are at most `score`, and some others. */
static int fetch_all_within(struct vector_scan_op *v, float score, struct err *err)
{
    struct vector_search *search = &v->search;
    struct vector_sweep sweep = {.score = score,
                                 .spans = &v->spans,
                                 .row_cost = (double)(v->plan->row_us / v->plan->entry_us),
                                 .entries_max = (double)(v->plan->exact_us / v->plan->entry_us)};
    uint64_t entries = search->entries_read;
    bool gives_up = false;
    while (!gives_up && sweep.position < search->directory->count) {
        if (vector_search_sweep(search, &sweep, &gives_up, err))
            return err->code;
        count_reads(&v->op.actual, &search->stats);
    }
    v->op.actual.scanned += search->entries_read - entries;
    v->op.actual.partitions += sweep.position;
    if (!gives_up)
        return fetch_rows(v, err);
    switch_to_exact(v);
    return 0;
}

/* The LIMIT is not filled, so no row within the cutoff may be missed. The round includes the row
 * that has failed the cutoff, and therefore ends the scan. */
static int run_last_round(struct vector_scan_op *v, struct err *err)
{
    int rc = fetch_all_within(v, score_at(v, v->position), err);
    v->round_end = count_found(v);
    return rc;
}

/* Fetches the rows that may well be nearer than the round's last row. */
static int fetch_rivals(struct vector_scan_op *v, struct err *err)
{
    struct vector_search *search = &v->search;
    while (v->phase == APPROXIMATE) {
        vector_search_take_rivals(search, score_at(v, v->round_end - 1), &v->spans);
        int rc = fetch_rows(v, err);
        if (rc || v->phase != APPROXIMATE)
            return rc;
        float score = score_at(v, v->round_end - 1);
        if (!ann_space_can_rank(&search->index.space, search->query, score))
            switch_to_exact(v);
        else if (!vector_search_is_crowded(search, score))
            break;
        else if (fetch_best(v, search->kept_max, err))
            return err->code;
    }
    return 0;
}

static int run_approximate_round(struct vector_scan_op *v, struct err *err)
{
    while (v->phase == APPROXIMATE &&
           ((double)count_found(v) < v->wanted || v->search.aim < v->wanted))
        if (fetch_best(v, choose_aim(v), err))
            return err->code;
    if (v->phase != APPROXIMATE)
        return 0;
    v->round_end = (size_t)v->wanted;
    return v->is_exhaustive ? fetch_all_within(v, score_at(v, v->round_end - 1), err)
                            : fetch_rivals(v, err);
}

/* ---- starting ---- */

/* Reads an integer or a boolean. Leaves *out unchanged if there is no session. */
static int read_setting(struct vector_scan_op *v, const char *name, uint32_t *out, struct err *err)
{
    struct expr_host *host = v->op.x->env.host;
    struct datum text = datum_null(PHYS_BYTES);
    struct datum args[] = {datum_bytes(name, (uint32_t)strlen(name)),
                           {.kind = PHYS_BOOL, .dec_scale = -1, .u.b = true}};
    text.null = !host;
    if (host && host->call(host, HOST_CURRENT_SETTING_MISSING_OK, args, 2, &v->arena, &text, err))
        return err->code;
    if (text.null)
        return 0;
    const char *value =
        arena_strndup(&v->arena, (const char *)view_data(&text.u.bytes), text.u.bytes.len);
    *out = strcmp(value, "on") == 0 ? 1 : (uint32_t)strtoul(value, NULL, 10);
    return 0;
}

static int count_wanted(struct vector_scan_op *v, struct err *err)
{
    struct datum limit = datum_i64(AIM_MIN), offset = datum_i64(0);
    if ((v->plan->limit && program_scalar(v->op.x, &v->limit, &v->arena, &limit, err)) ||
        (v->plan->offset && program_scalar(v->op.x, &v->offset, &v->arena, &offset, err)))
        return err->code;
    v->wanted = limit.null || v->op.drained
                    ? HUGE_VAL
                    : fmax((double)limit.u.i64 + (offset.null ? 0 : (double)offset.u.i64), 1);
    return 0;
}

/* Fails as the distance operator would. */
static int check_query(const struct plan_vector_scan *plan, const struct datum *query,
                       struct err *err)
{
    if (query->null)
        return 0;
    uint32_t dimensions = plan->type == TYPE_BIT
                              ? (uint32_t)bits_of(&query->u.bytes).n
                              : vector_of(plan->type, &query->u.bytes).dimensions;
    return vector_check_same_dimensions(plan->type, plan->dimensions, dimensions, err);
}

/* Sets the search's query unless it has no point. */
static int find_point(struct vector_scan_op *v, struct err *err)
{
    const struct ann_space *space = &v->search.index.space;
    float *point = arena_alloc(&v->arena, sizeof *point * (space->stride + space->width));
    struct datum value;
    bool has_point = false;
    if (program_scalar(v->op.x, &v->query, &v->arena, &value, err) ||
        check_query(v->plan, &value, err) ||
        vector_class_point(space, v->plan->type, &value, point + space->stride, point, &has_point,
                           err))
        return err->code;
    if (has_point)
        v->search.query = point;
    return 0;
}

static int start_search(struct vector_scan_op *v, struct err *err)
{
    struct exec *x = v->op.x;
    const struct plan_vector_scan *plan = v->plan;
    struct vector_search *search = &v->search;
    uint32_t probes = 0, is_enabled = 1;
    *search = (struct vector_search){
        .index = {x->env.task, x->env.kv, x->env.txn, x->plan->schemas[plan->index_schema],
                  vector_class_space(plan->class_oid, plan->dimensions)},
        .read = x->read,
        .arena = &v->arena,
        .patience = PLAN_VECTOR_PATIENCE};
    if (count_wanted(v, err) || find_point(v, err) ||
        read_setting(v, "enable_indexscan", &is_enabled, err) ||
        read_setting(v, "hnsw.ef_search", &search->patience, err) ||
        (plan->lists && read_setting(v, "ivfflat.probes", &probes, err)))
        return err->code;
    search->share_min = plan->lists ? (double)probes / plan->lists : 0;
    bool may_approximate = is_enabled && search->query && search->share_min < 1;
    v->phase = may_approximate && v->wanted <= AIM_MAX ? APPROXIMATE : EXACT;
    if (v->phase == EXACT)
        return 0;
    if (x->read.isolation == KV_SERIALIZABLE) {
        search->read.isolation = KV_REPEATABLE_READ; /* Moving an entry must cause no conflict. */

        /* Any new row can change the result. */
        const struct kv_schema *table = x->plan->schemas[plan->table_schema];
        if (kv_predicate_lock_table(x->env.task, x->env.kv, x->env.txn, &x->read, table, err))
            return err->code;
    }
    if (vector_search_open(search, err))
        return err->code;
    v->is_exhaustive =
        search->patience == PATIENCE_MAX && search->directory->ranked_count <= PATIENCE_MAX;
    if (v->is_exhaustive)
        search->patience = PLAN_VECTOR_PATIENCE; /* The sweep reads the other partitions. */
    return 0;
}

/* ---- the operator ---- */

static struct batch *take_rows(struct vector_scan_op *v)
{
    const struct plan_op *plan = v->op.plan;
    const struct plan_col *columns = plan_at(&v->op.x->plan->plan, plan->cols, struct plan_col);
    const struct found_row *rows = found_rows(v) + v->position;
    struct batch *b = batch_for(v->op.x, plan->n_cols);
    b->n_rows = (uint32_t)fmin((double)(v->round_end - v->position), count_fetch_rows(v));
    for (uint32_t c = 0; c < plan->n_cols; c++) {
        uint32_t from = c + 1 < plan->n_cols ? c : v->plan->columns.n + 1;
        vec_alloc(&b->cols[c], (enum phys_kind)rows->values[from].kind, b->n_rows, b->arena);
        b->cols[c].dec_scale = rows->values[from].dec_scale;
        for (uint32_t i = 0; i < b->n_rows; i++)
            vec_put_value(&b->cols[c], i, columns[c].type_oid, &rows[i].values[from], b->arena);
    }
    v->position += b->n_rows;
    return b;
}

static int next_vector_scan(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct vector_scan_op *v = (struct vector_scan_op *)op;
    uint32_t seen;
    int rc = v->phase == NOT_STARTED ? start_search(v, err) : 0;
    v->search.index.task = op->x->env.task; /* A cursor continues in another statement. */
    v->search.read.deadline_ns = op->x->read.deadline_ns;
    while (!rc && v->phase != ENDED && v->position == v->round_end) {
        v->wanted *= v->round_end ? GROWTH : 1;
        rc = v->phase == EXACT   ? run_exact_round(v, err)
             : v->has_met_cutoff ? run_last_round(v, err)
                                 : run_approximate_round(v, err);
    }
    if (rc || v->phase == ENDED)
        return rc;
    *out = take_rows(v);
    if (v->cutoff.exec && v->phase == APPROXIMATE)
        rc = program_filter(op->x, &v->cutoff, *out, BATCH_ROWS, &seen, err);
    if (rc || batch_count(*out) == (*out)->n_rows)
        return rc;
    if (v->has_met_cutoff || v->is_exhaustive)
        v->phase = ENDED;
    v->has_met_cutoff = true;
    v->position -= (*out)->n_rows - batch_count(*out);
    v->round_end = v->position;
    return 0;
}

static void rewind_vector_scan(struct op *op)
{
    struct vector_scan_op *v = (struct vector_scan_op *)op;
    forget_rows(v);
    hashmap_clear(&v->returned);
    arena_reset(&v->returned_arena);
    v->fetched = 0;
    v->has_met_cutoff = false;
    v->phase = NOT_STARTED;
}

static void close_vector_scan(struct op *op)
{
    struct vector_scan_op *v = (struct vector_scan_op *)op;
    forget_rows(v);
    hashmap_done(&v->returned);
    arena_done(&v->returned_arena);
    arena_done(&v->arena);
    buf_done(&v->spans);
    buf_done(&v->found);
}

static const struct op_vtable vector_scan_vtable = {
    .next = next_vector_scan, .rewind = rewind_vector_scan, .close = close_vector_scan};

int vector_scan_open(struct exec *x, const struct plan_vector_scan *plan, struct op **out,
                     struct err *err)
{
    if (!x->env.txn)
        return err_set(err, ERR_INTERNAL_ERROR, "a plan fragment cannot run a vector scan");
    if (op_new(x, &plan->op, sizeof(struct vector_scan_op), &vector_scan_vtable, out, err))
        return err->code;
    struct vector_scan_op *v = (struct vector_scan_op *)*out;
    v->plan = plan;
    arena_init(&v->arena, x->env.account);
    arena_init(&v->returned_arena, x->env.account);
    hashmap_init(&v->returned);
    if (program_open_value(x, plan->query, &v->query, err) ||
        program_open_value(x, plan->limit, &v->limit, err) ||
        program_open_value(x, plan->offset, &v->offset, err) ||
        program_open(x, plan->distance, &v->distance, err) ||
        program_open(x, plan->filter, &v->filter, err) ||
        program_open(x, plan->cutoff, &v->cutoff, err))
        return err->code;
    op_runs(&v->op, &v->distance);
    op_runs(&v->op, &v->filter);
    op_runs(&v->op, &v->cutoff);
    return 0;
}
