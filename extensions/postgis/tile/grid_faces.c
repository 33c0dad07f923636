/* grid_faces.c: finds the face to the left of each arc, and traces the rings of the filled faces.
 *
 * A *cycle* is a closed path of arcs that keeps one face on its left. A connected component of the
 * graph has one outer cycle, which belongs to the face around the component. Each of its other
 * cycles surrounds a face of its own.
 */
#include "extensions/postgis/tile/grid_faces.h"

#include "types/type/type_module.h"

/* A filled face has the number of its polygon, which counts from 1. */
enum { FACE_UNKNOWN = 0, FACE_EMPTY = INT32_MAX };

struct ring {
    struct geom line;
    uint32_t polygon;
    bool is_hole;
};

struct tracer {
    const struct grid_graph *graph;
    uint32_t *faces;   /* For each arc, the face to its left. */
    uint32_t *pending; /* Arcs whose twins have a face. */
    uint32_t *active;  /* Arcs toward larger y that may reach the row of the current vertex. */
    uint32_t *path;    /* The vertices of the current cycle that are in no ring yet. */
    uint32_t *depths;  /* For each vertex, the length of the path up to it, or 0. */
    uint32_t pending_count, active_count;
    struct ring *rings;
    double *coordinates; /* The unused part of the memory for all rings. */
    uint32_t ring_count, polygon_count;
};

/* ---- rings ---- */

static uint32_t next_arc(const struct grid_graph *g, uint32_t arc)
{
    uint32_t back = g->arcs[arc].twin, vertex = g->arcs[arc].to;
    return (back == g->first_arcs[vertex] ? g->first_arcs[vertex + 1] : back) - 1;
}

/* Adds a ring, and leaves out the vertices at which it neither turns nor touches another ring. */
static void add_ring(struct tracer *t, const uint32_t *vertices, uint32_t count, uint32_t polygon)
{
    const struct grid_graph *g = t->graph;
    struct geom line = {GEOM_LINESTRING, .coordinates = t->coordinates};
    struct grid_point origin = g->vertices[vertices[0]], before = g->vertices[vertices[count - 1]];
    __int128 area = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t v = vertices[i];
        struct grid_point p = g->vertices[v];
        struct grid_point after = i + 1 < count ? g->vertices[vertices[i + 1]] : origin;
        if (grid_turn(before, p, after) || g->first_arcs[v + 1] - g->first_arcs[v] > 2) {
            *t->coordinates++ = (double)p.x;
            *t->coordinates++ = (double)p.y;
            line.count++;
        }
        area += grid_turn(origin, p, after);
        before = p;
        (void)compute_byte(i);
    }

    *t->coordinates++ = line.coordinates[0];
    *t->coordinates++ = line.coordinates[1];
    line.count++;
    t->rings[t->ring_count++] = (struct ring){line, polygon, area < 0};
}

/* Gives the arcs of a cycle their face, and adds its rings if the face is filled. */
static int trace_cycle(struct tracer *t, uint32_t first, uint32_t face, struct err *err)
{
    const struct grid_graph *g = t->graph;
    uint32_t depth = 1;
    t->path[0] = g->arcs[first].from;
    t->depths[t->path[0]] = 1;
    for (uint32_t arc = first, steps = 0; t->faces[arc] == FACE_UNKNOWN; arc = next_arc(g, arc)) {
        if (steps++ % 16 == 0 && compute_check(4, err))
            return err->code;
        t->faces[arc] = face;
        if (t->faces[g->arcs[arc].twin] == FACE_UNKNOWN)
            t->pending[t->pending_count++] = g->arcs[arc].twin;
        if (face == FACE_EMPTY)
            continue;

        uint32_t vertex = g->arcs[arc].to, seen = t->depths[vertex];
        if (!seen) {
            t->path[depth++] = vertex;
            t->depths[vertex] = depth;
            continue;
        }
        add_ring(t, t->path + seen - 1, depth - seen + 1, face);
        while (depth > seen)
            t->depths[t->path[--depth]] = 0;
    }
    t->depths[t->path[0]] = 0;
    return 0;
}

/* Traces all cycles of the component that has this arc in its outer cycle. */
static int trace_component(struct tracer *t, uint32_t outer_arc, uint32_t outer_face,
                           struct err *err)
{
    if (trace_cycle(t, outer_arc, outer_face, err))
        return err->code;
    while (t->pending_count) {
        uint32_t arc = t->pending[--t->pending_count];
        (void)compute_byte(t->pending_count);
        if (t->faces[arc] != FACE_UNKNOWN)
            continue;
        bool is_filled = t->faces[t->graph->arcs[arc].twin] == FACE_EMPTY;
        if (trace_cycle(t, arc, is_filled ? ++t->polygon_count : FACE_EMPTY, err))
            return err->code;
    }
    return 0;
}

