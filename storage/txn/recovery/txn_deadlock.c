/* Deadlocks, and what leaders ask gateways.
 *
 * All waits are edges of one graph: those for locks of rows and storages a leader tells to the
 * waiter's gateway (EDGES, wait_report.h), those for what storage does not know the session
 * does (kv_txn_waits_for). As in PostgreSQL, who has waited for deadlock_timeout looks for a
 * circle: it sends a PROBE to the gateway of each transaction it waits for. There it goes on along
 * that one's waits, carrying the path so far. Back at its sender it is a circle.
 *
 * Of each circle one transaction is ended, and it ends itself: the one whose deadlock_timeout was
 * the first to pass once the circle was closed. Whoever finds the circle reads that from the path,
 * so two that look at once agree. What is lost on the way is made up for by looking again, ever
 * less often. Under two-phase locking an edge seen stays true until the circle is broken.
 *
 * A soft edge leads to somebody who only came first, and waits for the same thing. Where a circle
 * has one, nobody is ended: who stands behind that other is told to pass him.
 *
 * No transaction is ended either if a statement in the cycle can yield (kv_yield.h). Such a
 * statement searches before its deadlock_timeout.
 *
 *     id := gateway, boot epoch (u32) number (u64)        member := id, started (u64)
 *     wait := since, due (u64) process (u32) what (sized)
 *     EDGES   waiter id, group (u32), n (u8), member x n, since (u64)
 *     PROBE   target id, n (u8), member x n, look (u64), wait x n, soft (u8) x n,
 *             remedy (u8) x n
 *     KILL    id, passes (u8). Nodes of the first version end the youngest of a circle by the id
 *             alone, in its name. KILL_YIELDS is followed by since (u64) and the ids of the
 *             transactions before and after it in the cycle
 *     GATEWAY id -> known (u8), committing (u8)
 *             A byte after the id asks for the outcome. While its
 *             resolves are queued, the answer continues with outcome (u8), epoch (u32), ts (u64)
 */
#include <stdio.h>

#include "base/hash.h"
#include "storage/kv_cluster_version.h"
#include "storage/txn/recovery/txn_recovery.h"
#include "storage/txn/recovery/txn_yield.h"
#include "storage/txn/route/txn_route.h"

enum {
    PATH_MAX_LEN = 128,
    WHAT_MAX_LEN = 96,
    LOOKS_MAX = 8, /* circles found in vain before a transaction gives way all the same */
};
enum { KILL_YIELDS = 2 }; /* A value of `passes`. */
#define PAUSE_FIRST_US UINT64_C(100000)
#define PAUSE_LAST_US UINT64_C(3200000)

/* A transaction on a probe's path, and what it waits for there. */
struct step {
    struct txn_edge txn;
    hlc_time since;
    uint64_t due_us; /* when it looks for a circle itself; 0: a node of the first version's */
    uint32_t process;
    uint32_t what_len;
    const char *what;
    bool soft; /* the next one only came before it */
    uint8_t remedy; /* An enum txn_remedy. */
};

struct path {
    uint64_t look; /* names the search */
    uint32_t n;
    struct step steps[PATH_MAX_LEN];
};

static void put_edge(struct buf *out, const struct txn_edge *edge)
{
    kv_txn_id_put(out, &edge->txn);
    buf_put_le64(out, edge->started);
}

static void take_edge(struct buf_reader *in, struct txn_edge *edge)
{
    edge->txn = kv_txn_id_take(in);
    edge->started = buf_take_le64(in);
}

/* Returns false if the message was certainly dropped. */
static bool send_bytes(struct kv *kv, struct core *core, node_id to, uint16_t method,
                       struct buf *take_bytes)
{
    struct rpc_call call = {
        .to = to,
        .method = method,
        .cls = RPC_STATEMENT,
        .msg = take_bytes->data,
        .msg_len = take_bytes->len,
    };
    bool is_sent = rpc_send(core, kv->rpc, &call) == RPC_SENT;
    buf_done(take_bytes);
    return is_sent;
}

/* ---- at the leader -------------------------------------------------------------------------- */

