/* aggregate.c: the aggregation operator, which is complete, partial (it returns states) or final
 * (it merges states).
 *
 * The operator passes its input to the stages of a graph (../aggregate/agg_graph.h), and then reads
 * the stages in order. If the input is a parallel pipeline, each worker passes on its own rows.
 *
 * In two cases the input is aggregated in portions. A partial aggregation ends a portion when its
 * memory is full. Input that is sorted by grouping columns is split between groups
 * (../aggregate/agg_runs.h), so that a LIMIT can stop it early.
 *
 * If the operator groups by the first key column of a pipeline's scan, and no value of that column
 * is divided between morsels, each morsel has complete groups. A worker then aggregates one morsel
 * at a time in a small table and passes the results on. Nothing is merged or kept.
 */
#include "executor/op/aggregate.h"

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/admit_queue.h"
#include "executor/aggregate/agg_graph.h"
#include "executor/aggregate/agg_runs.h"
#include "executor/op/agg_summary.h"
#include "executor/op/scan.h"
#include "executor/parallel.h"
#include "executor/parallel_tasks.h"

enum { GRANT_BYTES_FIRST = 4 * 1024 * 1024, STAGE_BATCHES_MAX = 64 };

struct group_filter {
    const struct key_filter *keys;
    uint32_t column;
};

struct aggregate_op {
    struct op op;
    const struct plan_aggregate *plan;
    struct agg_graph graph;
    struct agg_runs runs;
    struct agg_summary summary;
    /* While parallel workers feed this operator: an instance for each of them, and NULL otherwise.
     * The first is this operator. The others only evaluate filters and hold their pause_bytes. */
    struct op **instances;
    uint64_t pause_bytes; /* The worker pauses when its memory demand exceeds this. */
    bool has_input_ended;
    struct agg_stage *current; /* The stage that is being read. Those before it are empty. */
    struct buf filters;        /* An array of struct group_filter. */
};

/* ---- passing rows to stages ---- */

/* Returns a view of the columns and rows of `source` that the feed takes. */
static struct batch select_input(const struct agg_feed *feed, const struct batch *source)
{
    struct batch view = *source;
    view.n_cols = feed->column_count;
    view.cols = arena_alloc(view.arena, view.n_cols * sizeof *view.cols);
    for (uint32_t c = 0; c < view.n_cols; c++)
        view.cols[c] = source->cols[feed->columns[c]];
    if (feed->filter == AGG_NO_FILTER)
        return view;
    const uint8_t *passes = source->cols[feed->filter].data;
    uint16_t *sel = arena_alloc(view.arena, view.n_rows * sizeof *sel);
    view.sel = sel;
    view.n_sel = 0;
    for (uint32_t row = 0; row < view.n_rows; row++) {
        sel[view.n_sel] = (uint16_t)row;
        view.n_sel += passes[row];
    }
    return view;
}

static void set_null_key(const struct aggregate_op *a, uint32_t column, struct batch *batch)
{
    const struct plan_col *cols = plan_at(&a->op.x->plan->plan, a->op.plan->cols, struct plan_col);
    struct datum null = datum_null((enum phys_kind)cols[column].kind);
    null.dec_scale = cols[column].dec_scale;
    vec_const(&batch->cols[column], &null, batch->n_rows, batch->arena);
}

/* Turns the keys of a batch into those of one grouping set in a stage that all sets share. */
static void expand_keys(const struct aggregate_op *a, uint32_t set, struct batch *batch)
{
    struct datum number = {.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = (int32_t)set};
    for (uint32_t k = 0; k < a->plan->groups.n; k++)
        if (!a->graph.sets[set].has_column[k])
            set_null_key(a, k, batch);
    vec_const(&batch->cols[a->plan->groups.n], &number, batch->n_rows, batch->arena);
}

/* Passes a batch of the operator's input to one stage, once for each expanded set. */
static int feed_input(struct aggregate_op *a, uint32_t worker, const struct agg_feed *feed,
                      struct batch source, struct err *err)
{
    struct hash_agg *target = &feed->target->agg;
    uint32_t set = 0;
    struct arena scratch;
    int rc = 0;
    arena_init(&scratch, source.arena->account);
    if (a->graph.expanded_set_count || feed->next)
        source.arena = &scratch;
    do {
        struct batch view = select_input(feed, &source);
        if (a->graph.expanded_set_count)
            expand_keys(a, set, &view);
        if (batch_count(&view))
            rc = hash_agg_add(target, worker, feed->input, &view, err);
        arena_done(&scratch);
        if (!rc && !a->instances)
            rc = hash_agg_limit_memory(target, err);
    } while (!rc && ++set < a->graph.expanded_set_count);
    return rc;
}

