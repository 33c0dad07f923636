/* history_fetch.c: the messages with which nodes read each other's history.
 *
 *     request   0 version (u8)   1 the selected tables (u8), or 0 and keys of record_codec.h
 *     reply     the tables (history_codec.h), or the records with those keys
 *
 *     request for the journal   0 version (u8)   1 a bit for each selected stream (u8)
 *     reply                     entries (journal_log.h)
 */
#include "server/monitor/history/history_fetch.h"

#include <stdlib.h>

#include "base/mem.h"
#include "server/monitor/counters.h"
#include "server/monitor/history/journal.h"
#include "server/monitor/history/monitor_history.h"
#include "server/monitor/record_codec.h"
#include "storage/tablet/node_fan_out.h"
#include "storage/tablet/store.h"

enum { METHOD_HISTORY = 223, METHOD_JOURNAL = 224, MESSAGE_VERSION = 1, RECORD_WORK_UNITS = 100 };

struct lookup {
    struct buf_reader keys;
    struct buf *out;
};

static void put_statements(struct task *task, void *arg)
{
    const struct lookup *lookup = arg;
    const struct record_set *statements = &sql_core_of(task->core)->counters->statements;
    for (struct buf_reader keys = lookup->keys; !keys.bad && buf_reader_left(&keys);) {
        const struct stat_record *record = record_find(statements, record_codec_take_key(&keys));
        if (record)
            record_codec_put(lookup->out, record, true, true);
        task_tick(task, RECORD_WORK_UNITS);
    }
}

static int answer(struct task *task, struct sql_node *node, uint16_t method,
                  struct buf_reader request, struct buf *out, struct err *err)
{
    uint8_t version = buf_take_u8(&request), parts = buf_take_u8(&request);
    if (request.bad || version != MESSAGE_VERSION || !out)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed request for the metric history");
    if (!atomic_load(&node->accepting))
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "the node is starting or stopping");
    if (method == METHOD_JOURNAL)
        journal_put(task, node, parts, out);
    else if (parts)
        monitor_history_put(task, node, parts, out);
    struct lookup lookup = {request, out};
    for (uint32_t i = 0; !parts && i < node->runtime->core_count; i++)
        core_call(task, node->runtime->cores[i], TASK_TXN, put_statements, &lookup);
    return 0;
}

static int serve(struct task *task, void *node, const struct rpc_in *in, struct rpc_out *out,
                 struct err *err)
{
    return answer(task, node, in->method, buf_reader_of(in->msg, in->msg_len),
                  out ? &out->msg : NULL, err);
}

void history_fetch_serve(struct sql_node *node)
{
    rpc_handle(node->rpc, METHOD_HISTORY, "metric_history", serve, node);
    rpc_handle(node->rpc, METHOD_JOURNAL, "journal", serve, node);
}

struct exchange {
    struct sql_node *node;
    struct node_set *missing;
    uint16_t method;
    struct buf request;
    struct buf replies[NODE_SET_MAX + 1];
};

static struct exchange *create_exchange(struct sql_node *node, uint32_t parts,
                                        struct node_set *missing)
{
    struct exchange *x = mem_zalloc(1, sizeof *x);
    x->node = node;
    x->method = METHOD_HISTORY;
    x->missing = missing;
    buf_put_u8(&x->request, MESSAGE_VERSION);
    buf_put_u8(&x->request, (uint8_t)parts);
    return x;
}

static void destroy_exchange(struct exchange *x)
{
    for (uint32_t id = 1; id <= NODE_SET_MAX; id++)
        buf_done(&x->replies[id]);
    buf_done(&x->request);
    free(x);
}

static int ask_node(struct task *task, void *arg, uint32_t id, struct err *err)
{
    struct exchange *x = arg;
    struct rpc_reply reply;
    if (id == store_node_id(x->node->store))
        return answer(task, x->node, x->method, buf_reader_of(x->request.data, x->request.len),
                      &x->replies[id], err);
    if (gather_ask(task, x->node, id, x->method, &x->request, &reply)) {
        buf_put(&x->replies[id], reply.msg, reply.msg_len);
        rpc_reply_done(&reply);
    } else {
        node_set_add(x->missing, id);
    }
    return task_check(task, err);
}

static int ask_nodes(struct task *task, struct exchange *x, struct err *err)
{
    struct node_set nodes = node_set_minus(store_nodes(x->node->store), *x->missing);
    return node_fan_out(task, "history", nodes, ask_node, x, err);
}

int history_fetch_tables(struct task *task, struct sql_node *node, uint32_t parts,
                         history_fetch_fn *fn, void *arg, struct node_set *missing, struct err *err)
{
    struct exchange *x = create_exchange(node, parts, missing);
    int rc = ask_nodes(task, x, err);
    for (uint32_t id = 1; !rc && id <= NODE_SET_MAX; id++) {
        if (!x->replies[id].len)
            continue;
        struct history_tables tables = {0};
        if (history_codec_take(task, x->replies[id].data, x->replies[id].len, &tables))
            rc = fn(task, arg, id, &tables, err);
        else
            node_set_add(missing, id);
        history_tables_done(&tables);
    }
    destroy_exchange(x);
    return rc;
}

int history_fetch_journal(struct task *task, struct sql_node *node, uint32_t stream_bits,
                          history_entry_fn *fn, void *arg, struct node_set *missing,
                          struct err *err)
{
    struct exchange *x = create_exchange(node, stream_bits, missing);
    x->method = METHOD_JOURNAL;
    int rc = ask_nodes(task, x, err);
    for (uint32_t id = 1; !rc && id <= NODE_SET_MAX; id++) {
        if (!x->replies[id].len)
            continue;
        struct buf_reader in = buf_reader_of(x->replies[id].data, x->replies[id].len);
        for (struct journal_entry entry; journal_entry_take(&in, &entry);) {
            fn(arg, id, &entry);
            task_tick(task, RECORD_WORK_UNITS);
        }
        if (in.bad)
            node_set_add(missing, id);
        rc = task_check(task, err);
    }
    destroy_exchange(x);
    return rc;
}

int history_fetch_statements(struct task *task, struct sql_node *node, struct record_set *set,
                             struct node_set *missing, struct err *err)
{
    if (list_is_empty(&set->records))
        return 0;
    struct exchange *x = create_exchange(node, 0, missing);
    list_each(struct stat_record, record, &set->records, link)
    {
        record_codec_put_key(&x->request, &record->key);
    }
    int rc = ask_nodes(task, x, err);
    for (uint32_t id = 1; !rc && id <= NODE_SET_MAX; id++) {
        if (!x->replies[id].len)
            continue;
        struct buf_reader in = buf_reader_of(x->replies[id].data, x->replies[id].len);
        while (!in.bad && buf_reader_left(&in)) {
            record_codec_merge(&in, 0, set);
            task_tick(task, RECORD_WORK_UNITS);
        }
        if (in.bad)
            node_set_add(missing, id);
    }
    destroy_exchange(x);
    return rc;
}
