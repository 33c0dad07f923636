/* postings.h: the entries that many rows add to an inverted index, put in their order.
 *
 * Rows share most of their items. So an item is kept once and an entry is a number; only the items
 * and the rows are sorted, and an entry's key (item_key.h) is made when it is written.
 *
 * All memory is the arena's. Gives way by compute.h.
 */
#ifndef CAIRN_EXECUTOR_WRITE_POSTINGS_H
#define CAIRN_EXECUTOR_WRITE_POSTINGS_H

#include "types/index/item.h"

struct numbers {
    uint32_t *items;
    uint32_t n, capacity;
};

struct postings {
    struct arena arena;
    struct item_list items;   /* each behind its key part's number */
    struct numbers last_rows; /* by item: 1 + the last row that had it */
    uint32_t *slots, n_slots; /* 1 + an item, by its hash */
    struct item_list rows;    /* their keys */
    struct numbers firsts;    /* by row: where its entries begin */
    struct numbers entries;   /* their items */
};

void postings_init(struct postings *p, struct mem_account *account);
/* Empty again; also its end. */
void postings_clear(struct postings *p);

/* No two rows have the same key. */
void postings_add_row(struct postings *p, const struct bytes_view *key);
/* To the last row, which may have it already. */
void postings_add_item(struct postings *p, uint8_t key_number, const struct bytes_view *item);

/* Hands over all keys, ascending, up to `most` at a time. Then it can only be cleared. */
typedef int postings_take_fn(void *ctx, const struct item_list *keys, struct err *err);
int postings_write(struct postings *p, uint32_t most, postings_take_fn *take, void *ctx,
                   struct err *err) MUST_CHECK;

#endif
