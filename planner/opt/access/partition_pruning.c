/* partition_pruning.c: checks a statement's conditions against partition bounds. */
#include "planner/opt/access/partition_pruning.h"

#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "base/sort.h"
#include "planner/bind/collate.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/database.h"
#include "planner/catalog/deparse/inherit.h"
#include "planner/catalog/deparse/partition_index.h"
#include "planner/opt/access/access_int.h"
#include "types/expr/imply.h"
#include "types/func/partition_hash.h"
#include "types/type/array.h"
#include "types/type/collator.h"
#include "types/type/user_type.h"

/* A condition on the partition key: key column number `part` compares by `op` with at least one of
 * `values`. */
struct key_test {
    uint32_t part;
    enum opclass_strategy op;
    uint32_t n_values;
    struct expr *const *values;
};

/* The state for pruning the partitions of one partitioned table in the tree. */
struct level {
    struct planner *p;
    const struct rel *rel;
    const struct cat_object *table;
    struct expr *key[PARTITION_KEYS_MAX];
    struct key_test *tests;
    uint32_t n_tests, n_parts;
    /* Whether the key is restricted by a parameter whose value is not known yet. */
    bool waits_for_values;
    bool waits_for_execution; /* The same for a stable expression, such as now(). */
    /* Whether every usable condition is examined, because a partition may be in another region. */
    bool is_thorough;
    bool seeks_misplaced; /* The statement must find misplaced rows (partition.h). */
    /* The partitions that may survive the tests, in OID order. */
    const struct cat_object **candidates;
    uint32_t n_candidates, cap_candidates;
};

/* ---- building conditions with constant folding ---- */

static bool is_truth(const struct expr *e, bool truth)
{
    return e->op == EXPR_CONST && (!e->value.null && e->value.u.b) == truth;
}

static struct expr *always(const struct level *l, bool truth)
{
    return expr_const_bool(l->p->arena, truth);
}

static struct expr *both(const struct level *l, struct expr *a, struct expr *b)
{
    struct expr *terms[2] = {a, b};
    return is_truth(a, true) || is_truth(b, false)   ? b
           : is_truth(b, true) || is_truth(a, false) ? a
                                                     : expr_and(l->p->arena, terms, 2);
}

struct choices {
    struct expr **terms;
    uint32_t n, cap;
    bool certain;
};

static void add_choice(const struct level *l, struct choices *c, struct expr *e)
{
    c->certain |= is_truth(e, true);
    if (e->op == EXPR_CONST)
        return;
    c->terms = bind_grow(l->p->b, c->terms, c->n, &c->cap, sizeof(struct expr *));
    c->terms[c->n++] = e;
}

static struct expr *any_choice(const struct level *l, const struct choices *c)
{
    return c->certain ? always(l, true) : expr_or(l->p->arena, c->terms, c->n);
}

/* ---- conditions on the partition key ---- */

static bool is_by_locale(const struct level *l, uint32_t part)
{
    return collate_order_of(l->p->b, l->key[part]) == COLLATION_DATABASE;
}

static bool has_locale_ranges(const struct level *l)
{
    return partition_kind(&l->table->relation->partition_key) == PARTITION_RANGE &&
           is_by_locale(l, 0);
}

/* Returns the rules by which the bounds are sorted for a binary search, or NULL for their bytes. */
static const char *find_bound_rules(const struct level *l)
{
    const struct catalog_view *view = l->p->b->view;
    return collator_takes(l->key[0]->type) && has_locale_ranges(l)
               ? collation_add_library(view, database_locale_of(view).rules.order, l->p->arena)
               : NULL;
}

static struct expr *put_parameter(struct expr *e, void *planner, struct err *err)
{
    const struct planner *p = planner;
    const struct planner_pruning *pruning = p->opt->pruning;
    return e->op == EXPR_PARAM && e->index < pruning->n_values
               ? expr_const(p->arena, e->type, e->typmod, &pruning->values[e->index])
               : e;
}

/* Returns `e` with the current parameter values substituted, if the plan is made for a single
 * execution. Otherwise returns `e` unchanged. */
static struct expr *apply_parameters(struct level *l, uint32_t part, struct expr *e)
{
    struct planner *p = l->p;
    struct expr *known;
    struct err ignored;
    if (!p->opt->pruning || !(expr_traits(e) & EXPR_HAS_PARAM) || !is_for_all(e))
        return e;
    if (!p->opt->pruning->values) {
        l->waits_for_values |=
            part == 0 || partition_kind(&l->table->relation->partition_key) == PARTITION_HASH;
        return e;
    }
    return expr_rewrite(p->arena, e, put_parameter, p, &known, &ignored) ||
                   expr_fold(p->arena, known, p->opt->env, false, &known, &ignored)
               ? e
               : known;
}

/* Returns whether `e` can be computed once before a partition is read. */
static bool is_known_early(const struct level *l, const struct expr *e)
{
    return is_for_all(e) || (l->is_thorough && is_row_independent(e) && may_copy_expr(e));
}

