/* record_log.c: an append-only sequence of records that continues in a temporary file. */
#include "executor/record_log.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/mem_tag.h"
#include "base/runtime/env.h"
#include "executor/spill.h"

enum { READ_BYTES = 64 * 1024, PATH_BYTES = 560 };
enum { VALUE_KIND = 0x0f, VALUE_SCALED = 0x40, VALUE_NULL = 0x80 };

static void format_path(const struct record_log *log, char path[PATH_BYTES])
{
    snprintf(path, PATH_BYTES, "%s/%llu", spill_space_whole(log->space)->dir,
             (unsigned long long)log->file_number);
}

uint64_t record_log_begin(struct record_log *log)
{
    uint64_t offset = record_log_size(log);
    buf_extend(&log->tail, RECORD_LOG_HEADER_BYTES);
    return offset;
}

static int write_tail(struct task *task, struct record_log *log, struct err *err)
{
    uint64_t end = record_log_size(log); /* After a truncation, the file's space is used again. */
    if (end > log->charged_file_bytes &&
        spill_space_charge(log->space, end - log->charged_file_bytes, &log->charged_file_bytes,
                           err))
        return err->code;
    if (!log->file) {
        enum fs_result result;
        char path[PATH_BYTES];
        log->file_number = atomic_fetch_add(&spill_space_whole(log->space)->next, 1);
        format_path(log, path);
        if (file_open(task, path, FILE_READ | FILE_WRITE | FILE_CREATE | FILE_TRUNCATE, &result,
                      &log->file, err))
            return err->code;
    }
    if (file_pwrite(task, log->file, log->tail.data, log->tail.len, log->file_bytes, err))
        return err->code;
    log->file_bytes += log->tail.len;
    buf_reset(&log->tail);
    return 0;
}

int record_log_end(struct task *task, struct record_log *log, uint64_t offset, struct err *err)
{
    size_t start = (size_t)(offset - log->file_bytes);
    size_t length = log->tail.len - start - RECORD_LOG_HEADER_BYTES;
    if (length > UINT32_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "row is too big for a trigger event");
    store_le32(log->tail.data + start, (uint32_t)length);
    if (log->tail.cap > log->charged_bytes) {
        mem_charge_always(log->account, log->tail.cap - log->charged_bytes);
        log->charged_bytes = log->tail.cap;
    }
    bool is_full = (int64_t)log->tail.len >= OPTIMIZATION(after_event_bytes);
    return is_full && log->space ? write_tail(task, log, err) : 0;
}

/* Appends `count` bytes from position `offset` of the log to `out`. The range must be either
 * entirely in the file or entirely in memory. */
static int read_bytes(struct task *task, const struct record_log *log, uint64_t offset,
                      size_t count, struct buf *out, struct err *err)
{
    buf_reserve(out, count);
    mem_tag_buf(BUDGET_STATEMENTS, out);

    size_t got = 0;
    if (offset >= log->file_bytes) {
        buf_put(out, log->tail.data + (offset - log->file_bytes), count);
        return 0;
    }
    if (file_pread(task, log->file, buf_extend(out, count), count, offset, &got, err))
        return err->code;
    if (got == count)
        return 0;
    char path[PATH_BYTES];
    format_path(log, path);
    return err_set(err, ERR_IO_ERROR, "unexpected end of temporary file \"%s\"", path);
}

int record_log_read(struct task *task, const struct record_log *log, uint64_t offset, uint64_t end,
                    struct buf *out, struct err *err)
{
    if (offset < log->file_bytes && end > log->file_bytes)
        end = log->file_bytes;
    buf_reset(out);
    if (bug_if(offset + RECORD_LOG_HEADER_BYTES > end || end > record_log_size(log), err) ||
        read_bytes(task, log, offset, end - offset < READ_BYTES ? end - offset : READ_BYTES, out,
                   err))
        return err->code;
    size_t complete = RECORD_LOG_HEADER_BYTES + (size_t)load_le32(out->data);
    if (bug_if(offset + complete > end, err))
        return err->code;
    if (complete > out->len)
        return read_bytes(task, log, offset + out->len, complete - out->len, out, err);
    while (complete + RECORD_LOG_HEADER_BYTES <= out->len) {
        size_t next = complete + RECORD_LOG_HEADER_BYTES + load_le32(out->data + complete);
        if (next > out->len)
            break;
        complete = next;
    }
    out->len = complete;
    return 0;
}

void record_log_truncate(struct record_log *log, uint64_t offset)
{
    if (offset < log->file_bytes)
        log->file_bytes = offset;
    log->tail.len = (size_t)(offset - log->file_bytes);
}

void record_log_done(struct task *task, struct record_log *log)
{
    spill_space_release(log->space, &log->charged_file_bytes);
    if (log->file) {
        enum fs_result result;
        struct err ignored;
        char path[PATH_BYTES];
        format_path(log, path);
        file_close(task, log->file);
        /* A file that cannot be removed now is removed when the node starts again. */
        if (fs_unlink(task, path, &result, &ignored) != 0)
            err_clear(&ignored);
    }
    mem_release(log->account, log->charged_bytes);
    buf_done(&log->tail);
}

void record_log_put_value(struct record_log *log, const struct datum *value)
{
    struct buf *out = &log->tail;
    bool is_scaled = value->dec_scale >= 0;
    buf_put_u8(out, value->kind | (value->null ? VALUE_NULL : 0) | (is_scaled ? VALUE_SCALED : 0));
    if (is_scaled)
        buf_put_varint(out, (uint64_t)value->dec_scale);

    if (!value->null && value->kind == PHYS_BYTES)
        buf_put_sized(out, view_data(&value->u.bytes), value->u.bytes.len);
    else if (!value->null)
        buf_put(out, &value->u, phys_width[value->kind]);
}

struct datum record_log_take_value(struct buf_reader *reader)
{
    uint8_t flags = buf_take_u8(reader);
    struct datum value = {
        .kind = flags & VALUE_KIND, .null = (flags & VALUE_NULL) != 0, .dec_scale = -1};
    if (flags & VALUE_SCALED)
        value.dec_scale = (int16_t)buf_take_varint(reader);
    if (value.null)
        return value;

    size_t length = phys_width[value.kind];
    if (value.kind == PHYS_BYTES) {
        const uint8_t *bytes = buf_take_sized(reader, &length);
        value.u.bytes = view_of(bytes, (uint32_t)length);
    } else {
        const uint8_t *bytes = buf_take(reader, length);
        assert(bytes); /* A record has whole values. */
        memcpy(&value.u, bytes, length);
    }
    return value;
}
