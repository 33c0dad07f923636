/* kv_replica.c: comparison, repair and maintenance of replicas (storage/kv_replica.h). */
#include "storage/kv_replica.h"

#include "base/config/optimization.h"
#include "storage/kv_cluster_version.h"
#include "storage/kv_history.h"
#include "storage/kv_temp.h"
#include "storage/tablet/group_digest.h"
#include "storage/tablet/node_fan_out.h"
#include "storage/txn/gateway/kv_txn.h"

/* Ensures that nothing more commits in the shard at or below `ts`, by issuing a backup read at that
 * timestamp. The read starts after nearly all keys, because no rows are needed. */
static int close_timestamp(struct task *task, struct kv_txn *keeper, const struct kv_schema *schema,
                           uint16_t shard, hlc_time ts, struct err *err)
{
    static const uint8_t far[] = {0xff, 0xff, 0xff, 0xff};
    struct history_range range = {.floor = ts, .ts = ts, .after = far, .after_len = sizeof far};
    struct buf page = {0};
    kv_history_keep(keeper, ts);
    int rc = kv_history_read(task, keeper, schema, shard, &range, &page, err);
    buf_done(&page);
    return rc;
}

static void note_failure(struct kv_replica *replica, const struct err *why, struct arena *arena)
{
    replica->state = why->code == ERR_DATA_CORRUPTED ? KV_REPLICA_CORRUPT : KV_REPLICA_UNCHECKED;
    replica->why = arena_strdup(arena, why->message);
}

static void checksum_replicas(struct task *task, struct kv *kv, struct replica_address at,
                              hlc_time ts, struct arena *arena, struct kv_replicas *all)
{
    uint64_t furthest = 0;
    struct err why;
    for (struct kv_replica *r = all->items; r < all->items + all->count; r++) {
        uint64_t index = 0;
        at.node = r->node;
        if (replica_applied_index(task, kv->store, &at, &index, &why))
            note_failure(r, &why, arena);
        else if (index > furthest)
            furthest = index;
    }
    for (struct kv_replica *r = all->items; r < all->items + all->count; r++) {
        struct replica_digest digest = {0};
        at.node = r->node;
        if (!r->why && replica_digest(task, kv->store, &at, furthest, ts, &digest, &why))
            note_failure(r, &why, arena);
        r->row_count = digest.row_count;
        r->checksum = digest.checksum;
    }
}

static bool is_same(const struct kv_replica *a, const struct kv_replica *b)
{
    return !a->why && !b->why && a->row_count == b->row_count && a->checksum == b->checksum;
}

/* Chooses the reference replica, and returns whether any replica differs from it. */
static bool find_differences(struct kv_replicas *all, node_id leader)
{
    uint32_t best = 0;
    bool differs = false;
    for (const struct kv_replica *r = all->items; r < all->items + all->count; r++) {
        uint32_t score = !r->why && r->node == leader;
        for (uint32_t i = 0; i < all->count; i++)
            score += 2 * is_same(r, &all->items[i]);
        if (score > best) {
            best = score;
            all->reference = r;
        }
    }
    for (struct kv_replica *r = all->items; r < all->items + all->count; r++) {
        if (r->why || is_same(r, all->reference))
            continue;
        r->state = KV_REPLICA_DIFFERS;
        differs = true;
    }
    return differs;
}

static int find_route(struct kv *kv, uint32_t group, struct store_route *route, struct err *err)
{
    if (store_route(kv->store, group, route))
        return 0;
    return err_set(err, ERR_UNDEFINED_OBJECT, "group %u is not known to this node", group);
}

static int compare_once(struct task *task, struct kv *kv, const struct kv_schema *schema,
                        uint16_t shard, struct arena *arena, struct kv_replicas *out, bool *differs,
                        struct err *err)
{
    struct kv_txn_options options = {.read_only = true, .class_ = TASK_BACKGROUND};
    struct replica_address at = {
        .group = kv_group_of(kv, schema, shard), .storage = schema->id, .shard = shard};
    struct store_route route;
    if (find_route(kv, at.group, &route, err))
        return err->code;
    *out = (struct kv_replicas){.group = at.group,
                                .count = route.n_replicas,
                                .items = arena_array(arena, struct kv_replica, route.n_replicas)};
    for (uint32_t i = 0; i < out->count; i++)
        out->items[i].node = route.nodes[i];
    if (out->count < 2)
        return 0;
    /* This transaction holds back garbage collection during the comparison. */
    struct kv_txn *keeper = kv_txn_begin(kv, &options);
    hlc_time ts = hlc_now(kv->hlc);
    int rc = close_timestamp(task, keeper, schema, shard, ts, err);
    if (!rc)
        checksum_replicas(task, kv, at, ts, arena, out);
    kv_abort(task, keeper);
    *differs = !rc && find_differences(out, route.leader_node);
    return rc ? rc : task_check(task, err);
}

