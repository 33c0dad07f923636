/* exchange_input.c: reads the rows that were broadcast or shuffled to an instance of a fragment.
 *
 * If the fragment is not divided among nodes, the operator runs the producing fragment in place.
 */
#include "executor/op/exchange_input.h"

#include "base/rpc/rpc.h"
#include "executor/batch_store.h"
#include "executor/fragment_value.h"
#include "executor/remote.h"
#include "executor/rows/batch_codec.h"
#include "executor/shuffle.h"

struct input_op {
    struct op op;
    const struct plan_exchange *plan;
    struct op *local; /* The producing fragment, if it runs in place. */
    struct batch_reader reader;
    uint64_t row;
    struct rpc_stream *streams[FRAGMENT_NODES_MAX];
    uint32_t opened_count;
    uint32_t ended_count;
};

static struct fragment_input *find_input(const struct input_op *e)
{
    const struct fragment_instance *instance = e->op.x->instance;
    if (!instance || (e->plan->exchange == PLAN_EXCHANGE_SHUFFLE && !instance->layout))
        return NULL;
    return fragment_find_input(instance->inputs, e->plan->fragment);
}

static int open_in_place(struct input_op *e, struct err *err)
{
    struct op *local = e->local;
    int rc = local ? 0 : op_create(e->op.x, fragment_of(e->op.x->plan, e->plan)->root, &local, err);
    if (!rc)
        e->local = local;
    return rc;
}

static struct op *find_in_place(struct op *op)
{
    struct input_op *e = (struct input_op *)op;
    struct err raised_again_by_next;
    return find_input(e) || open_in_place(e, &raised_again_by_next) ? NULL : e->local;
}

static int next_broadcast(struct input_op *e, const struct fragment_input *input,
                          struct batch **out, struct err *err)
{
    if (e->row == batch_store_rows(input->rows)) {
        if (input->error)
            *err = *input->error;
        return input->error ? err->code : 0;
    }
    int rc =
        batch_store_read(e->op.x->env.task, input->rows, &e->reader, e->row, BATCH_ROWS, out, err);
    if (!rc)
        e->row += batch_count(*out);
    return rc;
}

static int next_shuffled(struct input_op *e, const struct fragment_input *input, struct batch **out,
                         struct err *err)
{
    struct exec *x = e->op.x;
    for (; e->opened_count < input->ticket_count; e->opened_count++)
        if (shuffle_fetch(x->env.task, remote_shuffles(x->instance->remote),
                          &input->tickets[e->opened_count], x->instance->index,
                          &e->streams[e->opened_count], err))
            return err->code;
    for (; e->ended_count < input->ticket_count; e->ended_count++) {
        /* Each reader starts with a different producer, so that all of them send at once. */
        uint32_t at = (x->instance->index + e->ended_count) % input->ticket_count;
        enum rpc_recv_result result;
        struct rpc_in in;
        if (rpc_stream_recv(x->env.task, e->streams[at], &result, &in, err))
            return err->code;
        if (result == RPC_END)
            continue;
        if (input->tickets[at].node != kv_self(x->env.kv))
            e->op.actual.network_bytes += in.payload_len;
        return batch_decode(in.payload, in.payload_len, x->env.account, out, err);
    }
    return 0;
}

static int next_input(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct input_op *e = (struct input_op *)op;
    struct fragment_input *input = find_input(e);
    if (input && input->value && fragment_value_obtain(op->x, input, err))
        return err->code;
    if (input)
        return input->rows ? next_broadcast(e, input, out, err) : next_shuffled(e, input, out, err);
    int rc = open_in_place(e, err);
    return rc ? rc : op_next(e->local, rows_max, out, err);
}

static void stop_reading(struct input_op *e)
{
    batch_reader_done(&e->reader);
    while (e->opened_count)
        rpc_stream_close(e->op.x->env.task, e->streams[--e->opened_count]);
    e->ended_count = 0;
    e->row = 0;
}

static void rewind_input(struct op *op)
{
    struct input_op *e = (struct input_op *)op;
    stop_reading(e);
    if (e->local)
        op_rewind(e->local);
}

static void close_input(struct op *op)
{
    struct input_op *e = (struct input_op *)op;
    stop_reading(e);
    op_close(e->local);
}

static const struct op_vtable input_vtable = {next_input, rewind_input, close_input,
                                              .in_place = find_in_place};

int exchange_input_create(struct exec *x, const struct plan_exchange *plan, struct op **out,
                          struct err *err)
{
    int rc = op_new(x, &plan->op, sizeof(struct input_op), &input_vtable, out, err);
    if (!rc)
        ((struct input_op *)*out)->plan = plan;
    return rc;
}
