/* insert_permit.c: caches a core's insert permits, and sends its buffered inserts at a recall. */
#include "storage/txn/route/insert_permit.h"

#include "base/mem.h"
#include "base/runtime/fan_out.h"
#include "storage/txn/entry/txn_rows.h"
#include "storage/txn/route/txn_buffer.h"
#include "storage/txn/route/txn_route.h"

enum { SLOTS = 256 };

/* Both kinds of ID are mostly consecutive, so the stride keeps the groups of tables apart. */
static struct insert_permit *find_slot(const struct kv_core *core, storage_id table, uint32_t group)
{
    enum { STRIDE = 37 };
    return &core->permits[(table * STRIDE + group) % SLOTS];
}

struct insert_permit insert_permit_prepare(const struct kv_core *core,
                                           const struct kv_schema *table)
{
    return (struct insert_permit){.table = table->id,
                                  .version = table->version,
                                  .until_us = env_boot_ns(core->kv->env) / 1000 + INSERT_PERMIT_US,
                                  .recall_count = core->recall_count};
}

void insert_permit_keep(struct kv_core *core, const struct insert_permit *permit)
{
    if (permit->recall_count != core->recall_count)
        return;
    if (!core->permits)
        core->permits = mem_zalloc(SLOTS, sizeof *core->permits);
    *find_slot(core, permit->table, permit->group) = *permit;
}

bool insert_permit_is_held(const struct kv_core *core, const struct kv_part *part,
                           const struct kv_schema *table)
{
    if (!core->permits)
        return false;

    const struct insert_permit *permit = find_slot(core, table->id, part->group);
    bool matches = permit->table == table->id && permit->version == table->version &&
                   permit->group == part->group;
    /* A later leader expects permits only where it has restored a transaction. */
    bool is_known_to_leader = permit->term >= part->lock_epoch;
    return matches && is_known_to_leader && env_boot_ns(core->kv->env) / 1000 < permit->until_us;
}

/* ---- recalls ---- */

/* The state of a recall, which visits one core after another. */
struct recall {
    struct kv *kv;
    node_id leader;
    uint32_t group;
    struct buf txns; /* The struct kv_txn_id of the core's transactions with buffered inserts. */
    bool is_complete;
};

static bool has_buffered_insert(const struct kv_txn *txn, uint32_t group)
{
    const struct kv_part *part = kv_txn_find_part(txn, group);
    if (!part)
        return false;

    struct buf_reader in = buf_reader_of(part->buffered.data, part->buffered.len);
    for (struct txn_operation write; txn_operation_take(&in, &write);)
        if (txn_rows_are_new(&write))
            return true;
    return false;
}

/* Sends a transaction's buffer with a request that has no other effect. The session runs on and may
 * end the transaction, so the request is made only once, and is encoded before any wait. */
static int send_buffer(struct task *task, void *arg, uint32_t index, struct err *err)
{
    struct recall *recall = arg;
    const struct kv_txn_id *ids = (const struct kv_txn_id *)recall->txns.data;
    if (!has_buffered_insert(txn_find_on_core(recall->kv, &ids[index]), recall->group))
        return 0;

    struct txn_call call = {.op = TXN_OP_OPEN, .group = recall->group, .txn = ids[index]};
    struct txn_result result = {0};
    struct buf body = {0};
    uint64_t last = txn_buffer_attach(recall->kv, &call, &body);
    if (txn_try_node(task, recall->kv, recall->leader, &call, &result))
        txn_buffer_acknowledge(recall->kv, &call, last, result.lock_epoch);
    else if (result.status != TXN_FAILED) /* The session's next request gets an error again (W5). */
        recall->is_complete = false;

    buf_done(&body);
    buf_done(&result.body);
    return 0;
}

static void recall_on_core(struct task *task, void *arg)
{
    struct recall *recall = arg;
    struct kv_core *core = kv_core_of(recall->kv, task);
    core->recall_count++;
    for (uint32_t i = 0; core->permits && i < SLOTS; i++)
        if (core->permits[i].group == recall->group)
            core->permits[i] = (struct insert_permit){0};

    recall->txns = (struct buf){0};
    list_each(struct kv_txn, txn, &core->active, link)
    {
        if (has_buffered_insert(txn, recall->group))
            buf_put(&recall->txns, &txn->id, sizeof txn->id);
    }

    struct err canceled;
    uint32_t count = (uint32_t)(recall->txns.len / sizeof(struct kv_txn_id));
    if (fan_out(task, "send_inserts", count, send_buffer, recall, &canceled))
        recall->is_complete = false;
    buf_done(&recall->txns);
}

static int serve_recall(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                        struct err *err)
{
    struct kv *kv = ctx;
    if (in->msg_len != sizeof(uint32_t) || !out)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "recall of insert permits is malformed");

    struct recall recall = {kv, in->from, load_le32(in->msg), .is_complete = true};
    for (uint32_t i = 0; i < kv->n_cores; i++)
        core_call(task, kv->cores[i]->core, task->cls, recall_on_core, &recall);
    buf_put_u8(&out->msg, recall.is_complete);
    return 0;
}

void insert_permit_register(struct kv *kv)
{
    rpc_handle(kv->rpc, TXN_METHOD_RECALL, "txn_recall", serve_recall, kv);
}
