/* polyline.h: Google's encoded polyline format.
 *
 * Each vertex is its latitude and its longitude, scaled to integers, as differences from the vertex
 * before. A number is zigzag-encoded and written in groups of five bits, the lowest first. A
 * character is 63 plus a group, plus 32 if another group follows.
 */
#ifndef CAIRN_EXTENSIONS_POSTGIS_LINE_POLYLINE_H
#define CAIRN_EXTENSIONS_POSTGIS_LINE_POLYLINE_H

#include "extensions/postgis/shape/shape.h"

/* Reads a line string without repeated vertices, and divides its numbers by `scale`. Fails with
 * invalid_text_representation (22P02), or as geom_make does. */
MUST_CHECK int polyline_read(const uint8_t *text, uint32_t len, double scale, struct arena *arena,
                             struct geom *out, struct err *err);

#endif
