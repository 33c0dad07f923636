/* store_stall.h: slows writers down while flushes or compactions are behind.
 *
 * Each node reports its write pressure (lsm_backlog.h) in its heartbeats. A writer waits on its own
 * node before it sends rows to a Raft group whose leader or live follower has pressure. The waiting
 * writers of a node share a rate equally, which halves with every tenth of the maximum pressure.
 * A leader stops large writes at nine tenths of the maximum, and all writes at the maximum. A
 * follower only slows them, because one bad disk must not make a group unavailable. The reports
 * are advice, on which neither isolation nor durability depends.
 *
 * A leader whose commands wait for a slow link reports the lowest pressure. That hardly delays
 * writers, but their requests do not time out while there is pressure.
 */
#ifndef CAIRN_STORAGE_TABLET_STORE_STALL_H
#define CAIRN_STORAGE_TABLET_STORE_STALL_H

#include "storage/tablet/store.h"

/* Samples this node's pressure. Core 0 calls it in each heartbeat turn. */
void store_stall_update(struct store *store);
/* Returns whether any live node has pressure. It is cheap enough for every write. */
bool store_stall_has_pressure(const struct store *store);
/* Returns the pressure that applies to the writers of a group. */
uint8_t store_stall_pressure(struct store *store, uint32_t group);
/* Waits until `bytes` may be written to the group. Fails only if the task is canceled. */
MUST_CHECK int store_stall_wait(struct task *task, struct store *store, uint32_t group,
                                uint64_t bytes, struct err *err);

/* Returns whether this node has had pressure for most of the last seconds. It runs on core 0. */
bool store_stall_is_lasting(const struct store *store);
/* Returns whether flushes are so far behind that they may occupy all worker threads. */
bool store_stall_blocks_disk(const struct store *store);
/* Returns the total time that this node's writers have waited. */
uint64_t store_stall_waited_us(const struct store *store);

#endif
