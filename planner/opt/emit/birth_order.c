/* birth_order.c: passes what the consumer can tell down a plan, and marks the scans. */
#include "planner/opt/emit/birth_order.h"

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "planner/opt/access/access_int.h"
#include "planner/opt/emit/portable.h"
#include "types/func/func_trait.h"

enum {
    DEPTH_MAX = 100,
    MASK_COLUMNS = 64,
    SCANNED_ROWS_MAX = 8192, /* A longer scan would decode many births for few results. */
    /* Under a LIMIT, the order makes a scan read rows that it would not need. */
    LIMITED_ROWS_MAX = 100,
    LIMITED_COST_US_MAX = 500,
    JOIN_COST_US_MAX = 5000,
    EFFECTS = EXPR_HAS_VOLATILE | EXPR_IN_TURN | EXPR_SEES_WRITES | EXPR_SETS_SETTING,
};

struct demand {
    enum row_interest interest;
    bool is_limited;       /* The consumer may stop early. */
    uint64_t sort_columns; /* A bit for each output by which the rows are sorted afterward. */
};

static uint64_t mask_of(int32_t column)
{
    return column >= 0 && column < MASK_COLUMNS ? (uint64_t)1 << column : 0;
}

/* A subquery renames the outputs of its top node. */
static const struct pnode *unrenamed(const struct pnode *n)
{
    return n->own ? n->own : n;
}

/* ---- what the keys of a table say ---- */

static int32_t find_column(const struct pnode *n, int32_t attnum)
{
    const struct pnode *named = unrenamed(n);
    for (uint32_t i = 0; i < named->n_outs; i++) {
        const struct expr *e = named->outs[i];
        if (e->op == EXPR_COLUMN && e->rel == n->rel->number && e->index < n->rel->n_columns &&
            n->rel->columns[e->index].attnum == attnum)
            return (int32_t)i;
    }
    return -1;
}

/* Returns how many leading key parts have one value in all rows of the scan. */
static uint32_t count_fixed_parts(const struct pnode *scan)
{
    bool is_one_span = scan->kind == PLAN_OP_SCAN && scan->n_spans == 1 && !scan->spans->each;
    return is_one_span ? scan->spans->n_eq : 0;
}

static bool is_fixed(const struct pnode *scan, int32_t attnum)
{
    for (uint32_t k = 0; scan->index && k < count_fixed_parts(scan) && k < scan->index->n_keys; k++)
        if (scan->index->keys[k].attnum == attnum)
            return true;
    return false;
}

/* Returns whether no two rows of `n` are equal in `columns`. `scan` finds these rows. */
static bool has_no_ties(const struct pnode *n, const struct pnode *scan, uint64_t columns)
{
    const struct cat_relation *r = n->rel->object->relation;
    for (const struct cat_index *x = r->indexes; x < r->indexes + r->n_indexes; x++) {
        bool is_covered = (x->primary || x->unique) && !x->predicate;
        for (uint32_t k = 0; is_covered && k < x->n_keys; k++) {
            const struct cat_column *c = cat_column_at(r, x->keys[k].attnum);
            is_covered = c && (is_fixed(scan, c->attnum) ||
                               (c->not_null && (columns & mask_of(find_column(n, c->attnum)))));
        }
        if (is_covered)
            return true;
    }
    return false;
}

/* Returns whether the scan meets its rows in the order of a serial key. A whole table is sorted
 * nevertheless, because fixtures and rewrites give such a key other values. */
static bool follows_serial_key(const struct pnode *scan)
{
    const struct cat_relation *r = scan->rel->object->relation;
    uint32_t fixed_count = count_fixed_parts(scan);
    bool is_one_shard = scan->schema->n_shards == 1 || scan->schema->n_hash_parts <= fixed_count;
    if (scan->kind != PLAN_OP_SCAN || !phys_serial_key(r) || !is_one_shard || scan->reverse)
        return false;
    if (!scan->index || scan->index->primary)
        return scan->n_spans;
    return fixed_count >= scan->index->n_keys;
}

/* ---- marking ---- */

/* The order evaluates the conditions of all rows before the first is used. */
static bool may_read_ahead(const struct planner *p, const struct pnode *n)
{
    bool may_change_settings =
        is_fetched_in_parts(p) || (p->statement_traits & (EXPR_SETS_SETTING | EXPR_SEES_WRITES));
    for (uint32_t i = 0; i < n->n_terms; i++)
        if ((expr_traits(n->terms[i]) & EFFECTS) ||
            (may_change_settings && portable_needs_session(n->terms[i])))
            return false;
    return true;
}

