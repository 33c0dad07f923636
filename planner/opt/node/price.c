/* price.c: the cost of a node, from what it does to a row (cost_inputs.c) and its rows.
 *
 * The formulas are planner/cost's; here is only what the search must know to ask them. A node is
 * priced once its rows and everything it computes are set; again when something changed.
 */
#include <math.h>

#include "base/config/optimization.h"
#include "base/hash.h"
#include "planner/cost/scales.h"
#include "planner/opt/node/cost_inputs.h"
#include "planner/opt/node/learned_rows.h"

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
    return p->opt->serializable && !p->ignores_marks ? fmin(rows, ROWS_MAX) * ROW_US : 0;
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
    double caches = (double)(n->through ? n->work.through : n->work.storage).bytes / CACHED_BYTES;
    return caches > 1 ? n->scanned * row_us * fmin(log2(caches), DOUBLINGS_MAX) : 0;
}

/* The rows of a large hash table go to memory that is new to the process, and one core stores them
 * while the others wait. The formulas are fitted to smaller tables. */
static double price_large_build(const struct pnode *n)
{
    enum { SMALL_BYTES = 8 << 20, LINK_BYTES = 8, HASHED_LINK_BYTES = 32 };
    const double byte_us = 0.002;
    if (n->kind != PLAN_OP_HASH_JOIN)
        return 0;
    double width = (double)n->child[1]->work.live +
                   (n->work.flags & PLAN_WORK_INTEGER ? LINK_BYTES : HASHED_LINK_BYTES);
    return fmax(n->child[1]->rows * width - SMALL_BYTES, 0) * byte_us;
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
    return fmax(pairs - n->rows, 0) * n->work.terms * cost_constant_on(&p->opt->machine, COST_TERM);
}

/* The rows of a long scan are usually joined or grouped where they are stored, and distribute_plan
 * prices those that must move. Charging for all of them would distort the join order. */
static double limit_network_cost(const struct planner *p, const struct pnode *n, double cost)
{
    const double scan_us_max = 2000;
    bool may_stay = cost > scan_us_max && n->kind == PLAN_OP_SCAN && !p->opt->serializable &&
                    OPTIMIZATION(remote_fragments) && OPTIMIZATION(distributed_operators);
    return may_stay ? scan_us_max : cost;
}

/* A long scan for UPDATE or DELETE encodes each row's key before a filter or a join sees it. */
static double price_row_keys(const struct pnode *n)
{
    const double key_us = 0.02;
    return n->kind == PLAN_OP_SCAN && n->with_key ? fmax(n->fetched - BATCH_ROWS, 0) * key_us : 0;
}

static bool merges_tablets(const struct pnode *n)
{
    return n->kind == PLAN_OP_SCAN && n->ordered && n->work.tablets > 1;
}

/* A merge reads its tablets in short pieces, and copies each row before the filter sees it. This
 * prices the rows that are then dropped, which a sort would never get. */
static double price_merged(const struct pnode *n)
{
    const double tested_us = 0.008, copied_us = 0.1;
    if (!merges_tablets(n))
        return 0;
    return fmax(n->scanned - n->fetched, 0) * tested_us + fmax(n->fetched - n->rows, 0) * copied_us;
}

/* Returns the share of an ordered scan that is read before its first row. The merge needs a
 * matching row from every tablet, and asks for spare ones from other nodes. */
static double share_read_ahead(const struct planner *p, const struct pnode *n)
{
    enum { REMOTE_ROWS = 16 };
    if (!merges_tablets(n) || !n->n_tests)
        return 0;
    return fmin(n->work.tablets * (p->opt->remote ? REMOTE_ROWS : 1) / fmax(n->fetched, 1), 1);
}

/* A foreign server's indexes are unknown, so a small part of the cost of reading the whole table
 * counts against every query. */
void price_foreign_query(struct pnode *n, double table_rows)
{
    const double query_us = 1000, row_us = 3, table_row_us = 0.003;
    n->startup = query_us;
    n->cost = query_us + n->rows * row_us + table_rows * table_row_us;
}

void node_price(struct planner *p, struct pnode *n)
{
    const struct pnode *l = n->child[0], *r = n->child[1];
    struct cost_time run, build;
    node_work(p, n);
    struct cost_rows rows = {
        .in = {l ? l->rows : 0, r ? r->rows : 0},
        .in_width = {l ? (double)l->work.live : 0, r ? (double)r->work.live : 0},
        .scanned = (double)n->work.scanned,
        .sifted = (double)n->work.sifted,
        .asked = (double)n->work.asked,
        .out = n->rows};
    cost_op_scaled(&p->opt->machine, learned_scales(p), n->kind, &n->work, &rows, &run, &build);
    learned_add_live_costs(p, n, &rows, &run, &build);
    run.network = limit_network_cost(p, n, run.network);
    n->startup = cost_sum(&build) + price_large_build(n);
    n->cost = n->startup + cost_sum(&run) + price_scattered(p, n) + price_turned_down(p, n);
    n->cost += price_merged(n) + price_row_keys(n);
    if (n->kind == PLAN_OP_FOREIGN_SCAN)
        price_foreign_query(n, rel_known(p, n->rel)->rows);
    n->startup += n->cost * share_read_ahead(p, n);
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
