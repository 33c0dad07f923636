/* Trigonometry in degrees. The plain formula gives sind(30) = 0.49999999999999994; PostgreSQL
 * divides by what the library says of the angles whose answers are exact, so that those come out
 * exact. */
#include <math.h>

#include "types/func/kern.h"

#define RADIANS(x) ((x) * (M_PI / 180.0))

/* volatile: a compiler would fold these with a precision the library does not have. */
static volatile const double thirty = 30, forty_five = 45, sixty = 60, half = 0.5, one = 1;

static double sin_to_30(double x)
{
    return sin(RADIANS(x)) / sin(RADIANS(thirty)) / 2.0;
}
static double cos_to_60(double x)
{
    return 1.0 - (1.0 - cos(RADIANS(x))) / (1.0 - cos(RADIANS(sixty))) / 2.0;
}

/* Within [0, 90]. */
static double sin_quarter(double x)
{
    return x <= 30.0 ? sin_to_30(x) : cos_to_60(90.0 - x);
}
static double cos_quarter(double x)
{
    return x <= 60.0 ? cos_to_60(x) : sin_to_30(90.0 - x);
}
/* Of [0, 1]. */
static double asin_quarter(double x)
{
    return x <= 0.5 ? asin(x) / asin(half) * 30.0 : 90.0 - acos(x) / acos(half) * 60.0;
}
static double acos_quarter(double x)
{
    return x <= 0.5 ? 90.0 - asin(x) / asin(half) * 30.0 : acos(x) / acos(half) * 60.0;
}

/* An angle as one of the first quarter, and the signs its functions get by that. */
struct quarter {
    double x;
    int sin, cos;
};

static struct quarter fold_angle(double x)
{
    struct quarter q = {fmod(x, 360.0), 1, 1};
    if (q.x < 0.0) {
        q.x = -q.x;
        q.sin = -q.sin;
    }
    if (q.x > 180.0) {
        q.x = 360.0 - q.x;
        q.sin = -q.sin;
    }
    if (q.x > 90.0) {
        q.x = 180.0 - q.x;
        q.cos = -q.cos;
    }
    return q;
}

static double sine(double x)
{
    struct quarter q = fold_angle(x);
    return q.sin * sin_quarter(q.x);
}
static double cosine(double x)
{
    struct quarter q = fold_angle(x);
    return q.cos * cos_quarter(q.x);
}
static double tangent(double x)
{
    struct quarter q = fold_angle(x);
    double at_45 = sin_quarter(forty_five) / cos_quarter(forty_five);
    double r = q.sin * q.cos * (sin_quarter(q.x) / cos_quarter(q.x) / at_45);
    return r == 0.0 ? 0.0 : r; /* no minus zero */
}
static double cotangent(double x)
{
    struct quarter q = fold_angle(x);
    double at_45 = cos_quarter(forty_five) / sin_quarter(forty_five);
    double r = q.sin * q.cos * (cos_quarter(q.x) / sin_quarter(q.x) / at_45);
    return r == 0.0 ? 0.0 : r;
}
static double arcsine(double x)
{
    return x >= 0.0 ? asin_quarter(x) : -asin_quarter(-x);
}
static double arccosine(double x)
{
    return x >= 0.0 ? acos_quarter(x) : 90.0 + asin_quarter(-x);
}
static double arctangent(double x)
{
    return atan(x) / atan(one) * 45.0;
}

static int map_rows(struct func_call *call, double (*f)(double), double limit, struct err *err)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        double x = arg_f64(call, 0, row);
        if (fabs(x) > limit)
            return fail_row(call, i,
                            err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE, "input is out of range"));
        out_f64(call, row, isnan(x) ? x : f(x));
    }
    return 0;
}

#define FINITE 1.7976931348623157e308

KERNEL(dsind)
{
    return map_rows(call, sine, FINITE, err);
}
KERNEL(dcosd)
{
    return map_rows(call, cosine, FINITE, err);
}
KERNEL(dtand)
{
    return map_rows(call, tangent, FINITE, err);
}
KERNEL(dcotd)
{
    return map_rows(call, cotangent, FINITE, err);
}
KERNEL(dasind)
{
    return map_rows(call, arcsine, 1, err);
}
KERNEL(dacosd)
{
    return map_rows(call, arccosine, 1, err);
}
KERNEL(datand)
{
    return map_rows(call, arctangent, INFINITY, err);
}
KERNEL(datan2d)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        out_f64(call, row, atan2(arg_f64(call, 0, row), arg_f64(call, 1, row)) / atan(one) * 45.0);
    }
    return 0;
}
