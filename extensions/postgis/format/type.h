/* type.h: the rules that make a shape a value of the type geometry or geography. */
#ifndef CAIRN_EXTENSIONS_POSTGIS_FORMAT_TYPE_H
#define CAIRN_EXTENSIONS_POSTGIS_FORMAT_TYPE_H

#include "extensions/postgis/format/format.h"
#include "types/type/type_module.h"

extern const struct type_modifier geom_modifier;

/* Stores a shape as a value of either type. A geography first gets its default SRID, and its
 * coordinates are moved into the range of longitudes and latitudes. */
MUST_CHECK int geom_store_as(uint32_t type, struct geom *g, struct arena *arena, struct datum *out,
                             struct err *err);

/* Loads an argument that is a geometry, a geography, or the text of a geometry. */
MUST_CHECK int format_argument(struct kern_row *r, uint32_t arg, struct geom *out, struct err *err);

/* Appends a geometry as GeoJSON, as the cast to json does. */
MUST_CHECK int geom_put_json(const struct datum *value, struct buf *out, struct err *err);

/* The order of both types. Only values with the same bytes are equal. */
int geom_compare(const struct bytes_view *a, const struct bytes_view *b);
void geom_append_key(const struct bytes_view *value, struct buf *out);

#endif
