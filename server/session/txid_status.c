/* txid_status.c: an in-memory table of open transactions and recent outcomes. */
#include "server/session/txid_status.h"

#include <stdlib.h>

#include "base/hashmap.h"
#include "base/lock.h"
#include "base/mem.h"
#include "base/mem_budget.h"

enum { FATE_BITS = 2 };
/* Replication streams have the low 32 bits of an ID, and lower values have special meanings. */
enum { FIRST_NORMAL_XID = 3 };

struct open_txn {
    int session_count;
    bool is_resumed;
};

struct ended_txn {
    uint64_t txid_and_fate; /* txid << FATE_BITS | outcome */
    hlc_time ended_at;
    /* The highest values among this entry and all earlier ones. */
    uint64_t txid_max;
    hlc_time ended_at_max;
};

struct txid_table {
    struct lock lock;
    struct intmap open;      /* Maps an ID to its struct open_txn. */
    struct ended_txn *ended; /* A ring buffer. NULL until the first transaction ends. */
    uint64_t n_ended;
    /* A ring buffer with txid_and_fate of the transactions that did not simply commit. */
    uint64_t *exceptions;
    uint64_t exception_count;
    uint64_t presumed_from; /* From this ID on, all exceptions are in the ring. */
    uint64_t known_from, assignable_from, last_assigned;
    hlc_time forgotten_until;
};

static struct ended_txn *ended_before(const struct txid_table *book, uint64_t back)
{
    return &book->ended[(book->n_ended - back) % TXID_TABLE_ENDED_MAX];
}

static void raise_to(uint64_t *value, uint64_t least)
{
    if (*value < least)
        *value = least;
}

static void count_open(struct txid_table *book, uint64_t txid, int change)
{
    struct open_txn *txn = intmap_get(&book->open, txid);
    if (!txn) {
        txn = mem_zalloc(1, sizeof *txn);
        intmap_put(&book->open, txid, txn);
    }
    txn->session_count += change;
    if (txn->session_count <= 0)
        free(intmap_remove(&book->open, txid));
}

struct txid_table *txid_table_create(uint64_t known_from)
{
    struct txid_table *book = mem_zalloc(1, sizeof *book);
    lock_init(&book->lock);
    intmap_init(&book->open);
    book->known_from = known_from;
    book->forgotten_until = HLC_MAX;
    return book;
}

void txid_table_destroy(struct txid_table *book)
{
    if (!book)
        return;
    for (size_t i = 0; i < book->open.entry_count; i++)
        free(book->open.entries[i].value);
    intmap_done(&book->open);
    lock_done(&book->lock);
    mem_budget_free(BUDGET_HISTORY, book->ended);
    mem_budget_free(BUDGET_HISTORY, book->exceptions);
    free(book);
}

void txid_table_forget(struct txid_table *book, uint64_t known_from, hlc_time ended_by)
{
    lock_take(&book->lock);
    raise_to(&book->known_from, known_from);
    book->forgotten_until = ended_by;
    lock_give(&book->lock);
}

uint64_t txid_table_assign(struct txid_table *book, uint64_t first, uint64_t step)
{
    uint64_t txid = first;
    lock_take(&book->lock);
    if (txid < book->assignable_from)
        txid += (book->assignable_from - txid + step - 1) / step * step;
    if (txid > UINT32_MAX && (uint32_t)txid < FIRST_NORMAL_XID)
        txid += step;
    book->assignable_from = txid + 1;
    if (!book->last_assigned)
        raise_to(&book->presumed_from, txid);
    book->last_assigned = txid;
    count_open(book, txid, 1);
    lock_give(&book->lock);
    return txid;
}

void txid_table_resume(struct txid_table *book, uint64_t txid)
{
    lock_take(&book->lock);
    count_open(book, txid, 1);
    struct open_txn *txn = intmap_get(&book->open, txid);
    txn->is_resumed = true;
    lock_give(&book->lock);
}

