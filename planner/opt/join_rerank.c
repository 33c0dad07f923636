/* join_rerank.c: reranks the best join plans of a group with the trained cost model (see
 * planner/cost/choice.h). */
#include <math.h>

#include "base/hash.h"
#include "planner/cost/choice.h"
#include "planner/learn/cost_fit.h"
#include "planner/opt/join_int.h"
#include "planner/opt/node/learned_rows.h"

enum { OPS_MAX = 96, SCORES_APART_MAX = 4, SHIPPED_TREES = 100 };

/* The trained model's favorite is chosen only if it is predicted to take at most this fraction of
 * the time of the analytic model's favorite. */
#define MARGIN 0.85
/* A pipeline that accounts for less than this fraction of its plan's cost keeps its analytic cost.
 */
#define SHARE_LEAST 0.03

/* An outline of a plan in the form that planner/cost reads, without compiled expressions. */
struct sketch {
    const struct cost_scales *scales; /* Those with which the plan was priced, or NULL. */
    struct cost_shape shape;
    struct plan_op ops[OPS_MAX];
    struct cost_node nodes[OPS_MAX];
    uint16_t order[OPS_MAX];
    struct cost_rows rows[OPS_MAX];
};

static bool add_op(struct sketch *s, const struct pnode *n, int32_t parent, uint8_t nth)
{
    if (s->shape.n_ops == OPS_MAX)
        return false;
    uint16_t id = (uint16_t)s->shape.n_ops++;
    bool begins = parent < 0 || cost_is_breaker(s->ops[parent].kind, nth);
    s->ops[id] = (struct plan_op){.kind = n->kind,
                                  .id = id,
                                  .pipeline = begins ? (uint16_t)s->shape.n_pipelines++
                                                     : s->ops[parent].pipeline,
                                  .rows_est = (float)n->rows,
                                  .work = n->work};
    s->nodes[id] = (struct cost_node){&s->ops[id], parent, {-1, -1}, nth};
    s->order[s->shape.n_order++] = id;
    if (parent >= 0)
        s->nodes[parent].children[nth] = id;
    return (!n->child[0] || add_op(s, n->child[0], id, 0)) &&
           (!n->child[1] || add_op(s, n->child[1], id, 1));
}

static double learned_score(const struct cost_model *m, struct sketch *s, const struct unit *u,
                            bool *in_range)
{
    double us = unit_score(u), correction = 0;
    s->shape =
        (struct cost_shape){.machine = s->shape.machine, .nodes = s->nodes, .order = s->order};
    *in_range = add_op(s, u->node, -1, 0);
    if (!*in_range)
        return us;
    cost_rows_planned(&s->shape, s->rows);
    for (uint32_t i = 0; i < s->shape.n_pipelines; i++) {
        struct cost_time time;
        struct cost_example e;
        cost_pipeline(&s->shape, i, s->rows, &time);
        if (time.cpu < SHARE_LEAST * u->node->cost)
            continue;
        cost_example_of(&s->shape, i, s->rows, &e);
        double priced = s->scales ? cost_fit_predict(&e, s->scales) : time.cpu;
        /* The forest contributes only what the trained constants do not explain. */
        double explained = cost_fit_predict(&e, cost_fit_shipped());
        correction += priced * (cost_model_predict(m, &e, in_range) / explained - 1);
    }
    return us + correction;
}

static uint64_t hash_plan(const struct pnode *n)
{
    if (!n)
        return 1;
    uint64_t what = n->index ? n->index->oid : n->rel && n->rel->object ? n->rel->object->oid : 0;
    return hash_combine(hash_combine(hash_plan(n->child[0]), hash_plan(n->child[1])),
                        what << 16 | (uint64_t)n->join_type << 8 | n->kind);
}

/* Prints the join tree of `n` for EXPLAIN, as nested hash(probe, build), lookup(outer, table) and
 * loop(outer, inner). */
