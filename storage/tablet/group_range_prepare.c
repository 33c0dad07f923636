/* group_range_prepare.c: trims and flushes the trees of a move on the nodes of its target. */
#include "storage/tablet/group_range_prepare.h"

#include "base/cluster_version.h"
#include "raft/raft_quorum.h"
#include "storage/lsm/lsm_trim.h"
#include "storage/tablet/group_follower.h"
#include "storage/tablet/group_int.h"
#include "storage/tablet/group_retired.h"
#include "storage/tablet/node_fan_out.h"
#include "storage/tablet/range_files.h"

enum { REQUEST_VERSION = 1, PASSES_MAX = 3, SLOW_PASS_NS = 50000000, LAG_NS_MAX = 1000000000 };
#define TIMEOUT_NS UINT64_C(10000000000)

/* ---- one replica ---- */

struct preparation {
    struct store *store;
    const struct range_prepare_request *request;
    struct range_prepare_position at;
    struct group *group;
    uint32_t next_tree;
    struct err *err;
    int code;
};

static struct lsm *find_lsm(const struct group *group, const struct range_prepare_tree *tree)
{
    return group_tablet_or_retired(group, tree->id.storage, tree->id.shard);
}

static bool is_stopping(const struct group *group)
{
    return group->stopped || atomic_load(&group->store->stopping) ||
           atomic_load(&group->store->failed);
}

static int prepare_next_trees(struct task *task, void *arg, uint32_t fiber, struct err *err)
{
    struct preparation *all = arg;
    while (all->next_tree < all->request->tree_count && !is_stopping(all->group)) {
        const struct range_prepare_tree *tree = &all->request->trees[all->next_tree++];
        struct lsm *lsm = find_lsm(all->group, tree);
        if (!lsm)
            continue;
        if (lsm_is_damaged(lsm))
            return err_set(err, ERR_DATA_CORRUPTED, "physical table %llu has a corrupt file",
                           (unsigned long long)tree->id.storage);
        if (lsm_trim_prepare(task, lsm, tree->spans, err))
            return err->code;

        /* The tree may have been dropped meanwhile. */
        lsm = find_lsm(all->group, tree);
        if (lsm && all->at.group == all->request->source.group && lsm_flush(task, lsm, err))
            return err->code;
    }
    return 0;
}

static void prepare_on_core(struct task *task, void *arg)
{
    struct preparation *all = arg;
    if (atomic_load(&all->store->stopping)) /* The group may be closed already. */
        return;

    struct group *group = all->group = store_find(all->store, all->at.group)->group;
    uint32_t tree_count = all->request->tree_count;
    uint32_t fiber_count = tree_count < GROUP_FLUSHES_AT_ONCE ? tree_count : GROUP_FLUSHES_AT_ONCE;
    group->busy++;
    if (!all->at.index ||
        group_wait_applied(task, group, all->at.index, env_mono_ns(task->env) + LAG_NS_MAX))
        all->code = fan_out(task, "prepare move", fiber_count, prepare_next_trees, all, all->err);
    else
        all->code = err_set(all->err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                            "the replica of group %u is behind", group->id);
    group_spawned_end(group);
}

static int prepare_replica(struct task *task, struct store *store,
                           const struct range_prepare_request *request,
                           struct range_prepare_position at, struct err *err)
{
    struct preparation all = {.store = store, .request = request, .at = at, .err = err};
    const struct store_route_entry *route = store_find(store, at.group);
    if (route)
        core_call_cancelable(task, store->runtime->cores[route->core], task->cls, prepare_on_core,
                             &all);
    return all.code;
}

/* ---- one node of the target ---- */

static int prepare_node(struct task *task, struct store *store,
                        const struct range_prepare_request *request, struct err *err)
{
    if (prepare_replica(task, store, request, request->target, err))
        return err->code;

    /* The target takes the files of this node's replica of the source, which need not lead. Its
     * memtables fill again during a slow pass. */
    const struct store_route_entry *source = store_find(store, request->source.group);
    bool is_due = source && store_route_has(source, store->node);
    for (int pass = 0; is_due && pass < PASSES_MAX; pass++) {
        mono_ns began_ns = env_mono_ns(store->env);
        struct err ignored = {0}; /* Another replica of the source can supply the rows. */
        is_due = !prepare_replica(task, store, request, request->source, &ignored) &&
                 env_mono_ns(store->env) - began_ns > SLOW_PASS_NS;
    }
    return 0;
}

static struct range_prepare_position take_position(struct buf_reader *in)
{
    uint32_t group = buf_take_le32(in);
    return (struct range_prepare_position){group, buf_take_le64(in)};
}

bool group_range_prepare_decode(struct buf_reader in, struct arena *arena,
                                struct range_prepare_request *request)
{
    uint8_t version = buf_take_u8(&in);
    request->source = take_position(&in);
    request->target = take_position(&in);
    request->tree_count = buf_take_le32(&in);
    if (in.bad || version != REQUEST_VERSION || request->tree_count > buf_reader_left(&in))
        return false;

    request->trees = arena_array(arena, struct range_prepare_tree, request->tree_count + 1);
    for (struct range_prepare_tree *t = request->trees; t < request->trees + request->tree_count;
         t++) {
        t->id.storage = buf_take_le64(&in);
        t->id.shard = buf_take_le16(&in);
        t->spans = range_files_take_spans(&in, arena);
    }
    return !in.bad;
}

