/* srf.c: set-returning functions: FUNCTION_SCAN in FROM, PROJECT_SET in a target list.
 *
 * A function is a small generator: started with its arguments, asked for its next value. Of several
 * in one target list each row is as long as the longest, the others padded with nulls (PostgreSQL
 * 10 and later).
 */
#include "executor/op/srf.h"

#include <string.h>

#include "base/runtime/compute.h"
#include "executor/op/srf_pages.h"
#include "types/func/func_oid.h"
#include "types/func/func_rows.h"
#include "types/func/json/json_rows.h"
#include "types/func/string/regex_matches.h"
#include "types/type/array.h"
#include "types/type/datetime/datetime.h"
#include "types/type/numeric/numeric.h"
#include "types/type/record.h"
#include "types/type/type.h"

enum { VALUES_MAX = FUNC_ROWS_VALUES_MAX }; /* of one row */

/* generate_series(int4 | int8 | numeric | timestamp | timestamptz), unnest(anyarray),
 * generate_subscripts(anyarray, int) */
enum {
    SRF_INT4_STEP = 1066,
    SRF_INT4 = 1067,
    SRF_INT8_STEP = 1068,
    SRF_INT8 = 1069,
    SRF_NUMERIC_STEP = 3259,
    SRF_NUMERIC = 3260,
    SRF_TIMESTAMP = 938,
    SRF_TIMESTAMPTZ = 939,
    SRF_TIMESTAMPTZ_IN_ZONE = 6274,
    SRF_UNNEST = 2331,
    SRF_SUBSCRIPTS = 1192,
    SRF_OPTIONS = 2289,
};

struct generator {
    uint32_t func;
    bool running;
    bool from_kernel; /* all its rows are in `pages` and `array` */
    struct srf_pages *pages; /* The rows that precede those in `array`, or NULL. */
    struct array page;       /* The page that is being read, if has_page is set. */
    bool has_page;
    int64_t i, stop, step;
    bool done_after; /* the next addition would overflow */
    struct numeric n, n_stop, n_step;
    uint32_t limbs_max; /* The room in n.limbs. */
    struct datum interval, zone;
    struct array array;
    uint32_t left;
    struct json_rows json;
    struct regex_rows regex;
    struct arena arena;
};

static int start_ints(struct generator *g, const struct datum *args, uint32_t n, bool small,
                      struct err *err)
{
    int64_t v[3] = {0, 0, 1};
    for (uint32_t k = 0; k < n; k++)
        v[k] = small ? args[k].u.i32 : args[k].u.i64;
    g->i = v[0];
    g->stop = v[1];
    g->step = v[2];
    if (g->step == 0)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "step size cannot equal zero");
    g->running = true;
    return 0;
}

static int start_numeric(struct generator *g, const struct datum *args, uint32_t n, struct err *err)
{
    numeric_open(&args[0], &g->arena, &g->n);
    g->limbs_max = 0;
    numeric_open(&args[1], &g->arena, &g->n_stop);
    struct datum one = {.kind = PHYS_INT64, .dec_scale = 0, .u.i64 = 1};
    numeric_open(n > 2 ? &args[2] : &one, &g->arena, &g->n_step);
    if (numeric_is_zero(&g->n_step))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "step size cannot equal zero");
    if (g->n.kind != NUMERIC_FINITE || g->n_stop.kind != NUMERIC_FINITE ||
        g->n_step.kind != NUMERIC_FINITE)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "%s value cannot be %s",
                       g->n.kind != NUMERIC_FINITE        ? "start"
                       : g->n_stop.kind != NUMERIC_FINITE ? "stop"
                                                          : "step size",
                       "NaN or infinity");
    g->running = true;
    return 0;
}

/* Makes `value` the current one. Its memory is reused, because a series can be very long. */
static void keep_numeric(struct generator *g, const struct numeric *value)
{
    void *limbs = g->n.limbs;
    if (value->n > g->limbs_max) {
        g->limbs_max = value->n;
        limbs = arena_alloc(&g->arena, value->n * sizeof *value->limbs);
    }
    if (value->n)
        memmove(limbs, value->limbs, value->n * sizeof *value->limbs);
    g->n = *value;
    g->n.limbs = limbs;
}

