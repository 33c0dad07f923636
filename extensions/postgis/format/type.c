/* type.c: input and output of the types geometry and geography. */
#include "extensions/postgis/format/type.h"

#include <math.h>
#include <strings.h>

#include "extensions/postgis/projection/reference_system.h"

/* ---- geography ---- */

/* A number that exceeds the limit only by a rounding error becomes the limit. */
static double nudge(double degrees, double limit)
{
    static const double tolerance = 1e-10;
    double excess = fabs(degrees) - limit;
    return excess > 0 && excess <= tolerance ? copysign(limit, degrees) : degrees;
}

static double wrap_longitude(double degrees)
{
    degrees = fabs(degrees) > 360 ? remainder(degrees, 360) : degrees;
    return degrees > 180 ? degrees - 360 : degrees <= -180 ? degrees + 360 : degrees;
}

static double fold_latitude(double degrees)
{
    degrees = fabs(degrees) > 360 ? remainder(degrees, 360) : degrees;
    while (fabs(degrees) > 90)
        degrees = copysign(180, degrees) - degrees;
    return degrees;
}

static void coerce_coordinates(struct geom *g, size_t *steps)
{
    for (uint32_t i = 0; i < g->count && !compute_byte((*steps)++); i++) {
        if (geom_has_parts(g)) {
            coerce_coordinates(&g->parts[i], steps);
            continue;
        }
        double *v = geom_vertex(g, i);
        v[0] = nudge(v[0], 180);
        v[1] = nudge(v[1], 90);
        if (fabs(v[0]) > 180 || fabs(v[1]) > 90) {
            v[0] = wrap_longitude(v[0]);
            v[1] = fold_latitude(v[1]);
            compute_tick(4);
        }
    }
}

int geom_store_as(uint32_t type, struct geom *g, struct arena *arena, struct datum *out,
                  struct err *err)
{
    size_t steps = 0;
    if (type == TYPE_GEOGRAPHY) {
        g->srid = g->srid == SRID_UNKNOWN ? SRID_WGS84 : g->srid;
        if (geography_find_spheroid(g->srid, &(struct spheroid){0}, err))
            return err->code;
        coerce_coordinates(g, &steps);
    }
    return geom_store(g, arena, out, err);
}

/* ---- input ---- */

/* Returns the length of a leading "SRID=n;" that hexadecimal digits follow, or 0. */
static size_t measure_hex_prefix(const char *text, size_t len)
{
    enum { PREFIX_BYTES_MAX = 32 };
    const char *stop = memchr(text, ';', len < PREFIX_BYTES_MAX ? len : PREFIX_BYTES_MAX);
    bool has_prefix = stop && stop + 1 < text + len && stop[1] == '0' && len > strlen("SRID=") &&
                      strncasecmp(text, "SRID=", strlen("SRID=")) == 0;
    return has_prefix ? (size_t)(stop + 1 - text) : 0;
}

static int parse_text(const struct type_module_input *in, struct arena *arena, struct geom *out,
                      struct err *err)
{
    bool is_geometry = in->type == TYPE_GEOMETRY;
    size_t prefix = is_geometry && in->len ? measure_hex_prefix(in->text, in->len) : 0;
    if (is_geometry && in->len && in->text[0] == '{')
        return geojson_read(in->text, in->len, SRID_UNKNOWN, arena, out, err);
    if (!in->len || in->text[prefix] != '0')
        return wkt_read(in->text, in->len, arena, out, err);
    if (wkb_read(in->text + prefix, in->len - prefix, WKB_HEX, arena, out, err))
        return err->code;
    if (!prefix)
        return 0;
    const char *text = arena_printf(arena, "%.*sPOINT EMPTY", (int)prefix, in->text);
    struct geom declared;
    if (wkt_read(text, strlen(text), arena, &declared, err))
        return err->code;
    out->srid = declared.srid ? declared.srid : out->srid;
    return 0;
}

static int read_value(const struct type_module_input *in, bool is_binary, struct datum *out,
                      struct err *err)
{
    struct arena scratch;
    struct geom g;
    struct datum value;
    arena_init(&scratch, in->arena->account);
    int rc = is_binary ? wkb_read(in->text, in->len, WKB_STRICT, &scratch, &g, err)
                       : parse_text(in, &scratch, &g, err);
    if (!rc)
        rc = geom_store_as(in->type, &g, in->arena, &value, err);
    arena_done(&scratch);
    return rc ? rc : type_coerce_length(in->type, in->typmod, false, &value, in->arena, out, err);
}

static int read_text(const struct type_module_input *in, struct datum *out, struct err *err)
{
    return read_value(in, false, out, err);
}

static int read_binary(const struct type_module_input *in, struct buf_reader *r, struct datum *out,
                       struct err *err)
{
    (void)buf_take(r, buf_reader_left(r));
    return read_value(in, true, out, err);
}

/* ---- output ---- */

static int write_value(const struct datum *value, unsigned options, struct buf *out,
                       struct err *err)
{
    struct arena scratch;
    struct geom g;
    arena_init(&scratch, NULL);
    int rc = geom_load(&value->u.bytes, &scratch, &g, err);
    if (!rc)
        rc = wkb_write(&g, options, &scratch, out, err);
    arena_done(&scratch);
    return rc;
}

static int write_text(const struct type_env *env, uint32_t type, const struct datum *value,
                      struct buf *out, struct err *err)
{
    return write_value(value, WKB_EXTENDED | WKB_HEX, out, err);
}

static int write_binary(const struct type_env *env, uint32_t type, const struct datum *value,
                        struct buf *out, struct err *err)
{
    return write_value(value, WKB_EXTENDED, out, err);
}

const struct type_module geometry_module = {.in = read_text,
                                            .out = write_text,
                                            .recv = read_binary,
                                            .send = write_binary,
                                            .compare = geom_compare,
                                            .key_append = geom_append_key,
                                            .modifier = &geom_modifier,
                                            .put_json = geom_put_json};
const struct type_module geography_module = {.in = read_text,
                                             .out = write_text,
                                             .recv = read_binary,
                                             .send = write_binary,
                                             .compare = geom_compare,
                                             .key_append = geom_append_key,
                                             .modifier = &geom_modifier};
