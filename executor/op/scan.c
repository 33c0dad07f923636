/* scan.c: rows of a storage: spans from programs, tests in storage, the filter on what comes back,
 * columns decoded as needed. Joins above add what they know of their keys (../key_filter.h). */
#include "executor/op/scan.h"

#include <stdlib.h>
#include <string.h>

#include "base/column_dictionary.h"
#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "base/sort.h"
#include "executor/exec_int.h"
#include "executor/fragment.h"
#include "executor/op/aggregate.h"
#include "executor/op/append_prefetch.h"
#include "executor/op/exchange.h"
#include "executor/op/filter_input.h"
#include "executor/op/topn_threshold.h"
#include "storage/kv_lock_ahead.h"
#include "storage/kv_scan_narrow.h"
#include "storage/kv_scan_summary.h"
#include "storage/kv_unflushed.h"
#include "types/regex/prefix.h"
#include "types/type/array.h"
#include "types/type/like_prefix.h"
#include "types/type/type.h"

struct span_programs {
    struct program *eq;
    uint32_t n_eq, each;
    struct program low, high;
    bool low_incl, high_incl;
    uint8_t low_form, high_form;
};

struct test_programs {
    const struct plan_test *plan;
    struct program value, guard;
};

enum {
    KEY_FILTERS_MAX = 8,
    /* A batch is compacted if fewer than one in this many of its rows are live. */
    SPARSE_SHARE = 8,
};

struct scan_filter {
    const struct key_filter *keys;
    uint32_t column;
    uint64_t tested, passed;
};

struct scan_op {
    struct op op;
    const struct plan_scan *plan;
    struct kv_scan_spec spec;
    struct kv_scan *scan;
    struct span_programs *spans;
    struct test_programs *tests;
    struct program filter;
    const struct plan_key_part **key;
    struct arena arena; /* of one opening: span bytes, test values */
    struct buf bytes;
    bool empty, may_fail;
    uint32_t page_rows; /* of the next batch, while they grow under a LIMIT; 0 = all it holds */
    struct filter_input input;
    struct scan_filter filters[KEY_FILTERS_MAX];
    uint32_t n_filters;
    const struct kv_scan_parts *cut; /* of its own scan; in a lane, of its original's */
    uint32_t part;
    uint8_t lock_mode, lock_wait; /* As passed to scan_expect_locks. */
    bool locks_many;
    /* Set by scan_expect_top_rows. Only the threshold of a parallel worker has a heap. */
    struct topn_threshold top;
    struct plan_sort_key top_key;
    struct datum top_bound;
    _Atomic uint64_t *omitted_rows; /* As passed to scan_allow_summaries, or NULL. */
};

/* One span as offsets into scan->bytes, made pointers when all are known. */
struct span_bytes {
    size_t start, end;
    uint32_t start_len, end_len;
    bool point, has_end;
    const uint8_t *base;
};

static void put_bytes(struct span_bytes *s, struct buf *all, const struct buf *key, bool end)
{
    if (end) {
        s->end = all->len;
        s->end_len = (uint32_t)key->len;
        s->has_end = true;
    } else {
        s->start = all->len;
        s->start_len = (uint32_t)key->len;
    }
    buf_put(all, key->data, key->len);
}

/* A bound on the part after the prefix: appends its key bytes; false when the value is null. */
static int put_bound(struct scan_op *s, struct program *p, const struct plan_key_part *part,
                     struct buf *key, bool *null, struct err *err)
{
    struct datum v;
    int rc = program_scalar(s->op.x, p, &s->arena, &v, err);
    if (rc)
        return rc;
    *null = v.null;
    return v.null ? 0 : key_put(key, part, &v, err);
}

/* Works like put_bound for `end`, which is the low or the high bound of `span`. */
static int put_range_end(struct scan_op *s, const struct span_programs *span, struct program *end,
                         struct buf *key, bool *null, struct err *err)
{
    bool is_high = end == &span->high;
    uint8_t form = is_high ? span->high_form : span->low_form;
    struct datum pattern, ends[2];
    if (form == PLAN_BOUND_VALUE)
        return put_bound(s, end, s->key[span->n_eq], key, null, err);
    if (program_scalar(s->op.x, end, &s->arena, &pattern, err))
        return err->code;
    *null = pattern.null;
    if (pattern.null)
        return 0;

