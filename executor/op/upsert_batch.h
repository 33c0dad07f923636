/* upsert_batch.h: INSERT ... ON CONFLICT DO UPDATE for a whole batch of rows (transactions.md, U4).
 *
 * A batch is written at once only if the result cannot differ from that of writing its rows in
 * order. Otherwise the attempt is rolled back, and the caller writes the rows one at a time.
 */
#ifndef CAIRN_EXECUTOR_OP_UPSERT_BATCH_H
#define CAIRN_EXECUTOR_OP_UPSERT_BATCH_H

#include "executor/write/write_int.h"

/* The parts of an INSERT operator that describe its ON CONFLICT clause. */
struct upsert {
    const struct plan_insert *plan;
    struct target *target;
    struct program *set, *where;
    uint8_t lock; /* The enum kv_lock_mode in which existing rows are locked. */
};

enum upsert_action { UPSERT_NOTHING, UPSERT_INSERTED, UPSERT_UPDATED };

/* What upsert_batch_write has written. All batches are dense and in the order of the input. */
struct upsert_result {
    struct batch *proposed;       /* All input rows as full rows. */
    struct batch *old, *new_rows; /* The updated rows before and after, or NULL. */
    /* The enum upsert_action of each proposed row, or NULL if nothing was written. */
    const uint8_t *actions;
};

/* Returns whether the statement's table and expressions allow upsert_batch_write. Its triggers
 * must also pass triggers_check_purity, and the caller fires those for BEFORE INSERT. */
bool upsert_may_batch(const struct upsert *upsert);
/* Inserts or updates all rows of `in`, or none of them. It records the rows as written by the
 * statement (writers_claim), but queues no AFTER events. Call upsert_result_done in any case. */
int upsert_batch_write(const struct upsert *upsert, const struct batch *in,
                       struct upsert_result *out, struct err *err) MUST_CHECK;
void upsert_result_done(struct upsert_result *result);

/* Stores in *row the first row that has the result KV_ROW_EXISTS in the unique index although its
 * key has a null, or else the number of rows. Such a key includes the table key, so the row is a
 * duplicate in the primary key and does not conflict in this index. */
int upsert_find_null_key(struct target *t, uint32_t index, struct batch *rows,
                         const uint8_t *results, uint32_t *row, struct err *err) MUST_CHECK;

#endif
