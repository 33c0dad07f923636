/* kern_measure.c: lengths, areas, directions and centers of geographies, and their subdivision. */
#include "extensions/postgis/sphere/globe.h"

/* ---- lengths and areas ---- */

static int add_length(struct globe *globe, const struct geom *g, double *sum, struct err *err)
{
    double length = 0;
    for (uint32_t i = 0; geom_has_parts(g) && i < g->count; i++)
        if (add_length(globe, &g->parts[i], &length, err))
            return err->code;
    for (uint32_t i = 1; !geom_has_parts(g) && i < g->count; i++) {
        const double *from = geom_vertex(g, i - 1), *to = geom_vertex(g, i);
        double level = 0, rise = g->has_z ? to[2] - from[2] : 0;
        if (globe_distance(globe, from, to, &level, err) || compute_check(2, err))
            return err->code;
        length += rise ? sqrt(rise * rise + level * level) : level;
    }
    *sum += length;
    return 0;
}

static int read_geography(struct kern_row *r, struct geom *g, struct globe *globe, struct err *err)
{
    int rc = geom_argument(r, 0, g, err);
    return rc ? rc : globe_init(globe, g->srid, r->arg[1].u.b, err);
}

/* As in PostGIS, the length and the perimeter of a collection both include all its edges. */
static int give_length(struct kern_row *r, bool is_perimeter, struct err *err)
{
    struct geom g;
    struct globe globe;
    if (read_geography(r, &g, &globe, err))
        return err->code;
    bool is_area = g.kind == GEOM_POLYGON || g.kind == GEOM_MULTIPOLYGON;
    give_f64(r, 0);
    if (is_area != is_perimeter && g.kind != GEOM_COLLECTION)
        return 0;
    return add_length(&globe, &g, &r->out.u.f64, err);
}

ROW_KERNEL(geography_length)
{
    return give_length(r, false, err);
}

ROW_KERNEL(geography_perimeter)
{
    return give_length(r, true, err);
}

ROW_KERNEL(st_lengthspheroid)
{
    struct geom g;
    struct globe globe = {spheroid_load(&r->arg[1].u.bytes)};
    give_f64(r, 0);
    return geom_argument(r, 0, &g, err) ? (int)err->code
                                        : add_length(&globe, &g, &r->out.u.f64, err);
}

static double measure_ring(const struct globe *globe, const struct geom *ring)
{
    struct geod_polygon polygon;
    double area = 0;
    globe->library->geod_polygon_init(&polygon, false);
    for (uint32_t i = 0; i + 1 < ring->count && !compute_over(10); i++) {
        const double *v = geom_vertex(ring, i);
        globe->library->geod_polygon_addpoint(&globe->geodesic, &polygon, v[1], v[0]);
    }
    globe->library->geod_polygon_compute(&globe->geodesic, &polygon, false, true, &area, NULL);
    return fabs(area);
}

static double measure_area(const struct globe *globe, const struct geom *g)
{
    double area = 0;
    for (uint32_t i = 0; geom_has_parts(g) && i < g->count && !compute_over(1); i++)
        area += g->kind == GEOM_POLYGON ? (i ? -1 : 1) * measure_ring(globe, &g->parts[i])
                                        : measure_area(globe, &g->parts[i]);
    return area;
}

ROW_KERNEL(geography_area)
{
    struct geom g;
    struct globe globe;
    if (read_geography(r, &g, &globe, err) || globe_load(&globe, err))
        return err->code;
    double area = measure_area(&globe, &g);
    if (area < 0)
        return err_set(err, ERR_INTERNAL_ERROR, "the holes of a polygon exceed its area");
    return give_f64(r, area);
}

/* ---- directions ---- */

static int read_point(struct kern_row *r, uint32_t arg, struct geom *out, struct err *err)
{
    if (geom_argument(r, arg, out, err))
        return err->code;
    if (out->kind != GEOM_POINT || !out->count)
        return err_set(err, ERR_INTERNAL_ERROR, "%s of a geography needs a point that is not empty",
                       r->call->info->name);
    return 0;
}

