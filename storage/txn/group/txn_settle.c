/* After the commit of a big transaction: its rows out of the side tablet and into their own.
 *
 * One fiber a transaction at the group's leader reads the side tablet and proposes what it finds,
 * in entries of bounded size between which everybody else's go. So it does with those annexes that
 * cannot be adopted (B10). The last entry has the others adopted, drops the side tablet and ends
 * the locks. Until then readers read the rows where they are (txn_scan.c) and writers of these very
 * rows wait. A new leader starts over: the same version written twice is one.
 *
 * The reading is a job, so the group's core is left to the statements that follow.
 */
#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "storage/kv_schema.h"
#include "storage/tablet/group_retired.h"
#include "storage/tablet/store_stall.h"
#include "storage/txn/entry/txn_fault.h"
#include "storage/txn/entry/txn_ingest.h"
#include "storage/txn/entry/txn_spill.h"
#include "storage/txn/group/txn_spill_tablet.h"

/* An entry of this size is applied in one turn of the core. */
enum { SETTLE_AT_ONCE = 4, SETTLE_ROUND_BYTES = 1 << 20 };
/* A transaction needs buffers for reading its rows and for several log entries. */
enum { SETTLE_BYTES_EACH = 8 * SETTLE_ROUND_BYTES };

struct settling {
    struct txn_group *g;
    raft_term term;
    struct kv_txn_id txn;
    /* Of one attempt: copies of what the state store has. */
    struct arena arena;
    struct txn_held held;
    struct txn_ingests annexes;
    struct txn_spill_read read;
};

static const struct kv_span everything = {.start = (const uint8_t *)""};

/* Rows on their way through the log: those of the side tablet, or those of an annex. */
struct source {
    struct txn_spill_scan *rows;
    struct txn_spill_scan *newer; /* what the side tablet has of the annex's tablet; else NULL */
};

static int is_outdated(struct task *task, const struct source *from,
                       const struct txn_spill_found *row, bool *outdated, struct err *err)
{
    const struct txn_spill_found *newer = NULL;
    int code = 0, cmp = 1;
    while (from->newer && !(code = txn_spill_scan_at(task, from->newer, &newer, err)) && newer &&
           (cmp = key_compare(newer->key, newer->key_len, row->key, row->key_len)) < 0)
        txn_spill_scan_next(from->newer);
    *outdated = cmp == 0;
    return code;
}

/* The next one to go; NULL at the end. */
static int find_row(struct task *task, const struct source *from,
                    const struct txn_spill_found **row, struct err *err)
{
    for (;;) {
        bool outdated = false;
        int code = txn_spill_scan_at(task, from->rows, row, err);
        if (!code && *row)
            code = is_outdated(task, from, *row, &outdated, err);
        if (code || !outdated)
            return code;
        txn_spill_scan_next(from->rows);
    }
}

static int put_rows(struct task *task, const struct source *from, struct buf *command, uint32_t *n,
                    bool *last, struct err *err)
{
    const struct txn_spill_found *row;
    int code = 0;
    *n = 0;
    while (!(code = find_row(task, from, &row, err)) && row &&
           command->len < (size_t)OPTIMIZATION(spill_entry_bytes)) {
        assert(row->op == LOCK_OP_PUT || row->op == LOCK_OP_DELETE);
        txn_item_put(command, &(struct txn_item){.storage = row->storage,
                                                 .shard = row->shard,
                                                 .op = row->op,
                                                 .key = row->key,
                                                 .key_len = row->key_len,
                                                 .data = row->data,
                                                 .data_len = row->data_len});
        txn_spill_scan_next(from->rows);
        ++*n;
    }
    *last = !code && !row;
    return code;
}

/* One of the entries on their way at the same time. */
struct settle_entry {
    struct settling *s;
    struct buf command;
    uint8_t status;
};

static void run_entry(struct task *task, void *arg)
{
    struct settle_entry *e = arg;
    struct txn_answer answer;
    struct err err;
    e->status = TXN_ELSEWHERE;
    if (store_stall_wait(task, e->s->g->kv->store, group_id(e->s->g->group), e->command.len, &err))
        return;
    if (txn_group_is_leading(e->s->g, e->s->term) &&
        txn_propose_patiently(task, e->s->g, &e->command, &e->status, &answer, &err))
        e->status = TXN_FAILED;
}

