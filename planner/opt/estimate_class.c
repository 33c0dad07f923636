/* estimate_class.c: builds the key model of a class of equal columns, and evaluates it. */
#include "planner/opt/estimate_class.h"

#include <math.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "planner/catalog/privilege/policy.h"
#include "planner/cost/choice.h"
#include "planner/opt/node/estimate.h"
#include "planner/stat/key_numbers.h"
#include "planner/stat/stat_keyed.h"
#include "types/expr/imply.h"

/* The tables of a class share KEYS_MAX equally. The limits bound the planning time. */
enum { KEYS_MAX = 2400, TABLES_MAX = 16, DEPTH_MAX = 32, TERMS_MAX = 16, SHARES_KEPT = 64 };

/* The rows of a table or a join, divided by key. */
struct key_counts {
    double *frequent;            /* The rows for each key of the model. */
    double rest_rows, rest_keys; /* The rows and the number of the other keys. */
    double rows;                 /* All rows, including those with a NULL key. */
};

/* A table that has a column in the class. */
struct key_table {
    const struct expr *key;
    struct column_facts facts;
    const struct known *known;
    bool is_optional; /* It is the right side of a LEFT JOIN. */
    bool is_skewed;
    uint32_t listed_count; /* The number of its most common values that the model uses. */
    uint32_t *numbers;     /* The model's number of each of those values. */
};

struct model_input {
    uint64_t bit;
    uint32_t first_table, table_count;
    struct key_counts counts;
};

struct key_model {
    uint32_t input_count, table_count, skewed_count, key_count;
    struct model_input inputs[KEY_MODEL_INPUTS_MAX];
    struct key_table *tables;
    struct datum *keys;
    uint64_t usable, skewed; /* The inputs that have counts, and those with a skewed table. */
    double *scratch;
    struct {
        uint64_t set;
        double share;
    } kept[SHARES_KEPT];
};

/* ---- the tables of an input ---- */

static bool is_unique(const struct key_table *t)
{
    return t->facts.stats.distinct <= t->facts.stats.null_frac - 1;
}

/* Returns whether `term` compares the key of `t` with a single value. */
static bool fixes_key(struct planner *p, const struct key_table *t, const struct expr *term)
{
    struct comparison c;
    const struct expr *column = find_only_column(term);
    return column && expr_equal(column, t->key) && read_comparison(p, term, &c) &&
           c.op == STRATEGY_EQ && !c.negated;
}

/* Adds the table of the column `key`. Returns false if the model cannot describe it. */
static bool add_table(struct planner *p, struct key_model *m, const struct expr *key)
{
    struct key_table *t = &m->tables[m->table_count];
    if (m->table_count == TABLES_MAX || key->op != EXPR_COLUMN)
        return false;
    *t = (struct key_table){.key = key, .known = &p->known[key->rel]};
    const struct stat_column *s = &t->facts.stats;
    const struct type_info *type = type_info(key->type);
    if (!type || !(type->flags & TYPE_PHYS_EQUAL) || !column_facts_of(p, key, &t->facts) ||
        t->facts.rel->number != key->rel || s->type != m->tables->facts.stats.type ||
        t->known->n_terms > TERMS_MAX || (is_unique(t) && t->facts.rel->partitioned))
        return false;
    /* A join for a single key is not worth the planning time. */
    for (uint32_t i = 0; i < t->known->n_terms; i++)
        if (fixes_key(p, t, t->known->terms[i]))
            return false;
    t->is_skewed =
        !is_unique(t) && s->n_common &&
        (double)s->common_frac[0] * t->facts.distinct >= KEY_SKEW_LEAST * (1 - s->null_frac) &&
        (double)s->common_frac[0] * t->facts.rows >= (double)OPTIMIZATION(frequent_key_rows);
    m->table_count++;
    return true;
}

static bool has_table(const struct key_model *m, uint32_t first, const struct expr *key)
{
    for (uint32_t i = first; i < m->table_count; i++)
        if (expr_equal(m->tables[i].key, expr_bare(key)))
            return true;
    return false;
}

/* Sets keys[0] and keys[1] to the left and right key of `n`, if it is an inner or LEFT JOIN on one
 * equality. */
