/* estimate_keyed.c: estimates a skewed join by checking which of the referencing table's most
 * common keys pass the conditions on the referenced table. A join to a narrow range of keys is
 * estimated in the same way from evenly spaced keys. */
#include <math.h>

#include "planner/catalog/privilege/policy.h"
#include "planner/cost/choice.h"
#include "planner/opt/node/cost_inputs.h"
#include "planner/opt/node/estimate.h"
#include "planner/stat/stat_keyed.h"

/* These limits bound the planning time. */
enum { KEYS_MAX = 24, TERMS_MAX = 16, NODES_MAX = 96 };

struct key_evaluation {
    struct planner *p;
    const struct rel *rel;
    struct trial_rows rows;
    uint32_t n_nodes;
    bool fails;
};

/* Adds a column to t->rows. Sets t->fails if the expression is too large, or reads a column of
 * another table or one whose statistics the user may not see. An estimate must not reveal the
 * contents of hidden rows. */
static bool check_node(const struct expr *e, void *arg, bool *stop)
{
    struct key_evaluation *t = arg;
    t->fails |= ++t->n_nodes > NODES_MAX;
    if (e->op == EXPR_COLUMN) {
        uint32_t at = 0;
        while (at < t->rows.n_columns && t->rows.indexes[at] != e->index)
            at++;
        t->fails |= at == TRIAL_COLUMNS_MAX || e->rel != t->rel->number ||
                    e->index >= t->rel->n_columns ||
                    !statistics_are_visible(t->p->b->view, t->rel->object,
                                            t->rel->columns[e->index].attnum);
        if (!t->fails && at == t->rows.n_columns)
            t->rows.indexes[t->rows.n_columns++] = e->index;
    }
    *stop = t->fails;
    return true;
}

/* Stores the conditions of `picked` in `terms`, with the present values of stable expressions such
 * as now(). Returns whether they can be evaluated. */
static bool prepare_terms(struct key_evaluation *t, const struct picked *picked,
                          struct expr **terms)
{
    for (uint32_t i = 0; i < picked->n_terms && !t->fails; i++) {
        struct err ignored;
        terms[i] = picked->terms[i];
        if ((expr_traits(terms[i]) & TRAITS_NOT_TRIED) == EXPR_HAS_STABLE &&
            expr_fold(t->p->arena, terms[i], t->p->opt->env, true, &terms[i], &ignored))
            return false;
        t->fails = expr_traits(terms[i]) & TRAITS_NOT_TRIED;
        expr_walk(terms[i], check_node, t);
    }
    return !t->fails;
}

static const struct stat_keyed_column *keyed_column(const struct stat_keyed *rows,
                                                    const struct rel_column *column)
{
    for (uint32_t i = 0; i < rows->n_columns; i++)
        if (rows->columns[i].attnum == column->attnum && rows->columns[i].type == column->type)
            return &rows->columns[i];
    return NULL;
}

/* Returns whether the rows of the table `one` may be read for values of the column `many`. */
static bool may_fetch(struct planner *p, const struct column_facts *one,
                      const struct column_facts *many)
{
    const struct type_info *type = type_info(one->stats.type);
    return p->opt->judge && type && (type->flags & TYPE_PHYS_EQUAL) &&
           many->stats.type == one->stats.type && one->rows <= STAT_KEYED_ROWS_MAX &&
           rel_known(p, one->rel)->bytes <= STAT_KEYED_BYTES_MAX &&
           statistics_are_visible(p->b->view, one->rel->object, one->stats.attnum) &&
           statistics_are_visible(p->b->view, many->rel->object, many->stats.attnum);
}

const enum key_result *try_keys(struct planner *p, const struct picked *picked,
                                const struct column_facts *many, const struct datum *values,
                                uint32_t n)
{
    struct key_evaluation t = {.p = p, .rel = picked->rel, .rows.n_rows = n};
    struct expr *terms[TERMS_MAX];
    struct column_facts one;
    if (!n || picked->n_terms > TERMS_MAX || !column_facts_of(p, picked->key, &one) ||
        !may_fetch(p, &one, many) || !prepare_terms(&t, picked, terms))
        return NULL;
    struct stat_keys keys = {one.rel->object, one.stats.attnum, n, values};
    const struct stat_keyed *rows = p->opt->judge->keyed(p->opt->ctx, &keys);
    if (!rows)
        return NULL;
    const struct stat_keyed_column *columns[TRIAL_COLUMNS_MAX];
    for (uint32_t c = 0; c < t.rows.n_columns; c++) {
        if (!(columns[c] = keyed_column(rows, &t.rel->columns[t.rows.indexes[c]])))
            return NULL;
        t.rows.values[c] = columns[c]->values;
    }
    bool *passes = arena_array(p->arena, bool, n);
    if (!try_rows(p, terms, picked->n_terms, &t.rows, passes))
        return NULL;
    enum key_result *results = arena_array(p->arena, enum key_result, n);
    for (uint32_t i = 0; i < n; i++) {
        results[i] = passes[i] ? KEY_PASSES : KEY_FAILS;
        for (uint32_t c = 0; c < t.rows.n_columns; c++)
            results[i] = columns[c]->known[i] ? results[i] : KEY_UNKNOWN;
    }
    return results;
}

