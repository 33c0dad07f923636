/* geojson.c: reads and writes GeoJSON geometries.
 *
 *     EWKB := u8 1, u32 kind and flags, [u32 SRID], body      in little-endian order
 *     body := coordinates                                     for a point; NaN if it is empty
 *           | u32 count, coordinates                          for a line string
 *           | u32 count, (u32 count, coordinates) x count     for a polygon
 *           | u32 count, EWKB x count                         for all other kinds
 */
#include "client/files/geojson.h"

#include <math.h>
#include <stdlib.h>

#include "base/json/json.h"
#include "client/files/spelling.h"

enum { POINT = 1, LINE, POLYGON, MULTIPOINT, MULTILINE, MULTIPOLYGON, COLLECTION };
enum { DEPTH_MAX = 32, DIMENSIONS_MAX = 4, SRID_MAX = 998999, KIND_MASK = 0xffff };
static const uint32_t FLAG_Z = 1U << 31, FLAG_M = 1U << 30, FLAG_SRID = 1U << 29;
static const char *const kinds[] = {
    "",           "Point",           "LineString",   "Polygon",
    "MultiPoint", "MultiLineString", "MultiPolygon", "GeometryCollection"};

/* ---- JSON ---- */

bool geojson_is(struct field value, const char *text)
{
    size_t len = strlen(text);
    return value.len == len + 2 && *value.text == '"' && !memcmp(value.text + 1, text, len);
}

bool geojson_split(struct field value, struct geojson_object *out)
{
    static const char *const names[] = {"type",     "id",          "crs",       "properties",
                                        "geometry", "coordinates", "geometries"};
    struct field *members[] = {&out->type,     &out->id,          &out->crs,       &out->properties,
                               &out->geometry, &out->coordinates, &out->geometries};
    struct json_split list = source_json_items(value, '{');
    *out = (struct geojson_object){0};
    for (struct field key, member;
         source_json_take(&list, &key) && source_json_take(&list, &member);)
        for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
            if (geojson_is(key, names[i]) && members[i]->text)
                return false;
            if (geojson_is(key, names[i]) && !spelling_is_one_of(member, "null|"))
                *members[i] = member;
        }
    return !list.is_bad;
}

int geojson_read_crs(struct field crs)
{
    struct geojson_object object;
    struct buf name = {0};
    if (!geojson_split(crs, &object))
        return 0;
    struct json_split list = source_json_items(object.properties, '{');
    for (struct field key, value; source_json_take(&list, &key) && source_json_take(&list, &value);)
        if (geojson_is(key, "name") && value.is_quoted &&
            !json_unquote(value.text, value.len, &name))
            buf_reset(&name);
    /* The forms are EPSG:3857, urn:ogc:def:crs:EPSG::3857 and a URL that ends in EPSG/0/3857. */
    const char *text = buf_text(&name), *last = text + name.len;
    while (last > text && last[-1] != ':' && last[-1] != '/')
        last--;
    long srid =
        strcasestr(text, "EPSG") && !last[strspn(last, "0123456789")] ? strtol(last, NULL, 10) : 0;
    if (strcmp(last, "CRS84") == 0)
        srid = GEOJSON_SRID;
    buf_done(&name);
    return srid > SRID_MAX ? 0 : (int)srid;
}

/* ---- from GeoJSON ---- */

struct encoder {
    struct buf *out;
    int dimensions; /* Those that are written. */
    int found;      /* Those of the first position, or 0. */
};

static const char malformed[] = "its coordinates do not have the structure of its type";

static void store_hex(uint8_t *to, uint64_t value, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++, value >>= 8) {
        to[2 * i] = (uint8_t)"0123456789ABCDEF"[value >> 4 & 15];
        to[2 * i + 1] = (uint8_t)"0123456789ABCDEF"[value & 15];
    }
}

static void put_hex(struct encoder *e, uint64_t value, size_t bytes)
{
    store_hex(buf_extend(e->out, 2 * bytes), value, bytes);
}

static void put_kind(struct encoder *e, uint32_t kind, int srid)
{
    kind |= (e->dimensions > 2 ? FLAG_Z : 0) | (e->dimensions > 3 ? FLAG_M : 0);
    put_hex(e, 1, 1);
    put_hex(e, kind | (srid ? FLAG_SRID : 0), sizeof kind);
    put_hex(e, (uint32_t)srid, srid ? sizeof kind : 0);
}

