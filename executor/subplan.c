/* subplan.c: evaluates subqueries in expressions.
 *
 * The subquery's plan runs once for each input row of the expression, as APPLY (op/apply.c) runs
 * its inner plan for each outer row. Results are cached if they depend only on the subquery's
 * arguments. A subquery that does not read the row keeps its value until an input changes
 * (plan_subplan.h), even if it is volatile.
 */
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "executor/exec_int.h"
#include "executor/expected_rows.h"
#include "executor/group_answers.h"
#include "executor/in_set.h"
#include "planner/plan/plan_subplan.h"
#include "types/type/array.h"

void exec_change_inputs(struct exec *x, uint64_t inputs)
{
    for (uint32_t i = 0; inputs && i < x->plan->head->subplans.n; i++)
        if (plan_subplan_entry(x->subplans[i].plan)->inputs & inputs)
            x->subplans[i].has_value = false;
    for (uint32_t i = 0; inputs && i < x->n_spools; i++)
        if (x->spools[i] && x->spools[i]->inputs & inputs)
            x->spools[i]->is_current = false;
    exec_set_outer(x);
}

void exec_outdate_values(struct op *op)
{
    struct exec *x = op->x;
    for (uint32_t i = 0; i < x->plan->head->subplans.n; i++)
        if (plan_subplan_owner(x->subplans[i].plan) == op->plan->id + 1U)
            x->subplans[i].has_value = false;
    op->owns_values = false;
    exec_set_outer(x);
}

/* Sets outer values, of which only those in the set `changing` can be new. */
static void set_slots(struct exec *x, struct plan_list slots, const struct datum *values,
                      uint64_t changing)
{
    if (!slots.n) /* A change visits all programs, of which each subquery has its own. */
        return;

    uint64_t inputs = 0;
    for (uint32_t i = 0; i < slots.n; i++) {
        uint32_t slot = plan_list_get(&x->plan->plan, slots, i);
        if (slot < x->n_outer)
            x->outer[slot] = values[i];
        inputs |= plan_input(PLAN_INPUT_OUTER, slot);
    }
    exec_change_inputs(x, inputs & changing);
}

void exec_set_slots(struct exec *x, struct plan_list slots, const struct datum *values)
{
    set_slots(x, slots, values, UINT64_MAX);
}

/* A cache of subquery results by argument values. It is used only for subplans whose result depends
 * on nothing but their arguments. */
struct memo {
    struct row_table table;
    struct arena arena;
    struct datum *answers;
    uint32_t cap;
    uint64_t asked, known; /* The number of lookups and of hits since the cache became full. */
    struct datum value;    /* The result of a row-independent subplan, which uses no table. */
};

enum { MEMO_TRIAL = 4096, MEMO_KNOWN_LEAST = MEMO_TRIAL / 16 };

void memo_close(struct memo *m)
{
    if (!m)
        return;
    row_table_done(&m->table);
    arena_done(&m->arena);
}

static int eval_exists(struct op *root, struct datum *out, struct err *err)
{
    struct batch *b;
    op_expect_first_match(root);
    int rc = op_next(root, 1, &b, err);
    if (rc)
        return rc;
    *out = (struct datum){.kind = PHYS_BOOL, .dec_scale = -1, .u.b = b != NULL};
    batch_destroy(b);
    return 0;
}

static int eval_scalar(struct op *root, struct arena *arena, struct datum *out, struct err *err)
{
    struct batch *b;
    const struct plan_col *col = plan_at(&root->x->plan->plan, root->plan->cols, struct plan_col);
    *out = datum_null((enum phys_kind)col->kind);
    int rc = op_next(root, 2, &b, err);
    if (rc || !b)
        return rc;
    struct datum d = vec_datum(&b->cols[0], batch_row(b, 0));
    *out = compute_copy_datum(&d, arena);
    uint32_t n = batch_count(b);
    batch_destroy(b);
    if (n == 1) {
        rc = op_next(root, 1, &b, err);
        n += b ? 1 : 0;
        batch_destroy(b);
    }
    if (rc == 0 && n > 1)
        return err_set(err, ERR_CARDINALITY_VIOLATION,
                       "more than one row returned by a subquery used as an expression");
    return rc;
}

