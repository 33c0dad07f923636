/* txn_move.c: encodes and examines a move of key ranges. See txn_range.h. */
#include "base/arena.h"
#include "storage/kv_schema.h"
#include "storage/txn/entry/txn_range.h"

void txn_move_put(struct buf *out, const struct txn_move *move)
{
    buf_put_varint(out, move->files.source);
    buf_put_varint(out, move->target);
    buf_put_varint(out, move->files.release_index);
    buf_put_varint(out, move->epoch);

    buf_put_varint(out, move->files.tree_count);
    for (uint32_t t = 0; t < move->files.tree_count; t++) {
        const struct group_range_tree *tree = &move->files.trees[t];
        size_t begun = buf_begin_sized(out);
        kv_schema_encode(tree->schema, out);
        buf_end_sized(out, begun);

        buf_put_varint(out, tree->shard);
        buf_put_varint(out, tree->span_count);
        for (uint32_t i = 0; i < tree->span_count; i++)
            range_span_put(out, &tree->spans[i]);
    }

    buf_put_sized(out, move->history, move->history_len);
}

static uint32_t take_count(struct buf_reader *in)
{
    uint64_t count = buf_take_varint(in);
    in->bad |= count > buf_reader_left(in);
    return in->bad ? 0 : (uint32_t)count;
}

static bool precedes(const struct kv_span *a, const struct kv_span *b)
{
    return a->end && key_compare(a->end, a->end_len, b->start, b->start_len) <= 0;
}

static bool take_tree(struct buf_reader *in, struct arena *arena, struct group_range_tree *out)
{
    size_t len;
    struct kv_schema *schema;
    const uint8_t *bytes = buf_take_sized(in, &len);
    if (in->bad || kv_schema_decode(bytes, len, arena, &schema, NULL))
        return false;

    uint64_t shard = buf_take_varint(in);
    uint32_t count = take_count(in);
    struct kv_span *spans = arena_array(arena, struct kv_span, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        spans[i] = range_span_take(in);
        in->bad |= i && !precedes(&spans[i - 1], &spans[i]);
    }

    *out = (struct group_range_tree){schema, (uint16_t)shard, spans, count};
    return !in->bad && shard < schema->n_shards && schema->groups[shard];
}

bool txn_move_take(struct buf_reader *in, struct arena *arena, struct txn_move *out)
{
    out->files.source = (uint32_t)buf_take_varint(in);
    out->target = (uint32_t)buf_take_varint(in);
    out->files.release_index = buf_take_varint(in);
    out->epoch = (uint32_t)buf_take_varint(in);

    uint32_t count = take_count(in);
    struct group_range_tree *trees = arena_array(arena, struct group_range_tree, count + 1);
    for (uint32_t t = 0; t < count; t++)
        if (!take_tree(in, arena, &trees[t]))
            return false;
    out->files.trees = trees;
    out->files.tree_count = count;

    out->history = buf_take_sized(in, &out->history_len);
    return !in->bad && out->files.source && out->target;
}

bool txn_move_has_keys(const struct txn_move *move, storage_id storage, uint16_t shard,
                       const struct kv_span *span)
{
    for (uint32_t t = 0; move && t < move->files.tree_count; t++) {
        const struct group_range_tree *tree = &move->files.trees[t];
        if (tree->schema->id != storage || tree->shard != shard)
            continue;
        for (uint32_t i = 0; i < tree->span_count; i++)
            if (range_spans_overlap(&tree->spans[i], span))
                return true;
    }
    return false;
}

bool txn_move_has_table(const struct txn_move *move, storage_id table)
{
    for (uint32_t t = 0; move && t < move->files.tree_count; t++)
        if (move->files.trees[t].schema->home == table)
            return true;
    return false;
}

struct range_map txn_move_map(const struct txn_move *move, const struct group_range_tree *tree,
                              struct arena *arena)
{
    struct range_map map = range_map_make(tree->shard, tree->spans, tree->span_count, move->target,
                                          move->epoch, arena);
    if (move->files.source != move->target) {
        const uint32_t members[] = {move->files.source, move->target};
        map.members = arena_memdup(arena, members, sizeof members);
        map.member_count = 2;
    }
    return map;
}

struct range_map txn_move_root_map(const struct group_range_tree *tree, struct arena *arena)
{
    uint32_t root = tree->schema->groups[tree->shard];
    struct range_map map =
        range_map_make(tree->shard, &(struct kv_span){0}, 1, root, TXN_RANGE_ROOT_EPOCH, arena);
    map.members = arena_memdup(arena, &root, sizeof root);
    map.member_count = 1;
    return map;
}
