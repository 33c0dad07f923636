/* agg_graph.c: builds the stages and feeds of an aggregation. */
#include "executor/aggregate/agg_graph.h"

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "executor/aggregate/agg_fold.h"
#include "types/func/aggregate/agg_combine.h"

/* Each stage may have its own temporary files, so more grouping sets than this share a stage. */
enum { DERIVED_SETS_MAX = 32 };

/* The columns of the operator's input that follow the keys in one input of a stage. */
struct payload {
    uint32_t count;
    uint32_t *columns;
    uint32_t filter;
};

struct builder {
    struct agg_graph *graph;
    struct op *op;
    struct arena *arena;
    const struct plan *plan;
    const struct plan_aggregate *aggregate;
    const struct plan_col *input_columns;
    uint32_t main_input;
    struct payload rows;
    uint32_t distinct_count;
    struct payload *distinct;
    uint32_t stage_count;
    struct agg_stage **stages_end;
};

/* ---- functions ---- */

static const struct plan_agg_call *call_at(const struct builder *b, uint32_t index)
{
    return plan_at(b->plan, plan_list_get(b->plan, b->aggregate->calls, index),
                   struct plan_agg_call);
}

static struct payload make_payload(struct builder *b, uint32_t capacity)
{
    return (struct payload){.columns = arena_array(b->arena, uint32_t, capacity),
                            .filter = AGG_NO_FILTER};
}

/* Returns the position of a column in the payload, and adds the column if it is new. */
static uint32_t place_column(struct payload *payload, uint32_t column)
{
    for (uint32_t i = 0; i < payload->count; i++)
        if (payload->columns[i] == column)
            return i;
    payload->columns[payload->count] = column;
    return payload->count++;
}

static int resolve_call(struct builder *b, const struct plan_agg_call *plan, struct agg_call *call,
                        struct err *err)
{
    const struct agg_info *info = agg_info(plan->agg_oid);
    if (!info)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "aggregate function %u is not supported",
                       plan->agg_oid);
    const struct func_info *declared = func_info(plan->agg_oid);
    const struct type_env *env = b->op->x->expr_env.env;
    bool is_final = b->aggregate->mode == PLAN_AGG_FINAL;
    uint32_t count = is_final ? declared->n_args : plan->args.n;
    uint32_t *types = arena_array(b->arena, uint32_t, count + 1);
    for (uint32_t k = 0; k < count; k++) {
        if (!is_final)
            types[k] = b->input_columns[plan_list_get(b->plan, plan->args, k)].type_oid;
        else /* The argument of min(anyarray) and max(anyarray) has the type of the result. */
            types[k] = declared->args[k] == TYPE_ANYARRAY ? plan->type_oid : declared->args[k];
    }
    *call = (struct agg_call){.agg = info,
                              .arg_types = types,
                              .n_args = count,
                              .result_type = plan->type_oid,
                              .env = env ? env : &type_env_default};
    agg_fold_prepare(b->op->x, call, false);
    return 0;
}

static void place_arguments(struct builder *b, const struct plan_agg_call *plan,
                            struct agg_function *function, struct payload *payload)
{
    function->arguments = arena_array(b->arena, uint32_t, plan->args.n + 1);
    for (uint32_t k = 0; k < plan->args.n; k++)
        function->arguments[k] = place_column(payload, plan_list_get(b->plan, plan->args, k));
    /* PostgreSQL finds distinct values by sorting them, which shows in a sum of floats. */
    bool sorts_arguments = plan->distinct && !plan->order.n && !agg_may_combine(&function->call);
    function->order_count = sorts_arguments ? plan->args.n : plan->order.n;
    function->order = arena_array(b->arena, struct plan_sort_key, function->order_count);
    for (uint32_t k = 0; k < function->order_count; k++) {
        struct plan_sort_key *key = &function->order[k];
        if (sorts_arguments) {
            key->column = (uint16_t)function->arguments[k];
            key->type_oid = function->call.arg_types[k];
        } else {
            *key = *plan_at(b->plan, plan_list_get(b->plan, plan->order, k), struct plan_sort_key);
            key->column = (uint16_t)place_column(payload, key->column);
        }
    }
}

