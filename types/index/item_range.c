/* item_range.c: the inverted index key of a range, which is the smallest cell of a prefix tree that
 * contains the range.
 *
 * Each bound is mapped to a position, the first 64 bits of its key encoding. A cell is the set of
 * positions that share a prefix of hexadecimal digits, and its key is that prefix. The cells that
 * intersect the positions a to b are the ancestors of a and the keys from a to b, so a search takes
 * 16 lookups and one scan. It finds few ranges that do not overlap, because a range is assigned to
 * a cell only if it crosses a boundary between that cell's children.
 */
#include <string.h>

#include "types/index/index_class.h"
#include "types/type/module/range.h"

enum { TAG_CELL = 'c', TAG_EMPTY = 'z', DIGITS = 16 };

struct extent {
    uint8_t low[DIGITS], high[DIGITS];
};

static void put_place(uint32_t type, const struct datum *value, uint8_t unbounded,
                      uint8_t digits[DIGITS], struct arena *arena)
{
    memset(digits, value->null ? unbounded : 0, DIGITS);
    if (value->null)
        return;
    struct bytes_view key = type_key_bytes(type, value, arena).u.bytes;
    for (uint32_t i = 0; i < DIGITS && i / 2 < key.len; i++)
        digits[i] = (uint8_t)(view_data(&key)[i / 2] >> (i % 2 ? 0 : 4) & 0xf);
}

/* Sort keys change with ICU, and this index records no version. A range that a locale orders
 * therefore counts as unbounded. */
static bool read_bounds(const struct datum *value, struct range *out)
{
    if (!range_extent(&value->u.bytes, out))
        return false;
    out->lower.value.null |= out->lower.rules != NULL;
    out->upper.value.null |= out->upper.rules != NULL;
    return true;
}

/* Computes the first and last position of a range, a multirange or a single value, treating all
 * bounds as inclusive. Returns false if the range is empty. */
static bool read_extent(uint32_t type, const struct datum *value, struct extent *out,
                        struct arena *arena)
{
    uint32_t subtype = range_type_of(type).subtype ? range_type_of(type).subtype : type;
    struct range range = {.lower.value = *value, .upper.value = *value};
    if (type != subtype && !read_bounds(value, &range))
        return false;
    put_place(subtype, &range.lower.value, 0, out->low, arena);
    put_place(subtype, &range.upper.value, 0xf, out->high, arena);
    return true;
}

static int add_cell(uint32_t type, const struct datum *value, struct item_list *out,
                    struct err *err)
{
    struct extent e;
    uint32_t n = 0;
    bool empty = !read_extent(type, value, &e, out->arena);
    while (!empty && n < DIGITS && e.low[n] == e.high[n])
        n++;
    item_add(out, empty ? TAG_EMPTY : TAG_CELL, e.low, n);
    return 0;
}

static struct item_search *search_intersecting(const struct item_condition *c)
{
    struct item_search **parts = arena_array(c->arena, struct item_search *, DIGITS + 2);
    struct extent e;
    uint32_t n = 0;
    if (read_extent(c->type, &c->operand, &e, c->arena)) {
        for (; n < DIGITS; n++)
            parts[n] = item_search_one(c->arena, TAG_CELL, e.low, n);
        parts[n++] =
            item_search_span(c->arena, TAG_CELL, view_of(e.low, DIGITS), view_of(e.high, DIGITS));
    } else if (strcmp(c->oper, "@>") == 0) {
        return item_search_every(c->arena);
    }
    if (strcmp(c->oper, "<@") == 0)
        parts[n++] = item_search_one(c->arena, TAG_EMPTY, "", 0);
    return item_search_join(c->arena, ITEM_OR, parts, n);
}

static int search_range(const struct item_condition *c, struct item_search **out, struct err *err)
{
    struct item_list own = {.arena = c->arena};
    bool equal = strcmp(c->oper, "=") == 0;
    int rc = equal ? add_cell(c->type, &c->operand, &own, err) : 0;
    *out = equal ? item_search_list(ITEM_AND, &own) : search_intersecting(c);
    (*out)->exact = false;
    return rc;
}

const struct item_support item_support_range = {" && @> <@ -|- = ", add_cell, search_range};

/* Maps a range bound to an order-preserving 64-bit number. Timestamps are truncated to seconds,
 * which keeps the trees built over these numbers small. */
static uint64_t number_bound(uint32_t type, const struct range_bound *b, struct arena *arena)
{
    enum { SECOND_US = 1000000 };
    uint8_t digits[DIGITS];
    uint64_t place = 0;
    if (b->value.null || (b->value.kind != PHYS_INT32 && b->value.kind != PHYS_INT64)) {
        put_place(type, &b->value, b->is_lower ? 0 : 0xf, digits, arena);
        for (uint32_t i = 0; i < DIGITS; i++)
            place = place << 4 | digits[i];
        return place;
    }
    int64_t number = b->value.kind == PHYS_INT32 ? b->value.u.i32 : b->value.u.i64;
    if (!b->is_lower && !b->inclusive && number > INT64_MIN)
        number--;
    if (type == TYPE_TIMESTAMP || type == TYPE_TIMESTAMPTZ)
        number = number / SECOND_US - (number % SECOND_US < 0);
    return (uint64_t)number ^ UINT64_C(1) << 63;
}

bool item_range_places(uint32_t type, const struct datum *value, struct arena *arena, uint64_t *low,
                       uint64_t *high)
{
    struct range range;
    if (!read_bounds(value, &range))
        return false;
    *low = number_bound(range_type_of(type).subtype, &range.lower, arena);
    *high = number_bound(range_type_of(type).subtype, &range.upper, arena);
    return true;
}
