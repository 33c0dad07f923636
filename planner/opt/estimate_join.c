/* estimate_join.c: estimates the number of rows that a join returns.
 *
 * Join keys are compared using the statistics of the whole tables. The most common values are
 * matched with each other, and the remaining values are assumed to be uniformly distributed.
 * Conditions on other columns are assumed to be independent of the keys, so the selectivity of an
 * equality is the same wherever it appears in a plan. The exception is a key of which only a narrow
 * range is referenced.
 */
#include <math.h>

#include "planner/opt/node/estimate.h"

/* The minimum selectivity of an anti-join. An estimate of zero rows would make every operator above
 * the join look free. */
#define ANTI_SHARE_LEAST 0.02

/* Returns the fraction of rows whose value is neither NULL nor one of the most common values. */
static double rest_share(const struct stat_column *c)
{
    double rest = 1 - c->null_frac;
    for (uint32_t i = 0; i < c->n_common; i++)
        rest -= (double)c->common_frac[i];
    return fmax(rest, 0);
}

static double columns_share(const struct column_facts *a, const struct column_facts *b)
{
    const struct stat_column *x = &a->stats, *y = &b->stats;
    double present = (1 - x->null_frac) * (1 - y->null_frac);
    if (!x->n_common || !y->n_common || x->type != y->type)
        return present / fmax(a->distinct, b->distinct);
    double share = 0, left_x = 1 - x->null_frac, left_y = 1 - y->null_frac, matched = 0;
    for (uint32_t i = 0; i < x->n_common; i++) {
        for (uint32_t k = 0; k < y->n_common; k++) {
            if (type_compare(x->type, &x->common[i], &y->common[k]) != 0)
                continue;
            share += (double)(x->common_frac[i] * y->common_frac[k]);
            left_x -= (double)x->common_frac[i];
            left_y -= (double)y->common_frac[k];
            matched++;
            break;
        }
    }
    double others = fmax(fmax(a->distinct, b->distinct) - matched, 1);
    return fmax(share + fmax(left_x, 0) * fmax(left_y, 0) / others, 1 / (a->rows * b->rows));
}

double present_share(struct planner *p, const struct expr *key)
{
    struct column_facts f;
    if (!column_facts_of(p, key, &f) || f.stats.null_frac <= 0 || f.stats.null_frac >= 1)
        return 1;
    restrict_key_facts(p, key, &f);
    return (1 - f.stats.null_frac) / f.kept;
}

/* Reduces the distinct count of `key` if the values of `referring` span only a part of its range.
 * The estimate assumes that the query's conditions select rows from that part, because queries
 * usually ask for rows that join. `rows` is the row count of the join input that contains `key`. */
static void narrow_key(const struct planner *p, struct column_facts *key,
                       const struct column_facts *referring, double rows)
{
    double selected = p->known[key->rel->number].rows_kept;
    if (selected > 0)
        rows = fmin(rows, selected);

    double share = referenced_share(key, referring);
    if (key->rel->object == referring->rel->object && key->stats.attnum == referring->stats.attnum)
        share = referring->distinct / key->distinct; /* A subquery has restricted the column. */
    if (share < 1)
        key->distinct *= fmin(fmax(share, rows / key->rows), 1);
}

/* Returns the selectivity of the equality on join key `k`. If only one side has statistics, the
 * values of the other side are assumed to be a subset of its values. */
static double key_share(struct planner *p, const struct join_size *j, uint32_t k)
{
    struct column_facts l, r;
    bool knows_l = column_facts_of(p, j->left_keys[k], &l);
    bool knows_r = column_facts_of(p, j->right_keys[k], &r);
    if (knows_l)
        restrict_key_facts(p, j->left_keys[k], &l);
    if (knows_r)
        restrict_key_facts(p, j->right_keys[k], &r);
    if (knows_l && knows_r) {
        narrow_key(p, &l, &r, j->left);
        narrow_key(p, &r, &l, j->right);
        return columns_share(&l, &r) / (l.kept * r.kept);
    }
    if (knows_l || knows_r)
        return 1 / (knows_l ? l.distinct : r.distinct);
    double in_catalog =
        fmax(system_key_distinct(p, j->left_keys[k]), system_key_distinct(p, j->right_keys[k]));
    if (in_catalog > 0)
        return 1 / in_catalog;
    return 1 / fmax(k ? 10 : fmin(j->left, j->right), 1);
}

/* Returns the row count of the table that all of `keys` are columns of, or 0 if they are not all
 * columns of one table. */
