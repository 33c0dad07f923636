/* group_digest.h: asks one replica of a tablet for a checksum of its rows, to fetch the tablet from
 * another replica, or to do its part of VACUUM and ANALYZE.
 *
 * All are requests with the method STORE_METHOD_DIGEST. They change no replicated state.
 *
 *     request := u8 version = 1, u8 kind, u32 group, u64 storage, u16 shard, then by kind
 *       1 applied   nothing                               answer: u64 applied Raft index
 *       2 rows      u64 index, u64 ts, after (sized)      answer: u64 rows, u64 checksum,
 *                                                                 u8 is last, last key (sized)
 *       3 refetch   u32 source node                       answer: nothing
 *       4 maintain  u64 index, u64 ts, u8 work            answer: nothing
 *
 * From level 15 on, a request for the rows of a part of the shard ends with its first key and its
 * end (sized each). An empty end is unbounded.
 *
 * The checksum is the sum of a hash of each row's key and column values. It does not depend on how
 * a replica has flushed, compacted or compressed the rows, or on where its answers end.
 */
#ifndef CAIRN_STORAGE_TABLET_GROUP_DIGEST_H
#define CAIRN_STORAGE_TABLET_GROUP_DIGEST_H

#include "base/rpc/rpc.h"
#include "storage/kv_replica.h"
#include "storage/tablet/store.h"

struct replica_address {
    uint32_t node, group;
    uint64_t storage;
    uint16_t shard;
    struct kv_span span; /* The keys for replica_digest. A zeroed span has all of them. */
};

struct replica_digest {
    uint64_t row_count, checksum;
};

/* Stores in *index the Raft index up to which the replica has applied its log. */
int replica_applied_index(struct task *task, struct store *store, const struct replica_address *at,
                          uint64_t *index, struct err *err) MUST_CHECK;
/* Computes the row count and checksum of the replica's rows as of `ts`, after the replica has
 * applied `index`. Fails with object_not_in_prerequisite_state (55000) if the replica does not
 * catch up in time, with undefined_object (42704) if it lacks the keys, and with snapshot_too_old
 * (72000) if `ts` is below its garbage collection threshold. */
int replica_digest(struct task *task, struct store *store, const struct replica_address *at,
                   uint64_t index, hlc_time ts, struct replica_digest *out,
                   struct err *err) MUST_CHECK;
/* Makes the replica replace its files of the tablet with those of the replica on node `source`. */
int replica_refetch(struct task *task, struct store *store, const struct replica_address *at,
                    uint32_t source, struct err *err) MUST_CHECK;
/* Makes the replica do `work` once it has applied `index`. The command began at `ts`, which limits
 * the time for counting and for waiting. Fails with disk_full (53100) if a purge has no room. */
int replica_maintain(struct task *task, struct store *store, const struct replica_address *at,
                     uint64_t index, hlc_time ts, enum kv_maintenance work,
                     struct err *err) MUST_CHECK;

/* Handles a STORE_METHOD_DIGEST request. `ctx` is the struct store_port. */
int group_on_digest(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                    struct err *err) MUST_CHECK;

#endif
