/* shape.c: builds, stores and loads shapes. */
#include "extensions/postgis/shape/shape.h"

#include <assert.h>
#include <math.h>

#include "types/type/type_module.h"

enum { SHAPE_FORMAT = 1, HEADER_BYTES = 6 };
enum { SHAPE_KIND_MASK = 7, SHAPE_FLAG_Z = 8, SHAPE_FLAG_M = 16, SHAPE_FLAG_EMPTY = 32 };

const char *geom_kind_name(uint32_t kind)
{
    static const char *const names[GEOM_KIND_NAMED_MAX + 1] = {
        "Geometry",       "Point",
        "LineString",     "Polygon",
        "MultiPoint",     "MultiLineString",
        "MultiPolygon",   "GeometryCollection",
        "CircularString", "CompoundCurve",
        "CurvePolygon",   "MultiCurve",
        "MultiSurface",   "PolyhedralSurface",
        "Triangle",       "Tin"};
    return kind <= GEOM_KIND_NAMED_MAX ? names[kind] : "Invalid type";
}

int geom_check_kind(uint32_t kind, struct err *err)
{
    return kind <= GEOM_COLLECTION
               ? 0
               : err_set(err, ERR_FEATURE_NOT_SUPPORTED, "geometry type %s is not supported",
                         geom_kind_name(kind));
}

int geom_check_depth(uint32_t depth, struct err *err)
{
    return depth <= SHAPE_DEPTH_MAX
               ? 0
               : err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                         "a shape is nested more than %d levels deep", SHAPE_DEPTH_MAX);
}

int32_t geom_clamp_srid(int32_t srid)
{
    enum { RESERVED_FIRST = 999000, RESERVED_COUNT = 999 };
    return srid < 0          ? SRID_UNKNOWN
           : srid > SRID_MAX ? RESERVED_FIRST + srid % RESERVED_COUNT
                             : srid;
}

bool geom_has_same_ends(const struct geom *line)
{
    if (!line->count)
        return true;
    const double *first = line->coordinates, *last = geom_vertex(line, line->count - 1);
    return load_le64(first) == load_le64(last) && load_le64(first + 1) == load_le64(last + 1);
}

int geom_make(enum geom_kind kind, const struct geom *like, uint32_t count, struct arena *arena,
              struct geom *out, struct err *err)
{
    *out = (struct geom){kind, like->has_z, like->has_m, like->srid, count};
    if (!count)
        return 0;
    if (geom_has_parts(out))
        return (out->parts = form_zeros(arena, count * sizeof *out, err)) ? 0 : (int)err->code;
    out->coordinates =
        form_zeros(arena, (size_t)count * geom_dimensions(out) * sizeof(double), err);
    return out->coordinates ? 0 : (int)err->code;
}

uint64_t geom_count_vertices(const struct geom *g)
{
    uint64_t count = geom_has_parts(g) ? 0 : g->count;
    for (uint32_t i = 0; geom_has_parts(g) && i < g->count; i++) {
        (void)compute_byte(i);
        count += geom_count_vertices(&g->parts[i]);
    }
    return count;
}

bool geom_is_empty(const struct geom *g)
{
    for (uint32_t i = 0; i < g->count; i++) {
        (void)compute_byte(i);
        if (!geom_has_parts(g) || !geom_is_empty(&g->parts[i]))
            return false;
    }
    return true;
}

/* A coordinate that is NaN is left out. */
static void extend_bounds(const struct geom *g, struct geom_bounds *b, size_t *steps)
{
    for (uint32_t i = 0; i < g->count; i++) {
        (void)compute_byte((*steps)++);
        if (geom_has_parts(g)) {
            extend_bounds(&g->parts[i], b, steps);
            continue;
        }
        const double *v = geom_vertex(g, i);
        b->x_min = v[0] < b->x_min ? v[0] : b->x_min;
        b->y_min = v[1] < b->y_min ? v[1] : b->y_min;
        b->x_max = v[0] > b->x_max ? v[0] : b->x_max;
        b->y_max = v[1] > b->y_max ? v[1] : b->y_max;
    }
}

