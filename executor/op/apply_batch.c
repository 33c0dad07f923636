/* apply_batch.c: finds the first row of a scan for a whole batch of outer rows.
 *
 * The inner scan is not run for each outer row. It only computes the key range (span) that it would
 * read. The spans of a batch are sent to the storage layer in one request, and overlapping spans
 * are left for further requests. A projection above the scan may add sort keys to its entries.
 */
#include "executor/op/apply_batch.h"

#include <string.h>

#include "base/runtime/compute.h"
#include "base/sort.h"
#include "executor/op/row_ops.h"
#include "executor/op/scan.h"
#include "executor/rows/row_key.h"
#include "executor/rows/row_store.h"

#define NONE UINT32_MAX

/* The maximum number of unneeded rows to read for one batch. The storage layer may return rows
 * beyond the first of each span. Past this limit, the operator gives up on the batch. */
enum { SURPLUS_MAX = 32 * BATCH_ROWS };

struct want {
    struct kv_span span;
    uint32_t row;     /* The row of the outer batch that needs this span. */
    uint32_t ordinal; /* The span's position in the current request, or NONE if it is not in it. */
};

/* A candidate for one of the first rows of a span. */
struct first {
    uint32_t row;          /* The row's number in search.found, or NONE if the position is empty. */
    struct bytes_view key; /* The row's sort key in the plan's order. */
};

struct search {
    struct op *op, *scan;
    const struct plan_apply *plan;
    /* The first n_firsts index entries of each key range are read. The last `repeats` of them are
     * returned, one for each copy of the outer row. */
    uint32_t repeats, n_firsts;
    struct arena arena;
    struct kv_scan_spec spec;
    struct want *wants;
    uint32_t n_wants;  /* The number of spans in `wants` that have not been read yet. */
    uint32_t *answers; /* For each outer row, the number of its result row in `found`, or NONE. */
    struct row_store found;
    uint64_t surplus;
};

static int compare_wants(const void *a, const void *b, void *ctx)
{
    const struct kv_span *x = &((const struct want *)a)->span, *y = &((const struct want *)b)->span;
    int order = key_compare(x->start, x->start_len, y->start, y->start_len);
    return order ? order : key_compare(x->end, x->end_len, y->end, y->end_len);
}

static int make_wants(struct search *s, const struct batch *left, struct err *err)
{
    struct exec *x = s->op->x;
    const struct plan_apply *plan = s->plan;
    struct datum *values = arena_array(&s->arena, struct datum, plan->outer.n + 1);
    struct datum *before = arena_array(&s->arena, struct datum, plan->outer.n + 1);
    int rc = 0;
    /* Save the current values of the outer parameters, because an enclosing query may use the same
     * parameter slots. */
    for (uint32_t k = 0; k < plan->outer.n; k++)
        before[k] = x->outer[plan_list_get(&x->plan->plan, plan->outer, k)];
    for (uint32_t i = 0; !rc && i < batch_count(left); i += s->repeats) {
        struct want *w = &s->wants[s->n_wants];
        bool is_empty;
        for (uint32_t k = 0; k < plan->outer.n; k++)
            values[k] = vec_datum(&left->cols[plan_list_get(&x->plan->plan, plan->outer_from, k)],
                                  batch_row(left, i));
        exec_set_slots(x, plan->outer, values);
        rc = scan_make_span(s->scan, &s->arena, &w->span, &is_empty, err);
        w->span.wants_one = s->n_firsts == 1 && !plan->order.n;
        w->row = batch_row(left, i);
        s->n_wants += !rc && !is_empty;
        compute_tick(2);
    }
    exec_set_slots(x, plan->outer, before);
    sort_stable(s->wants, s->n_wants, sizeof *s->wants, compare_wants, NULL, NULL);
    return rc;
}

static bool ends_before(const struct kv_span *a, const struct kv_span *b)
{
    return a->point || (a->end && key_compare(a->end, a->end_len, b->start, b->start_len) <= 0);
}

/* Chooses disjoint spans for the next request and returns their number. Sets each ordinal in
 * s->wants to the position of its span in the request, or to NONE if the span has to wait. */