static int evaluate_filter(struct exec *x, struct program *filter, const struct batch *batch,
                           struct vec *out, struct err *err)
{
    struct batch passed = batch_view(batch, batch->sel, batch->n_sel);
    uint32_t seen;
    if (program_filter(x, filter, &passed, BATCH_ROWS, &seen, err))
        return err->code;
    vec_alloc(out, PHYS_BOOL, batch->n_rows, batch->arena);
    for (uint32_t i = 0, count = batch_count(&passed); i < count; i++)
        ((uint8_t *)out->data)[batch_row(&passed, i)] = 1;
    return 0;
}

/* Decodes the columns that the feeds read, so that each feed or set need not do it again. */
static void decode_input(const struct agg_graph *graph, struct batch *batch)
{
    for (const struct agg_feed *feed = graph->feeds; feed; feed = feed->next)
        for (uint32_t c = 0; c < feed->column_count; c++)
            if (batch->cols[feed->columns[c]].form == VEC_ENCODED)
                vec_flatten(&batch->cols[feed->columns[c]], batch->sel, batch->n_sel, batch->arena);
}

static int consume_batch(struct aggregate_op *a, uint32_t worker, const struct batch *batch,
                         struct err *err)
{
    struct aggregate_op *instance = worker ? (struct aggregate_op *)a->instances[worker] : a;
    const struct agg_graph *graph = &a->graph;
    uint32_t first_filter = graph->input_column_count + 1;
    struct batch source = *batch;
    if (graph->filter_count || graph->expanded_set_count) {
        source.n_cols = first_filter + graph->filter_count;
        source.cols = arena_array(batch->arena, struct vec, source.n_cols);
        for (uint32_t c = 0; c < graph->input_column_count; c++)
            source.cols[c] = batch->cols[c];
    }
    for (uint32_t i = 0; i < graph->filter_count; i++)
        if (evaluate_filter(instance->op.x, &instance->graph.filters[i], batch,
                            &source.cols[first_filter + i], err))
            return err->code;
    if (graph->expanded_set_count || graph->feeds->next)
        decode_input(graph, &source);
    for (const struct agg_feed *feed = graph->feeds; feed; feed = feed->next)
        if (feed_input(a, worker, feed, source, err))
            return err->code;
    return 0;
}

static int check_memory(struct aggregate_op *a, struct err *err)
{
    return mem_is_over(a->op.x->env.account) ? exec_no_memory(a->op.x, "aggregation", err) : 0;
}

/* ---- parallel input ---- */

static bool may_run_in_workers(const struct agg_graph *graph)
{
    /* A worker cannot spill within a batch, and each expanded set multiplies the batch's groups. */
    enum { EXPANDED_SETS_MAX = 16 };
    for (uint32_t i = 0; i < graph->filter_count; i++)
        if (program_stays(&graph->filters[i]))
            return false;
    for (const struct agg_feed *feed = graph->feeds; feed; feed = feed->next)
        if (!feed->target->agg.spec.functions->may_combine)
            return false;
    return graph->expanded_set_count <= EXPANDED_SETS_MAX;
}

static bool follows_key(struct op *op, const struct op *scan)
{
    const struct aggregate_op *a = (const struct aggregate_op *)op;
    const struct plan_col *cols = plan_at(&op->x->plan->plan, op->plan->cols, struct plan_col);
    if (op->plan->rows_est < OPTIMIZATION(morsel_aggregation_groups) || a->plan->sets.n ||
        !a->graph.functions.may_combine || !may_run_in_workers(&a->graph))
        return false;
    for (uint32_t k = 0; k < a->plan->groups.n; k++) {
        uint32_t column = k;
        if (agg_column_is_uniform(&cols[k]) && key_filter_target(op, &column) == scan &&
            scan_is_clustered_by(scan, column))
            return true;
    }
    return false;
}

