/* nearest_scan.c: returns a table's rows in the exact order of their distance from a shape.
 *
 * The operator fetches the rows of the nearest index entries (executor/nearest_search.h), and
 * returns a row once no unfetched row can be nearer. The child outputs the keys of all rows in the
 * same order without the index. It takes over for rows whose distance is null, NaN or huge, when
 * memory is short, or when the index has cost as much as the child would.
 */
#include "executor/op/scan/nearest_scan.h"

#include <math.h>

#include "base/mem.h"
#include "base/runtime/compute.h"
#include "executor/fragment.h"
#include "executor/nearest_search.h"
#include "types/index/index_class.h"
#include "types/type/float_rank.h"

enum { WANTED_DEFAULT = 10, WANTED_MAX = 1 << 16, FETCH_ROWS = 256, FETCH_BYTES = 256 << 10 };
enum { ENTRY_BYTES = 256 }; /* The most memory that the search needs for an entry. */

enum phase { NOT_STARTED, BY_INDEX, BY_CHILD, ENDED };

struct found_row {
    struct heap_node node;
    struct found_row *returned_before;
    struct datum values[]; /* The fetched columns, the key and the distance. */
};

struct nearest_op {
    struct op op;
    const struct plan_vector_scan *plan;
    struct program query, distance, filter, cutoff, limit, offset;
    enum phase phase;
    struct key_streams streams; /* Its arena also holds the found rows. */
    struct nearest_search search;
    struct heap found;
    struct found_row *last_returned;
    uint64_t wanted, fetched, passed;
    struct hashmap skipped; /* The keys of the rows that were returned before the child began. */
    struct arena skipped_arena;
};

static void forget_rows(struct nearest_op *n)
{
    nearest_search_done(&n->search);
    heap_done(&n->found);
    heap_init(&n->found);
    key_streams_done(&n->streams);
    n->last_returned = NULL;
}

static int switch_to_child(struct nearest_op *n, struct err *err)
{
    for (struct found_row *row = n->last_returned; row && !compute_over(1);
         row = row->returned_before) {
        const struct bytes_view *key = &row->values[n->plan->columns.n].u.bytes;
        hashmap_put(&n->skipped, arena_memdup(&n->skipped_arena, view_data(key), key->len),
                    key->len, n);
    }
    forget_rows(n);
    n->phase = BY_CHILD;
    return compute_check(0, err);
}

/* ---- fetching rows ---- */

static int keep_rows(struct nearest_op *n, struct batch *b, struct err *err)
{
    const uint32_t type = TYPE_FLOAT8;
    struct arena *arena = &n->streams.arena;
    struct vec distances;
    uint32_t count;
    if (n->filter.exec && n->phase == BY_INDEX &&
        program_filter(n->op.x, &n->filter, b, BATCH_ROWS, &count, err))
        return err->code;
    if (!batch_count(b))
        return 0;
    for (uint32_t c = 0; c < b->n_cols; c++)
        vec_flatten(&b->cols[c], b->sel, b->n_sel, b->arena);
    if (programs_eval(n->op.x, &n->distance, 1, &type, b, &distances, &count, err))
        return err->code;
    for (uint32_t i = 0; i < count; i++) {
        struct datum distance = vec_datum(&distances, batch_row(b, i));
        if (n->phase == BY_INDEX && (distance.null || !(distance.u.f64 < GRID_GAP_MAX)))
            continue;
        struct found_row *row =
            arena_alloc(arena, sizeof *row + (b->n_cols + 1) * sizeof(struct datum));
        *row = (struct found_row){0};
        for (uint32_t c = 0; c < b->n_cols; c++) {
            struct datum value = vec_datum(&b->cols[c], batch_row(b, i));
            row->values[c] = compute_copy_datum(&value, arena);
        }
        row->values[b->n_cols] = distance;
        heap_insert(&n->found, &row->node,
                    distance.null ? UINT64_MAX : float_rank(distance.u.f64) - 1);
        n->passed++;
    }
    return mem_is_over(arena->account) ? exec_no_memory(n->op.x, "a nearest-neighbor search", err)
                                       : compute_check(count, err);
}

static int fetch_rows(struct nearest_op *n, const struct kv_span *spans, uint32_t count,
                      struct err *err)
{
    struct exec *x = n->op.x;
    const struct plan_list *columns = &n->plan->columns;
    struct kv_scan_spec spec = {.schema = x->plan->schemas[n->plan->table_schema],
                                .column_ids = plan_at(&x->plan->plan, columns->at, uint32_t),
                                .n_columns = (uint16_t)columns->n,
                                .spans = spans,
                                .n_spans = count,
                                .with_key = true};
    struct kv_scan *scan;
    struct kv_scan_stats stats;
    struct batch *b = NULL;
    int rc =
        count ? kv_scan_open(x->env.task, x->env.kv, x->env.txn, &x->read, &spec, &scan, err) : 0;
    if (rc || !count)
        return rc;
    while (!rc && !(rc = kv_scan_next(x->env.task, scan, BATCH_ROWS, &b, err)) && b) {
        b = batch_charged(x, b);
        rc = keep_rows(n, b, err);
        batch_destroy(b);
    }
    kv_scan_stats_get(scan, &stats);
    kv_scan_close(x->env.task, scan);
    n->op.actual.blocks_read += stats.blocks_read;
    n->op.actual.remote_requests += stats.remote_requests;
    n->op.actual.network_bytes += stats.remote_bytes;
    n->op.actual.asked += count;
    n->fetched += count;
    return rc;
}

