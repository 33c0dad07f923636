/* sorter.c: collects rows, sorts them in memory, and writes runs when memory is short. */
#include "executor/sorter.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "base/runtime/compute.h"
#include "executor/parallel_spill.h"
#include "executor/parallel_tasks.h"

enum { GATHER_BATCHES_MAX = 128, GATHER_BYTES_MAX = 8 << 20, GATHER_ROOM_SHARE = 16 };

struct sorter_gather {
    uint32_t next, count;
    struct batch *batches[GATHER_BATCHES_MAX];
};

void sorter_init(struct sorter *sorter, struct exec *x, uint32_t column_count,
                 struct sort_keys keys)
{
    *sorter = (struct sorter){.x = x, .keys = keys};
    row_store_init(&sorter->rows, column_count, x->env.account);
}

static void drop_rows(struct sorter *s)
{
    row_store_clear(&s->rows);
    free(s->order.words);
    mem_release(s->x->env.account, s->order_bytes);
    s->order.words = NULL;
    s->order_bytes = s->position = 0;
}

void sorter_clear(struct sorter *sorter)
{
    struct sorter_gather *gather = sorter->gather;
    drop_rows(sorter);
    batch_destroy(sorter->bound);
    while (gather && gather->next < gather->count)
        batch_destroy(gather->batches[gather->next++]);
    free(gather);
    if (sorter->runs)
        runs_clear(sorter->runs);
    free(sorter->runs);
    sorter_init(sorter, sorter->x, sorter->rows.n_cols, sorter->keys);
}

static int run_tasks(void *owner, uint32_t task_count, sort_task_fn *fn, void *ctx, struct err *err)
{
    struct sorter *s = owner;
    uint32_t worker_count = parallel_tasks_worker_count(s->x, s->rows.n);
    return parallel_tasks_run(s->x, worker_count, task_count, fn, ctx, err);
}

static int order_rows(struct sorter *s, struct err *err)
{
    struct sort_runner runner = {run_tasks, s};
    bool has_tasks = s->rows.n >= OPTIMIZATION(sort_task_rows);
    uint64_t bytes = row_store_bytes(&s->rows) + column_sort_bytes(&s->rows, s->keys);
    s->peak_bytes = bytes > s->peak_bytes ? bytes : s->peak_bytes;
    if (column_sort(&s->rows, s->keys, has_tasks ? &runner : NULL, &s->order, err))
        return err->code;
    s->order_bytes = s->rows.n * sizeof *s->order.words;
    mem_charge_always(s->x->env.account, s->order_bytes);
    return 0;
}

static uint32_t count_left(const struct sorter *s)
{
    return (s->keep && s->keep < s->rows.n ? (uint32_t)s->keep : s->rows.n) - s->position;
}

void sorter_gather(const struct sorter *sorter, uint32_t first, uint32_t count, struct batch *out)
{
    column_sort_gather(&sorter->rows, sorter->keys, &sorter->order, first, count, out);
}

static struct batch *gather_next(struct sorter *s, uint32_t rows_max)
{
    uint32_t count = count_left(s) < rows_max ? count_left(s) : rows_max;
    struct batch *batch = batch_for(s->x, s->rows.n_cols);
    sorter_gather(s, s->position, count, batch);
    s->position += count;
    return batch;
}

/* ---- top-N ---- */

static void apply_bound(const struct sorter *s, struct batch *batch)
{
    uint32_t live = batch_count(batch), count = 0;
    uint16_t *sel = arena_alloc(batch->arena, (live + 1) * sizeof *sel);
    for (uint32_t k = 0; k < s->keys.count; k++)
        vec_flatten(&batch->cols[s->keys.items[k].column], batch->sel, batch->n_sel, batch->arena);
    for (uint32_t i = 0; i < live; i++) {
        sel[count] = (uint16_t)batch_row(batch, i);
        count += sort_keys_compare(s->keys, batch->cols, sel[count], s->bound->cols, 0) < 0;
    }
    batch->sel = sel;
    batch->n_sel = count;
}

/* Drops all but the first `keep` rows, and makes the last of those the bound for further rows. */
static int keep_first(struct sorter *s, struct err *err)
{
    struct row_store first;
    if (order_rows(s, err))
        return err->code;
    row_store_init(&first, s->rows.n_cols, s->x->env.account);
    while (count_left(s) && !compute_over(0)) {
        struct batch *batch = gather_next(s, BATCH_ROWS);
        row_store_add(&first, batch, NULL);
        batch_destroy(batch);
    }
    drop_rows(s);
    s->rows = first;
    if (compute_check(0, err))
        return err->code;
    batch_destroy(s->bound);
    s->bound = row_store_batch(&s->rows, s->rows.n - 1, 1, true, s->x->env.account);
    return compute_check(0, err);
}

/* ---- input ---- */

static uint32_t count_block_rows(const struct sorter *s)
{
    return runs_block_rows(s->x, s->rows.n, row_store_bytes(&s->rows));
}

static int put_block(void *ctx, uint32_t index, struct spill_buffer *buffer, struct err *err)
{
    const struct sorter *s = ctx;
    uint32_t size = count_block_rows(s), first = index * size, left = count_left(s) - first;
    struct batch *block = batch_create(s->rows.n_cols, mem_budget_for_arena(BUDGET_STATEMENTS));
    sorter_gather(s, first, left < size ? left : size, block);
    int rc = compute_check(block->n_rows / 8, err);
    if (!rc)
        spill_buffer_put_block(buffer, block);
    batch_destroy(block);
    return rc;
}

