/* sequence_delegate.h: serves a sequence from its tablespace, so that nextval does not wait for a
 * system group in another region.
 *
 * The sequence's row stays in the system group, where backups and standbys find it. All sessions
 * take their values from one leader in the tablespace, the delegate, which borrows ranges from the
 * row ahead of time (storage/kv_delegate.h). The delegate is the leader of the first group of the
 * owning table, or for a sequence without an owner, of the database's tablespace.
 *
 * A second row of CATALOG_SEQUENCE, the record, names the group that has borrowed last. Its key is
 * (-1, -OID), and its value is the group's ID below 31 bits that identify the cluster. The record
 * is read and written only under the lock of the sequence's row.
 *
 * Invariants:
 * 1. Only the recorded group hands out values. A transaction that sets or deletes the row, or that
 *    borrows for another group, first recalls them.
 * 2. Unused values return to the row only if nothing was drawn from it since they were borrowed.
 *
 * No value is therefore repeated, whichever delegates the nodes choose while a table moves.
 */
#ifndef CAIRN_SERVER_SEQUENCE_SEQUENCE_DELEGATE_H
#define CAIRN_SERVER_SEQUENCE_SEQUENCE_DELEGATE_H

#include "server/sequence/sequence_draw.h"

/* Returns whether the sequence belongs to a tablespace other than pg_default. */
bool sequence_delegate_applies(const struct catalog *catalog, const struct cat_object *sequence);
/* Acts as sequence_draw, through the delegate if the sequence still has one. */
int sequence_delegate_draw(struct task *task, struct row_update *row,
                           const struct cat_object *sequence, uint64_t wanted,
                           struct kv_counter_range *range, struct err *err) MUST_CHECK;
/* Stops the delegate, for good if the transaction commits. The caller has locked `row`, and will
 * write or delete it. `columns` has its exact state, and loses the unused values. */
int sequence_delegate_recall(struct task *task, struct row_update *row, struct datum *columns,
                             struct err *err) MUST_CHECK;

#endif
