/* kern_shape_int.h: plane geometry helpers shared by kern_geometry.c and kern_geometry_distance.c.
 */
#ifndef CAIRN_TYPES_FUNC_KERN_SHAPE_INT_H
#define CAIRN_TYPES_FUNC_KERN_SHAPE_INT_H

#include <math.h>

#include "types/func/kern_row.h"
#include "types/type/module/geometry.h"

static inline struct shape shape_at(const struct kern_row *r, uint32_t arg)
{
    return shape_of(r->call->info->args[arg], &r->arg[arg].u.bytes);
}

/* Returns the length of the vector (x, y). The formula reproduces PostgreSQL's result to the last
 * digit, which hypot does not. */
static inline double length_of(double x, double y)
{
    double longer = fmax(fabs(x), fabs(y)), ratio = fmin(fabs(x), fabs(y)) / longer;
    return isnormal(x) && isnormal(y) ? longer * sqrt(1 + ratio * ratio) : hypot(x, y);
}

static inline double apart(struct point a, struct point b)
{
    return length_of(a.x - b.x, a.y - b.y);
}

static inline bool is_at_most(double a, double b)
{
    return a <= b + SHAPE_EPSILON;
}

static inline bool is_near(double a, double b)
{
    return is_at_most(a, b) && is_at_most(b, a);
}

static inline double radius_of(const struct shape *s)
{
    return s->type == TYPE_CIRCLE ? shape_last(s) : 0;
}

/* The bounding box of a shape. */
struct extent {
    struct point high, low;
};

static inline struct extent extent_of(const struct shape *s)
{
    struct point first = shape_point(s, 0);
    double radius = radius_of(s);
    struct extent e = {{first.x + radius, first.y + radius}, {first.x - radius, first.y - radius}};
    for (size_t i = 1; i < shape_points(s) && !compute_byte(i); i++) {
        struct point p = shape_point(s, i);
        e = (struct extent){{fmax(e.high.x, p.x), fmax(e.high.y, p.y)},
                            {fmin(e.low.x, p.x), fmin(e.low.y, p.y)}};
    }
    return e;
}

static inline struct point center_of(const struct shape *s)
{
    struct point sum = shape_point(s, 0);
    for (size_t i = 1; i < shape_points(s) && !compute_byte(i); i++)
        sum = (struct point){sum.x + shape_point(s, i).x, sum.y + shape_point(s, i).y};
    return (struct point){sum.x / (double)shape_points(s), sum.y / (double)shape_points(s)};
}

/* Returns the number of edges. Edge i runs from point i to the next point. In a closed shape, the
 * last edge returns to the first point. */
static inline size_t count_edges(const struct shape *s)
{
    bool closed = s->type == TYPE_POLYGON || (s->type == TYPE_PATH && shape_last(s));
    return shape_points(s) - !closed;
}

static inline struct point edge_end(const struct shape *s, size_t i)
{
    return shape_point(s, (i + 1) % shape_points(s));
}

/* Returns the area of a box, a circle or a closed path. */
static inline double area_of(const struct shape *s)
{
    struct extent e = extent_of(s);
    double twice = 0;
    if (s->type != TYPE_PATH)
        return s->type == TYPE_BOX ? (e.high.x - e.low.x) * (e.high.y - e.low.y)
                                   : radius_of(s) * radius_of(s) * M_PI;
    for (size_t i = 0; i < count_edges(s) && !compute_byte(i); i++)
        twice += shape_point(s, i).x * edge_end(s, i).y - shape_point(s, i).y * edge_end(s, i).x;
    return fabs(twice) / 2;
}

static inline double apart_from_edges(const struct shape *s, struct point p)
{
    double least = apart(shape_point(s, 0), p);
    for (size_t i = 0; i < count_edges(s) && !compute_byte(i); i++) {
        struct point a = shape_point(s, i), b = edge_end(s, i), along = {b.x - a.x, b.y - a.y};
        double part = ((p.x - a.x) * along.x + (p.y - a.y) * along.y) /
                      (along.x * along.x + along.y * along.y);
        part = fmin(fmax(part, 0), 1);
        least = fmin(least, apart((struct point){a.x + part * along.x, a.y + part * along.y}, p));
    }
    return least;
}

/* Returns true if the polygon contains point `p`, using the winding number. */
static inline bool encloses(const struct shape *polygon, struct point p)
{
    int64_t turns = 0;
    for (size_t i = 0; i < count_edges(polygon) && !compute_byte(i); i++) {
        struct point a = shape_point(polygon, i), b = edge_end(polygon, i);
        double side = (b.x - a.x) * (p.y - a.y) - (p.x - a.x) * (b.y - a.y);
        turns += (a.y <= p.y && b.y > p.y && side > 0) - (a.y > p.y && b.y <= p.y && side < 0);
    }
    return turns != 0;
}

/* Returns the distance from `point` to the closest point of `s`, as found by the ## operator. `s`
 * must be a line or a shape with edges. */
double shape_gap_to_point(const struct shape *s, const struct shape *point);

#endif
