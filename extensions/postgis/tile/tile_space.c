/* tile_space.c: ST_TileEnvelope, and ST_AsMVTGeom, which moves a shape into the grid of a tile.
 *
 * In that grid, y grows downward, and an exterior ring has a positive area.
 */
#include <math.h>

#include "extensions/postgis/geos/operation.h"
#include "extensions/postgis/planar/edit.h"
#include "extensions/postgis/planar/measure.h"
#include "extensions/postgis/shape/box.h"
#include "extensions/postgis/tile/tile.h"

enum { ZOOM_MAX = 31, BUFFER_DEFAULT = 256 };

static int make_rectangle(struct geom_bounds b, int32_t srid, struct arena *arena, struct geom *out,
                          struct err *err)
{
    const double corners[] = {b.x_min, b.y_min, b.x_min, b.y_max, b.x_max,
                              b.y_max, b.x_max, b.y_min, b.x_min, b.y_min};
    const struct geom like = {.srid = srid};
    if (geom_make(GEOM_POLYGON, &like, 1, arena, out, err) ||
        geom_make(GEOM_LINESTRING, &like, 5, arena, out->parts, err))
        return err->code;
    memcpy(out->parts->coordinates, corners, sizeof corners);
    return 0;
}

static int check_bounds(const char *function, struct geom_bounds b, struct err *err)
{
    return b.x_max > b.x_min && b.y_max > b.y_min
               ? 0
               : err_set(err, ERR_INTERNAL_ERROR, "%s: Geometric bounds are too small", function);
}

static int refuse_tile(const char *what, int32_t value, struct err *err)
{
    return err_set(err, ERR_INTERNAL_ERROR, "ST_TileEnvelope: Invalid tile %s value, %d", what,
                   value);
}

ROW_KERNEL(st_tileenvelope)
{
    int32_t zoom = r->arg[0].u.i32, x = r->arg[1].u.i32, y = r->arg[2].u.i32;
    double margin = r->arg[4].u.f64;
    struct geom_header world;
    struct geom tile;
    if (geom_peek(&r->arg[3].u.bytes, &world, err) ||
        check_bounds("ST_TileEnvelope", world.bounds, err))
        return err->code;
    if (!(margin >= -0.5))
        return err_set(err, ERR_INTERNAL_ERROR,
                       "ST_TileEnvelope: Margin must not be less than -50%%, margin=%f", margin);
    if (zoom < 0 || zoom > ZOOM_MAX)
        return refuse_tile("zoom", zoom, err);
    if (x < 0 || x >> zoom)
        return refuse_tile("x", x, err);
    if (y < 0 || y >> zoom)
        return refuse_tile("y", y, err);
    struct geom_bounds w = world.bounds, b = w;
    double count = ldexp(1, zoom);
    double width = (w.x_max - w.x_min) / count, height = (w.y_max - w.y_min) / count;
    /* A margin may cross the antimeridian, but not cover the world more than once. */
    if (1 + 2 * margin <= count) {
        b.x_min = w.x_min + width * (x - margin);
        b.x_max = w.x_min + width * (x + 1.0 + margin);
    }
    b.y_min = fmax(w.y_min, w.y_max - height * (y + 1.0 + margin));
    b.y_max = fmin(w.y_max, w.y_max - height * (y - margin));
    return make_rectangle(b, world.srid, r->arena, &tile, err) ? (int)err->code
                                                               : give_geom(r, &tile, err);
}

static void snap(struct geom *g)
{
    planar_snap(g, (const double[4]){0}, (const double[4]){1, 1});
}

/* Reduces a shape to a multi shape of its parts of one kind. */
static int keep_kind(struct geom *g, enum geom_kind kind, struct arena *arena, struct err *err)
{
    struct geom whole = *g;
    return planar_extract(&whole, kind, arena, g, err);
}

/* One call of ST_AsMVTGeom. */
struct placement {
    struct kern_row *row;
    enum geom_kind kind;       /* Only the parts of this kind are kept. */
    double matrix[3][4];       /* It converts to the coordinates of the tile. */
    struct geom_bounds square; /* The tile with its buffer. It is infinite if nothing is clipped. */
};

static bool is_outside(const struct geom *g, struct geom_bounds square)
{
    struct geom_bounds b;
    return !geom_find_bounds(g, &b) || b.x_min > square.x_max || b.y_min > square.y_max ||
           b.x_max < square.x_min || b.y_max < square.y_min;
}

static bool is_inside(const struct geom *g, struct geom_bounds square)
{
    struct geom_bounds b;
    return geom_find_bounds(g, &b) && b.x_min >= square.x_min && b.y_min >= square.y_min &&
           b.x_max <= square.x_max && b.y_max <= square.y_max;
}

/* Moves a shape into the tile's coordinates, without rounding them. Distant polygons are dropped,
 * so that GEOS need not examine them. */
