/* runs.c: merges sorted runs block by block. */
#include "executor/runs.h"

#include <stdlib.h>

#include "base/runtime/compute.h"

enum { BLOCK_BYTES_MIN = 8 * 1024, BLOCK_BYTES_MAX = 512 * 1024, BLOCKS_PER_LIMIT = 512 };

uint32_t runs_block_rows(const struct exec *x, uint64_t row_count, uint64_t size_bytes)
{
    uint64_t block_bytes = x->env.account ? x->env.account->limit_bytes / BLOCKS_PER_LIMIT : 0;
    if (!block_bytes || block_bytes > BLOCK_BYTES_MAX)
        block_bytes = BLOCK_BYTES_MAX;
    if (block_bytes < BLOCK_BYTES_MIN)
        block_bytes = BLOCK_BYTES_MIN;
    uint64_t rows = block_bytes * row_count / (size_bytes + 1);
    return rows < 1 ? 1 : rows > BATCH_ROWS ? BATCH_ROWS : (uint32_t)rows;
}

/* Makes sure that the run has a block with rows left, unless it has ended. */
static int load_block(struct run *run, struct err *err)
{
    while (!run->batch || run->at == run->batch->n_rows) {
        batch_destroy(run->batch);
        run->batch = NULL;
        run->at = 0;
        int rc = spill_next(run->file, &run->batch, err);
        if (rc || !run->batch)
            return rc;
    }
    return 0;
}

/* Returns whether a row of `run` leaves before the last row in the block of another run. */
static bool is_before_end(struct sort_keys keys, const struct run *run, uint32_t row,
                          const struct run *other)
{
    const struct batch *block = other->batch;
    int order = sort_keys_compare(keys, run->batch->cols, row, block->cols, block->n_rows - 1);
    return order ? order < 0 : run < other;
}

/* Takes the rows of `run` that leave no later than the block of `lowest`. */
static void take_rows(struct runs *r, struct sort_keys keys, struct run *run,
                      const struct run *lowest)
{
    uint32_t high = run->batch->n_rows, low = run == lowest ? high : run->at;
    for (uint32_t middle = low; low < high; middle = (low + high) / 2) {
        if (is_before_end(keys, run, middle, lowest))
            low = middle + 1;
        else
            high = middle;
    }
    uint16_t sel[BATCH_ROWS];
    struct batch part = *run->batch;
    for (part.n_sel = 0; run->at < low; run->at++)
        sel[part.n_sel++] = (uint16_t)run->at;
    if (!part.n_sel)
        return;
    for (uint32_t c = 0; c < part.n_cols; c++)
        vec_flatten(&part.cols[c], NULL, 0, part.arena);
    struct arena scratch;
    arena_init(&scratch, NULL);
    part.sel = sel;
    part.arena = &scratch;
    row_store_add(&r->taken, &part, NULL);
    arena_done(&scratch);
}

static void drop_taken(struct runs *r)
{
    row_store_clear(&r->taken);
    free(r->order.words);
    r->order.words = NULL;
    r->position = 0;
}

/* Takes and sorts the next rows of the runs from `first` on. Takes none if they have all ended. */
static int take_next(struct runs *r, uint32_t first, struct err *err)
{
    struct plan_sort_key bytes = {.column = (uint16_t)r->n_cols, .type_oid = TYPE_BYTEA};
    struct sort_keys keys = r->keys.count ? r->keys : (struct sort_keys){&bytes, 1};
    const struct run *lowest = NULL;
    drop_taken(r);
    row_store_init(&r->taken, r->n_cols + !r->keys.count, r->x->env.account);
    for (struct run *run = r->run + first; run < r->run + r->n; run++) {
        if (load_block(run, err))
            return err->code;
        if (run->batch && (!lowest || is_before_end(keys, run, run->batch->n_rows - 1, lowest)))
            lowest = run;
    }
    for (struct run *run = r->run + first; lowest && run < r->run + r->n; run++)
        if (run->batch)
            take_rows(r, keys, run, lowest);
    return column_sort(&r->taken, keys, NULL, &r->order, err);
}

static struct batch *give_rows(struct runs *r, uint32_t rows_max, uint32_t column_count)
{
    uint32_t left = r->taken.n - r->position, count = left < rows_max ? left : rows_max;
    struct batch *batch = batch_for(r->x, column_count);
    column_sort_gather(&r->taken, r->keys, &r->order, r->position, count, batch);
    r->position += count;
    return batch;
}

int runs_next(struct runs *r, uint32_t rows_max, bool with_key, struct batch **out, struct err *err)
{
    *out = NULL;
    if (r->position == r->taken.n && take_next(r, 0, err))
        return err->code;
    if (r->taken.n && rows_max)
        *out = give_rows(r, rows_max < BATCH_ROWS ? rows_max : BATCH_ROWS, r->n_cols + with_key);
    return 0;
}

static void drop_runs(struct runs *r, uint32_t first)
{
    drop_taken(r);
    while (r->n > first) {
        struct run *run = &r->run[--r->n];
        batch_destroy(run->batch);
        spill_destroy(run->file);
        *run = (struct run){0};
    }
}

static int write_merged(struct runs *r, uint32_t first, struct spill *file, struct err *err)
{
    int rc;
    while (!(rc = take_next(r, first, err)) && r->taken.n) {
        uint32_t block_rows = runs_block_rows(r->x, r->taken.n, row_store_bytes(&r->taken));
        while (r->position < r->taken.n) {
            struct batch *block = give_rows(r, block_rows, r->taken.n_cols);
            rc = compute_check(0, err) ? (int)err->code : spill_put(file, block, err);
            batch_destroy(block);
            if (rc)
                return rc;
        }
    }
    return rc;
}

/* Merges the last two runs and all others of their levels. Levels never rise along the list. */
static int merge_newest(struct runs *r, struct err *err)
{
    uint32_t first = r->n - 2, level = r->run[first].level;
    while (first && r->run[first - 1].level == level)
        first--;
    struct spill *file = spill_create(r->x);
    int rc = write_merged(r, first, file, err);
    drop_runs(r, first);
    r->run[r->n++] = (struct run){.file = file, .level = level + 1};
    return rc;
}

int runs_add(struct runs *r, struct spill *take_file, struct err *err)
{
    int rc = r->n == RUNS_MAX ? merge_newest(r, err) : 0;
    r->run[r->n++].file = take_file;
    return rc;
}

void runs_clear(struct runs *r)
{
    drop_runs(r, 0);
}
