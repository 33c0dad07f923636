/* small_shape.c: centroids, circles, proofs of validity, and tests against rectangles. */
#include "extensions/postgis/geos/small_shape.h"

#include <float.h>
#include <math.h>

#include "extensions/postgis/geos/library.h"

enum { RING_VERTICES_MIN = 4, BOX_CORNER_COUNT = 4 };
/* The proof of validity compares all pairs of edges. */
enum { PROVED_VERTICES_MAX = 40 };

/* A determinant that is smaller than this share of its terms may have the wrong sign. */
#define SIDE_TOLERANCE 1e-14

/* Returns 1 if p is clearly left of the line from a to b, -1 if clearly right, and otherwise 0. */
static int find_side(const double *a, const double *b, const double *p)
{
    double left = (a[0] - p[0]) * (b[1] - p[1]), right = (a[1] - p[1]) * (b[0] - p[0]);
    double error = SIDE_TOLERANCE * (fabs(left) + fabs(right)) + DBL_MIN;
    return (left - right > error) - (right - left > error);
}

static bool is_in_range(const double *vertex)
{
    return fabs(vertex[0]) <= GEOS_NUMBER_MAX && fabs(vertex[1]) <= GEOS_NUMBER_MAX;
}

/* Returns whether GEOS takes the shape as it is. */
static bool is_well_formed(const struct geom *g)
{
    for (uint32_t i = 0; i < g->count; i++) {
        if (geom_has_parts(g) ? !is_well_formed(&g->parts[i]) : !is_in_range(geom_vertex(g, i)))
            return false;
        if (g->kind == GEOM_POLYGON &&
            (g->parts[i].count < RING_VERTICES_MIN || !geom_has_same_ends(&g->parts[i])))
            return false;
    }
    return g->count >= (g->kind == GEOM_LINESTRING ? 2 : 1);
}

/* ---- centroids ---- */

/* Returns 1 if a ring turns left wherever it reaches its greatest height, -1 if it always turns
 * right there, and otherwise 0. */
static int find_orientation(const struct geom *ring)
{
    uint32_t count = ring->count - 1;
    double top = -INFINITY;
    for (uint32_t i = 0; i < count; i++)
        top = geom_vertex(ring, i)[1] > top ? geom_vertex(ring, i)[1] : top;

    int orientation = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (geom_vertex(ring, i)[1] < top)
            continue;
        int turn = find_side(geom_vertex(ring, i ? i - 1 : count - 1), geom_vertex(ring, i),
                             geom_vertex(ring, i + 1));
        if (!turn || turn == -orientation)
            return 0;
        orientation = turn;
    }
    return orientation;
}

/* Each edge forms a triangle with the first vertex. The order of the operations and the signs give
 * the results of GEOS to the last bit. */
bool small_shape_find_centroid(const struct geom *g, double out[2])
{
    if (g->kind == GEOM_MULTIPOLYGON && g->count == 1)
        g = g->parts;
    if (g->kind != GEOM_POLYGON || g->has_z || !is_well_formed(g))
        return false;

    const double *apex = g->parts->coordinates;
    double total_weight = 0, x_moment = 0, y_moment = 0;
    for (const struct geom *ring = g->parts; ring < g->parts + g->count; ring++) {
        int sign = find_orientation(ring) * (ring == g->parts ? -1 : 1);
        if (!sign)
            return false;
        for (uint32_t i = 1; i < ring->count; i++) {
            const double *a = geom_vertex(ring, i - 1), *b = geom_vertex(ring, i);
            double weight =
                sign * ((a[0] - apex[0]) * (b[1] - apex[1]) - (b[0] - apex[0]) * (a[1] - apex[1]));
            total_weight += weight;
            x_moment += weight * (apex[0] + a[0] + b[0]);
            y_moment += weight * (apex[1] + a[1] + b[1]);
        }
    }
    if (total_weight == 0)
        return false;

    double center[] = {x_moment / 3 / total_weight, y_moment / 3 / total_weight};
    if (!is_in_range(center))
        return false;
    memcpy(out, center, sizeof center);
    return true;
}

