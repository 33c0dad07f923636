/* estimate_domain.c: estimates which values of a table are left after its conditions and joins.
 *
 * Column statistics describe a whole table. A calendar may cover two centuries while the sales that
 * reference it cover five years, and a query selects one of them. Joins, groups and conditions on
 * the output of a subquery must be estimated from the values that are left.
 */
#include <math.h>

#include "planner/opt/node/estimate.h"
#include "types/expr/imply.h"

enum {
    ROWS_LEAST = 1000, /* Smaller inputs are not worth the planning time. */
    TERMS_MAX = 16,
    KEYS_MAX = 32
};

double referenced_share(const struct column_facts *key, const struct column_facts *referring)
{
    const struct stat_column *one = &key->stats, *many = &referring->stats;
    if (one->distinct > -1 || !one->n_bounds || one->type != many->type ||
        referring->rows < ROWS_LEAST || referring->distinct > key->rows / 2 ||
        !(many->n_bounds + many->n_common))
        return 1;
    const struct datum *low = many->n_bounds ? many->bounds : many->common;
    const struct datum *high = many->n_bounds ? low + many->n_bounds - 1 : low;
    for (const struct datum *d = many->common; d < many->common + many->n_common; d++) {
        low = type_compare(many->type, d, low) < 0 ? d : low;
        high = type_compare(many->type, d, high) > 0 ? d : high;
    }
    double share = stat_less(one, high, true) - stat_less(one, low, false);
    return share > 0.5 ? 1 : fmax(share, referring->distinct / key->rows);
}

/* Returns whether a column with many values changes slowly in the order of the table's key, as the
 * year does in a calendar. A range of keys then has only a part of the column's values. */
static bool follows_key(const struct column_facts *f)
{
    uint32_t changes = 0;
    if (f->distinct <= STAT_BUCKETS_MAX)
        return false;
    for (uint32_t i = 1; i < f->stats.n_classes; i++)
        changes += f->stats.classes[i] != f->stats.classes[i - 1];
    return changes < f->stats.n_classes / 3;
}

struct column_search {
    const struct expr *column;
    bool has_several;
};

static bool note_column(const struct expr *e, void *arg, bool *stop)
{
    struct column_search *s = arg;
    if (e->op == EXPR_COLUMN) {
        *stop = s->has_several =
            s->column && (s->column->rel != e->rel || s->column->index != e->index);
        s->column = e;
    }
    return true;
}

const struct expr *find_only_column(const struct expr *e)
{
    struct column_search s = {0};
    expr_walk(e, note_column, &s);
    return s.has_several ? NULL : s.column;
}

static bool is_column_of(const struct expr *column, const struct column_facts *f)
{
    return column && column->rel == f->rel->number && column->index < f->rel->n_columns &&
           f->rel->columns[column->index].attnum == f->stats.attnum;
}

/* Returns whether no row with a NULL in the column `f` passes `terms`. */
static bool rejects_nulls(const struct column_facts *f, struct expr *const *terms, uint32_t n)
{
    for (uint32_t i = 0; i < n && i < TERMS_MAX; i++) {
        const struct expr *found = find_only_column(terms[i]);
        if (!is_column_of(found, f))
            continue;
        struct expr column = *found, *args[] = {&column};
        struct expr claim = {
            .op = EXPR_IS_NULL, .sub = 1, .type = TYPE_BOOL, .n_args = 1, .args = args};
        if (expr_implies(&terms[i], 1, &claim))
            return true;
    }
    return false;
}

/* Converts `share`, the fraction of the rows that pass `terms` on the column `f`, to the fraction
 * of its values. NULL is not a value, and a most common value counts once for all of its rows. */
static double share_of_values(struct planner *p, const struct column_facts *f,
                              struct expr *const *terms, uint32_t n, double share)
{
    const struct stat_column *s = &f->stats;
    double rest = 1 - s->null_frac, values = 0;
    if (s->null_frac > 0 && !rejects_nulls(f, terms, n))
        share -= s->null_frac;
    uint64_t passing = UINT64_MAX;
    uint32_t n_common = s->n_common;
    for (uint32_t i = 0; i < n && n_common; i++) {
        const struct column_trial *trial = try_column(p, terms[i], find_only_column(terms[i]), f);
        passing &= trial ? trial->common : 0;
        n_common = trial ? n_common : 0;
    }
    for (uint32_t i = 0; i < n_common; i++) {
        rest -= (double)s->common_frac[i];
        share -= passing >> i & 1 ? (double)s->common_frac[i] : 0;
        values += (double)(passing >> i & 1);
    }
    if (rest > 0)
        values += fmax(f->distinct - n_common, 0) * fmin(fmax(share / rest, 0), 1);
    return fmin(values / f->distinct, 1);
}

