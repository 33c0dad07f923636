/* segment.h: the closest points of single edges and faces, for distance.c. */
#ifndef CAIRN_EXTENSIONS_POSTGIS_PLANAR_SEGMENT_H
#define CAIRN_EXTENSIONS_POSTGIS_PLANAR_SEGMENT_H

#include "extensions/postgis/planar/measure.h"

struct position {
    double at[3]; /* Z is zero in two dimensions. */
};

struct segment {
    struct position from, to;
};

/* The plane of a polygon's exterior ring, and that ring's bounds. */
struct plane {
    struct position center, normal, low, high;
};

struct planar_gap gap_between(struct position a, struct position b);
struct planar_gap gap_reversed(struct planar_gap gap);
struct planar_gap segment_gap(const struct segment *a, const struct segment *b, bool is_3d);

/* The polygon must have Z, and vertices in its exterior ring. */
void plane_fit(const struct geom *polygon, struct plane *out);
/* Returns the closest points of an edge and the interior of a polygon. The distance is infinite if
 * it exceeds `limit`, or if the polygon's closest point is on a ring. It may yield. */
struct planar_gap face_gap(const struct segment *edge, const struct geom *polygon,
                           const struct plane *plane, double limit);

/* Returns whether the ray from `p` along axis x crosses the edge from `a` to `b`. */
static inline bool ray_crosses(const double *p, const double *a, const double *b, int x, int y)
{
    if ((a[y] > p[y]) == (b[y] > p[y]) || (p[x] > a[x] && p[x] > b[x]))
        return false;
    double side = (b[x] - a[x]) * (p[y] - a[y]) - (p[x] - a[x]) * (b[y] - a[y]);
    return b[y] > a[y] ? side > 0 : side < 0;
}

#endif
