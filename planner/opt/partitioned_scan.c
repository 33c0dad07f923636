/* partitioned_scan.c: scans the partitions that remain after pruning, one after another or merged
 * in the order that a LIMIT asks for. */
#include <string.h>

#include "base/config/optimization.h"
#include "base/sort.h"
#include "planner/bind/leakproof.h"
#include "planner/catalog/deparse/partition_index.h"
#include "planner/opt/index_advisor.h"
#include "planner/opt/partitioned.h"
#include "planner/stat/stat_combine.h"

struct scan {
    struct planner *p;
    struct rel *rel;
    /* `terms` are evaluated in each partition, and `above` on the combined rows. */
    struct expr **terms, **above;
    uint32_t n_terms, n_above;
    const struct expr_order *order;
    uint32_t n_order;
    struct expr **outs;
    uint32_t n_outs;
    bool has_exact_limit;
    bool is_ordered;    /* The combined rows come in the order that is asked for. */
    bool is_sequential; /* The partitions follow each other in that order, and need no merge. */
    uint32_t partition_count;
    struct stat_combine *columns; /* The statistics so far, by column position. */
    struct known known;           /* The size estimates, summed over all scanned partitions. */
};

static bool is_used(const uint64_t *used, uint32_t column)
{
    return used[column / 64] >> (column % 64) & 1;
}

static bool find_oid(const struct expr *e, void *arg, bool *stop)
{
    const struct rel **rel = arg;
    bool is_own = e->op == EXPR_COLUMN && e->rel == (*rel)->number;
    int32_t attnum = is_own ? (*rel)->columns[e->index].attnum : 0;
    *stop = attnum == REL_TABLEOID || attnum == CATALOG_WRITER;
    if (*stop)
        *rel = NULL;
    return true;
}

/* Returns whether `e` reads the OID or the writer, which a foreign partition does not store. */
static bool reads_oid(const struct rel *rel, const struct expr *e)
{
    expr_walk(e, find_oid, &rel);
    return !rel;
}

/* Divides the conditions into those evaluated in each partition and those evaluated above the
 * Append. A subquery with arguments goes above, because each partition would get its own copy.
 * One without arguments is shared, and can serve as the key of each partition's index. */
static void classify_terms(struct scan *s, struct expr **terms, uint32_t n)
{
    s->terms = arena_array(s->p->arena, struct expr *, n + 1);
    s->above = arena_array(s->p->arena, struct expr *, n + 1);
    for (uint32_t i = 0; i < n; i++) {
        bool may_overtake = !s->n_above || term_may_run_early(s->p->b, terms[i]);
        if (!reads_oid(s->rel, terms[i]) && may_overtake && may_copy_expr(terms[i]))
            s->terms[s->n_terms++] = terms[i];
        else
            s->above[s->n_above++] = terms[i];
    }
}

/* Returns whether the query needs no more rows of the table than p->limit. The limit is only an
 * estimate below a join or a grouping, and below a lock, which can skip rows. */
static bool is_limit_exact(const struct scan *s)
{
    const struct planner *p = s->p;
    const struct query *q = s->known.query;
    return p->limit && q && p->limit == q->limit && !p->offset && !p->is_cut_short &&
           !s->rel->lock && !s->n_above && is_for_all(p->limit);
}

/* Applies ORDER BY ... LIMIT n to the rows of one partition, where possible. No partition can
 * contribute more than n of the first n rows. */
static struct pnode *take_first(const struct scan *s, struct pnode *rows)
{
    struct planner *p = s->p;
    if (!s->n_order || !s->has_exact_limit)
        return rows;
    rows = node_sort(p, rows, s->order, s->n_order, p->limit, NULL);
    struct pnode *n = node_new(p, PLAN_OP_LIMIT, rows, NULL);
    double kept = limit_value(p->limit, NULL);
    n->limit = p->limit;
    n->rows = kept > 0 && kept < n->rows ? kept : n->rows;
    node_price(p, n);
    n->cost = cost_of_part(rows, n->rows);
    return n;
}

