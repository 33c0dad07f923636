/* lookup.c: LOOKUP_JOIN: a batch of outer rows becomes one request of points or prefixes; answers
 * come back with the ordinal of the span they belong to and are put beside their outer rows, in the
 * outer rows' order.
 *
 * If the answers take too much memory, the request is abandoned and the outer batch is answered in
 * smaller portions. The answers of a single outer row are read in pages, in key order. Each page is
 * a scan of its own, because a parallel worker cannot keep a scan open between its rounds.
 *
 * When the lookups cost far more than expected, the join reads the whole table once and continues
 * as a hash join (lookup_hash.h). It can switch before any outer row that has no answer yet. */
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "executor/exec_int.h"
#include "executor/key_ranges.h"
#include "executor/op/join/lookup_hash.h"
#include "executor/op/short_batch.h"
#include "executor/parallel.h"
#include "executor/rows/key_sort.h"
#include "types/type/type.h"

enum { FIRST_PAGE_ROWS = 256, ANSWER_BYTES_MIN = 64 << 10 };

/* The outer rows from lookup_op.at to `end`, whose answers are in memory. */
struct portion {
    uint32_t end;
    uint32_t rows_max;  /* The most outer rows that the next portion may have. */
    uint64_t bytes_max; /* The memory for the answers. */
    bool is_too_large;  /* The request was abandoned. */
    bool *is_paged;     /* For each outer row, whether it has too many answers. May be NULL. */
    uint32_t page_rows; /* The size of the current page, or 0 if the request is not for a page. */
    bool has_next_page;
    struct buf page_start, last_key;
    struct arena arena;
};

struct lookup_op {
    struct op op;
    const struct plan_lookup_join *plan;
    const struct kv_schema *schema; /* that has the right columns */
    uint32_t n_keys, n_left, n_right;
    struct program *keys;
    struct program residual;
    const struct plan_key_part **parts;
    struct batch *left;
    struct arena arena;      /* of one outer batch */
    struct batch_list found; /* its answers: right columns, [key], ordinal */
    uint32_t *first;         /* by ordinal: first answer, then chained by next */
    uint32_t *next, *batch_of, *row_of;
    uint32_t n_found;
    int32_t *ordinal; /* by live outer row; -1: a null key */
    bool *matched;
    struct want *wants; /* The keys of the outer rows, apart from nulls. */
    uint32_t n_wants;
    struct portion portion;
    uint32_t at, cursor;
    uint32_t seek_count; /* The separate key ranges of the last scan. */
    bool row_started, left_done;
    uint64_t taken;              /* outer rows, since it was started */
    struct vec *key_values;      /* The keys of the outer rows, as columns. */
    struct lookup_hash own_hash; /* A parallel worker uses it only if it cannot wait. */
    struct lookup_hash *hash;    /* That of the statement's own operator. */
    const struct join_table
        *hashed; /* If set, it has the answers to the rest of this outer batch. */
};

struct want {
    const uint8_t *key;
    uint32_t len, row;
};

static int compare_wants(const struct want *x, const struct want *y)
{
    return key_compare(x->key, x->len, y->key, y->len);
}

static int evaluate_keys(struct lookup_op *l, struct vec *values, struct err *err)
{
    uint32_t live = batch_count(l->left);
    int rc = 0;
    for (uint32_t k = 0; rc == 0 && k < l->n_keys; k++) {
        uint32_t n_ok;
        rc = expr_eval(l->op.x->env.task, l->keys[k].exec, l->left, live, &values[k],
                       l->left->arena, &n_ok, err);
        if (rc == 0)
            vec_flatten(&values[k], l->left->sel, l->left->n_sel, l->left->arena);
    }
    return rc;
}

/* Key bytes of every outer row; null keys match nothing. */
static int make_keys(struct lookup_op *l, const struct vec *values, struct want *wants,
                     uint32_t *n_wants, struct err *err)
{
    uint32_t live = batch_count(l->left);
    struct buf key;
    int rc = 0;
    buf_init(&key);
    for (uint32_t i = 0; rc == 0 && i < live; i++) {
        bool null = false;
        buf_reset(&key);
        for (uint32_t k = 0; rc == 0 && k < l->n_keys && !null; k++) {
            struct datum d = vec_datum(&values[k], batch_row(l->left, i));
            null = d.null;
            if (!null)
                rc = key_put(&key, l->parts[k], &d, err);
        }
        l->ordinal[i] = -1;
        if (!null && rc == 0)
            wants[(*n_wants)++] =
                (struct want){arena_memdup(&l->arena, key.data, key.len), (uint32_t)key.len, i};
    }
    buf_done(&key);
    return rc;
}

