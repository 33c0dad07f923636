/* lazy_resolve.c: decides which resolve entries can wait, and keeps them until they are due. */
#include "storage/txn/group/lazy_resolve.h"

#include "base/config/optimization.h"

enum {
    DELAY_MS_MAX = 5,
    CONCURRENT_MS = 50,
    /* A transaction with more locks gains little, and searching them for waiters takes long. */
    LOCKS_MAX = 128,
    /* A request that waits for a held command adds PENALTY_STEP, and each command subtracts 1. At
     * PENALTY_LIMIT, the next PAUSED_COMMANDS commands are not held. */
    PENALTY_STEP = 6,
    PENALTY_LIMIT = 24,
    PAUSED_COMMANDS = 256,
};

static struct kv_core *find_core(const struct txn_group *g)
{
    return g->kv->cores[core_running()->index];
}

/* Returns true if a request waits for the transaction, or could wait outside the lock table. */
static bool is_awaited(const struct lock_txn *txn)
{
    if (!list_is_empty(&txn->watchers) || txn->kept || txn->spill || txn->lock_count > LOCKS_MAX ||
        txn->isolation == KV_SERIALIZABLE)
        return true;
    list_each(struct lock_holder, holder, &txn->holders, txn_link)
    {
        if (!list_is_empty(&holder->row->waiters) ||
            holder->row->space->shard == LOCK_SHARD_CHANGES)
            return true;
    }
    return false;
}

/* Returns whether the command can wait, and counts the transactions whose locks it releases. */
static bool can_wait(const struct txn_group *g, const struct buf *command, uint32_t *ended_count)
{
    struct txn_command head;
    struct txn_finish finish;
    *ended_count = 0;
    if (!txn_command_decode(command->data, command->len, &head) || head.kind != TXN_FINISH)
        return false;
    for (uint32_t i = 0; i < head.n_items && txn_finish_take(&head.items, &finish); i++) {
        if (finish.what == TXN_DROP_RECORD || finish.what == TXN_DROP_MARKER)
            continue;
        if (finish.what != TXN_RESOLVE || finish.outcome != TXN_COMMITTED)
            return false;
        const struct lock_txn *txn = lock_table_txn(&g->locks, &finish.txn);
        if (!txn || is_awaited(txn))
            return false;
        ++*ended_count;
    }
    return true;
}

bool lazy_resolve_is_worthwhile(struct txn_group *g, const struct buf *command)
{
    uint32_t ended_count;
    if (!can_wait(g, command, &ended_count) || g->lull)
        return false;
    struct kv_core *core = find_core(g);
    if (ended_count && g->locks.txns.count > ended_count)
        core->concurrent_until_ns = core->core->now + CONCURRENT_MS * TXN_MS;
    core->lazy_penalty -= core->lazy_penalty > 0;
    bool is_free_now = core->proposal_turn == core->core->stats.turns;
    bool pays = !is_free_now && core->core->now < core->concurrent_until_ns &&
                core->lazy_penalty < PENALTY_LIMIT && group_id(g->group) != PLACE_SYSTEM_GROUP;
    return OPTIMIZATION_CHOOSES(lazy_resolution, pays);
}

void lazy_resolve_hold(struct task *task, struct lazy_resolve *held)
{
    struct lazy_resolve **end = &find_core(held->g)->lazy_resolves;
    while (*end)
        end = &(*end)->next;
    *end = held;
    mono_ns until = env_mono_ns(task->env) + DELAY_MS_MAX * TXN_MS;
    while (!held->is_released && task_park(task, until) == PARK_WOKEN)
        continue;
    if (!held->is_released)
        lazy_resolve_release(held->g);
}

void lazy_resolve_release(const struct txn_group *g)
{
    struct kv_core *core = find_core(g);
    struct lazy_resolve *held = core->lazy_resolves;
    core->lazy_resolves = NULL; /* Each proposal calls this function again. */
    core->proposal_turn = core->core->stats.turns;
    for (; held; held = held->next) {
        held->is_released = true;
        held->propose(held);
    }
}

void lazy_resolve_note_waiter(const struct txn_group *g)
{
    uint32_t ended_count;
    struct kv_core *core = find_core(g);
    const struct lazy_resolve *held = core->lazy_resolves;
    while (held && (held->g != g || can_wait(g, held->command, &ended_count)))
        held = held->next;
    if (!held)
        return;
    core->lazy_penalty += PENALTY_STEP;
    if (core->lazy_penalty >= PENALTY_LIMIT)
        core->lazy_penalty = PENALTY_LIMIT + PAUSED_COMMANDS;
    lazy_resolve_release(g);
}
