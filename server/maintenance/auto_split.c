/* auto_split.c: examines groups, and splits and merges their tablets. */
#include "server/maintenance/auto_split.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/runtime/periodic.h"
#include "server/maintenance/cluster_calm.h"
#include "server/schema/rows/ddl_reshard.h"
#include "server/session/session.h"
#include "storage/kv_reshard.h"
#include "storage/placement/balancer.h"
#include "storage/placement/controller.h"
#include "storage/tablet/store.h"

/* A tablet with this fraction of a busy group's load is halved, so that a part can leave. */
enum { HOT_PER_GROUP = 3 };
#define CHECK_NS UINT64_C(2000000000)
#define REMNANT_PAUSE_NS_MAX UINT64_C(60000000000)

struct auto_split *auto_split_create(struct sql_node *node)
{
    struct auto_split *splitter = mem_zalloc(1, sizeof *splitter);
    splitter->regroup.node = node;
    return splitter;
}

void auto_split_destroy(struct auto_split *splitter)
{
    auto_regroup_reset(&splitter->regroup);
    free(splitter);
}

/* A small cluster has nowhere to put more tablets. */
bool auto_split_is_responsible(const struct sql_node *node)
{
    return store_leads_roster(node->store) && ddl_tablet_bytes_max(node) &&
           node_set_count(store_nodes_counted(node->store)) >= PLACE_REPLICAS;
}

/* ---- one group ---- */

struct exam {
    struct range_survey survey;
    struct range_trees trees;
    struct group_notes *notes;
    uint64_t size_max;
};

/* Returns whether any tablet has changed. The next check repeats what has failed. */
static bool define_tablets(struct task *task, struct exam *exam, struct kv_ranges ranges)
{
    struct err ignored;
    uint32_t done_count;
    exam->notes->examined_at = 0;
    return !kv_range_define(task, exam->survey.node->kv, ranges, &done_count, &ignored) &&
           done_count;
}

static void log_split(struct exam *exam, const struct range_tree *tree)
{
    struct sql_node *node = exam->survey.node;
    const struct cat_object *table = range_survey_find_table(&exam->survey, tree->schema->home);
    if (!table)
        return;

    uint64_t rows;
    uint64_t bytes;
    kv_size_est(node->kv, tree->schema, &rows, &bytes);
    log_event(node->log, LOG_INFO, "table_spread",
              LOG_TEXT("database", catalog_find(exam->survey.catalog, table->db_oid)->name),
              LOG_TEXT("table", table->name), LOG_U64("bytes", bytes),
              LOG_U64("tablets", ddl_count_tablets(node, tree->schema)));
}

/* Returns why the tablet was not split, or NULL. */
static const char *split_tablet(struct task *task, struct exam *exam, const struct range_tree *tree,
                                const struct kv_range *range, enum kv_range_measure measure,
                                uint32_t part_count)
{
    struct arena *arena = &exam->survey.arena;
    struct kv_ranges samples;
    struct err ignored;
    if (kv_range_divide(task, exam->survey.node->kv, range, measure,
                        part_count * RANGE_PLAN_SAMPLES_PER_PART, arena, &samples, &ignored))
        return "the group of one of its tablets does not respond";
    if (samples.count < 2)
        return "one of its tablets has too few keys to be divided";

    if (!define_tablets(task, exam, range_plan_split(tree->schema, samples, part_count, arena)))
        return "the group of one of its tablets cannot change it now";
    if (tree->schema->id == tree->schema->home)
        log_split(exam, tree);
    return NULL;
}

static bool is_hot(const struct exam *exam, const struct kv_range_stats *tablet)
{
    /* The writes to a growing end would stay in its last part. */
    double load = tablet->reads + (tablet->grows_at_end ? 0 : tablet->writes);
    if (!exam->notes->needs_relief || HOT_PER_GROUP * load <= exam->trees.load)
        return false;

    /* A small table is hashed for its load instead. */
    const struct cat_object *table = range_survey_find_table(&exam->survey, tablet->table);
    return table && ddl_has_ranges(exam->survey.node, table->relation);
}

static void split_tablets(struct task *task, struct exam *exam, const struct range_tree *tree)
{
    for (uint32_t i = 0; i < tree->tablet_count && !tree->is_whole; i++) {
        const struct kv_range_stats *tablet = &tree->tablets[i];
        const struct kv_range *range = &tablet->range;
        uint32_t part_count = range_plan_count_parts(tablet->bytes, exam->size_max);
        const char *obstacle =
            part_count > 1 ? split_tablet(task, exam, tree, range, KV_RANGE_BY_SIZE, part_count)
                           : NULL;
        if (obstacle) {
            exam->notes->stuck_table = tablet->table;
            exam->notes->tablet_obstacle = obstacle;
        }

        if (part_count == 1 && is_hot(exam, tablet))
            (void)split_tablet(task, exam, tree, range, KV_RANGE_BY_LOAD, 2);
    }
}

