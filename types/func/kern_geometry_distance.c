/* Geometric functions on lines and edges: intersections, closest points, distances and size
 * comparisons. A kernel that implements several SQL functions distinguishes them by their argument
 * types or by the suffix of the function name. */
#include <string.h>

#include "types/func/kern_shape_int.h"

static bool is_named(const struct kern_row *r, const char *end)
{
    const char *name = r->call->info->src;
    return strlen(name) >= strlen(end) && strcmp(name + strlen(name) - strlen(end), end) == 0;
}

static int give_point(struct kern_row *r, struct point p)
{
    p = (struct point){p.x + 0.0, p.y + 0.0}; /* Adding 0.0 turns -0 into 0. */
    buf_put(r->text, &p, sizeof p);
    return give_text(r);
}

/* ---- sizes and sides ---- */

static double size_of(const struct shape *s)
{
    return s->type == TYPE_LSEG   ? apart(shape_point(s, 0), shape_point(s, 1))
           : s->type == TYPE_PATH ? (double)shape_points(s)
                                  : area_of(s);
}

ROW_KERNEL(shape_compare)
{
    struct shape x = shape_at(r, 0), y = shape_at(r, 1);
    double a = size_of(&x), b = size_of(&y);
    bool less = a + SHAPE_EPSILON < b, greater = b + SHAPE_EPSILON < a;
    return give_bool(r, is_named(r, "lt")   ? less
                        : is_named(r, "gt") ? greater
                        : is_named(r, "le") ? is_at_most(a, b)
                        : is_named(r, "ge") ? is_at_most(b, a)
                        : is_named(r, "ne") ? less || greater
                                            : is_near(a, b));
}

/* The operators &<, &>, &<|, |&>, <^ and >^, which test that the first shape does not extend beyond
 * a side of the second. */
ROW_KERNEL(shape_within_side)
{
    struct shape x = shape_at(r, 0), y = shape_at(r, 1);
    struct extent a = extent_of(&x), b = extent_of(&y);
    return give_bool(r, is_named(r, "overleft")    ? is_at_most(a.high.x, b.high.x)
                        : is_named(r, "overright") ? is_at_most(b.low.x, a.low.x)
                        : is_named(r, "overbelow") ? is_at_most(a.high.y, b.high.y)
                        : is_named(r, "overabove") ? is_at_most(b.low.y, a.low.y)
                        : is_named(r, "below_eq")  ? is_at_most(a.high.y, b.low.y)
                                                   : is_at_most(b.high.y, a.low.y));
}

/* ---- conversions and derived shapes ---- */

ROW_KERNEL(box_intersect)
{
    struct shape x = shape_at(r, 0), y = shape_at(r, 1);
    struct extent a = extent_of(&x), b = extent_of(&y);
    struct point high = {fmin(a.high.x, b.high.x), fmin(a.high.y, b.high.y)};
    struct point low = {fmax(a.low.x, b.low.x), fmax(a.low.y, b.low.y)};
    if (!is_at_most(low.x, high.x) || !is_at_most(low.y, high.y))
        return give_null(r);
    shape_put_box(high, low, r->text);
    return give_text(r);
}

/* Converts a box or polygon to a circle. A box yields its circumscribed circle. For a polygon, the
 * radius is the mean distance of the vertices from their center. */
ROW_KERNEL(shape_circle)
{
    struct shape s = shape_at(r, 0);
    struct point center = center_of(&s);
    size_t n = s.type == TYPE_BOX ? 1 : shape_points(&s);
    double radius = 0;
    for (size_t i = 0; i < n && !compute_byte(i); i++)
        radius += apart(shape_point(&s, i), center);
    buf_put(r->text, (double[]){center.x, center.y, radius / (double)n}, 3 * sizeof(double));
    return give_text(r);
}

ROW_KERNEL(circle_box)
{
    struct shape s = shape_at(r, 0);
    struct point c = shape_point(&s, 0);
    double half = radius_of(&s) / M_SQRT2;
    buf_put(r->text, (double[]){c.x + half, c.y + half, c.x - half, c.y - half}, 4 * sizeof half);
    return give_text(r);
}

