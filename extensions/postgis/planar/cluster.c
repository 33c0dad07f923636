/* cluster.c: ST_ClusterDBSCAN, which finds the neighbors of each shape in a tree of boxes.
 *
 * A shape with enough neighbors, including itself, is a core. A cluster consists of cores that are
 * connected as neighbors, and of their other neighbors that no earlier cluster has taken.
 */
#include <math.h>

#include "base/sort.h"
#include "extensions/postgis/planar/planar_int.h"
#include "types/type/type_module.h"

enum { LEAF_SHAPES = 8, NO_CLUSTER = -1 };

struct member {
    struct geom shape;
    struct geom_bounds bounds;
    int32_t cluster;
    bool is_isolated; /* It is null, empty or not finite, and so has no neighbors. */
    bool is_core;
};

/* The node `number` covers tree.members[from] to [to - 1]. Its children have half of them each. */
struct subtree {
    uint32_t number, from, to;
};

struct node {
    struct geom_bounds bounds;
    uint32_t free_count; /* The members that are in no cluster yet. */
};

struct search {
    struct member **members; /* Those that are not isolated. */
    struct node *nodes;
    struct subtree root;
    double radius;
    struct arena scratch;

    const struct member *center;
    int64_t wanted;        /* The search ends after this many further neighbors. */
    struct member **cores; /* The cores whose neighbors must still join the cluster. */
    uint32_t core_count;
};

static bool is_leaf(struct subtree t)
{
    return t.to - t.from <= LEAF_SHAPES;
}

static struct subtree child_of(struct subtree t, uint32_t side)
{
    uint32_t middle = t.from + (t.to - t.from) / 2;
    return (struct subtree){2 * t.number + side, side ? middle : t.from, side ? t.to : middle};
}

static int compare_members(const void *left, const void *right, void *is_wide)
{
    const struct member *a = left, *b = right;
    double x = *(bool *)is_wide ? a->bounds.x_min : a->bounds.y_min;
    double y = *(bool *)is_wide ? b->bounds.x_min : b->bounds.y_min;
    compute_tick(1);
    return (x > y) - (x < y);
}

static void build_tree(struct search *s, struct subtree t)
{
    struct geom_bounds all = s->members[t.from]->bounds;
    for (uint32_t i = t.from; i < t.to && !compute_over(1); i++) {
        struct geom_bounds b = s->members[i]->bounds;
        all = (struct geom_bounds){fmin(all.x_min, b.x_min), fmin(all.y_min, b.y_min),
                                   fmax(all.x_max, b.x_max), fmax(all.y_max, b.y_max)};
    }
    s->nodes[t.number] = (struct node){all, t.to - t.from};
    if (is_leaf(t) || compute_over(1))
        return;

    bool is_wide = all.x_max - all.x_min > all.y_max - all.y_min;
    sort_pointers((void **)(s->members + t.from), t.to - t.from, compare_members, &is_wide,
                  compute_over);
    build_tree(s, child_of(t, 0));
    build_tree(s, child_of(t, 1));
}

static bool is_in_reach(const struct search *s, struct geom_bounds b)
{
    struct geom_bounds a = s->center->bounds;
    double dx = fmax(0, fmax(a.x_min - b.x_max, b.x_min - a.x_max));
    double dy = fmax(0, fmax(a.y_min - b.y_max, b.y_min - a.y_max));
    return sqrt(dx * dx + dy * dy) <= s->radius;
}

/* Counts `m` if it is a free neighbor. It then joins the center's cluster, if there is one. */
static int visit_member(struct search *s, struct member *m, struct err *err)
{
    if (m->cluster != NO_CLUSTER || !is_in_reach(s, m->bounds))
        return 0;

    struct planar_gap gap = {0};
    bool are_points = m->shape.kind == GEOM_POINT && s->center->shape.kind == GEOM_POINT;
    if (!are_points && m != s->center) {
        arena_reset(&s->scratch);
        if (planar_closest(&s->center->shape, &m->shape, false, s->radius, &s->scratch, &gap, err))
            return err->code;
    }
    if (gap.distance > s->radius)
        return 0;

    s->wanted--;
    m->cluster = s->center->cluster;
    if (m->cluster != NO_CLUSTER && m->is_core)
        s->cores[s->core_count++] = m;
    return 0;
}

static int visit_tree(struct search *s, struct subtree t, struct err *err)
{
    struct node *node = &s->nodes[t.number];
    if (s->wanted <= 0 || !node->free_count || !is_in_reach(s, node->bounds))
        return 0;
    if (!is_leaf(t)) {
        struct subtree low = child_of(t, 0), high = child_of(t, 1);
        if (visit_tree(s, low, err) || visit_tree(s, high, err))
            return err->code;
        node->free_count = s->nodes[low.number].free_count + s->nodes[high.number].free_count;
        return 0;
    }

    node->free_count = 0;
    for (uint32_t i = t.from; i < t.to; i++) {
        if (visit_member(s, s->members[i], err))
            return err->code;
        node->free_count += s->members[i]->cluster == NO_CLUSTER;
    }
    return compute_check(LEAF_SHAPES, err);
}

