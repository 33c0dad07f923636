/* portable_env.c: copies a session's settings to workers and to other nodes, from one list. */
#include "executor/portable_env.h"

#include <stddef.h>
#include <string.h>

#include "types/charset/charset.h"
#include "types/type/datetime/abbrev_set.h"
#include "types/type/datetime/tz.h"
#include "types/type/scalar/locale_use.h"

/* The settings of struct type_env that take one byte, with their valid ranges. */
static const struct format {
    size_t offset;
    int8_t min, max;
} formats[] = {
    {offsetof(struct type_env, date_style), 0, TYPE_STYLE_GERMAN},
    {offsetof(struct type_env, date_order), 0, TYPE_ORDER_YMD},
    {offsetof(struct type_env, interval_style), 0, TYPE_INTERVAL_ISO_8601},
    {offsetof(struct type_env, bytea_output), 0, TYPE_BYTEA_ESCAPE},
    {offsetof(struct type_env, float_digits_less), -2, 16},
    {offsetof(struct type_env, client_charset), 0, CHARSET_COUNT - 1},
    {offsetof(struct type_env, abbrev_set), 0, ABBREV_SET_COUNT - 1},
    {offsetof(struct type_env, pg_version), 0, PG_VERSION_COUNT - 1},
    {offsetof(struct type_env, missing_formats), 0, LOCALE_USE_ALL},
    {offsetof(struct type_env, needs_xml_document), 0, 1},
};
enum { FORMAT_COUNT = sizeof formats / sizeof *formats };

static_assert(offsetof(struct type_env, needs_xml_document) + 1 ==
                  sizeof(struct tz *) + FORMAT_COUNT,
              "every format setting must be listed");

void portable_env_copy(const struct type_env *session, struct type_names *names,
                       struct type_env *out)
{
    const struct type_env *from = session ? session : &type_env_default;
    *names = (struct type_names){.zone_of = from->names ? from->names->zone_of : NULL};
    *out = (struct type_env){
        .zone = from->zone, .now_us = from->now_us, .names = names, .names_ctx = from->names_ctx};
    for (const struct format *f = formats; f < formats + FORMAT_COUNT; f++)
        ((uint8_t *)out)[f->offset] = ((const uint8_t *)from)[f->offset];
}

bool portable_env_is_current(const struct type_env *session, const struct type_env *copy)
{
    const struct type_env *from = session ? session : &type_env_default;
    for (const struct format *f = formats; f < formats + FORMAT_COUNT; f++)
        if (((const uint8_t *)copy)[f->offset] != ((const uint8_t *)from)[f->offset])
            return false;
    return copy->zone == from->zone;
}

void portable_env_encode(const struct type_env *session, struct buf *out)
{
    const struct type_env *from = session ? session : &type_env_default;
    const char *zone = from->zone ? tz_name(from->zone) : "";
    buf_put_sized(out, zone, strlen(zone));
    for (const struct format *f = formats; f < formats + FORMAT_COUNT; f++)
        buf_put_u8(out, ((const uint8_t *)from)[f->offset]);
    buf_put_le64(out, (uint64_t)from->now_us);
}

int portable_env_decode(struct buf_reader *in, struct arena *arena, struct type_env *env,
                        struct err *err)
{
    size_t len = 0;
    const char *zone = (const char *)buf_take_sized(in, &len);
    for (const struct format *f = formats; f < formats + FORMAT_COUNT; f++) {
        int8_t value = (int8_t)buf_take_u8(in);
        in->bad |= value < f->min || value > f->max;
        ((int8_t *)env)[f->offset] = value;
    }
    env->now_us = (int64_t)buf_take_le64(in);
    in->bad = in->bad || (env->client_charset && !charset_converts(env->client_charset));
    if (in->bad || !len)
        return 0;
    env->zone = env->names ? env->names->zone_of(env->names_ctx, zone, len) : NULL;
    if (!env->zone)
        env->zone = tz_posix(zone, len, arena);
    return env->zone ? 0
                     : err_set(err, ERR_CONNECTION_FAILURE, "time zone \"%.*s\" not recognized",
                               err_shown(len), zone);
}
