/* Kernels of no larger family: sizes for people, OVERLAPS, type lists. */
#include "types/func/kern.h"
#include "types/type/array.h"
#include "types/type/datetime/datetime.h"
#include "types/type/numeric/numeric.h"

/* ---- pg_size_pretty -------------------------------------------------------------------- */

/* The next unit is taken once a value has five digits; halves round away from zero. */
static void put_size(struct buf *out, int128 bytes)
{
    static const char *const units[] = {"bytes", "kB", "MB", "GB", "TB", "PB"};
    bool neg = bytes < 0;
    uint128 v = neg ? 0 - (uint128)bytes : (uint128)bytes;
    size_t unit = 0;
    if (v >= 10240) {
        v >>= 9; /* one bit more than the unit, to round by */
        for (unit = 1; unit + 1 < sizeof units / sizeof *units && (v + 1) / 2 >= 10240; unit++)
            v >>= 10;
        v = (v + 1) / 2;
    }
    buf_printf(out, "%s%llu %s", neg ? "-" : "", (unsigned long long)v, units[unit]);
}

KERNEL(pg_size_pretty)
{
    struct buf text = compute_buf();
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        buf_reset(&text);
        put_size(&text, arg_i64(call, 0, row));
        out_bytes(call, row, text.data, text.len);
    }
    buf_done(&text);
    return 0;
}

/* Numbers may have fractions and no end of digits: the same steps in exact decimals. */
static void put_size_numeric(struct buf *out, struct numeric *v, struct arena *arena)
{
    static const char *const units[] = {"bytes", "kB", "MB", "GB", "TB", "PB"};
    size_t unit = 0, last = sizeof units / sizeof *units - 1;
    struct err never;
    for (; unit <= last; unit++) {
        struct numeric limit = numeric_of_i128(unit ? 20478 : 10239, 0, arena), size = *v;
        size.neg = false;
        numeric_trunc(&size, 0, arena, &size);
        if (unit == last || numeric_cmp_n(&size, &limit) <= 0)
            break;
        struct numeric step = numeric_of_i128(unit ? 1024 : 512, 0, arena);
        if (numeric_div_trunc(v, &step, arena, v, &never))
            return;
    }
    if (unit) { /* kept one bit finer than the unit, to round by */
        struct numeric one = numeric_of_i128(v->neg ? -1 : 1, 0, arena);
        struct numeric two = numeric_of_i128(2, 0, arena), sum;
        if (numeric_add(v, &one, false, arena, &sum, &never) ||
            numeric_div_trunc(&sum, &two, arena, v, &never))
            return;
    }
    numeric_out_n(v, out);
    buf_printf(out, " %s", units[unit]);
}

KERNEL(pg_size_pretty_numeric)
{
    struct buf text = compute_buf();
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct datum d = vec_datum(&call->args[0], row);
        struct numeric v;
        buf_reset(&text);
        numeric_open(&d, call->arena, &v);
        put_size_numeric(&text, &v, call->arena);
        out_bytes(call, row, text.data, text.len);
    }
    buf_done(&text);
    return 0;
}