static int start_workers(struct aggregate_op *a, struct err *err)
{
    struct op *child = a->op.child[0];
    int rc = parallel_try(child, err);
    if (rc || !child->lanes || !may_run_in_workers(&a->graph))
        return rc;
    uint32_t count = parallel_worker_count(child->lanes);
    a->instances = op_alloc(a->op.x, count * sizeof(struct op *));
    a->instances[0] = &a->op;
    for (uint32_t i = 1; !rc && i < count; i++)
        rc = parallel_open_instance(child->lanes, i, &a->op, &a->instances[i], err);
    return rc;
}

static uint64_t worker_demand(const struct aggregate_op *a, uint32_t worker)
{
    uint64_t bytes = 0;
    for (const struct agg_feed *feed = a->graph.feeds; feed; feed = feed->next)
        bytes += hash_agg_worker_demand(&feed->target->agg, worker);
    return bytes;
}

static int consume_in_worker(struct task *task, void *ctx, uint32_t worker,
                             struct batch *take_batch, bool *enough, struct err *err)
{
    struct aggregate_op *a = ctx, *instance = (struct aggregate_op *)a->instances[worker];
    struct task *own = instance->op.x->env.task;
    exec_set_task(instance->op.x, task);
    int rc = consume_batch(a, worker, take_batch, err);
    exec_set_task(instance->op.x, own);
    batch_destroy(take_batch);
    *enough = worker_demand(a, worker) > instance->pause_bytes;
    return rc;
}

/* Lets each worker double its memory, as long as they take a small part of what is free. */
static void grant_memory(struct aggregate_op *a, uint32_t worker_count)
{
    uint64_t room = mem_room(a->op.x->env.account), admitted = admit_room_bytes(a->op.x->env.task);
    uint64_t share = (room < admitted ? room : admitted) / 8 / worker_count;
    for (uint32_t i = 0; i < worker_count; i++) {
        uint64_t demand = worker_demand(a, i);
        uint64_t wanted = demand > GRANT_BYTES_FIRST ? demand : GRANT_BYTES_FIRST;
        ((struct aggregate_op *)a->instances[i])->pause_bytes =
            demand + (wanted < share ? wanted : share);
    }
}

static int run_workers(struct aggregate_op *a, struct err *err)
{
    struct lanes *lanes = a->op.child[0]->lanes;
    uint32_t count = parallel_worker_count(lanes);
    bool has_ended = false;
    for (const struct agg_feed *feed = a->graph.feeds; feed; feed = feed->next)
        hash_agg_set_workers(&feed->target->agg, count);
    grant_memory(a, count);
    int rc = parallel_feed(lanes, consume_in_worker, a, &has_ended, err);
    for (const struct agg_feed *feed = a->graph.feeds; !rc && feed; feed = feed->next)
        rc = hash_agg_limit_memory(&feed->target->agg, err);
    /* The next request for rows finds the end of the input and closes the workers. */
    if (has_ended)
        a->instances = NULL;
    return rc;
}

/* ---- reading the input ---- */

static struct hash_agg *last_stage(const struct aggregate_op *a)
{
    struct agg_stage *stage = a->graph.stages;
    while (stage->next)
        stage = stage->next;
    return &stage->agg;
}

static int read_batch(struct aggregate_op *a, struct err *err)
{
    struct batch *batch;
    /* Spilled groups are returned late, so they must all belong to one run. */
    int rc = a->runs.keys.n ? agg_runs_next(&a->runs, last_stage(a)->is_frozen, &batch, err)
                            : op_next(a->op.child[0], BATCH_ROWS, &batch, err);
    if (rc)
        return rc;
    a->has_input_ended = !batch;
    if (batch)
        rc = consume_batch(a, 0, batch, err);
    batch_destroy(batch);
    return rc;
}

/* An empty grouping set has a group even if there is no input. */
static int add_empty_sets(struct aggregate_op *a, struct err *err)
{
    int rc = 0;
    for (uint32_t set = 0; !rc && set < a->graph.expanded_set_count; set++) {
        if (a->graph.sets[set].size)
            continue;
        struct batch *keys = batch_for(a->op.x, a->plan->groups.n + 1);
        keys->n_rows = 1;
        expand_keys(a, set, keys);
        rc = hash_agg_add(last_stage(a), 0, AGG_INPUT_KEYS, keys, err);
        batch_destroy(keys);
    }
    return rc;
}