/* Returns the input number for the distinct values of a payload. Equal payloads share it. */
static uint32_t add_distinct_input(struct builder *b, const struct payload *payload)
{
    for (uint32_t i = 0; i < b->distinct_count; i++) {
        const struct payload *other = &b->distinct[i];
        if (other->filter == payload->filter && other->count == payload->count &&
            memcmp(other->columns, payload->columns, other->count * sizeof *other->columns) == 0)
            return AGG_INPUT_DISTINCT + i;
    }
    b->distinct[b->distinct_count] = *payload;
    return AGG_INPUT_DISTINCT + b->distinct_count++;
}

static int add_function(struct builder *b, const struct plan_agg_call *plan,
                        struct agg_function *function, struct err *err)
{
    struct agg_graph *graph = b->graph;
    uint32_t filter = AGG_NO_FILTER;
    if (resolve_call(b, plan, &function->call, err))
        return err->code;
    if (plan->filter) {
        filter = graph->input_column_count + 1 + graph->filter_count;
        if (program_open(b->op->x, plan->filter, &graph->filters[graph->filter_count++], err))
            return err->code;
    }
    function->input = b->main_input;
    function->filter = AGG_NO_FILTER;
    if (b->main_input == AGG_INPUT_SERIALIZED) {
        if (bug_if(plan->args.n != 1, err))
            return err->code;
        b->rows.columns[b->rows.count++] = plan_list_get(b->plan, plan->args, 0);
    } else if (plan->distinct) {
        struct payload payload = make_payload(b, plan->args.n + plan->order.n);
        payload.filter = filter;
        place_arguments(b, plan, function, &payload);
        function->input = add_distinct_input(b, &payload);
    } else {
        place_arguments(b, plan, function, &b->rows);
        if (plan->filter)
            function->filter = place_column(&b->rows, filter);
    }
    return 0;
}

static int add_functions(struct builder *b, struct err *err)
{
    struct agg_functions *functions = &b->graph->functions;
    uint32_t count = functions->count = b->aggregate->calls.n;
    functions->items = arena_array(b->arena, struct agg_function, count);
    b->graph->filters = arena_array(b->arena, struct program, count);
    b->distinct = arena_array(b->arena, struct payload, count);
    b->rows = make_payload(b, b->graph->input_column_count + count);
    for (uint32_t i = 0; i < count; i++)
        if (add_function(b, call_at(b, i), &functions->items[i], err))
            return err->code;
    agg_functions_lay_out(functions, b->aggregate->groups.n != 0, b->arena);
    return 0;
}

/* ---- stages and feeds ---- */

static struct agg_feed *make_feed(struct builder *b, uint32_t input, uint32_t capacity)
{
    struct agg_feed *feed = arena_new(b->arena, struct agg_feed);
    feed->input = input;
    feed->filter = AGG_NO_FILTER;
    feed->columns = arena_array(b->arena, uint32_t, capacity);
    return feed;
}

static void connect_feed(struct agg_feed **feeds, struct agg_feed *feed, struct agg_stage *target)
{
    feed->target = target;
    feed->next = *feeds;
    *feeds = feed;
}

/* Returns a feed of the operator's input with the keys of a set (NULL for all) and a payload. */
static struct agg_feed *make_input_feed(struct builder *b, uint32_t input,
                                        const struct agg_set *set, const struct payload *payload)
{
    struct plan_list groups = b->aggregate->groups;
    struct agg_feed *feed = make_feed(b, input, groups.n + 1 + payload->count);
    for (uint32_t k = 0; k < groups.n; k++)
        if (!set || set->has_column[k])
            feed->columns[feed->column_count++] = plan_list_get(b->plan, groups, k);
    if (b->graph->expanded_set_count)
        feed->columns[feed->column_count++] = b->graph->input_column_count;
    for (uint32_t k = 0; k < payload->count; k++)
        feed->columns[feed->column_count++] = payload->columns[k];
    feed->filter = payload->filter;
    return feed;
}

