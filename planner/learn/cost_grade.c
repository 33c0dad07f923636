/* cost_grade.c: compares predicted with measured times. */
#include "planner/learn/cost_grade.h"

#include <math.h>

#include "base/sort.h"
#include "planner/learn/cost_fit.h"

enum { NEIGHBORS = 16, JUDGED_LEAST = 40 };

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

void cost_grade_measure(const struct cost_scales *scales, const struct cost_example *examples,
                        uint32_t n, struct cost_grade *out)
{
    static const uint64_t percents[] = {50, 90, 99};
    struct arena arena;
    arena_init(&arena, NULL);
    struct judged *all = arena_array(&arena, struct judged, n + 1);
    *out = (struct cost_grade){.n_examples = n};
    for (uint32_t i = 0; i < n; i++) {
        double analytic_us = cost_example_analytic_us(&examples[i]);
        double us = scales ? cost_fit_predict(&examples[i], scales) : analytic_us;
        all[i] = (struct judged){analytic_us, us, (double)examples[i].cpu_us};
    }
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
