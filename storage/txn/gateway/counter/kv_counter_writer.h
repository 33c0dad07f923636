/* kv_counter_writer.h: writes the exact state of a leader's sequence counters back to their rows,
 * so that no values are skipped when the counters are lost (transactions.md, S27). It also raises
 * the ceilings of the counters whose reserved values run low (S25).
 *
 * The writer is a background fiber on the group's core. It uses ordinary transactions, and gets the
 * states by request like any other holder of a row's lock, because this replica may have been
 * deposed without knowing it.
 */
#ifndef CAIRN_STORAGE_TXN_GATEWAY_COUNTER_KV_COUNTER_WRITER_H
#define CAIRN_STORAGE_TXN_GATEWAY_COUNTER_KV_COUNTER_WRITER_H

#include "storage/txn/entry/txn_counter_call.h"
#include "storage/txn/group/txn_group.h"

/* The body of the fiber. `arg` is the struct txn_group. */
void kv_counter_writer_run(struct task *task, void *arg);
/* Returns whether the leadership can move without a gap in any sequence. If not, and if new
 * transactions are paused for a transfer, it asks the writer to write all counters back. */
bool kv_counter_writer_prepare_transfer(struct txn_group *g);

/* The following functions are in kv_counter.c. */

/* Locks the newest version of the request's row. *result becomes an enum kv_row_result. */
int kv_counter_lock_row(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                        const struct kv_counter_request *request, enum kv_lock_mode mode,
                        enum kv_wait wait, uint8_t *result, struct err *err) MUST_CHECK;
/* Acts as kv_counter_reserve, but takes no values. `kind` is TXN_COUNTER_RELEASE or
 * TXN_COUNTER_EXTEND. */
int kv_counter_move_ceiling(struct task *task, struct kv_txn *txn, enum txn_counter_kind kind,
                            const struct kv_counter_request *request,
                            struct kv_counter_answer *answer, struct err *err) MUST_CHECK;

#endif
