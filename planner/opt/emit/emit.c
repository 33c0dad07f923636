/* emit.c: physical nodes to the plan's buffer (plan.h). */
#include <string.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "planner/bind/bind_access.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/system_table.h"
#include "planner/cost/cost.h"
#include "planner/opt/emit/birth_order.h"
#include "planner/opt/emit/distribute.h"
#include "planner/opt/emit/emit_fragment.h"
#include "planner/opt/emit/emit_index.h"
#include "planner/opt/emit/emit_join.h"
#include "planner/opt/emit/slots.h"
#include "planner/opt/emit/span_array.h"
#include "planner/opt/emit/subquery_batch.h"
#include "planner/opt/emit/subquery_group.h"
#include "planner/opt/node/foreign_scan.h"
#include "planner/opt/node/foreign_tree.h"
#include "planner/opt/node/learned_rows.h"
#include "planner/opt/node/row_hints.h"
#include "planner/opt/node/value_needs.h"
#include "planner/plan/plan_foreign.h"
#include "planner/plan/plan_subplan.h"
#include "planner/plan/plan_unread.h"
#include "types/expr/leaf.h"

/* ---- small parts ---- */

struct plan_col emit_col(const struct planner *p, const struct expr *e)
{
    const struct type_info *t = type_info(e->type);
    struct plan_col c = {.type_oid = e->type,
                         .typmod = e->typmod,
                         .kind = t ? t->phys : PHYS_BYTES,
                         .dec_scale = -1};
    return c;
}

static plan_off emit_cols(struct planner *p, struct expr *const *outs, uint32_t n)
{
    struct plan_col *cols = arena_array(p->arena, struct plan_col, n + 1);
    for (uint32_t i = 0; i < n; i++)
        cols[i] = emit_col(p, outs[i]);
    return plan_put(&p->pb, cols, n * (uint32_t)sizeof *cols);
}

static void emit_birth_order(struct planner *p, const struct pnode *n, struct plan_op *op)
{
    const struct pbirth_order *order = n->by_birth;
    op->by_birth = (struct plan_birth_order){
        .rows_max = (uint16_t)order->rows_max,
        .column = (uint16_t)(order->column < 0 ? n->n_outs : (uint32_t)order->column),
        .ties = plan_put_list(&p->pb, order->ties, order->tie_count)};

    struct expr **outs = arena_array(p->arena, struct expr *, n->n_outs + 1);
    for (uint32_t i = 0; i < n->n_outs; i++)
        outs[i] = n->outs[i];
    outs[n->n_outs] = rel_attnum_expr(p->b, n->rel, order->attnum);
    op->cols = emit_cols(p, outs, n->n_outs + plan_op_reads_birth(op));
}

struct plan_list emit_column_ids(struct planner *p, const struct pnode *n, const struct plan_op *op)
{
    if (!plan_op_reads_birth(op))
        return plan_put_list(&p->pb, n->ids, n->n_ids);

    uint32_t *ids = arena_array(p->arena, uint32_t, n->n_ids + 1);
    for (uint32_t i = 0; i < n->n_ids; i++)
        ids[i] = n->ids[i];
    ids[n->n_ids] = (uint32_t)n->by_birth->attnum;
    return plan_put_list(&p->pb, ids, n->n_ids + 1);
}

void emit_base(struct planner *p, const struct pnode *n, const plan_off *children,
               struct plan_op *op)
{
    *op = (struct plan_op){.kind = n->kind,
                           .pipeline = (uint16_t)p->pipeline,
                           .id = (uint16_t)p->n_ops++,
                           .n_cols = n->n_outs,
                           .rows_est = (float)n->rows,
                           .start_est = (float)n->startup,
                           .cost_est = (float)n->cost,
                           .work = n->work};
    for (int i = 0; i < 2; i++) {
        if (children && children[i]) {
            op->children[i] = children[i];
            op->n_children = (uint16_t)(i + 1);
        }
    }
    if (birth_order_is_chosen(p, n))
        emit_birth_order(p, n, op);
    else
        op->cols = emit_cols(p, n->outs, n->n_outs);
    learned_note_operator(p, n, op->id);
    if (p->opt->explain) {
        struct buf title, details;
        buf_init(&title);
        buf_init(&details);
        describe_node(p, n, &title, &details);
        row_hints_describe(p, n, &details);
        learned_describe(p, n, &details);
        op->title = plan_put_str(&p->pb, buf_text(&title));
        op->details = details.len ? plan_put_str(&p->pb, buf_text(&details)) : 0;
        buf_done(&title);
        buf_done(&details);
    }
}

uint32_t emit_checked_schema(struct planner *p, const struct kv_schema *schema)
{
    for (uint32_t i = 0; i < p->n_schemas; i++)
        if (p->schemas[i]->id == schema->id && p->schemas[i]->version == schema->version)
            return i;
    uint32_t capacity = p->cap_schemas;
    p->are_only_checked =
        bind_grow(p->b, p->are_only_checked, p->n_schemas, &capacity, sizeof *p->are_only_checked);
    p->are_only_checked[p->n_schemas] = true;
    p->schemas = bind_grow(p->b, p->schemas, p->n_schemas, &p->cap_schemas, sizeof *p->schemas);
    p->schemas[p->n_schemas] = schema;
    return p->n_schemas++;
}

uint32_t emit_schema(struct planner *p, const struct kv_schema *schema)
{
    uint32_t at = emit_checked_schema(p, schema);
    p->are_only_checked[at] = false;
    return at;
}

static int emit_one(struct planner *p, const struct pnode *input, struct expr *e, plan_off *out,
                    struct err *err)
{
    *out = 0;
    return e ? emit_program(p, input, NULL, &e, 1, false, out, err) : 0;
}

static int emit_filter_terms(struct planner *p, const struct pnode *left, const struct pnode *right,
                             const struct pnode *n, plan_off *out, struct err *err)
{
    *out = 0;
    return n->n_terms ? emit_program(p, left, right, order_terms(p, n->terms, n->n_terms),
                                     n->n_terms, true, out, err)
                      : 0;
}

