/* early_release.h: ends the row locks of a commit in several groups as soon as the leader learns
 * the outcome (transactions.md, L7).
 *
 * The leader stores the prepared rows in its own tablets ahead of the log, so reads and writes find
 * them like any committed rows. The transaction keeps its entry in the lock table and its weak
 * table locks until the resolve is applied. It therefore still holds back closed timestamps,
 * backups and schema changes.
 *
 * tests/model/release_explorer.c checks the rules. The functions run on the group's core.
 */
#ifndef CAIRN_STORAGE_TXN_GROUP_EARLY_RELEASE_H
#define CAIRN_STORAGE_TXN_GROUP_EARLY_RELEASE_H

#include "storage/txn/group/txn_group.h"

/* Queues the resolve of a transaction that all its groups have prepared, and releases its rows if
 * it is small and ordinary. Does nothing unless this replica leads and still needs the outcome. */
void early_release_commit(struct txn_group *g, const struct txn_finish *resolve);
/* Returns whether an earlier leader may have stored the rows of this Prepare ahead of the log. */
bool early_release_was_possible(const struct txn_group *g, const struct txn_command *prepared);
/* Returns whether the tablets have rows whose resolve has not been applied. */
bool early_release_is_ahead(const struct txn_group *g);

#endif