bool txn_edges_push(struct txn_group *g, const struct kv_txn_id *waiter, hlc_time since,
                    struct lock_txn *const *others, uint32_t n)
{
    struct buf message = {0};
    n = n < TXN_EDGES_MAX ? n : TXN_EDGES_MAX;
    kv_txn_id_put(&message, waiter);
    buf_put_le32(&message, group_id(g->group));
    buf_put_u8(&message, (uint8_t)n);
    for (uint32_t i = 0; i < n; i++)
        put_edge(&message, &(struct txn_edge){others[i]->id, others[i]->started});
    buf_put_le64(&message, since);
    return send_bytes(g->kv, store_group_core(g->kv->store, group_id(g->group)), waiter->gateway,
                      TXN_METHOD_EDGES, &message);
}

/* ---- at the gateway, on the transaction's core ---------------------------------------------- */

static struct kv_txn *find_txn(struct kv *kv, struct core *core, const struct kv_txn_id *id)
{
    /* Messages come as soon as the node listens; what it is called is known when it is ready. */
    if (!atomic_load(&kv->ready) || id->gateway != kv->self || id->boot_epoch != kv->boot_epoch)
        return NULL;
    return intmap_get(&kv->cores[core->index]->txns, id->number);
}

/* Transactions of one client wait together. */
static struct kv_txn *first_of_client(struct kv_txn *txn)
{
    return txn->options.client ? txn->options.client->first : txn;
}

/* The n-th thing the transaction waits for: one a group, and one outside of storage. */
static struct txn_wait *wait_at(struct kv_txn *txn, uint32_t i)
{
    return i < txn->n_parts ? &txn->parts[i].wait : &txn->waits.outside;
}

/* The edges' memory is kept for the next wait. */
static struct txn_edge *begin_wait(struct kv_txn *txn, struct txn_wait *wait, hlc_time since,
                                   uint32_t n)
{
    if (wait->since != since) {
        wait->since = since;
        wait->look_us = 0;
        wait->pause_us = PAUSE_FIRST_US;
        wait->found = 0;
    }
    if (n > wait->cap) {
        wait->edges = arena_array(&txn->arena, struct txn_edge, n);
        wait->cap = n;
    }
    wait->n = n;
    return wait->edges;
}

static struct step step_of(const struct kv_txn *txn, const struct txn_wait *wait,
                           const struct kv_txn_id *waiter)
{
    hlc_time since = txn_yield_wait_start(txn, wait);
    return (struct step){
        .txn = {txn->id, txn->started},
        .since = since,
        .due_us = hlc_micros(since) +
                  (wait->hope == KV_WAIT_LIKELY_DEADLOCK ? 0 : txn->options.deadlock_ns / 1000),
        .process = txn->options.client ? txn->options.client->process : 0,
        .what = wait->what,
        .what_len = wait->what ? (uint32_t)strlen(wait->what) : 0,
        .soft = wait->hope == KV_WAIT_IN_QUEUE,
        .remedy = (uint8_t)txn_yield_remedy(txn, wait, waiter),
    };
}

static void send_probe(struct kv *kv, struct core *core, const struct kv_txn_id *target,
                       const struct path *path)
{
    struct buf message = {0};
    kv_txn_id_put(&message, target);
    buf_put_u8(&message, (uint8_t)path->n);
    for (uint32_t i = 0; i < path->n; i++)
        put_edge(&message, &path->steps[i].txn);
    buf_put_le64(&message, path->look);
    for (uint32_t i = 0; i < path->n; i++) {
        const struct step *step = &path->steps[i];
        buf_put_le64(&message, step->since);
        buf_put_le64(&message, step->due_us);
        buf_put_le32(&message, step->process);
        buf_put_sized(&message, step->what, step->what_len);
    }
    for (uint32_t i = 0; i < path->n; i++)
        buf_put_u8(&message, path->steps[i].soft);
    for (uint32_t i = 0; i < path->n; i++)
        buf_put_u8(&message, path->steps[i].remedy);
    send_bytes(kv, core, target->gateway, TXN_METHOD_PROBE, &message);
}

