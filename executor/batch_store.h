/* batch_store.h: rows that are appended once and read any number of times, from any position.
 *
 * It holds the rows of a materialized WITH query and of a scrollable or held cursor, like
 * PostgreSQL's tuplestore. The first rows stay in memory. When they exceed a share of the account's
 * limit, or when the account or the node runs short, all further rows go to a temporary file
 * (spill.h) in segments of about 64 kB. Memory then grows by one index entry for each segment.
 *
 * A store belongs to one core. It does not depend on an execution, so it can outlive one.
 */
#ifndef CAIRN_EXECUTOR_BATCH_STORE_H
#define CAIRN_EXECUTOR_BATCH_STORE_H

#include "base/buf.h"
#include "base/column.h"
#include "executor/spill.h"

struct batch_store;

/* A reader's cache of the data that it last read from the store's file. A zeroed struct is a new
 * reader. A reader must be reset with batch_reader_done before it is used with another store. */
struct batch_reader {
    struct buf bytes;    /* The contents of the current segment. */
    uint64_t next_row;   /* The number of the first row of the record at next_offset. */
    size_t next_offset;  /* The offset in `bytes` of the next record to decode. */
    uint64_t end_row;    /* The number of the row that follows the last row in `bytes`. */
    struct batch *batch; /* The decoded record that precedes next_offset, or NULL. */
};

void batch_reader_done(struct batch_reader *reader);

/* Creates an empty store. If `space` is NULL, all rows stay in memory. `account` may be NULL. */
struct batch_store *batch_store_create(struct mem_account *account, struct spill_space *space);
/* Frees the store and removes its temporary file. Does nothing if `store` is NULL. */
void batch_store_destroy(struct task *task, struct batch_store *store);

/* Appends a copy of the batch's live rows. The caller checks the account's limit. */
MUST_CHECK int batch_store_add(struct task *task, struct batch_store *store, struct batch *batch,
                               struct err *err);
/* Appends rows that the caller can do without. They go to the file, and do not count toward
 * temp_file_limit. Returns false if they cannot be written, or if all such rows of the node would
 * take more than an eighth of its free disk space. The caller must then destroy the store. */
bool batch_store_add_optional(struct task *task, struct batch_store *store, struct batch *batch);
/* Returns the size of these rows in the file, or 0 if `store` is NULL. */
uint64_t batch_store_optional_bytes(const struct batch_store *store);
/* Returns a copy of at least one and at most rows_max rows, starting at `row`, which counts from 0
 * and must exist. The batch belongs to the caller. */
MUST_CHECK int batch_store_read(struct task *task, struct batch_store *store,
                                struct batch_reader *reader, uint64_t row, uint64_t rows_max,
                                struct batch **out, struct err *err);

/* Other cores may read a store that is wholly in memory and no longer grows. The first function
 * returns its number of batches, or 0 if it is NULL or uses a file. The second returns a new batch
 * whose values are those in the store and must not be changed. */
size_t batch_store_shared_count(const struct batch_store *store);
struct batch *batch_store_share(const struct batch_store *store, size_t index,
                                struct mem_account *account);

/* Return the number of rows in the store and its size in bytes, which includes both memory and the
 * file. Both functions return 0 if `store` is NULL. */
uint64_t batch_store_rows(const struct batch_store *store);
uint64_t batch_store_bytes(const struct batch_store *store);

#endif