/* Adds the hidden columns that a partition does not store: its OID, and a NULL row ID if it has
 * none. */
static struct pnode *complete_rows(const struct scan *s, const struct rel *part, struct pnode *rows)
{
    struct pnode *n = node_new(s->p, PLAN_OP_PROJECT, rows, NULL);
    struct datum oid = {.kind = PHYS_INT64, .dec_scale = -1, .u.i64 = part->object->oid};
    bool same = rows->n_outs == s->n_outs;
    n->outs = s->outs;
    n->n_outs = s->n_outs;
    n->n_order = s->is_ordered ? rows->n_order : 0;
    n->defs = arena_array(s->p->arena, struct expr *, s->n_outs + 1);
    for (uint32_t i = 0; i < s->n_outs; i++) {
        struct expr *e = s->outs[i];
        n->defs[i] = e->op != EXPR_COLUMN || part->columns[e->index].attnum != REL_TABLEOID ? e
                     : e->type == TYPE_OID ? expr_const(s->p->arena, TYPE_OID, -1, &oid)
                                           : expr_const_null(s->p->arena, e->type, -1);
        same = same && expr_equal(rows->outs[i], n->defs[i]);
    }
    node_price(s->p, n);
    return same ? rows : n;
}

/* Asking for a column's statistics can make the caller sample the partition. That is worthwhile
 * only for joins and groups, and for a moderate number of partitions. */
static void add_statistics(struct scan *s, const struct rel *part)
{
    enum { SAMPLED_MAX = 32 };
    const struct known *known = rel_known(s->p, part);
    const struct query *q = s->known.query;
    bool is_needed = s->p->b->n_rels > 1 || (q && (q->n_group || q->distinct));
    if (!is_needed || !known->stats ||
        (!known->stats->analyzed && s->partition_count > SAMPLED_MAX))
        return;
    for (uint32_t i = 0; i < s->rel->n_visible; i++) {
        const struct stat_column *column =
            is_used(s->p->used[part->number], i)
                ? stat_column_of(known->stats, part->columns[i].attnum)
                : NULL;
        if (column && column->type == s->rel->columns[i].type)
            stat_combine_add(&s->columns[i], column, known->rows);
    }
}

static const struct stat_table *combine_statistics(const struct scan *s)
{
    struct stat_table *table = arena_new(s->p->arena, struct stat_table);
    table->rows = (uint64_t)s->known.rows;
    table->columns = arena_array(s->p->arena, struct stat_column, s->rel->n_columns);
    for (uint32_t i = 0; i < s->rel->n_visible; i++) {
        if (s->columns[i].rows <= 0)
            continue;
        struct stat_column *column = &table->columns[table->n_columns++];
        *column = stat_combine_result(&s->columns[i]);
        column->attnum = s->rel->columns[i].attnum;
        column->type = s->rel->columns[i].type;
    }
    return table->n_columns ? table : NULL;
}

static int scan_partition(struct scan *s, struct rel *part, struct pnode **out, struct err *err)
{
    struct planner *p = s->p;
    struct stand_in stand_in = {part, arena_array(p->arena, uint64_t, part->n_columns / 64 + 1)};
    for (uint32_t i = 0; i < s->rel->n_columns; i++)
        if (is_used(p->used[part->number], i) && part->columns[i].attnum != REL_TABLEOID)
            stand_in.used[i / 64] |= (uint64_t)1 << (i % 64);
    if (part->lock)
        bind_use(p->b, part->object->oid, KV_ROW_SHARE);
    const struct query *q = s->known.query;
    if (part->object->relation->is_foreign && q && q->command != PLAN_SELECT &&
        q->target_rel == part->number)
        part->lock = KV_LOCK_UPDATE; /* The server locks the rows that it changes. */
    stand_in_swap(p, &stand_in);
    int rc = plan_rel(p, part, s->terms, s->n_terms, s->order, s->n_order, out, err);
    s->known.rows += rel_known(p, part)->rows;
    s->known.bytes += rel_known(p, part)->bytes;
    add_statistics(s, part);
    stand_in_swap(p, &stand_in);
    return rc;
}

