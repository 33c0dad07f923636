#include "storage/txn/group/txn_group.h"

#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "storage/txn/group/delegate_table.h"
#include "storage/txn/group/leader_handover.h"
#include "storage/txn/group/read_leases.h"

static void wake_waiter(struct lock_waiter *waiter)
{
    struct txn_sleeper *sleeper = waiter->owner;
    task_wake(sleeper->task);
}

static void wake_watch(struct lock_watch *watch)
{
    struct txn_sleeper *sleeper = watch->owner;
    task_wake(sleeper->task);
}

struct txn_group *txn_group_create(struct kv *kv, struct group *group)
{
    struct txn_group *g = mem_zalloc(1, sizeof *g);
    g->kv = kv;
    g->group = group;
    g->core = core_running();
    lock_table_init(&g->locks);
    key_load_init(&g->load);
    if (kv->n_cores > 1 && OPTIMIZATION(shared_reads))
        g->locks.summary = mem_zalloc(1, sizeof *g->locks.summary);
    resolve_queue_init(&g->resolves, group);
    replaced_log_init(&g->replaced);
    counter_table_init(&g->counters);
    wait_queue_init(&g->counter_writer.changed);
    wait_queue_init(&g->counter_news);
    serial_table_init(&g->serial);
    wait_queue_init(&g->serial_news);
    wait_queue_init(&g->claim_news);
    intmap_init(&g->leased_tables);
    closed_init(&g->closed);
    list_init(&g->admitted);
    owned_ranges_init(&g->ranges);
    g->locks.waiter_woken = wake_waiter;
    g->locks.watch_woken = wake_watch;
    return g;
}

static void drop_reads(struct txn_group *g)
{
    resolve_queue_clear(&g->resolves);
    serial_table_clear(&g->serial);
    counter_table_clear(&g->counters);
    delegate_table_destroy(g->delegates);
    g->delegates = NULL;
    replaced_log_expire(&g->replaced, HLC_MAX);
    read_leases_stop(g);
    mem_budget_free(BUDGET_HISTORY, g->outcomes);
    g->outcomes = NULL;
    g->newest_read = 0;
}

void txn_group_destroy(struct txn_group *g)
{
    handover_discard(g);
    lock_table_done(&g->locks);
    free(g->locks.summary);
    drop_reads(g);
    intmap_done(&g->leased_tables);
    closed_done(&g->closed);
    owned_ranges_done(&g->ranges);
    key_load_done(&g->load);
    buf_done(&g->unweighed);
    buf_done(&g->permit_holders);
    free(g);
}

/* ---- outcomes ------------------------------------------------------------------------------- */

static struct txn_outcome *outcome_slot(const struct txn_group *g, const struct kv_txn_id *txn)
{
    return &g->outcomes[hash_bytes(txn, sizeof *txn, 0) % TXN_OUTCOMES];
}

void txn_group_keep_outcome(struct txn_group *g, const struct kv_txn_id *txn, hlc_time ts)
{
    assert(g->leading);
    if (!g->outcomes)
        g->outcomes = mem_budget_zalloc(BUDGET_HISTORY, TXN_OUTCOMES, sizeof *g->outcomes);
    *outcome_slot(g, txn) = (struct txn_outcome){*txn, ts};
}

bool txn_group_outcome(const struct txn_group *g, const struct kv_txn_id *txn, hlc_time *ts)
{
    struct txn_answer answer;
    if (g->outcomes && kv_txn_id_equal(&outcome_slot(g, txn)->txn, txn)) {
        *ts = outcome_slot(g, txn)->ts;
        return true;
    }
    if (!txn_state_outcome(g->group, txn, 0, &answer))
        return false;
    *ts = answer.verdict == TXN_COMMITTED ? answer.ts : 0;
    return true;
}

bool txn_group_end_serial(struct txn_group *g, const struct kv_txn_id *id, struct buf_reader body)
{
    hlc_time end = buf_take_le64(&body), out = buf_take_le64(&body);
    struct serial_txn *txn = serial_find(&g->serial, id);
    if (body.bad || !txn)
        return !body.bad;
    if (end) {
        /* Advance the clock, so that every SERIALIZABLE transaction that registers from now on sees
         * this commit. */
        hlc_merge_trusted(g->kv->hlc, end);
        serial_commit(&g->serial, txn, end, out);
    } else {
        serial_abort(&g->serial, txn);
    }
    wait_queue_wake_all(&g->serial_news);
    return true;
}