ROW_KERNEL(circle_poly)
{
    struct shape s = shape_at(r, r->n_args - 1);
    struct point c = shape_point(&s, 0);
    int32_t n = r->n_args == 2 ? r->arg[0].u.i32 : 12;
    if (is_near(radius_of(&s), 0))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "cannot convert circle with radius zero to polygon");
    if (n < 2)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "must request at least 2 points");
    if (type_check_room(r->arena, (size_t)n * sizeof c, err))
        return err->code;
    for (int32_t i = 0; i < n && !compute_over(1); i++) {
        double angle = 2 * M_PI / n * i;
        struct point p = {c.x - radius_of(&s) * cos(angle), c.y + radius_of(&s) * sin(angle)};
        buf_put(r->text, &p, sizeof p);
    }
    return give_text(r);
}

ROW_KERNEL(path_add)
{
    struct shape a = shape_at(r, 0), b = shape_at(r, 1);
    if (shape_last(&a) || shape_last(&b))
        return give_null(r);
    buf_put(r->text, a.numbers, shape_points(&a) * sizeof(struct point));
    buf_put(r->text, b.numbers, b.n_numbers * sizeof(double));
    return give_text(r);
}

/* ---- lines: a x + b y + c = 0 ---- */

struct line {
    double a, b, c;
};

struct edge {
    struct point from, to;
};

static double slope_of(struct point p, struct point q)
{
    return is_near(p.x, q.x) ? INFINITY : is_near(p.y, q.y) ? 0 : (p.y - q.y) / (p.x - q.x);
}

static struct line line_through(struct point p, double slope)
{
    return isinf(slope) ? (struct line){-1, 0, p.x}
                        : (struct line){slope, -1, slope == 0 ? p.y : p.y - slope * p.x};
}

static struct line line_of_edge(struct edge e)
{
    return line_through(e.from, slope_of(e.from, e.to));
}

/* Returns the line equation of `s`, which is a line or a line segment. */
static struct line line_of(const struct shape *s)
{
    return s->type == TYPE_LINE
               ? (struct line){shape_number(s, 0), shape_number(s, 1), shape_number(s, 2)}
               : line_of_edge((struct edge){shape_point(s, 0), shape_point(s, 1)});
}

static double steepness(struct line l)
{
    return is_near(l.a, 0) ? 0 : is_near(l.b, 0) ? INFINITY : l.a / -l.b;
}

/* Stores the intersection of two lines in *out. Returns false if they are parallel. */
static bool cross(struct line l, struct line m, struct point *out)
{
    if (is_near(l.b, 0)) {
        struct line upright = l;
        l = m;
        m = upright;
    }
    if (is_near(l.b, 0) || is_near(m.a, l.a * (m.b / l.b)))
        return false;
    out->x = (l.b * m.c - m.b * l.c) / (l.a * m.b - m.a * l.b);
    out->y = -(l.a * out->x + l.c) / l.b;
    return true;
}

static struct line line_across(struct line l, struct point p)
{
    return line_through(p, is_near(l.a, 0) ? INFINITY : is_near(l.b, 0) ? 0 : l.b / l.a);
}

/* Returns the point on line `l` that is closest to `p`, or NaN coordinates if there is none. */
static struct point foot_on(struct line l, struct point p)
{
    struct point foot = {NAN, NAN};
    (void)cross(line_across(l, p), l, &foot);
    return foot;
}

ROW_KERNEL(point_slope)
{
    struct shape a = shape_at(r, 0), b = shape_at(r, 1);
    return give_f64(r, slope_of(shape_point(&a, 0), shape_point(&b, 0)));
}

/* Tests whether a line, a line segment or a pair of points is horizontal or vertical, depending on
 * the function name. */
ROW_KERNEL(shape_level)
{
    struct shape a = shape_at(r, 0), b = shape_at(r, r->n_args - 1);
    bool upright = strstr(r->call->info->src, "vert");
    if (a.type == TYPE_LINE)
        return give_bool(r, is_near(shape_number(&a, upright), 0));
    struct point p = shape_point(&a, 0), q = shape_point(&b, shape_points(&b) - 1);
    return give_bool(r, upright ? is_near(p.x, q.x) : is_near(p.y, q.y));
}

