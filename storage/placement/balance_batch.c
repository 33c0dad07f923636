/* balance_batch.c: plans batches of rebalancing steps and applies them to the membership record. */
#include "storage/placement/balance_batch.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

/* With the three groups of a new cluster, steps are therefore taken one at a time. */
enum { GROUPS_PER_STEP = 3 };

static uint32_t count_steps_max(const struct balance_view *view)
{
    uint32_t n = (view->n_groups - 1) / GROUPS_PER_STEP;
    if (n > BALANCE_BATCH_MAX)
        return BALANCE_BATCH_MAX;
    return n ? n : 1;
}

static bool has_group(const struct balance_batch *batch, uint32_t group)
{
    for (uint32_t i = 0; group && i < batch->n_steps; i++)
        if (batch->steps[i].group == group || batch->steps[i].back == group)
            return true;
    return false;
}

static void plan_transfers(struct balance_view *view, struct balance_step step,
                           struct balance_batch *batch)
{
    while (balance_moves_leader(&step) && !step.prepares_move && !has_group(batch, step.group)) {
        batch->steps[batch->n_steps++] = step;
        /* The placement controller moves with the system group. */
        if (batch->n_steps == count_steps_max(view) || step.group == PLACE_SYSTEM_GROUP)
            return;
        balance_apply(view, &step);
        balance_next(view, &step);
    }
}

/* The replicas that each node sends and receives in a batch. */
struct traffic {
    uint8_t sent[NODE_SET_MAX + 1], received[NODE_SET_MAX + 1];
};

/* Counts a replica, and returns whether both of its ends are still within the limit. */
static bool count_copy(struct traffic *t, const struct balance_group *g, uint32_t to,
                       uint32_t limit)
{
    t->sent[g->leader]++;
    t->received[to]++;
    return t->sent[g->leader] <= limit && t->received[to] <= limit;
}

static void simulate_move(struct balance_view *view, const struct balance_step *step)
{
    balance_apply(view, step);
    /* The space of the old replicas becomes free only after the batch. */
    view->free_bytes[step->from] -= view->groups[step->group - 1].bytes;
    uint64_t returned = step->back ? view->groups[step->back - 1].bytes : 0;
    view->free_bytes[step->to] -= returned;
}

static void plan_moves(struct balance_view *view, struct balance_step step, uint32_t limit,
                       bool may_prepare, struct balance_batch *batch)
{
    struct balance_batch transfers = {0};
    struct traffic traffic = {0};
    uint32_t n_ready = 0; /* The moves that precede the first transfer. */
    uint32_t n_max = count_steps_max(view);
    for (; !has_group(batch, step.group) && !has_group(batch, step.back);
         balance_next(view, &step)) {
        if (step.prepares_move && transfers.n_steps < n_max && !has_group(&transfers, step.group)) {
            transfers.steps[transfers.n_steps++] = step;
            balance_apply(view, &step);
            continue;
        }
        if (step.kind != BALANCE_COPY)
            break;
        bool fits =
            count_copy(&traffic, &view->groups[step.group - 1], step.to, limit) &&
            (!step.back || count_copy(&traffic, &view->groups[step.back - 1], step.from, limit));
        if (!fits && batch->n_steps)
            break;
        batch->steps[batch->n_steps++] = step;
        n_ready += !transfers.n_steps;
        if (batch->n_steps == n_max)
            break;
        simulate_move(view, &step);
    }
    batch->n_steps = n_ready;
    if (transfers.n_steps && (may_prepare || !n_ready))
        *batch = transfers;
}

void balance_plan_batch(struct balance_view *view, const struct balance_step *first,
                        uint32_t copies_per_node, bool may_prepare, struct balance_batch *batch)
{
    batch->n_steps = 0;
    if (first->kind == BALANCE_ADD) {
        batch->steps[batch->n_steps++] = *first;
        if (view->groups_goal)
            balance_add_groups(view);
        else
            balance_apply(view, first);
    } else if (first->kind == BALANCE_COPY || first->prepares_move) {
        plan_moves(view, *first, copies_per_node, may_prepare, batch);
    } else {
        plan_transfers(view, *first, batch);
    }
    assert(batch->n_steps || !first->kind);
}

void balance_batch_apply(const struct balance_batch *batch, const struct balance_view *view,
                         struct store_identity *id, struct admin_result *out)
{
    uint32_t version = id->roster.version;
    uint32_t n_before = id->n_data_groups;
    struct admin_result further;
    assert(batch->n_steps);
    membership_rebalance(id, &batch->steps[0], out);
    for (uint32_t i = 1; i < batch->n_steps; i++)
        membership_rebalance(id, &batch->steps[i], &further);
    for (uint32_t i = 1 + id->n_data_groups; i < view->n_groups; i++) {
        struct balance_step step = {BALANCE_ADD, i + 1, .holders = view->groups[i].holders};
        membership_rebalance(id, &step, &further);
    }
    id->roster.version = version + 1;
    size_t len = strlen(out->text);
    if (id->n_data_groups > n_before + 1)
        (void)snprintf(out->text, sizeof out->text,
                       "add groups %u to %u: %u nodes share %u data groups", n_before + 2,
                       id->n_data_groups + 1, node_set_count(view->nodes), n_before);
    else if (batch->n_steps > 1)
        (void)snprintf(out->text + len, sizeof out->text - len, "; the first of %u moves",
                       batch->n_steps);
}
