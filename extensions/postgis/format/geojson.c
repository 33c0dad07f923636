/* geojson.c: the geometry objects of GeoJSON (RFC 7946), with the "crs" member of its 2008 version.
 *
 * The members of an object can come in any order. The reader first finds their texts, and then
 * parses those that it needs. It gives every vertex a Z, which it removes if no position had one.
 */
#include <strings.h>

#include "base/json/json.h"
#include "extensions/postgis/format/format.h"
#include "extensions/postgis/projection/reference_system.h"
#include "extensions/postgis/shape/box.h"
#include "types/type/scalar/scalar_io.h"
#include "types/type/type_module.h"

/* The text of one JSON value. A missing member and null have the length 0. */
struct json_text {
    const char *at;
    size_t len;
};

struct reader {
    struct arena *arena;
    struct err *err;
    bool has_z;
};

static const struct geom with_z = {.has_z = true};

/* ---- reading ---- */

static int refuse(const struct reader *r, const char *message)
{
    return err_set(r->err, ERR_INTERNAL_ERROR, "%s", message);
}

/* Moves to the end of the value that starts at the current event. */
static int take_value(struct json_reader *json, struct json_text *out, struct err *err)
{
    const uint8_t *start = json->token;
    bool is_null = json->event == JSON_NULL;
    if ((json->event == JSON_ARRAY || json->event == JSON_OBJECT) && json_skip(json, err))
        return err->code;
    *out = (struct json_text){(const char *)start, is_null ? 0 : (size_t)(json->token_end - start)};
    return compute_check(1, err);
}

static bool is_string(struct json_text value, const char *expected)
{
    size_t len = strlen(expected);
    return value.len == len + 2 && value.at[0] == '"' &&
           strncasecmp(value.at + 1, expected, len) == 0;
}

/* Finds the members with these names, of which the last is NULL. Other values have no members. */
static int find_members(struct json_text object, const char *const *names, struct json_text *out,
                        struct err *err)
{
    struct json_reader json;
    json_open(&json, object.at, object.len, false);
    int rc = object.len ? json_next(&json, err) : 0;
    bool is_object = object.len && json.event == JSON_OBJECT;
    while (!rc && is_object && !(rc = json_next(&json, err)) && json.event == JSON_KEY) {
        struct json_text key = {0}, value = {0};
        if (take_value(&json, &key, err) || json_next(&json, err) || take_value(&json, &value, err))
            rc = err->code;
        for (uint32_t i = 0; !rc && names[i]; i++)
            out[i] = is_string(key, names[i]) ? value : out[i];
    }
    if (!rc && is_object)
        rc = json_next(&json, err);
    json_close(&json);
    return rc;
}

/* A number may be written as a string. */
static int read_ordinate(struct reader *r, const struct json_reader *json, double *out)
{
    const char *text = (const char *)json->token;
    size_t len = (size_t)(json->token_end - json->token);
    if (json->event == JSON_STRING)
        return scalar_float8_in(text + 1, len - 2, out, r->err);
    return json->event == JSON_NUMBER && format_read_number(text, len, out)
               ? 0
               : refuse(r, "A position in GeoJSON must consist of numbers");
}

/* Adds the position to the vertices of `g`, unless it is empty. */
static int read_position(struct reader *r, struct json_reader *json, struct geom *g)
{
    size_t count = 0;
    int rc;
    for (; !(rc = json_next(json, r->err)) && json->event != JSON_ARRAY_END; count++) {
        double number = 0;
        if (read_ordinate(r, json, &number) || compute_check(2, r->err))
            return r->err->code;
        if (count < geom_dimensions(g))
            geom_vertex(g, g->count)[count] = number;
    }
    if (!rc && count == 1)
        return refuse(r, "Too few ordinates in GeoJSON");
    r->has_z |= count > 2;
    g->count += count > 0;
    return rc;
}

/* As in PostGIS, empty holes are left out, and so are all holes of an empty exterior ring. */
static void drop_empty_rings(struct geom *polygon)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < polygon->count && polygon->parts[0].count && !compute_byte(i); i++)
        if (polygon->parts[i].count)
            polygon->parts[kept++] = polygon->parts[i];
    polygon->count = kept;
}

