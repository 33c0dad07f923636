/* kv_lock.h: locks of storage/kv.h beyond those of rows: of whole tables, of sessions; and what the
 * search for deadlocks is told and says.
 *
 * PostgreSQL's table lock modes. ACCESS SHARE, ROW SHARE and ROW EXCLUSIVE are weak: whoever reads
 * or writes rows takes them, and nothing is stored for them. The others are strong: a gate in the
 * log of every group that carries the table. Rows are read and written only at the leaders of those
 * groups, so nobody gets past it, whatever his node knows and whoever leads (transactions.md,
 * S5 to S7).
 */
#ifndef CAIRN_STORAGE_KV_LOCK_H
#define CAIRN_STORAGE_KV_LOCK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

struct task;
struct kv;     /* one a node; given to every floor above */
struct kv_txn; /* one a transaction; belongs to the session's fiber */
struct kv_txn_id;
struct kv_schema;

/* By PostgreSQL's numbers. */
enum kv_table_lock {
    KV_ACCESS_SHARE = 1,
    KV_ROW_SHARE,
    KV_ROW_EXCLUSIVE,
    KV_SHARE_UPDATE_EXCLUSIVE,
    KV_SHARE,
    KV_SHARE_ROW_EXCLUSIVE,
    KV_EXCLUSIVE,
    KV_ACCESS_EXCLUSIVE,
};
static inline bool kv_table_locks_conflict(uint8_t a, uint8_t b)
{
    /* Bit m of line h: mode m conflicts with h. */
    static const uint16_t conflicts[] = {0, 0x100, 0x180, 0x1e0, 0x1f0, 0x1d8, 0x1f8, 0x1fc, 0x1fe};
    return conflicts[a] >> b & 1;
}

/* Does every node know these log entries? Else 55000, names one that is to be upgraded. */
int kv_gates_known(struct kv *kv, struct err *err) MUST_CHECK;
/* Closes the gate of the storage's table, which stands for its indexes too, in each group. Waits
 * for transactions that wrote there in a conflicting mode, and for conflicting gates (wait:
 * KV_WAIT; KV_NOWAIT: 55P03); lock timeout, cancel and deadlock as for rows. Then no other
 * transaction's conflicting request passes until txn ends. What it holds already costs nothing, nor
 * does a table that it made. What is copied, indexed or checked afterwards is read by
 * kv_read_latest. */
int kv_gate_close(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                  uint8_t mode, uint8_t wait, struct err *err) MUST_CHECK;
/* After KV_RETRY_GATE: until what the last kv_stmt_begin named may pass. */
int kv_gate_wait(struct task *task, struct kv_txn *txn, struct err *err) MUST_CHECK;
/* Until every transaction has ended that wrote to the table under a version older than schema's.
 * Others go on: they know what the version obliges them to (S17). */
int kv_gate_drain(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                  struct err *err) MUST_CHECK;

/* ---- sessions ------------------------------------------------------------------------------- */

/* For a lock that is all a transaction is about (a session's advisory lock). The one lock of txn,
 * which has written nothing, goes to its group's log: whoever leads that next knows it.
 * Afterwards only kv_kept and kv_abort may be called, which gives it back a moment later. 40001:
 * the leader changed before it was safe; begin anew. */
int kv_keep(struct task *task, struct kv_txn *txn, struct err *err) MUST_CHECK;
/* Do they still stand? Not when the others took this node for dead. Who asked within KV_KEPT_MS
 * may go on without asking. All of txns in one group; held: [n]. */
enum { KV_KEPT_MS = 1000 };
int kv_kept(struct task *task, struct kv_txn *const *txns, uint32_t n, bool *held,
            struct err *err) MUST_CHECK;

/* ---- waits ---------------------------------------------------------------------------------- */

/* Whose transactions they are, all on one core. While one waits, none of them goes on or ends. */
struct kv_client {
    uint32_t process;     /* what the world knows it by: for a deadlock's report */
    struct kv_txn *first; /* storage's */
};

/* Does it wait for a lock somebody else holds? Known after a tenth of a second. On its core. */
bool kv_client_waits(const struct kv_client *client);
/* A wait for something that storage does not know (a table's users): the search for deadlocks takes
 * it with those for rows. From the call on txn waits for `others`, named anew when they change; n =
 * 0: it waits no more. `what`: "AccessExclusiveLock on relation 16384 of database 5", for a
 * deadlock's report; NULL: nothing to say. On the transaction's core, and nothing is sent for it
 * before kv_txn_victim is called. */
enum kv_hope {
    KV_HOPE,      /* they will end */
    KV_HOPE_TURN, /* they have nothing that it wants, but wait for it themselves and came first */
    KV_HOPE_NONE, /* one of them waits for what it has: it looks for the deadlock at once */
};
void kv_txn_waits_for(struct kv_txn *txn, const struct kv_txn_id *others, uint32_t n,
                      const char *what, enum kv_hope hope);
/* To be asked at least ten times a second during such a wait. 40P01: it was chosen to end a
 * deadlock; else 0. */
int kv_txn_victim(struct kv_txn *txn, struct err *err) MUST_CHECK;
/* After that: a deadlock ends if it goes ahead of those who came first. True once. */
bool kv_txn_passes(struct kv_txn *txn);

/* ---- locking rows and writing them in one request ------------------------------------------- */

/* UPDATE and DELETE lock the rows they have read, hear which of them have changed since, and then
 * write. Hardly any has; a statement over many rows so passes each through a leader twice, and
 * twice through its side tablet. Here the leader writes a row at once if it is as it was read. */

struct kv_read;
struct kv_write;

/* False: some leader may not know how (level 8), or the reading is not the transaction's own. */
bool kv_may_write_unchanged(const struct kv_txn *txn, const struct kv_read *read);
/* kv_write with KV_PUT or KV_DELETE, of rows that a reading at write->read_ts has shown. results:
 * KV_ROW_OK, or KV_ROW_CHANGED: not written, kv_lock says what has become of it. Above READ
 * COMMITTED another's change is 40001 instead. */
int kv_write_unchanged(struct task *task, struct kv_txn *txn, const struct kv_write *write,
                       uint8_t *results, struct err *err) MUST_CHECK;

#endif
