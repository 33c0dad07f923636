/* entry_build.c: computes the entries of existing rows with the code that INSERT uses. */
#include "executor/write/entry_build.h"

#include <stdio.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "executor/vector_method.h"
#include "executor/write/exclusion.h"
#include "executor/write/fill_target.h"
#include "executor/write/index_ops.h"
#include "executor/write/postings.h"

struct builder {
    struct target *target;
    const struct entry_sink *sink;
    struct postings
        *postings; /* The entries of each inverted index that the sink has yet to get. */
    uint64_t postings_bytes_max;
    uint32_t index;
};

static int check_key_nulls(struct target *t, const struct batch *rows, struct err *err)
{
    const struct target_index *table = &t->indexes[0];
    for (uint32_t k = 0; k < table->plan->key.n; k++) {
        uint32_t column = table->parts[k]->column, row = 0;
        while (row < rows->n_rows && !vec_is_null(&rows->cols[column], row))
            row++;
        if (row == rows->n_rows)
            continue;
        err_set(err, ERR_NOT_NULL_VIOLATION,
                "column \"%s\" of relation \"%s\" contains null values", target_column(t, column),
                plan_str(&t->x->plan->plan, t->plan->table_name));
        target_name(t, err);
        snprintf(err->column_name, sizeof err->column_name, "%s", target_column(t, column));
        return err->code;
    }
    return 0;
}

static int pass_keys(void *ctx, const struct item_list *keys, struct err *err)
{
    const struct builder *b = ctx;
    struct kv_write write = {.n_rows = keys->n, .keys = keys->items};
    return b->sink->add(b->sink->ctx, b->index, &write, err);
}

static int pass_postings(struct builder *b, struct err *err)
{
    int rc = postings_write(&b->postings[b->index], BATCH_ROWS, pass_keys, b, err);
    postings_clear(&b->postings[b->index]);
    return rc;
}

/* Takes a few rows at a time, because one row may have thousands of entries. */
int index_build_inverted(struct builder *b, struct batch *rows, struct arena *arena,
                         struct err *err)
{
    enum { ROWS_AT_ONCE = 256 };
    struct postings *entries = &b->postings[b->index];
    bool *pick = arena_array(rows->arena, bool, rows->n_rows);
    int rc = 0;
    for (uint32_t from = 0; !rc && from < rows->n_rows; from += ROWS_AT_ONCE) {
        for (uint32_t i = 0; i < rows->n_rows; i++)
            pick[i] = i >= from && i < from + ROWS_AT_ONCE;
        rc = target_postings(b->target, b->index, rows, pick, entries, err);
        if (!rc && entries->arena.total_bytes >= b->postings_bytes_max)
            rc = pass_postings(b, err);
    }
    return rc;
}

int index_build_ordered(struct builder *b, struct batch *rows, struct arena *arena, struct err *err)
{
    const struct buf *duplicate = b->sink->duplicate;
    struct bytes_view *keys = arena_alloc(arena, rows->n_rows * sizeof *keys);
    struct vec *values;
    if (target_keys(b->target, b->index, rows, NULL, keys, arena, err))
        return err->code;
    for (uint32_t i = 0; duplicate && i < rows->n_rows; i++)
        if (!key_compare(view_data(&keys[i]), keys[i].len, duplicate->data, duplicate->len))
            return target_duplicated(b->target, b->index, rows, i, err);
    if (duplicate)
        return 0;
    if (target_values(b->target, b->index, rows, &values, arena, err))
        return err->code;
    if (mem_is_over(arena->account))
        return exec_no_memory(b->target->x, "an index's entries", err);
    struct kv_write write = {.n_rows = rows->n_rows, .keys = keys, .columns = values};
    return b->sink->add(b->sink->ctx, b->index, &write, err);
}

static int pass_point(void *arg, const struct bytes_view *row_key, const float *point,
                      struct err *err)
{
    const struct builder *b = arg;
    return b->sink->add_point(b->sink->ctx, b->index, row_key, point, err);
}

