/* shape.h: the values of the types geometry and geography, in memory and as they are stored.
 *
 *     stored := u8 format, u8 flags, i32 SRID, [bounds], body
 *     flags  := the kind in bits 0 to 2, then SHAPE_FLAG_Z, SHAPE_FLAG_M and SHAPE_FLAG_EMPTY
 *     bounds := f64 x min, y min, x max, y max; absent for a point and for an empty shape
 *     body   := the coordinates                       for a point, or nothing if it is empty
 *             | list                                  for all other kinds
 *     list   := u32 count, the coordinates            for a line string, a ring and a nested point
 *             | u32 count, list x count               for a polygon and the three multi kinds
 *             | u32 count, (u8 kind, list) x count    for a collection
 *
 * Numbers are little-endian and not aligned. Both types have this format, and the bounds of a
 * geography are those of its vertices.
 *
 * Invariants:
 * 1. All parts of a shape have the same dimensions. Only the SRID of the outermost one is stored.
 * 2. A shape has exactly one stored form, which needs no library to be written or read.
 * 3. Shapes are nested at most SHAPE_DEPTH_MAX deep, so code may recurse over their parts.
 */
#ifndef CAIRN_EXTENSIONS_POSTGIS_SHAPE_SHAPE_H
#define CAIRN_EXTENSIONS_POSTGIS_SHAPE_SHAPE_H

#include "types/func/kern_row.h"

enum { TYPE_GEOMETRY = 7501, TYPE_GEOMETRY_ARRAY, TYPE_GEOGRAPHY, TYPE_GEOGRAPHY_ARRAY };
enum { TYPE_BOX2D = 7505, TYPE_BOX2D_ARRAY, TYPE_BOX3D, TYPE_BOX3D_ARRAY };
enum { SRID_UNKNOWN = 0, SRID_WEB_MERCATOR = 3857, SRID_WGS84 = 4326, SRID_MAX = 999999 };
enum { SHAPE_DEPTH_MAX = 32 };

/* The numbers are those of the well-known binary format. */
enum geom_kind : uint8_t {
    GEOM_POINT = 1,
    GEOM_LINESTRING,
    GEOM_POLYGON,
    GEOM_MULTIPOINT,
    GEOM_MULTILINESTRING,
    GEOM_MULTIPOLYGON,
    GEOM_COLLECTION,
};
/* The kinds after GEOM_COLLECTION are curves and surfaces, of which Cairn knows only the names. */
enum { GEOM_KIND_NAMED_MAX = 15 };

/* A point or a line string has `count` vertices. Any other kind has `count` parts. The parts of a
 * polygon are its rings, which are line strings, and the first is the exterior one. */
struct geom {
    enum geom_kind kind;
    bool has_z, has_m;
    int32_t srid;
    uint32_t count;
    double *coordinates; /* Each vertex has x and y, then z and m if the shape has them. */
    struct geom *parts;
};

struct geom_bounds {
    double x_min, y_min, x_max, y_max;
};

/* What the first bytes of a stored shape say. The bounds of an empty shape are zero. */
struct geom_header {
    uint8_t kind;
    bool has_z, has_m, is_empty;
    int32_t srid;
    struct geom_bounds bounds;
};

static inline bool geom_has_parts(const struct geom *g)
{
    return g->kind > GEOM_LINESTRING;
}
static inline uint32_t geom_dimensions(const struct geom *g)
{
    return 2U + g->has_z + g->has_m;
}
static inline double *geom_vertex(const struct geom *g, uint32_t i)
{
    return g->coordinates + (size_t)i * geom_dimensions(g);
}

/* Returns the kind of the parts of a polygon or of one of the three multi kinds. */
static inline uint8_t geom_part_kind(uint8_t kind)
{
    return kind == GEOM_POLYGON ? GEOM_LINESTRING : kind - GEOM_POLYGON;
}
/* Returns a name such as "MultiPoint". The name of kind 0 is "Geometry". */
const char *geom_kind_name(uint32_t kind);
/* Fails with feature_not_supported (0A000) for a curve or a surface. */
MUST_CHECK int geom_check_kind(uint32_t kind, struct err *err);
/* Fails with program_limit_exceeded (54000) beyond SHAPE_DEPTH_MAX. The outermost depth is 1. */
MUST_CHECK int geom_check_depth(uint32_t depth, struct err *err);
/* Maps any number to an SRID from 0 to SRID_MAX, as PostGIS does. */
int32_t geom_clamp_srid(int32_t srid);
/* Returns whether the first and last vertex of a line string have the same bytes in X and Y. */
bool geom_has_same_ends(const struct geom *line);

/* Gives *out `count` zeroed vertices or parts, and the dimensions and SRID of `like`. Fails with
 * out_of_memory (53200) or program_limit_exceeded (54000), and may yield. */
MUST_CHECK int geom_make(enum geom_kind kind, const struct geom *like, uint32_t count,
                         struct arena *arena, struct geom *out, struct err *err);
uint64_t geom_count_vertices(const struct geom *g);
bool geom_is_empty(const struct geom *g);
/* Returns false if the shape is empty. */
bool geom_find_bounds(const struct geom *g, struct geom_bounds *out);

/* Reads the header in constant time. Fails with data_corrupted (XX001). */
MUST_CHECK int geom_peek(const struct bytes_view *stored, struct geom_header *out, struct err *err);
/* Returns the offset of the body in a stored shape. */
uint32_t geom_header_bytes(const struct geom_header *h);
/* Copies a stored shape into the arena, where the caller may change it. It may yield. */
MUST_CHECK int geom_load(const struct bytes_view *stored, struct arena *arena, struct geom *out,
                         struct err *err);
/* Fails with program_limit_exceeded (54000) if the shape is too large or nested too deeply. */
MUST_CHECK int geom_store(const struct geom *g, struct arena *arena, struct datum *out,
                          struct err *err);
/* Copies a stored shape, whose header is valid, and gives the copy another SRID. */
MUST_CHECK int geom_copy_with_srid(const struct bytes_view *stored, int32_t srid,
                                   struct arena *arena, struct datum *out, struct err *err);

/* ---- for kernels ---- */

MUST_CHECK static inline int geom_argument(struct kern_row *r, uint32_t arg, struct geom *out,
                                           struct err *err)
{
    return geom_load(&r->arg[arg].u.bytes, r->arena, out, err);
}
MUST_CHECK static inline int give_geom(struct kern_row *r, const struct geom *g, struct err *err)
{
    return geom_store(g, r->arena, &r->out, err);
}
/* Fails with internal_error (XX000), as PostGIS does, unless the SRIDs are equal. */
MUST_CHECK int geom_check_same_srid(int32_t a, int32_t b, struct err *err);

#endif
