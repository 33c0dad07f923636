/* arc_tree.c: builds and searches trees of arcs. */
#include "extensions/postgis/sphere/arc_tree.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "extensions/postgis/index/spatial_box.h"
#include "types/type/type_module.h"

enum { LEAF_ARCS_MAX = 8, SPATIAL_DEPTH_MAX = 40 };
#define TOUCHING (SPHERE_TOLERANCE * SPHERE_TOLERANCE)
/* A point this far from an edge is clearly on one side of it. */
#define SIDE_STEP (100 * SPHERE_TOLERANCE)

/* Containment counts the edges between a point and this arbitrary place, which no real edge meets.
 * The detour is at a right angle to it. */
static const struct unit REFERENCE = {3.0 / 13, 4.0 / 13, 12.0 / 13}, DETOUR = {0.8, -0.6, 0};

struct polygon_state {
    uint64_t search; /* `is_inside` belongs to this search. */
    bool is_inside, has_reference;
};

/* ---- building ---- */

static uint32_t count_polygons(const struct geom *g)
{
    uint32_t count = g->kind == GEOM_POLYGON;
    for (uint32_t i = 0; g->kind >= GEOM_MULTIPOLYGON && i < g->count; i++)
        count += count_polygons(&g->parts[i]);
    return count;
}

/* Returns the signed area of the triangle between an arc and the opposite of the reference. Their
 * sum over a ring is the area of its side without the reference. */
static double fan_area(const struct arc *arc)
{
    struct unit a = unit_add(arc->a, -1, REFERENCE), b = unit_add(arc->b, -1, REFERENCE);
    return 2 * atan2(unit_dot(REFERENCE, unit_cross(a, b)), unit_dot(a, b));
}

static int add_vertices(struct arc_tree *t, const struct geom *g, uint32_t polygon, struct err *err)
{
    const double *from = geom_vertex(g, 0);
    struct unit a = unit_of_place(from);
    uint32_t first = g->count > 1;
    double area = 0;
    for (uint32_t i = first; i < g->count; i++) {
        const double *to = geom_vertex(g, i);
        struct arc *arc = &t->root.arcs[t->root.count++];
        *arc = (struct arc){a, i ? unit_of_place(to) : a, from, to, polygon, i == first};
        struct unit sum = unit_add(arc->a, 1, arc->b);
        if (isnan(sum.x))
            return err_set(err, ERR_INTERNAL_ERROR, "a geography has an invalid coordinate");
        if (unit_dot(sum, sum) < TOUCHING)
            return err_set(err, ERR_INTERNAL_ERROR, "Antipodal (180 degrees long) edge detected!");
        area += polygon ? fan_area(arc) : 0;
        a = arc->b;
        from = to;
        if (compute_check(1, err))
            return err->code;
    }
    t->polygons[polygon].has_reference ^= fabs(area) > 2 * M_PI;
    return 0;
}

static int add_shape(struct arc_tree *t, const struct geom *g, uint32_t polygon, struct err *err)
{
    if (!geom_has_parts(g))
        return g->count ? add_vertices(t, g, polygon, err) : 0;
    polygon = g->kind == GEOM_POLYGON ? ++t->polygon_count : 0;
    for (uint32_t i = 0; i < g->count; i++)
        if (add_shape(t, &g->parts[i], polygon, err))
            return err->code;
    t->covering_count += t->polygons[polygon].has_reference;
    return 0;
}

/* Moves the arcs that start in the lower half of the longest side to the front, and returns their
 * number. */
static uint32_t partition(struct arc_node *node)
{
    struct unit_box box = {node->arcs->a, node->arcs->a};
    for (uint32_t i = 1; i < node->count && !compute_byte(i); i++)
        unit_box_add(&box, node->arcs[i].a);
    struct unit size = unit_add(box.high, -1, box.low), axis = {0};
    *(size.x >= size.y && size.x >= size.z ? &axis.x : size.y >= size.z ? &axis.y : &axis.z) = 1;
    double middle = unit_dot(axis, unit_add(box.low, 0.5, size));
    uint32_t count = 0;
    for (uint32_t i = 0; i < node->count && !compute_byte(i); i++) {
        struct arc arc = node->arcs[i];
        if (unit_dot(axis, arc.a) < middle) {
            node->arcs[i] = node->arcs[count];
            node->arcs[count++] = arc;
        }
    }
    return count;
}

