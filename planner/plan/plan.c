#include "planner/plan/plan.h"

#include <string.h>

#include "base/hash.h"
#include "base/runtime/compute.h"
#include "base/runtime/stack.h"
#include "planner/plan/plan_foreign.h"
#include "planner/plan/plan_fragment.h"
#include "planner/plan/plan_route.h"
#include "planner/plan/plan_subplan.h"
#include "planner/plan/plan_write.h"
#include "types/expr/expr.h"
#include "types/expr/leaf.h"
#include "types/type/collator.h"

/* ---- writing ---- */

void plan_builder_init(struct plan_builder *b, struct arena *arena)
{
    *b = (struct plan_builder){.arena = arena, .capacity = 4096};
    b->data = arena_zalloc(arena, b->capacity);
    b->size = (sizeof(struct plan_header) + 7) & ~7u;
}

plan_off plan_put(struct plan_builder *b, const void *bytes, uint32_t size)
{
    uint32_t at = b->size, padded = (size + 7) & ~7u;
    if (at + padded > b->capacity) {
        uint32_t capacity = b->capacity * 2;
        while (capacity < at + padded)
            capacity *= 2;
        uint8_t *bigger = arena_zalloc(b->arena, capacity);
        memcpy(bigger, b->data, at);
        b->data = bigger;
        b->capacity = capacity;
    }
    if (size)
        memcpy(b->data + at, bytes, size);
    b->size = at + padded;
    return at;
}

plan_off plan_put_str(struct plan_builder *b, const char *text)
{
    return plan_put(b, text, (uint32_t)strlen(text) + 1);
}

struct plan_list plan_put_list(struct plan_builder *b, const uint32_t *items, uint32_t n)
{
    if (n == 0)
        return (struct plan_list){0, 0};
    return (struct plan_list){n, plan_put(b, items, n * (uint32_t)sizeof *items)};
}

int plan_finish(struct plan_builder *b, const struct plan_header *header, struct arena *arena,
                struct plan *out, struct err *err)
{
    struct plan_header h = *header;
    h.magic = PLAN_MAGIC;
    h.version = PLAN_VERSION;
    h.total_bytes = b->size;
    uint8_t *data = arena_alloc(arena, b->size);
    compute_copy(data, b->data, b->size);
    memcpy(data, &h, sizeof h);
    *out = (struct plan){.data = data, .size = b->size, .hash = hash_bytes(data, b->size, 0)};
    return plan_check(out, err);
}

/* ---- checking ---- */

struct check {
    const struct plan *plan;
    const struct plan_header *head;
    struct err *err;
    uint32_t ops_left; /* each operator takes at least its struct's bytes: bounds cycles */
    bool repeats; /* what is checked may run more or less often than rows ask for it: on every node
                     that leads a shard, or once for equal parameters */
    bool volatile_there;
};

static int bad(struct check *c, const char *what)
{
    return err_set(c->err, ERR_DATA_CORRUPTED, "a plan is malformed: %s", what);
}

static bool has_range(const struct check *c, plan_off at, uint64_t bytes)
{
    return at % 8 == 0 && at >= sizeof(struct plan_header) && at <= c->plan->size &&
           bytes <= c->plan->size - at;
}

static bool has_list(const struct check *c, struct plan_list list)
{
    return list.n == 0 || has_range(c, list.at, (uint64_t)list.n * 4);
}

static const uint16_t op_bytes[PLAN_OP_COUNT] = {
#define PLAN_OP(name, struct_name) [PLAN_OP_##name] = sizeof(struct struct_name),
#include "planner/plan/plan_op.def"
#undef PLAN_OP
};

static bool has_program(struct check *c, plan_off at)
{
    if (at == 0)
        return true;
    if (!has_range(c, at, sizeof(struct plan_program)))
        return false;
    uint32_t len = plan_at(c->plan, at, struct plan_program)->len;
    if (len > c->plan->size - at - sizeof(struct plan_program))
        return false;
    struct expr_program_info info;
    if (c->repeats && expr_program_info(plan_program_code(c->plan, at, &len), len, &info))
        c->volatile_there |= (info.traits & EXPR_HAS_VOLATILE) != 0;
    return !c->volatile_there;
}

