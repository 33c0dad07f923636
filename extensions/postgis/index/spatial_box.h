/* spatial_box.h: the bounding boxes on which the operators and the index keys rest.
 *
 * The box of a geography is geocentric: it contains the shape on the unit sphere in three
 * dimensions. The poles and the antimeridian are therefore places like any other. Index keys depend
 * on that box, so it is computed without libm, and its results must never change.
 */
#ifndef CAIRN_EXTENSIONS_POSTGIS_INDEX_SPATIAL_BOX_H
#define CAIRN_EXTENSIONS_POSTGIS_INDEX_SPATIAL_BOX_H

#include "extensions/postgis/shape/shape.h"
#include "types/index/grid.h"

/* No spheroid of a geography has a smaller radius of curvature, in meters. */
#define SPHERE_RADIUS_MIN 6.3e6

/* Returns the box of a geography that is not empty. */
struct grid_box spatial_box_of_shape(const struct geom *g);
/* Sets *out to the box of a stored geography with its arcs and interiors, unless it is empty. */
MUST_CHECK int spatial_box_of_geography(const struct bytes_view *stored, struct arena *arena,
                                        struct grid_box *out, bool *is_empty, struct err *err);

#endif
