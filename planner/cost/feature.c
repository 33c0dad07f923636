/* feature.c: the one function that turns a pipeline and its rows into features. */
#include <math.h>
#include <string.h>

#include "planner/cost/pipeline.h"

enum { KEY_ROW_BYTES = 40, CACHE_BYTES = 1 << 20 };

struct features {
    float *out;
    double source; /* rows, >= 1 */
};

static void add(struct features *f, enum cost_feature which, double x)
{
    f->out[which] += (float)(x / f->source);
}

static void raise_to(struct features *f, enum cost_feature which, double x)
{
    float ln = (float)log1p(x > 0 ? x : 0);
    if (ln > f->out[which])
        f->out[which] = ln;
}

/* What an operator takes in as a breaker. */
static void add_build(struct features *f, const struct plan_op *op, const struct cost_rows *r)
{
    const struct plan_work *w = &op->work;
    raise_to(f, COST_FEATURE_KEY_BYTES, w->key_bytes);
    switch (op->kind) {
    case PLAN_OP_SORT:
        add(f, COST_FEATURE_SORT_BUILD, r->in[0]);
        add(f, COST_FEATURE_KEYS, r->in[0] * w->keys);
        break;
    case PLAN_OP_AGGREGATE:
        add(f, COST_FEATURE_GROUP_BUILD, r->in[0]);
        add(f, COST_FEATURE_KEYS, r->in[0] * w->keys);
        add(f, COST_FEATURE_CALLS, r->in[0] * w->calls);
        raise_to(f, COST_FEATURE_GROUP_BYTES,
                 r->out * ((double)w->width + KEY_ROW_BYTES) / CACHE_BYTES);
        break;
    case PLAN_OP_HASH_JOIN:
    case PLAN_OP_NESTED_JOIN:
    case PLAN_OP_SETOP:
        add(f, COST_FEATURE_HASH_BUILD, r->in[1]);
        add(f, COST_FEATURE_KEYS, r->in[1] * w->keys);
        raise_to(f, COST_FEATURE_TABLE_BYTES,
                 r->in[1] * (r->in_width[1] + KEY_ROW_BYTES) / CACHE_BYTES);
        break;
    case PLAN_OP_MODIFY:
        add(f, COST_FEATURE_WRITE_IN, r->in[0]);
        break;
    default:
        break;
    }
}

static void add_storage(struct features *f, const struct plan_work *w, const struct cost_rows *r)
{
    add(f, COST_FEATURE_COLUMNS, r->out * w->columns);
    add(f, COST_FEATURE_TESTS, r->scanned * w->tests);
    add(f, COST_FEATURE_COLD_BYTES, r->scanned * (double)w->cold);
    raise_to(f, COST_FEATURE_SPANS, w->spans);
    raise_to(f, COST_FEATURE_TABLETS, w->tablets);
    if (w->flags & PLAN_WORK_REMOTE) {
        f->out[COST_FEATURE_REMOTE] = 1;
        add(f, COST_FEATURE_NETWORK_BYTES, r->out * (double)w->width);
    }
}

static void add_join(struct features *f, const struct plan_op *op, const struct cost_rows *r)
{
    switch (op->kind) {
    case PLAN_OP_HASH_JOIN:
        add(f, COST_FEATURE_HASH_PROBE, r->in[0]);
        add(f, COST_FEATURE_HASH_OUT, r->out);
        add(f, COST_FEATURE_KEYS, r->in[0] * op->work.keys);
        raise_to(f, COST_FEATURE_TABLE_BYTES,
                 r->in[1] * (r->in_width[1] + KEY_ROW_BYTES) / CACHE_BYTES);
        break;
    case PLAN_OP_NESTED_JOIN:
        raise_to(f, COST_FEATURE_NESTED_PAIRS, r->in[0] * r->in[1] / f->source);
        break;
    case PLAN_OP_LOOKUP_JOIN:
        add(f, COST_FEATURE_LOOKUP_IN, r->in[0]);
        add(f, COST_FEATURE_LOOKUP_FOUND, r->scanned);
        add(f, COST_FEATURE_LOOKUP_KEYS, r->asked);
        add_storage(f, &op->work, r);
        break;
    default:
        add(f, COST_FEATURE_APPLY_IN, r->in[0]);
        break;
    }
}