/* Evaluates an ANY or ALL subquery whose rows are the results of the comparison. ANY is true as
 * soon as a row is true. Otherwise it is null if a row is null, and false if none is. ALL is the
 * same with true and false exchanged. */
static int eval_quantified(struct op *root, bool all, struct datum *out, struct err *err)
{
    bool seen_null = false;
    *out = (struct datum){.kind = PHYS_BOOL, .dec_scale = -1, .u.b = all};
    /* Request a small first batch, because the first few rows often decide the result. If they do
     * not, full batches are cheaper. */
    for (uint32_t rows_max = 64;; rows_max = BATCH_ROWS) {
        struct batch *b;
        int rc = op_next(root, op_want(root, rows_max), &b, err);
        if (rc || !b) {
            out->null = seen_null;
            return rc;
        }

        vec_flatten(&b->cols[0], b->sel, b->n_sel, b->arena);
        for (uint32_t i = 0; i < batch_count(b); i++) {
            struct datum d = vec_datum(&b->cols[0], batch_row(b, i));
            seen_null |= d.null;
            if (!d.null && d.u.b != all) {
                out->u.b = !all;
                batch_destroy(b);
                return 0;
            }
        }
        batch_destroy(b);
    }
}

/* Evaluates ARRAY(SELECT ...) by collecting all rows in order. No rows give an empty array. If the
 * rows are arrays, the result has one more dimension than they do. */
static int eval_array(struct op *root, struct arena *arena, struct datum *out, struct err *err)
{
    const struct plan_col *col = plan_at(&root->x->plan->plan, root->plan->cols, struct plan_col);
    struct array_builder builder;
    uint32_t elem = array_element_type(col->type_oid);
    elem = elem && array_type_of(elem) == col->type_oid ? elem : 0;
    array_begin(&builder, elem ? elem : col->type_oid);
    for (;;) {
        struct batch *b;
        int rc = op_next(root, BATCH_ROWS, &b, err);
        if (rc) {
            array_abandon(&builder);
            return rc;
        }
        if (!b)
            break;

        vec_flatten(&b->cols[0], b->sel, b->n_sel, b->arena);
        for (uint32_t i = 0; rc == 0 && i < batch_count(b); i++) {
            struct datum d = vec_datum(&b->cols[0], batch_row(b, i));
            if (elem)
                rc = array_add_array(&builder, &d, err);
            else
                array_add(&builder, &d);
        }
        batch_destroy(b);
        if (rc) {
            array_abandon(&builder);
            return rc;
        }
    }
    *out = array_end(&builder, arena);
    return 0;
}

static int ask(struct exec_subplan *s, struct arena *arena, struct datum *out, struct err *err)
{
    op_rewind(s->root);
    switch (s->plan->kind) {
    case PLAN_SUB_EXISTS:
        return eval_exists(s->root, out, err);
    case PLAN_SUB_SCALAR:
        return eval_scalar(s->root, arena, out, err);
    case PLAN_SUB_ANY:
        return eval_quantified(s->root, false, out, err);
    case PLAN_SUB_ALL:
        return eval_quantified(s->root, true, out, err);
    default:
        return eval_array(s->root, arena, out, err);
    }
}

static struct memo *memo_of(struct exec *x, struct exec_subplan *s, uint32_t n_args)
{
    if (!s->memo) {
        s->memo = op_alloc(x, sizeof *s->memo);
        arena_init(&s->memo->arena, x->env.account);
        row_table_init(&s->memo->table, n_args, &s->memo->arena);
    }
    return s->memo;
}

/* Returns whether the cache may take another result. It always takes the first. */
static bool has_room(const struct memo *m)
{
    enum { MEMORY_SHARE = 8 };
    uint64_t bytes = m->arena.total_bytes + m->table.charged_bytes;
    return !m->table.n || (m->table.n < OPTIMIZATION(subquery_memo_entries) &&
                           bytes < (uint64_t)OPTIMIZATION(subquery_memo_bytes) &&
                           bytes < mem_room(m->arena.account) / MEMORY_SHARE);
}

