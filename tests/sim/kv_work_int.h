/* kv_work_int.h: the history that the simulated clients (kv_work.c) record for the final checks
 * (kv_work_end.c). */
#ifndef CAIRN_TESTS_SIM_KV_WORK_INT_H
#define CAIRN_TESTS_SIM_KV_WORK_INT_H

#include "base/runtime/core.h"
#include "base/runtime/env.h"
#include "storage/kv_journal.h"
#include "storage/kv_statement_snapshot.h"
#include "storage/txn/gateway/kv_txn.h"
#include "tests/sim/kv_skew.h"
#include "tests/sim/kv_work.h"

#define WORK_MS UINT64_C(1000000)

enum {
    ACCOUNTS = 10,
    START_BALANCE = 1000,
    COUNTERS = 2,
    PARENTS = 4,
    OPS_MAX = 20000,
    MADE_MAX = 200,
    BULK_ROWS = 60,
    KEEPS = 2,
    VOID_ID = 1000000, /* Journal rows with this id or higher are always rolled back. */
};

enum op_state { OP_OPEN, OP_COMMITTED, OP_ABORTED, OP_UNKNOWN };

struct op {
    uint8_t state;
    bool noted; /* The transfer also wrote a row to a single-group table. */
    int64_t from, to, amount;
    hlc_time commit_ts;
};

/* A table that the workload created and bulk-loaded. */
struct made {
    uint8_t state; /* The outcome of its creation (enum op_state). */
    bool dropping; /* A drop was attempted, so the table may no longer exist. */
    storage_id id;
    uint32_t rows;
    hlc_time commit_ts;
    struct kv_rows_table table;
};

/* The holder of a session lock, and the time until which it may rely on the lock. */
struct keep {
    uint32_t owner, node;
    uint64_t until_ns;
};

enum { FOLLOWER_STEP_MS = 50, FOLLOWER_STEPS = 1000 };

/* Lower bounds for the sum of the counters. */
struct follower_history {
    int64_t seen;                 /* The largest sum that a read has returned. */
    int64_t sums[FOLLOWER_STEPS]; /* A sum that was reached by the end of each step of time. */
};

enum { JOURNAL_READERS = 3 }; /* The first nodes each have one. */

struct journal_history {
    uint32_t count;
    bool has_list;
    struct change_set {
        uint8_t state; /* An enum op_state. */
        uint64_t lsn;  /* It is 0 until a reader has found the change set. */
    } sets[OPS_MAX];
    struct kv_journal_position slots[JOURNAL_READERS];
};

struct kv_work {
    struct kv_work_world world;
    uint32_t n_made;
    struct made made[MADE_MAX];
    struct kv_rows_table accounts, journal, counters, parents, children, notes, locks;
    struct kv_skew skew;
    uint32_t owner_next;
    struct keep keeps[KEEPS];
    bool ready, stop, checking, checked;
    uint32_t last_acked; /* One plus the number of the last acknowledged transfer. */
    uint32_t n_ops;
    struct op ops[OPS_MAX];
    int64_t counter_acked[COUNTERS], counter_unknown[COUNTERS];
    int64_t counter_seen[COUNTERS]; /* The highest value that any client has read. */
    int64_t child_next;
    struct follower_history followers;
    struct journal_history changes;
};

struct client {
    struct kv_work *w;
    struct kv *kv;
    struct core *core;
    struct prng *prng;
    struct kv_sim_result *result;
    const bool *stop;  /* Points to the node's stop flag, or is NULL. */
    uint32_t *running; /* Points to the node's count of running clients, or is NULL. */
    bool reads_journal;
    struct task *task;
    struct err err;
    hlc_time commit_ts; /* The timestamp of this client's last commit. */
};

void kv_work_check_end(struct client *c);
/* Inserts a child row if kv_lock_keys finds its parent. The caller ends the transaction. */
int kv_work_add_checked_child(struct client *c, struct kv_txn *txn);
/* Commits the transaction, or aborts it if `code` is an error, and returns an enum op_state. */
typedef uint8_t kv_work_finish_fn(struct client *c, struct kv_txn *txn, int code,
                                  const char *where);
/* Runs one transaction with buffered, combined or postponed writes (kv_work_combined.c). */
void kv_work_combined(struct client *c, kv_work_finish_fn *finish);
/* Checks that a new snapshot covers an increment that another client has just read. */
void kv_work_check_seen_counter(struct client *c);
/* Checks that a new snapshot, whose statement names no table, covers an acknowledged commit. */
void kv_work_check_lazy_snapshot(struct client *c, hlc_time commit_ts);
/* Runs one transaction that reads from followers, and returns its error code. */
int kv_work_read_follower(struct client *c);
/* kv_work_journal.c */
int kv_work_journal_write(struct client *c, struct kv_txn *txn, uint32_t id);
int kv_work_journal_read(struct client *c);
void kv_work_journal_check_end(struct client *c);

static inline uint64_t draw(struct client *c, uint64_t below)
{
    return prng_below(c->prng, below);
}

static inline struct kv_txn *begin(struct client *c, enum kv_isolation isolation)
{
    struct kv_txn_options options = {
        .isolation = isolation,
        .deadline_ns = env_mono_ns(c->task->env) + (1000 + draw(c, 4000)) * WORK_MS,
    };
    err_clear(&c->err);
    return kv_txn_begin(c->kv, &options);
}

/* Begins a statement as the SQL layer does. */
static inline int begin_described(struct client *c, struct kv_txn *txn,
                                  const struct kv_statement *described, struct kv_read *read)
{
    struct kv_statement_start start;
    int code = kv_statement_begin(c->task, txn, described, read, &start, &c->err);
    while (code && kv_txn_retry(txn) == KV_RETRY_GATE) {
        code = kv_table_lock_wait(c->task, txn, &c->err);
        if (!code)
            code = kv_statement_begin(c->task, txn, described, read, &start, &c->err);
    }

    if (!code && start.strategy == READ_FIRST_SCAN)
        kv_snapshot_defer(txn, read);
    kv_txn_check(txn);
    return code;
}

static inline int statement(struct client *c, struct kv_txn *txn, const struct kv_rows_table *a,
                            const struct kv_rows_table *b, struct kv_read *read)
{
    const struct kv_schema *schemas[] = {&a->schema, b ? &b->schema : NULL};
    return begin_described(c, txn, &(struct kv_statement){schemas, .n_schemas = b ? 2 : 1}, read);
}

/* Returns whether the clients of this run combine snapshot acquisition and locks with scans. */
static inline bool combines_scans(const struct client *c)
{
    return c->w->world.seed % 3 == 1;
}

/* Begins a statement that scans only `table`. In some runs, its first scan acquires its snapshot.
 */
static inline int scanning_statement(struct client *c, struct kv_txn *txn,
                                     const struct kv_rows_table *table, struct kv_read *read)
{
    const struct kv_schema *schema = &table->schema;
    struct kv_statement scan = {&schema, 1, .use = KV_SNAPSHOT_FOR_ONE_SCAN,
                                .can_retry = combines_scans(c),
                                .avoids_lock_waits = c->w->world.seed % 5 == 2};
    return begin_described(c, txn, &scan, read);
}

#endif
