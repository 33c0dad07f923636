/* index_delete_batch.h: buffers the index entries of deleted rows and deletes them in key order.
 *
 * Rows arrive in the table's order, which is random with respect to a secondary index, and the
 * storage layer handles scattered keys several times more slowly than sorted ones. The rows
 * themselves are already locked and deleted. Their index entries are buffered until the buffer is
 * full or the statement has no more rows.
 */
#ifndef CAIRN_EXECUTOR_WRITE_INDEX_DELETE_BATCH_H
#define CAIRN_EXECUTOR_WRITE_INDEX_DELETE_BATCH_H

#include "executor/write/write_int.h"

enum { INDEX_DELETE_BATCHES_MAX = 512 };

/* The number of keys per delete request. It exceeds a batch because keys are short and each request
 * of a large transaction waits for the Raft log. */
enum { INDEX_DELETE_REQUEST_ROWS = 4 * BATCH_ROWS };

/* The buffered index keys of one target table. A zeroed struct is empty and ready for use. */
struct removals {
    struct arena arena;
    /* The key arrays, at [index * INDEX_DELETE_BATCHES_MAX + batch]. NULL if nothing is buffered.
     */
    struct bytes_view **keys;
    uint32_t *n_rows; /* The number of rows in each buffered batch. */
    uint32_t n_batches;
};

/* Removes the secondary index entries of the rows in `old`, buffering them where possible. Unlike
 * target_remove, it does not delete the rows from the table itself. */
int index_delete_batch_add(struct removals *r, struct target *t, struct batch *old,
                           struct err *err) MUST_CHECK;
/* Deletes all buffered entries. Call this before anything reads the indexes. */
int index_delete_batch_flush(struct removals *r, struct target *t, struct err *err) MUST_CHECK;
void index_delete_batch_done(struct removals *r);

#endif
