/* txn_range_release.c: chooses the ranges that can change now, and defines or releases them. */
#include "storage/tablet/group_range_prepare.h"
#include "storage/txn/entry/txn_range_history.h"
#include "storage/txn/entry/txn_stage.h"
#include "storage/txn/leader/txn_permit.h"
#include "storage/txn/leader/txn_range_move.h"
#include "storage/txn/route/range_request.h"

enum { DRAIN_MS = 20, FINISH_MS = 1000 };

struct assignment {
    struct txn_group *g;
    raft_term term;
    struct arena *arena;
    struct kv_ranges ranges;
    bool may_divide;
    struct txn_move move;
};

static bool is_same_tree(const struct kv_range *a, const struct kv_range *b)
{
    return a->storage == b->storage && a->shard == b->shard;
}

static bool precedes(const struct kv_range *a, const struct kv_range *b)
{
    if (!is_same_tree(a, b))
        return a->storage != b->storage ? a->storage < b->storage : a->shard < b->shard;
    return a->span.end &&
           key_compare(a->span.end, a->span.end_len, b->span.start, b->span.start_len) <= 0;
}

static struct kv_ranges take_ranges(struct buf_reader *in, struct arena *arena)
{
    enum { RANGE_BYTES_MIN = 4 };
    struct kv_ranges ranges = {
        arena_array(arena, struct kv_range, buf_reader_left(in) / RANGE_BYTES_MIN + 1)};
    while (!in->bad && buf_reader_left(in)) {
        struct kv_range *range = &ranges.items[ranges.count++];
        range->storage = buf_take_varint(in);
        range->shard = (uint16_t)buf_take_varint(in);
        range->span = range_span_take(in);
        in->bad |= ranges.count > 1 && !precedes(range - 1, range);
    }
    return ranges;
}

/* ---- choosing the ranges ---- */

/* Returns the schema of a committed or staged tree that no transaction is changing, or NULL. */
static const struct kv_schema *find_stable_schema(const struct txn_group *g, storage_id storage,
                                                  uint16_t shard)
{
    const struct lock_row *row = lock_table_find(&g->locks, storage, LOCK_SHARD_CHANGES, "", 0);
    bool is_uncommitted = txn_state_bulk(g->group, storage, NULL);
    if ((row && row->writer) || (is_uncommitted && !txn_stage_may_move(g->group, storage)))
        return NULL;

    const struct kv_schema *schema = group_tablet_schema(g->group, storage, shard);
    bool is_table = schema && schema->home >= PLACE_SYSTEM_STORAGES && shard < schema->n_shards;
    return is_table && schema->groups[shard] ? schema : NULL;
}

static bool may_define(struct txn_group *g, const struct kv_range *range)
{
    const struct kv_schema *schema = find_stable_schema(g, range->storage, range->shard);
    return schema && find_stable_schema(g, schema->home, range->shard) &&
           owned_ranges_cover(g, range->storage, range->shard, &range->span);
}

static bool may_leave(struct txn_group *g, const struct kv_range *range)
{
    if (!may_define(g, range))
        return false;

    storage_id table = group_tablet_schema(g->group, range->storage, range->shard)->home;
    bool has_table_lock = lock_table_find(&g->locks, table, LOCK_SHARD_CHANGES, "", 0); /* N12 */
    return !has_table_lock && !txn_range_history_is_pinned(g->group, range->storage) &&
           !txn_range_history_is_pinned(g->group, table);
}

static bool is_free(struct txn_group *g, const struct kv_range *range)
{
    const struct kv_schema *schema = group_tablet_schema(g->group, range->storage, range->shard);
    return may_leave(g, range) && !txn_range_is_in_use(g, schema, range->shard, &range->span);
}

/* Returns the tree of the move for a shard, and adds it if necessary. */
static struct group_range_tree *find_tree(struct assignment *a, struct group_range_tree *trees,
                                          storage_id storage, uint16_t shard)
{
    for (uint32_t t = a->move.files.tree_count; t-- > 0;)
        if (trees[t].schema->id == storage && trees[t].shard == shard)
            return &trees[t];

    struct group_range_tree *tree = &trees[a->move.files.tree_count++];
    tree->schema = kv_schema_copy(group_tablet_schema(a->g->group, storage, shard), a->arena);
    tree->shard = shard;
    return tree;
}

/* Keeps the ranges that pass the test, and makes the move of them. Returns whether any are left. */
static bool keep_ranges(struct assignment *a,
                        bool (*passes)(struct txn_group *g, const struct kv_range *range))
{
    uint32_t count = txn_group_is_leading(a->g, a->term) ? a->ranges.count : 0;
    struct group_range_tree *trees = arena_array(a->arena, struct group_range_tree, 2 * count + 1);
    struct kv_span *spans = arena_array(a->arena, struct kv_span, count + 1);
    a->move.files.trees = trees;
    a->move.files.tree_count = a->ranges.count = 0;

    for (uint32_t i = 0; i < count; i++) {
        struct kv_range range = a->ranges.items[i];
        if (!passes(a->g, &range))
            continue;

        struct group_range_tree *tree = find_tree(a, trees, range.storage, range.shard);
        if (!tree->span_count++)
            tree->spans = &spans[a->ranges.count];
        spans[a->ranges.count] = range.span;
        a->ranges.items[a->ranges.count++] = range;
        find_tree(a, trees, tree->schema->home, range.shard);
    }
    return a->ranges.count > 0;
}

