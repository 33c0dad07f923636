/* Fuzzes the readers of the extension postgis. The first byte selects a format, and the rest is
 * its input. An accepted shape must have one stored form, and is written in every format. */
#include <assert.h>

#include "extensions/postgis/format/type.h"
#include "extensions/postgis/shape/box.h"
#include "tests/fuzz/fuzz_main.h"

enum format { WKT, HEX, GEOJSON, WKB, STORED, GEOGRAPHY, BOX, GEOHASH, GML, KML, FORMAT_COUNT };

static const char *const samples[] = {
    "SRID=4326;POINT ZM (1 -2.5e1 .3 NaN)",
    "LINESTRING(190 0,1e300 -91,1e-9 2)",
    "SRID=3857;MULTIPOLYGON M (((0 0 1,4 0 1,4 4 2,0 0 1),(2 1 0,3 1 0,3 2 0,2 1 0)),EMPTY)",
    "GEOMETRYCOLLECTION(MULTIPOINT(1 2,(3 4),EMPTY),POLYGON EMPTY,MULTILINESTRING((0 1,2 3)))",
    "GEOMETRYCOLLECTION Z (GEOMETRYCOLLECTION(POINT(1 2 3)),POINT EMPTY)",
};

static const char *const gml_samples[] = {
    "<gml:Point srsName='urn:ogc:def:crs:EPSG::4326'><coord><X>1</X><Y>2</Y></coord></gml:Point>",
    "<LineString><coordinates cs=';'>1;2 3;4</coordinates><pos>5 6</pos></LineString>",
    "<Curve><segments><LineStringSegment><posList>1 2 3 4</posList></LineStringSegment>"
    "<LineStringSegment><posList>3 4 5 6</posList></LineStringSegment></segments></Curve>",
    "<MultiSurface><surfaceMember><Polygon><exterior><LinearRing><posList srsDimension='3'>"
    "0 0 1 1 0 1 1 1 1 0 0 1</posList></LinearRing></exterior></Polygon><Polygon/></surfaceMember>"
    "</MultiSurface>",
};
static const char kml_sample[] =
    "<MultiGeometry><Point><coordinates>1,2,3</coordinates></Point><Polygon><outerBoundaryIs>"
    "<LinearRing><coordinates>0,0 1,0 1,1 0,1</coordinates></LinearRing></outerBoundaryIs>"
    "</Polygon></MultiGeometry>";

/* Calls the first function of this name whose first parameter has the type. */
static int call_function(const char *name, uint32_t type, const struct datum *args,
                         struct arena *arena, struct datum *out)
{
    struct func_call call = {.env = &type_env_default};
    struct kern_row row = {.call = &call, .arena = arena};
    struct err err;
    uint32_t at, count = func_find(name, strlen(name), &at), end = at + count;
    while (at < end && func_by_name(at)->args[0] != type)
        at++;
    assert(at < end);
    return kern_row_call(&row, func_by_name(at)->oid, args, out, &err);
}

static struct datum integer(int32_t value)
{
    return (struct datum){.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = value};
}

/* Loading and storing changes nothing, and neither does a second round trip through WKB. */
static void check_round_trips(const struct datum *value, struct arena *arena)
{
    struct buf first = {0}, second = {0};
    struct datum again;
    struct geom g;
    struct err err;
    assert(geom_load(&value->u.bytes, arena, &g, &err) == 0);
    assert(geom_store(&g, arena, &again, &err) == 0);
    assert(view_compare(&value->u.bytes, &again.u.bytes) == 0);
    assert(geom_compare(&value->u.bytes, &again.u.bytes) == 0);
    assert(wkb_write(&g, WKB_BIG_ENDIAN, arena, &first, &err) == 0);
    assert(wkb_read(first.data, first.len, 0, arena, &g, &err) == 0);
    buf_reset(&first);
    assert(wkb_write(&g, WKB_EXTENDED | WKB_HEX, arena, &first, &err) == 0);
    assert(wkb_read(first.data, first.len, WKB_HEX, arena, &g, &err) == 0);
    assert(wkb_write(&g, WKB_EXTENDED | WKB_HEX, arena, &second, &err) == 0);
    assert(strcmp(buf_text(&first), buf_text(&second)) == 0);
    buf_done(&first);
    buf_done(&second);
}

