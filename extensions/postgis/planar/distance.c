/* distance.c: finds the closest and the farthest points of two shapes.
 *
 * Each shape is cut into runs of a few edges. The runs are sorted along a Z-order curve and become
 * the leaves of a binary tree of boxes. The search descends both trees, and skips the pairs of
 * boxes that cannot improve the result. The interior of a polygon is found by casting a ray through
 * the tree in two dimensions, and is a leaf of its own, a face, in three.
 *
 * Among equally distant pairs, the one that comes first in the shapes wins. The result therefore
 * does not depend on the order of the search.
 */
#include <float.h>
#include <math.h>

#include "base/config/optimization.h"
#include "base/sort.h"
#include "extensions/postgis/planar/measure.h"
#include "extensions/postgis/planar/segment.h"
#include "types/type/type_module.h"

enum { RUN_EDGES = 8, UNSORTED_RUNS_MAX = 8, RANK_LENGTH = 6 };

struct extent {
    double low[3], high[3];
};

/* A point, a line string or a polygon. */
struct element {
    const struct geom *shape;
    bool is_odd; /* The current ray has crossed its rings an odd number of times. */
};

struct run {
    const struct geom *chain;  /* A point, a line string, a ring, or the polygon of a face. */
    const struct plane *plane; /* Only a face has one. */
    uint32_t element, ring, first;
    uint32_t curve_position;
};

struct tree {
    struct element *elements;
    struct run *runs;
    struct extent *boxes; /* They are in preorder. */
    uint32_t element_count, run_count;
    bool has_polygons;
};

/* A subtree, which has the runs from `first` on. */
struct node {
    const struct extent *box;
    uint32_t first, count;
};

struct search {
    struct tree a, b;
    bool is_3d, is_farthest, may_skip, is_over;
    double enough;
    double slack; /* It exceeds the rounding error of any distance. */
    struct planar_gap best;
    uint32_t rank[RANK_LENGTH]; /* The elements, rings and edges of the best pair. */
    struct arena *arena;
    struct err *err;
};

static struct position position_of(const struct search *s, const struct geom *chain, uint32_t i)
{
    const double *v = geom_vertex(chain, i < chain->count ? i : chain->count - 1);
    return (struct position){{v[0], v[1], s->is_3d ? v[2] : 0}};
}

/* Returns the end of the run's edges. A lone vertex counts as an edge without length. */
static uint32_t run_end(const struct run *run)
{
    uint32_t edges = run->chain->count > 1 ? run->chain->count - 1 : 1;
    return edges - run->first > RUN_EDGES ? run->first + RUN_EDGES : edges;
}

/* ---- building the trees ---- */

static void extend(struct extent *box, const double *low, const double *high)
{
    for (int k = 0; k < 3; k++) {
        box->low[k] = low[k] < box->low[k] ? low[k] : box->low[k];
        box->high[k] = high[k] > box->high[k] ? high[k] : box->high[k];
    }
}

static const struct extent nothing = {{INFINITY, INFINITY, INFINITY},
                                      {-INFINITY, -INFINITY, -INFINITY}};

static struct extent measure_run(const struct search *s, const struct run *run)
{
    struct extent box = nothing;
    if (run->plane) {
        extend(&box, run->plane->low.at, run->plane->high.at);
        return box;
    }
    for (uint32_t i = run->first, end = run_end(run); i <= end; i++) {
        struct position p = position_of(s, run->chain, i);
        extend(&box, p.at, p.at);
    }
    return box;
}

static void add_run(struct tree *t, struct run run)
{
    compute_tick(1);
    if (t->runs)
        t->runs[t->run_count] = run;
    t->run_count++;
}

/* Lists the elements and runs, or only counts them if the tree has no arrays yet. */
static int add_shape(const struct search *s, struct tree *t, const struct geom *g)
{
    if (g->kind > GEOM_POLYGON) {
        for (uint32_t i = 0; i < g->count; i++)
            if (add_shape(s, t, &g->parts[i]))
                return s->err->code;
        return 0;
    }
    bool is_polygon = g->kind == GEOM_POLYGON;
    const struct geom *chains = is_polygon ? g->parts : g;
    if (!g->count || !chains->count)
        return 0;
    uint32_t element = t->element_count++;
    if (t->elements)
        t->elements[element].shape = g;
    t->has_polygons |= is_polygon;
    for (uint32_t ring = 0; ring < (is_polygon && !s->is_farthest ? g->count : 1); ring++)
        for (uint32_t i = 0; i + (i > 0) < chains[ring].count; i += RUN_EDGES)
            add_run(t, (struct run){&chains[ring], NULL, element, ring, i});
    if (!is_polygon || !s->is_3d || s->is_farthest)
        return 0;
    struct plane *plane = NULL;
    if (t->runs) {
        if (!(plane = form_zeros(s->arena, sizeof *plane, s->err)))
            return s->err->code;
        plane_fit(g, plane);
    }
    add_run(t, (struct run){g, plane, element, g->count});
    return 0;
}