static bool has_cells(struct check *c, struct plan_list list)
{
    bool ok = has_list(c, list);
    for (uint32_t i = 0; ok && i < list.n && !compute_over(1); i++) {
        plan_off cell = plan_list_get(c->plan, list, i), at = cell - PLAN_CELL_IS_LEAF;
        if (cell & PLAN_CELL_IS_LEAF)
            ok = has_range(c, at, 0) && expr_leaf_check(c->plan->data + at, c->plan->size - at);
        else
            ok = has_program(c, cell);
    }
    return ok;
}

static bool has_programs(struct check *c, struct plan_list list)
{
    if (!has_list(c, list))
        return false;
    for (uint32_t i = 0; i < list.n && !compute_over(1); i++) /* over: plan_check will say it */
        if (!has_program(c, plan_list_get(c->plan, list, i)))
            return false;
    return true;
}

static bool has_structs(const struct check *c, struct plan_list list, uint32_t size)
{
    if (!has_list(c, list))
        return false;
    for (uint32_t i = 0; i < list.n; i++)
        if (!has_range(c, plan_list_get(c->plan, list, i), size))
            return false;
    return true;
}

/* Every column number is below n. */
static bool has_columns(const struct check *c, struct plan_list list, uint32_t n)
{
    if (!has_list(c, list))
        return false;
    for (uint32_t i = 0; i < list.n; i++)
        if (plan_list_get(c->plan, list, i) >= n)
            return false;
    return true;
}

static bool has_sort_keys(const struct check *c, struct plan_list list, uint32_t n)
{
    if (!has_structs(c, list, sizeof(struct plan_sort_key)))
        return false;
    for (uint32_t i = 0; i < list.n; i++)
        if (plan_at(c->plan, plan_list_get(c->plan, list, i), struct plan_sort_key)->column >= n)
            return false;
    return true;
}

static bool has_key_part(const struct check *c, plan_off at)
{
    if (!has_range(c, at, sizeof(struct plan_key_part)))
        return false;
    const struct plan_key_part *part = plan_at(c->plan, at, struct plan_key_part);
    size_t fixed = sizeof *part + sizeof(struct collator_stamp);
    return !collation_is_icu(part->collation) ||
           (has_range(c, at, fixed) &&
            memchr((const char *)part + fixed, 0, c->plan->size - at - fixed));
}

static bool has_key_parts(const struct check *c, struct plan_list list)
{
    if (!has_structs(c, list, sizeof(struct plan_key_part)))
        return false;
    for (uint32_t i = 0; i < list.n; i++)
        if (!has_key_part(c, plan_list_get(c->plan, list, i)))
            return false;
    return true;
}

static bool has_birth_order(struct check *c, const struct plan_op *op)
{
    const struct plan_birth_order *order = &op->by_birth;
    if (!order->rows_max)
        return true;

    bool is_valid = (op->kind == PLAN_OP_SCAN || op->kind == PLAN_OP_KEY_SCAN ||
                     op->kind == PLAN_OP_LOOKUP_JOIN) &&
                    order->column <= op->n_cols && has_list(c, order->ties);
    for (uint32_t i = 0; is_valid && i < order->ties.n; i++)
        is_valid = plan_list_get(c->plan, order->ties, i) < op->n_cols;
    return is_valid;
}

static bool check_scan(struct check *c, const struct plan_scan *s)
{
    if (s->schema >= c->head->schemas.n || !has_list(c, s->columns) ||
        !has_structs(c, s->spans, sizeof(struct plan_span)) ||
        !has_structs(c, s->tests, sizeof(struct plan_test)) || !has_key_parts(c, s->key) ||
        !has_program(c, s->filter) ||
        s->columns.n + (s->with_key ? 1u : 0u) != s->op.n_cols + plan_op_reads_birth(&s->op))
        return false;
    for (uint32_t i = 0; i < s->spans.n; i++) {
        const struct plan_span *span =
            plan_at(c->plan, plan_list_get(c->plan, s->spans, i), struct plan_span);
        if (!has_programs(c, span->eq) || !has_program(c, span->low) ||
            !has_program(c, span->high) || span->eq.n > s->key.n || span->each > span->eq.n)
            return false;
    }
    for (uint32_t i = 0; i < s->tests.n; i++) {
        const struct plan_test *test =
            plan_at(c->plan, plan_list_get(c->plan, s->tests, i), struct plan_test);
        if (!has_program(c, test->value) || !has_program(c, test->guard))
            return false;
    }
    return true;
}

