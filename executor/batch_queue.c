/* batch_queue.c: a queue of batches that continues in a temporary file when memory is short. */
#include "executor/batch_queue.h"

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

void batch_queue_clear(struct batch_queue *queue)
{
    batch_list_clear(&queue->memory);
    spill_destroy(queue->file);
    *queue = (struct batch_queue){0};
}
