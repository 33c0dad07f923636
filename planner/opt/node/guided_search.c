/* guided_search.c: computes the steps of plan nodes. Steps are stored, so their hash must stay. */
#include "planner/opt/node/guided_search.h"

#include <string.h>

#include "base/hash.h"
#include "planner/cost/choice.h"

#define PENALTY_US 1e12

/* Returns 0 if the node is neither a scan nor a join. */
static uint32_t step_of(const struct pnode *n)
{
    uint64_t inputs;
    if (n->kind == PLAN_OP_SCAN || n->kind == PLAN_OP_KEY_SCAN) {
        const char *index = n->index ? n->index->name : "";
        inputs = hash_bytes(index, strlen(index), n->rel->number);
    } else if (n->kind == PLAN_OP_LOOKUP_JOIN && n->rels != n->child[0]->rels) {
        inputs = hash_combine(hash_u64(n->child[0]->rels, 0), n->rel->number);
    } else if (n->child[1] && n->kind != PLAN_OP_EITHER) {
        inputs = hash_combine(hash_u64(n->child[0]->rels, 0), n->child[1]->rels);
    } else {
        return 0;
    }
    return (uint32_t)hash_combine(inputs,
                                  n->kind == PLAN_OP_MERGE_APPEND ? PLAN_OP_APPEND : n->kind) |
           1;
}

static bool has_step(const struct plan_guide *guide, uint32_t step)
{
    for (uint32_t i = 0; i < guide->step_count; i++)
        if (guide->steps[i] == step)
            return true;
    return false;
}

void guided_search_record(const struct planner *p, const struct pnode *root)
{
    if (!p->opt->judge)
        return;
    struct cost_judge *judge = p->opt->judge;
    struct plan_guide *taken = &judge->taken;
    for (const struct pnode *n = root; n; n = n->child[0]) {
        uint32_t step = step_of(n);
        guided_search_record(p, n->child[1]);
        if (!step || has_step(taken, step))
            continue;
        judge->is_point_query = !taken->id && n->kind == PLAN_OP_SCAN && n->scanned <= 1 &&
                                n->index && (n->index->primary || n->index->unique);
        taken->id += hash_u64(step, 0);
        if (taken->step_count < GUIDE_STEPS_MAX)
            taken->steps[taken->step_count++] = step;
    }
}

double guided_search_penalty(const struct planner *p, const struct pnode *n)
{
    const struct plan_guide *guide = p->opt->judge ? p->opt->judge->guide : NULL;
    for (; guide && n; n = n->child[0]) {
        uint32_t step = step_of(n);
        if (step)
            return has_step(guide, step) ? 0 : PENALTY_US;
    }
    return 0;
}
