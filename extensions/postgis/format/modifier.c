/* modifier.c: type modifiers such as geometry(PointZ, 4326).
 *
 * Clients decode the number, so it has PostGIS's layout. Bit 0 is M, bit 1 is Z, bits 2 to 7 are
 * the kind, and bits 8 to 27 are the SRID. A kind or an SRID of 0 allows any.
 */
#include <strings.h>

#include "extensions/postgis/format/type.h"
#include "extensions/postgis/projection/reference_system.h"

enum { MODIFIER_M = 1, MODIFIER_Z = 2, DIMENSION_MASK = 3 };
enum { KIND_SHIFT = 2, KIND_MASK = 63, SRID_SHIFT = 8, SRID_MASK = 0xfffff };

static const char *const suffixes[DIMENSION_MASK + 1] = {"", "M", "Z", "ZM"};

static uint32_t kind_of(int32_t typmod)
{
    return (uint32_t)typmod >> KIND_SHIFT & KIND_MASK;
}

static int32_t srid_of(int32_t typmod)
{
    return typmod >> SRID_SHIFT & SRID_MASK;
}

static int read_word(const char *word, int32_t *number, struct err *err)
{
    const char *end = word + strlen(word), *start = form_skip_spaces(word, end);
    for (int32_t code = 0; kind_of(code) <= GEOM_KIND_NAMED_MAX; code++) {
        const char *name = geom_kind_name(kind_of(code)), *suffix = suffixes[code & DIMENSION_MASK];
        size_t len = strlen(name);
        if (strncasecmp(start, name, len) == 0 &&
            strncasecmp(start + len, suffix, strlen(suffix)) == 0 &&
            form_skip_spaces(start + len + strlen(suffix), end) == end) {
            *number = code;
            return geom_check_kind(kind_of(code), err);
        }
    }
    return err_set(err, ERR_INVALID_PARAMETER_VALUE, "Invalid geometry type modifier: %.*s",
                   err_shown((size_t)(end - word)), word);
}

static int read_modifier(uint32_t type, const int32_t *numbers, uint32_t count, int32_t *typmod,
                         struct err *err)
{
    int32_t srid = count > 1 ? geom_clamp_srid(numbers[1]) : SRID_UNKNOWN;
    if (type == TYPE_GEOGRAPHY && srid == SRID_UNKNOWN)
        srid = SRID_WGS84;
    if (type == TYPE_GEOGRAPHY && geography_find_spheroid(srid, &(struct spheroid){0}, err))
        return err->code;
    *typmod = srid << SRID_SHIFT | (count ? numbers[0] : 0);
    return 0;
}

static void put_kind(int32_t typmod, struct buf *out)
{
    buf_put_text(out, geom_kind_name(kind_of(typmod)));
    buf_put_text(out, suffixes[typmod & DIMENSION_MASK]);
}

static void write_modifier(int32_t typmod, struct buf *out)
{
    if (!typmod)
        return;
    buf_put_u8(out, '(');
    put_kind(typmod, out);
    if (srid_of(typmod))
        buf_printf(out, ",%d", srid_of(typmod));
    buf_put_u8(out, ')');
}

static int check_dimension(char name, bool in_column, bool in_value, struct err *err)
{
    if (in_column == in_value)
        return 0;
    return err_set(err, ERR_INVALID_PARAMETER_VALUE, "%s has %c dimension but %s does not",
                   in_column ? "Column" : "Geometry", name, in_column ? "geometry" : "column");
}

static int apply_modifier(uint32_t type, int32_t typmod, bool is_explicit,
                          const struct datum *value, struct arena *arena, struct datum *out,
                          struct err *err)
{
    struct geom_header h = {0};
    if (geom_peek(&value->u.bytes, &h, err))
        return err->code;
    int32_t srid = srid_of(typmod) ? srid_of(typmod) : h.srid;
    uint32_t kind = kind_of(typmod) ? kind_of(typmod) : h.kind;
    /* Older programs write an empty point as an empty multipoint. */
    bool becomes_point = kind == GEOM_POINT && h.kind == GEOM_MULTIPOINT && h.is_empty;
    if (h.srid != SRID_UNKNOWN && h.srid != srid)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "Geometry SRID (%d) does not match column SRID (%d)", h.srid, srid);
    if (kind != h.kind && !becomes_point)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "Geometry type (%s) does not match column type (%s)", geom_kind_name(h.kind),
                       geom_kind_name(kind));
    if (check_dimension('Z', typmod & MODIFIER_Z, h.has_z, err) ||
        check_dimension('M', typmod & MODIFIER_M, h.has_m, err))
        return err->code;
    if (becomes_point)
        return geom_store(&(struct geom){GEOM_POINT, h.has_z, h.has_m, srid}, arena, out, err);
    if (srid != h.srid)
        return geom_copy_with_srid(&value->u.bytes, srid, arena, out, err);
    *out = *value;
    return 0;
}

const struct type_modifier geom_modifier = {read_modifier, apply_modifier, read_word,
                                            write_modifier};

ROW_KERNEL(geom_apply_modifier)
{
    return type_coerce_length(r->call->info->result, r->arg[1].u.i32, r->arg[2].u.b, &r->arg[0],
                              r->arena, &r->out, err);
}

ROW_KERNEL(geom_typmod_out)
{
    if (r->arg[0].u.i32 >= 0)
        write_modifier(r->arg[0].u.i32, r->text);
    return give_text(r);
}

ROW_KERNEL(postgis_typmod_dims)
{
    int32_t typmod = r->arg[0].u.i32;
    return typmod < 0 ? give_null(r)
                      : give_i32(r, 2 + (int32_t)strlen(suffixes[typmod & DIMENSION_MASK]));
}

ROW_KERNEL(postgis_typmod_srid)
{
    return give_i32(r, r->arg[0].u.i32 < 0 ? SRID_UNKNOWN : srid_of(r->arg[0].u.i32));
}

ROW_KERNEL(postgis_typmod_type)
{
    put_kind(r->arg[0].u.i32 < 0 ? 0 : r->arg[0].u.i32, r->text);
    return give_text(r);
}