/* Merging needs an index for the order, except in partitions that are cheap to sort. Such a
 * sort also computes its keys for rows that a later policy, condition or join rejects. */
static bool should_merge(const struct scan *s, struct pnode *const *scans, uint32_t n)
{
    double ordered_rows = 0, other_rows = 0;
    if (!s->n_order || !s->p->limit || (s->has_exact_limit && !s->is_sequential))
        return false;
    bool may_sort = true;
    for (uint32_t i = 0; i < s->n_order; i++)
        may_sort &= term_is_leakproof(s->order[i].expr);
    for (uint32_t i = 0; i < n; i++) {
        if (!scans[i]->n_order && !may_sort)
            return false;
        *(scans[i]->n_order ? &ordered_rows : &other_rows) += scans[i]->rows;
    }
    return ordered_rows > 0 && OPTIMIZATION_CHOOSES(merge_append, other_rows <= ordered_rows);
}

static struct pnode *finish_partition(const struct scan *s, const struct partition_node *node,
                                      const struct rel *part, struct pnode *rows)
{
    struct planner *p = s->p;
    rows = s->is_ordered && !s->has_exact_limit
               ? node_sort(p, rows, s->order, s->n_order, NULL, NULL)
               : take_first(s, rows);
    return node_filter(p, complete_rows(s, part, rows),
                       arena_memdup(p->arena, &node->when, sizeof(struct expr *)),
                       node->when != NULL);
}

/* Combines `scans` in a balanced tree of Append nodes, so that a row passes through few operators
 * even with many partitions. */
static struct pnode *append_all(const struct scan *s, struct pnode **scans, uint32_t n)
{
    struct planner *p = s->p;
    if (n == 1)
        return scans[0];
    struct pnode *first = append_all(s, scans, n / 2),
                 *second = append_all(s, scans + n / 2, n - n / 2);
    bool is_merged = s->is_ordered && !s->is_sequential;
    struct pnode *both =
        node_new(p, is_merged ? PLAN_OP_MERGE_APPEND : PLAN_OP_APPEND, first, second);
    both->sort = both->order;
    both->n_order = s->is_ordered ? s->n_order : 0;
    both->n_sort = is_merged ? s->n_order : 0;
    both->ordered = s->is_ordered;
    both->rows = first->rows + second->rows;
    node_price(p, both);
    return both;
}

/* Reduces the list `root` to the tables that can hold rows, and sets *n to their number. If there
 * are none, returns the partitioned table itself, whose physical table is empty. */
static struct partition_node *keep_leaves(struct partition_node *root, uint32_t *n)
{
    struct partition_node **at = &root->next;
    for (*n = 0; *at;) {
        bool is_leaf = !is_partitioned((*at)->table);
        *n += is_leaf;
        if (is_leaf)
            at = &(*at)->next;
        else
            *at = (*at)->next;
    }
    bool with_root = !root->next || !is_partitioned(root->table);
    *n += with_root;
    return with_root ? root : root->next;
}

/* Returns whether a LIMIT wants the rows in the order of the only column of a range key. */
static bool is_ordered_by_key(const struct scan *s)
{
    const struct cat_object *table = s->rel->object;
    const struct cat_texts *key = &table->relation->partition_key;
    if (!s->n_order || !s->p->limit || s->partition_count < 2 || !is_partitioned(table) ||
        partition_kind(key) != PARTITION_RANGE || partition_count(key) != 1)
        return false;
    const struct expr *first = s->order->expr;
    const struct type_info *type = type_info(first->type);
    return OPTIMIZATION(ordered_append) && first->op == EXPR_COLUMN &&
           first->rel == s->rel->number && type &&
           (type->category == 'N' || type->category == 'D' || first->type == TYPE_UUID) &&
           s->rel->columns[first->index].attnum == partition_key_column(table, 0);
}

struct range_start {
    struct partition_node *node;
    struct partition_limit low;
};