static bool take_path(struct buf_reader *in, struct path *path)
{
    path->n = buf_take_u8(in);
    if (!path->n || path->n > PATH_MAX_LEN)
        return false;
    memset(path->steps, 0, path->n * sizeof *path->steps);
    for (uint32_t i = 0; i < path->n; i++)
        take_edge(in, &path->steps[i].txn);
    path->look = buf_reader_left(in) ? buf_take_le64(in) : 0; /* 0: came through an old node */
    for (uint32_t i = 0; i < path->n && path->look; i++) {
        struct step *step = &path->steps[i];
        size_t len;
        step->since = buf_take_le64(in);
        step->due_us = buf_take_le64(in);
        step->process = buf_take_le32(in);
        step->what = (const char *)buf_take_sized(in, &len);
        step->what_len = len < WHAT_MAX_LEN ? (uint32_t)len : WHAT_MAX_LEN;
    }
    for (uint32_t i = 0; i < path->n; i++)
        path->steps[i].soft = buf_take_u8(in);
    for (uint32_t i = 0; i < path->n; i++)
        path->steps[i].remedy = buf_take_u8(in);
    return !in->bad;
}

/* Looks for a circle if it is time. */
static void look(struct kv *kv, struct core *core, const struct kv_txn *txn, struct txn_wait *wait)
{
    hlc_time now = hlc_now(kv->hlc);
    uint64_t now_us = hlc_micros(now);
    struct path path = {.look = now, .n = 1};
    path.steps[0] = step_of(txn, wait, NULL);
    bool is_early = now_us < path.steps[0].due_us;
    if ((is_early && !path.steps[0].remedy) || now_us < wait->look_us)
        return;
    wait->look_us = now_us + wait->pause_us;
    if (is_early && wait->look_us > path.steps[0].due_us)
        wait->look_us = path.steps[0].due_us;
    wait->pause_us = wait->pause_us < PAUSE_LAST_US ? 2 * wait->pause_us : PAUSE_LAST_US;
    for (uint32_t i = 0; i < wait->n; i++)
        send_probe(kv, core, &wait->edges[i].txn, &path);
}

/* Starts the searches that are due, for as long as a leader has reported a wait on this core. */
static void run_searcher(struct task *task, void *arg)
{
    struct kv_core *core = arg;
    struct kv *kv = core->kv;
    struct err err;
    for (bool has_waits = true; has_waits;) {
        if (task_sleep(task, TXN_EDGE_NS / 2, &err) || atomic_load(&kv->stopping))
            break;
        has_waits = false;
        list_each(struct kv_txn, txn, &core->active, link)
        {
            for (uint32_t p = 0; p < txn->n_parts; p++) {
                has_waits |= txn->parts[p].wait.n > 0;
                if (txn->parts[p].wait.n)
                    look(kv, core->core, txn, &txn->parts[p].wait);
            }
        }
    }
    core->is_searching = false;
    txn_background_done(kv);
}

static void take_edges(struct kv *kv, struct core *core, struct buf_reader *in)
{
    struct kv_txn_id id;
    struct txn_edge edges[TXN_EDGES_MAX];
    id = kv_txn_id_take(in);
    uint32_t group = buf_take_le32(in), n = buf_take_u8(in);
    struct kv_txn *txn = find_txn(kv, core, &id);
    for (uint32_t i = 0; i < n && n <= TXN_EDGES_MAX; i++)
        take_edge(in, &edges[i]);
    if (in->bad || n > TXN_EDGES_MAX || !txn)
        return;
    for (uint32_t p = 0; p < txn->n_parts; p++) {
        struct kv_part *part = &txn->parts[p];
        if (part->group != group || !part->asking)
            continue;
        hlc_time since = buf_reader_left(in) ? buf_take_le64(in) : part->wait.since;
        struct txn_edge *out = begin_wait(txn, &part->wait, since ? since : hlc_now(kv->hlc), n);
        if (n)
            memcpy(out, edges, n * sizeof *edges);
        look(kv, core, txn, &part->wait);
        if (n && !txn->core->is_searching && !atomic_load(&kv->stopping)) {
            txn->core->is_searching = true;
            txn_background(kv, core, "kv_deadlock", run_searcher, txn->core);
        }
    }
}

/* ---- circles -------------------------------------------------------------------------------- */

