/* reference_system.c: looks up the systems that tools/reference_systems.c has extracted, and those
 * of users. */
#include "extensions/postgis/projection/reference_system.h"

#include <stdlib.h>
#include <zstd.h>

#include "types/type/type_module.h"

static const struct system {
    int32_t srid;
    bool is_esri, is_north_first;
    struct spheroid spheroid;
} systems[] = {
#define SYSTEM(srid, is_esri, is_north_first, axis, flattening)                                    \
    {srid, is_esri, is_north_first, {axis, flattening}},
#define TEXTS(length, bytes)
#include "extensions/postgis/reference_systems.def"
#undef SYSTEM
#undef TEXTS
};
enum { SYSTEM_COUNT = sizeof systems / sizeof *systems };

#define SYSTEM(srid, is_esri, is_north_first, axis, flattening)
#define TEXTS(length, bytes)                                                                       \
    enum { TEXT_BYTES = (length) };                                                                \
    static const char compressed_texts[] = bytes;
#include "extensions/postgis/reference_systems.def"
#undef SYSTEM
#undef TEXTS

static int compare_srid(const void *srid, const void *system)
{
    int32_t a = *(const int32_t *)srid, b = ((const struct system *)system)->srid;
    return (a > b) - (a < b);
}

static const struct system *find_system(int32_t srid)
{
    return bsearch(&srid, systems, SYSTEM_COUNT, sizeof *systems, compare_srid);
}

static const char *authority_of(const struct system *system)
{
    return system->is_esri ? "ESRI" : "EPSG";
}

static int refuse_srid(int32_t srid, struct err *err)
{
    return err_set(err, ERR_INTERNAL_ERROR, "Cannot find SRID (%d) in spatial_ref_sys", srid);
}

int geography_find_spheroid(int32_t srid, struct spheroid *out, struct err *err)
{
    if (srid == SRID_WGS84 || srid == SRID_UNKNOWN) {
        *out = SPHEROID_WGS84;
        return 0;
    }
    const struct system *system = find_system(srid);
    if (!system) {
        refuse_srid(srid, err);
        return err_detail(err, "The type geography supports only built-in coordinate systems.");
    }
    if (!system->spheroid.axis)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "Only lon/lat coordinate systems are supported in geography.");
    *out = system->spheroid;
    return 0;
}

bool reference_system_find_axes(int32_t srid, bool *is_north_first)
{
    const struct system *system = find_system(srid);
    if (system)
        *is_north_first = system->is_north_first;
    return system != NULL;
}

int reference_system_define(int32_t srid, const struct bytes_view *user_systems,
                            struct arena *arena, const char **out, struct err *err)
{
    if (user_systems && user_systems->len) {
        const char *key = arena_printf(arena, "\x1e%d" REFERENCE_SYSTEM_SEPARATOR, srid);
        const char *all = (const char *)view_data(user_systems), *end = all + user_systems->len;
        const char *at = memmem(all, user_systems->len, key, strlen(key));
        compute_tick(COMPUTE_BYTES(user_systems->len));
        if (at) {
            at += strlen(key);
            const char *next = memchr(at, *key, (size_t)(end - at));
            *out = arena_strndup(arena, at, (size_t)((next ? next : end) - at));
            return 0;
        }
    }
    const struct system *system = find_system(srid);
    if (!system)
        return refuse_srid(srid, err);
    *out = arena_printf(arena, "%s:%d", authority_of(system), srid);
    return 0;
}

static struct datum text_of(const char *text)
{
    return datum_bytes(text, (uint32_t)strlen(text));
}

ROW_KERNEL(postgis_builtin_authority)
{
    const struct system *system = find_system(r->arg[0].u.i32);
    return system ? give(r, text_of(authority_of(system))) : give_null(r);
}

static struct datum take_text(const char **at)
{
    struct datum text = text_of(*at);
    *at += text.u.bytes.len + 1;
    return text;
}

ROW_KERNEL(postgis_builtin_systems)
{
    char *texts = form_zeros(r->arena, TEXT_BYTES, err);
    if (!texts)
        return err->code;
    size_t len = ZSTD_decompress(texts, TEXT_BYTES, compressed_texts, sizeof compressed_texts - 1);
    if (bug_if(len != TEXT_BYTES, err))
        return err->code;
    const char *at = texts;
    struct array_builder rows;
    int rc = 0;
    array_begin(&rows, TYPE_RECORD);
    for (uint32_t i = 0; !rc && i < SYSTEM_COUNT; i++) {
        struct datum values[4] = {{.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = systems[i].srid},
                                  text_of(authority_of(&systems[i]))};
        values[2] = take_text(&at);
        values[3] = take_text(&at);
        kern_row_add_record(r, &rows, values);
        rc = compute_check(10, err);
    }
    return give_array(r, &rows, rc);
}
