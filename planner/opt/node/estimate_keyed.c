/* estimate_keyed.c: estimates a skewed join by checking which of the referencing table's most
 * common keys pass the conditions on the referenced table. A join to a narrow range of keys is
 * estimated in the same way from evenly spaced keys. */
#include <assert.h>
#include <math.h>

#include "planner/catalog/privilege/policy.h"
#include "planner/cost/choice.h"
#include "planner/opt/node/cost_inputs.h"
#include "planner/opt/node/estimate.h"
#include "planner/stat/stat_keyed.h"

/* A key is examined only if it has at least SKEW_LEAST times the average number of rows, and at
 * least ROWS_LEAST rows. The other constants bound the planning time. */
enum { SKEW_LEAST = 3, ROWS_LEAST = 200, KEYS_MAX = 24, TERMS_MAX = 8, NODES_MAX = 32 };

struct key_evaluation {
    struct planner *p;
    const struct rel *rel;
    /* The referenced rows, or NULL if they have not been fetched yet. */
    const struct stat_keyed *rows;
    /* A bitmap of the keys whose rows have all the values that the conditions read. */
    uint64_t known;
    uint32_t key, n_nodes;
    bool fails;
};

static const struct stat_keyed_column *keyed_column(const struct key_evaluation *t,
                                                    const struct expr *e)
{
    for (uint32_t i = 0; i < t->rows->n_columns; i++) {
        const struct stat_keyed_column *c = &t->rows->columns[i];
        if (c->attnum == t->rel->columns[e->index].attnum && c->type == e->type)
            return c;
    }
    return NULL;
}

/* Sets t->fails if the expression is too large, or reads a column of another table or one whose
 * statistics the user may not see. An estimate must not reveal the contents of hidden rows. */
static bool check_node(const struct expr *e, void *arg, bool *stop)
{
    struct key_evaluation *t = arg;
    t->fails |= ++t->n_nodes > NODES_MAX;
    if (e->op == EXPR_COLUMN)
        t->fails |= e->rel != t->rel->number || e->index >= t->rel->n_columns ||
                    !statistics_are_visible(t->p->b->view, t->rel->object,
                                            t->rel->columns[e->index].attnum);
    *stop = t->fails;
    return true;
}

static bool note_column(const struct expr *e, void *arg, bool *stop)
{
    struct key_evaluation *t = arg;
    if (e->op == EXPR_COLUMN) {
        const struct stat_keyed_column *c = keyed_column(t, e);
        t->known &= c ? c->known : 0;
    }
    return true;
}

static struct expr *put_row(struct expr *e, void *arg, struct err *err)
{
    struct key_evaluation *t = arg;
    if (e->op != EXPR_COLUMN)
        return e;
    const struct stat_keyed_column *c = keyed_column(t, e);
    /* If the column were missing, `known` would be empty and no key would be evaluated. */
    assert(c);
    struct expr *value = expr_const(t->p->arena, e->type, e->typmod, &c->values[t->key]);
    value->collation = e->collation;
    return value;
}

static bool passes(struct key_evaluation *t, struct expr *const *terms, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        struct err ignored;
        struct expr *e;
        if (expr_rewrite(t->p->arena, terms[i], put_row, t, &e, &ignored) ||
            expr_fold(t->p->arena, e, t->p->opt->env, false, &e, &ignored) || e->op != EXPR_CONST ||
            e->value.null || !e->value.u.b)
            return false;
    }
    return true;
}

static bool may_try(struct key_evaluation *t, struct expr *const *terms, uint32_t n)
{
    for (uint32_t i = 0; i < n && !t->fails; i++) {
        t->fails = expr_traits(terms[i]) & TRAITS_NOT_TRIED;
        expr_walk(terms[i], check_node, t);
    }
    return !t->fails;
}

static uint32_t count_heavy(const struct column_facts *f)
{
    uint32_t n = 0;
    double least = fmax(SKEW_LEAST / f->distinct, ROWS_LEAST / f->rows);
    while (n < f->stats.n_common && n < KEYS_MAX && (double)f->stats.common_frac[n] >= least)
        n++;
    return n;
}