/* Returns true if the cache is full and its hit rate is too low to justify the lookups. */
static bool is_useless(const struct memo *m)
{
    return m && m->asked >= MEMO_TRIAL && m->known * MEMO_TRIAL < m->asked * MEMO_KNOWN_LEAST;
}

/* ---- evaluating a subquery for a batch of outer rows ---- */

enum { TRIAL_ROWS = 64 };

bool may_ask_many(const struct exec *x, uint32_t many, uint32_t n_rows)
{
    if (!many || many > x->plan->head->subplans.n || n_rows < OPTIMIZATION(subquery_batch_rows))
        return false;
    const struct exec_subplan *s = &x->subplans[many - 1];
    return s->plan->kind == PLAN_SUB_MANY &&
           (s->n_asked < TRIAL_ROWS || s->n_known >= s->n_asked / 4);
}

static int run_many(struct exec *x, struct exec_subplan *s, struct batch *asking,
                    struct batch **out, struct err *err)
{
    struct spool *spool = exec_spool(x, s->plan->slot);
    struct batch_list list = {.batches = &asking, .n = 1};
    if (bug_if(!spool, err))
        return err->code;
    int rc = s->root ? 0 : op_create(x, s->plan->root, &s->root, err);
    if (rc)
        return rc;
    spool->working = &list;
    op_rewind(s->root);
    bool was_running = x->asked.is_running;
    x->asked.is_running = true;
    rc = op_next(s->root, BATCH_ROWS, out, err);
    x->asked.is_running = was_running;
    spool->working = NULL;
    return rc;
}

static bool is_value_error(const struct err *err)
{
    return strncmp(err_sqlstate(err->code), "22", 2) == 0;
}

/* Runs the batched form of a subquery, which answers `n_asking` outer rows in one execution. Each
 * outer row is repeated once for each of the index entries to try for it, which x->asked selects.
 * Leaves *out NULL if the result is incomplete or a data exception (class 22) occurred, so that the
 * caller evaluates the rows one at a time. */
static int ask_copies(struct exec *x, struct exec_subplan *s, const struct vec *args,
                      const uint32_t *rows, uint32_t n_asking, struct batch **out, struct err *err)
{
    struct batch *asking = batch_for(x, s->plan->outer.n), *b = NULL;
    uint32_t n = asking->n_rows = n_asking * x->asked.repeats;
    uint32_t *copies = arena_alloc(asking->arena, n * sizeof *copies);
    for (uint32_t i = 0; i < n; i++)
        copies[i] = rows[i / x->asked.repeats];
    for (uint32_t c = 0; c < asking->n_cols; c++)
        vec_gather(&asking->cols[c], &args[c], copies, n, false, asking->arena);
    int rc = run_many(x, s, asking, &b, err);
    batch_destroy(asking);
    *out = NULL;
    if (rc || !b || batch_count(b) < n || b->n_rows > n) {
        batch_destroy(b);
        return rc && !is_value_error(err) ? rc : 0;
    }
    for (uint32_t c = 0; c < b->n_cols; c++)
        vec_flatten(&b->cols[c], NULL, 0, b->arena);
    *out = b;
    return 0;
}

/* The outer rows that have no result yet, because all index entries tried for them so far have
 * failed the rest of the WHERE clause. */
struct unanswered_rows {
    uint32_t n;
    uint32_t places[BATCH_ROWS]; /* Each row's position among the outer rows of the call. */
    uint32_t rows[BATCH_ROWS];   /* Each row's number in the argument vectors. */
    struct datum *answers; /* The results for all outer rows of the call, in row-major order. */
    struct arena *arena;
};

static void take_answer(struct unanswered_rows *o, uint32_t place, const struct batch *b,
                        uint32_t row)
{
    for (uint32_t c = 0; c < b->n_cols; c++) {
        struct datum d = vec_datum(&b->cols[c], row);
        o->answers[(size_t)place * b->n_cols + c] = compute_copy_datum(&d, o->arena);
    }
}

/* Runs the batched subquery again for the outer rows in `o` that have no result yet, with the
 * further index entries that x->asked selects. Rows that still have no result remain in `o`. */