static int sort_wants(struct want *wants, uint32_t n, struct err *err)
{
    uint32_t sorted = 1;
    while (sorted < n && compare_wants(&wants[sorted - 1], &wants[sorted]) <= 0)
        sorted++;
    if (sorted >= n)
        return 0;
    struct arena scratch; /* One batch bounds its size. */
    arena_init(&scratch, NULL);
    const struct want *given = arena_memdup(&scratch, wants, n * sizeof *wants);
    struct bytes_view *keys = arena_alloc(&scratch, n * sizeof *keys);
    struct key_ref *refs = arena_alloc(&scratch, 2 * sizeof *refs * n);
    for (uint32_t i = 0; i < n; i++) {
        keys[i] = view_of(wants[i].key, wants[i].len);
        refs[i] = (struct key_ref){.row = i};
    }
    int rc = key_sort(refs, refs + n, n, &keys, err);
    for (uint32_t i = 0; !rc && i < n; i++)
        wants[i] = given[refs[i].row];
    arena_done(&scratch);
    return rc;
}

static struct kv_span *make_spans(struct lookup_op *l, struct want *wants, uint32_t n,
                                  struct arena *arena, uint32_t *n_spans)
{
    struct kv_span *spans = arena_array(arena, struct kv_span, n + 1);
    bool point = l->n_keys == l->plan->key.n;
    *n_spans = 0;
    for (uint32_t i = 0; i < n; i++) {
        if (i == 0 || compare_wants(&wants[i], &wants[i - 1]) != 0) {
            struct kv_span *s = &spans[(*n_spans)++];
            *s = (struct kv_span){.start = wants[i].key, .start_len = wants[i].len, .point = point};
            if (!point) {
                struct buf end;
                buf_init(&end);
                buf_put(&end, wants[i].key, wants[i].len);
                if (key_prefix_end(&end)) {
                    s->end = arena_memdup(arena, end.data, end.len);
                    s->end_len = (uint32_t)end.len;
                }
                buf_done(&end);
            }
        }
        l->ordinal[wants[i].row] = (int32_t)*n_spans - 1;
    }
    return spans;
}

/* Remembers where a page has got to. The key is the column before the ordinal. */
static void note_last_key(struct portion *p, struct batch *b)
{
    struct vec *keys = &b->cols[b->n_cols - 2];
    vec_flatten(keys, b->sel, b->n_sel, b->arena);
    struct datum key = vec_datum(keys, batch_row(b, batch_count(b) - 1));
    buf_reset(&p->last_key);
    buf_put(&p->last_key, view_data(&key.u.bytes), key.u.bytes.len);
}

static int collect_answers(struct lookup_op *l, const struct kv_scan_spec *spec,
                           struct arena *arena, struct batch_list *out, struct err *err)
{
    struct exec *x = l->op.x;
    struct kv_scan *scan;
    struct key_ranges near;
    /* Under SERIALIZABLE the rows between would count as read. */
    bool by_runs = x->read.isolation != KV_SERIALIZABLE && key_ranges_init(&near, spec, arena);
    int rc = kv_scan_open(x->env.task, x->env.kv, x->env.txn, &x->read, by_runs ? &near.spec : spec,
                          &scan, err);
    if (rc)
        return rc;
    l->seek_count = by_runs ? near.spec.n_spans : spec->n_spans;
    while (!l->portion.is_too_large && (!spec->limit_hint || out->rows < spec->limit_hint)) {
        struct batch *b;
        uint64_t rest = spec->limit_hint ? spec->limit_hint - out->rows : BATCH_ROWS;
        rc = kv_scan_next(x->env.task, scan, rest < BATCH_ROWS ? (uint32_t)rest : BATCH_ROWS, &b,
                          err);
        if (rc || !b)
            break;
        if (by_runs)
            key_ranges_filter_batch(&near, b);
        if (out == &l->found) /* an index's entry and the row it leads to are one */
            l->op.actual.scanned += batch_count(b);
        if (spec->limit_hint && batch_count(b))
            note_last_key(&l->portion, b);
        if (batch_count(b) && out->bytes > l->portion.bytes_max)
            l->portion.is_too_large = true;
        else if (batch_count(b))
            rc = batch_list_add(x, out, b, "a lookup join", err);
        batch_destroy(b);
        if (rc)
            break;
    }
    lookup_count_reads(&l->op.actual, scan);
    kv_scan_close(x->env.task, scan);
    return rc;
}