static void check_value(const struct datum *value, int32_t options, struct arena *arena)
{
    static const char *const writers[] = {"st_astext", "st_asewkt",  "st_asgeojson", "st_asgml",
                                          "st_assvg",  "st_geohash", "jsonb",        "box3d"};
    const struct datum args[] = {*value, integer(options % 20 - 2), integer(options % 64)};
    struct datum result;
    check_round_trips(value, arena);
    for (size_t i = 0; i < sizeof writers / sizeof *writers; i++)
        (void)call_function(writers[i], TYPE_GEOMETRY, args, arena, &result);
}

static int read_value(enum format format, const uint8_t *data, size_t size, struct arena *arena,
                      struct datum *out)
{
    const struct type_env *env = &type_env_default;
    struct datum args[] = {datum_bytes(data, (uint32_t)size), integer(-1)};
    struct geom g;
    struct err err;
    switch (format) {
    case WKB:
        return type_recv(env, TYPE_GEOMETRY, -1, data, size, arena, out, &err);
    case STORED:
        (void)geom_compare(&args[0].u.bytes, &args[0].u.bytes);
        return geom_load(&args[0].u.bytes, arena, &g, &err) || geom_store(&g, arena, out, &err);
    case BOX:
        return type_in(env, TYPE_BOX3D, -1, (const char *)data, size, arena, args, &err) ||
               call_function("geometry", TYPE_BOX3D, args, arena, out);
    case GEOHASH:
        return call_function("st_geomfromgeohash", TYPE_TEXT, args, arena, out);
    case GML:
    case KML:
        return markup_read((const char *)data, size, format == KML, arena, &g, &err) ||
               geom_store(&g, arena, out, &err);
    default:
        return type_in(env, format == GEOGRAPHY ? TYPE_GEOGRAPHY : TYPE_GEOMETRY, -1,
                       (const char *)data, size, arena, out, &err);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!size)
        return 0;
    struct mem_account account = {.limit_bytes = (uint64_t)16 << 20};
    struct arena arena;
    struct datum value = {0};
    arena_init(&arena, &account);
    if (read_value(data[0] % FORMAT_COUNT, data + 1, size - 1, &arena, &value) == 0)
        check_value(&value, data[0] + data[size / 2], &arena);
    arena_done(&arena);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    uint8_t first = (uint8_t)prng_next(prng), format = first % FORMAT_COUNT;
    const char *text = samples[prng_below(prng, sizeof samples / sizeof *samples)];
    struct arena arena;
    struct datum stored;
    struct geom g;
    struct err err;
    arena_init(&arena, NULL);
    buf_put_u8(out, first);
    assert(wkt_read(text, strlen(text), &arena, &g, &err) == 0);
    assert(geom_store(&g, &arena, &stored, &err) == 0);
    if (format == GEOJSON) {
        geojson_write(&(struct geom_writer){out, &arena, 3, &err}, &g, "EPSG:4326", true);
    } else if (format == HEX || format == WKB) {
        unsigned options = (unsigned)prng_below(prng, WKB_HEX) | (format == HEX ? WKB_HEX : 0);
        assert(wkb_write(&g, options, &arena, out, &err) == 0);
    } else if (format == GML) {
        buf_put_text(out, gml_samples[prng_below(prng, sizeof gml_samples / sizeof *gml_samples)]);
    } else if (format == KML) {
        buf_put_text(out, kml_sample);
    } else if (format == STORED) {
        buf_put(out, view_data(&stored.u.bytes), stored.u.bytes.len);
    } else {
        buf_put_text(out, format == BOX       ? "BOX3D(1 2 3,-4 5e1 3)"
                          : format == GEOHASH ? "9qqj7nmx"
                                              : text);
    }
    arena_done(&arena);
}