int sorter_add_run(struct sorter *sorter, struct spill *take_run, struct err *err)
{
    if (!sorter->runs) {
        sorter->runs = mem_alloc(sizeof *sorter->runs);
        *sorter->runs =
            (struct runs){.x = sorter->x, .n_cols = sorter->rows.n_cols, .keys = sorter->keys};
    }
    return runs_add(sorter->runs, take_run, err);
}

static int write_run(struct sorter *s, struct err *err)
{
    struct spill *run = spill_create(s->x);
    int rc = order_rows(s, err);
    struct spill_chunks blocks = {.count = (count_left(s) - 1) / count_block_rows(s) + 1,
                                  .row_count = count_left(s),
                                  .size_bytes = row_store_bytes(&s->rows),
                                  .put = put_block,
                                  .ctx = s};
    if (!rc)
        rc = parallel_spill_run(run, s->x, &blocks, err);
    drop_rows(s);
    if (rc) {
        spill_destroy(run);
        return rc;
    }
    s->spilled_bytes += spill_bytes(run);
    return sorter_add_run(s, run, err);
}

int sorter_add(struct sorter *sorter, struct batch *batch, struct err *err)
{
    struct row_store *rows = &sorter->rows;
    if (mem_is_over(sorter->x->env.account) || rows->n > ROW_STORE_ROWS_MAX - BATCH_ROWS)
        return exec_no_memory(sorter->x, "sorting", err);
    if (sorter->bound && batch_count(batch))
        apply_bound(sorter, batch);
    if (!batch_count(batch))
        return 0;
    row_store_add(rows, batch, NULL);
    if (compute_check(1, err))
        return err->code;
    if (sorter->keep && rows->n >= sorter->keep * 2 + BATCH_ROWS / 2 && keep_first(sorter, err))
        return err->code;
    uint64_t more_bytes = row_store_growth(rows) + column_sort_bytes(rows, sorter->keys);
    return spill_wanted(sorter->x, row_store_bytes(rows), more_bytes) ? write_run(sorter, err) : 0;
}

int sorter_finish(struct sorter *sorter, struct err *err)
{
    if (!sorter->rows.n)
        return 0;
    return sorter->runs ? write_run(sorter, err) : order_rows(sorter, err);
}

/* ---- output ---- */

static int gather_batch(void *ctx, uint32_t index, uint32_t worker, struct err *err)
{
    const struct sorter *s = ctx;
    struct batch *batch = s->gather->batches[index] = batch_create(s->rows.n_cols, NULL);
    sorter_gather(s, s->position + index * BATCH_ROWS, BATCH_ROWS, batch);
    return compute_check(0, err);
}

/* Returns how many full batches all cores should gather at once. The number grows with the rows
 * that the consumer has taken, so that little is wasted if it stops early. */
static uint32_t count_batches_ahead(const struct sorter *s)
{
    uint64_t rows = count_left(s) < s->position ? count_left(s) : s->position;
    if (rows < BATCH_ROWS || parallel_tasks_worker_count(s->x, rows) < 2)
        return 0;
    uint64_t room_bytes = mem_room(s->x->env.account);
    if (s->rows.bytes.total_bytes > room_bytes / 2) /* The long values may all come together. */
        return 0;
    uint64_t bytes = room_bytes / GATHER_ROOM_SHARE;
    bytes = bytes < GATHER_BYTES_MAX ? bytes : GATHER_BYTES_MAX;
    uint64_t fitting = bytes * s->rows.n / (row_store_bytes(&s->rows) + 1);
    uint64_t count = (rows < fitting ? rows : fitting) / BATCH_ROWS;
    return count < GATHER_BATCHES_MAX ? (uint32_t)count : GATHER_BATCHES_MAX;
}

static int gather_ahead(struct sorter *s, struct err *err)
{
    uint32_t count = count_batches_ahead(s);
    if (count < 2)
        return 0;
    if (!s->gather)
        s->gather = mem_alloc(sizeof *s->gather);
    *s->gather = (struct sorter_gather){.count = count};
    if (run_tasks(s, count, gather_batch, s, err))
        return err->code;
    s->position += count * BATCH_ROWS;
    for (uint32_t i = 0; i < count; i++) {
        struct arena *arena = s->gather->batches[i]->arena;
        arena->account = s->x->env.account;
        mem_charge_always(arena->account, arena->total_bytes);
    }
    return 0;
}

static bool has_gathered(const struct sorter *s)
{
    return s->gather && s->gather->next < s->gather->count;
}

int sorter_next(struct sorter *sorter, uint32_t rows_wanted, struct batch **out, struct err *err)
{
    *out = NULL;
    if (sorter->runs)
        return runs_next(sorter->runs, rows_wanted, false, out, err);
    if (!has_gathered(sorter) && gather_ahead(sorter, err))
        return err->code;
    if (has_gathered(sorter))
        *out = sorter->gather->batches[sorter->gather->next++];
    else if (count_left(sorter))
        *out = gather_next(sorter, rows_wanted < BATCH_ROWS ? rows_wanted : BATCH_ROWS);
    return 0;
}
