/* geojson.h: converts between GeoJSON (RFC 7946) and the hexadecimal EWKB of the type geometry.
 *
 * The client converts in both directions, so every coordinate keeps its exact value, and what
 * GeoJSON cannot express is refused instead of dropped. Rings keep their direction.
 */
#ifndef CAIRN_CLIENT_FILES_GEOJSON_H
#define CAIRN_CLIENT_FILES_GEOJSON_H

#include "client/files/source.h"

enum { GEOJSON_SRID = 4326, GEOJSON_RECORD_SEPARATOR = 0x1e };

/* The members of an object that GeoJSON defines. Absent and null ones have no text. */
struct geojson_object {
    struct field type, id, crs, properties, geometry, coordinates, geometries;
};

struct geojson_shape {
    const char *kind; /* A static name, such as "Point". */
    int dimensions;   /* 2, 3 or 4. */
};

/* Returns true if the value is the JSON string of exactly this text. */
bool geojson_is(struct field value, const char *text);
/* Returns false unless the value is an object in which none of those members occurs twice. */
bool geojson_split(struct field value, struct geojson_object *out);
/* Returns the SRID that the value of a "crs" member names, or 0 if it is no EPSG code. */
int geojson_read_crs(struct field crs);
/* Appends a geometry as EWKB. Returns NULL, or what is wrong with the geometry. */
const char *geojson_to_ewkb(const struct geojson_object *geometry, int srid,
                            struct geojson_shape *shape, struct buf *out);
/* Appends EWKB as a geometry. Fails unless it has the SRID 4326, finite coordinates and no M. */
MUST_CHECK int geojson_from_ewkb(struct field hex, struct buf *out, struct err *err);
/* Appends a Feature. `row` is a JSON object whose first member is the EWKB or null. The others
 * become properties, and "id" also becomes the feature's ID. Fails as geojson_from_ewkb does. */
MUST_CHECK int geojson_put_feature(struct field row, struct buf *out, struct err *err);

#endif