    bool is_whole;
    if (form == PLAN_BOUND_REGEX)
        pattern = regex_prefix(&pattern.u.bytes, false, &s->arena, &is_whole);
    like_prefix_range(&pattern.u.bytes, form == PLAN_BOUND_LIKE_PATTERN, &s->arena, ends);
    return key_put(key, s->key[span->n_eq], &ends[is_high], err);
}

/* Marker bytes around the non-null values of a part: 0x02 value...; anything from 0x03 on is past
 * them. */
static int make_range(struct scan_op *s, const struct span_programs *p, struct buf *prefix,
                      struct span_bytes *out, bool *empty, struct err *err)
{
    const struct plan_key_part *part = s->key[p->n_eq];
    /* With DESC the bytes run the other way: the value's low bound is the key's high one. */
    struct program *first = (struct program *)(part->desc ? &p->high : &p->low);
    struct program *last = (struct program *)(part->desc ? &p->low : &p->high);
    bool first_incl = part->desc ? p->high_incl : p->low_incl,
         last_incl = part->desc ? p->low_incl : p->high_incl;
    size_t len = prefix->len;
    bool null = false;
    int rc = 0;
    if (first->exec) {
        rc = put_range_end(s, p, first, prefix, &null, err);
        if (rc == 0 && !null && !first_incl && !key_prefix_end(prefix))
            null = true;
    } else {
        buf_put_u8(prefix, 0x02);
    }
    if (rc == 0)
        put_bytes(out, &s->bytes, prefix, false);
    prefix->len = len;
    if (rc || null) {
        *empty = true;
        return rc;
    }
    if (last->exec) {
        rc = put_range_end(s, p, last, prefix, &null, err);
        if (rc == 0 && !null && last_incl && !key_prefix_end(prefix))
            prefix->len = len;
    } else {
        buf_put_u8(prefix, 0x03);
    }
    if (rc == 0)
        put_bytes(out, &s->bytes, prefix, true);
    *empty = null;
    return rc;
}

/* item: the array's element, where there is one for each. */
static int make_span(struct scan_op *s, const struct span_programs *p, const struct datum *item,
                     struct span_bytes *out, bool *empty, struct err *err)
{
    struct buf key;
    int rc = 0;
    buf_init(&key);
    *empty = false;
    for (uint32_t k = 0; rc == 0 && !*empty && k < p->n_eq; k++) {
        bool null = false;
        rc = item && k + 1 == p->each       ? key_put(&key, s->key[k], item, err)
             : program_is_absent(&p->eq[k]) ? key_put_null(&key, s->key[k])
                                            : put_bound(s, &p->eq[k], s->key[k], &key, &null, err);
        *empty = null;
    }
    if (rc == 0 && !*empty) {
        if (p->low.exec || p->high.exec || p->low_form == PLAN_BOUND_NOT_NULL) {
            rc = make_range(s, p, &key, out, empty, err);
        } else {
            put_bytes(out, &s->bytes, &key, false);
            out->point = p->n_eq == s->plan->key.n;
            if (!out->point && key_prefix_end(&key))
                put_bytes(out, &s->bytes, &key, true);
        }
    }
    buf_done(&key);
    return rc;
}

static int compare_spans(const void *a, const void *b, void *ctx)
{
    const struct span_bytes *x = a, *y = b;
    compute_tick(1);
    return key_compare(x->base + x->start, x->start_len, y->base + y->start, y->start_len);
}

struct span_list {
    struct span_bytes *all;
    uint32_t n, capacity;
};

static int add_span(struct scan_op *s, const struct span_programs *p, const struct datum *item,
                    struct span_list *list, struct err *err)
{
    if (list->n == list->capacity) {
        struct span_bytes *old = list->all;
        list->capacity = 2 * list->capacity + s->plan->spans.n;
        list->all = arena_array(&s->arena, struct span_bytes, list->capacity);
        if (list->n)
            memcpy(list->all, old, list->n * sizeof *old);
    }
    bool empty;
    memset(&list->all[list->n], 0, sizeof *list->all);
    int rc = make_span(s, p, item, &list->all[list->n], &empty, err);
    list->n += !rc && !empty;
    return rc;
}

