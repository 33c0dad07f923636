/* cost_inputs.c: describes the work that a plan node does for each row (struct plan_work). This is
 * the input of the cost formulas.
 *
 * During the plan search, a node outputs all columns that the statement reads anywhere, but the
 * final plan drops the unneeded ones (column_pruning.c). Only the columns that a higher node will
 * read are therefore counted.
 */
#include "planner/opt/node/cost_inputs.h"

#include <math.h>

enum {
    /* Copying this many bytes of text takes as long as copying one fixed-size value. */
    CARRIED_BYTES = 16,
    /* The base cost of a lookup in a set of values, as a number of expression nodes. */
    SET_TERMS = 4,
    TABLES_MAX = 12, /* The maximum number of a subquery's tables that count toward its cost. */
    /* A column with at most this many distinct values is assumed to be dictionary-encoded in its
     * blocks. */
    CODED_VALUES_MAX = 200,
    /* Detailed estimates are not worth their planning time for fewer rows than this. */
    ROWS_LEAST = 100,
    /* Unflushed rows are ignored for smaller tables, so that their plans do not depend on when they
     * were last flushed. */
    TABLE_ROWS_LEAST = 100
};

static uint16_t clamp_u16(double x)
{
    return (uint16_t)(x < UINT16_MAX ? x : UINT16_MAX);
}

static uint8_t clamp_u8(double x)
{
    return (uint8_t)(x < UINT8_MAX ? x : UINT8_MAX);
}

/* ---- values ---- */

static bool is_text(const struct expr *e)
{
    const struct type_info *t = type_info(e->type);
    return !t || (t->phys == PHYS_BYTES && e->type != TYPE_NUMERIC);
}

bool is_integer_key(const struct expr *e)
{
    const struct type_info *t = type_info(e->type);
    return t && (t->flags & TYPE_PHYS_ORDER) && t->phys >= PHYS_INT16 && t->phys <= PHYS_INT64;
}

struct counts {
    struct planner *p;
    uint32_t terms, texts, coded, numerics;
    double text_bytes;
};

static void count_value(struct counts *n, const struct expr *e)
{
    struct column_facts facts;
    if (!is_text(e)) {
        n->numerics += e->type == TYPE_NUMERIC;
    } else if (column_facts_of(n->p, e, &facts) && facts.stats.n_common &&
               facts.distinct <= CODED_VALUES_MAX) {
        n->coded++;
    } else {
        n->texts++;
        n->text_bytes += expr_width(n->p, e);
    }
}

static uint32_t count_tables(const struct join_node *j, uint32_t most)
{
    if (!j || !most || j->is_leaf)
        return j && most;
    uint32_t right = count_tables(j->right, most - 1);
    return right + count_tables(j->left, most - (right ? right : 1));
}

/* Returns the per-row cost of a subquery expression, as a number of expression nodes. A correlated
 * subquery runs for each row and opens each of its tables. */
static uint32_t count_subquery(const struct expr *e)
{
    const struct sub_link *link = e->extra;
    if (!e->n_args)
        return 1;
    if (link && link->is_in)
        return 4 * SET_TERMS;
    uint32_t tables = link && link->query ? count_tables(link->query->from, TABLES_MAX) : 0;
    return SUBQUERY_TERMS * (tables ? tables : 1);
}

static bool count_node(const struct expr *e, void *arg, bool *stop)
{
    struct counts *n = arg;
    switch (e->op) {
    case EXPR_CONST:
    case EXPR_COLUMN:
    case EXPR_PARAM:
    case EXPR_OUTER:
    case EXPR_RELABEL:
        return true;
    case EXPR_AGG:
    case EXPR_WINDOW:
        return false; /* A lower node computes this value, so here it is just a column. */
    case EXPR_SUBQUERY:
    case EXPR_SUBPLAN:
        n->terms += count_subquery(e);
        return true;
    default:
        n->terms += e->op == EXPR_IN ? 2 * (uint32_t)log2(e->n_args + 1) : 1;
        if (e->n_args)
            count_value(n, e->args[0]);
        return true;
    }
}

/* Counts the expression nodes that `n` evaluates for each row. An output that the child already
 * provides is only passed through and is not counted. */