static int retry_unanswered(struct exec *x, struct exec_subplan *s, const struct vec *args,
                            struct unanswered_rows *o, struct err *err)
{
    uint32_t repeats = x->asked.repeats, left = 0;
    for (uint32_t from = 0, n; from < o->n; from += n) {
        struct batch *b;
        n = o->n - from < BATCH_ROWS / repeats ? o->n - from : BATCH_ROWS / repeats;
        int rc = ask_copies(x, s, args, o->rows + from, n, &b, err);
        if (rc || !b) {
            o->n = 0;
            return rc;
        }
        for (uint32_t i = 0; i < n; i++) {
            uint32_t at = i * repeats, end = at + repeats;
            while (at < end && !many_says(b, PLAN_MANY_KNOWN, at))
                at++;
            if (at < end)
                take_answer(o, o->places[from + i], b, at);
            o->places[left] = o->places[from + i];
            o->rows[left] = o->rows[from + i];
            left += at == end;
        }
        batch_destroy(b);
    }
    o->n = left;
    return 0;
}

/* Completes the results in `b` by trying further index entries for the unanswered outer rows. Each
 * round tries twice as many entries as the previous one. */
static int try_further_entries(struct exec *x, struct exec_subplan *s, const struct vec *args,
                               const uint32_t *rows, struct batch *b, struct err *err)
{
    const struct plan_col *declared = plan_at(&x->plan->plan, s->root->plan->cols, struct plan_col);
    struct unanswered_rows *o = arena_alloc(b->arena, sizeof *o);
    int rc = 0;
    o->n = 0;
    for (uint32_t i = 0; i < b->n_rows; i++) {
        o->places[o->n] = i;
        o->rows[o->n] = rows[i];
        o->n += !many_says(b, PLAN_MANY_KNOWN, i);
    }
    if (o->n < OPTIMIZATION(subquery_batch_rows))
        return 0;
    o->arena = b->arena;
    o->answers = arena_array(b->arena, struct datum, (size_t)b->n_rows * b->n_cols);
    for (uint32_t i = 0; i < b->n_rows; i++)
        take_answer(o, i, b, i);
    while (!rc && o->n >= OPTIMIZATION(subquery_batch_rows) &&
           x->asked.skipped + 3 * x->asked.repeats <= x->asked.most) {
        x->asked.skipped += x->asked.repeats;
        x->asked.repeats *= 2;
        rc = retry_unanswered(x, s, args, o, err);
    }
    for (uint32_t c = 0; !rc && c < b->n_cols; c++) {
        vec_alloc(&b->cols[c], (enum phys_kind)b->cols[c].kind, b->n_rows, b->arena);
        for (uint32_t i = 0; i < b->n_rows; i++)
            vec_put_value(&b->cols[c], i, declared[c].type_oid,
                          &o->answers[(size_t)i * b->n_cols + c], b->arena);
        compute_tick(b->n_rows / 8);
    }
    return rc;
}

int ask_many(struct exec *x, uint32_t many, const struct vec *args, const uint32_t *rows,
             uint32_t n, uint32_t repeats, struct batch **out, struct err *err)
{
    struct exec_subplan *s = &x->subplans[many - 1];
    x->asked = (struct entries_asked){.repeats = repeats};
    int rc = ask_copies(x, s, args, rows, n, out, err);
    if (*out && repeats == 1 && x->asked.most > 1)
        rc = try_further_entries(x, s, args, rows, *out, err);
    s->n_asked += (uint64_t)n * repeats;
    for (uint32_t i = 0; *out && i < n * repeats; i++)
        s->n_known += many_says(*out, PLAN_MANY_KNOWN, i);
    return rc;
}

/* The input rows of one evaluation of a subquery expression. */
struct asking {
    const struct vec *args;
    const uint16_t *sel;
    uint32_t n;
    const uint64_t *hashes;
    struct batch *answers; /* The results of the batched subplan (PLAN_SUB_MANY), or NULL. */
    /* For each input row, its row in `answers`, or UINT32_MAX if its result was already cached. */
    uint32_t *answer_of;
};

static uint32_t row_of(const struct exec_subplan *s, const struct asking *a, uint32_t i)
{
    return s->plan->outer.n == 0 ? 0 : a->sel ? a->sel[i] : i;
}

