/* sphere_bounds.c: bounds arcs and distances with polynomials, without the math library. */
#include "extensions/postgis/sphere/sphere_bounds.h"

#include <math.h>

#define RADIANS (M_PI / 180)
/* This many degrees, about 1 cm, cover rounding errors and the tolerance of the predicates. */
#define MARGIN 1e-7

static const struct sphere_bounds WORLD = {1, {{-180, -90, 180, 90}}};

static double lesser(double a, double b)
{
    return a < b ? a : b;
}

static double greater(double a, double b)
{
    return a > b ? a : b;
}

static bool is_in_range(double longitude, double latitude)
{
    return longitude >= -180 && longitude <= 180 && latitude >= -90 && latitude <= 90;
}

/* Returns a latitude that no arc exceeds whose ends are at most at `latitude` and `span` degrees of
 * longitude apart. The highest such arc has tan(top) = tan(latitude) / cos(span / 2), so it rises
 * by at most sin(latitude) * cos(latitude) * (1 / cos(span / 2) - 1) radians. */
static double bound_arc(double latitude, double span)
{
    if (latitude <= 0)
        return latitude;
    double half = span / 2 * RADIANS, cosine = 1 - half * half / 2;
    if (cosine < 0.01)
        return 90;
    double slope = lesser(0.5 / RADIANS, lesser(latitude, 90 - latitude));
    return lesser(90, latitude + slope * (1 / cosine - 1));
}

/* Widens the box of a ring to its interior, which is the smaller of its two sides. */
static void add_interior(struct geom_bounds *b, bool may_circle_pole)
{
    if (may_circle_pole) {
        *b = (struct geom_bounds){-180, b->y_min > 0 ? b->y_min : -90, 180,
                                  b->y_max < 0 ? b->y_max : 90};
        return;
    }
    /* The side without the poles is the smaller one if its box is less than a hemisphere. */
    if ((b->x_max - b->x_min) * lesser(2, (b->y_max - b->y_min) * RADIANS) >= 359)
        *b = WORLD.boxes[0];
}

/* Returns the box of a list of vertices. Its longitudes continue beyond the antimeridian. */
static struct geom_bounds bound_vertices(const struct geom *g, bool is_ring)
{
    const double *from = geom_vertex(g, 0);
    struct geom_bounds b = {from[0], from[1], from[0], from[1]};
    double turns = 0;
    bool meets_pole = false;
    for (uint32_t i = 0; i < g->count + is_ring; i++) {
        (void)compute_byte(i);
        const double *to = geom_vertex(g, i % g->count);
        if (!is_in_range(to[0], to[1]))
            return WORLD.boxes[0];
        double step = to[0] - from[0], turn = step > 180 ? -360 : step < -180 ? 360 : 0;
        double span = greater(step + turn, -(step + turn));
        turns += turn;
        b.x_min = lesser(b.x_min, to[0] + turns);
        b.x_max = greater(b.x_max, to[0] + turns);
        b.y_min = lesser(b.y_min, -bound_arc(-lesser(from[1], to[1]), span));
        b.y_max = greater(b.y_max, bound_arc(greater(from[1], to[1]), span));
        meets_pole |= span > 180 - MARGIN || to[1] > 90 - MARGIN || to[1] < MARGIN - 90;
        from = to;
    }
    if (is_ring)
        add_interior(&b, meets_pole || turns != 0);
    return b;
}

/* The union of boxes is kept twice, with western edges from -180 and from 0. One of the two is
 * narrow for parts on both sides of the antimeridian, and the other for the prime meridian. */
static void add_shape(const struct geom *g, bool is_ring, struct geom_bounds unions[2])
{
    for (uint32_t i = 0; geom_has_parts(g) && i < g->count; i++) {
        (void)compute_byte(i);
        add_shape(&g->parts[i], g->kind == GEOM_POLYGON, unions);
    }
    if (geom_has_parts(g) || !g->count)
        return;
    struct geom_bounds b = bound_vertices(g, is_ring);
    for (int i = 0; i < 2; i++) {
        double shift = b.x_min < (i ? 0 : -180) ? 360 : 0;
        unions[i] = (struct geom_bounds){
            lesser(unions[i].x_min, b.x_min + shift), lesser(unions[i].y_min, b.y_min),
            greater(unions[i].x_max, b.x_max + shift), greater(unions[i].y_max, b.y_max)};
    }
}

static struct sphere_bounds split_at_antimeridian(struct geom_bounds b)
{
    if (b.x_max - b.x_min >= 360)
        return (struct sphere_bounds){1, {{-180, b.y_min, 180, b.y_max}}};
    while (b.x_min < -180 || b.x_min > 180) {
        double shift = b.x_min < 0 ? 360 : -360;
        b.x_min += shift;
        b.x_max += shift;
    }
    if (b.x_max <= 180)
        return (struct sphere_bounds){1, {b}};
    return (struct sphere_bounds){
        2, {{b.x_min, b.y_min, 180, b.y_max}, {-180, b.y_min, b.x_max - 360, b.y_max}}};
}

struct sphere_bounds sphere_bounds_of_point(double longitude, double latitude)
{
    if (!is_in_range(longitude, latitude))
        return WORLD;
    return (struct sphere_bounds){1, {{longitude, latitude, longitude, latitude}}};
}

struct sphere_bounds sphere_bounds_find(const struct geom *g)
{
    if (g->kind == GEOM_POINT && g->count)
        return sphere_bounds_of_point(g->coordinates[0], g->coordinates[1]);
    const struct geom_bounds none = {INFINITY, INFINITY, -INFINITY, -INFINITY};
    struct geom_bounds unions[2] = {none, none};
    add_shape(g, false, unions);
    if (unions[0].y_min > unions[0].y_max)
        return (struct sphere_bounds){0};
    bool is_second_narrower =
        unions[1].x_max - unions[1].x_min + MARGIN < unions[0].x_max - unions[0].x_min;
    return split_at_antimeridian(unions[is_second_narrower]);
}

struct sphere_bounds sphere_bounds_expand(const struct sphere_bounds *bounds, double meters)
{
    if (!bounds->count)
        return *bounds;
    double degrees = (meters < 0 ? 0 : meters) / SPHERE_RADIUS_MIN / RADIANS + MARGIN;
    if (!(degrees < 180))
        return WORLD;
    struct geom_bounds b = bounds->boxes[0];
    if (bounds->count == 2)
        b.x_max = bounds->boxes[1].x_max + 360;
    b.y_min = greater(-90, b.y_min - degrees);
    b.y_max = lesser(90, b.y_max + degrees);
    /* This part of the sine's series is at most the radius of the shortest parallel in the box. */
    double x = (90 - greater(b.y_max, -b.y_min)) * RADIANS;
    double radius = x * (1 - x * x / 6 * (1 - x * x / 20 * (1 - x * x / 42)));
    double widening = degrees < 180 * radius ? degrees / radius : 360;
    b.x_min -= widening;
    b.x_max += widening;
    return split_at_antimeridian(b);
}
