/* emit_fragment.c: writes exchanges and fragments, and lists the inputs of each fragment. */
#include "planner/opt/emit/emit_fragment.h"

#include "planner/cost/cost.h"
#include "planner/opt/emit/distribute.h"
#include "planner/opt/emit/portable.h"
#include "planner/plan/plan_fragment.h"

static bool repeats_order(const struct pnode *n)
{
    while (n->kind == PLAN_OP_FILTER || n->kind == PLAN_OP_PROJECT || n->kind == PLAN_OP_LIMIT)
        n = n->child[0];
    return n->kind == PLAN_OP_SCAN;
}

static bool is_ordered_by(const struct pnode *scan, uint32_t column_id)
{
    for (uint32_t i = 0; i < scan->n_order; i++) {
        int at = node_find(scan, scan->order[i].expr);
        if (at >= 0 && scan->ids[at] == column_id)
            return true;
    }
    return false;
}

/* Returns whether an exchange merges the rows of a scan by all columns of the scanned key. */
static bool has_unique_order(const struct pnode *exchange)
{
    if (!exchange->n_order || !repeats_order(exchange->child[0]))
        return false;

    const struct pnode *scan = exchange;
    while (scan->child[0])
        scan = scan->child[0];
    for (uint32_t k = 0; k < scan->schema->n_key; k++)
        if (!is_ordered_by(scan, scan->schema->columns[scan->schema->key[k].column].id))
            return false;
    return exchange->n_order == scan->n_order;
}

static bool has_joins(const struct pnode *n)
{
    while (n && !n->child[1] && n->kind != PLAN_OP_LOOKUP_JOIN)
        n = n->child[0];
    return n != NULL;
}

static bool any_reads_settings(const struct planner *p, struct expr *const *exprs, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (portable_reads_settings(p, exprs[i]))
            return true;
    return false;
}

/* Returns whether the rows of `n` stream from an expression that may read a setting. The spans and
 * tests of a scan do not count, because they are computed once when it starts. */
static bool streams_from_settings(const struct planner *p, const struct pnode *n)
{
    for (; n; n = cost_is_breaker(n->kind, 0) ? NULL : n->child[0]) {
        if (any_reads_settings(p, n->terms, n->n_terms) ||
            (n->kind == PLAN_OP_PROJECT && any_reads_settings(p, n->defs, n->n_outs)) ||
            (n->kind == PLAN_OP_LOOKUP_JOIN && any_reads_settings(p, n->left_keys, n->n_keys)) ||
            (n->kind == PLAN_OP_VALUES &&
             any_reads_settings(p, n->rows_exprs, n->n_rows * n->n_outs)))
            return true;
    }
    return false;
}

/* Writes the key part by which the table of a scan assigns rows to shards. */
static plan_off emit_shard_key(struct planner *p, const struct pnode *scan)
{
    struct plan_list parts = emit_key_parts(
        p, scan->rel->object->relation, scan->index && !scan->index->primary ? scan->index : NULL);
    const struct plan written = {.data = p->pb.data};
    return plan_list_get(&written, parts, distribute_key_part(scan->schema));
}

/* `draft` is NULL for a fragment that runs at the gateway. */
static int emit_root(struct planner *p, struct pnode *root, struct fragment_draft *draft,
                     plan_off *out, struct err *err)
{
    struct fragment_draft *outer = p->draft;
    bool was_in_fragment = p->in_fragment;
    uint32_t pipeline = p->pipeline;
    p->draft = draft;
    p->in_fragment = draft != NULL;
    p->pipeline = p->n_pipelines++;
    int rc = emit_node(p, root, out, err);
    p->draft = outer;
    p->in_fragment = was_in_fragment;
    p->pipeline = pipeline;
    return rc;
}

int emit_exchange(struct planner *p, struct pnode *n, struct plan_list merge, plan_off *out,
                  struct err *err)
{
    const struct pexchange *details = n->exchange;
    struct fragment_draft draft = {0};
    struct plan_fragment fragment = {
        .place = details->table ? (int32_t)emit_schema(p, details->table->schema) : -1};
    if (bug_if((details->kind == PLAN_EXCHANGE_GATHER) != !p->draft, err) ||
        emit_root(p, n->child[0], details->table ? &draft : NULL, &fragment.root, err))
        return err->code;
    p->fragments =
        bind_grow(p->b, p->fragments, p->n_fragments, &p->cap_fragments, sizeof *p->fragments);
    struct plan_exchange x = {.fragment = (uint16_t)p->n_fragments,
                              .exchange = (uint16_t)details->kind,
                              .merge = merge,
                              .repeats_order = repeats_order(n->child[0]),
                              .has_joins = has_joins(n->child[0]),
                              .key_column = (uint16_t)details->key_column};
    x.inputs = plan_put_list(&p->pb, draft.inputs, draft.input_count);
    x.key_part = details->target ? emit_shard_key(p, details->target) : 0;
    emit_base(p, n, NULL, &x.op);
    /* The columns of a partial aggregation are states, which the node's expressions do not show. */
    x.op.cols = plan_at(&p->pb, fragment.root, struct plan_op)->cols;
    *out = plan_put(&p->pb, &x, sizeof x);
    struct plan_child_fragment child = {.fragment = fragment,
                                        .exchange = *out,
                                        .is_on_demand = details->is_on_demand,
                                        .reads_settings = streams_from_settings(p, n->child[0]),
                                        .division = (uint8_t)details->division,
                                        .has_bounds = details->division != KV_DIVIDE_BY_SHARD &&
                                                      details->table->n_spans,
                                        .has_unique_order = has_unique_order(n)};
    p->fragments[p->n_fragments++] = plan_put(&p->pb, &child, sizeof child);
    struct fragment_draft *reader = p->draft;
    if (reader) {
        reader->inputs = bind_grow(p->b, reader->inputs, reader->input_count,
                                   &reader->input_capacity, sizeof *reader->inputs);
        reader->inputs[reader->input_count++] = *out;
    }
    return 0;
}

int emit_gateway_value(struct planner *p, struct expr *value, struct expr **out, struct err *err)
{
    static const struct query without_params;
    struct pnode *row = node_new(p, PLAN_OP_VALUES, NULL, NULL);
    node_outs(p, row, &value, 1);
    row->rows_exprs = row->outs;
    row->n_rows = 1;
    row->rows = 1;
    struct pexchange broadcast = {.kind = PLAN_EXCHANGE_BROADCAST,
                                  .is_on_demand = expr_traits(value) & EXPR_HAS_SUBQUERY};
    struct pnode *root = distribute_exchange(p, row, broadcast);
    struct plan_subplan subplan = {.kind = PLAN_SUB_SCALAR, .memoise = true};
    *out = expr_new(p->arena, EXPR_SUBPLAN, value->type, value->typmod, 0);
    (*out)->collation = value->collation;
    /* A cursor computes the value again for each fetch (exec_refresh_settings). */
    (*out)->sub = streams_from_settings(p, row) ? EXPR_SUB_VARIES : 0;
    return emit_subplan(p, &without_params, root, &subplan, &(*out)->index, err);
}