static const char *put_position(struct encoder *e, struct field value, bool may_be_empty)
{
    double numbers[DIMENSIONS_MAX] = {NAN, NAN, NAN, NAN};
    struct json_split list = source_json_items(value, '[');
    for (struct field number; source_json_take(&list, &number);) {
        char *end;
        double x = strtod(number.text, &end);
        if (*number.text == '[' || list.count > DIMENSIONS_MAX)
            return malformed;
        if (end != number.text + number.len || !isfinite(x))
            return "a coordinate is not a finite number";
        numbers[list.count - 1] = x;
    }
    if (list.is_bad || list.count == 1 || (!list.count && !may_be_empty))
        return malformed;
    if (!e->found)
        e->found = (int)list.count;
    if (list.count && (int)list.count != e->found)
        return "its positions have different numbers of coordinates";
    for (int i = 0; i < e->dimensions; i++)
        put_hex(e, load_le64(&numbers[i]), sizeof *numbers);
    return NULL;
}

static const char *put_geometry(struct encoder *e, const struct geojson_object *geometry, int srid,
                                int depth);

static const char *put_body(struct encoder *e, uint32_t kind, struct field value, int depth)
{
    if (kind == POINT)
        return put_position(e, value, true);
    struct json_split list = source_json_items(value, '[');
    struct geojson_object part;
    size_t count_at = e->out->len;
    const char *why = NULL;
    put_hex(e, 0, sizeof(uint32_t));
    for (struct field item; !why && source_json_take(&list, &item);) {
        if (kind == LINE) {
            why = put_position(e, item, false);
        } else if (kind == POLYGON) {
            why = put_body(e, LINE, item, depth);
        } else if (kind != COLLECTION) {
            put_kind(e, kind - POLYGON, 0);
            why = put_body(e, kind - POLYGON, item, depth);
        } else if (!geojson_split(item, &part) || part.crs.text) {
            why = "a part of its collection is not an object, or has its own \"crs\"";
        } else {
            why = put_geometry(e, &part, 0, depth + 1);
        }
    }
    store_hex(e->out->data + count_at, list.count, sizeof(uint32_t));
    return list.is_bad ? malformed : why;
}

/* Returns 0 for an unknown type. */
static uint32_t find_kind(struct field type)
{
    uint32_t kind = COLLECTION;
    while (kind && !geojson_is(type, kinds[kind]))
        kind--;
    return kind;
}

static const char *put_geometry(struct encoder *e, const struct geojson_object *geometry, int srid,
                                int depth)
{
    uint32_t kind = find_kind(geometry->type);
    if (!kind)
        return "its type is missing or unknown";
    if (depth > DEPTH_MAX)
        return "it is nested too deeply";
    put_kind(e, kind, srid);
    return put_body(e, kind, kind == COLLECTION ? geometry->geometries : geometry->coordinates,
                    depth);
}

const char *geojson_to_ewkb(const struct geojson_object *geometry, int srid,
                            struct geojson_shape *shape, struct buf *out)
{
    struct encoder e = {out, 2};
    size_t start = out->len;
    const char *why = put_geometry(&e, geometry, srid, 0);
    if (!why && e.found > e.dimensions) {
        out->len = start;
        e.dimensions = e.found;
        why = put_geometry(&e, geometry, srid, 0);
    }
    if (!why)
        *shape = (struct geojson_shape){kinds[find_kind(geometry->type)], e.dimensions};
    return why;
}

/* ---- to GeoJSON ---- */

struct decoder {
    struct field rest;
    struct buf *out;
    int dimensions;
    bool is_bad, has_infinity;
};

static uint64_t take_hex(struct decoder *d, size_t bytes)
{
    uint64_t value = 0;
    d->is_bad |= d->rest.len < 2 * bytes;
    if (d->is_bad)
        return 0;
    for (size_t i = 0; i < 2 * bytes; i++) {
        uint8_t digit = (uint8_t)d->rest.text[i];
        value |= (uint64_t)((digit & 15) + (digit > '9' ? 9 : 0)) << (4 * (i ^ 1));
    }
    d->rest = (struct field){d->rest.text + 2 * bytes, d->rest.len - 2 * bytes};
    return value;
}

static uint32_t take_kind(struct decoder *d)
{
    d->is_bad |= take_hex(d, 1) != 1;
    return (uint32_t)take_hex(d, sizeof(uint32_t));
}

/* Writes enough digits to read the same number again. */
static void write_number(double x, struct buf *out)
{
    char text[32];
    for (int digits = 15; digits <= 17; digits++) {
        snprintf(text, sizeof text, "%.*g", digits, x);
        if (strtod(text, NULL) == x)
            break;
    }
    buf_put_text(out, text);
}

