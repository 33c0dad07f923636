/* tablet_plan.c: the rules for the number of a table's tablets and of the cluster's groups. */
#include "storage/placement/tablet_plan.h"

#include <assert.h>

#include "storage/placement/balance.h"

enum {
    GROWTH = 4, /* A hot table gets this many times its groups. */
    SMALL_PER_SIZE_MAX = 16,
    /* With fewer tablets or cores, commits in several groups cost more than further cores gain. */
    WIDE_TABLETS_MIN = 24,
};

static uint32_t smaller_of(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

static uint32_t larger_of(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

static uint32_t groups_for(const struct tablet_facts *f, uint32_t needed)
{
    return f->can_add_groups ? balance_doubled(f->n_groups, needed, TABLET_PLAN_MAX) : f->n_groups;
}

/* Spreads a table whose groups each get more than the limit, up to one group for each core. */
static struct tablet_plan plan_for_load(const struct tablet_facts *f)
{
    uint32_t width =
        smaller_of(f->n_nodes * f->n_cores, larger_of(TABLET_SPREAD_MIN, GROWTH * f->groups));
    uint32_t n_groups = groups_for(f, width);
    width = smaller_of(width, smaller_of(n_groups, TABLET_PLAN_MAX));
    if (f->overload < f->groups || width < 2 * f->groups)
        return (struct tablet_plan){0};
    return (struct tablet_plan){larger_of(width, f->tablets), n_groups};
}

struct tablet_plan tablet_plan_of(const struct tablet_facts *facts)
{
    const struct tablet_facts *f = facts;
    const struct tablet_plan none = {0};
    assert(f->n_groups && f->groups && f->groups <= f->tablets);
    if (f->requested) {
        bool is_misplaced = f->has_ranges || f->groups < smaller_of(f->tablets, f->n_groups);
        bool is_due = f->requested != f->tablets || (f->is_manual && is_misplaced);
        return is_due ? (struct tablet_plan){f->requested, f->n_groups} : none;
    }
    if (!f->size_max)
        return none;

    /* Every ordered read visits all shards, so a hash is kept only while it serves a purpose. */
    bool is_useless = !f->needs_hash && (f->is_cold || f->bytes > f->size_max);
    bool is_tiny = f->is_cold && f->bytes <= f->size_max / SMALL_PER_SIZE_MAX;
    if (f->tablets > 1 && (is_useless || is_tiny))
        return (struct tablet_plan){1, 0};
    return f->has_ranges ? none : plan_for_load(f);
}

uint32_t tablet_plan_groups_for_option(uint32_t tablets, uint32_t n_groups, uint32_t n_cores)
{
    uint32_t usable = smaller_of(tablets, n_cores);
    return usable >= WIDE_TABLETS_MIN && usable >= 2 * n_groups ? usable : 0;
}

uint32_t tablet_plan_first_group(const uint64_t *weights, uint32_t n_groups, uint32_t n_tablets)
{
    assert(n_tablets && n_tablets <= n_groups);
    uint64_t sum = 0;
    for (uint32_t i = 0; i < n_tablets; i++)
        sum += weights[i];
    uint64_t least = sum;
    uint32_t best = 0;
    for (uint32_t first = 1; first < n_groups; first++) {
        sum = sum - weights[first - 1] + weights[(first - 1 + n_tablets) % n_groups];
        if (sum < least) {
            least = sum;
            best = first;
        }
    }
    return best;
}
