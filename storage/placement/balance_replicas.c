/* balance_replicas.c: rules 3 and 4 of balance.h, which move replicas. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "storage/placement/balance_int.h"

enum {
    BYTES_PERCENT_MIN = 80,
    LOAD_PERCENT_MAX = 125,
    /* A move must gain these fractions of the mean. */
    BYTES_PER_GAIN = 20,
    LOAD_PER_GAIN = 8,
    /* Rule 3 treats sizes as equal that differ by less than the larger of these. */
    SHARE_PER_GRAIN = 50,
    GRAIN_BYTES_MIN = 64 << 10,
};

static uint64_t larger_of(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* Returns whether moving the replica needs a leadership transfer that is likely to fail. */
static bool is_held_up(const struct balance_group *g, uint32_t from)
{
    return g->resists_transfer && g->leader == from;
}

/* ---- rule 3: the number of replicas ---- */

/* What a node that has too few replicas should receive. */
struct intake {
    uint32_t copies_min, copies_max; /* The mean number of replicas, rounded down and up. */
    /* The size of the next replica with which the node reaches its share of the bytes, if all the
     * replicas that follow are the smallest. Large groups therefore move first. */
    uint64_t bytes;
    uint64_t grain;
};

static bool can_give(const struct cluster_load *s, const struct balance_group *g, uint32_t from,
                     uint32_t to)
{
    return s->of[from].copies >= s->of[to].copies + 2 && balance_has_room(s->view, g, to) &&
           balance_may_move(s->view, g, from, to);
}

static bool can_receive(const struct cluster_load *s, uint32_t to)
{
    const struct balance_view *v = s->view;
    for (const struct balance_group *g = v->groups + 1; g < v->groups + v->n_groups; g++)
        for (uint32_t from = 0; (from = node_set_next(g->holders, from));)
            if (can_give(s, g, from, to))
                return true;
    return false;
}

static int compare_sizes(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a;
    uint64_t y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

/* The share of `to` is the mean over its peers, which are the nodes of its zone and those from
 * which the zones let it take replicas. Nodes that have none yet count too. */
static struct intake plan_intake(const struct cluster_load *s, uint32_t to)
{
    const struct balance_view *v = s->view;
    struct node_set peers = node_set_with(v->zones.others[to], to);
    uint64_t sizes[PLACE_DATA_GROUPS_MAX];
    uint32_t n_sizes = 0;
    for (const struct balance_group *g = v->groups + 1; g < v->groups + v->n_groups; g++) {
        for (uint32_t from = 0; (from = node_set_next(g->holders, from));)
            if (!node_set_has(peers, from) && balance_may_move(v, g, from, to))
                node_set_add(&peers, from);
        if (!node_set_has(g->holders, to))
            sizes[n_sizes++] = g->bytes;
    }
    uint32_t n = 0;
    uint32_t copies = 0;
    uint64_t bytes = 0;
    struct node_set targets = balance_targets(v);
    for (uint32_t node = 0; (node = node_set_next(targets, node));) {
        bool is_new = !s->of[node].copies && node_set_is_empty(v->zones.others[node]);
        if (!is_new && !node_set_has(peers, node))
            continue;
        n++;
        copies += s->of[node].copies;
        bytes += s->of[node].bytes;
    }
    assert(n > 0);
    uint64_t share = bytes / n;
    uint64_t expected = s->of[to].bytes;
    qsort(sizes, n_sizes, sizeof *sizes, compare_sizes);
    for (uint32_t i = 0; i < n_sizes && s->of[to].copies + 1 + i < copies / n; i++)
        expected += sizes[i];
    return (struct intake){.copies_min = copies / n,
                           .copies_max = (copies + n - 1) / n,
                           .bytes = share > expected ? share - expected : 0,
                           .grain = larger_of(share / SHARE_PER_GRAIN, GRAIN_BYTES_MIN)};
}

/* How suitable a replica is for a move. Earlier criteria come first, and higher is better. */
struct move_rank {
    int64_t criteria[6];
};

static struct move_rank rank_move(const struct cluster_load *s, const struct intake *in,
                                  const struct balance_group *g, uint32_t from)
{
    const struct balance_share *giver = &s->of[from];
    uint64_t misfit = g->bytes > in->bytes ? g->bytes - in->bytes : in->bytes - g->bytes;
    /* A giver that falls below the mean would need another move. Moving a leader takes an extra
     * step. */
    return (struct move_rank){{!is_held_up(g, from),
                               (giver->copies > in->copies_min) + (giver->copies > in->copies_max),
                               -(int64_t)(misfit / in->grain), (int64_t)(giver->bytes / in->grain),
                               giver->copies, g->leader != from}};
}

static bool is_better(const struct move_rank *a, const struct move_rank *b)
{
    for (size_t i = 0; i < sizeof a->criteria / sizeof *a->criteria; i++)
        if (a->criteria[i] != b->criteria[i])
            return a->criteria[i] > b->criteria[i];
    return false;
}

static void choose_replica(const struct cluster_load *s, uint32_t to, struct balance_step *step)
{
    const struct balance_view *v = s->view;
    struct intake intake = plan_intake(s, to);
    struct move_rank best = {{-1}};
    for (uint32_t i = 1; i < v->n_groups; i++) {
        const struct balance_group *g = &v->groups[i];
        for (uint32_t from = 0; (from = node_set_next(g->holders, from));) {
            struct move_rank rank = rank_move(s, &intake, g, from);
            if (!is_better(&rank, &best) || !can_give(s, g, from, to))
                continue;
            best = rank;
            *step = (struct balance_step){BALANCE_COPY, i + 1, from, to};
        }
    }
    assert(step->kind);
    (void)snprintf(step->text, sizeof step->text,
                   "move a replica of group %u from node %u to %u: they hold %u and %u replicas",
                   step->group, step->from, to, s->of[step->from].copies, s->of[to].copies);
}

static bool even_out_counts(const struct cluster_load *s, struct balance_step *step)
{
    struct node_set takers = balance_targets(s->view);
    uint32_t most = 0;
    for (uint32_t node = 0; (node = node_set_next(s->view->nodes, node));)
        most = s->of[node].copies > most ? s->of[node].copies : most;
    for (uint32_t to; (to = balance_find_emptiest(s, takers)) && s->of[to].copies + 2 <= most;) {
        if (can_receive(s, to)) {
            choose_replica(s, to, step);
            return true;
        }
        node_set_remove(&takers, to);
    }
    return false;
}

/* ---- rule 4: bytes and load ---- */

/* The search for the move or swap of replicas that evens out the bytes, or else the load, most. */
struct exchange {
    const struct cluster_load *s;
    bool is_by_load;
    uint64_t bytes_min, bytes_max, load_max; /* What a node may have without causing a move. */
    int64_t gain;                            /* The gain to beat. */
    struct balance_step *step;
    /* Node n holds the groups whose indexes are held[starts[n]] to held[starts[n + 1] - 1]. */
    uint16_t starts[NODE_SET_MAX + 2];
    uint16_t held[PLACE_DATA_GROUPS_MAX * PLACE_REPLICAS_MAX];
};

static void list_groups(struct exchange *x)
{
    const struct balance_view *v = x->s->view;
    uint32_t end = 0;
    for (uint32_t node = 0; node <= NODE_SET_MAX; node++) {
        end += x->s->of[node].copies;
        x->starts[node] = (uint16_t)end;
    }
    assert(end <= sizeof x->held / sizeof *x->held);
    x->starts[NODE_SET_MAX + 1] = (uint16_t)end;
    for (uint32_t i = v->n_groups - 1; i > 0; i--)
        for (uint32_t node = 0; (node = node_set_next(v->groups[i].holders, node));)
            x->held[--x->starts[node]] = (uint16_t)i;
}

static uint64_t node_amount(const struct exchange *x, uint32_t node)
{
    return x->is_by_load ? x->s->of[node].load : x->s->of[node].bytes;
}

static int64_t group_amount(const struct exchange *x, const struct balance_group *g)
{
    return (int64_t)(x->is_by_load ? g->load : g->bytes);
}

static bool may_exchange(const struct exchange *x, const struct balance_group *g, uint32_t from,
                         uint32_t to)
{
    const struct balance_view *v = x->s->view;
    return !g->has_moved && !is_held_up(g, from) &&
           !(x->is_by_load && g->leader == from && balance_is_pinned(v, g)) &&
           balance_may_move(v, g, from, to) && balance_has_room(v, g, to);
}

static bool is_within_limits(const struct exchange *x, uint64_t bytes)
{
    return bytes >= x->bytes_min && bytes <= x->bytes_max;
}

/* Considers moving the replica of groups[i] from `from` to `to`, and that of groups[k] back unless
 * k is 0. A move for load must not give the rule for bytes a reason to undo it. */
static void weigh_exchange(struct exchange *x, uint32_t i, uint32_t k, uint32_t from, uint32_t to)
{
    const struct balance_group *g = &x->s->view->groups[i];
    const struct balance_group *back = k ? &x->s->view->groups[k] : NULL;
    int64_t gain = gain_of(node_amount(x, from), node_amount(x, to),
                           group_amount(x, g) - (back ? group_amount(x, back) : 0));
    if (gain <= x->gain || (back && !may_exchange(x, back, to, from)))
        return;
    uint64_t giver = x->s->of[from].bytes;
    uint64_t taker = x->s->of[to].bytes;
    uint64_t returned = back ? back->bytes : 0;
    if (gain_of(giver, taker, (int64_t)g->bytes - (int64_t)returned) < 0 &&
        !(is_within_limits(x, giver + returned - g->bytes) &&
          is_within_limits(x, taker + g->bytes - returned)))
        return;
    x->gain = gain;
    *x->step = (struct balance_step){BALANCE_COPY, i + 1, from, to, .back = k ? k + 1 : 0};
}

/* A replica may move alone if the numbers of replicas stay equally even. */
static void weigh_pair(struct exchange *x, uint32_t from, uint32_t to)
{
    for (uint32_t a = x->starts[from]; a < x->starts[from + 1]; a++) {
        const struct balance_group *g = &x->s->view->groups[x->held[a]];
        if (group_amount(x, g) <= x->gain || !may_exchange(x, g, from, to))
            continue;
        if (x->s->of[from].copies > x->s->of[to].copies)
            weigh_exchange(x, x->held[a], 0, from, to);
        for (uint32_t b = x->starts[to]; b < x->starts[to + 1]; b++)
            weigh_exchange(x, x->held[a], x->held[b], from, to);
    }
}

static bool find_exchange(struct exchange *x)
{
    struct node_set nodes = x->s->view->nodes;
    struct node_set targets = balance_targets(x->s->view);
    struct node_set light = NODE_SET_EMPTY;
    for (uint32_t node = 0; !x->is_by_load && (node = node_set_next(targets, node));)
        if (node_amount(x, node) < x->bytes_min)
            node_set_add(&light, node);
    for (uint32_t from = 0; (from = node_set_next(nodes, from));) {
        bool is_heavy = node_amount(x, from) > (x->is_by_load ? x->load_max : x->bytes_max);
        for (uint32_t to = 0; (to = node_set_next(is_heavy ? targets : light, to));)
            if (((int64_t)node_amount(x, from) - (int64_t)node_amount(x, to)) / 2 > x->gain)
                weigh_pair(x, from, to);
    }
    return x->step->kind != BALANCE_NONE;
}

static void describe_exchange(const struct exchange *x, uint64_t mean)
{
    struct balance_step *step = x->step;
    uint32_t node =
        x->is_by_load || node_amount(x, step->from) > x->bytes_max ? step->from : step->to;
    char back[40] = "";
    if (step->back)
        (void)snprintf(back, sizeof back, ", in exchange for group %u", step->back);
    (void)snprintf(step->text, sizeof step->text,
                   "move a replica of group %u from node %u to %u%s: node %u holds %.2f times the "
                   "average %s",
                   step->group, step->from, step->to, back, node,
                   (double)node_amount(x, node) / (double)larger_of(mean, 1),
                   x->is_by_load ? "load" : "amount of data");
}

static bool even_out_sizes_and_load(const struct cluster_load *s, struct balance_step *step)
{
    uint64_t n = larger_of(node_set_count(s->view->nodes), 1);
    uint64_t bytes = 0;
    uint64_t load = 0;
    for (uint32_t node = 0; (node = node_set_next(s->view->nodes, node));) {
        bytes += s->of[node].bytes;
        load += s->of[node].load;
    }
    bytes /= n;
    load /= n;
    uint64_t gain_min = BALANCE_GAIN_BYTES_MIN;
    if (s->view->tablet_bytes_max && s->view->tablet_bytes_max < gain_min)
        gain_min = s->view->tablet_bytes_max;
    uint64_t below = larger_of(bytes * (100 - BYTES_PERCENT_MIN) / 100, gain_min / 2);
    struct exchange x = {.s = s,
                         .step = step,
                         .bytes_min = bytes > below ? bytes - below : 0,
                         .bytes_max =
                             larger_of(bytes * BYTES_PERCENT_MAX / 100, bytes + gain_min / 2),
                         .load_max = load * LOAD_PERCENT_MAX / 100,
                         .gain = (int64_t)larger_of(bytes / BYTES_PER_GAIN, gain_min)};
    list_groups(&x);
    if (!find_exchange(&x)) {
        x.is_by_load = true;
        x.gain = (int64_t)larger_of(load / LOAD_PER_GAIN, s->view->load_gain_min);
        if (!find_exchange(&x))
            return false;
    }
    describe_exchange(&x, x.is_by_load ? load : bytes);
    return true;
}

/* ---- bringing groups to the same nodes ---- */

/* Chooses a move toward the group's model, if it ranks above *best_rank. The group that is farthest
 * away goes first, so that a batch serves many groups, and a leader's replica goes last. */
static void approach_model(const struct balance_view *v, uint32_t group, uint32_t *best_rank,
                           struct balance_step *step)
{
    const struct balance_group *g = &v->groups[group - 1];
    struct node_set wanted = v->groups[g->model - 1].holders;
    struct node_set strays = node_set_minus(g->holders, wanted);
    for (uint32_t from = 0; (from = node_set_next(strays, from));) {
        uint32_t rank = (2 * node_set_count(strays)) + (from != g->leader);
        for (uint32_t to = 0; (to = node_set_next(wanted, to));) {
            if (rank <= *best_rank || !balance_may_move(v, g, from, to) ||
                !balance_has_room(v, g, to))
                continue;
            *best_rank = rank;
            *step = (struct balance_step){BALANCE_COPY, group, from, to};
            (void)snprintf(step->text, sizeof step->text,
                           "move a replica of group %u from node %u to %u: it is about to share "
                           "files with group %u",
                           group, from, to, g->model);
        }
    }
}

bool balance_replicas(const struct cluster_load *s, struct balance_step *step)
{
    bool has_models = false;
    uint32_t best_rank = 0;
    for (uint32_t i = 1; i < s->view->n_groups; i++) {
        if (!s->view->groups[i].model)
            continue;
        has_models = true;
        approach_model(s->view, i + 1, &best_rank, step);
    }

    if (has_models)
        return best_rank > 0;
    return even_out_counts(s, step) || even_out_sizes_and_load(s, step);
}
