#include "planner/cost/pipeline.h"

#include <ctype.h>
#include <math.h>

#include "base/buf.h"
#include "base/hash.h"
#include "planner/cost/subplan_shape.h"
#include "planner/plan/plan_op.h"

/* ---- the shape ---- */

struct visit {
    plan_off at;
    int32_t parent;
    uint8_t nth;
};

static void push(struct arena *arena, struct visit **stack, uint32_t *n, uint32_t *cap,
                 struct visit v)
{
    if (*n == *cap) {
        struct visit *bigger = arena_array(arena, struct visit, *cap * 2 + 16);
        if (*n)
            memcpy(bigger, *stack, *n * sizeof *bigger);
        *stack = bigger;
        *cap = *cap * 2 + 16;
    }
    (*stack)[(*n)++] = v;
}

static plan_off fragment_root(const struct plan *plan, uint32_t fragment)
{
    return plan_at(plan, plan_list_get(plan, plan_head(plan)->fragments, fragment),
                   struct plan_fragment)
        ->root;
}

void cost_shape_init(const struct plan *plan, struct arena *arena, struct cost_shape *out)
{
    cost_shape_init_at(plan, fragment_root(plan, 0), arena, out);
}

/* In pre-order: a parent stands before its children. */
void cost_shape_init_at(const struct plan *plan, plan_off root, struct arena *arena,
                        struct cost_shape *out)
{
    struct visit *stack = NULL;
    uint32_t n = 0, cap = 0;
    uint32_t n_ops = plan_head(plan)->n_ops;
    *out = (struct cost_shape){.n_ops = n_ops,
                               .n_pipelines = plan_head(plan)->n_pipelines,
                               .machine = plan_head(plan)->machine,
                               .nodes = arena_array(arena, struct cost_node, n_ops + 1),
                               .order = arena_array(arena, uint16_t, n_ops + 1)};
    push(arena, &stack, &n, &cap, (struct visit){root, -1, 0});
    while (n && out->n_order < n_ops) {
        struct visit v = stack[--n];
        const struct plan_op *op = plan_at(plan, v.at, struct plan_op);
        struct cost_node *node = &out->nodes[op->id];
        *node =
            (struct cost_node){.op = op, .parent = v.parent, .children = {-1, -1}, .nth = v.nth};
        if (v.parent >= 0)
            out->nodes[v.parent].children[v.nth] = op->id;
        out->order[out->n_order++] = op->id;
        for (uint8_t i = 0; i < op->n_children; i++)
            push(arena, &stack, &n, &cap, (struct visit){op->children[i], op->id, i});
        if (op->kind == PLAN_OP_EXCHANGE)
            push(arena, &stack, &n, &cap,
                 (struct visit){fragment_root(plan, ((const struct plan_exchange *)op)->fragment),
                                op->id, 0});
    }
}

static const struct cost_node *child_of(const struct cost_shape *s, const struct cost_node *n,
                                        int nth)
{
    return n->children[nth] >= 0 ? &s->nodes[n->children[nth]] : NULL;
}

/* The breaker that takes this operator's rows in; NULL = its parent passes them on. */
static const struct cost_node *breaker_of(const struct cost_shape *s, const struct cost_node *n)
{
    const struct cost_node *parent = n->parent >= 0 ? &s->nodes[n->parent] : NULL;
    return parent && cost_is_breaker(parent->op->kind, n->nth) ? parent : NULL;
}

static const struct cost_node *top_of(const struct cost_shape *s, uint32_t pipeline)
{
    for (uint32_t i = 0; i < s->n_order; i++)
        if (s->nodes[s->order[i]].op->pipeline == pipeline)
            return &s->nodes[s->order[i]];
    return NULL;
}

/* ---- rows ---- */

static void fill_inputs(const struct cost_shape *s, struct cost_rows *rows)
{
    for (uint32_t i = 0; i < s->n_order; i++) {
        const struct cost_node *n = &s->nodes[s->order[i]];
        for (int c = 0; c < 2; c++) {
            const struct cost_node *child = child_of(s, n, c);
            rows[n->op->id].in[c] = child ? rows[child->op->id].out : 0;
            rows[n->op->id].in_width[c] = child ? (double)child->op->work.live : 0;
        }
    }
}

/* An inner plan runs once an outer row; below a LIMIT only a part of the rows is ever asked for,
 * down to the next breaker. */