/* "1.5 GB" in bytes. */
static int read_size(const char *text, size_t len, struct arena *arena, int64_t *out,
                     struct err *err)
{
    static const char *const units[] = {"bytes", "kB", "MB", "GB", "TB", "PB"};
    const char *p = text, *end = text + len;
    while (p < end && strchr(" \t\n\r\f\v", *p))
        p++;
    const char *number = p;
    p += p < end && (*p == '-' || *p == '+');
    bool digits = false;
    for (; p < end && ((*p >= '0' && *p <= '9') || *p == '.'); p++)
        digits |= *p != '.';
    if (!digits)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid size: \"%.*s\"", err_shown(len),
                       text);
    if (p < end && (*p | 32) == 'e') { /* an exponent, not the E of a unit */
        const char *e = p + 1;
        e += e < end && (*e == '-' || *e == '+');
        while (e < end && *e >= '0' && *e <= '9')
            p = ++e;
    }
    struct datum d;
    struct numeric v, factor, product;
    int rc = numeric_in(number, (size_t)(p - number), -1, arena, &d, err);
    if (rc)
        return rc;
    while (p < end && strchr(" \t\n\r\f\v", *p))
        p++;
    while (end > p && strchr(" \t\n\r\f\v", end[-1]))
        end--;
    size_t unit = 0, n = sizeof units / sizeof *units, word = (size_t)(end - p);
    bool is_bytes = !word || (word == 1 && (*p == 'B' || *p == 'b'));
    while (!is_bytes && unit < n &&
           (strlen(units[unit]) != word || strncasecmp(units[unit], p, word) != 0))
        unit++;
    if (unit == n) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid size: \"%.*s\"", err_shown(len), text);
        err_detail(err, "Invalid size unit: \"%.*s\".", err_shown(word), p);
        return err_hint(err,
                        "Valid units are \"bytes\", \"B\", \"kB\", \"MB\", \"GB\", \"TB\", and "
                        "\"PB\".");
    }
    numeric_open(&d, arena, &v);
    factor = numeric_of_i128((int128)1 << 10 * unit, 0, arena);
    rc = numeric_mul(&v, &factor, arena, &product, err);
    if (rc == 0 && !numeric_to_i64(&product, out))
        rc = err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE, "bigint out of range");
    return rc;
}

KERNEL(pg_size_bytes)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        const struct bytes_view *v = arg_bytes(call, 0, row);
        int64_t size = 0;
        int rc = read_size((const char *)view_data(v), v->len, call->arena, &size, err);
        if (rc)
            return fail_row(call, i, rc);
        out_i64(call, row, size);
    }
    return 0;
}

KERNEL(xid8toxid)
{
    for (uint32_t i = 0; i < call->n; i++)
        out_i64(call, call_row(call, i), (uint32_t)arg_i64(call, 0, call_row(call, i)));
    return 0;
}

/* ---- OVERLAPS --------------------------------------------------------------------------- */

/* (s1, e1) OVERLAPS (s2, e2): each pair in order, null ends left open as SQL says. 0 false, 1 true,
 * 2 null. */
struct point {
    bool null;
    int64_t v;
};

static void swap_points(struct point *a, struct point *b)
{
    struct point t = *a;
    *a = *b;
    *b = t;
}

static unsigned overlap(struct point s1, struct point e1, struct point s2, struct point e2)
{
    if ((s1.null && e1.null) || (s2.null && e2.null))
        return 2;
    if (s1.null || (!e1.null && s1.v > e1.v))
        swap_points(&s1, &e1);
    if (s2.null || (!e2.null && s2.v > e2.v))
        swap_points(&s2, &e2);
    if (s1.v > s2.v) {
        swap_points(&s1, &s2);
        swap_points(&e1, &e2);
    }
    /* now s1 <= s2 */
    if (s1.v < s2.v) {
        if (e1.null)
            return 2;
        if (s2.v < e1.v)
            return 1;
        return e2.null ? 2 : 0;
    }
    return e1.null || e2.null ? 2 : 1;
}

enum ends { END_END, END_LENGTH, LENGTH_END, LENGTH_LENGTH };
enum points { LOCAL, INSTANT, CLOCK };

/* The end of a period: given, or start + interval. */
static int period_end(struct func_call *call, uint32_t arg, uint32_t row, enum points kind,
                      bool length, struct point start, struct point *out, struct err *err)
{
    *out = (struct point){.null = arg_null(call, arg, row)};
    if (out->null)
        return 0;
    if (!length) {
        out->v = arg_i64(call, arg, row);
        return 0;
    }
    struct interval iv = interval_load(arg_bytes(call, arg, row));
    if (start.null) {
        out->null = true;
        return 0;
    }
    if (kind == CLOCK && interval_infinite_sign(&iv))
        return err_set(err, ERR_DATETIME_FIELD_OVERFLOW, "cannot add infinite interval to time");
    if (kind == CLOCK) {
        int64_t us = (start.v + iv.us % US_PER_DAY) % US_PER_DAY;
        out->v = us < 0 ? us + US_PER_DAY : us;
        return 0;
    }
    return datetime_add_interval(kind == INSTANT ? call->env->zone : NULL, start.v, &iv, &out->v,
                                 err);
}