/* Returns how many rows are worth reading ahead, or 0. */
static uint32_t choose_rows_max(struct planner *p, const struct pnode *n, const struct pnode *scan,
                                struct demand demand)
{
    uint32_t rows_max = (uint32_t)OPTIMIZATION(birth_order_rows);
    rows_max = rows_max < BATCH_ROWS ? rows_max : BATCH_ROWS;
    if (scan->scanned > SCANNED_ROWS_MAX || n->rows > 2 * rows_max || !may_read_ahead(p, n) ||
        !may_read_ahead(p, scan))
        return 0;
    if (!demand.is_limited)
        return rows_max;

    bool is_small_table = !scan->ordered && rel_known(p, n->rel)->rows <= rows_max;
    if (n->cost > LIMITED_COST_US_MAX || (!is_small_table && scan->scanned > LIMITED_ROWS_MAX))
        return 0;
    return is_small_table || rows_max < LIMITED_ROWS_MAX ? rows_max : LIMITED_ROWS_MAX;
}

/* Returns the column to sort by, or 0. An index has either births or a serial key, or is older. */
static int32_t choose_column(const struct pnode *n)
{
    const struct cat_relation *r = n->rel->object->relation;
    uint32_t id = 0;
    if (unrenamed(n)->n_outs != n->n_outs || n->with_key || n->lock || n->rel->lock ||
        !r->has_stamps)
        return 0;
    if (n->through || phys_column(r, n->index, CATALOG_BIRTH, &id))
        return CATALOG_BIRTH;
    return n->index->form == INDEX_ORDERED ? phys_serial_key(r) : 0;
}

static struct pbirth_order *mark(struct planner *p, struct pnode *n, uint32_t rows_max,
                                 uint32_t tie_count)
{
    int32_t attnum = rows_max ? choose_column(n) : 0;
    if (!attnum)
        return NULL;

    struct pbirth_order *order = arena_new(p->arena, struct pbirth_order);
    *order = (struct pbirth_order){.node = n,
                                   .rows_max = rows_max,
                                   .attnum = attnum,
                                   .column = find_column(n, attnum),
                                   .ties = arena_array(p->arena, uint32_t, tie_count + 1),
                                   .tie_count = tie_count};
    n->by_birth = order;
    return order;
}

/* `n` returns the rows of one table that `scan` finds. It may be that scan itself. */
static void mark_rows(struct planner *p, struct pnode *n, const struct pnode *scan,
                      struct demand demand)
{
    const struct pnode *named = unrenamed(n);
    uint64_t order_columns = 0;
    for (uint32_t i = 0; i < named->n_order; i++) {
        uint64_t column = mask_of(node_find(named, named->order[i].expr));
        if (!column)
            return;
        order_columns |= column;
    }

    bool has_unnamed_order = scan->ordered && named->n_order < unrenamed(scan)->n_order;
    if (demand.interest != INTEREST_ORDER || has_unnamed_order ||
        (scan->ordered && !named->n_order) || follows_serial_key(scan) ||
        has_no_ties(n, scan, demand.sort_columns | order_columns))
        return;

    struct pbirth_order *order = mark(p, n, choose_rows_max(p, n, scan, demand), named->n_order);
    for (uint32_t i = 0; order && i < named->n_order; i++)
        order->ties[i] = (uint32_t)node_find(named, named->order[i].expr);
}

/* Orders the matches of each left row. An order of the left rows stays as it is. */
static void mark_matches(struct planner *p, struct pnode *n, struct demand demand)
{
    const struct pnode *left = n->child[0];
    bool returns_matches = n->join_type == PLAN_JOIN_INNER || n->join_type == PLAN_JOIN_LEFT;
    if (demand.interest != INTEREST_ORDER || n->full_key || !returns_matches ||
        unrenamed(n)->n_order > left->n_order || has_no_ties(n, n, demand.sort_columns))
        return;

    /* The left side would be read ahead too. */
    bool has_effects = p->writes || (p->statement_traits & EFFECTS) || is_fetched_in_parts(p);
    uint32_t rows_max = has_effects || demand.is_limited ? 0 : choose_rows_max(p, n, n, demand);
    struct pbirth_order *order = mark(p, n, rows_max, left->n_outs);
    for (uint32_t i = 0; order && i < left->n_outs; i++)
        order->ties[i] = i;
}

/* ---- passing the demand down ---- */

static bool is_fetch(const struct pnode *n)
{
    const struct pnode *entries = n->child[0];
    return n->full_key && entries->kind == PLAN_OP_SCAN && entries->rel == n->rel;
}

static struct demand pass_projection(const struct pnode *n, struct demand demand)
{
    uint64_t sort_columns = 0;
    uint32_t traits = 0;
    for (uint32_t i = 0; i < n->n_outs; i++) {
        int32_t column = node_find(n->child[0], n->defs[i]);
        traits |= column >= 0 ? EXPR_HAS_COLUMN : expr_traits(n->defs[i]);
        if (demand.sort_columns & mask_of((int32_t)i))
            sort_columns |= mask_of(column);
    }

