/* write_all.h: writes a batch of rows to a table and all its indexes.
 *
 * If another node leads the data, the writes are buffered, postponed or sent together
 * (storage/kv_write_many.h). Whatever that leaves undone is written one index after another. Either
 * way, a unique violation is reported for the first row that has one, and for the first index in
 * which it has one, as in PostgreSQL.
 */
#ifndef CAIRN_EXECUTOR_WRITE_WRITE_ALL_H
#define CAIRN_EXECUTOR_WRITE_WRITE_ALL_H

#include "executor/write/write_int.h"

/* One write to one index of the target, where index 0 is the table. */
struct index_write {
    uint32_t index;
    uint8_t op; /* An enum kv_write_op. */
    /* Whether the entries belong to rows that the statement has locked, and need no check. */
    bool is_locked;
    struct batch *rows;
    const bool *pick;                  /* Selects among `rows`. NULL selects all of them. */
    const struct bytes_view *moved_to; /* As in struct kv_write, indexed like `rows`. */
    /* If set, these entries of an inverted index are written instead of `rows`. */
    const struct item_list *entries;
};

/* Performs the writes, whose batches must all have the same number of rows. */
int target_write_all(struct target *t, const struct index_write *writes, uint32_t count,
                     struct arena *arena, struct err *err) MUST_CHECK;
/* Returns whether an index of the target has an exclusion constraint or a deferrable key. */
bool target_has_exclusion(const struct target *t);
/* Inserts all rows for the INSERT operator `op`, and fails on a duplicate key. The target must have
 * no exclusion constraint. */
int target_insert(struct target *t, const struct op *op, struct batch *rows,
                  struct err *err) MUST_CHECK;

/* Computes the keys and values of a write to an ordered index (write.c). Rows without an entry are
 * left out, and (*positions)[i] is the position in write->rows of row i of `out`. */
int target_encode_write(struct target *t, const struct index_write *write, struct arena *arena,
                        struct kv_write *out, uint32_t **positions, struct err *err) MUST_CHECK;

/* Appends the sorted entries of a write to an inverted index to `out` (write_item.c). */
int target_list_entries(struct target *t, const struct index_write *write, struct item_list *out,
                        struct err *err) MUST_CHECK;

#endif
