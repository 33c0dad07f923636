/* txid_log.c: a list of blocks, in which each entry is the difference from the one before.
 *
 *     entry := varint (zigzag of the ID << OUTCOME_BITS | outcome), varint (zigzag of the time)
 */
#include "server/session/txid_log.h"

#include "base/mem_budget.h"

enum { OUTCOME_BITS = 2, ENTRY_BYTES_MAX = 20, DATA_BYTES = 1920 };

struct txid_block {
    struct txid_block *older, *newer;
    struct txid_entry last;
    struct txid_entry lowest;  /* The lowest ID and time in this block. */
    struct txid_entry highest; /* The highest ID and time in this block and all earlier ones. */
    size_t size_bytes;
    uint8_t data[DATA_BYTES];
};

/* ---- writing ---- */

static void forget_oldest(struct txid_log *log)
{
    struct txid_block *block = log->oldest;
    log->forgotten = block->highest;
    log->size_bytes -= sizeof *block;
    log->oldest = block->newer;
    *(block->newer ? &block->newer->older : &log->newest) = NULL;
    mem_budget_free(BUDGET_HISTORY, block);
}

void txid_log_done(struct txid_log *log)
{
    while (log->oldest)
        forget_oldest(log);
}

static void add_block(struct txid_log *log, struct txid_entry first)
{
    if (log->size_bytes >= log->size_bytes_max)
        forget_oldest(log);

    struct txid_block *block = mem_budget_zalloc(BUDGET_HISTORY, 1, sizeof *block);
    block->lowest = first;
    block->highest = log->newest ? log->newest->highest : log->forgotten;
    block->older = log->newest;
    *(log->newest ? &log->newest->newer : &log->oldest) = block;
    log->newest = block;
    log->size_bytes += sizeof *block;
}

static void widen(uint64_t *lowest, uint64_t *highest, uint64_t value)
{
    *lowest = value < *lowest ? value : *lowest;
    *highest = value > *highest ? value : *highest;
}

void txid_log_add(struct txid_log *log, struct txid_entry entry)
{
    if (!log->newest || log->newest->size_bytes + ENTRY_BYTES_MAX > DATA_BYTES)
        add_block(log, entry);

    struct txid_block *block = log->newest;
    uint64_t id = zigzag((int64_t)(entry.txid - block->last.txid)) << OUTCOME_BITS | entry.outcome;
    uint64_t time = zigzag((int64_t)(entry.ended_at - block->last.ended_at));
    block->size_bytes += varint_store(block->data + block->size_bytes, id);
    block->size_bytes += varint_store(block->data + block->size_bytes, time);

    block->last = entry;
    widen(&block->lowest.txid, &block->highest.txid, entry.txid);
    widen(&block->lowest.ended_at, &block->highest.ended_at, entry.ended_at);
}

/* ---- reading ---- */

/* Advances *entry, which is zeroed at the start of a block. Returns false at the block's end. */
static bool take_entry(struct buf_reader *in, struct txid_entry *entry)
{
    if (!buf_reader_left(in))
        return false;

    uint64_t id = buf_take_varint(in);
    entry->txid += (uint64_t)unzigzag(id >> OUTCOME_BITS);
    entry->outcome = (enum txid_outcome)(id % (1 << OUTCOME_BITS));
    entry->ended_at += (uint64_t)buf_take_svarint(in);
    return true;
}

enum txid_outcome txid_log_find(const struct txid_log *log, uint64_t txid)
{
    enum txid_outcome outcome = TXID_NOT_ASSIGNED;
    for (const struct txid_block *block = log->newest; block; block = block->older) {
        if (outcome != TXID_NOT_ASSIGNED || txid > block->highest.txid)
            break;
        if (txid < block->lowest.txid)
            continue;

        struct buf_reader in = buf_reader_of(block->data, block->size_bytes);
        for (struct txid_entry entry = {0}; take_entry(&in, &entry);)
            if (entry.txid == txid)
                outcome = entry.outcome;
    }
    return outcome;
}

uint64_t txid_log_report(const struct txid_log *log, hlc_time snapshot, uint64_t xmax,
                         struct buf *out)
{
    uint64_t highest = 0;
    const struct txid_block *block = log->newest;
    for (; block && block->highest.ended_at > snapshot; block = block->older) {
        if (block->lowest.ended_at > snapshot && block->lowest.txid >= xmax)
            continue;

        struct buf_reader in = buf_reader_of(block->data, block->size_bytes);
        for (struct txid_entry entry = {0}; take_entry(&in, &entry);) {
            if (entry.ended_at <= snapshot)
                highest = entry.txid > highest ? entry.txid : highest;
            else if (entry.txid < xmax)
                buf_put_le64(out, entry.txid);
        }
    }

    uint64_t earlier = block ? block->highest.txid : log->forgotten.txid;
    return earlier > highest ? earlier : highest;
}