static void fill_terms(struct planner *p, const struct pnode *n, struct plan_work *w)
{
    struct counts count = {.p = p};
    for (uint32_t i = 0; i < n->n_terms; i++)
        expr_walk(n->terms[i], count_node, &count);
    for (uint32_t i = 0; n->kind == PLAN_OP_PROJECT && i < n->n_outs; i++)
        if (n->defs[i]->op != EXPR_COLUMN && node_find(n->child[0], n->defs[i]) < 0)
            expr_walk(n->defs[i], count_node, &count);
    for (uint32_t i = 0; n->kind == PLAN_OP_AGGREGATE && i < n->n_calls; i++)
        if (n->calls[i]->agg->filter)
            expr_walk(n->calls[i]->agg->filter, count_node, &count);
    w->terms = clamp_u16(count.terms);
    w->text_terms = clamp_u8(count.texts);
    w->text_bytes = clamp_u16(count.text_bytes);
    w->coded_terms = clamp_u8(count.coded);
    w->numeric_terms = clamp_u8(count.numerics);
}

/* ---- columns ---- */

static struct column_use *use_of(const struct planner *p, const struct expr *e)
{
    bool is_known = e->op == EXPR_COLUMN && e->rel < p->b->n_rels && p->known[e->rel].uses &&
                    e->index < p->b->rels[e->rel]->n_columns;
    return is_known ? &p->known[e->rel].uses[e->index] : NULL;
}

static uint32_t count_left_outs(const struct pnode *n)
{
    bool joins = n->kind == PLAN_OP_HASH_JOIN || n->kind == PLAN_OP_NESTED_JOIN ||
                 n->kind == PLAN_OP_LOOKUP_JOIN || n->kind == PLAN_OP_APPLY;
    return joins && n->join_type < PLAN_JOIN_RIGHT_SEMI ? n->child[0]->n_outs : 0;
}

static void fill_outs(struct planner *p, const struct pnode *n, struct plan_work *w)
{
    uint32_t n_left = count_left_outs(n), carried = 0, columns = 0, texts = 0;
    for (uint32_t i = 0; i < n->n_outs; i++) {
        const struct expr *e = n->outs[i];
        struct column_use *use = use_of(p, e);
        float width = use && use->width > 0 ? use->width : (float)expr_width(p, e);
        w->width += width;
        if (use)
            use->width = width;
        if (use && !(use->partners & ~n->rels))
            continue;
        w->live += width;
        carried += i < n_left ? 1 + (uint32_t)width / CARRIED_BYTES : 0;
        columns += i >= n_left;
        texts += i >= n_left && is_text(e);
    }
    w->carried = clamp_u8(carried);
    w->columns = clamp_u8(columns);
    w->texts = clamp_u8(texts);
}

/* ---- keys and calls ---- */

static void add_key(struct planner *p, const struct expr *key, struct plan_work *w)
{
    struct counts count = {.p = p};
    count_value(&count, key);
    w->keys = clamp_u8(w->keys + 1);
    w->text_keys = clamp_u8(w->text_keys + count.texts);
    w->coded_keys = clamp_u8(w->coded_keys + count.coded);
    w->numeric_keys = clamp_u8(w->numeric_keys + count.numerics);
    w->key_bytes = clamp_u8(w->key_bytes + count.text_bytes);
}

static void fill_keys(struct planner *p, struct expr *const *keys, uint32_t n, struct plan_work *w)
{
    for (uint32_t i = 0; i < n && i < UINT8_MAX; i++)
        add_key(p, keys[i], w);
}

static void fill_sort(struct planner *p, const struct pnode *n, struct plan_work *w)
{
    for (uint32_t i = 0; i < n->n_sort; i++)
        add_key(p, n->sort[i].expr, w);
    w->flags = n->limit ? PLAN_WORK_TOP_N : 0;
    if (n->kind == PLAN_OP_WINDOW)
        w->asked = (float)exprs_distinct(p, n->window->partition, n->n_partition, n->rows);
}

static bool has_unique_keys(struct planner *p, const struct pnode *n)
{
    struct column_facts f;
    return n->n_keys == 1 && column_facts_of(p, n->right_keys[0], &f) &&
           f.distinct > 0.95 * f.rows && n->child[1]->rows <= f.rows;
}

/* Describes the work of a hash join. If no row has more than one match, or the join is a semi-join
 * or anti-join, the left batch is passed on without copying its columns. */
