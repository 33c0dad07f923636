/* txn_range.c: applies the log entries that split, merge and move key ranges. */
#include "storage/txn/entry/txn_range.h"

#include <assert.h>

#include "base/arena.h"
#include "storage/tablet/recovery_record.h"
#include "storage/txn/entry/txn_apply.h"
#include "storage/txn/entry/txn_hold.h"
#include "storage/txn/entry/txn_range_history.h"

/* ---- the state store ---- */

static bool find_value(const struct group *group, const void *key, size_t key_len,
                       struct buf_reader *out)
{
    const uint8_t *value;
    size_t len;
    if (!group_state_get(group, key, key_len, &value, &len))
        return false;
    *out = buf_reader_of(value, len);
    return true;
}

/* The map is valid until the state store changes. */
static struct range_map find_map(const struct group *group, storage_id storage, struct arena *arena)
{
    uint8_t key[TXN_KEY_MAX];
    struct buf_reader in;
    if (!find_value(group, key, txn_key_storage(key, 'T', storage), &in))
        return (struct range_map){0};

    struct range_map map = range_map_take(&in, arena);
    assert(!in.bad);
    return map;
}

static void change_map(struct group_apply *apply, storage_id storage, struct range_map news,
                       struct arena *arena)
{
    struct range_map known = find_map(group_apply_group(apply), storage, arena), merged;
    if (!range_map_merge(&known, &news, 0, arena, &merged))
        return;

    uint8_t key[TXN_KEY_MAX];
    struct buf value = {0};
    range_map_put(&value, &merged, 0);
    group_state_put(apply, key, txn_key_storage(key, 'T', storage), value.data, value.len);
    buf_done(&value);
}

void txn_range_drop(struct group_apply *apply, storage_id storage)
{
    uint8_t key[TXN_KEY_MAX];
    group_state_del(apply, key, txn_key_storage(key, 'T', storage));
}

/* The value of 'O'. */
struct outgoing {
    bool is_confirmed;
    hlc_time threshold;
    const uint8_t *storages;
    size_t storages_len;
    struct buf_reader move;
};

static bool find_outgoing(const struct group *group, struct outgoing *out)
{
    if (!find_value(group, "O", 1, &out->move))
        return false;
    out->is_confirmed = buf_take_u8(&out->move);
    out->threshold = buf_take_le64(&out->move);
    out->storages = buf_take_sized(&out->move, &out->storages_len);
    return true;
}

static void put_outgoing(struct group_apply *apply, const struct txn_move *move, bool is_confirmed,
                         hlc_time threshold)
{
    struct buf value = {0};
    buf_put_u8(&value, is_confirmed);
    buf_put_le64(&value, threshold);
    buf_put_varint(&value, move->files.tree_count * sizeof(storage_id));
    for (uint32_t t = 0; t < move->files.tree_count; t++)
        buf_put_le64(&value, move->files.trees[t].schema->id);
    txn_move_put(&value, move);

    group_state_put(apply, "O", 1, value.data, value.len);
    buf_done(&value);
}

enum txn_move_phase txn_range_find_outgoing(const struct group *group, struct arena *arena,
                                            struct txn_move *out)
{
    struct outgoing outgoing;
    *out = (struct txn_move){0};
    if (!find_outgoing(group, &outgoing))
        return TXN_MOVE_NONE;

    size_t len = buf_reader_left(&outgoing.move);
    struct buf_reader in = buf_reader_of(arena_memdup(arena, outgoing.move.at, len), len);
    bool is_valid = txn_move_take(&in, arena, out);
    assert(is_valid);
    return outgoing.is_confirmed ? TXN_MOVE_CONFIRMED : TXN_MOVE_RELEASED;
}

hlc_time txn_range_frozen_threshold(const struct group *group, storage_id storage)
{
    struct outgoing outgoing;
    if (!find_outgoing(group, &outgoing))
        return HLC_MAX;
    for (size_t at = 0; at < outgoing.storages_len; at += sizeof storage)
        if (load_le64(outgoing.storages + at) == storage)
            return outgoing.threshold;
    return HLC_MAX;
}

enum txn_move_phase txn_range_phase_of(const struct group *group, storage_id storage)
{
    struct outgoing outgoing;
    if (!find_outgoing(group, &outgoing) || txn_range_frozen_threshold(group, storage) == HLC_MAX)
        return TXN_MOVE_NONE;
    return outgoing.is_confirmed ? TXN_MOVE_CONFIRMED : TXN_MOVE_RELEASED;
}