static void add_test(struct level *l, const struct expr *side, enum opclass_strategy op,
                     struct expr *const *values, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        if (!is_known_early(l, values[i]))
            return;
    const struct expr *subject = collate_peel_locale(side);
    struct expr *original = NULL;
    if (subject != side && (n != 1 || !(original = collate_original(l->p->b, *values, subject))))
        return;
    for (uint32_t part = 0; op != STRATEGY_NONE && part < l->n_parts; part++) {
        /* Bounds are compared bytewise or by the database's locale, so a key with an ICU
         * collation is not used for pruning. */
        if (expr_equal(expr_bare(subject), expr_bare(l->key[part])) &&
            (op == STRATEGY_EQ || (subject != side) == is_by_locale(l, part)) &&
            !collation_is_icu(l->key[part]->collation)) {
            struct expr **known = arena_array(l->p->arena, struct expr *, n + 1);
            for (uint32_t i = 0; i < n; i++)
                known[i] = apply_parameters(l, part, original ? original : values[i]);
            l->tests[l->n_tests++] = (struct key_test){part, op, n, known};
            return;
        }
    }
}

static bool is_first_key(const struct level *l, const struct expr *e)
{
    return expr_equal(expr_bare(e), expr_bare(l->key[0])) &&
           !collation_is_icu(l->key[0]->collation);
}

/* Reads `key op ANY (array)` as a key test, if the elements are known. */
static void read_array(struct level *l, const struct expr *e)
{
    enum opclass_strategy op = oper_strategy(e->oper);
    bool needs_collation = op != STRATEGY_EQ && collator_takes(l->key[0]->type);
    if (e->sub || op == STRATEGY_NONE || needs_collation || !is_first_key(l, e->args[0]))
        return;

    const struct expr *array = apply_parameters(l, 0, e->args[1]);
    uint32_t type = array_element_type(array->type);
    if (!type_is_equal_alike(l->key[0]->type, type))
        return;
    if (array->op == EXPR_ARRAY && array->n_args && array->args[0]->type == type)
        add_test(l, e->args[0], op, array->args, array->n_args);

    struct array items;
    if (array->op != EXPR_CONST || array->value.null || !array_open(&array->value.u.bytes, &items))
        return;
    struct expr **values = arena_array(l->p->arena, struct expr *, items.n + 1);
    uint32_t count = 0;
    for (struct datum item; array_next(&items, &item); compute_tick(1))
        if (!item.null)
            values[count++] = expr_const(l->p->arena, type, -1, &item);
    add_test(l, e->args[0], op, values, count);
}

static void read_term(struct level *l, const struct expr *e)
{
    if (e->op == EXPR_ANY_ARRAY && l->is_thorough)
        read_array(l, e);
    if (e->op == EXPR_IN && !e->sub)
        add_test(l, e->args[0], STRATEGY_EQ, e->args + 1, e->n_args - 1);
    if (e->op != EXPR_FUNC || !e->oper || e->n_args != 2)
        return;
    uint32_t before = l->n_tests;
    add_test(l, e->args[0], oper_strategy(e->oper), e->args + 1, 1);
    if (l->n_tests == before)
        add_test(l, e->args[1], flip_strategy(oper_strategy(e->oper)), e->args, 1);
}

struct row_values {
    uint32_t rel;
    struct expr *const *row;
};

static struct expr *put_row(struct expr *e, void *arg, struct err *err)
{
    const struct row_values *r = arg;
    return e->op == EXPR_COLUMN && e->rel == r->rel ? r->row[e->index] : e;
}

/* Computes the stable expression `e` for an inserted row, if the plan is made for a single
 * execution and the executor is certain to get the same value. Otherwise returns `e` unchanged. */
static struct expr *apply_stable(struct level *l, const struct prune_input *input, uint32_t part,
                                 struct expr *e)
{
    const struct planner_options *options = l->p->opt;
    /* Unlike current_date, now() depends on no setting. */
    bool is_instant = e->op == EXPR_FUNC && !e->n_args && e->type == TYPE_TIMESTAMPTZ;
    if (!options->pruning || !(expr_traits(e) & EXPR_HAS_STABLE) || !is_for_all(e) ||
        !(is_instant || input->is_row_first))
        return e;
    const struct type_env *env = options->function_env ? options->function_env : options->env;
    struct expr *known;
    struct err ignored;
    if (expr_fold(l->p->arena, e, env, true, &known, &ignored) || known->op != EXPR_CONST)
        return e;
    if (options->pruning->values)
        return known;
    l->waits_for_execution |= part == 0 && !known->value.null;
    return e;
}

/* Adds an equality test for each key column of input->row that is a non-NULL constant. A NULL is
 * skipped, because some partitions accept it although it equals nothing. Unless `cells` is NULL, it
 * has the values of the columns that the row reads. */
static int read_row(struct level *l, const struct prune_input *input, struct row_values *cells,
                    struct err *err)
{
    struct arena *arena = l->p->arena;
    struct row_values r = {l->rel->number, input->row};
    for (uint32_t part = 0; part < l->n_parts; part++) {
        struct expr **value = arena_new(arena, struct expr *);
        if (expr_rewrite(arena, l->key[part], put_row, &r, value, err) ||
            (cells && expr_rewrite(arena, *value, put_row, cells, value, err)) ||
            expr_fold(arena, *value, l->p->opt->env, false, value, err))
            return err->code;
        *value = apply_stable(l, input, part, apply_parameters(l, part, *value));
        if ((*value)->op == EXPR_CONST && !(*value)->value.null)
            add_test(l, l->key[part], STRATEGY_EQ, value, 1);
    }
    return 0;
}

