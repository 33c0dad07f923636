/* item.h: the index keys of an inverted index, and searches over them.
 *
 * An operator class decomposes a value into index keys, called items in the code. These are short
 * byte strings, such as the elements of an array or the words of a document. The index has one
 * entry (key, row) for each of them. The operator class also translates a condition of the form
 * `value operator operand` into a search over keys.
 *
 * Invariants:
 * 1. A search finds every row that satisfies the condition. Unless the search is exact, it may find
 *    other rows too, and the condition is rechecked on each row.
 * 2. Keys are stored, and are recomputed in order to delete them. The keys of a value must
 *    therefore never change between releases (see tests/unit/types/test_item.c).
 * 3. A NULL value has no keys, and no operator is true for it.
 */
#ifndef CAIRN_TYPES_INDEX_ITEM_H
#define CAIRN_TYPES_INDEX_ITEM_H

#include "types/type/type.h"

struct expr_host;
struct grid_space;

/* An index key that exceeds ITEM_BYTES_MAX is replaced by its first ITEM_HEAD bytes and a hash of
 * the whole key. */
enum { ITEM_HEAD = 56, ITEM_BYTES_MAX = ITEM_HEAD + 8, ITEM_DEPTH_MAX = 24 };

struct item_list {
    struct arena *arena;
    struct bytes_view *items; /* The index keys, unordered and possibly with duplicates. */
    uint32_t n, capacity;
};

/* Appends an index key that consists of the byte `tag` followed by `bytes`. */
void item_add(struct item_list *list, uint8_t tag, const void *bytes, size_t len);
void item_add_value(struct item_list *list, uint8_t tag, const struct datum *bytes);
/* Appends `bytes` as a key without adding a tag or shortening it. */
void item_list_push(struct item_list *list, struct bytes_view bytes);
/* Sorts the keys in ascending order and removes duplicates. */
void item_list_sort(struct item_list *list);

enum item_search_kind : uint8_t {
    ITEM_EVERY, /* Matches all rows, because the index cannot narrow the search. */
    ITEM_ONE,   /* Matches rows that have the key `low`. */
    /* Matches rows with a key from `low` up to and including the keys prefixed by `high`. */
    ITEM_SPAN,
    ITEM_AND, /* Matches rows that all parts match. */
    /* Matches rows that at least `least` parts match. With no parts, it matches nothing. */
    ITEM_OR,
};

/* Tests the keys that the spans of a search contain. Such keys must have no zero byte. */
struct item_filter {
    bool (*accepts)(const struct item_filter *filter, const uint8_t *key, uint32_t len);
};

struct item_search {
    enum item_search_kind kind;
    uint8_t depth;
    /* True if the search finds only rows that satisfy the condition, so no recheck is needed. */
    bool exact;
    struct bytes_view low, high;
    uint32_t least, n_parts;
    struct item_search **parts;
    const struct item_filter *filter; /* For an ITEM_OR of spans, or NULL. */
};

struct item_search *item_search_every(struct arena *arena);
struct item_search *item_search_one(struct arena *arena, uint8_t tag, const void *bytes,
                                    size_t len);
struct item_search *item_search_span(struct arena *arena, uint8_t tag, struct bytes_view low,
                                     struct bytes_view high);
/* Returns the ITEM_AND or ITEM_OR of `parts`, and takes over that array. The result is exact if all
 * parts are. An ITEM_EVERY part is dropped from an AND and turns an OR into ITEM_EVERY. A part that
 * would exceed ITEM_DEPTH_MAX is treated as ITEM_EVERY. */
struct item_search *item_search_join(struct arena *arena, enum item_search_kind kind,
                                     struct item_search **parts, uint32_t n);
/* Returns the ITEM_AND or ITEM_OR of lookups for each key in the list. A lookup is exact unless its
 * key was shortened. */
struct item_search *item_search_list(enum item_search_kind kind, struct item_list *list);

/* An index condition of the form `value oper operand`. The operand is not NULL. */
struct item_condition {
    const char *oper;
    uint32_t type; /* The type of the operand. */
    struct datum operand;
    struct expr_host *host; /* Provides access to session settings. NULL during planning. */
    struct arena *arena;
    double distance; /* For shapes, how far apart the boxes may be (grid.h). */
};

/* The support functions for one family of types, which extract the index keys of a value and
 * translate a condition into a search. */
struct item_support {
    /* The supported operators, each surrounded by spaces. The indexed value is the left operand. */
    const char *opers;
    int (*items)(uint32_t type, const struct datum *value, struct item_list *out, struct err *err);
    int (*search)(const struct item_condition *c, struct item_search **out, struct err *err);
    /* If it is set, the planner also uses the index for the functions that the space lists. */
    const struct grid_space *space;
};

/* Returns whether a list of names, each surrounded by spaces, has `name`. */
bool item_names_have(const char *names, const char *name);
bool item_support_has_operator(const struct item_support *way, const char *oper);

#endif