ROW_KERNEL(shape_angle)
{
    struct shape x = shape_at(r, 0), y = shape_at(r, 1);
    double a = steepness(line_of(&x)), b = steepness(line_of(&y));
    if (is_named(r, "parallel"))
        return give_bool(r, is_near(a, b));
    return give_bool(r, isinf(a) ? b == 0 : isinf(b) ? a == 0 : is_near(a * b, -1));
}

ROW_KERNEL(line_eq)
{
    struct shape x = shape_at(r, 0), y = shape_at(r, 1);
    bool same = true, alike = true;
    double ratio = 1;
    for (size_t i = 3; i-- > 0;)
        ratio = is_near(shape_number(&y, i), 0) ? ratio : shape_number(&x, i) / shape_number(&y, i);
    for (size_t i = 0; i < 3; i++) {
        double a = shape_number(&x, i), b = shape_number(&y, i);
        same &= a == b || (isnan(a) && isnan(b));
        alike &= is_near(a, ratio * b);
    }
    return give_bool(r, same || alike);
}

/* ---- edges ---- */

static size_t edges_in(const struct shape *s)
{
    return s->type == TYPE_BOX ? 4 : count_edges(s);
}

static struct edge edge_at(const struct shape *s, size_t i)
{
    if (s->type != TYPE_BOX)
        return (struct edge){shape_point(s, i), edge_end(s, i)};
    struct point high = shape_point(s, 0), low = shape_point(s, 1);
    return (struct edge){i % 3 ? high : low,
                         i < 2 ? (struct point){low.x, high.y} : (struct point){high.x, low.y}};
}

static bool is_on_edge(struct edge e, struct point p)
{
    return is_near(apart(p, e.from) + apart(p, e.to), apart(e.from, e.to));
}

/* Stores the intersection of edge `e` and line `l` in *out, or returns false if there is none. An
 * intersection at an endpoint is returned with the endpoint's exact coordinates. */
static bool cross_line(struct edge e, struct line l, struct point *out)
{
    if (!cross(line_of_edge(e), l, out) || !is_on_edge(e, *out))
        return false;
    *out = is_near(apart(*out, e.from), 0) ? e.from : is_near(apart(*out, e.to), 0) ? e.to : *out;
    return true;
}

static bool cross_edge(struct edge e, struct edge f, struct point *out)
{
    return cross_line(e, line_of_edge(f), out) && is_on_edge(f, *out);
}

/* The best candidate so far in the search for the point of one shape that is closest to another
 * shape. */
struct nearest {
    struct point at;
    double gap;
};

static void offer(struct nearest *best, struct point at, double gap)
{
    if (gap < best->gap || isnan(best->gap))
        *best = (struct nearest){at, gap};
}

static struct point nearest_on_edge(struct edge e, struct point p)
{
    struct line across = line_across(line_of_edge(e), p);
    struct point foot;
    if (cross_line(e, across, &foot))
        return foot;
    return apart(foot_on(across, e.from), e.from) < apart(foot_on(across, e.to), e.to) ? e.from
                                                                                       : e.to;
}

/* Updates *best with the point of edge `e` that is closest to edge `other`. */
static void approach_edge(struct edge e, struct edge other, struct nearest *best)
{
    struct point at;
    if (cross_edge(e, other, &at)) {
        offer(best, at, 0);
        return;
    }
    for (int i = 0; i < 2; i++) {
        struct point end = i ? other.to : other.from;
        offer(best, nearest_on_edge(e, end), apart(nearest_on_edge(e, end), end));
    }
    for (int i = 0; i < 2; i++) {
        struct point end = i ? e.to : e.from;
        offer(best, end, apart(nearest_on_edge(other, end), end));
    }
}

static void approach_line(struct edge e, struct line l, struct nearest *best)
{
    struct point at;
    if (cross_line(e, l, &at))
        offer(best, at, 0);
    offer(best, e.to, apart(foot_on(l, e.to), e.to));
    offer(best, e.from, apart(foot_on(l, e.from), e.from));
}

