/* kv_replica.c: comparison, repair and maintenance of replicas (storage/kv_replica.h). */
#include "storage/kv_replica.h"

#include "base/config/optimization.h"
#include "storage/kv_cluster_version.h"
#include "storage/kv_history.h"
#include "storage/kv_range.h"
#include "storage/kv_temp.h"
#include "storage/tablet/group_digest.h"
#include "storage/tablet/node_fan_out.h"
#include "storage/txn/gateway/kv_groups.h"

/* Ensures that nothing more commits in the span at or below `ts`, by issuing a backup read at that
 * timestamp. No rows are needed, so the read
 * starts after nearly all keys, or else asks for the changes in an empty interval. */
static int close_timestamp(struct task *task, struct kv_txn *keeper, const struct kv_schema *schema,
                           uint16_t shard, const struct kv_span *span, hlc_time ts, struct err *err)
{
    static const uint8_t far[] = {0xff, 0xff, 0xff, 0xff};
    struct history_range range = {.floor = ts, .ts = ts, .after = far, .after_len = sizeof far};
    struct buf page = {0};
    int rc = 0;
    kv_history_keep(keeper, ts);
    if (!kv_range_has_moved(keeper->kv, schema->id))
        rc = kv_history_read(task, keeper, schema, shard, &range, &page, err);

    /* That response may have brought news of a move. */
    range = (struct history_range){
        ts, ts, ts, HLC_MAX, span->start, span->start_len, span->end, span->end_len};
    if (!rc && kv_range_has_moved(keeper->kv, schema->id))
        rc = kv_history_read(task, keeper, schema, shard, &range, &page, err);
    buf_done(&page);
    return rc;
}

static void note_failure(struct kv_replica *replica, const struct err *why, struct arena *arena)
{
    replica->state = why->code == ERR_DATA_CORRUPTED ? KV_REPLICA_CORRUPT : KV_REPLICA_UNCHECKED;
    replica->why = arena_strdup(arena, why->message);
    replica->lacks_keys = why->code == ERR_UNDEFINED_OBJECT;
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
                        const struct kv_range *piece, struct arena *arena, struct kv_replicas *out,
                        bool *differs, struct err *err)
{
    struct kv_txn_options options = {.read_only = true, .class_ = TASK_BACKGROUND};
    struct replica_address at = {
        .group = piece->group, .storage = schema->id, .shard = piece->shard, .span = piece->span};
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
    int rc = close_timestamp(task, keeper, schema, at.shard, &at.span, ts, err);
    if (!rc)
        checksum_replicas(task, kv, at, ts, arena, out);
    kv_abort(task, keeper);
    *differs = !rc && find_differences(out, route.leader_node);
    return rc ? rc : task_check(task, err);
}

/* If the leader fails after it has ruled out further commits at the comparison's timestamp, even
 * the most advanced replica that answers may lack a write. A difference between replicas therefore
 * counts only if a second comparison finds one too. */
static int compare_piece(struct task *task, struct kv *kv, const struct kv_schema *schema,
                         const struct kv_range *piece, struct arena *arena, struct kv_replicas *out,
                         struct err *err)
{
    bool differs = false;
    int rc = compare_once(task, kv, schema, piece, arena, out, &differs, err);
    if (!rc && (differs || OPTIMIZATION(replica_compare_retry)))
        rc = compare_once(task, kv, schema, piece, arena, out, &differs, err);
    return rc;
}

static bool do_all_agree(const struct kv_replicas *all)
{
    for (uint32_t i = 0; i < all->count; i++)
        if (all->items[i].state != KV_REPLICA_AGREES)
            return false;
    return true;
}

static bool does_any_lack_keys(const struct kv_replicas *all)
{
    for (uint32_t i = 0; i < all->count; i++)
        if (all->items[i].lacks_keys)
            return true;
    return false;
}

int kv_replicas_compare(struct task *task, struct kv *kv, const struct kv_schema *schema,
                        uint16_t shard, const struct kv_span *span, struct arena *arena,
                        struct kv_replicas *out, struct err *err)
{
    enum { REPEATS_MAX = 10 };
    struct kv_ranges pieces = kv_range_route(kv, schema, shard, span, arena);
    for (uint32_t repeat_count = 0; pieces.count;) {
        const struct kv_range *piece = pieces.items;
        if (compare_piece(task, kv, schema, piece, arena, out, err) ||
            (!do_all_agree(out) && kv_range_refresh(task, kv, schema, err)))
            return err->code;

        struct kv_ranges now = kv_range_route(kv, schema, shard, &piece->span, arena);
        bool has_moved = now.count > 1 || now.items[0].group != piece->group;
        if (has_moved && !do_all_agree(out)) {
            struct kv_span rest = pieces.items[pieces.count - 1].span;
            rest.start = piece->span.start;
            rest.start_len = piece->span.start_len;
            pieces = kv_range_route(kv, schema, shard, &rest, arena);
            continue;
        }

        /* The keys may have left the group during the comparison, and have returned since. */
        if (does_any_lack_keys(out) && repeat_count++ < REPEATS_MAX)
            continue;

        repeat_count = 0;
        pieces.items++;
        if (--pieces.count)
            out = out->next = arena_new(arena, struct kv_replicas);
    }
    return 0;
}

