/* auto_regroup.c: plans the moves of tablets between groups, and carries them out. */
#include "server/maintenance/auto_regroup.h"

#include <string.h>

#include "base/config/optimization.h"
#include "server/maintenance/busy_ends.h"
#include "server/maintenance/cluster_calm.h"
#include "server/maintenance/group_survey.h"
#include "server/maintenance/move_survey.h"
#include "server/session/session.h"
#include "storage/kv_reshard.h"
#include "storage/placement/balancer.h"
#include "storage/placement/controller.h"
#include "storage/placement/end_plan.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_regions.h"

enum { ATTEMPTS_MAX = 15 };
/* How long a group is left alone after a plan without moves, and after a move that was given up. */
#define FUTILE_REST_NS UINT64_C(5000000000)
#define FAILED_REST_NS UINT64_C(60000000000)
/* A plan holds up the rebalancing, which may be what it waits for, as with a full disk. */
#define PLAN_NS_MAX UINT64_C(600000000000)

static struct balancer *balancer_of(const struct auto_regroup *regroup)
{
    return controller_balancer(regroup->node->placement_controller);
}

static void rest(struct auto_regroup *regroup, uint32_t group, uint64_t ns)
{
    regroup->notes[group].rests_until = env_mono_ns(regroup->node->env) + ns;
}

bool auto_regroup_has_lasted(const struct sql_node *node, bool holds, mono_ns *since)
{
    mono_ns now = env_mono_ns(node->env);
    int64_t delay_ms = node->defaults->s.tablet_merge_delay;
    if (!holds || !*since)
        *since = holds ? now : 0;
    return holds && delay_ms >= 0 && (now - *since) / 1000000 >= (uint64_t)delay_ms;
}

/* ---- planning splits ---- */

static const char *explain_split(const struct group_view *view, const struct group_facts *group,
                                 enum range_cause cause, struct arena *arena)
{
    unsigned long long megabytes = group->bytes >> 20U;
    if (cause == RANGE_CAUSE_SIZE)
        return arena_printf(arena, "group %u holds %llu MB", group->id, megabytes);
    if (cause == RANGE_CAUSE_SHARE)
        return arena_printf(arena, "group %u holds %llu of the %llu MB that %u nodes should share",
                            group->id, megabytes, (unsigned long long)(view->bytes >> 20U),
                            view->node_count);
    return arena_printf(arena, "group %u gets %.0f requests per second, and node %u is %.0f%% busy",
                        group->id, group->load, group->leader, 100 * group->pressure);
}

static void note_busy_table(struct group_notes *notes, storage_id table)
{
    if (notes->busy_table != table)
        notes->stripe_obstacle = NULL;
    notes->busy_table = table;
}

/* Cold tablets leave, or else the growing ends of unrelated tables do. */
static struct range_cut cut_for_load(struct task *task, struct auto_regroup *regroup,
                                     const struct group_facts *group, struct range_trees *trees,
                                     struct range_goal goal)
{
    struct range_cut cut = {0};
    if (!group->has_unrelated_writes)
        cut = range_cut_make(trees, goal, &regroup->survey.arena);

    storage_id busiest = end_plan_find_busiest(trees);
    if (!cut.count && busiest)
        cut = busy_ends_separate(task, &regroup->survey, trees);

    note_busy_table(&regroup->notes[group->id], cut.count ? 0 : busiest);
    return cut;
}

/* Returns the number of parts for which there is no spare group. */
static uint32_t plan_split(struct task *task, struct auto_regroup *regroup, struct group_view *view,
                           struct group_facts *group, struct range_goal goal)
{
    struct arena *arena = &regroup->survey.arena;
    struct range_trees trees;
    struct err ignored; /* The next check tries again. */
    if (range_survey_read(task, &regroup->survey, group->id, 0, &trees, &ignored))
        return 0;

    struct range_cut cut = {0};
    if (goal.cause != RANGE_CAUSE_LOAD)
        cut = range_cut_make(&trees, goal, arena);
    if (!cut.count) {
        goal = group_plan_relieve(view, group);
        if (goal.part_count > 1)
            cut = cut_for_load(task, regroup, group, &trees, goal);
    }
    if (!cut.count)
        rest(regroup, group->id, FUTILE_REST_NS);

