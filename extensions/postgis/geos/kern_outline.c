/* kern_outline.c: ST_Boundary and ST_HausdorffDistance.
 *
 * GEOS has both. Its boundary loses M and refuses collections, and its Hausdorff distance takes
 * quadratic time without a point at which it could be canceled.
 */
#include <math.h>

#include "base/hash.h"
#include "extensions/postgis/shape/shape.h"
#include "types/type/type_module.h"

/* ---- the boundary ---- */

struct outline {
    struct geom points, lines; /* Both have room for all that can be added. */
    struct arena *arena;
};

static uint32_t count_leaves(const struct geom *g)
{
    uint32_t count = !geom_has_parts(g);
    for (uint32_t i = 0; geom_has_parts(g) && i < g->count; i++)
        count += count_leaves(&g->parts[i]);
    return count;
}

static struct geom end_of(const struct geom *line, bool is_last)
{
    return (struct geom){GEOM_POINT, line->has_z, line->has_m,
                         line->srid, 1,           geom_vertex(line, is_last ? line->count - 1 : 0)};
}

/* Adds the vertices at which an odd number of the lines end. */
static int add_ends(struct outline *o, const struct geom *lines, uint32_t count, struct err *err)
{
    size_t slot_count = 4 * (size_t)count + 1, bytes = geom_dimensions(&o->points) * sizeof(double);
    uint32_t *slots = form_zeros(o->arena, slot_count * sizeof *slots, err), end_count = 0;
    struct geom *ends = o->points.parts + o->points.count;
    if (!slots)
        return err->code;
    for (uint32_t i = 0; i < 2 * count; i++) {
        if (!lines[i / 2].count)
            continue;
        struct geom end = end_of(&lines[i / 2], i % 2);
        size_t at = hash_bytes(end.coordinates, bytes, 0) % slot_count;
        while (slots[at] && memcmp(ends[slots[at] - 1].coordinates, end.coordinates, bytes) != 0)
            at = (at + 1) % slot_count;
        if (slots[at]) { /* It cancels the previous end here, unless that was canceled itself. */
            end.count = !ends[slots[at] - 1].count;
            ends[slots[at] - 1].count = 0;
        }
        ends[end_count++] = end;
        slots[at] = end_count;
        if (compute_check(1, err))
            return err->code;
    }
    for (uint32_t i = 0; i < end_count; i++)
        if (ends[i].count)
            o->points.parts[o->points.count++] = ends[i];
    return 0;
}

static bool is_closed(const struct geom *line)
{
    return !line->count || memcmp(line->coordinates, geom_vertex(line, line->count - 1),
                                  (2U + line->has_z) * sizeof(double)) == 0;
}

static int add_boundary(struct outline *o, const struct geom *g, struct err *err)
{
    if (g->kind == GEOM_POINT) /* PostGIS keeps an empty point for each point of a collection. */
        o->points.parts[o->points.count++] = (struct geom){GEOM_POINT, g->has_z, g->has_m, g->srid};
    if (g->kind == GEOM_MULTIPOINT)
        return 0;
    if (g->kind == GEOM_LINESTRING)
        return is_closed(g) ? 0 : add_ends(o, g, 1, err);
    if (g->kind == GEOM_MULTILINESTRING)
        return add_ends(o, g->parts, g->count, err);
    for (uint32_t i = 0; geom_has_parts(g) && i < g->count; i++) {
        if (g->kind == GEOM_POLYGON)
            o->lines.parts[o->lines.count++] = g->parts[i];
        else if (add_boundary(o, &g->parts[i], err))
            return err->code;
    }
    return compute_check(1, err);
}

static struct geom unwrap(const struct geom *multi)
{
    return multi->count == 1 ? multi->parts[0] : *multi;
}