static int column_of(const struct pnode *child, const struct expr *e, uint32_t *out,
                     struct err *err)
{
    int32_t at = node_find(child, e);
    if (bug_if(at < 0, err))
        return err->code;
    *out = (uint32_t)at;
    return 0;
}

static int emit_columns(struct planner *p, const struct pnode *child, struct expr *const *exprs,
                        uint32_t n, struct plan_list *out, struct err *err)
{
    uint32_t *items = arena_array(p->arena, uint32_t, n + 1);
    for (uint32_t i = 0; i < n; i++) {
        int rc = column_of(child, exprs[i], &items[i], err);
        if (rc)
            return rc;
    }
    *out = plan_put_list(&p->pb, items, n);
    return 0;
}

static int emit_sort_keys(struct planner *p, const struct pnode *child,
                          const struct expr_order *keys, uint32_t n, struct plan_list *out,
                          struct err *err)
{
    uint32_t *items = arena_array(p->arena, uint32_t, n + 1);
    for (uint32_t i = 0; i < n; i++) {
        uint32_t column = 0;
        int rc = column_of(child, keys[i].expr, &column, err);
        if (rc)
            return rc;
        struct plan_sort_key k = {.column = (uint16_t)column,
                                  .desc = keys[i].desc,
                                  .nulls_first = keys[i].nulls_first,
                                  .type_oid = keys[i].expr->type,
                                  .collation = keys[i].expr->collation};
        items[i] = plan_put(&p->pb, &k, sizeof k);
    }
    *out = plan_put_list(&p->pb, items, n);
    return 0;
}

struct plan_list emit_key_parts(struct planner *p, const struct cat_relation *r,
                                const struct cat_index *index)
{
    struct phys_part *parts;
    uint32_t n = phys_key(r, index, p->arena, &parts),
             *items = arena_array(p->arena, uint32_t, n + 1);
    for (uint32_t i = 0; i < n; i++) {
        uint32_t size_bytes;
        struct plan_key_part *k = phys_describe_part(p->b->view, &parts[i], p->arena, &size_bytes);
        int32_t at = parts[i].attnum ? row_position(r, parts[i].attnum)
                                     : (int32_t)(PLAN_EXPR_PART + parts[i].expr);
        k->column = (uint16_t)at;
        items[i] = plan_put(&p->pb, k, size_bytes);
    }
    return plan_put_list(&p->pb, items, n);
}

/* ---- scans ---- */

/* A scan may ignore an error in its keys and leave it to the filter, unless they have effects. */
static bool may_ignore_errors(const struct pnode *n)
{
    for (uint32_t i = 0; i < n->n_spans; i++) {
        const struct pspan *s = &n->spans[i];
        uint32_t traits = (s->low ? expr_traits(s->low) : 0) | (s->high ? expr_traits(s->high) : 0);
        for (uint32_t k = 0; k < s->n_eq; k++)
            traits |= s->eq[k] ? expr_traits(s->eq[k]) : 0;
        if (traits & EXPR_HAS_VOLATILE)
            return false;
    }
    return true;
}

static int emit_spans(struct planner *p, const struct pnode *n, struct plan_list *out,
                      struct err *err)
{
    uint32_t *items = arena_array(p->arena, uint32_t, n->n_spans + 1);
    uint32_t n_items = 0;
    bool ignores_errors = !n->n_terms || may_ignore_errors(n);
    for (uint32_t i = 0; i < n->n_spans;) {
        struct pspan merged, *s = &merged;
        i += span_array_merge(p, n, i, s);
        struct plan_span span = {.low_incl = s->low_incl,
                                 .high_incl = s->high_incl,
                                 .may_fail = s->may_fail && ignores_errors,
                                 .each = (uint16_t)s->each,
                                 .low_form = s->low_form,
                                 .high_form = s->high_form};
        uint32_t *eq = arena_array(p->arena, uint32_t, s->n_eq + 1);
        int rc = 0;
        for (uint32_t k = 0; rc == 0 && k < s->n_eq; k++)
            rc = emit_one(p, NULL, s->eq[k], &eq[k], err);
        span.eq = plan_put_list(&p->pb, eq, s->n_eq);
        if (rc == 0)
            rc = emit_one(p, NULL, s->low, &span.low, err);
        if (rc == 0)
            rc = emit_one(p, NULL, s->high, &span.high, err);
        if (rc)
            return rc;
        items[n_items++] = plan_put(&p->pb, &span, sizeof span);
    }
    *out = plan_put_list(&p->pb, items, n_items);
    return 0;
}

static int emit_tests(struct planner *p, const struct pnode *n, struct plan_list *out,
                      struct err *err)
{
    uint32_t *items = arena_array(p->arena, uint32_t, n->n_tests + 1);
    for (uint32_t i = 0; i < n->n_tests; i++) {
        const struct ptest *test = &n->tests[i];
        struct plan_test t = {.column_id = test->column_id, .op = test->op, .mode = test->mode};
        int rc = emit_one(p, NULL, test->value, &t.value, err);
        if (!rc && test->guard)
            rc = emit_program(p, n->own ? n->own : n, NULL, &test->guard, 1, true, &t.guard, err);
        if (rc)
            return rc;
        items[i] = plan_put(&p->pb, &t, sizeof t);
    }
    *out = plan_put_list(&p->pb, items, n->n_tests);
    return 0;
}

static int emit_scan(struct planner *p, struct pnode *n, plan_off *out, struct err *err)
{
    struct plan_scan s = {.ordered = n->ordered,
                          .reverse = n->reverse,
                          .with_key = n->with_key,
                          .lock = n->lock,
                          .wait = n->wait,
                          .reads_all_shards = n->reads_all_shards,
                          .locks = n->lock != 0};
    emit_base(p, n, NULL, &s.op);
    s.schema = (uint16_t)emit_schema(p, n->schema);
    s.columns = emit_column_ids(p, n, &s.op);
    s.key = emit_key_parts(p, n->rel->object->relation,
                           n->index && !n->index->primary ? n->index : NULL);
    s.table_oid = n->rel->object->oid;
    s.index_oid = n->index ? n->index->oid : 0;
    int rc = emit_spans(p, n, &s.spans, err);
    if (rc == 0)
        rc = emit_tests(p, n, &s.tests, err);
    if (rc == 0)
        rc = emit_filter_terms(p, n->own ? n->own : n, NULL, n, &s.filter, err);
    if (rc == 0)
        *out = plan_put(&p->pb, &s, sizeof s);
    return rc;
}

