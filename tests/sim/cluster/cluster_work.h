/* cluster_work.h: SQL clients of a simulated cluster and what they remember (cluster_sim.h).
 *
 * Tables: accounts (balances that always sum to the same; an indexed tag that every transfer
 * changes), journal (one row a transfer, written by its transaction), notes (inserted one by one),
 * counters (raised by single statements). Everything a client was told is kept here and compared
 * with the tables.
 *
 * Invariants
 * 1. An outcome is UNKNOWN only when the server said 40003 or fell silent after it was asked to
 *    commit. All else is surely done or surely not.
 * 2. Only the client machine's core touches this state while it runs; the driver sets the orders
 *    and reads the progress between events.
 */
#ifndef CAIRN_TESTS_SIM_CLUSTER_CLUSTER_WORK_H
#define CAIRN_TESTS_SIM_CLUSTER_CLUSTER_WORK_H

#include "base/prng.h"
#include "tests/sim/cluster/cluster_sim.h"
#include "tests/sim/cluster/sql_client.h"

enum {
    ACCOUNTS = 12,
    START_BALANCE = 1000,
    COUNTERS = 3,
    TAGS = 5,
    TRANSFERS_MAX = 20000,
    NOTES_MAX = 20000,
};

enum fate { FATE_OPEN, FATE_DONE, FATE_NOT, FATE_UNKNOWN };

struct transfer {
    uint8_t fate;
    uint8_t from, to;
    int16_t amount;
};

struct cluster_work {
    struct cluster_result *result;
    struct prng prng;
    uint32_t n_clients, tablets;
    uint32_t n_nodes, n_founders; /* machines; those that are there from the start */
    bool members;                 /* an operator is among the clients */
    bool policies;                /* It also changes the policy of the tables' tablespace. */
    bool backs_up, upgrades;      /* likewise */
    bool has_sequence;            /* Further clients call nextval. */
    bool meets_damage;            /* rows may be unreadable while the whole copies are away */
    bool takes_orders_back;       /* An operator drains and recommissions a node in turn. */
    bool keeps_locks;             /* No transaction may lose a lock, a leader or its lease. */
    bool verbose;
    uint32_t changes; /* kinds of schema changes beside the rest: cluster_change.h */
    bool calm;        /* nothing breaks: every statement is answered, and soon */
    char cluster[33]; /* its id, once a node is ready */
    /* the driver's orders */
    bool stop;       /* clients end */
    uint32_t checks; /* so many times everything is to be read */
    bool over;
    uint32_t favorite_node; /* Clients connect mostly to this node, counted from 1. 0 is none. */
    bool is_leisurely;      /* Clients pause after every transaction, and use only that node. */
    uint32_t avoided_node;  /* Clients open no new connection to this node, counted from 1. */
    /* progress */
    uint32_t deadlock_count;
    bool ready;
    uint32_t running, checked;
    /* what was asked and answered */
    uint32_t n_transfers, n_notes, n_tables;
    uint32_t last_done; /* the newest transfer acknowledged, + 1 */
    struct transfer transfers[TRANSFERS_MAX];
    uint8_t notes[NOTES_MAX];
    int64_t counter_done[COUNTERS], counter_unknown[COUNTERS];
    struct changes *changed; /* the same about tables that are changed; NULL: none are */
    struct list_work *lists; /* The list-append workload, or NULL. */
    double lists_share;      /* Its share of the transactions. */
};

/* The main fiber of the clients' machine; arg: struct cluster_work. */
void cluster_work_run(struct task *task, void *arg);
void cluster_work_fail(struct cluster_work *w, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

/* ---- between cluster_work.c, cluster_change.c and the checks ---- */

struct client {
    struct cluster_work *w;
    struct sql_client c;
    struct task *task;
    bool changing; /* at tables that are changed: what it waits for may take a while */
};

uint64_t client_draw(struct client *cl, uint64_t below);
bool client_chance(struct client *cl, double p);
void client_pause(struct client *cl, uint64_t ms_max);
/* BEGIN at a drawn isolation level. */
const char *client_begin(struct client *cl);
/* A statement inside a block. False: the block is over or failed. */
bool client_did(struct client *cl, enum sql_result result, const char *where);
/* What became of a statement that commits by itself, or of a COMMIT. */
uint8_t client_fate(struct client *cl, enum sql_result result, const char *where);
/* Ends a failed block; COMMIT does it as well as ROLLBACK. */
void client_end_block(struct client *cl);
/* Goes on through another node, if one answers. */
bool client_change_node(struct client *cl);

/* Connects to the node (0-based). */
bool work_connect(struct task *task, struct sql_client *c, uint32_t node);
/* Fails the run when the error is none that faults explain. */
void work_judge(struct cluster_work *w, const struct sql_client *c, const char *where);
/* Until it is done: a lost answer is followed by a second try, which then finds it done. */
void work_insist(struct task *task, struct cluster_work *w, struct sql_client *c, const char *text,
                 const char *already);
/* The answer, in the end: nothing is broken any more. False: the run has failed. */
bool work_ask(struct task *task, struct cluster_work *w, struct sql_client *c, uint32_t node,
              const char *text);
/* Fibers beside the clients; arg: struct cluster_work. Each lowers `running` when it ends. */
void sequence_operate(struct task *task, void *arg);
void backup_operate(struct task *task, void *arg);
void versions_operate(struct task *task, void *arg);
/* The list-append workload (cluster_lists.c). The check returns a hash of the node's lists. */
void lists_create(struct cluster_work *w, uint64_t seed);
void lists_prepare(struct task *task, struct cluster_work *w, struct sql_client *c);
uint64_t lists_check(struct task *task, struct cluster_work *w, struct sql_client *c,
                     uint32_t node);
/* Everything that was acknowledged is there, through every node, and nothing that was refused. */
void cluster_check(struct task *task, struct cluster_work *w);

#endif
