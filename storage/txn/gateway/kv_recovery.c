/* kv_recovery.c: repeats the schema changes that a recovered Raft group has lost. */
#include "storage/kv_recovery.h"

#include "storage/kv_availability.h"
#include "storage/kv_temp.h"
#include "storage/txn/entry/txn_range.h"
#include "storage/txn/gateway/kv_groups.h"
#include "storage/txn/route/range_request.h"

enum { SCHEMAS_PER_ENTRY = 64 };

static bool lists_group(const uint32_t *groups, uint32_t count, uint32_t group)
{
    for (uint32_t i = 0; i < count; i++)
        if (groups[i] == group)
            return true;
    return false;
}

bool kv_schema_uses_group(struct kv *kv, const struct kv_schema *schema, uint32_t group)
{
    uint32_t groups[TXN_GROUP_ID_MAX];
    return !kv_is_temp(schema->id) &&
           lists_group(groups, kv_range_add_owners(kv, schema, groups, 0), group);
}

bool kv_schema_needs_group(struct kv *kv, const struct kv_schema *schema, uint32_t group)
{
    uint32_t groups[TXN_GROUP_ID_MAX];
    return !kv_is_temp(schema->id) &&
           lists_group(groups, kv_groups_with_trees(kv, schema, groups), group);
}

/* ---- moved tablets (ranges.md, N14) ---- */

static int learn_moves_of(struct task *task, void *kv, uint32_t index, struct err *err)
{
    uint32_t group = PLACE_DATA_GROUP_FIRST + index;
    if (!kv_group_has_quorum(kv, group))
        return 0;

    struct buf body = {0};
    uint64_t unused;
    buf_put_u8(&body, TXN_RANGE_ASK_REFRESH);
    buf_put_varint(&body, 0);
    return range_request_send(task, kv, group, &body, &unused, err);
}

int kv_learn_moves(struct task *task, struct kv *kv, struct err *err)
{
    return fan_out(task, "learn_moves", store_data_group_count(kv->store), learn_moves_of, kv, err);
}

/* Returns a move with the directory's map, and with a tree for each shard that it concerns. */
static struct txn_move describe_map(struct kv *kv, const struct kv_schema *schema,
                                    struct arena *arena)
{
    struct group_range_tree *trees = arena_array(arena, struct group_range_tree, schema->n_shards);
    struct txn_move move = {.files.trees = trees};
    struct buf encoded = {0};
    const struct range_map *map = range_directory_lock(&kv->directory, schema->id);
    range_map_put(&encoded, map, 0);
    for (uint32_t shard = 0, at = 0; shard < schema->n_shards; shard++) {
        bool is_known = map->member_count > 0 || (at && map->bounds[at - 1].epoch);
        for (; at < map->bound_count && map->bounds[at].shard == shard; at++)
            is_known = true;
        if (is_known)
            trees[move.files.tree_count++] = (struct group_range_tree){schema, (uint16_t)shard};
    }
    range_directory_unlock(&kv->directory);

    move.history = arena_memdup(arena, encoded.data, encoded.len);
    move.history_len = encoded.len;
    buf_done(&encoded);
    return move;
}

/* The other groups get the map too, because one of them may have been recovered without what this
 * one knows. */
static int reconcile_map(struct task *task, struct kv *kv, uint32_t group,
                         const struct kv_schema *schema, struct err *err)
{
    struct arena arena;
    arena_init(&arena, NULL);
    struct txn_move move = describe_map(kv, schema, &arena);
    uint32_t groups[TXN_GROUP_ID_MAX], count = kv_groups_with_trees(kv, schema, groups);
    move.files.source = group;

    int code = 0;
    for (uint32_t i = 0; !code && move.files.tree_count && i < count; i++) {
        move.target = groups[i];
        bool is_involved = kv_range_has_moved(kv, schema->id) && kv_group_has_quorum(kv, groups[i]);
        if (move.target != group && !is_involved)
            continue;

        struct buf entry = {0};
        struct txn_answer answer;
        uint8_t status;
        txn_range_encode(&entry, TXN_RANGE_RECONCILE, 0, &move);
        code = txn_send_command(task, kv, move.target, &entry, 0, &answer, &status, err);
        if (!code && status != TXN_OK)
            code = err_set(err, ERR_SYSTEM_ERROR, "group %u did not answer", move.target);
        buf_done(&entry);
    }
    arena_done(&arena);
    return code;
}

/* ---- root tablets ---- */

static void put_creation(struct buf *command, const struct kv_schema *schema)
{
    struct buf bytes = {0};
    kv_schema_encode(schema, &bytes);
    txn_item_put(command, &(struct txn_item){.storage = schema->id,
                                             .shard = LOCK_SHARD_CHANGES,
                                             .mode = TXN_MADE_UNNOTED,
                                             .op = LOCK_OP_CREATE,
                                             .data = bytes.data,
                                             .data_len = (uint32_t)bytes.len});
    buf_done(&bytes);
}

/* The entry needs no locks, because it leaves a tablet alone that has this schema or a newer one.
 */
static int commit_creations(struct task *task, struct kv *kv, uint32_t group,
                            const struct kv_schema *const *schemas, uint32_t count, struct err *err)
{
    struct kv_txn *txn = kv_txn_begin(kv, &(struct kv_txn_options){.class_ = TASK_TXN});
    struct txn_command head = {
        .kind = TXN_COMMIT, .txn = txn->id, .ts = hlc_now(kv->hlc), .n_items = count};
    struct buf command = {0};
    struct txn_answer answer = {0};
    uint8_t status;
    txn_command_begin(&command, &head, NULL);
    for (uint32_t i = 0; i < count; i++)
        put_creation(&command, schemas[i]);
    int code = txn_send_command(task, kv, group, &command, 0, &answer, &status, err);
    buf_done(&command);
    kv_abort(task, txn);
    if (!code && (status != TXN_OK || answer.verdict != TXN_COMMITTED))
        return err_set(err, ERR_SYSTEM_ERROR, "group %u did not create its tablets", group);
    return code;
}

int kv_ensure_tablets(struct task *task, struct kv *kv, uint32_t group,
                      const struct kv_schema *const *schemas, size_t count, struct err *err)
{
    /* The maps come first, because a root tree without one would own all keys. */
    for (size_t i = 0; i < count; i++, task_tick(task, 1))
        if (reconcile_map(task, kv, group, schemas[i], err))
            return err->code;

    for (; count > SCHEMAS_PER_ENTRY; count -= SCHEMAS_PER_ENTRY, schemas += SCHEMAS_PER_ENTRY)
        if (commit_creations(task, kv, group, schemas, SCHEMAS_PER_ENTRY, err))
            return err->code;
    return commit_creations(task, kv, group, schemas, (uint32_t)count, err);
}