/* ---- leading -------------------------------------------------------------------------------- */

void txn_group_stopped(struct txn_group *g)
{
    handover_save(g);
    g->leading = false;
    g->grace = GRACE_OVER;
    lock_table_clear(&g->locks, TXN_WAIT_LOST);
    assert(!g->locks.txns.count); /* invariant 1 */
    wait_queue_wake_all(&g->serial_news);
    wait_queue_wake_all(&g->counter_writer.changed);
    wait_queue_wake_all(&g->counter_news);
    wait_queue_wake_all(&g->ranges.changed);
    drop_reads(g);
}

bool txn_group_is_here(const struct txn_group *g)
{
    return g->kv->n_cores == 1 || g->core == core_running();
}

bool txn_group_is_leading(const struct txn_group *g, raft_term term)
{
    return g->leading && g->term == term;
}

void txn_group_note_read(struct txn_group *g, hlc_time ts)
{
    assert(g->leading && ts); /* invariant 3 */
    if (ts > g->newest_read)
        g->newest_read = ts;
}

hlc_time txn_group_choose_ts(struct txn_group *g)
{
    hlc_time above = g->newest_read > g->read_floor ? g->newest_read : g->read_floor;
    hlc_time ts = hlc_now(g->kv->hlc);
    if (ts <= above) {
        hlc_merge_trusted(g->kv->hlc, above);
        ts = hlc_now(g->kv->hlc);
    }
    assert(ts > above && ts > g->newest_ts); /* C4 */
    return ts;
}

hlc_time txn_group_find_floor(const struct txn_group *g)
{
    const hlc_time bounds[] = {g->newest_ts, g->start_clock, g->young, g->gap_end,
                               group_gc_threshold(g->group)};
    hlc_time ts = 0;
    for (size_t i = 0; i < sizeof bounds / sizeof *bounds; i++)
        ts = bounds[i] > ts ? bounds[i] : ts;
    return ts;
}

/* ---- proposing ------------------------------------------------------------------------------ */

struct proposing {
    struct group_proposal base;
    struct task *task;
    struct txn_answer *answer;
    bool done, decoded;
    enum group_outcome outcome;
};

static void finish_proposal(struct group_proposal *base, enum group_outcome outcome,
                            const uint8_t *answer, size_t answer_len)
{
    struct proposing *p = container_of(base, struct proposing, base);
    assert(!p->done);
    p->outcome = outcome;
    p->decoded = outcome == GROUP_APPLIED && txn_answer_decode(answer, answer_len, p->answer);
    p->done = true;
    task_wake(p->task);
}

static void note_tablet(void *arg, uint64_t storage, uint16_t shard, struct lsm *lsm)
{
    *(bool *)arg = true;
}

bool txn_group_has_table(const struct txn_group *g, uint64_t storage)
{
    bool has_tablets = false;
    if (!txn_state_bulk(g->group, storage, NULL))
        group_tablet_each(g->group, storage, note_tablet, &has_tablets);
    return has_tablets;
}

/* Whether a command has bulk rows of a transaction that is committing or has committed. A late copy
 * of such a request would mark the table as unfinished again, and upkeep would then drop it. */
static bool is_late_bulk(struct txn_group *g, const struct buf *command)
{
    struct txn_command head;
    struct txn_item item;
    if (!txn_command_decode(command->data, command->len, &head) || head.kind != TXN_BULK ||
        !txn_item_take(&head.items, &item) || item.op != LOCK_OP_CREATE)
        return false;
    const struct lock_txn *txn = lock_table_txn(&g->locks, &head.txn);
    if (txn && txn->phase != LOCK_ACTIVE)
        return true;
    uint8_t key[TXN_KEY_MAX];
    const uint8_t *value;
    size_t len;
    /* The table may have been dropped since, with its tablets retired for a backup. */
    if (group_state_get(g->group, key, txn_key_storage(key, 'D', item.storage), &value, &len))
        return true;
    return txn_group_has_table(g, item.storage);
}

