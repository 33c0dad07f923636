/* record_log.h: an append-only sequence of records that spills to a temporary file.
 *
 * A record is a length (u32, little endian) followed by that many bytes. It is identified by its
 * offset in the log. The newest records are in memory. When they exceed after_event_bytes
 * (base/config/optimization.def), they move to a file in the spill directory. Unlike a spill
 * (spill.h), a log can be read while it grows, read more than once, and truncated.
 *
 * Invariant: a record is either completely in the file or completely in memory.
 */
#ifndef CAIRN_EXECUTOR_RECORD_LOG_H
#define CAIRN_EXECUTOR_RECORD_LOG_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/column.h"

struct file;
struct spill_space;
struct task;

enum { RECORD_LOG_HEADER_BYTES = 4 };

/* The owner sets `account` and `space`, and zeroes the rest. */
struct record_log {
    struct mem_account *account;
    struct spill_space *space; /* If NULL, all records stay in memory. */
    struct buf tail;           /* The records that follow those in the file. */
    size_t charged_bytes;
    struct file *file;
    uint64_t file_number, file_bytes, charged_file_bytes;
};

static inline uint64_t record_log_size(const struct record_log *log)
{
    return log->file_bytes + log->tail.len;
}

/* Starts a record and returns its offset. The caller then appends the contents to log->tail. */
uint64_t record_log_begin(struct record_log *log);
/* Completes the record that starts at `offset`. Fails if the file cannot be written. */
MUST_CHECK int record_log_end(struct task *task, struct record_log *log, uint64_t offset,
                              struct err *err);
/* Replaces the contents of `out` by one or more complete records from the range [offset, end).
 * The range must not be empty, and both its ends must be record boundaries. */
MUST_CHECK int record_log_read(struct task *task, const struct record_log *log, uint64_t offset,
                               uint64_t end, struct buf *out, struct err *err);
/* Drops all records from `offset` on. */
void record_log_truncate(struct record_log *log, uint64_t offset);
void record_log_done(struct task *task, struct record_log *log);

/* Appends a value to the record that has been started. It is stored as its kind and flags (1), an
 * optional scale (varint), and its raw or sized bytes. */
void record_log_put_value(struct record_log *log, const struct datum *value);
/* Decodes a value of a record. Long values point into the reader's bytes. */
struct datum record_log_take_value(struct buf_reader *reader);

#endif
