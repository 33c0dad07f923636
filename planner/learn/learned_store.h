/* learned_store.h: a bounded map that holds what the planner has learned.
 *
 * Every node has a copy. Nodes exchange their changes, and the later write of a key wins, so copies
 * converge in whatever order changes arrive and however often. The contents only influence the
 * choice of plans. Losing an entry never changes the result of a statement.
 *
 * Invariants:
 * 1. Any thread may call any function. None of them yields.
 * 2. Each kind stays within LEARNED_KIND_BYTES by dropping the entries that changed longest ago.
 */
#ifndef CAIRN_PLANNER_LEARN_LEARNED_STORE_H
#define CAIRN_PLANNER_LEARN_LEARNED_STORE_H

#include "base/buf.h"

/* These numbers are stored and sent. */
enum learned_kind {
    LEARNED_ROWS,
    LEARNED_COSTS,
    LEARNED_PLAN_HISTORY,
    LEARNED_PLAN_PINS,
    LEARNED_PLAN_RESCUES,
    LEARNED_KINDS
};

enum { LEARNED_VALUE_BYTES_MAX = 8192, LEARNED_KIND_BYTES = 4 << 20 };

struct learned_store *learned_store_create(void);
void learned_store_destroy(struct learned_store *store);

/* Sets the value of a key. A size of 0 deletes it on all nodes. */
void learned_store_put(struct learned_store *store, enum learned_kind kind, uint64_t key,
                       const void *value, size_t size, uint64_t now_us);
/* Copies a value to `out` and returns its size. Returns 0 if it is absent or does not fit. */
size_t learned_store_get(struct learned_store *store, enum learned_kind kind, uint64_t key,
                         void *out, size_t capacity);
/* Visits all values of a kind. The visitor must not yield or use the store. */
typedef void learned_store_visit(void *ctx, uint64_t key, const uint8_t *value, size_t size);
void learned_store_each(struct learned_store *store, enum learned_kind kind,
                        learned_store_visit *visit, void *ctx);

/* The changes to a copy are numbered from 1. These functions take no lock, and return the number of
 * the last change to one kind, of the last change at all, and of the last learned_store_put. */
uint64_t learned_store_version(const struct learned_store *store, enum learned_kind kind);
uint64_t learned_store_last_change(const struct learned_store *store);
uint64_t learned_store_last_put(const struct learned_store *store);

struct learned_range {
    uint64_t after;        /* Only later changes are included. */
    uint64_t merged_until; /* Entries that were merged after this change are left out. */
    size_t bytes_max;      /* The entry that reaches this size is the last one. */
};
#define LEARNED_RANGE_ALL ((struct learned_range){0, UINT64_MAX, SIZE_MAX})

/* Appends entries in the order of their changes. Returns the `after` of the following range. */
uint64_t learned_store_encode(struct learned_store *store, struct learned_range range,
                              struct buf *out);
/* Merges encoded entries. Returns false, and changes nothing, if the bytes are malformed. A new pin
 * counts as a put, so that it reaches every node even if its origin is lost. */
bool learned_store_merge(struct learned_store *store, const uint8_t *bytes, size_t size);

#endif
