/* sphere_bounds.h: boxes in longitude and latitude around a geography.
 *
 * Invariants:
 * 1. If two shapes are at most d meters apart, on the sphere or on the spheroid, then a box of
 *    sphere_bounds_find(a) overlaps or touches a box of sphere_bounds_expand(b, d). A search must
 *    expand its shape even if d is 0, because one place can have several longitudes.
 * 2. The boxes are the same on every machine, so index keys may depend on them. The code uses only
 *    the four basic operations. Its results must never change.
 */
#ifndef CAIRN_EXTENSIONS_POSTGIS_SPHERE_SPHERE_BOUNDS_H
#define CAIRN_EXTENSIONS_POSTGIS_SPHERE_SPHERE_BOUNDS_H

#include "extensions/postgis/shape/shape.h"

/* No spheroid of a geography has a smaller radius of curvature, in meters. */
#define SPHERE_RADIUS_MIN 6.3e6

/* The boxes are in degrees, within -180 to 180 and -90 to 90. An empty shape has none. There are
 * two if the shape crosses the antimeridian, and then the first ends at 180. */
struct sphere_bounds {
    uint32_t count;
    struct geom_bounds boxes[2];
};

/* Returns boxes that contain the shape with its arcs and interiors. The box of a point is the
 * point. A shape with a coordinate that is out of range or NaN gets the whole world. */
struct sphere_bounds sphere_bounds_find(const struct geom *g);
/* Returns the result of sphere_bounds_find for a point. */
struct sphere_bounds sphere_bounds_of_point(double longitude, double latitude);
/* Returns boxes that contain every place within `meters` of `bounds`. A negative distance counts as
 * 0, and NaN gives the whole world. */
struct sphere_bounds sphere_bounds_expand(const struct sphere_bounds *bounds, double meters);

#endif
