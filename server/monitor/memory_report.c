/* memory_report.c: measures the node's memory and prints it.
 *
 * The request to another node is empty, and a node that does not know it answers with an error.
 *
 *     reply     0 version (u8)   1 lines
 *     line      0 name (32 bytes, zero-padded)   32 bytes   40 limit   48 refusals (u64 each,
 *               little-endian)
 */
#include "server/monitor/memory_report.h"

#include <stdio.h>

#include "base/json_writer.h"
#include "base/mem_budget.h"
#include "base/metric.h"
#include "base/os/mem_trim.h"
#include "planner/catalog/system_table.h"
#include "server/monitor/gather.h"
#include "server/session/session_role.h"
#include "storage/tablet/node_fan_out.h"
#include "storage/tablet/store.h"

enum { METHOD_MEMORY = 236, REPLY_VERSION = 1, NAME_BYTES = 32, LINE_BYTES = NAME_BYTES + 24 };
enum { LINE_UNEXPLAINED = BUDGET_ACCOUNT_COUNT, LINE_COUNT };

struct line {
    const char *name, *description;
    uint64_t bytes, limit_bytes, refusals; /* The limit is 0 if the account has no share. */
};

/* Fills in the lines, and returns the resident memory. */
static uint64_t measure(struct line lines[LINE_COUNT])
{
    struct mem_usage usage = mem_trim_usage();
    uint64_t explained = 0;
    for (enum budget_account account = 0; account < BUDGET_ACCOUNT_COUNT; account++) {
        uint64_t share = mem_budget_share(account);
        lines[account] = (struct line){mem_budget_name(account), mem_budget_description(account),
                                       usage.bytes[account], share < mem_budget_limit() ? share : 0,
                                       mem_budget_refusals(account)};
        explained += usage.bytes[account];
    }
    lines[LINE_UNEXPLAINED] =
        (struct line){"unexplained", "Resident memory that no account explains",
                      usage.resident_bytes > explained ? usage.resident_bytes - explained : 0};
    return usage.resident_bytes;
}

void memory_report_put_metrics(struct buf *out)
{
    struct line lines[LINE_COUNT];
    metric_print(out, "memory_resident_bytes", "Resident memory that is not backed by files",
                 METRIC_GAUGE, (double)measure(lines));
    metric_print(out, "memory_limit_bytes", "Memory that the node may use", METRIC_GAUGE,
                 (double)mem_budget_limit());
    metric_print(out, "memory_unexplained_bytes", lines[LINE_UNEXPLAINED].description, METRIC_GAUGE,
                 (double)lines[LINE_UNEXPLAINED].bytes);
    metric_print(out, "memory_pressure",
                 "Memory pressure: 0 none, 1 caches shrink, 2 refusals, 3 and 4 cancellations",
                 METRIC_GAUGE, mem_budget_pressure());
    for (int i = 0; i < BUDGET_ACCOUNT_COUNT; i++)
        metric_print_labelled(out, "memory_account_bytes",
                              i ? NULL : "Memory that is charged to an account of the node",
                              METRIC_GAUGE, "account", lines[i].name, (double)lines[i].bytes);
    for (int i = 0; i < BUDGET_ACCOUNT_COUNT; i++)
        metric_print_labelled(out, "memory_refusals",
                              i ? NULL : "Requests that failed because an account had no room",
                              METRIC_COUNTER, "account", lines[i].name, (double)lines[i].refusals);
}

void memory_report_put_json(struct buf *out)
{
    struct line lines[LINE_COUNT];
    json_printf(out, ",\"memory\":{\"resident_bytes\":%llu,\"limit_bytes\":%llu,\"accounts\":[",
                (unsigned long long)measure(lines), (unsigned long long)mem_budget_limit());
    for (int i = 0; i < LINE_COUNT; i++)
        json_printf(out, "%s{\"name\":\"%s\",\"description\":\"%s\",\"bytes\":%llu}", i ? "," : "",
                    lines[i].name, lines[i].description, (unsigned long long)lines[i].bytes);
    buf_put_text(out, "]}");
}

/* ---- the view ---- */

static void encode_reply(struct buf *out)
{
    struct line lines[LINE_COUNT];
    measure(lines);
    buf_put_u8(out, REPLY_VERSION);
    for (int i = 0; i < LINE_COUNT; i++) {
        char name[NAME_BYTES] = "";
        snprintf(name, sizeof name, "%s", lines[i].name);
        buf_put(out, name, sizeof name);
        buf_put_le64(out, lines[i].bytes);
        buf_put_le64(out, lines[i].limit_bytes);
        buf_put_le64(out, lines[i].refusals);
    }
}

static int serve(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                 struct err *err)
{
    if (!out)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed request for memory accounts");
    encode_reply(&out->msg);
    return 0;
}

void memory_report_serve(struct sql_node *node)
{
    rpc_handle(node->rpc, METHOD_MEMORY, "memory_accounts", serve, node);
}

/* Returns false if the reply is invalid. */
static bool add_reply(struct system_rows *rows, uint32_t node, const struct buf *reply)
{
    if (reply->len % LINE_BYTES != 1 || reply->data[0] != REPLY_VERSION)
        return false;
    for (const uint8_t *at = reply->data + 1; at < reply->data + reply->len; at += LINE_BYTES) {
        char name[NAME_BYTES + 1] = "";
        memcpy(name, at, NAME_BYTES);
        system_row_begin(rows);
        system_row_int(rows, "node_id", node);
        system_row_text(rows, "account", name);
        system_row_int(rows, "bytes", (int64_t)load_le64(at + NAME_BYTES));
        if (load_le64(at + NAME_BYTES + 8))
            system_row_int(rows, "limit_bytes", (int64_t)load_le64(at + NAME_BYTES + 8));
        system_row_int(rows, "refusals", (int64_t)load_le64(at + NAME_BYTES + 16));
    }
    return true;
}

struct view {
    struct sql_node *node;
    struct system_rows *rows;
    struct node_set missing;
};

static int add_node(struct task *task, void *arg, uint32_t id, struct err *err)
{
    struct view *view = arg;
    struct buf bytes = {0};
    struct rpc_reply reply;
    if (id == store_node_id(view->node->store)) {
        encode_reply(&bytes);
    } else if (gather_ask(task, view->node, id, METHOD_MEMORY, &bytes, &reply)) {
        buf_put(&bytes, reply.msg, reply.msg_len);
        rpc_reply_done(&reply);
    }
    if (!add_reply(view->rows, id, &bytes))
        node_set_add(&view->missing, id);
    buf_done(&bytes);
    return task_check(task, err);
}

int memory_report_add_rows(struct task *task, struct session *s, struct system_rows *rows,
                           struct err *err)
{
    if (!session_acts_as(s, ROLE_READ_ALL_STATS)) {
        err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "permission denied for view cairn_memory");
        return err_hint(err, "Only members of pg_monitor or pg_read_all_stats can read it.");
    }
    struct view view = {s->node, rows, NODE_SET_EMPTY};
    if (node_fan_out(task, "memory", store_nodes(s->node->store), add_node, &view, err))
        return err->code;
    for (uint32_t id = 0; (id = node_set_next(view.missing, id));)
        session_notice(s, "WARNING", ERR_WARNING,
                       "the result is incomplete because node %u did not report its memory", id);
    return 0;
}
