/* edit.h: changes to a shape in memory. All of them work in place and may yield. */
#ifndef CAIRN_EXTENSIONS_POSTGIS_PLANAR_EDIT_H
#define CAIRN_EXTENSIONS_POSTGIS_PLANAR_EDIT_H

#include "extensions/postgis/shape/shape.h"

/* Reverses the vertices of every line string and ring. */
void planar_reverse(struct geom *g);
/* Gives the exterior rings this direction, and the holes the other one. */
void planar_orient(struct geom *g, bool is_clockwise);
/* Multiplies x, y and z by the matrix, and adds its last column. */
void planar_affine(struct geom *g, const double matrix[3][4]);
/* Removes the empty parts of a collection, or the rings of a polygon that are too short. */
void planar_drop_collapsed(struct geom *g);
/* Rounds x, y, z and m to a grid, as ST_SnapToGrid does. A size of zero leaves that coordinate as
 * it is. Repeated vertices and collapsed parts are removed. */
void planar_snap(struct geom *g, const double origin[4], const double size[4]);
/* Applies the algorithm of Douglas and Peucker, as ST_Simplify does. A shape that collapses becomes
 * empty unless `keeps_collapsed`. Fails if the statement is canceled or out of memory. */
MUST_CHECK int planar_simplify(struct geom *g, double tolerance, bool keeps_collapsed,
                               struct arena *arena, struct err *err);
/* Removes repeated vertices and points, as ST_RemoveRepeatedPoints does. Fails as planar_simplify
 * does. */
MUST_CHECK int planar_remove_repeated(struct geom *g, double tolerance, struct arena *arena,
                                      struct err *err);
/* Sets *out to a multi shape of all non-empty points, line strings or polygons in `g`, with which
 * it shares its coordinates. Fails as geom_make does. */
MUST_CHECK int planar_extract(const struct geom *g, enum geom_kind kind, struct arena *arena,
                              struct geom *out, struct err *err);
/* Gives the shape these dimensions, and new coordinates the values z and m. Fails as geom_make
 * does. */
MUST_CHECK int planar_force(struct geom *g, bool has_z, bool has_m, double z, double m,
                            struct arena *arena, struct err *err);

#endif
