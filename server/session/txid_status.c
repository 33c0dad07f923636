/* txid_status.c: an in-memory table of open transactions and recent outcomes. */
#include "server/session/txid_status.h"

#include <stdlib.h>

#include "base/hashmap.h"
#include "base/lock.h"
#include "base/mem.h"
#include "server/session/txid_log.h"

enum { ENDED_BYTES_MAX = 8 << 20, REQUESTED_BYTES_MAX = 4 << 20 };

struct open_txn {
    int session_count;
    bool is_requested;
};

struct txid_table {
    struct lock lock;
    struct intmap open; /* Maps an ID to its struct open_txn. */
    struct txid_log ended;
    struct txid_log requested; /* The IDs that clients asked for, without their times. */
    uint64_t known_from, assignable_from;
    hlc_time forgotten_until;
};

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
    book->ended.size_bytes_max = ENDED_BYTES_MAX;
    book->requested.size_bytes_max = REQUESTED_BYTES_MAX;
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
    txid_log_done(&book->ended);
    txid_log_done(&book->requested);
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
    if (txid > UINT32_MAX && (uint32_t)txid <= TXID_AGELESS)
        txid += step;
    book->assignable_from = txid + 1;
    count_open(book, txid, 1);
    lock_give(&book->lock);
    return txid;
}

bool txid_table_open(struct txid_table *book, uint64_t txid, uint64_t *floor)
{
    lock_take(&book->lock);
    *floor = book->assignable_from;
    bool is_usable = txid >= *floor && (uint32_t)txid > TXID_AGELESS;
    if (is_usable)
        count_open(book, txid, 1);
    lock_give(&book->lock);
    return is_usable;
}

void txid_table_mark_requested(struct txid_table *book, uint64_t txid)
{
    lock_take(&book->lock);
    struct open_txn *txn = intmap_get(&book->open, txid);
    txn->is_requested = true;
    lock_give(&book->lock);
}

void txid_table_resume(struct txid_table *book, uint64_t txid)
{
    lock_take(&book->lock);
    count_open(book, txid, 1);
    ((struct open_txn *)intmap_get(&book->open, txid))->is_requested = true;
    lock_give(&book->lock);
}

void txid_table_end(struct txid_table *book, uint64_t txid, enum txid_outcome fate,
                    hlc_time ended_at)
{
    lock_take(&book->lock);
    const struct open_txn *txn = intmap_get(&book->open, txid);
    if (!txn || txn->is_requested)
        txid_log_add(&book->requested, (struct txid_entry){txid, 0, fate});
    count_open(book, txid, -1);

    txid_log_add(&book->ended, (struct txid_entry){txid, ended_at, fate});
    raise_to(&book->known_from, book->ended.forgotten.txid + 1);
    raise_to(&book->forgotten_until, book->ended.forgotten.ended_at);
    lock_give(&book->lock);
}

bool txid_table_report(struct txid_table *book, hlc_time snapshot, uint64_t xmax, struct buf *out)
{
    lock_take(&book->lock);
    raise_to(&book->assignable_from, xmax);
    for (size_t i = 0; i < book->open.entry_count; i++)
        if (book->open.entries[i].value && book->open.entries[i].key < xmax)
            buf_put_le64(out, book->open.entries[i].key);
    bool is_known = snapshot >= book->forgotten_until;
    uint64_t highest = is_known ? txid_log_report(&book->ended, snapshot, xmax, out) : 0;
    lock_give(&book->lock);
    buf_put_le64(out, highest);
    return is_known;
}

static enum txid_outcome find_ended(const struct txid_table *book, uint64_t txid)
{
    enum txid_outcome outcome = txid_log_find(&book->ended, txid);
    if (outcome == TXID_NOT_ASSIGNED)
        outcome = txid_log_find(&book->requested, txid);
    return outcome == TXID_NOT_ASSIGNED && txid < book->known_from ? TXID_UNKNOWN : outcome;
}

enum txid_outcome txid_table_find(struct txid_table *book, uint64_t txid)
{
    lock_take(&book->lock);
    enum txid_outcome fate = intmap_get(&book->open, txid) ? TXID_OPEN : find_ended(book, txid);
    lock_give(&book->lock);
    return fate;
}