static struct kv_scan_spec make_request(const struct lookup_op *l, const struct kv_schema *schema,
                                        struct plan_list columns, bool with_key)
{
    const struct plan *plan = &l->op.x->plan->plan;
    return (struct kv_scan_spec){.schema = schema,
                                 .n_columns = (uint16_t)columns.n,
                                 .column_ids =
                                     columns.n ? plan_at(plan, columns.at, uint32_t) : NULL,
                                 .with_key = with_key,
                                 .with_span = true};
}

/* The rows that a batch of an index's entries leads to, each with its entry's ordinal. */
static int follow_entries(struct lookup_op *l, const struct batch *entries, struct err *err)
{
    const struct plan *plan = &l->op.x->plan->plan;
    struct kv_scan_spec spec = make_request(l, l->schema, l->plan->columns, l->plan->with_key);
    struct kv_span *spans = arena_array(entries->arena, struct kv_span, entries->n_rows + 1);
    const int32_t *ordinals = entries->cols[entries->n_cols - 1].data;
    uint32_t first = l->found.n;
    struct buf key = {0};
    int rc = 0;
    for (uint32_t i = 0; i < entries->n_rows && !rc; i++) {
        buf_reset(&key);
        for (uint32_t k = 0; k < l->plan->table_key.n && !rc; k++) {
            struct datum value = vec_datum(&entries->cols[k], i);
            plan_off part = plan_list_get(plan, l->plan->table_key, k);
            rc = key_put(&key, plan_at(plan, part, struct plan_key_part), &value, err);
        }
        spans[i] = (struct kv_span){.start = arena_memdup(entries->arena, key.data, key.len),
                                    .start_len = (uint32_t)key.len,
                                    .point = true};
    }
    buf_done(&key);
    spec.spans = spans;
    spec.n_spans = entries->n_rows;
    if (!rc && spec.n_spans)
        rc = collect_answers(l, &spec, entries->arena, &l->found, err);
    for (uint32_t b = first; b < l->found.n; b++) {
        const struct batch *rows = l->found.batches[b];
        int32_t *own = rows->cols[rows->n_cols - 1].data;
        for (uint32_t i = 0; i < rows->n_rows; i++)
            own[i] = ordinals[own[i]];
    }
    return rc;
}

static void drop_answers(struct lookup_op *l)
{
    batch_list_clear(&l->found);
    arena_reset(&l->portion.arena);
    l->portion.is_too_large = l->portion.has_next_page = false;
}

/* ---- the whole table instead ---- */

static int switch_if_due(struct op *op, struct err *err)
{
    struct lookup_op *l = (struct lookup_op *)op;
    return lookup_hash_is_due(l->hash) ? lookup_hash_build(l->hash, err) : 0;
}

/* Returns the hash table to which the join has switched, or NULL. */
static const struct lookup_hash *find_built(const struct lookup_op *l)
{
    return l->own_hash.table ? &l->own_hash : l->hash->table ? l->hash : NULL;
}

/* Fetches the rows of index entries, unless a batch of them shows that switching costs less than
 * fetching the others. An outer row that has had a page of answers must get the rest in pages. */
static int fetch_or_switch(struct lookup_op *l, const struct batch_list *entries, struct err *err)
{
    uint64_t done = 0, seeks = 0;
    for (uint32_t b = 0; b < entries->n && !l->portion.is_too_large; b++) {
        if (done && !l->portion.page_start.len &&
            lookup_hash_beats_fetches(&l->own_hash, entries->rows - done,
                                      (double)seeks / (double)done)) {
            if (lookup_hash_build(&l->own_hash, err))
                return err->code;
            if (l->own_hash.table)
                return 0;
        }
        if (follow_entries(l, entries->batches[b], err))
            return err->code;
        lookup_hash_count_fetches(l->hash, entries->batches[b]->n_rows, l->seek_count);
        done += entries->batches[b]->n_rows;
        seeks += l->seek_count;
    }
    return 0;
}

static int probe_by_integers(struct lookup_op *l, const struct lookup_hash *hash, struct err *err)
{
    struct batch keys = *l->left;
    keys.cols = l->key_values;
    keys.n_cols = l->n_keys;
    l->first = arena_alloc(&l->arena, batch_count(&keys) * sizeof *l->first);
    for (uint32_t i = 0; i < batch_count(&keys); i++)
        l->ordinal[i] = (int32_t)i;
    return lookup_hash_find(hash, &keys, l->first, err);
}

