/* object_mark.h: marks on objects of the catalog, in one node's memory.
 *
 * A mark says that a transaction, of this node or another, waits for the users of an object, or has
 * it to itself: who is not yet a user waits there. Nobody has to take a mark back: one of another
 * node goes by itself unless it is renewed, so who gave up, vanished or was late blocks a second at
 * most (transactions.md, S3). Marks are courtesy: what protects rows are gates in the log.
 *
 * Each mark has a number, which renewing keeps. Who was told "nobody uses it" asks for that number
 * later: another one, or none, and somebody may have begun in between.
 *
 * Pure but for a short lock; any core. Statements ask object_marks_any first, which nobody writes
 * while no table is changed.
 */
#ifndef CAIRN_SERVER_SQL_LOCK_OBJECT_MARK_H
#define CAIRN_SERVER_SQL_LOCK_OBJECT_MARK_H

#include <stdatomic.h>

#include "base/hashmap.h"
#include "base/list.h"
#include "base/lock.h"
#include "base/runtime/task.h"
#include "storage/kv.h"

struct object_mark {
    struct kv_txn_id owner;
    uint32_t oid;
    uint8_t mode; /* enum kv_table_lock */
    uint64_t number;
    mono_ns until; /* TASK_FOREVER: of this node's own transactions, which take it back */
    bool granted;  /* its owner has the lock, as far as this node was asked; else he waits */
};

struct object_marks {
    _Atomic uint32_t count;
    struct lock lock;
    struct intmap by_oid; /* the first struct mark of each */
    struct list all;
    uint64_t last_number;
};

/* numbers: those of an earlier life of the node lie below. */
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
/* Bit m of the set: holds mode m. Does one of them conflict with `mode`? */
bool object_modes_conflict(uint32_t set, uint8_t mode);
/* Does one of them keep out everybody whom `mode` keeps out? */
bool object_modes_cover(uint32_t set, uint8_t mode);

/* Makes or renews it. Returns its number. */
uint64_t object_marks_put(struct object_marks *m, const struct kv_txn_id *owner, uint32_t oid,
                          uint8_t mode, mono_ns until, mono_ns now);
/* Asked by an owner who has the lock if it stands everywhere. */
bool object_marks_stands(struct object_marks *m, const struct object_mark *mark, mono_ns now);
/* Those that were there before this one, conflict with it and are another's: he has his turn first.
 * Asked for an owner who waits. */
uint32_t object_marks_before(struct object_marks *m, const struct object_mark *mark, mono_ns now,
                             struct object_mark *out, uint32_t max);
/* Does the owner wait for one of the modes of `held` to go? */
bool object_marks_await(struct object_marks *m, const struct kv_txn_id *owner, uint32_t oid,
                        uint32_t held);
/* `self` goes ahead of all who wait for the object in a mode that conflicts with `mode`. When they
 * ask this node again they hear of it. False: somebody has it. */
bool object_marks_pass(struct object_marks *m, const struct kv_txn_id *self, uint32_t oid,
                       uint8_t mode);
/* For who begins to wait for a weak mode: behind all marks there are, ahead of all to come. */
uint64_t object_marks_place(struct object_marks *m);
/* True: only marks that wait behind the waiter's place (his `number`) keep him out. They get new
 * numbers, so that no "nobody" said of them counts any more. */
bool object_marks_take_turn(struct object_marks *m, const struct object_mark *waiter, uint32_t held,
                            mono_ns now);
/* One (oid) or all of the owner's (oid 0). */
void object_marks_drop(struct object_marks *m, const struct kv_txn_id *owner, uint32_t oid,
                       uint8_t mode);
void object_marks_drop_old(struct object_marks *m, mono_ns now);
/* A mark that keeps `self` from `mode`, when it holds the modes of `held` on the object already:
 * one that waits for what `self` holds does not (PostgreSQL's queue). Of several the one whose
 * owner has the lock. */
bool object_marks_meet(struct object_marks *m, const struct kv_txn_id *self, uint32_t oid,
                       uint8_t mode, uint32_t held, mono_ns now, struct object_mark *met);
/* Those whose owners have this node as their gateway. */
uint32_t object_marks_of(struct object_marks *m, node_id gateway, struct arena *arena,
                         struct object_mark **out);

#endif