static bool contains_point(const struct shape *s, struct point p)
{
    if (s->type == TYPE_BOX)
        return p.x >= shape_point(s, 1).x && p.x <= shape_point(s, 0).x &&
               p.y >= shape_point(s, 1).y && p.y <= shape_point(s, 0).y;
    bool closed = count_edges(s) == shape_points(s);
    return (closed && encloses(s, p)) || is_near(apart_from_edges(s, p), 0);
}

/* Returns the point of `s` that is closest to `other`, and its distance. `s` must have edges, and
 * `other` can be any shape except a circle. Boxes and polygons include their interior. */
static struct nearest approach(const struct shape *s, const struct shape *other)
{
    struct nearest best = {{NAN, NAN}, NAN};
    struct point first = shape_point(other, 0);
    if (other->type != TYPE_LINE && (s->type == TYPE_BOX || s->type == TYPE_POLYGON) &&
        contains_point(s, first))
        return (struct nearest){first, 0};
    if (other->type == TYPE_POLYGON && contains_point(other, shape_point(s, 0)))
        return (struct nearest){shape_point(s, 0), 0};
    for (size_t i = 0; i < edges_in(s) && best.gap != 0 && !compute_over(1); i++) {
        struct edge e = edge_at(s, i);
        if (other->type == TYPE_LINE)
            approach_line(e, line_of(other), &best);
        else if (other->type == TYPE_POINT)
            offer(&best, nearest_on_edge(e, first), apart(nearest_on_edge(e, first), first));
        for (size_t k = 0; other->type != TYPE_LINE && k < edges_in(other) && !compute_over(4); k++)
            approach_edge(e, edge_at(other, k), &best);
    }
    return best;
}

static double gap_of(struct shape a, struct shape b)
{
    struct point at;
    if (a.type == TYPE_LINE && b.type == TYPE_LINE) {
        struct line l = line_of(&a), m = line_of(&b);
        double ratio = is_near(l.a, 0) || is_near(m.a, 0) ? l.b / m.b : l.a / m.a;
        return cross(l, m, &at) ? 0 : fabs(l.c - ratio * m.c) / length_of(l.a, l.b);
    }
    bool swaps = a.type == TYPE_LINE || b.type == TYPE_BOX;
    return swaps ? approach(&b, &a).gap : approach(&a, &b).gap;
}

double shape_gap_to_point(const struct shape *s, const struct shape *point)
{
    struct point p = shape_point(point, 0);
    return s->type == TYPE_LINE ? apart(foot_on(line_of(s), p), p) : approach(s, point).gap;
}

ROW_KERNEL(shape_gap)
{
    struct shape a = shape_at(r, 0), b = shape_at(r, 1);
    if (a.type == TYPE_PATH && (!count_edges(&a) || !count_edges(&b)))
        return give_null(r);
    return give_f64(r, gap_of(a, b));
}

/* The ## operator, which returns the point of the second shape that is closest to the first. The
 * result is NULL if the shapes are parallel or their distance is NaN. */
ROW_KERNEL(shape_nearest)
{
    struct shape a = shape_at(r, 0), b = shape_at(r, 1);
    if (a.type != TYPE_POINT && b.type == TYPE_LSEG &&
        steepness(line_of(&a)) == steepness(line_of(&b)))
        return give_null(r);
    struct point at = b.type == TYPE_LINE ? foot_on(line_of(&b), shape_point(&a, 0))
                      : a.type == TYPE_LSEG && b.type == TYPE_BOX && gap_of(a, b) == 0
                          ? nearest_on_edge(edge_at(&a, 0), center_of(&b))
                          : approach(&b, &a).at;
    bool has_gap = !isnan(a.type == TYPE_POINT ? shape_gap_to_point(&b, &a) : gap_of(a, b));
    return has_gap ? give_point(r, at) : give_null(r);
}

