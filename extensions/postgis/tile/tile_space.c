/* tile_space.c: ST_TileEnvelope, and ST_AsMVTGeom, which moves a shape into the grid of a tile.
 *
 * In that grid, y grows downward, and an exterior ring has a positive area.
 */
#include <math.h>

#include "extensions/postgis/planar/edit.h"
#include "extensions/postgis/planar/measure.h"
#include "extensions/postgis/shape/box.h"
#include "extensions/postgis/tile/grid_faces.h"
#include "extensions/postgis/tile/tile.h"
#include "extensions/postgis/tile/tile_clip.h"
#include "types/func/kern.h"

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

/* ---- ST_AsMVTGeom ---- */

/* Beyond this, the products that clipping needs could overflow. */
#define CLIPPED_COORDINATE_MAX 1e100

struct placement {
    double scale[2], shift[2]; /* They convert x and y to the coordinates of the tile. */
    struct geom_bounds square; /* The tile with its buffer. It is infinite if nothing is clipped. */
};

static double place_coordinate(const struct placement *p, int axis, double value)
{
    return rint(p->scale[axis] * value + p->shift[axis]) + 0.0;
}

static struct geom_bounds place_bounds(const struct placement *p, struct geom_bounds b)
{
    return (struct geom_bounds){place_coordinate(p, 0, b.x_min), place_coordinate(p, 1, b.y_max),
                                place_coordinate(p, 0, b.x_max), place_coordinate(p, 1, b.y_min)};
}

static bool is_outside(struct geom_bounds b, struct geom_bounds square)
{
    return b.x_min > square.x_max || b.y_min > square.y_max || b.x_max < square.x_min ||
           b.y_max < square.y_min;
}

static bool is_inside(struct geom_bounds b, struct geom_bounds square)
{
    return b.x_min >= square.x_min && b.y_min >= square.y_min && b.x_max <= square.x_max &&
           b.y_max <= square.y_max;
}

/* Moves a shape into the grid, and drops repeated vertices and the parts that collapse. Returns
 * false if a coordinate is too large or NaN. */
static bool place_shape(const struct placement *p, struct geom *g)
{
    bool is_in_range = true;
    compute_tick(1);
    if (geom_has_parts(g)) {
        for (uint32_t i = 0; i < g->count; i++)
            is_in_range &= place_shape(p, &g->parts[i]);
        planar_drop_collapsed(g);
        return is_in_range;
    }

    size_t width = geom_dimensions(g);
    double *out = g->coordinates;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < g->count; i++) {
        const double *v = g->coordinates + i * width;
        double x = place_coordinate(p, 0, v[0]), y = place_coordinate(p, 1, v[1]);
        is_in_range &= fabs(x) <= CLIPPED_COORDINATE_MAX && fabs(y) <= CLIPPED_COORDINATE_MAX;
        out[0] = x;
        out[1] = y;
        bool is_new = !kept || x != *(out - width) || y != *(out + 1 - width);
        for (size_t k = 2; k < width; k++) {
            out[k] = v[k];
            is_new = is_new || out[k] != *(out + k - width);
        }
        kept += is_new;
        out += is_new ? width : 0;
        if (i % 64 == 63)
            compute_tick(4);
    }
    g->count = g->kind == GEOM_LINESTRING && kept < 2 ? 0 : kept;
    return is_in_range;
}

/* Clips a multi shape in the tile's grid, and makes polygons valid. The shape may become empty. */
static int clip_shape(struct geom *g, struct geom_bounds square, struct arena *arena,
                      struct err *err)
{
    struct geom_bounds own;
    if (!geom_find_bounds(g, &own) || is_outside(own, square)) {
        g->count = 0;
        return 0;
    }

    bool needs_clip = isfinite(square.x_max) && !is_inside(own, square);
    if (g->kind == GEOM_MULTIPOLYGON) {
        struct grid_graph graph;
        if ((needs_clip && tile_clip_rings(g, square, arena, err)) ||
            grid_graph_build(g, arena, &graph, err))
            return err->code;
        return grid_faces_extract(&graph, arena, g, err);
    }
    if (!needs_clip)
        return 0;
    if (g->kind == GEOM_MULTIPOINT) {
        tile_clip_points(g, square);
        return planar_force(g, g->has_z, false, 0, 0, arena, err);
    }

    /* Rounding the new ends can repeat a vertex, or collapse a stretch. */
    if (planar_force(g, false, false, 0, 0, arena, err) || tile_clip_lines(g, square, arena, err))
        return err->code;
    planar_snap(g, (const double[4]){0}, (const double[4]){0});
    return 0;
}