static bool read_join_keys(struct planner *p, const struct pnode *n, const struct expr **keys)
{
    if ((n->kind != PLAN_OP_HASH_JOIN && n->kind != PLAN_OP_LOOKUP_JOIN) || n->n_keys != 1 ||
        (n->join_type != PLAN_JOIN_INNER && n->join_type != PLAN_JOIN_LEFT))
        return false;
    keys[0] = n->left_keys[0];
    keys[1] = n->kind == PLAN_OP_HASH_JOIN ? n->right_keys[0] : NULL;
    for (uint32_t i = 0; !keys[1] && n->index && i < n->rel->n_columns; i++) {
        const struct rel_column *c = &n->rel->columns[i];
        if (c->attnum == n->index->keys[0].attnum)
            keys[1] = expr_column(p->arena, n->rel->number, i, c->type, c->typmod);
    }
    /* A lookup that fetches the rows for the entries of an index joins no other table. */
    return keys[1] && !(keys[0]->op == EXPR_COLUMN && keys[0]->rel == keys[1]->rel);
}

/* Adds the table that supplies `key` to the plan `n`, and the tables that `n` joins on that key.
 * Returns false if the model cannot describe one of them. `n` is NULL for a looked-up table. */
static bool add_tables(struct planner *p, struct key_model *m, const struct pnode *n,
                       const struct expr *key, uint32_t depth)
{
    const struct expr *keys[2];
    uint32_t first = m->table_count;
    key = expr_bare(key);
    if (!n || !n->child[0] || n->kind == PLAN_OP_APPEND)
        return add_table(p, m, key);
    if (depth == DEPTH_MAX || n->own || n->kind == PLAN_OP_AGGREGATE ||
        n->kind == PLAN_OP_DISTINCT || n->limit)
        return false;
    int side = node_find(n->child[0], key) < 0;
    if (!add_tables(p, m, n->child[side], key, depth + 1))
        return false;
    if (!read_join_keys(p, n, keys) || !has_table(m, first, keys[side]))
        return true;
    uint32_t other = m->table_count;
    if (!add_tables(p, m, n->child[!side], keys[!side], depth + 1))
        return false;
    for (uint32_t i = other; n->join_type == PLAN_JOIN_LEFT && !side && i < m->table_count; i++)
        m->tables[i].is_optional = true;
    return true;
}

/* ---- the frequent keys ---- */

static void number_keys(struct planner *p, struct key_model *m)
{
    struct key_numbers numbers;
    uint32_t most = 0, each = KEYS_MAX / m->skewed_count;
    for (struct key_table *t = m->tables; t < m->tables + m->table_count; t++) {
        uint32_t n = t->is_skewed ? t->facts.stats.n_common : 0;
        t->listed_count = n < each ? n : each;
        most += t->listed_count;
    }
    key_numbers_init(&numbers, most, p->arena);
    m->keys = arena_alloc(p->arena, most * sizeof *m->keys);
    for (struct key_table *t = m->tables; t < m->tables + m->table_count; t++) {
        t->numbers = arena_array(p->arena, uint32_t, t->listed_count + 1);
        for (uint32_t i = 0; i < t->listed_count; i++) {
            const struct datum *key = &t->facts.stats.common[i];
            t->numbers[i] = (uint32_t)key_numbers_add(&numbers, key_code(key));
            m->keys[t->numbers[i]] = *key;
        }
    }
    m->key_count = numbers.count;
    m->scratch = arena_array(p->arena, double, m->key_count);
    compute_tick(most);
}

/* Returns how much the list of `t` overlaps with those of the other tables, from 0 to 1. `frequent`
 * is above 0 for the keys in its list. */
static double overlap_with_others(const struct key_model *m, const struct key_table *t,
                                  const double *frequent)
{
    double shared = 0, possible = 0;
    for (const struct key_table *other = m->tables; other < m->tables + m->table_count; other++) {
        for (uint32_t i = 0; other != t && i < other->listed_count; i++)
            shared += frequent[other->numbers[i]] > 0;
        possible += other != t ? fmin(other->listed_count, t->listed_count) : 0;
    }
    return possible > 0 ? shared / possible : 0;
}

/* Returns the counts of a whole table. A key that only other tables list has between the average
 * rows of an unlisted key and those of the last listed one, depending on how much the lists agree.
 */