struct range_map txn_range_served_map(const struct group *group, storage_id storage,
                                      struct arena *arena)
{
    struct range_map map = find_map(group, storage, arena);
    struct txn_move move = {0};
    if (txn_range_phase_of(group, storage) == TXN_MOVE_RELEASED)
        txn_range_find_outgoing(group, arena, &move);

    for (uint32_t t = 0; t < move.files.tree_count; t++) {
        const struct group_range_tree *tree = &move.files.trees[t];
        if (tree->schema->id != storage)
            continue;
        struct range_map known = map, news = txn_move_map(&move, tree, arena);
        range_map_merge(&known, &news, 0, arena, &map);
    }
    return map;
}

bool txn_range_is_releasing(const struct group *group, raft_index release_index)
{
    struct outgoing outgoing;
    if (!find_outgoing(group, &outgoing))
        return false;

    /* This is called for each tree, so it must not decode them all. */
    (void)buf_take_varint(&outgoing.move); /* The source. */
    (void)buf_take_varint(&outgoing.move); /* The target. */
    return buf_take_varint(&outgoing.move) == release_index;
}

bool txn_range_keeps_keys(const struct group *group, const struct txn_move *move)
{
    struct arena arena;
    struct txn_move outgoing;
    arena_init(&arena, NULL);
    txn_range_find_outgoing(group, &arena, &outgoing);

    bool keeps = false;
    for (uint32_t t = 0; t < move->files.tree_count; t++) {
        const struct group_range_tree *tree = &move->files.trees[t];
        for (uint32_t i = 0; i < tree->span_count; i++)
            keeps |= txn_move_has_keys(&outgoing, tree->schema->id, tree->shard, &tree->spans[i]);
    }
    arena_done(&arena);
    return keeps;
}

/* Returns whether a tree's map already has this move or later ones. */
static bool knows_move(const struct group *group, const struct txn_move *move)
{
    struct arena arena;
    bool is_known = false;
    arena_init(&arena, NULL);
    for (uint32_t t = 0; t < move->files.tree_count; t++) {
        const struct group_range_tree *tree = &move->files.trees[t];
        struct range_map known = find_map(group, tree->schema->id, &arena), merged;
        struct range_map news = txn_move_map(move, tree, &arena);
        is_known |= tree->span_count && !range_map_merge(&known, &news, 0, &arena, &merged);
    }
    arena_done(&arena);
    return is_known;
}

raft_index txn_range_find_adoption(const struct group *group, const struct txn_move *move)
{
    uint8_t key[TXN_KEY_MAX];
    struct buf_reader in;
    if (find_value(group, key, txn_key_storage(key, 'E', move->files.source), &in) &&
        buf_take_le64(&in) >= move->files.release_index)
        return buf_take_le64(&in);

    /* A recovered group may have lost the entry, and got the keys back without rows (N14). */
    raft_index epoch_start = group_applied(group) >> RECOVERY_INDEX_SHIFT << RECOVERY_INDEX_SHIFT;
    return epoch_start && knows_move(group, move) ? epoch_start : 0;
}

hlc_time txn_range_find_adopted_ts(const struct group *group)
{
    struct group_state_iter it;
    struct group_state_item item;
    hlc_time newest = 0;
    group_state_seek(group, &it, "E", 1, NULL, 0);
    while (group_state_next(&it, &item)) {
        hlc_time ts = load_le64(item.value + 2 * sizeof(raft_index));
        newest = ts > newest ? ts : newest;
    }
    return newest;
}

bool txn_range_kept_spans(const struct group *group, uint64_t storage, uint16_t shard,
                          struct arena *arena, const struct kv_span **spans, uint32_t *count)
{
    struct range_map map = find_map(group, storage, arena);
    if (!map.bound_count)
        return false;

    struct txn_move outgoing = {0};
    if (txn_range_phase_of(group, storage) != TXN_MOVE_NONE)
        txn_range_find_outgoing(group, arena, &outgoing);
    struct kv_range whole = {storage, shard, group_id(group)};
    struct kv_ranges tablets = range_map_cut(&map, &whole, false, arena);

