/* kern_relation.c: distances and predicates of two shapes on the globe.
 *
 * As in PostGIS, edges are arcs of great circles, and the distance on a spheroid is measured
 * between the places that are closest on the sphere.
 */
#include "base/config/optimization.h"
#include "base/list.h"
#include "extensions/postgis/sphere/arc_tree.h"
#include "extensions/postgis/sphere/globe.h"
#include "types/func/kern.h"
#include "types/type/type_module.h"

/* One argument. Its tree is kept for as long as the rows repeat the value. */
struct operand {
    struct arena arena;
    struct bytes_view copy; /* The value that the tree belongs to, or empty. */
    const void *seen;       /* The address of that value in this batch, or NULL. */
    struct arc_tree tree;
};

struct relation_state {
    struct func_state base;
    struct operand operands[2];
};

struct pair {
    struct func_call *call;
    uint32_t row;
    struct geom_header headers[2];
    struct relation_state *state;
    struct globe globe;
    struct err *err;
};

static void release_state(struct func_state *base)
{
    struct relation_state *state = container_of(base, struct relation_state, base);
    arena_done(&state->operands[0].arena);
    arena_done(&state->operands[1].arena);
}

static struct relation_state *open_state(struct func_call *call)
{
    if (!*call->state) {
        struct relation_state *created = arena_new(call->keep, struct relation_state);
        *created = (struct relation_state){{release_state}};
        arena_init(&created->operands[0].arena, call->keep->account);
        arena_init(&created->operands[1].arena, call->keep->account);
        *call->state = &created->base;
    }
    struct relation_state *state = container_of(*call->state, struct relation_state, base);
    state->operands[0].seen = state->operands[1].seen = NULL;
    return state;
}

static int prepare_operand(struct operand *o, const struct bytes_view *value, struct err *err)
{
    const uint8_t *data = view_data(value);
    struct geom g;
    if (o->copy.len != value->len ||
        (o->seen != data && memcmp(view_data(&o->copy), data, value->len) != 0)) {
        o->copy.len = 0;
        arena_reset(&o->arena);
        void *copy = form_zeros(&o->arena, value->len, err);
        if (!copy || geom_load(value, &o->arena, &g, err) ||
            arc_tree_build(&g, &o->arena, &o->tree, err))
            return err->code;
        compute_copy(copy, data, value->len);
        o->copy = view_of(copy, value->len);
    }
    o->seen = data;
    return 0;
}

static int prepare_trees(struct pair *p)
{
    if (!p->state)
        p->state = open_state(p->call);
    for (uint32_t i = 0; i < 2; i++)
        if (prepare_operand(&p->state->operands[i], arg_bytes(p->call, i, p->row), p->err))
            return p->err->code;
    return 0;
}

static bool are_points(const struct pair *p)
{
    return p->headers[0].kind == GEOM_POINT && p->headers[1].kind == GEOM_POINT;
}

/* The limits are those of arc_tree_find_gap, and do not apply to two points. */
static int find_gap(struct pair *p, double angle_enough, double angle_max, struct arc_gap *out)
{
    if (are_points(p)) {
        const struct geom_bounds *a = &p->headers[0].bounds, *b = &p->headers[1].bounds;
        *out = (struct arc_gap){1, {a->x_min, a->y_min}, {b->x_min, b->y_min}};
        if (fabs(a->y_min - b->y_min) * SPHERE_RADIANS <= SPHERE_TOLERANCE &&
            place_angle(out->a, out->b) <= SPHERE_TOLERANCE)
            out->chord_squared = 0;
        return 0;
    }
    if (prepare_trees(p))
        return p->err->code;
    *out = arc_tree_find_gap(&p->state->operands[0].tree, &p->state->operands[1].tree, angle_enough,
                             angle_max);
    return 0;
}

static int measure_gap(struct pair *p, const struct arc_gap *gap, double *out)
{
    if (gap->chord_squared > 0 && isfinite(gap->chord_squared))
        return globe_distance(&p->globe, gap->a, gap->b, out, p->err);
    *out = gap->chord_squared;
    return 0;
}

static int put_distance(struct pair *p, bool is_rounded)
{
    struct arc_gap gap = {0};
    double meters = 0;
    if (find_gap(p, 0, M_PI, &gap) || measure_gap(p, &gap, &meters))
        return p->err->code;
    out_f64(p->call, p->row, is_rounded ? round(meters * 1e8) / 1e8 : meters);
    return 0;
}

static bool uses_spheroid(const struct pair *p)
{
    return arg_bool(p->call, p->call->n_args - 1, p->row);
}

static int relate_distance(struct pair *p)
{
    int rc = globe_init(&p->globe, p->headers[0].srid, uses_spheroid(p), p->err);
    return rc ? rc : put_distance(p, true);
}

