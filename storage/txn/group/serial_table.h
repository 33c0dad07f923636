/* serial_table.h: the state that a group's leader keeps for serializable snapshot isolation
 * (transactions.md, V1 to V9). The module does no I/O.
 *
 * A SERIALIZABLE transaction enrolls when it takes its snapshot, and the leader's clock at that
 * time is its ticket. It then takes predicate locks on the keys that it reads and writes. Before it
 * commits, it is certified under a timestamp called its stamp. After it ends, it is remembered for
 * as long as a transaction runs that did not see it. When it is forgotten, its stamp raises the
 * table's `floor`.
 *
 *     ENROLLED ── stamp ──> STAMPED ── commit ──> ENDED ── all snapshots are later ──> forgotten
 *         └───────────────────┴── abort ──> removed
 *
 * T precedes U if T read keys that U wrote and did not see U's writes (a rw-antidependency). The
 * place of a transaction in the serial order is its stamp, or its snapshot if it only read. Every
 * anomaly contains a transaction that precedes another one with a smaller stamp, and that itself
 * follows a third whose place is not before that stamp. Each group reports both kinds of dependency
 * (struct serial_edges), because they may arise in different groups.
 *
 * Invariants:
 * 1. Forgetting can only cause extra serialization failures (40001). A forgotten transaction either
 *    raises the floor or is merged into a summary record (`vague`).
 * 2. The snapshot of an enrolled transaction is at or above its `since`, by which `open` is sorted.
 *    No transaction that ended after that time is forgotten while it is enrolled.
 * 3. `ended` is sorted by end timestamp and uses at most SERIAL_ENDED_BYTES.
 *
 * The algorithm follows Cahill, Röhm and Fekete, and Ports and Grittner.
 */
#ifndef CAIRN_STORAGE_TXN_SERIAL_TABLE_H
#define CAIRN_STORAGE_TXN_SERIAL_TABLE_H

#include "base/buf.h"
#include "base/hashmap.h"
#include "base/list.h"
#include "storage/txn/group/span_set.h"

enum { SERIAL_ENDED_BYTES = 8 << 20 };
#define SERIAL_NEVER HLC_MAX /* A timestamp value that means that there is no such transaction. */

enum serial_phase : uint8_t { SERIAL_ENROLLED, SERIAL_STAMPED, SERIAL_ENDED };

/* A summary of a transaction's dependencies, as seen by one group or combined over several. */
struct serial_edges {
    /* The latest position in the serial order (`place`) among the transactions that must be
     * serialized before this one. */
    hlc_time in;
    /* The smallest certification timestamp among the transactions to which this one has a
     * rw-conflict out. */
    hlc_time out;
    /* The smallest `out` value among the transactions to which this one has a rw-conflict out. */
    hlc_time ahead;
};
#define SERIAL_NO_EDGES ((struct serial_edges){0, SERIAL_NEVER, SERIAL_NEVER})

enum { SERIAL_COPIES = 4 };
/* A move of keys is identified by its target, its source (u32 each) and its release index (u64). */
enum { SERIAL_MOVE_BYTES = 16 };
enum { SERIAL_ASK_SOON = 1 }; /* This value of `asked_ns` is long ago. */

struct serial_txn {
    struct kv_txn_id id;
    enum serial_phase phase;
    /* Whether the transaction was declared READ ONLY. From SERIAL_STAMPED on, whether it actually
     * only read. */
    bool read_only;
    /* Whether the transaction was certified under its current `stamp`, and so will not check this
     * Raft group for conflicts again. */
    bool judged;
    /* Set if this record summarizes several transactions, or if the transaction's outcome is
     * unknown. `end` is then only an upper bound. */
    bool vague;
    /* Whether it has read a physical table that another transaction drops (V8). */
    bool has_read_dropped;
    hlc_time ticket;
    /* The ticket, or the snapshot if the transaction enrolled after it had acquired that (V10). */
    hlc_time since;
    /* A later snapshot that was found safe before the transaction enrolled, or 0 (V12). */
    hlc_time safe_snapshot;
    hlc_time snapshot; /* The snapshot timestamp, or SERIAL_NEVER until this leader learns it. */
    hlc_time stamp, first_stamp;
    /* The position of an ended transaction in the serial order. It is the certification timestamp
     * (`stamp`), or the snapshot timestamp if the transaction only read. */
    hlc_time place;
    hlc_time end; /* The commit timestamp, or 0 if it is not known yet. */
    /* For an ended transaction, the smallest certification timestamp among the transactions to
     * which it has a rw-conflict out, in any Raft group. */
    hlc_time out;
    /* When the node that runs the transaction last confirmed that it is still running. */
    uint64_t asked_ns;
    struct span_set reads, writes;
    /* The conflicts with the writers of the former tablets of resharded tables, if `n_copies` is
     * not 0. `copies` is a ring of the last tables that they include. */
    struct serial_edges copy_edges;
    storage_id copies[SERIAL_COPIES];
    uint32_t n_copies;
    struct list_node link;
    /* Whether it may read keys in the target of a move without enrolling there first (V10). */
    bool has_fragments;
    /* The moves that have carried the running transaction from or to this group (serial_move.h). */
    struct buf moves;
};

