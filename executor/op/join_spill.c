/* join_spill.c: joins whose right side does not fit into memory.
 *
 * A hash join partitions both sides by the hash of their keys (../spill.h) and joins each pair of
 * partitions by itself. A right partition that is still too large is either partitioned again or
 * read in blocks, with one pass over the left partition for each block. Blocks work for any
 * distribution of keys. Left rows without a match are returned in the last pass.
 *
 * If the join keeps the order of its left side, the left rows carry their row number. The result of
 * each pass is then a sorted run, and the runs are merged (../runs.h). Other hash joins let the
 * workers of their inputs partition the rows (../parallel_spill.h), and parallel workers then take
 * one pair of partitions at a time.
 *
 * A nested loop must keep the order of its left side and must not read ahead in it. It writes only
 * the right side to a file, which it reads once for each left row. A semi join or anti join reads
 * the file once for each left batch. So does a range join whose order does not matter, and it
 * indexes each block. A FULL join needs match flags for the right rows, so it is treated as a hash
 * join in which all keys are equal.
 */
#include <string.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "executor/op/join/join_range.h"
#include "executor/op/join_condition.h"
#include "executor/parallel.h"
#include "executor/parallel_spill.h"
#include "executor/spill_int.h"

int join_pull(struct join_op *j, int side, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct spill_part *part = &j->parts[side].now;
    *out = NULL;
    if (part->level) {
        int rc = compute_check(10, err);
        return rc || !part->file ? rc : spill_next(part->file, out, err);
    }
    *out = side == LEFT ? join_take_ahead(j, rows_max) : NULL;
    if (side == LEFT && !*out && join_take_locked(j, rows_max, out, err))
        return err->code;
    int rc = *out ? 0 : op_next(j->op.child[side], rows_max, out, err);
    j->has_right_failed = rc && side == RIGHT;
    return rc;
}

/* ---- writing ---- */

static void number_rows(struct join_op *j, struct batch *b)
{
    struct vec *cols = arena_array(b->arena, struct vec, b->n_cols + 1);
    memcpy(cols, b->cols, b->n_cols * sizeof *cols);
    b->cols = cols;
    struct vec *numbers = &cols[b->n_cols++];
    vec_alloc(numbers, PHYS_BYTES, b->n_rows, b->arena);
    for (uint32_t i = 0; i < batch_count(b); i++) {
        uint8_t key[sizeof j->n_numbered];
        store_be64(key, j->n_numbered++);
        ((struct bytes_view *)numbers->data)[batch_row(b, i)] =
            view_copy(b->arena, key, sizeof key);
    }
}

/* Parallel workers call this function too. */
static int hash_keys(struct join_op *j, int side, struct batch *b, struct key_rows *keys,
                     struct err *err)
{
    *keys = (struct key_rows){.n = batch_count(b)};
    if (!j->n_keys)
        keys->hashes = arena_array(b->arena, uint64_t, keys->n);
    else if (key_rows_of(&j->table->codec, b, j->cols[side], keys, err))
        return err->code;
    if (!keys->null)
        return 0;
    /* A null key matches nothing, so such rows are spread over all partitions. */
    uint64_t first = atomic_fetch_add(&j->null_batch_rows[side], keys->n);
    for (uint32_t i = 0; i < keys->n; i++)
        if (keys->null[i])
            keys->hashes[i] = hash_u64(first + i, 0);
    return 0;
}

static int partition_batch(struct join_op *j, int side, struct batch *b, struct err *err)
{
    struct key_rows keys;
    if (side == LEFT && j->keeps_order && !join_is_numbered(j))
        number_rows(j, b);
    if (hash_keys(j, side, b, &keys, err))
        return err->code;
    return spill_parts_put(&j->parts[side], j->op.x, b, keys.hashes, NULL, keys.n, err);
}

struct join_side {
    struct join_op *join;
    int side;
};

static int put_batch(void *ctx, struct batch *b, struct spill_buffer *buffer, struct err *err)
{
    const struct join_side *input = ctx;
    struct key_rows keys;
    if (hash_keys(input->join, input->side, b, &keys, err))
        return err->code;
    spill_buffer_put(buffer, b, keys.hashes);
    return 0;
}

static int write_batch(struct join_op *j, int side, struct batch *take_batch, struct err *err)
{
    int rc = j->right_file ? spill_put(j->right_file, take_batch, err)
                           : partition_batch(j, side, take_batch, err);
    batch_destroy(take_batch);
    return rc;
}

