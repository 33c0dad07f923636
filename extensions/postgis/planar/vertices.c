/* vertices.c: the functions that thin out, add or replace the vertices of lines and rings. */
#include <math.h>

#include "base/sort.h"
#include "extensions/postgis/planar/planar_int.h"
#include "types/type/type_module.h"

static double squared_distance(const double *a, const double *b)
{
    return (a[0] - b[0]) * (a[0] - b[0]) + (a[1] - b[1]) * (a[1] - b[1]);
}

/* ---- ST_Simplify ---- */

/* Returns the vertex between `first` and `last` that is farthest from the edge between them, or
 * `first` if no squared distance exceeds `limit`. Distances are scaled instead of divided, so that
 * ties are exact. */
static uint32_t find_farthest(const struct geom *g, uint32_t first, uint32_t last, double limit)
{
    const double *a = geom_vertex(g, first), *b = geom_vertex(g, last);
    double dx = b[0] - a[0], dy = b[1] - a[1], length = dx * dx + dy * dy;
    double scale = length > 0 ? length : 1;
    uint32_t farthest = first;
    limit *= scale;
    for (uint32_t i = first + 1; i < last; i++) {
        const double *p = geom_vertex(g, i);
        double along = (p[0] - a[0]) * dx + (p[1] - a[1]) * dy;
        double across = (p[0] - a[0]) * dy - (p[1] - a[1]) * dx;
        double distance = along <= 0        ? squared_distance(p, a) * scale
                          : along >= length ? squared_distance(p, b) * scale
                                            : across * across;
        if (i % 64 == 0)
            compute_tick(4);
        if (distance > limit) {
            limit = distance;
            farthest = i;
        }
    }
    return farthest;
}

static void remove_collinear(struct geom *g)
{
    uint32_t kept = 1;
    for (uint32_t i = 1; i < g->count; i++) {
        (void)compute_byte(i);
        if (i + 1 < g->count) {
            const double *a = geom_vertex(g, kept - 1), *p = geom_vertex(g, i);
            const double *b = geom_vertex(g, i + 1);
            double dx = b[0] - a[0], dy = b[1] - a[1];
            double along = (p[0] - a[0]) * dx + (p[1] - a[1]) * dy;
            if ((p[0] - a[0]) * dy == (p[1] - a[1]) * dx && along >= 0 &&
                along <= dx * dx + dy * dy && (dx != 0 || dy != 0 || squared_distance(a, p) == 0))
                continue;
        }
        vertex_set(g, kept++, vertex_get(g, i));
    }
    g->count = kept;
}

/* Keeps at least `least` vertices. */
static int simplify_chain(struct geom *g, double tolerance, uint32_t least, struct arena *arena,
                          struct err *err)
{
    if (g->count < 3 || g->count <= least)
        return 0;
    if (tolerance == 0 && least <= 2) {
        remove_collinear(g);
        return 0;
    }
    /* The stack holds the vertices that are kept but not yet written, with the next one on top. */
    uint32_t *stack = form_zeros(arena, g->count * sizeof *stack, err);
    if (!stack)
        return err->code;
    uint32_t depth = 1, kept = 1, first = 0;
    stack[0] = g->count - 1;
    while (depth) {
        if (compute_check(1, err))
            return err->code;
        double limit = kept + depth < least ? -1 : tolerance * tolerance;
        uint32_t farthest = find_farthest(g, first, stack[depth - 1], limit);
        if (farthest != first) {
            stack[depth++] = farthest;
        } else {
            first = stack[--depth];
            vertex_set(g, kept++, vertex_get(g, first));
        }
    }
    g->count = kept;
    return 0;
}

int planar_simplify(struct geom *g, double tolerance, bool keeps_collapsed, struct arena *arena,
                    struct err *err)
{
    if (g->kind == GEOM_LINESTRING) {
        if (simplify_chain(g, tolerance, 2, arena, err))
            return err->code;
        if (!keeps_collapsed && g->count && g->count <= 2 &&
            squared_distance(g->coordinates, geom_vertex(g, g->count - 1)) == 0)
            g->count = 0;
    }
    if (!geom_has_parts(g))
        return 0;
    for (uint32_t i = 0; i < g->count; i++) {
        uint32_t least = keeps_collapsed && !i ? RING_VERTICES_MIN : 0;
        if (g->kind == GEOM_POLYGON
                ? simplify_chain(&g->parts[i], tolerance, least, arena, err)
                : planar_simplify(&g->parts[i], tolerance, keeps_collapsed, arena, err))
            return err->code;
    }
    planar_drop_collapsed(g);
    return 0;
}

