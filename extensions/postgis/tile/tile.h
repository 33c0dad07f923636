/* tile.h: the parts of a Mapbox Vector Tile, version 2.1, which is a message of Protocol Buffers.
 *
 *     Tile    := 3 Layer
 *     Layer   := 1 name, 2 Feature..., 3 key..., 4 Value..., 5 extent, 15 version
 *     Feature := 1 id, 2 packed pairs of a key's and a value's index, 3 type, 4 packed commands
 *     Value   := 1 string | 2 float | 3 double | 5 unsigned integer | 6 signed integer | 7 boolean
 */
#ifndef CAIRN_EXTENSIONS_POSTGIS_TILE_TILE_H
#define CAIRN_EXTENSIONS_POSTGIS_TILE_TILE_H

#include "extensions/postgis/shape/shape.h"
#include "types/type/jsonb.h"

enum { TILE_EXTENT_DEFAULT = 4096, TILE_VERSION = 2, TILE_LAYER = 3 };
enum { LAYER_NAME = 1, LAYER_FEATURE, LAYER_KEY, LAYER_VALUE, LAYER_EXTENT, LAYER_VERSION = 15 };
enum { FEATURE_ID = 1, FEATURE_TAGS, FEATURE_TYPE, FEATURE_GEOMETRY };
enum { VALUE_STRING = 1, VALUE_FLOAT, VALUE_DOUBLE, VALUE_UNSIGNED = 5, VALUE_SIGNED, VALUE_BOOL };
enum { WIRE_VARINT, WIRE_FIXED64, WIRE_BYTES, WIRE_FIXED32 = 5 };

static inline void tile_put_tag(struct buf *out, uint32_t field, uint32_t wire)
{
    buf_put_varint(out, field << 3 | wire);
}
static inline void tile_put_number(struct buf *out, uint32_t field, uint64_t value)
{
    tile_put_tag(out, field, WIRE_VARINT);
    buf_put_varint(out, value);
}
static inline void tile_put_bytes(struct buf *out, uint32_t field, const void *data, size_t len)
{
    tile_put_tag(out, field, WIRE_BYTES);
    buf_put_varint(out, len);
    buf_put(out, data, len);
}

static inline bool tile_is_integer(uint32_t type)
{
    return type == TYPE_INT2 || type == TYPE_INT4 || type == TYPE_INT8;
}
static inline int64_t tile_integer(uint32_t type, const struct datum *value)
{
    return type == TYPE_INT2 ? value->u.i16 : type == TYPE_INT4 ? value->u.i32 : value->u.i64;
}

/* Appends the type and the commands of a Feature. Coordinates are truncated to integers, and empty
 * parts are left out. Fails for a collection, and with numeric_value_out_of_range (22003) if a
 * coordinate or a step needs more than 32 bits. */
MUST_CHECK int tile_put_geometry(const struct geom *g, struct buf *out, struct err *err);
/* Appends the Value for a jsonb scalar other than null. */
void tile_put_json_value(const struct jsonb *scalar, struct arena *scratch, struct buf *out);
/* Appends the Value for a SQL value that is not NULL. Fails as the type's output function does. */
MUST_CHECK int tile_put_value(const struct type_env *env, uint32_t type, const struct datum *value,
                              struct buf *out, struct err *err);

#endif
