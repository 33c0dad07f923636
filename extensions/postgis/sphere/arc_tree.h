/* arc_tree.h: distances and containment on the sphere, with a tree of boxes over a shape's arcs.
 *
 * The interior of a ring is the smaller of its two sides. A point is inside a polygon if it is
 * inside an odd number of its rings. All functions may yield, and end early with any result when
 * the statement is canceled (compute_over).
 */
#ifndef CAIRN_EXTENSIONS_POSTGIS_SPHERE_ARC_TREE_H
#define CAIRN_EXTENSIONS_POSTGIS_SPHERE_ARC_TREE_H

#include "extensions/postgis/shape/shape.h"
#include "extensions/postgis/sphere/arc.h"

struct arc_node {
    struct unit_box box;
    struct arc *arcs;
    uint32_t count;
    struct arc_node *children; /* Two nodes, or NULL in a leaf. */
};

struct arc_tree {
    struct arc_node root;
    uint32_t polygon_count;
    struct unit_box bounds; /* It includes the interiors, and is set only if there are polygons. */
    struct polygon_state *polygons; /* Searches change it. */
    uint32_t covering_count;        /* This many polygons contain the reference point. */
    uint64_t search_count;
};

/* The closest places of two shapes. */
struct arc_gap {
    double chord_squared; /* It is 0 if the shapes intersect, and INFINITY if none was found. */
    double a[2], b[2];
};

/* Builds the tree of a shape that is not empty, and that must outlive it. Fails with internal_error
 * (XX000) if an edge joins opposite points or a coordinate is not finite. */
MUST_CHECK int arc_tree_build(const struct geom *g, struct arena *arena, struct arc_tree *out,
                              struct err *err);
/* Returns whether a polygon contains `u`. The answer for a point of a boundary is arbitrary. */
bool arc_tree_contains(struct arc_tree *t, struct unit u);
/* Finds the closest places that are less than `angle_max` apart, but settles for the first ones
 * within `angle_enough`. */
struct arc_gap arc_tree_find_gap(struct arc_tree *a, struct arc_tree *b, double angle_enough,
                                 double angle_max);
/* Returns whether no point of `b` is outside `a`. */
bool arc_tree_covers(struct arc_tree *a, struct arc_tree *b);

#endif
