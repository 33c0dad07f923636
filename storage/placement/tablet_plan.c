/* tablet_plan.c: the rules for the number of a table's tablets and of the cluster's groups. */
#include "storage/placement/tablet_plan.h"

#include <assert.h>

#include "storage/placement/balance.h"

enum {
    /* A growing table is resharded about once each time its size grows by this factor. */
    GROWTH = 4,
    /* The groups for each node once a table is large. A node with more cores may get one for each.
     */
    GROUPS_PER_NODE_MIN = 4,
    GROUPS_PER_NODE_MAX = 8,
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

/* Returns the multiple of `unit` that leaves each tablet room to grow. */
static uint32_t count_in_units(const struct tablet_facts *f, uint32_t unit)
{
    uint64_t wanted = f->bytes * GROWTH / f->size_max / unit * unit + unit;
    return wanted > TABLET_PLAN_MAX ? TABLET_PLAN_MAX / unit * unit : (uint32_t)wanted;
}

/* Returns the number of tablets for the table's size. No group gets more of them than another. */
static uint32_t count_for(const struct tablet_facts *f, uint32_t n_groups)
{
    uint32_t n = count_in_units(f, smaller_of(n_groups, TABLET_SPREAD_MIN));
    return n > n_groups ? count_in_units(f, n_groups) : n;
}

static uint32_t groups_for(const struct tablet_facts *f, uint32_t needed)
{
    return f->can_add_groups ? balance_doubled(f->n_groups, needed) : f->n_groups;
}

/* Returns the tablets and groups that the table would get for its size if it were copied. */
static struct tablet_plan plan_for_size(const struct tablet_facts *f)
{
    uint32_t needed = f->requested ? f->requested
                                   : larger_of(count_in_units(f, TABLET_SPREAD_MIN),
                                               f->n_nodes * GROUPS_PER_NODE_MIN);
    needed = smaller_of(needed, f->n_nodes * larger_of(f->n_cores, GROUPS_PER_NODE_MAX));
    uint32_t n_groups = f->bytes >= f->many_groups_bytes ? groups_for(f, needed) : f->n_groups;
    return (struct tablet_plan){f->requested ? f->requested : count_for(f, n_groups), n_groups};
}

/* Returns whether the table is in too few groups, given that `plan` would put it in more. */
static bool is_narrow(const struct tablet_facts *f, struct tablet_plan plan)
{
    uint32_t width = smaller_of(plan.tablets, plan.n_groups);
    bool is_worth_moving = f->bytes > f->size_max / TABLET_WORTH_MOVING;
    if (f->follows_new_groups)
        return is_worth_moving &&
               (f->tablets == 1 ? f->n_groups > PLACE_REPLICAS : f->groups < width);
    if (f->bytes < f->many_groups_bytes || f->groups >= width)
        return false;
    if (f->tablets == 1 && is_worth_moving &&
        f->first_group_bytes > TABLET_CROWDED_PER_SIZE_MAX * f->size_max)
        return true;
    return (f->bytes > f->size_max && f->groups < TABLET_SPREAD_MIN) ||
           (f->bytes > f->tablets * f->size_max && GROWTH * f->groups <= width);
}

/* Spreads a table whose groups each get more than the limit, up to one group for each core. */
static struct tablet_plan plan_for_load(const struct tablet_facts *f)
{
    uint32_t width =
        smaller_of(f->n_nodes * f->n_cores, larger_of(TABLET_SPREAD_MIN, GROWTH * f->groups));
    uint32_t n_groups = groups_for(f, width);
    width = smaller_of(width, n_groups);
    if (f->overload < f->groups || width < 2 * f->groups)
        return (struct tablet_plan){0};
    return (struct tablet_plan){larger_of(width, f->tablets), n_groups};
}

/* Merges tablets only far below the size at which the table would be split again, to avoid
 * oscillation. */
static uint32_t count_merged(const struct tablet_facts *f)
{
    if (2 * f->bytes <= f->size_max / TABLET_WORTH_MOVING)
        return f->tablets > 1 ? 1 : 0;
    uint32_t wanted = count_for(f, f->n_groups);
    return wanted * GROWTH <= f->tablets ? wanted : 0;
}

struct tablet_plan tablet_plan_of(const struct tablet_facts *facts)
{
    const struct tablet_facts *f = facts;
    const struct tablet_plan none = {0};
    assert(f->n_groups && f->groups && f->groups <= f->tablets);
    if (f->requested &&
        (f->requested != f->tablets ||
         (f->follows_new_groups && f->groups < smaller_of(f->tablets, f->n_groups))))
        return (struct tablet_plan){f->requested, f->n_groups};
    if (!f->size_max || (f->requested && (f->follows_new_groups || f->requested == 1)))
        return none;
    struct tablet_plan plan = plan_for_size(f);
    if (is_narrow(f, plan) || (f->bytes > f->tablets * f->size_max && plan.tablets > f->tablets))
        return plan;
    if (f->requested)
        return none;
    return f->is_cold ? (struct tablet_plan){count_merged(f), 0} : plan_for_load(f);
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