static int start_times(struct generator *g, const struct datum *args, struct err *err)
{
    struct interval step = interval_load(&args[2].u.bytes);
    if (interval_infinite_sign(&step))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "step size cannot be infinite");
    if (g->func == SRF_TIMESTAMPTZ_IN_ZONE)
        g->zone = compute_copy_datum(&args[3], &g->arena);
    g->i = args[0].u.i64;
    g->stop = args[1].u.i64;
    /* The step's direction as PostgreSQL takes it: the interval compared with zero. */
    int128 sign = interval_span(&step);
    if (sign == 0)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "step size cannot equal zero");
    g->step = sign > 0 ? 1 : -1;
    g->interval = compute_copy_datum(&args[2], &g->arena);
    g->running = true;
    return 0;
}

static int start_array(struct generator *g, uint32_t func, const struct datum *args,
                       struct err *err)
{
    struct datum copy = compute_copy_datum(&args[0], &g->arena);
    struct bytes_view *view = arena_memdup(&g->arena, &copy.u.bytes, sizeof *view);
    if (!array_open(view, &g->array))
        return err_set(err, ERR_DATA_CORRUPTED, "malformed array");
    if (func == SRF_SUBSCRIPTS) {
        int32_t dim = args[1].u.i32 - 1;
        if (dim < 0 || dim >= (int32_t)g->array.n_dims)
            return 0;
        g->i = g->array.lower[dim];
        g->left = (uint32_t)g->array.dims[dim];
    }
    g->running = true;
    return 0;
}

/* pg_options_to_table: "name=value" apart. */
static void split_option(const struct datum *option, struct arena *arena, struct datum *out)
{
    const uint8_t *text = view_data(&option->u.bytes);
    uint32_t len = option->null ? 0 : option->u.bytes.len;
    const uint8_t *sign = memchr(text, '=', len);
    uint32_t name = sign ? (uint32_t)(sign - text) : len;
    out[0] = datum_bytes(text, name);
    out[1] = sign ? datum_bytes(sign + 1, len - name - 1) : datum_null(PHYS_BYTES);
    for (int i = 0; i < 2; i++)
        out[i] = compute_copy_datum(&out[i], arena);
}

static int next_element(struct generator *g, struct arena *arena, struct datum *out, bool *more,
                        struct err *err)
{
    if (g->func == SRF_SUBSCRIPTS) {
        *more = g->left > 0;
        g->left -= *more;
        *out = (struct datum){.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = (int32_t)g->i++};
        return 0;
    }
    struct datum d;
    *more = array_next(&g->array, &d);
    if (*more)
        *out = compute_copy_datum(&d, arena);
    if (*more && g->func == SRF_OPTIONS)
        split_option(&d, arena, out);
    return 0;
}

static int start_json(struct generator *g, const struct datum *arg, struct err *err)
{
    struct datum copy = compute_copy_datum(arg, &g->arena);
    struct datum *kept = arena_memdup(&g->arena, &copy, sizeof copy);
    int rc = json_rows_open(&g->json, g->func, kept, err);
    g->running = rc == 0;
    return rc;
}

static int start_regex(struct generator *g, const struct datum *args, uint32_t n, struct err *err)
{
    struct datum *kept = arena_array(&g->arena, struct datum, n);
    for (uint32_t k = 0; k < n; k++)
        kept[k] = compute_copy_datum(&args[k], &g->arena);
    int rc = regex_rows_open(&g->regex, g->func, kept, n, &g->arena, err);
    g->running = rc == 0;
    return rc;
}

static void close_generator(struct generator *g)
{
    json_rows_close(&g->json);
    regex_rows_close(&g->regex);
    srf_pages_destroy(g->pages);
}

/* Returns true if a batch should take no more rows of a result that need not fit into memory. */
static bool has_filled(const struct generator *g, const struct batch *b)
{
    enum { BATCH_BYTES = 512 << 10 };
    return g->pages && b->arena->total_bytes >= BATCH_BYTES;
}

