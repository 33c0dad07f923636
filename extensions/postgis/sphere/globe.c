/* globe.c: geodesics, and the type spheroid. Its value is the axis, the inverse of the flattening,
 * which are little-endian doubles, and then the name. */
#include "extensions/postgis/sphere/globe.h"

#include <stdio.h>

#include "extensions/postgis/index/spatial_box.h"

#include "types/type/scalar/scalar_io.h"
#include "types/type/type_module.h"

enum { NUMBER_BYTES = 2 * sizeof(double), SPHEROID_TEXT_MAX = 255 };

int globe_init(struct globe *globe, int32_t srid, bool use_spheroid, struct err *err)
{
    struct spheroid s = {0};
    if (geography_find_spheroid(srid, &s, err))
        return err->code;
    if (s.axis * (1 - s.flattening) * (1 - s.flattening) < SPHERE_RADIUS_MIN)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "geography on a body smaller than the Earth (SRID %d) is not supported",
                       srid);
    globe->spheroid = use_spheroid ? s : (struct spheroid){spheroid_radius(s)};
    globe->library = NULL;
    return 0;
}

int globe_load(struct globe *globe, struct err *err)
{
    if (globe->library)
        return 0;
    const struct proj_library *library = proj_library_get(err);
    if (!library)
        return err->code;
    if (globe->spheroid.axis == library->wgs84.a && globe->spheroid.flattening == library->wgs84.f)
        globe->geodesic = library->wgs84;
    else
        library->geod_init(&globe->geodesic, globe->spheroid.axis, globe->spheroid.flattening);
    globe->library = library;
    return 0;
}

int globe_distance(struct globe *globe, const double *a, const double *b, double *out,
                   struct err *err)
{
    if (!globe->spheroid.flattening) {
        *out = globe->spheroid.axis * place_angle(a, b);
        return 0;
    }
    if (globe_load(globe, err))
        return err->code;
    globe->library->geod_inverse(&globe->geodesic, a[1], a[0], b[1], b[0], out, NULL, NULL);
    return compute_check(10, err);
}

/* ---- the type ---- */

struct spheroid spheroid_load(const struct bytes_view *value)
{
    double numbers[2];
    memcpy(numbers, view_data(value), NUMBER_BYTES);
    return (struct spheroid){numbers[0], numbers[1] ? 1 / numbers[1] : 0};
}

/* Reads SPHEROID["name",axis,inverse flattening], which may also have parentheses. */
static int spheroid_in(const struct type_module_input *in, struct datum *out, struct err *err)
{
    char value[NUMBER_BYTES + SPHEROID_TEXT_MAX + 1], texts[2][SPHEROID_TEXT_MAX + 1];
    double numbers[2];
    int end = 0;
    if (in->len > SPHEROID_TEXT_MAX ||
        sscanf(arena_strndup(in->arena, in->text, in->len),
               " SPHEROID %*1[[(] \"%100[^\"]\" ,%255[^,],%255[^])]%*1[])] %n",
               value + NUMBER_BYTES, texts[0], texts[1], &end) != 3 ||
        (size_t)end != in->len)
        return form_bad_syntax(in, "spheroid", err);
    for (int i = 0; i < 2; i++)
        if (scalar_float8_in(texts[i], strlen(texts[i]), &numbers[i], err))
            return err->code;
    if (!isfinite(numbers[0]) || numbers[0] <= 0 || !(numbers[1] == 0 || numbers[1] > 1))
        return form_bad_syntax(in, "spheroid", err);
    memcpy(value, numbers, NUMBER_BYTES);
    *out = form_bytes(value, NUMBER_BYTES + strlen(value + NUMBER_BYTES), in->arena);
    return 0;
}

static int spheroid_out(const struct type_env *env, uint32_t type, const struct datum *value,
                        struct buf *out, struct err *err)
{
    const char *data = (const char *)view_data(&value->u.bytes);
    double numbers[2];
    memcpy(numbers, data, NUMBER_BYTES);
    buf_printf(out, "SPHEROID(\"%.*s\"", (int)value->u.bytes.len - NUMBER_BYTES,
               data + NUMBER_BYTES);
    for (int i = 0; i < 2; i++) {
        buf_put_text(out, ",");
        scalar_put_float8(out, numbers[i], 0);
    }
    buf_put_text(out, ")");
    return 0;
}

const struct type_module spheroid_form = {.in = spheroid_in, .out = spheroid_out};