static int compare_runs(const void *a, const void *b, void *context)
{
    const struct run *x = a, *y = b;
    compute_tick(1);
    return (x->curve_position > y->curve_position) - (x->curve_position < y->curve_position);
}

static int sort_runs(const struct search *s, struct tree *t, const struct geom *g)
{
    struct geom_bounds b;
    (void)geom_find_bounds(g, &b);
    double size = fmax(b.x_max - b.x_min, b.y_max - b.y_min), origin[] = {b.x_min, b.y_min};
    for (uint32_t i = 0; i < t->run_count; i++) {
        struct run *run = &t->runs[i];
        const double *v = run->plane ? run->plane->low.at : geom_vertex(run->chain, run->first);
        compute_tick(1);
        for (uint32_t k = 0; k < 2; k++) {
            double share = (v[k] - origin[k]) / size;
            uint32_t cell = share >= 0 && share <= 1 ? (uint32_t)(share * UINT16_MAX) : 0;
            for (uint32_t bit = 0; bit < 16; bit++)
                run->curve_position |= (cell >> bit & 1) << (2 * bit + k);
        }
    }
    if (type_check_room(s->arena, t->run_count * sizeof *t->runs, s->err))
        return s->err->code;
    sort_stable(t->runs, t->run_count, sizeof *t->runs, compare_runs, NULL, compute_over);
    return 0;
}

static struct node left_of(struct node n)
{
    return (struct node){n.box + 1, n.first, n.count / 2};
}

static struct node right_of(struct node n)
{
    uint32_t half = n.count / 2;
    return (struct node){n.box + 2 * (size_t)half, n.first + half, n.count - half};
}

static struct node root_of(const struct tree *t)
{
    return (struct node){t->boxes, 0, t->run_count};
}

static void fill_boxes(const struct search *s, struct tree *t, struct node n)
{
    struct extent *box = &t->boxes[n.box - t->boxes];
    if (n.count == 1) {
        compute_tick(1);
        *box = measure_run(s, &t->runs[n.first]);
        return;
    }
    struct node left = left_of(n), right = right_of(n);
    fill_boxes(s, t, left);
    fill_boxes(s, t, right);
    *box = *left.box;
    extend(box, right.box->low, right.box->high);
}

/* The tree's counts must have been set by add_shape. */
static int build_tree(struct search *s, struct tree *t, const struct geom *g, bool is_sorted)
{
    if (!(t->elements = form_zeros(s->arena, t->element_count * sizeof *t->elements, s->err)) ||
        !(t->runs = form_zeros(s->arena, t->run_count * sizeof *t->runs, s->err)) ||
        !(t->boxes = form_zeros(s->arena, 2 * sizeof *t->boxes * t->run_count, s->err)))
        return s->err->code;
    t->element_count = t->run_count = 0;
    if (add_shape(s, t, g) || (is_sorted && sort_runs(s, t, g)))
        return s->err->code;
    fill_boxes(s, t, root_of(t));
    for (int k = 0; k < 3; k++)
        s->slack = fmax(s->slack, 64 * DBL_EPSILON * fmax(-t->boxes->low[k], t->boxes->high[k]));
    return 0;
}

/* ---- searching ---- */

static void offer(struct search *s, const struct planar_gap *gap, const uint32_t rank[RANK_LENGTH])
{
    if (gap->distance == s->best.distance) {
        int k = 0;
        while (k < RANK_LENGTH - 1 && rank[k] == s->rank[k])
            k++;
        if (rank[k] >= s->rank[k])
            return;
    } else if (!(s->is_farthest ? gap->distance > s->best.distance
                                : gap->distance < s->best.distance)) {
        return;
    }
    s->best = *gap;
    memcpy(s->rank, rank, sizeof s->rank);
    s->is_over |= gap->distance <= s->enough;
}

