/* estimate_trial.c: evaluates conditions at planning time on values from the statistics.
 *
 * The conditions are compiled once and run over vectors of the values. The planner asks for the
 * selectivity of a condition for each access path and join method, so the results for a column's
 * statistics are kept until planning ends.
 */
#include "base/hash.h"
#include "base/runtime/compute.h"
#include "planner/bind/leakproof.h"
#include "planner/catalog/privilege/policy.h"
#include "planner/opt/node/estimate.h"
#include "types/expr/expr.h"

/* A condition that needs more memory than WORK_BYTES_MAX counts as false. */
enum { WORK_BYTES_MAX = 4 << 20, TRIAL_BUCKETS = 64 };

struct kept_trial {
    struct kept_trial *next;
    const struct expr *term;
    bool is_tried;
    struct column_trial result;
};

struct trial_cache {
    struct kept_trial *buckets[TRIAL_BUCKETS];
};

static int32_t find_slot(void *ctx, const struct expr *column)
{
    const struct trial_rows *rows = ctx;
    for (uint32_t c = 0; c < rows->n_columns; c++)
        if (rows->indexes[c] == column->index)
            return (int32_t)c;
    return -1;
}

/* Fills `out` with up to `n` of `values`, and returns their number. A vector has one physical form,
 * so it ends before a numeric of another scale. */
static uint32_t fill_vector(struct vec *out, const struct datum *values, uint32_t n,
                            struct arena *arena)
{
    const struct datum *form = values;
    while (form->null && form < values + n - 1)
        form++;
    vec_alloc(out, form->kind, n, arena);
    out->dec_scale = form->dec_scale;
    for (uint32_t i = 0; i < n; i++) {
        if (values[i].null)
            vec_set_null(out, i, arena);
        else if (values[i].kind != form->kind || values[i].dec_scale != form->dec_scale)
            return i;
        else
            vec_put(out, i, &values[i], arena);
    }
    return n;
}

/* Evaluates the filter on some rows from `first` on, and returns their number. */
static uint32_t try_batch(struct expr_exec *filter, const struct trial_rows *rows, uint32_t first,
                          struct mem_account *account, bool *passes)
{
    enum { ROWS_MAX = 256 };
    struct batch *b = batch_create(rows->n_columns, account);
    uint32_t n = rows->n_rows - first < ROWS_MAX ? rows->n_rows - first : ROWS_MAX;
    for (uint32_t c = 0; c < rows->n_columns; c++)
        n = fill_vector(&b->cols[c], rows->values[c] + first, n, b->arena);
    for (uint32_t c = 0; c < rows->n_columns; c++)
        b->cols[c].n = n;
    b->n_rows = n;
    struct vec result;
    struct err ignored;
    uint32_t n_valid = 0;
    err_clear(&ignored);
    int rc = expr_eval(NULL, filter, b, n, &result, b->arena, &n_valid, &ignored);
    for (uint32_t i = 0; i < n_valid; i++) {
        struct datum d = vec_datum(&result, i);
        passes[first + i] = !d.null && d.u.b;
    }
    batch_destroy(b);
    compute_tick(n);
    return rc ? n_valid + 1 : n;
}

bool try_rows(struct planner *p, struct expr *const *terms, uint32_t n_terms,
              const struct trial_rows *rows, bool *passes)
{
    struct mem_account work = {.limit_bytes = WORK_BYTES_MAX};
    struct trial_rows slots = *rows;
    struct expr_compile_options options = {.slot_of = find_slot, .ctx = &slots};
    struct expr_env env = {.env = p->opt->env};
    struct expr *all = expr_and(p->arena, terms, n_terms);
    struct expr_exec *filter = NULL;
    struct buf program = {0};
    struct arena scratch;
    struct err ignored;
    uint32_t at, len;
    arena_init(&scratch, &work);
    bool is_compiled = !expr_compile(&options, &all, 1, &program, &at, &len, &ignored) &&
                       !expr_exec_create(&scratch, program.data + at, len, &env, &filter, &ignored);
    memset(passes, 0, rows->n_rows * sizeof *passes);
    for (uint32_t done = 0; is_compiled && done < rows->n_rows;)
        done += try_batch(filter, rows, done, &work, passes);
    expr_exec_destroy(filter);
    arena_done(&scratch);
    buf_done(&program);
    return is_compiled;
}

static bool run_column_trial(struct planner *p, struct expr *term, const struct expr *column,
                             const struct column_facts *f, struct column_trial *out)
{
    struct datum values[STAT_COMMON_MAX + STAT_BUCKETS_MAX + 1];
    bool passes[STAT_COMMON_MAX + STAT_BUCKETS_MAX + 1];
    const struct stat_column *s = &f->stats;
    if (s->type != column->type || s->n_common + s->n_bounds < 2 ||
        (expr_traits(term) & TRAITS_NOT_TRIED))
        return false;
    if (!term_is_leakproof(term) && !statistics_are_visible(p->b->view, f->rel->object, s->attnum))
        return false;
    struct trial_rows rows = {s->n_common + s->n_bounds, 1, {column->index}, {values}};
    for (uint32_t i = 0; i < rows.n_rows; i++)
        values[i] = i < s->n_common ? s->common[i] : s->bounds[i - s->n_common];
    if (!try_rows(p, &term, 1, &rows, passes))
        return false;
    *out = (struct column_trial){0};
    for (uint32_t i = 0; i < s->n_common; i++)
        out->common |= (uint64_t)passes[i] << i;
    for (uint32_t i = s->n_common; i < rows.n_rows; i++)
        out->bound_count += passes[i];
    return true;
}

const struct column_trial *try_column(struct planner *p, struct expr *term,
                                      const struct expr *column, const struct column_facts *f)
{
    if (!p->trials)
        p->trials = arena_new(p->arena, struct trial_cache);
    struct kept_trial **bucket = &p->trials->buckets[hash_u64((uintptr_t)term, 0) % TRIAL_BUCKETS];
    struct kept_trial *kept = *bucket;
    while (kept && kept->term != term)
        kept = kept->next;
    if (!kept) {
        kept = arena_new(p->arena, struct kept_trial);
        *kept = (struct kept_trial){.next = *bucket, .term = term};
        kept->is_tried = run_column_trial(p, term, column, f, &kept->result);
        *bucket = kept;
    }
    return kept->is_tried ? &kept->result : NULL;
}