int group_on_range_prepare(struct task *task, void *ctx, const struct rpc_in *in,
                           struct rpc_out *out, struct err *err)
{
    struct store_port *port = ctx;
    struct store *store = atomic_load(&port->store);
    if (!store)
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "the store is not open");

    struct arena arena;
    struct range_prepare_request request;
    arena_init(&arena, NULL);
    int code = group_range_prepare_decode(buf_reader_of(in->msg, in->msg_len), &arena, &request)
                   ? prepare_node(task, store, &request, err)
                   : err_set(err, ERR_PROTOCOL_VIOLATION, "malformed request to prepare a move");
    arena_done(&arena);
    return code;
}

/* ---- the leaders ---- */

/* Lists the trees that have moving keys, and returns the group's last change of them. */
static struct range_prepare_position list_trees(const struct group *group,
                                                const struct group_range_move *move,
                                                struct arena *arena,
                                                struct range_prepare_request *request)
{
    struct range_prepare_position at = {group->id};
    request->trees = arena_array(arena, struct range_prepare_tree, move->tree_count + 1);
    for (const struct group_range_tree *t = move->trees; t < move->trees + move->tree_count; t++) {
        struct range_prepare_tree tree = {{t->schema->id, t->shard}, {t->spans, t->span_count}};
        if (!t->span_count)
            continue;

        const struct lsm *lsm = find_lsm(group, &tree);
        if (lsm && lsm_trim_last_request(lsm) > at.index)
            at.index = lsm_trim_last_request(lsm);
        request->trees[request->tree_count++] = tree;
    }
    return at;
}

int group_range_prepare_source(struct task *task, struct group *group,
                               const struct group_range_move *move, raft_index *index,
                               struct err *err)
{
    struct arena arena;
    struct range_prepare_request request = {0};
    arena_init(&arena, NULL);
    request.source = list_trees(group, move, &arena, &request);
    int code = prepare_replica(task, group->store, &request,
                               (struct range_prepare_position){group->id}, err);
    arena_done(&arena);

    if (!code)
        *index = request.source.index;
    return code;
}

void group_range_prepare_encode(const struct range_prepare_request *request, struct buf *out)
{
    buf_put_u8(out, REQUEST_VERSION);
    buf_put_le32(out, request->source.group);
    buf_put_le64(out, request->source.index);
    buf_put_le32(out, request->target.group);
    buf_put_le64(out, request->target.index);
    buf_put_le32(out, request->tree_count);
    for (const struct range_prepare_tree *t = request->trees;
         t < request->trees + request->tree_count; t++) {
        buf_put_le64(out, t->id.storage);
        buf_put_le16(out, t->id.shard);
        range_files_put_spans(out, t->spans);
    }
}

struct poll {
    struct store *store;
    struct range_prepare_request request;
    struct buf msg;
    struct node_set done;
};

static bool ask_other_node(struct task *task, const struct poll *poll, uint32_t node)
{
    /* During an upgrade, the other nodes do this work when they apply ADOPT. */
    if (store_level(poll->store) < MOVE_RESERVE_LEVEL)
        return true;

    struct rpc_call call = {.to = node,
                            .method = STORE_METHOD_RANGE_PREPARE,
                            .cls = RPC_STATEMENT,
                            .msg = poll->msg.data,
                            .msg_len = poll->msg.len,
                            .timeout_ns = TIMEOUT_NS};
    struct rpc_reply reply;
    struct err unanswered;
    if (!store_node_alive(poll->store, node) ||
        rpc_call(task, poll->store->rpc, &call, &reply, &unanswered))
        return false;
    rpc_reply_done(&reply);
    return true;
}

static int ask_node(struct task *task, void *arg, uint32_t node, struct err *err)
{
    struct poll *poll = arg;
    bool is_local = node == poll->store->node;
    if (is_local) {
        struct range_prepare_request own = poll->request;
        own.target.index = 0; /* The leader may still be applying that entry. */
        if (prepare_node(task, poll->store, &own, err))
            return err->code;
    }

    if (is_local || ask_other_node(task, poll, node))
        poll->done = node_set_with(poll->done, node);
    return 0;
}

int group_range_prepare_target(struct task *task, struct group *group,
                               const struct group_range_move *move, raft_index source_index,
                               bool *is_ready, struct err *err)
{
    struct raft_conf conf = group->conf;
    struct poll poll = {group->store, {.source = {move->source, source_index}}};
    struct arena arena;
    arena_init(&arena, NULL);
    poll.request.target = list_trees(group, move, &arena, &poll.request);
    group_range_prepare_encode(&poll.request, &poll.msg);

    struct node_set members = group_conf_nodes(&conf, UINT8_MAX);
    int code = node_fan_out(task, "prepare nodes", members, ask_node, &poll, err);
    buf_done(&poll.msg);
    arena_done(&arena);
    if (code)
        return code;

    uint64_t is_done[RAFT_MEMBERS_MAX] = {0};
    for (uint32_t i = 0; i < conf.count; i++)
        is_done[i] = node_set_has(poll.done, conf.members[i].node_id);
    *is_ready = raft_quorum_value(&conf, is_done);
    return 0;
}