ROW_KERNEL(st_simplify)
{
    struct geom g;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    if (g.kind == GEOM_POINT || g.kind == GEOM_MULTIPOINT || geom_is_empty(&g))
        return give(r, r->arg[0]);
    uint64_t vertex_count = geom_count_vertices(&g);
    if (planar_simplify(&g, r->arg[1].u.f64, r->n_args > 2 && r->arg[2].u.b, r->arena, err))
        return err->code;
    if (geom_count_vertices(&g) == vertex_count)
        return give(r, r->arg[0]);
    return geom_is_empty(&g) ? give_null(r) : give_geom(r, &g, err);
}

/* ---- ST_RemoveRepeatedPoints ---- */

static void thin_chain(struct geom *g, double tolerance, uint32_t least)
{
    if (g->count <= least)
        return;
    uint32_t kept = 1;
    for (uint32_t i = 1; i < g->count; i++) {
        const double *last = geom_vertex(g, kept - 1), *p = geom_vertex(g, i);
        bool is_repeated = tolerance > 0 ? squared_distance(last, p) <= tolerance * tolerance
                                         : !memcmp(last, p, geom_dimensions(g) * sizeof *p);
        (void)compute_byte(i);
        if (is_repeated && kept + g->count - i > least) {
            if (i + 1 < g->count || !(tolerance > 0))
                continue;
            /* The end stays, and replaces the vertex before it. */
            kept -= kept > 1;
        }
        vertex_set(g, kept++, vertex_get(g, i));
    }
    g->count = kept;
}

static int compare_points(const void *a, const void *b, void *context)
{
    const struct geom *p = a, *q = b;
    const int *axis = context;
    compute_tick(1);
    for (int i = 0; i < 2; i++) {
        double x = p->coordinates[*axis ^ i], y = q->coordinates[*axis ^ i];
        int order = isnan(x) || isnan(y) ? !!isnan(x) - !!isnan(y) : (x > y) - (x < y);
        if (order)
            return order;
    }
    return 0;
}

/* Sweeps along y and then along x. Each point that remains removes the later ones near it. */
static int thin_points(struct geom *g, double tolerance, struct arena *arena, struct err *err)
{
    planar_drop_collapsed(g);
    if (type_check_room(arena, g->count * sizeof *g, err))
        return err->code;
    for (int axis = 1; axis >= 0; axis--) {
        sort_stable(g->parts, g->count, sizeof *g, compare_points, &axis, compute_over);
        for (uint32_t i = 0; i < g->count; i++)
            for (uint32_t j = i + 1; g->parts[i].count && j < g->count; j++) {
                const double *p = g->parts[i].coordinates, *q = g->parts[j].coordinates;
                bool is_near = squared_distance(p, q) <= tolerance * tolerance;
                if (compute_check(1, err))
                    return err->code;
                if (!(q[axis] - p[axis] <= tolerance) || (tolerance == 0 && !is_near))
                    break;
                if (is_near)
                    g->parts[j].count = 0;
            }
        planar_drop_collapsed(g);
    }
    return 0;
}

int planar_remove_repeated(struct geom *g, double tolerance, struct arena *arena, struct err *err)
{
    if (g->kind == GEOM_MULTIPOINT)
        return thin_points(g, tolerance, arena, err);
    if (!geom_has_parts(g)) {
        thin_chain(g, tolerance, 2);
        return compute_check(1, err);
    }
    for (uint32_t i = 0; i < g->count; i++) {
        if (g->kind == GEOM_POLYGON)
            thin_chain(&g->parts[i], tolerance, RING_VERTICES_MIN);
        else if (planar_remove_repeated(&g->parts[i], tolerance, arena, err))
            return err->code;
    }
    planar_drop_collapsed(g);
    return 0;
}

ROW_KERNEL(st_removerepeatedpoints)
{
    struct geom g;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    uint64_t vertex_count = geom_count_vertices(&g);
    if (planar_remove_repeated(&g, r->arg[1].u.f64, r->arena, err))
        return err->code;
    return geom_count_vertices(&g) == vertex_count ? give(r, r->arg[0]) : give_geom(r, &g, err);
}

/* ---- ST_Segmentize ---- */

/* Returns the number of pieces of the edge that ends at vertex i. A repeated vertex has none. */
static double count_pieces(const struct geom *g, uint32_t i, double length_max)
{
    const double *a = geom_vertex(g, i - 1), *b = geom_vertex(g, i);
    double pieces = ceil(sqrt(squared_distance(a, b)) / length_max);
    compute_tick(1);
    return pieces > 1 ? pieces : g->count == 2 || memcmp(a, b, geom_dimensions(g) * sizeof *a) != 0;
}