static struct key_counts count_table(struct planner *p, const struct key_model *m,
                                     const struct key_table *t)
{
    const struct stat_column *s = &t->facts.stats;
    struct key_counts c = {.frequent = arena_array(p->arena, double, m->key_count),
                           .rest_rows = t->facts.rows * (1 - s->null_frac),
                           .rest_keys = fmax(t->facts.distinct - m->key_count, 1),
                           .rows = t->facts.rows};
    double least = 0, missing = m->key_count - t->listed_count;
    for (uint32_t i = 0; i < t->listed_count; i++) {
        least = c.frequent[t->numbers[i]] = (double)s->common_frac[i] * c.rows;
        c.rest_rows = fmax(c.rest_rows - least, 0);
    }
    double each = c.rest_rows / fmax(t->facts.distinct - t->listed_count, 1);
    if (least > each && each > 0)
        each *= pow(least / each, overlap_with_others(m, t, c.frequent));
    each = fmin(each, c.rest_rows / (missing + 1));
    for (uint32_t k = 0; k < m->key_count; k++) {
        /* A reference below all keys, such as 0 or -1, usually stands for "none". */
        if (is_unique(t) && s->n_bounds && type_compare(s->type, &m->keys[k], s->bounds) < 0)
            continue;
        c.frequent[k] = c.frequent[k] > 0 ? c.frequent[k] : each;
    }
    c.rest_rows -= each * missing;
    return c;
}

/* ---- conditions ---- */

static double sum_frequent(const struct key_model *m, const struct key_counts *c)
{
    double sum = 0;
    for (uint32_t k = 0; k < m->key_count; k++)
        sum += c->frequent[k];
    return sum;
}

/* Applies conditions that read only the key. Returns false if they cannot be evaluated. */
static bool apply_key_terms(struct planner *p, const struct key_model *m, const struct key_table *t,
                            struct expr *const *terms, uint32_t n, struct key_counts *c)
{
    struct trial_rows rows = {m->key_count, 1, {t->key->index}, {m->keys}};
    bool *passes = arena_array(p->arena, bool, m->key_count);
    for (uint32_t i = 0; i < n; i++)
        if (expr_traits(terms[i]) & TRAITS_NOT_TRIED)
            return false;
    if (!try_rows(p, terms, n, &rows, passes))
        return false;
    for (uint32_t k = 0; k < m->key_count; k++)
        c->frequent[k] *= passes[k];
    double listed = sum_frequent(m, c), before = c->rest_rows;
    c->rows = fmax(c->rows * terms_selectivity(p, terms, n), fmax(listed, 1));
    c->rest_rows = fmin(c->rows - listed, before);
    c->rest_keys = fmax(c->rest_keys * c->rest_rows / fmax(before, 1), 1);
    return true;
}

/* Applies the conditions of the parent table `t` to its rows for the frequent keys. Returns false
 * if they cannot be evaluated. */
static bool apply_parent_terms(struct planner *p, const struct key_model *m,
                               const struct key_table *t, struct expr *const *terms, uint32_t n,
                               struct key_counts *c)
{
    struct picked picked = {t->facts.rel, t->key, terms, n, fmax(t->known->rows_kept, 1)};
    double *passing = m->scratch, average = fmin(picked.rows / c->rows, 1);
    bool is_tried = true;
    for (uint32_t k = 0; k < m->key_count; k++)
        passing[k] = average;
    /* Each child's keys are requested separately, so that other joins can use the same rows. */
    for (const struct key_table *child = m->tables; child < m->tables + m->table_count; child++) {
        if (!child->listed_count)
            continue;
        const enum key_result *results = try_keys(
            p, &picked, &child->facts, child->facts.stats.common, child->facts.stats.n_common);
        uint32_t found = 0;
        for (uint32_t i = 0; results && i < child->listed_count; i++) {
            found += results[i] != KEY_UNKNOWN;
            if (results[i] != KEY_UNKNOWN)
                passing[child->numbers[i]] = results[i] == KEY_PASSES;
        }
        is_tried &= 2 * found >= child->listed_count;
    }
    for (uint32_t k = 0; k < m->key_count; k++)
        c->frequent[k] *= passing[k];
    c->rows = picked.rows;
    c->rest_rows = fmin(fmax(c->rows - sum_frequent(m, c), 0), c->rest_rows);
    return is_tried;
}

/* Sets *out to the counts of a table after its conditions. Conditions on the other columns of a
 * child are assumed to be independent of its key. Returns false if there is no estimate. */