/* The current event starts the coordinates. */
static int read_coordinates(struct reader *r, struct json_reader *json, uint8_t kind,
                            struct geom *out)
{
    if (json->event != JSON_ARRAY)
        return refuse(r, "The 'coordinates' in GeoJSON are not sufficiently nested");
    uint32_t room = kind == GEOM_POINT ? 1
                                       : format_count_items((const char *)json->token_end,
                                                            (const char *)json->end, "[]");
    if (geom_make(kind, &with_z, room, r->arena, out, r->err))
        return r->err->code;
    out->count = 0;
    if (kind == GEOM_POINT)
        return read_position(r, json, out);
    int rc;
    while (!(rc = json_next(json, r->err)) && json->event != JSON_ARRAY_END) {
        if (json->event != JSON_ARRAY || out->count == room)
            return refuse(r, "The 'coordinates' in GeoJSON are not sufficiently nested");
        if (kind == GEOM_LINESTRING
                ? read_position(r, json, out)
                : read_coordinates(r, json, geom_part_kind(kind), &out->parts[out->count++]))
            return r->err->code;
    }
    if (kind == GEOM_POLYGON)
        drop_empty_rings(out);
    return rc;
}

static int read_object(struct reader *r, struct json_text object, uint32_t depth,
                       struct json_text *crs, struct geom *out);

/* Reads the members of a collection into out->parts, or only counts them if that is NULL. */
static int read_geometries(struct reader *r, struct json_text list, uint32_t depth,
                           struct geom *out)
{
    struct json_reader json;
    struct json_text item = {0}, crs;
    json_open(&json, list.at, list.len, false);
    int rc = json_next(&json, r->err);
    for (out->count = 0; !rc && !(rc = json_next(&json, r->err)) && json.event != JSON_ARRAY_END;
         out->count++) {
        rc = take_value(&json, &item, r->err);
        if (!rc && out->parts)
            rc = read_object(r, item, depth + 1, &crs, &out->parts[out->count]);
    }
    json_close(&json);
    return rc;
}

static int read_object(struct reader *r, struct json_text object, uint32_t depth,
                       struct json_text *crs, struct geom *out)
{
    enum { TYPE, COORDINATES, GEOMETRIES, CRS, MEMBERS };
    static const char *const names[MEMBERS + 1] = {"type", "coordinates", "geometries", "crs"};
    struct json_text members[MEMBERS] = {{0}};
    if (geom_check_depth(depth, r->err) || find_members(object, names, members, r->err))
        return r->err->code;
    uint8_t kind = GEOM_POINT;
    while (kind <= GEOM_COLLECTION && !is_string(members[TYPE], geom_kind_name(kind)))
        kind++;
    if (kind > GEOM_COLLECTION) {
        refuse(r, "invalid GeoJSON representation");
        return err_detail(r->err, "The value must be an object whose \"type\" is a geometry type.");
    }
    *crs = members[CRS];
    uint32_t member = kind == GEOM_COLLECTION ? GEOMETRIES : COORDINATES;
    struct json_text list = members[member];
    if (!list.len || list.at[0] != '[')
        return err_set(r->err, ERR_INTERNAL_ERROR,
                       list.len ? "The '%s' in GeoJSON are not an array"
                                : "Unable to find '%s' in GeoJSON string",
                       names[member]);
    if (kind == GEOM_COLLECTION) {
        struct geom counted = {0};
        if (read_geometries(r, list, depth, &counted) ||
            geom_make(kind, &with_z, counted.count, r->arena, out, r->err))
            return r->err->code;
        return read_geometries(r, list, depth, out);
    }
    struct json_reader json;
    json_open(&json, list.at, list.len, false);
    int rc = json_next(&json, r->err) ? (int)r->err->code : read_coordinates(r, &json, kind, out);
    json_close(&json);
    return rc;
}

static void remove_z(struct geom *g, size_t *steps)
{
    g->has_z = false;
    for (size_t i = 0; i < g->count; i++) {
        (void)compute_byte((*steps)++);
        if (geom_has_parts(g))
            remove_z(&g->parts[i], steps);
        else
            memmove(&g->coordinates[2 * i], &g->coordinates[3 * i], 2 * sizeof(double));
    }
}

/* Reads "AUTHORITY:code" or "urn:ogc:def:crs:AUTHORITY:version:code". Any other name, and that of
 * an unknown system, gives SRID_UNKNOWN. */