    for (uint32_t i = 0; i < cut.count && regroup->move_count < REGROUP_MOVES_MAX; i++) {
        const struct group_facts *spare = group_plan_take_spare(view, group);
        if (!spare)
            return cut.count - i;

        group->is_taken = true;
        regroup->moves[regroup->move_count++] =
            (struct regroup_move){.source = group->id,
                                  .target = spare->id,
                                  .part = cut.parts[i],
                                  .reason = explain_split(view, group, goal.cause, arena)};
        /* The averages of the load need time to follow. */
        if (goal.cause == RANGE_CAUSE_LOAD) {
            rest(regroup, group->id, 2 * move_survey_sustained_ns(regroup->node));
            rest(regroup, spare->id, 2 * move_survey_sustained_ns(regroup->node));
        }
    }
    return 0;
}

/* ---- planning merges ---- */

/* Returns the tablets whose root group is `root`. */
static struct range_part gather_guests(const struct range_trees *trees, uint32_t root,
                                       struct arena *arena)
{
    struct buf ranges = {0};
    struct range_part part = {0};
    for (const struct range_tree *t = trees->items; t < trees->items + trees->count; t++) {
        if (range_survey_root_group(t) != root)
            continue;
        for (uint32_t i = 0; i < t->tablet_count; i++)
            buf_put(&ranges, &t->tablets[i].range, sizeof(struct kv_range));
        part.ranges.count += t->tablet_count;
        part.bytes += t->bytes;
    }

    part.ranges.items = arena_memdup(arena, ranges.data, ranges.len);
    buf_done(&ranges);
    return part;
}

/* Returns whether the group `target` can take the part, and plans that move if so. */
static bool try_merge(struct auto_regroup *regroup, struct group_view *view,
                      struct group_facts *source, uint32_t target, struct range_part part)
{
    for (struct group_facts *g = view->groups; g < view->groups + view->count; g++) {
        if (g->id != target || !group_plan_may_merge(view, source, g, part.bytes))
            continue;
        source->is_taken = g->is_taken = true;
        regroup->moves[regroup->move_count++] =
            (struct regroup_move){.source = source->id,
                                  .target = target,
                                  .is_merge = true,
                                  .part = part,
                                  .reason = "the tablets have become small and quiet"};
        return true;
    }
    return false;
}

/* Tablets return to their root group, or else join the neighbors of the largest tree. Either way
 * one group fewer has tablets of that root, so the merges come to an end. */
static void plan_merge(struct task *task, struct auto_regroup *regroup, struct group_view *view,
                       struct group_facts *group)
{
    struct arena *arena = &regroup->survey.arena;
    struct range_trees trees;
    struct err ignored; /* The next check tries again. */
    if (range_survey_read(task, &regroup->survey, group->id, UINT64_MAX, &trees, &ignored))
        return;

    const struct range_tree *largest = NULL;
    for (const struct range_tree *t = trees.items; t < trees.items + trees.count; t++)
        if (range_survey_root_group(t) != group->id && (!largest || t->bytes > largest->bytes))
            largest = t;
    if (!largest)
        return;

    uint32_t root = range_survey_root_group(largest);
    struct range_part part = gather_guests(&trees, root, arena);
    struct kv_ranges runs = kv_range_route(regroup->node->kv, largest->schema,
                                           largest->tablets[0].range.shard, NULL, arena);
    bool is_planned = try_merge(regroup, view, group, root, part);
    for (uint32_t i = 1; i < runs.count && !is_planned; i++) {
        uint32_t below = runs.items[i - 1].group;
        uint32_t above = runs.items[i].group;
        if (below == group->id || above == group->id)
            is_planned = try_merge(regroup, view, group, below == group->id ? above : below, part);
    }
    if (!is_planned)
        regroup->notes[group->id].underused_since = 0;
}

/* ---- planning for all groups ---- */

/* Returns why no move can be planned now, or NULL. */
static const char *find_obstacle(const struct auto_regroup *regroup)
{
    if (!balancer_can_add_groups(balancer_of(regroup), regroup->node->store))
        return "its group is too large, but rebalancing is disabled";
    return cluster_calm_find_obstacle(regroup->node);
}

