/* owned_ranges.c: follows the ranges in a group's state store, and says which keys it serves. */
#include "storage/txn/group/owned_ranges.h"

#include <assert.h>

#include "storage/txn/group/kv_size.h"
#include "storage/txn/group/owned_stats.h"
#include "storage/txn/group/range_gossip.h"
#include "storage/txn/group/txn_group.h"

#define AWAIT_NS (200 * TXN_MS)

void owned_ranges_init(struct owned_ranges *ranges)
{
    range_directory_init(&ranges->served);
    arena_init(&ranges->arena, NULL);
    wait_queue_init(&ranges->changed);
}

void owned_ranges_done(struct owned_ranges *ranges)
{
    range_directory_done(&ranges->served);
    arena_done(&ranges->arena);
}

/* ---- following the state store ---- */

/* Merges the map of a storage into the directory, or all maps if `storage` is 0. */
static void copy_maps(const struct txn_group *g, storage_id storage, struct range_directory *to)
{
    uint8_t prefix[TXN_KEY_MAX] = {'T'};
    uint32_t key_len = storage ? txn_key_storage(prefix, 'T', storage) : 1;
    struct group_state_iter it;
    struct group_state_item item;
    group_state_seek(g->group, &it, prefix, key_len, NULL, 0);

    while (group_state_next(&it, &item)) {
        struct arena arena;
        arena_init(&arena, NULL);
        struct buf_reader in = buf_reader_of(item.value, item.value_len);
        struct range_map map = range_map_take(&in, &arena);
        assert(!in.bad);
        range_directory_merge(to, load_be64(item.key + 1), &map);
        arena_done(&arena);
    }
}

static void load_outgoing(struct txn_group *g)
{
    struct owned_ranges *r = &g->ranges;
    arena_reset(&r->arena);
    r->phase = txn_range_find_outgoing(g->group, &r->arena, &r->outgoing);
    r->has_released = r->phase == TXN_MOVE_RELEASED;

    for (uint32_t t = 0; r->has_released && t < r->outgoing.files.tree_count; t++) {
        const struct group_range_tree *tree = &r->outgoing.files.trees[t];
        struct range_map map = txn_move_map(&r->outgoing, tree, &r->arena);
        range_directory_merge(&r->served, tree->schema->id, &map);
    }
    wait_queue_wake_all(&r->changed);
}

/* Only this core changes `served`, so it can list the tables without the lock. */
static void list_served(const struct txn_group *g, struct buf *out)
{
    const struct intmap *tables = &g->ranges.served.tables;
    for (size_t i = 0; i < tables->entry_count; i++)
        if (tables->entries[i].value)
            buf_put_le64(out, tables->entries[i].key);
}

void owned_ranges_load(struct txn_group *g)
{
    struct buf tables = {0};
    list_served(g, &tables);
    for (size_t at = 0; at < tables.len; at += sizeof(storage_id))
        range_directory_remove(&g->ranges.served, load_le64(tables.data + at));
    buf_done(&tables);

    g->ranges.adopted_ts = txn_range_find_adopted_ts(g->group);
    copy_maps(g, 0, &g->ranges.served);
    load_outgoing(g);
    owned_stats_list_trees(g, &g->unweighed);
}

void owned_ranges_publish(struct txn_group *g)
{
    uint32_t version = g->kv->directory.version;
    copy_maps(g, 0, &g->kv->directory);
    range_gossip_announce(g->kv, version);
}

void owned_ranges_prune(struct txn_group *g)
{
    /* The tables of an entry that is being applied, or of a released move, may have no map yet. */
    if (g->applied > group_applied(g->group) || g->ranges.has_released)
        return;

    struct buf tables = {0};
    list_served(g, &tables);
    for (size_t at = 0; at < tables.len; at += sizeof(storage_id)) {
        storage_id storage = load_le64(tables.data + at);
        uint8_t key[TXN_KEY_MAX];
        const uint8_t *value;
        size_t len;
        if (group_state_get(g->group, key, txn_key_storage(key, 'T', storage), &value, &len))
            continue;
        range_directory_remove(&g->ranges.served, storage);
        range_directory_merge(&g->kv->directory, storage, &(struct range_map){.is_dropped = true});
    }
    buf_done(&tables);
}