/* Entries that may be applied in any order. */
struct settle_round {
    struct settling *s;
    const struct source *from;
    struct settle_entry entries[SETTLE_AT_ONCE];
    uint32_t n;
    bool last;    /* there are no more rows */
    bool is_read; /* The node counts the round as being in memory. */
    int code;
    struct err *err;
};

static void read_round(struct task *task, void *arg)
{
    struct settle_round *r = arg;
    struct txn_command head = {.kind = TXN_SETTLE, .txn = r->s->txn};
    size_t bytes = 0; /* of a long row there is one a round */
    for (r->n = 0; r->n < SETTLE_AT_ONCE && bytes < SETTLE_ROUND_BYTES && !r->last && !r->code;
         r->n++) {
        struct settle_entry *e = &r->entries[r->n];
        uint32_t rows;
        e->s = r->s;
        buf_reset(&e->command);
        txn_command_begin(&e->command, &head, NULL);
        r->code = put_rows(task, r->from, &e->command, &rows, &r->last, r->err);
        txn_command_set_items(&e->command, rows);
        bytes += e->command.len;
        r->n -= !rows; /* the last, then */
    }
}

/* Reads a round if the node has memory for it, or holds no other. The size of a round is known only
 * afterwards, because it has at least one row, however long. */
static bool try_read_round(struct task *task, struct settle_round *r)
{
    struct kv *kv = r->s->g->kv;
    uint64_t read_count = atomic_fetch_add(&kv->settle_read_count, 1) + 1;
    r->is_read = !atomic_fetch_add(&kv->settle_round_count, 1) ||
                 mem_budget_has_room(BUDGET_RAFT, read_count * SETTLE_BYTES_EACH);
    if (r->is_read)
        job_run(task, read_round, r);
    else
        atomic_fetch_sub(&kv->settle_round_count, 1);
    atomic_fetch_sub(&kv->settle_read_count, 1);
    return r->is_read;
}

static void release_round(struct settle_round *r)
{
    for (uint32_t i = 0; i < SETTLE_AT_ONCE; i++)
        if (r->entries[i].command.cap > SETTLE_ROUND_BYTES)
            buf_done(&r->entries[i].command);
    if (r->is_read)
        atomic_fetch_sub(&r->s->g->kv->settle_round_count, 1);
    r->is_read = false;
}

/* Proposes one round, and reads the next meanwhile. False: some entries did not get there. */
static bool propose_round(struct task *task, struct settle_round *r, struct settle_round *next)
{
    struct task_group children;
    struct err lost;
    bool all = true;
    task_group_init(&children, task_core(task));
    for (uint32_t i = 0; i < r->n; i++)
        task_group_spawn(&children, TASK_TXN, "kv_settle_entry", run_entry, &r->entries[i]);
    if (!r->last)
        (void)try_read_round(task, next);
    (void)!task_group_wait(task, &children, &lost); /* each says how it went */
    for (uint32_t i = 0; i < r->n; i++)
        all &= r->entries[i].status == TXN_OK;
    return all;
}

/* *all: they are home. */
static int settle_rows(struct task *task, struct settling *s, const struct source *from,
                       bool *all, struct err *err)
{
    struct settle_round rounds[2] = {{.s = s, .from = from, .err = err}};
    struct settle_round *r = rounds;
    rounds[1] = rounds[0];
    *all = false;
    while (!*all && !atomic_load(&s->g->kv->stopping) && txn_group_is_leading(s->g, s->term)) {
        struct settle_round *next = &rounds[r == rounds];
        struct err canceled;
        if (!r->is_read && !try_read_round(task, r)) {
            (void)!task_sleep(task, 10 * TXN_MS, &canceled);
            continue;
        }
        if (r->code || !propose_round(task, r, next))
            break;
        *all = r->last;
        release_round(r);
        r = next;
    }
    release_round(&rounds[0]);
    release_round(&rounds[1]);
    for (uint32_t i = 0; i < 2 * SETTLE_AT_ONCE; i++)
        buf_done(&rounds[i % 2].entries[i / 2].command);
    return r->code;
}

