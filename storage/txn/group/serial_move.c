/* serial_move.c: selects the predicate locks of a move in the source, and adds them to the target.
 */
#include "storage/txn/group/serial_move.h"

#include "storage/txn/group/serial_image.h"

static void list_move(struct serial_txn *txn, const struct txn_move *move)
{
    uint8_t id[SERIAL_MOVE_BYTES];
    store_le32(id, move->target);
    store_le32(id + sizeof(uint32_t), move->files.source);
    store_le64(id + 2 * sizeof(uint32_t), move->files.release_index);

    for (size_t at = 0; at < txn->moves.len; at += sizeof id)
        if (memcmp(txn->moves.data + at, id, sizeof id) == 0)
            return;
    buf_put(&txn->moves, id, sizeof id);
}

/* ---- in the source ---- */

static struct span_set collect_keys(const struct group_range_tree *trees, uint32_t count)
{
    struct span_set keys = {0};
    for (uint32_t t = 0; t < count; t++)
        for (uint32_t i = 0; i < trees[t].span_count; i++)
            span_set_add(&keys, trees[t].schema->id, &trees[t].spans[i], 0);
    return keys;
}

/* The writes of a running transaction have row locks, so they are not among the keys (N5). */
bool serial_move_carries(const struct txn_move *move, const struct serial_txn *txn)
{
    if (txn->phase != SERIAL_ENROLLED)
        return false;

    for (uint32_t t = 0; t < move->files.tree_count; t++) {
        const struct group_range_tree *tree = &move->files.trees[t];
        for (uint32_t i = 0; i < tree->span_count; i++)
            if (span_set_has(&txn->reads, tree->schema->id, &tree->spans[i]))
                return true;
    }
    return txn->has_fragments;
}

static struct span_set select_locks(const struct span_set *locks, const struct span_set *keys)
{
    struct span_set selected = {0};
    for (uint32_t i = 0; i < locks->n; i++) {
        struct span_set one = {.ranges = &locks->ranges[i], .n = 1};
        if (span_sets_overlap(&one, keys))
            span_set_add_all(&selected, &one);
    }
    return selected;
}

static hlc_time find_floor(const struct serial_table *table, const struct group_range_tree *tree)
{
    struct serial_txn reader = {.reads = collect_keys(tree, 1)};
    hlc_time floor = serial_table_floor(table, &reader);
    span_set_done(&reader.reads);

    /* A DEFERRABLE transaction may have read any key, and may not know the target (V12). */
    return floor > table->safe_snapshot ? floor : table->safe_snapshot;
}

void serial_move_export(struct serial_table *table, const struct txn_move *move, struct buf *out)
{
    struct span_set keys = collect_keys(move->files.trees, move->files.tree_count);
    struct serial_table part;
    serial_table_init(&part);
    part.untracked_ts = table->untracked_ts;
    part.expects_late = table->expects_late || !list_is_empty(&table->open);

    list_each(struct serial_txn, txn, &table->open, link)
    {
        if (!serial_move_carries(move, txn))
            continue;
        list_move(txn, move);
        serial_table_append(&part, &(struct serial_txn){.id = txn->id,
                                                        .read_only = txn->read_only,
                                                        .has_fragments = txn->has_fragments,
                                                        .since = txn->since,
                                                        .snapshot = txn->snapshot,
                                                        .reads = select_locks(&txn->reads, &keys)});
    }

    list_each(struct serial_txn, txn, &table->ended, link)
    {
        struct serial_txn copy = *txn;
        copy.moves = (struct buf){0};
        copy.reads = select_locks(&txn->reads, &keys);
        copy.writes = select_locks(&txn->writes, &keys);
        if (copy.reads.n || copy.writes.n)
            serial_table_append(&part, &copy);
    }

    for (uint32_t t = 0; t < move->files.tree_count; t++)
        buf_put_varint(out, find_floor(table, &move->files.trees[t]));
    serial_image_put(&part, out);
    serial_table_clear(&part);
    span_set_done(&keys);
}

/* ---- in the target ---- */

static struct serial_txn *add_running(struct serial_table *table, const struct serial_txn *carried,
                                      hlc_time now)
{
    struct serial_txn *txn = serial_find(table, &carried->id);
    if (!txn) {
        txn = serial_enroll(table, &carried->id, carried->read_only, now, carried->since);
        txn->snapshot = carried->snapshot;
        txn->asked_ns = SERIAL_ASK_SOON; /* It may have been rolled back in the meantime. */
    }

    if (txn->snapshot == SERIAL_NEVER)
        txn->snapshot = carried->snapshot;
    txn->has_fragments |= carried->has_fragments;
    span_set_add_all(&txn->reads, &carried->reads);
    return txn;
}

bool serial_move_import(struct serial_table *table, const struct txn_move *move,
                        struct buf_reader in, hlc_time now)
{
    for (uint32_t t = 0; t < move->files.tree_count; t++) {
        hlc_time floor = buf_take_varint(&in);
        if (move->files.trees[t].span_count && floor > table->floor)
            serial_table_raise_for(table, move->files.trees[t].schema->id, floor);
    }

    struct serial_table part;
    serial_table_init(&part);
    if (!serial_image_take(&part, in))
        return false;

    if (table->untracked_ts < part.untracked_ts)
        table->untracked_ts = part.untracked_ts;
    table->expects_late |= part.expects_late;
    list_each(struct serial_txn, carried, &part.open, link)
    {
        list_move(add_running(table, carried, now), move);
    }
    serial_table_merge_ended(table, &part);
    serial_table_clear(&part);
    return true;
}