/* The # operator, which returns the intersection point of two lines or two line segments. */
ROW_KERNEL(shape_crossing)
{
    struct shape a = shape_at(r, 0), b = shape_at(r, 1);
    struct point at;
    bool meet = a.type == TYPE_LINE ? cross(line_of(&a), line_of(&b), &at)
                                    : cross_edge(edge_at(&a, 0), edge_at(&b, 0), &at);
    return meet ? give_point(r, at) : give_null(r);
}

/* The ?# (intersects) and && (overlaps) operators. Collinear lines and edges do not count as
 * intersecting. */
ROW_KERNEL(shape_meets)
{
    struct shape a = shape_at(r, 0), b = shape_at(r, 1);
    struct point at;
    if (b.type == TYPE_POLYGON || (a.type == TYPE_LSEG && b.type == TYPE_BOX))
        return give_bool(r, is_near(gap_of(a, b), 0));
    if (b.type == TYPE_LINE)
        return give_bool(r, a.type == TYPE_LINE ? cross(line_of(&a), line_of(&b), &at)
                                                : cross_line(edge_at(&a, 0), line_of(&b), &at));
    bool meet = false;
    for (size_t k = 0; !meet && k < edges_in(&b) && !compute_over(1); k++) {
        meet = a.type == TYPE_LINE && cross_line(edge_at(&b, k), line_of(&a), &at);
        for (size_t i = 0; a.type != TYPE_LINE && !meet && i < edges_in(&a) && !compute_over(1);
             i++)
            meet = cross_edge(edge_at(&a, i), edge_at(&b, k), &at);
    }
    return give_bool(r, meet);
}

/* ---- containment ---- */

static struct point between(struct point p, struct point q)
{
    return (struct point){(p.x + q.x) / 2, (p.y + q.y) / 2};
}

/* Returns true if the polygon contains all of edge `e`. The edge is split where it crosses the
 * polygon's boundary, so that each piece is entirely inside or entirely outside. */
static bool contains_edge(const struct shape *polygon, struct edge e)
{
    for (struct point from = e.from, to; !compute_over(1); from = to) {
        to = e.to;
        for (size_t k = 0; k < count_edges(polygon) && !compute_over(1); k++) {
            struct point at;
            if (cross_edge(e, edge_at(polygon, k), &at) &&
                apart(e.from, at) > apart(e.from, from) + SHAPE_EPSILON &&
                apart(e.from, at) < apart(e.from, to))
                to = at;
        }
        if (!contains_point(polygon, from) || !contains_point(polygon, between(from, to)))
            return false;
        if (to.x == e.to.x && to.y == e.to.y)
            break;
    }
    return true;
}

ROW_KERNEL(shape_inside)
{
    bool swaps = is_named(r, "contain");
    struct shape inner = shape_at(r, swaps), outer = shape_at(r, !swaps);
    bool inside = true;
    for (size_t i = 0; inside && i < shape_points(&inner) && !compute_over(1); i++) {
        struct point p = shape_point(&inner, i);
        struct line l = outer.type == TYPE_LINE ? line_of(&outer) : (struct line){0};
        inside = outer.type == TYPE_LINE ? is_near(l.a * p.x + l.b * p.y + l.c, 0)
                                         : contains_point(&outer, p);
    }
    for (size_t i = 0; inside && inner.type == TYPE_POLYGON && i < count_edges(&inner); i++)
        inside = contains_edge(&outer, edge_at(&inner, i)) && !compute_over(1);
    return give_bool(r, inside);
}

/* The ~= operator for polygons. They are the same if they have the same sequence of vertices,
 * starting at any vertex and in either direction. */
ROW_KERNEL(poly_same)
{
    struct shape a = shape_at(r, 0), b = shape_at(r, 1);
    size_t n = shape_points(&a), same = 0;
    for (size_t way = 0; n == shape_points(&b) && same < n && way < 2 * n; way++) {
        for (same = 0; same < n && !compute_over(1); same++) {
            struct point p = shape_point(&a, same);
            struct point q = shape_point(&b, (way < n ? way + same : way - same) % n);
            if (!is_near(p.x, q.x) || !is_near(p.y, q.y))
                break;
        }
    }
    return give_bool(r, same == n);
}