static int find_cores(struct search *s, int32_t neighbors_min, struct err *err)
{
    for (uint32_t i = 0; i < s->root.to; i++) {
        s->center = s->members[i];
        s->wanted = neighbors_min;
        if (compute_check(1, err) || visit_tree(s, s->root, err))
            return err->code;
        s->members[i]->is_core = s->wanted <= 0;
    }
    return 0;
}

/* The clusters are numbered in the order of their first cores. */
static int find_clusters(struct search *s, struct member *all, uint32_t count, struct err *err)
{
    int32_t cluster_count = 0;
    s->wanted = INT64_MAX;
    for (struct member *first = all; first < all + count; first++) {
        if (compute_check(1, err))
            return err->code;
        if (!first->is_core || first->cluster != NO_CLUSTER)
            continue;

        first->cluster = cluster_count++;
        if (!first->is_isolated)
            s->cores[s->core_count++] = first;
        while (s->core_count) {
            s->center = s->cores[--s->core_count];
            if (compute_check(1, err) || visit_tree(s, s->root, err))
                return err->code;
        }
    }
    return 0;
}

static bool is_finite(struct geom_bounds b)
{
    return isfinite(b.x_min) && isfinite(b.y_min) && isfinite(b.x_max) && isfinite(b.y_max);
}

/* As in PostGIS, an isolated shape forms a cluster if one shape is enough for that. */
static int load_members(struct kern_row *r, struct array *shapes, struct member *all,
                        struct search *s, struct err *err)
{
    struct datum value;
    for (struct member *m = all; array_next(shapes, &value); m++) {
        if (compute_check(1, err) ||
            (!value.null && geom_load(&value.u.bytes, r->arena, &m->shape, err)))
            return err->code;
        m->cluster = NO_CLUSTER;
        m->is_isolated =
            value.null || !geom_find_bounds(&m->shape, &m->bounds) || !is_finite(m->bounds);
        m->is_core = m->is_isolated && !value.null && r->arg[2].u.i32 <= 1;
        if (!m->is_isolated)
            s->members[s->root.to++] = m;
    }
    return 0;
}

static int assign_clusters(struct kern_row *r, struct array *shapes, struct member *all,
                           struct search *s, struct err *err)
{
    /* A leaf has at least half of LEAF_SHAPES, and all leaves are on the last two levels. */
    size_t count = shapes->n, node_count = 8 * count / LEAF_SHAPES + 2;
    s->members = form_zeros(r->arena, 2 * count * sizeof(struct member *), err);
    s->nodes = s->members ? form_zeros(r->arena, node_count * sizeof *s->nodes, err) : NULL;
    if (!s->nodes || load_members(r, shapes, all, s, err))
        return err->code;
    s->cores = s->members + count;

    if (s->root.to)
        build_tree(s, s->root);
    if (compute_check(0, err) || find_cores(s, r->arg[2].u.i32, err))
        return err->code;
    return find_clusters(s, all, (uint32_t)count, err);
}

/* This is a window function, so its first argument is the array of a partition's shapes. */
ROW_KERNEL(st_clusterdbscan)
{
    struct array shapes;
    if (r->arg[1].null || !(r->arg[1].u.f64 >= 0))
        return refuse_argument("Tolerance must be a positive number", err);
    if (r->arg[2].null || r->arg[2].u.i32 < 0)
        return refuse_argument("Minpoints must be a positive number", err);
    if (!array_open(&r->arg[0].u.bytes, &shapes))
        return err_set(err, ERR_DATA_CORRUPTED, "malformed array");

    uint32_t count = shapes.n;
    struct member *all = form_zeros(r->arena, count * sizeof *all, err);
    if (!all)
        return err->code;
    struct search s = {.root.number = 1, .radius = r->arg[1].u.f64};
    arena_init(&s.scratch, r->arena->account);
    int rc = assign_clusters(r, &shapes, all, &s, err);
    arena_done(&s.scratch);

    struct array_builder numbers;
    array_begin(&numbers, TYPE_INT4);
    for (uint32_t i = 0; !rc && i < count; i++) {
        struct datum number = {.kind = PHYS_INT32, .u.i32 = all[i].cluster};
        number.null = all[i].cluster == NO_CLUSTER;
        array_add(&numbers, &number);
        rc = compute_check(1, err);
    }
    return give_array(r, &numbers, rc);
}