    struct kv_span *kept = arena_array(arena, struct kv_span, tablets.count);
    *spans = kept;
    *count = 0;
    for (const struct kv_range *r = tablets.items; r < tablets.items + tablets.count; r++)
        if (r->group == whole.group || txn_move_has_keys(&outgoing, storage, shard, &r->span))
            kept[(*count)++] = r->span;
    return true;
}

/* ---- the entries ---- */

struct applying {
    struct group_apply *apply;
    const struct group *group;
    const struct txn_command *command;
    struct txn_move move;
    struct arena arena;
};

/* Gives the move an epoch above all that its tables have here. Returns false if another entry has
 * overtaken it, so that the group does not own all its keys. */
static bool choose_epoch(struct applying *a)
{
    uint32_t last = TXN_RANGE_ROOT_EPOCH, self = group_id(a->group);
    for (uint32_t t = 0; t < a->move.files.tree_count; t++) {
        const struct group_range_tree *tree = &a->move.files.trees[t];
        struct range_map map = find_map(a->group, tree->schema->id, &a->arena);
        uint32_t epoch = range_map_last_epoch(&map);
        last = epoch > last ? epoch : last;

        struct kv_range range = {.shard = tree->shard, .group = tree->schema->groups[tree->shard]};
        for (uint32_t i = 0; i < tree->span_count; i++) {
            range.span = tree->spans[i];
            if (range_map_find_owner(&map, &range) != self)
                return false;
        }
    }
    a->move.epoch = last + 1;
    return !txn_range_keeps_keys(a->group, &a->move);
}

static void assign_to_target(struct applying *a)
{
    for (uint32_t t = 0; t < a->move.files.tree_count; t++) {
        const struct group_range_tree *tree = &a->move.files.trees[t];
        change_map(a->apply, tree->schema->id, txn_move_map(&a->move, tree, &a->arena), &a->arena);
    }
}

static void note_changes(struct applying *a)
{
    for (uint32_t t = 0; t < a->move.files.tree_count; t++) {
        const struct group_range_tree *tree = &a->move.files.trees[t];
        if (tree->span_count)
            group_range_note_change(a->apply, tree->schema->id, tree->shard);
    }
}

static bool apply_define(struct applying *a)
{
    if (!choose_epoch(a))
        return false;
    assign_to_target(a);
    note_changes(a);
    return true;
}

static bool apply_release(struct applying *a)
{
    struct outgoing earlier;
    if (find_outgoing(a->group, &earlier) || !choose_epoch(a))
        return false;
    for (uint32_t t = 0; t < a->move.files.tree_count; t++)
        if (txn_range_history_is_pinned(a->group, a->move.files.trees[t].schema->id))
            return false;

    struct buf history = {0};
    txn_range_history_put(&history, a->group, &a->move);
    a->move.history = history.data;
    a->move.history_len = history.len;
    a->move.files.release_index = a->command->index;
    put_outgoing(a->apply, &a->move, false, group_gc_threshold(a->group));
    buf_done(&history);
    return true;
}

static bool apply_adopt(struct applying *a, struct txn_answer *answer)
{
    answer->first = txn_range_find_adoption(a->group, &a->move);
    if (answer->first)
        return true;
    if (txn_range_keeps_keys(a->group, &a->move) || !group_range_adopt(a->apply, &a->move.files))
        return false;

    for (uint32_t t = 0; t < a->move.files.tree_count; t++) {
        const struct group_range_tree *tree = &a->move.files.trees[t];
        change_map(a->apply, tree->schema->id, txn_move_root_map(tree, &a->arena), &a->arena);
    }
    assign_to_target(a);
    note_changes(a);
    txn_range_history_inherit(a->apply, &a->move, answer);

    uint8_t key[TXN_KEY_MAX], value[2 * sizeof(raft_index) + sizeof(hlc_time)];
    store_le64(value, a->move.files.release_index);
    store_le64(value + sizeof(raft_index), a->command->index);
    store_le64(value + 2 * sizeof(raft_index), a->command->ts);
    group_state_put(a->apply, key, txn_key_storage(key, 'E', a->move.files.source), value,
                    sizeof value);

    answer->first = a->command->index;
    answer->ts = a->command->ts;
    return true;
}

/* Replaces the entry's move, which has only a release index, by the outgoing one. Returns whether
 * that is the same move, and is in this phase. */
static bool load_outgoing(struct applying *a, enum txn_move_phase phase)
{
    raft_index release_index = a->move.files.release_index;
    return txn_range_find_outgoing(a->group, &a->arena, &a->move) == phase &&
           a->move.files.release_index == release_index;
}