static void add_box(struct unit_box *box, struct unit_box other)
{
    unit_box_add(box, other.low);
    unit_box_add(box, other.high);
}

static int split_node(struct arc_node *node, uint32_t depth, struct arena *arena, struct err *err)
{
    node->box = (struct unit_box){node->arcs->a, node->arcs->a};
    if (node->count <= LEAF_ARCS_MAX) {
        for (uint32_t i = 0; i < node->count; i++)
            add_box(&node->box, arc_box(node->arcs[i].a, node->arcs[i].b));
        return 0;
    }
    uint32_t count = depth < SPATIAL_DEPTH_MAX ? partition(node) : 0;
    count = count && count < node->count ? count : node->count / 2;
    node->children = form_zeros(arena, 2 * sizeof *node, err);
    if (!node->children || compute_check(10, err))
        return err->code;
    node->children[0] = (struct arc_node){.arcs = node->arcs, .count = count};
    node->children[1] = (struct arc_node){.arcs = node->arcs + count, .count = node->count - count};
    for (int i = 0; i < 2; i++) {
        if (split_node(&node->children[i], depth + 1, arena, err))
            return err->code;
        add_box(&node->box, node->children[i].box);
    }
    return 0;
}

int arc_tree_build(const struct geom *g, struct arena *arena, struct arc_tree *out, struct err *err)
{
    struct arc_tree t = {0};
    t.root.arcs = form_zeros(arena, geom_count_vertices(g) * sizeof(struct arc), err);
    if (t.root.arcs)
        t.polygons = form_zeros(arena, (count_polygons(g) + 1ULL) * sizeof *t.polygons, err);
    if (!t.polygons || add_shape(&t, g, 0, err) || split_node(&t.root, 0, arena, err))
        return err->code;
    if (t.polygon_count) {
        struct grid_box box = spatial_box_of_shape(g);
        t.bounds = (struct unit_box){{box.low[0], box.low[1], box.low[2]},
                                     {box.high[0], box.high[1], box.high[2]}};
    }
    *out = t;
    return 0;
}

/* ---- the arcs that one arc may meet ---- */

struct probe {
    struct arc arc;
    struct unit pole;
    struct unit_box box;
    void (*visit)(struct probe *probe, const struct arc *arc);
    struct arc_tree *tree;
    uint32_t count;  /* The polygons around the path's end, or the arcs that touch a point. */
    struct buf cuts; /* The points at which the arc is cut. */
};

static bool may_meet(const struct probe *p, const struct unit_box *box)
{
    struct unit size = unit_add(box->high, -1, box->low);
    struct unit slope = {fabs(p->pole.x), fabs(p->pole.y), fabs(p->pole.z)};
    double height = unit_dot(p->pole, unit_add(box->low, 0.5, size));
    return unit_box_gap(&p->box, box) <= 4 * TOUCHING &&
           fabs(height) <= unit_dot(slope, size) / 2 + 2 * SPHERE_TOLERANCE;
}

static void visit_node(struct probe *p, const struct arc_node *node)
{
    if ((OPTIMIZATION(sphere_shortcuts) && !may_meet(p, &node->box)) || compute_over(2))
        return;
    for (uint32_t i = 0; i < (node->children ? 2 : node->count); i++)
        if (node->children)
            visit_node(p, &node->children[i]);
        else
            p->visit(p, &node->arcs[i]);
}

static void run_probe(struct probe *p, struct unit from, struct unit to)
{
    p->arc = (struct arc){from, to};
    p->pole = unit_pole(from, to);
    p->box = arc_box(from, to);
    visit_node(p, &p->tree->root);
}

/* ---- containment ---- */

static void count_crossing(struct probe *p, const struct arc *arc)
{
    struct unit at;
    if (!arc->polygon || !arc_crosses(&p->arc, arc, &at))
        return;
    struct polygon_state *state = &p->tree->polygons[arc->polygon];
    state->is_inside =
        !(state->search == p->tree->search_count ? state->is_inside : state->has_reference);
    state->search = p->tree->search_count;
    p->count = state->is_inside ? p->count + 1 : p->count - 1;
}

