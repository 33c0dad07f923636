/* kv_replica.h: compares the replicas of a tablet, repairs one that differs, and vacuums them.
 *
 * The leader first closes a timestamp, as it does for a backup, which means that it has applied
 * every write at or below that timestamp. Each replica then applies its Raft log as far as the most
 * advanced replica has, and computes a checksum of its rows as of the timestamp
 * (tablet/group_digest.h). Writers are not blocked.
 */
#ifndef CAIRN_STORAGE_KV_REPLICA_H
#define CAIRN_STORAGE_KV_REPLICA_H

#include "storage/kv.h"

enum kv_replica_state {
    KV_REPLICA_AGREES,
    /* The replica's rows differ from those of the replica with the most common checksum. */
    KV_REPLICA_DIFFERS,
    KV_REPLICA_CORRUPT,   /* The replica's files cannot be read. */
    KV_REPLICA_UNCHECKED, /* The replica is down or lags behind. */
};

struct kv_replica {
    node_id node;
    enum kv_replica_state state;
    uint64_t row_count, checksum;
    const char *why; /* The reason why the replica is corrupt or unchecked, or NULL. */
    bool lacks_keys; /* The node has answered that its replica does not have the keys. */
};

struct kv_replicas {
    uint32_t group;
    uint32_t count;
    struct kv_replica *items;
    /* A replica that has the most common checksum. Ties are broken in favor of the leader. NULL if
     * no replica answered. */
    const struct kv_replica *reference;
    struct kv_replicas *next; /* The result for the shard's next keys in another group, or NULL. */
};

/* Compares the replicas of a span, or of the whole shard if `span` is NULL, and stores the result
 * in *out. The caller must prevent the table from being altered or dropped during the call. Fails
 * if the Raft group has no leader. */
int kv_replicas_compare(struct task *task, struct kv *kv, const struct kv_schema *schema,
                        uint16_t shard, const struct kv_span *span, struct arena *arena,
                        struct kv_replicas *out, struct err *err) MUST_CHECK;
/* Replaces the tablet on `node` with a copy of the one on `source`, while both nodes keep serving.
 * Fails with invalid_parameter_value (22023) unless these are two different nodes with replicas of
 * the tablet. If the shard is in several groups, it repairs those in which `node` differs from
 * `source` and from all other replicas. */
int kv_replica_repair(struct task *task, struct kv *kv, const struct kv_schema *schema,
                      uint16_t shard, node_id node, node_id source, struct err *err) MUST_CHECK;

/* Waits until the leaders' tablets of a table or index contain all committed changes. The rows of a
 * large transaction arrive there only after its commit has been acknowledged. */
int kv_replicas_await_commits(struct task *task, struct kv *kv, const struct kv_schema *schema,
                              struct err *err) MUST_CHECK;

/* Each kind of work includes the earlier ones. The numbers are sent between nodes. */
enum kv_maintenance {
    KV_MAINTAIN_COUNT,   /* Corrects the estimate of the live rows. */
    KV_MAINTAIN_PURGE,   /* Frees the space of dead rows, if there are many. */
    KV_MAINTAIN_REWRITE, /* Rewrites all files. */
};
/* Does `work` on every replica of a table or index, for a command that started at `began`. Readers
 * and writers continue. Replicas that are unreachable are left out, because
 * every replica also does this work by itself in time. Fails if it is canceled, or with disk_full
 * (53100) after the other replicas have finished. */
int kv_replicas_maintain(struct task *task, struct kv *kv, const struct kv_schema *schema,
                         enum kv_maintenance work, hlc_time began, struct err *err) MUST_CHECK;

#endif