static uint32_t choose_spans(struct search *s, struct kv_span *spans)
{
    const struct want *last = NULL;
    uint32_t n = 0;
    for (struct want *w = s->wants; w < s->wants + s->n_wants; w++) {
        bool is_same = last && compare_wants(last, w, NULL) == 0;
        bool is_next = !is_same && (!last || ends_before(&last->span, &w->span));
        if (is_next) {
            spans[n++] = w->span;
            last = w;
        }
        w->ordinal = is_same || is_next ? n - 1 : NONE;
    }
    compute_tick(s->n_wants / 4);
    return n;
}

/* Inserts a row into the sorted list of a span's first rows, after any rows with an equal key.
 * Returns false if the row sorts after all of them and the list is full. */
static bool place_row(struct search *s, struct first *firsts, uint32_t row, const struct buf *key)
{
    uint32_t n = s->n_firsts, at = n;
    struct bytes_view own = view_of(key->data, (uint32_t)key->len);
    while (at && (firsts[at - 1].row == NONE || view_compare(&own, &firsts[at - 1].key) < 0))
        at--;
    if (at == n)
        return false;
    memmove(firsts + at + 1, firsts + at, (n - at - 1) * sizeof *firsts);
    firsts[at] = (struct first){row, view_copy(&s->arena, key->data, own.len)};
    return true;
}

static void keep_firsts(struct search *s, struct batch *b, struct first *firsts)
{
    uint32_t live = batch_count(b), n = 0;
    uint16_t *sel = arena_alloc(b->arena, (live + 1) * sizeof *sel);
    struct vec *ordinals = &b->cols[b->n_cols - 1];
    struct buf key = {0};
    /* Without a sort order the keys are empty, but their data pointer must not be NULL. */
    buf_extend(&key, 1);
    for (uint32_t c = s->plan->order.n ? 0 : b->n_cols - 1; c < b->n_cols; c++)
        vec_flatten(&b->cols[c], b->sel, b->n_sel, b->arena);
    for (uint32_t i = 0; i < live; i++) {
        uint32_t row = batch_row(b, i);
        size_t span = (size_t)((const int32_t *)ordinals->data)[row];
        row_key_make(&s->op->x->plan->plan, s->plan->order, b, row, &key);
        if (place_row(s, firsts + span * s->n_firsts, s->found.n + n, &key))
            sel[n++] = (uint16_t)row;
    }
    buf_done(&key);
    compute_tick(live / 8);
    b->sel = sel;
    b->n_sel = n;
    s->surplus += s->plan->order.n ? live : live - n;
    s->scan->actual.rows += n;
    if (n)
        row_store_add(&s->found, b, NULL);
}

/* Gives a batch of the scan the columns of the projection. The spans' numbers stay last. */
static int add_sort_keys(const struct search *s, struct batch *b, struct err *err)
{
    struct op *project = s->op->child[1];
    uint32_t count = project->plan->n_cols;
    struct vec *cols = arena_array(b->arena, struct vec, count + 1);
    if (project_batch(project, b, cols, err))
        return err->code;
    cols[count] = b->cols[b->n_cols - 1];
    b->cols = cols;
    b->n_cols = count + 1;
    project->actual.rows += batch_count(b);
    return 0;
}

/* Reads the spans of s->spec and records the first s->n_firsts rows of each span in `firsts`. */
static int read_spans(struct search *s, struct first *firsts, struct err *err)
{
    struct exec *x = s->op->x;
    struct kv_scan *scan;
    int rc = kv_scan_open(x->env.task, x->env.kv, x->env.txn, &x->read, &s->spec, &scan, err);
    if (rc)
        return rc;
    for (uint32_t i = 0; i < s->spec.n_spans * s->n_firsts; i++)
        firsts[i].row = NONE;
    while (!rc && s->surplus <= SURPLUS_MAX) {
        struct batch *b;
        rc = kv_scan_next(x->env.task, scan, BATCH_ROWS, &b, err);
        if (rc || !b)
            break;
        rc = s->scan == s->op->child[1] ? 0 : add_sort_keys(s, b, err);
        if (!rc)
            keep_firsts(s, b, firsts);
        batch_destroy(b);
    }
    scan_count(s->scan, scan);
    kv_scan_close(x->env.task, scan);
    return rc;
}