static int probe_by_bytes(struct lookup_op *l, const struct lookup_hash *hash, struct err *err)
{
    uint32_t n = l->n_wants;
    struct vec bytes;
    struct batch keys = {.n_rows = n, .n_cols = 1, .cols = &bytes, .arena = &l->arena};
    vec_alloc(&bytes, PHYS_BYTES, n, &l->arena);
    l->first = arena_alloc(&l->arena, n * sizeof *l->first);
    for (uint32_t i = 0; i < n; i++) {
        l->ordinal[l->wants[i].row] = (int32_t)i;
        ((struct bytes_view *)bytes.data)[i] = view_of(l->wants[i].key, l->wants[i].len);
    }
    return lookup_hash_find(hash, &keys, l->first, err);
}

/* Answers the rest of the outer batch from a hash table. */
static int probe(struct lookup_op *l, const struct lookup_hash *hash, struct err *err)
{
    drop_answers(l);
    l->hashed = hash->table;
    l->portion.end = batch_count(l->left);
    return hash->has_integer_keys ? probe_by_integers(l, hash, err) : probe_by_bytes(l, hash, err);
}

/* ---- requests ---- */

/* If one key has most of the rows of an abandoned request, its outer rows will use pages. */
static void find_common_key(struct lookup_op *l, const struct batch_list *rows, uint32_t n_spans)
{
    struct portion *p = &l->portion;
    uint32_t *counts = arena_array(&p->arena, uint32_t, n_spans);
    for (uint32_t b = 0; b < rows->n; b++) {
        const struct batch *batch = rows->batches[b];
        for (uint32_t i = 0; i < batch->n_rows; i++)
            counts[((const int32_t *)batch->cols[batch->n_cols - 1].data)[i]]++;
    }
    if (!p->is_paged)
        p->is_paged = arena_array(&l->arena, bool, batch_count(l->left));
    for (uint32_t i = l->at; i < p->end; i++)
        p->is_paged[i] |= l->ordinal[i] >= 0 && counts[l->ordinal[i]] > rows->rows / 2;
}

static int find_rows(struct lookup_op *l, const struct kv_span *spans, uint32_t n_spans,
                     struct arena *arena, struct err *err)
{
    bool through = l->plan->table_key.n > 0;
    struct batch_list entries = {0};
    struct kv_scan_spec spec = make_request(l, l->op.x->plan->schemas[l->plan->schema],
                                            through ? l->plan->table_key_ids : l->plan->columns,
                                            !through && l->plan->with_key);
    spec.spans = spans;
    spec.n_spans = n_spans;
    l->op.actual.asked += n_spans;
    struct portion *p = &l->portion;
    struct batch_list *rows = through ? &entries : &l->found;
    spec.limit_hint = p->page_rows;
    spec.ordered = p->page_rows > 0;
    spec.with_key |= spec.ordered;
    int rc = collect_answers(l, &spec, arena, rows, err);
    p->has_next_page = p->page_rows && rows->rows >= p->page_rows;
    if (!rc && through)
        rc = fetch_or_switch(l, &entries, err);
    if (!rc && p->is_too_large)
        find_common_key(l, rows, n_spans);
    batch_list_clear(&entries);
    return rc;
}

/* Chains answers by span ordinal, in the order they came. */
static void chain_answers(struct lookup_op *l, uint32_t n_spans, struct arena *arena)
{
    uint32_t total = (uint32_t)l->found.rows;
    l->first = arena_alloc(arena, (n_spans + 1) * sizeof *l->first);
    uint32_t *last = arena_alloc(arena, (n_spans + 1) * sizeof *last);
    memset(l->first, 0xff, (n_spans + 1) * sizeof *l->first);
    l->next = arena_alloc(arena, (total + 1) * sizeof *l->next);
    l->batch_of = arena_alloc(arena, (total + 1) * sizeof *l->batch_of);
    l->row_of = arena_alloc(arena, (total + 1) * sizeof *l->row_of);
    l->n_found = 0;
    for (uint32_t b = 0; b < l->found.n; b++) {
        const struct batch *batch = l->found.batches[b];
        const int32_t *ordinals = batch->cols[batch->n_cols - 1].data;
        compute_tick(1 + batch->n_rows / 16);
        for (uint32_t i = 0; i < batch->n_rows; i++) {
            uint32_t f = l->n_found++, s = (uint32_t)ordinals[i];
            l->batch_of[f] = b;
            l->row_of[f] = i;
            l->next[f] = UINT32_MAX;
            if (l->first[s] == UINT32_MAX)
                l->first[s] = f;
            else
                l->next[last[s]] = f;
            last[s] = f;
        }
    }
}

