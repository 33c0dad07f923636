/* item.h: what an inverted index knows of values and of conditions on them.
 *
 * An operator class takes a value apart into *items*, short byte strings: an array's elements, a
 * document's words. The index has an entry (item, row) for each. The class also turns a condition,
 * `value operator operand`, into a *search* over items.
 *
 * Invariants
 * 1. A search finds every row for which the condition is true. Unless it is exact it may find more,
 * and the condition is asked again of each row.
 * 2. Items are stored, and computed again to remove them: those of a value never change from one
 * release to the next (tests/unit/types/test_item.c).
 * 3. A null has no items, and no operator is true of it.
 */
#ifndef CAIRN_TYPES_INDEX_ITEM_H
#define CAIRN_TYPES_INDEX_ITEM_H

#include "types/type/type.h"

struct expr_host;

/* A longer item keeps its first ITEM_HEAD bytes and a hash of all. */
enum { ITEM_HEAD = 56, ITEM_BYTES_MAX = ITEM_HEAD + 8, ITEM_DEPTH_MAX = 24 };

struct item_list {
    struct arena *arena;
    struct bytes_view *items; /* in any order, perhaps more than once */
    uint32_t n, capacity;
};

/* Adds the byte `tag` followed by the bytes. */
void item_add(struct item_list *list, uint8_t tag, const void *bytes, size_t len);
void item_add_value(struct item_list *list, uint8_t tag, const struct datum *bytes);
void item_list_push(struct item_list *list, struct bytes_view bytes); /* as they are */
/* Ascending, each once. */
void item_list_sort(struct item_list *list);

enum item_search_kind {
    ITEM_EVERY, /* the index cannot tell: all rows */
    ITEM_ONE,   /* rows with the item `low` */
    ITEM_SPAN,  /* with an item from `low` up to those that begin with `high` */
    ITEM_AND,   /* rows that all parts find */
    ITEM_OR,    /* that at least `least` of the parts find; without parts, none */
};

struct item_search {
    uint8_t kind; /* enum item_search_kind */
    uint8_t depth;
    bool exact; /* it finds no other rows than those for which the condition is true */
    struct bytes_view low, high;
    uint32_t least, n_parts;
    struct item_search **parts;
};

struct item_search *item_search_every(struct arena *arena);
struct item_search *item_search_one(struct arena *arena, uint8_t tag, const void *bytes,
                                    size_t len);
struct item_search *item_search_span(struct arena *arena, uint8_t tag, struct bytes_view low,
                                     struct bytes_view high);
/* ITEM_AND or ITEM_OR of the parts, which it takes; exact if they are. ITEM_EVERY never
 * stays a part, and what would be deeper than ITEM_DEPTH_MAX becomes it. */
struct item_search *item_search_join(struct arena *arena, enum item_search_kind kind,
                                     struct item_search **parts, uint32_t n);
/* The same of the list's items, which are exact unless they were too long. */
struct item_search *item_search_list(enum item_search_kind kind, struct item_list *list);

/* `value oper operand`, the operand being no null. */
struct item_condition {
    const char *oper;
    uint32_t type; /* of the operand */
    struct datum operand;
    struct expr_host *host; /* for settings; NULL while planning */
    struct arena *arena;
};

/* How values of one family of types are taken apart. */
struct item_way {
    /* The operators it can search by, each between blanks, the value on their left. */
    const char *opers;
    int (*items)(uint32_t type, const struct datum *value, struct item_list *out, struct err *err);
    int (*search)(const struct item_condition *c, struct item_search **out, struct err *err);
};

bool item_way_knows(const struct item_way *way, const char *oper);

#endif
