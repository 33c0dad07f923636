/* kern_crossing.c: ST_LineCrossingDirection, which counts how one line crosses another. */
#include "extensions/postgis/shape/shape.h"

enum { LEFT = -1, RIGHT = 1, SEVERAL = 2, BALANCED = -3 };

/* Returns LEFT, RIGHT, or 0 if `p` is on the line through `a` and `b`. */
static int find_side(const double *a, const double *b, const double *p)
{
    double side = (p[0] - a[0]) * (b[1] - a[1]) - (b[0] - a[0]) * (p[1] - a[1]);
    return (side > 0) - (side < 0);
}

/* Returns the side of the edge from `a` to `b` to which the edge from `p` to `q` crosses, or 0. An
 * edge includes its start but not its end, so that a crossing at a vertex counts once. */
static int find_crossing(const double *a, const double *b, const double *p, const double *q)
{
    int to = find_side(a, b, q);
    if (!to || find_side(a, b, p) == to)
        return 0;
    int end = find_side(p, q, b);
    return end && find_side(p, q, a) != end ? to : 0;
}

ROW_KERNEL(st_linecrossingdirection)
{
    struct geom first, second;
    if (geom_argument(r, 0, &first, err) || geom_argument(r, 1, &second, err) ||
        geom_check_same_srid(first.srid, second.srid, err))
        return err->code;
    if (first.kind != GEOM_LINESTRING || second.kind != GEOM_LINESTRING)
        return err_set(err, ERR_INTERNAL_ERROR,
                       "This function only accepts LINESTRING as arguments.");

    int64_t count = 0, balance = 0;
    for (uint32_t i = 1; i < second.count; i++)
        for (uint32_t k = 1; k < first.count; k++) {
            if (k % 64 == 1 && compute_check(4, err))
                return err->code;
            int side = find_crossing(geom_vertex(&first, k - 1), geom_vertex(&first, k),
                                     geom_vertex(&second, i - 1), geom_vertex(&second, i));
            count += side != 0;
            balance += side;
        }

    if (count <= 1)
        return give_i32(r, (int32_t)balance);
    if (balance == LEFT || balance == RIGHT)
        return give_i32(r, (int32_t)balance * SEVERAL);
    /* PostGIS's manual also lists 3 for a first crossing to the right, which it never returns. */
    return give_i32(r, balance ? 0 : BALANCED);
}
