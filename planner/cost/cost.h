/* cost.h: what a plan costs, in microseconds: the analytic model.
 *
 * A plan runs as pipelines: rows flow from a source (a scan, a finished sort or hash table) through
 * operators that pass them on, to the operator that must have all of them before it goes on (the
 * breaker: sort, aggregation, the build side of a hash join). For each pipeline the model gives
 * three times: CPU of one core, waiting for storage, waiting for the network.
 *
 * On one machine an operator's time is a function of three things and of nothing else:
 *   kind   what it is;
 *   work   what it does to a row (struct plan_work: widths, columns, expression nodes, keys), known
 *          when the plan is made and carried in it;
 *   rows   how many it gets, looks at and gives (struct cost_rows): estimated when the optimizer
 *          asks, counted when the executor does.
 * So the planner's search, EXPLAIN and the record of what really happened (actual.h) ask one
 * function, and the error of a prediction can be split into that of the rows and that of the model.
 *
 * CPU time is a sum of amounts (rows built, values gathered, comparisons), each times a constant of
 * cost.def, so the constants can be fitted to measured times. Amounts are linear in rows but for
 * sorting (n log n) and for hash tables, whose rows cost more as the table leaves the caches.
 *
 * Invariants
 * 1. Pure: no clock, no state; the same input gives the same bits on every node.
 * 2. Never negative, never NaN; more rows never cost less.
 *
 * After Leis et al. (how good are query optimizers?), T3 (per-pipeline models) and
 * PostgreSQL's costsize.c.
 */
#ifndef CAIRN_PLANNER_COST_COST_H
#define CAIRN_PLANNER_COST_COST_H

#include "planner/plan/plan.h"

struct cost_time {
    double cpu, storage, network; /* microseconds */
};

enum cost_item {
#define COST(name, value, fitted, resource, meaning) COST_##name,
#include "planner/cost/cost.def"
#undef COST
    COST_COUNT
};
struct cost_constant {
    const char *name;
    double us;
    bool fitted;
    uint8_t resource; /* enum plan_resource */
};
extern const struct cost_constant cost_constants[COST_COUNT];

static inline double cost_constant_on(const struct plan_machine *machine, uint32_t item)
{
    const struct cost_constant *c = &cost_constants[item];
    return c->us * (1 + (double)machine->slower[c->resource]);
}

/* Rows of one operator over all its runs. */
struct cost_rows {
    double in[2];   /* from its children */
    double scanned; /* looked at in storage: SCAN, LOOKUP_JOIN, CATALOG_SCAN */
    double sifted, asked; /* plan_work's */
    double out;
    double loops;       /* times it was started; 0 reads as 1 */
    double in_width[2]; /* bytes of a row of its children */
};

/* run: rows that pass or leave the operator, part of its own pipeline. build: taking in the rows it
 * must have first, part of the pipeline that feeds it (cost_is_breaker). */
void cost_op(const struct plan_machine *machine, uint16_t kind, const struct plan_work *work,
             const struct cost_rows *rows, struct cost_time *run, struct cost_time *build);
/* Adds the amounts that the CPU time of one of the two is made of. */
void cost_op_amounts(uint16_t kind, const struct plan_work *work, const struct cost_rows *rows,
                     bool of_build, float amounts[COST_COUNT]);

/* Bytes that looking at one row of a table brings from disk, for what the block cache cannot hold.
 */
double cost_cold_bytes(double table_bytes, double table_rows);

/* Must the operator have all rows of this child before it goes on? */
bool cost_is_breaker(uint16_t kind, int child);

static inline void cost_add(struct cost_time *to, const struct cost_time *t)
{
    to->cpu += t->cpu;
    to->storage += t->storage;
    to->network += t->network;
}
static inline double cost_sum(const struct cost_time *t)
{
    return t->cpu + t->storage + t->network;
}

#endif
