/* rpc_replay.c: late and duplicate messages, for the simulators.
 *
 * A sender that times out or loses its connection often sends again, and the first message may
 * still be served long afterwards. The failure points rpc_duplicate_* and rpc_late_message
 * produce such messages for every method. The answer to a copy is discarded, and its handler is
 * canceled after a while, as if its caller had gone away. Production nodes have no failure points.
 */
#include <stdlib.h>

#include "base/fault.h"
#include "base/mem.h"
#include "base/rpc/rpc_int.h"

#define MS UINT64_C(1000000)
#define COPY_CORRELATION_BIT (UINT64_C(1) << 63)

enum { DELAY_DOUBLINGS = 13, NAP_MS = 50, COPY_LIFE_MS = 2000 };

struct replay {
    struct rpc_conn *conn;
    struct rpc_frame *frame;
};

/* Sleeps for up to four seconds, with short delays as likely as long ones, or until rpc stops. */
static void sleep_drawn(struct task *task, const struct rpc_core *rc)
{
    struct prng *prng = &rc->rpc->env->faults->prng;
    uint64_t most_ns = MS << prng_below(prng, DELAY_DOUBLINGS);
    mono_ns until = env_mono_ns(task->env) + prng_below(prng, most_ns);
    task_mask(task);
    for (mono_ns now = env_mono_ns(task->env); !rc->stopping && now < until;
         now = env_mono_ns(task->env))
        (void)task_park(task, until - now < NAP_MS * MS ? until : now + NAP_MS * MS);
    task_unmask(task);
}

void rpc_replay_delay(struct task *task, const struct rpc_core *rc)
{
    if (FAULT(rc->rpc->env->faults, rpc_late_message))
        sleep_drawn(task, rc);
}

/* Replays the request that opens a stream. The duplicate stream never sends or reads an element,
 * and its handler is canceled after a random delay. */
static void replay_stream(struct task *task, struct rpc_conn *conn, struct rpc_frame *take_frame)
{
    uint64_t corr = take_frame->header.corr |= COPY_CORRELATION_BIT;
    rpc_stream_accept(conn, take_frame);
    sleep_drawn(task, conn->rc);
    struct rpc_stream *stream = intmap_get(&conn->streams, corr);
    if (stream && stream->handler)
        task_cancel(stream->handler, ERR_QUERY_CANCELED,
                    "canceling request because its caller disconnected");
}

static void replay_call(struct task *task, const struct rpc_conn *conn,
                        const struct rpc_frame *frame)
{
    struct rpc_in in;
    rpc_in_fill(&in, &frame->header, frame->bytes, conn->remote, task->core);
    in.is_early_copy =
        frame->header.kind == RPC_REQUEST && intmap_get(&conn->services, frame->header.corr);
    mono_ns end = env_mono_ns(task->env) + COPY_LIFE_MS * MS;
    task_deadline_set(task, in.deadline < end ? in.deadline : end, ERR_QUERY_CANCELED,
                      "canceling request because its caller disconnected");
    rpc_run_oneway(task, &conn->rc->rpc->methods[frame->header.method], &in);
}

static void run_replay(struct task *task, void *arg)
{
    struct replay replay = *(struct replay *)arg;
    struct rpc_core *rc = replay.conn->rc;
    bool is_stream = replay.frame->header.kind == RPC_STREAM_OPEN;
    free(arg);
    sleep_drawn(task, rc);
    if (is_stream && replay.conn->state == RPC_UP) {
        replay_stream(task, replay.conn, replay.frame);
    } else {
        if (!is_stream && !rc->stopping)
            replay_call(task, replay.conn, replay.frame);
        free(replay.frame);
    }
    rpc_conn_unref(replay.conn);
    rpc_fiber_ended(rc);
}

bool rpc_replay(struct rpc_conn *conn, const struct rpc_header *header, const uint8_t *body)
{
    struct rpc_core *rc = conn->rc;
    struct fault_set *faults = rc->rpc->env->faults;
    bool is_oneway = header->kind == RPC_ONEWAY;
    bool is_late = is_oneway && FAULT(faults, rpc_late_message);
    bool is_repeated =
        is_oneway ? FAULT(faults, rpc_duplicate_oneway) : FAULT(faults, rpc_duplicate_request);
    if (header->method >= RPC_METHOD_MAX || (!is_late && !is_repeated))
        return false;
    const char *name = rpc_method_name(rc->rpc, header->method);
    struct replay *replay = mem_alloc(sizeof *replay);
    *replay = (struct replay){conn, rpc_frame_make(header, body, body + header->msg_len)};
    rpc_conn_ref(conn);
    rc->fibers++;
    task_spawn(rc->core, rpc_task_class(conn->cls), name, run_replay, replay);
    return is_late;
}
