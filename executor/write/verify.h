/* verify.h: compares the stored entries of a table's indexes with the table's rows.
 *
 * The table is scanned once. For each batch of rows, the code that INSERT uses computes the entries
 * that each index should have, and these are looked up. Then the entries of each index are counted.
 * An entry identifies its row, so it matches at most one row, and the entries that matched none are
 * surplus. The check needs memory for one batch only. It neither locks nor writes anything.
 */
#ifndef CAIRN_EXECUTOR_WRITE_VERIFY_H
#define CAIRN_EXECUTOR_WRITE_VERIFY_H

#include "executor/exec.h"

struct index_verification {
    uint64_t matched; /* The number of entries that match their row. */
    uint64_t missing; /* The number of required entries that are absent or have wrong values. */
    uint64_t surplus; /* The number of entries that no row requires. */
    /* True if two rows violate the index's exclusion constraint or deferrable key. */
    bool has_conflict;
};

/* Sets the surplus from the number of all entries. Two rows that are stored with the same primary
 * key can match one entry. */
static inline void index_verification_set_entries(struct index_verification *index, uint64_t count)
{
    index->surplus = count > index->matched ? count - index->matched : 0;
}

/* A position in a key range of one shard, from which another transaction can continue a scan. */
struct tablet_cursor {
    uint16_t shard;
    hlc_time ts;
    struct buf next; /* The keys below this one have been read. */
    bool is_at_end;
    bool should_stop;    /* The progress callback may set it. */
    struct kv_span span; /* Its start is not NULL. */
};

/* Makes a scan return the rest of the span in key order, with the key as its last column. */
void tablet_cursor_restrict(const struct tablet_cursor *cursor, struct kv_read *read,
                            struct kv_scan_spec *spec, struct arena *arena);
/* Moves the cursor past a batch of that scan. Returns false at the end, where `rows` is NULL. */
bool tablet_cursor_advance(struct tablet_cursor *cursor, struct batch *rows);

struct table_verification {
    uint64_t row_count;
    /* The result for each index. The first element describes the table's own key, and counts a row
     * as missing if it is stored under a key that does not match its values. The secondary indexes
     * follow in the order of the plan. */
    struct index_verification *indexes;
    uint64_t *null_counts; /* The number of nulls in each column that has not been dropped. */
    /* Called after each batch. May be NULL. */
    int (*progress)(void *ctx, const struct table_verification *so_far, struct err *err);
    void *progress_ctx;
    /* If not NULL, only the rows from this position on are compared, as of its timestamp, and no
     * surplus is computed. */
    struct tablet_cursor *cursor;
};

/* Verifies the indexes of a table. `plan` must come from plan_fill and cover the whole table. All
 * data is read at the snapshot env->read, except for the checks of exclusion constraints. The
 * caller provides the arrays of `result`, zeroed. Fails if a read or an index expression fails. */
int exec_verify(const struct plan *plan, const struct exec_env *env,
                struct table_verification *result, struct err *err) MUST_CHECK;

#endif
