/* read_leases.h: the read leases that a group's leader has granted (transactions.md, F5 to F7,
 * F11 and F12).
 *
 * A lease promises a node that no write to a table commits for READ_LEASE_US unless the node has
 * been told first. The holders are known only in the leader's memory. The key 'L' + table in the
 * state store tells a new leader that there may be some.
 *
 * The lease of a reference table lasts REFERENCE_LEASE_US, and its holder serves snapshots up to
 * the lease's limit (closed_timestamps.h). A write therefore commits above the snapshot that the
 * holder names in its answer, or above the limit if there is no answer. The key then has one byte
 * as its value. tests/model/reference_explorer.c checks these rules. A second byte allows key
 * checks (U8).
 *
 *     revocation  request   group (u32), table (u64)
 *                 response  the largest snapshot served (u64), the holder's boot epoch (u32), and
 *                           the latest deadline of its key checks (u64) if it has made any (U9)
 *
 * All functions except read_leases_register must be called on the group's core. A function that
 * takes a task may wait, and the leadership may have ended when it returns.
 */
#ifndef CAIRN_STORAGE_TXN_READ_LEASES_H
#define CAIRN_STORAGE_TXN_READ_LEASES_H

#include "storage/txn/group/txn_group.h"

/* Returns whether the transaction may have written the table in this group. */
bool lock_txn_may_write(const struct lock_txn *txn, uint64_t table);

/* Loads the leases of earlier leaders when a leadership starts. */
void read_leases_start(struct txn_group *g);
void read_leases_stop(struct txn_group *g);
/* Notes a request for a lease on the table `id`, and writes its 'L' key if one could be granted. */
void read_leases_prepare(struct task *task, struct txn_group *g, uint64_t id, bool is_reference);
/* Returns whether the node of `holder` holds a lease from now on. `limit_ts` is 0 unless it is the
 * lease of a reference table. The caller must be serving as the leader. */
bool read_leases_grant(struct txn_group *g, uint64_t id, const struct kv_txn_id *holder,
                       hlc_time limit_ts);
/* Promises that the present keys of a reference table stay until the returned deadline (U8), or
 * returns 0. A follower needs a lease for that, and a leader must be serving. *ts is the caller's
 * clock, and is raised to a snapshot that has these keys. */
hlc_time read_leases_keep_keys(struct txn_group *g, uint64_t id, hlc_time *ts);
/* Returns whether a transaction must call read_leases_revoke after it has locked rows of the
 * table FOR UPDATE (U9). */
bool read_leases_may_keep_keys(const struct txn_group *g, uint64_t id);
/* Waits until no node holds a lease on the table, and the clock has passed the deadlines of its key
 * checks. The caller must prevent new ones. Fails only if the task is canceled. */
int read_leases_revoke(struct task *task, struct txn_group *g, uint64_t id,
                       struct err *err) MUST_CHECK;
/* Ends the leases of all tables that the transaction has written, but waits for no deadline. */
int read_leases_revoke_written(struct task *task, struct txn_group *g, const struct kv_txn_id *id,
                               struct err *err) MUST_CHECK;
/* Forgets the tables whose leases are no longer used. */
void read_leases_maintain(struct task *task, struct txn_group *g);
/* Registers the handler through which this node gives up its leases. */
void read_leases_register(struct kv *kv);

#endif
