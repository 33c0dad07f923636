/* move_plan.c: the rules for moving and sharding tables. The rule numbers refer to move_plan.h. */
#include "storage/placement/move_plan.h"

#include <math.h>
#include <stdlib.h>

#include "storage/placement/shard_plan.h"
#include "storage/placement/stripe_plan.h"
#include "storage/tablet/place.h"

enum {
    SAMPLES_MIN = 200,   /* A plan for load needs this many samples in all. */
    SET_SAMPLES_MIN = 2, /* A set moves for its load only with this many. */
    SHARD_SAMPLES_MIN = 100,
    BUSY_CORES_MAX = 16, /* A plan considers this many busy cores. */
};
/* The pressure after a plan, as a fraction of that before it, must not be higher than this. */
#define RELIEF 0.85
/* Work that is divided among more groups is done in smaller batches, and so costs more. */
#define MOVED_COST 1.05
/* A core takes over work if its pressure rises by this fraction of the busy core's. */
#define NOTICEABLE 0.02
/* The clients of a leader's node run ahead of the others, and lose that advantage when its tables
 * are spread. If the takers stay less busy, the prediction for the busy core is therefore lowered
 * by half the difference, up to this fraction of its present pressure. */
#define LOCAL_ADVANTAGE 0.08

enum remedy { MOVE_SCHEMAS, MOVE_SETS, SHARD_SET, STRIPE_END, REMEDY_COUNT };

/* The tables of a set that have one tablet, which move together. */
struct piece {
    const struct table_set *set;
    uint32_t *tables;
    uint32_t table_count;
    uint64_t bytes;
    struct load_use *uses;
    double weight; /* Pieces are tried in descending order of this. */
    bool is_fixed, has_moved, is_split;
};

struct planner {
    const struct move_view *view;
    struct arena *arena;
    struct load_model *m;
    struct table_sets sets[TIE_COUNT];
    struct piece *pieces;
    uint32_t *piece_tables;
    bool *is_planned; /* It is indexed by table. */
    /* The state before the busy core is relieved. `led` counts the requests that it serves, or that
     * its node serves if that is the limit. */
    double *saved, *pressures;
    double led;
    bool is_node_bound;
    struct move_plan plan;
};

/* ---- pieces and steps ---- */

static void fill_piece(struct planner *p, struct piece *piece)
{
    const struct table_set *set = piece->set;
    for (const uint32_t *at = set->tables; at < set->tables + set->table_count; at++) {
        const struct move_table *t = &p->view->tables[*at];
        piece->is_fixed |= p->is_planned[*at] || (t->is_fixed && t->tablet_count == 1);
        if (t->tablet_count > 1)
            continue;
        piece->tables[piece->table_count++] = *at;
        piece->bytes += t->bytes;
        piece->has_moved |= t->has_moved;
        piece->is_split |= t->group != p->view->tables[piece->tables[0]].group;
    }
}

/* Fills p->pieces, which then correspond to the sets, and returns their number. */
static uint32_t list_pieces(struct planner *p, enum table_tie tie)
{
    const struct table_sets *sets = &p->sets[tie];
    uint32_t *tables = p->piece_tables;
    for (uint32_t i = 0; i < sets->count; i++) {
        p->pieces[i] = (struct piece){.set = &sets->sets[i], .tables = tables};
        fill_piece(p, &p->pieces[i]);
        tables += p->pieces[i].table_count;
    }
    for (struct load_use *use = p->m->uses; use < p->m->uses + p->m->use_count; use++) {
        if (use->table == MOVE_NO_TABLE || p->view->tables[use->table].tablet_count > 1)
            continue;
        struct piece *piece = &p->pieces[sets->set_of_table[use->table]];
        use->next = piece->uses;
        piece->uses = use;
    }
    return sets->count;
}

static int compare_pieces(const void *left, const void *right)
{
    const struct piece *a = left;
    const struct piece *b = right;
    if (a->weight != b->weight)
        return a->weight > b->weight ? -1 : 1;
    return a->set < b->set ? -1 : 1;
}

static uint32_t home_of(const struct planner *p, const struct piece *piece)
{
    return p->view->tables[piece->tables[0]].group;
}

static bool may_move(const struct piece *piece)
{
    return piece->table_count && !piece->is_fixed && !piece->has_moved;
}