void cost_rows_planned(const struct cost_shape *s, struct cost_rows *rows)
{
    for (uint32_t i = 0; i < s->n_order; i++) {
        const struct cost_node *n = &s->nodes[s->order[i]];
        const struct cost_node *parent = n->parent >= 0 ? &s->nodes[n->parent] : NULL;
        struct cost_rows *r = &rows[n->op->id];
        double share = 1, loops = 1;
        if (parent) {
            const struct cost_rows *above = &rows[parent->op->id];
            const struct cost_node *first = child_of(s, parent, 0);
            loops = above->loops;
            if (parent->op->kind == PLAN_OP_APPLY && n->nth == 1)
                loops *= (double)first->op->rows_est;
            else if (!breaker_of(s, n))
                share = above->in[0]; /* the parent's share, until fill_inputs */
            if (parent->op->kind == PLAN_OP_LIMIT && parent->op->rows_est < n->op->rows_est)
                share *= (double)(parent->op->rows_est / n->op->rows_est);
        }
        *r = (struct cost_rows){.in = {share},
                                .scanned = (double)n->op->work.scanned * loops * share,
                                .sifted = (double)n->op->work.sifted * loops * share,
                                .asked = (double)n->op->work.asked * loops * share,
                                .out = (double)n->op->rows_est * loops * share,
                                .loops = loops};
    }
    fill_inputs(s, rows);
}

void cost_rows_actual(const struct cost_shape *s, const struct plan_actual *actual,
                      struct cost_rows *rows)
{
    for (uint32_t i = 0; i < s->n_order; i++) {
        const struct plan_actual *a = &actual[s->order[i]];
        rows[s->order[i]] = (struct cost_rows){.scanned = (double)a->scanned,
                                               .sifted = (double)a->key_filtered,
                                               .asked = (double)a->asked,
                                               .out = (double)a->rows,
                                               .loops = (double)a->loops};
        const struct plan_op *op = s->nodes[s->order[i]].op;
        if (op->kind == PLAN_OP_WINDOW) /* The executor does not count partitions. */
            rows[op->id].asked = fmin((double)op->work.asked, (double)a->rows);
    }
    fill_inputs(s, rows);
}

static double source_rows(const struct cost_shape *s, const struct cost_node *n,
                          const struct cost_rows *rows, const struct cost_node **source)
{
    double more = 0;
    for (;;) {
        const struct cost_node *first = child_of(s, n, 0), *second = child_of(s, n, 1);
        if (!first || first->op->pipeline != n->op->pipeline)
            break;
        if (n->op->kind == PLAN_OP_APPEND && second)
            more += rows[second->op->id].out;
        n = first;
    }
    *source = n;
    const struct cost_rows *r = &rows[n->op->id];
    return more + (r->scanned > r->out ? r->scanned : r->out);
}

void cost_pipeline_rows(const struct cost_shape *s, uint32_t pipeline, const struct cost_rows *rows,
                        double *source, double *out)
{
    const struct cost_node *top = top_of(s, pipeline), *first;
    *source = top ? source_rows(s, top, rows, &first) : 0;
    *out = top ? rows[top->op->id].out : 0;
}

/* ---- predicted ---- */

void cost_pipeline(const struct cost_shape *s, uint32_t pipeline, const struct cost_rows *rows,
                   struct cost_time *out)
{
    *out = (struct cost_time){0};
    for (uint32_t i = 0; i < s->n_order; i++) {
        const struct cost_node *n = &s->nodes[s->order[i]];
        struct cost_time run, build;
        if (n->op->pipeline != pipeline)
            continue;
        cost_op(&s->machine, n->op->kind, &n->op->work, &rows[n->op->id], &run, &build);
        cost_add(out, &run);
        const struct cost_node *breaker = breaker_of(s, n);
        if (!breaker)
            continue;
        cost_op(&s->machine, breaker->op->kind, &breaker->op->work, &rows[breaker->op->id], &run,
                &build);
        cost_add(out, &build);
    }
}

/* ---- measured ---- */

struct spent {
    double wall, cpu; /* ns */
};

static void add_spent(struct spent *to, uint64_t wall, uint64_t cpu, double sign)
{
    to->wall += sign * (double)wall;
    to->cpu += sign * (double)cpu;
}

/* A common table expression is pulled from inside whoever reads it first. */
static const struct cost_node *body_read_by(const struct cost_shape *s, const struct cost_node *n)
{
    if (n->op->kind != PLAN_OP_CTE_SCAN)
        return NULL;
    uint16_t slot = ((const struct plan_cte_scan *)n->op)->slot;
    const struct cost_node *with = NULL;
    for (uint32_t i = 0; i < s->n_order; i++) {
        const struct cost_node *m = &s->nodes[s->order[i]];
        if (m->op->kind == PLAN_OP_WITH && ((const struct plan_with *)m->op)->slot == slot)
            with = m;
        if (m->op->kind == PLAN_OP_CTE_SCAN &&
            ((const struct plan_cte_scan *)m->op)->slot == slot && m != n)
            return NULL; /* someone else stands first */
        if (m == n)
            break;
    }
    return with ? child_of(s, with, 0) : NULL;
}

