/* date_add and date_subtract in a named time zone, and AT LOCAL. */
#include "types/func/func_oid.h"
#include "types/func/kern_row.h"
#include "types/func/zone.h"
#include "types/type/datetime/datetime.h"

static int add_in_zone(struct kern_row *r, const struct datum *span, struct err *err)
{
    struct zone_ref named = {0};
    struct interval interval = interval_load(&span->u.bytes);
    if (zone_find(r->call, &r->arg[2].u.bytes, &named, err))
        return err->code;
    const struct tz *zone =
        named.fixed && !named.zone ? tz_fixed(named.seconds, r->arena) : named.zone;
    return datetime_add_interval(zone, r->arg[0].u.i64, &interval, &r->out.u.i64, err);
}

ROW_KERNEL(timestamptz_pl_interval_at_zone)
{
    return add_in_zone(r, &r->arg[1], err);
}

ROW_KERNEL(timestamptz_mi_interval_at_zone)
{
    struct datum negated;
    int rc = kern_row_call(r, FN_INTERVAL_UM, &r->arg[1], &negated, err);
    return rc ? rc : add_in_zone(r, &negated, err);
}

ROW_KERNEL(at_local)
{
    const struct func_info *info = r->call->info;
    const struct type_env *env = r->call->env;
    if (info->result != TYPE_TIMETZ)
        return kern_row_call(r, cast_find(info->args[0], info->result)->func, r->arg, &r->out, err);
    struct interval offset = {tz_at(env->zone, env->now_us).seconds * INT64_C(1000000), 0, 0};
    struct datum args[] = {interval_datum(&offset, r->arena), r->arg[0]};
    return kern_row_call(r, FN_TIMEZONE_INTERVAL_TIMETZ, args, &r->out, err);
}