/* ---- comparing a bound with a value ---- */

static bool satisfies(int order, enum opclass_strategy op)
{
    return op == STRATEGY_LT   ? order < 0
           : op == STRATEGY_LE ? order <= 0
           : op == STRATEGY_EQ ? order == 0
           : op == STRATEGY_GE ? order >= 0
                               : order > 0;
}

/* Returns the condition `stored op value`, where `stored` is a stored bound value of the first key
 * column. Returns NULL if the comparison cannot be built. */
static struct expr *compare(const struct level *l, const char *stored, enum opclass_strategy op,
                            struct expr *value)
{
    static const char *const names[] = {NULL, "<", "<=", "=", ">=", ">"};
    struct planner *p = l->p;
    uint32_t type = l->key[0]->type;
    struct datum d;
    struct expr *e;
    struct err ignored;
    if (*stored == PARTITION_NULL)
        return always(l, false);
    if (*stored == PARTITION_MIN || *stored == PARTITION_MAX)
        return always(l, satisfies(*stored == PARTITION_MIN ? -1 : 1, op));
    if (type_in_stored(p->opt->env, type, -1, stored + 1, strlen(stored + 1), p->arena, &d,
                       &ignored))
        return NULL;
    if (op != STRATEGY_EQ && is_by_locale(l, 0)) {
        e = collate_compare(p->b, names[op], expr_const(p->arena, type, -1, &d), value);
        return !e || expr_fold(p->arena, e, p->opt->env, false, &e, &ignored) ? NULL : e;
    }
    if (value->op == EXPR_CONST && value->type == type)
        return always(l,
                      !value->value.null && satisfies(type_compare(type, &d, &value->value), op));
    if (resolve_oper_name(p->b, names[op], expr_const(p->arena, type, -1, &d), value, NULL, &e,
                          &ignored) ||
        expr_fold(p->arena, e, p->opt->env, false, &e, &ignored))
        return NULL;
    return e;
}

/* Returns a condition that is true if a key within `bound` can satisfy `key op value`. Clears
 * *exact if the condition may also be true when no such key exists. */
static struct expr *may_hold(const struct level *l, const struct cat_texts *bound,
                             enum opclass_strategy op, struct expr *value, bool *exact)
{
    struct choices any = {0};
    for (uint32_t i = 0; partition_kind(bound) == PARTITION_LIST && i < partition_count(bound);
         i++) {
        struct expr *e = compare(l, partition_item(bound, i), op, value);
        *exact &= e != NULL;
        add_choice(l, &any, e ? e : always(l, true));
    }
    if (partition_kind(bound) == PARTITION_LIST)
        return any_choice(l, &any);
    /* With a multi-column key, a row's first key column may equal that of the upper bound. */
    enum opclass_strategy above = l->n_parts > 1 && op != STRATEGY_GT ? STRATEGY_GE : STRATEGY_GT;
    struct expr *low = op > STRATEGY_EQ ? always(l, true)
                                        : compare(l, partition_item(bound, 0),
                                                  op == STRATEGY_LT ? op : STRATEGY_LE, value);
    struct expr *high = op < STRATEGY_EQ
                            ? always(l, true)
                            : compare(l, partition_item(bound, l->n_parts), above, value);
    *exact &= low && high && l->n_parts == 1;
    return both(l, low ? low : always(l, true), high ? high : always(l, true));
}

/* Returns a condition that is true if the default partition can hold `value`, which is the case if
 * no other partition accepts it. */
static struct expr *default_may_hold(const struct level *l, struct expr *value)
{
    struct choices taken = {0};
    bool exact = true;
    for (uint32_t i = 0; i < l->n_candidates && !taken.certain; i++) {
        const struct cat_texts *bound = &l->candidates[i]->relation->partition_bound;
        if (partition_kind(bound) != PARTITION_DEFAULT)
            add_choice(l, &taken, may_hold(l, bound, STRATEGY_EQ, value, &exact));
    }
    if (!exact || taken.certain || !taken.n)
        return always(l, !exact || !taken.certain);
    return expr_not(l->p->arena, any_choice(l, &taken));
}

static struct expr *bound_may_match(const struct level *l, const struct cat_texts *bound)
{
    struct expr *all = always(l, true);
    for (const struct key_test *t = l->tests; t < l->tests + l->n_tests; t++) {
        bool is_default = partition_kind(bound) == PARTITION_DEFAULT, exact = true;
        struct choices any = {0};
        if (t->part || (is_default && t->op != STRATEGY_EQ))
            continue;
        for (uint32_t i = 0; i < t->n_values && !any.certain && !compute_over(10); i++)
            add_choice(l, &any,
                       is_default ? default_may_hold(l, t->values[i])
                                  : may_hold(l, bound, t->op, t->values[i], &exact));
        all = both(l, all, any_choice(l, &any));
    }
    return all;
}

