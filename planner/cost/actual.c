#include "planner/cost/actual.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "base/hashmap.h"
#include "base/list.h"
#include "base/mem.h"
#include "planner/cost/live_cost.h"
#include "planner/cost/subplan_shape.h"
#include "planner/plan/plan_op.h"

enum {
    /* Recording adds up to 2% to a statement, so after this many only a sample is recorded. */
    UNSAMPLED_COUNT = 256,
    SAMPLE_INTERVAL = 8,
    SUBPLANS_MAX = 32, /* Later subplans of a statement are not recorded. */
    /* The planner prices a correlated subquery as more expression nodes than this. */
    CORRELATED_TERMS_MIN = 1000,
};

struct stratum {
    uint64_t key, shape, seen;
    struct list_node lru;
    char *operators;
    uint32_t n;
    struct cost_actual rows[ACTUAL_ROWS];
};

struct cost_log {
    struct intmap by_key; /* struct stratum */
    struct list lru;      /* seen longest ago first */
    uint64_t asked, number, expensive_count;
};

struct cost_log *cost_log_create(void)
{
    struct cost_log *log = mem_zalloc(1, sizeof *log);
    intmap_init(&log->by_key);
    list_init(&log->lru);
    return log;
}

static void drop_oldest(struct cost_log *log)
{
    struct stratum *s = container_of(list_first(&log->lru), struct stratum, lru);
    intmap_remove(&log->by_key, s->key);
    list_remove(&s->lru);
    free(s->operators);
    free(s);
}

void cost_log_destroy(struct cost_log *log)
{
    if (!log)
        return;
    while (list_first(&log->lru))
        drop_oldest(log);
    intmap_done(&log->by_key);
    free(log);
}

bool cost_log_wants(struct cost_log *log, double cost_est)
{
    if (cost_est < ACTUAL_LEAST_US)
        return ++log->asked % ACTUAL_EVERY == 0;
    /* A hash keeps the sample from following the period of a workload. */
    return ++log->expensive_count <= UNSAMPLED_COUNT ||
           hash_u64(log->expensive_count, 0) % SAMPLE_INTERVAL == 0;
}

/* ---- adding ---- */

static struct stratum *stratum_of(struct cost_log *log, const struct cost_shape *shape,
                                  uint32_t pipeline, uint64_t hash)
{
    struct stratum *s = intmap_get(&log->by_key, hash);
    if (s) {
        list_remove(&s->lru);
    } else {
        if (log->by_key.count >= ACTUAL_STRATA)
            drop_oldest(log);
        struct buf name = {0};
        cost_pipeline_name(shape, pipeline, &name);
        s = mem_zalloc(1, sizeof *s);
        s->key = hash;
        s->shape = cost_pipeline_hash(shape, pipeline);
        s->operators = mem_strdup(buf_text(&name));
        buf_done(&name);
        intmap_put(&log->by_key, hash, s);
    }
    list_push_back(&log->lru, &s->lru);
    return s;
}

static struct cost_actual *place_for(struct stratum *s)
{
    s->n += s->n < ACTUAL_ROWS;
    return &s->rows[s->seen++ % ACTUAL_ROWS];
}

/* Equal for plans that differ in their constants alone. */
static uint64_t hash_template(const struct cost_shape *shape)
{
    uint64_t hash = 0;
    for (uint32_t i = 0; i < shape->n_order; i++) {
        const struct plan_op *op = shape->nodes[shape->order[i]].op;
        hash = hash_combine(hash, (uint64_t)op->kind << 48 | (uint64_t)op->work.terms << 32 |
                                      (uint64_t)op->work.tests << 24 | op->n_cols);
    }
    return hash;
}

/* Bytes over the network; false = some of the pipeline ran on another node, which records it. */
static bool ran_here(const struct cost_shape *shape, uint32_t pipeline,
                     const struct plan_actual *actual, uint64_t *bytes)
{
    bool ran = false;
    *bytes = 0;
    for (uint32_t i = 0; i < shape->n_order; i++) {
        const struct plan_op *op = shape->nodes[shape->order[i]].op;
        if (op->pipeline != pipeline)
            continue;
        if (actual[op->id].elsewhere)
            return false;
        ran |= actual[op->id].executed;
        *bytes += actual[op->id].network_bytes;
    }
    return ran;
}

static const struct plan_subplan *subplan_at(const struct plan *plan, uint32_t number)
{
    return plan_at(plan, plan_list_get(plan, plan_head(plan)->subplans, number),
                   struct plan_subplan);
}

/* The time of a subplan is in its caller's pipeline, but its work is not. The caller is unknown,
 * but it cannot be a pipeline that took less time, and a much longer one is hardly affected. */