/* Adds a stage whose keys are the given columns of the operator's input. */
static struct agg_stage *add_stage(struct builder *b, const struct agg_functions *functions,
                                   const uint32_t *columns, uint32_t key_count)
{
    const struct plan_col set_number = {.type_oid = TYPE_INT4, .typmod = -1};
    struct agg_stage *stage = arena_new(b->arena, struct agg_stage);
    struct plan_col *keys = arena_array(b->arena, struct plan_col, key_count);
    for (uint32_t k = 0; k < key_count; k++)
        keys[k] =
            columns[k] < b->graph->input_column_count ? b->input_columns[columns[k]] : set_number;
    agg_spec_init(&stage->agg.spec, functions, keys, key_count, b->arena);
    hash_agg_init(&stage->agg, b->op, b->stage_count);
    *b->stages_end = stage;
    b->stages_end = &stage->next;
    return stage;
}

static struct agg_stage *add_output_stage(struct builder *b, const struct agg_feed *rows)
{
    struct agg_stage *stage =
        add_stage(b, &b->graph->functions, rows->columns, rows->column_count - b->rows.count);
    stage->is_output = true;
    stage->agg.spec.is_partial = b->aggregate->mode == PLAN_AGG_PARTIAL;
    stage->agg.spec.keeps_order = b->aggregate->order.n != 0;
    return stage;
}

/* The main stage does not need the input if the distinct values alone create all its groups. */
static bool needs_input_rows(const struct builder *b)
{
    for (uint32_t i = 0; i < b->graph->functions.count; i++)
        if (b->graph->functions.items[i].input == b->main_input)
            return true;
    return !b->distinct_count || b->distinct[0].filter != AGG_NO_FILTER || b->aggregate->order.n;
}

static void add_shared_stage(struct builder *b)
{
    struct agg_graph *graph = b->graph;
    graph->expanded_set_count = b->aggregate->sets.n;
    b->stage_count = 1 + b->distinct_count;
    for (uint32_t i = 0; i < b->distinct_count; i++) {
        struct agg_functions *none = arena_new(b->arena, struct agg_functions);
        struct agg_feed *feed = make_input_feed(b, AGG_INPUT_KEYS, NULL, &b->distinct[i]);
        agg_functions_lay_out(none, false, b->arena);
        connect_feed(&graph->feeds, feed, add_stage(b, none, feed->columns, feed->column_count));
    }
    struct agg_feed *rows = make_input_feed(b, b->main_input, NULL, &b->rows);
    struct agg_stage *output = add_output_stage(b, rows);
    if (needs_input_rows(b))
        connect_feed(&graph->feeds, rows, output);
    uint32_t input = AGG_INPUT_DISTINCT;
    for (struct agg_stage *stage = graph->stages; stage != output; stage = stage->next) {
        struct agg_feed *feed = make_feed(b, input++, 0);
        feed->columns = stage->agg.spec.key_columns;
        feed->column_count = stage->agg.spec.key_count;
        connect_feed(&stage->feeds, feed, output);
    }
}

/* ---- grouping sets ---- */

static void read_sets(struct builder *b)
{
    uint32_t column_count = b->aggregate->groups.n;
    b->graph->sets = arena_array(b->arena, struct agg_set, b->aggregate->sets.n);
    for (uint32_t i = 0; i < b->aggregate->sets.n; i++) {
        struct agg_set *set = &b->graph->sets[i];
        const struct plan_list *list =
            plan_at(b->plan, plan_list_get(b->plan, b->aggregate->sets, i), struct plan_list);
        set->has_column = arena_array(b->arena, bool, column_count);
        for (uint32_t k = 0; k < list->n; k++)
            if (plan_list_get(b->plan, *list, k) < column_count)
                set->has_column[plan_list_get(b->plan, *list, k)] = true;
        for (uint32_t k = 0; k < column_count; k++) {
            set->size += set->has_column[k];
            if (k < 63 && !set->has_column[k])
                set->absent_bits |= INT64_C(1) << k;
        }
        compute_tick(1 + column_count / 16);
    }
}