/* ---- releasing them ---- */

/* Does the slow work in both groups while statements still run. */
static int prepare(struct task *task, struct assignment *a, uint64_t *is_ready, struct err *err)
{
    struct txn_move offer = a->move;
    if (group_range_prepare_source(task, a->g->group, &a->move.files, &offer.files.release_index,
                                   err))
        return err->code;

    struct buf history = {0}, body = {0};
    txn_range_history_put(&history, a->g->group, &offer);
    offer.history = history.data;
    offer.history_len = history.len;
    buf_put_u8(&body, TXN_RANGE_ASK_READY);
    txn_move_put(&body, &offer);
    buf_done(&history);
    return range_request_send(task, a->g->kv, offer.target, &body, is_ready, err);
}

/* A transaction that holds one range may lock others, so all must be free at the same time. */
static int drain(struct task *task, struct assignment *a, struct err *err)
{
    mono_ns until = env_mono_ns(a->g->kv->env) + DRAIN_MS * TXN_MS;
    uint32_t free_count = 0;
    while (free_count < a->ranges.count && env_mono_ns(a->g->kv->env) < until) {
        free_count = is_free(a->g, &a->ranges.items[free_count]) ? free_count + 1 : 0;
        if (!free_count && task_sleep(task, TXN_MS, err))
            return err->code;
    }
    return 0;
}

/* N5 */
static int fence_and_release(struct task *task, struct assignment *a, uint64_t *done_count,
                             struct err *err)
{
    struct owned_ranges *owned = &a->g->ranges;
    for (uint32_t t = 0; t < a->move.files.tree_count; t++) {
        int code = txn_permit_recall(task, a->g, a->move.files.trees[t].schema->home, err);
        if (code == ERR_LOCK_NOT_AVAILABLE) { /* The keys may be in use, so they stay. */
            err_clear(err);
            return 0;
        }
        if (code)
            return code;
    }
    if (txn_range_revoke_leases(task, a->g, &a->move, err))
        return err->code;

    owned->fence = RANGE_FENCE_CLOSED;
    if (drain(task, a, err))
        return err->code;

    owned->fence = RANGE_FENCE_SEALED;
    if (a->may_divide && keep_ranges(a, may_leave))
        a->ranges = txn_range_find_gaps(a->g, a->ranges, a->arena);
    if (keep_ranges(a, is_free) && txn_range_propose(task, a->g, TXN_RANGE_RELEASE, 0, &a->move))
        *done_count = a->ranges.count;
    return 0;
}

/* Waits briefly for the end of the group's move, and returns whether another may begin. */
static bool await_turn(struct task *task, struct txn_group *g)
{
    mono_ns until = env_mono_ns(g->kv->env) + FINISH_MS * TXN_MS;
    while (g->leading && (g->ranges.leaving || g->ranges.phase != TXN_MOVE_NONE))
        if (wait_queue_wait(task, &g->ranges.changed, until) != PARK_WOKEN)
            return false;

    /* During the grace period, the leader does not know all locks yet. */
    return g->leading && g->grace == GRACE_OVER && !g->lull;
}

static int move_ranges(struct task *task, struct assignment *a, uint64_t *done_count,
                       struct err *err)
{
    struct txn_group *g = a->g;
    uint64_t is_ready = false;
    if (!await_turn(task, g) || !keep_ranges(a, may_leave))
        return 0;
    if (prepare(task, a, &is_ready, err))
        return err->code;
    if (!is_ready || !await_turn(task, g) || !keep_ranges(a, may_leave))
        return 0;

    g->ranges.leaving = &a->move;
    int code = fence_and_release(task, a, done_count, err);
    g->ranges.leaving = NULL;
    g->ranges.fence = RANGE_FENCE_OPEN;
    wait_queue_wake_all(&g->ranges.changed);

    /* The response should bring the sender the new routes. */
    if (*done_count)
        await_turn(task, g);
    return code;
}

int txn_range_assign(struct task *task, struct txn_group *g, struct buf_reader in,
                     struct arena *arena, uint64_t *done_count, struct err *err)
{
    uint64_t target = buf_take_varint(&in);
    bool may_divide = buf_take_u8(&in);
    struct assignment a = {g, g->term, arena, take_ranges(&in, arena), may_divide};
    if (in.bad)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "list of key ranges is malformed");
    if (target <= PLACE_SYSTEM_GROUP || target > store_group_count(g->kv->store))
        return err_set(err, ERR_UNDEFINED_OBJECT, "data group %llu does not exist",
                       (unsigned long long)target);

    /* A snapshot for all tables asks only the groups that its node knows (resharding.md, P3). */
    if (target > PLACE_SYSTEM_GROUP + store_data_group_count(g->kv->store))
        return 0;

    a.move.files.source = group_id(g->group);
    a.move.target = (uint32_t)target;
    if (a.move.target != a.move.files.source)
        return move_ranges(task, &a, done_count, err);

    if (keep_ranges(&a, may_define) && txn_range_propose(task, g, TXN_RANGE_DEFINE, 0, &a.move))
        *done_count = a.ranges.count;
    return 0;
}
