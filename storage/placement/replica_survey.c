/* replica_survey.c: collects the state of all replicas on live nodes. */
#include "storage/placement/replica_survey.h"

#include "base/arena.h"
#include "base/rpc/rpc.h"
#include "storage/tablet/node_fan_out.h"

#define TIMEOUT_NS UINT64_C(3000000000)
#define INQUIRY_TIMEOUT_NS UINT64_C(500000000)

static struct node_set find_alive(const struct store *store)
{
    struct node_set alive = NODE_SET_EMPTY;
    for (uint32_t node = 0; (node = node_set_next(store_nodes(store), node));)
        if (store_node_alive(store, node))
            node_set_add(&alive, node);
    return alive;
}

static void put_replica(struct task *task, struct store *store, uint32_t group, struct buf *out)
{
    struct replica_state state;
    store_replica_state(task, store, group, &state);
    if (!state.last_index && !state.is_quarantined)
        return;

    buf_put_le32(out, group);
    buf_put_le64(out, state.last_term);
    buf_put_le64(out, state.last_index);
    buf_put_le64(out, state.contact_age_ms);
    buf_put_u8(out, state.is_quarantined);
    node_set_put(out, state.voters);
    node_set_put(out, state.outgoing_voters);
    node_set_put(out, state.members);
}

/* Returns the replica's group. */
static uint32_t take_replica(struct buf_reader *in, struct replica_state *state)
{
    uint32_t group = buf_take_le32(in);
    state->last_term = buf_take_le64(in);
    state->last_index = buf_take_le64(in);
    state->contact_age_ms = buf_take_le64(in);
    state->is_quarantined = buf_take_u8(in);
    state->voters = node_set_take(in);
    state->outgoing_voters = node_set_take(in);
    state->members = node_set_take(in);
    return group;
}

void replica_survey_serve(struct task *task, struct store *store, struct buf_reader request,
                          struct buf *out)
{
    node_set_put(out, find_alive(store));
    if (!buf_reader_left(&request))
        for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= store_group_count(store); group++)
            put_replica(task, store, group, out);

    /* The sender's record may have groups that this node has yet to learn of. */
    while (buf_reader_left(&request) >= sizeof(uint32_t)) {
        uint32_t group = buf_take_le32(&request);
        if (group && group <= store_group_count(store))
            put_replica(task, store, group, out);
    }
}

/* ---- all data groups ---- */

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
        uint32_t group = take_replica(&in, &state);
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

/* ---- selected groups ---- */

struct inquiry_call {
    struct rpc *rpc;
    struct arena *arena;
    struct group_inquiry *groups;
    uint32_t count;
};

static void take_answers(struct inquiry_call *call, uint32_t node, struct buf_reader in)
{
    (void)node_set_take(&in);
    while (!in.bad && buf_reader_left(&in)) {
        struct replica_state state;
        uint32_t index = take_replica(&in, &state) - 1;
        if (in.bad || index >= call->count || !node_set_has(call->groups[index].asked, node))
            continue;

        struct surveyed_replica *replica = arena_new(call->arena, struct surveyed_replica);
        *replica = (struct surveyed_replica){call->groups[index].replicas, node, state};
        call->groups[index].replicas = replica;
    }
}

static int inquire_at_node(struct task *task, void *arg, uint32_t node, struct err *err)
{
    struct inquiry_call *call = arg;
    struct buf wanted = {0};
    for (uint32_t i = 0; i < call->count; i++)
        if (node_set_has(call->groups[i].asked, node))
            buf_put_le32(&wanted, i + 1);

    struct rpc_call request = {.to = node,
                               .method = STORE_METHOD_REPLICAS,
                               .cls = RPC_STATEMENT,
                               .msg = wanted.data,
                               .msg_len = wanted.len,
                               .timeout_ns = INQUIRY_TIMEOUT_NS};
    struct rpc_reply reply;
    struct err unanswered;
    if (!rpc_call(task, call->rpc, &request, &reply, &unanswered)) {
        take_answers(call, node, buf_reader_of(reply.msg, reply.msg_len));
        rpc_reply_done(&reply);
    }
    buf_done(&wanted);
    return 0;
}

void replica_survey_inquire(struct task *task, struct store *store, struct rpc *rpc,
                            struct arena *arena, struct group_inquiry *groups, uint32_t count)
{
    struct node_set asked = NODE_SET_EMPTY;
    for (uint32_t i = 0; i < count; i++) {
        struct store_route route;
        asked = node_set_union(asked, groups[i].asked);
        if (!node_set_is_empty(groups[i].asked) && store_route(store, i + 1, &route))
            groups[i].leader = route.leader_node;
    }

    struct inquiry_call call = {rpc, arena, groups, count};
    struct err canceled;
    if (!node_set_is_empty(asked))
        (void)!node_fan_out(task, "replica_inquiry", asked, inquire_at_node, &call, &canceled);
}