static int emit_catalog_scan(struct planner *p, struct pnode *n, plan_off *out, struct err *err)
{
    struct plan_catalog_scan s = {.table_oid = n->rel->object->oid};
    p->uses_session = true;
    emit_base(p, n, NULL, &s.op);
    s.attnums = plan_put_list(&p->pb, n->ids, n->n_ids);
    int rc = emit_filter_terms(p, n->own ? n->own : n, NULL, n, &s.filter, err);
    plan_off *keys[] = {[SYSTEM_KEY_OBJECT] = &s.object,
                        [SYSTEM_KEY_NAME] = &s.name,
                        [SYSTEM_KEY_SCHEMA] = &s.schema};
    for (int key = SYSTEM_KEY_OBJECT; rc == 0 && n->catalog_keys && key < SYSTEM_KEY_COUNT; key++)
        if (n->catalog_keys[key])
            rc = emit_one(p, NULL, n->catalog_keys[key], keys[key], err);
    if (rc == 0)
        *out = plan_put(&p->pb, &s, sizeof s);
    return rc;
}

/* Emits one cell of a VALUES list. `scratch` is reused from cell to cell. */
static int emit_cell(struct planner *p, struct expr *e, struct buf *scratch, plan_off *out,
                     struct err *err)
{
    scratch->len = 0;
    if (!e || !OPTIMIZATION(values_leaf_cells) || !expr_leaf_write(e, scratch))
        return emit_one(p, NULL, e, out, err);
    *out = plan_put(&p->pb, scratch->data, (uint32_t)scratch->len) + PLAN_CELL_IS_LEAF;
    int rc = compute_check(2, err);
    return rc ? rc : mem_check(p->arena->account, err);
}

static bool find_varying_subquery(const struct expr *e, void *is_constant, bool *stop)
{
    if (e->op == EXPR_SUBQUERY && (e->sub & EXPR_SUB_VARIES))
        *(bool *)is_constant = false;
    return true;
}

static int emit_values(struct planner *p, struct pnode *n, plan_off *out, struct err *err)
{
    struct plan_values v = {.n_rows = n->n_rows, .once = n->rel != NULL};
    uint32_t total = n->n_rows * n->n_outs, *items = arena_array(p->arena, uint32_t, total + 1);
    emit_base(p, n, NULL, &v.op);
    for (uint32_t i = 0; v.once && i < n->rel->n_args; i++)
        expr_walk(n->rel->args[i], find_varying_subquery, &v.once);
    struct buf scratch = {0};
    int rc = 0;
    for (uint32_t i = 0; i < total && !rc; i++)
        rc = emit_cell(p, n->rows_exprs[i], &scratch, &items[i], err);
    buf_done(&scratch);
    if (rc)
        return rc;
    v.cells = plan_put_list(&p->pb, items, total);
    *out = plan_put(&p->pb, &v, sizeof v);
    return 0;
}

static int emit_foreign_scan(struct planner *p, struct pnode *n, plan_off *out, struct err *err)
{
    struct plan_foreign_scan s = {.table_oid = n->rel->object->oid,
                                  .role = n->rel->access ? n->rel->access->role : 0};
    struct foreign_text text = {0};
    p->uses_session = true;
    emit_base(p, n, NULL, &s.op);
    foreign_scan_write(p, n, &text);
    s.query = plan_put_str(&p->pb, buf_text(&text.sql));
    buf_done(&text.sql);
    uint32_t *programs = arena_array(p->arena, uint32_t, text.param_count + 1);
    uint32_t *types = arena_array(p->arena, uint32_t, text.param_count + 1);
    for (uint32_t i = 0; i < text.param_count; i++) {
        types[i] = text.params[i]->type;
        if (emit_one(p, NULL, text.params[i], &programs[i], err))
            return err->code;
    }
    s.attnums = plan_put_list(&p->pb, n->ids, n->n_ids);
    s.params = plan_put_list(&p->pb, programs, text.param_count);
    s.param_types = plan_put_list(&p->pb, types, text.param_count);
    *out = plan_put(&p->pb, &s, sizeof s);
    return 0;
}

static int emit_function_scan(struct planner *p, struct pnode *n, plan_off *out, struct err *err)
{
    struct plan_function_scan f = {.func_oid = n->rel->func, .ordinality = n->rel->ordinality};
    uint32_t *items = arena_array(p->arena, uint32_t, n->rel->n_args + 1);
    emit_base(p, n, NULL, &f.op);
    for (uint32_t i = 0; i < n->rel->n_args; i++) {
        int rc = emit_one(p, NULL, n->rel->args[i], &items[i], err);
        if (rc)
            return rc;
    }
    f.args = plan_put_list(&p->pb, items, n->rel->n_args);
    *out = plan_put(&p->pb, &f, sizeof f);
    return 0;
}

/* ---- one input ---- */

static int emit_filter(struct planner *p, struct pnode *n, const plan_off *kids, plan_off *out,
                       struct err *err)
{
    struct plan_filter f = {.once = is_one_time_filter(n)};
    emit_base(p, n, kids, &f.op);
    /* Asked before there are rows, it takes nothing from its child's columns, be it $outer0. */
    int rc = emit_filter_terms(p, f.once ? NULL : n->child[0], NULL, n, &f.program, err);
    if (rc == 0)
        *out = plan_put(&p->pb, &f, sizeof f);
    return rc;
}

