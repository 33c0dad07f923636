/* group_range_spread.c: finds out which replicas will never apply a log entry again.
 *
 * Having applied ADOPT is not enough. The drop of a tree can be durable ahead of the checkpoint,
 * and a replay of the entry would then need the source again. A replica that is asked therefore
 * writes a checkpoint. The method is STORE_METHOD_CHECKPOINT, from cluster version 15 on:
 *
 *     request  u8 version = 1 | u32 group | u64 index
 *     answer   u8, which is 1 if the replica's checkpoint includes the entry
 */
#include "raft/raft_quorum.h"
#include "storage/tablet/group_follower.h"
#include "storage/tablet/group_int.h"
#include "storage/tablet/group_range.h"
#include "storage/tablet/node_fan_out.h"

enum { REQUEST_VERSION = 1, WAIT_NS = 250000000, TIMEOUT_NS = 1000000000 };

struct checkpoint_call {
    struct group *group;
    raft_index index;
    bool is_included;
};

static void await_checkpoint(struct task *task, void *arg)
{
    struct checkpoint_call *call = arg;
    struct group *group = call->group;
    mono_ns until_ns = env_mono_ns(task->env) + WAIT_NS;
    group->busy++;

    bool is_waiting = group_wait_applied(task, group, call->index, until_ns);
    if (is_waiting && group->checkpoint.index < call->index)
        group_checkpoint_start(group, call->index);
    while (is_waiting && group->checkpoint.index < call->index && !group->stopped)
        is_waiting = wait_queue_wait(task, &group->settled, until_ns) == PARK_WOKEN;

    call->is_included = group->checkpoint.index >= call->index && !group_is_obsolete(group);
    group_spawned_end(group);
}

int group_on_checkpoint(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                        struct err *err)
{
    struct buf_reader msg = buf_reader_of(in->msg, in->msg_len);
    uint8_t version = buf_take_u8(&msg);
    uint32_t id = buf_take_le32(&msg);
    struct checkpoint_call call = {.index = buf_take_le64(&msg)};
    if (msg.bad || version != REQUEST_VERSION)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed request for a checkpoint");

    struct store_port *port = ctx;
    struct store *store = atomic_load(&port->store);
    const struct store_route_entry *route = store ? store_find(store, id) : NULL;
    if (route) {
        call.group = route->group;
        core_call(task, store->runtime->cores[route->core], TASK_TXN, await_checkpoint, &call);
    }
    buf_put_u8(&out->msg, call.is_included);
    return 0;
}

struct poll {
    struct group *group;
    raft_index index;
    struct node_set done;
};

static bool ask_other_node(struct task *task, const struct poll *poll, uint32_t node)
{
    struct buf msg = {0};
    buf_put_u8(&msg, REQUEST_VERSION);
    buf_put_le32(&msg, poll->group->id);
    buf_put_le64(&msg, poll->index);
    struct rpc_call call = {.to = node,
                            .method = STORE_METHOD_CHECKPOINT,
                            .cls = RPC_STATEMENT,
                            .msg = msg.data,
                            .msg_len = msg.len,
                            .timeout_ns = TIMEOUT_NS};
    struct rpc_reply reply;
    struct err unanswered;
    int code = rpc_call(task, poll->group->store->rpc, &call, &reply, &unanswered);
    buf_done(&msg);
    if (code)
        return false;

    bool is_included = reply.msg_len == 1 && reply.msg[0] == 1;
    rpc_reply_done(&reply);
    return is_included;
}

static int ask_node(struct task *task, void *arg, uint32_t node, struct err *err)
{
    struct poll *poll = arg;
    struct checkpoint_call call = {poll->group, poll->index};
    if (node == poll->group->store->node)
        await_checkpoint(task, &call);
    else if (store_node_alive(poll->group->store, node))
        call.is_included = ask_other_node(task, poll, node);

    if (call.is_included)
        poll->done = node_set_with(poll->done, node);
    return 0;
}

enum group_range_spread group_range_find_spread(struct task *task, struct group *group,
                                                raft_index index)
{
    struct raft_conf conf = group->conf;
    struct node_set members = group_conf_nodes(&conf, UINT8_MAX);
    struct poll poll = {group, index, NODE_SET_EMPTY};
    struct err canceled;
    group->busy++;
    int code = node_fan_out(task, "find spread", members, ask_node, &poll, &canceled);
    group_spawned_end(group);

    uint64_t is_done[RAFT_MEMBERS_MAX] = {0};
    for (uint32_t i = 0; i < conf.count; i++)
        is_done[i] = node_set_has(poll.done, conf.members[i].node_id);
    if (code || !raft_quorum_value(&conf, is_done))
        return GROUP_RANGE_ON_FEW;
    return node_set_equal(poll.done, members) ? GROUP_RANGE_ON_ALL : GROUP_RANGE_ON_MAJORITY;
}