/* ---- portions and pages ---- */

static uint64_t limit_answer_bytes(const struct lookup_op *l)
{
    enum { MEMORY_SHARE = 8, LIMIT_SHARE = 16 };
    uint64_t most = (uint64_t)OPTIMIZATION(lookup_join_bytes);
    uint64_t share = mem_room(l->op.x->env.account) / MEMORY_SHARE;
    share = share > ANSWER_BYTES_MIN ? share : ANSWER_BYTES_MIN;
    most = l->op.rows_expected ? most / LIMIT_SHARE : most;
    return share < most ? share : most;
}

/* Requests the answers of the current portion or page. Sets is_too_large if they do not fit. */
static int request_answers(struct lookup_op *l, struct err *err)
{
    struct portion *p = &l->portion;
    struct arena *arena = &l->arena;
    struct want *wants = l->wants;
    uint32_t n = l->n_wants, n_spans;
    drop_answers(l);
    if (p->page_rows || p->end - l->at < batch_count(l->left)) {
        arena = &p->arena;
        wants = arena_array(arena, struct want, p->end - l->at);
        n = 0;
        for (uint32_t i = 0; i < l->n_wants; i++)
            if (l->wants[i].row >= l->at && l->wants[i].row < p->end)
                wants[n++] = l->wants[i];
    }
    if (sort_wants(wants, n, err))
        return err->code;
    struct kv_span *spans = make_spans(l, wants, n, arena, &n_spans);
    if (p->page_start.len) {
        spans->start = p->page_start.data;
        spans->start_len = (uint32_t)p->page_start.len;
        if (spans->end &&
            key_compare(spans->start, spans->start_len, spans->end, spans->end_len) >= 0)
            n_spans = 0;
    }
    p->bytes_max = limit_answer_bytes(l);
    if (n_spans && find_rows(l, spans, n_spans, arena, err))
        return err->code;
    if (l->own_hash.table)
        return probe(l, &l->own_hash, err);
    if (!p->is_too_large)
        chain_answers(l, n_spans, arena);
    return compute_check(0, err);
}

/* A page of one row always fits, because a request accepts its first batch. */
static int read_page(struct lookup_op *l, struct err *err)
{
    struct portion *p = &l->portion;
    int rc;
    while (!(rc = request_answers(l, err)) && p->is_too_large)
        p->page_rows = (p->page_rows + 3) / 4;
    p->has_next_page = !rc && p->has_next_page && key_prefix_end(&p->last_key);
    return rc;
}

static int read_next_page(struct lookup_op *l, struct err *err)
{
    struct portion *p = &l->portion;
    uint32_t row = p->end - 1;
    l->matched[row] |= !l->residual.exec && l->n_found;
    if (l->matched[row] && l->plan->join_type > PLAN_JOIN_LEFT) {
        p->has_next_page = false;
        return 0;
    }
    buf_reset(&p->page_start);
    buf_put(&p->page_start, p->last_key.data, p->last_key.len);
    if (l->found.bytes < p->bytes_max / 3)
        p->page_rows *= 2;
    l->at = row;
    return read_page(l, err);
}

/* Reads the answers of as many outer rows from l->at on as fit, or the first page of one row. */
static int read_portion(struct lookup_op *l, struct err *err)
{
    struct portion *p = &l->portion;
    uint32_t live = batch_count(l->left);
    buf_reset(&p->page_start);
    if (l->at && !l->op.x->env.lane_of && switch_if_due(&l->op, err))
        return err->code;
    if (find_built(l))
        return probe(l, find_built(l), err);
    do {
        p->end = live - l->at < p->rows_max ? live : l->at + p->rows_max;
        for (uint32_t i = l->at; p->is_paged && i < p->end; i++)
            if (p->is_paged[i])
                p->end = i > l->at ? i : i + 1;
        bool is_paged = p->rows_max == 1 || (p->is_paged && p->is_paged[l->at]);
        p->page_rows = is_paged && l->n_keys < l->plan->key.n ? FIRST_PAGE_ROWS : 0;
        if (p->page_rows ? read_page(l, err) : request_answers(l, err))
            return err->code;
        if (p->is_too_large)
            p->rows_max = (p->end - l->at + 1) / 2;
    } while (p->is_too_large);
    if (p->end - l->at == p->rows_max && p->rows_max < BATCH_ROWS && !p->has_next_page &&
        l->found.bytes < p->bytes_max / 3)
        p->rows_max *= 2;
    return 0;
}

