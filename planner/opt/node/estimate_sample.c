/* estimate_sample.c: estimates for correlated columns.
 *
 * The statistics keep some rows of their sample. Each value in them is reduced to its class, which
 * is a most common value or a histogram bucket (stat.h). A condition on a column determines which
 * fraction of each class passes, and the sampled rows then show how often several conditions pass
 * together. The result corrects the product of the individual selectivities, but only if the
 * difference exceeds the sampling noise.
 */
#include <math.h>
#include <string.h>

#include "base/hash.h"
#include "planner/opt/node/estimate.h"

enum { COLUMNS_MAX = 8, VALUES_MAX = 64 };

struct tested {
    const struct stat_column *column;
    float passes[STAT_CLASSES];
};

struct tests {
    const struct rel *rel;
    uint32_t n;
    struct tested of[COLUMNS_MAX];
};

static const struct stat_column *sampled_column(struct planner *p, const struct rel *rel,
                                                int32_t attnum, uint32_t type)
{
    const struct stat_column *c = stat_column_of(rel_known(p, rel)->stats, attnum);
    return c && c->n_classes && c->type == type ? c : NULL;
}

static void add_test(struct tests *t, const struct rel *rel, const struct stat_column *c,
                     const float *passes)
{
    uint32_t at = 0;
    while (at < t->n && t->of[at].column != c)
        at++;
    if (at == COLUMNS_MAX || (t->n && (t->rel != rel || t->of->column->n_classes != c->n_classes)))
        return;
    t->rel = rel;
    t->of[at].column = c;
    for (uint32_t i = 0; i < STAT_CLASSES; i++)
        t->of[at].passes[i] = at < t->n ? fminf(t->of[at].passes[i], passes[i]) : passes[i];
    t->n += at == t->n;
}

static void read_list(struct planner *p, const struct expr *term, struct tests *t)
{
    struct column_facts f;
    float passes[STAT_CLASSES] = {0};
    if (term->sub || term->n_args > VALUES_MAX || !value_facts_of(p, term->args[0], &f))
        return;
    const struct stat_column *c = sampled_column(p, f.rel, f.stats.attnum, f.stats.type);
    for (uint32_t i = 1; c && i < term->n_args; i++)
        if (!stat_classes_equal(c, known_value(p, term->args[i], c->type), passes))
            return;
    if (c)
        add_test(t, f.rel, c, passes);
}

static void read_test(struct planner *p, const struct expr *term, struct tests *t)
{
    struct comparison k;
    float passes[STAT_CLASSES] = {0};
    if (!read_comparison(p, term, &k) || !k.known || k.known->null || k.is_by_locale)
        return;
    const struct stat_column *c = sampled_column(p, k.rel, k.column->attnum, k.column->type);
    if (!c || (k.op == STRATEGY_EQ && !stat_classes_equal(c, k.known, passes)))
        return;
    if (k.op != STRATEGY_EQ)
        stat_classes_less(c, k.known, k.op == STRATEGY_LE || k.op == STRATEGY_GT, passes);
    if (k.negated || k.op == STRATEGY_GT || k.op == STRATEGY_GE)
        for (uint32_t i = 0; i < STAT_CLASS_NULL; i++)
            passes[i] = 1 - passes[i];
    add_test(t, k.rel, c, passes);
}

double terms_dependence(struct planner *p, struct expr *const *terms, uint32_t n)
{
    struct tests t;
    t.n = 0;
    for (uint32_t i = 0; n > 1 && n <= VALUES_MAX && i < n; i++)
        (terms[i]->op == EXPR_IN ? read_list : read_test)(p, terms[i], &t);
    if (t.n < 2)
        return 1;
    uint32_t rows = t.of->column->n_classes;
    double alone[COLUMNS_MAX] = {0}, together = 0, expected = rows;
    for (uint32_t r = 0; r < rows; r++) {
        double all = 1;
        for (uint32_t k = 0; k < t.n; k++) {
            double passes = (double)t.of[k].passes[t.of[k].column->classes[r]];
            alone[k] += passes;
            all *= passes;
        }
        together += all;
    }
    for (uint32_t k = 0; k < t.n; k++)
        expected *= alone[k] / rows;
    if (expected <= 0 || fabs(together - expected) < 2 * sqrt(expected) + 1.5)
        return 1;
    return (together + 0.5) / expected;
}

/* Estimates the number of distinct combinations of `columns` from the sampled rows. This works only
 * for columns with so few distinct values that the sample identifies each value exactly. The number
 * of combinations that the sample missed is estimated from the rarest ones that it contains (Chao's
 * estimator). */
double columns_distinct(struct planner *p, struct expr *const *columns, uint32_t n)
{
    enum { SLOTS = 4 * STAT_ROWS_KEPT };
    const struct stat_column *of[COLUMNS_MAX];
    struct column_facts first, f;
    if (n < 2 || n > COLUMNS_MAX || !value_facts_of(p, columns[0], &first))
        return 0;
    for (uint32_t k = 0; k < n; k++) {
        if (!value_facts_of(p, columns[k], &f) || f.rel != first.rel ||
            f.distinct > 1.5 * f.stats.n_common + 1)
            return 0;
        of[k] = sampled_column(p, f.rel, f.stats.attnum, f.stats.type);
        if (!of[k] || of[k]->n_classes != of[0]->n_classes)
            return 0;
    }
    uint16_t counts[SLOTS] = {0};
    for (uint32_t r = 0; r < of[0]->n_classes; r++) {
        uint64_t hash = 0;
        for (uint32_t k = 0; k < n; k++)
            hash = hash_combine(hash, of[k]->classes[r]);
        counts[hash % SLOTS]++;
    }
    double seen = 0, once = 0, twice = 0;
    for (uint32_t i = 0; i < SLOTS; i++) {
        seen += counts[i] > 0;
        once += counts[i] == 1;
        twice += counts[i] == 2;
    }
    return once > seen / 2 ? 0 : seen + once * (once - 1) / (2 * twice + 2);
}