/* A ring that is open or crosses itself has no clear interior. Cutting it to the box that an index
 * uses makes the answers agree with those of the index. */
bool arc_tree_contains(struct arc_tree *t, struct unit u)
{
    if (!t->polygon_count || unit_box_gap(&t->bounds, &(struct unit_box){u, u}) > TOUCHING)
        return false;
    struct probe p = {.visit = count_crossing, .tree = t, .count = t->covering_count};
    bool is_opposite = unit_dot(u, REFERENCE) < -0.9;
    t->search_count++;
    if (is_opposite)
        run_probe(&p, REFERENCE, DETOUR);
    run_probe(&p, is_opposite ? DETOUR : REFERENCE, u);
    return p.count > 0;
}

/* ---- distances ---- */

struct search {
    double best, enough; /* Squared chords. */
    const struct arc *arcs[2];
    struct unit points[2];
};

static void offer(struct search *s, const struct arc *a, const struct arc *b, struct unit on_a,
                  struct unit on_b)
{
    double chord = unit_chord_squared(on_a, on_b);
    if (chord < s->best)
        *s = (struct search){chord, s->enough, {a, b}, {on_a, on_b}};
}

static void compare_arcs(struct search *s, const struct arc *a, const struct arc *b)
{
    struct unit at;
    bool is_a_long = a->from != a->to, is_b_long = b->from != b->to;
    if (is_a_long && is_b_long && arc_crosses(a, b, &at)) {
        offer(s, a, b, at, at);
        return;
    }
    if (is_a_long || !is_b_long)
        offer(s, a, b, arc_closest(a, b->a), b->a);
    if (is_b_long)
        offer(s, a, b, a->a, arc_closest(b, a->a));
    if (is_a_long && is_b_long) {
        offer(s, a, b, arc_closest(a, b->b), b->b);
        offer(s, a, b, a->b, arc_closest(b, a->b));
    }
}

static void compare_nodes(struct search *s, const struct arc_node *a, const struct arc_node *b)
{
    if (s->best <= s->enough || compute_over(1) ||
        (OPTIMIZATION(sphere_shortcuts) && unit_box_gap(&a->box, &b->box) >= s->best))
        return;
    if (!a->children && !b->children) {
        for (uint32_t i = 0; i < a->count * b->count; i++)
            compare_arcs(s, &a->arcs[i / b->count], &b->arcs[i % b->count]);
        compute_tick(2 * a->count * b->count);
        return;
    }
    bool splits_a = !b->children || (a->children && a->count >= b->count);
    const struct arc_node *halves = splits_a ? a->children : b->children, *other = splits_a ? b : a;
    int closer =
        unit_box_gap(&halves[1].box, &other->box) < unit_box_gap(&halves[0].box, &other->box);
    for (int i = 0; i < 2; i++)
        compare_nodes(s, splits_a ? &halves[i ^ closer] : a, splits_a ? b : &halves[i ^ closer]);
}

static bool contains_a_start(struct arc_tree *t, const struct arc_tree *other)
{
    for (uint32_t i = 0; t->polygon_count && i < other->root.count && !compute_over(1); i++)
        if (other->root.arcs[i].is_first && arc_tree_contains(t, other->root.arcs[i].a))
            return true;
    return false;
}

static double chord_squared_of(double angle)
{
    double chord = 2 * sin(angle / 2);
    return angle < M_PI ? chord * chord : INFINITY;
}

/* A vertex keeps its exact coordinates. */
static void find_place(const struct arc *arc, struct unit u, double *place)
{
    if (unit_chord_squared(u, arc->a) == 0)
        memcpy(place, arc->from, 2 * sizeof *place);
    else if (unit_chord_squared(u, arc->b) == 0)
        memcpy(place, arc->to, 2 * sizeof *place);
    else
        unit_to_place(u, place);
}

