#include "storage/txn/gateway/kv_late_groups.h"

#include "base/config/optimization.h"
#include "storage/kv_availability.h"
#include "storage/txn/gateway/kv_follower_int.h"
#include "storage/txn/route/nearest_replica.h"

/* What the statement's tables need from a group, in ascending order. */
enum need { NEED_NO_SNAPSHOT, NEED_LATE_SCAN, NEED_SNAPSHOT };

struct choice {
    const struct kv_txn *txn;
    const struct kv_statement *statement;
    bool has_own_snapshot; /* It acquires no snapshot for all tables. */
    bool has_all_replicas; /* This node could read everything after one round trip (F10). */
};

/* Returns whether a distant partition that is available should be left to its first request. */
static bool prefers_late(const struct choice *c, enum kv_partition_use use, uint32_t group)
{
    /* A table lock that is met late repeats the statement, or one batch of a COPY (H2). */
    const struct kv_statement *statement = c->statement;
    if (use == KV_PARTITION_WRITTEN)
        return statement->can_retry || statement->loads_rows;

    /* A late scan may restart, and waits for the commits in progress (R17, R18, R22). */
    if (statement->needs_final || statement->shared || statement->avoids_lock_waits)
        return false;

    /* Only the leader can serve a late scan (F3). */
    if (use == KV_PARTITION_JOINED)
        return !read_index_replica(c->txn->kv, group);
    return use == KV_PARTITION_CHOSEN || (use == KV_PARTITION_LOOKED_UP && !c->has_all_replicas);
}

/* Returns what schema number `at` of the statement needs from one of its groups. */
static enum need find_need(const struct choice *c, uint32_t at, uint32_t group)
{
    const struct kv_statement *statement = c->statement;
    struct kv *kv = c->txn->kv;
    bool is_only_checked = statement->modes[at] & KV_ONLY_CHECKED;
    enum kv_partition_use use =
        statement->partition_uses ? statement->partition_uses[at] : KV_NO_PARTITION;
    if (use == KV_NO_PARTITION && !is_only_checked)
        return NEED_SNAPSHOT;

    bool is_lost = !kv_group_has_quorum(kv, group);
    bool saves_trip = c->has_own_snapshot && txn_group_is_far(kv, group);
    if (is_only_checked)
        return is_lost || saves_trip ? NEED_NO_SNAPSHOT : NEED_SNAPSHOT;

    /* A group that was moving can be lost although most of its assigned nodes are alive. */
    bool saves_wait = saves_trip || (c->has_own_snapshot && !kv_group_has_leader(kv, group));
    if (!is_lost && !(saves_wait && prefers_late(c, use, group) && OPTIMIZATION(late_partitions)))
        return NEED_SNAPSHOT;
    if (use == KV_PARTITION_WRITTEN)
        return NEED_NO_SNAPSHOT;

    /* The snapshot must be above the commits that the transaction's locks have waited for. The
     * lease of a reference table answers without a message (F11). */
    const struct kv_part *part = kv_txn_find_part(c->txn, group);
    bool holds_locks = part && (part->incarnation || part->gate);
    bool is_leased = !is_lost && kv_reference_may_read(c->txn, statement->schemas[at], group);
    return holds_locks || is_leased ? NEED_SNAPSHOT : NEED_LATE_SCAN;
}

void kv_late_groups_choose(struct kv_txn *txn, const struct kv_statement *statement)
{
    uint32_t *groups = txn->statement.groups, count = txn->statement.n_groups;
    struct choice c = {txn, statement, .has_all_replicas = true};
    c.has_own_snapshot = txn->options.isolation == KV_READ_COMMITTED &&
                         (!statement->reads_other_tables || statement->shared);
    for (uint32_t i = 0; i < count && c.has_all_replicas; i++)
        c.has_all_replicas = read_index_replica(txn->kv, groups[i]) != NULL;

    uint8_t needs[TXN_GROUP_ID_MAX + 1] = {0};
    for (uint32_t i = 0; i < statement->n_schemas; i++) {
        const struct kv_schema *schema = statement->schemas[i];
        for (uint32_t shard = 0; !kv_is_temp(schema->id) && shard < schema->n_shards; shard++) {
            uint32_t group = kv_group_of(txn->kv, schema, shard);
            enum need need = find_need(&c, i, group);
            needs[group] = need > needs[group] ? (uint8_t)need : needs[group];
        }
    }

    struct kv_txn_late late = {0};
    for (uint32_t i = 0; i < count; i++) {
        uint32_t group = groups[i];
        late.may_be_scanned |= needs[group] == NEED_LATE_SCAN;
        if (needs[group] == NEED_SNAPSHOT) {
            groups[i] = groups[late.first];
            groups[late.first++] = group;
        }
    }
    late.count = count - late.first;
    txn->late = late;
}
