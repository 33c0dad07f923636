/* txid_counter.h: the cluster's counter of transaction IDs, which is a sequence without an object.
 *
 * A cluster whose IDs have followed the clock has no row for it yet. Its counter starts above all
 * such IDs, where their low 32 bits are those of a new cluster.
 */
#ifndef CAIRN_SERVER_SEQUENCE_TXID_COUNTER_H
#define CAIRN_SERVER_SEQUENCE_TXID_COUNTER_H

#include "server/session/session.h"
#include "storage/kv_counter.h"

/* Takes between one and `wanted` IDs. */
int txid_counter_draw(struct task *task, struct session *s, uint64_t wanted,
                      struct kv_counter_range *range, struct err *err) MUST_CHECK;
/* Sets *next to a value above all IDs that have been drawn. */
int txid_counter_read(struct task *task, struct session *s, uint64_t *next,
                      struct err *err) MUST_CHECK;
/* A fiber that keeps the node's block fresh while the cluster has distant nodes, so that no write
 * waits for another region. Its argument is the struct sql_node. */
void txid_counter_renew_blocks(struct task *task, void *sql_node);

#endif
