/* fragment_value.c: requests and sends the values that the gateway computes on demand. */
#include "executor/fragment_value.h"

#include "base/config/optimization.h"
#include "base/rpc/rpc.h"
#include "executor/batch_store.h"
#include "executor/fragment_codec.h"
#include "executor/rows/batch_codec.h"

enum {
    NUMBER_BYTES = 4,
    FRAME_BYTES_MAX = 256, /* An upper bound of what a value's messages take beside the batch. */
};

/* Returns the value on demand whose number is in `message`, or NULL with an error. */
static struct fragment_input *find_value(const struct fragment_instance *instance,
                                         struct buf_reader message, struct err *err)
{
    struct fragment_input *input = fragment_find_input(instance->inputs, buf_take_le32(&message));
    if (!message.bad && input && input->value)
        return input;
    err_set(err, ERR_PROTOCOL_VIOLATION, "a message names an unknown value of a plan fragment");
    return NULL;
}

/* ---- the gateway ---- */

/* Sends the value to an instance, unless it has been sent or is longer than `bytes_max`. */
static int send_value(struct task *task, struct fragment_input *input, uint32_t instance,
                      size_t bytes_max, struct err *err)
{
    struct rpc_stream *stream = input->value->readers[instance];
    if (!stream)
        return 0;
    struct batch_reader reader = {0};
    struct buf bytes = {0};
    uint64_t row = 0;
    int rc = fragment_encode_rows(task, input->rows, &reader, &row, &bytes, err);
    if (!rc && bytes.len + FRAME_BYTES_MAX <= bytes_max) {
        uint8_t number[NUMBER_BYTES];
        store_le32(number, input->fragment);
        rc = rpc_stream_send(task, stream, number, sizeof number, bytes.data, bytes.len, err);
        if (!rc)
            rc = rpc_stream_send(task, stream, number, sizeof number, NULL, 0, err);
        input->value->readers[instance] = rc ? stream : NULL;
    }
    buf_done(&bytes);
    batch_reader_done(&reader);
    return rc;
}

static bool may_send(const struct fragment_input *input)
{
    return !input->error &&
           batch_store_bytes(input->rows) <= (uint64_t)OPTIMIZATION(broadcast_bytes);
}

static void compute_once(struct task *task, struct fragment_input *input)
{
    struct fragment_value *value = input->value;
    if (value->is_known)
        return;
    value->compute(value->context, input);
    value->is_known = true;
    if (!OPTIMIZATION(fragment_value_push) || !may_send(input))
        return;
    /* An instance may never read these messages, so all of them must fit into the window (D6). */
    size_t bytes_max = RPC_STREAM_WINDOW / 4 / value->input_count;
    for (uint32_t i = 0; i < FRAGMENT_NODES_MAX; i++) {
        /* The instance may have ended. If it needs the value, it asks, and the error recurs. */
        struct err ignored = {0};
        (void)send_value(task, input, i, bytes_max, &ignored);
    }
}

int fragment_value_answer(struct task *task, const struct fragment_instance *instance,
                          struct buf_reader request, struct err *err)
{
    struct fragment_input *input = find_value(instance, request, err);
    if (!input)
        return err->code;
    compute_once(task, input);
    if (input->error && !fragment_may_defer_error(input->error->code)) {
        *err = *input->error;
        return err->code;
    }
    if (!may_send(input))
        return err_set(err, ERR_CONNECTION_FAILURE, "a value cannot be sent to a plan fragment");
    return send_value(task, input, instance->index, SIZE_MAX, err);
}

void fragment_value_forget(const struct fragment_instance *instance,
                           const struct rpc_stream *stream)
{
    for (struct fragment_input *input = instance->inputs; input; input = input->next)
        if (input->value && input->value->readers[instance->index] == stream)
            input->value->readers[instance->index] = NULL;
}

/* ---- an instance ---- */

/* Receives the next value, which need not be the one that the instance has asked for. */
static int receive_value(struct exec *x, struct rpc_stream *gateway, struct err *err)
{
    enum rpc_recv_result result;
    struct rpc_in in;
    struct batch *b;
    if (rpc_stream_recv(x->env.task, gateway, &result, &in, err))
        return err->code;
    if (result == RPC_END)
        return err_set(err, ERR_CONNECTION_FAILURE, "the gateway has stopped a plan fragment");
    struct fragment_input *input = find_value(x->instance, buf_reader_of(in.msg, in.msg_len), err);
    if (!input || batch_decode(in.payload, in.payload_len, x->env.account, &b, err))
        return err->code;
    int rc = batch_store_add(x->env.task, input->rows, b, err);
    batch_destroy(b);
    input->value->is_known = !rc;
    /* Receiving the empty message returns the value's bytes to the stream's window. */
    return rc ? rc : rpc_stream_recv(x->env.task, gateway, &result, &in, err);
}

int fragment_value_obtain(struct exec *x, struct fragment_input *input, struct err *err)
{
    struct fragment_value *value = input->value;
    if (value->compute)
        compute_once(x->env.task, input);
    if (value->is_known)
        return 0;
    uint8_t number[NUMBER_BYTES];
    store_le32(number, input->fragment);
    int rc = rpc_stream_send(x->env.task, value->gateway, "V", 1, number, sizeof number, err);
    while (!rc && !value->is_known)
        rc = receive_value(x, value->gateway, err);
    if (!rc)
        return 0;
    /* A lost message is not sent again, so no later reader may wait for any value. */
    for (struct fragment_input *other = x->instance->inputs; other; other = other->next) {
        if (other->value && !other->value->is_known) {
            other->error = arena_memdup(&x->arena, err, sizeof *err);
            other->value->is_known = true;
        }
    }
    return rc;
}