static int answer_wants(struct search *s, struct err *err)
{
    struct kv_span *spans = arena_array(&s->arena, struct kv_span, s->n_wants + 1);
    struct first *firsts = arena_array(&s->arena, struct first, s->n_wants * s->n_firsts + 1);
    s->spec.spans = spans;
    s->spec.with_span = true;
    s->spec.ordered = false; /* The rows within one span still arrive in order. */
    while (s->n_wants && s->surplus <= SURPLUS_MAX) {
        uint32_t left = 0;
        s->spec.n_spans = choose_spans(s, spans);
        s->spec.reverse &= !spans->point;
        int rc = read_spans(s, firsts, err);
        if (rc)
            return rc;
        for (const struct want *w = s->wants; w < s->wants + s->n_wants; w++) {
            if (w->ordinal == NONE)
                s->wants[left++] = *w;
            else
                for (uint32_t i = 0; i < s->repeats; i++)
                    s->answers[w->row + i] =
                        firsts[(w->ordinal + 1) * s->n_firsts - s->repeats + i].row;
        }
        s->n_wants = left;
    }
    return 0;
}

static void add_columns(const struct search *s, struct batch *b)
{
    const struct plan_col *declared =
        plan_at(&s->op->x->plan->plan, s->op->plan->cols, struct plan_col);
    struct vec *cols = arena_array(b->arena, struct vec, s->op->plan->n_cols);
    for (uint32_t c = 0; c < s->op->plan->n_cols; c++) {
        struct datum null = datum_null((enum phys_kind)declared[c].kind);
        if (c < b->n_cols)
            cols[c] = b->cols[c];
        else if (!s->found.n)
            vec_const(&cols[c], &null, b->n_rows, b->arena);
        else
            vec_gather(&cols[c], &s->found.cols[c - b->n_cols].values, s->answers, b->n_rows, true,
                       b->arena);
    }
    b->cols = cols;
    b->n_cols = s->op->plan->n_cols;
}

static struct op *find_scan(const struct op *op)
{
    struct op *right = op->child[1];
    return right->plan->kind == PLAN_OP_PROJECT ? right->child[0] : right;
}

static int next_firsts(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct search s = {
        .op = op, .scan = find_scan(op), .plan = (const struct plan_apply *)op->plan};
    struct batch *b;
    bool is_empty;
    /* Request a whole batch. An outer row that needs several index entries is repeated once for
     * each, and these copies must stay together. */
    int rc = op_next(op->child[0], BATCH_ROWS, &b, err);
    if (rc || !b)
        return rc;
    s.repeats = op->x->asked.repeats;
    s.n_firsts = op->x->asked.skipped + s.repeats;
    op->x->asked.most = s.plan->repeats;
    if (bug_if(b->sel || !s.repeats || b->n_rows % s.repeats, err)) {
        batch_destroy(b);
        return err->code;
    }
    arena_init(&s.arena, op->x->env.account);
    row_store_init(&s.found, op->child[1]->plan->n_cols, op->x->env.account);
    s.wants = arena_array(&s.arena, struct want, b->n_rows);
    s.answers = arena_array(&s.arena, uint32_t, b->n_rows);
    for (uint32_t i = 0; i < b->n_rows; i++)
        s.answers[i] = NONE;
    rc = scan_make_spec(s.scan, &s.spec, &is_empty, err);
    if (!rc && !is_empty)
        rc = make_wants(&s, b, err);
    if (!rc)
        rc = answer_wants(&s, err);
    if (!rc && s.surplus <= SURPLUS_MAX) {
        add_columns(&s, b);
        *out = b;
    } else {
        batch_destroy(b);
    }
    row_store_clear(&s.found);
    arena_done(&s.arena);
    return rc;
}

static const struct op_vtable first_vtable = {next_firsts, NULL, NULL};

int apply_first_open(struct exec *x, const struct plan_apply *plan, struct op **out,
                     struct err *err)
{
    int rc = op_new(x, &plan->op, sizeof(struct op), &first_vtable, out, err);
    if (rc)
        return rc;
    const struct plan_op *left = (*out)->child[0]->plan, *right = (*out)->child[1]->plan;
    const struct plan_op *scan = find_scan(*out)->plan;
    if (bug_if(left->kind != PLAN_OP_CTE_SCAN || scan->kind != PLAN_OP_SCAN ||
                   ((const struct plan_scan *)scan)->spans.n != 1 ||
                   plan->op.n_cols != left->n_cols + right->n_cols,
               err))
        return err->code;
    return 0;
}
