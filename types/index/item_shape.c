/* item_shape.c: the inverted index keys of points, boxes, circles and polygons.
 *
 * An index has the keys of grid.h, unless it was built before cluster version 14. A value then has
 * one key, which is the smallest quadtree cell that contains its bounding box. Each coordinate is
 * mapped to a position, the first 32 bits of its order-preserving encoding. The key of a cell has
 * one digit per level, which holds one bit of x and one bit of y.
 */
#include <math.h>

#include "base/runtime/compute.h"
#include "types/index/grid.h"
#include "types/index/index_class.h"
#include "types/type/module/geometry.h"

enum {
    TAG_CELL = 'q',
    LEVELS = 32,
    CELLS_MAX = 16 /* The most cells of one level that a search looks up. */
};

struct area {
    uint32_t low[2], high[2];
};

static uint32_t place_of(double number)
{
    uint64_t bits;
    number += 0.0; /* Adding 0.0 turns -0 into 0. */
    memcpy(&bits, &number, sizeof bits);
    return (uint32_t)((bits >> 63 ? ~bits : bits | UINT64_C(1) << 63) >> 32);
}

/* Returns the bounding box of a value as quadtree positions, widened by `margin`. A value with a
 * NaN coordinate covers the whole plane. */
static struct area area_of(uint32_t type, const struct datum *value, double margin)
{
    struct shape s = shape_of(type, &value->u.bytes);
    struct area a = {{UINT32_MAX, UINT32_MAX}, {0, 0}};
    margin += type == TYPE_CIRCLE ? shape_last(&s) : 0;
    for (size_t i = 0; i < 2 * shape_points(&s); i++) {
        double low = shape_number(&s, i) - margin, high = shape_number(&s, i) + margin;
        if (isnan(low) || isnan(high))
            return (struct area){{0, 0}, {UINT32_MAX, UINT32_MAX}};
        a.low[i % 2] = place_of(low) < a.low[i % 2] ? place_of(low) : a.low[i % 2];
        a.high[i % 2] = place_of(high) > a.high[i % 2] ? place_of(high) : a.high[i % 2];
        compute_tick(i % 8 == 0);
    }
    return a;
}

static uint64_t cell_at(uint32_t place, uint32_t level)
{
    return (uint64_t)place >> (LEVELS - level);
}

static uint64_t count_cells(const struct area *a, uint32_t level)
{
    return (cell_at(a->high[0], level) - cell_at(a->low[0], level) + 1) *
           (cell_at(a->high[1], level) - cell_at(a->low[1], level) + 1);
}

/* Returns the deepest quadtree level at which the area intersects at most `cells` cells. */
static uint32_t find_level(const struct area *a, uint32_t cells)
{
    uint32_t level = 0;
    while (level < LEVELS && count_cells(a, level + 1) <= cells)
        level++;
    return level;
}

static void put_digits(uint64_t x, uint64_t y, uint32_t level, uint8_t digits[LEVELS])
{
    for (uint32_t i = 0; i < level; i++)
        digits[i] = (uint8_t)((x >> (level - 1 - i) & 1) << 1 | (y >> (level - 1 - i) & 1));
}

static int add_cell(uint32_t type, const struct datum *value, struct item_list *out,
                    struct err *err)
{
    struct area a = area_of(type, value, 0);
    uint32_t level = find_level(&a, 1);
    uint8_t digits[LEVELS] = {0};
    put_digits(cell_at(a.low[0], level), cell_at(a.low[1], level), level, digits);
    item_add(out, TAG_CELL, digits, level);
    return 0;
}

static bool has_box(uint32_t type)
{
    return type == TYPE_POINT || type == TYPE_BOX || type == TYPE_CIRCLE || type == TYPE_POLYGON;
}

/* Builds a search for all cells that intersect the operand's bounding box. At the last level
 * searched, it also includes all descendants of those cells. */
static int search_area(const struct item_condition *c, struct item_search **out, struct err *err)
{
    if (!has_box(c->type)) {
        *out = item_search_every(c->arena);
        return 0;
    }
    struct area a = area_of(c->type, &c->operand, 10 * SHAPE_EPSILON);
    uint32_t last = find_level(&a, CELLS_MAX), n = 0;
    struct item_search **parts =
        arena_array(c->arena, struct item_search *, (last + 1) * CELLS_MAX);
    uint8_t digits[LEVELS] = {0};
    for (uint32_t level = 0; level <= last; level++)
        for (uint64_t x = cell_at(a.low[0], level); x <= cell_at(a.high[0], level); x++)
            for (uint64_t y = cell_at(a.low[1], level); y <= cell_at(a.high[1], level); y++) {
                put_digits(x, y, level, digits);
                struct bytes_view cell = view_of(digits, level);
                parts[n++] = level < last ? item_search_one(c->arena, TAG_CELL, digits, level)
                                          : item_search_span(c->arena, TAG_CELL, cell, cell);
            }
    *out = item_search_join(c->arena, ITEM_OR, parts, n);
    (*out)->exact = false;
    return 0;
}

const struct item_support item_support_shape = {" && @> <@ ~= ", add_cell, search_area};

/* ---- keys on the even grid ---- */

static int find_box(uint32_t type, const struct datum *value, struct arena *arena,
                    struct grid_box *out, struct err *err)
{
    struct shape s = shape_of(type, &value->u.bytes);
    double radius = type == TYPE_CIRCLE ? shape_last(&s) : 0;
    *out = (struct grid_box){{HUGE_VAL, HUGE_VAL}, {-HUGE_VAL, -HUGE_VAL}};
    for (size_t i = 0; i < 2 * shape_points(&s); i++) {
        double low = shape_number(&s, i) - radius, high = shape_number(&s, i) + radius;
        if (!(low <= high)) {
            out->low[0] = NAN;
            break;
        }
        out->low[i % 2] = low < out->low[i % 2] ? low : out->low[i % 2];
        out->high[i % 2] = high > out->high[i % 2] ? high : out->high[i % 2];
        compute_tick(i % 8 == 0);
    }
    return 0;
}

static const struct grid_space plane = {
    .axis_count = 2, .find_box = find_box, .within_unit = 1, .tolerance = 10 * SHAPE_EPSILON};

static int add_grid_keys(uint32_t type, const struct datum *value, struct item_list *out,
                         struct err *err)
{
    return grid_add_keys(&plane, type, value, out, err);
}

static int search_grid(const struct item_condition *c, struct item_search **out, struct err *err)
{
    if (has_box(c->type))
        return grid_search(&plane, c, out, err);
    *out = item_search_every(c->arena);
    return 0;
}

const struct item_support item_support_shape_on_grid = {" && @> <@ ~= ", add_grid_keys,
                                                        search_grid};