static bool count_kept(struct planner *p, const struct key_model *m, const struct key_table *t,
                       struct key_counts *out)
{
    struct expr *on_key[TERMS_MAX], *others[TERMS_MAX];
    uint32_t on_key_count = 0, other_count = 0;
    for (uint32_t i = 0; i < t->known->n_terms; i++) {
        struct expr *term = t->known->terms[i];
        const struct expr *column = find_only_column(term);
        if (column && expr_equal(column, t->key))
            on_key[on_key_count++] = term;
        else
            others[other_count++] = term;
    }
    *out = count_table(p, m, t);
    if (on_key_count && !apply_key_terms(p, m, t, on_key, on_key_count, out))
        return false;
    if (!other_count)
        return true;
    if (is_unique(t))
        return apply_parent_terms(p, m, t, others, other_count, out);
    double share = fmin(fmax(t->known->rows_kept, 1) / out->rows, 1);
    for (uint32_t k = 0; k < m->key_count; k++)
        out->frequent[k] *= share;
    out->rest_rows *= share;
    out->rows *= share;
    return true;
}

/* ---- joins ---- */

/* Replaces `a` by its join with `b`. The keys of the side with fewer are assumed to be a subset. */
static void join_counts(const struct key_model *m, struct key_counts *a, const struct key_counts *b)
{
    a->rest_rows *= b->rest_rows / fmax(a->rest_keys, b->rest_keys);
    a->rest_keys = fmin(a->rest_keys, b->rest_keys);
    a->rows = a->rest_rows;
    for (uint32_t k = 0; k < m->key_count; k++)
        a->rows += a->frequent[k] *= b->frequent[k];
}

/* Replaces `a` by its LEFT JOIN with `b`. */
static void left_join_counts(const struct key_model *m, struct key_counts *a,
                             const struct key_counts *b)
{
    double keys = fmax(a->rest_keys, b->rest_keys);
    double unmatched = 1 - fmin(b->rest_keys, b->rest_rows) / keys;
    a->rows -= a->rest_rows + sum_frequent(m, a);
    a->rest_rows *= unmatched + b->rest_rows / keys;
    a->rows = fmax(a->rows, 0) + a->rest_rows;
    for (uint32_t k = 0; k < m->key_count; k++)
        a->rows += a->frequent[k] *= fmax(b->frequent[k], 1);
}

static void count_inputs(struct planner *p, struct key_model *m)
{
    number_keys(p, m);
    m->usable = 0;
    memset(m->kept, 0, sizeof m->kept);
    for (struct model_input *in = m->inputs; in < m->inputs + m->input_count; in++) {
        const struct key_table *first = &m->tables[in->first_table];
        bool is_usable = count_kept(p, m, first, &in->counts);
        for (const struct key_table *t = first + 1; t < first + in->table_count; t++) {
            struct key_counts next;
            is_usable &= count_kept(p, m, t, &next);
            (t->is_optional ? left_join_counts : join_counts)(m, &in->counts, &next);
        }
        m->usable |= is_usable && in->counts.rows > 0 ? in->bit : 0;
        compute_tick(m->key_count);
    }
}

static double compute_share(struct key_model *m, uint64_t set)
{
    struct key_counts joined = {0};
    double combinations = 1;
    for (const struct model_input *in = m->inputs; in < m->inputs + m->input_count; in++) {
        if (!(in->bit & set))
            continue;
        combinations *= in->counts.rows;
        if (joined.frequent) {
            join_counts(m, &joined, &in->counts);
            continue;
        }
        joined = in->counts;
        joined.frequent = memcpy(m->scratch, joined.frequent, m->key_count * sizeof *m->scratch);
    }
    compute_tick(m->key_count);
    return fmin(fmax(joined.rows, 1) / combinations, 1);
}

double key_model_share(struct key_model *m, uint64_t set)
{
    if (!m || (set & ~m->usable) || !(set & m->skewed) || !(set & (set - 1)))
        return 0;
    uint32_t at = (uint32_t)(hash_u64(set, 0) % SHARES_KEPT);
    if (m->kept[at].set != set) {
        m->kept[at].set = set;
        m->kept[at].share = compute_share(m, set);
    }
    return m->kept[at].share;
}

/* ---- building a model ---- */