static bool take_row(const struct generator *g, struct array *rows, struct arena *arena,
                     struct datum *out)
{
    struct datum element;
    if (g->from_kernel)
        return func_rows_next(rows, arena, out);
    if (!array_next(rows, &element))
        return false;
    *out = compute_copy_datum(&element, arena);
    return true;
}

static int next_from_pages(struct generator *g, struct arena *arena, struct datum *out, bool *more,
                           struct err *err)
{
    do {
        *more = g->has_page && take_row(g, &g->page, arena, out);
        if (!*more && srf_pages_next(g->pages, &g->page, &g->has_page, err))
            return err->code;
    } while (!*more && g->has_page);

    *more = *more || take_row(g, &g->array, arena, out);
    return 0;
}

/* Returns whether a call may deliver pages through the host. A user-defined function does so as the
 * argument of unnest. */
static bool may_deliver_pages(uint32_t func, const struct program *args)
{
    return func == SRF_UNNEST ? args->traits & EXPR_WAITS
                              : func_rows_is(func) && func_info(func)->flags & FUNC_WAITS;
}

/* A null argument gives no rows, except to a kernel that is not strict. */
static int start_generator(struct srf_receiver *receiver, struct generator *g, uint32_t func,
                           const struct datum *args, uint32_t n, struct err *err)
{
    json_rows_close(&g->json);
    arena_reset(&g->arena);
    g->func = func;
    g->running = g->done_after = g->has_page = false;
    for (uint32_t k = 0; k < n; k++)
        if (args[k].null && !func_rows_takes_nulls(func))
            return 0;
    switch (func) {
    case SRF_INT4:
    case SRF_INT4_STEP:
        return start_ints(g, args, n, true, err);
    case SRF_INT8:
    case SRF_INT8_STEP:
        return start_ints(g, args, n, false, err);
    case SRF_NUMERIC:
    case SRF_NUMERIC_STEP:
        return start_numeric(g, args, n, err);
    case SRF_TIMESTAMP:
    case SRF_TIMESTAMPTZ_IN_ZONE:
    case SRF_TIMESTAMPTZ:
        return start_times(g, args, err);
    default:
        g->from_kernel = func_rows_is(func);
        if (g->from_kernel) {
            const struct exec *x = receiver->x;
            int rc = func_rows_open(&g->array, func, x->expr_env.env, x->env.host, &receiver->base,
                                    args, n, &g->arena, err);
            g->running = rc == 0;
            return rc;
        }
        if (regex_rows_is(func))
            return start_regex(g, args, n, err);
        return json_rows_is(func) ? start_json(g, args, err) : start_array(g, func, args, err);
    }
}

static bool past_end(const struct generator *g)
{
    return g->step > 0 ? g->i > g->stop : g->i < g->stop;
}

static int next_time(struct exec *x, struct generator *g, struct err *err)
{
    /* timestamp + interval by the engine's own function, so that months and zones are one
     * implementation. */
    bool tz = g->func != SRF_TIMESTAMP;
    uint32_t type = tz ? TYPE_TIMESTAMPTZ : TYPE_TIMESTAMP;
    const struct oper_info *plus = oper_exact("+", type, TYPE_INTERVAL);
    if (bug_if(!plus, err))
        return err->code;
    struct datum now = {.kind = PHYS_INT64, .dec_scale = -1, .u.i64 = g->i}, sum;
    struct arena scratch;
    arena_init(&scratch, NULL);
    struct expr *a = expr_const(&scratch, type, -1, &now),
                *b = expr_const(&scratch, TYPE_INTERVAL, -1, &g->interval);
    struct expr *next = expr_oper(&scratch, plus, a, b);
    if (g->func == SRF_TIMESTAMPTZ_IN_ZONE) {
        struct expr *args[] = {a, b, expr_const(&scratch, TYPE_TEXT, -1, &g->zone)};
        next = expr_call(&scratch, FN_DATE_ADD_TIMESTAMPTZ_INTERVAL_TEXT, type, args, 3);
    }
    int rc = expr_eval_tree(x->env.task, &x->expr_env, next, &scratch, &sum, err);
    if (rc == 0)
        g->i = sum.u.i64;
    arena_done(&scratch);
    return rc;
}

