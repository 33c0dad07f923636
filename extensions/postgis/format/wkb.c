/* wkb.c: well-known binary.
 *
 *     shape := u8 byte order (0 is big-endian), u32 type, [i32 SRID], body
 *     body  := the coordinates                  for a point; an empty one has NaN
 *            | u32 count, the coordinates       for a line string or a ring
 *            | u32 count, ring x count          for a polygon
 *            | u32 count, shape x count         for all other kinds
 *
 * The ISO form adds 1000 to the kind for Z, and 2000 for M. The extended form sets flags instead.
 */
#include <math.h>

#include "base/hex.h"
#include "extensions/postgis/format/format.h"
#include "types/type/type_module.h"

static const uint32_t FLAG_Z = 0x80000000, FLAG_M = 0x40000000, FLAG_SRID = 0x20000000;
enum { NUMBER_MASK = 0x0fffffff, ISO_Z = 1000, ISO_M = 2000, ISO_END = 4000 };
enum { HEAD_BYTES = 5, COUNT_BYTES = 4, DIMENSIONS_MAX = 4, RING_VERTICES_MIN = 4 };

/* ---- reading ---- */

struct reader {
    struct buf_reader in;
    bool is_strict, is_big_endian;
    struct arena *arena;
    struct err *err;
};

static int refuse_size(const struct reader *r)
{
    return err_set(r->err, ERR_INTERNAL_ERROR, "WKB structure does not match expected size!");
}

static uint32_t take_number(struct reader *r)
{
    return r->is_big_endian ? buf_take_be32(&r->in) : buf_take_le32(&r->in);
}

static int read_vertices(struct reader *r, const struct geom *head, uint32_t count,
                         struct geom *out)
{
    size_t numbers = (size_t)count * geom_dimensions(head);
    if (r->in.bad || numbers > buf_reader_left(&r->in) / sizeof(double))
        return refuse_size(r);
    if (geom_make(head->kind, head, count, r->arena, out, r->err))
        return r->err->code;
    for (size_t i = 0; i < numbers; i++) {
        uint64_t bits = r->is_big_endian ? buf_take_be64(&r->in) : buf_take_le64(&r->in);
        memcpy(&out->coordinates[i], &bits, sizeof bits);
        (void)compute_byte(i);
    }
    return compute_check(1, r->err);
}

static int read_rings(struct reader *r, struct geom *polygon)
{
    struct geom head = {GEOM_LINESTRING, polygon->has_z, polygon->has_m, polygon->srid};
    uint32_t kept = 0;
    for (uint32_t i = 0; i < polygon->count; i++) {
        struct geom *ring = &polygon->parts[kept];
        if (read_vertices(r, &head, take_number(r), ring))
            return r->err->code;
        if (r->is_strict && ring->count < RING_VERTICES_MIN)
            return err_set(r->err, ERR_INTERNAL_ERROR,
                           "Polygon must have at least four points in each ring");
        if (r->is_strict && !geom_has_same_ends(ring))
            return err_set(r->err, ERR_INTERNAL_ERROR, "Polygon must have closed rings");
        kept += ring->count > 0;
    }
    polygon->count = kept;
    return 0;
}

static int read_head(struct reader *r, struct geom *head)
{
    /* The numbers from 8 on are those of the curves and surfaces. */
    static const uint8_t kinds[] = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 10, 11, 13, 15, 14};
    uint8_t order = buf_take_u8(&r->in);
    if (order > 1)
        return err_set(r->err, ERR_INTERNAL_ERROR, "Invalid endian flag value encountered.");
    r->is_big_endian = !order;
    uint32_t type = take_number(r), number = type & NUMBER_MASK, kind = number % ISO_Z;
    head->srid = type & FLAG_SRID ? geom_clamp_srid((int32_t)take_number(r)) : SRID_UNKNOWN;
    if (r->in.bad)
        return refuse_size(r);
    if (!kind || kind >= sizeof kinds || number >= ISO_END)
        return err_set(r->err, ERR_INTERNAL_ERROR,
                       "Unknown WKB type (%u)! Full WKB type number was (%u).", kind, type);
    head->kind = kinds[kind];
    head->has_z = (type & FLAG_Z) || number / ISO_Z % 2;
    head->has_m = (type & FLAG_M) || number >= ISO_M;
    return geom_check_kind(head->kind, r->err);
}

static int check_part(const struct geom *whole, const struct geom *part, struct err *err)
{
    if (whole->kind != GEOM_COLLECTION && part->kind != geom_part_kind(whole->kind))
        return err_set(err, ERR_INTERNAL_ERROR, "%s cannot contain %s element",
                       geom_kind_name(whole->kind), geom_kind_name(part->kind));
    if (part->has_z != whole->has_z || part->has_m != whole->has_m)
        return err_set(err, ERR_INTERNAL_ERROR, "can not mix dimensionality in a geometry");
    return compute_check(1, err);
}

static int read_shape(struct reader *r, uint32_t depth, struct geom *out)
{
    struct geom head = {0};
    if (geom_check_depth(depth, r->err) || read_head(r, &head))
        return r->err->code;
    uint32_t count = head.kind == GEOM_POINT ? 1 : take_number(r);
    if (!geom_has_parts(&head)) {
        if (read_vertices(r, &head, count, out))
            return r->err->code;
        if (head.kind == GEOM_POINT && isnan(out->coordinates[0]) && isnan(out->coordinates[1]))
            out->count = 0;
        if (head.kind == GEOM_LINESTRING && r->is_strict && count == 1)
            return err_set(r->err, ERR_INTERNAL_ERROR, "LineString must have at least two points");
        return 0;
    }
    if (r->in.bad || count > buf_reader_left(&r->in) / COUNT_BYTES)
        return refuse_size(r);
    if (geom_make(head.kind, &head, count, r->arena, out, r->err))
        return r->err->code;
    if (head.kind == GEOM_POLYGON)
        return read_rings(r, out);
    for (uint32_t i = 0; i < count; i++)
        if (read_shape(r, depth + 1, &out->parts[i]) || check_part(out, &out->parts[i], r->err))
            return r->err->code;
    return 0;
}

