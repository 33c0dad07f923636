/* txn_reclaim_serve.c: answers a new leader with this node's lock logs, and with its handover if it
 * was the previous leader. */
#include "storage/txn/group/leader_handover.h"
#include "storage/txn/leader/txn_reclaim.h"
#include "storage/txn/route/lock_log.h"

struct answer {
    struct kv *kv;
    uint32_t group;
    uint64_t term, after;
    struct buf_reader lost;
    struct buf handover, reports;
};

static void collect_handover(struct task *task, void *arg)
{
    struct answer *answer = arg;
    struct txn_group *g = txn_local_group(answer->kv, answer->group);
    if (g)
        handover_collect(g, answer->term, &answer->handover);
}

static void visit_core(struct task *task, void *arg)
{
    struct answer *answer = arg;
    struct kv_core *core = kv_core_of(answer->kv, task);
    struct buf_reader lost = answer->lost;
    if (!buf_reader_left(&lost))
        answer->after =
            lock_log_report(core, answer->group, answer->term, answer->after, &answer->reports);
    while (buf_reader_left(&lost) && !lost.bad)
        lock_log_note_lost(core, answer->group, buf_take_varint(&lost));
}

static int serve_reclaim(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                         struct err *err)
{
    struct kv *kv = ctx;
    struct buf_reader request = buf_reader_of(in->msg, in->msg_len);
    struct answer answer = {.kv = kv, .group = (uint32_t)buf_take_varint(&request)};
    answer.term = buf_take_varint(&request);
    uint64_t core = buf_take_varint(&request);
    answer.after = buf_take_varint(&request);
    answer.lost = request;
    if (request.bad || !out || !answer.group || answer.group > TXN_GROUP_ID_MAX)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "request of a new leader is malformed");

    bool is_first_page = !answer.after && !buf_reader_left(&request);
    if (is_first_page && txn_local_group(kv, answer.group))
        core_call(task, store_group_core(kv->store, answer.group), task->cls, collect_handover,
                  &answer);

    if (core >= kv->n_cores) /* This node has restarted with fewer cores. */
        answer.after = 0;
    for (; core < kv->n_cores; core++) {
        core_call(task, kv->cores[core]->core, task->cls, visit_core, &answer);
        if (answer.after)
            break;
    }

    buf_put_varint(&out->msg, answer.after ? core : 0);
    buf_put_varint(&out->msg, answer.after);
    buf_put_sized(&out->msg, answer.handover.data, answer.handover.len);
    buf_put(&out->msg, answer.reports.data, answer.reports.len);
    buf_done(&answer.handover);
    buf_done(&answer.reports);
    return 0;
}

void txn_reclaim_register(struct kv *kv)
{
    rpc_handle(kv->rpc, TXN_METHOD_RECLAIM, "txn_reclaim", serve_reclaim, kv);
}