/* *more false: no further row. out has VALUES_MAX places; most functions fill the first. */
static int next_value(struct exec *x, struct generator *g, struct arena *arena, struct datum *out,
                      bool *more, struct err *err)
{
    *more = false;
    if (!g->running)
        return 0;
    switch (g->func) {
    case SRF_INT4:
    case SRF_INT4_STEP:
    case SRF_INT8:
    case SRF_INT8_STEP: {
        bool small = g->func == SRF_INT4 || g->func == SRF_INT4_STEP;
        if (g->done_after || past_end(g))
            return 0;
        *out = small ? (struct datum){.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = (int32_t)g->i}
                     : datum_i64(g->i);
        g->done_after = __builtin_add_overflow(g->i, g->step, &g->i) ||
                        (small && (g->i > INT32_MAX || g->i < INT32_MIN));
        break;
    }
    case SRF_NUMERIC:
    case SRF_NUMERIC_STEP: {
        int cmp = numeric_cmp_n(&g->n, &g->n_stop);
        if (g->n_step.neg ? cmp < 0 : cmp > 0)
            return 0;
        *out = numeric_close(&g->n, arena);
        struct numeric sum;
        int rc = numeric_add(&g->n, &g->n_step, false, arena, &sum, err);
        if (rc)
            return rc;
        keep_numeric(g, &sum);
        break;
    }
    case SRF_TIMESTAMP:
    case SRF_TIMESTAMPTZ_IN_ZONE:
    case SRF_TIMESTAMPTZ: {
        if (past_end(g))
            return 0;
        *out = datum_i64(g->i);
        int rc = next_time(x, g, err);
        if (rc)
            return rc;
        break;
    }
    default:
        if (g->from_kernel || g->pages)
            return next_from_pages(g, arena, out, more, err);
        if (regex_rows_is(g->func))
            return regex_rows_next(&g->regex, arena, out, more, err);
        return json_rows_is(g->func) ? json_rows_next(&g->json, arena, out, more, err)
                                     : next_element(g, arena, out, more, err);
    }
    *more = true;
    return 0;
}

/* ---- FUNCTION_SCAN ---- */

struct function_op {
    struct op op;
    const struct plan_function_scan *plan;
    struct program *args;
    struct generator generator;
    bool started;
    int64_t ordinal;
};

static int start_function(struct function_op *f, struct err *err)
{
    struct datum args[8] = {{0}};
    struct arena scratch;
    struct srf_receiver receiver;
    int rc = 0;
    arena_init(&scratch, NULL);
    srf_pages_begin(&receiver, f->op.x, may_deliver_pages(f->plan->func_oid, f->args));
    for (uint32_t k = 0; rc == 0 && k < f->plan->args.n && k < 8; k++)
        rc = program_scalar(f->op.x, &f->args[k], &scratch, &args[k], err);
    if (rc == 0)
        rc = start_generator(&receiver, &f->generator, f->plan->func_oid, args, f->plan->args.n,
                             err);
    arena_done(&scratch);
    f->started = true;
    f->ordinal = 0;
    return srf_pages_end(&receiver, rc, &f->generator.pages, err);
}

uint32_t function_scan_traits(const struct op *op)
{
    const struct function_op *f = (const struct function_op *)op;
    const struct func_info *info = func_info(f->plan->func_oid);
    uint32_t traits = !info || info->volatility != 'i' ? EXPR_HAS_STABLE : 0;
    if (traits && func_rows_is(f->plan->func_oid))
        traits |= EXPR_HAS_HOST;
    for (uint32_t k = 0; k < f->plan->args.n; k++)
        traits |= f->args[k].traits;
    return traits;
}