ROW_KERNEL(geography_azimuth)
{
    struct geom a, b;
    struct globe globe;
    double degrees;
    if (read_point(r, 0, &a, err) || read_point(r, 1, &b, err) ||
        geom_check_same_srid(a.srid, b.srid, err) || globe_init(&globe, a.srid, true, err) ||
        globe_load(&globe, err))
        return err->code;
    const double *from = a.coordinates, *to = b.coordinates;
    if (from[0] == to[0] && from[1] == to[1])
        return give_null(r);
    globe.library->geod_inverse(&globe.geodesic, from[1], from[0], to[1], to[0], NULL, &degrees,
                                NULL);
    return give_f64(r, degrees * M_PI / 180 + (degrees < 0 ? 2 * M_PI : 0));
}

ROW_KERNEL(geography_project)
{
    struct geom g;
    struct globe globe;
    if (r->arg[0].null || r->arg[1].null)
        return give_null(r);
    if (read_point(r, 0, &g, err) || globe_init(&globe, g.srid, true, err) ||
        globe_load(&globe, err))
        return err->code;
    double meters = r->arg[1].u.f64, azimuth = r->arg[2].null ? 0 : r->arg[2].u.f64;
    double meters_max = M_PI * spheroid_radius(globe.spheroid), *v = g.coordinates;
    if (!(fabs(meters) <= meters_max))
        return err_set(err, ERR_INTERNAL_ERROR, "Distance must not be greater than %g", meters_max);
    if (!isfinite(azimuth * 180))
        return err_set(err, ERR_INTERNAL_ERROR, "the azimuth must be finite");
    if (meters == 0)
        return give(r, r->arg[0]);
    globe.library->geod_direct(&globe.geodesic, v[1], v[0], azimuth * 180 / M_PI, meters, &v[1],
                               &v[0], NULL);
    g.has_z = g.has_m = false;
    return give_geom(r, &g, err);
}

/* ---- centers ---- */

struct center {
    struct globe globe;
    const double *apex; /* All triangles share the first vertex of the shape. */
    struct unit sum;
};

/* As in PostGIS, all triangles count positively, so the center of a polygon that is concave or has
 * holes is only approximate. */
static int weigh_edge(struct center *c, const double *from, const double *to, bool is_in_ring,
                      struct err *err)
{
    struct unit ends = unit_add(unit_of_place(from), 1, unit_of_place(to));
    double weight = 0;
    if (is_in_ring) {
        double corners[8] = {from[0], from[1], to[0], to[1], c->apex[0], c->apex[1]};
        weight = measure_ring(&c->globe,
                              &(struct geom){GEOM_LINESTRING, .count = 4, .coordinates = corners});
        ends = unit_normalize(unit_add(ends, 1, unit_of_place(c->apex)));
    } else if (globe_distance(&c->globe, from, to, &weight, err)) {
        return err->code;
    }
    c->sum = unit_add(c->sum, weight, ends);
    return compute_check(5, err);
}

static int weigh_shape(struct center *c, const struct geom *g, bool is_ring, struct err *err)
{
    int rc = compute_check(1, err);
    if (!c->apex && !geom_has_parts(g) && g->count)
        c->apex = g->coordinates;
    for (uint32_t i = 0; !rc && i < g->count; i++)
        if (geom_has_parts(g))
            rc = weigh_shape(c, &g->parts[i], g->kind == GEOM_POLYGON, err);
        else if (g->kind == GEOM_POINT)
            c->sum = unit_add(c->sum, 1, unit_of_place(g->coordinates));
        else if (i)
            rc = weigh_edge(c, geom_vertex(g, i - 1), geom_vertex(g, i), is_ring, err);
    return rc;
}

ROW_KERNEL(geography_centroid)
{
    struct geom g;
    struct center c = {0};
    double place[2];
    if (read_geography(r, &g, &c.globe, err))
        return err->code;
    if (geom_is_empty(&g))
        return give_geom(r, &(struct geom){GEOM_COLLECTION, .srid = g.srid}, err);
    if (g.kind == GEOM_POINT)
        return give(r, r->arg[0]);
    if (g.kind == GEOM_COLLECTION)
        return err_set(err, ERR_INTERNAL_ERROR, "ST_Centroid(geography) unhandled geography type");
    if (globe_load(&c.globe, err) || weigh_shape(&c, &g, false, err))
        return err->code;
    unit_to_place(unit_dot(c.sum, c.sum) > 0 ? c.sum : unit_of_place(c.apex), place);
    return give_geom(r, &(struct geom){GEOM_POINT, .srid = g.srid, 1, place}, err);
}

