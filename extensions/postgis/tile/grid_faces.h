/* grid_faces.h: makes valid polygons from the faces of a graph (grid_graph.h).
 *
 * Each edge separates a filled face from an empty one, and the unbounded face is empty. Every
 * filled face becomes one polygon, whose interior is therefore connected. A boundary that passes a
 * vertex twice is cut there into two rings, so that no ring touches itself.
 */
#ifndef CAIRN_EXTENSIONS_POSTGIS_TILE_GRID_FACES_H
#define CAIRN_EXTENSIONS_POSTGIS_TILE_GRID_FACES_H

#include "extensions/postgis/tile/grid_graph.h"

/* Sets *out to a multipolygon without an SRID, which may be empty. Its exterior rings have a
 * positive area, and its holes a negative one. Fails as form_zeros does. */
MUST_CHECK int grid_faces_extract(const struct grid_graph *graph, struct arena *arena,
                                  struct geom *out, struct err *err);

#endif