static bool is_before(const struct step *a, const struct step *b)
{
    if (a->due_us != b->due_us)
        return a->due_us < b->due_us;
    if (a->txn.txn.gateway != b->txn.txn.gateway)
        return a->txn.txn.gateway < b->txn.txn.gateway;
    return a->txn.txn.number < b->txn.txn.number;
}

/* The first to look once the circle was closed: once the last of them had begun to wait. */
static uint32_t find_victim(const struct path *path)
{
    hlc_time closed = 0;
    uint32_t victim = 0;
    for (uint32_t i = 0; i < path->n; i++)
        closed = path->steps[i].since > closed ? path->steps[i].since : closed;
    for (uint32_t i = 1; i < path->n; i++) {
        const struct step *step = &path->steps[i];
        bool may = step->due_us >= hlc_micros(closed);
        bool must = path->steps[victim].due_us < hlc_micros(closed);
        if (may && (must || is_before(step, &path->steps[victim])))
            victim = i;
    }
    return victim;
}

/* As PostgreSQL words it; one line for each that waits. */
static char *describe(struct kv_txn *txn, const struct path *path)
{
    struct buf out = {0};
    for (uint32_t i = 0; i < path->n; i++) {
        const struct step *step = &path->steps[i], *next = &path->steps[(i + 1) % path->n];
        buf_printf(&out, "%sProcess %u waits for ", i ? "\n" : "", step->process);
        if (step->what_len)
            buf_put(&out, step->what, step->what_len);
        else
            buf_printf(&out, "ShareLock on transaction %llu",
                       (unsigned long long)next->txn.txn.number);
        buf_printf(&out, "; blocked by process %u.", next->process);
    }
    buf_put_u8(&out, 0);
    char *text = arena_memdup(&txn->arena, out.data, out.len);
    buf_done(&out);
    return text;
}

/* Ends what the transaction waits for. */
static void end_waits(struct kv *kv, struct task *task, struct kv_txn *txn)
{
    uint8_t code[4];
    store_le32(code, TXN_CANCEL_DEADLOCK);
    txn->waits.killed |= txn->waits.outside.n > 0;
    for (uint32_t p = 0; p < txn->n_parts; p++) {
        if (!txn->parts[p].asking || !txn->parts[p].wait.n)
            continue;
        txn->parts[p].wait.n = 0;
        txn_post(task, kv, txn, &txn->parts[p], TXN_OP_CANCEL, code, sizeof code);
    }
}

/* The last one of the circle who may pass another, as in PostgreSQL. False: there is none. */
static bool let_pass(struct kv *kv, struct task *task, const struct path *path)
{
    uint32_t i = path->n;
    while (i && !path->steps[i - 1].soft)
        i--;
    if (!i)
        return false;
    const struct kv_txn_id *id = &path->steps[i - 1].txn.txn;
    struct buf message = {0};
    kv_txn_id_put(&message, id);
    buf_put_u8(&message, true);
    send_bytes(kv, task_core(task), id->gateway, TXN_METHOD_KILL, &message);
    return true;
}

/* All searches choose the same step of a cycle, and the oldest transaction is the last to yield. */
static bool yields_before(const struct step *a, const struct step *b)
{
    if (a->remedy != b->remedy)
        return a->remedy > b->remedy;
    return a->txn.started != b->txn.started ? a->txn.started > b->txn.started : is_before(b, a);
}

/* Asks a statement to break the cycle (transactions.md, W10). Returns false if none can. */
static bool ask_to_yield(struct kv *kv, struct task *task, const struct path *path)
{
    uint32_t best = 0;
    bool has_object_lock = false;
    for (uint32_t i = 0; i < path->n; i++) {
        has_object_lock |= path->steps[i].soft || path->steps[i].what_len;
        if (yields_before(&path->steps[i], &path->steps[best]))
            best = i;
    }
    const struct step *step = &path->steps[best];
    if (!step->remedy || (step->remedy == TXN_CAN_YIELD && has_object_lock))
        return false;

    struct buf message = {0};
    kv_txn_id_put(&message, &step->txn.txn);
    buf_put_u8(&message, KILL_YIELDS);
    buf_put_le64(&message, step->since);
    kv_txn_id_put(&message, &path->steps[best ? best - 1 : path->n - 1].txn.txn);
    kv_txn_id_put(&message, &path->steps[best + 1 < path->n ? best + 1 : 0].txn.txn);
    send_bytes(kv, task_core(task), step->txn.txn.gateway, TXN_METHOD_KILL, &message);
    return true;
}

