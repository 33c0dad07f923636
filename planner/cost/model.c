/* model.c: prediction, training and evaluation of the trained cost model. */
#include "planner/cost/model.h"

#include <math.h>
#include <string.h>

#include "base/sort.h"

enum { CORRECTION_MAX = 3, NEIGHBORS = 16, JUDGED_LEAST = 40 };

void cost_example_of(const struct cost_shape *s, uint32_t pipeline, const struct cost_rows *rows,
                     struct cost_example *out)
{
    cost_features(s, pipeline, rows, out->features);
    out->machine = s->machine;
    memset(out->amounts, 0, sizeof out->amounts);
    for (uint32_t i = 0; i < s->n_order; i++) {
        const struct cost_node *n = &s->nodes[s->order[i]];
        const struct plan_op *parent = n->parent >= 0 ? s->nodes[n->parent].op : NULL;
        if (n->op->pipeline != pipeline)
            continue;
        cost_op_amounts(n->op->kind, &n->op->work, &rows[n->op->id], false, out->amounts);
        if (parent && cost_is_breaker(parent->kind, n->nth))
            cost_op_amounts(parent->kind, &parent->work, &rows[parent->id], true, out->amounts);
    }
}

static double analytic_us(const struct cost_example *e)
{
    double us = 0;
    for (uint32_t i = 0; i < COST_COUNT; i++)
        us += (double)e->amounts[i] * cost_constant_on(&e->machine, i);
    return us;
}

/* The CPU time per source row is recomputed here, because stored examples may have been recorded
 * with older cost constants. */
double cost_inputs(const struct cost_example *e, float out[MODEL_INPUTS])
{
    double us = analytic_us(e), rows = expm1((double)e->features[COST_FEATURE_SOURCE_ROWS]);
    memcpy(out, e->features, sizeof e->features);
    out[COST_FEATURE_CPU] = (float)log1p(us * 1000 / fmax(rows, 1));
    for (uint32_t i = 0; i < COST_COUNT; i++)
        out[COST_FEATURE_COUNT + i] =
            us > 0 ? (float)((double)e->amounts[i] * cost_constant_on(&e->machine, i) / us) : 0;
    out[MODEL_INPUTS - 1] = (float)log1p(us);
    return us;
}

/* Returns whether every input is within the range seen in training. The range is widened by a
 * quarter on each side, because the outermost leaves remain valid a little beyond it. */
static bool has_seen(const struct cost_model *m, const float *inputs)
{
    for (uint32_t i = 0; i < MODEL_INPUTS; i++) {
        float slack = (m->high[i] - m->low[i]) / 4;
        if (!(inputs[i] >= m->low[i] - slack && inputs[i] <= m->high[i] + slack))
            return false;
    }
    return true;
}

double cost_model_predict(const struct cost_model *m, const struct cost_example *e, bool *in_range)
{
    float inputs[MODEL_INPUTS];
    double us = cost_inputs(e, inputs);
    if (!m || !m->n_trees || us < MODEL_LEAST_US)
        return us;
    if (in_range && !has_seen(m, inputs))
        *in_range = false;
    double ln = forest_predict(m->trees, m->n_trees, inputs);
    return us * exp(fmax(fmin(ln, CORRECTION_MAX), -CORRECTION_MAX));
}

bool cost_example_counts(const struct cost_example *e)
{
    double us = analytic_us(e);
    return e->cpu_us >= 1 && us >= MODEL_LEAST_US && isfinite(us);
}

void cost_model_train(const struct cost_model *base, const struct cost_example *examples,
                      uint32_t n, uint32_t n_trees, uint32_t n_leaves, struct cost_model *out)
{
    struct arena arena;
    arena_init(&arena, NULL);
    float *inputs = arena_array(&arena, float, (size_t)n *MODEL_INPUTS);
    float *targets = arena_array(&arena, float, n);
    memset(out, 0, sizeof *out);
    if (base)
        memcpy(out, base, sizeof *out);
    for (size_t r = 0; r < n; r++) {
        float *row = inputs + r * MODEL_INPUTS;
        double ln = log((double)examples[r].cpu_us / cost_inputs(&examples[r], row));
        targets[r] = (float)(ln - forest_predict(out->trees, out->n_trees, row));
        for (uint32_t i = 0; i < MODEL_INPUTS; i++) {
            bool first = r == 0 && !out->n_trees;
            out->low[i] = first ? row[i] : fminf(out->low[i], row[i]);
            out->high[i] = first ? row[i] : fmaxf(out->high[i], row[i]);
        }
    }
    struct forest_rows rows = {n, MODEL_INPUTS, inputs, targets};
    forest_train(&rows, n_trees, n_leaves, out->trees + out->n_trees);
    out->n_trees += n_trees;
    out->n_examples = n;
    arena_done(&arena);
}

/* ---- evaluating a model ---- */

struct judged {
    double key; /* The sort key. */
    double predicted, measured;
};

static int compare_judged(const void *a, const void *b, void *ctx)
{
    const struct judged *x = a, *y = b;
    return (x->key > y->key) - (x->key < y->key);
}

static void grade_pairs(const struct judged *all, uint32_t n, struct cost_grade *out)
{
    double right = 0, lost = 0;
    for (const struct judged *a = all; a < all + n; a++) {
        for (const struct judged *b = a + 1; b < all + n && b <= a + NEIGHBORS; b++) {
            if (b->key > 2 * a->key || b->key == a->key)
                continue;
            double named = b->predicted < a->predicted ? b->measured : a->measured;
            double best = fmin(a->measured, b->measured);
            right += named == best;
            lost += log(named / best);
            out->n_pairs++;
        }
    }
    out->ranked = out->n_pairs ? right / out->n_pairs : 0;
    out->regret = out->n_pairs ? exp(lost / out->n_pairs) : 1;
}

void cost_model_grade(const struct cost_model *m, const struct cost_example *examples, uint32_t n,
                      struct cost_grade *out)
{
    static const uint64_t percents[] = {50, 90, 99};
    struct arena arena;
    arena_init(&arena, NULL);
    struct judged *all = arena_array(&arena, struct judged, n + 1);
    *out = (struct cost_grade){.n_examples = n};
    for (uint32_t i = 0; i < n; i++)
        all[i] =
            (struct judged){analytic_us(&examples[i]), cost_model_predict(m, &examples[i], NULL),
                            (double)examples[i].cpu_us};
    sort_stable(all, n, sizeof *all, compare_judged, NULL, NULL);
    grade_pairs(all, n, out);
    for (uint32_t i = 0; i < n; i++)
        all[i].key = fmax(all[i].predicted / all[i].measured, all[i].measured / all[i].predicted);
    sort_stable(all, n, sizeof *all, compare_judged, NULL, NULL);
    for (int i = 0; i < 3; i++)
        out->errors[i] = all[n * percents[i] / 100].key;
    arena_done(&arena);
}

const char *cost_grade_objection(const struct cost_grade *candidate, const struct cost_grade *now)
{
    if (candidate->n_examples < JUDGED_LEAST || candidate->n_pairs < JUDGED_LEAST)
        return "too few pipelines were held out for validation";
    if (candidate->regret > now->regret)
        return "its regret is larger";
    if (candidate->ranked <= now->ranked)
        return "it does not rank plans better";
    if (candidate->errors[0] > now->errors[0] || candidate->errors[1] > now->errors[1])
        return "its prediction errors are larger";
    return NULL;
}