static int emit_project(struct planner *p, struct pnode *n, const plan_off *kids, plan_off *out,
                        struct err *err)
{
    struct plan_project pr = {{0}, {0}};
    uint32_t *items = arena_array(p->arena, uint32_t, n->n_outs + 1);
    emit_base(p, n, kids, &pr.op);
    for (uint32_t i = 0; i < n->n_outs; i++) {
        int rc = emit_one(p, n->child[0], n->defs[i], &items[i], err);
        if (rc)
            return rc;
    }
    pr.programs = plan_put_list(&p->pb, items, n->n_outs);
    *out = plan_put(&p->pb, &pr, sizeof pr);
    return 0;
}

static int emit_project_set(struct planner *p, struct pnode *n, const plan_off *kids, plan_off *out,
                            struct err *err)
{
    struct plan_project_set s = {{0}, {0}, {0}, {0}};
    uint32_t *programs = arena_array(p->arena, uint32_t, n->n_outs + 1),
             *srf = arena_array(p->arena, uint32_t, n->n_outs + 1);
    uint32_t *args = arena_array(p->arena, uint32_t, n->n_outs + 1);
    emit_base(p, n, kids, &s.op);
    for (uint32_t i = 0; i < n->n_outs; i++) {
        const struct expr *e = n->defs[i];
        int rc = 0;
        if (e->op == EXPR_SRF && node_find(n->child[0], e) < 0) {
            uint32_t *items = arena_array(p->arena, uint32_t, e->n_args + 1);
            for (uint32_t k = 0; rc == 0 && k < e->n_args; k++)
                rc = emit_one(p, n->child[0], e->args[k], &items[k], err);
            struct plan_list list = plan_put_list(&p->pb, items, e->n_args);
            args[i] = plan_put(&p->pb, &list, sizeof list);
            srf[i] = e->func;
        } else {
            rc = emit_one(p, n->child[0], n->defs[i], &programs[i], err);
        }
        if (rc)
            return rc;
    }
    s.programs = plan_put_list(&p->pb, programs, n->n_outs);
    s.srf = plan_put_list(&p->pb, srf, n->n_outs);
    s.srf_args = plan_put_list(&p->pb, args, n->n_outs);
    *out = plan_put(&p->pb, &s, sizeof s);
    return 0;
}

static int emit_sort(struct planner *p, struct pnode *n, const plan_off *kids, plan_off *out,
                     struct err *err)
{
    struct plan_sort s = {{0}, {0}, 0, 0};
    emit_base(p, n, kids, &s.op);
    int rc = emit_sort_keys(p, n->child[0], n->sort, n->n_sort, &s.keys, err);
    if (rc == 0)
        rc = emit_one(p, NULL, n->limit, &s.limit, err);
    if (rc == 0 && n->limit)
        rc = emit_one(p, NULL, n->offset, &s.offset, err);
    if (rc == 0)
        *out = plan_put(&p->pb, &s, sizeof s);
    return rc;
}

static int emit_limit(struct planner *p, struct pnode *n, const plan_off *kids, plan_off *out,
                      struct err *err)
{
    struct plan_limit l = {
        .with_ties = n->with_ties, .by_runs = n->by_runs, .per_group = n->per_group};
    emit_base(p, n, kids, &l.op);
    int rc = emit_one(p, NULL, n->limit, &l.limit, err);
    if (rc == 0)
        rc = emit_one(p, NULL, n->offset, &l.offset, err);
    if (rc == 0 && n->with_ties)
        rc = emit_sort_keys(p, n->child[0], n->sort, n->n_sort, &l.ties, err);
    if (rc == 0)
        *out = plan_put(&p->pb, &l, sizeof l);
    return rc;
}

static int emit_distinct(struct planner *p, struct pnode *n, const plan_off *kids, plan_off *out,
                         struct err *err)
{
    struct plan_distinct d = {.ordered = n->ordered};
    emit_base(p, n, kids, &d.op);
    int rc = emit_columns(p, n->child[0], n->group, n->n_group, &d.columns, err);
    if (rc == 0)
        *out = plan_put(&p->pb, &d, sizeof d);
    return rc;
}

static int emit_agg_call(struct planner *p, const struct pnode *n, const struct expr *e,
                         uint8_t mode, uint32_t state_column, plan_off *out, struct err *err)
{
    struct plan_agg_call c = {
        .agg_oid = e->func, .distinct = e->agg->distinct, .type_oid = e->type, .typmod = e->typmod};
    const struct pnode *child = n->child[0];
    int rc = 0;
    if (mode == PLAN_AGG_FINAL) {
        c.args = plan_put_list(&p->pb, &state_column, 1);
    } else {
        rc = emit_columns(p, child, e->args, e->n_args, &c.args, err);
        if (rc == 0 && e->agg->filter)
            rc = emit_program(p, child, NULL, &e->agg->filter, 1, true, &c.filter, err);
        if (rc == 0 && n->own_order)
            rc = emit_sort_keys(p, child, e->agg->order, e->agg->n_order, &c.order, err);
    }
    if (rc == 0)
        *out = plan_put(&p->pb, &c, sizeof c);
    return rc;
}