/* Rows that pass an operator or leave it. */
static void add_run(struct features *f, const struct plan_op *op, const struct cost_rows *r)
{
    static const struct {
        uint16_t kind;
        uint8_t feature;
        bool takes; /* rows in, else rows out */
    } plain[] = {{PLAN_OP_FILTER, COST_FEATURE_FILTER_IN, true},
                 {PLAN_OP_PROJECT, COST_FEATURE_PROJECT_IN, true},
                 {PLAN_OP_PROJECT_SET, COST_FEATURE_PROJECT_IN, true},
                 {PLAN_OP_SORT, COST_FEATURE_SORT_OUT, false},
                 {PLAN_OP_AGGREGATE, COST_FEATURE_GROUP_OUT, false},
                 {PLAN_OP_DISTINCT, COST_FEATURE_SET_IN, true},
                 {PLAN_OP_WINDOW, COST_FEATURE_WINDOW_OUT, false},
                 {PLAN_OP_SETOP, COST_FEATURE_SET_IN, true},
                 {PLAN_OP_INSERT, COST_FEATURE_WRITE_IN, true},
                 {PLAN_OP_LOCK_ROWS, COST_FEATURE_LOCK_IN, true},
                 {PLAN_OP_CTE_SCAN, COST_FEATURE_SPOOL_OUT, false},
                 {PLAN_OP_RECURSIVE, COST_FEATURE_SPOOL_OUT, false},
                 {PLAN_OP_CATALOG_SCAN, COST_FEATURE_CATALOG_IN, false}};
    for (size_t i = 0; i < sizeof plain / sizeof *plain; i++)
        if (plain[i].kind == op->kind)
            add(f, (enum cost_feature)plain[i].feature, plain[i].takes ? r->in[0] : r->out);
    if (op->kind >= PLAN_OP_HASH_JOIN && op->kind <= PLAN_OP_APPLY)
        add_join(f, op, r);
    if (op->kind == PLAN_OP_SCAN) {
        add(f, COST_FEATURE_SCAN_OUT, r->out);
        add(f, COST_FEATURE_SIFTED, r->sifted);
        add(f, COST_FEATURE_ASKED, r->asked);
        f->out[COST_FEATURE_UNFLUSHED] = op->work.storage.unflushed;
        f->out[COST_FEATURE_STORED] = op->work.stored;
        add_storage(f, &op->work, r);
        raise_to(f, COST_FEATURE_LOOPS, r->loops - 1);
    }
    if (op->kind == PLAN_OP_WINDOW)
        add(f, COST_FEATURE_PARTITIONS, r->asked);
    if (op->kind == PLAN_OP_EXCHANGE) {
        f->out[COST_FEATURE_REMOTE] = 1;
        add(f, COST_FEATURE_EXCHANGE_OUT, r->out);
        add(f, COST_FEATURE_NETWORK_BYTES, r->out * (double)op->work.width);
    }
    add(f, COST_FEATURE_TERMS, (r->in[0] > r->scanned ? r->in[0] : r->scanned) * op->work.terms);
}

static float per_row(double us, double source)
{
    return (float)log1p(us * 1000 / source);
}

void cost_features(const struct cost_shape *s, uint32_t pipeline, const struct cost_rows *rows,
                   float out[COST_FEATURE_COUNT])
{
    double source, leaving, width = 0, source_width = 0;
    struct cost_time time;
    memset(out, 0, COST_FEATURE_COUNT * sizeof *out);
    cost_pipeline_rows(s, pipeline, rows, &source, &leaving);
    cost_pipeline(s, pipeline, rows, &time);
    struct features f = {.out = out, .source = source < 1 ? 1 : source};
    for (uint32_t i = 0; i < s->n_order; i++) {
        const struct cost_node *n = &s->nodes[s->order[i]];
        if (n->op->pipeline != pipeline)
            continue;
        if (out[COST_FEATURE_OPERATORS] == 0)
            width = (double)n->op->work.width;
        source_width = (double)n->op->work.width;
        out[COST_FEATURE_OPERATORS] += 1;
        add_run(&f, n->op, &rows[n->op->id]);
        if (n->parent >= 0 && cost_is_breaker(s->nodes[n->parent].op->kind, n->nth))
            add_build(&f, s->nodes[n->parent].op, &rows[n->parent]);
    }
    out[COST_FEATURE_SOURCE_ROWS] = (float)log1p(source);
    out[COST_FEATURE_SOURCE_WIDTH] = (float)log1p(source_width);
    out[COST_FEATURE_ROWS_OUT] = (float)(leaving / f.source);
    out[COST_FEATURE_OUT_WIDTH] = (float)log1p(width);
    out[COST_FEATURE_CPU] = per_row(time.cpu, f.source);
    out[COST_FEATURE_STORAGE] = per_row(time.storage, f.source);
    out[COST_FEATURE_NETWORK] = per_row(time.network, f.source);
}