/* Returns the single value that key column `part` must equal, provided that its type hashes like
 * the column's. Otherwise returns NULL. */
static struct expr *find_hashed(const struct level *l, uint32_t part)
{
    uint32_t type = l->key[part]->type;
    for (const struct key_test *t = l->tests; t < l->tests + l->n_tests; t++) {
        if (t->part != part || t->op != STRATEGY_EQ || t->n_values != 1)
            continue;
        uint32_t other = t->values[0]->type;
        if (other == type || (type_is_integer(other) && type_is_integer(type)) ||
            (other == TYPE_TEXT && type == TYPE_VARCHAR))
            return t->values[0];
    }
    return NULL;
}

static int hash_bound_may_match(const struct level *l, const struct cat_object *partition,
                                struct expr **out, struct err *err)
{
    struct expr *values[PARTITION_KEYS_MAX], *call;
    *out = always(l, true);
    for (uint32_t part = 0; part < l->n_parts; part++)
        if (!(values[part] = find_hashed(l, part)))
            return 0;
    int rc = bind_partition_condition(l->p->b, l->rel, partition, &call, err);
    if (rc || bug_if(call->op != EXPR_FUNC || call->n_args < l->n_parts, err))
        return err->code;
    memcpy(call->args + call->n_args - l->n_parts, values, l->n_parts * sizeof(struct expr *));
    return expr_fold(l->p->arena, call, l->p->opt->env, false, out, err);
}

/* ---- conditions that are not key tests ---- */

/* Returns whether `e` is a comparison of the key that gives the same result for equal keys. */
static bool compares_key(const struct level *l, const struct expr *e)
{
    const struct oper_info *oper =
        e->op == EXPR_FUNC || e->op == EXPR_ANY_ARRAY ? oper_info(e->oper) : NULL;
    bool compares = e->op == EXPR_IN || (oper && (oper_strategy(oper->oid) == STRATEGY_EQ ||
                                                  oper_strategy(oper->negator) == STRATEGY_EQ));
    for (uint32_t i = 1; compares && i < e->n_args; i++)
        compares = is_known_early(l, e->args[i]);
    return compares && is_first_key(l, e->args[0]);
}

/* Returns a condition that is true if one of the listed keys satisfies the comparison `e`. */
static struct expr *list_may_match(const struct level *l, const struct cat_texts *bound,
                                   const struct expr *e)
{
    struct planner *p = l->p;
    struct choices any = {0};
    for (uint32_t i = 0; i < partition_count(bound) && !any.certain && !compute_over(10); i++) {
        const char *stored = partition_item(bound, i);
        struct datum key;
        struct err ignored;
        if (*stored == PARTITION_NULL) {
            any.certain = e->op == EXPR_ANY_ARRAY && e->sub; /* ALL accepts an empty array. */
            continue;
        }
        if (type_in_stored(p->opt->env, l->key[0]->type, -1, stored + 1, strlen(stored + 1),
                           p->arena, &key, &ignored))
            return always(l, true);

        struct expr *test = arena_memdup(p->arena, e, sizeof *e);
        test->args = arena_memdup(p->arena, e->args, e->n_args * sizeof(struct expr *));
        test->args[0] = expr_const(p->arena, e->args[0]->type, -1, &key);
        if (expr_fold(p->arena, test, p->opt->env, false, &test, &ignored))
            return always(l, true);
        add_choice(l, &any, test);
    }
    return any_choice(l, &any);
}

/* Returns a condition that is true if a key within `bound` can satisfy `e`. The key tests of `l`
 * already cover a simple comparison at `depth` 0. */
static struct expr *term_may_match(const struct level *l, const struct cat_texts *bound,
                                   const struct expr *e, uint32_t depth)
{
    enum { DEPTH_MAX = 4 };
    if ((e->op == EXPR_AND || e->op == EXPR_OR) && depth < DEPTH_MAX) {
        struct expr *all = always(l, true);
        struct choices any = {0};
        for (uint32_t i = 0; i < e->n_args && !any.certain && !compute_over(10); i++) {
            struct expr *arm = term_may_match(l, bound, e->args[i], depth + 1);
            if (e->op == EXPR_AND)
                all = both(l, all, arm);
            else
                add_choice(l, &any, arm);
        }
        return e->op == EXPR_AND ? all : any_choice(l, &any);
    }

    /* A record of nulls is null too, but is stored like any other value. */
    if (e->op == EXPR_IS_NULL && !e->sub && is_first_key(l, e->args[0]))
        return always(l, partition_accepts_null(bound) || type_is_record(l->key[0]->type));

    struct key_test test;
    struct level alone = *l;
    alone.tests = &test;
    alone.n_tests = 0;
    read_term(&alone, e);
    if (alone.n_tests)
        return depth ? bound_may_match(&alone, bound) : always(l, true);

    bool is_list = partition_kind(bound) == PARTITION_LIST;
    return is_list && compares_key(l, e) ? list_may_match(l, bound, e) : always(l, true);
}

