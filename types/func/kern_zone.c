/* AT TIME ZONE, and make_timestamptz() with a zone. */
#include <stdio.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "types/func/kern.h"
#include "types/func/zone.h"
#include "types/type/datetime/abbrev_set.h"
#include "types/type/datetime/datetime.h"

int zone_find(struct func_call *call, const struct bytes_view *v, struct zone_ref *out,
              struct err *err)
{
    const char *name = (const char *)view_data(v);
    bool dst;
    if (out->name && OPTIMIZATION(datetime_argument_reuse) &&
        (out->name == v || view_equal(out->name, v)))
        return 0;
    *out = (struct zone_ref){.name = v};
    if ((out->zone = tz_abbrev_history(name, v->len, call->arena)))
        return 0;
    if (abbrev_set_find(call->env->abbrev_set, name, v->len, &out->seconds, &dst)) {
        out->fixed = true;
        return 0;
    }
    if (call->env->names && call->env->names->zone_of)
        out->zone = call->env->names->zone_of(call->env->names_ctx, name, v->len);
    if (!out->zone && v->len && (name[0] == '+' || name[0] == '-')) {
        /* a bare offset: POSIX counts west of Greenwich as positive */
        char copy[16] = "";
        memcpy(copy, name, v->len < 15 ? v->len : 15);
        char *end;
        long h = strtol(copy, &end, 10), m = 0;
        if (*end == ':')
            m = strtol(end + 1, &end, 10);
        if (*end == 0 && v->len < sizeof copy && labs(h) < 168) {
            out->seconds = -(int32_t)(h * 3600 + (h < 0 || name[0] == '-' ? -m : m) * 60);
            out->fixed = true;
            return 0;
        }
    }
    if (!out->zone)
        out->zone = tz_posix(name, v->len, call->arena);
    if (!out->zone)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "time zone \"%.*s\" not recognized",
                       err_shown(v->len), name);
    return 0;
}

/* local: local time in the zone -> instant; else the way back. */
static int shift_zone(const struct zone_ref *z, bool local, int64_t us, int64_t *out,
                      struct err *err)
{
    *out = us;
    if (!datetime_finite(us))
        return 0;
    int64_t offset = z->fixed ? z->seconds
                     : local  ? tz_at_local(z->zone, us).seconds
                              : tz_at(z->zone, us).seconds;
    int128 v = local ? (int128)us - offset * US_PER_SEC : (int128)us + offset * US_PER_SEC;
    if (v < DATETIME_MIN_US || v >= DATETIME_END_US)
        return err_set(err, ERR_DATETIME_FIELD_OVERFLOW, "timestamp out of range");
    *out = (int64_t)v;
    return 0;
}

static int zone_rows(struct func_call *call, bool local, struct err *err)
{
    struct zone_ref z = {0};
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        int64_t us = 0;
        if (!datetime_finite(arg_i64(call, 1, row))) { /* in any zone, known or not */
            out_i64(call, row, arg_i64(call, 1, row));
            continue;
        }
        int rc = zone_find(call, arg_bytes(call, 0, row), &z, err);
        if (rc == 0)
            rc = shift_zone(&z, local, arg_i64(call, 1, row), &us, err);
        if (rc)
            return fail_row(call, i, rc);
        out_i64(call, row, us);
    }
    return 0;
}

KERNEL(timestamp_zone)
{
    return zone_rows(call, true, err);
}
KERNEL(timestamptz_zone)
{
    return zone_rows(call, false, err);
}

static int interval_zone(struct func_call *call, uint32_t row, struct zone_ref *out,
                         struct err *err)
{
    struct interval iv = interval_load(arg_bytes(call, 0, row));
    *out = (struct zone_ref){.fixed = true, .seconds = (int32_t)(iv.us / US_PER_SEC)};
    if (iv.months == 0 && iv.days == 0)
        return 0;
    struct buf text = compute_buf();
    interval_out(call->env, &iv, &text);
    err_set(err, ERR_INVALID_PARAMETER_VALUE, "interval time zone \"%s\" must %s", buf_text(&text),
            interval_infinite_sign(&iv) ? "be finite" : "not include months or days");
    buf_done(&text);
    return err->code;
}