/* A search is back where it began. */
static void close_circle(struct kv *kv, struct task *task, struct kv_txn *txn, struct path *path)
{
    for (uint32_t i = 0; i <= txn->n_parts; i++) {
        struct txn_wait *wait = wait_at(txn, i);
        if (!wait->n || (path->look && txn_yield_wait_start(txn, wait) != path->steps[0].since))
            continue;
        const struct kv_txn_id *waiter = &path->steps[path->n - 1].txn.txn;
        path->steps[0].remedy = (uint8_t)txn_yield_remedy(txn, wait, waiter);
        bool is_early = hlc_micros(path->look) < path->steps[0].due_us;
        if (ask_to_yield(kv, task, path) || is_early)
            return;
        if (path->look && find_victim(path) && ++wait->found < LOOKS_MAX)
            return;
        if (let_pass(kv, task, path))
            return;
        txn->waits.report = path->look ? describe(txn, path) : NULL;
        end_waits(kv, task, txn);
        return;
    }
}

/* Each search passes a transaction once. */
static bool has_passed(struct kv_txn *txn, const struct path *path)
{
    uint64_t name = hash_bytes(&path->steps[0].txn.txn, sizeof(struct kv_txn_id), path->look);
    for (uint32_t i = 0; i < TXN_RECENT_PROBES; i++)
        if (txn->waits.looks[i] == name)
            return true;
    txn->waits.looks[txn->waits.look_next++ % TXN_RECENT_PROBES] = name;
    return false;
}

static void follow_edge(struct kv *kv, struct core *core, const struct txn_edge *edge,
                        const struct path *path)
{
    for (uint32_t i = 1; i < path->n; i++)
        if (kv_txn_id_equal(&path->steps[i].txn.txn, &edge->txn))
            return; /* a circle of others: they find it themselves */
    send_probe(kv, core, &edge->txn, path);
}

static void follow_waits(struct kv *kv, struct core *core, struct kv_txn *txn, struct path *path)
{
    for (uint32_t i = 0; i <= txn->n_parts; i++) {
        const struct txn_wait *wait = wait_at(txn, i);
        path->steps[path->n - 1] = step_of(txn, wait, &path->steps[path->n - 2].txn.txn);
        for (uint32_t e = 0; e < wait->n; e++)
            follow_edge(kv, core, &wait->edges[e], path);
    }
}

static void take_probe(struct kv *kv, struct task *task, struct buf_reader *in)
{
    struct kv_txn_id target;
    struct path path;
    target = kv_txn_id_take(in);
    struct kv_txn *txn = take_path(in, &path) ? find_txn(kv, task_core(task), &target) : NULL;
    if (!txn)
        return;
    for (struct kv_txn *t = first_of_client(txn); t; t = t->next_of_client) {
        if (kv_txn_id_equal(&path.steps[0].txn.txn, &t->id)) {
            close_circle(kv, task, t, &path);
            return;
        }
    }
    if (path.n == PATH_MAX_LEN || (path.look && has_passed(txn, &path)))
        return;
    path.n++;
    for (struct kv_txn *t = first_of_client(txn); t; t = t->next_of_client)
        follow_waits(kv, task_core(task), t, &path);
}

static void take_yield(struct kv *kv, struct task *task, struct kv_txn *txn, struct buf_reader *in)
{
    struct kv_txn_id waiter, blocker;
    hlc_time since = buf_take_le64(in);
    waiter = kv_txn_id_take(in);
    blocker = kv_txn_id_take(in);
    for (uint32_t i = 0; !in->bad && i <= txn->n_parts; i++) {
        const struct txn_wait *wait = wait_at(txn, i);
        bool is_meant = txn_yield_wait_start(txn, wait) == since;
        if (is_meant && txn_yield_apply(txn, wait, &waiter, &blocker)) {
            end_waits(kv, task, txn);
            return;
        }
    }
}