/* Returns the condition for reading a partition that is not chosen by a hash. */
static struct expr *input_may_match(const struct level *l, const struct prune_input *input,
                                    const struct cat_texts *bound)
{
    if (l->seeks_misplaced && partition_accepts_null(bound))
        return always(l, true);

    struct expr *when = bound_may_match(l, bound);
    for (uint32_t i = 0; l->is_thorough && i < input->n_terms && !is_truth(when, false); i++)
        when = both(l, when, term_may_match(l, bound, input->terms[i], 0));
    return when;
}

/* ---- finding the candidate partitions ---- */

static bool is_hidden(const struct level *l, const struct cat_object *partition)
{
    for (const uint32_t *kept = l->p->opt->kept_partitions; kept && *kept; kept++)
        if (*kept == partition->oid)
            return false;
    return partition_is_detaching(partition);
}

static void add_candidate(struct level *l, uint32_t oid)
{
    const struct cat_object *partition = oid ? catalog_view_object(l->p->b->view, oid) : NULL;
    /* The current transaction may have dropped or detached the partition. */
    if (!is_partition(partition) || partition->parent_oid != l->table->oid ||
        is_hidden(l, partition))
        return;
    l->candidates = bind_grow(l->p->b, l->candidates, l->n_candidates, &l->cap_candidates,
                              sizeof(const struct cat_object *));
    l->candidates[l->n_candidates++] = partition;
}

/* Returns `value` as a constant of the first key column's type, or NULL if it cannot be reduced to
 * one. */
static const struct datum *find_key_value(const struct level *l, struct expr *value)
{
    struct expr subject = {.type = l->key[0]->type, .typmod = -1};
    struct err ignored;
    value = value->op == EXPR_CONST ? fit_exactly(l->p, value, &subject, false) : NULL;
    if (!value || expr_fold(l->p->arena, value, l->p->opt->env, false, &value, &ignored))
        return NULL;
    return value->op == EXPR_CONST ? &value->value : NULL;
}

struct entry_range {
    uint32_t from, to;
};

/* Narrows `r`, a range of positions in the sorted partition bounds, to the partitions that may
 * contain a key for which `key op value` is true. If the value is unknown (a NULL pointer), the
 * range is unchanged. */
static struct entry_range narrow_range(const struct partition_index *index, struct entry_range r,
                                       enum opclass_strategy op, const struct datum *value)
{
    if (!value)
        return r;
    if (value->null)
        return (struct entry_range){0};
    uint32_t from = op >= STRATEGY_EQ ? partition_index_from(index, value) : r.from;
    uint32_t to = op <= STRATEGY_EQ ? partition_index_to(index, value) : r.to;
    return (struct entry_range){from > r.from ? from : r.from, to < r.to ? to : r.to};
}

static bool has_key_values(const struct level *l, const struct key_test *t)
{
    for (uint32_t i = 0; i < t->n_values; i++)
        if (!find_key_value(l, t->values[i]))
            return false;
    return true;
}

/* Finds the candidate partitions by binary search in the sorted bounds. Returns false if no test
 * narrows the search. */
static bool search_bounds(struct level *l, const struct partition_index *index)
{
    struct entry_range all = {0, index->n_entries};
    /* The test whose values drive the search. An IN list is preferred. */
    const struct key_test *leading = NULL;
    for (const struct key_test *t = l->tests; t < l->tests + l->n_tests; t++) {
        bool needs_locale = has_locale_ranges(l) || (t->op != STRATEGY_EQ && is_by_locale(l, 0));
        if (t->part || !has_key_values(l, t) || (needs_locale && !find_bound_rules(l)))
            continue;
        if (t->n_values == 1)
            all = narrow_range(index, all, t->op, find_key_value(l, t->values[0]));
        leading = !leading || t->n_values > 1 ? t : leading;
    }
    for (uint32_t i = 0; leading && i < leading->n_values; i++) {
        struct entry_range r =
            narrow_range(index, all, leading->op, find_key_value(l, leading->values[i]));
        for (; r.from < r.to; r.from++)
            add_candidate(l, index->entries[r.from].oid);
    }
    if (leading)
        add_candidate(l, index->default_oid);
    return leading != NULL;
}

/* Finds the one candidate hash partition. Returns false unless every key column equals a constant.
 */
static bool search_hash(struct level *l, const struct partition_index *index)
{
    uint64_t hash = 0;
    for (uint32_t part = 0; part < l->n_parts; part++) {
        const struct expr *value = find_hashed(l, part);
        if (!value || value->op != EXPR_CONST || !partition_hash_supports(value->type))
            return false;
        hash = partition_hash_add(hash, value->type, &value->value, l->p->arena);
    }
    add_candidate(l, partition_index_find_hash(index, hash));
    return true;
}

static int compare_oids(const void *a, const void *b)
{
    uint32_t first = (*(const struct cat_object *const *)a)->oid;
    uint32_t second = (*(const struct cat_object *const *)b)->oid;
    return (first > second) - (first < second);
}

