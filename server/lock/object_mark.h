/* object_mark.h: marks, which are pending strong locks on catalog objects, kept in one node's
 * memory.
 *
 * A mark says that a transaction on this or another node is waiting for the current users of an
 * object, or holds a strong lock on it. A transaction that does not use the object yet waits at the
 * mark. A mark from another node expires unless it is renewed, so a transaction that gives up,
 * crashes or sends a late message blocks others for at most a second (transactions.md, S3). Marks
 * alone do not protect rows. The replicated table locks in the Raft log do.
 *
 * Each mark has a number, which a renewal preserves. A transaction that was told that the object
 * has no users checks that number later. If the number has changed or the mark is gone, another
 * transaction may have started to use the object in between.
 *
 * The module does no I/O. A short lock protects it, so any core may call it. Statements first call
 * object_marks_any, which reads a counter that is written only while a table is being changed.
 */
#ifndef CAIRN_SERVER_LOCK_OBJECT_MARK_H
#define CAIRN_SERVER_LOCK_OBJECT_MARK_H

#include <stdatomic.h>

#include "base/hashmap.h"
#include "base/list.h"
#include "base/lock.h"
#include "base/runtime/task.h"
#include "storage/kv.h"

/* A mark in this mode conflicts with no lock. It is the reservation of object_announce. */
enum { OBJECT_RESERVED = 0 };
/* A mark in this mode says that its owner is committing a schema change, and may have written or
 * locked rows of the table or database. No lock request waits for it. */
enum { OBJECT_COMMITTING = KV_ACCESS_SHARE };

struct object_mark {
    struct kv_txn_id owner;
    uint32_t oid;
    uint8_t mode; /* An enum kv_table_lock. */
    uint64_t number;
    /* When this lock request expires unless it is renewed. It is TASK_FOREVER for this node's own
     * transactions, which remove their requests explicitly. */
    mono_ns until;
    /* True if the owner holds the lock as far as this node knows, and false if it is still waiting.
     */
    bool granted;
};

enum { OBJECT_FORGOTTEN_MAX = 256 };

struct object_marks {
    _Atomic uint32_t count;
    struct lock lock;
    struct intmap by_oid; /* Maps an OID to the first lock request (struct mark) on that object. */
    struct list all;
    uint64_t last_number;
    /* A ring of the last arguments of object_marks_forget. Each counts until its `until`. */
    struct object_mark forgotten[OBJECT_FORGOTTEN_MAX];
    uint32_t next_forgotten;
};

/* Initializes an empty table of lock requests. New requests get serial numbers above `numbers`,
 * which must not be below any serial number used before the node's last restart. */
void object_marks_init(struct object_marks *m, uint64_t numbers);
void object_marks_done(struct object_marks *m);
static inline uint32_t object_marks_any(const struct object_marks *m)
{
    return atomic_load_explicit(&m->count, memory_order_acquire);
}

static inline bool object_txn_same(const struct kv_txn_id *a, const struct kv_txn_id *b)
{
    return a->number == b->number && a->gateway == b->gateway && a->boot_epoch == b->boot_epoch;
}
/* Returns true if a mode in `set` conflicts with `mode`. Bit m of the set stands for mode m. */
bool object_modes_conflict(uint32_t set, uint8_t mode);
/* Returns true if one mode in the bit set `set` conflicts with every mode that `mode` conflicts
 * with. */
bool object_modes_cover(uint32_t set, uint8_t mode);

/* Records or renews the lock request of `owner` on the object, and returns the request's serial
 * number. A request that had expired gets a new number. */
uint64_t object_marks_put(struct object_marks *m, const struct kv_txn_id *owner, uint32_t oid,
                          uint8_t mode, mono_ns until, mono_ns now);
/* Works like object_marks_put, but does not bring back a request that was just forgotten. Another
 * core of its owner's node sends the renewals, so one can arrive after the request has ended. */
void object_marks_renew(struct object_marks *m, const struct object_mark *mark, mono_ns until,
                        mono_ns now);
/* Returns true if the lock request `mark` is unexpired and still has the same serial number, and in
 * that case records it as granted. Its owner holds the lock once every node has confirmed this. */
bool object_marks_confirm(struct object_marks *m, const struct object_mark *mark, mono_ns now);
/* Copies into `out` up to `max` lock requests of other transactions that conflict with the request
 * `mark` and are ahead of it in the queue. Returns their count. It also records `mark` as not
 * granted, because its owner is still waiting. */
uint32_t object_marks_before(struct object_marks *m, const struct object_mark *mark, mono_ns now,
                             struct object_mark *out, uint32_t max);
/* Returns true if `owner` is waiting for a lock on the object that conflicts with a mode in `held`.
 */
bool object_marks_await(struct object_marks *m, const struct kv_txn_id *owner, uint32_t oid,
                        uint32_t held);
/* Moves the transaction `self` ahead of all waiters for the object whose mode conflicts with
 * `mode`, by removing their lock requests. The waiters notice this when they next ask this node.
 * Returns false if a conflicting lock has already been granted. */
bool object_marks_pass(struct object_marks *m, const struct kv_txn_id *self, uint32_t oid,
                       uint8_t mode);
/* Returns a queue position for a transaction that starts to wait for a weak lock (ROW EXCLUSIVE or
 * below). The position is behind all existing requests for strong locks and ahead of all future
 * ones. */
uint64_t object_marks_place(struct object_marks *m);
/* Returns true if `waiter`, a request for a weak lock (ROW EXCLUSIVE or below), is blocked only by
 * ungranted lock requests behind its queue position (waiter->number). Those requests then get new
 * serial numbers, which invalidates any earlier report to their owners that no transaction used the
 * object. */
bool object_marks_take_turn(struct object_marks *m, const struct object_mark *waiter, uint32_t held,
                            mono_ns now);
/* Removes the lock request of `owner` for this object and mode, or all of its requests if `oid` is
 * 0. */
void object_marks_drop(struct object_marks *m, const struct kv_txn_id *owner, uint32_t oid,
                       uint8_t mode);
/* Works like object_marks_drop, and also ignores late renewals of those requests until `until`. */
void object_marks_forget(struct object_marks *m, const struct object_mark *mark, mono_ns until);
/* Removes the lock requests that have expired because they were not renewed. */
void object_marks_drop_old(struct object_marks *m, mono_ns now);
/* Returns true and sets *met if another transaction's lock request prevents the transaction `self`
 * from taking `mode` on the object. `held` is the set of modes that `self` already holds there. As
 * in PostgreSQL's lock queue, a request that is waiting for one of those modes does not block
 * `self`. If several requests conflict, a granted one is preferred. */
bool object_marks_find_conflict(struct object_marks *m, const struct kv_txn_id *self, uint32_t oid,
                                uint8_t mode, uint32_t held, mono_ns now, struct object_mark *met);
/* Returns true and sets *owner if a transaction other than `self` has reserved the object. */
bool object_marks_find_reservation(struct object_marks *m, const struct kv_txn_id *self,
                                   uint32_t oid, mono_ns now, struct kv_txn_id *owner);
/* Returns the highest serial number up to `limit` among the object's marks in the mode
 * OBJECT_COMMITTING, or 0 if there is none. */
uint64_t object_marks_last_commit(struct object_marks *m, uint32_t oid, uint64_t limit,
                                  mono_ns now);
/* Copies into the arena the lock requests of the transactions that run on node `gateway`, and
 * returns their count. */
uint32_t object_marks_of(struct object_marks *m, node_id gateway, struct arena *arena,
                         struct object_mark **out);

#endif
