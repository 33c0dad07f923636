/* tile_clip.c: cuts rings and the edges of lines at one side of the square after another. */
#include "extensions/postgis/tile/tile_clip.h"

#include <math.h>

#include "types/type/type_module.h"

enum { SIDE_COUNT = 4 };

#define CUT_TOLERANCE 1e-7

struct side {
    int axis;
    double position;
    double inward; /* It is 1 or -1. */
};

static struct side side_of(struct geom_bounds square, int i)
{
    const double positions[SIDE_COUNT] = {square.y_min, square.x_max, square.y_max, square.x_min};
    return (struct side){1 - i % 2, positions[i], i == 0 || i == 3 ? 1 : -1};
}

/* Returns the distance from the side, which is negative outside. */
static double depth_of(const double *vertex, struct side side)
{
    return (vertex[side.axis] - side.position) * side.inward;
}

static bool is_interior(double x, double y, struct geom_bounds square)
{
    return x > square.x_min && x < square.x_max && y > square.y_min && y < square.y_max;
}

/* Finds where an edge meets a side. The result does not depend on the direction of the edge, so
 * neighboring polygons still fit together. `out` may be one of the ends. */
static void cut_edge(const double *inside, const double *outside, struct side side, double *out)
{
    int a = side.axis, b = 1 - a;
    double shift = (outside[b] - inside[b]) * (side.position - inside[a]);
    double cut = inside[b] + shift / (outside[a] - inside[a]);
    /* With very distant ends, the rounding error could leave the edge. */
    out[b] = fmin(fmax(cut, fmin(inside[b], outside[b])), fmax(inside[b], outside[b]));
    out[a] = side.position;
}

void tile_clip_points(struct geom *points, struct geom_bounds square)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < points->count; i++) {
        const double *v = points->parts[i].coordinates;
        (void)compute_byte(i);
        if (is_interior(v[0], v[1], square))
            points->parts[kept++] = points->parts[i];
    }
    points->count = kept;
}

/* ---- lines ---- */

/* The lines are walked twice. The first walk has no memory, and only counts. */
struct stretches {
    struct geom_bounds square;
    struct geom *parts;
    double *coordinates;
    uint32_t part_count, vertex_count;
};

static bool is_beyond_one_side(const double *a, const double *b, struct geom_bounds s)
{
    return (a[0] <= s.x_min && b[0] <= s.x_min) || (a[0] >= s.x_max && b[0] >= s.x_max) ||
           (a[1] <= s.y_min && b[1] <= s.y_min) || (a[1] >= s.y_max && b[1] >= s.y_max);
}

/* Shortens an edge to the square. Returns false if it misses the interior. */
static bool clip_edge(double *a, double *b, struct geom_bounds square)
{
    if (is_interior(a[0], a[1], square) && is_interior(b[0], b[1], square))
        return true;
    for (int i = 0; i < SIDE_COUNT; i++) {
        struct side side = side_of(square, i);
        if (is_beyond_one_side(a, b, square))
            return false;
        if (depth_of(a, side) < 0)
            cut_edge(b, a, side, a);
        else if (depth_of(b, side) < 0)
            cut_edge(a, b, side, b);
    }
    return !is_beyond_one_side(a, b, square);
}

static void add_vertex(struct stretches *s, const double *vertex, bool starts_part)
{
    s->part_count += starts_part;
    if (s->parts) {
        double *to = s->coordinates + 2 * (size_t)s->vertex_count;
        struct geom *part = &s->parts[s->part_count - 1];
        if (starts_part)
            *part = (struct geom){GEOM_LINESTRING, .coordinates = to};
        to[0] = rint(vertex[0]) + 0.0;
        to[1] = rint(vertex[1]) + 0.0;
        part->count++;
    }
    s->vertex_count++;
}

static void add_stretches(struct stretches *s, const struct geom *lines)
{
    for (const struct geom *line = lines->parts; line < lines->parts + lines->count; line++) {
        bool is_open = false;
        for (uint32_t i = 1; i < line->count; i++) {
            const double *v = geom_vertex(line, i - 1);
            double a[] = {v[0], v[1]}, b[] = {v[2], v[3]};
            if (i % 64 == 1)
                compute_tick(4);
            if (is_beyond_one_side(a, b, s->square) || !clip_edge(a, b, s->square)) {
                is_open = false;
                continue;
            }
            if (!is_open)
                add_vertex(s, a, true);
            add_vertex(s, b, false);
            is_open = b[0] == v[2] && b[1] == v[3];
        }
    }
}

int tile_clip_lines(struct geom *lines, struct geom_bounds square, struct arena *arena,
                    struct err *err)
{
    struct stretches size = {.square = square};
    add_stretches(&size, lines);

    struct geom clipped, vertices;
    if (geom_make(GEOM_MULTILINESTRING, lines, size.part_count, arena, &clipped, err) ||
        geom_make(GEOM_LINESTRING, lines, size.vertex_count, arena, &vertices, err))
        return err->code;
    if (size.part_count)
        add_stretches(&(struct stretches){square, clipped.parts, vertices.coordinates}, lines);
    *lines = clipped;
    return 0;
}

/* ---- rings ---- */

/* One step of the algorithm of Sutherland and Hodgman. */
static int clip_ring(struct geom *ring, struct side side, struct arena *arena, struct err *err)
{
    const double *first = ring->coordinates, *last = geom_vertex(ring, ring->count - 1);
    uint32_t inside_count = 0, cut_count = 0;
    for (const double *p = last, *v = first; v <= last; p = v, v += 2) {
        (void)compute_byte((size_t)(v - first) / 2);
        inside_count += depth_of(v, side) >= 0;
        cut_count += (depth_of(v, side) >= 0) != (depth_of(p, side) >= 0);
    }
    if (!cut_count) {
        ring->count = inside_count;
        return 0;
    }

    if (geom_make(GEOM_LINESTRING, &(struct geom){0}, inside_count + cut_count, arena, ring, err))
        return err->code;
    double *out = ring->coordinates;
    for (const double *p = last, *v = first; v <= last; p = v, v += 2) {
        bool is_inside = depth_of(v, side) >= 0;
        (void)compute_byte((size_t)(v - first) / 2);
        if (is_inside != (depth_of(p, side) >= 0)) {
            cut_edge(is_inside ? v : p, is_inside ? p : v, side, out);
            out += 2;
        }
        if (is_inside)
            out = mempcpy(out, v, 2 * sizeof *v);
    }
    return 0;
}

/* PostGIS truncates the new vertices. A rounding error must not move one by a whole unit. */
static void truncate_ring(const struct geom *ring)
{
    for (size_t i = 0; i < 2 * (size_t)ring->count; i++) {
        double value = ring->coordinates[i];
        (void)compute_byte(i);
        ring->coordinates[i] = (double)(int64_t)(value + copysign(CUT_TOLERANCE, value));
    }
}

int tile_clip_rings(struct geom *polygons, struct geom_bounds square, struct arena *arena,
                    struct err *err)
{
    for (uint32_t i = 0; i < polygons->count; i++)
        for (uint32_t k = 0; k < polygons->parts[i].count; k++) {
            struct geom *ring = &polygons->parts[i].parts[k];
            if (k && !polygons->parts[i].parts->count) {
                polygons->parts[i].count = 0; /* The holes vanish with their exterior ring. */
                break;
            }
            if (compute_check(1 + ring->count % 16384 / 8, err))
                return err->code;
            for (int side = 0; side < SIDE_COUNT && ring->count; side++)
                if (clip_ring(ring, side_of(square, side), arena, err))
                    return err->code;
            truncate_ring(ring);
        }
    return 0;
}