static bool check_aggregate(struct check *c, const struct plan_aggregate *a, uint32_t n)
{
    if (!has_columns(c, a->groups, n) || !has_structs(c, a->calls, sizeof(struct plan_agg_call)) ||
        !has_structs(c, a->sets, sizeof(struct plan_list)) || !has_sort_keys(c, a->order, n))
        return false;
    for (uint32_t i = 0; i < a->calls.n; i++) {
        const struct plan_agg_call *call =
            plan_at(c->plan, plan_list_get(c->plan, a->calls, i), struct plan_agg_call);
        if (!has_columns(c, call->args, n) || !has_program(c, call->filter) ||
            !has_sort_keys(c, call->order, n))
            return false;
    }
    for (uint32_t i = 0; i < a->sets.n; i++)
        if (!has_columns(c, *plan_at(c->plan, plan_list_get(c->plan, a->sets, i), struct plan_list),
                         a->groups.n))
            return false;
    return true;
}

static bool is_listed_exchange(const struct check *c, const struct plan_exchange *x)
{
    return x->fragment < c->head->fragments.n && plan_exchange_of(c->plan, x->fragment) == x;
}

/* Checks the exchange that reads a fragment. Its inputs have lower numbers, which rules out cycles
 * and means that they have been checked. */
static bool check_exchange(const struct check *c, uint32_t number)
{
    plan_off at = plan_list_get(c->plan, c->head->fragments, number);
    const struct plan_child_fragment *f = plan_at(c->plan, at, struct plan_child_fragment);
    if (!has_range(c, at, sizeof *f) || !has_range(c, f->exchange, sizeof(struct plan_exchange)))
        return false;
    const struct plan_exchange *x = plan_exchange_of(c->plan, number);
    bool has_table = (uint32_t)f->fragment.place < c->head->schemas.n;
    if (x->fragment != number || x->exchange > PLAN_EXCHANGE_SHUFFLE ||
        has_table == (x->exchange == PLAN_EXCHANGE_BROADCAST) ||
        (x->exchange == PLAN_EXCHANGE_SHUFFLE && x->key_column >= x->op.n_cols) ||
        (x->key_part && !has_key_part(c, x->key_part)) ||
        !has_sort_keys(c, x->merge, x->op.n_cols) || !has_structs(c, x->inputs, sizeof *x))
        return false;
    for (uint32_t i = 0; i < x->inputs.n; i++) {
        const struct plan_exchange *input =
            plan_at(c->plan, plan_list_get(c->plan, x->inputs, i), struct plan_exchange);
        if (input->fragment >= number || !is_listed_exchange(c, input) ||
            input->exchange == PLAN_EXCHANGE_GATHER)
            return false;
    }
    return true;
}

static bool check_foreign_scan(struct check *c, const struct plan_foreign_scan *s)
{
    return has_list(c, s->attnums) && s->attnums.n == s->op.n_cols && has_programs(c, s->params) &&
           has_list(c, s->param_types) && s->param_types.n == s->params.n &&
           s->query < c->plan->size &&
           memchr(c->plan->data + s->query, 0, c->plan->size - s->query);
}

static bool check_join_keys(struct check *c, struct plan_list keys)
{
    if (keys.n > PLAN_JOIN_KEYS_MAX || !has_structs(c, keys, sizeof(struct plan_join_key)))
        return false;
    for (uint32_t i = 0; i < keys.n; i++) {
        const struct plan_join_key *key =
            plan_at(c->plan, plan_list_get(c->plan, keys, i), struct plan_join_key);
        if (!key->program || !has_program(c, key->program) || key->side > 1 ||
            key->form > PLAN_JOIN_KEY_CONDITION)
            return false;
    }
    return true;
}

static bool check_join_range(struct check *c, const struct plan_join_range *range)
{
    for (int bound = 0; bound < 2; bound++) {
        const struct plan_join_bound *b = &range->bounds[bound];
        bool is_distance = range->is_by_boxes && bound == 1;
        for (int side = 0; side < 2; side++)
            if (!has_program(c, b->programs[side]) ||
                (!b->programs[side] != !b->type_oid && !is_distance))
                return false;
    }
    return check_join_keys(c, range->keys);
}

