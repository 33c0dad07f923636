/* replica_survey.c: collects the state of all replicas on live nodes. */
#include "storage/placement/replica_survey.h"

#include "base/rpc/rpc.h"
#include "storage/tablet/node_fan_out.h"

#define TIMEOUT_NS UINT64_C(3000000000)

static struct node_set find_alive(const struct store *store)
{
    struct node_set alive = NODE_SET_EMPTY;
    for (uint32_t node = 0; (node = node_set_next(store_nodes(store), node));)
        if (store_node_alive(store, node))
            node_set_add(&alive, node);
    return alive;
}

void replica_survey_serve(struct task *task, struct store *store, struct buf *out)
{
    node_set_put(out, find_alive(store));
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= store_group_count(store); group++) {
        struct replica_state state;
        store_replica_state(task, store, group, &state);
        if (!state.last_index && !state.is_quarantined)
            continue;
        buf_put_le32(out, group);
        buf_put_le64(out, state.last_term);
        buf_put_le64(out, state.last_index);
        buf_put_le64(out, state.contact_age_ms);
        buf_put_u8(out, state.is_quarantined);
        node_set_put(out, state.voters);
        node_set_put(out, state.outgoing_voters);
        node_set_put(out, state.members);
    }
}

struct survey_call {
    struct rpc *rpc;
    struct replica_survey *survey;
    struct node_set alive; /* The nodes that any node considers alive. */
};

static bool take_response(struct survey_call *call, uint32_t node, struct buf_reader in)
{
    call->alive = node_set_union(call->alive, node_set_take(&in));
    while (!in.bad && buf_reader_left(&in)) {
        struct replica_state state;
        uint32_t group = buf_take_le32(&in);
        state.last_term = buf_take_le64(&in);
        state.last_index = buf_take_le64(&in);
        state.contact_age_ms = buf_take_le64(&in);
        state.is_quarantined = buf_take_u8(&in);
        state.voters = node_set_take(&in);
        state.outgoing_voters = node_set_take(&in);
        state.members = node_set_take(&in);
        if (in.bad || group > 1 + PLACE_DATA_GROUPS_MAX)
            return false;
        replica_survey_add(call->survey, group, node, &state);
    }
    return !in.bad;
}

static int ask_node(struct task *task, void *arg, uint32_t node, struct err *err)
{
    struct survey_call *call = arg;
    struct rpc_call request = {.to = node,
                               .method = STORE_METHOD_REPLICAS,
                               .cls = RPC_STATEMENT,
                               .timeout_ns = TIMEOUT_NS};
    struct rpc_reply reply;
    struct err unanswered;
    if (rpc_call(task, call->rpc, &request, &reply, &unanswered))
        return task_check(task, err);
    bool is_valid = take_response(call, node, buf_reader_of(reply.msg, reply.msg_len));
    rpc_reply_done(&reply);
    node_set_add(&call->survey->answered, node);
    return is_valid ? 0 : err_set(err, ERR_PROTOCOL_VIOLATION, "malformed list of replicas");
}

int replica_survey_run(struct task *task, struct store *store, struct rpc *rpc,
                       struct replica_survey *survey, struct err *err)
{
    struct survey_call call = {.rpc = rpc, .survey = survey, .alive = find_alive(store)};
    if (node_fan_out(task, "replica_survey", call.alive, ask_node, &call, err))
        return err->code;
    struct node_set members = node_set_intersect(call.alive, store_nodes(store));
    uint32_t missing = node_set_next(node_set_minus(members, survey->answered), 0);
    if (!missing)
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "node %u seems to be up, but did not report its replicas", missing);
    return err_hint(err,
                    "Try again. If node %u can reach only some nodes, repair its network "
                    "connection or stop it.",
                    missing);
}