/* A null equals nothing, and neither does an integer that the column has no room for. */
static int add_span_each(struct scan_op *s, const struct span_programs *p, struct span_list *list,
                         struct err *err)
{
    struct datum value, item;
    struct array items;
    int rc = program_scalar(s->op.x, &p->eq[p->each - 1], &s->arena, &value, err);
    if (rc || value.null || bug_if(!array_open(&value.u.bytes, &items), err))
        return rc ? rc : value.null ? 0 : err->code;
    uint32_t type = s->key[p->each - 1]->type_oid;
    while (!rc && array_next(&items, &item)) {
        compute_tick(1);
        struct datum own = item;
        if (item.null || (type_info(type)->category == 'N' && items.elem != type &&
                          !type_resize_integer(items.elem, &item, type, &own)))
            continue;
        rc = add_span(s, p, &own, list, err);
    }
    return rc;
}

static struct kv_span span_at(const struct span_bytes *s, const uint8_t *base)
{
    return (struct kv_span){.start = base + s->start,
                            .start_len = s->start_len,
                            .end = s->has_end ? base + s->end : NULL,
                            .end_len = s->end_len,
                            .point = s->point};
}

int scan_make_span(struct op *op, struct arena *arena, struct kv_span *out, bool *is_empty,
                   struct err *err)
{
    struct scan_op *s = (struct scan_op *)op;
    struct span_bytes made = {0};
    buf_reset(&s->bytes);
    int rc = make_span(s, s->spans, NULL, &made, is_empty, err);
    if (rc || *is_empty)
        return rc;
    *out = span_at(&made, arena_memdup(arena, s->bytes.data, s->bytes.len));
    *is_empty = out->end && key_compare(out->start, out->start_len, out->end, out->end_len) >= 0;
    return 0;
}

static int make_spans(struct scan_op *s, struct err *err)
{
    uint32_t n = s->plan->spans.n;
    struct span_list list = {0};
    for (uint32_t i = 0; i < n; i++) {
        const struct span_programs *p = &s->spans[i];
        int rc = p->each ? add_span_each(s, p, &list, err) : add_span(s, p, NULL, &list, err);
        if (rc && s->may_fail && !s->spec.lock) {
            s->spec.spans = NULL;
            s->spec.n_spans = 0;
            return 0;
        }
        if (rc)
            return rc;
    }
    struct span_bytes *all = list.all;
    uint32_t made = list.n;
    if (n && made == 0) {
        s->empty = true;
        return 0;
    }
    for (uint32_t i = 0; i < made; i++)
        all[i].base = s->bytes.data;
    if (made > 1)
        sort_stable(all, made, sizeof *all, compare_spans, NULL, compute_over);
    struct kv_span *spans = arena_array(&s->arena, struct kv_span, made + 1);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < made; i++) {
        /* Equal values of an IN list give equal spans: one is enough. */
        if (i && compare_spans(&all[i], &all[i - 1], NULL) == 0)
            continue;
        spans[kept++] = span_at(&all[i], all[i].base);
    }
    s->spec.spans = kept ? spans : NULL;
    s->spec.n_spans = kept;
    return 0;
}

/* Two for each key filter. */
static void add_bounds(const struct scan_op *s, struct kv_test *tests, struct datum *values)
{
    for (uint32_t i = 0; i < 2 * s->n_filters; i++) {
        const struct scan_filter *f = &s->filters[i / 2];
        values[i] = key_filter_bound(f->keys, i % 2);
        tests[i] = (struct kv_test){.column_id = s->spec.column_ids[f->column],
                                    .op = i % 2 ? KV_LE : KV_GE,
                                    .n_values = 1,
                                    .values = &values[i]};
    }
}

