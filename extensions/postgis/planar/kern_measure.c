/* kern_measure.c: the functions for areas, lengths, distances and directions. */
#include <float.h>
#include <math.h>

#include "base/config/optimization.h"
#include "extensions/postgis/planar/planar_int.h"
#include "types/func/kern.h"

ROW_KERNEL(st_area)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_f64(r, planar_area(&g));
}

ROW_KERNEL(st_length)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_f64(r, planar_length(&g, false));
}

ROW_KERNEL(st_3dlength)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_f64(r, planar_length(&g, true));
}

ROW_KERNEL(st_perimeter)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_f64(r, planar_perimeter(&g, false));
}

ROW_KERNEL(st_3dperimeter)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_f64(r, planar_perimeter(&g, true));
}

static int peek_pair(const struct bytes_view *a, const struct bytes_view *b,
                     struct geom_header h[2], struct err *err)
{
    if (geom_peek(a, &h[0], err) || geom_peek(b, &h[1], err))
        return err->code;
    return h[0].srid == h[1].srid ? 0 : geom_check_same_srid(h[0].srid, h[1].srid, err);
}

ROW_KERNEL(st_azimuth)
{
    struct geom_header h[2] = {0};
    if (peek_pair(&r->arg[0].u.bytes, &r->arg[1].u.bytes, h, err))
        return err->code;
    if (h[0].kind != GEOM_POINT || h[1].kind != GEOM_POINT || h[0].is_empty || h[1].is_empty)
        return refuse_argument("the arguments of ST_Azimuth must be points that are not empty",
                               err);
    double dx = h[1].bounds.x_min - h[0].bounds.x_min, dy = h[1].bounds.y_min - h[0].bounds.y_min;
    return dx == 0 && dy == 0 ? give_null(r)
                              : give_f64(r, fmod(2 * M_PI + M_PI / 2 - atan2(dy, dx), 2 * M_PI));
}

/* ---- distances ---- */

enum gap_flags { GAP_FARTHEST = 1, GAP_3D = 2 };

/* Z counts only if both shapes have it. */
static int find_gap(const struct bytes_view *a, const struct bytes_view *b, unsigned flags,
                    double enough, struct arena *arena, struct planar_gap *out, struct err *err)
{
    struct geom x, y;
    if (geom_load(a, arena, &x, err) || geom_load(b, arena, &y, err) ||
        geom_check_same_srid(x.srid, y.srid, err))
        return err->code;
    bool is_3d = (flags & GAP_3D) && x.has_z && y.has_z;
    return flags & GAP_FARTHEST ? planar_farthest(&x, &y, is_3d, arena, out, err)
                                : planar_closest(&x, &y, is_3d, enough, arena, out, err);
}

/* As in PostGIS, a distance beyond the range of `real` is no distance. */
static bool is_distance(double distance)
{
    return distance >= 0 && distance < FLT_MAX;
}

static int check_tolerance(double tolerance, struct err *err)
{
    return tolerance < 0 ? refuse_argument("Tolerance cannot be less than zero", err) : 0;
}

static bool are_far_apart(const struct geom_bounds *a, const struct geom_bounds *b, double limit)
{
    /* The margin exceeds the rounding error of the exact distance. */
    limit += 64 * DBL_EPSILON *
             (limit + fabs(a->x_min) + fabs(a->x_max) + fabs(a->y_min) + fabs(a->y_max) +
              fabs(b->x_min) + fabs(b->x_max) + fabs(b->y_min) + fabs(b->y_max));
    return a->x_min - b->x_max > limit || b->x_min - a->x_max > limit ||
           a->y_min - b->y_max > limit || b->y_min - a->y_max > limit;
}

/* Computes ST_Distance, or ST_DWithin if there is a third argument. */
static int measure_row(struct func_call *call, uint32_t row, struct arena *scratch, struct err *err)
{
    const struct bytes_view *a = arg_bytes(call, 0, row), *b = arg_bytes(call, 1, row);
    bool is_test = call->n_args > 2, may_skip = OPTIMIZATION(planar_shortcuts);
    double limit = is_test ? ((const double *)call->args[2].data)[arg_at(&call->args[2], row)] : 0;
    double distance = INFINITY;
    struct geom_header h[2];
    if (check_tolerance(limit, err) || peek_pair(a, b, h, err))
        return err->code;
    if (may_skip && h[0].kind == GEOM_POINT && h[1].kind == GEOM_POINT) {
        double dx = h[1].bounds.x_min - h[0].bounds.x_min;
        double dy = h[1].bounds.y_min - h[0].bounds.y_min;
        if (!h[0].is_empty && !h[1].is_empty)
            distance = sqrt(dx * dx + dy * dy);
    } else if (!may_skip || !is_test || !are_far_apart(&h[0].bounds, &h[1].bounds, limit)) {
        struct planar_gap gap = {0};
        if (find_gap(a, b, 0, limit, scratch, &gap, err))
            return err->code;
        distance = gap.distance;
        arena_reset(scratch);
    }
    if (is_test)
        ((uint8_t *)call->out->data)[row] = distance <= limit && distance < INFINITY;
    else if (is_distance(distance))
        ((double *)call->out->data)[row] = distance;
    else
        vec_set_null(call->out, row, call->arena);
    return 0;
}