struct batch *function_scan_batch(struct op *op, uint32_t rows_max)
{
    const struct plan_col *cols = plan_at(&op->x->plan->plan, op->plan->cols, struct plan_col);
    struct batch *b = batch_for(op->x, op->plan->n_cols);
    for (uint32_t c = 0; c < op->plan->n_cols; c++)
        vec_alloc(&b->cols[c], (enum phys_kind)cols[c].kind, rows_max, b->arena);
    return b;
}

int function_scan_append(struct op *op, struct batch *b, uint32_t rows_max, struct err *err)
{
    struct function_op *f = (struct function_op *)op;
    if (!f->started && start_function(f, err))
        return err->code;
    const struct plan_col *cols = plan_at(&op->x->plan->plan, op->plan->cols, struct plan_col);
    uint32_t n_values = op->plan->n_cols - f->plan->ordinality;
    for (; b->n_rows < rows_max; b->n_rows++) {
        struct datum d[VALUES_MAX];
        bool more;
        if (b->n_rows && has_filled(&f->generator, b))
            return 0;
        if (next_value(op->x, &f->generator, b->arena, d, &more, err))
            return err->code;
        if (!more)
            break;
        for (uint32_t c = 0; c < n_values; c++)
            vec_put_value(&b->cols[c], b->n_rows, cols[c].type_oid, &d[c], b->arena);
        if (f->plan->ordinality)
            ((int64_t *)b->cols[n_values].data)[b->n_rows] = ++f->ordinal;
    }
    op->ended = b->n_rows < rows_max;
    return 0;
}

static int next_function(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct function_op *f = (struct function_op *)op;
    if (!f->started && start_function(f, err))
        return err->code;
    uint32_t want = op->pure ? BATCH_ROWS : rows_max;
    /* A function that is started for each outer row mostly gives a few. */
    if (op->actual.loops > 1 && op->actual.rows / op->actual.loops * 2 + 8 < want)
        want = (uint32_t)(op->actual.rows / op->actual.loops * 2 + 8);
    struct batch *b = *out = function_scan_batch(op, want);
    if (function_scan_append(op, b, want, err))
        op_fail_later(op, err);
    for (uint32_t c = 0; c < op->plan->n_cols; c++)
        b->cols[c].n = b->n_rows;
    task_tick(op->x->env.task, b->n_rows / 4);
    return 0;
}

static void rewind_function(struct op *op)
{
    ((struct function_op *)op)->started = false;
}

static void close_function(struct op *op)
{
    struct generator *g = &((struct function_op *)op)->generator;
    close_generator(g);
    arena_done(&g->arena);
}

static const struct op_vtable function_vtable = {next_function, rewind_function, close_function};

static int check_known(uint32_t func, struct err *err)
{
    static const uint32_t known[] = {SRF_INT4,       SRF_INT4_STEP,   SRF_INT8,
                                     SRF_INT8_STEP,  SRF_NUMERIC,     SRF_NUMERIC_STEP,
                                     SRF_TIMESTAMP,  SRF_TIMESTAMPTZ, SRF_UNNEST,
                                     SRF_SUBSCRIPTS, SRF_OPTIONS,     SRF_TIMESTAMPTZ_IN_ZONE};
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (known[i] == func || json_rows_is(func) || regex_rows_is(func) || func_rows_is(func))
            return 0;
    const struct func_info *f = func_info(func);
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "set-returning function %s is not supported",
                   f ? f->name : "?");
}

int op_plan_function_scan(struct exec *x, const struct plan_function_scan *plan, struct op **out,
                          struct err *err)
{
    int rc = check_known(plan->func_oid, err);
    if (rc == 0)
        rc = op_new(x, &plan->op, sizeof(struct function_op), &function_vtable, out, err);
    if (rc)
        return rc;
    struct function_op *f = (struct function_op *)*out;
    f->plan = plan;
    arena_init(&f->generator.arena, x->env.account);
    f->args = op_alloc(x, sizeof *f->args * (plan->args.n + 1));
    for (uint32_t k = 0; rc == 0 && k < plan->args.n; k++)
        rc = program_open_value(x, plan_list_get(&x->plan->plan, plan->args, k), &f->args[k], err);
    return rc;
}