/* ---- validity ---- */

static bool is_before(const double *a, const double *b, const double *c, const double *d, int axis)
{
    return a[axis] < c[axis] && a[axis] < d[axis] && b[axis] < c[axis] && b[axis] < d[axis];
}

/* Returns whether the edges from a to b and from c to d clearly have no point in common. */
static bool are_apart(const double *a, const double *b, const double *c, const double *d)
{
    for (int axis = 0; axis < 2; axis++)
        if (is_before(a, b, c, d, axis) || is_before(c, d, a, b, axis))
            return true;
    return find_side(a, b, c) * find_side(a, b, d) > 0 ||
           find_side(c, d, a) * find_side(c, d, b) > 0;
}

/* Consecutive edges must form a corner, and all others must be apart. */
static bool is_clearly_simple(const struct geom *ring)
{
    uint32_t edge_count = ring->count - 1;
    for (uint32_t i = 0; i < edge_count; i++) {
        const double *a = geom_vertex(ring, i), *b = geom_vertex(ring, i + 1);
        if (!find_side(a, b, geom_vertex(ring, (i + 2) % edge_count)))
            return false;

        uint32_t end = i ? edge_count : edge_count - 1;
        for (uint32_t k = i + 2; k < end; k++)
            if (!are_apart(a, b, geom_vertex(ring, k), geom_vertex(ring, k + 1)))
                return false;
    }
    return true;
}

bool small_shape_prove_valid(const struct geom *g)
{
    if (g->kind == GEOM_MULTIPOLYGON && g->count == 1)
        g = g->parts;
    if (g->kind > GEOM_POLYGON || !is_well_formed(g))
        return false;

    if (g->kind == GEOM_POINT)
        return true;
    if (g->kind == GEOM_LINESTRING) {
        const double *first = geom_vertex(g, 0), *second = geom_vertex(g, 1);
        return first[0] != second[0] || first[1] != second[1];
    }
    return g->count == 1 && g->parts->count <= PROVED_VERTICES_MAX && is_clearly_simple(g->parts);
}

/* ---- rectangles ---- */

bool small_shape_is_box(const struct bytes_view *stored, const struct geom_header *header)
{
    double v[BOX_CORNER_COUNT + 1][2];
    if (header->kind != GEOM_POLYGON || header->has_z || header->has_m)
        return false;
    struct buf_reader in = buf_reader_of(view_data(stored), stored->len);
    (void)buf_take(&in, geom_header_bytes(header));
    uint32_t ring_count = buf_take_le32(&in);
    uint32_t vertex_count = buf_take_le32(&in);
    if (ring_count != 1 || vertex_count != BOX_CORNER_COUNT + 1 || buf_reader_left(&in) != sizeof v)
        return false;
    memcpy(v, in.at, sizeof v);

    /* The sides run along the two axes in turn. */
    uint32_t axis = v[0][0] == v[1][0];
    for (uint32_t i = 0; i < BOX_CORNER_COUNT; i++, axis = !axis)
        if (!is_in_range(v[i]) || v[i][axis] == v[i + 1][axis] || v[i][!axis] != v[i + 1][!axis])
            return false;
    return v[0][0] == v[BOX_CORNER_COUNT][0] && v[0][1] == v[BOX_CORNER_COUNT][1];
}

enum beyond { BEYOND_LEFT = 1, BEYOND_RIGHT = 2, BEYOND_BOTTOM = 4, BEYOND_TOP = 8 };

struct box_test {
    struct geom_bounds box;
    bool is_met;              /* A line or an exterior ring has a point in the rectangle. */
    bool is_doubtful;         /* Only `is_met` can still decide the test. */
    uint32_t enclosing_count; /* The number of rings around the rectangle. */
};

static unsigned find_beyond(const struct geom_bounds *box, const double *v)
{
    return (v[0] < box->x_min ? BEYOND_LEFT : 0) | (v[0] > box->x_max ? BEYOND_RIGHT : 0) |
           (v[1] < box->y_min ? BEYOND_BOTTOM : 0) | (v[1] > box->y_max ? BEYOND_TOP : 0);
}