static uint32_t count_heavy(const struct column_facts *f)
{
    uint32_t n = 0;
    double least = fmax(KEY_SKEW_LEAST / f->distinct, KEY_ROWS_LEAST / f->rows);
    while (n < f->stats.n_common && n < KEYS_MAX && (double)f->stats.common_frac[n] >= least)
        n++;
    return n;
}

/* Estimates a join that reaches only `reached` rows of the table `one`. The bounds of the histogram
 * of `many` serve as a sample of the joined rows. If too few of them pass the conditions, the query
 * is assumed to ask for rows that are referenced. */
static double range_share(struct planner *p, const struct picked *picked,
                          const struct column_facts *many, double reached)
{
    enum { HITS_LEAST = 3 };
    const struct stat_column *c = &many->stats;
    struct datum keys[STAT_BUCKETS_MAX];
    uint32_t n = 0;
    double hits = 0, tried = 0;
    for (uint32_t i = 1; i < c->n_bounds && n < STAT_BUCKETS_MAX; i++)
        if (type_compare(c->type, &c->bounds[i - 1], &c->bounds[i]) != 0)
            keys[n++] = c->bounds[i];
    const enum key_result *results = try_keys(p, picked, many, keys, n);
    for (uint32_t i = 0; results && i < n; i++) {
        tried += results[i] != KEY_UNKNOWN;
        hits += results[i] == KEY_PASSES;
    }
    if (tried < HITS_LEAST)
        return 0;
    double met =
        hits >= HITS_LEAST ? hits / tried : fmin(picked->rows / reached, (hits + 1) / tried);
    return met * (1 - c->null_frac) / picked->rows;
}

double picked_share(struct planner *p, const struct picked *picked, const struct expr *referring)
{
    struct column_facts one, many;
    if (!picked->n_terms || !is_integer_key(referring) || !column_facts_of(p, picked->key, &one) ||
        one.rel != picked->rel || one.stats.distinct > -1 ||
        !column_facts_of(p, referring, &many) || many.stats.type != one.stats.type)
        return 0;
    uint32_t n_heavy = count_heavy(&many);
    double others = referenced_share(&one, &many) * one.rows, heavy = 0;
    for (uint32_t k = 0; k < n_heavy; k++)
        heavy += (double)many.stats.common_frac[k];
    bool is_narrow = others < one.rows;
    restrict_key_facts(p, referring, &many);
    if (is_narrow && heavy < 0.25)
        return range_share(p, picked, &many, others) / many.kept;
    /* All most common values are requested, so that a key model can use the same rows. */
    const enum key_result *results =
        n_heavy ? try_keys(p, picked, &many, many.stats.common, many.stats.n_common) : NULL;
    if (!results)
        return 0;
    double met = 0, rest = 1 - many.stats.null_frac, left = picked->rows;
    for (uint32_t k = 0; k < n_heavy; k++) {
        if (results[k] == KEY_UNKNOWN)
            continue;
        double its = (double)many.stats.common_frac[k];
        met += results[k] == KEY_PASSES ? its : 0;
        left -= results[k] == KEY_PASSES;
        rest -= its;
        others--;
    }
    met += fmax(rest, 0) * fmin(fmax(left, 0) / fmax(others, 1), 1);
    /* The sample of a table that is sorted by the column misses the keys between its parts. */
    if (is_narrow)
        met = fmax(met, fmin(picked->rows / fmax(others, 1), 1.0 / KEYS_MAX));
    return fmax(met, 1 / many.rows) / picked->rows / many.kept;
}

double picked_skew(struct planner *p, const struct picked *picked, const struct expr *referring)
{
    struct column_facts one, many;
    if (!is_integer_key(referring) || !column_facts_of(p, referring, &many))
        return 0;
    uint32_t n_heavy = count_heavy(&many);
    if (!n_heavy)
        return 1;
    if (!picked->n_terms || !column_facts_of(p, picked->key, &one) || one.rel != picked->rel ||
        one.stats.distinct > -1)
        return 0;
    const enum key_result *results =
        try_keys(p, picked, &many, many.stats.common, many.stats.n_common);
    double met = 0;
    for (uint32_t k = 0; results && k < n_heavy; k++)
        met += results[k] == KEY_PASSES ? (double)many.stats.common_frac[k] : 0;
    return results ? 1 + met * many.distinct / fmax(picked->rows, 1) : 0;
}