/* ---- outer rows ---- */

static int answer_left(struct lookup_op *l, struct err *err)
{
    bool is_worker = l->op.x->env.lane_of != NULL;
    l->key_values = arena_array(&l->arena, struct vec, l->n_keys + 1);
    l->hashed = NULL;
    if (evaluate_keys(l, l->key_values, err) || (!is_worker && switch_if_due(&l->op, err)))
        return err->code;
    const struct lookup_hash *built = find_built(l);
    l->n_wants = 0;
    if (!built || !built->has_integer_keys) {
        l->wants = arena_array(&l->arena, struct want, batch_count(l->left) + 1);
        if (make_keys(l, l->key_values, l->wants, &l->n_wants, err))
            return err->code;
    }
    if (read_portion(l, err))
        return err->code;
    if (l->hashed)
        return 0;
    atomic_fetch_add_explicit(&l->hash->key_count, l->n_wants, memory_order_relaxed);
    if (is_worker && lookup_hash_is_due(l->hash))
        parallel_request_change(&l->op, switch_if_due);
    return 0;
}

static uint32_t next_answer(const struct lookup_op *l, uint32_t answer)
{
    return l->hashed ? join_table_next(l->hashed, answer) : l->next[answer];
}

/* Returns the size of the first portion under a LIMIT or a page trial, and otherwise 0. If each
 * outer row has many partners, few outer rows yield the wanted rows. */
static uint64_t count_first_portion(const struct lookup_op *l)
{
    enum { MARGIN = 2, PORTION_MIN = 32 };
    uint64_t wanted = l->op.rows_expected || !l->op.is_metered ? l->op.rows_expected : BATCH_ROWS;
    double partners = l->op.plan->rows_est / (l->op.child[0]->plan->rows_est + 1);
    if (wanted <= PORTION_MIN || partners <= MARGIN)
        return wanted;

    uint64_t enough = (uint64_t)((double)wanted * MARGIN / partners);
    return enough > PORTION_MIN ? enough : PORTION_MIN;
}

/* Under a LIMIT as many as it wants, then half of all so far. */
static uint32_t count_wanted(const struct lookup_op *l, uint32_t rows_max)
{
    uint32_t most = op_want(l->op.child[0], rows_max);
    uint64_t expected = count_first_portion(l), portion = l->taken ? l->taken / 2 + 4 : expected;
    return expected && portion < most ? (uint32_t)portion : most;
}

static int load_left(struct lookup_op *l, uint32_t rows_max, struct err *err)
{
    drop_answers(l);
    arena_reset(&l->arena);
    int rc = op_next(l->op.child[0], count_wanted(l, rows_max), &l->left, err);
    if (rc)
        return rc;
    if (!l->left) {
        l->left_done = true;
        return 0;
    }
    /* A request may wait for another core or node. */
    if ((l->op.drained || l->op.x->env.lane_of) && !l->op.in_turn)
        l->left = short_batch_extend(l->op.child[0], l->left);
    uint32_t live = batch_count(l->left);
    l->taken += live;
    l->ordinal = arena_array(&l->arena, int32_t, live + 1);
    l->matched = arena_array(&l->arena, bool, live + 1);
    for (uint32_t c = 0; c < l->n_left; c++)
        vec_flatten(&l->left->cols[c], l->left->sel, l->left->n_sel, l->left->arena);
    l->at = 0;
    l->row_started = false;
    l->portion.end = live;
    l->portion.is_paged = NULL;
    return answer_left(l, err);
}

/* Storage gives a column in one form. */
static void put_answers(const struct lookup_op *l, uint32_t c, const uint32_t *answers,
                        struct vec *out, struct arena *arena)
{
    size_t width = phys_width[out->kind];
    for (uint32_t i = 0; i < out->n; i++) {
        uint32_t answer = answers[i], row = answer == UINT32_MAX ? 0 : l->row_of[answer];
        const struct vec *from =
            answer == UINT32_MAX ? NULL : &l->found.batches[l->batch_of[answer]]->cols[c];
        if (!from || vec_is_null(from, row)) {
            vec_set_null(out, i, arena);
        } else if (width == 4) {
            ((uint32_t *)out->data)[i] = ((const uint32_t *)from->data)[row];
        } else if (width == 8) {
            ((uint64_t *)out->data)[i] = ((const uint64_t *)from->data)[row];
        } else {
            struct datum d = vec_datum(from, row);
            vec_put(out, i, &d, arena);
        }
    }
}