static int overlap_rows(struct func_call *call, enum points kind, enum ends ends, struct err *err)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct point s1 = {.null = arg_null(call, 0, row)}, s2 = {.null = arg_null(call, 2, row)},
                     e1, e2;
        if (!s1.null)
            s1.v = arg_i64(call, 0, row);
        if (!s2.null)
            s2.v = arg_i64(call, 2, row);
        bool first = ends == LENGTH_END || ends == LENGTH_LENGTH;
        bool second = ends == END_LENGTH || ends == LENGTH_LENGTH;
        int rc = period_end(call, 1, row, kind, first, s1, &e1, err);
        if (rc == 0)
            rc = period_end(call, 3, row, kind, second, s2, &e2, err);
        if (rc)
            return fail_row(call, i, rc);
        unsigned r = overlap(s1, e1, s2, e2);
        if (r == 2)
            out_null(call, row);
        else
            out_bool(call, row, r);
    }
    return 0;
}

/* overlaps_timestamp serves timestamp and timestamptz alike. */
KERNEL(overlaps_timestamp)
{
    return overlap_rows(call, LOCAL, END_END, err);
}
/* Moments of the day: as they are in Greenwich. */
KERNEL(overlaps_timetz)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct point p[4];
        for (uint32_t k = 0; k < 4; k++) {
            p[k] = (struct point){.null = arg_null(call, k, row)};
            if (p[k].null)
                continue;
            struct timetz t = timetz_load(arg_bytes(call, k, row));
            p[k].v = t.us + t.zone * US_PER_SEC;
        }
        unsigned r = overlap(p[0], p[1], p[2], p[3]);
        if (r == 2)
            out_null(call, row);
        else
            out_bool(call, row, r);
    }
    return 0;
}
KERNEL(overlaps_time)
{
    return overlap_rows(call, CLOCK, END_END, err);
}
KERNEL(sql_1305)
{
    return overlap_rows(call, INSTANT, LENGTH_LENGTH, err);
}
KERNEL(sql_1306)
{
    return overlap_rows(call, INSTANT, END_LENGTH, err);
}
KERNEL(sql_1307)
{
    return overlap_rows(call, INSTANT, LENGTH_END, err);
}
KERNEL(sql_2042)
{
    return overlap_rows(call, LOCAL, LENGTH_LENGTH, err);
}
KERNEL(sql_2043)
{
    return overlap_rows(call, LOCAL, END_LENGTH, err);
}
KERNEL(sql_2044)
{
    return overlap_rows(call, LOCAL, LENGTH_END, err);
}
KERNEL(sql_1309)
{
    return overlap_rows(call, CLOCK, LENGTH_LENGTH, err);
}
KERNEL(sql_1310)
{
    return overlap_rows(call, CLOCK, END_LENGTH, err);
}
KERNEL(sql_1311)
{
    return overlap_rows(call, CLOCK, LENGTH_END, err);
}

/* ---- lists of types ----------------------------------------------------------------------- */

KERNEL(oidvectortypes)
{
    struct buf text = compute_buf();
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct array a;
        struct datum d;
        buf_reset(&text);
        bool good = array_open(arg_bytes(call, 0, row), &a);
        for (bool first = true; good && array_next(&a, &d); first = false) {
            if (!first)
                buf_put_text(&text, ", ");
            const struct type_names *names = call->env->names;
            if (!names || !names->name_of ||
                !names->name_of(call->env->names_ctx, TYPE_REGTYPE, (uint32_t)d.u.i64, &text))
                buf_put_text(&text, type_name((uint32_t)d.u.i64, call->arena));
        }
        out_bytes(call, row, text.data, text.len);
    }
    buf_done(&text);
    return 0;
}
