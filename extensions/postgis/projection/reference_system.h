/* reference_system.h: what an SRID means. Nothing here needs PROJ at run time. */
#ifndef CAIRN_EXTENSIONS_POSTGIS_PROJECTION_REFERENCE_SYSTEM_H
#define CAIRN_EXTENSIONS_POSTGIS_PROJECTION_REFERENCE_SYSTEM_H

#include "extensions/postgis/shape/shape.h"

struct spheroid {
    double axis; /* The radius of the equator, in meters. */
    double flattening;
};
#define SPHEROID_WGS84 ((struct spheroid){6378137, 1 / 298.257223563})

/* Separates the alternative definitions of one system. */
#define REFERENCE_SYSTEM_SEPARATOR "\x1f"

/* Returns the spheroid of a built-in system of longitudes and latitudes. SRID 0 means WGS 84. Fails
 * with invalid_parameter_value (22023) for other built-in systems, and with internal_error (XX000)
 * for all other SRIDs, as PostGIS does. */
MUST_CHECK int geography_find_spheroid(int32_t srid, struct spheroid *out, struct err *err);
/* Finds out whether the authority of a system puts the latitude or northing first. Returns false if
 * the system is not built in. */
bool reference_system_find_axes(int32_t srid, bool *is_north_first);
/* Sets *out to the definitions of a system for PROJ. `user_systems` is the result of
 * _postgis_user_systems(), or NULL. Fails with internal_error (XX000) if there is no such SRID. */
MUST_CHECK int reference_system_define(int32_t srid, const struct bytes_view *user_systems,
                                       struct arena *arena, const char **out, struct err *err);

#endif
