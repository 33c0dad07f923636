/* geometry.h: the geometric types. A value is float8 numbers, little endian:
 *
 *     point     x y                  lseg      two points
 *     box       upper right and lower left corner
 *     line      A B C, of Ax + By + C = 0      circle    its centre, its radius
 *     polygon   its points           path      its points, then 1 if it is closed, else 0
 *
 * None has an order, as in PostgreSQL: they are no keys, and are not grouped by.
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

/* The value must stay where it is. */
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
/* A circle's radius, whether a path is closed. */
static inline double shape_last(const struct shape *s)
{
    return shape_number(s, s->n_numbers - 1);
}

/* PostgreSQL takes coordinates for equal that are this near. */
#define SHAPE_EPSILON 1e-6

void shape_put_box(struct point a, struct point b, struct buf *out);
/* 22023 for two equal points. */
int shape_put_line(struct point a, struct point b, struct buf *out, struct err *err) MUST_CHECK;

#endif