static int write_rest(struct join_op *j, int side, struct err *err)
{
    struct op *child = j->op.child[side];
    bool may_feed =
        j->hash && !j->keeps_order && !j->parts[side].now.level && OPTIMIZATION(parallel_spill);
    for (;;) {
        struct batch *b;
        int rc = join_pull(j, side, BATCH_ROWS, &b, err);
        if (rc || !b)
            return rc;
        if (write_batch(j, side, b, err))
            return err->code;
        if (!may_feed || !child->lanes)
            continue;
        may_feed = false;
        if (parallel_spill_input(&j->parts[side], child, put_batch, &(struct join_side){j, side},
                                 err))
            return err->code;
    }
}

static uint32_t count_chunk_rows(const struct row_store *rows)
{
    enum { BATCHES_MIN = 4 }; /* A few wide rows must not come back as one batch. */
    return rows->n / BATCHES_MIN < BATCH_ROWS ? rows->n / BATCHES_MIN + 1 : BATCH_ROWS;
}

static struct batch *read_chunk(const struct row_store *rows, uint32_t chunk)
{
    uint32_t step = count_chunk_rows(rows), first = chunk * step;
    return row_store_batch(rows, first, rows->n - first < step ? rows->n - first : step, false,
                           NULL);
}

static int put_chunk(void *ctx, uint32_t chunk, struct spill_buffer *buffer, struct err *err)
{
    struct join_op *j = ctx;
    struct batch *b = read_chunk(&j->table->rows, chunk);
    int rc = put_batch(&(struct join_side){j, RIGHT}, b, buffer, err);
    batch_destroy(b);
    return rc;
}

/* Moves the rows of the table and the rest of the right side to files. */
static int write_right(struct join_op *j, struct err *err)
{
    const struct row_store *rows = &j->table->rows;
    struct spill_chunks chunks = {.count = (rows->n - 1) / count_chunk_rows(rows) + 1,
                                  .row_count = rows->n,
                                  .size_bytes = row_store_bytes(rows),
                                  .put = put_chunk,
                                  .ctx = j};
    int rc = j->right_file ? 0 : parallel_spill_chunks(&j->parts[RIGHT], j->op.x, &chunks, err);
    for (uint32_t i = 0; j->right_file && i < chunks.count && !rc; i++)
        rc = write_batch(j, RIGHT, read_chunk(rows, i), err);
    join_table_clear(j->table);
    return rc ? rc : write_rest(j, RIGHT, err);
}

static int partition_sides(struct join_op *j, struct err *err)
{
    j->left_done = true;
    if (write_right(j, err))
        return err->code;
    j->has_null_key |= j->null_batch_rows[RIGHT] != 0;
    /* All left rows are read now, however few the consumer wants. */
    if (!j->parts[LEFT].now.level && parallel_try(j->op.child[LEFT], err))
        return err->code;
    if (write_rest(j, LEFT, err))
        return err->code;
    uint64_t right_bytes = spill_parts_end(&j->parts[RIGHT], true);
    j->partitioned_bytes[j->parts[RIGHT].now.level] = right_bytes;
    j->op.actual.spilled_bytes += right_bytes + spill_parts_end(&j->parts[LEFT], true);
    return 0;
}

/* ---- partitions as morsels ---- */

int join_count_partitions(struct op *op, uint32_t n_wanted, uint32_t *n_parts, struct err *err)
{
    const struct join_op *j = (const struct join_op *)op;
    uint32_t count = parallel_workers_available(op->x);
    count = count < SPILL_PARTS ? count : SPILL_PARTS;
    bool fits = count && parallel_spill_may_read(&j->parts[LEFT], op->x, count) &&
                parallel_spill_may_read(&j->parts[RIGHT], op->x, count);
    *n_parts = fits ? j->parts[LEFT].n : 0;
    return 0;
}

void join_take_partition(struct op *op, uint32_t part)
{
    struct join_op *j = (struct join_op *)op, *original = (struct join_op *)op_original(op);
    for (int side = LEFT; side <= RIGHT; side++) {
        struct spill_parts *parts = &original->parts[side];
        j->parts[side].now = spill_parts_take(parts, parts->n - 1 - part, op->x);
    }
    j->has_null_key = original->has_null_key;
    j->has_right = original->has_right;
    j->rows_probed = original->rows_probed;
}

/* ---- choosing the method ---- */

/* Each forced block is twice as large as the last, which keeps the number of passes low. */
static bool is_block_forced(const struct join_op *j)
{
    return j->blocks.index < 32 &&
           j->table->rows.n >> j->blocks.index >= OPTIMIZATION(join_block_rows);
}

bool join_is_full(const struct join_op *j)
{
    const struct exec *x = j->op.x;
    uint64_t bytes = join_table_bytes(j->table), growth = join_table_growth(j->table);
    if (j->hash && !j->parts[RIGHT].now.level)
        return spill_wanted(x, bytes, growth);
    if (x->env.spill && is_block_forced(j))
        return true;
    return OPTIMIZATION(operator_memory_bytes) == OPTIMIZATION_NEVER &&
           spill_wanted(x, bytes, growth);
}