struct serial_table {
    struct hashmap txns; /* Maps a kv_txn_id to its transaction in the `open` list. */
    struct list open, ended;
    /* The number of transactions in `open` whose commit has been applied, so that `end` is set. */
    uint32_t n_applied;
    uint32_t n_ended;
    size_t ended_bytes;
    /* An upper bound on the certification timestamps of all transactions that this table has
     * forgotten. */
    hlc_time floor;
    /* An upper bound on the commit timestamps of the writers that the table has forgotten, or that
     * committed under an earlier leader (V11). */
    hlc_time untracked_ts;
    /* Whether transactions may enroll late. Ended transactions are then kept back to `horizon`, the
     * oldest snapshot that any node may be using. */
    bool expects_late;
    hlc_time horizon;
    hlc_time safe_snapshot;    /* The latest snapshot that this table has found safe. */
    struct buf storage_floors; /* The floors of single physical tables, oldest first (V8). */
};

enum serial_verdict {
    SERIAL_DONE,
    SERIAL_WAIT, /* The transaction must wait for others to end. */
    /* The transaction must retry with a later certification timestamp or a later snapshot. */
    SERIAL_AGAIN,
    /* This Raft group's leader has no record of the transaction, or its predicate locks no longer
     * cover what it has read. */
    SERIAL_LOST,
};

void serial_table_init(struct serial_table *table);
/* Removes all transactions. The table is empty and usable afterwards. */
void serial_table_clear(struct serial_table *table);
/* Raises table->floor, the upper bound on the certification timestamps of forgotten transactions,
 * to at least `floor`. */
void serial_table_raise(struct serial_table *table, hlc_time floor);
/* Raises the floor only for the transactions that read or write `storage`. It becomes the floor of
 * all when no older snapshot is left, or when there are too many such floors. */
void serial_table_raise_for(struct serial_table *table, storage_id storage, hlc_time floor);
/* Returns the floor that applies to `txn`, or the highest of all floors if `txn` is NULL. */
hlc_time serial_table_floor(const struct serial_table *table, const struct serial_txn *txn);
/* Sets table->horizon, and forgets the transactions that are no longer needed. */
void serial_table_set_horizon(struct serial_table *table, hlc_time horizon);

/* Returns the running SERIALIZABLE transaction with this ID, or NULL if it is not registered in the
 * table or has ended. */
struct serial_txn *serial_find(const struct serial_table *table, const struct kv_txn_id *id);
/* Registers a transaction for conflict tracking. `now` becomes its registration time (`ticket`),
 * and must be above the commit timestamp of every transaction so far. A transaction that is already
 * registered keeps its ticket and predicate locks. `snapshot` is the transaction's snapshot if it
 * already has one, and otherwise SERIAL_NEVER. */
struct serial_txn *serial_enroll(struct serial_table *table, const struct kv_txn_id *id,
                                 bool read_only, hlc_time now, hlc_time snapshot);
/* Adds a copy of the transaction behind those of its phase, and takes its predicate locks. */
void serial_table_append(struct serial_table *table, const struct serial_txn *take_txn);
/* Takes the ended transactions out of `from`. One that both tables have keeps a single record. */
void serial_table_merge_ended(struct serial_table *table, struct serial_table *from);
/* Releases the predicate locks of a running transaction's writes from sequence number `since` on,
 * which ROLLBACK TO SAVEPOINT has undone. Those of its reads stay (V2). */