static int move_shape(const struct placement *p, struct geom *g, struct err *err)
{
    if (keep_kind(g, p->kind, p->row->arena, err))
        return err->code;
    planar_affine(g, p->matrix);
    if (p->kind != GEOM_POLYGON)
        return 0;

    struct geom_bounds s = p->square, near = {s.x_min - 1, s.y_min - 1, s.x_max + 1, s.y_max + 1};
    uint32_t kept = 0;
    for (uint32_t i = 0; i < g->count; i++)
        if (!is_outside(&g->parts[i], near))
            g->parts[kept++] = g->parts[i];
    g->count = kept;
    return planar_force(g, false, false, 0, 0, p->row->arena, err);
}

/* Replaces invalid polygons by valid ones, whose coordinates need not be integers. Usually only the
 * rounding has made them invalid, and starting again is then much cheaper than a repair. */
static int replace_invalid(const struct placement *p, struct geom *g, struct err *err)
{
    struct arena *arena = p->row->arena;
    struct geom exact;
    const char *fault;
    if (geom_argument(p->row, 0, &exact, err) || move_shape(p, &exact, err) ||
        geos_check_valid(&exact, 0, arena, &fault, err))
        return err->code;
    if (!fault) {
        *g = exact;
        return 0;
    }

    if (geos_compute(&(struct geos_request){GEOS_MAKE_VALID, g}, arena, g, err))
        return err->code;
    return keep_kind(g, GEOM_POLYGON, arena, err);
}

/* Clips the polygons, and makes them valid with integer coordinates. */
static int clip_polygons(const struct placement *p, struct geom *g, struct err *err)
{
    struct arena *arena = p->row->arena;
    const char *fault;
    if (geos_check_valid(g, 0, arena, &fault, err) || (fault && replace_invalid(p, g, err)))
        return err->code;
    bool needs_clip = !is_inside(g, p->square);
    if (geom_is_empty(g) || (!fault && !needs_clip))
        return 0;

    struct geom rectangle;
    if (needs_clip && make_rectangle(p->square, g->srid, arena, &rectangle, err))
        return err->code;
    struct geos_request request = {needs_clip ? GEOS_INTERSECTION : GEOS_REDUCE_PRECISION, g,
                                   &rectangle, 1};
    return geos_compute(&request, arena, g, err);
}

/* Clips a shape in the tile's grid. It may become empty. */
static int clip_shape(const struct placement *p, struct geom *g, struct err *err)
{
    struct arena *arena = p->row->arena;
    if (is_outside(g, p->square)) {
        g->count = 0;
        return 0;
    }

    if (p->kind == GEOM_POLYGON) {
        if (clip_polygons(p, g, err))
            return err->code;
        planar_orient(g, false);
    } else if (!is_inside(g, p->square)) {
        /* GEOS would give the new ends of a line a Z that is NaN. */
        if ((p->kind == GEOM_LINESTRING && planar_force(g, false, false, 0, 0, arena, err)) ||
            geos_compute(&(struct geos_request){GEOS_CLIP, g, .box = p->square}, arena, g, err))
            return err->code;
        snap(g);
    }
    return keep_kind(g, p->kind, arena, err);
}

static int32_t integer_or(const struct datum *d, int32_t otherwise)
{
    return d->null ? otherwise : d->u.i32;
}

ROW_KERNEL(st_asmvtgeom)
{
    struct geom g;
    struct geom_bounds own;
    if (r->arg[0].null)
        return give_null(r);
    if (r->arg[1].null)
        return err_set(err, ERR_INTERNAL_ERROR, "ST_AsMVTGeom: Geometric bounds cannot be null");
    struct geom_bounds b = geom_box_load(&r->arg[1].u.bytes).xy;
    double extent = integer_or(&r->arg[2], TILE_EXTENT_DEFAULT);
    double buffer = integer_or(&r->arg[3], BUFFER_DEFAULT);
    if (buffer < 0 || (!r->arg[4].null && !r->arg[4].u.b))
        buffer = INFINITY;
    if (check_bounds("ST_AsMVTGeom", b, err) || geom_argument(r, 0, &g, err))
        return err->code;
    if (extent <= 0)
        return err_set(err, ERR_INTERNAL_ERROR, "ST_AsMVTGeom: Extent must be greater than 0");
    enum geom_kind kind = GEOM_POINT + planar_dimension(&g);
    double fx = extent / (b.x_max - b.x_min), fy = extent / (b.y_max - b.y_min);
    if (!geom_find_bounds(&g, &own) ||
        (kind != GEOM_POINT && g.kind != GEOM_COLLECTION && (own.x_max - own.x_min) * fx < 0.5 &&
         (own.y_max - own.y_min) * fy < 0.5))
        return give_null(r);

    const struct placement p = {
        r,
        kind,
        {{fx, 0, 0, -b.x_min * fx}, {0, -fy, 0, b.y_max * fy}, {0, 0, 1, 0}},
        {-buffer, -buffer, extent + buffer, extent + buffer}};
    if (move_shape(&p, &g, err))
        return err->code;
    snap(&g);
    if (planar_simplify(&g, 0, false, r->arena, err) ||
        (kind == GEOM_POINT && planar_remove_repeated(&g, 0, r->arena, err)) ||
        clip_shape(&p, &g, err))
        return err->code;
    if (geom_is_empty(&g))
        return give_null(r);
    struct geom result = g.count == 1 ? g.parts[0] : g;
    result.srid = g.srid;
    return give_geom(r, &result, err);
}