/* Sets s->empty unless a row passes `guard` and the tests that s->spec has so far. */
static int find_any_row(struct scan_op *s, struct program *guard, struct err *err)
{
    struct exec *x = s->op.x;
    struct kv_scan_spec spec = s->spec;
    struct kv_scan *scan;
    struct batch *b;
    spec.lock = KV_LOCK_NONE;
    spec.limit_hint = guard->exec ? 0 : 1;
    int rc = kv_scan_open(x->env.task, x->env.kv, x->env.txn, &x->read, &spec, &scan, err);
    if (rc)
        return rc;
    s->empty = true;
    for (uint32_t want = 1, seen; !rc && s->empty; want = want < BATCH_ROWS ? 4 * want : want) {
        if ((rc = kv_scan_next(x->env.task, scan, want, &b, err)) || !b)
            break;
        rc = compute_check(1 + batch_count(b) / 20, err);
        if (!rc && guard->exec && batch_count(b))
            rc = program_filter(x, guard, b, BATCH_ROWS, &seen, err);
        s->empty = !batch_count(b);
        batch_destroy(b);
    }
    scan_count(&s->op, scan);
    kv_scan_close(x->env.task, scan);
    return rc;
}

/* Computes the value of the next test of s->spec, and counts that test if it applies. */
static int compute_test(struct scan_op *s, struct test_programs *t, struct datum *value,
                        struct err *err)
{
    uint16_t mode = t->plan->mode;
    int rc = mode == PLAN_TEST_LAZY ? find_any_row(s, &t->guard, err) : 0;
    if (rc || s->empty)
        return rc;
    rc = t->value.exec ? program_scalar(s->op.x, &t->value, &s->arena, value, err) : 0;
    if (!rc) {
        s->empty = value->null;
        s->spec.n_tests++;
    }
    if (!rc || mode == PLAN_TEST_SAFE || mode == PLAN_TEST_LAZY)
        return rc;
    struct err *failure = arena_memdup(&s->arena, err, sizeof *err);
    err_clear(err);
    if (mode == PLAN_TEST_OPTIONAL)
        return task_check(s->op.x->env.task, err);
    if ((rc = find_any_row(s, &t->guard, err)) || s->empty)
        return rc;
    *err = *failure;
    return err->code;
}

static int make_tests(struct scan_op *s, struct err *err)
{
    static const uint8_t ops[] = {KV_EQ, KV_LT, KV_LE, KV_GT, KV_GE, KV_IS_NULL, KV_NOT_NULL};
    uint32_t n = s->plan->tests.n, n_all = n + 2 * s->n_filters;
    struct kv_test *tests = arena_array(&s->arena, struct kv_test, n_all + 1);
    struct datum *values = arena_array(&s->arena, struct datum, n_all + 1);
    s->spec.tests = tests;
    s->spec.n_tests = 0;
    for (uint32_t i = 0; i < n && !s->empty; i++) {
        const struct plan_test *t = s->tests[i].plan;
        tests[s->spec.n_tests] = (struct kv_test){
            .column_id = t->column_id, .op = ops[t->op], .n_values = 1, .values = &values[i]};
        if (compute_test(s, &s->tests[i], &values[i], err))
            return err->code;
    }
    add_bounds(s, tests + s->spec.n_tests, values + n);
    s->spec.n_tests += (uint16_t)(2 * s->n_filters);
    return 0;
}

int scan_make_spec(struct op *op, struct kv_scan_spec *out, bool *is_empty, struct err *err)
{
    struct scan_op *s = (struct scan_op *)op;
    arena_reset(&s->arena);
    s->empty = false;
    int rc = make_tests(s, err);
    *out = s->spec;
    *is_empty = s->empty;
    return rc;
}

/* Opens a worker's next part. The top-N bound lets the storage layer skip blocks, unless the
 * filter could fail for one of their rows. */
static int open_part(struct scan_op *s, struct err *err)
{
    struct task *task = s->op.x->env.task;
    if (!s->op.pure || !topn_threshold_bound(&s->top, &s->top_bound))
        return kv_scan_part_open(task, s->cut, s->part, &s->scan, err);
    struct kv_test test = {.column_id = s->spec.column_ids[s->top_key.column],
                           .op = s->top_key.desc ? KV_GE : KV_LE,
                           .n_values = 1,
                           .values = &s->top_bound};
    return kv_scan_part_open_narrowed(task, s->cut, s->part, &test, &s->scan, err);
}