/* ADOPT creates trees and then waits, and a tree without a map would seem to own all keys. */
void owned_ranges_expect(struct txn_group *g, const struct txn_command *command)
{
    struct arena arena;
    struct txn_move move;
    struct buf_reader in = command->items;
    arena_init(&arena, NULL);
    bool will_adopt = command->session == TXN_RANGE_ADOPT && txn_move_take(&in, &arena, &move) &&
                      !txn_range_find_adoption(g->group, &move) &&
                      !txn_range_keeps_keys(g->group, &move);

    for (uint32_t t = 0; will_adopt && t < move.files.tree_count; t++) {
        struct range_map map = txn_move_root_map(&move.files.trees[t], &arena);
        range_directory_merge(&g->ranges.served, move.files.trees[t].schema->id, &map);
    }
    arena_done(&arena);
}

static void follow_move(struct txn_group *g, const struct txn_move *move)
{
    for (uint32_t t = 0; t < move->files.tree_count; t++) {
        const struct group_range_tree *tree = &move->files.trees[t];
        copy_maps(g, tree->schema->id, &g->ranges.served);

        /* A move changes the owned share of a tree that is otherwise unchanged. */
        struct tablet_id id = {tree->schema->id, tree->shard};
        buf_put(&g->unweighed, &id, sizeof id);
    }

    /* A follower can be ahead of its leader, and must not send gateways there too early. */
    if (!g->leading)
        return;
    uint32_t version = g->kv->directory.version;
    for (uint32_t t = 0; t < move->files.tree_count; t++)
        copy_maps(g, move->files.trees[t].schema->id, &g->kv->directory);
    range_gossip_announce(g->kv, version);
}

void owned_ranges_follow(struct txn_group *g, const struct txn_command *command,
                         const struct txn_answer *answer)
{
    if (answer->verdict != TXN_DONE)
        return;

    struct arena arena;
    struct txn_move move;
    struct buf_reader in = command->items;
    arena_init(&arena, NULL);
    bool is_valid = txn_move_take(&in, &arena, &move);
    assert(is_valid);

    if (command->session != TXN_RANGE_DEFINE && command->session != TXN_RANGE_FORGET)
        g->ranges.moved_at = env_mono_ns(g->kv->env);
    if (answer->ts > g->ranges.adopted_ts)
        g->ranges.adopted_ts = answer->ts;
    /* The leader does not know which of the adopted rows were inserted over a deletion. */
    if (g->leading && answer->ts > g->reinserted_ts)
        g->reinserted_ts = answer->ts;
    follow_move(g, command->session == TXN_RANGE_CONFIRM ? &g->ranges.outgoing : &move);
    arena_done(&arena);

    /* Other cores stop delaying snapshots now, so the directory must have the move already. */
    load_outgoing(g);
    kv_sizes_note(g);
}

/* ---- questions ---- */

bool owned_ranges_are_partial(struct txn_group *g, storage_id storage)
{
    return range_directory_has_members(&g->ranges.served, storage);
}

bool owned_ranges_cover(struct txn_group *g, storage_id storage, uint16_t shard,
                        const struct kv_span *span)
{
    if (!range_directory_may_have(&g->ranges.served, storage))
        return true;

    struct kv_range range = {storage, shard, group_id(g->group), *span};
    return range_directory_find_owner(&g->ranges.served, &range) == range.group;
}

bool owned_ranges_are_fenced(const struct txn_group *g, storage_id storage, uint16_t shard,
                             const struct kv_span *span)
{
    return g->ranges.fence != RANGE_FENCE_OPEN &&
           txn_move_has_keys(g->ranges.leaving, storage, shard, span);
}

bool owned_ranges_are_in_transit(const struct txn_group *g, storage_id table)
{
    return g->ranges.has_released && txn_move_has_table(&g->ranges.outgoing, table);
}

bool owned_ranges_are_moving(const struct txn_group *g, storage_id table)
{
    return owned_ranges_are_in_transit(g, table) || txn_move_has_table(g->ranges.leaving, table) ||
           txn_move_has_table(g->ranges.arriving, table);
}

void owned_ranges_await(struct task *task, struct txn_group *g)
{
    struct owned_ranges *r = &g->ranges;
    mono_ns until = env_mono_ns(g->kv->env) + AWAIT_NS;
    while (g->leading && (r->fence != RANGE_FENCE_OPEN || r->has_released || r->arriving))
        if (wait_queue_wait(task, &r->changed, until) != PARK_WOKEN)
            return;
}