static struct batch *make_pairs(struct lookup_op *l, const uint32_t *left, const uint32_t *right,
                                uint32_t n)
{
    struct batch *b = batch_for(l->op.x, l->n_left + l->n_right);
    uint32_t *idx = arena_alloc(b->arena, (n + 1) * sizeof *idx);
    const struct kv_column *cols = l->schema->columns;
    b->n_rows = n;
    for (uint32_t i = 0; i < n; i++)
        idx[i] = batch_row(l->left, left[i]);
    for (uint32_t c = 0; c < l->n_left; c++)
        vec_gather(&b->cols[c], &l->left->cols[c], idx, n, true, b->arena);
    for (uint32_t c = 0; c < l->n_right; c++) {
        struct vec *out = &b->cols[l->n_left + c];
        if (l->hashed && l->hashed->rows.n) {
            vec_gather(out, &l->hashed->rows.cols[c].values, right, n, true, b->arena);
            continue;
        }
        const struct vec *model = l->found.n ? &l->found.batches[0]->cols[c] : NULL;
        enum phys_kind kind = model ? (enum phys_kind)model->kind : PHYS_BYTES;
        int16_t dec_scale = model ? model->dec_scale : -1;
        for (uint32_t k = 0; !model && c < l->plan->columns.n && k < l->schema->n_columns; k++) {
            if (cols[k].id == plan_list_get(&l->op.x->plan->plan, l->plan->columns, c)) {
                kind = (enum phys_kind)cols[k].kind;
                dec_scale = cols[k].dec_scale;
            }
        }
        vec_alloc(out, kind, n, b->arena);
        out->dec_scale = dec_scale;
        put_answers(l, c, right, out, b->arena);
    }
    return b;
}

/* Those that pass the residual, and rows without a partner if none of their pairs did. */
static int choose_pairs(struct lookup_op *l, struct batch *b, const uint32_t *left,
                        const uint32_t *right, struct err *err)
{
    uint16_t *sel = arena_alloc(b->arena, b->n_rows * sizeof *sel);
    uint32_t n = 0, at = 0, seen;
    if (!l->residual.exec && l->plan->join_type <= PLAN_JOIN_LEFT)
        return 0;
    b->sel = sel;
    b->n_sel = 0;
    for (uint32_t i = 0; i < b->n_rows; i++)
        if (right[i] != UINT32_MAX)
            sel[b->n_sel++] = (uint16_t)i;
    int rc = l->residual.exec && b->n_sel
                 ? program_filter(l->op.x, &l->residual, b, BATCH_ROWS, &seen, err)
                 : 0;
    uint16_t *kept = arena_alloc(b->arena, b->n_rows * sizeof *kept);
    for (uint32_t i = 0; i < b->n_rows && !rc; i++) {
        bool passes = at < b->n_sel && b->sel[at] == i;
        at += passes;
        l->matched[left[i]] |= passes;
        if (passes || (right[i] == UINT32_MAX && !l->matched[left[i]]))
            kept[n++] = (uint16_t)i;
    }
    b->sel = kept;
    b->n_sel = n;
    return rc;
}

static int emit_pairs(struct lookup_op *l, uint32_t max, struct batch **out, struct err *err)
{
    uint32_t left[BATCH_ROWS], right[BATCH_ROWS], n = 0;
    bool keeps_left = l->plan->join_type == PLAN_JOIN_LEFT && !l->portion.has_next_page;
    while (l->at < l->portion.end && n < max) {
        if (!l->row_started) {
            l->cursor = l->ordinal[l->at] < 0 ? UINT32_MAX : l->first[l->ordinal[l->at]];
            l->row_started = true;
        }
        for (; l->cursor != UINT32_MAX && n < max; l->cursor = next_answer(l, l->cursor)) {
            left[n] = l->at;
            right[n++] = l->cursor;
        }
        /* LEFT: behind its pairs the row itself, in case that none of them counts. */
        bool alone = keeps_left && !l->matched[l->at] &&
                     (l->residual.exec || l->ordinal[l->at] < 0 ||
                      l->first[l->ordinal[l->at]] == UINT32_MAX);
        if (l->cursor != UINT32_MAX || (alone && n == max))
            break;
        if (alone) {
            left[n] = l->at;
            right[n++] = UINT32_MAX;
        }
        l->at++;
        l->row_started = false;
    }
    if (n == 0)
        return 0;
    struct batch *b = make_pairs(l, left, right, n);
    int rc = choose_pairs(l, b, left, right, err);
    if (rc) {
        batch_destroy(b);
        return rc;
    }
    bool pairs = l->plan->join_type == PLAN_JOIN_INNER || l->plan->join_type == PLAN_JOIN_LEFT;
    if (!pairs || batch_count(b) == 0) {
        batch_destroy(b);
        b = NULL;
    }
    *out = b;
    return 0;
}

