/* host_random.c: random numbers in a range or with a normal distribution, and random samples of
 * arrays. The bits come from the host. */
#include <math.h>

#include "types/expr/host.h"
#include "types/func/container/array_order.h"
#include "types/type/numeric/numeric.h"

static int check_host(const struct kern_row *r, struct err *err)
{
    if (r->call->host && r->call->host->random_u64)
        return 0;
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "function %s is not available here",
                   r->call->info->name);
}

/* Returns a number from 0 to `max`. It uses the bits as PostgreSQL does, so that a seed gives the
 * same numbers. */
static uint64_t draw(const struct kern_row *r, uint64_t max, bool obeys_seed)
{
    while (max) {
        uint64_t value =
            r->call->host->random_u64(r->call->host, obeys_seed) >> __builtin_clzll(max);
        if (value <= max)
            return value;
    }
    return 0;
}

static int report_bounds(struct err *err)
{
    return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                   "lower bound must be less than or equal to upper bound");
}

ROW_KERNEL(integer_random)
{
    bool is_narrow = r->call->result_type == TYPE_INT4;
    int64_t min = is_narrow ? r->arg[0].u.i32 : r->arg[0].u.i64;
    int64_t max = is_narrow ? r->arg[1].u.i32 : r->arg[1].u.i64;
    if (check_host(r, err))
        return err->code;
    if (min > max)
        return report_bounds(err);
    int64_t value = (int64_t)((uint64_t)min + draw(r, (uint64_t)max - (uint64_t)min, true));
    return is_narrow ? give_i32(r, (int32_t)value) : give_i64(r, value);
}

ROW_KERNEL(numeric_random)
{
    struct numeric bounds[2], span, result;
    for (int i = 0; i < 2; i++) {
        numeric_open(&r->arg[i], r->arena, &bounds[i]);
        if (bounds[i].kind != NUMERIC_FINITE)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE, "%s bound cannot be %s",
                           i ? "upper" : "lower",
                           bounds[i].kind == NUMERIC_NAN ? "NaN" : "infinity");
    }
    if (check_host(r, err) || numeric_add(&bounds[1], &bounds[0], true, r->arena, &span, err))
        return err->code;
    if (span.neg && span.n)
        return report_bounds(err);
    struct numeric offset = span;
    offset.limbs = arena_array(r->arena, mp_limb_t, span.n + 1);
    do {
        for (uint32_t i = 0; i < span.n; i++)
            offset.limbs[i] = draw(r, i + 1 == span.n ? span.limbs[i] : GMP_NUMB_MAX, true);
    } while (mpn_cmp(offset.limbs, span.limbs, span.n) > 0);
    while (offset.n && !offset.limbs[offset.n - 1])
        offset.n--;
    int rc = numeric_add(&bounds[0], &offset, false, r->arena, &result, err);
    return rc ? rc : give(r, numeric_close(&result, r->arena));
}

/* Uses the Box-Muller transform. */
ROW_KERNEL(drandom_normal)
{
    double uniform[2];
    if (check_host(r, err))
        return err->code;
    for (int i = 0; i < 2; i++)
        uniform[i] = 1 - (double)draw(r, (UINT64_C(1) << 52) - 1, true) * 0x1p-52;
    double standard = sqrt(-2 * log(uniform[0])) * sin(2 * M_PI * uniform[1]);
    return give_f64(r, r->arg[1].u.f64 * standard + r->arg[0].u.f64);
}

/* Implements array_shuffle too, which has no second argument. */
ROW_KERNEL(array_sample)
{
    struct array_order order = {0};
    if (check_host(r, err) || array_order_open(r, &order, err))
        return err->code;
    uint32_t size = r->n_args > 1 ? (uint32_t)r->arg[1].u.i32 : order.count;
    if (size > order.count)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "sample size must be between 0 and %u",
                       order.count);
    for (uint32_t i = 0; i < size; i++) {
        uint32_t *chosen = &order.starts[i + draw(r, order.count - 1 - i, false)], start = *chosen;
        *chosen = order.starts[i];
        order.starts[i] = start;
        compute_tick(1);
    }
    order.count = size;
    if (r->n_args > 1)
        order.array.lower[0] = 1;
    return array_order_give(r, &order, err);
}