static int read_portion(struct aggregate_op *a, struct err *err)
{
    a->current = a->graph.stages;
    if (!a->runs.keys.n && !a->op.child[0]->lanes_tried && start_workers(a, err))
        return err->code;
    for (a->has_input_ended = false; !a->has_input_ended;) {
        if (a->instances ? run_workers(a, err) : read_batch(a, err))
            return err->code;
        if (!a->has_input_ended && hash_agg_is_full(&a->graph.stages->agg))
            return 0;
        if (check_memory(a, err))
            return err->code;
    }
    return agg_summary_finish(&a->summary, last_stage(a), err) ? err->code : add_empty_sets(a, err);
}

/* ---- results ---- */

/* Gives the results of a stage the columns of the plan. */
static void arrange_columns(const struct aggregate_op *a, const struct agg_stage *stage,
                            struct batch *batch)
{
    uint32_t group_count = a->plan->groups.n, call_count = a->plan->calls.n;
    const struct vec *from = batch->cols;
    batch->n_cols = a->op.plan->n_cols;
    batch->cols = arena_array(batch->arena, struct vec, group_count + call_count + 1);
    for (uint32_t k = 0; k < group_count; k++) {
        if (!stage->set || stage->set->has_column[k])
            batch->cols[k] = *from++;
        else
            set_null_key(a, k, batch);
    }
    const int32_t *set_numbers = a->graph.expanded_set_count ? (from++)->data : NULL;
    memcpy(batch->cols + group_count, from, call_count * sizeof *from);
    if (!a->plan->grouping_column)
        return;
    struct vec *bits = &batch->cols[group_count + call_count];
    vec_alloc(bits, PHYS_INT64, batch->n_rows, batch->arena);
    for (uint32_t i = 0; i < batch->n_rows; i++) {
        const struct agg_set *set = set_numbers ? &a->graph.sets[set_numbers[i]] : stage->set;
        ((int64_t *)bits->data)[i] = set ? set->absent_bits : 0;
    }
}

static int feed_later_stages(struct aggregate_op *a, struct batch results, struct err *err)
{
    struct arena scratch;
    int rc = 0;
    arena_init(&scratch, a->op.x->env.account);
    results.arena = &scratch;
    for (const struct agg_feed *feed = a->current->feeds; !rc && feed; feed = feed->next) {
        struct batch view = select_input(feed, &results);
        rc = hash_agg_add(&feed->target->agg, 0, feed->input, &view, err);
        arena_done(&scratch);
        if (!rc)
            rc = hash_agg_limit_memory(&feed->target->agg, err);
    }
    return rc ? rc : check_memory(a, err);
}

/* Results of the current stage that all cores pass to the later stages. */
struct stage_results {
    const struct agg_feed *feeds;
    uint32_t count;
    struct batch *batches[STAGE_BATCHES_MAX];
};

static int feed_from_task(void *ctx, uint32_t index, uint32_t worker, struct err *err)
{
    const struct stage_results *results = ctx;
    struct batch batch = *results->batches[index];
    struct arena scratch;
    int rc = 0;
    arena_init(&scratch, NULL);
    batch.arena = &scratch;
    for (const struct agg_feed *feed = results->feeds; !rc && feed; feed = feed->next) {
        struct batch view = select_input(feed, &batch);
        rc = hash_agg_add(&feed->target->agg, worker, feed->input, &view, err);
        arena_done(&scratch);
    }
    return rc;
}

/* Returns how many workers should pass on the results of a stage that only removes duplicates. */
static uint32_t count_stage_workers(const struct aggregate_op *a)
{
    const struct agg_stage *stage = a->current;
    uint32_t count = stage->agg.worker_count;
    if (count < 2 || stage->is_output || stage->agg.spec.returns_pointers ||
        count > parallel_tasks_worker_count(a->op.x, a->op.child[0]->actual.rows))
        return 1;
    for (const struct agg_feed *feed = stage->feeds; feed; feed = feed->next)
        if (!feed->target->agg.spec.functions->may_combine || !feed->target->agg.spec.key_count)
            return 1;
    return count;
}

