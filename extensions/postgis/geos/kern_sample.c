/* kern_sample.c: ST_GeneratePoints. It draws points in a polygon's box until enough are inside. */
#include <math.h>

#include "base/hash.h"
#include "extensions/postgis/geos/locate.h"
#include "extensions/postgis/planar/measure.h"

struct sampler {
    uint64_t seed, draw_count;
    struct geom points; /* It has room for all points. */
    double *coordinates;
};

static double draw_between(struct sampler *s, double low, double high)
{
    uint64_t bits = hash_bytes(&s->draw_count, sizeof s->draw_count, s->seed);
    s->draw_count++;
    return low + (high - low) * ((double)(bits >> 11) * 0x1p-53);
}

/* Adds points of one polygon until the sampler has `goal` of them. */
static int sample_polygon(struct sampler *s, const struct geom *polygon, uint32_t goal,
                          struct arena *arena, struct err *err)
{
    struct datum stored;
    struct geom_header h;
    if (geom_store(polygon, arena, &stored, err) || geom_peek(&stored.u.bytes, &h, err))
        return err->code;
    const struct edge_index *index = edge_index_build(&stored.u.bytes, &h, arena);

    /* An invalid polygon can have an area but no interior. A valid one practically never needs a
     * hundred times the expected number of attempts. */
    struct geom_bounds b = h.bounds;
    double misses_max = 100 * (b.x_max - b.x_min) * (b.y_max - b.y_min) / planar_area(polygon);
    for (uint64_t misses = 0; s->points.count < goal;) {
        double *v = s->coordinates + 2 * (size_t)s->points.count;
        v[0] = draw_between(s, b.x_min, b.x_max);
        v[1] = draw_between(s, b.y_min, b.y_max);
        if (locate_point(&stored.u.bytes, &h, index, v[0], v[1]) == LOCATION_INTERIOR) {
            s->points.parts[s->points.count++] =
                (struct geom){GEOM_POINT, .count = 1, .coordinates = v};
            misses = 0;
        } else if (!((double)++misses < misses_max)) {
            return err_set(err, ERR_INTERNAL_ERROR,
                           "ST_GeneratePoints found no interior in a polygon");
        }
        if (compute_check(2, err))
            return err->code;
    }
    return 0;
}

/* Gives each polygon its share of the points. */
static int sample_polygons(struct sampler *s, const struct geom *polygons, uint32_t polygon_count,
                           uint32_t point_count, struct arena *arena, struct err *err)
{
    double total = 0, passed = 0;
    for (uint32_t i = 0; i < polygon_count; i++)
        total += fmax(0, planar_area(&polygons[i]));
    if (!(total > 0 && total < INFINITY))
        return err_set(err, ERR_INTERNAL_ERROR, "ST_GeneratePoints needs a polygon with an area");

    for (uint32_t i = 0; i < polygon_count; i++) {
        passed += fmax(0, planar_area(&polygons[i]));
        uint32_t goal = (uint32_t)round(passed / total * point_count);
        if (compute_check(1, err) ||
            (goal > s->points.count && sample_polygon(s, &polygons[i], goal, arena, err)))
            return err->code;
    }
    return 0;
}

ROW_KERNEL(st_generatepoints)
{
    int32_t count = r->arg[1].u.i32;
    if (count < 0)
        return give_null(r);
    bool has_seed = r->n_args > 2;
    if (has_seed && r->arg[2].u.i32 <= 0)
        return err_set(err, ERR_INTERNAL_ERROR,
                       "ST_GeneratePoints: seed must be greater than zero");

    struct geom g;
    struct sampler s = {.seed = has_seed ? (uint64_t)r->arg[2].u.i32 : 0};
    if (geom_argument(r, 0, &g, err) ||
        (!has_seed && kern_row_random(r, &s.seed, sizeof s.seed, err)))
        return err->code;
    if (g.kind != GEOM_POLYGON && g.kind != GEOM_MULTIPOLYGON)
        return err_set(err, ERR_INTERNAL_ERROR, "ST_GeneratePoints: unsupported geometry type '%s'",
                       geom_kind_name(g.kind));
    if (!count || geom_is_empty(&g))
        return give_null(r);

    struct geom like = {.srid = g.srid}, vertices;
    if (geom_make(GEOM_MULTIPOINT, &like, (uint32_t)count, r->arena, &s.points, err) ||
        geom_make(GEOM_LINESTRING, &like, (uint32_t)count, r->arena, &vertices, err))
        return err->code;
    s.points.count = 0;
    s.coordinates = vertices.coordinates;
    bool is_single = g.kind == GEOM_POLYGON;
    if (sample_polygons(&s, is_single ? &g : g.parts, is_single ? 1 : g.count, (uint32_t)count,
                        r->arena, err))
        return err->code;
    return give_geom(r, &s.points, err);
}