static void take_kill(struct kv *kv, struct task *task, struct buf_reader *in)
{
    struct kv_txn_id id = kv_txn_id_take(in);
    struct kv_txn *txn = find_txn(kv, task_core(task), &id);
    uint8_t passes = buf_reader_left(in) ? buf_take_u8(in) : 0;
    if (txn && passes == KILL_YIELDS)
        take_yield(kv, task, txn, in);
    else if (txn && passes)
        txn->waits.passes = txn->waits.outside.n && txn->waits.outside.hope == KV_WAIT_IN_QUEUE;
    else if (txn)
        end_waits(kv, task, txn);
}

/* ---- waits outside of storage --------------------------------------------------------------- */

void kv_txn_waits_for(struct kv_txn *txn, const struct kv_txn_id *others, uint32_t n,
                      const char *what, enum kv_wait_kind hope)
{
    struct txn_wait *wait = &txn->waits.outside;
    bool goes_on = wait->n > 0;
    struct txn_edge *edges =
        begin_wait(txn, wait, goes_on ? wait->since : hlc_now(txn->kv->hlc), n);
    for (uint32_t i = 0; i < n; i++)
        edges[i] = (struct txn_edge){.txn = others[i]};
    if (!goes_on || !n)
        wait->what = what && n ? arena_strdup(&txn->arena, what) : NULL;
    wait->hope = (uint8_t)hope;
    txn->waits.killed &= n > 0;
    txn->waits.passes &= n > 0 && hope == KV_WAIT_IN_QUEUE;
}

int kv_txn_victim(struct kv_txn *txn, struct err *err)
{
    if (txn->waits.killed)
        return txn_fail_deadlock(txn, err);
    if (txn->waits.outside.n)
        look(txn->kv, txn->core->core, txn, &txn->waits.outside);
    return 0;
}

bool kv_txn_may_jump_queue(struct kv_txn *txn)
{
    bool passes = txn->waits.passes;
    txn->waits.passes = false;
    return passes;
}

int txn_fail_deadlock(const struct kv_txn *txn, struct err *err)
{
    struct kv_client *client = txn->options.client;
    if (client && client->on_deadlock)
        client->on_deadlock(client, txn->waits.report ? txn->waits.report : "");
    err_set(err, ERR_DEADLOCK_DETECTED, "deadlock detected");
    return txn->waits.report ? err_detail(err, "%s", txn->waits.report) : ERR_DEADLOCK_DETECTED;
}

/* ---- messages ------------------------------------------------------------------------------- */

struct delivery {
    struct kv *kv;
    uint16_t method;
    struct buf_reader in;
    uint8_t known, committing;
    struct txn_decided decided; /* Its outcome is TXN_NONE unless it was asked for and is known. */
};

static void answer_state(struct delivery *d, struct core *core)
{
    struct kv_txn_id id = kv_txn_id_take(&d->in);
    const struct kv_txn *txn = find_txn(d->kv, core, &id);
    d->known = txn != NULL;
    d->committing = txn && txn->commit.has_begun;
    const struct txn_decided *decided = buf_reader_left(&d->in) && atomic_load(&d->kv->ready)
                                            ? txn_finish_find(d->kv->cores[core->index], &id)
                                            : NULL;
    if (decided)
        d->decided = *decided;
}

static void deliver_here(struct task *task, void *arg)
{
    struct delivery *d = arg;
    struct core *core = task_core(task);
    switch (d->method) {
    case TXN_METHOD_EDGES:
        take_edges(d->kv, core, &d->in);
        break;
    case TXN_METHOD_PROBE:
        take_probe(d->kv, task, &d->in);
        break;
    case TXN_METHOD_KILL:
        take_kill(d->kv, task, &d->in);
        break;
    default:
        answer_state(d, core);
    }
}

