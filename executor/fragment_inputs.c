/* fragment_inputs.c: computes broadcasts and runs the producers of shuffles, innermost first. */
#include "executor/fragment_inputs.h"

#include "base/config/optimization.h"
#include "executor/batch_store.h"
#include "executor/fragment_value.h"
#include "executor/remote.h"
#include "planner/plan/plan_fragment.h"

struct broadcast_source {
    struct broadcast_source *next;
    uint32_t fragment;
    struct op *root;
};

struct shuffle_producer {
    struct shuffle_producer *next;
    struct fragment_instance instance;
    struct remote_stream *stream;
};

static struct fragment_input *add_input(struct fragment_inputs *inputs, uint32_t fragment)
{
    struct fragment_input *input = arena_new(inputs->arena, struct fragment_input);
    input->fragment = fragment;
    input->next = inputs->list;
    inputs->list = input;
    return input;
}

/* ---- broadcasts ---- */

static struct broadcast_source *find_source(const struct fragment_inputs *inputs, uint32_t fragment)
{
    struct broadcast_source *source = inputs->sources;
    while (source && source->fragment != fragment)
        source = source->next;
    return source;
}

static int open_source(struct fragment_inputs *inputs, const struct plan_exchange *plan,
                       struct op **out, struct err *err)
{
    struct exec *x = inputs->gather->x;
    struct broadcast_source *source = find_source(inputs, plan->fragment);
    if (!source) {
        source = op_alloc(x, sizeof *source);
        int rc = op_create(x, fragment_of(x->plan, plan)->root, &source->root, err);
        if (rc)
            return rc;
        source->root->drained = true;
        source->fragment = plan->fragment;
        source->next = inputs->sources;
        inputs->sources = source;
    }
    *out = source->root;
    return 0;
}

static int store_rows(struct op *source, struct batch_store *rows, struct err *err)
{
    for (;;) {
        struct batch *b;
        int rc = op_next(source, BATCH_ROWS, &b, err);
        if (rc || !b)
            return rc;
        rc = batch_store_add(source->x->env.task, rows, b, err);
        batch_destroy(b);
        if (rc)
            return rc;
    }
}

/* A WITH query that has raised the error must raise it again for its other readers. */
static void keep_error_in_spools(struct exec *x, const struct err *err)
{
    for (uint32_t i = 0; i < x->n_spools; i++) {
        struct spool *spool = x->spools[i];
        if (spool && spool->source && spool->source->ended && !spool->done)
            op_fail_later(spool->source, err);
    }
}

static void compute_value(void *context, struct fragment_input *input)
{
    struct fragment_inputs *inputs = context;
    struct err err = {0};
    if (!store_rows(find_source(inputs, input->fragment)->root, input->rows, &err))
        return;
    input->error = arena_memdup(inputs->arena, &err, sizeof err);
    keep_error_in_spools(inputs->gather->x, &err);
}

static int compute_broadcast(struct fragment_inputs *inputs, const struct plan_exchange *reader,
                             const struct plan_exchange *plan, struct err *err)
{
    struct exec *x = inputs->gather->x;
    struct op *source;
    int rc = open_source(inputs, plan, &source, err);
    if (rc)
        return rc;
    struct fragment_input *input = add_input(inputs, plan->fragment);
    input->rows = batch_store_create(x->env.account, x->env.spill);
    if (plan_is_on_demand(&x->plan->plan, plan)) {
        input->value = arena_new(inputs->arena, struct fragment_value);
        input->value->compute = compute_value;
        input->value->context = inputs;
        input->value->input_count = reader->inputs.n;
        return 0;
    }
    rc = store_rows(source, input->rows, err);
    inputs->is_too_large |=
        batch_store_bytes(input->rows) > (uint64_t)OPTIMIZATION(broadcast_bytes);
    if (!fragment_may_defer_error(rc))
        return rc;
    input->error = arena_memdup(inputs->arena, err, sizeof *err);
    keep_error_in_spools(x, err);
    err_clear(err);
    return 0;
}