static void merge_tablets(struct task *task, struct exam *exam)
{
    struct group_notes *notes = exam->notes;
    bool is_due =
        auto_regroup_has_lasted(exam->survey.node, !notes->needs_relief, &notes->mergeable_since);
    bool is_waiting = false;
    for (uint32_t i = 0; i < exam->trees.count; i++) {
        const struct range_tree *tree = &exam->trees.items[i];
        struct kv_ranges merged = range_plan_merge(tree, exam->size_max, &exam->survey.arena);
        if (merged.count && !((is_due || tree->is_whole) && define_tablets(task, exam, merged)))
            is_waiting = true;
    }
    if (!is_waiting)
        notes->mergeable_since = 0;
}

/* Returns the group to which the neighbors of a remnant have moved, or 0 if the tablet stays. */
static uint32_t find_remnant_target(struct sql_node *node, const struct range_tree *tree,
                                    const struct kv_range *range)
{
    const struct kv_span *span = &range->span;
    bool has_one_key = span->end_len == span->start_len + 1 && !span->end[span->start_len] &&
                       !key_compare(span->start, span->start_len, span->end, span->start_len);
    if (!has_one_key)
        return 0;

    /* Other nodes would fetch whole files for one row, while statements wait. */
    uint32_t target =
        kv_range_group_of(node->kv, tree->schema, range->shard, span->end, span->end_len);
    bool has_same_nodes = node_set_equal(store_group_holders(node->store, range->group),
                                         store_group_holders(node->store, target));
    return target != range->group && has_same_nodes ? target : 0;
}

static bool may_move_remnants(const struct auto_regroup *regroup)
{
    const struct sql_node *node = regroup->node;
    return !regroup->move_count && !cluster_calm_find_obstacle(node) &&
           balancer_can_add_groups(controller_balancer(node->placement_controller), node->store);
}

/* Returns whether a remnant of the tree has yet to move. */
static bool move_remnants(struct task *task, const struct auto_regroup *regroup, struct exam *exam,
                          const struct range_tree *tree)
{
    bool is_waiting = false;
    struct sql_node *node = exam->survey.node;
    struct kv_ranges run = {arena_array(&exam->survey.arena, struct kv_range, tree->tablet_count)};
    for (uint32_t i = 0; i < tree->tablet_count;) {
        uint32_t target = find_remnant_target(node, tree, &tree->tablets[i].range);
        run.count = 0;
        do
            run.items[run.count++] = tree->tablets[i++].range;
        while (i < tree->tablet_count &&
               find_remnant_target(node, tree, &tree->tablets[i].range) == target);
        if (!target)
            continue;

        uint32_t done_count;
        struct err ignored; /* A later check tries again. */
        if (!may_move_remnants(regroup) ||
            kv_range_move(task, node->kv, run, target, &done_count, &ignored) ||
            done_count < run.count)
            is_waiting = true;
    }
    return is_waiting;
}

/* Moves the remnants whose locks have outlasted their plan (ranges.md, N5). */
static void retry_remnants(struct task *task, const struct auto_regroup *regroup, struct exam *exam)
{
    struct group_notes *notes = exam->notes;
    if (env_mono_ns(task->env) < notes->remnants_due_at)
        return;

    bool is_waiting = false;
    for (uint32_t i = 0; i < exam->trees.count; i++)
        is_waiting |= move_remnants(task, regroup, exam, &exam->trees.items[i]);

    /* Each attempt flushes the trees and holds back the writers of these keys. */
    uint64_t pause_ns = notes->remnants_pause_ns ? 2 * notes->remnants_pause_ns : CHECK_NS;
    pause_ns = pause_ns < REMNANT_PAUSE_NS_MAX ? pause_ns : REMNANT_PAUSE_NS_MAX;
    notes->remnants_pause_ns = is_waiting ? pause_ns : 0;
    notes->remnants_due_at = env_mono_ns(task->env) + notes->remnants_pause_ns;
}