static void fill_hash_join(struct planner *p, const struct pnode *n, struct plan_work *w)
{
    fill_keys(p, n->left_keys, n->n_keys, w);
    w->flags |= n->n_keys == 1 && is_integer_key(n->left_keys[0]) ? PLAN_WORK_INTEGER : 0;
    if (n->join_type != PLAN_JOIN_SEMI && n->join_type != PLAN_JOIN_ANTI && !has_unique_keys(p, n))
        return;
    w->flags |= PLAN_WORK_UNIQUE;
    w->carried = 0;
}

static void fill_calls(const struct pnode *n, struct plan_work *w)
{
    for (uint32_t i = 0; i < w->calls; i++) {
        const struct expr *call = n->calls[i];
        w->distinct_calls += call->agg->distinct;
        w->bare_calls += !call->n_args;
        w->text_calls += call->n_args && is_text(call->args[0]);
        w->numeric_calls += call->type == TYPE_NUMERIC;
    }
}

/* ---- storage ---- */

struct known_storage {
    struct known_storage *next;
    const struct kv_schema *schema;
    struct plan_storage facts;
    uint8_t stored;
};

static const struct known_storage *know_storage(struct planner *p, const struct rel *rel,
                                                const struct kv_schema *schema)
{
    struct known *k = &p->known[rel->number];
    struct known_storage *s = k->storages;
    while (s && s->schema != schema)
        s = s->next;
    if (s)
        return s;
    s = arena_new(p->arena, struct known_storage);
    *s = (struct known_storage){.next = k->storages, .schema = schema};
    k->storages = s;
    uint64_t rows = 0, bytes = 0, fresh = 0, fresh_bytes = 0;
    if (schema && schema != rel->object->relation->schema && p->opt->size_est)
        p->opt->size_est(p->opt->ctx, schema, &rows, &bytes);
    if (schema && k->rows >= TABLE_ROWS_LEAST && p->opt->unflushed_est)
        p->opt->unflushed_est(p->opt->ctx, schema, &fresh, &fresh_bytes);
    double all = rows ? (double)rows : k->rows;
    double filed_bytes = fmax((rows ? (double)bytes : k->bytes) - (double)fresh_bytes, 0);
    s->facts = (struct plan_storage){(float)filed_bytes, (float)fmin((double)fresh / all, 1)};
    s->stored = clamp_u8(filed_bytes / fmax(all - (double)fresh, 1));
    return s;
}

static double count_spans(const struct pnode *n)
{
    bool each = n->n_spans && n->spans->each;
    return n->n_spans * (each ? count_items(n->spans->eq[n->spans->each - 1]) : 1);
}

/* A span that fixes the hashed key parts belongs to one tablet, and so does a row's key. */
static uint16_t count_tablets(const struct pnode *n)
{
    if (!n->schema)
        return 1;
    double most = n->schema->n_shards;
    if (n->kind == PLAN_OP_SCAN && n->n_spans && n->spans->n_eq >= n->schema->n_hash_parts)
        most = fmin(most, count_spans(n));
    else if (n->kind == PLAN_OP_KEY_SCAN)
        most = fmin(most, n->scanned);
    else if (n->kind == PLAN_OP_LOOKUP_JOIN && n->n_keys >= n->schema->n_hash_parts)
        most = fmin(most, fmax(n->child[0]->rows, n->through ? n->scanned : 0));
    return clamp_u16(fmax(ceil(most), 1));
}

static void fill_storage(struct planner *p, const struct pnode *n, struct plan_work *w)
{
    w->columns = clamp_u8(n->n_ids);
    w->tests = clamp_u8(n->n_tests);
    w->spans = clamp_u16(count_spans(n));
    w->tablets = count_tablets(n);
    w->flags |= p->opt->remote && n->schema ? PLAN_WORK_REMOTE : 0;
    w->calls = n->through;
    if (n->rel->object->relation->system)
        return;
    w->cold = (float)cost_cold_bytes(rel_known(p, n->rel)->bytes, rel_known(p, n->rel)->rows);
    const struct known_storage *s = know_storage(p, n->rel, n->schema);
    w->storage = s->facts;
    w->stored = s->stored;
    if (n->through)
        w->through = know_storage(p, n->rel, n->rel->object->relation->schema)->facts;
}