static void sort_candidates(struct level *l)
{
    uint32_t n = l->n_candidates, kept = 0;
    if (n > 1)
        qsort((void *)l->candidates, n, sizeof(const struct cat_object *), compare_oids);
    for (uint32_t i = 0; i < n; i++)
        if (!kept || l->candidates[kept - 1] != l->candidates[i])
            l->candidates[kept++] = l->candidates[i];
    l->n_candidates = kept;
}

static bool is_hashed(const struct level *l)
{
    return partition_kind(&l->table->relation->partition_key) == PARTITION_HASH;
}

static bool search_index(struct level *l, const struct partition_index *index)
{
    return is_hashed(l) ? search_hash(l, index) : search_bounds(l, index);
}

/* Returns whether the partitions must be chosen for each execution. */
static bool is_waiting(const struct level *l, const struct partition_index *index)
{
    return l->waits_for_values ||
           (l->waits_for_execution && (index->spans_tablespaces ||
                                       index->n_partitions >= OPTIMIZATION(stable_key_partitions)));
}

/* Replaces the tests of `l` with those for row number `at` of input->values. */
static int read_values_row(struct level *l, const struct prune_input *input, uint32_t at,
                           struct err *err)
{
    const struct rel *values = input->values;
    struct row_values cells = {values->number, values->rows + (size_t)at * values->n_columns};
    l->n_tests = l->n_candidates = 0;
    l->waits_for_values = l->waits_for_execution = false;
    return read_row(l, input, &cells, err) ? err->code : compute_check(50, err);
}

/* Finds the partitions for each row of a VALUES list, and sets *is_found unless that fails for a
 * row. If a key depends on the execution, it sets l->waits_for_values instead. */
static int search_each_row(struct level *l, const struct prune_input *input,
                           const struct partition_index *index, bool *is_found, struct err *err)
{
    /* More rows pay for planning all partitions. With parameters, that is done only once. */
    enum { ROWS_FOR_PARTITION_MAX = 8, PARTITIONS_FOR_PARAMETER_ROW_MIN = 4 };
    uint64_t row_count = input->values->n_rows;
    struct level one = *l;
    bool waits = false;
    one.cap_candidates = 0;
    one.tests = arena_array(l->p->arena, struct key_test, l->n_parts);
    if (row_count > (uint64_t)index->n_partitions * ROWS_FOR_PARTITION_MAX &&
        !index->spans_tablespaces)
        return 0;
    for (uint32_t at = 0; at < row_count; at++) {
        if (read_values_row(&one, input, at, err))
            return err->code;
        waits |= is_waiting(&one, index);
        if (!is_waiting(&one, index) && !search_index(&one, index))
            return 0;
        for (uint32_t i = 0; i < one.n_candidates; i++) {
            const struct cat_object *partition = one.candidates[i];
            if (is_hashed(l) ||
                !is_truth(bound_may_match(&one, &partition->relation->partition_bound), false))
                add_candidate(l, partition->oid);
        }
    }
    l->waits_for_values =
        waits && (index->spans_tablespaces ||
                  row_count * PARTITIONS_FOR_PARAMETER_ROW_MIN <= index->n_partitions);
    *is_found = !waits;
    return 0;
}

/* Returns the index of the table's bounds, or NULL if it has few partitions. */
static const struct partition_index *find_index(const struct level *l)
{
    const char *rules = find_bound_rules(l);
    if (rules && !collator_key_version(rules)) /* Without ICU, a wrong order would be cached. */
        return NULL;
    return partition_index_of(l->p->b->view, l->p->opt->env, l->table, l->key[0]->type, rules);
}

/* Fills in l->candidates. `index` may be NULL. */
static int find_candidates(struct level *l, const struct prune_input *input,
                           const struct partition_index *index, struct err *err)
{
    const struct catalog_view *view = l->p->b->view;
    struct planner_pruning *pruning = l->p->opt->pruning;
    l->waits_for_values = index && is_waiting(l, index);
    bool is_found = index && !l->waits_for_values && !l->seeks_misplaced && search_index(l, index);
    if (index && !is_found && !l->waits_for_values && input->values &&
        OPTIMIZATION(values_pruning) && search_each_row(l, input, index, &is_found, err))
        return err->code;
    if (!is_found)
        l->n_candidates = 0;
    if (index && pruning)
        pruning->n_partitions += index->n_partitions;
    if (index && pruning && l->waits_for_values) {
        pruning->needs_values = true;
    } else if (is_found) {
        sort_candidates(l);
    } else {
        const struct cat_object *partition;
        for (uint64_t at = 0; (partition = partition_next(view, l->table, &at)); compute_tick(5))
            add_candidate(l, partition->oid);
    }
    return 0;
}

/* ---- descending the partition tree ---- */

/* Returns whether the key is a record that may pass the tests although it has a null field. */
static bool may_match_null_field(const struct level *l)
{
    if (!type_is_record(l->key[0]->type))
        return false;

    for (const struct key_test *t = l->tests; t < l->tests + l->n_tests; t++) {
        bool has_all_fields = !t->part && t->op == STRATEGY_EQ;
        for (uint32_t i = 0; has_all_fields && i < t->n_values; i++) {
            struct expr *test = expr_null_test(l->p->arena, t->values[i], true);
            struct err ignored;
            has_all_fields =
                !expr_fold(l->p->arena, test, l->p->opt->env, false, &test, &ignored) &&
                is_truth(test, true);
        }
        if (has_all_fields)
            return false;
    }
    return true;
}

