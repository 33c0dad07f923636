/* link_view.c: collects the links of all nodes. The request is empty. For each link, the reply has:
 *
 *     0 peer (u16)   2 enum link_state (u8)   3 round trip in us (u32)   7 relays (rpc_path.h)
 */
#include <stdlib.h>

#include "base/mem.h"
#include "server/builtin/host.h"
#include "server/monitor/gather.h"
#include "server/monitor/view.h"
#include "server/status/link_status.h"
#include "storage/tablet/node_fan_out.h"
#include "storage/tablet/store.h"

enum { METHOD_LINKS = 253 };

struct report {
    struct sql_node *node;
    struct buf *out;
};

static void put_links(struct task *task, void *arg)
{
    const struct report *report = arg;
    const struct store *store = report->node->store;
    struct node_set peers = node_set_without(store_nodes(store), store_node_id(store));
    for (uint32_t peer = 0; (peer = node_set_next(peers, peer));) {
        struct link_status link = link_status_get(report->node, peer);
        buf_put_le16(report->out, (uint16_t)peer);
        buf_put_u8(report->out, (uint8_t)link.state);
        buf_put_le32(report->out, link.round_trip_us);
        rpc_path_put(report->out, &link.relays);
    }
}

static int serve_links(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                       struct err *err)
{
    struct report report = {ctx, &out->msg};
    if (!atomic_load(&report.node->accepting))
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "the node is starting or stopping");
    core_call(task, report.node->runtime->cores[0], TASK_TXN, put_links, &report);
    return 0;
}

void link_view_serve(struct sql_node *node)
{
    rpc_handle(node->rpc, METHOD_LINKS, "links", serve_links, node);
}

struct survey {
    struct sql_node *node;
    struct node_set answered;
    struct rpc_reply replies[NODE_SET_MAX + 1];
};

static int ask_node(struct task *task, void *arg, uint32_t id, struct err *err)
{
    struct survey *survey = arg;
    if (gather_ask(task, survey->node, id, METHOD_LINKS, &(struct buf){0}, &survey->replies[id]))
        node_set_add(&survey->answered, id);
    return task_check(task, err);
}

/* Returns false if the reply is invalid. */
static bool add_rows(struct view *v, uint32_t id, const struct rpc_reply *reply)
{
    if (!reply->msg_len)
        return true;
    for (struct buf_reader in = buf_reader_of(reply->msg, reply->msg_len); buf_reader_left(&in);) {
        uint16_t peer = buf_take_le16(&in);
        uint8_t state = buf_take_u8(&in);
        uint32_t round_trip_us = buf_take_le32(&in);
        struct rpc_path relays = rpc_path_take(&in);
        struct buf text = {0};
        if (in.bad || state >= LINK_STATES)
            return false;
        view_begin_row(v, id);
        view_set_int(v, "peer_id", peer);
        view_set_text(v, "state", link_status_name(state));
        if (round_trip_us)
            view_set_number(v, "round_trip_time", round_trip_us / 1000.0);
        buf_put_u8(&text, '{');
        rpc_path_print(&text, &relays, ",");
        buf_put_u8(&text, '}');
        system_row_parsed(v->rows, "relays", buf_text(&text));
        buf_done(&text);
    }
    return true;
}

int link_view_add_rows(struct view *v, struct err *err)
{
    struct survey *survey = mem_zalloc(1, sizeof *survey);
    survey->node = v->session->node;
    struct node_set nodes = store_nodes(survey->node->store);
    int code = node_fan_out(v->task, "links", nodes, ask_node, survey, err);
    for (uint32_t id = 0; (id = node_set_next(nodes, id));) {
        if (!code &&
            !(node_set_has(survey->answered, id) && add_rows(v, id, &survey->replies[id]))) {
            struct err warning;
            err_set(&warning, ERR_WARNING, "the links of node %u are missing from this result", id);
            session_notice_err(v->session, "WARNING", &warning);
        }
        rpc_reply_done(&survey->replies[id]);
    }
    free(survey);
    return code;
}