/* Returns whether the rectangle has corners on both sides of the line through a and b. */
static bool splits_box(struct box_test *t, const double *a, const double *b)
{
    bool has_left = false, has_right = false;
    for (uint32_t i = 0; i < BOX_CORNER_COUNT; i++) {
        double corner[] = {i % 2 ? t->box.x_max : t->box.x_min,
                           i / 2 ? t->box.y_max : t->box.y_min};
        int side = find_side(a, b, corner);
        has_left |= side > 0;
        has_right |= side < 0;
        t->is_doubtful |= !side;
    }
    return has_left && has_right;
}

static bool meets_box(struct box_test *t, const struct geom *line)
{
    unsigned previous = ~0U;
    for (uint32_t i = 0; i < line->count; i++) {
        const double *vertex = geom_vertex(line, i);
        unsigned beyond = find_beyond(&t->box, vertex);
        if (!beyond || (!(beyond & previous) && splits_box(t, geom_vertex(line, i - 1), vertex)))
            return true;
        previous = beyond;
    }
    return false;
}

/* The ring does not meet the rectangle, so any corner tells whether it encloses it. */
static bool encloses_box(struct box_test *t, const struct geom *ring)
{
    const double corner[] = {t->box.x_min, t->box.y_min};
    bool is_odd = false;
    for (uint32_t i = 1; i < ring->count; i++) {
        const double *a = geom_vertex(ring, i - 1), *b = geom_vertex(ring, i);
        if ((a[1] > corner[1]) == (b[1] > corner[1]))
            continue;
        int side = find_side(a, b, corner);
        t->is_doubtful |= !side;
        is_odd ^= (side > 0) == (b[1] > a[1]);
    }
    return is_odd;
}

/* The algorithms of GEOS disagree about a hole that lies outside its polygon or in another hole. */
static void visit_polygon(struct box_test *t, const struct geom *polygon)
{
    t->is_met = meets_box(t, polygon->parts);
    if (t->is_met)
        return;

    t->enclosing_count += encloses_box(t, polygon->parts);
    for (uint32_t i = 1; i < polygon->count; i++)
        if (meets_box(t, &polygon->parts[i]) || encloses_box(t, &polygon->parts[i]))
            t->is_doubtful = true;
}

bool small_shape_test_box(const struct geom *g, const struct geom_bounds *box, bool *out)
{
    if (g->kind == GEOM_COLLECTION || !is_well_formed(g))
        return false;

    struct box_test t = {*box};
    bool is_multi = g->kind > GEOM_POLYGON;
    for (uint32_t i = 0; !t.is_met && i < (is_multi ? g->count : 1); i++) {
        const struct geom *part = is_multi ? &g->parts[i] : g;
        if (part->kind == GEOM_POLYGON)
            visit_polygon(&t, part);
        else
            t.is_met = meets_box(&t, part);
    }

    if (!t.is_met && (t.is_doubtful || t.enclosing_count > 1))
        return false;
    *out = t.is_met || t.enclosing_count;
    return true;
}

bool small_shape_draw_circle(const double center[2], double radius, int32_t quarter_segments,
                             double *out)
{
    if (quarter_segments < 1 || quarter_segments > SMALL_SHAPE_SEGMENTS_MAX ||
        !is_in_range(center) || !(radius >= 1 / GEOS_NUMBER_MAX))
        return false;
    /* Some versions of GEOS round tiny sines to zero, which shows only near an axis. A much smaller
     * circle would be deformed by the rounding of its vertices. */
    for (int k = 0; k < 2; k++)
        if (!(fabs(center[k]) >= 8 * radius && fabs(center[k]) <= 1e9 * radius))
            return false;

    int32_t count = 4 * quarter_segments;
    double step = 2 * M_PI / count;
    for (int32_t i = 0; i <= count; i++) {
        double angle = -(i % count) * step;
        *out++ = center[0] + radius * cos(angle);
        *out++ = center[1] + radius * sin(angle);
    }
    return true;
}
