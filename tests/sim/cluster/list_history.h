/* list_history.h: records what transactions did to append-only lists, and checks that history.
 *
 * Each key has a list, and every append adds an element that is unique: the number of the
 * operation. The lists at the end of the run therefore show the order of all writes, and every list
 * that a client saw shows which writes it had seen. This is the method of Jepsen's Elle.
 *
 * The checker reports these anomalies:
 *
 * - An element that is lost, duplicated, or in a list although it was aborted or rolled back.
 * - A read that is not a prefix of the final list followed by the transaction's own appends, or
 *   that shows only some of another transaction's appends to the key.
 * - A read that misses an element whose commit had been acknowledged, or that another client had
 *   seen, before the read began. A deliberately stale read may miss the more recent ones.
 * - A cycle in the order of commits and snapshots. READ COMMITTED has a snapshot for each
 *   statement. The higher levels have one for the transaction, which must also follow the commit of
 *   every version that the transaction overwrites.
 * - A cycle of dependencies among SERIALIZABLE transactions.
 *
 * Real time is checked for each key, and is not part of the cycles. Transactions on unrelated keys
 * may get commit timestamps in another order than that of real time.
 */
#ifndef CAIRN_TESTS_SIM_CLUSTER_LIST_HISTORY_H
#define CAIRN_TESTS_SIM_CLUSTER_LIST_HISTORY_H

#include <stdint.h>

#include "base/buf.h"

/* The limit on the number of operations, transactions and snapshots, and on the keys. */
enum { LIST_RECORDS_MAX = 1 << 20 };

enum list_isolation { LIST_READ_COMMITTED, LIST_REPEATABLE_READ, LIST_SERIALIZABLE };
enum list_outcome { LIST_UNKNOWN, LIST_COMMITTED, LIST_ABORTED };

/* A list, as a range of the history's `elements`. */
struct list_value {
    uint32_t start, count;
};

/* Transactions, snapshots and operations are numbered from 1, and 0 means none. */
struct list_txn {
    enum list_isolation isolation;
    enum list_outcome outcome;
    uint32_t last_op, last_snapshot;
    uint64_t staleness_ns; /* How old the commits may be that the transaction misses. */
    uint64_t end_ns;       /* When the commit was acknowledged. */
};

struct list_snapshot {
    uint32_t txn, previous;
    uint64_t begin_ns; /* When the statement that takes the snapshot was sent. */
};

struct list_op {
    uint32_t txn, snapshot, previous, key;
    bool is_append;
    bool is_locking;  /* A read that locked an existing row. */
    bool is_optional; /* An UPDATE of which the client does not know whether it found its row. */
    bool has_seen;
    uint32_t undone_at;     /* The first operation after this one was rolled back, or 0. */
    struct list_value seen; /* The list that was returned, including an appended element. */
    uint64_t seen_ns;
};

struct list_history {
    struct list_txn *txns;
    struct list_snapshot *snapshots;
    struct list_op *ops;
    struct list_value *finals; /* The final list of each key. */
    uint32_t last_txn, last_snapshot, last_op;
    struct buf elements;
    char failure[400]; /* The first anomaly, or "". */
};

void list_history_init(struct list_history *h);
void list_history_done(struct list_history *h);
void list_history_fail(struct list_history *h, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

/* Starts a transaction whose outcome is unknown, and returns its number. */
uint32_t list_history_begin(struct list_history *h, enum list_isolation isolation);
/* Starts a statement, which takes a snapshot if the isolation level calls for one. */
void list_history_statement(struct list_history *h, uint32_t txn, uint64_t now_ns);
/* Adds an operation to the current statement, and returns its number. */
uint32_t list_history_add(struct list_history *h, uint32_t txn, uint32_t key, bool is_append);
/* Records the list that an operation returned. Its elements are separated by spaces. */
void list_history_see(struct list_history *h, uint32_t op, const char *list, uint64_t now_ns);
/* Rolls back the transaction's operations that follow the operation `kept`. */
void list_history_undo(struct list_history *h, uint32_t txn, uint32_t kept);
/* Records a key's list after all transactions have ended. The default is the empty list. */
void list_history_set_final(struct list_history *h, uint32_t key, const char *list);

static inline const uint32_t *list_history_elements(const struct list_history *h,
                                                    struct list_value value)
{
    return (const uint32_t *)h->elements.data + value.start;
}

/* Returns whether the history is free of anomalies. Otherwise `failure` describes the first. The
 * final lists settle the unknown outcomes. */
bool list_history_check(struct list_history *h);

#endif
