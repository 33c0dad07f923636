/* zone_tree.c: builds and searches the levels of zones. */
#include "executor/op/join/zone_tree.h"

#include "base/runtime/compute.h"

static inline int64_t load(const _Atomic int64_t *bound)
{
    return atomic_load_explicit(bound, memory_order_relaxed);
}

static void store(struct zone_bounds *zone, int64_t start, int64_t end)
{
    atomic_store_explicit(&zone->start, start, memory_order_relaxed);
    atomic_store_explicit(&zone->end, end, memory_order_relaxed);
}

void zone_tree_init(struct zone_tree *tree, uint32_t count, struct arena *arena)
{
    tree->level_count = 0;
    for (bool is_top = false; !is_top; count = (count - 1) / ZONE_FAN_OUT + 1) {
        tree->counts[tree->level_count] = count;
        tree->levels[tree->level_count++] = arena_alloc(arena, count * sizeof(struct zone_bounds));
        is_top = count == 1;
    }
}

void zone_tree_set(const struct zone_tree *tree, uint32_t position, int64_t start, int64_t end)
{
    store(&tree->levels[0][position], start, end);
}

/* Computes a zone from those of the level below. */
static void cover(const struct zone_tree *tree, uint32_t level, uint32_t at)
{
    const struct zone_bounds *below = tree->levels[level - 1];
    int64_t start = INT64_MAX, end = INT64_MIN;
    for (uint32_t i = at * ZONE_FAN_OUT; i < (at + 1) * ZONE_FAN_OUT && i < tree->counts[level - 1];
         i++) {
        int64_t part_start = load(&below[i].start), part_end = load(&below[i].end);
        start = part_start < start ? part_start : start;
        end = part_end > end ? part_end : end;
    }
    store(&tree->levels[level][at], start, end);
}

void zone_tree_finish(const struct zone_tree *tree)
{
    for (uint32_t level = 1; level < tree->level_count; level++) {
        for (uint32_t at = 0; at < tree->counts[level]; at++) {
            cover(tree, level, at);
            if (at % 1024 == 1023)
                compute_tick(100);
        }
    }
}

uint32_t zone_tree_find(const struct zone_tree *tree, uint32_t from, uint32_t to, int64_t start_max,
                        int64_t end_min)
{
    /* The top level has one zone, so the search ends before it could climb above that level. */
    for (uint32_t level = 0, at = from, steps = 1; at << level * ZONE_FAN_OUT_BITS < to; steps++) {
        const struct zone_bounds *zone = &tree->levels[level][at];
        if (load(&zone->start) <= start_max && load(&zone->end) >= end_min) {
            if (!level)
                return at;
            level--;
            at *= ZONE_FAN_OUT;
        } else if (++at % ZONE_FAN_OUT == 0) {
            level++;
            at /= ZONE_FAN_OUT;
        }
        if (steps % 4096 == 0)
            compute_tick(100);
    }
    return to;
}

void zone_tree_remove(const struct zone_tree *tree, uint32_t position)
{
    zone_tree_set(tree, position, INT64_MAX, INT64_MIN);
    for (uint32_t level = 1; level < tree->level_count; level++)
        cover(tree, level, position >> level * ZONE_FAN_OUT_BITS);
}