static bool apply_confirm(struct applying *a)
{
    struct outgoing outgoing;
    if (!load_outgoing(a, TXN_MOVE_RELEASED) || !find_outgoing(a->group, &outgoing))
        return false;
    put_outgoing(a->apply, &a->move, true, outgoing.threshold);
    assign_to_target(a);
    return true;
}

static bool apply_forget(struct applying *a)
{
    if (!load_outgoing(a, TXN_MOVE_CONFIRMED))
        return false;
    group_state_del(a->apply, "O", 1);
    note_changes(a);
    return true;
}

static bool apply_reconcile(struct applying *a)
{
    struct buf_reader in = buf_reader_of(a->move.history, a->move.history_len);
    struct range_map news = range_map_take(&in, &a->arena);
    if (in.bad || !a->move.files.tree_count)
        return false;

    /* Any other member without a map has dropped the table meanwhile. */
    storage_id storage = a->move.files.trees[0].schema->id;
    bool is_recovered = group_applied(a->group) >> RECOVERY_INDEX_SHIFT;
    if (!is_recovered && !find_map(a->group, storage, &a->arena).member_count)
        return false;

    change_map(a->apply, storage, news, &a->arena);
    for (uint32_t t = 0; t < a->move.files.tree_count; t++) {
        const struct group_range_tree *tree = &a->move.files.trees[t];
        change_map(a->apply, storage, txn_move_root_map(tree, &a->arena), &a->arena);
        if (a->move.files.source == a->move.target)
            group_tablet_create(a->apply, tree->schema, tree->shard);
        if (group_tablet(a->group, storage, tree->shard))
            group_range_note_change(a->apply, storage, tree->shard);
    }

    /* The rows of a lost ADOPT can be older than a mark that the group still has. */
    if (a->move.files.source == a->move.target)
        txn_hold_restrict_marks(a->apply, buf_reader_of(NULL, 0), HLC_MAX);
    return true;
}

/* A late copy of the entry has an old epoch, or finds the table committed or dropped. */
static bool apply_assign(struct applying *a)
{
    const struct group_range_tree *tree = a->move.files.trees;
    struct txn_bulk bulk;
    if (a->move.files.tree_count != 1 || !txn_state_bulk(a->group, tree->schema->id, &bulk) ||
        bulk.filling == TXN_BULK_DROPPED)
        return false;

    change_map(a->apply, tree->schema->id, txn_move_root_map(tree, &a->arena), &a->arena);
    assign_to_target(a);
    group_tablet_create(a->apply, tree->schema, tree->shard);
    note_changes(a);
    return true;
}

static bool apply_step(struct applying *a, struct txn_answer *answer)
{
    struct buf_reader in = a->command->items;
    switch (txn_move_take(&in, &a->arena, &a->move) ? a->command->session : 0) {
    case TXN_RANGE_DEFINE:
        return apply_define(a);
    case TXN_RANGE_RELEASE:
        return apply_release(a);
    case TXN_RANGE_ADOPT:
        return apply_adopt(a, answer);
    case TXN_RANGE_CONFIRM:
        return apply_confirm(a);
    case TXN_RANGE_FORGET:
        return apply_forget(a);
    case TXN_RANGE_ASSIGN:
        return apply_assign(a);
    case TXN_RANGE_RECONCILE:
        return apply_reconcile(a);
    default:
        group_apply_refuse(a->apply, "a change of key ranges");
        return false;
    }
}

void txn_range_apply(struct group_apply *apply, const struct txn_command *command,
                     struct txn_answer *answer)
{
    struct applying a = {apply, group_apply_group(apply), command};
    arena_init(&a.arena, NULL);
    answer->verdict = apply_step(&a, answer) ? TXN_DONE : TXN_STALE;
    arena_done(&a.arena);
}

void txn_range_encode(struct buf *out, enum txn_range_step step, hlc_time ts,
                      const struct txn_move *move)
{
    txn_command_begin(out, &(struct txn_command){.kind = TXN_RANGE, .session = step, .ts = ts},
                      NULL);
    txn_move_put(out, move);
}

bool txn_range_adopts(const uint8_t *bytes, size_t size)
{
    struct txn_command command;
    return size > 1 && bytes[1] == TXN_RANGE && txn_command_decode(bytes, size, &command) &&
           command.session == TXN_RANGE_ADOPT;
}
