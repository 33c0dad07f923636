/* index_delete_batch.h: the index entries of many deleted rows, removed in the order of their keys.
 *
 * Rows come in the table's order, which for an index is none, and storage takes scattered keys
 * several times slower. The rows themselves are locked and deleted already; their entries wait here
 * until they are many, or the statement has no more.
 */
#ifndef CAIRN_EXECUTOR_WRITE_INDEX_DELETE_BATCH_H
#define CAIRN_EXECUTOR_WRITE_INDEX_DELETE_BATCH_H

#include "executor/write/write_int.h"

enum { REMOVALS_BATCHES_MAX = 512 };

/* All zero at first. */
/* Keys are short, and each request of a big transaction waits for the log. */
enum { REMOVALS_REQUEST_ROWS = 4 * BATCH_ROWS };

struct removals {
    struct arena arena;
    struct bytes_view **keys; /* [index * REMOVALS_BATCHES_MAX + batch]; NULL: none wait */
    uint32_t *n_rows;         /* [batch] */
    uint32_t n_batches;
};

/* target_remove for all but the table itself. */
int removals_add(struct removals *r, struct target *t, struct batch *old,
                 struct err *err) MUST_CHECK;
/* Before anybody looks into the indexes. */
int removals_write(struct removals *r, struct target *t, struct err *err) MUST_CHECK;
void removals_done(struct removals *r);

#endif