/* ---- PROJECT_SET ---- */

struct project_set_op {
    struct op op;
    const struct plan_project_set *plan;
    uint32_t n;
    struct program *programs; /* plain outputs */
    struct program **args;    /* of each set-returning output */
    uint32_t *n_args;
    struct generator *generators;
    struct batch *in;
    struct vec *plain;
    uint32_t at; /* live row */
    bool row_open;
    struct arena row_arena; /* what that row's arguments are computed in */
};

/* The row as a batch of its own: an expression's cost goes by the rows of its batch. */
static struct batch one_row(struct project_set_op *p, uint32_t row)
{
    arena_reset(&p->row_arena);
    struct batch one = {.n_rows = 1, .n_cols = p->in->n_cols, .arena = &p->row_arena};
    one.cols = arena_array(&p->row_arena, struct vec, p->in->n_cols + 1);
    for (uint32_t c = 0; c < p->in->n_cols; c++) {
        struct datum d = vec_datum(&p->in->cols[c], row);
        vec_const(&one.cols[c], &d, 1, &p->row_arena);
    }
    return one;
}

static int open_row(struct project_set_op *p, struct err *err)
{
    struct exec *x = p->op.x;
    struct batch one = one_row(p, batch_row(p->in, p->at));
    for (uint32_t c = 0; c < p->n; c++) {
        if (!p->args[c])
            continue;
        uint32_t func = plan_list_get(&x->plan->plan, p->plan->srf, c);
        struct datum values[8] = {{0}};
        struct srf_receiver receiver;
        int rc = 0;
        srf_pages_begin(&receiver, x, may_deliver_pages(func, p->args[c]));
        for (uint32_t k = 0; !rc && k < p->n_args[c] && k < 8; k++) {
            struct vec v;
            uint32_t n_ok;
            rc = expr_eval(x->env.task, p->args[c][k].exec, &one, 1, &v, &p->row_arena, &n_ok, err);
            if (!rc)
                values[k] = vec_datum(&v, 0);
        }
        if (!rc)
            rc = start_generator(&receiver, &p->generators[c], func, values, p->n_args[c], err);
        if (srf_pages_end(&receiver, rc, &p->generators[c].pages, err))
            return err->code;
    }
    p->row_open = true;
    return 0;
}

/* In a select list json_each gives its key and value as one record. */
static struct datum one_value(const struct generator *g, const struct datum *values,
                              struct arena *arena)
{
    const struct func_out *outs;
    uint32_t n = func_outs(g->func, &outs);
    if (n < 2)
        return values[0];
    struct buf bytes = {0};
    record_begin(&bytes, n);
    for (uint32_t i = 0; i < n; i++)
        record_add(&bytes, outs[i].type, outs[i].name, (uint32_t)strlen(outs[i].name), &values[i]);
    struct datum d = datum_bytes(bytes.data, (uint32_t)bytes.len);
    d = compute_copy_datum(&d, arena);
    buf_done(&bytes);
    return d;
}