/* Returns whether a child references only a narrow range of the keys of `t`. Such a join has its
 * own estimate (picked_share). */
static bool is_narrowly_referenced(const struct key_model *m, const struct key_table *t)
{
    for (const struct key_table *child = m->tables; child < m->tables + m->table_count; child++)
        if (referenced_share(&t->facts, &child->facts) < 1)
            return true;
    return false;
}

/* Returns whether the class has a parent with conditions, and a child whose keys are frequent
 * enough to read the parent's rows for them. */
static bool has_picked_parent(const struct key_model *m)
{
    bool has_parent = false, has_child = false;
    for (const struct key_table *t = m->tables; t < m->tables + m->table_count; t++) {
        has_parent |= is_unique(t) && t->known->n_terms;
        has_child |=
            t->is_skewed && (double)t->facts.stats.common_frac[0] * t->facts.rows >= KEY_ROWS_LEAST;
    }
    return has_parent && has_child;
}

/* Returns whether the join of all inputs is large enough to justify a model with many keys. */
static bool is_worth_long_lists(struct key_model *m)
{
    double rows = 1, rows_read = 0;
    uint64_t all = 0;
    for (const struct model_input *in = m->inputs; in < m->inputs + m->input_count; in++) {
        rows *= in->counts.rows;
        all |= in->bit;
    }
    for (const struct key_table *t = m->tables; t < m->tables + m->table_count; t++)
        rows_read += t->is_skewed ? fmin(t->facts.rows, STAT_FREQUENT_SAMPLE_ROWS) : 0;
    rows *= key_model_share(m, all);
    return rows > 0 && rows >= rows_read * (double)OPTIMIZATION(long_key_list_ratio);
}

/* Replaces the most common values of the skewed tables by long lists. Returns false and changes
 * nothing if some list is not available yet. */
static bool use_long_lists(struct planner *p, struct key_model *m)
{
    const struct stat_column *lists[TABLES_MAX] = {0};
    bool has_all = true;
    for (uint32_t i = 0; i < m->table_count; i++) {
        const struct column_facts *f = &m->tables[i].facts;
        if (!m->tables[i].is_skewed || f->rel->partitioned)
            continue;
        lists[i] = p->opt->judge->frequent(p->opt->ctx, f->rel->object, f->stats.attnum);
        has_all &= lists[i] != NULL;
    }
    for (uint32_t i = 0; has_all && i < m->table_count; i++) {
        struct column_facts *f = &m->tables[i].facts;
        if (!lists[i] || lists[i]->type != f->stats.type || !lists[i]->n_common)
            continue;
        f->stats = *lists[i];
        f->distinct =
            fmax(f->stats.distinct > 0 ? f->stats.distinct : f->distinct, f->stats.n_common);
    }
    return has_all;
}

struct key_model *key_model_create(struct planner *p, const struct key_input *inputs, uint32_t n,
                                   bool takes_one_child)
{
    struct key_table tables[TABLES_MAX];
    struct key_model m = {.tables = tables};
    for (uint32_t i = 0; i < n && m.input_count < KEY_MODEL_INPUTS_MAX; i++) {
        uint32_t first = m.table_count;
        if (!add_tables(p, &m, inputs[i].node, inputs[i].key, 0)) {
            m.table_count = first;
            continue;
        }
        m.inputs[m.input_count++] =
            (struct model_input){inputs[i].bit, first, m.table_count - first};
        for (uint32_t t = first; t < m.table_count; t++) {
            m.skewed_count += tables[t].is_skewed;
            m.skewed |= tables[t].is_skewed ? inputs[i].bit : 0;
        }
    }
    if (m.input_count < 2 || (m.skewed_count < 2 && !(takes_one_child && has_picked_parent(&m))))
        return NULL;
    for (const struct key_table *t = tables; t < tables + m.table_count; t++)
        if (!statistics_are_visible(p->b->view, t->facts.rel->object, t->facts.stats.attnum) ||
            (t->known->n_terms && is_narrowly_referenced(&m, t)))
            return NULL;
    m.tables = arena_memdup(p->arena, tables, m.table_count * sizeof *tables);
    count_inputs(p, &m);
    if (p->opt->judge && !p->is_cut_short && is_worth_long_lists(&m) && use_long_lists(p, &m))
        count_inputs(p, &m);
    return arena_memdup(p->arena, &m, sizeof m);
}