/* The step leaves out the tables that are in `group` already. */
static void add_move(struct planner *p, const struct piece *piece, uint32_t group,
                     const char *reason)
{
    uint32_t *tables = arena_array(p->arena, uint32_t, piece->table_count);
    uint32_t count = 0;
    for (uint32_t i = 0; i < piece->table_count; i++)
        if (p->view->tables[piece->tables[i]].group != group)
            tables[count++] = piece->tables[i];
    p->plan.steps[p->plan.step_count++] = (struct move_step){
        tables, count, arena_memdup(p->arena, &group, sizeof group), 1, reason, NULL};
}

static double pressure_of_leader(const struct planner *p, uint32_t group)
{
    return load_model_pressure(p->m, load_model_leader_core(p->m, group));
}

/* Moves the piece in the model, unless the pressure on the group's leader would rise above
 * `pressure_max`. Returns whether it has. */
static bool try_charge(struct planner *p, const struct piece *piece, uint32_t group,
                       double pressure_max)
{
    load_model_charge(p->m, piece->uses, 0, -1);
    load_model_charge(p->m, piece->uses, group, 1);
    if (!piece->uses || pressure_of_leader(p, group) <= pressure_max)
        return true;
    load_model_charge(p->m, piece->uses, group, -1);
    load_model_charge(p->m, piece->uses, 0, 1);
    return false;
}

static double calm_pressure(const struct planner *p)
{
    return p->view->busy_share > 0 ? RELIEF * p->view->busy_share : RELIEF;
}

/* ---- rule 1: joining ---- */

/* Prefers a table that has moved, so that an interrupted step is completed, and then large ones. */
static uint32_t choose_meeting_group(const struct planner *p, const struct piece *piece)
{
    const struct move_table *best = &p->view->tables[piece->tables[0]];
    for (uint32_t i = 1; i < piece->table_count; i++) {
        const struct move_table *t = &p->view->tables[piece->tables[i]];
        if (t->has_moved != best->has_moved ? t->has_moved : t->bytes > best->bytes)
            best = t;
    }
    return best->group;
}

static void extend_family(struct planner *p, const struct shard_plan *family)
{
    const struct move_view *v = p->view;
    uint32_t leader = v->groups[v->tables[family->tables[1]].group].leader;
    p->plan.is_urgent |= v->nodes[leader].is_sustained;
    p->plan.steps[p->plan.step_count++] =
        (struct move_step){.tables = family->tables + 1,
                           .table_count = family->table_count - 1,
                           .tablet_count = family->tablet_count,
                           .reason = "transactions write these tables with the same key",
                           .root = &v->tables[family->tables[0]]};
}

static void join_pieces(struct planner *p)
{
    uint32_t count = list_pieces(p, TIE_WRITES);
    const struct shard_plan *family = shard_plan_extend(p->m, &p->sets[TIE_WRITES]);
    for (const struct piece *piece = p->pieces; piece < p->pieces + count; piece++, family++) {
        if (family->table_count > 1) {
            extend_family(p, family);
            continue;
        }
        if (!piece->is_split || piece->is_fixed)
            continue;
        uint32_t group = choose_meeting_group(p, piece);
        uint64_t bytes = p->view->groups[group].bytes;
        double pressure_max = calm_pressure(p);
        for (uint32_t i = 0; i < piece->table_count; i++) {
            const struct move_table *t = &p->view->tables[piece->tables[i]];
            bytes += t->group != group ? t->bytes : 0;
            pressure_max = fmax(pressure_max, pressure_of_leader(p, t->group));
        }
        if (p->m->groups[group].is_target && bytes <= p->view->group_bytes_max &&
            try_charge(p, piece, group, pressure_max))
            add_move(p, piece, group,
                     "transactions write these tables together with others in that group");
    }
}

/* ---- rule 2: relieving busy cores ---- */

static bool is_led_by(const struct load_model *m, uint32_t group, uint32_t core)
{
    uint32_t leader = load_model_leader_core(m, group);
    return leader == core ||
           (m->node_of_core[leader] == m->node_of_core[core] && load_model_is_node_bound(m, core));
}

