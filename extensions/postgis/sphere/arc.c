/* arc.c: the vector arithmetic of arcs. */
#include "extensions/postgis/sphere/arc.h"

struct unit unit_of_place(const double *place)
{
    double longitude = place[0] * SPHERE_RADIANS, latitude = place[1] * SPHERE_RADIANS;
    double radius = cos(latitude);
    return (struct unit){radius * cos(longitude), radius * sin(longitude), sin(latitude)};
}

void unit_to_place(struct unit u, double *place)
{
    place[0] = atan2(u.y, u.x) / SPHERE_RADIANS;
    place[1] = atan2(u.z, sqrt(u.x * u.x + u.y * u.y)) / SPHERE_RADIANS;
}

/* This is Vincenty's formula for a sphere, which is accurate at all distances. */
double place_angle(const double *a, const double *b)
{
    double span = b[0] * M_PI / 180 - a[0] * M_PI / 180, cos_span = cos(span);
    double sin_a = sin(a[1] * M_PI / 180), cos_a = cos(a[1] * M_PI / 180);
    double sin_b = sin(b[1] * M_PI / 180), cos_b = cos(b[1] * M_PI / 180);
    double east = cos_b * sin(span), north = cos_a * sin_b - sin_a * cos_b * cos_span;
    return atan2(sqrt(east * east + north * north), sin_a * sin_b + cos_a * cos_b * cos_span);
}

static void widen(double *low, double *high, double value)
{
    *low = value < *low ? value : *low;
    *high = value > *high ? value : *high;
}

void unit_box_add(struct unit_box *box, struct unit u)
{
    widen(&box->low.x, &box->high.x, u.x);
    widen(&box->low.y, &box->high.y, u.y);
    widen(&box->low.z, &box->high.z, u.z);
}

/* A coordinate has an extreme inside the arc if its slope has different signs at the ends. */
static void widen_to_extreme(double *low, double *high, double slope_a, double slope_b,
                             double extreme_squared)
{
    if (slope_a * slope_b < 0)
        widen(low, high, copysign(sqrt(extreme_squared), slope_a));
}

struct unit_box arc_box(struct unit a, struct unit b)
{
    struct unit_box box = {a, a};
    unit_box_add(&box, b);
    struct unit n = unit_pole(a, b), from = unit_cross(n, a), to = unit_cross(n, b);
    widen_to_extreme(&box.low.x, &box.high.x, from.x, to.x, n.y * n.y + n.z * n.z);
    widen_to_extreme(&box.low.y, &box.high.y, from.y, to.y, n.x * n.x + n.z * n.z);
    widen_to_extreme(&box.low.z, &box.high.z, from.z, to.z, n.x * n.x + n.y * n.y);
    return box;
}

static double gap_of(double above, double below)
{
    return above > 0 ? above : below > 0 ? below : 0;
}

double unit_box_gap(const struct unit_box *a, const struct unit_box *b)
{
    struct unit gap = {gap_of(a->low.x - b->high.x, b->low.x - a->high.x),
                       gap_of(a->low.y - b->high.y, b->low.y - a->high.y),
                       gap_of(a->low.z - b->high.z, b->low.z - a->high.z)};
    return unit_dot(gap, gap);
}

static bool is_between_ends(const struct arc *arc, struct unit pole, struct unit u)
{
    return unit_dot(unit_add(u, -1, arc->a), unit_cross(pole, arc->a)) > 0 &&
           unit_dot(unit_add(u, -1, arc->b), unit_cross(pole, arc->b)) < 0;
}

struct unit arc_closest(const struct arc *arc, struct unit u)
{
    struct unit end =
        unit_chord_squared(u, arc->a) <= unit_chord_squared(u, arc->b) ? arc->a : arc->b;
    struct unit pole = unit_pole(arc->a, arc->b), foot = unit_add(u, -unit_dot(u, pole), pole);
    /* The pole is equally far from the whole arc, and has no foot on it. */
    if (unit_dot(foot, foot) < SPHERE_TOLERANCE || !is_between_ends(arc, pole, u))
        return end;
    return unit_normalize(foot);
}

bool arc_crosses(const struct arc *a, const struct arc *b, struct unit *at)
{
    struct unit pole = unit_pole(a->a, a->b);
    double from = unit_dot(pole, b->a), to = unit_dot(pole, b->b);
    if ((from > 0) == (to > 0))
        return false;
    *at = unit_normalize(unit_add(b->a, from / (from - to), unit_add(b->b, -1, b->a)));
    return is_between_ends(a, pole, *at);
}