/* Sets *out to a multi shape in the tile's grid, of the parts that have the highest dimension. */
static int make_tile_shape(const struct placement *p, const struct geom *g, struct arena *arena,
                           struct geom *out, struct err *err)
{
    enum geom_kind kind = GEOM_POINT + planar_dimension(g);
    if (planar_extract(g, kind, arena, out, err) ||
        (kind == GEOM_POLYGON && planar_force(out, false, false, 0, 0, arena, err)))
        return err->code;

    bool may_clip = kind == GEOM_POLYGON || isfinite(p->square.x_max);
    if (!place_shape(p, out) && may_clip)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "ST_AsMVTGeom: a coordinate is not a number between -1e100 and 1e100");

    if (planar_simplify(out, 0, false, arena, err) ||
        (kind == GEOM_POINT && out->count > 1 && planar_remove_repeated(out, 0, arena, err)))
        return err->code;
    return clip_shape(out, p->square, arena, err);
}

/* Returns whether a shape's header shows that it is empty, outside the tile or too small for it. */
static bool is_invisible(const struct placement *p, const struct geom_header *h)
{
    struct geom_bounds own = h->bounds;
    bool may_have_points =
        h->kind == GEOM_POINT || h->kind == GEOM_MULTIPOINT || h->kind == GEOM_COLLECTION;
    bool is_tiny =
        (own.x_max - own.x_min) * p->scale[0] < 0.5 && (own.y_min - own.y_max) * p->scale[1] < 0.5;
    return h->is_empty || (is_tiny && !may_have_points) ||
           is_outside(place_bounds(p, own), p->square);
}

enum { ARG_SHAPE, ARG_BOUNDS, ARG_EXTENT, ARG_BUFFER, ARG_CLIP, ARG_COUNT };

static int read_placement(const struct func_call *call, uint32_t row, struct placement *out,
                          struct err *err)
{
    if (arg_null(call, ARG_BOUNDS, row))
        return err_set(err, ERR_INTERNAL_ERROR, "ST_AsMVTGeom: Geometric bounds cannot be null");
    struct geom_bounds b = geom_box_load(arg_bytes(call, ARG_BOUNDS, row)).xy;
    if (check_bounds("ST_AsMVTGeom", b, err))
        return err->code;

    double extent =
        arg_null(call, ARG_EXTENT, row) ? TILE_EXTENT_DEFAULT : arg_i32(call, ARG_EXTENT, row);
    if (extent <= 0)
        return err_set(err, ERR_INTERNAL_ERROR, "ST_AsMVTGeom: Extent must be greater than 0");
    double buffer =
        arg_null(call, ARG_BUFFER, row) ? BUFFER_DEFAULT : arg_i32(call, ARG_BUFFER, row);
    if (buffer < 0 || (!arg_null(call, ARG_CLIP, row) && !arg_bool(call, ARG_CLIP, row)))
        buffer = INFINITY;

    double fx = extent / (b.x_max - b.x_min), fy = extent / (b.y_max - b.y_min);
    *out = (struct placement){{fx, -fy},
                              {-b.x_min * fx, b.y_max * fy},
                              {-buffer, -buffer, extent + buffer, extent + buffer}};
    return 0;
}

static int place_row(struct func_call *call, uint32_t row, const struct placement *p,
                     struct arena *scratch, struct err *err)
{
    const struct bytes_view *stored = arg_bytes(call, ARG_SHAPE, row);
    struct geom_header header;
    if (geom_peek(stored, &header, err))
        return err->code;
    if (is_invisible(p, &header)) {
        out_null(call, row);
        return 0;
    }

    struct geom g, placed;
    arena_reset(scratch);
    if (geom_load(stored, scratch, &g, err) || make_tile_shape(p, &g, scratch, &placed, err))
        return err->code;
    if (geom_is_empty(&placed)) {
        out_null(call, row);
        return 0;
    }

    struct geom result = placed.count == 1 ? placed.parts[0] : placed;
    struct datum value;
    result.srid = g.srid;
    if (geom_store(&result, call->arena, &value, err))
        return err->code;
    out_view(call, row, value.u.bytes);
    return compute_check(1, err);
}

KERNEL(st_asmvtgeom)
{
    bool is_one_tile = true, has_placement = false;
    for (uint32_t k = ARG_BOUNDS; k < ARG_COUNT; k++)
        is_one_tile &= call->args[k].form == VEC_CONST;

    struct placement p = {0};
    struct arena scratch;
    int rc = 0;
    arena_init(&scratch, call->arena->account);
    for (uint32_t i = 0; !rc && i < call->n; i++) {
        uint32_t row = call_row(call, i);
        if (arg_null(call, ARG_SHAPE, row)) {
            out_null(call, row);
            continue;
        }
        if ((!has_placement && read_placement(call, row, &p, err)) ||
            place_row(call, row, &p, &scratch, err))
            rc = fail_row(call, i, err->code);
        has_placement = is_one_tile;
    }
    arena_done(&scratch);
    return rc;
}