/* Returns how many rows to fetch at once. Wide rows must not exhaust the memory. */
static uint32_t count_fetch_rows(const struct nearest_op *n)
{
    return (uint32_t)fmin(FETCH_ROWS, 1 + FETCH_BYTES / (1 + (double)n->plan->op.work.width));
}

static struct kv_span make_point(const struct bytes_view *key)
{
    return (struct kv_span){.start = view_data(key), .start_len = key->len, .point = true};
}

static int fetch_by_child(struct nearest_op *n, struct err *err)
{
    struct batch *keys;
    uint32_t count = 0;
    forget_rows(n);
    if (op_next(n->op.child[0], (uint32_t)fmin((double)n->wanted, count_fetch_rows(n)), &keys, err))
        return err->code;
    if (!keys) {
        n->phase = ENDED;
        return 0;
    }
    struct kv_span *spans = arena_array(&n->streams.arena, struct kv_span, batch_count(keys) + 1);
    vec_flatten(&keys->cols[0], keys->sel, keys->n_sel, keys->arena);
    for (uint32_t i = 0; i < batch_count(keys); i++) {
        spans[count] =
            make_point((const struct bytes_view *)keys->cols[0].data + batch_row(keys, i));
        count += !hashmap_get(&n->skipped, spans[count].start, spans[count].start_len);
    }
    int rc = fetch_rows(n, spans, count, err);
    batch_destroy(keys);
    n->wanted = n->wanted < FETCH_ROWS ? 2 * n->wanted : n->wanted;
    return rc;
}

static bool should_give_up(const struct nearest_op *n)
{
    double spent_us = (double)n->search.work * (double)n->plan->entry_us +
                      (double)n->fetched * (double)n->plan->row_us;
    uint64_t next_bytes = (uint64_t)n->search.entries_max * ENTRY_BYTES;
    return spent_us > (double)n->plan->exact_us ||
           nearest_search_floor(&n->search) >= GRID_GAP_MAX ||
           !mem_has_room(n->streams.arena.account, n->streams.arena.total_bytes + next_bytes);
}

/* Returns how many more entries will probably yield the rows that are missing. */
static uint32_t count_candidates(const struct nearest_op *n)
{
    double missing = n->wanted > n->passed ? (double)(n->wanted - n->passed) : 0;
    double expected = missing * (double)(n->fetched + 1) / (double)(n->passed + 1);
    return (uint32_t)fmin(fmax(expected, (double)n->fetched / 2) + 1, count_fetch_rows(n));
}

static int fetch_by_index(struct nearest_op *n, struct err *err)
{
    uint32_t most = count_candidates(n), count = 0;
    struct kv_span *spans = arena_array(&n->streams.arena, struct kv_span, most);
    if (should_give_up(n))
        return switch_to_child(n, err);
    while (count < most) {
        const struct bytes_view *key = nearest_search_take(&n->search);
        if (key)
            spans[count++] = make_point(key);
        else if (should_give_up(n))
            break;
        else if (nearest_search_read(&n->search, err))
            return err->code;
    }
    return fetch_rows(n, spans, count, err);
}

/* ---- the operator ---- */

static int count_wanted(struct nearest_op *n, struct err *err)
{
    struct datum limit = datum_i64(WANTED_DEFAULT), offset = datum_i64(0);
    struct arena *arena = &n->streams.arena;
    if ((n->plan->limit && program_scalar(n->op.x, &n->limit, arena, &limit, err)) ||
        (n->plan->offset && program_scalar(n->op.x, &n->offset, arena, &offset, err)))
        return err->code;
    double rows =
        limit.null ? WANTED_MAX : (double)limit.u.i64 + (offset.null ? 0 : (double)offset.u.i64);
    n->wanted = (uint64_t)fmin(fmax(rows, 1), WANTED_MAX);
    return 0;
}

