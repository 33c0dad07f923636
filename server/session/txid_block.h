/* txid_block.h: the transaction IDs that a node has drawn from the counter and not yet assigned.
 *
 *     counter   ... 1200 1201 1202 1203 | 1204 1205 | 1206 ...
 *                   ╰── node 1 ───────╯   ╰ node 2 ╯
 *
 * A block is as large as the node needs for its lifetime, so IDs count transactions, and those of
 * different nodes are out of order only within that time. The module does no I/O, and a short
 * lock lets any core call it.
 */
#ifndef CAIRN_SERVER_SESSION_TXID_BLOCK_H
#define CAIRN_SERVER_SESSION_TXID_BLOCK_H

#include <stdint.h>

struct txid_block;

/* Either an ID, or the order to draw some. */
struct txid_grant {
    uint64_t txid;     /* It is 0 if the caller must draw. */
    uint64_t since_us; /* When the ID was not yet drawn, on the store's clock. */
    uint64_t wanted;   /* How many IDs to draw. */
    bool is_renewal;   /* The caller needs none of them itself. */
    bool refills;      /* The caller must call txid_block_refill, also if its draw fails. */
};

struct txid_block *txid_block_create(void);
void txid_block_destroy(struct txid_block *block);
/* Takes the next ID if the block was drawn less than `lifetime_us` ago. Only one caller at a time
 * refills the block, and the others draw one ID each. */
struct txid_grant txid_block_take(struct txid_block *block, uint64_t now_us, uint64_t lifetime_us);
/* For a fiber that calls about every second: asks for a draw if the block is in use or old, so that
 * no writer has to draw. `refills` is false if none is due. */
struct txid_grant txid_block_renew(struct txid_block *block, uint64_t now_us, uint64_t lifetime_us);
/* Stores the IDs from `first` up to `end`, which the holder of `grant` has left over. */
void txid_block_refill(struct txid_block *block, const struct txid_grant *grant, uint64_t first,
                       uint64_t end);
/* Gives up the IDs, also those of a running draw, and draws each one singly until `until_us`. */
void txid_block_discard(struct txid_block *block, uint64_t until_us);

#endif