static int next_project_set(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct project_set_op *p = (struct project_set_op *)op;
    const struct plan_col *cols = plan_at(&op->x->plan->plan, op->plan->cols, struct plan_col);
    if (!p->in) {
        int rc = op_next(op->child[0], op->pure ? BATCH_ROWS : 1, &p->in, err);
        if (rc || !p->in)
            return rc;
        p->plain = arena_array(p->in->arena, struct vec, p->n + 1);
        for (uint32_t c = 0; c < p->in->n_cols; c++)
            vec_flatten(&p->in->cols[c], p->in->sel, p->in->n_sel, p->in->arena);
        for (uint32_t c = 0; c < p->n; c++) {
            uint32_t n_ok;
            if (p->args[c])
                continue;
            rc = expr_eval(op->x->env.task, p->programs[c].exec, p->in, batch_count(p->in),
                           &p->plain[c], p->in->arena, &n_ok, err);
            if (rc)
                return rc;
        }
        p->at = 0;
        p->row_open = false;
    }
    struct batch *b = *out = batch_for(op->x, p->n);
    for (uint32_t c = 0; c < p->n; c++)
        vec_alloc(&b->cols[c], (enum phys_kind)cols[c].kind, rows_max, b->arena);
    uint32_t n = 0;
    for (bool is_full = false; n < rows_max && p->in && !(n && is_full);) {
        int rc = p->row_open ? 0 : open_row(p, err);
        bool any = false;
        for (uint32_t c = 0; rc == 0 && c < p->n; c++) {
            struct datum d = datum_null((enum phys_kind)cols[c].kind), values[VALUES_MAX];
            bool more = false;
            if (p->args[c])
                rc = next_value(op->x, &p->generators[c], b->arena, values, &more, err);
            else
                d = vec_datum(&p->plain[c], batch_row(p->in, p->at));
            if (more)
                d = one_value(&p->generators[c], values, b->arena);
            if (p->args[c] && !more) {
                d.null = true;
                p->generators[c].running = false;
            }
            any |= more;
            is_full |= has_filled(&p->generators[c], b);
            vec_put_value(&b->cols[c], n, cols[c].type_oid, &d, b->arena);
        }
        if (rc) {
            op_fail_later(op, err);
            break;
        }
        if (any) {
            n++;
            continue;
        }
        p->row_open = false;
        if (++p->at == batch_count(p->in)) {
            batch_destroy(p->in);
            p->in = NULL;
        }
    }
    b->n_rows = n;
    for (uint32_t c = 0; c < p->n; c++)
        b->cols[c].n = n;
    return 0;
}

static void rewind_project_set(struct op *op)
{
    struct project_set_op *p = (struct project_set_op *)op;
    batch_destroy(p->in);
    p->in = NULL;
}

static void close_project_set(struct op *op)
{
    struct project_set_op *p = (struct project_set_op *)op;
    rewind_project_set(op);
    arena_done(&p->row_arena);
    for (uint32_t c = 0; c < p->n; c++) {
        close_generator(&p->generators[c]);
        arena_done(&p->generators[c].arena);
    }
}

static const struct op_vtable project_set_vtable = {next_project_set, rewind_project_set,
                                                    close_project_set};

int op_plan_project_set(struct exec *x, const struct plan_project_set *plan, struct op **out,
                        struct err *err)
{
    int rc = op_new(x, &plan->op, sizeof(struct project_set_op), &project_set_vtable, out, err);
    if (rc)
        return rc;
    struct project_set_op *p = (struct project_set_op *)*out;
    const struct plan *bytes = &x->plan->plan;
    p->plan = plan;
    p->n = plan->op.n_cols;
    p->programs = op_alloc(x, sizeof *p->programs * (p->n + 1));
    p->args = op_alloc(x, sizeof *p->args * (p->n + 1));
    p->n_args = op_alloc(x, sizeof *p->n_args * (p->n + 1));
    p->generators = op_alloc(x, sizeof *p->generators * (p->n + 1));
    arena_init(&p->row_arena, x->env.account);
    for (uint32_t c = 0; rc == 0 && c < p->n; c++) {
        uint32_t srf = plan_list_get(bytes, plan->srf, c);
        arena_init(&p->generators[c].arena, x->env.account);
        if (!srf) {
            rc = program_open(x, plan_list_get(bytes, plan->programs, c), &p->programs[c], err);
            op_runs(&p->op, &p->programs[c]);
            continue;
        }
        rc = check_known(srf, err);
        const struct plan_list *list =
            plan_at(bytes, plan_list_get(bytes, plan->srf_args, c), struct plan_list);
        p->n_args[c] = list->n;
        p->args[c] = op_alloc(x, sizeof *p->args[c] * (list->n + 1));
        for (uint32_t k = 0; rc == 0 && k < list->n; k++)
            rc = program_open(x, plan_list_get(bytes, *list, k), &p->args[c][k], err);
    }
    return rc;
}
