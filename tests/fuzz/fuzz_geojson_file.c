/* fuzz_geojson_file.c: reads arbitrary bytes as a GeoJSON file, and as the EWKB of an export. A
 * geometry that is imported and exported must import again as the same bytes. */

#include <assert.h>
#include <sys/mman.h>
#include <unistd.h>

#include "client/files/geojson.h"
#include "tests/fuzz/fuzz_main.h"

static void check_round_trip(struct field ewkb)
{
    struct buf json = {0}, again = {0};
    struct geojson_object geometry;
    struct geojson_shape shape;
    struct err err;
    /* A shortened value must be refused. */
    int code = geojson_from_ewkb((struct field){ewkb.text, ewkb.len / 2}, &json, &err);
    assert(code);
    buf_reset(&json);
    if (!geojson_from_ewkb(ewkb, &json, &err)) {
        bool is_object = geojson_split((struct field){buf_text(&json), json.len}, &geometry);
        const char *why = geojson_to_ewkb(&geometry, GEOJSON_SRID, &shape, &again);
        assert(is_object && !why && again.len == ewkb.len);
        assert(memcmp(again.data, ewkb.text, ewkb.len) == 0);
    }
    buf_done(&json);
    buf_done(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct import_options options = {.is_quiet = true};
    struct buf text = {0}, json = {0};
    struct err err;
    buf_put(&text, data, size);
    (void)source_geojson_recognize(buf_text(&text), size);
    if (!geojson_from_ewkb((struct field){buf_text(&text), size}, &json, &err))
        assert(json.len);
    int fd = memfd_create("fuzz", 0);
    ssize_t written = write(fd, data, size);
    assert(written == (ssize_t)size);
    struct source *s = source_create(fd, &options);
    if (!source_geojson_open(s, &err) && !s->rewind(s, &err))
        for (s->is_loading = true; !s->next(s, &err) && s->has_row;)
            if (!*s->problem && s->fields[s->column_count - 1].text)
                check_round_trip(s->fields[s->column_count - 1]);
    source_destroy(s);
    close(fd);
    buf_done(&text);
    buf_done(&json);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    static const char *const geometries[] = {
        "null", "{\"type\":\"Point\",\"coordinates\":[0.1,-2e-300,3]}",
        "{\"coordinates\":[[1,2],[]],\"type\":\"MultiPoint\"}",
        "{\"type\":\"MultiPolygon\",\"coordinates\":[[[[0,0],[1,0],[1,1],[0,0]]],[]]}",
        ("{\"type\":\"GeometryCollection\",\"geometries\":[{\"type\":\"LineString\","
         "\"coordinates\":[[1,2],[3,4]]}]}")};
    uint64_t form = prng_below(prng, 8);
    if (!form) {
        buf_put_text(out, "0107000020E610000001000000010400000001000000"
                          "0101000000000000000000F03F0000000000000040");
        return;
    }
    buf_put_text(out, form > 2 ? "{\"type\":\"FeatureCollection\",\"features\":[" : "\x1e");
    for (uint64_t rows = 1 + prng_below(prng, 4); rows--;)
        buf_printf(out,
                   "{\"type\":\"Feature\",\"id\":1,\"properties\":{\"a\":[1]},\"geometry\":%s}%s\n",
                   geometries[prng_below(prng, sizeof geometries / sizeof *geometries)],
                   form > 2 && rows ? "," : "");
    if (form > 2)
        buf_put_text(out, "],\"crs\":{\"type\":\"name\",\"properties\":{\"name\":\"EPSG:4326\"}}}");
}