static int start_search(struct nearest_op *n, struct err *err)
{
    struct exec *x = n->op.x;
    const struct grid_space *space = item_support_of(n->plan->class_oid)->space;
    struct datum query;
    struct grid_box box;
    n->phase = BY_CHILD;
    if (count_wanted(n, err))
        return err->code;
    int rc = program_scalar(x, &n->query, &n->streams.arena, &query, err);
    if (rc && fragment_may_defer_error(rc)) { /* The child raises it if there is a row. */
        err_clear(err);
        return 0;
    }
    if (rc || query.null ||
        (rc = space->find_box(n->plan->type, &query, &n->streams.arena, &box, err)))
        return rc;
    box = grid_widen(space, &box, 0);
    if (isinf(grid_width(&box)))
        return 0;
    n->phase = BY_INDEX;
    n->search = (struct nearest_search){
        {&n->streams, x->plan->schemas[n->plan->index_schema], n->plan->key}, space, query};
    return nearest_search_start(&n->search, &box, (uint32_t)n->wanted, err);
}

static bool has_next_row(const struct nearest_op *n)
{
    const struct found_row *row = (const struct found_row *)heap_min(&n->found);
    return row && (n->phase == BY_CHILD ||
                   row->values[n->plan->columns.n + 1].u.f64 <= nearest_search_floor(&n->search));
}

static struct batch *take_rows(struct nearest_op *n)
{
    const struct plan_op *plan = n->op.plan;
    const struct plan_col *columns = plan_at(&n->op.x->plan->plan, plan->cols, struct plan_col);
    const struct found_row *rows[FETCH_ROWS];
    struct batch *b = batch_for(n->op.x, plan->n_cols);
    uint32_t count = 0, most = count_fetch_rows(n);
    do {
        struct found_row *row = (struct found_row *)n->found.nodes[0];
        heap_remove(&n->found, &row->node);
        row->returned_before = n->last_returned;
        rows[count++] = n->last_returned = row;
    } while (count < most && has_next_row(n));
    for (uint32_t c = 0; c < plan->n_cols; c++) {
        uint32_t from = c + 1 < plan->n_cols ? c : n->plan->columns.n + 1;
        vec_alloc(&b->cols[c], (enum phys_kind)rows[0]->values[from].kind, count, b->arena);
        b->cols[c].dec_scale = rows[0]->values[from].dec_scale;
        for (uint32_t i = 0; i < count; i++)
            vec_put_value(&b->cols[c], i, columns[c].type_oid, &rows[i]->values[from], b->arena);
    }
    b->n_rows = count;
    return b;
}

static int next_nearest(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct nearest_op *n = (struct nearest_op *)op;
    uint32_t seen;
    int rc = n->phase == NOT_STARTED ? start_search(n, err) : 0;
    while (!rc && n->phase != ENDED && !has_next_row(n))
        rc = n->phase == BY_CHILD ? fetch_by_child(n, err) : fetch_by_index(n, err);
    if (rc || n->phase == ENDED)
        return rc;
    *out = take_rows(n);
    if (n->cutoff.exec)
        rc = program_filter(op->x, &n->cutoff, *out, BATCH_ROWS, &seen, err);
    if (batch_count(*out) < (*out)->n_rows)
        n->phase = ENDED;
    return rc;
}

static void rewind_nearest(struct op *op)
{
    struct nearest_op *n = (struct nearest_op *)op;
    forget_rows(n);
    hashmap_clear(&n->skipped);
    arena_reset(&n->skipped_arena);
    n->fetched = n->passed = 0;
    n->phase = NOT_STARTED;
}

static void close_nearest(struct op *op)
{
    struct nearest_op *n = (struct nearest_op *)op;
    forget_rows(n);
    hashmap_done(&n->skipped);
    arena_done(&n->skipped_arena);
}

static const struct op_vtable nearest_vtable = {
    .next = next_nearest, .rewind = rewind_nearest, .close = close_nearest};

int nearest_scan_open(struct exec *x, const struct plan_vector_scan *plan, struct op **out,
                      struct err *err)
{
    if (!x->env.txn)
        return err_set(err, ERR_INTERNAL_ERROR, "a plan fragment cannot run a nearest scan");
    if (op_new(x, &plan->op, sizeof(struct nearest_op), &nearest_vtable, out, err))
        return err->code;
    struct nearest_op *n = (struct nearest_op *)*out;
    n->plan = plan;
    key_streams_init(&n->streams, x, &x->read, &n->op.actual);
    arena_init(&n->skipped_arena, x->env.account);
    hashmap_init(&n->skipped);
    if (program_open_value(x, plan->query, &n->query, err) ||
        program_open_value(x, plan->limit, &n->limit, err) ||
        program_open_value(x, plan->offset, &n->offset, err) ||
        program_open(x, plan->distance, &n->distance, err) ||
        program_open(x, plan->filter, &n->filter, err) ||
        program_open(x, plan->cutoff, &n->cutoff, err))
        return err->code;
    op_runs(&n->op, &n->distance);
    op_runs(&n->op, &n->filter);
    op_runs(&n->op, &n->cutoff);
    return 0;
}
