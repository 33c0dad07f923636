/* txn_scan_list.c: serves the scans of a list, each in a fiber of its own. */
#include "storage/txn/leader/serve/txn_scan_list.h"

#include "base/config/optimization.h"
#include "base/runtime/fan_out.h"
#include "storage/txn/leader/txn_leader.h"
#include "storage/txn/leader/txn_scan.h"

struct listed_scan {
    const uint8_t *request;
    size_t request_len;
    struct txn_result result;
};

struct scan_list {
    struct txn_group *g;
    const struct txn_call *call;
    struct listed_scan scans[TXN_SCAN_LIST_MAX];
    uint32_t count;
    /* The results of the first scan that has failed, and of one that the replica has declined. */
    const struct txn_result *failed, *declined;
};

static int serve_one(struct task *task, void *arg, uint32_t index, struct err *err)
{
    struct scan_list *list = arg;
    struct listed_scan *scan = &list->scans[index];
    struct txn_call call = *list->call;
    call.body = scan->request;
    call.body_len = scan->request_len;
    int code = txn_scan_serve(task, list->g, &call, &scan->result, err);
    if (code && !list->failed)
        list->failed = &scan->result;
    else if (!code && scan->result.status != TXN_OK)
        list->declined = &scan->result;
    return code;
}

static void put_answers(struct task *task, const struct scan_list *list, struct buf *out)
{
    out->task = task;
    for (uint32_t i = 0; i < list->count; i++) {
        const struct buf *answer = &list->scans[i].result.body;
        bool fits = !i || out->len + answer->len <= (size_t)OPTIMIZATION(scan_batch_bytes);
        buf_put_sized(out, answer->data, fits ? answer->len : 0);
    }
    out->task = NULL;
}

int txn_scan_list_serve(struct task *task, struct txn_group *g, const struct txn_call *call,
                        struct txn_result *result, struct err *err)
{
    struct scan_list list = {.g = g, .call = call};
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    for (; list.count < TXN_SCAN_LIST_MAX && buf_reader_left(&in) && !in.bad; list.count++)
        list.scans[list.count].request = buf_take_sized(&in, &list.scans[list.count].request_len);

    int code = in.bad || buf_reader_left(&in) || !list.count
                   ? err_set(err, ERR_PROTOCOL_VIOLATION, "list of scan requests is malformed")
                   : fan_out(task, "listed_scan", list.count, serve_one, &list, err);

    const struct txn_result *outcome = code ? list.failed : list.declined;
    buf_reset(&result->body);
    if (!code && !outcome)
        put_answers(task, &list, &result->body);
    result->status = code ? TXN_FAILED : outcome ? outcome->status : TXN_OK;
    result->retry = outcome ? outcome->retry : KV_RETRY_NONE;
    result->hint = outcome ? outcome->hint : 0;
    result->clock = outcome ? outcome->clock : hlc_last(g->kv->hlc);

    for (uint32_t i = 0; i < list.count; i++)
        buf_done(&list.scans[i].result.body);
    return code;
}