bool geom_find_bounds(const struct geom *g, struct geom_bounds *out)
{
    *out = (struct geom_bounds){INFINITY, INFINITY, -INFINITY, -INFINITY};
    extend_bounds(g, out, &(size_t){0});
    if (out->x_min > out->x_max)
        out->x_min = out->x_max = NAN;
    if (out->y_min > out->y_max)
        out->y_min = out->y_max = NAN;
    return !geom_is_empty(g);
}

int geom_check_same_srid(int32_t a, int32_t b, struct err *err)
{
    return a == b ? 0
                  : err_set(err, ERR_INTERNAL_ERROR,
                            "Operation on mixed SRID geometries (%d != %d)", a, b);
}

/* ---- storing ---- */

static size_t coordinate_bytes(const struct geom *g)
{
    return (size_t)g->count * geom_dimensions(g) * sizeof(double);
}

/* Returns false if the shape is nested too deeply. */
static bool measure_list(const struct geom *g, uint32_t depth, size_t *bytes)
{
    *bytes += sizeof(uint32_t) + (geom_has_parts(g) ? 0 : coordinate_bytes(g));
    *bytes += g->kind == GEOM_COLLECTION ? g->count : 0;
    for (uint32_t i = 0; geom_has_parts(g) && i < g->count; i++) {
        (void)compute_byte(i);
        if (depth == SHAPE_DEPTH_MAX || !measure_list(&g->parts[i], depth + 1, bytes))
            return false;
    }
    return true;
}

static uint8_t *put_coordinates(const struct geom *g, uint8_t *at)
{
    if (g->count)
        compute_copy(at, g->coordinates, coordinate_bytes(g));
    return at + coordinate_bytes(g);
}

static uint8_t *put_list(const struct geom *g, uint8_t *at)
{
    store_le32(at, g->count);
    at += sizeof(uint32_t);
    if (!geom_has_parts(g))
        return put_coordinates(g, at);
    for (uint32_t i = 0; i < g->count; i++) {
        const struct geom *part = &g->parts[i];
        assert(part->has_z == g->has_z && part->has_m == g->has_m);
        assert(g->kind == GEOM_COLLECTION || part->kind == geom_part_kind(g->kind));
        (void)compute_byte(i);
        if (g->kind == GEOM_COLLECTION)
            *at++ = part->kind;
        at = put_list(part, at);
    }
    return at;
}

int geom_store(const struct geom *g, struct arena *arena, struct datum *out, struct err *err)
{
    struct geom_bounds bounds;
    size_t bytes = HEADER_BYTES;
    bool is_point = g->kind == GEOM_POINT;
    if (!is_point && !measure_list(g, 1, &bytes))
        return geom_check_depth(SHAPE_DEPTH_MAX + 1, err);
    bool has_bounds = !is_point && geom_find_bounds(g, &bounds);
    bool is_empty = is_point ? !g->count : !has_bounds;
    bytes += is_point ? coordinate_bytes(g) : has_bounds ? sizeof bounds : 0;
    uint8_t *data = form_zeros(arena, bytes, err), *at;
    if (!data)
        return err->code;
    data[0] = SHAPE_FORMAT;
    data[1] = g->kind | (g->has_z ? SHAPE_FLAG_Z : 0) | (g->has_m ? SHAPE_FLAG_M : 0) |
              (is_empty ? SHAPE_FLAG_EMPTY : 0);
    store_le32(data + 2, (uint32_t)g->srid);
    at = data + HEADER_BYTES;
    if (has_bounds)
        at = mempcpy(at, &bounds, sizeof bounds);
    at = is_point ? put_coordinates(g, at) : put_list(g, at);
    assert(at == data + bytes);
    *out = datum_bytes(data, (uint32_t)bytes);
    return 0;
}

