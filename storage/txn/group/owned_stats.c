/* owned_stats.c: weighs the ranges of a group's trees. */
#include "storage/txn/group/owned_stats.h"

#include <math.h>
#include <stdlib.h>

#include "storage/lsm/transfer/lsm_weigh.h"
#include "storage/txn/group/txn_group.h"

static void add_tree(void *out, uint64_t storage, uint16_t shard, struct lsm *lsm)
{
    struct tablet_id id = {storage, shard};
    buf_put(out, &id, sizeof id);
}

/* Only this core changes `served`, so it can list the tables without the lock. */
void owned_stats_list_trees(struct txn_group *g, struct buf *out)
{
    const struct intmap *tables = &g->ranges.served.tables;
    for (size_t i = 0; i < tables->entry_count; i++)
        if (tables->entries[i].value)
            group_tablet_each(g->group, tables->entries[i].key, add_tree, out);
}

static int compare_trees(const void *a, const void *b)
{
    const struct tablet_id *x = a, *y = b;
    if (x->storage != y->storage)
        return x->storage < y->storage ? -1 : 1;
    return x->shard - y->shard;
}

size_t owned_stats_sort_trees(struct buf *trees)
{
    struct tablet_id *ids = (struct tablet_id *)trees->data;
    size_t count = trees->len / sizeof *ids;
    if (!count)
        return 0;

    qsort(ids, count, sizeof *ids, compare_trees);
    size_t kept = 1;
    for (size_t i = 1; i < count; i++)
        if (compare_trees(&ids[kept - 1], &ids[i]) != 0)
            ids[kept++] = ids[i];
    return kept;
}

/* Returns the ranges of a tree, including those of other groups. */
static struct kv_ranges cut_tree(struct txn_group *g, const struct lsm *lsm, bool joins_neighbors,
                                 struct arena *arena)
{
    struct tablet_id id = lsm_id(lsm);
    struct kv_range all = {id.storage, id.shard, group_id(g->group)};
    const struct range_map *map = range_directory_lock(&g->ranges.served, id.storage);
    struct kv_ranges ranges = range_map_cut(map, &all, joins_neighbors, arena);
    range_directory_unlock(&g->ranges.served);
    return ranges;
}

int owned_stats_add_tablets(struct task *task, struct txn_group *g, struct lsm *lsm, bool is_rough,
                            struct arena *arena, struct buf *out, struct err *err)
{
    struct kv_ranges ranges = cut_tree(g, lsm, false, arena);
    uint32_t group = group_id(g->group);
    struct lsm_stats whole;
    lsm_stats_get(lsm, &whole);
    struct kv_range_stats tablet = {
        .table = lsm_schema(lsm)->home, .bytes = whole.bytes_est, .rows = whole.rows_est};

    uint32_t owned_count = 0;
    for (uint32_t i = 0; i < ranges.count; i++)
        owned_count += ranges.items[i].group == group;
    if (!owned_count)
        return 0;
    tablet.bytes /= owned_count;
    tablet.rows /= owned_count;

    struct lsm_snapshot *snapshot = ranges.count > 1 && !is_rough ? lsm_snapshot_take(lsm) : NULL;
    int code = 0;
    for (uint32_t i = 0; !code && i < ranges.count; i++) {
        tablet.range = ranges.items[i];
        if (tablet.range.group != group)
            continue;

        if (snapshot) {
            struct lsm_weight weight = {0};
            code = lsm_weigh(task, snapshot, &tablet.range.span, &weight, err);
            tablet.bytes = (uint64_t)ceil(weight.bytes);
            tablet.rows = (uint64_t)round(weight.versions * (double)(1 - whole.outdated_share));
        }
        buf_put(out, &tablet, sizeof tablet);
    }
    lsm_snapshot_release(snapshot);
    return code;
}

/* Weighs the group's own ranges, or the others. Returns 0 if a file is unreadable. */
static struct lsm_weight weigh_side(struct task *task, struct lsm_snapshot *snapshot,
                                    struct kv_ranges ranges, uint32_t group, bool is_own)
{
    struct lsm_weight sum = {0};
    struct err ignored; /* The tree reports and repairs a corrupt file itself. */
    for (const struct kv_range *r = ranges.items; r < ranges.items + ranges.count; r++)
        if ((r->group == group) == is_own && lsm_weigh(task, snapshot, &r->span, &sum, &ignored))
            return (struct lsm_weight){0};
    return sum;
}

struct owned_share owned_stats_find_share(struct task *task, struct txn_group *g, struct lsm *lsm)
{
    struct owned_share share = {1, 1};
    if (!owned_ranges_are_partial(g, lsm_id(lsm).storage))
        return share;

    struct arena arena;
    arena_init(&arena, NULL);
    struct kv_ranges ranges = cut_tree(g, lsm, true, &arena);
    uint32_t group = group_id(g->group);
    struct lsm_snapshot *snapshot = lsm_snapshot_take(lsm);

    /* A trimmed tree has no foreign keys, which is quickly found. */
    struct lsm_weight foreign = weigh_side(task, snapshot, ranges, group, false);
    if (foreign.bytes > 0) {
        struct lsm_weight own = weigh_side(task, snapshot, ranges, group, true);
        share.bytes = own.bytes / (own.bytes + foreign.bytes);
        share.rows = own.versions / (own.versions + foreign.versions);
    }

    lsm_snapshot_release(snapshot);
    arena_done(&arena);
    return share;
}
