/* kv_replica.h: compares the replicas of a tablet, and repairs one that differs.
 *
 * The leader first closes a timestamp, as it does for a backup: afterwards it has applied every
 * write at or below that timestamp. Each replica then applies its log as far as the most advanced
 * one has, and sums its rows as of the timestamp (tablet/group_digest.h). Writers do not wait.
 */
#ifndef CAIRN_STORAGE_KV_REPLICA_H
#define CAIRN_STORAGE_KV_REPLICA_H

#include "storage/kv.h"

enum kv_replica_state {
    KV_REPLICA_AGREES,
    KV_REPLICA_DIFFERS,   /* from the reference */
    KV_REPLICA_CORRUPT,   /* its files cannot be read */
    KV_REPLICA_UNCHECKED, /* it is down or behind, or runs an older version */
};

struct kv_replica {
    node_id node;
    enum kv_replica_state state;
    uint64_t row_count, checksum;
    const char *why; /* it is corrupt or unchecked */
};

struct kv_replicas {
    uint32_t group;
    uint32_t count;
    struct kv_replica *items;
    /* A replica with the most common checksum, the leader among equals. NULL if none answered. */
    const struct kv_replica *reference;
};

/* The caller keeps the storage from being altered or dropped. Fails if the group has no leader. */
int kv_replicas_compare(struct task *task, struct kv *kv, const struct kv_schema *schema,
                        uint16_t shard, struct arena *arena, struct kv_replicas *out,
                        struct err *err) MUST_CHECK;
/* Replaces the tablet on `node` by a copy of the one on `source`, while both go on serving. Fails
 * with 22023 unless these are two different nodes with replicas of the tablet. */
int kv_replica_repair(struct task *task, struct kv *kv, const struct kv_schema *schema,
                      uint16_t shard, node_id node, node_id source, struct err *err) MUST_CHECK;

#endif