/* Sorts the pieces by the requests that `core` serves for their sets, and returns their number. */
static uint32_t rank_by_load(struct planner *p, enum table_tie tie, uint32_t core)
{
    uint32_t count = list_pieces(p, tie);
    for (const struct load_use *use = p->m->uses; use < p->m->uses + p->m->use_count; use++)
        if (use->table != MOVE_NO_TABLE && is_led_by(p->m, use->group, core))
            p->pieces[p->sets[tie].set_of_table[use->table]].weight += use->requests;
    qsort(p->pieces, count, sizeof *p->pieces, compare_pieces);
    return count;
}

static void move_pieces(struct planner *p, enum table_tie tie, uint32_t core, uint32_t group_end)
{
    uint32_t count = rank_by_load(p, tie, core);
    for (const struct piece *piece = p->pieces; piece < p->pieces + count; piece++) {
        if (piece->weight <= 0 || !piece->uses || !may_move(piece) ||
            piece->set->sample_count < SET_SAMPLES_MIN)
            continue;
        uint32_t home = home_of(p, piece);
        load_model_charge(p->m, piece->uses, 0, -1);
        uint32_t group = load_model_choose_group(p->m, piece->uses, home, MOVED_COST, group_end);
        load_model_charge(p->m, piece->uses, group == home ? 0 : group,
                          group == home ? 1 : MOVED_COST);
        if (group != home)
            add_move(p, piece, group, NULL);
    }
}

static void shard_busiest(struct planner *p, uint32_t core, uint32_t group_end)
{
    struct shard_plan shards;
    const struct piece *piece = p->pieces;
    if (rank_by_load(p, TIE_USE, core) && piece->weight > 0 && !piece->is_fixed &&
        piece->set->sample_count >= SHARD_SAMPLES_MIN &&
        shard_plan_make(p->m, piece->set, MOVED_COST, group_end, &shards))
        p->plan.steps[p->plan.step_count++] = (struct move_step){
            shards.tables, shards.table_count, shards.groups, shards.tablet_count, NULL, NULL};
}

static void stripe_end(struct planner *p, uint32_t core)
{
    for (uint32_t table = 0; table < p->view->table_count; table++) {
        uint32_t group = p->view->tables[table].busy_group;
        struct shard_plan stripes;
        bool is_candidate = group && !p->is_planned[table] && is_led_by(p->m, group, core);
        if (!is_candidate || !stripe_plan_make(p->m, table, MOVED_COST, &stripes))
            continue;

        p->plan.steps[p->plan.step_count++] =
            (struct move_step){.tables = stripes.tables,
                               .table_count = 1,
                               .groups = stripes.groups,
                               .tablet_count = stripes.tablet_count,
                               .is_striping = true};
        return;
    }
}

/* Returns a lower bound for the pressure on `other` that does not rest on the model's costs. A core
 * that took over all requests of the busy one would be as busy, and one that takes over a part ends
 * in between. Without this bound, an error of the model could pass a busy spot around forever. */
static double bound_pressure(const struct planner *p, uint32_t core, uint32_t other)
{
    const struct load_model *m = p->m;
    uint32_t from = m->node_of_core[core];
    uint32_t to = m->node_of_core[other];
    double taken = m->taken[other];
    double inherited = p->pressures[core];
    if (taken <= 0 || other == core || (p->is_node_bound && from == to))
        return 0;
    for (uint32_t i = m->first_core[to]; p->is_node_bound && i < m->first_core[to + 1]; i++)
        taken += i != other ? m->taken[i] : 0;
    if (p->is_node_bound && p->view->nodes[to].capacity > 0)
        inherited *= p->view->nodes[from].capacity / p->view->nodes[to].capacity;
    double share = fmin(1, taken / p->led);
    return share < NOTICEABLE ? 0 : share * inherited + (1 - share) * p->pressures[other];
}

/* Adds the steps of a remedy. Returns the highest pressure afterwards on `core` and on the cores
 * that take over its work. p->pressures has the pressures before. */
