/* txn_expire.h: the part of a TXN_GC entry that cleans up the state store (txn_command.h). */
#ifndef CAIRN_STORAGE_TXN_TXN_EXPIRE_H
#define CAIRN_STORAGE_TXN_TXN_EXPIRE_H

#include "storage/tablet/group.h"
#include "storage/txn/entry/txn_command.h"

/* Removes the records of transactions and jobs that ended before command->stamp, and those that
 * only snapshots below the threshold command->ts need. */
void txn_expire(struct group_apply *apply, const struct txn_command *command);

#endif