static int izone_rows(struct func_call *call, bool local, struct err *err)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        int64_t us = arg_i64(call, 1, row);
        struct zone_ref z;
        int rc = datetime_finite(us) ? interval_zone(call, row, &z, err) : 0;
        if (rc == 0 && datetime_finite(us))
            rc = shift_zone(&z, local, arg_i64(call, 1, row), &us, err);
        if (rc)
            return fail_row(call, i, rc);
        out_i64(call, row, us);
    }
    return 0;
}

/* The same moment of the day as another zone's clocks show it, by that zone's offset of today. */
static int move_timetz(struct func_call *call, bool by_name, struct err *err)
{
    struct zone_ref z = {0};
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct timetz t = timetz_load(arg_bytes(call, 1, row));
        int rc = by_name ? zone_find(call, arg_bytes(call, 0, row), &z, err)
                         : interval_zone(call, row, &z, err);
        if (rc)
            return fail_row(call, i, rc);
        int32_t east = z.fixed ? z.seconds : tz_at(z.zone, call->env->now_us).seconds;
        int64_t us = (t.us + ((int64_t)t.zone + east) * US_PER_SEC) % US_PER_DAY;
        t = (struct timetz){.us = us < 0 ? us + US_PER_DAY : us, .zone = -east};
        out_view(call, row, timetz_datum(&t).u.bytes);
    }
    return 0;
}

KERNEL(timetz_zone)
{
    return move_timetz(call, true, err);
}
KERNEL(timetz_izone)
{
    return move_timetz(call, false, err);
}

KERNEL(timestamp_izone)
{
    return izone_rows(call, true, err);
}
KERNEL(timestamptz_izone)
{
    return izone_rows(call, false, err);
}

/* Here a bare offset is as in a timestamp's text, east of Greenwich positive. */
static int offset_or_zone(struct func_call *call, const struct bytes_view *v, struct zone_ref *out,
                          struct err *err)
{
    const char *name = (const char *)view_data(v);
    if (v->len && (name[0] == '+' || name[0] == '-')) {
        struct timetz t;
        char text[32];
        int n = snprintf(text, sizeof text, "00:00%.*s", (int)v->len, name);
        struct err ignored;
        int rc = n < (int)sizeof text ? timetz_in(call->env, text, (size_t)n, -1, &t, &ignored)
                                      : ERR_INVALID_DATETIME_FORMAT;
        if (rc == ERR_INVALID_TIME_ZONE_DISPLACEMENT_VALUE)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                           "numeric time zone \"%.*s\" out of range", (int)v->len, name);
        if (!rc) {
            *out = (struct zone_ref){.fixed = true, .seconds = -t.zone};
            return 0;
        }
    }
    if (v->len && name[0] >= '0' && name[0] <= '9') {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid input syntax for type %s: \"%.*s\"",
                "numeric time zone", err_shown(v->len), name);
        return err_hint(err, "Numeric time zones must have \"-\" or \"+\" as first character.");
    }
    return zone_find(call, v, out, err);
}

KERNEL(make_timestamptz_at_timezone)
{
    struct zone_ref z = {0};
    int rc = kernel_make_timestamp(call, err);
    for (uint32_t i = 0; rc == 0 && i < call->n; i++) {
        uint32_t row = call_row(call, i);
        int64_t us = ((const int64_t *)call->out->data)[row];
        rc = offset_or_zone(call, arg_bytes(call, 6, row), &z, err);
        if (rc == 0)
            rc = shift_zone(&z, true, us, &us, err);
        if (rc)
            return fail_row(call, i, rc);
        out_i64(call, row, us);
    }
    return rc;
}
