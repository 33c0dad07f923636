/* arc.h: points and arcs of great circles, as vectors on the unit sphere. */
#ifndef CAIRN_EXTENSIONS_POSTGIS_SPHERE_ARC_H
#define CAIRN_EXTENSIONS_POSTGIS_SPHERE_ARC_H

#include <math.h>
#include <stdint.h>

#define SPHERE_RADIANS (M_PI / 180)
/* Places within this many radians, or 0.3 micrometers, are the same. */
#define SPHERE_TOLERANCE 5e-14

struct unit {
    double x, y, z;
};

struct unit_box {
    struct unit low, high;
};

/* The shorter arc between two vertices. The ends of a point's arc are equal. */
struct arc {
    struct unit a, b;
    const double *from, *to; /* The longitude and latitude of the ends. */
    uint32_t polygon;        /* The number of its polygon, from 1, or 0 if it is not in a ring. */
    bool is_first;           /* It starts a point, a line or a ring. */
};

static inline double unit_dot(struct unit a, struct unit b)
{
    return a.x * b.x + a.y * b.y + a.z * b.z;
}
static inline struct unit unit_cross(struct unit a, struct unit b)
{
    return (struct unit){a.y * b.z - a.z * b.y, a.z * b.x - a.x * b.z, a.x * b.y - a.y * b.x};
}
/* Returns a + factor * b. */
static inline struct unit unit_add(struct unit a, double factor, struct unit b)
{
    return (struct unit){a.x + factor * b.x, a.y + factor * b.y, a.z + factor * b.z};
}
/* The zero vector stays as it is. */
static inline struct unit unit_normalize(struct unit a)
{
    double length = sqrt(unit_dot(a, a));
    return length > 0 ? (struct unit){a.x / length, a.y / length, a.z / length} : a;
}
static inline double unit_chord_squared(struct unit a, struct unit b)
{
    struct unit difference = unit_add(a, -1, b);
    return unit_dot(difference, difference);
}
/* Returns the pole to the left of the arc from a to b, or zero if the ends are equal. Unlike the
 * plain cross product, it is accurate for short arcs. */
static inline struct unit unit_pole(struct unit a, struct unit b)
{
    return unit_normalize(unit_cross(unit_add(a, 1, b), unit_add(b, -1, a)));
}

/* A place is a longitude and a latitude in degrees. */
struct unit unit_of_place(const double *place);
void unit_to_place(struct unit u, double *place);
/* Returns the angle between two places, in radians. */
double place_angle(const double *a, const double *b);

void unit_box_add(struct unit_box *box, struct unit u);
/* Returns the smallest box around the arc. */
struct unit_box arc_box(struct unit a, struct unit b);
/* Returns the squared distance between two boxes. */
double unit_box_gap(const struct unit_box *a, const struct unit_box *b);

/* Returns the point of the arc that is closest to `u`. */
struct unit arc_closest(const struct arc *arc, struct unit u);
/* Returns whether `b` crosses `a`, and sets *at if so. An end of `b` on the circle of `a` counts as
 * right of it, so the crossings of a ring have the correct parity. */
bool arc_crosses(const struct arc *a, const struct arc *b, struct unit *at);

#endif