/* If the leader fails after it has ruled out further commits at the comparison's timestamp, even
 * the most advanced replica that answers may lack a write. A difference between replicas therefore
 * counts only if a second comparison finds one too. */
int kv_replicas_compare(struct task *task, struct kv *kv, const struct kv_schema *schema,
                        uint16_t shard, struct arena *arena, struct kv_replicas *out,
                        struct err *err)
{
    bool differs = false;
    int rc = compare_once(task, kv, schema, shard, arena, out, &differs, err);
    if (!rc && (differs || OPTIMIZATION(replica_compare_retry)))
        rc = compare_once(task, kv, schema, shard, arena, out, &differs, err);
    return rc;
}

int kv_replica_repair(struct task *task, struct kv *kv, const struct kv_schema *schema,
                      uint16_t shard, node_id node, node_id source, struct err *err)
{
    struct replica_address at = {node, kv_group_of(kv, schema, shard), schema->id, shard};
    struct store_route route;
    uint32_t found = 0;
    if (find_route(kv, at.group, &route, err))
        return err->code;
    for (uint32_t i = 0; i < route.n_replicas; i++)
        found += route.nodes[i] == node || route.nodes[i] == source;
    if (found == 2)
        return replica_refetch(task, kv->store, &at, source, err);
    err_set(err, ERR_INVALID_PARAMETER_VALUE,
            "nodes %u and %u are not two different replicas of the tablet", node, source);
    return err_hint(err, "\"cairnctl tablet ls\" lists the replicas.");
}

int kv_replicas_await_commits(struct task *task, struct kv *kv, const struct kv_schema *schema,
                              struct err *err)
{
    if (kv_is_temp(schema->id))
        return 0;
    struct kv_txn_options options = {.read_only = true, .class_ = TASK_BACKGROUND};
    struct kv_txn *keeper = kv_txn_begin(kv, &options);
    hlc_time ts = hlc_now(kv->hlc);
    int rc = 0;
    for (uint32_t shard = 0; !rc && shard < schema->n_shards; shard++)
        rc = close_timestamp(task, keeper, schema, (uint16_t)shard, ts, err);
    kv_abort(task, keeper);
    return rc;
}

struct maintenance {
    struct kv *kv;
    const struct kv_schema *schema;
    enum kv_maintenance work;
    hlc_time began;
    struct err disk_full;
};

static bool has_replica(const struct store_route *route, node_id node)
{
    for (uint32_t i = 0; i < route->n_replicas; i++)
        if (route->nodes[i] == node)
            return true;
    return false;
}

static int maintain_node(struct task *task, void *arg, uint32_t node, struct err *err)
{
    struct maintenance *m = arg;
    struct store *store = m->kv->store;
    if (!store_node_alive(store, node) ||
        rpc_version_of(m->kv->rpc, node).level < KV_LEVEL_LIVE_DATA)
        return 0;
    for (uint32_t shard = 0; shard < m->schema->n_shards; shard++) {
        struct replica_address at = {.group = kv_group_of(m->kv, m->schema, (uint16_t)shard),
                                     .storage = m->schema->id,
                                     .shard = (uint16_t)shard};
        struct store_route route;
        struct err why;
        uint64_t index = 0; /* Without a leader, the replica works on the rows that it has. */
        if (!store_route(store, at.group, &route) || !has_replica(&route, node))
            continue;
        at.node = route.leader_node;
        if (at.node && at.node != node && store_node_alive(store, at.node))
            (void)!replica_applied_index(task, store, &at, &index, &why);
        at.node = node;
        int rc = replica_maintain(task, store, &at, index, m->began, m->work, &why);
        if (rc == ERR_DISK_FULL)
            m->disk_full = why;
        else if (rc && rc != ERR_UNDEFINED_OBJECT)
            break;
    }
    return task_check(task, err);
}

int kv_replicas_maintain(struct task *task, struct kv *kv, const struct kv_schema *schema,
                         enum kv_maintenance work, hlc_time began, struct err *err)
{
    struct maintenance m = {.kv = kv, .schema = schema, .work = work, .began = began};
    if (kv_is_temp(schema->id))
        return 0;
    if (node_fan_out(task, "kv_maintain", store_nodes(kv->store), maintain_node, &m, err))
        return err->code;
    if (m.disk_full.code)
        *err = m.disk_full;
    return m.disk_full.code;
}