/* ---- subdivision ---- */

enum { SEGMENTS_MAX = 1 << 26 };

/* An edge is halved until its pieces are short enough. A repeated vertex gives no piece. */
static uint32_t count_pieces(const struct geom *line, uint32_t end, double angle_max)
{
    const double *from = geom_vertex(line, end - 1), *to = geom_vertex(line, end);
    if (line->count > 2 && !memcmp(from, to, geom_dimensions(line) * sizeof *to))
        return 0;
    uint32_t count = 1;
    double angle = place_angle(from, to);
    while (count < SEGMENTS_MAX && angle / count > angle_max)
        count *= 2;
    return count;
}

/* Fills the vertices between `first` and `last`, whose positions are a and b. */
static void bisect(const struct geom *line, uint32_t first, uint32_t last, struct unit a,
                   struct unit b)
{
    uint32_t middle = first + (last - first) / 2;
    if (middle == first || compute_over(1))
        return;
    struct unit u = unit_normalize(unit_add(a, 1, b));
    double *v = geom_vertex(line, middle);
    unit_to_place(u, v);
    for (uint32_t k = 2; k < geom_dimensions(line); k++)
        v[k] = (geom_vertex(line, first)[k] + geom_vertex(line, last)[k]) / 2;
    bisect(line, first, middle, a, u);
    bisect(line, middle, last, u, b);
}

static int subdivide(struct geom *g, double angle_max, struct arena *arena, struct err *err)
{
    for (uint32_t i = 0; geom_has_parts(g) && i < g->count; i++)
        if (subdivide(&g->parts[i], angle_max, arena, err))
            return err->code;
    if (g->kind != GEOM_LINESTRING || g->count < 2)
        return 0;
    struct geom old = *g;
    uint32_t count = 1, at = 0;
    for (uint32_t i = 1; i < old.count; i++) {
        count += count_pieces(&old, i, angle_max);
        if (count > SEGMENTS_MAX)
            return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                           "ST_Segmentize would give a line more than %d vertices", SEGMENTS_MAX);
        if (compute_check(1, err))
            return err->code;
    }
    /* A line or a ring whose vertices are all equal stays as it is. */
    if (count == 1)
        return 0;
    if (geom_make(GEOM_LINESTRING, &old, count, arena, g, err))
        return err->code;
    size_t bytes = geom_dimensions(g) * sizeof(double);
    memcpy(g->coordinates, old.coordinates, bytes);
    for (uint32_t i = 1; i < old.count && !compute_over(2); i++) {
        uint32_t end = at + count_pieces(&old, i, angle_max);
        struct unit a = unit_of_place(geom_vertex(&old, i - 1));
        struct unit b = unit_of_place(geom_vertex(&old, i)), sum = unit_add(a, 1, b);
        if (end > at + 1 && sqrt(unit_dot(sum, sum)) < SPHERE_TOLERANCE)
            return err_set(err, ERR_INTERNAL_ERROR, "Antipodal (180 degrees long) edge detected!");
        memcpy(geom_vertex(g, end), geom_vertex(&old, i), bytes);
        bisect(g, at, end, a, b);
        at = end;
    }
    return 0;
}

ROW_KERNEL(geography_segmentize)
{
    struct geom g;
    double angle_max = r->arg[1].u.f64 / spheroid_radius(SPHEROID_WGS84);
    if (geom_argument(r, 0, &g, err))
        return err->code;
    if (g.kind == GEOM_POINT || g.kind == GEOM_MULTIPOINT || geom_is_empty(&g))
        return give(r, r->arg[0]);
    if (!(angle_max > 0))
        return err_set(err, ERR_INTERNAL_ERROR, "maximum segment length must be positive");
    return subdivide(&g, angle_max, r->arena, err) ? (int)err->code : give_geom(r, &g, err);
}