/* Its own time, less what it spent on rows it must have first (their pipeline's). */
static struct spent run_time(const struct cost_shape *s, const struct cost_node *n,
                             const struct plan_actual *actual)
{
    const struct plan_actual *a = &actual[n->op->id];
    const struct cost_node *body = body_read_by(s, n);
    struct spent t = {0};
    add_spent(&t, a->time_ns, a->cpu_ns, 1);
    add_spent(&t, a->build_ns, a->build_cpu_ns, -1);
    if (body)
        add_spent(&t, actual[body->op->id].time_ns, actual[body->op->id].cpu_ns, -1);
    for (int c = 0; c < 2; c++) {
        const struct cost_node *child = child_of(s, n, c);
        if (child && !cost_is_breaker(n->op->kind, c) && !actual[child->op->id].elsewhere)
            add_spent(&t, actual[child->op->id].time_ns, actual[child->op->id].cpu_ns, -1);
    }
    return t;
}

static void add_time(const struct cost_node *n, const struct plan_actual *a, struct spent t,
                     struct cost_time *out)
{
    double cpu = t.cpu > 0 ? t.cpu / 1e3 : 0, wait = t.wall / 1e3 - cpu;
    /* The time of parallel workers appears at the top of their pipeline, so an operator
     * below can have a negative share. Only the sum is meaningful. */
    out->cpu += t.cpu / 1e3;
    if (wait <= 0)
        return;
    bool storage = n->op->kind == PLAN_OP_SCAN || n->op->kind == PLAN_OP_LOOKUP_JOIN;
    if (storage && !a->remote_requests)
        out->storage += wait;
    else if (storage || n->op->kind == PLAN_OP_EXCHANGE || n->op->kind == PLAN_OP_INSERT ||
             n->op->kind == PLAN_OP_MODIFY || n->op->kind == PLAN_OP_LOCK_ROWS)
        out->network += wait;
}

bool cost_measured(const struct cost_shape *s, uint32_t pipeline, const struct plan_actual *actual,
                   struct cost_time *out)
{
    bool ran = false;
    *out = (struct cost_time){0};
    for (uint32_t i = 0; i < s->n_order; i++) {
        const struct cost_node *n = &s->nodes[s->order[i]];
        const struct plan_actual *a = &actual[n->op->id];
        if (n->op->pipeline != pipeline || !a->executed)
            continue;
        ran = true;
        add_time(n, a, run_time(s, n, actual), out);
        const struct cost_node *breaker = breaker_of(s, n);
        if (!breaker || !actual[breaker->op->id].build_ns)
            continue;
        struct spent build = {0};
        add_spent(&build, actual[breaker->op->id].build_ns, actual[breaker->op->id].build_cpu_ns,
                  1);
        add_spent(&build, a->time_ns, a->cpu_ns, -1);
        add_time(breaker, &actual[breaker->op->id], build, out);
    }
    out->cpu = fmax(out->cpu, 0);
    return ran;
}

/* ---- names ---- */

static void put_name(struct buf *out, uint16_t kind)
{
    static const char *const names[] = {
#define PLAN_OP(name, struct_name) #name,
#include "planner/plan/plan_op.def"
#undef PLAN_OP
    };
    if (out->len)
        buf_put_text(out, ", ");
    for (const char *p = names[kind]; *p; p++)
        buf_put_u8(out, (uint8_t)(*p == '_' ? ' ' : tolower((unsigned char)*p)));
}

void cost_pipeline_name(const struct cost_shape *s, uint32_t pipeline, struct buf *out)
{
    const struct cost_node *breaker = NULL;
    for (uint32_t i = s->n_order; i-- > 0;) { /* children first */
        const struct cost_node *n = &s->nodes[s->order[i]];
        if (n->op->pipeline != pipeline)
            continue;
        put_name(out, n->op->kind);
        breaker = breaker_of(s, n) ? breaker_of(s, n) : breaker;
    }
    if (breaker) {
        put_name(out, breaker->op->kind);
        buf_put_text(out, " build");
    }
}

uint64_t cost_pipeline_hash(const struct cost_shape *s, uint32_t pipeline)
{
    uint64_t hash = 0;
    for (uint32_t i = 0; i < s->n_order; i++) {
        const struct cost_node *n = &s->nodes[s->order[i]];
        if (n->op->pipeline != pipeline)
            continue;
        const struct cost_node *breaker = breaker_of(s, n);
        hash = hash_combine(hash, n->op->kind);
        hash = hash_combine(hash, breaker ? 1u + breaker->op->kind : 0);
        hash = hash_combine(hash, (uint64_t)n->op->work.keys << 16 | n->op->work.calls);
    }
    return hash;
}
