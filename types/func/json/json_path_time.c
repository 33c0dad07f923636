/* json_path_time.c: the jsonpath methods that convert a string to a date or a time. */
#include <stdlib.h>

#include "types/func/datetime/date_format.h"
#include "types/func/json/json_path.h"
#include "types/type/datetime/datetime.h"
#include "types/type/scalar/input_rules.h"

enum { DATETIME_BYTES_MAX = 4096 };

static uint32_t type_of(const struct date_reading *t)
{
    if (!t->has_date)
        return t->has_zone ? TYPE_TIMETZ : TYPE_TIME;
    return !t->has_time ? TYPE_DATE : t->has_zone ? TYPE_TIMESTAMPTZ : TYPE_TIMESTAMP;
}

/* Returns an item with the ISO format that JSON uses. */
static struct path_item make_item(const struct date_reading *t, struct arena *arena)
{
    struct buf iso = {0};
    int32_t year = 1, month, day, offset = abs(t->seconds_east);
    if (t->has_date) {
        date_to_ymd(t->days, &year, &month, &day);
        buf_printf(&iso, "%04d-%02d-%02d%s", year > 0 ? year : 1 - year, month, day,
                   t->has_time ? "T" : "");
    }
    if (t->has_time)
        time_out(t->time_us, &iso);
    if (t->has_zone)
        buf_printf(&iso, "%c%02d:%02d", t->seconds_east < 0 ? '-' : '+', offset / 3600,
                   offset / 60 % 60);
    if (t->has_zone && offset % 60)
        buf_printf(&iso, ":%02d", offset % 60);
    buf_put_text(&iso, year > 0 ? "" : " BC");
    struct jsonb_value string = jsonb_value_string(iso.data, iso.len, arena);
    buf_done(&iso);
    return (struct path_item){{string.at, string.len}, type_of(t)};
}

/* Returns the template of the only ISO format that `text` can have. The zone is an offset or, if
 * `may_name_zone`, an abbreviation such as Z. */
static const char *choose_template(const char *text, bool may_name_zone, struct arena *arena)
{
    const char *colon = strchr(text, ':');
    if (!colon)
        return "yyyy-mm-dd";
    size_t before = (size_t)(colon - text);
    const char *date = !memchr(text, '-', before)  ? ""
                       : memchr(text, 'T', before) ? "yyyy-mm-dd\"T\""
                                                   : "yyyy-mm-dd ";
    const char *zone = colon + strspn(colon, "0123456789:. ");
    return arena_printf(arena, "%sHH24:MI:SS%s%s", date, strchr(colon, '.') ? ".US" : "",
                        !*zone            ? ""
                        : zone[-1] == ' ' ? " OF"
                        : may_name_zone   ? "TZ"
                                          : "OF");
}

int path_check_zone_use(struct path_search *s, uint32_t from, uint32_t to)
{
    if (s->uses_zone)
        return 0;
    err_set(s->err, ERR_FEATURE_NOT_SUPPORTED,
            "cannot convert value from %s to %s without time zone usage", type_info(from)->name,
            type_info(to)->name);
    return err_hint(s->err, "Use *_tz() function for time zone support.");
}

static void set_local_time(struct date_reading *t, int64_t local_us)
{
    t->days = (int32_t)(local_us / US_PER_DAY - (local_us % US_PER_DAY < 0));
    t->time_us = local_us - t->days * US_PER_DAY;
}

/* Gives `to`, whose parts are chosen, the value of `from`, as the cast between their types does. */
static int cast_time(struct path_search *s, const struct date_reading *from,
                     struct date_reading *to)
{
    const struct tz *zone = s->env->zone;
    if (from->has_zone != to->has_zone && path_check_zone_use(s, type_of(from), type_of(to)))
        return s->err->code;
    if (from->days >= DATE_TIMESTAMP_END_DAYS)
        return err_set(s->err, ERR_DATETIME_FIELD_OVERFLOW, "date out of range for timestamp");
    int64_t local_us = from->days * US_PER_DAY + from->time_us;
    if (type_of(from) == TYPE_TIMESTAMPTZ) {
        int64_t instant_us = local_us - from->seconds_east * US_PER_SEC;
        to->seconds_east = tz_at(zone, instant_us).seconds;
        set_local_time(to, instant_us + to->seconds_east * US_PER_SEC);
    } else if (to->has_zone) {
        to->seconds_east =
            (to->has_date ? tz_at_local(zone, local_us) : tz_at(zone, s->env->now_us)).seconds;
    }
    return 0;
}

static int round_time(struct path_search *s, const struct path_node *node, struct date_reading *t)
{
    int32_t precision;
    if (!path_read_argument(s, node->left, &precision))
        return err_set(
            s->err, ERR_INVALID_ARGUMENT_FOR_SQL_JSON_DATETIME_FUNCTION,
            "time precision of jsonpath item method .%s() is out of range for type integer",
            path_kinds[node->kind].text);
    if (t->has_date)
        set_local_time(t, datetime_round(t->days * US_PER_DAY + t->time_us, precision));
    else
        t->time_us = datetime_round(t->time_us, precision);
    return 0;
}

static int refuse_format(struct path_search *s, enum path_kind kind, const struct bytes_view *text)
{
    int rc = err_set(s->err, ERR_INVALID_ARGUMENT_FOR_SQL_JSON_DATETIME_FUNCTION,
                     "%s format is not recognized: \"%.*s\"", path_kinds[kind].text,
                     err_shown(text->len), view_data(text));
    if (kind == PATH_DATETIME)
        err_hint(s->err, "Use a datetime template argument to specify the input data format.");
    return rc;
}

int path_convert_time(struct path_search *s, const struct path_node *node, struct path_item *item)
{
    enum path_kind kind = node->kind;
    if (jsonb_kind(item->value) != JSON_STRING || item->time_type)
        return err_set(s->err, ERR_INVALID_ARGUMENT_FOR_SQL_JSON_DATETIME_FUNCTION,
                       "jsonpath item method .%s() can only be applied to a string",
                       path_kinds[kind].text);
    struct bytes_view text = jsonb_scalar(item->value).u.bytes;
    if (text.len > DATETIME_BYTES_MAX)
        return refuse_format(s, kind, &text);
    const char *copy = arena_strndup(s->arena, (const char *)view_data(&text), text.len);
    bool may_name_zone =
        kind != PATH_DATETIME || (input_rules_accept_new_forms(s->env) && !s->path->is_for_index);
    const char *chosen = node->text ? node->text : choose_template(copy, may_name_zone, s->arena);
    struct bytes_view template = view_of(chosen, (uint32_t)strlen(chosen));
    struct date_reading from;
    int rc = date_format_read_exact(s->env, &text, &template, s->arena, &from, s->err);
    if (rc)
        return node->text || !path_error_is_soft(rc) ? rc : refuse_format(s, kind, &text);
    struct date_reading to = from;
    if (kind != PATH_DATETIME) {
        to.has_date = kind != PATH_TO_TIME && kind != PATH_TO_TIME_TZ;
        to.has_time = kind != PATH_TO_DATE;
        to.has_zone = kind == PATH_TO_TIME_TZ || kind == PATH_TO_TIMESTAMP_TZ;
    }
    if (!(to.has_date ? from.has_date : from.has_time) ||
        (kind == PATH_TO_TIME_TZ && type_of(&from) == TYPE_TIMESTAMP))
        return refuse_format(s, kind, &text);
    if ((type_of(&from) != type_of(&to) && cast_time(s, &from, &to)) ||
        (node->left && round_time(s, node, &to)))
        return s->err->code;
    *item = make_item(&to, s->arena);
    return 0;
}