bool scan_merges_small_table(const struct exec *x, const struct plan_scan *plan)
{
    enum { SHARDS_MAX = 16 };
    const struct kv_schema *schema = x->plan->schemas[plan->schema];
    /* Rows that may be locked come in the order of their groups instead (transactions.md, W7). */
    if (schema->n_shards < 2 || schema->n_shards > SHARDS_MAX || plan->spans.n || plan->ordered ||
        plan->with_key || plan->locks || x->env.shards)
        return false;
    uint64_t rows, own_rows, bytes;
    kv_size_est(x->env.kv, schema, &rows, &bytes);
    kv_uncommitted_est(x->env.txn, schema, &own_rows, &bytes);
    return rows + own_rows < (uint64_t)OPTIMIZATION(merged_table_rows);
}

static int open_scan(struct scan_op *s, struct err *err)
{
    struct exec *x = s->op.x;
    if (x->env.lane_of)
        return open_part(s, err);
    arena_reset(&s->arena);
    buf_reset(&s->bytes);
    s->empty = false;
    int rc = make_spans(s, err);
    if (rc == 0 && !s->empty && x->instance && !s->plan->reads_all_shards)
        s->empty = !fragment_restrict_spans(x->instance, &s->spec, &s->arena);
    if (rc == 0 && !s->empty)
        rc = make_tests(s, err);
    if (rc || s->empty)
        return rc;
    s->spec.ordered = s->plan->ordered || scan_merges_small_table(x, s->plan);
    s->page_rows = s->op.rows_expected;
    s->spec.limit_hint = s->op.rows_suffice && !s->filter.exec ? s->op.rows_expected : 0;
    s->spec.is_short =
        !s->op.rows_expected && s->plan->op.work.scanned < (float)OPTIMIZATION(short_range_rows);
    rc = kv_scan_open(x->env.task, x->env.kv, x->env.txn, &x->read, &s->spec, &s->scan, err);
    if (!rc && s->lock_mode && (s->locks_many || (s->spec.n_spans == 1 && s->spec.spans->point)))
        kv_scan_lock_ahead(s->scan, (enum kv_lock_mode)s->lock_mode, (enum kv_wait)s->lock_wait);
    return rc;
}

static bool may_open_early(const struct scan_op *s)
{
    const struct exec *x = s->op.x;
    bool may_open = !s->spec.lock && !s->lock_mode;
    for (const struct span_programs *p = s->spans; p < s->spans + s->plan->spans.n; p++) {
        may_open &= append_prefetch_may_run(x, &p->low) && append_prefetch_may_run(x, &p->high);
        for (uint32_t k = 0; k < p->n_eq; k++)
            may_open &= append_prefetch_may_run(x, &p->eq[k]);
    }

    for (const struct test_programs *t = s->tests; t < s->tests + s->plan->tests.n; t++)
        may_open &= t->plan->mode != PLAN_TEST_LAZY && append_prefetch_may_run(x, &t->value) &&
                    append_prefetch_may_run(x, &t->guard);
    return may_open;
}

int scan_prefetch(struct op *op, struct err *err)
{
    struct scan_op *s = (struct scan_op *)op;
    if (s->scan || !may_open_early(s))
        return 0;

    int rc = open_scan(s, err);
    if (!rc && !s->empty)
        kv_scan_prefetch(op->x->env.task, s->scan, s->page_rows);
    return rc;
}

void scan_expect_locks(struct op *op, const struct kv_schema *schema, uint8_t mode, uint8_t wait,
                       bool takes_all)
{
    /* A projection that can fail or wait is computed before the row is locked. */
    while (op->plan->kind == PLAN_OP_PROJECT && op->pure)
        op = op->child[0];
    struct scan_op *s = (struct scan_op *)op;
    if (op->plan->kind != PLAN_OP_SCAN || s->filter.exec || s->spec.lock || !s->spec.with_key ||
        s->spec.schema->id != schema->id)
        return;
    s->lock_mode = mode;
    s->lock_wait = wait;
    s->locks_many = takes_all;
}

