/* After the commit of a big transaction: its rows out of the side tablet and into their own.
 *
 * One fiber a transaction at the group's leader reads the side tablet and proposes what it finds,
 * in entries of bounded size between which everybody else's go; the last one drops the side tablet
 * and ends the locks. Until then readers read the rows where they are (txn_scan.c) and writers of
 * these very rows wait. A new leader starts over: the same version written twice is one.
 *
 * The reading is a job, so the group's core is left to the statements that follow.
 */
#include <assert.h>
#include <stdlib.h>

#include "base/mem.h"
#include "storage/txn/entry/txn_spill.h"
#include "storage/txn/group/txn_group.h"

/* An entry of this size is applied in one turn of the core. */
enum { SETTLE_ENTRY_BYTES = 224 * 1024, SETTLE_AT_ONCE = 4, SETTLE_ROUND_BYTES = 1 << 20 };

struct settling {
    struct txn_group *g;
    raft_term term;
    struct kv_txn_id txn;
};

static int put_rows(struct task *task, struct txn_spill_scan *scan, struct buf *command,
                    uint32_t *n, bool *last, struct err *err)
{
    const struct txn_spill_found *row;
    int code = 0;
    *n = 0;
    while (!(code = txn_spill_scan_at(task, scan, &row, err)) && row &&
           command->len < SETTLE_ENTRY_BYTES) {
        assert(row->op == LOCK_OP_PUT || row->op == LOCK_OP_DELETE);
        txn_item_put(command, &(struct txn_item){.storage = row->storage,
                                                 .shard = row->shard,
                                                 .op = row->op,
                                                 .key = row->key,
                                                 .key_len = row->key_len,
                                                 .data = row->data,
                                                 .data_len = row->data_len});
        txn_spill_scan_next(scan);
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
    if (txn_group_is_leading(e->s->g, e->s->term) &&
        txn_propose_patiently(task, e->s->g, &e->command, &e->status, &answer, &err))
        e->status = TXN_FAILED;
}

/* Entries that may be applied in any order. */
struct settle_round {
    struct settling *s;
    struct txn_spill_scan *scan;
    struct settle_entry entries[SETTLE_AT_ONCE];
    uint32_t n;
    bool last; /* there are no more rows */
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
        if (e->command.cap > SETTLE_ROUND_BYTES)
            buf_done(&e->command);
        buf_reset(&e->command);
        txn_command_begin(&e->command, &head, NULL);
        r->code = put_rows(task, r->scan, &e->command, &rows, &r->last, r->err);
        txn_command_set_items(&e->command, rows);
        bytes += e->command.len;
    }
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
        job_run(task, read_round, next);
    (void)!task_group_wait(task, &children, &lost); /* each says how it went */
    for (uint32_t i = 0; i < r->n; i++)
        all &= r->entries[i].status == TXN_OK;
    return all;
}

/* *all: they are home. */
static int settle_rows(struct task *task, struct settling *s, struct txn_spill_scan *scan,
                       bool *all, struct err *err)
{
    struct settle_round rounds[2] = {{.s = s, .scan = scan, .err = err}};
    struct settle_round *r = rounds;
    rounds[1] = rounds[0];
    *all = false;
    job_run(task, read_round, r);
    while (!r->code && !*all && !atomic_load(&s->g->kv->stopping)) {
        struct settle_round *next = &rounds[r == rounds];
        if (!propose_round(task, r, next))
            break;
        *all = r->last;
        r = next;
    }
    for (uint32_t i = 0; i < 2 * SETTLE_AT_ONCE; i++)
        buf_done(&rounds[i % 2].entries[i / 2].command);
    return r->code;
}

/* *done: nothing is left to do here. */
static int settle(struct task *task, struct settling *s, const struct txn_held *held,
                  const struct txn_spill_read *read, bool *done, struct err *err)
{
    struct lsm *lsm = group_tablet(s->g->group, held->storage, 0);
    struct txn_spill_scan *scan = NULL;
    bool all = !lsm;
    int code = lsm ? txn_spill_scan_open(task, lsm_snapshot_take(lsm), held->storage, 0, 0, NULL, 0,
                                         false, read, &scan, err)
                   : 0;
    if (scan) {
        code = settle_rows(task, s, scan, &all, err);
        txn_spill_scan_close(scan);
    }
    if (code || !all)
        return code;
    struct settle_entry end = {.s = s};
    struct txn_command head = {.kind = TXN_SETTLE, .flags = TXN_LAST, .txn = s->txn};
    txn_command_begin(&end.command, &head, NULL);
    run_entry(task, &end);
    buf_done(&end.command);
    *done = end.status == TXN_OK;
    return 0;
}

static void run_settle(struct task *task, void *arg)
{
    struct settling *s = arg;
    struct kv *kv = s->g->kv;
    struct txn_held held;
    uint64_t wait_ns = 20 * TXN_MS; /* longer each time it cannot be read */
    bool done = false;
    while (!done && !atomic_load(&kv->stopping) && txn_group_is_leading(s->g, s->term) &&
           txn_state_held(s->g->group, &s->txn, &held)) {
        struct err err;
        struct arena arena;
        err_clear(&err);
        arena_init(&arena, NULL);
        struct txn_spill_read read = {.read_seq = UINT32_MAX, .n_void = held.n_void};
        read.voided = txn_held_voided(&held, &arena);
        if (settle(task, s, &held, &read, &done, &err)) {
            log_event(kv->env->log, LOG_WARN, "settle_failed", LOG_U64("number", s->txn.number),
                      LOG_ERR(&err));
            wait_ns = wait_ns < 500 * TXN_MS ? 2 * wait_ns : wait_ns;
        }
        arena_done(&arena);
        if (!done)
            (void)!task_sleep(task, wait_ns, &err);
    }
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