static int eval_batched(struct exec *x, struct exec_subplan *s, struct asking *a,
                        struct arena *arena, struct err *err)
{
    uint32_t *rows = arena_array(arena, uint32_t, a->n), n = 0;
    bool added, has_memo = s->memo && !is_useless(s->memo);
    a->answer_of = arena_array(arena, uint32_t, a->n);
    for (uint32_t i = 0; i < a->n; i++) {
        rows[n] = row_of(s, a, i);
        bool is_known = has_memo && row_table_find(&s->memo->table, a->args, rows[n], a->hashes[i],
                                                   false, &added) != UINT32_MAX;
        a->answer_of[i] = is_known ? UINT32_MAX : n++;
    }
    return may_ask_many(x, s->plan->many, n)
               ? ask_many(x, s->plan->many, a->args, rows, n, 1, &a->answers, err)
               : 0;
}

static int eval_row(struct exec *x, struct exec_subplan *s, const struct asking *a, uint32_t i,
                    struct arena *scratch, struct arena *arena, struct datum *out, struct err *err)
{
    uint32_t n_args = s->plan->outer.n, at = a->answers ? a->answer_of[i] : UINT32_MAX;
    if (at != UINT32_MAX && many_says(a->answers, PLAN_MANY_KNOWN, at)) {
        uint32_t column = s->plan->kind == PLAN_SUB_EXISTS ? PLAN_MANY_HAS_ROW : PLAN_MANY_VALUES;
        struct datum d = vec_datum(&a->answers->cols[column], at);
        *out = compute_copy_datum(&d, arena);
        return 0;
    }
    struct datum *values = arena_array(scratch, struct datum, n_args + 1),
                 *before = arena_array(scratch, struct datum, n_args + 1);
    for (uint32_t k = 0; k < n_args; k++) {
        uint32_t slot = plan_list_get(&x->plan->plan, s->plan->outer, k);
        before[k] = x->outer[slot];
        values[k] = vec_datum(&a->args[k], row_of(s, a, i));
    }
    uint64_t row_inputs = plan_subplan_entry(s->plan)->row_inputs;
    set_slots(x, s->plan->outer, values, row_inputs);
    /* Time a correlated subplan only if the caller asked for timing. The cost model does not use
     * its times, and reading the clock for each row is expensive. */
    bool timing = x->timing;
    x->timing = x->env.timing || (timing && !n_args);
    int rc = ask(s, arena, out, err);
    x->timing = timing;
    set_slots(x, s->plan->outer, before, row_inputs);
    return rc;
}

static int eval_cached(struct exec *x, struct exec_subplan *s, const struct asking *a, uint32_t i,
                       struct arena *arena, struct datum *out, struct err *err)
{
    uint32_t n_args = s->plan->outer.n;
    struct memo *m = OPTIMIZATION(subquery_memo) && s->plan->memoise && !is_useless(s->memo)
                         ? memo_of(x, s, n_args)
                         : NULL;
    uint32_t entry = UINT32_MAX;
    if (m) {
        bool added, room = has_room(m);
        entry = row_table_find(&m->table, a->args, row_of(s, a, i), a->hashes[i], room, &added);
        m->asked += !room;
        m->known += !room && entry != UINT32_MAX;
        if (entry != UINT32_MAX && !added) {
            *out = m->answers[entry];
            return 0;
        }
    }
    int rc = eval_row(x, s, a, i, arena, entry != UINT32_MAX ? &m->arena : arena, out, err);
    if (m && entry != UINT32_MAX) {
        if (rc) {
            /* The new cache entry has no result. Clear the cache so that a later row with equal
             * arguments does not read an uninitialized value. */
            row_table_done(&m->table);
            row_table_init(&m->table, n_args, &m->arena);
            return rc;
        }
        if (entry >= m->cap) {
            uint32_t cap = m->cap ? m->cap * 2 : 64;
            struct datum *more = arena_array(&m->arena, struct datum, cap);
            if (m->cap)
                memcpy(more, m->answers, m->cap * sizeof *more);
            m->answers = more;
            m->cap = cap;
        }
        m->answers[entry] = *out;
    }
    return rc;
}

/* ---- evaluating a subquery from its cached rows for many outer rows ---- */

