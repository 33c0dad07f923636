/* group_plan.c: the rules for splitting and merging groups. */
#include "storage/placement/group_plan.h"

enum {
    SHARED_TABLETS_MIN = 3, /* A group of fewer full tablets is not shared with other nodes. */
    SPARE_PER_TABLET = 4,
    TINY_PER_TABLET = 8,
    IDLE_LOAD = 10,
    QUIET_PER_LOAD_MAX = 8,
    PEER_PER_LOAD = 4,
};
#define QUIET_PRESSURE 0.2
/* Other cores are idle if the mean pressure is at most this fraction of the busy core's. */
#define IDLE_SHARE 0.7

/* Returns the size above which the group splits, into parts of two thirds of that size. */
static uint64_t limit_of(const struct group_view *view, const struct group_facts *group)
{
    if (view->node_count <= node_set_count(group->holders))
        return view->group_bytes_max;

    uint64_t limit = view->bytes / view->node_count * 3 / 2;
    if (limit < SHARED_TABLETS_MIN * view->tablet_bytes_max)
        limit = SHARED_TABLETS_MIN * view->tablet_bytes_max;
    return limit < view->group_bytes_max ? limit : view->group_bytes_max;
}

struct range_goal group_plan_split(const struct group_view *view, const struct group_facts *group)
{
    uint64_t limit = limit_of(view, group);
    if (group->bytes <= limit)
        return group_plan_relieve(view, group);
    return (struct range_goal){.cause = group->bytes > view->group_bytes_max ? RANGE_CAUSE_SIZE
                                                                             : RANGE_CAUSE_SHARE,
                               .part_count = (uint32_t)((3 * group->bytes + limit) / (2 * limit))};
}

struct range_goal group_plan_relieve(const struct group_view *view, const struct group_facts *group)
{
    struct range_goal goal = {RANGE_CAUSE_LOAD, 1};
    bool is_hot = view->load_max > 0 && group->load > view->load_max;
    if (!group->is_busy || !(is_hot || view->mean_pressure <= IDLE_SHARE * group->pressure))
        return goal;

    uint32_t peer_count = 0;
    for (const struct group_facts *g = view->groups; g < view->groups + view->count; g++) {
        if (g->leader == group->leader && g->load > 2 * group->load)
            return goal; /* The other group is what keeps the node busy. */
        peer_count += PEER_PER_LOAD * g->load >= group->load;
    }

    /* With a loaded group for each core, moving leaders is enough. */
    goal.part_count += peer_count < view->core_count;
    return goal;
}

struct group_facts *group_plan_take_spare(struct group_view *view, const struct group_facts *source)
{
    struct group_facts *best = NULL;
    uint32_t best_distance = 0;
    for (struct group_facts *g = view->groups; g < view->groups + view->count; g++) {
        bool is_spare =
            g->bytes <= view->tablet_bytes_max / SPARE_PER_TABLET && g->load < IDLE_LOAD;
        if (!is_spare || g->is_taken || g == source)
            continue;

        uint32_t distance = node_set_count(node_set_minus(source->holders, g->holders));
        if (!best || distance < best_distance ||
            (distance == best_distance && g->pressure < best->pressure)) {
            best = g;
            best_distance = distance;
        }
    }

    if (best)
        best->is_taken = true;
    return best;
}

static bool is_quiet(const struct group_view *view, const struct group_facts *group)
{
    bool is_warm = view->load_max > 0 && QUIET_PER_LOAD_MAX * group->load > view->load_max;
    return group->load < IDLE_LOAD || (!is_warm && group->pressure < QUIET_PRESSURE);
}

bool group_plan_is_underused(const struct group_view *view, const struct group_facts *group,
                             uint64_t bytes)
{
    return bytes <= limit_of(view, group) / 2 && is_quiet(view, group);
}

bool group_plan_may_merge(const struct group_view *view, const struct group_facts *source,
                          const struct group_facts *target, uint64_t bytes)
{
    uint64_t bytes_max = limit_of(view, target) / 2;
    bool fits =
        target->bytes + bytes <= bytes_max || bytes <= view->tablet_bytes_max / TINY_PER_TABLET;
    bool has_time = source->load < IDLE_LOAD || is_quiet(view, target);
    /* Otherwise all of the source is copied to the target's nodes first. */
    bool is_near =
        bytes <= view->direct_bytes_max || node_set_equal(source->holders, target->holders);
    return target != source && !target->is_taken && fits && has_time &&
           (is_near || source->bytes <= bytes_max);
}
