/* end_plan.c: sums the appends and the load of a group's trees, and chooses the sets that leave. */
#include "storage/placement/end_plan.h"

#include <assert.h>

/* The reads and the scattered index entries of an insert count as load, but not as appends. */
#define APPEND_SHARE_MIN 0.2
#define PART_SHARE_MIN 0.25

struct end_set {
    double load;
    bool has_end, is_fixed, is_leaving;
};

/* Returns the writes to the growing ends of a tree. A tree that has never split has none. */
static double sum_appends(const struct range_tree *tree)
{
    double sum = 0;
    for (uint32_t i = 0; i < tree->tablet_count; i++) {
        const struct kv_range_stats *tablet = &tree->tablets[i];
        if (tablet->grows_at_end && tablet->range.span.start_len && !tablet->is_staged)
            sum += tablet->writes;
    }
    return sum;
}

storage_id end_plan_find_busiest(const struct range_trees *trees)
{
    storage_id busiest = 0;
    double most = 0;
    double total = 0;
    for (uint32_t i = 0; i < trees->count; i++) {
        double appends = sum_appends(&trees->items[i]);
        total += appends;
        if (appends > most) {
            most = appends;
            busiest = trees->items[i].schema->home;
        }
    }
    return total >= APPEND_SHARE_MIN * trees->load ? busiest : 0;
}

/* Marks sets that come close to half of the load, and returns their load. */
static double choose_leaving(struct end_set *sets, uint32_t count, double total)
{
    double leaving = 0;
    for (struct end_set *set = sets; set < sets + count; set++) {
        bool is_closer_to_half = leaving + (set->load / 2) < total / 2;
        bool leaves_enough = total - leaving - set->load >= PART_SHARE_MIN * total;
        set->is_leaving = set->has_end && !set->is_fixed && is_closer_to_half && leaves_enough;
        leaving += set->is_leaving ? set->load : 0;
    }
    return leaving;
}

struct range_cut end_plan_separate(const struct range_trees *trees, uint32_t set_count,
                                   struct arena *arena)
{
    const struct range_tree *end = trees->items + trees->count;
    struct end_set *sets = arena_array(arena, struct end_set, set_count);
    uint32_t tablet_count = 0;
    for (const struct range_tree *tree = trees->items; tree < end; tree++) {
        assert(tree->set < set_count);
        struct end_set *set = &sets[tree->set];
        set->has_end |= sum_appends(tree) > 0;
        set->is_fixed |= tree->is_fixed;
        for (uint32_t i = 0; i < tree->tablet_count; i++)
            set->load += tree->tablets[i].reads + tree->tablets[i].writes;
        tablet_count += tree->tablet_count;
    }

    if (choose_leaving(sets, set_count, trees->load) <= PART_SHARE_MIN * trees->load)
        return (struct range_cut){0};

    struct range_part *part = arena_new(arena, struct range_part);
    part->ranges.items = arena_array(arena, struct kv_range, tablet_count);
    for (const struct range_tree *tree = trees->items; tree < end; tree++) {
        if (!sets[tree->set].is_leaving)
            continue;
        for (uint32_t i = 0; i < tree->tablet_count; i++)
            part->ranges.items[part->ranges.count++] = tree->tablets[i].range;
        part->bytes += tree->bytes;
    }
    return (struct range_cut){part, 1};
}