/* Sets *out to the value of the subquery for the outer row `row` of `answers`. Returns false if the
 * subquery must run for that row instead, which also raises the error for a second row. */
static bool take_grouped(const struct exec_subplan *s, const struct group_answers *answers,
                         uint32_t row, struct arena *arena, struct datum *out)
{
    const struct plan_col *col =
        plan_at(&s->root->x->plan->plan, s->root->plan->cols, struct plan_col);
    const uint32_t *rows = answers->order + answers->starts[row];
    uint32_t count = answers->starts[row + 1] - answers->starts[row];
    if (!answers->is_known[row] || (s->plan->kind == PLAN_SUB_SCALAR && count > 1))
        return false;
    if (s->plan->kind == PLAN_SUB_EXISTS) {
        *out = (struct datum){.kind = PHYS_BOOL, .dec_scale = -1, .u.b = count > 0};
    } else if (s->plan->kind == PLAN_SUB_ARRAY) {
        struct array_builder builder;
        array_begin(&builder, col->type_oid);
        for (uint32_t i = 0; i < count; i++) {
            struct datum item = vec_datum(&answers->rows.cols[0].values, rows[i]);
            array_add(&builder, &item);
        }
        *out = array_end(&builder, arena);
    } else if (count) {
        struct datum value = vec_datum(&answers->rows.cols[0].values, rows[0]);
        *out = value.kind == PHYS_BYTES ? compute_copy_datum(&value, arena) : value;
    } else {
        *out = datum_null((enum phys_kind)col->kind);
    }
    return true;
}

/* Arguments that mostly repeat are answered more cheaply by the cache of results. */
static struct group_demand describe_demand(const struct exec_subplan *s)
{
    bool has_memo = OPTIMIZATION(subquery_memo) && s->plan->memoise && !is_useless(s->memo);
    return (struct group_demand){
        .many = s->plan->many, .memo_rows = has_memo ? 0 : UINT32_MAX, .needs_all_rows = true};
}

/* Returns the operator that should answer the next `row_count` input rows together, or NULL. */
static struct op *find_group_source(const struct exec_subplan *s, uint32_t row_count)
{
    if (!s->plan->many || row_count < OPTIMIZATION(subquery_batch_rows))
        return NULL;
    struct group_demand demand = describe_demand(s);
    return group_answers_source(s->root, &demand);
}

/* Evaluates the input rows from *at on, as many as one run of the grouped plan covers, and advances
 * *at. After an error, *at is the row that failed. */
static int eval_grouped(struct op *source, struct exec_subplan *s, const struct asking *a,
                        uint32_t type, uint32_t *at, struct vec *out, struct arena *arena,
                        struct err *err)
{
    struct group_answers answers;
    struct batch args = {.n_rows = a->sel ? a->args->n : a->n,
                         .n_cols = s->plan->outer.n,
                         .cols = (struct vec *)a->args,
                         .sel = a->sel,
                         .n_sel = a->sel ? a->n : 0};
    struct group_demand demand = describe_demand(s);
    int rc = source->vt->run_group(source, &demand, &args, *at, &answers, err);
    for (uint32_t row = 0; !rc && row < answers.count; row++) {
        struct datum value;
        if (!take_grouped(s, &answers, row, arena, &value))
            rc = eval_cached(source->x, s, a, *at, arena, &value, err);
        if (!rc)
            vec_put_value(out, row_of(s, a, (*at)++), type, &value, arena);
    }
    group_answers_clear(&answers);
    return rc;
}

/* Sets *out to the value of a deterministic, row-independent subplan with arguments. It uses the
 * cache, which also has earlier values. A full cache starts over, because the current value is the
 * most likely one to be needed again. */
static int eval_passed_on(struct exec *x, struct exec_subplan *s, const struct asking *a,
                          struct arena *arena, struct datum *out, struct err *err)
{
    struct memo *m = s->memo;
    bool added;
    if (m && !has_room(m) &&
        row_table_find(&m->table, a->args, row_of(s, a, 0), a->hashes[0], false, &added) ==
            UINT32_MAX) {
        memo_close(m);
        *m = (struct memo){0};
        arena_init(&m->arena, x->env.account);
        row_table_init(&m->table, s->plan->outer.n, &m->arena);
    }