KERNEL(st_distance)
{
    struct arena scratch;
    int rc = 0;
    arena_init(&scratch, call->arena->account);
    for (uint32_t i = 0; !rc && i < call->n; i++)
        if ((rc = measure_row(call, call_row(call, i), &scratch, err)))
            call->failed = i;
    arena_done(&scratch);
    return rc;
}

static int find_row_gap(struct kern_row *r, unsigned flags, double enough, struct planar_gap *out,
                        struct err *err)
{
    return find_gap(&r->arg[0].u.bytes, &r->arg[1].u.bytes, flags, enough, r->arena, out, err);
}

static int give_distance(struct kern_row *r, unsigned flags, struct err *err)
{
    struct planar_gap gap = {0};
    if (find_row_gap(r, flags, 0, &gap, err))
        return err->code;
    return is_distance(gap.distance) ? give_f64(r, gap.distance) : give_null(r);
}

static int give_within(struct kern_row *r, unsigned flags, struct err *err)
{
    struct planar_gap gap = {0};
    double limit = row_f64(r, 2, 0);
    if (check_tolerance(limit, err) || find_row_gap(r, flags, limit, &gap, err))
        return err->code;
    return give_bool(r, gap.distance >= 0 && gap.distance <= limit && gap.distance < INFINITY);
}

/* Gives the point on the first shape, or the line from it to the point on the second. */
static int give_ends(struct kern_row *r, unsigned flags, enum geom_kind kind, struct err *err)
{
    struct planar_gap gap = {0};
    struct geom_header h[2] = {0};
    if (peek_pair(&r->arg[0].u.bytes, &r->arg[1].u.bytes, h, err) ||
        find_row_gap(r, flags, -1, &gap, err))
        return err->code;
    if (!is_distance(gap.distance))
        return give_null(r);
    double ends[] = {gap.a[0], gap.a[1], gap.b[0], gap.b[1]};
    struct geom g = {kind, false, false, h[0].srid, kind == GEOM_POINT ? 1 : 2, ends};
    return give_geom(r, &g, err);
}

static void extend_heights(struct vertex *v, void *context)
{
    double *range = context;
    range[0] = fmin(range[0], v->at[2]);
    range[1] = fmax(range[1], v->at[2]);
}

/* Acts as give_ends in three dimensions. A shape without Z has every height of the other one. */
static int give_ends_3d(struct kern_row *r, unsigned flags, enum geom_kind kind, struct err *err)
{
    struct geom g[2];
    if (geom_argument(r, 0, &g[0], err) || geom_argument(r, 1, &g[1], err))
        return err->code;
    if (!g[0].has_z && !g[1].has_z)
        return give_ends(r, flags, kind, err);

    struct planar_gap gap = {0};
    if (find_row_gap(r, flags | GAP_3D, -1, &gap, err))
        return err->code;
    if (!is_distance(gap.distance))
        return give_null(r);

    if (g[0].has_z != g[1].has_z) {
        const double *foot = g[0].has_z ? gap.b : gap.a;
        double range[] = {INFINITY, -INFINITY};
        planar_each_vertex(&g[g[1].has_z], extend_heights, range);
        double pole[] = {foot[0], foot[1], range[0], foot[0], foot[1], range[1]};
        g[g[0].has_z] = (struct geom){GEOM_LINESTRING, true, false, g->srid, 2, pole};
        if (flags & GAP_FARTHEST ? planar_farthest(&g[0], &g[1], true, r->arena, &gap, err)
                                 : planar_closest(&g[0], &g[1], true, -1, r->arena, &gap, err))
            return err->code;
        if (!is_distance(gap.distance))
            return give_null(r);
    }

    double ends[] = {gap.a[0], gap.a[1], gap.a[2], gap.b[0], gap.b[1], gap.b[2]};
    struct geom result = {kind, true, false, g->srid, kind == GEOM_POINT ? 1 : 2, ends};
    return give_geom(r, &result, err);
}

ROW_KERNEL(st_maxdistance)
{
    return give_distance(r, GAP_FARTHEST, err);
}

ROW_KERNEL(st_3ddistance)
{
    return give_distance(r, GAP_3D, err);
}

ROW_KERNEL(st_dfullywithin)
{
    return give_within(r, GAP_FARTHEST, err);
}

/* ST_3DIntersects is the form without a distance. */
ROW_KERNEL(st_3ddwithin)
{
    return give_within(r, GAP_3D, err);
}

ROW_KERNEL(st_closestpoint)
{
    return give_ends(r, 0, GEOM_POINT, err);
}

ROW_KERNEL(st_shortestline)
{
    return give_ends(r, 0, GEOM_LINESTRING, err);
}

ROW_KERNEL(st_longestline)
{
    return give_ends(r, GAP_FARTHEST, GEOM_LINESTRING, err);
}

ROW_KERNEL(st_3dmaxdistance)
{
    return give_distance(r, GAP_FARTHEST | GAP_3D, err);
}

ROW_KERNEL(st_3ddfullywithin)
{
    return give_within(r, GAP_FARTHEST | GAP_3D, err);
}

ROW_KERNEL(st_3dclosestpoint)
{
    return give_ends_3d(r, 0, GEOM_POINT, err);
}

ROW_KERNEL(st_3dshortestline)
{
    return give_ends_3d(r, 0, GEOM_LINESTRING, err);
}

ROW_KERNEL(st_3dlongestline)
{
    return give_ends_3d(r, GAP_FARTHEST, GEOM_LINESTRING, err);
}