static int add_below(struct planner *p, const struct rel *rel, const struct prune_input *input,
                     const struct partition_node *above, struct partition_node **last,
                     struct err *err)
{
    struct level l = {.p = p, .rel = rel, .table = above->table};
    l.n_parts = partition_count(&l.table->relation->partition_key);
    l.tests = arena_array(p->arena, struct key_test, input->n_terms + l.n_parts);
    int rc = bind_partition_key(p->b, rel, l.table, l.key, err);
    const struct partition_index *index = rc ? NULL : find_index(&l);
    l.is_thorough = OPTIMIZATION_CHOOSES(thorough_pruning, index && index->spans_tablespaces);
    for (uint32_t i = 0; !rc && i < input->n_terms; i++)
        read_term(&l, input->terms[i]);
    if (!rc && input->row)
        rc = read_row(&l, input, NULL, err);
    l.seeks_misplaced = !rc && !input->row && may_match_null_field(&l);
    if (!rc)
        rc = find_candidates(&l, input, index, err);
    for (uint32_t i = 0; !rc && i < l.n_candidates; i++) {
        const struct cat_object *partition = l.candidates[i];
        const struct cat_texts *bound = &partition->relation->partition_bound;
        struct expr *when;
        if (partition_kind(bound) == PARTITION_HASH)
            rc = hash_bound_may_match(&l, partition, &when, err);
        else
            when = input_may_match(&l, input, bound);
        if (rc || (rc = compute_check(20, err)) || is_truth(when, false))
            continue;
        when = above->when ? both(&l, above->when, when) : when;
        struct partition_node *node = (*last)->next = arena_new(p->arena, struct partition_node);
        *node =
            (struct partition_node){.table = partition, .when = is_truth(when, true) ? NULL : when};
        *last = node;
        bind_depend(p->b, partition->oid);
        if (index && p->opt->pruning && !index->spans_tablespaces)
            p->opt->pruning->n_kept++;
        if (is_partitioned(partition))
            rc = add_below(p, rel, input, node, last, err);
    }
    return rc;
}

/* Appends all inheritance descendants of last->table to the list, except for the temporary tables
 * of other sessions. */
static void add_children(struct planner *p, struct partition_node *last)
{
    const struct cat_object **family;
    uint32_t n = inherit_family(p->b->view, last->table, p->arena, &family);
    for (uint32_t i = 1; i < n; i++) {
        if (temp_is_others(p->b->view, family[i]->namespace_oid))
            continue;
        last = last->next = arena_new(p->arena, struct partition_node);
        last->table = family[i];
        bind_depend(p->b, family[i]->oid);
    }
}

int prune_partitions(struct planner *p, const struct rel *rel, const struct prune_input *input,
                     struct partition_node **out, struct err *err)
{
    struct partition_node *last = *out = arena_new(p->arena, struct partition_node);
    last->table = rel->object;
    if (is_partitioned(rel->object))
        return add_below(p, rel, input, *out, &last, err);
    if (!input->row)
        add_children(p, last);
    return 0;
}

/* ---- routing rows ---- */

/* One partition of a level, apart from the default partition. */
struct route {
    const struct cat_texts *bound;
    struct expr *condition, *result;
    struct partition_limit low, high; /* The limits of the first key column. */
};

static int compare_route_limits(const struct level *l, const struct partition_limit *a,
                                const struct partition_limit *b)
{
    return partition_index_compare(l->key[0]->type, find_bound_rules(l), a, b);
}

static int compare_routes(const void *first, const void *second, void *level)
{
    const struct route *a = first, *b = second;
    return compare_route_limits(level, &a->low, &b->low);
}

/* Sets the limits of a route. Returns false if it has none, or if the partition accepts nulls. */
static bool read_limits(const struct level *l, struct route *route)
{
    uint32_t n = partition_count(route->bound);
    if (partition_kind(route->bound) == PARTITION_HASH || collation_is_icu(l->key[0]->collation) ||
        (has_locale_ranges(l) && !find_bound_rules(l)))
        return false;
    for (uint32_t i = 0; i < n; i += l->n_parts, compute_tick(5)) {
        const char *text = partition_item(route->bound, i);
        struct partition_limit limit = {
            (int8_t)((*text == PARTITION_MAX) - (*text == PARTITION_MIN))};
        struct err ignored;
        if (*text == PARTITION_NULL ||
            (!limit.infinite &&
             type_in_stored(l->p->opt->env, l->key[0]->type, -1, text + 1, strlen(text + 1),
                            l->p->arena, &limit.value, &ignored)))
            return false;
        if (!i || compare_route_limits(l, &limit, &route->low) < 0)
            route->low = limit;
        if (!i || compare_route_limits(l, &limit, &route->high) > 0)
            route->high = limit;
    }
    return true;
}

