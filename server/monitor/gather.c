/* gather.c: asks cores and nodes for their records.
 *
 *     request   0 version (u8)   1 parts (u32, little-endian)
 *     reply     records (record_codec.h)
 */
#include "server/monitor/gather.h"

#include "server/monitor/record_codec.h"
#include "storage/tablet/node_fan_out.h"
#include "storage/tablet/store.h"

enum { METHOD_GATHER = 215, ANSWER_NS = 1000000000, RECORD_WORK_UNITS = 50 };

struct gathering {
    struct sql_node *node;
    uint32_t parts;
    struct record_set *set;
    struct node_set missing;
};

struct core_request {
    uint32_t parts;
    struct buf report;
};

/* Returns false if the bytes are invalid. */
static bool merge_report(struct task *task, struct gathering *g, uint32_t from,
                         struct buf_reader in)
{
    while (!in.bad && buf_reader_left(&in)) {
        record_codec_merge(&in, g->parts & GATHER_BY_NODE ? from : 0, g->set);
        task_tick(task, RECORD_WORK_UNITS);
    }
    return !in.bad;
}

static void report_core(struct task *task, void *arg)
{
    struct core_request *request = arg;
    core_report_put(task, request->parts, &request->report);
}

static int ask_core(struct task *task, void *arg, uint32_t index, struct err *err)
{
    struct gathering *g = arg;
    struct core_request request = {.parts = g->parts};
    core_call(task, g->node->runtime->cores[index], TASK_TXN, report_core, &request);
    if (request.report.len)
        merge_report(task, g, store_node_id(g->node->store),
                     buf_reader_of(request.report.data, request.report.len));
    buf_done(&request.report);
    return 0;
}

void gather_node(struct task *task, struct sql_node *node, uint32_t parts, struct record_set *set)
{
    struct gathering g = {.node = node, .parts = parts, .set = set};
    struct err canceled; /* The caller's next wait reports it again. */
    (void)!fan_out(task, "statistics", node->runtime->core_count, ask_core, &g, &canceled);
}

static int serve_gather(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                        struct err *err)
{
    struct sql_node *node = ctx;
    struct buf_reader request = buf_reader_of(in->msg, in->msg_len);
    uint8_t version = buf_take_u8(&request);
    uint32_t parts = buf_take_le32(&request);
    if (request.bad || version != MONITOR_MESSAGE_VERSION || !out)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed request for statistics");
    if (!atomic_load(&node->accepting))
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "the node is starting or stopping");
    struct record_set set;
    record_set_init(&set, NULL);
    gather_node(task, node, parts, &set);
    list_each(struct stat_record, record, &set.records, link)
    {
        record_codec_put(&out->msg, record, true, true);
        task_tick(task, RECORD_WORK_UNITS);
    }
    record_set_done(&set);
    return task_check(task, err);
}

void gather_serve(struct sql_node *node)
{
    rpc_handle(node->rpc, METHOD_GATHER, "statistics_gather", serve_gather, node);
}

bool gather_ask(struct task *task, struct sql_node *node, uint32_t to, uint16_t method,
                const struct buf *request, struct rpc_reply *reply)
{
    struct rpc_call call = {.to = to,
                            .method = method,
                            .cls = RPC_STATEMENT,
                            .msg = request->data,
                            .msg_len = request->len,
                            .timeout_ns = ANSWER_NS};
    struct err ignored;
    return store_node_alive(node->store, to) && !rpc_call(task, node->rpc, &call, reply, &ignored);
}

static bool merge_other_node(struct task *task, struct gathering *g, uint32_t id)
{
    struct buf request = {0};
    struct rpc_reply reply;
    buf_put_u8(&request, MONITOR_MESSAGE_VERSION);
    buf_put_le32(&request, g->parts);
    bool has_reply = gather_ask(task, g->node, id, METHOD_GATHER, &request, &reply);
    buf_done(&request);
    if (!has_reply)
        return false;
    bool is_valid =
        !reply.msg_len || merge_report(task, g, id, buf_reader_of(reply.msg, reply.msg_len));
    rpc_reply_done(&reply);
    return is_valid;
}

static int ask_node(struct task *task, void *arg, uint32_t id, struct err *err)
{
    struct gathering *g = arg;
    if (id == store_node_id(g->node->store))
        gather_node(task, g->node, g->parts, g->set);
    else if (!merge_other_node(task, g, id))
        node_set_add(&g->missing, id);
    if (mem_is_over(g->set->account))
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory while collecting statistics");
    return task_check(task, err);
}

int gather_cluster(struct task *task, struct sql_node *node, uint32_t parts, struct record_set *set,
                   struct node_set *missing, struct err *err)
{
    struct gathering g = {node, parts, set, *missing};
    if (node_fan_out(task, "statistics", node_set_minus(store_nodes(node->store), *missing),
                     ask_node, &g, err))
        return err->code;
    *missing = g.missing;
    return 0;
}