    if (eval_cached(x, s, a, 0, arena, out, err))
        return err->code;
    *out = compute_copy_datum(out, arena);
    return 0;
}

/* Sets *out to the value of a row-independent subplan, which runs only if it has none. */
static int eval_kept(struct exec *x, struct exec_subplan *s, const struct asking *a,
                     struct arena *arena, struct datum *out, struct err *err)
{
    if (s->plan->memoise && s->plan->outer.n)
        return eval_passed_on(x, s, a, arena, out, err);

    if (!s->memo) {
        s->memo = op_alloc(x, sizeof *s->memo);
        arena_init(&s->memo->arena, x->env.account);
    }
    if (!s->has_value) {
        arena_reset(&s->memo->arena);
        if (eval_row(x, s, a, 0, arena, &s->memo->arena, &s->memo->value, err))
            return err->code;
        s->has_value = true;

        uint32_t owner = x->instance ? 0 : plan_subplan_owner(s->plan);
        if (owner && owner <= x->n_ops && x->ops[owner - 1])
            x->ops[owner - 1]->owns_values = true;
    }
    bool may_change = plan_subplan_entry(s->plan)->inputs;
    *out = may_change ? compute_copy_datum(&s->memo->value, arena) : s->memo->value;
    return 0;
}

/* Returns the hash of each row's arguments and prefetches the corresponding cache slots. */
static const uint64_t *hash_args(const struct exec_subplan *s, const struct vec *args,
                                 const uint16_t *sel, uint32_t n, struct arena *arena)
{
    uint32_t n_args = s->plan->outer.n, *rows = arena_array(arena, uint32_t, n + 1);
    uint64_t *hashes = arena_array(arena, uint64_t, n + 1);
    struct vec *dense = arena_array(arena, struct vec, n_args + 1);
    if (!n_args || !s->plan->memoise || is_useless(s->memo))
        return hashes;
    for (uint32_t i = 0; i < n; i++)
        rows[i] = sel ? sel[i] : i;
    for (uint32_t k = 0; k < n_args; k++)
        vec_gather(&dense[k], &args[k], rows, n, false, arena);
    keys_hash(dense, n_args, n, hashes);
    for (uint32_t i = 0; s->memo && i < n; i++)
        __builtin_prefetch(&s->memo->table.slots[hashes[i] & s->memo->table.mask]);
    return hashes;
}

/* ---- x IN (subquery), evaluated with a hash set ---- */

/* Returns the canonical keys of the batch's live rows, as a dense view in the batch's arena. */
static struct batch canonical_keys(struct exec *x, const struct exec_subplan *s, struct batch *b)
{
    const struct plan_col *in = plan_at(&x->plan->plan, s->root->plan->cols, struct plan_col);
    struct batch keys = {.n_rows = batch_count(b), .n_cols = s->plan->outer.n, .arena = b->arena};
    keys.cols = arena_array(b->arena, struct vec, keys.n_cols);
    for (uint32_t k = 0; k < keys.n_cols; k++) {
        keys_canon(x, b, &k, &in[k].type_oid, 1, &keys.cols[k], b->arena);
        keys.cols[k].n = keys.n_rows;
    }
    return keys;
}

static int fill_set(struct exec *x, struct exec_subplan *s, struct err *err)
{
    uint32_t n_keys = s->plan->outer.n;
    if (bug_if(n_keys > s->root->plan->n_cols, err))
        return err->code;
    in_set_close(s->set);
    s->set = in_set_create(x);
    op_rewind(s->root);
    for (;;) {
        struct batch *b;
        if (op_next(s->root, BATCH_ROWS, &b, err))
            return err->code;
        if (!b)
            return in_set_finish(s->set, &s->root->actual.spilled_bytes, err);
        struct batch keys = canonical_keys(x, s, b);
        int rc = in_set_add(s->set, &keys, err);
        batch_destroy(b);
        if (rc)
            return rc;
    }
}

/* Evaluates `x IN (subquery)` for `n` rows. It builds the hash set on first use, and again after an
 * input has changed. If the subquery returns no rows, the result is false even for a null x. */
