/* list_work.h: a list-append workload in SQL, whose history list_history.h checks.
 *
 * Transactions run at all three isolation levels, in blocks and in autocommit. They read by key, by
 * index and with joins, lock rows, update, upsert, insert rows with foreign keys, roll back to
 * savepoints, call a procedure, and read with max_read_staleness. One table is rarely written.
 *
 * The workload needs only connections (sql_client.h), so it runs in cluster_sim and against real
 * nodes (tests/cluster/programs/lists.c). All clients of a workload must run on one core.
 */
#ifndef CAIRN_TESTS_SIM_CLUSTER_LIST_WORK_H
#define CAIRN_TESTS_SIM_CLUSTER_LIST_WORK_H

#include "base/prng.h"
#include "tests/sim/cluster/list_history.h"
#include "tests/sim/cluster/sql_client.h"

/* A key's remainder by LIST_SLOTS, its slot, determines its table and its use. */
enum { LIST_SLOTS = 8 };

/* Is called for each error that the workload has not provoked, and fails the run unless the
 * injected faults explain the error. */
typedef void list_judge(void *arg, const struct sql_client *c);

struct list_work {
    struct list_history history;
    struct prng prng;
    list_judge *judge;
    void *judge_arg;
    bool is_all_serializable;
    bool may_meet_old_release;    /* Whether a node may lack the setting max_read_staleness. */
    uint32_t keys[LIST_SLOTS];    /* The current key of each slot. */
    uint32_t appends[LIST_SLOTS]; /* The number of appends to that key that have been sent. */
    uint64_t rare_gap_ns_max, rare_write_at;
    uint32_t owner;         /* The row of list_owners that new items refer to. */
    uint32_t deleted_owner; /* The highest owner that a client has tried to delete. */
    uint32_t outcomes[LIST_ABORTED + 1], reads, stale_txns;
};

void list_work_init(struct list_work *w, uint64_t seed, list_judge *judge_error, void *judge_arg);
void list_work_done(struct list_work *w);
/* Writes the statement of a step that creates the tables. A step may be repeated. Returns false
 * after the last step. */
bool list_work_setup(uint32_t step, uint32_t tablets, char *text, size_t size);
/* Runs one transaction. Afterwards the connection is idle or closed. */
void list_work_run(struct task *task, struct list_work *w, struct sql_client *c);

/* The query whose result list_work_check needs, to be run after all transactions have ended. */
extern const char list_work_final_query[];
/* Returns whether the history is free of anomalies. Otherwise history.failure has the first. */
bool list_work_check(struct list_work *w, const struct sql_client *c);

#endif