static void plan_tablespace(struct task *task, struct auto_regroup *regroup, uint32_t tablespace)
{
    struct sql_node *node = regroup->node;
    struct group_view view =
        group_survey_make(node, regroup->notes, tablespace, &regroup->survey.arena);
    const char *obstacle = find_obstacle(regroup);
    bool can_double = kv_data_group_count(node->kv) + view.count <= PLACE_DATA_GROUPS_MAX;
    uint32_t missing_count = 0;

    for (struct group_facts *g = view.groups; view.tablet_bytes_max && g < view.groups + view.count;
         g++) {
        struct group_notes *notes = &regroup->notes[g->id];
        struct range_goal goal = group_plan_split(&view, g);
        bool is_underused =
            notes->has_guests && group_plan_is_underused(&view, g, notes->guest_bytes);
        bool should_merge = auto_regroup_has_lasted(node, is_underused, &notes->underused_since);
        bool is_overloaded = group_plan_relieve(&view, g).part_count > 1;
        notes->needs_relief = is_overloaded && !g->has_unrelated_writes;
        if (!is_overloaded)
            note_busy_table(notes, 0);
        if (!g->is_taken)
            notes->obstacle = goal.cause == RANGE_CAUSE_SIZE ? obstacle : NULL;
        if (obstacle || g->is_taken || regroup->move_count == REGROUP_MOVES_MAX)
            continue;

        uint32_t missing = goal.part_count > 1 ? plan_split(task, regroup, &view, g, goal) : 0;
        missing_count += missing;
        if (missing && !can_double)
            notes->obstacle = "the cluster has the highest possible number of groups";
        if (should_merge && !g->is_taken)
            plan_merge(task, regroup, &view, g);
    }

    if (missing_count && can_double)
        balancer_request_groups(balancer_of(regroup), tablespace, view.count + missing_count);
}

static void plan_moves(struct task *task, struct auto_regroup *regroup)
{
    const struct cat_object *tablespace;
    plan_tablespace(task, regroup, TABLESPACE_DEFAULT);
    for (uint64_t at = 0;
         (tablespace = catalog_next_of(regroup->survey.catalog, CLASS_TABLESPACE, &at));)
        plan_tablespace(task, regroup, tablespace->oid);
}

/* ---- moving ---- */

/* The tablets are frozen while a node fetches them, so only tiny ones may change their nodes. */
static bool needs_same_nodes(const struct regroup_move *move)
{
    return move->part.bytes > (uint64_t)OPTIMIZATION(direct_move_bytes);
}

static void request_alignment(struct auto_regroup *regroup, const struct regroup_move *move,
                              bool is_wanted)
{
    uint32_t follower = move->is_merge ? move->source : move->target;
    uint32_t model = move->is_merge ? move->target : move->source;
    if (needs_same_nodes(move))
        balancer_align_group(balancer_of(regroup), follower, is_wanted ? model : 0);
}

static struct kv_span copy_span(struct kv_span span, struct arena *arena)
{
    span.start = span.start_len ? arena_memdup(arena, span.start, span.start_len) : "";
    span.end = span.end ? arena_memdup(arena, span.end, span.end_len) : NULL;
    return span;
}

/* Keeps the parts of the ranges that the source still owns. */
static int drop_departed(struct task *task, struct auto_regroup *regroup, struct regroup_move *move,
                         struct err *err)
{
    struct arena arena;
    struct kv_range_report report;
    struct kv_ranges *ranges = &move->part.ranges;
    arena_init(&arena, NULL);
    int rc = kv_range_report(task, regroup->node->kv, move->source, 0, &arena, &report, err);

    struct buf kept = {0};
    for (uint32_t i = 0; !rc && i < ranges->count; i++) {
        for (uint32_t k = 0; k < report.count; k++) {
            const struct kv_range *owned = &report.items[k].range;
            struct kv_range part = ranges->items[i];
            bool is_same_tree = owned->storage == part.storage && owned->shard == part.shard;
            if (!is_same_tree || !range_plan_intersect(&part.span, &owned->span))
                continue;
            part.span = copy_span(part.span, &regroup->survey.arena);
            buf_put(&kept, &part, sizeof part);
        }
        task_tick(task, 1 + (report.count / 16));
    }

    if (!rc)
        *ranges = (struct kv_ranges){arena_memdup(&regroup->survey.arena, kept.data, kept.len),
                                     (uint32_t)(kept.len / sizeof *ranges->items)};
    buf_done(&kept);
    arena_done(&arena);
    return rc;
}

/* Returns the number of tablets that have left. */
static uint32_t send_tablets(struct task *task, struct auto_regroup *regroup,
                             struct regroup_move *move)
{
    struct kv *kv = regroup->node->kv;
    struct kv_ranges ranges = move->part.ranges;
    uint32_t done_count = 0;
    struct err ignored; /* The next attempt finds out what has moved. */
    int rc = move->divided.count
                 ? kv_range_move_gaps(task, kv, ranges, move->target, &done_count, &ignored)
                 : kv_range_move(task, kv, ranges, move->target, &done_count, &ignored);

