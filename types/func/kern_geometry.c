/* Functions on geometric types: constructors, measurements, and the position of points, boxes and
 * circles relative to each other and to polygons. One kernel handles all the argument types for
 * which func.def lists it. */
#include "types/func/kern_shape_int.h"

/* ---- constructors ---- */

/* Builds a geometric value by concatenating the point and float8 arguments in order. */
ROW_KERNEL(shape_construct)
{
    for (uint32_t i = 0; i < r->n_args; i++)
        if (r->arg[i].kind == PHYS_FLOAT64)
            buf_put(r->text, &r->arg[i].u.f64, sizeof(double));
        else
            buf_put(r->text, row_data(r, i), row_len(r, i));
    return give_text(r);
}

ROW_KERNEL(shape_bound)
{
    struct shape a = shape_at(r, 0), b = shape_at(r, r->n_args - 1);
    struct extent x = extent_of(&a), y = extent_of(&b);
    shape_put_box((struct point){fmax(x.high.x, y.high.x), fmax(x.high.y, y.high.y)},
                  (struct point){fmin(x.low.x, y.low.x), fmin(x.low.y, y.low.y)}, r->text);
    return give_text(r);
}

ROW_KERNEL(line_construct_pp)
{
    struct shape a = shape_at(r, 0), b = shape_at(r, 1);
    int rc = shape_put_line(shape_point(&a, 0), shape_point(&b, 0), r->text, err);
    return rc ? rc : give_text(r);
}

ROW_KERNEL(box_poly)
{
    struct shape box = shape_at(r, 0);
    struct extent e = extent_of(&box);
    const struct point corners[] = {e.low, {e.low.x, e.high.y}, e.high, {e.high.x, e.low.y}};
    buf_put(r->text, corners, sizeof corners);
    return give_text(r);
}

static int give_path(struct kern_row *r, double closed)
{
    struct shape s = shape_at(r, 0);
    buf_put(r->text, s.numbers, shape_points(&s) * sizeof(struct point));
    buf_put(r->text, &closed, sizeof closed);
    return give_text(r);
}
ROW_KERNEL(path_close)
{
    return give_path(r, 1);
}
ROW_KERNEL(path_open)
{
    return give_path(r, 0);
}
ROW_KERNEL(path_poly)
{
    struct shape s = shape_at(r, 0);
    if (!shape_last(&s))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "open path cannot be converted to polygon");
    return give_bytes(r, s.numbers, shape_points(&s) * sizeof(struct point));
}

/* add, multiply and divide set *lost to "overflow" or "underflow" when the result becomes infinite
 * or zero although the operands are not. The float8 operators reject the same cases. */
static double add(double a, double b, const char **lost)
{
    *lost = isinf(a + b) && !isinf(a) && !isinf(b) ? "overflow" : *lost;
    return a + b;
}

static double multiply(double a, double b, const char **lost)
{
    *lost = isinf(a * b) && !isinf(a) && !isinf(b) ? "overflow"
            : a * b == 0 && a != 0 && b != 0       ? "underflow"
                                                   : *lost;
    return a * b;
}

static double divide(double a, double b, const char **lost)
{
    *lost = isinf(a / b) && !isinf(a)           ? "overflow"
            : a / b == 0 && a != 0 && !isinf(b) ? "underflow"
                                                : *lost;
    return a / b;
}

static struct point complex_multiply(struct point p, struct point by, const char **lost)
{
    return (struct point){add(multiply(p.x, by.x, lost), -multiply(p.y, by.y, lost), lost),
                          add(multiply(p.x, by.y, lost), multiply(p.y, by.x, lost), lost)};
}

static struct point apply(struct point p, char sign, struct point by, const char **lost)
{
    if (sign == '+' || sign == '-')
        return (struct point){add(p.x, sign == '+' ? by.x : -by.x, lost),
                              add(p.y, sign == '+' ? by.y : -by.y, lost)};
    if (sign == '*')
        return complex_multiply(p, by, lost);
    double square = add(multiply(by.x, by.x, lost), multiply(by.y, by.y, lost), lost);
    p = complex_multiply(p, (struct point){by.x, -by.y}, lost);
    return (struct point){divide(p.x, square, lost), divide(p.y, square, lost)};
}

/* Applies the operator `sign` to each point of the first argument and the second argument, treated
 * as complex numbers. + and - translate the shape, and * and / rotate and scale it. */
