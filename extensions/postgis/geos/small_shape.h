/* small_shape.h: answers frequent questions that cost less than a call of a helper process.
 *
 * An answer has exactly the bytes that GEOS would give. These functions therefore decline a shape
 * that GEOS might refuse, and every case in which its algorithms or versions could disagree. They
 * then return false, and leave *out unchanged. They do not yield.
 */
#ifndef CAIRN_EXTENSIONS_POSTGIS_GEOS_SMALL_SHAPE_H
#define CAIRN_EXTENSIONS_POSTGIS_GEOS_SMALL_SHAPE_H

#include "extensions/postgis/shape/shape.h"

/* The caller must not pass a shape whose stored form is longer. */
enum { SMALL_SHAPE_BYTES_MAX = 4096 };
enum { SMALL_SHAPE_SEGMENTS_MAX = 32 };

/* Finds the X and Y of the centroid of a single polygon. */
bool small_shape_find_centroid(const struct geom *g, double out[2]);
/* Sets the coordinates of the ring of a point's round buffer, which has 4 * quarter_segments + 1
 * vertices. It declines more than SMALL_SHAPE_SEGMENTS_MAX segments. */
bool small_shape_draw_circle(const double center[2], double radius, int32_t quarter_segments,
                             double *out);
/* Returns true only for a valid shape. It declines polygons with holes, and collections. */
bool small_shape_prove_valid(const struct geom *g);
/* Returns whether a stored shape is a rectangle whose sides are parallel to the axes. */
bool small_shape_is_box(const struct bytes_view *stored, const struct geom_header *header);
/* Finds out whether a shape has a point in common with such a rectangle. */
bool small_shape_test_box(const struct geom *g, const struct geom_bounds *box, bool *out);

#endif