static bool may_derive_sets(const struct builder *b)
{
    const struct agg_functions *functions = &b->graph->functions;
    if (!OPTIMIZATION(derived_grouping_sets) || !b->aggregate->sets.n ||
        b->aggregate->sets.n > DERIVED_SETS_MAX || b->aggregate->order.n || b->distinct_count ||
        !functions->may_combine || b->aggregate->mode != PLAN_AGG_COMPLETE)
        return false;
    /* Among equal values such as 1.0 and 1.00, min and max choose by the order of the rows. */
    for (uint32_t i = 0; i < functions->count; i++) {
        const struct agg_function *function = &functions->items[i];
        if (function->call.agg->sort_oper &&
            !agg_column_is_uniform(&b->input_columns[b->rows.columns[function->arguments[0]]]))
            return false;
    }
    return true;
}

/* Returns the stage of the smallest set that contains `set`, or NULL. */
static struct agg_stage *find_parent(const struct builder *b, const struct agg_set *set)
{
    struct agg_stage *parent = NULL;
    for (struct agg_stage *stage = b->graph->stages; stage; stage = stage->next) {
        bool contains = true;
        for (uint32_t k = 0; contains && k < b->aggregate->groups.n; k++)
            contains = !set->has_column[k] || stage->set->has_column[k];
        if (contains)
            parent = stage;
    }
    return parent;
}

static void add_set_stage(struct builder *b, const struct agg_set *set)
{
    struct agg_stage *parent = find_parent(b, set);
    struct agg_feed *rows = make_input_feed(b, b->main_input, set, &b->rows);
    struct agg_stage *stage = add_output_stage(b, rows);
    stage->set = set;
    if (!parent) {
        connect_feed(&b->graph->feeds, rows, stage);
        return;
    }
    struct agg_feed *feed = make_feed(b, AGG_INPUT_POINTERS, set->size + 1);
    for (uint32_t k = 0, position = 0; k < b->aggregate->groups.n; k++) {
        if (set->has_column[k])
            feed->columns[feed->column_count++] = position;
        position += parent->set->has_column[k];
    }
    feed->columns[feed->column_count++] = parent->set->size + b->graph->functions.count;
    parent->agg.spec.returns_pointers = true;
    connect_feed(&parent->feeds, feed, stage);
}

static void add_set_stages(struct builder *b)
{
    b->stage_count = b->aggregate->sets.n;
    for (uint32_t size = b->aggregate->groups.n + 1; size-- > 0;)
        for (uint32_t i = 0; i < b->aggregate->sets.n; i++)
            if (b->graph->sets[i].size == size)
                add_set_stage(b, &b->graph->sets[i]);
}

int agg_graph_build(struct agg_graph *graph, struct op *op, struct err *err)
{
    const struct plan *plan = &op->x->plan->plan;
    const struct plan_op *child = plan_at(plan, op->plan->children[0], struct plan_op);
    struct builder b = {.graph = graph,
                        .op = op,
                        .arena = &op->x->arena,
                        .plan = plan,
                        .aggregate = (const struct plan_aggregate *)op->plan,
                        .input_columns = plan_at(plan, child->cols, struct plan_col),
                        .stages_end = &graph->stages};
    b.main_input = b.aggregate->mode == PLAN_AGG_FINAL ? AGG_INPUT_SERIALIZED : AGG_INPUT_ROWS;
    *graph = (struct agg_graph){.input_column_count = child->n_cols};
    if (add_functions(&b, err))
        return err->code;
    read_sets(&b);
    if (may_derive_sets(&b))
        add_set_stages(&b);
    else
        add_shared_stage(&b);
    return 0;
}