/* What is left of a column, as fractions of its table's rows and of its distinct values. */
struct domain {
    double rows, values;
};

/* Returns what is left of the column `f` by the demands of `terms` on that column alone. */
static struct domain column_domain(struct planner *p, const struct column_facts *f,
                                   struct expr *const *terms, uint32_t n, bool enters_or)
{
    struct expr *own[TERMS_MAX];
    uint32_t n_own = 0;
    struct domain left = {1, 1};
    for (uint32_t i = 0; i < n && i < TERMS_MAX; i++) {
        const struct expr *column = find_only_column(terms[i]);
        if (is_column_of(column, f))
            own[n_own++] = terms[i];
        if (column || !enters_or || terms[i]->op != EXPR_OR)
            continue;
        struct domain any = {0, 0};
        for (uint32_t k = 0; k < terms[i]->n_args && fmin(any.rows, any.values) < 1; k++) {
            struct expr *arm = terms[i]->args[k];
            struct domain one = arm->op == EXPR_AND
                                    ? column_domain(p, f, arm->args, arm->n_args, false)
                                    : column_domain(p, f, &arm, 1, false);
            any = (struct domain){any.rows + one.rows, any.values + one.values};
        }
        left = (struct domain){left.rows * fmin(any.rows, 1), left.values * fmin(any.values, 1)};
    }
    if (!n_own)
        return left;
    double share = terms_selectivity(p, own, n_own);
    return (struct domain){left.rows * share,
                           left.values * share_of_values(p, f, own, n_own, share)};
}

/* Returns what the conditions and joins of its table leave of the column. */
static struct domain domain_of(struct planner *p, const struct column_facts *f)
{
    const struct known *k = &p->known[f->rel->number];
    struct domain left = column_domain(p, f, k->terms, k->n_terms, true);
    double most = k->referenced > 0 && follows_key(f) ? k->referenced : 1;
    return (struct domain){fmax(fmin(left.rows, most), 1 / f->distinct),
                           fmax(fmin(left.values, most), 1 / f->distinct)};
}

double derived_selectivity(struct planner *p, const struct expr *term, double share)
{
    struct column_facts f;
    const struct expr *column = p->b->n_rels > 1 ? find_only_column(term) : NULL;
    const struct rel *rel = column ? bind_rel(p->b, column->rel) : NULL;
    if (!rel || rel->kind == REL_TABLE || !column_facts_of(p, column, &f))
        return share;
    return fmin(share / domain_of(p, &f).rows, 1);
}

void restrict_key_facts(struct planner *p, const struct expr *column, struct column_facts *f)
{
    const struct known *k = &p->known[f->rel->number];
    if (column->op == EXPR_COLUMN && column->rel != f->rel->number)
        f->distinct = fmax(f->distinct * domain_of(p, f).values, 1);
    if (f->is_grouped) {
        f->stats.n_common = 0;
        f->stats.null_frac = 0;
    }
    if (f->stats.null_frac > 0 && f->stats.null_frac < 1 && rejects_nulls(f, k->terms, k->n_terms))
        f->kept = 1 - f->stats.null_frac;
}

/* Returns how many rows of a table can appear in the result of its query. */
static double rows_left(const struct planner *p, const struct column_facts *f)
{
    const struct known *k = &p->known[f->rel->number];
    double rows = k->rows_kept > 0 ? k->rows_kept : f->rows;
    return k->referenced > 0 ? fmin(rows, k->referenced * f->rows) : rows;
}

double estimate_groups(struct planner *p, struct expr *const *keys, uint32_t n, double rows)
{
    double whole = exprs_distinct(p, keys, n, rows), groups = 1;
    struct {
        const struct rel *rel;
        double values, rows;
    } tables[KEYS_MAX];
    uint32_t n_tables = 0;
    if (rows < ROWS_LEAST || n > KEYS_MAX || p->b->n_rels < 2)
        return whole;
    for (uint32_t i = 0; i < n; i++) {
        const struct expr *column = find_only_column(keys[i]);
        struct column_facts f;
        if (!column || (expr_traits(keys[i]) & (EXPR_HAS_AGG | EXPR_HAS_WINDOW)) ||
            !column_facts_of(p, column, &f)) {
            groups *= exprs_distinct(p, &keys[i], 1, rows);
            continue;
        }
        uint32_t at = 0;
        while (at < n_tables && tables[at].rel != f.rel)
            at++;
        if (at == n_tables) {
            tables[n_tables++].rel = f.rel;
            tables[at].values = 1;
            tables[at].rows = rows_left(p, &f);
        }
        tables[at].values *= f.distinct * domain_of(p, &f).values;
    }
    for (uint32_t i = 0; i < n_tables; i++)
        groups *= fmin(tables[i].values, tables[i].rows);
    return fmax(fmin(groups, whole), 1);
}