static void write_position(struct decoder *d, bool may_be_empty)
{
    double numbers[DIMENSIONS_MAX] = {0};
    for (int i = 0; i < d->dimensions; i++)
        store_le64(&numbers[i], take_hex(d, sizeof *numbers));
    bool is_empty = may_be_empty && isnan(numbers[0]) && isnan(numbers[1]);
    buf_put_u8(d->out, '[');
    for (int i = 0; !is_empty && i < d->dimensions; i++) {
        d->has_infinity |= !isfinite(numbers[i]);
        buf_put(d->out, ",", i > 0);
        write_number(numbers[i], d->out);
    }
    buf_put_u8(d->out, ']');
}

static void write_geometry(struct decoder *d, uint32_t kind, int depth);

static void write_body(struct decoder *d, uint32_t kind, int depth)
{
    if (kind == POINT) {
        write_position(d, true);
        return;
    }
    buf_put_u8(d->out, '[');
    for (uint64_t i = 0, count = take_hex(d, sizeof(uint32_t)); !d->is_bad && i < count; i++) {
        buf_put(d->out, ",", i > 0);
        if (kind == LINE) {
            write_position(d, false);
        } else if (kind == POLYGON) {
            write_body(d, LINE, depth);
        } else if (kind != COLLECTION) {
            d->is_bad |= (take_kind(d) & KIND_MASK) != kind - POLYGON;
            write_body(d, kind - POLYGON, depth);
        } else {
            write_geometry(d, take_kind(d) & KIND_MASK, depth + 1);
        }
    }
    buf_put_u8(d->out, ']');
}

static void write_geometry(struct decoder *d, uint32_t kind, int depth)
{
    d->is_bad |= !kind || kind > COLLECTION || depth > DEPTH_MAX;
    if (d->is_bad)
        return;
    buf_printf(d->out, "{\"type\":\"%s\",\"%s\":", kinds[kind],
               kind == COLLECTION ? "geometries" : "coordinates");
    write_body(d, kind, depth);
    buf_put_u8(d->out, '}');
}

int geojson_from_ewkb(struct field hex, struct buf *out, struct err *err)
{
    struct decoder d = {hex, out};
    uint32_t kind = take_kind(&d);
    uint32_t srid = kind & FLAG_SRID ? (uint32_t)take_hex(&d, sizeof srid) : 0;
    if (!d.is_bad && srid != GEOJSON_SRID) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE,
                "GeoJSON needs the SRID 4326, but a geometry has the SRID %u", srid);
        return err_hint(err, srid ? "Give --query, and select ST_Transform(COLUMN, 4326)."
                                  : "If it has longitudes and latitudes, give --query, and select "
                                    "ST_SetSRID(COLUMN, 4326).");
    }
    if (kind & FLAG_M) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "GeoJSON cannot hold the M values of a geometry");
        return err_hint(err, "Give --query, and select ST_Force2D(COLUMN) or ST_Force3D(COLUMN).");
    }
    d.dimensions = kind & FLAG_Z ? 3 : 2;
    write_geometry(&d, kind & KIND_MASK, 0);
    if (d.is_bad || d.rest.len)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "a geometry has a form that GeoJSON lacks");
    return d.has_infinity ? err_set(err, ERR_INVALID_PARAMETER_VALUE,
                                    "GeoJSON cannot hold a coordinate that is NaN or infinite")
                          : 0;
}

int geojson_put_feature(struct field row, struct buf *out, struct err *err)
{
    struct json_split list = source_json_items(row, '{');
    struct field key, value, geometry;
    if (!source_json_take(&list, &key) || !source_json_take(&list, &geometry))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "the server sent a row that is not JSON");
    const char *properties = list.at + (*list.at == ',');
    size_t len = (size_t)(row.text + row.len - properties);
    buf_put_text(out, "{\"type\":\"Feature\",");
    while (source_json_take(&list, &key) && source_json_take(&list, &value))
        if (geojson_is(key, "id") && strchr("\"-0123456789", *value.text)) {
            buf_put_text(out, "\"id\":");
            buf_put(out, value.text, value.len);
            buf_put_u8(out, ',');
        }
    buf_put_text(out, "\"properties\":{");
    buf_put(out, properties, len);
    buf_put_text(out, ",\"geometry\":");
    if (!geometry.is_quoted)
        buf_put_text(out, "null");
    else if (geojson_from_ewkb((struct field){geometry.text + 1, geometry.len - 2}, out, err))
        return err->code;
    buf_put_u8(out, '}');
    return 0;
}