    demand.sort_columns = sort_columns;
    if (!(traits & ~(uint32_t)(EXPR_HAS_PARAM | EXPR_HAS_OUTER)))
        demand.interest = INTEREST_COUNT;
    return demand;
}

static struct demand pass_sort(const struct pnode *n, struct demand demand)
{
    for (uint32_t i = 0; i < n->n_sort; i++)
        demand.sort_columns |= mask_of(node_find(n->child[0], n->sort[i].expr));
    if (n->limit && demand.interest == INTEREST_VALUES)
        demand.interest = INTEREST_ORDER;
    demand.is_limited &= n->n_partition != 0; /* Only an incremental sort stops early. */
    return demand;
}

static struct demand pass_aggregate(const struct pnode *n, struct demand demand)
{
    enum { IGNORES_ORDER = TRAIT_COUNT | TRAIT_SUM | TRAIT_AVG | TRAIT_MIN | TRAIT_MAX };
    bool shows_order = false;
    for (uint32_t i = 0; i < n->n_calls; i++)
        shows_order |= !func_has_trait(n->calls[i]->func, IGNORES_ORDER);
    return (struct demand){shows_order ? INTEREST_ORDER : INTEREST_VALUES,
                           .is_limited = demand.is_limited && n->n_sort};
}

static void walk(struct planner *p, struct pnode *n, struct demand demand, uint32_t depth);

static void walk_join(struct planner *p, struct pnode *n, struct demand demand, uint32_t depth)
{
    uint32_t left_count = n->child[0]->n_outs;
    struct demand right = demand;
    if (n->cost > JOIN_COST_US_MAX)
        demand.interest = right.interest = INTEREST_VALUES;
    if (n->join_type == PLAN_JOIN_SEMI || n->join_type == PLAN_JOIN_ANTI ||
        right.interest == INTEREST_COUNT)
        right.interest = INTEREST_VALUES;
    if (demand.interest == INTEREST_COUNT)
        demand.interest = INTEREST_VALUES;

    right.sort_columns = left_count < MASK_COLUMNS ? demand.sort_columns >> left_count : 0;
    right.is_limited &= n->kind == PLAN_OP_APPLY;
    if (n->kind == PLAN_OP_LOOKUP_JOIN)
        mark_matches(p, n, demand);
    walk(p, n->child[0], demand, depth);
    walk(p, n->child[1], right, depth);
}

static void walk(struct planner *p, struct pnode *n, struct demand demand, uint32_t depth)
{
    if (!n || ++depth > DEPTH_MAX || compute_over(2))
        return;

    struct demand second = demand;
    switch (n->kind) {
    case PLAN_OP_SCAN:
    case PLAN_OP_KEY_SCAN:
        mark_rows(p, n, n, demand);
        return;
    case PLAN_OP_LOOKUP_JOIN:
        if (is_fetch(n))
            mark_rows(p, n, n->child[0], demand);
        else
            walk_join(p, n, demand, depth);
        return;
    case PLAN_OP_HASH_JOIN:
    case PLAN_OP_NESTED_JOIN:
    case PLAN_OP_APPLY:
        walk_join(p, n, demand, depth);
        return;
    case PLAN_OP_PROJECT:
        demand = pass_projection(n, demand);
        break;
    case PLAN_OP_SORT:
        demand = pass_sort(n, demand);
        break;
    case PLAN_OP_AGGREGATE:
        demand = pass_aggregate(n, demand);
        break;
    case PLAN_OP_LIMIT:
        demand = (struct demand){demand.interest ? INTEREST_ORDER : INTEREST_COUNT,
                                 .is_limited = demand.is_limited || n->limit};
        break;
    case PLAN_OP_FILTER:
    case PLAN_OP_APPEND:
    case PLAN_OP_MERGE_APPEND:
        break;
    case PLAN_OP_EITHER:
        if (n->trial_share > 0) /* A trial counts the rows that its scans return. */
            return;
        break;
    case PLAN_OP_WITH:
    case PLAN_OP_KEPT:
    case PLAN_OP_RECURSIVE:
    case PLAN_OP_DISTINCT:
    case PLAN_OP_WINDOW:
    case PLAN_OP_PROJECT_SET:
        demand = second = (struct demand){INTEREST_ORDER, .is_limited = demand.is_limited};
        break;
    case PLAN_OP_INSERT:
    case PLAN_OP_ROUTE:
    case PLAN_OP_FIRE:
        demand = second = (struct demand){INTEREST_ORDER};
        break;
    default: /* Rows are locked in the order of their keys (W7), and fragments do not sort. */
        return;
    }
    walk(p, n->child[0], demand, depth);
    walk(p, n->child[1], second, depth);
}

void birth_order_choose(struct planner *p, struct pnode *root, enum row_interest interest)
{
    if (!p->in_fragment && OPTIMIZATION(birth_order_rows))
        walk(p, root, (struct demand){interest}, 0);
}
