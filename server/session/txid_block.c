/* txid_block.c: sizes each block by the use of the one before. */
#include "server/session/txid_block.h"

#include <stdlib.h>

#include "base/lock.h"
#include "base/mem.h"

enum { IDS_MIN = 32, IDS_MAX = 1 << 20 };

struct txid_block {
    struct lock lock;
    uint64_t next, end;
    uint64_t drawn_us;
    uint64_t size;       /* How many IDs were asked for. */
    uint64_t used_count; /* How many of them have been assigned. */
    uint64_t used_us;    /* When an ID was last asked for. */
    uint64_t single_until_us;
    bool is_drawing;
    bool is_draw_discarded;
};

struct txid_block *txid_block_create(void)
{
    struct txid_block *block = mem_zalloc(1, sizeof *block);
    lock_init(&block->lock);
    return block;
}

void txid_block_destroy(struct txid_block *block)
{
    if (!block)
        return;
    lock_done(&block->lock);
    free(block);
}

static uint64_t choose_size(const struct txid_block *block, uint64_t age_us, uint64_t lifetime_us)
{
    bool was_too_small = block->used_count >= block->size && age_us < lifetime_us / 2;
    uint64_t size = was_too_small ? 2 * block->used_count : block->used_count;

    /* After a pause, the earlier rate says nothing. */
    if (size < IDS_MIN || age_us / 2 > lifetime_us)
        return IDS_MIN;
    return size < IDS_MAX ? size : IDS_MAX;
}

struct txid_grant txid_block_take(struct txid_block *block, uint64_t now_us, uint64_t lifetime_us)
{
    struct txid_grant grant = {.since_us = now_us, .wanted = 1};
    lock_take(&block->lock);
    block->used_us = now_us;

    /* Another core may have read the clock later, and have drawn first. */
    uint64_t age_us = now_us > block->drawn_us ? now_us - block->drawn_us : 0;
    if (block->next < block->end && age_us < lifetime_us) {
        grant = (struct txid_grant){.txid = block->next++, .since_us = block->drawn_us};
        block->used_count++;
    } else if (!block->is_drawing && now_us >= block->single_until_us) {
        grant.wanted = choose_size(block, age_us, lifetime_us);
        grant.refills = block->is_drawing = true;
        block->is_draw_discarded = false;
    }

    lock_give(&block->lock);
    return grant;
}

struct txid_grant txid_block_renew(struct txid_block *block, uint64_t now_us, uint64_t lifetime_us)
{
    enum { IN_USE_US = 60 * 1000 * 1000, RENEWED_IDS_MIN = 256, GROWTH = 4 };
    struct txid_grant grant = {.since_us = now_us, .is_renewal = true};
    lock_take(&block->lock);

    bool is_in_use = block->used_us && now_us < block->used_us + IN_USE_US;
    bool is_old = block->next == block->end || now_us > block->drawn_us + (lifetime_us / 2);
    if (!block->is_drawing && (is_in_use || is_old)) {
        uint64_t wanted = RENEWED_IDS_MIN + (GROWTH * block->used_count);
        grant.wanted = wanted < IDS_MAX ? wanted : IDS_MAX;
        grant.refills = block->is_drawing = true;
        block->is_draw_discarded = false;
    }

    lock_give(&block->lock);
    return grant;
}

void txid_block_refill(struct txid_block *block, const struct txid_grant *grant, uint64_t first,
                       uint64_t end)
{
    lock_take(&block->lock);
    block->is_drawing = false;
    if (first < end || !grant->is_renewal) { /* A renewal that has failed leaves the old IDs. */
        block->next = block->is_draw_discarded ? end : first;
        block->end = end;
        block->drawn_us = grant->since_us;
        block->used_count = !grant->is_renewal;
        block->size = end - first + block->used_count;
    }
    lock_give(&block->lock);
}

void txid_block_discard(struct txid_block *block, uint64_t until_us)
{
    lock_take(&block->lock);
    block->next = block->end;
    block->is_draw_discarded = true;
    if (block->single_until_us < until_us)
        block->single_until_us = until_us;
    lock_give(&block->lock);
}
