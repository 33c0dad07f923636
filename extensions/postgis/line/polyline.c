/* polyline.c: ST_AsEncodedPolyline and ST_LineFromEncodedPolyline. */
#include "extensions/postgis/line/polyline.h"

#include <math.h>

enum { GROUP_BITS = 5, GROUP_MORE = 32, CHARACTER_FIRST = 63, GROUPS_MAX = 12 };

/* The difference of two numbers below this fits into GROUPS_MAX groups. */
static const double NUMBER_MAX = 0x1p57;

static double scale_of(const struct kern_row *r)
{
    enum { DECIMALS_DEFAULT = 5, DECIMALS_MAX = 308 };
    int32_t decimals = r->arg[1].u.i32 < 0 ? DECIMALS_DEFAULT : r->arg[1].u.i32;
    double scale = 1;
    for (int32_t i = 0; i < decimals && i < DECIMALS_MAX; i++)
        scale *= 10;
    return scale;
}

static int put_number(double value, int64_t *previous, struct buf *out, struct err *err)
{
    if (!(fabs(value) < NUMBER_MAX))
        return err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE,
                       "a coordinate is out of range for an encoded polyline of this precision");
    int64_t difference = llround(value) - *previous;
    uint64_t bits = zigzag(difference);
    *previous += difference;
    for (; bits >= GROUP_MORE; bits >>= GROUP_BITS)
        buf_put_u8(out, (uint8_t)(CHARACTER_FIRST + GROUP_MORE + bits % GROUP_MORE));
    buf_put_u8(out, (uint8_t)(CHARACTER_FIRST + bits));
    return compute_check(1, err);
}

ROW_KERNEL(st_asencodedpolyline)
{
    struct geom g;
    int64_t latitude = 0, longitude = 0;
    double scale = scale_of(r);
    if (geom_argument(r, 0, &g, err))
        return err->code;
    if (g.srid != SRID_WGS84)
        return err_set(err, ERR_INTERNAL_ERROR, "Only SRID 4326 is supported.");
    if (g.kind != GEOM_LINESTRING && g.kind != GEOM_MULTIPOINT)
        return err_set(err, ERR_INTERNAL_ERROR,
                       "only a LineString or a MultiPoint can be an encoded polyline");
    for (uint32_t i = 0; i < g.count; i++) {
        if (g.kind == GEOM_MULTIPOINT && !g.parts[i].count)
            continue;
        const double *v = g.kind == GEOM_MULTIPOINT ? g.parts[i].coordinates : geom_vertex(&g, i);
        if (put_number(v[1] * scale, &latitude, r->text, err) ||
            put_number(v[0] * scale, &longitude, r->text, err))
            return err->code;
    }
    return give_text(r);
}

/* Returns false if the number is malformed or incomplete. */
static bool take_number(const uint8_t *text, uint32_t len, uint32_t *at, double *out)
{
    uint64_t bits = 0;
    for (uint32_t i = 0; i < GROUPS_MAX && *at < len; i++) {
        uint32_t group = (uint32_t)(text[(*at)++] - CHARACTER_FIRST);
        if (group >= 2 * GROUP_MORE)
            return false;
        bits |= (uint64_t)(group % GROUP_MORE) << (i * GROUP_BITS);
        if (group < GROUP_MORE) {
            *out = bits & 1 ? -(double)((bits >> 1) + 1) : (double)(bits >> 1);
            return true;
        }
    }
    return false;
}

int polyline_read(const uint8_t *text, uint32_t len, double scale, struct arena *arena,
                  struct geom *out, struct err *err)
{
    uint32_t numbers = 0;
    double x = 0, y = 0;
    for (uint32_t i = 0; i < len; i++) {
        (void)compute_byte(i);
        numbers += text[i] < CHARACTER_FIRST + GROUP_MORE;
    }
    if (geom_make(GEOM_LINESTRING, &(struct geom){.srid = SRID_WGS84}, numbers / 2, arena, out,
                  err))
        return err->code;
    out->count = 0;
    for (uint32_t at = 0; at < len;) {
        double dx, dy;
        if (!take_number(text, len, &at, &dy) || !take_number(text, len, &at, &dx))
            return err_set(err, ERR_INVALID_TEXT_REPRESENTATION,
                           "the encoded polyline is invalid or incomplete at byte %u", at);
        if (compute_check(1, err))
            return err->code;
        if (out->count && dx == 0 && dy == 0)
            continue;
        x += dx;
        y += dy;
        double *vertex = geom_vertex(out, out->count++);
        vertex[0] = x / scale;
        vertex[1] = y / scale;
    }
    return 0;
}

ROW_KERNEL(st_linefromencodedpolyline)
{
    struct geom line;
    if (polyline_read(row_data(r, 0), row_len(r, 0), scale_of(r), r->arena, &line, err))
        return err->code;
    return give_geom(r, &line, err);
}