static int relate_nearness(struct pair *p)
{
    int rc = globe_init(&p->globe, p->headers[0].srid, false, p->err);
    return rc ? rc : put_distance(p, false);
}

static int relate_on_sphere(struct pair *p)
{
    if (p->call->n_args == 2) {
        int rc = globe_init(&p->globe, p->headers[0].srid, false, p->err);
        return rc ? rc : put_distance(p, true);
    }
    p->globe = (struct globe){{arg_f64(p->call, 2, p->row)}};
    return put_distance(p, false);
}

static int relate_on_spheroid(struct pair *p)
{
    p->globe = (struct globe){p->call->n_args == 2 ? SPHEROID_WGS84
                                                   : spheroid_load(arg_bytes(p->call, 2, p->row))};
    return put_distance(p, false);
}

/* A way on the spheroid is between its angle times the least and the greatest radius of curvature.
 * Only distances between these bounds need a geodesic. */
static int relate_within(struct pair *p)
{
    double limit = arg_f64(p->call, 2, p->row), meters = 0, enough = 0, angle_max = M_PI;
    struct arc_gap gap = {0};
    if (globe_init(&p->globe, p->headers[0].srid, uses_spheroid(p), p->err))
        return p->err->code;
    if (!(limit >= 0)) {
        out_bool(p->call, p->row, false);
        return 0;
    }
    if (OPTIMIZATION(sphere_shortcuts)) {
        double angle = limit / p->globe.spheroid.axis, ratio = 1 - p->globe.spheroid.flattening;
        enough = fmax(0, angle * ratio * (1 - 1e-9) - SPHERE_TOLERANCE);
        angle_max = angle / (ratio * ratio) * (1 + 1e-9) + 2 * SPHERE_TOLERANCE;
    }
    if (find_gap(p, enough, angle_max, &gap))
        return p->err->code;
    if (gap.chord_squared > 0 && isfinite(gap.chord_squared)) {
        double angle = fabs(gap.a[1] - gap.b[1]) * SPHERE_RADIANS;
        angle = angle > angle_max ? angle : place_angle(gap.a, gap.b);
        gap.chord_squared = angle < enough ? 0 : angle > angle_max ? INFINITY : gap.chord_squared;
    }
    if (measure_gap(p, &gap, &meters))
        return p->err->code;
    out_bool(p->call, p->row, meters <= limit);
    return 0;
}

static int relate_intersects(struct pair *p)
{
    struct arc_gap gap = {0};
    if (find_gap(p, 0, 2 * SPHERE_TOLERANCE, &gap))
        return p->err->code;
    out_bool(p->call, p->row, gap.chord_squared == 0);
    return 0;
}

static int put_covers(struct pair *p, uint32_t outer)
{
    if (prepare_trees(p))
        return p->err->code;
    struct operand *operands = p->state->operands;
    out_bool(p->call, p->row, arc_tree_covers(&operands[outer].tree, &operands[!outer].tree));
    return 0;
}

static int relate_covers(struct pair *p)
{
    return put_covers(p, 0);
}

static int relate_covered(struct pair *p)
{
    return put_covers(p, 1);
}

static int relate_rows(struct func_call *call, int (*relate)(struct pair *p), struct err *err)
{
    struct pair p = {.call = call, .err = err};
    for (uint32_t i = 0; i < call->n; i++) {
        p.row = call_row(call, i);
        if (geom_peek(arg_bytes(call, 0, p.row), &p.headers[0], err) ||
            geom_peek(arg_bytes(call, 1, p.row), &p.headers[1], err) ||
            geom_check_same_srid(p.headers[0].srid, p.headers[1].srid, err))
            return fail_row(call, i, err->code);
        if (!p.headers[0].is_empty && !p.headers[1].is_empty) {
            if (relate(&p) || compute_check(1, err))
                return fail_row(call, i, err->code);
        } else if (call->result_type == TYPE_BOOL) {
            out_bool(call, p.row, false);
        } else if (relate == relate_on_spheroid) {
            out_f64(call, p.row, -1); /* PostGIS does so. */
        } else {
            out_null(call, p.row);
        }
    }
    return 0;
}

KERNEL(geography_distance)
{
    return relate_rows(call, relate_distance, err);
}

KERNEL(geography_distance_knn)
{
    return relate_rows(call, relate_nearness, err);
}

KERNEL(st_distancesphere)
{
    return relate_rows(call, relate_on_sphere, err);
}

KERNEL(st_distancespheroid)
{
    return relate_rows(call, relate_on_spheroid, err);
}

KERNEL(geography_dwithin)
{
    return relate_rows(call, relate_within, err);
}

KERNEL(geography_intersects)
{
    return relate_rows(call, relate_intersects, err);
}

KERNEL(geography_covers)
{
    return relate_rows(call, relate_covers, err);
}

KERNEL(geography_coveredby)
{
    return relate_rows(call, relate_covered, err);
}