static void put_joins(const struct pnode *n, struct buf *out)
{
    bool looks_up = n->kind == PLAN_OP_LOOKUP_JOIN;
    if (!n->child[0]) {
        buf_put_text(out, n->rel && n->rel->alias ? n->rel->alias : "rows");
    } else if (!n->child[1] && !looks_up) {
        put_joins(n->child[0], out);
    } else {
        buf_put_text(out, looks_up ? "lookup(" : n->kind == PLAN_OP_HASH_JOIN ? "hash(" : "loop(");
        put_joins(n->child[0], out);
        buf_put_text(out, ", ");
        put_joins(looks_up ? &(struct pnode){.rel = n->rel} : n->child[1], out);
        buf_put_text(out, ")");
    }
}

static const char *name_plan(struct planner *p, const struct unit *u)
{
    struct buf text = {0};
    if (!p->opt->explain)
        return NULL;
    put_joins(u->node, &text);
    const char *name = arena_strdup(p->arena, buf_text(&text));
    buf_done(&text);
    return name;
}

/* Scores the plans in `r` with the trained model and returns the index of the plan that it prefers.
 * `scores` holds the analytic scores on entry and receives the model's scores. choice->reason tells
 * whether the preferred plan is to be executed. */
static uint32_t score_alternatives(struct planner *p, const struct rivals *r, double *scores,
                                   struct cost_choice *choice)
{
    struct cost_judge *judge = p->opt->judge;
    const struct cost_model *m = judge->model(judge);
    choice->reason = CHOICE_ANALYTIC;
    if (!m)
        return 0;
    choice->reason = CHOICE_AGREED;
    /* The trained costs come from the same recording as the shipped forest, which then adds too
     * little for its planning time. */
    if (learned_scales(p) && m->n_trees <= SHIPPED_TREES)
        return 0;
    struct sketch *s = arena_alloc(p->arena, sizeof *s);
    s->shape.machine = p->opt->machine;
    s->scales = learned_scales(p);
    uint32_t best = 0;
    bool in_range;
    double first = learned_score(m, s, r->units, &in_range);
    choice->reason = in_range ? CHOICE_AGREED : CHOICE_OUT_OF_RANGE;
    if (!in_range)
        return 0;
    for (uint32_t i = 1; i < r->n && (i == 1 || scores[i] < SCORES_APART_MAX * scores[0]); i++) {
        bool near = scores[i] < SCORES_APART_MAX * scores[0];
        scores[i] = learned_score(m, s, &r->units[i], &in_range);
        if (near && in_range && scores[i] < (best ? scores[best] : MARGIN * first))
            best = i;
    }
    scores[0] = first;
    if (!best)
        return 0;
    choice->dispute = hash_combine(hash_plan(r->units->node), hash_plan(r->units[best].node));
    choice->dispute =
        hash_combine(choice->dispute, (uint64_t)ilogb(r->units->node->cost)) | 1u << 31;
    choice->reason = CHOICE_LEARNED;
    return best;
}

bool wants_plan_alternatives(const struct planner *p)
{
    return p->opt->judge && !p->opt->judge->choice.dispute && !p->opt->seed &&
           !p->opt->judge->guide && !p->is_cut_short;
}

void rerank(struct planner *p, const struct rivals *r, struct unit *out)
{
    struct cost_choice *kept = &p->opt->judge->choice, choice = {.n_plans = r->n};
    if (r->n < 2 || r->units->node->cost < CHOICE_LEAST_US || out->node != r->units->node)
        return;
    double scores[PLAN_ALTERNATIVES_MAX] = {0};
    for (uint32_t i = 0; i < r->n; i++)
        scores[i] = unit_score(&r->units[i]);
    uint32_t liked = score_alternatives(p, r, scores, &choice);
    uint32_t chosen = choice.reason == CHOICE_LEARNED ? liked : 0;
    uint32_t second = chosen ? 0 : liked ? liked : 1;
    *out = r->units[chosen];
    if (!choice.dispute && scores[chosen] <= kept->chosen_us)
        return;
    choice.rows = out->node->rows;
    choice.rows_bound = out->node->rows * (1 + out->excess);
    choice.chosen_us = scores[chosen];
    choice.runner_up_us = scores[second];
    choice.chosen = name_plan(p, out);
    choice.runner_up = name_plan(p, &r->units[second]);
    *kept = choice;
}