static int transform(struct kern_row *r, char sign, struct err *err)
{
    struct shape s = shape_at(r, 0), other = shape_at(r, 1);
    struct point by = shape_point(&other, 0);
    double last = shape_last(&s);
    const char *lost = NULL;
    if (sign == '/' && by.x == 0 && by.y == 0)
        return err_set(err, ERR_DIVISION_BY_ZERO, "division by zero");
    for (size_t i = 0; i < shape_points(&s) && !compute_byte(i); i++) {
        struct point p = apply(shape_point(&s, i), sign, by, &lost);
        buf_put(r->text, &p, sizeof p);
    }
    if (s.type == TYPE_CIRCLE && (sign == '*' || sign == '/'))
        last = (sign == '*' ? multiply : divide)(last, length_of(by.x, by.y), &lost);
    if (lost)
        return err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE, "value out of range: %s", lost);
    buf_put(r->text, &last, s.n_numbers % 2 * sizeof last);
    if (s.type == TYPE_BOX) {
        s.numbers = r->text->data;
        struct point a = shape_point(&s, 0), b = shape_point(&s, 1);
        buf_reset(r->text);
        shape_put_box(a, b, r->text);
    }
    return give_text(r);
}
ROW_KERNEL(shape_add)
{
    return transform(r, '+', err);
}
ROW_KERNEL(shape_subtract)
{
    return transform(r, '-', err);
}
ROW_KERNEL(shape_multiply)
{
    return transform(r, '*', err);
}
ROW_KERNEL(shape_divide)
{
    return transform(r, '/', err);
}

/* ---- measures -------------------------------------------------------------------------------- */

ROW_KERNEL(point_coordinate)
{
    struct shape s = shape_at(r, 0);
    uint32_t i = (uint32_t)r->arg[1].u.i32;
    return i < s.n_numbers ? give_f64(r, shape_number(&s, i)) : give_null(r);
}
ROW_KERNEL(shape_corner)
{
    struct shape s = shape_at(r, 0);
    uint32_t i = (uint32_t)r->arg[1].u.i32;
    if (i >= shape_points(&s))
        return give_null(r);
    struct point corner = shape_point(&s, i);
    buf_put(r->text, &corner, sizeof corner);
    return give_text(r);
}
ROW_KERNEL(shape_center)
{
    struct shape s = shape_at(r, 0);
    struct point center = center_of(&s);
    buf_put(r->text, &center, sizeof center);
    return give_text(r);
}
ROW_KERNEL(shape_npoints)
{
    struct shape s = shape_at(r, 0);
    return give_i32(r, (int32_t)shape_points(&s));
}
ROW_KERNEL(path_isclosed)
{
    struct shape s = shape_at(r, 0);
    return give_bool(r, shape_last(&s) != 0);
}
ROW_KERNEL(path_isopen)
{
    struct shape s = shape_at(r, 0);
    return give_bool(r, shape_last(&s) == 0);
}
ROW_KERNEL(circle_radius)
{
    struct shape s = shape_at(r, 0);
    return give_f64(r, radius_of(&s));
}
ROW_KERNEL(circle_diameter)
{
    struct shape s = shape_at(r, 0);
    return give_f64(r, 2 * radius_of(&s));
}
ROW_KERNEL(box_width)
{
    struct shape s = shape_at(r, 0);
    return give_f64(r, shape_point(&s, 0).x - shape_point(&s, 1).x);
}
ROW_KERNEL(box_height)
{
    struct shape s = shape_at(r, 0);
    return give_f64(r, shape_point(&s, 0).y - shape_point(&s, 1).y);
}

ROW_KERNEL(shape_length)
{
    struct shape s = shape_at(r, 0);
    double length = 0;
    for (size_t i = 0; i < count_edges(&s) && !compute_byte(i); i++)
        length += apart(shape_point(&s, i), edge_end(&s, i));
    return give_f64(r, length);
}

ROW_KERNEL(shape_area)
{
    struct shape s = shape_at(r, 0);
    return s.type == TYPE_PATH && !shape_last(&s) ? give_null(r) : give_f64(r, area_of(&s));
}

/* The = operator for boxes and circles, which compares their areas. */
ROW_KERNEL(shape_area_eq)
{
    struct shape a = shape_at(r, 0), b = shape_at(r, 1);
    return give_bool(r, is_near(area_of(&a), area_of(&b)));
}

/* ---- relative position ---- */