static int emit_aggregate_mode(struct planner *p, struct pnode *n, const plan_off *kids,
                               uint8_t mode, plan_off *out, struct err *err)
{
    struct plan_aggregate a = {.mode = mode, .grouping_column = n->grouping != NULL};
    uint32_t *items = arena_array(p->arena, uint32_t, n->n_calls + n->n_sets + 1);
    int rc = 0;
    emit_base(p, n, kids, &a.op);
    if (mode == PLAN_AGG_PARTIAL) {
        struct plan_col *cols = arena_array(p->arena, struct plan_col, n->n_outs + 1);
        for (uint32_t i = 0; i < n->n_outs; i++)
            cols[i] = i < n->n_group ? emit_col(p, n->outs[i])
                                     : (struct plan_col){.type_oid = TYPE_BYTEA,
                                                         .typmod = -1,
                                                         .kind = PHYS_BYTES,
                                                         .dec_scale = -1};
        a.op.cols = plan_put(&p->pb, cols, n->n_outs * (uint32_t)sizeof *cols);
    }
    if (mode == PLAN_AGG_FINAL) {
        uint32_t *groups = arena_array(p->arena, uint32_t, n->n_group + 1);
        for (uint32_t i = 0; i < n->n_group; i++)
            groups[i] = i;
        a.groups = plan_put_list(&p->pb, groups, n->n_group);
    } else {
        rc = emit_columns(p, n->child[0], n->group, n->n_group, &a.groups, err);
    }
    if (rc == 0 && n->n_sort)
        rc = emit_sort_keys(p, n->child[0], n->sort, n->n_sort, &a.order, err);
    for (uint32_t i = 0; rc == 0 && i < n->n_calls; i++)
        rc = emit_agg_call(p, n, n->calls[i], mode, n->n_group + i, &items[i], err);
    a.calls = plan_put_list(&p->pb, items, n->n_calls);
    for (uint32_t i = 0; rc == 0 && i < n->n_sets; i++) {
        struct plan_list set = plan_put_list(&p->pb, n->sets[i].items, n->sets[i].n);
        items[i] = plan_put(&p->pb, &set, sizeof set);
    }
    a.sets = plan_put_list(&p->pb, items, n->n_sets);
    if (rc == 0)
        *out = plan_put(&p->pb, &a, sizeof a);
    return rc;
}

static int emit_range(const struct pnode *child, const struct window_spec *w,
                      struct plan_window_call *c, struct err *err)
{
    int rc = column_of(child, w->range_key, &c->range_key, err);
    if (rc == 0 && w->range_start)
        rc = column_of(child, w->range_start, &c->range_start, err);
    if (rc == 0 && w->range_end)
        rc = column_of(child, w->range_end, &c->range_end, err);
    return rc;
}

static int emit_window(struct planner *p, struct pnode *n, const plan_off *kids, plan_off *out,
                       struct err *err)
{
    struct plan_window w = {0};
    uint32_t *items = arena_array(p->arena, uint32_t, n->n_calls + 1);
    emit_base(p, n, kids, &w.op);
    int rc = emit_sort_keys(p, n->child[0], n->sort, n->n_partition, &w.partition, err);
    if (rc == 0)
        rc = emit_sort_keys(p, n->child[0], n->sort + n->n_partition, n->n_sort - n->n_partition,
                            &w.order, err);
    for (uint32_t i = 0; rc == 0 && i < n->n_calls; i++) {
        const struct expr *e = n->calls[i];
        struct plan_window_call c = {.func_oid = e->func,
                                     .is_aggregate = func_info(e->func)->kind == 'a',
                                     .type_oid = e->type,
                                     .typmod = e->typmod,
                                     .frame_mode = n->window->frame_mode,
                                     .start_kind = n->window->start_kind,
                                     .end_kind = n->window->end_kind,
                                     .exclude = n->window->exclude};
        rc = emit_columns(p, n->child[0], e->args, e->n_args, &c.args, err);
        if (rc == 0 && e->agg->filter)
            rc = emit_program(p, n->child[0], NULL, &e->agg->filter, 1, true, &c.filter, err);
        if (rc == 0)
            rc = emit_one(p, NULL, n->window->start_offset, &c.start_offset, err);
        if (rc == 0)
            rc = emit_one(p, NULL, n->window->end_offset, &c.end_offset, err);
        if (rc == 0 && n->window->range_key)
            rc = emit_range(n->child[0], n->window, &c, err);
        items[i] = plan_put(&p->pb, &c, sizeof c);
    }
    w.calls = plan_put_list(&p->pb, items, n->n_calls);
    if (rc == 0)
        rc = emit_one(p, NULL, n->limit, &w.rank_max, err);
    if (rc == 0)
        *out = plan_put(&p->pb, &w, sizeof w);
    return rc;
}

/* ---- joins ---- */

static int emit_hash_join(struct planner *p, struct pnode *n, const plan_off *kids, plan_off *out,
                          struct err *err)
{
    struct plan_hash_join j = {
        .join_type = n->join_type, .null_aware = n->null_aware, .keeps_order = n->ordered};
    emit_base(p, n, kids, &j.op);
    int rc = emit_columns(p, n->child[0], n->left_keys, n->n_keys, &j.left_keys, err);
    if (rc == 0)
        rc = emit_columns(p, n->child[1], n->right_keys, n->n_keys, &j.right_keys, err);
    if (rc == 0)
        rc = emit_filter_terms(p, n->child[0], n->child[1], n, &j.residual, err);
    if (rc == 0)
        rc = emit_join_range(p, n, &j.range, err);
    if (rc == 0)
        rc = emit_join_operands(p, n, &j.operands, err);
    if (rc == 0)
        *out = plan_put(&p->pb, &j, sizeof j);
    return rc;
}

static int emit_nested_join(struct planner *p, struct pnode *n, const plan_off *kids, plan_off *out,
                            struct err *err)
{
    struct plan_nested_join j = {.join_type = n->join_type, .null_aware = n->null_aware};
    emit_base(p, n, kids, &j.op);
    int rc = emit_join_range(p, n, &j.range, err);
    if (rc)
        return rc;
    bool searches = j.range.bounds->type_oid || j.range.keys.n;
    j.keeps_order = searches && n->join_type == PLAN_JOIN_INNER && (n->ordered || n->n_order);
    if (n->null_aware && n->n_terms) {
        /* NOT IN: the condition's null matters, so it is a value, not a filter. */
        struct expr *all = expr_and(p->arena, n->terms, n->n_terms);
        rc = emit_program(p, n->child[0], n->child[1], &all, 1, false, &j.condition, err);
    } else {
        rc = emit_filter_terms(p, n->child[0], n->child[1], n, &j.condition, err);
    }
    if (rc == 0)
        rc = emit_join_operands(p, n, &j.operands, err);
    if (rc == 0)
        *out = plan_put(&p->pb, &j, sizeof j);
    return rc;
}