struct arc_gap arc_tree_find_gap(struct arc_tree *a, struct arc_tree *b, double angle_enough,
                                 double angle_max)
{
    if (contains_a_start(a, b) || contains_a_start(b, a))
        return (struct arc_gap){0};
    struct search s = {chord_squared_of(angle_max),
                       fmax(TOUCHING, chord_squared_of(fmin(angle_enough, 3)))};
    compare_nodes(&s, &a->root, &b->root);
    if (!s.arcs[0])
        return (struct arc_gap){INFINITY};
    struct arc_gap gap = {s.best <= TOUCHING ? 0 : s.best};
    find_place(s.arcs[0], s.points[0], gap.a);
    find_place(s.arcs[1], s.points[1], gap.b);
    return gap;
}

/* ---- covering ----
 *
 * An arc is cut wherever it meets either shape. Each piece is then covered wholly or not at all,
 * and so is the area on each of its sides. */

static void count_touch(struct probe *p, const struct arc *arc)
{
    p->count += unit_chord_squared(arc_closest(arc, p->arc.a), p->arc.a) <= TOUCHING;
}

static bool covers_point(struct arc_tree *t, struct unit u)
{
    struct probe p = {.visit = count_touch, .tree = t};
    run_probe(&p, u, u);
    return p.count || arc_tree_contains(t, u);
}

struct cut {
    double position;
    struct unit at;
};

static void add_cut(struct probe *p, struct unit at)
{
    struct cut cut = {unit_chord_squared(p->arc.a, at), at};
    buf_put(&p->cuts, &cut, sizeof cut);
}

static void add_cuts(struct probe *p, const struct arc *arc)
{
    struct unit at;
    if (arc_crosses(&p->arc, arc, &at))
        add_cut(p, at);
    for (int i = 0; i < 2; i++) {
        at = i ? arc->b : arc->a;
        if (unit_chord_squared(arc_closest(&p->arc, at), at) <= TOUCHING)
            add_cut(p, at);
    }
}

static int compare_cuts(const void *a, const void *b)
{
    double x = ((const struct cut *)a)->position, y = ((const struct cut *)b)->position;
    compute_tick(1);
    return (x > y) - (x < y);
}

static bool covers_sides(struct arc_tree *a, struct arc_tree *b, struct unit u, struct unit pole)
{
    for (int side = -1; side <= 1; side += 2) {
        struct unit beside = unit_add(u, side * SIDE_STEP, pole);
        if (arc_tree_contains(b, beside) && !covers_point(a, beside))
            return false;
    }
    return true;
}

static bool covers_along(struct arc_tree *a, struct arc_tree *b, const struct arc *arc,
                         bool is_of_b)
{
    struct probe p = {.visit = add_cuts, .tree = a, .cuts = compute_buf()};
    bool has_sides = arc->polygon && b->polygon_count, is_covered = true;
    run_probe(&p, arc->a, arc->b);
    p.tree = b;
    if (has_sides)
        visit_node(&p, &b->root);
    add_cut(&p, arc->a);
    add_cut(&p, arc->b);
    struct cut *cuts = (void *)p.cuts.data;
    size_t count = p.cuts.len / sizeof *cuts;
    qsort(cuts, count, sizeof *cuts, compare_cuts);
    for (size_t i = 1; is_covered && i < count && !compute_over(1); i++) {
        if (unit_chord_squared(cuts[i - 1].at, cuts[i].at) <= TOUCHING)
            continue;
        struct unit middle = unit_normalize(unit_add(cuts[i - 1].at, 1, cuts[i].at));
        is_covered = (!is_of_b || covers_point(a, middle)) &&
                     (!has_sides || covers_sides(a, b, middle, p.pole));
    }
    buf_done(&p.cuts);
    return is_covered;
}

bool arc_tree_covers(struct arc_tree *a, struct arc_tree *b)
{
    for (const struct arc *arc = b->root.arcs; arc < b->root.arcs + b->root.count; arc++)
        if (compute_over(1) || (arc->is_first && !covers_point(a, arc->a)) ||
            (arc->from != arc->to && !covers_along(a, b, arc, true)))
            return false;
    /* A hole of `a` may lie inside `b`. */
    for (uint32_t i = 0; b->polygon_count && i < a->root.count; i++)
        if (compute_over(1) ||
            (a->root.arcs[i].polygon && !covers_along(a, b, &a->root.arcs[i], false)))
            return false;
    return true;
}
