/* duplicate.h: waits for the writer of a row whose key in a secondary unique index is in the way of
 * a new row (transactions.md, U6).
 *
 * An update that keeps a unique key does not lock the key's index entry, so the insertion of an
 * equal entry does not wait for it. The updating transaction may still delete the row or change the
 * key, and the conflict is therefore open until that transaction ends.
 */
#ifndef CAIRN_EXECUTOR_WRITE_DUPLICATE_H
#define CAIRN_EXECUTOR_WRITE_DUPLICATE_H

#include "executor/write/write_int.h"

struct duplicate {
    bool is_open; /* Whether another attempt to insert the entry may succeed. */
    /* The table key of the row to wait for. It is empty if the entry is already gone. */
    struct bytes_view row_key;
};

/* Returns whether a conflict in this index can be open. */
bool duplicate_may_be_open(const struct target *t, uint32_t index);
/* Looks for an open conflict among the rows with pick[i], whose keys exist in the index. It does
 * not wait for a running transaction. Memory is allocated in the arena of `rows`. */
MUST_CHECK int duplicate_find_open(struct target *t, uint32_t index, struct batch *rows,
                                   const bool *pick, struct duplicate *out, struct err *err);
/* Waits until the writer of an open conflict has ended, and keeps no lock. */
MUST_CHECK int duplicate_wait(struct target *t, const struct duplicate *duplicate, struct err *err);
/* Inserts the entries of the first `count` rows again where results[i] is KV_ROW_EXISTS and the
 * conflict is open, and updates the results. It stops at the first conflict that remains. */
MUST_CHECK int duplicate_retry(struct target *t, uint32_t index, struct batch *rows, uint32_t count,
                               uint8_t *results, struct err *err);

#endif