int fragment_inputs_broadcast(struct fragment_inputs *inputs, const struct plan_exchange *exchange,
                              struct err *err)
{
    int rc = 0;
    for (uint32_t i = 0; !rc && i < exchange->inputs.n; i++) {
        const struct plan_exchange *plan =
            fragment_input_plan(inputs->gather->x->plan, exchange, i);
        bool is_shuffle = plan->exchange == PLAN_EXCHANGE_SHUFFLE;
        inputs->has_shuffles |= is_shuffle;
        rc = is_shuffle ? fragment_inputs_broadcast(inputs, plan, err)
                        : compute_broadcast(inputs, exchange, plan, err);
    }
    return rc;
}

/* ---- shuffles ---- */

/* Stops the producers that were started after `last` and before those that precede *link. */
static void stop_producers(struct fragment_inputs *inputs, struct shuffle_producer **link,
                           const struct shuffle_producer *last)
{
    for (; *link != last; *link = (*link)->next)
        remote_stop(inputs->gather->x->env.task, (*link)->stream, &inputs->gather->actual);
}

static int run_producers(struct fragment_inputs *inputs, struct fragment_instance instance,
                         struct err *err)
{
    struct exec *x = inputs->gather->x;
    struct fragment_layout *layout = arena_new(inputs->arena, struct fragment_layout);
    const struct shuffle_producer *earlier = inputs->producers;
    if (!remote_lay_out(x->env.task, x, instance.exchange, inputs->arena, layout))
        return err_set(err, ERR_CONNECTION_FAILURE, "a table's leader cannot run a plan fragment");
    if (fragment_inputs_shuffle(inputs, instance.exchange, layout, err))
        return err->code;
    uint32_t count = layout->instance_count;
    struct shuffle_producer *producers = arena_array(inputs->arena, struct shuffle_producer, count);
    instance.layout = layout;
    instance.inputs = inputs->list;
    for (; instance.index < count; instance.index++) {
        struct shuffle_producer *producer = &producers[instance.index];
        producer->instance = instance;
        if (remote_start(x, &producer->instance, &producer->stream, err))
            return err->code;
        producer->next = inputs->producers;
        inputs->producers = producer;
    }
    struct fragment_input *input = add_input(inputs, instance.exchange->fragment);
    input->tickets = arena_array(inputs->arena, struct shuffle_ticket, count);
    input->ticket_count = count;
    for (uint32_t i = 0; i < count; i++)
        if (remote_await_ticket(x->env.task, producers[i].stream, &input->tickets[i], err))
            return err->code;
    stop_producers(inputs, &producers[0].next, earlier); /* Their rows have been read. */
    return 0;
}

int fragment_inputs_shuffle(struct fragment_inputs *inputs, const struct plan_exchange *exchange,
                            const struct fragment_layout *layout, struct err *err)
{
    const struct exec_plan *plan = inputs->gather->x->plan;
    for (uint32_t i = 0; i < exchange->inputs.n; i++) {
        struct fragment_instance instance = {.exchange = fragment_input_plan(plan, exchange, i),
                                             .reader = layout,
                                             .reader_schema =
                                                 (uint32_t)fragment_of(plan, exchange)->place};
        if (instance.exchange->exchange == PLAN_EXCHANGE_SHUFFLE &&
            run_producers(inputs, instance, err))
            return err->code;
    }
    return 0;
}

void fragment_inputs_end_shuffles(struct fragment_inputs *inputs)
{
    stop_producers(inputs, &inputs->producers, NULL);
}

/* ---- ending ---- */

static void drop_rows(struct fragment_inputs *inputs)
{
    fragment_inputs_end_shuffles(inputs);
    fragment_drop_inputs(inputs->gather->x->env.task, inputs->list);
    inputs->list = NULL;
    inputs->is_too_large = false;
}

void fragment_inputs_rewind(struct fragment_inputs *inputs)
{
    drop_rows(inputs);
    for (struct broadcast_source *source = inputs->sources; source; source = source->next)
        op_rewind(source->root);
}

void fragment_inputs_done(struct fragment_inputs *inputs)
{
    drop_rows(inputs);
    for (struct broadcast_source *source = inputs->sources; source; source = source->next)
        op_close(source->root);
}
