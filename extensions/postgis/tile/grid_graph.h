/* grid_graph.h: turns rings with integer coordinates into a planar graph, by snap rounding.
 *
 * Every vertex and every crossing of two edges makes the grid cell around it *hot*. Each edge is
 * then bent through the centers of all hot cells that it meets, which moves it by at most half a
 * cell in x and y. The resulting pieces meet only at their ends, or coincide (Hobby, 1999). Pieces
 * that coincide cancel in pairs, as the even-odd rule demands. All decisions are exact.
 *
 * Invariants of the graph:
 * 1. The vertices are distinct, and sorted by y and then by x.
 * 2. Two edges share at most a vertex, and each vertex has an even number of edges, possibly none.
 * 3. Each edge consists of two arcs, one for each direction. The arcs that leave a vertex are
 *    adjacent, and sorted by their angle from the x axis toward the y axis.
 */
#ifndef CAIRN_EXTENSIONS_POSTGIS_TILE_GRID_GRAPH_H
#define CAIRN_EXTENSIONS_POSTGIS_TILE_GRID_GRAPH_H

#include "extensions/postgis/shape/shape.h"

/* A product of three differences of coordinates must fit into 128 bits. */
#define GRID_COORDINATE_MAX 0x1p40

struct grid_point {
    int64_t x, y;
};

struct grid_arc {
    uint32_t from, to; /* They are indexes of vertices. */
    uint32_t twin;     /* The index of the arc in the other direction. */
};

struct grid_graph {
    struct grid_point *vertices;
    struct grid_arc *arcs;
    uint32_t *first_arcs; /* For each vertex, its first arc. A last entry holds arc_count. */
    uint32_t vertex_count, arc_count;
};

/* Returns twice the area of a triangle, which is positive if `c` is to the left of the line from
 * `a` to `b`. Left is the side on which the y axis is seen from the x axis. */
static inline __int128 grid_turn(struct grid_point a, struct grid_point b, struct grid_point c)
{
    return (__int128)(b.x - a.x) * (c.y - a.y) - (__int128)(b.y - a.y) * (c.x - a.x);
}

/* Builds the graph of all rings of a multipolygon, whose coordinates are integers. Fails with
 * numeric_value_out_of_range (22003) for a coordinate beyond GRID_COORDINATE_MAX, and otherwise as
 * form_zeros does. */
MUST_CHECK int grid_graph_build(const struct geom *polygons, struct arena *arena,
                                struct grid_graph *out, struct err *err);

#endif