/* Returns the distance between shape `s` and `round`, which is a point or a circle. The result is
 * negative inside a circle. */
static double gap_between(const struct shape *s, const struct shape *round)
{
    struct point p = shape_point(round, 0);
    bool has_edges = s->type == TYPE_LSEG || (s->type == TYPE_PATH && count_edges(s));
    double gap;
    if (s->type == TYPE_LINE || s->type == TYPE_BOX || has_edges)
        gap = shape_gap_to_point(s, round);
    else
        gap = s->type == TYPE_POLYGON && encloses(s, p) ? 0 : apart_from_edges(s, p);
    return gap - (radius_of(s) + radius_of(round));
}

static bool is_round(const struct shape *s)
{
    return s->type == TYPE_POINT || s->type == TYPE_CIRCLE;
}

/* The <-> distance operator. The distance between two boxes is that between their centers. */
ROW_KERNEL(shape_distance)
{
    struct shape a = shape_at(r, 0), b = shape_at(r, 1);
    double gap = is_round(&b)   ? gap_between(&a, &b)
                 : is_round(&a) ? gap_between(&b, &a)
                                : apart(center_of(&a), center_of(&b));
    return give_f64(r, gap < 0 ? 0 : gap);
}

/* Returns true if `outer` contains `inner`. Handles a point in any shape, a box in a box, and a
 * circle in a circle. */
static bool contains(struct shape outer, struct shape inner)
{
    struct extent o = extent_of(&outer), i = extent_of(&inner);
    if (inner.type == TYPE_BOX)
        return is_at_most(i.high.x, o.high.x) && is_at_most(o.low.x, i.low.x) &&
               is_at_most(i.high.y, o.high.y) && is_at_most(o.low.y, i.low.y);
    if (outer.type == TYPE_BOX)
        return i.low.x >= o.low.x && i.low.x <= o.high.x && i.low.y >= o.low.y &&
               i.low.y <= o.high.y;
    double gap = gap_between(&outer, &inner) + 2 * radius_of(&inner);
    return outer.type == TYPE_CIRCLE && inner.type == TYPE_POINT ? gap <= 0 : is_at_most(gap, 0);
}
ROW_KERNEL(shape_contains)
{
    return give_bool(r, contains(shape_at(r, 0), shape_at(r, 1)));
}
ROW_KERNEL(shape_contained)
{
    return give_bool(r, contains(shape_at(r, 1), shape_at(r, 0)));
}

/* The && (overlaps) operator for two boxes or two circles. */
ROW_KERNEL(shape_overlaps)
{
    struct shape a = shape_at(r, 0), b = shape_at(r, 1);
    struct extent x = extent_of(&a), y = extent_of(&b);
    if (a.type == TYPE_CIRCLE)
        return give_bool(r, is_at_most(gap_between(&a, &b), 0));
    return give_bool(r, is_at_most(x.low.x, y.high.x) && is_at_most(y.low.x, x.high.x) &&
                            is_at_most(x.low.y, y.high.y) && is_at_most(y.low.y, x.high.y));
}

static bool is_same(const struct kern_row *r)
{
    struct shape a = shape_at(r, 0), b = shape_at(r, 1);
    for (size_t i = 0; i < a.n_numbers; i++) {
        double x = shape_number(&a, i), y = shape_number(&b, i);
        if (!is_near(x, y) && !(isnan(x) && isnan(y)))
            return false;
    }
    return true;
}
ROW_KERNEL(shape_same)
{
    return give_bool(r, is_same(r));
}
ROW_KERNEL(shape_not_same)
{
    return give_bool(r, !is_same(r));
}

/* Sets the result to true if argument `first` is strictly left of the other argument, or strictly
 * below it if `upwards` is set. */
static int give_before(struct kern_row *r, uint32_t first, bool upwards)
{
    struct shape a = shape_at(r, first), b = shape_at(r, 1 - first);
    struct point high = extent_of(&a).high, low = extent_of(&b).low;
    return give_bool(r, upwards ? high.y + SHAPE_EPSILON < low.y : high.x + SHAPE_EPSILON < low.x);
}
ROW_KERNEL(shape_left)
{
    return give_before(r, 0, false);
}
ROW_KERNEL(shape_right)
{
    return give_before(r, 1, false);
}
ROW_KERNEL(shape_below)
{
    return give_before(r, 0, true);
}
ROW_KERNEL(shape_above)
{
    return give_before(r, 1, true);
}
