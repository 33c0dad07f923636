/* prepared_replay.h: repeats the locks, writes and change set of an image in a transaction.
 *
 * Keys and index entries are copied, so no expression is evaluated and no user's code runs. The
 * keys are routed again, so the image may come from a cluster with other groups and ranges.
 */
#ifndef CAIRN_SERVER_BACKUP_PREPARED_REPLAY_H
#define CAIRN_SERVER_BACKUP_PREPARED_REPLAY_H

#include "server/backup/restore/prepared_image.h"

/* `body` is the image's body, and `txn` comes from kv_prepared_begin_copy. Fails with
 * data_corrupted (XX001) if a row does not match its table. */
int prepared_replay(struct task *task, struct sql_node *node, struct buf_reader body,
                    struct kv_txn *txn, struct err *err) MUST_CHECK;

#endif
