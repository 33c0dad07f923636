/* postings.h: collects the inverted index entries of many rows and returns them in key order.
 *
 * An item is an indexed part of a value, such as a word. Rows share most of their items, so each
 * item is stored once and an entry is only the item's number. Only the items and the rows are
 * sorted. The key of an entry (item_key.h) is built when the entry is written.
 *
 * All memory is in the struct's arena. The functions yield through compute.h.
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
    struct item_list items; /* The distinct items, each prefixed with its index key number. */
    /* For each indexed item (such as a word), 1 plus the number of the last row that contained it.
     */
    struct numbers last_rows;
    /* A hash table of the items. A used slot holds an item's number plus 1. */
    uint32_t *slots, n_slots;
    struct item_list rows;  /* The table key of each row. */
    struct numbers firsts;  /* For each row, the position of its first entry in `entries`. */
    struct numbers entries; /* The item number of each entry. */
};

void postings_init(struct postings *p, struct mem_account *account);
/* Frees all memory and leaves the struct empty and reusable. There is no separate destructor. */
void postings_clear(struct postings *p);

/* Starts a new row with the given table key. The key must differ from those of all earlier rows. */
void postings_add_row(struct postings *p, const struct bytes_view *key);
/* Adds an indexed item, such as a word, to the most recently added row. Does nothing if the row
 * already has the item. */
void postings_add_item(struct postings *p, uint8_t key_number, const struct bytes_view *item);

/* postings_write passes the keys of all entries to `take` in ascending order, at most `most` per
 * call. Afterward, the only allowed operation is postings_clear. */
typedef int postings_take_fn(void *ctx, const struct item_list *keys, struct err *err);
int postings_write(struct postings *p, uint32_t most, postings_take_fn *take, void *ctx,
                   struct err *err) MUST_CHECK;

#endif