int index_build_vector(struct builder *b, struct batch *rows, struct arena *arena, struct err *err)
{
    return vector_method()->pass_points(b->target, b->index, rows, pass_point, b, err);
}

/* Returns the live rows of `in` as a dense batch, which may borrow from `in`. Columns that no entry
 * needs arrive as a constant null, and stay so. */
static struct batch *make_dense(struct target *t, struct batch *in)
{
    if (in->n_cols < t->n_row)
        return target_full_rows(t, in);
    struct batch *rows = batch_for(t->x, in->n_cols);
    rows->n_rows = batch_count(in);
    for (uint32_t c = 0; c < in->n_cols; c++) {
        struct vec *column = &rows->cols[c];
        *column = in->cols[c];
        if (column->form == VEC_CONST && vec_is_null(column, 0))
            continue;
        if (in->sel)
            vec_copy_rows(column, &in->cols[c], in->sel, in->n_sel, rows->arena);
        else
            vec_flatten(column, NULL, 0, rows->arena);
    }
    return rows;
}

static int add_batch(struct builder *b, struct batch *in, struct err *err)
{
    struct target *t = b->target;
    struct batch *rows = make_dense(t, in);
    int rc = b->sink->is_wanted[0] ? check_key_nulls(t, rows, err) : 0;
    for (b->index = 0; !rc && b->index < t->n_indexes; b->index++) {
        const struct target_index *x = &t->indexes[b->index];
        struct arena arena;
        if (!b->sink->is_wanted[b->index] || (b->sink->duplicate && !x->ops->has_row_keys))
            continue;
        arena_init(&arena, t->x->env.account);
        rc = x->ops->build(b, rows, &arena, err);
        arena_done(&arena);
        if (!rc && b->index && x->exclusion && b->sink->store)
            rc = target_note_rows(t, b->index, rows, NULL, err);
        rc = rc ? rc : compute_check(rows->n_rows, err);
    }
    batch_destroy(rows);
    return rc;
}

static int add_source(struct builder *b, struct err *err)
{
    const struct exec_env *env = &b->target->x->env;
    struct batch *in = NULL;
    int rc = 0;
    while (!rc && !(rc = env->source(env->source_ctx, env->task, BATCH_ROWS, &in, err)) && in) {
        rc = batch_count(in) ? add_batch(b, in, err) : 0;
        batch_destroy(in);
    }
    for (b->index = 0; !rc && b->index < b->target->n_indexes; b->index++)
        if (b->postings[b->index].entries.n)
            rc = pass_postings(b, err);
    if (rc || !b->sink->store || (rc = b->sink->store(b->sink->ctx, err)))
        return rc;
    return exclusion_check_written(b->target, EXCLUSION_BUILD, err);
}

static int build_entries(struct target *target, void *sink, struct err *err)
{
    struct builder b = {.target = target, .sink = sink};
    struct exec *x = target->x;
    uint32_t n = b.target->n_indexes;
    if (!n) /* A partitioned table has no rows of its own. */
        return 0;
    uint64_t room = mem_room(x->env.account) / 8 / n;
    uint64_t run_bytes = (uint64_t)OPTIMIZATION(index_build_run_bytes);
    b.postings_bytes_max = room < run_bytes ? room : run_bytes;
    b.postings = op_alloc(x, n * sizeof *b.postings);
    for (uint32_t i = 0; i < n; i++)
        postings_init(&b.postings[i], x->env.account);
    int rc = add_source(&b, err);
    for (uint32_t i = 0; i < n; i++)
        postings_clear(&b.postings[i]);
    return rc;
}

int exec_build_entries(const struct plan *plan, const struct exec_env *env,
                       const struct entry_sink *sink, struct err *err)
{
    return fill_target_run(plan, env, build_entries, (void *)sink, err);
}
