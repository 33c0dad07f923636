/* batch_queue.c: a queue of batches that continues in a temporary file when memory is short. */
#include "executor/batch_queue.h"

#include "executor/rows/row_store.h"
#include "executor/spill.h"

int batch_queue_push(struct exec *x, struct batch_queue *queue, const struct batch *rows,
                     const char *what, struct err *err)
{
    if (bug_if(queue->popped_count, err))
        return err->code;
    if (!queue->file && queue->memory.n && spill_wanted(x, queue->memory.bytes, 0))
        queue->file = spill_create(x);
    queue->pushed_count++;
    if (!queue->file)
        return batch_list_add(x, &queue->memory, rows, what, err);
    struct batch view = batch_view(rows, rows->sel, rows->n_sel);
    return spill_put(queue->file, &view, err);
}

int batch_queue_fill(struct batch_queue *queue, struct op *child, const char *what, struct err *err)
{
    for (;;) {
        struct batch *rows;
        int rc = op_next(child, BATCH_ROWS, &rows, err);
        if (rc || !rows)
            return rc;
        rc = batch_queue_push(child->x, queue, rows, what, err);
        batch_destroy(rows);
        if (rc)
            return rc;
    }
}

int batch_queue_pop(struct exec *x, struct batch_queue *queue, struct batch **out, struct err *err)
{
    *out = NULL;
    if (batch_queue_is_empty(queue))
        return 0;
    if (queue->popped_count < queue->memory.n) {
        *out = queue->memory.batches[queue->popped_count];
        queue->memory.batches[queue->popped_count] = NULL;
    } else {
        struct batch *decoded;
        if (spill_next(queue->file, &decoded, err) || bug_if(!decoded, err))
            return err->code;
        for (uint32_t c = 0; c < decoded->n_cols; c++)
            vec_flatten(&decoded->cols[c], NULL, 0, decoded->arena);
        *out = decoded;
    }
    if (++queue->popped_count == queue->pushed_count)
        batch_queue_clear(queue);
    return 0;
}

/* Returns how many of the oldest batches are in memory and fit into one batch. */
static uint32_t count_fitting(const struct batch_queue *queue, uint32_t rows_max)
{
    enum { BYTES_MAX = 512 << 10 };
    uint64_t rows = 0, bytes = 0, end = queue->popped_count;
    for (; end < queue->memory.n; end++) {
        rows += queue->memory.batches[end]->n_rows;
        bytes += queue->memory.batches[end]->arena->total_bytes;
        if (rows > rows_max || bytes > BYTES_MAX)
            break;
    }
    return (uint32_t)(end - queue->popped_count);
}

int batch_queue_pop_combined(struct exec *x, struct batch_queue *queue, uint32_t rows_max,
                             struct batch **out, struct err *err)
{
    uint32_t count = queue->file ? 0 : count_fitting(queue, rows_max);
    if (count < 2)
        return batch_queue_pop(x, queue, out, err);
    struct batch **batches = queue->memory.batches + queue->popped_count;
    struct row_store rows;
    row_store_init(&rows, batches[0]->n_cols, x->env.account);
    for (uint32_t i = 0; i < count; i++) {
        row_store_add(&rows, batches[i], NULL);
        batch_destroy(batches[i]);
        batches[i] = NULL;
    }
    *out = row_store_batch(&rows, 0, rows.n, true, x->env.account);
    row_store_clear(&rows);
    queue->popped_count += count;
    if (batch_queue_is_empty(queue))
        batch_queue_clear(queue);
    return 0;
}

void batch_queue_clear(struct batch_queue *queue)
{
    batch_list_clear(&queue->memory);
    spill_destroy(queue->file);
    *queue = (struct batch_queue){0};
}
