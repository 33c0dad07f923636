/* txid_status.c: an in-memory table of open transactions and recent outcomes. */
#include "server/sql/session/txid_status.h"

#include <stdlib.h>

#include "base/hashmap.h"
#include "base/lock.h"
#include "base/mem.h"

enum { FATE_BITS = 2 };

struct txid_table {
    struct lock lock;
    struct intmap open;
    /* A ring buffer of (txid << FATE_BITS | outcome). NULL until the first transaction ends. */
    uint64_t *ended;
    uint64_t n_ended;
    uint64_t known_from;
};

struct txid_table *txid_table_create(uint64_t known_from)
{
    struct txid_table *book = mem_zalloc(1, sizeof *book);
    lock_init(&book->lock);
    intmap_init(&book->open);
    book->known_from = known_from;
    return book;
}

void txid_table_destroy(struct txid_table *book)
{
    if (!book)
        return;
    intmap_done(&book->open);
    lock_done(&book->lock);
    free(book->ended);
    free(book);
}

void txid_table_forget(struct txid_table *book, uint64_t known_from)
{
    lock_take(&book->lock);
    if (book->known_from < known_from)
        book->known_from = known_from;
    lock_give(&book->lock);
}

void txid_table_begin(struct txid_table *book, uint64_t txid)
{
    lock_take(&book->lock);
    intmap_put(&book->open, txid, book);
    lock_give(&book->lock);
}

void txid_table_end(struct txid_table *book, uint64_t txid, enum txid_outcome fate)
{
    lock_take(&book->lock);
    intmap_remove(&book->open, txid);
    if (!book->ended)
        book->ended = mem_zalloc(TXID_TABLE_ENDED_MAX, sizeof *book->ended);
    uint64_t *place = &book->ended[book->n_ended++ % TXID_TABLE_ENDED_MAX];
    if (*place >> FATE_BITS >= book->known_from)
        book->known_from = (*place >> FATE_BITS) + 1;
    *place = txid << FATE_BITS | fate;
    lock_give(&book->lock);
}

static enum txid_outcome find_ended(const struct txid_table *book, uint64_t txid)
{
    for (uint64_t back = 1; back <= book->n_ended && back <= TXID_TABLE_ENDED_MAX; back++) {
        uint64_t entry = book->ended[(book->n_ended - back) % TXID_TABLE_ENDED_MAX];
        if (entry >> FATE_BITS == txid)
            return (enum txid_outcome)(entry % (1 << FATE_BITS));
    }
    return txid < book->known_from ? TXID_UNKNOWN : TXID_NOT_ASSIGNED;
}

enum txid_outcome txid_table_find(struct txid_table *book, uint64_t txid)
{
    lock_take(&book->lock);
    enum txid_outcome fate = intmap_get(&book->open, txid) ? TXID_OPEN : find_ended(book, txid);
    lock_give(&book->lock);
    return fate;
}