static double key_table_rows(struct planner *p, struct expr *const *keys, uint32_t n)
{
    struct column_facts first, next;
    if (!column_facts_of(p, keys[0], &first))
        return 0;
    for (uint32_t k = 1; k < n; k++)
        if (!column_facts_of(p, keys[k], &next) || next.rel != first.rel)
            return 0;
    return first.rows;
}

/* Returns whether `keys`, which are columns of one table, include all columns of a unique index. */
static bool has_unique_key(struct planner *p, struct expr *const *keys, uint32_t n)
{
    struct column_facts f;
    if (!column_facts_of(p, keys[0], &f))
        return false;
    const struct cat_relation *r = f.rel->object->relation;
    for (const struct cat_index *x = r->indexes; x < r->indexes + r->n_indexes; x++) {
        bool covers = (x->primary || x->unique) && !x->predicate;
        for (uint32_t i = 0; covers && i < x->n_keys; i++) {
            covers = false;
            for (uint32_t k = 0; k < n && !covers; k++)
                covers = column_facts_of(p, keys[k], &f) && f.stats.attnum == x->keys[i].attnum;
        }
        if (covers)
            return true;
    }
    return false;
}

double keys_share(struct planner *p, const struct join_size *j)
{
    double share = 1, least = 1;
    for (uint32_t k = 0; k < j->n_keys; k++) {
        double one = key_share(p, j, k);
        share *= one;
        least = fmin(least, one);
    }
    if (j->n_keys < 2)
        return share;
    /* A multi-column key cannot have more distinct values than the smaller table has rows. */
    double l = key_table_rows(p, j->left_keys, j->n_keys);
    double r = key_table_rows(p, j->right_keys, j->n_keys);
    double values = l > 0 && r > 0 ? fmin(l, r) : fmax(fmax(l, r), fmin(j->left, j->right));
    if (fmax(l, r) <= 0) /* Subqueries are usually joined by their grouping keys. */
        values = fmax(j->left, j->right);
    if (fmax(l, r) > values && has_unique_key(p, l > r ? j->left_keys : j->right_keys, j->n_keys))
        values = fmax(l, r);
    return fmin(least, fmax(share, 1 / fmax(values, 1)));
}

double key_skew(struct planner *p, const struct expr *column, double rows)
{
    struct column_facts f;
    if (!column_facts_of(p, column, &f) || !f.stats.n_common || rows >= f.distinct)
        return 1;
    uint32_t n = rows < f.stats.n_common ? (uint32_t)ceil(rows) : f.stats.n_common;
    double most = fmax(rows - n, 0) * rest_share(&f.stats) / fmax(f.distinct - f.stats.n_common, 1);
    for (uint32_t i = 0; i < n; i++)
        most += (double)f.stats.common_frac[i];
    return fmax(most * f.distinct / ceil(rows), 1);
}

/* Returns the fraction of left rows that have a match. `equal` is the selectivity of the join keys,
 * and `rest` is the selectivity of the other conditions. */
static double share_matched(struct planner *p, const struct join_size *j, double equal, double rest)
{
    double values = 1;
    struct column_facts f;
    if (j->n_keys && column_facts_of(p, j->right_keys[0], &f)) {
        values = exprs_distinct(p, j->right_keys, j->n_keys, j->right);
        /* `values` leaves out the NULLs on the right, so `equal` must not count them again. */
        equal /= present_share(p, j->right_keys[0]);
    } else if (j->n_keys) {
        values = j->right;
    }
    return fmin(values * equal, 1) * (1 - pow(1 - rest, fmax(j->right / values, 1)));
}

double join_rows(struct planner *p, const struct join_size *j, uint8_t type)
{
    return join_rows_by_share(p, j, type, keys_share(p, j));
}

double join_rows_by_share(struct planner *p, const struct join_size *j, uint8_t type, double equal)
{
    double rest = terms_selectivity(p, j->terms, j->n_terms);
    double rows = j->left * j->right * equal * rest;
    if (type == PLAN_JOIN_SEMI)
        rows = j->left * share_matched(p, j, equal, rest);
    if (type == PLAN_JOIN_ANTI)
        rows = j->left * fmax(1 - share_matched(p, j, equal, rest), ANTI_SHARE_LEAST);
    if (type == PLAN_JOIN_LEFT || type == PLAN_JOIN_FULL)
        rows = fmax(rows, j->left);
    if (type == PLAN_JOIN_FULL)
        rows = fmax(rows, j->right);
    return fmax(type == PLAN_JOIN_SINGLE ? j->left : rows, 1);
}