static double apply_remedy(struct planner *p, enum remedy remedy, uint32_t core, uint32_t group_end)
{
    uint32_t step_count = p->plan.step_count;
    if (remedy == SHARD_SET)
        shard_busiest(p, core, group_end);
    else if (remedy == STRIPE_END)
        stripe_end(p, core);
    else
        move_pieces(p, remedy == MOVE_SCHEMAS ? TIE_SCHEMA : TIE_USE, core, group_end);
    if (p->plan.step_count == step_count)
        return p->pressures[core];
    double peak = 0;
    for (uint32_t other = 0; other < p->m->core_count; other++) {
        double pressure = load_model_pressure(p->m, other);
        if (other != core && pressure > p->pressures[other] + NOTICEABLE * p->pressures[core])
            peak = fmax(peak, pressure);
        peak = fmax(peak, bound_pressure(p, core, other));
    }
    double left = load_model_pressure(p->m, core);
    return fmax(peak, fmax((left + peak) / 2, left - LOCAL_ADVANTAGE * p->pressures[core]));
}

static double predict_remedy(struct planner *p, enum remedy remedy, uint32_t core,
                             uint32_t group_end)
{
    uint32_t step_count = p->plan.step_count;
    double peak = apply_remedy(p, remedy, core, group_end);
    p->plan.step_count = step_count;
    load_model_restore(p->m, p->saved);
    return peak;
}

static const char *describe_pressure(const struct planner *p, uint32_t core)
{
    uint32_t node = p->m->node_of_core[core];
    if (load_model_is_node_bound(p->m, core) || p->view->nodes[node].core_count == 1)
        return arena_printf(p->arena, "node %u is %.0f%% busy", node, 100 * p->pressures[core]);
    return arena_printf(p->arena, "core %u of node %u is %.0f%% busy",
                        core - p->m->first_core[node], node, 100 * p->pressures[core]);
}

static void adopt_remedy(struct planner *p, enum remedy remedy, uint32_t core, const char *cause)
{
    struct move_step *step = p->plan.steps + p->plan.step_count;
    double peak = apply_remedy(p, remedy, core, p->view->group_end);
    p->plan.is_urgent = true;
    const char *reason =
        arena_printf(p->arena, "%s, and the plan lowers that to about %.0f%%", cause, 100 * peak);
    for (; step < p->plan.steps + p->plan.step_count; step++) {
        step->reason = reason;
        for (uint32_t i = 0; i < step->table_count; i++)
            p->is_planned[step->tables[i]] = true;
    }
}

static void relieve_core(struct planner *p, uint32_t core)
{
    const struct move_view *v = p->view;
    load_model_save(p->m, p->saved);
    for (uint32_t other = 0; other < p->m->core_count; other++)
        p->pressures[other] = load_model_pressure(p->m, other);
    p->is_node_bound = load_model_is_node_bound(p->m, core);
    p->led = 0;
    for (const struct load_use *use = p->m->uses; use < p->m->uses + p->m->use_count; use++)
        p->led += is_led_by(p->m, use->group, core) ? use->requests : 0;
    const char *cause = describe_pressure(p, core);
    enum remedy best = REMEDY_COUNT;
    double lowest = p->pressures[core];
    bool needs_groups = false;
    /* A more drastic remedy must be considerably better than a milder one. */
    for (enum remedy remedy = 0; remedy < REMEDY_COUNT; remedy++) {
        for (int pass = 0; pass < (p->m->new_group_end > v->group_end ? 2 : 1); pass++) {
            double peak =
                predict_remedy(p, remedy, core, pass ? p->m->new_group_end : v->group_end);
            if (peak > RELIEF * lowest)
                continue;
            best = remedy;
            lowest = peak;
            needs_groups = pass;
        }
    }
    if (needs_groups) {
        p->plan.groups_needed = 2 * move_view_count_groups(v, v->group_end);
        p->plan.note = arena_printf(p->arena, "%s, and its tables need more groups", cause);
    } else if (best != REMEDY_COUNT) {
        adopt_remedy(p, best, core, cause);
    } else if (!p->plan.note) {
        p->plan.note =
            arena_printf(p->arena, "%s, but moving or sharding tables would gain little", cause);
    }
}

/* Returns the busy core with the highest pressure that has not been seen, or m->core_count. */
static uint32_t find_busiest(const struct planner *p, const bool *is_seen, bool is_sustained)
{
    uint32_t best = p->m->core_count;
    double highest = calm_pressure(p);
    for (uint32_t core = 0; core < p->m->core_count; core++) {
        const struct move_node *n = &p->view->nodes[p->m->node_of_core[core]];
        double pressure = load_model_pressure(p->m, core);
        if (is_seen[core] || !(is_sustained ? n->is_sustained : n->is_busy) || pressure <= highest)
            continue;
        best = core;
        highest = pressure;
    }
    return best;
}

