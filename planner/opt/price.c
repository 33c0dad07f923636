/* price.c: what a node does to a row (struct plan_work) and, from that and its rows, its cost.
 *
 * The formulas are planner/cost's; here is only what the search must know to ask them. A node is
 * priced once its rows and everything it computes are set; again when something changed.
 */
#include <math.h>

#include "base/hash.h"
#include "planner/cost/cost.h"
#include "planner/opt/opt.h"

/* In simple operations: a subquery that is run for a row, when nothing is known of it; a search in
 * a set of values. */
enum { SUBQUERY_TERMS = 2000, SET_TERMS = 4 };

struct counts {
    uint32_t terms, texts;
};

static bool is_text(const struct expr *e)
{
    const struct type_info *t = type_info(e->type);
    return !t || (t->phys == PHYS_BYTES && e->type != TYPE_NUMERIC);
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
        return false; /* computed below, here a column */
    case EXPR_SUBQUERY:
    case EXPR_SUBPLAN:
        n->terms += !e->n_args                                         ? 1
                    : e->extra && ((struct sub_link *)e->extra)->is_in ? 4 * SET_TERMS
                                                                       : SUBQUERY_TERMS;
        return true;
    default:
        n->terms += e->op == EXPR_IN ? SET_TERMS : 1;
        n->texts += e->n_args && is_text(e->args[0]);
        return true;
    }
}

static double count_spans(const struct pnode *n)
{
    bool each = n->n_spans && n->spans->each;
    return n->n_spans * (each ? count_items(n->spans->eq[n->spans->each - 1]) : 1);
}

static uint16_t limited(double x)
{
    return (uint16_t)(x < UINT16_MAX ? x : UINT16_MAX);
}

static uint8_t few(double x)
{
    return (uint8_t)(x < UINT8_MAX ? x : UINT8_MAX);
}

static uint8_t count_texts(struct expr *const *es, uint32_t n)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < n; i++)
        count += is_text(es[i]);
    return few(count);
}

/* What is computed anew: an output the child has already is only passed on. */
static void fill_terms(const struct pnode *n, struct plan_work *w)
{
    struct counts count = {0};
    for (uint32_t i = 0; i < n->n_terms; i++)
        expr_walk(n->terms[i], count_node, &count);
    for (uint32_t i = 0; n->kind == PLAN_OP_PROJECT && i < n->n_outs; i++)
        if (n->defs[i]->op != EXPR_COLUMN && node_find(n->child[0], n->defs[i]) < 0)
            expr_walk(n->defs[i], count_node, &count);
    w->terms = limited(count.terms);
    w->text_terms = few(count.texts);
}

static void fill_outs(struct planner *p, const struct pnode *n, struct plan_work *w)
{
    const struct pnode *l = n->child[0], *r = n->child[1];
    w->columns = few(n->n_outs);
    if (l && r && n->n_outs == l->n_outs + r->n_outs) {
        w->width = l->work.width + r->work.width;
        w->texts = few(l->work.texts + r->work.texts);
        return;
    }
    bool has_left =
        l && n->n_outs >= l->n_outs && (n->outs == l->outs || n->kind == PLAN_OP_LOOKUP_JOIN);
    uint32_t first = has_left ? l->n_outs : 0;
    double width = has_left ? (double)l->work.width : 0;
    for (uint32_t i = first; i < n->n_outs; i++)
        width += expr_width(p, n->outs[i]);
    w->width = (float)width;
    w->texts =
        few((has_left ? l->work.texts : 0) + count_texts(n->outs + first, n->n_outs - first));
}

static void fill_keys(struct expr *const *keys, uint32_t n, struct plan_work *w)
{
    w->keys = few(n);
    w->text_keys = count_texts(keys, n);
}

static void fill_sort(const struct pnode *n, struct plan_work *w)
{
    w->keys = few(n->n_sort);
    for (uint32_t i = 0; i < w->keys; i++)
        w->text_keys += is_text(n->sort[i].expr);
}

/* The storages an insert or update of the relation writes. */
static uint8_t count_storages(const struct rel *rel)
{
    uint32_t n = 1;
    for (uint32_t i = 0; rel && i < rel->object->relation->n_indexes; i++)
        n += !rel->object->relation->indexes[i].primary;
    return few(n);
}

/* An index is narrower than its table. */
static uint8_t stored_width(struct planner *p, const struct pnode *n)
{
    enum { SCANNED_LEAST = 100 };
    const struct known *k = rel_known(p, n->rel);
    uint64_t rows = 0, bytes = 0;
    if (n->kind == PLAN_OP_SCAN && n->scanned >= SCANNED_LEAST && n->index && !n->index->primary &&
        p->opt->size_est)
        p->opt->size_est(p->opt->ctx, n->schema, &rows, &bytes);
    return few(rows ? (double)bytes / (double)rows : k->bytes / k->rows);
}

static void fill_storage(struct planner *p, const struct pnode *n, struct plan_work *w)
{
    w->columns = few(n->n_ids);
    w->tests = few(n->n_tests);
    w->spans = limited(count_spans(n));
    w->tablets = n->schema ? n->schema->n_shards : 1;
    w->flags |= p->opt->remote && n->schema ? PLAN_WORK_REMOTE : 0;
    if (n->rel->object->relation->system)
        return;
    w->cold = (float)cost_cold_bytes(rel_known(p, n->rel)->bytes, rel_known(p, n->rel)->rows);
    w->stored = stored_width(p, n);
}

