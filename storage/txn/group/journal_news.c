/* journal_news.c: sends and receives the messages that wake readers of the change journal. */
#include "storage/txn/group/journal_news.h"

#include "base/config/optimization.h"

struct news {
    struct kv *kv;
    hlc_time ts;
};

void journal_news_send(struct txn_group *g)
{
    uint8_t message[sizeof g->newest_ts];
    struct rpc_call call = {.method = TXN_METHOD_JOURNAL_NEWS,
                            .cls = RPC_STATEMENT,
                            .msg = message,
                            .msg_len = sizeof message};
    store_le64(message, g->newest_ts);
    while ((call.to = node_set_next(g->journal_readers, call.to)))
        (void)!rpc_send(core_running(), g->kv->rpc, &call);
    g->journal_readers = NODE_SET_EMPTY;
}

static void wake_readers(struct task *task, void *arg)
{
    const struct news *news = arg;
    struct kv_core *core = kv_core_of(news->kv, task);
    if (news->ts <= core->journal_ts)
        return;
    core->journal_ts = news->ts;
    wait_queue_wake_all(&core->journal_news);
}

static int receive_news(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                        struct err *err)
{
    struct buf_reader message = buf_reader_of(in->msg, in->msg_len);
    struct news news = {ctx, buf_take_le64(&message)};
    for (uint32_t i = 0; i < news.kv->n_cores; i++)
        if (atomic_load(&news.kv->cores[i]->journal_reader_count))
            core_call(task, news.kv->cores[i]->core, TASK_TXN, wake_readers, &news);
    return 0;
}

void journal_news_register(struct kv *kv)
{
    rpc_handle(kv->rpc, TXN_METHOD_JOURNAL_NEWS, "journal_news", receive_news, kv);
}