ROW_KERNEL(st_boundary)
{
    static const uint8_t empty_kinds[] = {
        [GEOM_POINT] = GEOM_POINT,
        [GEOM_LINESTRING] = GEOM_MULTIPOINT,
        [GEOM_POLYGON] = GEOM_MULTILINESTRING,
        [GEOM_MULTIPOINT] = GEOM_MULTIPOINT,
        [GEOM_MULTILINESTRING] = GEOM_MULTIPOINT,
        [GEOM_MULTIPOLYGON] = GEOM_COLLECTION,
        [GEOM_COLLECTION] = GEOM_COLLECTION,
    };
    struct geom g;
    struct outline o = {.arena = r->arena};
    if (geom_argument(r, 0, &g, err) ||
        geom_make(GEOM_MULTIPOINT, &g, 2 * count_leaves(&g), r->arena, &o.points, err) ||
        geom_make(GEOM_MULTILINESTRING, &g, count_leaves(&g), r->arena, &o.lines, err))
        return err->code;
    o.points.count = o.lines.count = 0;
    if (add_boundary(&o, &g, err))
        return err->code;
    struct geom both[] = {unwrap(&o.points), unwrap(&o.lines)};
    if (!o.points.count != !o.lines.count)
        return give_geom(r, &both[o.lines.count > 0], err);
    struct geom all = {empty_kinds[g.kind],    g.has_z,      g.has_m, g.srid,
                       o.points.count ? 2 : 0, .parts = both};
    return give_geom(r, &all, err);
}

/* ---- the discrete Hausdorff distance ---- */

struct farthest {
    const struct geom *other;
    uint64_t steps; /* The number of points that are tried on each edge. */
    double squared;
};

static double squared_distance(const double *a, const double *b, double x, double y)
{
    double dx = b[0] - a[0], dy = b[1] - a[1], squared_length = dx * dx + dy * dy;
    double share = squared_length > 0 ? ((x - a[0]) * dx + (y - a[1]) * dy) / squared_length : 0;
    double nearest_x = share <= 0 ? a[0] : share >= 1 ? b[0] : a[0] + share * dx;
    double nearest_y = share <= 0 ? a[1] : share >= 1 ? b[1] : a[1] + share * dy;
    return (x - nearest_x) * (x - nearest_x) + (y - nearest_y) * (y - nearest_y);
}

/* Lowers *best to the squared distance to the outline, but stops once that is at most `enough`. */
static void approach(const struct geom *g, double x, double y, double enough, double *best)
{
    enum { EDGES_PER_UNIT = 16 };
    for (uint32_t i = 0; i < g->count && *best > enough; i++) {
        if (i % EDGES_PER_UNIT == 0 && compute_over(1))
            return;
        if (geom_has_parts(g))
            approach(&g->parts[i], x, y, enough, best);
        else
            *best = fmin(*best,
                         squared_distance(geom_vertex(g, i ? i - 1 : 0), geom_vertex(g, i), x, y));
    }
}

static int find_farthest(struct farthest *f, const struct geom *g, struct err *err)
{
    for (uint32_t i = 0; i < g->count; i++) {
        if (geom_has_parts(g)) {
            if (find_farthest(f, &g->parts[i], err))
                return err->code;
            continue;
        }
        bool is_last = i + 1 == g->count;
        const double *a = geom_vertex(g, i), *b = geom_vertex(g, i + !is_last);
        double dx = (b[0] - a[0]) / (double)f->steps, dy = (b[1] - a[1]) / (double)f->steps;
        for (uint64_t k = 0; k < (is_last ? 1 : f->steps); k++) {
            double best = INFINITY;
            approach(f->other, a[0] + (double)k * dx, a[1] + (double)k * dy, f->squared, &best);
            f->squared = fmax(f->squared, best);
            if (compute_check(1, err))
                return err->code;
        }
    }
    return 0;
}

ROW_KERNEL(st_hausdorffdistance)
{
    struct geom a, b;
    double fraction = r->n_args > 2 ? r->arg[2].u.f64 : 1;
    if (geom_argument(r, 0, &a, err) || geom_argument(r, 1, &b, err) ||
        geom_check_same_srid(a.srid, b.srid, err))
        return err->code;
    if (geom_is_empty(&a) || geom_is_empty(&b))
        return give_null(r);
    if (!(fraction >= 1.0 / UINT32_MAX && fraction <= 1))
        return err_set(err, ERR_INTERNAL_ERROR, "Fraction is not in range (0.0 - 1.0]");
    struct farthest f = {&b, (uint64_t)round(1 / fraction)};
    if (find_farthest(&f, &a, err))
        return err->code;
    f.other = &a;
    return find_farthest(&f, &b, err) ? (int)err->code : give_f64(r, sqrt(f.squared));
}