    if (!move->divided.count && done_count == ranges.count)
        move->part.ranges.count = 0;
    else if (drop_departed(task, regroup, move, &ignored))
        return done_count;
    if (!done_count && move->part.ranges.count < ranges.count)
        return ranges.count - move->part.ranges.count;

    /* The files around a remnant are rewritten, so whole tablets go first. A merge is not worth
     * that cost at all. */
    if (!rc && !done_count && !move->is_merge && !move->divided.count)
        move->divided = ranges;
    return done_count;
}

/* Restores the tablets whose gaps and remnants have all arrived. */
static void join_divided(struct task *task, struct kv *kv, struct regroup_move *move)
{
    uint32_t done_count;
    struct err ignored; /* The parts then merge like other small tablets. */
    for (uint32_t i = 0; i < move->divided.count; i++)
        move->divided.items[i].group = move->target;
    (void)!kv_range_define(task, kv, move->divided, &done_count, &ignored);
}

/* Returns whether any tablet has moved. */
static bool move_tablets(struct task *task, struct auto_regroup *regroup, struct regroup_move *move)
{
    struct sql_node *node = regroup->node;
    uint32_t count = send_tablets(task, regroup, move);
    if (!count)
        return false;
    join_divided(task, node->kv, move);

    log_event(node->log, LOG_INFO, "tablets_moved", LOG_U64("from", move->source),
              LOG_U64("to", move->target), LOG_U64("tablets", count),
              LOG_TEXT("reason", move->reason));
    regroup->notes[move->source].examined_at = regroup->notes[move->target].examined_at = 0;
    regroup->notes[move->target].underused_since = 0;
    workload_restart(balancer_workload(balancer_of(regroup)));
    return true;
}

static bool is_pending(const struct regroup_move *move)
{
    return move->part.ranges.count && move->attempt_count < ATTEMPTS_MAX;
}

static void attempt_move(struct task *task, struct auto_regroup *regroup, struct regroup_move *move)
{
    const struct store *store = regroup->node->store;
    bool is_ready =
        !needs_same_nodes(move) || node_set_equal(store_group_holders(store, move->source),
                                                  store_group_holders(store, move->target));
    if (is_ready && move_tablets(task, regroup, move))
        return;
    if (++move->attempt_count < ATTEMPTS_MAX)
        return;

    rest(regroup, move->source, FAILED_REST_NS);
    if (!move->is_merge)
        regroup->notes[move->source].obstacle =
            is_ready ? "its group cannot split while transactions hold locks in its tablets"
                     : "no empty group could be brought to the nodes of its group";
}

static void end_moves(struct auto_regroup *regroup)
{
    for (uint32_t i = 0; i < regroup->move_count; i++)
        request_alignment(regroup, &regroup->moves[i], false);
    regroup->move_count = 0;
    range_survey_done(&regroup->survey);
}

void auto_regroup_check(struct task *task, struct auto_regroup *regroup)
{
    bool is_outdated = env_mono_ns(task->env) - regroup->planned_at > PLAN_NS_MAX ||
                       !balancer_can_add_groups(balancer_of(regroup), regroup->node->store);
    if (regroup->move_count && is_outdated)
        end_moves(regroup);

    if (!regroup->move_count) {
        range_survey_init(&regroup->survey, regroup->node);
        plan_moves(task, regroup);
        regroup->planned_at = env_mono_ns(task->env);
    }

    struct regroup_move *end = regroup->moves + regroup->move_count;
    for (struct regroup_move *move = regroup->moves; move < end; move++)
        request_alignment(regroup, move, true);

    /* The plan ends one check after its last move, when the balancer has the new sizes. */
    bool has_pending = false;
    for (struct regroup_move *move = regroup->moves; move < end; move++) {
        has_pending |= is_pending(move);
        if (is_pending(move) && !cluster_calm_find_obstacle(regroup->node))
            attempt_move(task, regroup, move);
    }
    if (!has_pending)
        end_moves(regroup);
}

void auto_regroup_reset(struct auto_regroup *regroup)
{
    if (regroup->move_count)
        end_moves(regroup);
    memset(regroup->notes, 0, sizeof regroup->notes);
}
