/* fragment_value.h: a subquery's value that the gateway computes when an instance first needs it
 * (distributed-queries.md, D5 and D6).
 *
 * An instance on another node asks over its stream (remote.c), and waits:
 *
 *     instance:  'V', with the number of the producing fragment (4) as the payload
 *     gateway:   the number of that fragment (4), with a batch of one row as the payload,
 *                and then that number again without a payload
 *
 * The gateway sends a value to each instance at most once. It sends a small value without being
 * asked as soon as it is known, because it reads one instance at a time and the others would stall.
 */
#ifndef CAIRN_EXECUTOR_FRAGMENT_VALUE_H
#define CAIRN_EXECUTOR_FRAGMENT_VALUE_H

#include "executor/fragment.h"

struct rpc_stream;

struct fragment_value {
    bool is_known; /* The input has its row or its error. */
    /* At the gateway, this function sets the input's rows or its error. Elsewhere it is NULL. */
    void (*compute)(void *context, struct fragment_input *input);
    void *context;
    uint32_t input_count; /* The number of inputs of the reading fragment. */
    /* At the gateway, the stream of each instance that lacks the value, or NULL. */
    struct rpc_stream *readers[FRAGMENT_NODES_MAX];
    struct rpc_stream *gateway; /* On another node, the stream to the gateway. */
};

/* Makes the value known to the instance `x`. An error of the subquery is left in input->error. */
MUST_CHECK int fragment_value_obtain(struct exec *x, struct fragment_input *input, struct err *err);
/* Answers the request of a remote instance. Fails with 08006 if the value is an error in the data
 * or is too large, so that the gateway runs the instance itself. */
MUST_CHECK int fragment_value_answer(struct task *task, const struct fragment_instance *instance,
                                     struct buf_reader request, struct err *err);
/* Stops sending values to the stream of an instance, which is about to be closed. */
void fragment_value_forget(const struct fragment_instance *instance,
                           const struct rpc_stream *stream);

#endif
