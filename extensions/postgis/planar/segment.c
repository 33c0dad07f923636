/* segment.c: the closest points of single edges and faces. */
#include "extensions/postgis/planar/segment.h"

#include <math.h>

static struct position minus(struct position a, struct position b)
{
    return (struct position){{a.at[0] - b.at[0], a.at[1] - b.at[1], a.at[2] - b.at[2]}};
}

static double dot(struct position a, struct position b)
{
    return a.at[0] * b.at[0] + a.at[1] * b.at[1] + a.at[2] * b.at[2];
}

static double cross(struct position a, struct position b)
{
    return a.at[0] * b.at[1] - a.at[1] * b.at[0];
}

static struct position moved(struct position p, double factor, struct position direction)
{
    for (int k = 0; k < 3; k++)
        p.at[k] += factor * direction.at[k];
    return p;
}

struct planar_gap gap_between(struct position a, struct position b)
{
    struct position d = minus(b, a);
    return (struct planar_gap){
        sqrt(dot(d, d)), {a.at[0], a.at[1], a.at[2]}, {b.at[0], b.at[1], b.at[2]}};
}

struct planar_gap gap_reversed(struct planar_gap gap)
{
    return (struct planar_gap){
        gap.distance, {gap.b[0], gap.b[1], gap.b[2]}, {gap.a[0], gap.a[1], gap.a[2]}};
}

static struct planar_gap closer(struct planar_gap first, struct planar_gap second)
{
    return second.distance < first.distance || isnan(first.distance) ? second : first;
}

static struct planar_gap point_gap(struct position p, const struct segment *s, bool is_3d)
{
    struct position along = minus(s->to, s->from), offset = minus(p, s->from);
    double share = dot(offset, along) / dot(along, along);
    if (!(share > 0))
        return gap_between(p, s->from);
    if (share >= 1)
        return gap_between(p, s->to);
    /* Rounding must not move a point away from the edge that it is on. */
    if (!is_3d && cross(offset, along) == 0)
        return gap_between(p, p);
    return gap_between(p, moved(s->from, share, along));
}

static bool are_apart(const struct segment *a, const struct segment *b, int k)
{
    double p = a->from.at[k], q = a->to.at[k], u = b->from.at[k], v = b->to.at[k];
    return (p < u && p < v && q < u && q < v) || (p > u && p > v && q > u && q > v);
}

struct planar_gap segment_gap(const struct segment *a, const struct segment *b, bool is_3d)
{
    struct position u = minus(a->to, a->from), v = minus(b->to, b->from);
    struct position w = minus(a->from, b->from);
    double uu = dot(u, u), vv = dot(v, v), uv = dot(u, v);
    if (uu == 0)
        return point_gap(a->from, b, is_3d);
    if (vv == 0)
        return gap_reversed(point_gap(b->from, a, is_3d));
    /* The lines through the edges are closest at these shares of the edges. */
    double divisor = is_3d ? uu * vv - uv * uv : cross(u, v);
    double s = (is_3d ? uv * dot(v, w) - vv * dot(u, w) : cross(v, w)) / divisor;
    double t = (is_3d ? uu * dot(v, w) - uv * dot(u, w) : cross(u, w)) / divisor;
    struct planar_gap gap = {INFINITY};
    if (s >= 0 && s <= 1 && t >= 0 && t <= 1) {
        struct position p = s == 1 ? a->to : moved(a->from, s, u);
        if (is_3d)
            gap = gap_between(p, moved(b->from, t, v));
        else if (!are_apart(a, b, 0) && !are_apart(a, b, 1))
            return gap_between(p, p);
    }
    gap = closer(gap, point_gap(a->from, b, is_3d));
    gap = closer(gap, point_gap(a->to, b, is_3d));
    gap = closer(gap, gap_reversed(point_gap(b->from, a, is_3d)));
    return closer(gap, gap_reversed(point_gap(b->to, a, is_3d)));
}

/* ---- faces ---- */

static struct position vertex_of(const struct geom *ring, uint32_t i)
{
    const double *v = geom_vertex(ring, i);
    return (struct position){{v[0], v[1], v[2]}};
}

void plane_fit(const struct geom *polygon, struct plane *out)
{
    const struct geom *ring = polygon->parts;
    struct position first = vertex_of(ring, 0), sum = {0};
    *out = (struct plane){.low = first, .high = first};
    for (uint32_t i = 1; i < ring->count; i++) {
        struct position vertex = vertex_of(ring, i);
        struct position p = minus(vertex_of(ring, i - 1), first), q = minus(vertex, first);
        compute_tick(1);
        sum = moved(sum, 1, q);
        for (int k = 0; k < 3; k++) {
            int x = (k + 1) % 3, y = (k + 2) % 3;
            out->normal.at[k] += p.at[x] * q.at[y] - p.at[y] * q.at[x];
            out->low.at[k] = fmin(out->low.at[k], vertex.at[k]);
            out->high.at[k] = fmax(out->high.at[k], vertex.at[k]);
        }
    }
    out->center = moved(first, 1.0 / (ring->count - 1), sum);
}

static bool face_contains(const struct geom *polygon, const struct plane *plane, struct position p)
{
    int steepest = 2;
    for (int k = 0; k < 2; k++)
        steepest = fabs(plane->normal.at[k]) > fabs(plane->normal.at[steepest]) ? k : steepest;
    bool is_inside = false;
    for (const struct geom *ring = polygon->parts; ring < polygon->parts + polygon->count; ring++)
        for (uint32_t i = 1; i < ring->count; i++) {
            if (i % 64 == 1 && compute_over(4))
                return false;
            is_inside ^= ray_crosses(p.at, geom_vertex(ring, i - 1), geom_vertex(ring, i),
                                     (steepest + 1) % 3, (steepest + 2) % 3);
        }
    return is_inside;
}

struct planar_gap face_gap(const struct segment *edge, const struct geom *polygon,
                           const struct plane *plane, double limit)
{
    struct position n = plane->normal;
    double from = dot(minus(edge->from, plane->center), n) / dot(n, n);
    double to = dot(minus(edge->to, plane->center), n) / dot(n, n);
    struct position points[] = {edge->from, edge->to,
                                moved(edge->from, from / (from - to), minus(edge->to, edge->from))};
    double heights[] = {from, to, 0};
    struct planar_gap best = {INFINITY};
    for (int i = 0; i < (from * to < 0 ? 3 : 2); i++) {
        struct position foot = moved(points[i], -heights[i], n), bounded;
        /* The plane of a warped polygon can leave the box by which the search skips it. */
        for (int k = 0; k < 3; k++)
            bounded.at[k] = fmin(fmax(foot.at[k], plane->low.at[k]), plane->high.at[k]);
        if (i == 2 && gap_between(foot, bounded).distance <=
                          1e-15 * gap_between(edge->from, edge->to).distance)
            points[i] = bounded;
        struct planar_gap gap = gap_between(points[i], bounded);
        if (gap.distance <= limit && gap.distance < best.distance &&
            face_contains(polygon, plane, foot))
            best = gap;
    }
    return best;
}
