/* sequence_draw.h: reads the state of a sequence, and takes values from it.
 *
 * The state of a shared sequence is normally a counter in the leader's memory, and its row holds a
 * ceiling (storage/kv_counter.h). The row itself is the state if the sequence is temporary, if the
 * caller's transaction has changed it, or if the cluster version is too low for counters.
 */
#ifndef CAIRN_SERVER_SEQUENCE_SEQUENCE_DRAW_H
#define CAIRN_SERVER_SEQUENCE_SEQUENCE_DRAW_H

#include "server/sequence/row_update.h"
#include "storage/kv_counter.h"

/* These two functions convert between a sequence's state and the two columns of its row. */
struct kv_counter_state sequence_state_of(const struct datum *columns);
void sequence_state_put(struct kv_counter_state state, struct datum *columns);
struct kv_counter_options sequence_options_of(const struct cat_sequence *definition);

/* Prepares an update of a sequence's row in a separate transaction. `key` must have room for two
 * values and live as long as the result. The caller sets the transaction's options. */
struct row_update sequence_row_update(struct sql_node *node, uint32_t db_oid, uint32_t oid,
                                      struct datum *key);

/* Takes up to `wanted` values. The caller holds a lock on the sequence. */
int sequence_draw(struct task *task, struct row_update *row, const struct cat_sequence *definition,
                  uint64_t wanted, struct kv_counter_range *range, struct err *err) MUST_CHECK;

#endif
