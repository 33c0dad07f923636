/* sequence_draw.h: takes values from a sequence, with one commit for all concurrent callers.
 *
 *     session A   lock, read ── write, commit ─┐
 *     session B        waits ──────────────────┴─ lock, read ── write, commit ─┬─ returns
 *     session C             waits ───────────────────────────╯ (joins B) ──────┴─ returns
 *
 * This is group commit. A caller that finds another one at work on the same sequence waits. The
 * next caller to lock the row also takes the values of everyone who is waiting at that moment. A
 * node that does not lead the system group forwards its draws to the leader, in one round trip, and
 * they are grouped there. tests/model/sequence_explorer.c checks the protocol.
 *
 * Invariants (transactions.md, S24):
 * 1. Values are computed while the row is locked, and returned only after the row has committed.
 *    The row is therefore always exact, and no state survives between two commits.
 * 2. A forwarded draw follows the definition that is stored when the row is locked, because the
 *    request may outlive its sender and the sender's lock on the sequence.
 * 3. The deadlock detector does not see a caller that waits for a group or for another node. Such a
 *    caller therefore locks the row itself after a short time.
 */
#ifndef CAIRN_SERVER_SQL_HOST_SEQUENCE_DRAW_H
#define CAIRN_SERVER_SQL_HOST_SEQUENCE_DRAW_H

#include "server/sql/host/sequence_lease.h"

/* `count` values that begin at `first` and are `increment` apart. */
struct sequence_range {
    int64_t first;
    int64_t increment;
    uint64_t count; /* 0 if the sequence has reached its limit. */
};

/* Takes up to `wanted` values from `state`. A range ends at the sequence's limit, even with CYCLE.
 */
struct sequence_range sequence_advance(const struct cat_sequence *definition,
                                       struct sequence_state *state, uint64_t wanted);

/* Prepares an update of a sequence's row in a separate transaction. `key` must have room for two
 * values and live as long as the result. The caller sets the transaction's options. */
struct row_update sequence_row_update(struct sql_node *node, uint32_t db_oid, uint32_t oid,
                                      struct datum *key);

/* Takes up to `wanted` values from the row. The draw is grouped or forwarded unless the row is in
 * memory or belongs to the caller's transaction. The caller holds a lock on the sequence. */
int sequence_draw(struct task *task, struct row_update *row, const struct cat_sequence *definition,
                  uint64_t wanted, struct sequence_range *range, struct err *err) MUST_CHECK;

/* Creates the node's queue of draws and registers the RPC handler. */
void sequence_draws_open(struct sql_node *node);
void sequence_draws_close(struct sql_node *node);
/* Returns whether a call is updating a sequence. Shutdown waits for such a call as it does for a
 * session, because a call that another node has forwarded has no session on this node. */
bool sequence_draws_are_running(struct sql_node *node);

#endif
