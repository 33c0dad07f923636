/* txn_route.h: routes a transaction's request to the leader of a Raft group, on this node or
 * another.
 *
 * If a replica names the leader, the request goes there next. Otherwise the replicas are tried in
 * turn with increasing backoff. This node's knowledge of leaders is only a hint
 * (store_leader_hint). A local leader is called directly through the `serve` callback of struct kv.
 */
#ifndef CAIRN_STORAGE_TXN_TXN_ROUTE_H
#define CAIRN_STORAGE_TXN_TXN_ROUTE_H

#include "storage/txn/entry/txn_command.h"
#include "storage/txn/group/kv_core.h"

/* Initializes `call` as a request of `txn` to `group`. `part` is the transaction's state in that
 * group and may be NULL. */
void kv_txn_call_init(const struct kv_txn *txn, const struct kv_part *part, uint8_t op,
                      uint32_t group, struct txn_call *call);

/* Sends the request to the Raft group's leader, and retries as long as that is safe. The statuses
 * TXN_ELSEWHERE (not the leader) and TXN_BUSY are retried until the deadline. A request that may
 * already have been executed is retried only if `repeatable` is set. Otherwise the status is
 * TXN_UNSURE (outcome unknown). */
int txn_send(struct task *task, struct kv *kv, struct txn_call *call, bool repeatable,
             struct txn_result *result, struct err *err) MUST_CHECK;
/* Asks the group's leader to propose `command` as a Raft log entry, and returns the result of
 * applying it in *answer. Retries until the result is known. If the deadline passes first, *status
 * is TXN_UNSURE. */
int txn_send_command(struct task *task, struct kv *kv, uint32_t group, const struct buf *command,
                     uint64_t deadline_ns, struct txn_answer *answer, uint8_t *status,
                     struct err *err) MUST_CHECK;
/* Sends a request to the leader without waiting for a response. A local leader is called directly,
 * and a remote one gets a one-way message. */
void txn_post(struct task *task, struct kv *kv, const struct kv_txn *txn,
              const struct kv_part *part, uint8_t op, const void *body, size_t body_len);
/* Executes the request at this node's replica `g`, on the core that owns the group if necessary. */
int txn_ask_local(struct task *task, struct kv *kv, struct txn_group *g,
                  const struct txn_call *call, struct txn_result *result,
                  struct err *err) MUST_CHECK;
/* Makes a call that commits depend on the leases of its node (R20) and of its session's advisory
 * locks (L9). Returns whether either applies, in which case the call expires. */
bool txn_call_fence(const struct kv_txn *txn, struct txn_call *call);
/* Sends a request that changes nothing once to another node, and returns whether it succeeded. */
bool txn_try_node(struct task *task, struct kv *kv, node_id to, const struct txn_call *call,
                  struct txn_result *result);

#endif