static void relieve_cores(struct planner *p, bool is_sustained)
{
    struct load_model *m = p->m;
    bool *is_seen = arena_array(p->arena, bool, m->core_count);
    for (uint32_t i = 0; i < BUSY_CORES_MAX && !p->plan.groups_needed; i++) {
        uint32_t core = find_busiest(p, is_seen, is_sustained);
        if (core == m->core_count || p->view->sample_count < SAMPLES_MIN)
            break;
        uint32_t node = m->node_of_core[core];
        for (uint32_t other = m->first_core[node]; other < m->first_core[node + 1]; other++)
            is_seen[other] |= other == core || load_model_is_node_bound(m, core);
        relieve_core(p, core);
    }
    if (p->plan.groups_needed)
        p->plan.step_count = 0;
}

/* ---- rule 3: relieving large groups ---- */

static uint32_t find_smallest_group(const struct planner *p, const uint64_t *bytes)
{
    uint32_t best = 0;
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group < p->view->group_end; group++)
        if (p->m->groups[group].is_target && (!best || bytes[group] < bytes[best]))
            best = group;
    return best;
}

/* A group is relieved once it is too large and twice as large as another. It then shrinks well
 * below the limit, or until it is even with the others, so that moves come in rare batches. */
static void relieve_large_groups(struct planner *p)
{
    const struct move_view *v = p->view;
    uint64_t *bytes = arena_array(p->arena, uint64_t, v->group_end);
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group < v->group_end; group++)
        bytes[group] = v->groups[group].bytes;
    uint32_t to = find_smallest_group(p, bytes);
    uint64_t crowded_bytes =
        2 * bytes[to] > v->group_bytes_max ? 2 * bytes[to] : v->group_bytes_max;
    uint32_t count = list_pieces(p, TIE_SCHEMA);
    for (uint32_t i = 0; i < count; i++)
        p->pieces[i].weight = (double)p->pieces[i].bytes;
    qsort(p->pieces, count, sizeof *p->pieces, compare_pieces);
    for (const struct piece *piece = p->pieces; to && piece < p->pieces + count; piece++) {
        uint32_t from = may_move(piece) && !piece->is_split ? home_of(p, piece) : 0;
        /* A piece far below the average size is not worth a copy. */
        if (v->groups[from].bytes <= crowded_bytes || bytes[from] <= v->group_bytes_max / 4 * 3 ||
            piece->bytes <= v->groups[from].bytes / count / 4 ||
            bytes[to] + 2 * piece->bytes > bytes[from] ||
            !try_charge(p, piece, to, calm_pressure(p)))
            continue;
        add_move(p, piece, to,
                 arena_printf(p->arena, "group %u holds %llu MB, and group %u holds %llu MB", from,
                              (unsigned long long)(bytes[from] >> 20), to,
                              (unsigned long long)(bytes[to] >> 20)));
        bytes[from] -= piece->bytes;
        bytes[to] += piece->bytes;
        to = find_smallest_group(p, bytes);
    }
}

static bool has_work(const struct move_plan *plan)
{
    return plan->step_count || plan->groups_needed;
}

struct move_plan move_plan_make(const struct move_view *view, struct arena *arena)
{
    uint32_t count = view->table_count + 1;
    struct planner p = {.view = view,
                        .arena = arena,
                        .m = load_model_create(view, arena),
                        .pieces = arena_array(arena, struct piece, count),
                        .piece_tables = arena_array(arena, uint32_t, count),
                        .is_planned = arena_array(arena, bool, count),
                        .plan.steps = arena_array(arena, struct move_step, count)};
    p.saved = arena_array(arena, double, p.m->core_count);
    p.pressures = arena_array(arena, double, p.m->core_count);
    table_sets_find(p.m, p.sets);
    if (view->is_sample_sustained && view->busy_share > 0)
        join_pieces(&p);
    if (!has_work(&p.plan))
        relieve_cores(&p, true);
    if (!has_work(&p.plan))
        relieve_large_groups(&p);
    p.plan.is_due = has_work(&p.plan);
    if (!p.plan.is_due && !p.plan.note)
        relieve_cores(&p, false);
    if (p.plan.step_count)
        p.plan.note = NULL;
    return p.plan;
}
