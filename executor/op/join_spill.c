/* join_spill.c: joins whose right side does not fit into memory.
 *
 * A hash join partitions both sides by the hash of their keys (../spill.h) and joins each pair of
 * partitions by itself. A right partition that is still too large is either partitioned again or
 * read in blocks, with one pass over the left partition for each block. Blocks work for any
 * distribution of keys. Left rows without a match are returned in the last pass.
 *
 * If the join keeps the order of its left side, the left rows carry their row number. The result of
 * each pass is then a sorted run, and the runs are merged (../runs.h).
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
#include "executor/op/join_int.h"
#include "executor/op/join_range.h"

int join_pull(struct join_op *j, int side, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct spill_part *part = &j->parts[side].now;
    *out = NULL;
    if (part->level) {
        int rc = compute_check(10, err);
        return rc || !part->file ? rc : spill_next(part->file, out, err);
    }
    int rc = op_next(j->op.child[side], rows_max, out, err);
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

static int partition_batch(struct join_op *j, int side, struct batch *b, struct err *err)
{
    struct key_rows keys = {.n = batch_count(b)};
    if (side == LEFT && j->keeps_order && !join_is_numbered(j))
        number_rows(j, b);
    if (!j->n_keys)
        keys.hashes = arena_array(b->arena, uint64_t, keys.n);
    else if (key_rows_of(&j->table->codec, b, j->cols[side], &keys, err))
        return err->code;
    j->has_null_key |= side == RIGHT && keys.null;
    /* A null key matches nothing, so such rows are spread over all partitions. */
    for (uint32_t i = 0; keys.null && i < keys.n; i++)
        if (keys.null[i])
            keys.hashes[i] = hash_u64(j->null_key_count++, 0);
    return spill_parts_put(&j->parts[side], j->op.x, b, keys.hashes, NULL, keys.n, err);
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
    for (;;) {
        struct batch *b;
        int rc = join_pull(j, side, BATCH_ROWS, &b, err);
        if (rc || !b)
            return rc;
        if (write_batch(j, side, b, err))
            return err->code;
    }
}

/* Moves the rows of the table and the rest of the right side to files. */
static int write_right(struct join_op *j, struct err *err)
{
    enum { BATCHES_MIN = 4 }; /* A few wide rows must not come back as one batch. */
    const struct row_store *rows = &j->table->rows;
    uint32_t step = rows->n / BATCHES_MIN < BATCH_ROWS ? rows->n / BATCHES_MIN + 1 : BATCH_ROWS;
    int rc = 0;
    for (uint32_t first = 0; first < rows->n && !rc; first += step) {
        uint32_t n = rows->n - first < step ? rows->n - first : step;
        struct batch *b = row_store_batch(rows, first, n, false, j->op.x->env.account);
        rc = write_batch(j, RIGHT, b, err);
    }
    join_table_clear(j->table);
    return rc ? rc : write_rest(j, RIGHT, err);
}

static int partition_sides(struct join_op *j, struct err *err)
{
    j->left_done = true;
    if (write_right(j, err) || write_rest(j, LEFT, err))
        return err->code;
    uint64_t right_bytes = spill_parts_end(&j->parts[RIGHT], true);
    j->partitioned_bytes[j->parts[RIGHT].now.level] = right_bytes;
    j->op.actual.spilled_bytes += right_bytes + spill_parts_end(&j->parts[LEFT], true);
    return 0;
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
    if (join_table_link(j->table, false, 0, err) ||
        join_table_find(j->table, j->left, NULL, j->cursors, err))
        return err->code;
    if (j->range && (join_range_prepare(j->range, &j->table->rows, batch_count(j->left), err) ||
                     join_range_find(j->range, j->left, j->cursors, &j->uses_range, err)))
        return err->code;
    return 0;
}