/* Returns whether to read the current partition in blocks instead of partitioning it again. */
static bool prefers_blocks(const struct join_op *j)
{
    const struct spill_part *left = &j->parts[LEFT].now, *right = &j->parts[RIGHT].now;
    if (j->blocks.index || !j->n_keys || right->level == SPILL_LEVEL_MAX || is_block_forced(j))
        return true;
    /* All passes over a short left side together read less than the right side has. */
    if (!left->file || spill_bytes(left->file) <= join_table_bytes(j->table))
        return true;
    /* Most rows share one key. Two rounds have removed nearly all other keys from the left side. */
    return right->level >= 2 &&
           spill_bytes(right->file) > j->partitioned_bytes[right->level - 1] / 2;
}

int join_spill(struct join_op *j, struct err *err)
{
    if (j->parts[RIGHT].now.level && prefers_blocks(j)) {
        j->blocks.has_more = true;
        return 0;
    }
    if (j->hash || j->type == PLAN_JOIN_FULL)
        return partition_sides(j, err);
    j->right_file = spill_create(j->op.x);
    int rc = write_right(j, err);
    j->op.actual.spilled_bytes += spill_offset(j->right_file);
    return rc;
}

/* ---- blocks of a partition ---- */

static void reset_blocks(struct join_op *j)
{
    if (j->blocks.matched.len) {
        mem_release(j->op.x->env.account, j->blocks.matched.len);
        buf_done(&j->blocks.matched);
    }
    j->blocks = (struct join_blocks){0};
}

bool join_advance(struct join_op *j)
{
    if (!j->blocks.has_more) {
        reset_blocks(j);
        return spill_parts_next(&j->parts[LEFT]) && spill_parts_next(&j->parts[RIGHT]);
    }
    j->blocks = (struct join_blocks){.index = j->blocks.index + 1, .matched = j->blocks.matched};
    spill_rewind(j->parts[LEFT].now.file);
    return true;
}

void join_drop_files(struct join_op *j)
{
    spill_parts_drop(&j->parts[LEFT]);
    spill_parts_drop(&j->parts[RIGHT]);
    spill_destroy(j->right_file);
    j->right_file = NULL;
    atomic_init(&j->null_batch_rows[RIGHT], 0);
    reset_blocks(j);
}

static bool needs_one_match(const struct join_op *j)
{
    return j->type == PLAN_JOIN_SEMI || j->type == PLAN_JOIN_ANTI;
}

void join_recall_matches(struct join_op *j)
{
    const struct buf *bits = &j->blocks.matched;
    for (uint32_t i = 0; i < batch_count(j->left); i++) {
        uint64_t row = j->blocks.left_row + batch_row(j->left, i);
        if (row / 8 >= bits->len || !(bits->data[row / 8] >> row % 8 & 1))
            continue;
        j->matched[i] = j->type != PLAN_JOIN_SEMI; /* A semi join has returned the row already. */
        if (needs_one_match(j))
            j->cursors[i] = NO_ROW;
    }
}

void join_remember_matches(struct join_op *j)
{
    if (j->type == PLAN_JOIN_INNER || j->type >= PLAN_JOIN_RIGHT_SEMI)
        return;
    struct buf *bits = &j->blocks.matched;
    size_t size = (size_t)((j->blocks.left_row + j->left->n_rows) / 8 + 1);
    if (size > bits->len) {
        size_t added = size - bits->len;
        mem_charge_always(j->op.x->env.account, added);
        memset(buf_extend(bits, added), 0, added);
    }
    for (uint32_t i = 0; i < batch_count(j->left); i++) {
        uint64_t row = j->blocks.left_row + batch_row(j->left, i);
        bits->data[row / 8] |= (uint8_t)(j->matched[i] << row % 8);
    }
    j->blocks.left_row += j->left->n_rows;
}

/* ---- the right side of a nested loop ---- */

int join_read_right_file(struct join_op *j, struct err *err)
{
    struct batch *b = NULL;
    bool is_decided = needs_one_match(j) && !memchr(j->matched, false, batch_count(j->left));
    join_table_clear(j->table);
    if (!is_decided && spill_next(j->right_file, &b, err))
        return err->code;
    j->blocks.has_more = b != NULL;
    if (!b)
        return 0;
    row_store_add(&j->table->rows, b, NULL);
    batch_destroy(b);
    j->at = 0;
    join_range_clear(j->range);
    join_condition_forget(j, RIGHT);
    if (join_table_link(j->table, false, 0, err) ||
        join_table_find(j->table, j->left, NULL, j->cursors, err))
        return err->code;
    return join_start_range(j, 0, err);
}