static double count_compared(struct planner *p, const struct pnode *n)
{
    const struct known *k = rel_known(p, n->rel);
    double rows = fmin(k->rows, BATCH_ROWS), values = 0;
    for (const struct ptest *t = n->tests; t < n->tests + n->n_tests; t++)
        if (is_text(t->written))
            values += stat_distinct(stat_column_of(k->stats, (int32_t)t->column_id), k->rows, rows);
    return 100 * values / rows;
}

static void fill_scan(struct planner *p, const struct pnode *n, struct plan_work *w)
{
    double fetched = n->n_tests ? n->fetched : n->scanned;
    w->compared = n->n_tests && n->scanned >= ROWS_LEAST ? clamp_u8(count_compared(p, n)) : 0;
    w->flags |= n->index && !n->index->primary ? PLAN_WORK_INDEX : 0;
    w->sifted = (float)(fetched * n->sifted);
    w->asked = (float)(fetched * (1 - n->sifted));
}

/* Returns the fraction of the lookup keys in one batch that are distinct, or 1 if it is unknown. */
static double share_different(struct planner *p, const struct pnode *n)
{
    double batch = fmin(n->child[0]->rows, BATCH_ROWS);
    struct column_facts f;
    if (batch < ROWS_LEAST || n->child[0]->rel == n->rel)
        return 1;
    for (uint32_t k = 0; k < n->n_keys; k++)
        if ((expr_traits(n->left_keys[k]) & EXPR_HAS_COLUMN) &&
            (!column_facts_of(p, n->left_keys[k], &f) || f.stats.distinct == 0))
            return 1;
    return exprs_distinct(p, n->left_keys, n->n_keys, batch) / batch;
}

/* Describes the work of a lookup join. Duplicate keys within a batch are looked up only once. */
static void fill_lookup(struct planner *p, const struct pnode *n, struct plan_work *w)
{
    double rows = n->child[0]->rows, share = share_different(p, n);
    w->keys = clamp_u8(n->n_keys);
    w->flags |= n->full_key ? PLAN_WORK_UNIQUE : 0;
    w->asked = (float)(rows * share);
    w->scanned = (float)(n->scanned * share);
}

/* Returns the number of physical tables that an INSERT or UPDATE of `rel` writes, which is one for
 * the table and one for each secondary index. */
static uint8_t count_storages(const struct rel *rel)
{
    uint32_t n = 1;
    for (uint32_t i = 0; rel && i < rel->object->relation->n_indexes; i++)
        n += !rel->object->relation->indexes[i].primary;
    return clamp_u8(n);
}

/* ---- the node ---- */

static uint64_t find_rels(const struct pnode *n)
{
    uint64_t rels = n->rel && n->rel->number < 64 ? (uint64_t)1 << n->rel->number : 0;
    for (int i = 0; i < 2 && n->child[i]; i++)
        rels |= n->child[i]->rels;
    return rels;
}

void node_work(struct planner *p, struct pnode *n)
{
    struct plan_work *w = &n->work;
    *w = (struct plan_work){.scanned = (float)n->scanned, .calls = clamp_u8(n->n_calls)};
    n->rels = find_rels(n);
    fill_outs(p, n, w);
    fill_terms(p, n, w);
    switch (n->kind) {
    case PLAN_OP_SCAN:
        fill_storage(p, n, w);
        fill_scan(p, n, w);
        break;
    case PLAN_OP_LOOKUP_JOIN:
        fill_storage(p, n, w);
        fill_lookup(p, n, w);
        break;
    case PLAN_OP_KEY_SCAN:
    case PLAN_OP_CATALOG_SCAN:
        fill_storage(p, n, w);
        break;
    case PLAN_OP_SORT:
    case PLAN_OP_WINDOW:
        fill_sort(p, n, w);
        break;
    case PLAN_OP_HASH_JOIN:
        fill_hash_join(p, n, w);
        break;
    case PLAN_OP_AGGREGATE:
        fill_keys(p, n->group, n->n_group, w);
        fill_calls(n, w);
        break;
    case PLAN_OP_DISTINCT:
    case PLAN_OP_SETOP:
        fill_keys(p, n->n_group ? n->group : n->outs, n->n_group ? n->n_group : n->n_outs, w);
        break;
    case PLAN_OP_INSERT:
    case PLAN_OP_MODIFY:
        w->keys = count_storages(n->rel);
        break;
    default:
        break;
    }
}
