/* read_report.c: samples, sends and combines the timestamps that transactions need. */
#include "storage/txn/recovery/read_report.h"

#include "base/cluster_version.h"
#include "storage/tablet/store_sparse.h"

static hlc_time find_time_ago(const struct kv *kv, uint64_t us)
{
    uint64_t now_us = hlc_micros(hlc_now(kv->hlc));
    return hlc_make(now_us > us ? now_us - us : 0, 0);
}

void kv_txn_set_database(struct kv_txn *txn, uint32_t database)
{
    txn->read_database = database;
}

/* Returns the last timestamp that the transaction needs, apart from its future snapshots. */
static hlc_time find_last_needed(const struct kv_txn *txn)
{
    /* A leader may already have chosen a snapshot that the gateway does not know yet. */
    const struct kv_txn_reads *reads = &txn->reads;
    bool is_acquiring = reads->acquiring_count || reads->deferred;
    if (is_acquiring || reads->needs_history || txn->ssi.serial)
        return HLC_MAX;
    return reads->newest_ts > reads->oldest_ts ? reads->newest_ts : reads->oldest_ts;
}

void read_report_sample(struct kv_core *core, hlc_time stale_ts)
{
    struct kv *kv = core->kv;
    hlc_time oldest = exported_snapshots_oldest(&core->lent, env_mono_ns(kv->env));
    oldest = stale_ts < oldest ? stale_ts : oldest;

    /* The sample stays in use until the next one, so it covers the snapshots to come. */
    struct needed_reads needed = {0};
    time_ranges_add(&needed.everywhere, find_time_ago(kv, kv->retention_us), HLC_MAX);
    time_ranges_add(&needed.everywhere, oldest, HLC_MAX);
    list_each(struct kv_txn, txn, &core->active, link)
    {
        if (!txn->reads.oldest_ts)
            continue;
        needed_reads_add(&needed, txn->read_database, txn->reads.oldest_ts, find_last_needed(txn));
        oldest = txn->reads.oldest_ts < oldest ? txn->reads.oldest_ts : oldest;
    }

    lock_take(&kv->reads_lock);
    core->needed_reads = needed;
    atomic_store(&core->oldest_read, oldest);
    lock_give(&kv->reads_lock);
}

static void receive_report(struct kv *kv, uint32_t node, struct buf_reader in)
{
    struct needed_reads needed = {0};
    hlc_time oldest = buf_take_le64(&in);
    if (in.bad || node > TXN_NODES_MAX)
        return;
    if (!needed_reads_take(&in, &needed))
        time_ranges_add(&needed.everywhere, oldest, HLC_MAX);

    lock_take(&kv->reads_lock);
    kv->needed_reads[node] = needed;
    atomic_store(&kv->oldest_read[node], oldest);
    atomic_store(&kv->oldest_read_at[node], env_mono_ns(kv->env));
    lock_give(&kv->reads_lock);
}

static int serve_report(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                        struct err *err)
{
    receive_report(ctx, in->from, buf_reader_of(in->msg, in->msg_len));
    return 0;
}

void read_report_register(struct kv *kv)
{
    rpc_handle(kv->rpc, TXN_METHOD_ACTIVE, "txn_active", serve_report, kv);
}

/* Encodes this node's report, and returns its oldest timestamp. */
static hlc_time encode_report(struct kv *kv, struct buf *out)
{
    struct needed_reads needed = {0};
    hlc_time oldest = hlc_now(kv->hlc);
    lock_take(&kv->reads_lock);
    for (uint32_t i = 0; i < kv->n_cores; i++) {
        hlc_time ts = atomic_load(&kv->cores[i]->oldest_read);
        oldest = ts < oldest ? ts : oldest;
        needed_reads_add_all(&needed, &kv->cores[i]->needed_reads);
    }
    lock_give(&kv->reads_lock);

    buf_put_le64(out, oldest);
    bool has_details = needed.everywhere.count > 1 || needed.scoped_count;
    if (has_details)
        needed_reads_put(out, &needed);
    return oldest;
}

void read_report_send(struct kv *kv, struct core *core)
{
    struct buf message = {0};
    hlc_time oldest = encode_report(kv, &message);
    receive_report(kv, kv->self, buf_reader_of(message.data, message.len));

    /* Leaders protect the reads of a silent node for READ_REPORT_NS beyond this age. */
    bool is_needed = !store_is_large(kv->store) || oldest <= find_time_ago(kv, kv->retention_us);
    for (uint32_t node = 0; is_needed && (node = node_set_next(store_nodes(kv->store), node));) {
        struct rpc_call call = {.to = node,
                                .method = TXN_METHOD_ACTIVE,
                                .cls = RPC_STATEMENT,
                                .msg = message.data,
                                .msg_len = message.len};
        if (node != kv->self)
            (void)!rpc_send(core, kv->rpc, &call);
    }
    buf_done(&message);
}

void read_report_collect(struct kv *kv, struct needed_reads *out)
{
    struct node_set nodes = store_nodes(kv->store);
    hlc_time silent_ts = find_time_ago(kv, READ_REPORT_NS / 1000 + kv->retention_us);
    out->everywhere.count = out->scoped_count = 0;
    time_ranges_add(&out->everywhere, find_time_ago(kv, kv->retention_us), HLC_MAX);

    lock_take(&kv->reads_lock);
    uint64_t now_ns = env_mono_ns(kv->env);
    for (uint32_t node = 0; (node = node_set_next(nodes, node));) {
        uint64_t at_ns = atomic_load(&kv->oldest_read_at[node]);
        if (!at_ns || now_ns - at_ns > READ_REPORT_NS)
            time_ranges_add(&out->everywhere, silent_ts, HLC_MAX);
        else
            needed_reads_add_all(out, &kv->needed_reads[node]);
    }
    lock_give(&kv->reads_lock);
}

hlc_time read_report_find_oldest(struct kv *kv)
{
    struct needed_reads needed;
    struct time_ranges times;
    read_report_collect(kv, &needed);
    needed_reads_select(&needed, KV_ALL_DATABASES, &times);
    return times.items[0].first;
}