void serial_roll_back(struct serial_table *table, const struct kv_txn_id *id, uint32_t since);
/* Returns true if the conflicts in this group alone would make the transaction fail certification
 * now. This is a cheap early check that may miss such conflicts. */
bool serial_is_doomed(const struct serial_table *table, const struct serial_txn *txn);
/* Returns whether `txn` has a rw-conflict out to a transaction that committed a version of `key`
 * after the snapshot of `txn`. */
bool serial_precedes_writer(const struct serial_table *table, const struct serial_txn *txn,
                            storage_id storage, const struct kv_span *key);
/* Adds the conflicts of a reader of all of `storage` with the writers that `snapshot` does not see.
 * No running transaction may write to it any more. Returns false if a writer has yet to end. */
bool serial_find_missed_writers(const struct serial_table *table, storage_id storage,
                                hlc_time snapshot, struct serial_edges *edges);
/* Adds conflicts that arose before the table `storage` was resharded (resharding.md, T10). */
void serial_add_copy_edges(struct serial_txn *txn, storage_id storage,
                           const struct serial_edges *edges);
/* Returns whether they were added recently, so that they need not be determined again. */
bool serial_has_copy_edges(const struct serial_txn *txn, storage_id storage);
/* Records that the transaction `dropper` is dropping `storage`. The other running transactions that
 * have read it can then be certified only if they write nothing. */
void serial_note_drop(struct serial_table *table, const struct kv_txn_id *dropper,
                      storage_id storage);
/* Records that the transaction's commit was applied at timestamp `end`. The Raft log reveals a
 * commit before the session's node reports it, and serial_is_doomed and serial_precedes_writer use
 * this early information. */
void serial_note_applied(struct serial_table *table, const struct kv_txn_id *id, hlc_time end);
/* Sets the transaction's certification timestamp (`stamp`), under which serial_certify checks it
 * for conflicts. That timestamp must not decrease. */
void serial_stamp(struct serial_txn *txn, hlc_time snapshot, hlc_time stamp, bool read_only);
/* Checks the transaction for conflicts in this Raft group before it commits. serial_stamp must have
 * been called. If the result is SERIAL_DONE, *edges holds the transaction's dependencies in this
 * group. */
enum serial_verdict serial_certify(const struct serial_table *table, struct serial_txn *txn,
                                   struct serial_edges *edges);
/* Merges the dependencies of one group into the summary `to`. */
void serial_edges_add(struct serial_edges *to, const struct serial_edges *edges);
/* Returns whether the dependencies form a dangerous structure, so that the transaction must abort
 * (transactions.md, V5). `edges` must be combined over all of its groups. */
bool serial_edges_are_dangerous(const struct serial_edges *edges, hlc_time snapshot,
                                bool read_only);
/* serial_commit and serial_abort end the transaction. Both may free `txn`, so the caller must not
 * use it afterwards. */
void serial_commit(struct serial_table *table, struct serial_txn *txn, hlc_time end, hlc_time out);
void serial_abort(struct serial_table *table, struct serial_txn *txn);
/* Ends a transaction whose outcome cannot be determined. It is conservatively treated as having
 * committed no later than `now`. */
void serial_abandon(struct serial_table *table, struct serial_txn *txn, hlc_time now);

/* Checks whether a read-only transaction at `snapshot` could be part of an anomaly
 * (transactions.md, V9). Returns SERIAL_DONE if the snapshot is safe as far as this group knows,
 * and SERIAL_AGAIN if it is unsafe. Returns SERIAL_WAIT if that depends on running transactions,
 * and stores between 1 and `max` of them in `others`. */
enum serial_verdict serial_check_snapshot(const struct serial_table *table, hlc_time snapshot,
                                          struct kv_txn_id *others, uint32_t max, uint32_t *n);
/* Returns the smallest certification timestamp among the ended transactions whose writes `snapshot`
 * does not see, or SERIAL_NEVER if there is none. */
hlc_time serial_first_unseen(const struct serial_table *table, hlc_time snapshot);

#endif
