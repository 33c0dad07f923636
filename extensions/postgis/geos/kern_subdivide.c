/* kern_subdivide.c: ST_Subdivide, which halves a shape until each piece has few enough vertices. */
#include <math.h>

#include "extensions/postgis/geos/operation.h"
#include "extensions/postgis/planar/edit.h"
#include "extensions/postgis/planar/measure.h"
#include "types/type/type_module.h"

/* A piece at the greatest depth is returned as it is. */
enum { VERTICES_MIN = 5, DEPTH_MAX = 50 };

struct division {
    struct array_builder pieces;
    struct mem_account *account;
    uint64_t vertices_max;
    double grid;
    int dimension; /* Pieces of a lower dimension arise along cuts, and are dropped. */
    struct err *err;
};

static int emit(struct division *d, const struct geom *g)
{
    struct arena arena;
    struct datum stored;
    arena_init(&arena, d->account);
    int rc = geom_store(g, &arena, &stored, d->err);
    if (!rc)
        rc = type_check_room(&arena, d->pieces.bytes.len + stored.u.bytes.len, d->err);
    if (!rc)
        array_add(&d->pieces, &stored);
    arena_done(&arena);
    return rc;
}

/* A polygon is cut at its vertex that is closest to the middle, so that few vertices are added. If
 * most of its vertices are in holes, the cut goes through the largest hole. */
static double choose_cut(const struct geom *g, int axis, double low, double high)
{
    double middle = (low + high) / 2, cut = INFINITY;
    if (g->kind != GEOM_POLYGON)
        return middle;
    const struct geom *ring = g->parts;
    bool is_mostly_holes = geom_count_vertices(g) >= 2 * (uint64_t)ring->count;
    double area_max = 0;
    for (uint32_t i = 1; is_mostly_holes && i < g->count; i++) {
        double area = fabs(planar_ring_area(&g->parts[i]));
        ring = area >= area_max ? &g->parts[i] : ring;
        area_max = fmax(area, area_max);
    }
    for (uint32_t i = 0; i < ring->count && !compute_byte(i); i++)
        if (fabs(geom_vertex(ring, i)[axis] - middle) < fabs(cut - middle))
            cut = geom_vertex(ring, i)[axis];
    return cut > low && cut < high ? cut : middle;
}

static int divide(struct division *d, const struct geom *g, uint32_t depth);

static int divide_within(struct division *d, const struct geom *g, struct geom_bounds b,
                         uint32_t depth)
{
    double corners[] = {b.x_min, b.y_min, b.x_min, b.y_max, b.x_max,
                        b.y_max, b.x_max, b.y_min, b.x_min, b.y_min};
    struct geom ring = {GEOM_LINESTRING, .count = VERTICES_MIN, .coordinates = corners};
    struct geom box = {GEOM_POLYGON, .srid = g->srid, .count = 1, .parts = &ring}, piece = {0};
    struct arena arena;
    arena_init(&arena, d->account);
    int rc = geos_compute(&(struct geos_request){GEOS_INTERSECTION, g, &box, d->grid}, &arena,
                          &piece, d->err);
    if (!rc) /* Cuts leave vertices in the middle of straight edges. */
        rc = planar_simplify(&piece, 0, true, &arena, d->err);
    if (!rc)
        rc = divide(d, &piece, depth + 1);
    arena_done(&arena);
    return rc;
}

static int halve(struct division *d, const struct geom *g, struct geom_bounds b, uint32_t depth)
{
    bool is_wide = b.x_max - b.x_min > b.y_max - b.y_min;
    if (b.x_min == b.x_max || b.y_min == b.y_max) { /* A box without area is not a valid polygon. */
        double margin = fmax(b.x_max - b.x_min, b.y_max - b.y_min);
        *(is_wide ? &b.y_min : &b.x_min) -= margin;
        *(is_wide ? &b.y_max : &b.x_max) += margin;
    }
    struct geom_bounds low = b, high = b;
    if (is_wide)
        low.x_max = high.x_min = choose_cut(g, 0, b.x_min, b.x_max);
    else
        low.y_max = high.y_min = choose_cut(g, 1, b.y_min, b.y_max);
    int rc = divide_within(d, g, low, depth);
    return rc ? rc : divide_within(d, g, high, depth);
}

static int divide(struct division *d, const struct geom *g, uint32_t depth)
{
    struct geom_bounds b;
    if (!geom_find_bounds(g, &b))
        return 0;
    if (g->kind > GEOM_MULTIPOINT) {
        for (uint32_t i = 0; i < g->count; i++)
            if (divide(d, &g->parts[i], depth))
                return d->err->code;
        return 0;
    }
    if (planar_dimension(g) < d->dimension)
        return 0;
    if (b.x_min == b.x_max && b.y_min == b.y_max)
        return g->kind == GEOM_POINT ? emit(d, g) : 0;
    if (depth > DEPTH_MAX || geom_count_vertices(g) <= d->vertices_max)
        return emit(d, g);
    return halve(d, g, b, depth);
}

ROW_KERNEL(st_subdivide)
{
    struct geom g;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    if (r->arg[1].u.i32 < VERTICES_MIN && !geom_is_empty(&g))
        return err_set(err, ERR_INTERNAL_ERROR,
                       "cannot subdivide to fewer than %d vertices per output", VERTICES_MIN);
    struct division d = {.account = r->arena->account,
                         .vertices_max = (uint64_t)r->arg[1].u.i32,
                         .grid = r->arg[2].u.f64,
                         .dimension = planar_dimension(&g),
                         .err = err};
    array_begin(&d.pieces, TYPE_GEOMETRY);
    return give_array(r, &d.pieces, divide(&d, &g, 0));
}
