/* effective_area.c: ST_SimplifyVW, with the algorithm of Visvalingam and Whyatt.
 *
 * It repeatedly removes the vertex that spans the smallest triangle with its two neighbors.
 */
#include <math.h>

#include "base/heap.h"
#include "extensions/postgis/planar/planar_int.h"
#include "types/type/type_module.h"

struct corner {
    struct heap_node node; /* It comes first, so that the heap's nodes are the corners. */
    uint32_t previous, next;
    double area;
};

static double measure_triangle(const struct geom *g, const struct corner *corners, uint32_t i)
{
    struct vertex a = vertex_get(g, corners[i].previous), b = vertex_get(g, i);
    struct vertex c = vertex_get(g, corners[i].next);
    double u[3], v[3];
    for (int k = 0; k < 3; k++) {
        u[k] = a.at[k] - b.at[k];
        v[k] = c.at[k] - b.at[k];
    }

    double x = u[1] * v[2] - u[2] * v[1], y = u[2] * v[0] - u[0] * v[2];
    double z = u[0] * v[1] - u[1] * v[0];
    return fabs(g->has_z ? sqrt(x * x + y * y + z * z) : z) / 2;
}

/* The bits of a double that is not negative sort like its value. The two ends are never queued. */
static void queue_corner(const struct geom *g, struct corner *corners, uint32_t i,
                         struct heap *queue)
{
    if (i == 0 || i == g->count - 1)
        return;
    uint64_t key;
    corners[i].area = measure_triangle(g, corners, i);
    memcpy(&key, &corners[i].area, sizeof key);
    heap_remove(queue, &corners[i].node);
    heap_insert(queue, &corners[i].node, key);
}

/* Keeps at least `least` vertices, and always both ends. */
static int simplify_chain(struct geom *g, double area_min, uint32_t least, struct arena *arena,
                          struct err *err)
{
    if (g->count < 3)
        return 0;
    struct corner *corners = form_zeros(arena, g->count * sizeof *corners, err);
    if (!corners)
        return err->code;

    /* The queue gets all its room from the arena, so it is charged and never grows. */
    struct heap queue = {.cap = g->count};
    queue.nodes = (struct heap_node **)form_zeros(arena, queue.cap * sizeof(void *), err);
    if (!queue.nodes)
        return err->code;
    for (uint32_t i = 0; i < g->count && !compute_over(2); i++) {
        corners[i].previous = i - 1;
        corners[i].next = i + 1;
        queue_corner(g, corners, i, &queue);
    }

    for (uint32_t left = g->count; left > least && !compute_over(4); left--) {
        struct corner *smallest = (struct corner *)heap_min(&queue);
        if (!smallest || !(smallest->area < area_min))
            break;
        heap_remove(&queue, &smallest->node);
        corners[smallest->previous].next = smallest->next;
        corners[smallest->next].previous = smallest->previous;
        queue_corner(g, corners, smallest->previous, &queue);
        queue_corner(g, corners, smallest->next, &queue);
    }
    if (compute_check(0, err))
        return err->code;

    uint32_t kept = 0;
    for (uint32_t i = 0; i < g->count; i = corners[i].next) {
        (void)compute_byte(i);
        vertex_set(g, kept++, vertex_get(g, i));
    }
    g->count = kept;
    return 0;
}

static int simplify_shape(struct geom *g, double area_min, struct arena *arena, struct err *err)
{
    if (!geom_has_parts(g))
        return simplify_chain(g, area_min, 0, arena, err);

    for (uint32_t i = 0; i < g->count; i++) {
        uint32_t least = i ? 0 : RING_VERTICES_MIN;
        if (g->kind == GEOM_POLYGON ? simplify_chain(&g->parts[i], area_min, least, arena, err)
                                    : simplify_shape(&g->parts[i], area_min, arena, err))
            return err->code;
    }

    /* PostGIS keeps empty parts, unless there are no others. */
    if (g->kind == GEOM_POLYGON || (g->kind != GEOM_MULTIPOINT && geom_is_empty(g)))
        planar_drop_collapsed(g);
    return 0;
}

ROW_KERNEL(st_simplifyvw)
{
    struct geom g;
    if (geom_argument(r, 0, &g, err) || simplify_shape(&g, r->arg[1].u.f64, r->arena, err))
        return err->code;
    return give_geom(r, &g, err);
}
