/* mem_tag.h: charges a large block to the node's memory budget until it is freed.
 *
 * Messages and log entries pass through many owners, and any of them may free the block. The code
 * that fills such a block tags it with an account, and cairnd's wrappers of free and realloc end or
 * move the charge. In other programs tags do nothing.
 *
 * The tags are kept in a lock-free, set-associative table. A block whose set is full stays
 * uncharged, and shows as unexplained memory.
 */
#ifndef CAIRN_BASE_MEM_TAG_H
#define CAIRN_BASE_MEM_TAG_H

#include "base/buf.h"
#include "base/mem_budget.h"

/* Smaller blocks are not tagged. jemalloc aligns larger ones to MEM_TAG_ALIGNMENT. */
enum { MEM_TAG_BYTES_MIN = 16 * 1024, MEM_TAG_ALIGNMENT = 64 };

/* Enables tags. The program must then call mem_tag_remove before it frees or resizes a block. */
void mem_tag_open(void);
/* Charges a block from malloc that the caller owns. A block keeps its first tag, unless that is
 * BUDGET_STATEMENTS, which a buffer with a task gets when it grows. */
void mem_tag_add(enum budget_account account, void *block);
/* Ends the block's charge. Returns its account, or BUDGET_ACCOUNT_COUNT if it had no tag. */
enum budget_account mem_tag_remove(void *block);

static inline void mem_tag(enum budget_account account, void *block, size_t bytes)
{
    if (bytes >= MEM_TAG_BYTES_MIN)
        mem_tag_add(account, block);
}

/* The tag stays when the buffer grows. */
static inline void mem_tag_buf(enum budget_account account, const struct buf *buf)
{
    mem_tag(account, buf->data, buf->cap);
}

/* An owner that charges a buffer in another way calls this, so that it is not counted twice. */
static inline void mem_untag_buf(const struct buf *buf)
{
    if (buf->cap >= MEM_TAG_BYTES_MIN)
        mem_tag_remove(buf->data);
}

#endif
