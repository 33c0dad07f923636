/* tile.c: encodes the shapes and the property values of features. */
#include "extensions/postgis/tile/tile.h"

#include <math.h>

#include "types/type/jsonb.h"
#include "types/type/numeric/numeric.h"

enum { COMMAND_MOVE = 1, COMMAND_LINE = 2, COMMAND_CLOSE = 7 };

struct pen {
    struct buf commands;
    int64_t position[2];
};

static void put_command(struct pen *pen, uint32_t command, uint64_t count)
{
    buf_put_varint(&pen->commands, count << 3 | command);
}

static int put_vertex(struct pen *pen, const double *vertex, struct err *err)
{
    for (int k = 0; k < 2; k++) {
        double step = trunc(vertex[k]) - (double)pen->position[k];
        if (!(fabs(vertex[k]) <= INT32_MAX && fabs(step) <= INT32_MAX)) {
            err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE,
                    "the coordinate %g is out of range for a vector tile", vertex[k]);
            return err_hint(err, "Transform and clip the geometry with ST_AsMVTGeom.");
        }
        pen->position[k] += (int64_t)step;
        buf_put_varint(&pen->commands, zigzag((int64_t)step));
    }
    return compute_check(1, err);
}

static int put_path(struct pen *pen, const struct geom *g, bool is_ring, struct err *err)
{
    uint32_t count = g->count - (is_ring && g->count > 1);
    for (uint32_t i = 0; i < count; i++) {
        if (geom_has_parts(g)) {
            if (put_path(pen, &g->parts[i], g->kind == GEOM_POLYGON, err))
                return err->code;
            continue;
        }
        if (g->kind == GEOM_LINESTRING && i < 2)
            put_command(pen, i ? COMMAND_LINE : COMMAND_MOVE, i ? count - 1 : 1);
        if (put_vertex(pen, geom_vertex(g, i), err))
            return err->code;
    }
    if (is_ring && count)
        put_command(pen, COMMAND_CLOSE, 1);
    return 0;
}

int tile_put_geometry(const struct geom *g, struct buf *out, struct err *err)
{
    if (g->kind == GEOM_COLLECTION)
        return err_set(err, ERR_INTERNAL_ERROR,
                       "a feature of a vector tile cannot be a GeometryCollection");
    struct pen pen = {compute_buf()};
    /* The types of features have the numbers of the three single kinds. */
    uint32_t type = g->kind > GEOM_POLYGON ? g->kind - GEOM_POLYGON : g->kind;
    if (type == GEOM_POINT)
        put_command(&pen, COMMAND_MOVE, geom_count_vertices(g));
    int rc = put_path(&pen, g, false, err);
    tile_put_number(out, FEATURE_TYPE, type);
    tile_put_bytes(out, FEATURE_GEOMETRY, pen.commands.data, pen.commands.len);
    buf_done(&pen.commands);
    return rc;
}

static void put_integer(int64_t value, struct buf *out)
{
    tile_put_number(out, value < 0 ? VALUE_SIGNED : VALUE_UNSIGNED,
                    value < 0 ? zigzag(value) : (uint64_t)value);
}

static void put_double(double value, struct buf *out)
{
    tile_put_tag(out, VALUE_DOUBLE, WIRE_FIXED64);
    buf_put(out, &value, sizeof value);
}

void tile_put_json_value(const struct jsonb *scalar, struct arena *scratch, struct buf *out)
{
    enum json_event kind = jsonb_kind(*scalar);
    if (kind == JSON_TRUE || kind == JSON_FALSE) {
        tile_put_number(out, VALUE_BOOL, kind == JSON_TRUE);
        return;
    }
    if (kind == JSON_STRING) {
        tile_put_bytes(out, VALUE_STRING, scalar->at + 1, scalar->len - 1); /* See jsonb.h. */
        return;
    }
    struct datum d = jsonb_scalar(*scalar);
    struct numeric number;
    int64_t whole;
    numeric_open(&d, scratch, &number);
    double value = numeric_to_f64(&number);
    if (numeric_to_i64(&number, &whole) && (double)whole == value)
        put_integer(whole, out);
    else
        put_double(value, out);
}

int tile_put_value(const struct type_env *env, uint32_t type, const struct datum *value,
                   struct buf *out, struct err *err)
{
    int rc = 0;
    if (type == TYPE_BOOL) {
        tile_put_number(out, VALUE_BOOL, value->u.b);
    } else if (tile_is_integer(type)) {
        put_integer(tile_integer(type, value), out);
    } else if (type == TYPE_FLOAT4) {
        tile_put_tag(out, VALUE_FLOAT, WIRE_FIXED32);
        buf_put(out, &value->u.f32, sizeof value->u.f32);
    } else if (type == TYPE_FLOAT8) {
        put_double(value->u.f64, out);
    } else {
        struct buf text = compute_buf();
        rc = type_out(env, type, value, &text, err);
        tile_put_bytes(out, VALUE_STRING, text.data, text.len);
        buf_done(&text);
    }
    return rc;
}