/* To the core the transaction named first belongs to. */
static void deliver(struct task *task, struct delivery *d)
{
    struct buf_reader peek = d->in;
    struct kv_txn_id id = kv_txn_id_take(&peek);
    uint32_t core = (uint32_t)(id.number >> TXN_CORE_SHIFT);
    if (peek.bad || core >= d->kv->n_cores)
        return;
    if (d->kv->cores[core]->core == task_core(task))
        deliver_here(task, d);
    else
        core_call(task, d->kv->cores[core]->core, TASK_TXN, deliver_here, d);
}

static int serve_gateway(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                         struct err *err)
{
    struct delivery d = {.kv = ctx,
                         .method = in->method,
                         .in = buf_reader_of(in->msg, in->msg_len),
                         .decided.outcome = TXN_NONE};
    deliver(task, &d);
    if (out) {
        buf_put_u8(&out->msg, d.known);
        buf_put_u8(&out->msg, d.committing);
    }
    if (out && d.decided.outcome != TXN_NONE) {
        buf_put_u8(&out->msg, d.decided.outcome);
        buf_put_le32(&out->msg, d.decided.epoch);
        buf_put_le64(&out->msg, d.decided.ts);
    }
    return 0;
}

bool kv_client_waits(const struct kv_client *client)
{
    for (const struct kv_txn *txn = client->first; txn; txn = txn->next_of_client) {
        for (uint32_t i = 0; i < txn->n_parts; i++)
            if (txn->parts[i].asking && txn->parts[i].wait.n)
                return true;
        if (txn->waits.outside.n)
            return true;
    }
    return false;
}

void txn_deadlock_register(struct kv *kv)
{
    rpc_handle(kv->rpc, TXN_METHOD_GATEWAY, "txn_gateway", serve_gateway, kv);
    rpc_handle(kv->rpc, TXN_METHOD_EDGES, "txn_edges", serve_gateway, kv);
    rpc_handle(kv->rpc, TXN_METHOD_PROBE, "txn_probe", serve_gateway, kv);
    rpc_handle(kv->rpc, TXN_METHOD_KILL, "txn_kill", serve_gateway, kv);
}

/* Returns false if the rest of the answer is no valid outcome. */
static bool take_outcome(struct buf_reader *in, struct txn_answer *answer)
{
    uint8_t verdict = buf_take_u8(in);
    uint32_t epoch = buf_take_le32(in);
    hlc_time ts = buf_take_le64(in);
    if (in->bad || (verdict == TXN_COMMITTED ? !ts : verdict != TXN_ABORTED))
        return false;
    answer->verdict = verdict;
    answer->epoch = epoch;
    answer->ts = ts;
    return true;
}

/* False: no answer. `outcome` is NULL unless that is asked for. A busy gateway then gets more time,
 * because recovery would add to the load. The call ends at once if its node is declared down. */
static bool ask(struct task *task, struct kv *kv, const struct kv_txn_id *id, bool *known,
                bool *committing, struct txn_answer *outcome)
{
    struct buf message = {0};
    struct rpc_reply reply;
    struct err err;
    kv_txn_id_put(&message, id);
    if (outcome)
        buf_put_u8(&message, true);
    struct rpc_call call = {
        .to = id->gateway,
        .method = TXN_METHOD_GATEWAY,
        .cls = RPC_STATEMENT,
        .msg = message.data,
        .msg_len = message.len,
        .timeout_ns = (outcome ? 2000 : 500) * TXN_MS,
    };
    bool answered = rpc_call(task, kv->rpc, &call, &reply, &err) == 0;
    if (answered) {
        struct buf_reader in = buf_reader_of(reply.msg, reply.msg_len);
        *known = buf_take_u8(&in);
        *committing = buf_take_u8(&in);
        if (outcome && take_outcome(&in, outcome))
            *known = *committing = true;
        rpc_reply_done(&reply);
    }
    buf_done(&message);
    return answered;
}

bool txn_gateway_is_committing(struct task *task, struct kv *kv, const struct kv_txn_id *id,
                               struct txn_answer *answer)
{
    bool known, committing;
    return ask(task, kv, id, &known, &committing, answer) && known && committing;
}

bool txn_gateway_knows(struct task *task, struct kv *kv, const struct kv_txn_id *id)
{
    bool known, committing;
    return !ask(task, kv, id, &known, &committing, NULL) || known;
}