static void emit_table_key(struct planner *p, const struct cat_relation *r,
                           struct plan_lookup_join *j)
{
    struct phys_part *parts;
    uint32_t n = phys_key(r, NULL, p->arena, &parts), *ids = arena_array(p->arena, uint32_t, n);
    for (uint32_t k = 0; k < n; k++)
        ids[k] = (uint32_t)parts[k].attnum;
    j->table_schema = (uint16_t)emit_schema(p, r->schema);
    j->table_key = emit_key_parts(p, r, NULL);
    j->table_key_ids = plan_put_list(&p->pb, ids, n);
}

static int emit_lookup_join(struct planner *p, struct pnode *n, const plan_off *kids, plan_off *out,
                            struct err *err)
{
    struct plan_lookup_join j = {
        .join_type = n->join_type, .full_key = n->full_key, .with_key = n->with_key};
    uint32_t *keys = arena_array(p->arena, uint32_t, n->n_keys + 1);
    emit_base(p, n, kids, &j.op);
    j.schema = (uint16_t)emit_schema(p, n->schema);
    j.columns = emit_column_ids(p, n, &j.op);
    j.key = emit_key_parts(p, n->rel->object->relation,
                           n->index && !n->index->primary ? n->index : NULL);
    j.table_oid = n->rel->object->oid;
    j.index_oid = n->index ? n->index->oid : 0;
    if (n->through)
        emit_table_key(p, n->rel->object->relation, &j);
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < n->n_keys; i++)
        rc = emit_one(p, n->child[0], n->left_keys[i], &keys[i], err);
    j.key_programs = plan_put_list(&p->pb, keys, n->n_keys);
    struct pnode right = {.outs = n->rows_exprs, .n_outs = n->n_rows};
    if (rc == 0)
        rc = emit_filter_terms(p, n->child[0], &right, n, &j.residual, err);
    if (rc == 0)
        *out = plan_put(&p->pb, &j, sizeof j);
    return rc;
}

/* Do outer values come again, and give the same rows? The inner plan is emitted by now. */
static bool is_worth_a_memo(struct planner *p, const struct pnode *n)
{
    enum { ROWS_LEAST = 20, INNER_LEAST_US = 3 };
    double rows = n->child[0]->rows;
    if (p->is_volatile || p->writes ||
        (n->join_type != PLAN_JOIN_INNER && n->join_type != PLAN_JOIN_LEFT))
        return false;
    for (uint32_t i = 0; i < p->b->n_rels; i++) {
        const struct rel *rel = p->b->rels[i];
        if (rel && rel->kind == REL_FUNCTION && rel->func &&
            func_info(rel->func)->volatility == 'v')
            return false;
    }
    struct expr **from = arena_array(p->arena, struct expr *, n->n_params + 1);
    for (uint32_t i = 0; i < n->n_params; i++)
        from[i] = n->params[i].from;
    /* The outer rows may be misjudged, and a few rows of a long run are cheap to keep. */
    const double kept_row_us = 0.2;
    const struct pnode *inner = n->child[1];
    bool is_expensive = inner->cost >= (double)OPTIMIZATION(lateral_memo_cost_us) &&
                        inner->cost >= inner->rows * kept_row_us;
    return OPTIMIZATION_CHOOSES(
        lateral_memo, is_expensive || (rows >= ROWS_LEAST && inner->cost >= INNER_LEAST_US &&
                                       exprs_distinct(p, from, n->n_params, rows) < rows / 2));
}

static int emit_apply(struct planner *p, struct pnode *n, const plan_off *kids, plan_off *out,
                      struct err *err)
{
    struct plan_apply a = {.join_type = n->join_type,
                           .memoise = is_worth_a_memo(p, n),
                           .takes_first = n->takes_first,
                           .repeats = n->repeats};
    const struct query *lateral = lateral_query(p, n);
    uint32_t *slots = arena_array(p->arena, uint32_t, n->n_params + 1),
             *from = arena_array(p->arena, uint32_t, n->n_params + 1);
    emit_base(p, n, kids, &a.op);
    int rc = lateral ? emit_subquery_batch(p, lateral, false, n->child[0]->rows, &a.many,
                                           &a.repeats, err)
                     : 0;
    if (rc == 0 && !a.many)
        rc = emit_grouped(p, group_apply(p, n), &a.many, err);
    if (rc == 0 && n->n_sort)
        rc = emit_sort_keys(p, n->child[1], n->sort, n->n_sort, &a.order, err);
    for (uint32_t i = 0; rc == 0 && i < n->n_params; i++) {
        slots[i] = n->params[i].slot;
        rc = column_of(n->child[0], n->params[i].from, &from[i], err);
    }
    a.outer = plan_put_list(&p->pb, slots, n->n_params);
    a.outer_from = plan_put_list(&p->pb, from, n->n_params);
    if (rc == 0)
        rc = emit_filter_terms(p, n->child[0], n->child[1], n, &a.condition, err);
    if (rc == 0)
        *out = plan_put(&p->pb, &a, sizeof a);
    return rc;
}

static int emit_kept(struct planner *p, struct pnode *n, const plan_off *kids, plan_off *out,
                     struct err *err)
{
    struct plan_kept k = {{0}};
    uint32_t *keys = arena_array(p->arena, uint32_t, n->n_keys);
    emit_base(p, n, kids, &k.op);
    int rc = emit_columns(p, n->child[0], n->left_keys, n->n_keys, &k.columns, err);
    for (uint32_t i = 0; rc == 0 && i < n->n_keys; i++)
        rc = emit_one(p, NULL, n->right_keys[i], &keys[i], err);
    k.keys = plan_put_list(&p->pb, keys, n->n_keys);
    if (rc == 0)
        rc = emit_filter_terms(p, n->child[1], NULL, n, &k.filter, err);
    if (rc == 0)
        rc = emit_join_range(p, n, &k.range, err);
    if (rc == 0)
        *out = plan_put(&p->pb, &k, sizeof k);
    return rc;
}