/* NULL: it is gone, or not this leader's to bring home any more. */
static struct lsm *find_spilled(const struct settling *s, uint16_t n)
{
    return txn_group_is_leading(s->g, s->term) ? group_tablet(s->g->group, s->held.storage, n)
                                               : NULL;
}

/* What the side tablet has of one tablet, or of all (storage 0). *out stays NULL without one. */
static int open_side(struct task *task, struct settling *s, uint64_t storage, uint16_t shard,
                     struct txn_spill_scan **out, struct err *err)
{
    struct lsm *lsm = find_spilled(s, 0);
    return lsm ? txn_spill_scan_open(task, lsm_snapshot_take(lsm), s->held.storage, storage, shard,
                                     &everything, storage != 0, false, &s->read, out, err)
               : 0;
}

static int open_annex(struct task *task, struct settling *s, uint16_t n, struct source *from,
                      struct err *err)
{
    struct txn_ingest annex = txn_ingest_get(&s->held, n);
    int code = open_side(task, s, annex.storage, annex.shard, &from->newer, err);
    struct lsm *lsm = code || !from->newer ? NULL : find_spilled(s, n);
    if (!lsm)
        return code;
    const struct kv_schema *schema = group_tablet_schema(s->g->group, s->held.storage, n);
    struct lsm_scan_spec rows = {
        .schema = kv_schema_copy(schema, &s->arena), .spans = &everything, .n_spans = 1};
    return txn_spill_annex_open(task, lsm_snapshot_take(lsm), annex.storage, annex.shard, &rows,
                                &s->read, &from->rows, err);
}

/* Through the log: annex n, or the side tablet (0). *all: its rows are home. */
static int send_home(struct task *task, struct settling *s, uint16_t n, bool *all, struct err *err)
{
    struct source from = {0};
    int code =
        n ? open_annex(task, s, n, &from, err) : open_side(task, s, 0, 0, &from.rows, err);
    *all = !code && !from.rows && txn_group_is_leading(s->g, s->term);
    if (from.rows) {
        code = settle_rows(task, s, &from, all, err);
        txn_spill_scan_close(from.rows);
    }
    if (from.newer)
        txn_spill_scan_close(from.newer);
    return code;
}

/* ---- annexes that are adopted (B10) --------------------------------------------------------- */

static bool has_void_rows(const struct settling *s, const struct txn_ingest *annex)
{
    for (uint32_t i = 0; i < s->read.n_void; i++)
        if (s->read.voided[i].from <= annex->last_seq && s->read.voided[i].to > annex->first_seq)
            return !(s->g->kv->faults & TXN_FAULT_ADOPTS_VOID);
    return false;
}

/* *none: no row of annex n was written again. */
static int look_for_outdated(struct task *task, struct settling *s, uint16_t n, bool *none,
                             struct err *err)
{
    enum { LOOK_UNITS = 20 };
    struct txn_ingest annex = txn_ingest_get(&s->held, n);
    struct txn_spill_scan *side = NULL;
    struct lsm_version_info info = {0};
    int code = open_side(task, s, annex.storage, annex.shard, &side, err);
    *none = false;
    while (side && !code && !info.found && !atomic_load(&s->g->kv->stopping)) {
        const struct txn_spill_found *row;
        task_tick(task, LOOK_UNITS);
        code = txn_spill_scan_at(task, side, &row, err);
        struct lsm *lsm = code ? NULL : find_spilled(s, n);
        *none = lsm && (!row || s->g->kv->faults & TXN_FAULT_ADOPTS_OUTDATED);
        if (!lsm || *none)
            break;
        code = lsm_newest(task, lsm, row->key, row->key_len, &info, err);
        txn_spill_scan_next(side);
    }
    if (side)
        txn_spill_scan_close(side);
    return code;
}

static int judge_annex(struct task *task, struct settling *s, uint16_t n, bool *adopted,
                       struct err *err)
{
    struct txn_ingest annex = txn_ingest_get(&s->held, n);
    struct lsm *lsm = find_spilled(s, n);
    *adopted = false;
    if (!lsm || !txn_spill_tablet_is_large(s->g->kv, lsm) || has_void_rows(s, &annex))
        return 0;
    return look_for_outdated(task, s, n, adopted, err);
}