/* Returns the best distance that the boxes allow, negated in a search for the farthest points. */
static double bound(const struct search *s, const struct extent *a, const struct extent *b)
{
    double sum = 0;
    for (int k = 0; k < 3; k++) {
        double x = s->is_farthest ? a->high[k] - b->low[k] : a->low[k] - b->high[k];
        double y = s->is_farthest ? b->high[k] - a->low[k] : b->low[k] - a->high[k];
        double apart = x > y ? x : y;
        sum += apart > 0 ? apart * apart : 0;
    }
    return s->is_farthest ? -sqrt(sum) : sqrt(sum);
}

static bool is_hopeless(const struct search *s, double least)
{
    return s->may_skip &&
           least > (s->is_farthest ? -s->best.distance : s->best.distance) + s->slack;
}

static struct extent extent_of(const struct segment *edge)
{
    struct extent box = nothing;
    extend(&box, edge->from.at, edge->from.at);
    extend(&box, edge->to.at, edge->to.at);
    return box;
}

static void compare_vertices(struct search *s, const struct run *a, const struct run *b,
                             const struct extent *b_box)
{
    for (uint32_t i = a->first; i <= run_end(a); i++) {
        struct position p = position_of(s, a->chain, i);
        struct extent box = extent_of(&(struct segment){p, p});
        if (is_hopeless(s, bound(s, &box, b_box)))
            continue;
        for (uint32_t j = b->first; j <= run_end(b); j++) {
            struct planar_gap gap = gap_between(p, position_of(s, b->chain, j));
            offer(s, &gap, (uint32_t[]){a->element, b->element, 0, 0, i, j});
        }
    }
}

static struct segment segment_of(const struct search *s, const struct run *run, uint32_t i)
{
    return (struct segment){position_of(s, run->chain, i), position_of(s, run->chain, i + 1)};
}

static void compare_edges(struct search *s, const struct run *a, const struct run *b,
                          const struct extent *b_box)
{
    /* PostGIS follows a line string until it meets a polygon, whichever argument it is. */
    bool is_b_first = s->a.elements[a->element].shape->kind == GEOM_POLYGON &&
                      s->b.elements[b->element].shape->kind == GEOM_LINESTRING;
    for (uint32_t i = a->first; i < run_end(a); i++) {
        struct segment edge = segment_of(s, a, i);
        struct extent box = extent_of(&edge);
        if (is_hopeless(s, bound(s, &box, b_box)))
            continue;
        for (uint32_t j = b->first; j < run_end(b); j++) {
            struct segment other = segment_of(s, b, j);
            struct extent other_box = extent_of(&other);
            if (is_hopeless(s, bound(s, &box, &other_box)))
                continue;
            struct planar_gap gap = segment_gap(&edge, &other, s->is_3d);
            offer(s, &gap,
                  (uint32_t[]){a->element, b->element, a->ring + 1, b->ring, is_b_first ? j : i,
                               is_b_first ? i : j});
        }
    }
}

static void compare_with_face(struct search *s, const struct run *a, const struct run *b)
{
    const struct run *face = a->plane ? a : b, *edges = a->plane ? b : a;
    for (uint32_t i = edges->first; i < run_end(edges); i++) {
        struct segment edge = segment_of(s, edges, i);
        struct planar_gap gap = face_gap(&edge, face->chain, face->plane, s->best.distance);
        if (face == a)
            gap = gap_reversed(gap);
        offer(s, &gap, (uint32_t[]){a->element, b->element, a->ring + 1, b->ring, i, 0});
    }
}

static double width_of(struct node n)
{
    return n.box->high[0] - n.box->low[0] + n.box->high[1] - n.box->low[1];
}

static void descend(struct search *s, struct node a, struct node b, double least)
{
    if (s->is_over || is_hopeless(s, least))
        return;
    bool are_leaves = a.count == 1 && b.count == 1;
    s->is_over = compute_over(are_leaves ? 20 : 1);
    if (are_leaves) {
        const struct run *x = &s->a.runs[a.first], *y = &s->b.runs[b.first];
        if (s->is_farthest)
            compare_vertices(s, x, y, b.box);
        else if (!x->plane && !y->plane)
            compare_edges(s, x, y, b.box);
        else if (!x->plane || !y->plane)
            compare_with_face(s, x, y);
        return;
    }
    bool splits_a = b.count == 1 || (a.count > 1 && width_of(a) >= width_of(b));
    struct node x[] = {splits_a ? left_of(a) : a, splits_a ? right_of(a) : a};
    struct node y[] = {splits_a ? b : left_of(b), splits_a ? b : right_of(b)};
    double bounds[] = {bound(s, x[0].box, y[0].box), bound(s, x[1].box, y[1].box)};
    int first = bounds[1] < bounds[0];
    descend(s, x[first], y[first], bounds[first]);
    descend(s, x[!first], y[!first], bounds[!first]);
}