static bool check_join_operands(struct check *c, const struct plan_join_operands *operands)
{
    return has_program(c, operands->condition) && has_programs(c, operands->programs) &&
           operands->programs.n <= PLAN_JOIN_OPERANDS_MAX;
}

/* What an operator refers to beside its children. left, right: their column counts. Fragments never
 * hold the writing operators, and a root's come from this node's own planner: their inner
 * structures are covered by the range checks here. */
static bool check_parts(struct check *c, const struct plan_op *op, uint32_t left, uint32_t right)
{
    switch ((enum plan_op_kind)op->kind) {
    case PLAN_OP_SCAN:
        return check_scan(c, (const struct plan_scan *)op);
    case PLAN_OP_CATALOG_SCAN: {
        const struct plan_catalog_scan *s = (const struct plan_catalog_scan *)op;
        return has_list(c, s->attnums) && has_program(c, s->filter) && has_program(c, s->object) &&
               has_program(c, s->schema) && has_program(c, s->name) && s->attnums.n == op->n_cols;
    }
    case PLAN_OP_FOREIGN_SCAN:
        return check_foreign_scan(c, (const struct plan_foreign_scan *)op);
    case PLAN_OP_VALUES: {
        const struct plan_values *v = (const struct plan_values *)op;
        return has_cells(c, v->cells) && (uint64_t)v->n_rows * op->n_cols == v->cells.n;
    }
    case PLAN_OP_FUNCTION_SCAN:
        return has_programs(c, ((const struct plan_function_scan *)op)->args);
    case PLAN_OP_FILTER:
        return has_program(c, ((const struct plan_filter *)op)->program);
    case PLAN_OP_PROJECT: {
        const struct plan_project *p = (const struct plan_project *)op;
        return has_programs(c, p->programs) && p->programs.n == op->n_cols;
    }
    case PLAN_OP_SORT: {
        const struct plan_sort *s = (const struct plan_sort *)op;
        return has_sort_keys(c, s->keys, left) && has_program(c, s->limit) &&
               has_program(c, s->offset);
    }
    case PLAN_OP_LIMIT: {
        const struct plan_limit *l = (const struct plan_limit *)op;
        return has_program(c, l->limit) && has_program(c, l->offset) &&
               has_sort_keys(c, l->ties, left);
    }
    case PLAN_OP_DISTINCT:
        return has_columns(c, ((const struct plan_distinct *)op)->columns, left);
    case PLAN_OP_AGGREGATE:
        return check_aggregate(c, (const struct plan_aggregate *)op, left);
    case PLAN_OP_HASH_JOIN: {
        const struct plan_hash_join *j = (const struct plan_hash_join *)op;
        return has_columns(c, j->left_keys, left) && has_columns(c, j->right_keys, right) &&
               j->left_keys.n == j->right_keys.n && has_program(c, j->residual) &&
               check_join_range(c, &j->range) && check_join_operands(c, &j->operands);
    }
    case PLAN_OP_NESTED_JOIN: {
        const struct plan_nested_join *j = (const struct plan_nested_join *)op;
        return has_program(c, j->condition) && check_join_range(c, &j->range) &&
               check_join_operands(c, &j->operands);
    }
    case PLAN_OP_EITHER:
        return op->n_children == 2 && left == op->n_cols && right == op->n_cols &&
               has_program(c, ((const struct plan_either *)op)->switch_program);
    case PLAN_OP_MERGE_APPEND:
        return op->n_children == 2 && left == op->n_cols && right == op->n_cols &&
               has_sort_keys(c, ((const struct plan_merge_append *)op)->keys, left);
    case PLAN_OP_KEPT: {
        const struct plan_kept *k = (const struct plan_kept *)op;
        return op->n_children == 2 && op->n_cols <= left && has_columns(c, k->columns, left) &&
               has_programs(c, k->keys) && k->keys.n == k->columns.n && has_program(c, k->filter) &&
               check_join_range(c, &k->range);
    }
    case PLAN_OP_EXCHANGE:
        return is_listed_exchange(c, (const struct plan_exchange *)op);
    default:
        return true;
    }
}

struct check_args {
    struct check *c;
    plan_off at;
    uint32_t depth;
};

static int too_deep(struct err *err)
{
    err_set(err, ERR_STATEMENT_TOO_COMPLEX, "stack depth limit exceeded");
    return err_hint(err, "The statement's plan nests more than %d operators deep.", PLAN_DEPTH_MAX);
}

