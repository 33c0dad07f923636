/* kern_operator.c: the operators on bounding boxes. As in PostGIS, they round each box outward to
 * floats, and do not compare SRIDs. */
#include <float.h>
#include <math.h>

#include "extensions/postgis/index/spatial_box.h"
#include "types/func/kern.h"

enum { X, Y, Z, M, AXES };

struct float_box {
    bool is_empty;
    float low[AXES], high[AXES];
};

static inline float round_up(double x)
{
    if (fabs(x) >= (double)FLT_MAX)
        return x > 0 ? FLT_MAX : -FLT_MAX;
    float rounded = (float)x;
    return (double)rounded < x ? nextafterf(rounded, FLT_MAX) : rounded;
}

static inline void set_axis(struct float_box *box, uint32_t axis, double low, double high)
{
    box->low[axis] = -round_up(-low);
    box->high[axis] = round_up(high);
}

static int read_box(const struct bytes_view *stored, struct float_box *box, struct err *err)
{
    struct geom_header header;
    if (geom_peek(stored, &header, err))
        return err->code;
    box->is_empty = header.is_empty;
    set_axis(box, X, header.bounds.x_min, header.bounds.x_max);
    set_axis(box, Y, header.bounds.y_min, header.bounds.y_max);
    return 0;
}

static int read_boxes(const struct kern_row *r, struct float_box boxes[2], struct err *err)
{
    return read_box(&r->arg[0].u.bytes, &boxes[0], err)
               ? (int)err->code
               : read_box(&r->arg[1].u.bytes, &boxes[1], err);
}

static bool overlaps_on(const struct float_box *a, const struct float_box *b, uint32_t axis)
{
    return a->low[axis] <= b->high[axis] && b->low[axis] <= a->high[axis];
}

static bool contains(const struct float_box *a, const struct float_box *b)
{
    return a->low[X] <= b->low[X] && a->high[X] >= b->high[X] && a->low[Y] <= b->low[Y] &&
           a->high[Y] >= b->high[Y];
}

enum relation {
    OVERLAPS,
    CONTAINS,
    WITHIN,
    LEFT,
    RIGHT,
    OVERLEFT,
    OVERRIGHT,
    BELOW,
    ABOVE,
    OVERBELOW,
    OVERABOVE
};

static inline bool holds(enum relation relation, const struct float_box *a,
                         const struct float_box *b)
{
    switch (relation) {
    case OVERLAPS:
        return overlaps_on(a, b, X) && overlaps_on(a, b, Y);
    case CONTAINS:
        return contains(a, b);
    case WITHIN:
        return contains(b, a);
    case LEFT:
        return a->high[X] < b->low[X];
    case RIGHT:
        return a->low[X] > b->high[X];
    case OVERLEFT:
        return a->high[X] <= b->high[X];
    case OVERRIGHT:
        return a->low[X] >= b->low[X];
    case BELOW:
        return a->high[Y] < b->low[Y];
    case ABOVE:
        return a->low[Y] > b->high[Y];
    case OVERBELOW:
        return a->high[Y] <= b->high[Y];
    case OVERABOVE:
        return a->low[Y] >= b->low[Y];
    }
    return false;
}

/* No relation holds if a shape is empty. */
static inline int give_relation(struct kern_row *r, enum relation relation, struct err *err)
{
    struct float_box boxes[2] = {0};
    if (read_boxes(r, boxes, err))
        return err->code;
    return give_bool(r, !boxes[0].is_empty && !boxes[1].is_empty &&
                            holds(relation, &boxes[0], &boxes[1]));
}

/* Every tile and map window filters its rows with this operator, and one operand is constant. */
KERNEL(geometry_overlaps)
{
    struct float_box boxes[2] = {0};
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        for (uint32_t k = 0; k < 2; k++) {
            bool is_known = i && call->args[k].form == VEC_CONST;
            if (!is_known && read_box(arg_bytes(call, k, row), &boxes[k], err))
                return fail_row(call, i, err->code);
        }
        out_bool(call, row,
                 !boxes[0].is_empty && !boxes[1].is_empty && holds(OVERLAPS, &boxes[0], &boxes[1]));
    }
    return 0;
}

ROW_KERNEL(geometry_contains)
{
    return give_relation(r, CONTAINS, err);
}

