/* tile_clip.h: clips shapes with integer coordinates to a square, in linear time. */
#ifndef CAIRN_EXTENSIONS_POSTGIS_TILE_TILE_CLIP_H
#define CAIRN_EXTENSIONS_POSTGIS_TILE_TILE_CLIP_H

#include "extensions/postgis/shape/shape.h"

/* Keeps the points of a multipoint that are in the interior of the square. */
void tile_clip_points(struct geom *points, struct geom_bounds square);
/* Keeps the stretches of a multiline in two dimensions that run through the interior of the square.
 * New ends are rounded. Fails as geom_make does. */
MUST_CHECK int tile_clip_lines(struct geom *lines, struct geom_bounds square, struct arena *arena,
                               struct err *err);
/* Clips each ring of a multipolygon in two dimensions, and truncates the new vertices. A ring may
 * then be open or empty, and rings may overlap on the sides of the square. They are therefore fit
 * only for grid_graph_build. Fails as geom_make does. */
MUST_CHECK int tile_clip_rings(struct geom *polygons, struct geom_bounds square,
                               struct arena *arena, struct err *err);

#endif