static void take_notes(struct exam *exam, uint32_t group)
{
    struct sql_node *node = exam->survey.node;
    struct balancer *balancer = controller_balancer(node->placement_controller);
    struct group_notes *notes = exam->notes;
    notes->examined_at = env_mono_ns(node->env);
    notes->bytes = exam->trees.bytes;
    notes->guest_bytes = 0;
    notes->has_guests = notes->has_ranges = notes->is_hot = false;
    notes->tablet_obstacle = NULL;

    uint64_t largest_bytes = 0;
    for (uint32_t i = 0; i < exam->trees.count; i++) {
        const struct range_tree *tree = &exam->trees.items[i];
        if (range_survey_root_group(tree) != group) {
            notes->has_guests = true;
            notes->guest_bytes += tree->bytes;
        }
        if (tree->tablets[0].range.span.start_len || tree->tablets[0].range.span.end) {
            notes->has_ranges = true;
            notes->is_hot |= balancer_table_load(balancer, tree->schema->home) == TABLE_LOAD_HOT;
        }
        if (tree->bytes > largest_bytes) {
            largest_bytes = tree->bytes;
            notes->largest_table = tree->schema->home;
        }
    }
    balancer_note_ranges(balancer, group,
                         notes->has_ranges || notes->has_guests ? notes->bytes : 0);
}

static void examine_group(struct task *task, struct auto_split *splitter, uint32_t group)
{
    struct exam exam = {.notes = &splitter->regroup.notes[group],
                        .size_max = splitter->tablet_bytes_max};
    struct err ignored; /* The status names a group that is down. */
    uint64_t heard_bytes = kv_group_size_bytes(splitter->regroup.node->kv, group);
    range_survey_init(&exam.survey, splitter->regroup.node);
    if (!range_survey_read(task, &exam.survey, group, exam.size_max, &exam.trees, &ignored)) {
        take_notes(&exam, group);
        exam.notes->heard_bytes = heard_bytes;
        for (uint32_t i = 0; i < exam.trees.count; i++)
            split_tablets(task, &exam, &exam.trees.items[i]);
        merge_tablets(task, &exam);
        retry_remnants(task, &splitter->regroup, &exam);
    }
    range_survey_done(&exam.survey);
}

/* ---- all groups ---- */

/* A request would wake a quiescent group, so one that shows no change is rarely asked. */
static bool may_skip_turn(struct sql_node *node, const struct group_notes *notes, uint32_t group)
{
    const uint64_t age_ns_max = 300 * UINT64_C(1000000000);
    bool has_work = notes->is_hot || notes->needs_relief || notes->tablet_obstacle;
    return !has_work && notes->heard_bytes == kv_group_size_bytes(node->kv, group) &&
           env_mono_ns(node->env) - notes->examined_at < age_ns_max;
}

static void examine_groups(struct task *task, struct auto_split *splitter)
{
    struct sql_node *node = splitter->regroup.node;
    struct balancer *balancer = controller_balancer(node->placement_controller);
    uint32_t count = kv_data_group_count(node->kv);
    splitter->turn++;
    for (uint32_t i = 0; i < count && !task_is_cancelled(task); i++) {
        uint32_t group = KV_GROUP_FIRST + i;
        struct group_notes *notes = &splitter->regroup.notes[group];
        struct balancer_activity activity = balancer_group_activity(balancer, group);
        bool is_merge_due =
            notes->mergeable_since && auto_regroup_has_lasted(node, true, &notes->mergeable_since);
        bool are_remnants_due =
            notes->remnants_pause_ns && env_mono_ns(task->env) >= notes->remnants_due_at;
        bool is_due = activity.changed_at >= notes->examined_at || is_merge_due ||
                      are_remnants_due ||
                      (i == splitter->turn % count && !may_skip_turn(node, notes, group));
        /* A request to a group without a leader would hold up the others. */
        if (is_due && activity.has_leader)
            examine_group(task, splitter, group);
    }
}

void auto_split_run(struct task *task, void *arg)
{
    struct auto_split *splitter = arg;
    struct sql_node *node = splitter->regroup.node;
    struct err canceled;
    while (!periodic_sleep(task, CHECK_NS, &canceled)) {
        uint64_t size_max = auto_split_is_responsible(node) ? ddl_tablet_bytes_max(node) : 0;
        if (size_max != splitter->tablet_bytes_max) {
            auto_regroup_reset(&splitter->regroup);
            balancer_set_tablet_size(controller_balancer(node->placement_controller), size_max);
            splitter->tablet_bytes_max = size_max;
        }

        if (size_max) {
            examine_groups(task, splitter);
            auto_regroup_check(task, &splitter->regroup);
        }
    }
}