static bool may_include_subplan(const struct plan *plan, const struct cost_shape *shape,
                                const struct plan_actual *actual, double pipeline_us)
{
    double included_us = 0;
    for (uint32_t i = 0; i < plan_head(plan)->subplans.n; i++) {
        uint16_t root = plan_at(plan, subplan_at(plan, i)->root, struct plan_op)->id;
        double us = (double)actual[root].cpu_ns / 1e3;
        included_us += root != shape->order[0] && us <= pipeline_us ? us : 0;
    }
    return included_us > pipeline_us / 10;
}

/* No formula knows of temporary files, or of what KEPT decides. Correlated subplans are not timed,
 * and a subplan may be the one that computes a WITH query. */
static bool is_accounted(const struct plan *plan, const struct cost_shape *shape, uint32_t pipeline,
                         const struct plan_actual *actual)
{
    for (uint32_t i = 0; i < shape->n_order; i++) {
        const struct cost_node *n = &shape->nodes[shape->order[i]];
        bool spills =
            actual[n->op->id].spilled_bytes || (n->parent >= 0 && actual[n->parent].spilled_bytes);
        bool is_hidden = plan_head(plan)->subplans.n && (n->op->kind == PLAN_OP_CTE_SCAN ||
                                                         n->op->work.terms >= CORRELATED_TERMS_MIN);
        if (n->op->kind == PLAN_OP_KEPT || (n->op->pipeline == pipeline && (spills || is_hidden)))
            return false;
    }
    return true;
}

static void add_pipelines(struct cost_log *log, const struct plan *plan, plan_off root,
                          const struct plan_actual *actual, int64_t now_us)
{
    struct arena arena;
    struct cost_shape shape;
    arena_init(&arena, NULL);
    cost_shape_init_at(plan, root, &arena, &shape);
    struct cost_rows *planned = arena_array(&arena, struct cost_rows, shape.n_ops + 1),
                     *counted = arena_array(&arena, struct cost_rows, shape.n_ops + 1);
    uint64_t template = hash_template(&shape);
    cost_rows_planned(&shape, planned);
    cost_rows_actual(&shape, actual, counted);
    for (uint32_t i = 0; i < shape.n_pipelines; i++) {
        uint64_t bytes;
        if (!ran_here(&shape, i, actual, &bytes))
            continue;
        struct cost_time predicted;
        cost_pipeline(&shape, i, counted, &predicted);
        uint64_t magnitude = (uint64_t)ilogb(predicted.cpu + 1);
        struct cost_actual *row =
            place_for(stratum_of(log, &shape, i, hash_combine(template, magnitude << 32 | i)));
        double ignored;
        *row = (struct cost_actual){.number = ++log->number,
                                    .at_us = now_us,
                                    .plan = plan->hash,
                                    .pipeline = i,
                                    .network_bytes = bytes};
        cost_pipeline_rows(&shape, i, planned, &ignored, &row->rows_planned);
        cost_pipeline_rows(&shape, i, counted, &row->source_rows, &row->rows);
        cost_pipeline(&shape, i, planned, &row->planned);
        row->predicted = predicted;
        cost_measured(&shape, i, actual, &row->measured);
        cost_example_of(&shape, i, counted, &row->example);
        row->example.template = template;
        if (!plan_head(plan)->subplans.n) /* Their time would count for these amounts. */
            live_cost_count(&shape, i, actual, row->live);
        if (is_accounted(plan, &shape, i, actual) &&
            !may_include_subplan(plan, &shape, actual, row->measured.cpu))
            row->example.cpu_us = (float)row->measured.cpu;
    }
    arena_done(&arena);
}

void cost_log_add(struct cost_log *log, const struct plan *plan, const struct plan_actual *actual,
                  int64_t now_us)
{
    const struct plan_header *head = plan_head(plan);
    plan_off first = plan_list_get(plan, head->fragments, 0);
    add_pipelines(log, plan, plan_at(plan, first, struct plan_fragment)->root, actual, now_us);
    for (uint32_t i = 0; i < head->subplans.n && i < SUBPLANS_MAX; i++) {
        const struct plan_subplan *sub = subplan_at(plan, i);
        const struct plan_actual *root = &actual[plan_at(plan, sub->root, struct plan_op)->id];
        if (root->cpu_ns >= UINT64_C(1000) * MODEL_LEAST_US && root->loops <= 1)
            add_pipelines(log, plan, sub->root, actual, now_us);
    }
}

void cost_log_each(const struct cost_log *log, cost_log_visit *visit, void *ctx)
{
    for (const struct list_node *at = log->lru.head.next; at != &log->lru.head; at = at->next) {
        const struct stratum *s = container_of(at, struct stratum, lru);
        for (uint32_t i = 0; i < s->n; i++)
            visit(ctx, s->shape, s->operators, s->seen, &s->rows[i]);
    }
}