static struct expr *test_in_turn(const struct level *l, const struct route *routes, uint32_t n,
                                 struct expr *otherwise)
{
    if (!n)
        return otherwise;
    struct expr *e = expr_new(l->p->arena, EXPR_CASE, TYPE_OID, -1, 2 * n + 1), **arg = e->args;
    for (uint32_t i = 0; i < n; i++) {
        *arg++ = routes[i].condition;
        *arg++ = routes[i].result;
    }
    *arg = otherwise;
    return e;
}

/* Returns the position near the middle of the sorted routes before which all keys are lower than
 * those from it on. Returns 0 if there is none. */
static uint32_t find_split(const struct level *l, const struct route *routes, uint32_t n)
{
    bool excludes_high = l->n_parts == 1 && partition_kind(routes->bound) != PARTITION_LIST;
    const struct partition_limit *high = &routes->high;
    uint32_t split = 0;
    for (uint32_t i = 1; i < n - n / 4 && (!split || i <= n / 2); i++, compute_tick(1)) {
        int order = compare_route_limits(l, high, &routes[i].low);
        if (i >= n / 4 && (order < 0 || (order == 0 && excludes_high)))
            split = i;
        if (compare_route_limits(l, &routes[i].high, high) > 0)
            high = &routes[i].high;
    }
    return split;
}

/* Returns the condition `key < limit`, or NULL if the key's type has no built-in operator. */
static struct expr *test_below(const struct level *l, const struct partition_limit *limit)
{
    uint32_t type = l->key[0]->type == TYPE_VARCHAR ? TYPE_TEXT : l->key[0]->type;
    const struct oper_info *less = oper_exact("<", type, type);
    if (!less || limit->infinite)
        return NULL;
    struct expr *value = expr_const(l->p->arena, type, -1, &limit->value);
    if (!find_bound_rules(l))
        return expr_oper(l->p->arena, less, l->key[0], value);
    struct expr *e = collate_compare(l->p->b, "<", l->key[0], value);
    struct err ignored;
    return !e || expr_fold(l->p->arena, e, l->p->opt->env, false, &e, &ignored) ? NULL : e;
}

/* Returns a binary search among sorted routes, whose value is null if no partition fits. */
static struct expr *bisect_routes(const struct level *l, const struct route *routes, uint32_t n)
{
    uint32_t split = n >= OPTIMIZATION(route_search_partitions) ? find_split(l, routes, n) : 0;
    struct route lower = {.condition = split ? test_below(l, &routes[split].low) : NULL};
    if (!lower.condition) {
        struct datum null = datum_null(PHYS_INT64);
        return test_in_turn(l, routes, n, expr_const(l->p->arena, TYPE_OID, -1, &null));
    }
    lower.result = bisect_routes(l, routes, split);
    return test_in_turn(l, &lower, 1, bisect_routes(l, routes + split, n - split));
}

/* Searches the routes that have limits, and then tests the others one by one. */
static struct expr *search_routes(struct level *l, struct route *routes, uint32_t n,
                                  struct expr *otherwise)
{
    uint32_t limited = 0;
    for (uint32_t i = 0; i < n; i++) {
        struct route route = routes[i];
        if (!read_limits(l, &route))
            continue;
        routes[i] = routes[limited];
        routes[limited++] = route;
    }
    otherwise = test_in_turn(l, routes + limited, n - limited, otherwise);
    if (!limited)
        return otherwise;
    sort_stable(routes, limited, sizeof *routes, compare_routes, l, NULL);
    struct expr *e = expr_new(l->p->arena, EXPR_COALESCE, TYPE_OID, -1, 2);
    e->args[0] = bisect_routes(l, routes, limited);
    e->args[1] = otherwise;
    return e;
}

int partition_routing_expr(struct planner *p, const struct rel *rel,
                           const struct partition_node **node, struct expr **out, struct err *err)
{
    struct level l = {.p = p, .rel = rel, .table = (*node)->table};
    struct datum oid = {.kind = PHYS_INT64, .dec_scale = -1, .u.i64 = l.table->oid};
    struct expr *otherwise = expr_const(p->arena, TYPE_OID, -1, &oid);
    struct route *routes = NULL;
    uint32_t n = 0, capacity = 0;
    for (*node = (*node)->next; *node && (*node)->table->parent_oid == l.table->oid;) {
        const struct cat_object *partition = (*node)->table;
        struct route route = {.bound = &partition->relation->partition_bound};
        if (partition_routing_expr(p, rel, node, &route.result, err))
            return err->code;
        if (partition_kind(route.bound) == PARTITION_DEFAULT) {
            otherwise = route.result;
            continue;
        }
        if (bind_partition_condition(p->b, rel, partition, &route.condition, err))
            return err->code;
        routes = bind_grow(p->b, routes, n, &capacity, sizeof *routes);
        routes[n++] = route;
    }
    if (!routes || n < OPTIMIZATION(route_search_partitions)) {
        *out = test_in_turn(&l, routes, n, otherwise);
        return 0;
    }
    l.n_parts = partition_count(&l.table->relation->partition_key);
    if (bind_partition_key(p->b, rel, l.table, l.key, err))
        return err->code;
    *out = search_routes(&l, routes, n, otherwise);
    return 0;
}