static void add_exception(struct txid_table *book, uint64_t txid, enum txid_outcome fate)
{
    uint64_t *place = &book->exceptions[book->exception_count++ % TXID_TABLE_ENDED_MAX];
    raise_to(&book->presumed_from, (*place >> FATE_BITS) + 1);
    *place = txid << FATE_BITS | fate;
}

void txid_table_end(struct txid_table *book, uint64_t txid, enum txid_outcome fate,
                    hlc_time ended_at)
{
    lock_take(&book->lock);
    if (!book->ended) {
        book->ended = mem_budget_zalloc(BUDGET_HISTORY, TXID_TABLE_ENDED_MAX, sizeof *book->ended);
        book->exceptions =
            mem_budget_zalloc(BUDGET_HISTORY, TXID_TABLE_ENDED_MAX, sizeof *book->exceptions);
    }
    const struct open_txn *txn = intmap_get(&book->open, txid);
    if (!txn || txn->is_resumed || fate != TXID_COMMITTED)
        add_exception(book, txid, fate);
    count_open(book, txid, -1);
    struct ended_txn *place = ended_before(book, 0), *last = ended_before(book, 1);
    raise_to(&book->known_from, (place->txid_and_fate >> FATE_BITS) + 1);
    raise_to(&book->forgotten_until, place->ended_at);
    *place = (struct ended_txn){txid << FATE_BITS | fate, ended_at, txid, ended_at};
    raise_to(&place->txid_max, last->txid_max);
    raise_to(&place->ended_at_max, last->ended_at_max);
    book->n_ended++;
    lock_give(&book->lock);
}

bool txid_table_report(struct txid_table *book, hlc_time snapshot, uint64_t xmax, struct buf *out)
{
    uint64_t highest = 0;
    lock_take(&book->lock);
    raise_to(&book->assignable_from, xmax);
    for (size_t i = 0; i < book->open.entry_count; i++)
        if (book->open.entries[i].value && book->open.entries[i].key < xmax)
            buf_put_le64(out, book->open.entries[i].key);
    for (uint64_t back = 1; back <= book->n_ended && back <= TXID_TABLE_ENDED_MAX; back++) {
        const struct ended_txn *entry = ended_before(book, back);
        uint64_t txid = entry->txid_and_fate >> FATE_BITS;
        if (entry->ended_at_max <= snapshot) {
            raise_to(&highest, entry->txid_max);
            break;
        }
        if (entry->ended_at <= snapshot)
            raise_to(&highest, txid);
        else if (txid < xmax)
            buf_put_le64(out, txid);
    }
    bool is_known = snapshot >= book->forgotten_until;
    lock_give(&book->lock);
    buf_put_le64(out, highest);
    return is_known;
}

static enum txid_outcome find_ended(const struct txid_table *book, uint64_t txid)
{
    for (uint64_t back = 1; back <= book->n_ended && back <= TXID_TABLE_ENDED_MAX; back++) {
        uint64_t entry = ended_before(book, back)->txid_and_fate;
        if (entry >> FATE_BITS == txid)
            return (enum txid_outcome)(entry % (1 << FATE_BITS));
    }
    for (uint64_t back = 1; back <= book->exception_count && back <= TXID_TABLE_ENDED_MAX; back++) {
        uint64_t entry = book->exceptions[(book->exception_count - back) % TXID_TABLE_ENDED_MAX];
        if (entry >> FATE_BITS == txid)
            return (enum txid_outcome)(entry % (1 << FATE_BITS));
    }
    if (txid >= book->known_from)
        return TXID_NOT_ASSIGNED;

    bool is_presumed = txid && txid >= book->presumed_from && txid <= book->last_assigned;
    return is_presumed ? TXID_COMMITTED : TXID_UNKNOWN;
}

enum txid_outcome txid_table_find(struct txid_table *book, uint64_t txid)
{
    lock_take(&book->lock);
    enum txid_outcome fate = intmap_get(&book->open, txid) ? TXID_OPEN : find_ended(book, txid);
    lock_give(&book->lock);
    return fate;
}
