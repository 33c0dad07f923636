/* cube.h: the type cube, a point or a box with up to 100 dimensions.
 *
 *     0          1          2
 *     +----------+----------+--------------+--------------------------------+
 *     | is point | count    | first corner | second corner, unless a point  |
 *     +----------+----------+--------------+--------------------------------+
 *
 * A corner has `count` little-endian doubles. The corners are stored as they were given, so either
 * may hold the lower bound of a dimension.
 */
#ifndef CAIRN_EXTENSIONS_CUBE_CUBE_H
#define CAIRN_EXTENSIONS_CUBE_CUBE_H

#include "types/type/type_module.h"

enum { TYPE_CUBE = 9101 };
enum { CUBE_DIMENSIONS_MAX = 100 };

/* The coordinates from `count` on are 0. */
struct cube {
    uint32_t count;
    bool is_point;
    double first[CUBE_DIMENSIONS_MAX], second[CUBE_DIMENSIONS_MAX];
};

struct cube cube_load(const struct bytes_view *v);
/* Stores a point if `is_point` is set or the corners are equal. */
struct datum cube_store(const struct cube *c, struct arena *arena);

static inline double cube_low(const struct cube *c, uint32_t i)
{
    return c->first[i] < c->second[i] ? c->first[i] : c->second[i];
}
static inline double cube_high(const struct cube *c, uint32_t i)
{
    return c->first[i] > c->second[i] ? c->first[i] : c->second[i];
}

#endif