/* Status OK: it was accepted. p has its callback, and perhaps a cut. */
static int start_proposal(struct txn_group *g, const struct buf *command, struct group_proposal *p,
                          uint8_t *status, struct err *err)
{
    p->bytes = command->data;
    p->size_bytes = command->len;
    p->expected_term = g->term;
    p->frees = txn_command_frees(command);
    assert(command->len >= TXN_COMMAND_HEADER);
    if (!g->leading) {
        *status = TXN_ELSEWHERE;
        return 0;
    }
    if (is_late_bulk(g, command)) {
        *status = TXN_FAILED;
        return err_set(err, ERR_SERIALIZATION_FAILURE,
                       "bulk-loaded rows arrived after their transaction had ended");
    }
    switch (resolve_queue_propose(&g->resolves, p)) {
    case GROUP_PROPOSE_ACCEPTED:
        break;
    case GROUP_PROPOSE_NOT_LEADER:
    case GROUP_PROPOSE_TRANSFERRING:
        *status = TXN_ELSEWHERE;
        return 0;
    case GROUP_PROPOSE_OVERLOADED:
    case GROUP_PROPOSE_STOPPING:
        *status = TXN_BUSY;
        return 0;
    case GROUP_PROPOSE_DISK_FULL:
        *status = TXN_FAILED;
        err_set(err, ERR_DISK_FULL, "could not write: the disk of node %u is full", g->kv->self);
        return err_hint(err, "Free some space on that disk. Writes then resume automatically.");
    }
    *status = TXN_OK;
    return 0;
}

static void await_proposal(struct proposing *p, uint8_t *status)
{
    while (!p->done)
        task_park_always(p->task);
    *status = p->decoded ? TXN_OK : p->outcome == GROUP_LOST ? TXN_ELSEWHERE : TXN_UNSURE;
}

int txn_group_propose(struct task *task, struct txn_group *g, const struct buf *command,
                      uint8_t *status, struct txn_answer *answer, struct err *err)
{
    struct proposing p = {.base = {.done = finish_proposal}, .task = task, .answer = answer};
    int code = start_proposal(g, command, &p.base, status, err);
    if (*status == TXN_OK)
        await_proposal(&p, status);
    return code;
}

uint8_t txn_group_try_propose(struct task *task, struct txn_group *g, struct buf *take_command)
{
    struct txn_answer answer;
    struct err ignored;
    uint8_t status;
    int code = txn_group_propose(task, g, take_command, &status, &answer, &ignored);
    buf_done(take_command);
    return code ? TXN_FAILED : status;
}

/* awaited: NULL, or what p is the base of: then its end is waited for. */
static int propose_patiently(struct task *task, struct txn_group *g, const struct buf *command,
                             struct group_proposal *p, struct proposing *awaited, uint8_t *status,
                             struct err *err)
{
    raft_term term = g->term;
    struct group_cut *cut =
        command->len > BUF_LONG ? group_cut_make(task, command->data, command->len) : NULL;
    int code = 0;
    p->cut = cut;
    *status = TXN_BUSY;
    while (!code) {
        if (!txn_group_is_leading(g, term)) {
            *status = TXN_ELSEWHERE;
            break;
        }
        code = start_proposal(g, command, p, status, err);
        if (awaited && *status == TXN_OK) {
            await_proposal(awaited, status);
            awaited->done = false;
        }
        /* A transfer of the lead may be given up, and then the locks stand. Sent away now, a write
         * would come back and meet the rows it has done already (L6). */
        bool may_pass = *status == TXN_BUSY || *status == TXN_ELSEWHERE;
        if (code || !may_pass || atomic_load(&g->kv->stopping))
            break;
        code = task_sleep(task, 2 * TXN_MS, err);
    }
    group_cut_done(cut);
    return code;
}

int txn_propose_patiently(struct task *task, struct txn_group *g, const struct buf *command,
                          uint8_t *status, struct txn_answer *answer, struct err *err)
{
    struct proposing p = {.base = {.done = finish_proposal}, .task = task, .answer = answer};
    return propose_patiently(task, g, command, &p.base, &p, status, err);
}

static void finish_behind(struct group_proposal *base, enum group_outcome outcome,
                          const uint8_t *bytes, size_t len)
{
    struct txn_behind *behind = container_of(base, struct txn_behind, base);
    struct txn_answer answer;
    behind->done(behind, outcome == GROUP_APPLIED && txn_answer_decode(bytes, len, &answer) &&
                             answer.verdict == TXN_DONE);
}

int txn_propose_behind(struct task *task, struct txn_group *g, const struct buf *command,
                       struct txn_behind *behind, uint8_t *status, struct err *err)
{
    behind->base = (struct group_proposal){.done = finish_behind};
    return propose_patiently(task, g, command, &behind->base, NULL, status, err);
}
