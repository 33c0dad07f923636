/* parallel_spill.c: encodes spilled rows in parallel workers and writes them by partition. */
#include "executor/parallel_spill.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "executor/parallel.h"
#include "executor/parallel_tasks.h"
#include "executor/spill_int.h"

struct spill_buffer {
    struct buf records[SPILL_PARTS];
    uint32_t level;
    uint64_t size_bytes;
};

struct writer {
    struct spill_parts *parts;
    struct exec *x;
    uint32_t worker_count;
    struct spill_buffer *buffers; /* One entry per worker. */
    uint64_t buffer_bytes_max;
    /* The source is either a list of chunks or a pipeline. */
    const struct spill_chunks *chunks;
    uint64_t next_chunk, chunks_per_buffer;
    parallel_spill_fn *put;
    void *ctx;
};

void spill_buffer_put(struct spill_buffer *buffer, struct batch *batch, const uint64_t *hashes)
{
    struct batch views[SPILL_PARTS];
    spill_divide(buffer->level, batch, hashes, NULL, batch_count(batch), views);
    buffer->size_bytes = 0;
    for (uint32_t p = 0; p < SPILL_PARTS; p++) {
        if (views[p].n_sel)
            spill_encode(&views[p], &buffer->records[p]);
        buffer->size_bytes += buffer->records[p].len;
    }
}

void spill_buffer_put_block(struct spill_buffer *buffer, struct batch *batch)
{
    spill_encode(batch, &buffer->records[0]);
}

static struct writer open_writer(struct spill_parts *parts, struct exec *x, uint32_t worker_count)
{
    enum { FREE_MEMORY_SHARE = 16 };
    uint64_t share = parallel_free_bytes(x) / FREE_MEMORY_SHARE / worker_count;
    uint64_t wanted = (uint64_t)OPTIMIZATION(spill_worker_bytes);
    struct writer writer = {.parts = parts,
                            .x = x,
                            .worker_count = worker_count,
                            .buffers = mem_zalloc(worker_count, sizeof *writer.buffers),
                            .buffer_bytes_max = wanted < share ? wanted : share};
    for (uint32_t i = 0; i < worker_count; i++)
        writer.buffers[i].level = parts->now.level;
    mem_charge_always(x->env.account, worker_count * writer.buffer_bytes_max);
    return writer;
}

static void close_writer(struct writer *writer)
{
    for (uint32_t i = 0; i < writer->worker_count; i++)
        for (uint32_t p = 0; p < SPILL_PARTS; p++)
            buf_done(&writer->buffers[i].records[p]);
    free(writer->buffers);
    mem_release(writer->x->env.account, writer->worker_count * writer->buffer_bytes_max);
}

static int write_partition(void *ctx, uint32_t partition, uint32_t core, struct err *err)
{
    const struct writer *writer = ctx;
    struct task *task = writer->worker_count > 1 ? task_running() : writer->x->env.task;
    struct spill **file = &writer->parts->writing[partition];
    for (uint32_t i = 0; i < writer->worker_count; i++) {
        struct buf *records = &writer->buffers[i].records[partition];
        if (!records->len)
            continue;
        if (!*file)
            *file = spill_create(writer->x);
        if (spill_append(task, *file, records, err))
            return err->code;
        /* The next rows may all go to another partition. */
        if (records->len > 2 * writer->buffer_bytes_max / SPILL_PARTS)
            buf_done(records);
        buf_reset(records);
    }
    return 0;
}

static int write_buffers(struct writer *writer, struct err *err)
{
    return parallel_tasks_run(writer->x, writer->worker_count, SPILL_PARTS, write_partition, writer,
                              err);
}

static int encode_chunks(void *ctx, uint32_t index, uint32_t core, struct err *err)
{
    const struct writer *writer = ctx;
    const struct spill_chunks *chunks = writer->chunks;
    uint64_t first = writer->next_chunk + index * writer->chunks_per_buffer;
    for (uint64_t i = first; i < first + writer->chunks_per_buffer && i < chunks->count; i++)
        if (chunks->put(chunks->ctx, (uint32_t)i, &writer->buffers[index], err) ||
            compute_check(1, err))
            return err->code;
    return 0;
}

int parallel_spill_chunks(struct spill_parts *parts, struct exec *x,
                          const struct spill_chunks *chunks, struct err *err)
{
    if (!chunks->row_count)
        return 0;
    uint32_t count =
        OPTIMIZATION(parallel_spill) ? parallel_tasks_worker_count(x, chunks->row_count) : 1;
    struct writer writer = open_writer(parts, x, count);
    uint64_t round_count = chunks->size_bytes / (count * writer.buffer_bytes_max + 1) + 1;
    writer.chunks = chunks;
    writer.chunks_per_buffer = (chunks->count - 1) / (round_count * count) + 1;
    int rc = 0;
    while (!rc && writer.next_chunk < chunks->count) {
        rc = parallel_tasks_run(x, count, count, encode_chunks, &writer, err);
        if (!rc)
            rc = write_buffers(&writer, err);
        writer.next_chunk += count * writer.chunks_per_buffer;
    }
    close_writer(&writer);
    return rc;
}

int parallel_spill_run(struct spill *run, struct exec *x, const struct spill_chunks *chunks,
                       struct err *err)
{
    struct spill_parts parts = {.writing = {run}};
    return parallel_spill_chunks(&parts, x, chunks, err);
}

static int encode_batch(struct task *task, void *ctx, uint32_t worker, struct batch *take_batch,
                        bool *enough, struct err *err)
{
    const struct writer *writer = ctx;
    int rc = writer->put(writer->ctx, take_batch, &writer->buffers[worker], err);
    batch_destroy(take_batch);
    *enough = writer->buffers[worker].size_bytes >= writer->buffer_bytes_max;
    return rc;
}

int parallel_spill_input(struct spill_parts *parts, struct op *input, parallel_spill_fn *put,
                         void *ctx, struct err *err)
{
    struct writer writer = open_writer(parts, input->x, parallel_worker_count(input->lanes));
    writer.put = put;
    writer.ctx = ctx;
    int rc = 0;
    for (bool has_ended = false; !rc && !has_ended;) {
        struct err input_err = {0};
        if (parallel_feed(input->lanes, encode_batch, &writer, &has_ended, &input_err)) {
            parallel_close(input);
            op_fail_later(input, &input_err);
            break;
        }
        rc = write_buffers(&writer, err);
    }
    close_writer(&writer);
    return rc;
}

bool parallel_spill_may_read(const struct spill_parts *parts, const struct exec *x,
                             uint32_t worker_count)
{
    enum { WORKER_BYTES_MIN = 4 * 1024 * 1024, BATCHES_MIN = 16 };
    uint64_t share = parallel_free_bytes(x) / worker_count;
    return OPTIMIZATION(parallel_spill) &&
           share >= WORKER_BYTES_MIN + BATCHES_MIN * spill_parts_largest_batch(parts);
}