static int emit_slot_op(struct planner *p, struct pnode *n, const plan_off *kids, uint64_t inputs,
                        plan_off *out)
{
    struct plan_recursive r = {.slot = (uint16_t)n->slot, .distinct = n->distinct};
    struct plan_with w = {
        .slot = (uint16_t)n->slot, .varies = n->varies, .writes = n->query != NULL};
    struct plan_cte_scan c = {.slot = (uint16_t)n->slot};
    emit_base(p, n, kids, &r.op);
    w.op = c.op = r.op;
    w.inputs = n->varies && n->keeps_rows ? inputs : 0;
    if (n->kind == PLAN_OP_CTE_SCAN)
        p->inputs_read |= plan_input(PLAN_INPUT_WITH, n->slot) |
                          (p->recursion_depth ? plan_input(PLAN_INPUT_WORKING_TABLE, n->slot) : 0);
    *out = n->kind == PLAN_OP_RECURSIVE ? plan_put(&p->pb, &r, sizeof r)
           : n->kind == PLAN_OP_WITH    ? plan_put(&p->pb, &w, sizeof w)
                                        : plan_put(&p->pb, &c, sizeof c);
    return 0;
}

static plan_off emit_without_programs(struct planner *p, struct pnode *n, const plan_off *kids)
{
    struct plan_append a = {{0}};
    emit_base(p, n, kids, &a.op);
    struct plan_setop s = {.op = a.op, .setop = n->setop};
    return n->kind == PLAN_OP_SETOP ? plan_put(&p->pb, &s, sizeof s)
                                    : plan_put(&p->pb, &a, sizeof a);
}

static int emit_either(struct planner *p, struct pnode *n, const plan_off *kids, plan_off *out,
                       struct err *err)
{
    struct plan_either e = {.entries_max = n->entries_max, .trial_share = n->trial_share};
    emit_base(p, n, kids, &e.op);
    if (emit_one(p, NULL, n->n_terms ? n->terms[0] : NULL, &e.switch_program, err))
        return err->code;
    *out = plan_put(&p->pb, &e, sizeof e);
    return 0;
}

static int emit_merge_append(struct planner *p, struct pnode *n, const plan_off *kids,
                             plan_off *out, struct err *err)
{
    struct plan_merge_append m = {{0}};
    emit_base(p, n, kids, &m.op);
    if (emit_sort_keys(p, n->child[0], n->sort, n->n_sort, &m.keys, err))
        return err->code;
    *out = plan_put(&p->pb, &m, sizeof m);
    return 0;
}

/* ---- dispatch ---- */

static int emit_children(struct planner *p, struct pnode *n, plan_off *kids, uint64_t *inputs,
                         struct err *err)
{
    for (int i = 0; i < 2; i++) {
        if (!n->child[i])
            continue;
        uint32_t before = p->pipeline;
        if (cost_is_breaker(n->kind, i))
            p->pipeline = p->n_pipelines++;
        p->recursion_depth += n->kind == PLAN_OP_RECURSIVE;
        uint64_t read_before = p->inputs_read;
        p->inputs_read = 0;
        int rc = emit_node(p, n->child[i], &kids[i], err);
        inputs[i] = p->inputs_read;
        p->inputs_read |= read_before;
        p->recursion_depth -= n->kind == PLAN_OP_RECURSIVE;
        p->pipeline = before;
        if (rc)
            return rc;
    }
    return 0;
}

static int emit_plain(struct planner *p, struct pnode *n, plan_off *out, struct err *err)
{
    plan_off kids[2] = {0, 0};
    uint64_t inputs[2] = {0, 0};
    n = foreign_scan_push_limit(p, row_hints_block_key_filter(p, n));
    n = foreign_tree_push(p, n);
    n = lift_lateral_filter(p, n);
    int rc = emit_children(p, n, kids, inputs, err);
    if (rc)
        return rc;
    switch (n->kind) {
    case PLAN_OP_SCAN:
        return emit_scan(p, n, out, err);
    case PLAN_OP_VECTOR_SCAN:
        return emit_vector_scan(p, n, kids, out, err);
    case PLAN_OP_KEY_SCAN:
        return emit_key_scan(p, n, kids, out, err);
    case PLAN_OP_CATALOG_SCAN:
        return emit_catalog_scan(p, n, out, err);
    case PLAN_OP_FOREIGN_SCAN:
        return emit_foreign_scan(p, n, out, err);
    case PLAN_OP_VALUES:
        return emit_values(p, n, out, err);
    case PLAN_OP_FUNCTION_SCAN:
        return emit_function_scan(p, n, out, err);
    case PLAN_OP_FILTER:
        return emit_filter(p, n, kids, out, err);
    case PLAN_OP_PROJECT:
        return emit_project(p, n, kids, out, err);
    case PLAN_OP_PROJECT_SET:
        return emit_project_set(p, n, kids, out, err);
    case PLAN_OP_SORT:
        return emit_sort(p, n, kids, out, err);
    case PLAN_OP_LIMIT:
        return emit_limit(p, n, kids, out, err);
    case PLAN_OP_DISTINCT:
        return emit_distinct(p, n, kids, out, err);
    case PLAN_OP_AGGREGATE:
        return emit_aggregate_mode(p, n, kids, n->agg_mode, out, err);
    case PLAN_OP_WINDOW:
        return emit_window(p, n, kids, out, err);
    case PLAN_OP_HASH_JOIN:
        return emit_hash_join(p, n, kids, out, err);
    case PLAN_OP_NESTED_JOIN:
        return emit_nested_join(p, n, kids, out, err);
    case PLAN_OP_LOOKUP_JOIN:
        return emit_lookup_join(p, n, kids, out, err);
    case PLAN_OP_APPLY:
        return emit_apply(p, n, kids, out, err);
    case PLAN_OP_KEPT:
        return emit_kept(p, n, kids, out, err);
    case PLAN_OP_WITH:
    case PLAN_OP_CTE_SCAN:
    case PLAN_OP_RECURSIVE:
        return emit_slot_op(p, n, kids, inputs[0], out);
    case PLAN_OP_MERGE_APPEND:
        return emit_merge_append(p, n, kids, out, err);
    case PLAN_OP_EITHER:
        return emit_either(p, n, kids, out, err);
    case PLAN_OP_APPEND:
    case PLAN_OP_SOURCE:
    case PLAN_OP_SETOP:
        *out = emit_without_programs(p, n, kids);
        return 0;
    default:
        return emit_dml(p, n, kids[0], out, err);
    }
}

