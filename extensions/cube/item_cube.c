/* item_cube.c: the inverted index keys of a cube, one for each of the first three dimensions.
 *
 * A bound is mapped to the first eight hexadecimal digits of its order-preserving encoding. A key
 * holds the dimension, the number of digits that both bounds share, and those digits. A search
 * reads one span for each number of digits, and intersects the dimensions.
 */
#include <math.h>

#include "extensions/cube/cube.h"
#include "types/index/index_class.h"
#include "types/type/float_rank.h"

enum { TAG_FIRST = 'x', INDEXED_DIMENSIONS = 3, DIGITS = 8 };

/* The first byte is the number of digits that follow. */
struct extent {
    uint8_t low[1 + DIGITS], high[1 + DIGITS];
};

/* A missing dimension or a NaN covers the whole axis, because containment ignores both. */
static struct extent extent_of(const struct cube *c, uint32_t dimension)
{
    bool is_open = dimension >= c->count || isnan(cube_low(c, dimension));
    uint64_t low = is_open ? 0 : float_rank(cube_low(c, dimension));
    uint64_t high = is_open ? UINT64_MAX : float_rank(cube_high(c, dimension));
    struct extent e = {0};
    for (uint32_t i = 1; i <= DIGITS; i++) {
        e.low[i] = low >> (64 - 4 * i) & 15;
        e.high[i] = high >> (64 - 4 * i) & 15;
    }
    return e;
}

static int add_extents(uint32_t type, const struct datum *value, struct item_list *out,
                       struct err *err)
{
    struct cube c = cube_load(&value->u.bytes);
    for (uint32_t i = 0; i < INDEXED_DIMENSIONS; i++) {
        struct extent e = extent_of(&c, i);
        uint8_t shared = 0;
        while (shared < DIGITS && e.low[1 + shared] == e.high[1 + shared])
            shared++;
        e.low[0] = shared;
        item_add(out, (uint8_t)(TAG_FIRST + i), e.low, 1U + shared);
    }
    return 0;
}

static struct item_search *search_dimension(const struct cube *c, uint32_t i, struct arena *arena)
{
    struct item_search **parts = arena_array(arena, struct item_search *, DIGITS + 1);
    struct extent e = extent_of(c, i);
    for (uint32_t shared = 0; shared <= DIGITS; shared++) {
        e.low[0] = e.high[0] = (uint8_t)shared;
        parts[shared] = item_search_span(arena, (uint8_t)(TAG_FIRST + i),
                                         view_of(e.low, 1 + shared), view_of(e.high, 1 + shared));
    }
    return item_search_join(arena, ITEM_OR, parts, DIGITS + 1);
}

static int search_cube(const struct item_condition *c, struct item_search **out, struct err *err)
{
    struct cube operand = cube_load(&c->operand.u.bytes);
    struct item_search **parts = arena_array(c->arena, struct item_search *, INDEXED_DIMENSIONS);
    for (uint32_t i = 0; i < INDEXED_DIMENSIONS; i++)
        parts[i] = i == 0 || i < operand.count ? search_dimension(&operand, i, c->arena)
                                               : item_search_every(c->arena);
    *out = item_search_join(c->arena, ITEM_AND, parts, INDEXED_DIMENSIONS);
    (*out)->exact = false;
    return 0;
}

const struct item_support item_support_cube = {" && @> <@ = ", add_extents, search_cube};
