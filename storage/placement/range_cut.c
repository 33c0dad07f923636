/* range_cut.c: orders a group's tablets by how little their departure costs, and cuts that list. */
#include "storage/placement/range_cut.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>

#include "storage/kv_schema.h"

/* Tablets leave in this order. */
enum tier {
    TIER_COLD,
    TIER_SCATTERED, /* Every insert into the table writes somewhere in this index. */
    TIER_IDLE_END,  /* The end of a shard, which may be a whole small table. */
    TIER_USED_END,
};

/* A tablet, with the same keys of the trees that follow it. */
struct slice {
    const struct range_tree *trees; /* The first one has the tablet. */
    uint32_t tree_count;
    const struct kv_range_stats *tablet;
    enum tier tier;
    double position; /* The fraction of its tree that is older. */
    double bytes;
    double amount; /* Its bytes or its load, depending on the cause. */
};

struct cutter {
    enum range_cause cause;
    struct arena *arena;
    struct slice *slices;
    uint32_t slice_count;
};

static int compare_numbers(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static uint16_t shard_of(const struct range_tree *tree)
{
    return tree->tablets[0].range.shard;
}

static bool is_unsplit(const struct range_tree *tree)
{
    return !tree->tablets[0].range.span.start_len && !tree->tablets[0].range.span.end;
}

/* Returns whether ascending values are inserted into this tablet. */
static bool is_end(const struct range_tree *tree, const struct kv_range_stats *tablet)
{
    return tree->schema->key[0].desc ? !tablet->range.span.start_len : !tablet->range.span.end;
}

/* ---- listing the slices ---- */

struct traffic {
    double reads, writes, end_writes;
};

static struct traffic sum_traffic(const struct range_tree *tree)
{
    struct traffic sum = {0};
    for (uint32_t i = 0; i < tree->tablet_count; i++) {
        sum.reads += tree->tablets[i].reads;
        sum.writes += tree->tablets[i].writes;
        sum.end_writes += is_end(tree, &tree->tablets[i]) ? tree->tablets[i].writes : 0;
    }
    return sum;
}

static enum tier rank_tablet(const struct cutter *c, const struct range_tree *tree,
                             const struct traffic *traffic, const struct kv_range_stats *tablet)
{
    /* The writes to a hashed table are spread anyway. A copy relieves it of load. */
    if (is_unsplit(tree) && tree->schema->n_shards > 1 && c->cause != RANGE_CAUSE_LOAD)
        return TIER_COLD;
    if (is_end(tree, tablet))
        return tablet->reads + tablet->writes > 0 ? TIER_USED_END : TIER_IDLE_END;
    if (tree->has_family_key || tree->schema->id == tree->schema->home)
        return TIER_COLD;

    bool is_correlated =
        traffic->writes > 0 ? 4 * traffic->end_writes >= 3 * traffic->writes : tree->is_correlated;
    bool sheds_reads = c->cause == RANGE_CAUSE_LOAD && traffic->reads > 4 * traffic->writes;
    return is_correlated || sheds_reads ? TIER_COLD : TIER_SCATTERED;
}

/* The trees after the first are assumed to be distributed like it. */
static void add_slices(struct cutter *c, const struct range_tree *trees, uint32_t tree_count)
{
    double bytes = 0;
    double load = 0;
    for (uint32_t i = 0; i < tree_count; i++) {
        struct traffic traffic = sum_traffic(&trees[i]);
        bytes += (double)trees[i].bytes;
        load += traffic.reads + traffic.writes;
    }

    struct traffic own = sum_traffic(trees);
    double below = 0;
    for (uint32_t i = 0; i < trees->tablet_count; i++) {
        const struct kv_range_stats *tablet = &trees->tablets[i];
        double share = (double)(tablet->bytes + 1) / (double)(trees->bytes + trees->tablet_count);
        double load_share = own.reads + own.writes > 0
                                ? (tablet->reads + tablet->writes) / (own.reads + own.writes)
                                : share;
        double middle = below + (share / 2);
        c->slices[c->slice_count++] = (struct slice){
            .trees = trees,
            .tree_count = tree_count,
            .tablet = tablet,
            .tier = rank_tablet(c, trees, &own, tablet),
            .position = trees->schema->key[0].desc ? 1 - middle : middle,
            .bytes = share * bytes,
            .amount = c->cause == RANGE_CAUSE_LOAD ? load_share * load : share * bytes};
        below += share;
    }
}

/* Returns a number that is equal for trees that encode the family's column alike, or 0. */
static uint64_t encoding_of(const struct range_tree *tree)
{
    struct key_part part = kv_schema_key_part(tree->schema, 0);
    uint64_t scale = (uint16_t)part.dec_scale;
    return tree->has_family_key ? scale << 16U | (uint64_t)part.desc << 8U | part.kind : 0;
}

static int compare_families(const struct range_tree *a, const struct range_tree *b)
{
    int order = compare_numbers(a->family, b->family);
    return order ? order : compare_numbers(shard_of(a), shard_of(b));
}

static int compare_trees(const void *left, const void *right)
{
    const struct range_tree *a = left;
    const struct range_tree *b = right;
    int order = compare_families(a, b);
    order = order ? order : compare_numbers(encoding_of(b), encoding_of(a));
    order = order ? order : compare_numbers(b->bytes, a->bytes);
    return order ? order : compare_numbers(a->schema->id, b->schema->id);
}

/* Adds one shard of a family. It moves as a whole unless one of its trees has been split. */
static void add_family(struct cutter *c, const struct range_tree *trees, uint32_t count)
{
    bool is_one_piece = true;
    for (uint32_t i = 0; i < count; i++) {
        if (trees[i].is_fixed)
            return;
        is_one_piece &= is_unsplit(&trees[i]);
    }

    for (uint32_t end = 0; end < count;) {
        uint32_t first = end++;
        uint64_t encoding = encoding_of(&trees[first]);
        while (end < count && (is_one_piece || (encoding && encoding_of(&trees[end]) == encoding)))
            end++;
        add_slices(c, trees + first, end - first);
    }
}

static int compare_ranges(const void *left, const void *right)
{
    const struct kv_range *a = left;
    const struct kv_range *b = right;
    int order = compare_numbers(a->storage, b->storage);
    order = order ? order : compare_numbers(a->shard, b->shard);
    return order ? order
                 : key_compare(a->span.start, a->span.start_len, b->span.start, b->span.start_len);
}

static int compare_slices(const void *left, const void *right)
{
    const struct slice *a = left;
    const struct slice *b = right;
    int order = compare_numbers(a->tier, b->tier);
    order = order ? order : compare_numbers(shard_of(a->trees), shard_of(b->trees));
    order = order ? order : compare_numbers(a->trees->set, b->trees->set);
    /* Each scattered index that has left adds a group to commits, so they leave one by one. */
    if (!order && a->tier == TIER_COLD)
        order = (a->position > b->position) - (a->position < b->position);
    return order ? order : compare_ranges(&a->tablet->range, &b->tablet->range);
}

static void list_slices(struct cutter *c, const struct range_trees *all)
{
    uint32_t tablet_count = 0;
    for (uint32_t i = 0; i < all->count; i++)
        tablet_count += all->items[i].tablet_count;
    c->slices = arena_array(c->arena, struct slice, tablet_count);

    struct range_tree *trees = arena_memdup(c->arena, all->items, all->count * sizeof *trees);
    qsort(trees, all->count, sizeof *trees, compare_trees);
    for (uint32_t end = 0; end < all->count;) {
        uint32_t first = end++;
        while (end < all->count && !compare_families(&trees[first], &trees[end]))
            end++;
        add_family(c, trees + first, end - first);
    }
    qsort(c->slices, c->slice_count, sizeof *c->slices, compare_slices);
}

/* ---- cutting ---- */

static uint32_t measure_first_column(const struct kv_schema *schema, const uint8_t *key,
                                     uint32_t len)
{
    bool is_valid = false;
    uint32_t column_len = len ? kv_schema_prefix_len(schema, 1, key, len, &is_valid) : 0;
    return is_valid ? column_len : len;
}

static void put_ranges(const struct slice *slice, struct buf *ranges)
{
    buf_put(ranges, &slice->tablet->range, sizeof(struct kv_range));

    struct kv_span shared = slice->tablet->range.span;
    shared.start_len = measure_first_column(slice->trees->schema, shared.start, shared.start_len);
    shared.end_len = measure_first_column(slice->trees->schema, shared.end, shared.end_len);
    for (uint32_t i = 1; i < slice->tree_count; i++) {
        for (uint32_t k = 0; k < slice->trees[i].tablet_count; k++) {
            struct kv_range range = slice->trees[i].tablets[k].range;
            if (range_plan_intersect(&range.span, &shared))
                buf_put(ranges, &range, sizeof range);
        }
    }
}

static struct range_part make_part(const struct cutter *c, uint32_t first, uint32_t end)
{
    struct buf ranges = {0};
    struct range_part part = {0};
    for (uint32_t i = first; i < end; i++) {
        put_ranges(&c->slices[i], &ranges);
        part.bytes += (uint64_t)c->slices[i].bytes;
    }

    part.ranges.items = arena_memdup(c->arena, ranges.data, ranges.len);
    part.ranges.count = (uint32_t)(ranges.len / sizeof(struct kv_range));
    qsort(part.ranges.items, part.ranges.count, sizeof(struct kv_range), compare_ranges);
    buf_done(&ranges);
    return part;
}

/* Drops the slices that must stay, and returns the amount of the others. */
static double keep_leaving(struct cutter *c, double total, double equal_part)
{
    double cold = 0;
    for (uint32_t i = 0; i < c->slice_count && c->slices[i].tier == TIER_COLD; i++)
        cold += c->slices[i].amount;
    bool needs_all_tiers = c->cause == RANGE_CAUSE_SIZE && cold < equal_part / 2;

    double leaving = 0;
    uint32_t count = 0;
    for (const struct slice *s = c->slices; s < c->slices + c->slice_count; s++) {
        if (total - leaving - s->amount < equal_part / 2)
            continue;
        bool has_enough = leaving + (s->amount / 2) > total - equal_part;
        if (has_enough || (s->tier != TIER_COLD && !needs_all_tiers))
            break;
        leaving += s->amount;
        c->slices[count++] = *s;
    }
    c->slice_count = count;
    return leaving;
}

struct range_cut range_cut_make(const struct range_trees *trees, struct range_goal goal,
                                struct arena *arena)
{
    assert(goal.part_count > 1);
    struct range_cut cut = {arena_array(arena, struct range_part, goal.part_count), 0};
    double total = goal.cause == RANGE_CAUSE_LOAD ? trees->load : (double)trees->bytes;
    if (!trees->count || total <= 0)
        return cut;

    struct cutter c = {.cause = goal.cause, .arena = arena};
    list_slices(&c, trees);
    double equal_part = total / goal.part_count;
    double left = keep_leaving(&c, total, equal_part);
    uint32_t parts_left = (uint32_t)fmin(round(left / equal_part), goal.part_count - 1);

    for (uint32_t end = 0; parts_left && end < c.slice_count; parts_left--) {
        uint32_t first = end;
        double amount = c.slices[end++].amount;
        while (end < c.slice_count &&
               (parts_left == 1 || amount + (c.slices[end].amount / 2) <= left / parts_left))
            amount += c.slices[end++].amount;
        cut.parts[cut.count++] = make_part(&c, first, end);
        left -= amount;
    }
    return cut;
}