static int compare_starts(const void *first, const void *second, void *scan)
{
    const struct expr_order *order = ((const struct scan *)scan)->order;
    const struct range_start *a = order->desc ? second : first, *b = order->desc ? first : second;
    return a->low.infinite || b->low.infinite
               ? a->low.infinite - b->low.infinite
               : type_compare(order->expr->type, &a->low.value, &b->low.value);
}

/* Sorts s->rel->read by the partitions' ranges. Returns false and leaves the list unchanged if it
 * has a default partition or subpartitions, whose keys may lie between those of others. */
static bool sort_partitions(struct scan *s)
{
    struct range_start *starts = arena_array(s->p->arena, struct range_start, s->partition_count);
    uint32_t n = 0;
    for (struct partition_node *node = s->rel->read; node; node = node->next, n++) {
        const struct cat_texts *bound = &node->table->relation->partition_bound;
        if (node->table->parent_oid != s->rel->object->oid ||
            partition_kind(bound) != PARTITION_RANGE)
            return false;
        const char *text = partition_item(bound, 0);
        struct err ignored;
        starts[n].node = node;
        if (*text == PARTITION_MIN)
            starts[n].low.infinite = -1;
        else if (type_in_stored(s->p->opt->env, s->order->expr->type, -1, text + 1,
                                strlen(text + 1), s->p->arena, &starts[n].low.value, &ignored))
            return false;
    }
    sort_stable(starts, n, sizeof *starts, compare_starts, s, NULL);
    for (s->rel->read = NULL; n-- > 0; s->rel->read = starts[n].node)
        starts[n].node->next = s->rel->read;
    return true;
}

int plan_partitioned_scan(struct planner *p, struct rel *rel, struct expr **terms, uint32_t n_terms,
                          const struct expr_order *order, uint32_t n_order, struct pnode **out,
                          struct err *err)
{
    struct scan s = {.p = p, .rel = rel, .order = order, .n_order = n_order, .known.asked = true};
    uint32_t n;
    classify_terms(&s, terms, n_terms);
    for (uint32_t i = 0; i < n_order; i++)
        if (reads_oid(rel, order[i].expr))
            s.n_order = 0; /* A partition's rows get their tableoid only after a sort. */
    s.known.query = p->known[rel->number].query;
    s.has_exact_limit = is_limit_exact(&s);
    s.outs = arena_array(p->arena, struct expr *, rel->n_columns + n_order);
    for (uint32_t i = 0; i < rel->n_columns; i++)
        if (is_used(p->used[rel->number], i))
            s.outs[s.n_outs++] = rel_column_expr(p->b, rel, i);
    struct prune_input input = {.terms = s.terms, .n_terms = s.n_terms};
    int rc = prune_partitions(p, rel, &input, &rel->read, err);
    if (rc)
        return rc;
    rel->read = keep_leaves(rel->read, &n);
    s.partition_count = n;
    s.is_sequential = is_ordered_by_key(&s) && sort_partitions(&s);
    s.columns = arena_array(p->arena, struct stat_combine, rel->n_columns);
    struct pnode **scans = arena_array(p->arena, struct pnode *, n);
    struct rel **parts = arena_array(p->arena, struct rel *, n);
    const struct partition_node *node = rel->read;
    for (uint32_t i = 0; i < n; i++, node = node->next) {
        parts[i] =
            bind_partition_rel(p->b, rel, advice_assume_partition(p, rel->object, node->table));
        if (scan_partition(&s, parts[i], &scans[i], err))
            return err->code;
    }
    s.known.stats = combine_statistics(&s);
    p->known[rel->number] = s.known;
    s.is_ordered = should_merge(&s, scans, n);
    for (uint32_t i = 0; s.is_ordered && i < n_order; i++)
        if (order[i].expr->op != EXPR_COLUMN)
            s.outs[s.n_outs++] = order[i].expr;
    node = rel->read;
    for (uint32_t i = 0; i < n; i++, node = node->next)
        scans[i] = finish_partition(&s, node, parts[i], scans[i]);
    *out = node_filter(p, append_all(&s, scans, n), s.above, s.n_above);
    return 0;
}