static int32_t find_srid(struct json_text name, struct arena *arena)
{
    enum { NAME_BYTES_MAX = 100 };
    static const char urn[] = "urn:ogc:def:crs:";
    if (name.at[0] != '"' || name.len > NAME_BYTES_MAX)
        return SRID_UNKNOWN;
    const char *text = arena_strndup(arena, name.at + 1, name.len - 2), *known;
    text += strncasecmp(text, urn, strlen(urn)) == 0 ? strlen(urn) : 0;
    const char *code = strrchr(text, ':');
    struct err ignored;
    int64_t srid;
    if (!code || scalar_int_in(code + 1, strlen(code + 1), 1, SRID_MAX, "", &srid, &ignored) ||
        reference_system_define((int32_t)srid, NULL, arena, &known, &ignored))
        return SRID_UNKNOWN;
    return strncasecmp(text, known, strcspn(known, ":") + 1) == 0 ? (int32_t)srid : SRID_UNKNOWN;
}

static int read_crs(struct reader *r, struct json_text crs, int32_t *srid)
{
    static const char *const outer[] = {"type", "properties", NULL}, *const inner[] = {"name",
                                                                                       NULL};
    struct json_text members[2] = {{0}}, name = {0};
    if (find_members(crs, outer, members, r->err))
        return r->err->code;
    if (members[0].len && find_members(members[1], inner, &name, r->err))
        return r->err->code;
    if (name.len)
        *srid = find_srid(name, r->arena);
    return 0;
}

int geojson_read(const char *text, size_t len, int32_t default_srid, struct arena *arena,
                 struct geom *out, struct err *err)
{
    struct reader r = {arena, err};
    struct json_text crs = {0};
    size_t steps = 0;
    if (read_object(&r, (struct json_text){text, len}, 1, &crs, out) ||
        read_crs(&r, crs, &default_srid)) {
        if (err->code == ERR_INVALID_TEXT_REPRESENTATION)
            err->code = ERR_INTERNAL_ERROR;
        return err->code;
    }
    if (!r.has_z)
        remove_z(out, &steps);
    out->srid = default_srid;
    return 0;
}

/* ---- writing ---- */

static void put_coordinates(struct geom_writer *w, const struct geom *g)
{
    buf_put_u8(w->out, '[');
    for (uint32_t i = 0; i < g->count && geom_writer_step(w); i++) {
        if (i)
            buf_put_u8(w->out, ',');
        if (geom_has_parts(g))
            put_coordinates(w, &g->parts[i]);
        else if (g->kind == GEOM_POINT)
            geom_writer_put_numbers(w, g->coordinates, 2U + g->has_z, ',');
        else
            put_coordinates(w, &(struct geom){GEOM_POINT, g->has_z, .count = 1,
                                              .coordinates = geom_vertex(g, i)});
    }
    buf_put_u8(w->out, ']');
}

static void put_box(struct geom_writer *w, const struct geom *g)
{
    enum { DECIMALS_MAX = 1074 }; /* No double has more. */
    struct geom_box box;
    if (!geom_find_box(g, &box))
        box = (struct geom_box){0};
    const double numbers[] = {box.xy.x_min, box.xy.y_min, box.z_min,
                              box.xy.x_max, box.xy.y_max, box.z_max};
    buf_put_text(w->out, "\"bbox\":");
    for (uint32_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        if (g->has_z || i % 3 != 2)
            buf_printf(w->out, "%c%.*f", i ? ',' : '[',
                       w->decimals < DECIMALS_MAX ? w->decimals : DECIMALS_MAX, numbers[i]);
    buf_put_text(w->out, "],");
}

void geojson_write(struct geom_writer *w, const struct geom *g, const char *crs, bool has_box)
{
    buf_printf(w->out, "{\"type\":\"%s\",", geom_kind_name(g->kind));
    if (crs)
        buf_printf(w->out, "\"crs\":{\"type\":\"name\",\"properties\":{\"name\":\"%s\"}},", crs);
    if (has_box)
        put_box(w, g);
    buf_put_text(w->out, g->kind == GEOM_COLLECTION ? "\"geometries\":" : "\"coordinates\":");
    if (geom_is_empty(g)) {
        buf_put_text(w->out, "[]");
    } else if (g->kind != GEOM_COLLECTION) {
        put_coordinates(w, g);
    } else {
        for (uint32_t i = 0; i < g->count && geom_writer_step(w); i++) {
            buf_put_u8(w->out, i ? ',' : '[');
            if (g->parts[i].kind == GEOM_COLLECTION)
                w->rc = err_set(w->err, ERR_INTERNAL_ERROR,
                                "cannot write a nested GeometryCollection as GeoJSON");
            else
                geojson_write(w, &g->parts[i], NULL, false);
        }
        buf_put_u8(w->out, ']');
    }
    buf_put_u8(w->out, '}');
}
