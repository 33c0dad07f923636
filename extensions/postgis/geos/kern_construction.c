/* kern_construction.c: circles, triangulations, Voronoi diagrams, hulls and normal forms. */
#include <math.h>

#include "extensions/postgis/geos/library.h"
#include "extensions/postgis/geos/operation.h"
#include "extensions/postgis/planar/measure.h"

struct options {
    double number;
    bool is_set; /* Only edges are wanted, or holes are allowed. */
};

static bool is_polygonal(const struct geom *g)
{
    return g->kind == GEOM_POLYGON || g->kind == GEOM_MULTIPOLYGON;
}

static int give_made(struct kern_row *r, struct geos_call *c, struct err *err)
{
    return geos_call_run(c, r->arena, err) ? (int)err->code : give_geom(r, &c->shape, err);
}

static int check_number(const char *function, double number, struct err *err)
{
    return fabs(number) <= GEOS_NUMBER_MAX
               ? 0
               : err_set(err, ERR_INVALID_PARAMETER_VALUE, "%s: the number %g is out of range",
                         function, number);
}

/* ---- circles ---- */

static struct datum make_number(double value)
{
    return (struct datum){PHYS_FLOAT64, .dec_scale = -1, .u.f64 = value};
}

/* The result is the line from the center to the nearest point of the shape. */
static void run_inscribed_circle(struct geos_call *c)
{
    double tolerance = *(const double *)c->arg;
    c->made = is_polygonal(c->a) ? GEOS_CALL(c, MaximumInscribedCircle, c->first, tolerance)
                                 : GEOS_CALL(c, LargestEmptyCircle, c->first, NULL, tolerance);
}

ROW_KERNEL(st_maximuminscribedcircle)
{
    enum { STEPS_PER_SIDE = 1000 };
    struct geom g;
    struct geom_bounds b;
    if (geom_argument(r, 0, &g, err))
        return err->code;

    struct geos_call c = {"ST_MaximumInscribedCircle", run_inscribed_circle, .a = &g};
    bool is_empty = !geom_find_bounds(&g, &b);
    double tolerance = fmax(b.x_max - b.x_min, b.y_max - b.y_min) / STEPS_PER_SIDE;
    c.arg = &tolerance;
    if (!is_empty && geos_call_run(&c, r->arena, err))
        return err->code;

    struct datum values[3] = {[2] = make_number(is_empty ? 0 : planar_length(&c.shape, false))};
    for (uint32_t i = 0; i < 2; i++) {
        struct geom end = {GEOM_POINT, c.shape.has_z, .srid = g.srid, .count = i < c.shape.count};
        end.coordinates = end.count ? geom_vertex(&c.shape, i) : NULL;
        if (geom_store(&end, r->arena, &values[i], err))
            return err->code;
    }
    return geos_give_record(r, values);
}

ROW_KERNEL(st_minimumboundingradius)
{
    struct geom g;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    struct geom center = {GEOM_POINT, .srid = g.srid};
    double radius = 0;
    if (!geom_is_empty(&g) && geos_find_circle(&g, r->arena, &center, &radius, err))
        return err->code;
    /* GEOS finds no center if all vertices are equal. */
    struct geom_bounds b;
    double corner[2];
    if (geom_is_empty(&center) && geom_find_bounds(&g, &b)) {
        corner[0] = b.x_min;
        corner[1] = b.y_min;
        center = (struct geom){GEOM_POINT, .srid = g.srid, .count = 1, .coordinates = corner};
    }

    struct datum values[2] = {[1] = make_number(radius)};
    return geom_store(&center, r->arena, &values[0], err) ? (int)err->code
                                                          : geos_give_record(r, values);
}

/* ---- diagrams of vertices ---- */

static void run_voronoi(struct geos_call *c)
{
    const struct options *o = c->arg;
    c->made = GEOS_CALL(c, VoronoiDiagram, c->first, c->second, o->number, o->is_set);
}

static int give_voronoi(struct kern_row *r, const char *name, bool wants_edges, struct err *err)
{
    if (r->arg[0].null)
        return give_null(r);
    if (r->arg[1].null || r->arg[1].u.f64 < 0)
        return err_set(err, ERR_INTERNAL_ERROR, "Tolerance must be a positive number.");

    struct geom g, frame = {GEOM_POINT};
    struct options o = {r->arg[1].u.f64, wants_edges};
    if (check_number(name, o.number, err) || geom_argument(r, 0, &g, err) ||
        (!r->arg[2].null && geom_argument(r, 2, &frame, err)))
        return err->code;
    if (!r->arg[2].null && geom_is_empty(&frame))
        return err_set(err, ERR_INTERNAL_ERROR, "Could not determine envelope of clip geometry.");
    if (geom_count_vertices(&g) < 2)
        return give_geom(r, &(struct geom){GEOM_COLLECTION, .srid = g.srid}, err);

    struct geos_call c = {
        name,           run_voronoi, &o, &g, r->arg[2].null ? NULL : &frame, .closes_rings = true,
        .drops_z = true};
    return give_made(r, &c, err);
}

ROW_KERNEL(st_voronoipolygons)
{
    return give_voronoi(r, "ST_VoronoiPolygons", false, err);
}

ROW_KERNEL(st_voronoilines)
{
    return give_voronoi(r, "ST_VoronoiLines", true, err);
}

static void run_delaunay(struct geos_call *c)
{
    const struct options *o = c->arg;
    c->made = GEOS_CALL(c, DelaunayTriangulation, c->first, o->number, o->is_set);
}

ROW_KERNEL(st_delaunaytriangles)
{
    enum { OUTPUT_POLYGONS, OUTPUT_EDGES, OUTPUT_TIN, KIND_TIN = 15 };
    int32_t output = r->arg[2].u.i32;
    if (output == OUTPUT_TIN)
        return geom_check_kind(KIND_TIN, err);
    if (output != OUTPUT_POLYGONS && output != OUTPUT_EDGES)
        return err_set(err, ERR_INTERNAL_ERROR, "ST_DelaunayTriangles: invalid flags %d", output);

    struct geom g;
    struct options o = {r->arg[1].u.f64, output == OUTPUT_EDGES};
    struct geos_call c = {"ST_DelaunayTriangles", run_delaunay, &o, &g, .closes_rings = true};
    if (check_number(c.name, o.number, err) || geom_argument(r, 0, &g, err))
        return err->code;
    return give_made(r, &c, err);
}

static void run_concave_hull(struct geos_call *c)
{
    const struct options *o = c->arg;
    c->made = is_polygonal(c->a)
                  ? GEOS_CALL(c, ConcaveHullOfPolygons, c->first, o->number, false, o->is_set)
                  : GEOS_CALL(c, ConcaveHull, c->first, o->number, o->is_set);
}

ROW_KERNEL(st_concavehull)
{
    struct geom g;
    struct options o = {r->arg[1].u.f64, r->arg[2].u.b};
    struct geos_call c = {"ST_ConcaveHull", run_concave_hull, &o, &g, .closes_rings = true};
    if (check_number(c.name, o.number, err) || geom_argument(r, 0, &g, err))
        return err->code;
    return give_made(r, &c, err);
}

/* ---- normal forms ---- */

static void run_normalize(struct geos_call *c)
{
    if (GEOS_CALL(c, Normalize, c->first) != 0)
        return;
    c->made = c->first;
    c->first = NULL;
}

ROW_KERNEL(st_normalize)
{
    struct geom g;
    struct geos_call c = {"ST_Normalize", run_normalize, .a = &g, .closes_rings = true};
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_made(r, &c, err);
}
