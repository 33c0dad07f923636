/* The error function and the gamma function. */
#include <math.h>

#include "types/func/kern_row.h"

static int report_range(const char *what, struct err *err)
{
    return err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE, "value out of range: %s", what);
}

ROW_KERNEL(derf)
{
    return give_f64(r, erf(r->arg[0].u.f64));
}

ROW_KERNEL(derfc)
{
    return give_f64(r, erfc(r->arg[0].u.f64));
}

ROW_KERNEL(dgamma)
{
    double x = r->arg[0].u.f64, y = tgamma(x);
    if (isnan(x) || (isinf(x) && x > 0))
        return give_f64(r, x);
    if (!isfinite(y) || y == 0)
        return report_range(y == 0 ? "underflow" : "overflow", err);
    return give_f64(r, y);
}

ROW_KERNEL(dlgamma)
{
    int sign;
    double x = r->arg[0].u.f64, y = lgamma_r(x, &sign);
    return isinf(y) && !isinf(x) ? report_range("overflow", err) : give_f64(r, y);
}