/* Fetches the rows of `keys`, which are values of `many`. Returns whether the conditions can be
 * evaluated on them. */
static bool fetch_rows(struct key_evaluation *t, const struct picked *picked,
                       const struct stat_keys *keys, const struct column_facts *many)
{
    struct planner *p = t->p;
    if (!keys->n || !may_try(t, picked->terms, picked->n_terms) ||
        !statistics_are_visible(p->b->view, keys->table, keys->attnum) ||
        !statistics_are_visible(p->b->view, many->rel->object, many->stats.attnum))
        return false;
    t->rows = p->opt->judge->keyed(p->opt->ctx, keys);
    for (uint32_t i = 0; t->rows && i < picked->n_terms; i++)
        expr_walk(picked->terms[i], note_column, t);
    return t->rows != NULL;
}

/* Estimates a join that reaches only `reached` rows of the table `one`. The bounds of the histogram
 * of `many` serve as a sample of the joined rows. If too few of them pass the conditions, the query
 * is assumed to ask for rows that are referenced. */
static double range_share(struct key_evaluation *t, const struct picked *picked,
                          const struct column_facts *one, const struct column_facts *many,
                          double reached)
{
    enum { HITS_LEAST = 3 };
    const struct stat_column *c = &many->stats;
    struct stat_keys keys = {one->rel->object, one->stats.attnum};
    double hits = 0, tried = 0;
    for (uint32_t i = 1; i < c->n_bounds && keys.n < STAT_COMMON_MAX; i++)
        if (type_compare(c->type, &c->bounds[i - 1], &c->bounds[i]) != 0)
            keys.keys[keys.n++] = c->bounds[i];
    if (!fetch_rows(t, picked, &keys, many))
        return 0;
    for (; t->key < keys.n; t->key++) {
        if (!(t->known >> t->key & 1))
            continue;
        tried++;
        hits += passes(t, picked->terms, picked->n_terms);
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
    struct key_evaluation t = {.p = p, .rel = picked->rel, .known = UINT64_MAX};
    if (!p->opt->judge || !picked->n_terms || picked->n_terms > TERMS_MAX ||
        !is_integer_key(referring) || !column_facts_of(p, picked->key, &one) ||
        one.rel != picked->rel || one.stats.distinct > -1 || one.rows > STAT_KEYED_ROWS_MAX ||
        rel_known(p, one.rel)->bytes > STAT_KEYED_BYTES_MAX ||
        !column_facts_of(p, referring, &many) || many.stats.type != one.stats.type)
        return 0;
    struct stat_keys keys = {one.rel->object, one.stats.attnum, count_heavy(&many)};
    double others = referenced_share(&one, &many) * one.rows, heavy = 0;
    for (uint32_t k = 0; k < keys.n; k++) {
        keys.keys[k] = many.stats.common[k];
        heavy += (double)many.stats.common_frac[k];
    }
    bool is_narrow = others < one.rows;
    if (is_narrow && heavy < 0.25)
        return range_share(&t, picked, &one, &many, others);
    if (!fetch_rows(&t, picked, &keys, &many))
        return 0;
    double met = 0, rest = 1 - many.stats.null_frac, left = picked->rows;
    for (; t.key < keys.n; t.key++) {
        if (!(t.known >> t.key & 1))
            continue;
        double its = (double)many.stats.common_frac[t.key];
        bool is_picked = passes(&t, picked->terms, picked->n_terms);
        met += is_picked ? its : 0;
        left -= is_picked;
        rest -= its;
        others--;
    }
    met += fmax(rest, 0) * fmin(fmax(left, 0) / fmax(others, 1), 1);
    /* The sample of a table that is sorted by the column misses the keys between its parts. */
    if (is_narrow)
        met = fmax(met, fmin(picked->rows / fmax(others, 1), 1.0 / KEYS_MAX));
    return fmax(met, 1 / many.rows) / picked->rows;
}