void scan_expect_top_rows(struct op *op, const struct topn_threshold *threshold)
{
    struct op *source = op;
    if (!threshold->heap || !OPTIMIZATION(top_n_in_scan))
        return;
    while (source && source->plan->kind != PLAN_OP_SCAN) {
        if (source->plan->kind == PLAN_OP_PROJECT && source->pure)
            source = source->child[0];
        else
            source = source->vt->in_place ? source->vt->in_place(source) : NULL;
    }
    struct scan_op *s = (struct scan_op *)source;
    uint32_t column = threshold->key->column;
    if (!s || key_filter_target(op, &column) != source || column >= s->spec.n_columns)
        return;
    s->top_key = *threshold->key;
    s->top_key.column = (uint16_t)column;
    s->top.keep = threshold->keep;
    s->top.is_only_key = threshold->is_only_key;
}

void scan_allow_summaries(struct op *op, _Atomic uint64_t *omitted_rows)
{
    struct scan_op *s = (struct scan_op *)op;
    if (!s->filter.exec && !s->plan->locks)
        s->omitted_rows = omitted_rows;
}

static int cut_scan(struct op *op, uint32_t n_wanted, uint32_t *n_parts, struct err *err)
{
    struct scan_op *s = (struct scan_op *)op;
    int rc = s->scan ? 0 : open_scan(s, err);
    *n_parts = 0;
    if (rc || s->empty)
        return rc;
    return kv_scan_split(op->x->env.task, s->scan, n_wanted, &s->cut, n_parts, err);
}

bool scan_is_clustered_by(const struct op *op, uint32_t column)
{
    const struct kv_scan_spec *spec = &((const struct scan_op *)op)->spec;
    const struct kv_schema *schema = spec->schema;
    return column < spec->n_columns && schema->n_hash_parts <= 1 &&
           spec->column_ids[column] == schema->columns[schema->key->column].id;
}

static uint32_t align_parts(struct op *op)
{
    struct scan_op *s = (struct scan_op *)op;
    return kv_scan_align_parts(s->scan, &s->cut);
}

static void set_part(struct op *op, uint32_t part)
{
    ((struct scan_op *)op)->part = part;
}

void scan_add_filter(struct op *op, uint32_t column, const struct key_filter *filter)
{
    if (op->plan->kind == PLAN_OP_EXCHANGE) {
        exchange_add_filter(op, column, filter);
        return;
    }
    if (op->plan->kind == PLAN_OP_AGGREGATE) {
        aggregate_add_filter(op, column, filter);
        return;
    }
    struct scan_op *s = (struct scan_op *)op;
    const struct kv_schema *schema = s->spec.schema;
    if (s->scan || s->plan->locks || s->n_filters == KEY_FILTERS_MAX ||
        column >= s->spec.n_columns || op->plan->work.scanned < OPTIMIZATION(join_filter_rows))
        return;
    for (uint32_t c = 0; c < schema->n_columns; c++)
        if (schema->columns[c].id == s->spec.column_ids[column] &&
            schema->columns[c].kind == filter->kind)
            s->filters[s->n_filters++] = (struct scan_filter){.keys = filter, .column = column};
}

static bool passes_fewer(const struct scan_filter *a, const struct scan_filter *b)
{
    return (double)a->passed * (double)b->tested < (double)b->passed * (double)a->tested;
}

/* Those that pass few rows move to the front; one that passes nearly all is given up. */
static void apply_filters(struct scan_op *s, struct batch *b)
{
    for (uint32_t i = 0; i < s->n_filters && batch_count(b); i++) {
        struct scan_filter *f = &s->filters[i];
        uint32_t before = batch_count(b);
        if (f->tested > OPTIMIZATION(join_filter_trial_rows) &&
            f->passed > f->tested - f->tested / 4)
            continue;
        key_filter_apply(f->keys, b, f->column);
        f->tested += before;
        f->passed += batch_count(b);
        s->op.actual.key_filtered += before - batch_count(b);
        if (i && passes_fewer(f, f - 1)) {
            struct scan_filter better = *f;
            *f = f[-1];
            f[-1] = better;
        }
    }
}

