/* globe.h: lengths and areas on a spheroid or on a sphere. */
#ifndef CAIRN_EXTENSIONS_POSTGIS_SPHERE_GLOBE_H
#define CAIRN_EXTENSIONS_POSTGIS_SPHERE_GLOBE_H

#include "extensions/postgis/projection/proj_library.h"
#include "extensions/postgis/projection/reference_system.h"
#include "extensions/postgis/sphere/arc.h"

enum { TYPE_SPHEROID = 7898 };

struct globe {
    struct spheroid spheroid;
    const struct proj_library *library; /* It is NULL until globe_load. */
    struct geod_geodesic geodesic;
};

/* Returns the mean radius. */
static inline double spheroid_radius(struct spheroid s)
{
    return (2 * s.axis + s.axis * (1 - s.flattening)) / 3;
}
/* Returns the spheroid in a value of the type spheroid. */
struct spheroid spheroid_load(const struct bytes_view *value);

/* Prepares the spheroid of a geography's SRID, or else the sphere of its mean radius. */
MUST_CHECK int globe_init(struct globe *globe, int32_t srid, bool use_spheroid, struct err *err);
/* Loads the geodesic routines, unless that has been done. It may wait for a worker thread. */
MUST_CHECK int globe_load(struct globe *globe, struct err *err);
/* Computes the distance between two places, in meters. A sphere needs no library. */
MUST_CHECK int globe_distance(struct globe *globe, const double *a, const double *b, double *out,
                              struct err *err);

#endif