static int decode_hex(const char *text, size_t len, struct reader *r)
{
    if (len % 2)
        return err_set(r->err, ERR_INTERNAL_ERROR,
                       "Invalid hex string, length (%zu) has to be a multiple of two!", len);
    uint8_t *bytes = form_zeros(r->arena, len / 2 + 1, r->err);
    if (!bytes)
        return r->err->code;
    for (size_t i = 0; i < len / 2 && !compute_byte(i); i++) {
        int high = hex_value(text[2 * i]), low = hex_value(text[2 * i + 1]);
        if (high < 0 || low < 0) {
            char digit = text[2 * i + (high >= 0)];
            return err_set(r->err, ERR_INTERNAL_ERROR, "Invalid hex character (%c) encountered",
                           digit & 0x80 ? '?' : digit);
        }
        bytes[i] = (uint8_t)(high * 16 + low);
    }
    r->in = buf_reader_of(bytes, len / 2);
    return compute_check(0, r->err);
}

int wkb_read(const void *data, size_t len, unsigned options, struct arena *arena, struct geom *out,
             struct err *err)
{
    struct reader r = {buf_reader_of(data, len), options & WKB_STRICT, false, arena, err};
    if ((options & WKB_HEX) && decode_hex(data, len, &r))
        return err->code;
    return read_shape(&r, 1, out);
}

/* ---- writing ---- */

struct writer {
    uint8_t *at;
    unsigned options;
    size_t steps;
};

/* The ISO form of an empty shape has no parts. */
static uint32_t count_written(const struct writer *w, const struct geom *g)
{
    return !(w->options & WKB_EXTENDED) && geom_is_empty(g) ? 0 : g->count;
}

static size_t measure_body(struct writer *w, const struct geom *g)
{
    size_t vertex_bytes = geom_dimensions(g) * sizeof(double), bytes = COUNT_BYTES;
    (void)compute_byte(w->steps++);
    if (!geom_has_parts(g))
        return g->kind == GEOM_POINT ? vertex_bytes : bytes + g->count * vertex_bytes;
    for (uint32_t i = 0, count = count_written(w, g); i < count; i++)
        bytes += (g->kind == GEOM_POLYGON ? 0 : HEAD_BYTES) + measure_body(w, &g->parts[i]);
    return bytes;
}

static void put_number(struct writer *w, uint64_t number, uint32_t bytes)
{
    static const char digits[] = "0123456789ABCDEF";
    uint8_t *at = w->at;
    if (w->options & WKB_BIG_ENDIAN)
        number = __builtin_bswap64(number) >> (64 - 8 * bytes);
    bool is_hex = w->options & WKB_HEX;
    for (uint32_t i = 0; i < bytes; i++, number >>= 8) {
        if (is_hex)
            *at++ = (uint8_t)digits[number >> 4 & 15];
        *at++ = is_hex ? (uint8_t)digits[number & 15] : (uint8_t)number;
    }
    w->at = at;
    (void)compute_byte(w->steps++);
}

static void put_coordinates(struct writer *w, const double *numbers, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        uint64_t bits;
        memcpy(&bits, &numbers[i], sizeof bits);
        put_number(w, bits, sizeof bits);
    }
}

static void put_head(struct writer *w, const struct geom *g, bool has_srid)
{
    uint32_t extended = g->has_z * FLAG_Z | g->has_m * FLAG_M | has_srid * FLAG_SRID;
    uint32_t iso = g->has_z * ISO_Z + g->has_m * ISO_M;
    put_number(w, !(w->options & WKB_BIG_ENDIAN), 1);
    put_number(w, g->kind + (w->options & WKB_EXTENDED ? extended : iso), sizeof(uint32_t));
    if (has_srid)
        put_number(w, (uint32_t)g->srid, sizeof g->srid);
}

static void put_body(struct writer *w, const struct geom *g)
{
    static const double empty[DIMENSIONS_MAX] = {NAN, NAN, NAN, NAN};
    if (g->kind == GEOM_POINT) {
        put_coordinates(w, g->count ? g->coordinates : empty, geom_dimensions(g));
        return;
    }
    uint32_t count = count_written(w, g);
    put_number(w, count, COUNT_BYTES);
    if (g->kind == GEOM_LINESTRING)
        put_coordinates(w, g->coordinates, (size_t)g->count * geom_dimensions(g));
    for (uint32_t i = 0; geom_has_parts(g) && i < count; i++) {
        if (g->kind != GEOM_POLYGON)
            put_head(w, &g->parts[i], false);
        put_body(w, &g->parts[i]);
    }
}

int wkb_write(const struct geom *g, unsigned options, const struct arena *arena, struct buf *out,
              struct err *err)
{
    struct writer w = {.options = options};
    bool has_srid = (options & WKB_EXTENDED) && g->srid != SRID_UNKNOWN;
    size_t bytes = HEAD_BYTES + (has_srid ? sizeof g->srid : 0) + measure_body(&w, g);
    bytes *= options & WKB_HEX ? 2 : 1;
    if (type_check_room(arena, bytes, err))
        return err->code;
    w.at = buf_extend(out, bytes);
    put_head(&w, g, has_srid);
    put_body(&w, g);
    return 0;
}