static void add_counts(struct plan_actual *a, const struct kv_scan *scan)
{
    struct kv_scan_stats stats;
    kv_scan_stats_get(scan, &stats);
    a->executed = true;
    a->scanned += stats.versions_seen > stats.rows_out ? stats.versions_seen : stats.rows_out;
    a->blocks_read += stats.blocks_read;
    a->blocks_from_disk += stats.blocks_from_disk;
    a->blocks_pruned += stats.blocks_pruned;
    a->columns_decoded =
        stats.columns_decoded > a->columns_decoded ? stats.columns_decoded : a->columns_decoded;
    a->values_decoded += stats.values_decoded;
    a->network_bytes += stats.remote_bytes;
    a->remote_requests += stats.remote_requests;
    a->tablets = stats.tablets;
}

void scan_count(struct op *op, const struct kv_scan *scan)
{
    add_counts(&op->actual, scan);
}

void scan_add_open_counts(const struct op *op, struct plan_actual *actual)
{
    const struct scan_op *s = (const struct scan_op *)op;
    if (s->scan)
        add_counts(actual, s->scan);
}

static void close_scan(struct scan_op *s)
{
    if (!s->scan)
        return;
    scan_count(&s->op, s->scan);
    kv_scan_close(s->op.x->env.task, s->scan);
    s->scan = NULL;
}

static int next_scan(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct scan_op *s = (struct scan_op *)op;
    if (filter_input_is_empty(&s->input)) {
        if (!s->scan) {
            int rc = open_scan(s, err);
            if (rc || s->empty)
                return rc;
        }
        uint32_t want = s->page_rows && s->page_rows < BATCH_ROWS ? s->page_rows : BATCH_ROWS;
        s->page_rows = 4 * want + 16;
        if (s->omitted_rows && !s->n_filters)
            kv_scan_allow_summaries(s->scan);
        int rc = kv_scan_next(op->x->env.task, s->scan, want, &s->input.next, err);
        if (rc)
            return rc;
        if (!s->input.next) {
            if (s->omitted_rows)
                *s->omitted_rows += kv_scan_omitted_rows(s->scan);
            close_scan(s);
            op->ended = true;
            return 0;
        }
        apply_filters(s, s->input.next);
        op->actual.asked += batch_count(s->input.next);
        s->input.next = batch_charged(op->x, s->input.next);
    }
    *out = filter_input_test(op, &s->filter, &s->input, rows_max, err);
    if (s->top.heap && batch_count(*out)) {
        uint32_t before = batch_count(*out);
        topn_threshold_apply(&s->top, *out);
        op->actual.key_filtered += before - batch_count(*out);
    }
    for (uint32_t c = 0; c < (*out)->n_cols; c++)
        vec_decode_dictionary(&(*out)->cols[c], batch_count(*out), (*out)->arena);
    if (OPTIMIZATION_CHOOSES(sparse_batch_compaction,
                             batch_count(*out) < (*out)->n_rows / SPARSE_SHARE))
        batch_close_gaps(*out);
    return 0;
}

static void rewind_scan(struct op *op)
{
    struct scan_op *s = (struct scan_op *)op;
    filter_input_clear(&s->input);
    if (!op->x->env.lane_of)
        s->n_filters = s->top.keep = 0;
    close_scan(s);
}

static void done_scan(struct op *op)
{
    struct scan_op *s = (struct scan_op *)op;
    rewind_scan(op);
    buf_done(&s->bytes);
    arena_done(&s->arena);
}

static const struct op_vtable scan_vtable = {
    next_scan,       rewind_scan,          done_scan,
    .cut = cut_scan, .set_part = set_part, .align_parts = align_parts};

