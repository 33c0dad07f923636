/* Comparison kernels of fixed-width types: integers, floats, booleans, OIDs, dates and times. */
#include "types/func/kern.h"
#include "types/type/datetime/datetime.h"

/* NaN equals NaN and is greater than every number; no branch, so that loops vectorize. */
static inline int compare_f64(double x, double y)
{
    return (x > y) - (x < y) + (x != x) - (y != y);
}

#define C_KERNEL(op) int2##op
#define C_THREE_WAY btint2cmp
#define C_X int16_t
#define C_Y int16_t
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) int4##op
#define C_THREE_WAY btint4cmp
#define C_X int32_t
#define C_Y int32_t
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) int8##op
#define C_THREE_WAY btint8cmp
#define C_X int64_t
#define C_Y int64_t
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) int24##op
#define C_THREE_WAY btint24cmp
#define C_X int16_t
#define C_Y int32_t
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) int28##op
#define C_THREE_WAY btint28cmp
#define C_X int16_t
#define C_Y int64_t
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) int42##op
#define C_THREE_WAY btint42cmp
#define C_X int32_t
#define C_Y int16_t
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) int48##op
#define C_THREE_WAY btint48cmp
#define C_X int32_t
#define C_Y int64_t
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) int82##op
#define C_THREE_WAY btint82cmp
#define C_X int64_t
#define C_Y int16_t
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) int84##op
#define C_THREE_WAY btint84cmp
#define C_X int64_t
#define C_Y int32_t
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) bool##op
#define C_THREE_WAY btboolcmp
#define C_X uint8_t
#define C_Y uint8_t
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) oid##op
#define C_THREE_WAY btoidcmp
#define C_X int64_t
#define C_Y int64_t
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) pg_lsn_##op
#define C_X uint64_t
#define C_Y uint64_t
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) xid8##op
#define C_X uint64_t
#define C_Y uint64_t
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) float4##op
#define C_THREE_WAY btfloat4cmp
#define C_X float
#define C_Y float
#define C_CMP(x, y) compare_f64((double)(x), (double)(y))
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) float8##op
#define C_THREE_WAY btfloat8cmp
#define C_X double
#define C_Y double
#define C_CMP(x, y) compare_f64((double)(x), (double)(y))
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) float48##op
#define C_THREE_WAY btfloat48cmp
#define C_X float
#define C_Y double
#define C_CMP(x, y) compare_f64((double)(x), (double)(y))
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) float84##op
#define C_THREE_WAY btfloat84cmp
#define C_X double
#define C_Y float
#define C_CMP(x, y) compare_f64((double)(x), (double)(y))
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) date_##op
#define C_THREE_WAY date_cmp
#define C_X int32_t
#define C_Y int32_t
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) time_##op
#define C_THREE_WAY time_cmp
#define C_X int64_t
#define C_Y int64_t
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) timestamp_##op
#define C_THREE_WAY timestamp_cmp
#define C_X int64_t
#define C_Y int64_t
#include "types/func/kern_compare_tmpl.h"

/* xid and cid know only equality. */
static int compare_xids(struct func_call *call, bool wants_equal)
{
    bool has_int4 = call->args[1].kind == PHYS_INT32; /* xideqint4 shares the kernel. */
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call->sel ? call->sel[i] : i;
        int64_t other = has_int4 ? (uint32_t)arg_i32(call, 1, row) : arg_i64(call, 1, row);
        out_bool(call, row, (arg_i64(call, 0, row) == other) == wants_equal);
    }
    return 0;
}

KERNEL(xideq)
{
    return compare_xids(call, true);
}

KERNEL(xidneq)
{
    return compare_xids(call, false);
}

#define B_NAME cideq
#define B_X int64_t
#define B_Y int64_t
#define B_R uint8_t
#define B_OP(x, y, r) (*(r) = (x) == (y), 0)
#include "types/func/kern_binary_tmpl.h"

/* Compares the result of a conversion with `ts`. `over` is the direction in which it overflowed. */
static inline int compare_converted(int over, int64_t us, int64_t ts)
{
    if (over > 0)
        return ts == DATETIME_INFINITY ? -1 : 1;
    if (over < 0)
        return ts == DATETIME_MINUS_INFINITY ? 1 : -1;
    return (us > ts) - (us < ts);
}

/* Dates against timestamps: a date beyond the timestamps' range is beyond every finite timestamp.
 */
static inline int compare_date_timestamp(int32_t d, int64_t ts)
{
    int64_t us;
    int over = datetime_date_to_timestamp(d, &us);
    return compare_converted(over, us, ts);
}
/* The same against an instant: midnight in the session's zone. */
static inline int compare_date_timestamptz(const struct func_call *call, int32_t d, int64_t ts)
{
    int64_t us;
    int over = datetime_date_to_timestamp(d, &us);
    if (over == 0 && us != DATETIME_INFINITY && us != DATETIME_MINUS_INFINITY)
        over = datetime_local_to_instant(call->env->zone, us, &us);
    return compare_converted(over, us, ts);
}
static inline int compare_timestamp_timestamptz(const struct func_call *call, int64_t local,
                                                int64_t ts)
{
    int64_t us = local;
    int over = 0;
    if (local != DATETIME_INFINITY && local != DATETIME_MINUS_INFINITY)
        over = datetime_local_to_instant(call->env->zone, local, &us);
    return compare_converted(over, us, ts);
}

#define C_KERNEL(op) date_##op##_timestamp
#define C_X int32_t
#define C_Y int64_t
#define C_CMP(x, y) compare_date_timestamp(x, y)
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) timestamp_##op##_date
#define C_X int64_t
#define C_Y int32_t
#define C_CMP(x, y) -compare_date_timestamp(y, x)
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) date_##op##_timestamptz
#define C_X int32_t
#define C_Y int64_t
#define C_CMP(x, y) compare_date_timestamptz(call, x, y)
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) timestamptz_##op##_date
#define C_X int64_t
#define C_Y int32_t
#define C_CMP(x, y) -compare_date_timestamptz(call, y, x)
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) timestamp_##op##_timestamptz
#define C_X int64_t
#define C_Y int64_t
#define C_CMP(x, y) compare_timestamp_timestamptz(call, x, y)
#include "types/func/kern_compare_tmpl.h"
#define C_KERNEL(op) timestamptz_##op##_timestamp
#define C_X int64_t
#define C_Y int64_t
#define C_CMP(x, y) -compare_timestamp_timestamptz(call, y, x)
#include "types/func/kern_compare_tmpl.h"
