/* kv_commit_ticket.c: reserves the names of future commits, and looks up their outcomes. */
#include <assert.h>

#include "storage/kv_commit_ticket.h"
#include "storage/txn/gateway/kv_txn.h"
#include "storage/txn/route/kv_clock.h"

static struct kv_core *running_core(struct kv *kv)
{
    return kv->cores[core_running()->index];
}

uint64_t kv_slot_reserve(struct kv *kv)
{
    return kv_take_slot(running_core(kv));
}

uint64_t kv_slot_renew(struct kv *kv, uint64_t slot)
{
    return (uint64_t)TXN_SLOT_OF(slot) << TXN_ORDER_BITS | ++running_core(kv)->order_next;
}

struct kv_txn_id kv_txn_reserve_id(struct kv *kv)
{
    struct kv_core *core = running_core(kv);
    uint64_t prefix = (uint64_t)core->index << TXN_CORE_SHIFT | KV_TXN_FOR_OTHER_NODE;
    return (struct kv_txn_id){kv->self, kv->boot_epoch, prefix | ++core->txn_next};
}

void kv_txn_adopt_id(struct kv_txn *txn, const struct kv_txn_id *id)
{
    assert(!txn->statement.number && !txn->n_parts); /* No other node knows the old ID. */
    assert(id->number >> TXN_CORE_SHIFT == txn->core->index);
    assert(!intmap_get(&txn->core->txns, id->number));
    intmap_remove(&txn->core->txns, txn->id.number);
    txn->id = *id;
    intmap_put(&txn->core->txns, id->number, txn);
}

void kv_txn_set_guard(struct kv_txn *txn, struct kv_commit_guard *guard)
{
    txn->commit.guard = guard;
}

bool kv_ticket_covers(const struct kv *kv, const struct kv_commit_ticket *held,
                      const struct kv_commit_ticket *wanted)
{
    if (kv->faults & TXN_FAULT_TICKET_UNCONFIRMED)
        return true;
    return held->txn.number == wanted->txn.number && held->anchor_group == wanted->anchor_group;
}

struct kv_send_time kv_send_time_now(const struct kv *kv)
{
    return (struct kv_send_time){env_boot_ns(kv->env) / 1000, hlc_micros(hlc_last(kv->hlc))};
}

enum kv_ticket_outcome kv_ticket_resolve(struct task *task, struct kv *kv,
                                         const struct kv_commit_ticket *ticket,
                                         struct kv_send_time sent)
{
    struct txn_answer answer;
    struct err err;
    if (kv->faults & TXN_FAULT_TICKET_UNASKED)
        return KV_TICKET_ABORTED;
    task_mask(task);
    int rc = txn_resolve_outcome(task, kv, ticket, &sent, env_mono_ns(kv->env) + TXN_COMMIT_NS,
                                 &answer, &err);
    task_unmask(task);
    /* TXN_GONE means that a later commit has overwritten the outcome in the slot. */
    if (rc || answer.verdict == TXN_GONE)
        return KV_TICKET_UNKNOWN;
    if (answer.verdict != TXN_COMMITTED)
        return KV_TICKET_ABORTED;
    hlc_merge_trusted(kv->hlc, answer.ts);
    kv_clock_cover_commit(task, kv_core_of(kv, task), answer.ts);
    return KV_TICKET_COMMITTED;
}

static void add_group(struct kv_usage *usage, uint32_t group, uint32_t requests)
{
    for (uint32_t i = 0; i < usage->n_groups; i++)
        if (usage->groups[i] == group)
            return;
    if (usage->n_groups == KV_USAGE_GROUPS_MAX)
        return;
    usage->groups[usage->n_groups] = group;
    usage->requests[usage->n_groups++] = requests;
}

void kv_txn_usage(const struct kv_txn *txn, struct kv_usage *out)
{
    out->n_groups = 0;
    for (uint32_t i = 0; i < txn->n_parts; i++)
        add_group(out, txn->parts[i].group, (uint32_t)txn->parts[i].request + 1);
    for (uint32_t i = 0; i < txn->statement.n_groups; i++)
        add_group(out, txn->statement.groups[i], 0);
    /* Reads are not counted by group, so each group gets an equal share of the statements. */
    for (uint32_t i = 0; i < out->n_groups; i++)
        out->requests[i] += (txn->statement.number + out->n_groups - 1) / out->n_groups;
}
