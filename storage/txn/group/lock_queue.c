/* lock_queue.c: follows a row's queue from a waiter to the transactions in its way. */
#include "storage/txn/group/lock_queue.h"

#include <assert.h>

#include "base/config/optimization.h"
#include "storage/txn/group/lock_family.h"

struct names {
    struct lock_txn **txns;
    uint32_t count, max;
};

static void add_name(struct names *names, struct lock_txn *txn)
{
    if (names->count < names->max)
        names->txns[names->count++] = txn;
}

/* Returns whether `mode` conflicts with every mode that `other` conflicts with. */
static bool includes(const struct lock_row *row, uint8_t mode, uint8_t other)
{
    return row->space->shard == LOCK_SHARD_CHANGES ? lock_tables_include(mode, other)
                                                   : mode >= other;
}

static struct lock_waiter *find_previous(const struct lock_waiter *waiter)
{
    struct list_node *node = waiter->link.prev;
    return node == &waiter->row->waiters.head ? NULL : container_of(node, struct lock_waiter, link);
}

static bool is_in_the_way(const struct lock_waiter *earlier, const struct lock_waiter *waiter)
{
    return earlier->txn != waiter->txn &&
           lock_row_conflict(waiter->row, earlier->mode, waiter->mode);
}

/* Returns whether `earlier` waits for everything in front of it that `waiter` waits for. */
static bool stands_for_rest(const struct lock_waiter *earlier, const struct lock_waiter *waiter)
{
    return includes(waiter->row, earlier->mode, waiter->mode) &&
           !lock_family_holds(waiter->row, earlier->txn);
}

static bool may_skip(const struct lock_waiter *earlier, const struct lock_waiter *waiter)
{
    return !lock_row_conflict(waiter->row, earlier->mode, waiter->mode) ||
           (earlier->is_only_wait && includes(waiter->row, waiter->mode, earlier->mode));
}

/* Returns the nearest earlier waiter that `waiter` may not skip, or NULL. */
static struct lock_waiter *find_obstacle(struct lock_waiter *waiter)
{
    if (waiter->knows_obstacle)
        return waiter->obstacle;
    struct lock_waiter *at = find_previous(waiter);
    while (at && may_skip(at, waiter))
        at = at->knows_obstacle && at->mode == waiter->mode ? at->obstacle : find_previous(at);
    if (at)
        at->is_obstacle = true;
    waiter->obstacle = at;
    waiter->knows_obstacle = true;
    return at;
}

/* Names the waiters in the way, from `at` to the front of the queue. Returns true if it has stopped
 * at one that stands for the rest, including the holders. */
static bool name_earlier(const struct lock_waiter *waiter, const struct lock_waiter *at, bool skips,
                         struct names *names)
{
    for (; at; at = find_previous(at)) {
        if (!is_in_the_way(at, waiter) || (skips && may_skip(at, waiter)))
            continue;
        add_name(names, at->txn);
        if (stands_for_rest(at, waiter))
            return true;
    }
    return false;
}

static bool blocks(const struct lock_holder *holder, const struct lock_waiter *waiter)
{
    return !lock_family_includes(waiter->txn, holder->txn) &&
           lock_row_conflict(waiter->row, holder->mode, waiter->mode);
}

static uint32_t count_holders(const struct lock_waiter *waiter)
{
    uint32_t count = 0;
    list_each(struct lock_holder, holder, &waiter->row->holders, row_link)
    {
        count += blocks(holder, waiter);
    }
    return count;
}

static void name_holders(struct lock_table *table, const struct lock_waiter *waiter,
                         struct names *names)
{
    uint32_t count = count_holders(waiter), room = names->max - names->count, index = 0;
    if (!count)
        return;
    uint32_t skipped = count > room ? prng_next(&table->prng) % count : 0;
    list_each(struct lock_holder, holder, &waiter->row->holders, row_link)
    {
        if (blocks(holder, waiter) && (index++ + count - skipped) % count < room)
            add_name(names, holder->txn);
    }
}

uint32_t lock_blockers(struct lock_table *table, const struct lock_waiter *waiter,
                       struct lock_txn **out, uint32_t max)
{
    struct names names = {.txns = out, .max = max};
    if (lock_family_holds(waiter->row, waiter->txn) ||
        !name_earlier(waiter, find_previous(waiter), false, &names))
        name_holders(table, waiter, &names);
    assert(names.count); /* A waiter gets its lock when the last transaction in its way leaves. */
    return names.count;
}

uint32_t lock_queue_edges(struct lock_table *table, struct lock_waiter *waiter,
                          struct lock_txn **out, uint32_t max)
{
    struct names names = {.txns = out, .max = max};
    if (lock_family_holds(waiter->row, waiter->txn))
        return lock_blockers(table, waiter, out, max);
    if (name_earlier(waiter, find_obstacle(waiter), true, &names))
        return names.count;
    /* Many holders are named only by the first waiter. */
    const struct lock_waiter *first =
        container_of(waiter->row->waiters.head.next, struct lock_waiter, link);
    if (count_holders(waiter) >= OPTIMIZATION(lock_queue_holders) && is_in_the_way(first, waiter) &&
        stands_for_rest(first, waiter))
        add_name(&names, first->txn);
    else
        name_holders(table, waiter, &names);
    /* The skipped waiters may be waiting only for another request of the same transaction. */
    return names.count ? names.count : lock_blockers(table, waiter, out, max);
}
