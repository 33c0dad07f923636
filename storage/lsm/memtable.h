/* memtable.h: recent versions of a tablet, in memory, ordered by (key, descending timestamp).
 *
 * A skip list: one writer (the tablet's core), readers on any thread at the same time without
 * locks, because nodes are only ever added and are complete before they are linked
 * (release/acquire). Memory comes from the table's own arena and goes all at once when the last
 * reference does. Appending in key order reuses the last position.
 *
 * Invariants
 * 1. A node once linked never changes, and (key, ts) appears once.
 * 2. After memtable_freeze (by convention: the owner stops writing) it is immutable altogether.
 *
 * After Pugh's skip lists and LevelDB's.
 */
#ifndef CAIRN_STORAGE_LSM_MEMTABLE_H
#define CAIRN_STORAGE_LSM_MEMTABLE_H

#include <stdatomic.h>

#include "base/arena.h"
#include "base/prng.h"
#include "base/runtime/hlc.h"

enum { MEMTABLE_HEIGHT_MAX = 12 };

struct mem_node;
struct task;

/* Where a node leads on one level. `prefix` abbreviates the key of `next` (memtable.c), so that
 * most comparisons touch no other node. The writer stores next before prefix, readers load
 * prefix before next: a stale prefix is always that of a node further on, which at worst costs
 * a level. */
struct mem_link {
    _Atomic uint64_t prefix;
    _Atomic(struct mem_node *) next;
};

struct mem_node {
    hlc_time ts;
    uint32_t key_len;
    uint32_t row_len; /* PUT: row format; DELETE: the key it moved to */
    uint8_t deleted;
    uint8_t has_moved;
    uint8_t height;
    bool has_oldest; /* A pointer to what was the oldest version of the key precedes the node. */
    struct mem_link links[];
    /* key bytes, row bytes behind links[height] */
};

static inline const uint8_t *mem_node_key(const struct mem_node *n)
{
    return (const uint8_t *)(n->links + n->height);
}
static inline const uint8_t *mem_node_row(const struct mem_node *n)
{
    return mem_node_key(n) + n->key_len;
}
static inline struct mem_node *mem_node_next(const struct mem_node *n)
{
    return atomic_load_explicit(&n->links[0].next, memory_order_acquire);
}

/* One insertion since memtable_log_writes. */
struct mem_write {
    const struct mem_write *previous;
    const struct mem_node *node;
    uint64_t count; /* The memtable's count with this node. */
};

struct memtable {
    _Atomic uint32_t refs;
    struct arena arena;
    struct mem_node *head;                        /* no key; full height */
    struct mem_node *before[MEMTABLE_HEIGHT_MAX]; /* the last insertion's path (writer only) */
    struct prng prng;
    uint64_t charged_bytes; /* Its part of BUDGET_MEMTABLES, until the last reference goes. */
    _Atomic uint64_t count;
    /* The change in live rows, assuming that the first version of a key here inserts or deletes a
     * row. Only the writer may read it. */
    int64_t added_rows;
    uint64_t min_index, max_index; /* of the log; 0 = nothing written */
    hlc_time min_ts;
    _Atomic hlc_time max_ts;
    bool is_overlay; /* It holds the private rows of a reader (lsm_overlay.h). */
    _Atomic bool logs_writes;
    _Atomic(const struct mem_write *) last_write; /* It is set before `count`. */
};

struct memtable *memtable_create(void);
void memtable_ref(struct memtable *m);
void memtable_unref(struct memtable *m);
/* False: (key, ts) was there already. task: NULL, or who gives way while a long row is copied. */
bool memtable_insert(struct task *task, struct memtable *m, const void *key, uint32_t key_len,
                     hlc_time ts, bool deleted, bool has_moved, const void *row, uint32_t row_len);
/* First node at or behind (key, ts): the newest version <= ts of the key, or of the next key.
 * NULL: none. */
struct mem_node *memtable_seek(const struct memtable *m, const void *key, uint32_t key_len,
                               hlc_time ts);
/* Returns the newest version of the key that follows the node's key, or NULL. */
struct mem_node *memtable_next_key(const struct memtable *m, const struct mem_node *n);
struct mem_node *memtable_first(const struct memtable *m);
/* Last node whose key is < key (its key's oldest version); key NULL: the last of all. NULL:
 * none. */
struct mem_node *memtable_last_before(const struct memtable *m, const void *key, uint32_t key_len);
/* Makes the writer list its further insertions in last_write. Any thread may call it. An insertion
 * that is in progress may be missing, which a reader notices by the counts. */
static inline void memtable_log_writes(struct memtable *m)
{
    atomic_store_explicit(&m->logs_writes, true, memory_order_relaxed);
}
/* An empty one counts for nothing: each tablet has it, and no flush would give it back. */
static inline uint64_t memtable_bytes(const struct memtable *m)
{
    return m->count ? m->arena.total_bytes : 0;
}

#endif