int emit_node(struct planner *p, struct pnode *n, plan_off *out, struct err *err)
{
    struct plan_list merge = {0};
    if (p->opt->remote && !p->in_fragment && OPTIMIZATION(remote_fragments))
        n = distribute_scan(p, n);
    if (n->kind != PLAN_OP_EXCHANGE) {
        uint32_t first_subplan = p->n_subplans;
        if (emit_plain(p, n, out, err))
            return err->code;
        if (p->opt->for_cursor || p->opt->for_loop)
            emit_subplan_owner(p, first_subplan, *out);
        return 0;
    }
    if (n->exchange->kind == PLAN_EXCHANGE_GATHER &&
        emit_sort_keys(p, n, n->order, n->n_order, &merge, err))
        return err->code;
    return emit_exchange(p, n, merge, out, err);
}

/* ---- the whole ---- */

static struct plan_list emit_result_columns(struct planner *p, const struct target *targets,
                                            uint32_t n)
{
    uint32_t *items = arena_array(p->arena, uint32_t, n + 1), count = 0;
    for (uint32_t i = 0; i < n; i++) {
        if (targets[i].junk)
            continue;
        struct plan_result_column c = {.name = plan_put_str(&p->pb, targets[i].name),
                                       .type_oid = targets[i].expr->type,
                                       .typmod = targets[i].expr->typmod,
                                       .table_oid = targets[i].table_oid,
                                       .attnum = targets[i].attnum,
                                       .domain = targets[i].domain,
                                       .collation = targets[i].collation};
        items[count++] = plan_put(&p->pb, &c, sizeof c);
    }
    return plan_put_list(&p->pb, items, count);
}

static struct plan_list emit_schemas(struct planner *p)
{
    uint32_t *items = arena_array(p->arena, uint32_t, p->n_schemas + 1);
    for (uint32_t i = 0; i < p->n_schemas; i++) {
        struct buf bytes;
        buf_init(&bytes);
        kv_schema_encode(p->schemas[i], &bytes);
        plan_unread_encode(value_needs_find_unread(p, p->schemas[i]), &bytes);
        if (p->are_only_checked[i])
            buf_put_u8(&bytes, PLAN_ONLY_CHECKED_MARK);
        struct plan_bytes b = {.len = (uint32_t)bytes.len,
                               .at = plan_put(&p->pb, bytes.data, (uint32_t)bytes.len)};
        items[i] = plan_put(&p->pb, &b, sizeof b);
        buf_done(&bytes);
    }
    return plan_put_list(&p->pb, items, p->n_schemas);
}

int emit_plan(struct planner *p, struct query *q, struct pnode *root, struct plan *out,
              struct err *err)
{
    plan_builder_init(&p->pb, p->arena);
    p->n_pipelines = 1;
    p->fragments = bind_grow(p->b, p->fragments, 0, &p->cap_fragments, sizeof *p->fragments);
    p->n_fragments = 1;
    struct plan_fragment f = {.place = -1};
    root = distribute_plan(p, root, true);
    birth_order_choose(p, root, INTEREST_ORDER);
    int rc = emit_node(p, root, &f.root, err);
    if (rc)
        return rc;
    if (p->n_ops > UINT16_MAX || p->n_pipelines > UINT16_MAX || p->n_schemas > UINT16_MAX ||
        p->b->n_ctes > UINT16_MAX)
        return err_set(err, ERR_STATEMENT_TOO_COMPLEX,
                       "the statement's plan has too many operators");
    p->fragments[0] = plan_put(&p->pb, &f, sizeof f);
    bool dml = q->command != PLAN_SELECT;
    struct plan_header h = {.command = q->command,
                            .catalog_version = catalog_version(p->opt->view->catalog)};
    h.flags = (p->writes || dml ? 0 : PLAN_READ_ONLY) | (p->libraries * PLAN_FIRST_LIBRARY) |
              (!dml || q->n_returning ? PLAN_RETURNS_ROWS : 0) |
              (p->is_volatile ? PLAN_VOLATILE : 0) | (p->b->calls_stable ? PLAN_CALLS_STABLE : 0) |
              (p->reads_settings ? PLAN_READS_SETTINGS : 0) |
              (p->rechecks_settings ? PLAN_RECHECKS_SETTINGS : 0) |
              (p->b->avoids_lock_waits ? PLAN_AVOIDS_LOCK_WAITS : 0) |
              (p->b->has_current_of ? PLAN_CURRENT_OF : 0) | p->b->first_lock * PLAN_FIRST_LOCK;
    if (q->updates_settings) {
        h.command = PLAN_UPDATE;
        h.flags &= ~(uint32_t)PLAN_RETURNS_ROWS;
    }
    if (q->command == PLAN_INSERT && !q->n_returning && !p->uses_session)
        h.flags |= PLAN_PLAIN_INSERT;
    h.fragments = plan_put_list(&p->pb, p->fragments, p->n_fragments);
    h.subplans = plan_put_list(&p->pb, p->subplans, p->n_subplans);
    h.schemas = emit_schemas(p);
    h.depends = plan_put_list(&p->pb, p->b->depends, p->b->n_depends);
    h.locks = plan_put_list(&p->pb, p->b->locks, p->b->n_depends);
    h.params = plan_put_list(&p->pb, p->b->param_types, p->b->n_params);
    h.columns = dml ? emit_result_columns(p, q->returning, q->n_returning)
                    : emit_result_columns(p, q->targets, q->n_targets);
    h.n_ops = p->n_ops;
    h.n_pipelines = p->n_pipelines;
    h.n_outer = p->b->n_outer;
    h.n_ctes = p->b->n_ctes;
    h.cost_est = (float)root->cost;
    h.machine = p->opt->machine;
    return plan_finish(&p->pb, &h, p->arena, out, err);
}
