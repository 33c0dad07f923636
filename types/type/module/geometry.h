/* geometry.h: the geometric types. A value is a sequence of little-endian float8 numbers:
 *
 *     point     x, y
 *     lseg      two points
 *     box       the upper right and the lower left corner
 *     line      A, B and C of Ax + By + C = 0
 *     circle    the center and the radius
 *     polygon   the points
 *     path      the points, then 1 if the path is closed and 0 if it is open
 *
 * As in PostgreSQL, these types have no sort order, so they cannot be used as keys or for grouping.
 */
#ifndef CAIRN_TYPES_TYPE_MODULE_GEOMETRY_H
#define CAIRN_TYPES_TYPE_MODULE_GEOMETRY_H

#include "types/type/type_module.h"

struct point {
    double x, y;
};

struct shape {
    uint32_t type;
    const uint8_t *numbers;
    size_t n_numbers;
};

/* Returns a view of a geometric value. It points into `v`, which must stay valid and must not move.
 */
static inline struct shape shape_of(uint32_t type, const struct bytes_view *v)
{
    return (struct shape){type, view_data(v), v->len / sizeof(double)};
}
static inline double shape_number(const struct shape *s, size_t i)
{
    double number;
    memcpy(&number, s->numbers + i * sizeof number, sizeof number);
    return number;
}
static inline size_t shape_points(const struct shape *s)
{
    return s->n_numbers / 2;
}
static inline struct point shape_point(const struct shape *s, size_t i)
{
    return (struct point){shape_number(s, 2 * i), shape_number(s, 2 * i + 1)};
}
/* Returns the value's last number, which is the radius of a circle or the closed flag of a path. */
static inline double shape_last(const struct shape *s)
{
    return shape_number(s, s->n_numbers - 1);
}

/* The tolerance within which PostgreSQL treats two coordinates as equal. */
#define SHAPE_EPSILON 1e-6

void shape_put_box(struct point a, struct point b, struct buf *out);
/* Appends the line through points a and b. Fails with invalid_parameter_value (22023) if they are
 * equal. */
int shape_put_line(struct point a, struct point b, struct buf *out, struct err *err) MUST_CHECK;

#endif