/* Passes `take_first` and further results of the current stage to the later stages. */
static int feed_on_all_cores(struct aggregate_op *a, uint32_t worker_count,
                             struct batch *take_first, struct err *err)
{
    enum { FREE_MEMORY_SHARE = 16 };
    struct stage_results results = {.feeds = a->current->feeds};
    uint64_t bytes = 0, bytes_max = parallel_free_bytes(a->op.x) / FREE_MEMORY_SHARE;
    int rc = 0;
    for (struct batch *batch = take_first; !rc && batch;) {
        results.batches[results.count++] = batch;
        bytes +=
            batch->arena->total_bytes + (uint64_t)batch->n_rows * a->graph.functions.state_bytes;
        if (results.count == STAGE_BATCHES_MAX || bytes > bytes_max)
            break;
        rc = hash_agg_next(&a->current->agg, BATCH_ROWS, &batch, err);
    }
    for (const struct agg_feed *feed = results.feeds; feed; feed = feed->next)
        hash_agg_set_workers(&feed->target->agg, worker_count);
    if (!rc)
        rc =
            parallel_tasks_run(a->op.x, worker_count, results.count, feed_from_task, &results, err);
    while (results.count)
        batch_destroy(results.batches[--results.count]);
    for (const struct agg_feed *feed = results.feeds; !rc && feed; feed = feed->next)
        rc = hash_agg_limit_memory(&feed->target->agg, err);
    return rc ? rc : check_memory(a, err);
}

/* Reads one batch from the current stage, and sets *out if it is a result of the operator. */
static int read_stage(struct aggregate_op *a, uint32_t rows_max, struct batch **out,
                      struct err *err)
{
    struct agg_stage *stage = a->current;
    struct batch *batch;
    if (hash_agg_next(&stage->agg, stage->is_output ? rows_max : BATCH_ROWS, &batch, err))
        return err->code;
    if (!batch) {
        hash_agg_clear(&stage->agg);
        a->current = stage->next;
        return 0;
    }
    uint32_t worker_count = count_stage_workers(a);
    if (worker_count > 1)
        return feed_on_all_cores(a, worker_count, batch, err);
    int rc = stage->feeds ? feed_later_stages(a, *batch, err) : 0;
    if (rc || !stage->is_output) {
        batch_destroy(batch);
        return rc;
    }
    if (a->plan->sets.n || a->plan->grouping_column)
        arrange_columns(a, stage, batch);
    *out = batch;
    return 0;
}

void aggregate_add_filter(struct op *op, uint32_t column, const struct key_filter *filter)
{
    struct group_filter added = {filter, column};
    buf_put(&((struct aggregate_op *)op)->filters, &added, sizeof added);
}

/* A parallel worker uses the filters of the statement's own operator. */
static void drop_filtered_groups(const struct op *op, struct batch *groups)
{
    const struct op *original = op_original(op);
    const struct buf *list = &((const struct aggregate_op *)(original ? original : op))->filters;
    const struct group_filter *filters = (const struct group_filter *)list->data;
    for (size_t i = 0; i < list->len / sizeof *filters && batch_count(groups); i++)
        key_filter_keep_admitted(filters[i].keys, groups, filters[i].column);
}

static int next_aggregate(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct aggregate_op *a = (struct aggregate_op *)op;
    int rc = 0;
    while (!rc && !*out) {
        if (a->current)
            rc = read_stage(a, rows_max, out, err);
        else if (!a->has_input_ended || agg_runs_advance(&a->runs))
            rc = read_portion(a, err);
        else
            break;
    }
    if (*out)
        drop_filtered_groups(op, *out);
    return rc;
}

static void rewind_aggregate(struct op *op)
{
    struct aggregate_op *a = (struct aggregate_op *)op;
    for (; a->current; a->current = a->current->next)
        hash_agg_clear(&a->current->agg);
    agg_runs_clear(&a->runs);
    buf_done(&a->filters);
    a->summary.omitted_rows = 0;
    a->instances = NULL;
    a->has_input_ended = false;
}

static const struct op_vtable aggregate_vtable = {.next = next_aggregate,
                                                  .rewind = rewind_aggregate,
                                                  .close = rewind_aggregate,
                                                  .follows_key = follows_key};

int op_plan_aggregate(struct exec *x, const struct plan_aggregate *plan, struct op **out,
                      struct err *err)
{
    if (op_new(x, &plan->op, sizeof(struct aggregate_op), &aggregate_vtable, out, err))
        return err->code;
    struct aggregate_op *a = (struct aggregate_op *)*out;
    if (a->op.child[0])
        a->op.child[0]->drained = !plan->order.n;
    a->op.pure = true;
    a->plan = plan;
    a->runs = (struct agg_runs){.input = a->op.child[0], .keys = plan->order};
    agg_summary_open(&a->summary, &a->op);
    return agg_graph_build(&a->graph, &a->op, err);
}