static int open_span_programs(struct scan_op *s, const struct plan_span *p,
                              struct span_programs *out, struct err *err)
{
    struct exec *x = s->op.x;
    out->n_eq = p->eq.n;
    out->each = p->each;
    s->may_fail |= p->may_fail;
    out->eq = op_alloc(x, sizeof *out->eq * (p->eq.n + 1));
    out->low_incl = p->low_incl;
    out->high_incl = p->high_incl;
    out->low_form = p->low_form;
    out->high_form = p->high_form;
    if (bug_if((p->low || p->high || p->low_form) && p->eq.n >= s->plan->key.n, err))
        return err->code;
    for (uint32_t k = 0; k < p->eq.n; k++) {
        int rc = program_open_value(x, plan_list_get(&x->plan->plan, p->eq, k), &out->eq[k], err);
        if (rc)
            return rc;
    }
    int rc = program_open(x, p->low, &out->low, err);
    return rc ? rc : program_open(x, p->high, &out->high, err);
}

static int open_programs(struct scan_op *s, struct err *err)
{
    struct exec *x = s->op.x;
    const struct plan *plan = &x->plan->plan;
    s->spans = op_alloc(x, sizeof *s->spans * (s->plan->spans.n + 1));
    s->tests = op_alloc(x, sizeof *s->tests * (s->plan->tests.n + 1));
    s->key = op_alloc(x, sizeof *s->key * (s->plan->key.n + 1));
    for (uint32_t i = 0; i < s->plan->key.n; i++)
        s->key[i] = plan_at(plan, plan_list_get(plan, s->plan->key, i), struct plan_key_part);
    int rc = program_open(x, s->plan->filter, &s->filter, err);
    for (uint32_t i = 0; rc == 0 && i < s->plan->spans.n; i++)
        rc = open_span_programs(
            s, plan_at(plan, plan_list_get(plan, s->plan->spans, i), struct plan_span),
            &s->spans[i], err);
    for (uint32_t i = 0; rc == 0 && i < s->plan->tests.n; i++) {
        struct test_programs *t = &s->tests[i];
        t->plan = plan_at(plan, plan_list_get(plan, s->plan->tests, i), struct plan_test);
        s->op.pure &= t->plan->mode < PLAN_TEST_FALLIBLE;
        rc = program_open(x, t->plan->value, &t->value, err);
        if (!rc)
            rc = program_open(x, t->plan->guard, &t->guard, err);
    }
    return rc;
}

/* In a lane: spans and tests are the original's business. */
static int follow_original(struct scan_op *s, const struct scan_op *original, struct err *err)
{
    s->cut = original->cut;
    s->omitted_rows = original->omitted_rows;
    s->top_key = original->top_key;
    topn_threshold_init(&s->top, &s->top_key, original->top.keep, &s->arena);
    s->top.is_only_key = original->top.is_only_key;
    s->n_filters = original->n_filters;
    memcpy(s->filters, original->filters, sizeof s->filters);
    return program_open(s->op.x, s->plan->filter, &s->filter, err);
}

int op_plan_scan(struct exec *x, const struct plan_scan *plan, struct op **out, struct err *err)
{
    int rc = op_new(x, &plan->op, sizeof(struct scan_op), &scan_vtable, out, err);
    if (rc)
        return rc;
    struct scan_op *s = (struct scan_op *)*out;
    s->plan = plan;
    arena_init(&s->arena, x->env.account);
    buf_init(&s->bytes);
    const struct scan_op *original = (const struct scan_op *)op_original(&s->op);
    rc = original ? follow_original(s, original, err) : open_programs(s, err);
    if (rc)
        return rc;
    op_runs(&s->op, &s->filter);
    s->spec = (struct kv_scan_spec){
        .schema = x->plan->schemas[plan->schema],
        .column_ids = plan->columns.n ? plan_at(&x->plan->plan, plan->columns.at, uint32_t) : NULL,
        .n_columns = (uint16_t)plan->columns.n,
        .with_key = plan->with_key,
        .ordered = plan->ordered,
        .reverse = plan->reverse,
        .lock = plan->locks ? plan->lock : KV_LOCK_NONE,
        .wait = plan->wait,
    };
    if (x->env.shards)
        exchange_restrict_scan(x, plan, &s->spec);
    return 0;
}