static int check_op(void *arg)
{
    struct check_args *a = arg;
    struct check *c = a->c;
    if (a->depth > PLAN_DEPTH_MAX)
        return too_deep(c->err);
    if (c->ops_left-- == 0)
        return bad(c, "operators do not form a tree");
    if (!has_range(c, a->at, sizeof(struct plan_op)))
        return bad(c, "an operator is out of bounds");
    const struct plan_op *op = plan_at(c->plan, a->at, struct plan_op);
    if (op->kind >= PLAN_OP_COUNT || !has_range(c, a->at, op_bytes[op->kind]))
        return bad(c, "unknown operator");
    if (op->id >= c->head->n_ops || op->pipeline >= c->head->n_pipelines)
        return bad(c, "an operator number is out of range");
    if (op->n_children > 2 || !has_birth_order(c, op) ||
        !has_range(c, op->cols,
                   ((uint64_t)op->n_cols + plan_op_reads_birth(op)) * sizeof(struct plan_col)))
        return bad(c, "an operator's columns are out of bounds");
    uint32_t n[2] = {0, 0};
    for (uint32_t i = 0; i < op->n_children; i++) {
        /* Children are put before their parents, so offsets fall towards the leaves: no cycle is
         * possible. */
        if (op->children[i] >= a->at)
            return bad(c, "a child follows its parent");
        struct check_args child = {c, op->children[i], a->depth + 1};
        int rc = stack_call(check_op, &child, c->err);
        if (rc)
            return rc;
        n[i] = plan_at(c->plan, op->children[i], struct plan_op)->n_cols;
    }
    if (check_parts(c, op, n[0], n[1]))
        return 0;
    return bad(c, c->volatile_there
                      ? "a volatile expression is where its calls would not be counted"
                      : "an operator has an invalid reference");
}

int plan_check(const struct plan *plan, struct err *err)
{
    struct check c = {.plan = plan, .err = err, .head = plan_head(plan)};
    if (plan->size < sizeof(struct plan_header) || plan->size != c.head->total_bytes ||
        c.head->magic != PLAN_MAGIC)
        return bad(&c, "header");
    if (c.head->version != PLAN_VERSION)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "plan version %u is not supported by this server", c.head->version);
    c.ops_left = plan->size / sizeof(struct plan_op) + 1;
    if (!has_structs(&c, c.head->fragments, sizeof(struct plan_fragment)) ||
        c.head->fragments.n == 0 ||
        !has_structs(&c, c.head->subplans, sizeof(struct plan_subplan_entry)) ||
        !has_structs(&c, c.head->schemas, sizeof(struct plan_bytes)) ||
        c.head->n_ops > UINT16_MAX + 1u || c.head->n_pipelines > UINT16_MAX + 1u ||
        !has_list(&c, c.head->depends) || !has_list(&c, c.head->locks) ||
        c.head->locks.n != c.head->depends.n || !has_list(&c, c.head->params) ||
        !has_structs(&c, c.head->columns, offsetof(struct plan_result_column, domain)))
        return bad(&c, "a header table is out of bounds");
    for (uint32_t i = 0; i < c.head->schemas.n; i++) {
        const struct plan_bytes *b =
            plan_at(plan, plan_list_get(plan, c.head->schemas, i), struct plan_bytes);
        if (!has_range(&c, b->at, b->len))
            return bad(&c, "a schema is out of bounds");
    }
    for (uint32_t i = 1; i < c.head->fragments.n; i++)
        if (!check_exchange(&c, i))
            return bad(&c, "an exchange has an invalid reference");
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < c.head->fragments.n; i++) {
        const struct plan_fragment *f =
            plan_at(plan, plan_list_get(plan, c.head->fragments, i), struct plan_fragment);
        struct check_args a = {&c, f->root};
        c.repeats = f->place >= 0;
        rc = check_op(&a);
    }
    for (uint32_t i = 0; rc == 0 && i < c.head->subplans.n; i++) {
        const struct plan_subplan *s =
            plan_at(plan, plan_list_get(plan, c.head->subplans, i), struct plan_subplan);
        if (!has_list(&c, s->outer))
            return bad(&c, "a subplan's parameters are out of bounds");
        struct check_args a = {&c, s->root};
        c.repeats = s->memoise;
        rc = check_op(&a);
    }
    return rc ? rc : compute_check(0, err);
}
