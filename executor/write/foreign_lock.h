/* foreign_lock.h: locks the rows that foreign key checks find (transactions.md, U1, U2 and U5).
 *
 * A check holds FOR KEY SHARE on the row of the table, whichever index has led to it. The check of
 * a referencing row also locks the entry in the referenced unique index, which keeps the key.
 *
 * A check never waits for a row while it holds that row's index entry, because writers lock the row
 * first.
 */
#ifndef CAIRN_EXECUTOR_WRITE_FOREIGN_LOCK_H
#define CAIRN_EXECUTOR_WRITE_FOREIGN_LOCK_H

#include "executor/write/write_int.h"
#include "storage/kv_key_lock.h"

/* A row that a scan of plan_foreign_key.schema has found. */
struct foreign_match {
    struct bytes_view key;     /* The key in the searched index or table. */
    struct bytes_view row_key; /* The key in the table. */
};

/* Makes a scan of a secondary index return the columns that foreign_read_match needs. */
void foreign_request_row_key(const struct exec *x, const struct plan_foreign_key *f,
                             struct kv_scan_spec *spec, struct arena *arena);
/* Copies the keys of one row into `arena`. `rows` is a flat batch from the scan `spec`. */
MUST_CHECK int foreign_read_match(const struct exec *x, const struct plan_foreign_key *f,
                                  const struct kv_scan_spec *spec, const struct batch *rows,
                                  uint32_t row, struct arena *arena, struct foreign_match *out,
                                  struct err *err);
/* Locks at most BATCH_ROWS rows that were found at `read`, and waits for them if necessary.
 * results[i] is KV_ROW_OK if the row still has the searched key, and KV_ROW_CHANGED if only a new
 * search can tell. Any other result means that the row was deleted or has changed a key. */
MUST_CHECK int foreign_lock_matches(struct exec *x, const struct plan_foreign_key *f,
                                    const struct kv_read *read, const struct foreign_match *matches,
                                    uint32_t count, uint8_t *results, struct arena *arena,
                                    struct err *err);
/* Fails with data_corrupted (XX001) if an index entry that was found at `read` has no row. */
MUST_CHECK int foreign_verify_match(struct exec *x, const struct plan_foreign_key *f,
                                    const struct kv_read *read, const struct foreign_match *match,
                                    struct err *err);

/* The full keys that one foreign key references in plan_foreign_key.schema. */
struct foreign_key_list {
    const struct exec *x; /* The execution whose plan contains `plan`. */
    const struct plan_foreign_key *plan;
    struct kv_key_list keys;
};

/* Acts as kv_lock_keys, but confirms a key of a secondary index only if its row is locked too. */
MUST_CHECK int foreign_lock_keys(struct exec *x, const struct foreign_key_list *lists,
                                 uint32_t count, struct arena *arena, struct err *err);

#endif