int geom_copy_with_srid(const struct bytes_view *stored, int32_t srid, struct arena *arena,
                        struct datum *out, struct err *err)
{
    uint8_t *data = form_zeros(arena, stored->len, err);
    if (!data)
        return err->code;
    compute_copy(data, view_data(stored), stored->len);
    store_le32(data + 2, (uint32_t)srid);
    *out = datum_bytes(data, stored->len);
    return 0;
}

/* ---- loading ---- */

static int refuse_stored(struct err *err)
{
    return err_set(err, ERR_DATA_CORRUPTED, "malformed stored shape");
}

int geom_peek(const struct bytes_view *stored, struct geom_header *out, struct err *err)
{
    const uint8_t *data = view_data(stored);
    if (stored->len < HEADER_BYTES || data[0] != SHAPE_FORMAT || !(data[1] & SHAPE_KIND_MASK))
        return refuse_stored(err);
    *out = (struct geom_header){data[1] & SHAPE_KIND_MASK, data[1] & SHAPE_FLAG_Z,
                                data[1] & SHAPE_FLAG_M, data[1] & SHAPE_FLAG_EMPTY,
                                (int32_t)load_le32(data + 2)};
    if (out->is_empty)
        return 0;
    size_t bytes = out->kind == GEOM_POINT ? 2 * sizeof(double) : sizeof out->bounds;
    if (stored->len < HEADER_BYTES + bytes)
        return refuse_stored(err);
    memcpy(&out->bounds, data + HEADER_BYTES, bytes);
    if (out->kind == GEOM_POINT) {
        out->bounds.x_max = out->bounds.x_min;
        out->bounds.y_max = out->bounds.y_min;
    }
    return 0;
}

uint32_t geom_header_bytes(const struct geom_header *h)
{
    return HEADER_BYTES + (h->kind == GEOM_POINT || h->is_empty ? 0 : sizeof h->bounds);
}

struct loader {
    struct buf_reader in;
    struct geom like;
    struct arena *arena;
    struct err *err;
};

static int take_list(struct loader *l, uint8_t kind, uint32_t count, uint32_t depth,
                     struct geom *out)
{
    size_t least_bytes =
        kind > GEOM_LINESTRING ? sizeof(uint32_t) : geom_dimensions(&l->like) * sizeof(double);
    if (l->in.bad || !kind || kind > GEOM_COLLECTION || depth > SHAPE_DEPTH_MAX ||
        count > buf_reader_left(&l->in) / least_bytes || (kind == GEOM_POINT && count > 1))
        return refuse_stored(l->err);
    if (geom_make(kind, &l->like, count, l->arena, out, l->err))
        return l->err->code;
    if (!geom_has_parts(out) && count)
        compute_copy(out->coordinates, buf_take(&l->in, count * least_bytes), count * least_bytes);
    for (uint32_t i = 0; geom_has_parts(out) && i < count; i++) {
        uint8_t inner = kind == GEOM_COLLECTION ? buf_take_u8(&l->in) : geom_part_kind(kind);
        (void)compute_byte(i);
        if (take_list(l, inner, buf_take_le32(&l->in), depth + 1, &out->parts[i]))
            return l->err->code;
    }
    return 0;
}

int geom_load(const struct bytes_view *stored, struct arena *arena, struct geom *out,
              struct err *err)
{
    struct geom_header h = {0};
    if (geom_peek(stored, &h, err))
        return err->code;
    struct loader l = {buf_reader_of(view_data(stored), stored->len),
                       {.has_z = h.has_z, .has_m = h.has_m, .srid = h.srid},
                       arena,
                       err};
    bool is_point = h.kind == GEOM_POINT;
    (void)buf_take(&l.in, geom_header_bytes(&h));
    if (take_list(&l, h.kind, is_point ? !h.is_empty : buf_take_le32(&l.in), 1, out))
        return err->code;
    return buf_reader_left(&l.in) || geom_is_empty(out) != h.is_empty ? refuse_stored(err) : 0;
}