/* Ahead of the entry, whose apply would have to, with all others of the group behind it. */
static int flush_for_adoption(struct task *task, struct settling *s, uint16_t n, struct err *err)
{
    struct txn_ingest annex = txn_ingest_get(&s->held, n);
    struct lsm *lsm = find_spilled(s, n);
    if (!lsm || !group_tablet_or_retired(s->g->group, annex.storage, annex.shard))
        return 0;
    int code = lsm_flush(task, lsm, err);
    lsm = code || !find_spilled(s, n)
              ? NULL
              : group_tablet_or_retired(s->g->group, annex.storage, annex.shard);
    return lsm ? lsm_flush(task, lsm, err) : code;
}

/* ---- all of it ------------------------------------------------------------------------------ */

static bool propose_last(struct task *task, struct settling *s, const uint16_t *adopted, uint32_t n)
{
    struct settle_entry end = {.s = s};
    struct txn_command head = {.kind = TXN_SETTLE,
                               .flags = n ? TXN_LAST | TXN_ANNEXES : TXN_LAST,
                               .txn = s->txn,
                               .n_items = n};
    txn_command_begin(&end.command, &head, NULL);
    for (uint32_t i = 0; i < n; i++)
        txn_item_put(&end.command, &(struct txn_item){.storage = s->held.storage,
                                                      .shard = adopted[i],
                                                      .op = LOCK_OP_ANNEX});
    run_entry(task, &end);
    buf_done(&end.command);
    return end.status == TXN_OK;
}

/* *done: nothing is left to do here. */
static int settle(struct task *task, struct settling *s, bool *done, struct err *err)
{
    uint16_t adopted[TXN_ANNEXES_MAX];
    uint32_t n_adopted = 0;
    bool all;
    int code = send_home(task, s, 0, &all, err);
    for (uint16_t n = 1; n <= s->held.n_annexes && all && !code; n++) {
        bool is_adopted;
        code = judge_annex(task, s, n, &is_adopted, err);
        if (!code && is_adopted)
            adopted[n_adopted++] = n;
        else if (!code)
            code = send_home(task, s, n, &all, err);
    }
    for (uint32_t i = 0; i < n_adopted && all && !code; i++)
        code = flush_for_adoption(task, s, adopted[i], err);
    *done = !code && all && propose_last(task, s, adopted, n_adopted);
    return code;
}

static void await_turn(struct task *task, const struct settling *s)
{
    struct err err;
    while (s->g->settling_count > mem_budget_share(BUDGET_RAFT) / SETTLE_BYTES_EACH &&
           !atomic_load(&s->g->kv->stopping) && !task_sleep(task, 10 * TXN_MS, &err))
        continue;
    s->g->settling_count++;
}

static void run_settle(struct task *task, void *arg)
{
    struct settling *s = arg;
    struct kv *kv = s->g->kv;
    uint64_t wait_ns = 20 * TXN_MS; /* longer each time it cannot be read */
    bool done = false;
    await_turn(task, s);
    while (!done && !atomic_load(&kv->stopping) && txn_group_is_leading(s->g, s->term) &&
           txn_state_held(s->g->group, &s->txn, &s->held)) {
        struct err err;
        err_clear(&err);
        arena_init(&s->arena, NULL);
        txn_ingests_copy(&s->held, &s->annexes);
        s->read = (struct txn_spill_read){UINT32_MAX, s->held.n_void,
                                          txn_held_voided(&s->held, &s->arena)};
        if (settle(task, s, &done, &err)) {
            log_event(kv->env->log, LOG_WARN, "settle_failed", LOG_U64("number", s->txn.number),
                      LOG_ERR(&err));
            wait_ns = wait_ns < 500 * TXN_MS ? 2 * wait_ns : wait_ns;
        }
        arena_done(&s->arena);
        if (!done)
            (void)!task_sleep(task, wait_ns, &err);
    }
    s->g->settling_count--;
    free(s);
    txn_background_done(kv);
}

void txn_settle_start(struct txn_group *g, const struct kv_txn_id *txn)
{
    struct settling *s = mem_zalloc(1, sizeof *s);
    assert(g->leading && lock_table_txn(&g->locks, txn)->settling);
    *s = (struct settling){.g = g, .term = g->term, .txn = *txn};
    txn_background(g->kv, core_running(), "kv_settle", run_settle, s);
}