void node_work(struct planner *p, struct pnode *n)
{
    struct plan_work *w = &n->work;
    *w = (struct plan_work){.scanned = (float)n->scanned};
    fill_outs(p, n, w);
    fill_terms(n, w);
    w->calls = few(n->n_calls);
    switch (n->kind) {
    case PLAN_OP_SCAN:
    case PLAN_OP_KEY_SCAN:
    case PLAN_OP_CATALOG_SCAN:
    case PLAN_OP_LOOKUP_JOIN:
        fill_storage(p, n, w);
        w->keys = few(n->n_keys);
        w->calls = n->through;
        break;
    case PLAN_OP_SORT:
    case PLAN_OP_WINDOW:
        fill_sort(n, w);
        w->flags = n->limit ? PLAN_WORK_TOP_N : 0;
        break;
    case PLAN_OP_HASH_JOIN:
        fill_keys(n->left_keys, n->n_keys, w);
        break;
    case PLAN_OP_AGGREGATE:
        fill_keys(n->group, n->n_group, w);
        for (uint32_t i = 0; i < w->calls; i++)
            w->distinct_calls += n->calls[i]->agg->distinct;
        break;
    case PLAN_OP_DISTINCT:
    case PLAN_OP_SETOP:
        fill_keys(n->n_group ? n->group : n->outs, n->n_group ? n->n_group : n->n_outs, w);
        break;
    case PLAN_OP_INSERT:
    case PLAN_OP_MODIFY:
        w->keys = count_storages(n->rel);
        break;
    default:
        break;
    }
}

double price_noise(const struct planner *p, uint64_t way)
{
    enum { DOUBLINGS = 4, STEPS = 1024 };
    if (!p->opt->seed)
        return 1;
    return exp2(((double)(hash_combine(p->opt->seed, way) % STEPS) * 2 / STEPS - 1) * DOUBLINGS);
}

/* Under SERIALIZABLE whoever writes a row that was covered may have to run again. A read of more
 * rows than a transaction keeps marks for is not narrow by any way: there time alone decides. */
double price_marks(const struct planner *p, double rows)
{
    enum { ROW_US = 100, ROWS_MAX = 512 };
    return p->opt->serializable ? fmin(rows, ROWS_MAX) * ROW_US : 0;
}

double rows_covered(const struct pnode *n)
{
    while (n->child[0] && n->kind != PLAN_OP_KEY_SCAN)
        n = n->child[0];
    return n->scanned;
}

/* The rows that an index leads to lie all over their table: each misses the processor's caches in
 * the filter, the block index and every column. The formulas are fitted to tables that the caches
 * hold; this is what a row takes more for each doubling beyond. */
static double price_scattered(struct planner *p, const struct pnode *n)
{
    enum { CACHED_BYTES = 16 << 20, DOUBLINGS_MAX = 5 };
    const double row_us = 0.8;
    if (n->kind != PLAN_OP_LOOKUP_JOIN || !(n->through || n->child[0]->rel == n->rel))
        return 0;
    double caches = rel_known(p, n->rel)->bytes / CACHED_BYTES;
    return caches > 1 ? n->scanned * row_us * fmin(log2(caches), DOUBLINGS_MAX) : 0;
}

/* The formulas charge a hash join's terms for the rows it gives. A subquery among them is too dear
 * to overlook the pairs that it turns down. */
static double price_turned_down(struct planner *p, const struct pnode *n)
{
    if (n->kind != PLAN_OP_HASH_JOIN || n->work.terms < SUBQUERY_TERMS)
        return 0;
    double most = fmax(n->child[0]->rows, n->child[1]->rows);
    double share = terms_selectivity(p, n->terms, n->n_terms);
    bool known = n->join_type != PLAN_JOIN_ANTI && n->rows < most * share;
    double pairs = known ? n->rows / share : most;
    return fmax(pairs - n->rows, 0) * n->work.terms * cost_constants[COST_TERM].us;
}

void node_price(struct planner *p, struct pnode *n)
{
    const struct pnode *l = n->child[0], *r = n->child[1];
    struct cost_time run, build;
    struct cost_rows rows = {
        .in = {l ? l->rows : 0, r ? r->rows : 0},
        .in_width = {l ? (double)l->work.width : 0, r ? (double)r->work.width : 0},
        .scanned = n->scanned,
        .out = n->rows};
    node_work(p, n);
    cost_op(n->kind, &n->work, &rows, &run, &build);
    n->startup = cost_sum(&build);
    n->cost = n->startup + cost_sum(&run) + price_scattered(p, n) + price_turned_down(p, n);
    for (int i = 0; i < 2 && n->child[i]; i++) {
        double times = n->kind == PLAN_OP_APPLY && i == 1 ? l->rows : 1;
        n->cost += times * n->child[i]->cost;
        n->startup += cost_is_breaker(n->kind, i) ? n->child[i]->cost : n->child[i]->startup;
    }
}

/* Only the first rows are asked for: what comes before the first is paid in full. */
double cost_of_part(const struct pnode *n, double rows)
{
    double share = n->rows > rows ? rows / n->rows : 1;
    return n->startup + (n->cost - n->startup) * share;
}
