/* locate.h: finds out whether a point is in a stored polygon or multipolygon.
 *
 * The code counts the edges of each ring that cross a ray from the point to the right. It reads the
 * stored bytes in place, allocates nothing, and decides on which side of an edge the point is with
 * exact arithmetic. An edge index divides the shape's height into bands and lists the edges that
 * touch each band, so that only the edges of one band are read. It never changes the answer.
 */
#ifndef CAIRN_EXTENSIONS_POSTGIS_GEOS_LOCATE_H
#define CAIRN_EXTENSIONS_POSTGIS_GEOS_LOCATE_H

#include "extensions/postgis/shape/shape.h"

enum location {
    LOCATION_EXTERIOR,
    LOCATION_BOUNDARY,
    LOCATION_INTERIOR,
    LOCATION_UNKNOWN, /* The numbers are too large or too small for exact products. */
};

struct edge_index;

/* The shape must not be empty. `index` is NULL, or was built from equal bytes. It may yield. */
enum location locate_point(const struct bytes_view *stored, const struct geom_header *header,
                           const struct edge_index *index, double x, double y);
/* Returns NULL if the shape has no finite height or the memory is refused. It may yield. */
struct edge_index *edge_index_build(const struct bytes_view *stored,
                                    const struct geom_header *header, struct arena *arena);

#endif