static int eval_in_set(struct exec *x, struct exec_subplan *s, struct vec *args,
                       const uint16_t *sel, uint32_t n, struct vec *out, struct arena *arena,
                       struct err *err)
{
    int rc = s->has_value ? 0 : fill_set(x, s, err);
    s->has_value = !rc;
    if (rc) {
        in_set_close(s->set);
        s->set = NULL;
        return rc;
    }
    /* A constant argument may be longer than the other arguments. */
    struct batch rows = {.n_rows = sel ? args->n : n,
                         .n_cols = s->plan->outer.n,
                         .cols = args,
                         .sel = sel,
                         .arena = arena};
    rows.n_sel = sel ? n : 0;
    struct batch keys = canonical_keys(x, s, &rows);
    uint8_t *results = arena_alloc(arena, n + 1);
    if (in_set_test(s->set, &keys, results, err))
        return err->code;
    for (uint32_t i = 0; i < n; i++) {
        ((bool *)out->data)[batch_row(&rows, i)] = results[i] == IN_TRUE;
        if (results[i] == IN_NULL)
            vec_set_null(out, batch_row(&rows, i), arena);
    }
    return 0;
}

static int call_subplan(struct task *task, void *ctx, uint32_t index, const struct vec *args,
                        uint32_t n_args, const uint16_t *sel, uint32_t n, struct vec *out,
                        struct arena *arena, uint32_t *failed, struct err *err)
{
    struct exec *x = ctx;
    if (bug_if(index >= x->plan->head->subplans.n, err))
        return err->code;
    struct exec_subplan *s = &x->subplans[index];
    if (bug_if(s->plan->outer.n != n_args, err))
        return err->code;
    if (!s->root) {
        int rc = op_create(x, s->plan->root, &s->root, err);
        if (rc)
            return rc;
    }
    const struct plan_col *col = plan_at(&x->plan->plan, s->root->plan->cols, struct plan_col);
    uint32_t rows = n_args ? args[0].n : 1;
    bool is_array = s->plan->kind == PLAN_SUB_ARRAY,
         is_bool = s->plan->kind != PLAN_SUB_SCALAR && !is_array;
    vec_alloc(out,
              is_bool    ? PHYS_BOOL
              : is_array ? PHYS_BYTES
                         : (enum phys_kind)col->kind,
              rows, arena);
    struct vec *flat = arena_array(arena, struct vec, n_args + 1);
    for (uint32_t k = 0; k < n_args; k++) {
        flat[k] = args[k];
        vec_flatten(&flat[k], NULL, 0, arena);
    }
    if (s->plan->kind == PLAN_SUB_IN) {
        *failed = 0;
        return eval_in_set(x, s, flat, sel, n, out, arena, err);
    }
    struct asking a = {flat, sel, n, hash_args(s, flat, sel, n, arena)};
    struct datum d;
    bool is_kept = n && !plan_subplan_entry(s->plan)->row_inputs;
    int rc = is_kept                             ? eval_kept(x, s, &a, arena, &d, err)
             : may_ask_many(x, s->plan->many, n) ? eval_batched(x, s, &a, arena, err)
                                                 : 0;
    uint32_t type = is_bool ? TYPE_BOOL : is_array ? TYPE_BYTEA : col->type_oid;
    uint32_t at = 0;
    while (!rc && at < n) {
        struct op *source = is_kept ? NULL : find_group_source(s, n - at);
        if (source) {
            rc = eval_grouped(source, s, &a, type, &at, out, arena, err);
            continue;
        }
        rc = is_kept ? 0 : eval_cached(x, s, &a, at, arena, &d, err);
        if (!rc)
            vec_put_value(out, row_of(s, &a, at++), type, &d, arena);
    }
    *failed = rc ? at : 0;
    batch_destroy(a.answers);
    return rc;
}

int exec_subplan_call(struct task *task, void *ctx, uint32_t index, const struct vec *args,
                      uint32_t n_args, const uint16_t *sel, uint32_t n, struct vec *out,
                      struct arena *arena, uint32_t *failed, struct err *err)
{
    struct exec *x = ctx;
    x->write_order.subplan_depth++;
    int rc = call_subplan(task, x, index, args, n_args, sel, n, out, arena, failed, err);
    x->write_order.subplan_depth--;
    return rc;
}