ROW_KERNEL(geometry_within)
{
    return give_relation(r, WITHIN, err);
}

ROW_KERNEL(geometry_left)
{
    return give_relation(r, LEFT, err);
}

ROW_KERNEL(geometry_right)
{
    return give_relation(r, RIGHT, err);
}

ROW_KERNEL(geometry_overleft)
{
    return give_relation(r, OVERLEFT, err);
}

ROW_KERNEL(geometry_overright)
{
    return give_relation(r, OVERRIGHT, err);
}

ROW_KERNEL(geometry_below)
{
    return give_relation(r, BELOW, err);
}

ROW_KERNEL(geometry_above)
{
    return give_relation(r, ABOVE, err);
}

ROW_KERNEL(geometry_overbelow)
{
    return give_relation(r, OVERBELOW, err);
}

ROW_KERNEL(geometry_overabove)
{
    return give_relation(r, OVERABOVE, err);
}

ROW_KERNEL(geometry_same)
{
    struct float_box boxes[2] = {0};
    const struct float_box *a = &boxes[0], *b = &boxes[1];
    if (read_boxes(r, boxes, err))
        return err->code;
    return give_bool(r, a->is_empty == b->is_empty && contains(a, b) && contains(b, a));
}

ROW_KERNEL(geometry_distance_box)
{
    struct float_box boxes[2] = {0};
    const struct float_box *a = &boxes[0], *b = &boxes[1];
    double sum = 0;
    if (read_boxes(r, boxes, err))
        return err->code;
    for (uint32_t i = X; i <= Y; i++) {
        double gap = a->low[i] > b->high[i]  ? (double)a->low[i] - (double)b->high[i]
                     : !overlaps_on(a, b, i) ? (double)b->low[i] - (double)a->high[i]
                                             : 0;
        sum += gap * gap;
    }
    return give_f64(r, a->is_empty || b->is_empty || isnan(sum) ? (double)FLT_MAX : sqrt(sum));
}

/* As in PostGIS, the holes of a polygon do not count. */
static void extend_range(const struct geom *g, uint32_t ordinate, double *low, double *high)
{
    for (uint32_t i = 0; i < g->count && (!i || g->kind != GEOM_POLYGON); i++) {
        (void)compute_byte(i);
        if (geom_has_parts(g)) {
            extend_range(&g->parts[i], ordinate, low, high);
            continue;
        }
        *low = fmin(*low, geom_vertex(g, i)[ordinate]);
        *high = fmax(*high, geom_vertex(g, i)[ordinate]);
    }
}

/* Only the axes that both shapes have are compared. */
ROW_KERNEL(geometry_overlaps_nd)
{
    struct float_box boxes[2] = {0};
    struct geom shapes[2];
    if (give_relation(r, OVERLAPS, err))
        return err->code;
    if (!r->out.u.b)
        return 0;
    if (geom_argument(r, 0, &shapes[0], err) || geom_argument(r, 1, &shapes[1], err))
        return err->code;
    for (uint32_t axis = Z; axis <= M; axis++) {
        if (axis == Z ? !shapes[0].has_z || !shapes[1].has_z : !shapes[0].has_m || !shapes[1].has_m)
            continue;
        for (uint32_t i = 0; i < 2; i++) {
            double low = HUGE_VAL, high = -HUGE_VAL;
            extend_range(&shapes[i], axis == Z ? Z : geom_dimensions(&shapes[i]) - 1, &low, &high);
            set_axis(&boxes[i], axis, low, high);
        }
        r->out.u.b &= overlaps_on(&boxes[0], &boxes[1], axis);
    }
    return 0;
}

ROW_KERNEL(geography_overlaps)
{
    struct float_box boxes[2] = {0};
    const struct float_box *a = &boxes[0], *b = &boxes[1];
    for (uint32_t i = 0; i < 2; i++) {
        struct grid_box box = {0};
        if (spatial_box_of_geography(&r->arg[i].u.bytes, r->arena, &box, &boxes[i].is_empty, err))
            return err->code;
        for (uint32_t axis = X; axis <= Z; axis++)
            set_axis(&boxes[i], axis, box.low[axis], box.high[axis]);
    }
    return give_bool(r, !a->is_empty && !b->is_empty && overlaps_on(a, b, X) &&
                            overlaps_on(a, b, Y) && overlaps_on(a, b, Z));
}
