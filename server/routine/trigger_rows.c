/* trigger_rows.c: a record has OLD and then NEW, each as a byte that says whether the row exists,
 * followed by its values. */
#include "server/routine/trigger_rows.h"

#include <stdlib.h>

#include "base/mem.h"
#include "executor/record_log.h"

struct trigger_rows {
    struct record_log log;
    struct buf chunk; /* The records that were read last. */
    uint64_t chunk_offset;
};

static void put_row(struct record_log *log, const struct datum *row, uint32_t count)
{
    buf_put_u8(&log->tail, row != NULL);
    for (uint32_t i = 0; row && i < count; i++)
        record_log_put_value(log, &row[i]);
}

/* PostgreSQL needs no temporary file for these rows, so they leave most of temp_file_limit to the
 * transaction's statements. */
static bool has_room(struct spill_space *space, uint64_t size_bytes)
{
    enum { LIMIT_SHARE = 4 };
    int64_t limit_kb = atomic_load(&space->limit_kb);
    uint64_t used_bytes = atomic_load(&space->used_bytes) + size_bytes;
    return limit_kb < 0 || used_bytes < (uint64_t)limit_kb * 1024 / LIMIT_SHARE;
}

int trigger_rows_save(struct task *task, struct session *s, const struct trigger_call *call,
                      uint64_t *offset, struct err *err)
{
    struct trigger_rows *rows = routines_of(s)->trigger_rows;
    if (!rows) {
        rows = s->routines->trigger_rows = mem_zalloc(1, sizeof *rows);
        rows->log = (struct record_log){.account = &s->account, .space = session_spill(s)};
    }

    *offset = record_log_begin(&rows->log);
    put_row(&rows->log, call->old, call->n_columns);
    put_row(&rows->log, call->new_row, call->n_columns);

    /* Rows that the file has no room for stay in memory. */
    struct spill_space *space = session_spill(s);
    rows->log.space = has_room(space, rows->log.tail.len) ? space : NULL;
    int rc = record_log_end(task, &rows->log, *offset, err);
    rows->log.space = space;
    return rc;
}

static struct datum *take_row(struct buf_reader *record, uint32_t count, struct arena *arena)
{
    struct datum *row = buf_take_u8(record) ? arena_array(arena, struct datum, count + 1) : NULL;
    for (uint32_t i = 0; row && i < count; i++)
        row[i] = record_log_take_value(record);
    return row;
}

int trigger_rows_load(struct task *task, struct session *s, uint64_t offset, struct arena *arena,
                      struct trigger_call *call, struct err *err)
{
    struct trigger_rows *rows = s->routines->trigger_rows;
    if (offset < rows->chunk_offset || offset >= rows->chunk_offset + rows->chunk.len) {
        rows->chunk_offset = offset;
        if (record_log_read(task, &rows->log, offset, record_log_size(&rows->log), &rows->chunk,
                            err)) {
            buf_reset(&rows->chunk);
            return err->code;
        }
    }

    /* The record is copied, because its trigger may fire further events. */
    const uint8_t *header = rows->chunk.data + (offset - rows->chunk_offset);
    uint32_t size = load_le32(header);
    struct buf_reader record =
        buf_reader_of(arena_memdup(arena, header + RECORD_LOG_HEADER_BYTES, size), size);
    call->old = take_row(&record, call->n_columns, arena);
    call->new_row = take_row(&record, call->n_columns, arena);
    return 0;
}

void routine_end_transaction(struct task *task, struct session *s)
{
    struct trigger_rows *rows = s->routines ? s->routines->trigger_rows : NULL;
    if (!rows)
        return;

    s->routines->trigger_rows = NULL;
    task_mask(task);
    record_log_done(task, &rows->log);
    task_unmask(task);
    buf_done(&rows->chunk);
    free(rows);
}