/* Returns whether `source` can be read, and no other replica confirms the one on `node`. */
static bool needs_repair(const struct kv_replicas *all, node_id node, node_id source)
{
    const struct kv_replica *own = NULL;
    bool has_source = false;
    for (const struct kv_replica *r = all->items; r < all->items + all->count; r++) {
        own = r->node == node ? r : own;
        has_source |= r->node == source && !r->why;
    }
    if (!own || !has_source)
        return false;

    for (const struct kv_replica *r = all->items; r < all->items + all->count; r++)
        if (r != own && is_same(r, own))
            return false;
    return true;
}

/* In another group of the shard, `source` could be the replica that is wrong. */
static int repair_where_needed(struct task *task, struct kv *kv, const struct kv_schema *schema,
                               struct replica_address at, node_id source, struct err *err)
{
    bool is_repaired[TXN_GROUP_ID_MAX + 1] = {0};
    struct kv_replicas first = {0};
    struct arena arena;
    arena_init(&arena, NULL);
    int rc = kv_replicas_compare(task, kv, schema, at.shard, NULL, &arena, &first, err);
    for (const struct kv_replicas *all = &first; !rc && all; all = all->next) {
        at.group = all->group;
        if (is_repaired[at.group] || !needs_repair(all, at.node, source))
            continue;
        is_repaired[at.group] = true;
        rc = replica_refetch(task, kv->store, &at, source, err);
    }
    arena_done(&arena);
    return rc;
}

int kv_replica_repair(struct task *task, struct kv *kv, const struct kv_schema *schema,
                      uint16_t shard, node_id node, node_id source, struct err *err)
{
    struct replica_address at = {node, kv_group_of(kv, schema, shard), schema->id, shard};
    if (kv_range_refresh(task, kv, schema, err))
        return err->code;
    if (kv_range_has_moved(kv, schema->id) && node != source)
        return repair_where_needed(task, kv, schema, at, source, err);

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
        rc = close_timestamp(task, keeper, schema, (uint16_t)shard, &(struct kv_span){0}, ts, err);
    kv_abort(task, keeper);
    return rc;
}

struct maintenance {
    struct kv *kv;
    struct buf trees; /* An array of struct replica_address, without nodes. */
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
    if (!store_node_alive(store, node))
        return 0;
    const struct replica_address *trees = (const struct replica_address *)m->trees.data;
    for (size_t i = 0; i < m->trees.len / sizeof *trees; i++) {
        struct replica_address at = trees[i];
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

static void list_trees(struct kv *kv, const struct kv_schema *schema, uint16_t shard,
                       struct buf *out)
{
    uint32_t groups[TXN_GROUP_ID_MAX], count = 0;
    struct arena arena;
    arena_init(&arena, NULL);
    struct kv_ranges pieces = kv_range_route(kv, schema, shard, NULL, &arena);
    for (uint32_t i = 0; i < pieces.count; i++)
        kv_groups_add(groups, &count, pieces.items[i].group);
    arena_done(&arena);

    for (uint32_t i = 0; i < count; i++) {
        struct replica_address at = {.group = groups[i], .storage = schema->id, .shard = shard};
        buf_put(out, &at, sizeof at);
    }
}

int kv_replicas_maintain(struct task *task, struct kv *kv, const struct kv_schema *schema,
                         enum kv_maintenance work, hlc_time began, struct err *err)
{
    struct maintenance m = {.kv = kv, .work = work, .began = began};
    if (kv_is_temp(schema->id))
        return 0;
    for (uint16_t shard = 0; shard < schema->n_shards; shard++)
        list_trees(kv, schema, shard, &m.trees);

    int rc = node_fan_out(task, "kv_maintain", store_nodes(kv->store), maintain_node, &m, err);
    buf_done(&m.trees);
    if (rc)
        return rc;
    if (m.disk_full.code)
        *err = m.disk_full;
    return m.disk_full.code;
}