static int segmentize(struct geom *g, double length_max, struct arena *arena, struct err *err)
{
    for (uint32_t i = 0; geom_has_parts(g) && i < g->count; i++)
        if (segmentize(&g->parts[i], length_max, arena, err))
            return err->code;
    if (g->kind != GEOM_LINESTRING || !g->count)
        return 0;
    struct geom old = *g;
    double total = 1;
    for (uint32_t i = 1; i < old.count; i++)
        total += count_pieces(&old, i, length_max);
    if (total > INT32_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "the result of ST_Segmentize would have more than %d vertices", INT32_MAX);
    if (geom_make(GEOM_LINESTRING, &old, (uint32_t)total, arena, g, err))
        return err->code;
    vertex_set(g, 0, vertex_get(&old, 0));
    for (uint32_t i = 1, next = 1; i < old.count; i++) {
        struct vertex a = vertex_get(&old, i - 1), b = vertex_get(&old, i);
        uint32_t pieces = (uint32_t)count_pieces(&old, i, length_max);
        for (uint32_t j = 1; j <= pieces; j++) {
            struct vertex v = b;
            for (int k = 0; j < pieces && k < 4; k++)
                v.at[k] = a.at[k] + (b.at[k] - a.at[k]) * j / pieces;
            if (j % 64 == 0 && compute_check(8, err))
                return err->code;
            vertex_set(g, next++, v);
        }
    }
    return 0;
}

ROW_KERNEL(st_segmentize)
{
    struct geom g;
    double length_max = r->arg[1].u.f64;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    if (g.kind == GEOM_POINT || g.kind == GEOM_MULTIPOINT)
        return give(r, r->arg[0]);
    if (!(length_max > 0))
        return refuse_argument("the maximum length of ST_Segmentize must be positive", err);
    return segmentize(&g, length_max, r->arena, err) ? (int)err->code : give_geom(r, &g, err);
}

/* ---- single vertices ---- */

static int load_kind(struct kern_row *r, uint32_t arg, enum geom_kind kind, struct geom *out,
                     struct err *err)
{
    if (geom_argument(r, arg, out, err))
        return err->code;
    return out->kind == kind
               ? 0
               : err_set(err, ERR_INTERNAL_ERROR, "argument %u of %s must be a %s", arg + 1,
                         r->call->info->name, kind == GEOM_POINT ? "POINT" : "LINESTRING");
}

static int check_index(int64_t index, uint32_t count, struct err *err)
{
    return index >= 0 && index < count ? 0 : refuse_argument("Point index out of range", err);
}

ROW_KERNEL(st_addpoint)
{
    struct geom line, point, longer;
    if (load_kind(r, 0, GEOM_LINESTRING, &line, err) || load_kind(r, 1, GEOM_POINT, &point, err))
        return err->code;
    if (!point.count)
        return give(r, r->arg[0]);
    int64_t at = r->n_args > 2 && r->arg[2].u.i32 != -1 ? r->arg[2].u.i32 : (int64_t)line.count;
    if (check_index(at, line.count + 1, err) ||
        geom_make(GEOM_LINESTRING, &line, line.count + 1, r->arena, &longer, err))
        return err->code;
    for (uint32_t i = 0; i < longer.count; i++) {
        (void)compute_byte(i);
        vertex_set(&longer, i, i == at ? vertex_get(&point, 0) : vertex_get(&line, i - (i > at)));
    }
    return give_geom(r, &longer, err);
}

ROW_KERNEL(st_setpoint)
{
    struct geom line, point;
    if (load_kind(r, 0, GEOM_LINESTRING, &line, err) || load_kind(r, 2, GEOM_POINT, &point, err))
        return err->code;
    int64_t at = r->arg[1].u.i32 + (r->arg[1].u.i32 < 0 ? (int64_t)line.count : 0);
    if (!point.count)
        return refuse_argument("the point of ST_SetPoint must not be empty", err);
    if (check_index(at, line.count, err))
        return err->code;
    vertex_set(&line, (uint32_t)at, vertex_get(&point, 0));
    return give_geom(r, &line, err);
}

ROW_KERNEL(st_removepoint)
{
    struct geom line;
    if (load_kind(r, 0, GEOM_LINESTRING, &line, err) ||
        check_index(r->arg[1].u.i32, line.count, err))
        return err->code;
    if (line.count < 3)
        return refuse_argument("Can't remove points from a single segment line", err);
    line.count--;
    for (uint32_t i = (uint32_t)r->arg[1].u.i32; i < line.count; i++) {
        (void)compute_byte(i);
        vertex_set(&line, i, vertex_get(&line, i + 1));
    }
    return give_geom(r, &line, err);
}