/* Follows a ray from `p` to the right. Without `lowest`, it counts the crossings of each polygon.
 * With it, it clears the counts and finds the first polygon whose count was odd. */
static void cast_ray(struct search *s, struct tree *t, struct node n, const double *p,
                     uint32_t *lowest)
{
    if (p[1] < n.box->low[1] || p[1] > n.box->high[1] || p[0] > n.box->high[0])
        return;
    compute_tick(1);
    if (n.count > 1) {
        cast_ray(s, t, left_of(n), p, lowest);
        cast_ray(s, t, right_of(n), p, lowest);
        return;
    }
    const struct run *run = &t->runs[n.first];
    struct element *e = &t->elements[run->element];
    if (lowest) {
        *lowest = e->is_odd && run->element < *lowest ? run->element : *lowest;
        e->is_odd = false;
    } else if (e->shape->kind == GEOM_POLYGON && run->chain->count > 1) {
        for (uint32_t i = run->first; i < run_end(run); i++)
            e->is_odd ^=
                ray_crosses(p, geom_vertex(run->chain, i), geom_vertex(run->chain, i + 1), 0, 1);
    }
}

/* An element that meets no ring of a polygon is inside it exactly if its first vertex is. */
static void find_contained(struct search *s, const struct tree *inner, struct tree *outer)
{
    for (uint32_t i = 0; outer->has_polygons && !s->is_over && i < inner->element_count; i++) {
        const struct geom *g = inner->elements[i].shape;
        struct position p = position_of(s, geom_has_parts(g) ? g->parts : g, 0);
        uint32_t polygon = UINT32_MAX;
        s->is_over = compute_over(1);
        if (!(p.at[0] >= outer->boxes->low[0]))
            continue;
        cast_ray(s, outer, root_of(outer), p.at, NULL);
        cast_ray(s, outer, root_of(outer), p.at, &polygon);
        if (polygon == UINT32_MAX)
            continue;
        struct planar_gap gap = gap_between(p, p);
        bool is_a = inner == &s->a;
        offer(s, &gap, (uint32_t[RANK_LENGTH]){is_a ? i : polygon, is_a ? polygon : i, 0, is_a});
    }
}

static int run_search(struct search *s, const struct geom *a, const struct geom *b,
                      struct planar_gap *out)
{
    s->may_skip = OPTIMIZATION(planar_shortcuts);
    if (add_shape(s, &s->a, a) || add_shape(s, &s->b, b))
        return s->err->code;
    if (s->a.run_count && s->b.run_count) {
        bool is_sorted = s->a.run_count > UNSORTED_RUNS_MAX && s->b.run_count > UNSORTED_RUNS_MAX;
        if (build_tree(s, &s->a, a, is_sorted) || build_tree(s, &s->b, b, is_sorted))
            return s->err->code;
        if (!s->is_3d && !s->is_farthest) {
            find_contained(s, &s->a, &s->b);
            find_contained(s, &s->b, &s->a);
        }
        descend(s, root_of(&s->a), root_of(&s->b), -INFINITY);
    }
    *out = s->best;
    return compute_check(1, s->err);
}

int planar_closest(const struct geom *a, const struct geom *b, bool is_3d, double enough,
                   struct arena *arena, struct planar_gap *out, struct err *err)
{
    struct search s = {
        .is_3d = is_3d, .enough = enough, .best.distance = INFINITY, .arena = arena, .err = err};
    return run_search(&s, a, b, out);
}

int planar_farthest(const struct geom *a, const struct geom *b, bool is_3d, struct arena *arena,
                    struct planar_gap *out, struct err *err)
{
    struct search s = {.is_3d = is_3d,
                       .is_farthest = true,
                       .enough = -1,
                       .best.distance = -1,
                       .arena = arena,
                       .err = err};
    return run_search(&s, a, b, out);
}