/* SEMI, ANTI: the rows themselves. */
static void finish_left(struct lookup_op *l, struct batch **out)
{
    uint32_t live = batch_count(l->left), n = 0;
    uint16_t type = l->plan->join_type;
    if (type == PLAN_JOIN_SEMI || type == PLAN_JOIN_ANTI) {
        uint16_t *sel = arena_alloc(l->left->arena, (live + 1) * sizeof *sel);
        for (uint32_t i = 0; i < live; i++)
            if (l->matched[i] == (type == PLAN_JOIN_SEMI))
                sel[n++] = (uint16_t)batch_row(l->left, i);
        l->left->sel = sel;
        l->left->n_sel = n;
        *out = l->left;
        l->left = NULL;
        return;
    }
    batch_destroy(l->left);
    l->left = NULL;
}

static int next_lookup(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct lookup_op *l = (struct lookup_op *)op;
    while (!*out) {
        int rc = 0;
        if (!l->left) {
            if (l->left_done)
                return 0;
            rc = load_left(l, rows_max, err);
        } else if (l->at < l->portion.end) {
            rc = emit_pairs(l, op->pure ? BATCH_ROWS : rows_max, out, err);
        } else if (l->portion.has_next_page) {
            rc = read_next_page(l, err);
        } else if (l->at < batch_count(l->left)) {
            rc = read_portion(l, err);
        } else {
            finish_left(l, out);
        }
        if (rc)
            return rc;
    }
    return 0;
}

static void rewind_lookup(struct op *op)
{
    struct lookup_op *l = (struct lookup_op *)op;
    batch_destroy(l->left);
    l->left = NULL;
    l->left_done = false;
    l->taken = 0;
    lookup_hash_reset(&l->own_hash);
    drop_answers(l);
    arena_reset(&l->arena);
}

static void close_lookup(struct op *op)
{
    struct lookup_op *l = (struct lookup_op *)op;
    rewind_lookup(op);
    arena_done(&l->arena);
    arena_done(&l->portion.arena);
    buf_done(&l->portion.page_start);
    buf_done(&l->portion.last_key);
}

static const struct op_vtable lookup_vtable = {next_lookup, rewind_lookup, close_lookup};

int op_plan_lookup_join(struct exec *x, const struct plan_lookup_join *plan, struct op **out,
                        struct err *err)
{
    int rc = op_new(x, &plan->op, sizeof(struct lookup_op), &lookup_vtable, out, err);
    if (rc)
        return rc;
    struct lookup_op *l = (struct lookup_op *)*out;
    const struct plan *bytes = &x->plan->plan;
    l->plan = plan;
    l->schema = x->plan->schemas[plan->table_key.n ? plan->table_schema : plan->schema];
    l->n_keys = plan->key_programs.n;
    l->n_left = l->op.child[0]->plan->n_cols;
    l->n_right = plan->columns.n + (plan->with_key ? 1 : 0);
    l->keys = op_alloc(x, sizeof *l->keys * (l->n_keys + 1));
    l->parts = op_alloc(x, sizeof *l->parts * (plan->key.n + 1));
    arena_init(&l->arena, x->env.account);
    arena_init(&l->portion.arena, x->env.account);
    l->portion.rows_max = BATCH_ROWS;
    struct lookup_op *original = (struct lookup_op *)op_original(&l->op);
    l->hash = original ? original->hash : &l->own_hash;
    for (uint32_t k = 0; k < plan->key.n; k++)
        l->parts[k] = plan_at(bytes, plan_list_get(bytes, plan->key, k), struct plan_key_part);
    for (uint32_t k = 0; rc == 0 && k < l->n_keys; k++) {
        rc = program_open(x, plan_list_get(bytes, plan->key_programs, k), &l->keys[k], err);
        op_runs(&l->op, &l->keys[k]);
    }
    if (rc == 0)
        rc = program_open(x, plan->residual, &l->residual, err);
    op_runs(&l->op, &l->residual);
    lookup_hash_init(&l->own_hash, &l->op, &l->residual, original ? original->hash : NULL);
    return rc;
}