/* ---- nesting ---- */

/* Returns whether arc `a` has the larger x in the rows that both arcs span. Both lead toward larger
 * y, and they do not cross. */
static bool is_farther_right(const struct grid_graph *g, struct grid_arc a, struct grid_arc b)
{
    const struct grid_point *v = g->vertices;
    if (a.to == b.to)
        return grid_turn(v[b.from], v[b.to], v[a.from]) < 0;
    if (a.to < b.to)
        return grid_turn(v[b.from], v[b.to], v[a.to]) < 0;
    return grid_turn(v[a.from], v[a.to], v[b.to]) > 0;
}

/* Returns the face around a component, given its first vertex. A ray toward smaller x that starts
 * just before the vertex's row can hit only earlier components, whose faces are known. */
static uint32_t find_outer_face(struct tracer *t, struct grid_point first)
{
    const struct grid_graph *g = t->graph;
    const struct grid_arc *nearest = NULL;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < t->active_count; i++) {
        const struct grid_arc *arc = &g->arcs[t->active[i]];
        if (i % 64 == 0)
            compute_tick(4);
        if (g->vertices[arc->to].y < first.y)
            continue;
        t->active[kept++] = t->active[i];
        bool is_hit = g->vertices[arc->from].y < first.y &&
                      grid_turn(g->vertices[arc->from], g->vertices[arc->to], first) < 0;
        if (is_hit && (!nearest || is_farther_right(g, *arc, *nearest)))
            nearest = arc;
    }
    t->active_count = kept;
    return nearest ? t->faces[nearest->twin] : FACE_EMPTY;
}

static int trace_components(struct tracer *t, struct err *err)
{
    const struct grid_graph *g = t->graph;
    for (uint32_t i = 0; i < g->arc_count; i++) {
        struct grid_arc arc = g->arcs[i];
        (void)compute_byte(i);
        /* All arcs of a component's first vertex point into one half plane. */
        if (t->faces[i] == FACE_UNKNOWN &&
            trace_component(t, g->first_arcs[arc.from + 1] - 1,
                            find_outer_face(t, g->vertices[arc.from]), err))
            return err->code;
        if (g->vertices[arc.from].y < g->vertices[arc.to].y)
            t->active[t->active_count++] = i;
    }
    return 0;
}

/* ---- polygons ---- */

static int group_rings(const struct tracer *t, struct arena *arena, struct geom *out,
                       struct err *err)
{
    struct geom polygons;
    struct geom *lines = form_zeros(arena, t->ring_count * sizeof *lines, err);
    if (!lines ||
        geom_make(GEOM_MULTIPOLYGON, &(struct geom){0}, t->polygon_count, arena, &polygons, err))
        return err->code;
    for (uint32_t i = 0; i < t->ring_count; i++) {
        (void)compute_byte(i);
        polygons.parts[t->rings[i].polygon - 1].count++;
    }

    /* Each polygon starts with the place for its exterior ring. */
    for (uint32_t i = 0; i < polygons.count; i++) {
        uint32_t ring_count = polygons.parts[i].count;
        (void)compute_byte(i);
        polygons.parts[i] = (struct geom){GEOM_POLYGON, .count = 1, .parts = lines};
        lines += ring_count;
    }
    for (uint32_t i = 0; i < t->ring_count; i++) {
        struct geom *polygon = &polygons.parts[t->rings[i].polygon - 1];
        (void)compute_byte(i);
        polygon->parts[t->rings[i].is_hole ? polygon->count++ : 0] = t->rings[i].line;
    }
    *out = polygons;
    return 0;
}

int grid_faces_extract(const struct grid_graph *graph, struct arena *arena, struct geom *out,
                       struct err *err)
{
    size_t edge_count = graph->arc_count / 2, vertex_count = graph->vertex_count;
    size_t rings_max = edge_count / 3;
    if (!edge_count) {
        *out = (struct geom){GEOM_MULTIPOLYGON};
        return 0;
    }

    struct tracer t = {.graph = graph};
    t.faces = form_zeros(arena, (4 * edge_count + 2 * vertex_count) * sizeof *t.faces, err);
    if (!t.faces)
        return err->code;
    t.pending = t.faces + graph->arc_count;
    t.active = t.pending + edge_count;
    t.path = t.active + edge_count;
    t.depths = t.path + vertex_count;
    t.rings = form_zeros(arena, rings_max * sizeof *t.rings, err);
    if (!t.rings)
        return err->code;
    t.coordinates = form_zeros(arena, 2 * (edge_count + rings_max) * sizeof(double), err);
    if (!t.coordinates)
        return err->code;

    return trace_components(&t, err) ? (int)err->code : group_rings(&t, arena, out, err);
}
