/* measure.h: areas, lengths and distances in the plane. All of them may yield. */
#ifndef CAIRN_EXTENSIONS_POSTGIS_PLANAR_MEASURE_H
#define CAIRN_EXTENSIONS_POSTGIS_PLANAR_MEASURE_H

#include "extensions/postgis/shape/shape.h"

/* Returns the area of a closed ring, which is positive if the ring runs counterclockwise. */
double planar_ring_area(const struct geom *ring);
double planar_area(const struct geom *g);
/* Returns the length of the line strings. Z counts if `is_3d` and the shape has it. */
double planar_length(const struct geom *g, bool is_3d);
/* Returns the length of the rings of the polygons. Z counts if `is_3d` and the shape has it. */
double planar_perimeter(const struct geom *g, bool is_3d);
/* Returns 0 for points, 1 for lines, 2 for polygons, and the maximum for a collection. */
int planar_dimension(const struct geom *g);

struct planar_gap {
    double distance;   /* It is infinite if a shape is empty. */
    double a[3], b[3]; /* The x, y and z of the point on each shape. */
};

/* Finds the closest points of two shapes. The search may end at the first distance that is at most
 * `enough`. Z counts if `is_3d`, for which both shapes must have it. Fails if the statement is
 * canceled or out of memory. */
MUST_CHECK int planar_closest(const struct geom *a, const struct geom *b, bool is_3d, double enough,
                              struct arena *arena, struct planar_gap *out, struct err *err);
/* Finds the farthest vertices of two shapes, and fails as planar_closest does. The distance is
 * negative if a shape is empty. */
MUST_CHECK int planar_farthest(const struct geom *a, const struct geom *b, bool is_3d,
                               struct arena *arena, struct planar_gap *out, struct err *err);

#endif
