/* kern_geojson.c: the functions that read and write GeoJSON. */
#include "extensions/postgis/format/type.h"
#include "extensions/postgis/projection/reference_system.h"
#include "types/func/func_trait.h"
#include "types/func/json/kern_json.h"
#include "types/type/record.h"

enum { OPTION_BOX = 1, OPTION_SHORT_CRS = 2, OPTION_LONG_CRS = 4, OPTION_CRS_UNLESS_WGS84 = 8 };

const char *format_name_system(int32_t srid, bool is_long, struct arena *arena)
{
    struct err ignored;
    const char *name;
    if (srid == SRID_UNKNOWN || reference_system_define(srid, NULL, arena, &name, &ignored))
        return NULL;
    return is_long ? arena_printf(arena, "urn:ogc:def:crs:%.*s::%d", (int)strcspn(name, ":"), name,
                                  srid)
                   : name;
}

/* Returns the name of a row of `user_systems`, escaped for JSON, or NULL if there is none. */
static const char *name_user_system(int32_t srid, const struct bytes_view *user_systems,
                                    bool is_long, struct arena *arena)
{
    struct err ignored;
    const char *definitions;
    if (reference_system_define(srid, user_systems, arena, &definitions, &ignored))
        return NULL;
    size_t len = strcspn(definitions, REFERENCE_SYSTEM_SEPARATOR);
    if (!len)
        return NULL;

    struct buf quoted = {0};
    json_put_string(definitions, len, &quoted);
    quoted.len--;
    const char *name = arena_take_text(arena, &quoted) + 1, *code = strrchr(name, ':');
    return is_long && code
               ? arena_printf(arena, "urn:ogc:def:crs:%.*s:%s", (int)(code - name), name, code)
               : name;
}

static int put_geometry(const struct kern_row *r, struct geom_writer *w, const struct geom *g,
                        int32_t options)
{
    bool has_crs =
        g->srid != SRID_UNKNOWN && ((options & (OPTION_SHORT_CRS | OPTION_LONG_CRS)) ||
                                    ((options & OPTION_CRS_UNLESS_WGS84) && g->srid != SRID_WGS84));
    const char *crs =
        has_crs ? format_name_system(g->srid, options & OPTION_LONG_CRS, w->arena) : NULL;
    /* The binder calls these forms, with a further argument, if users have added systems. */
    bool has_user_systems = r->call->info->traits & TRAIT_BINDER_ONLY;
    if (has_crs && !crs && has_user_systems)
        crs = name_user_system(g->srid, &r->arg[r->n_args - 1].u.bytes, options & OPTION_LONG_CRS,
                               w->arena);
    if (has_crs && !crs) {
        err_set(w->err, ERR_INTERNAL_ERROR, "SRID %d unknown in spatial_ref_sys table", g->srid);
        return err_hint(w->err,
                        "Set the argument \"options\" to 0, which leaves out the system's name.");
    }
    geojson_write(w, g, crs, options & OPTION_BOX);
    return w->rc;
}

ROW_KERNEL(st_asgeojson)
{
    bool has_options = r->n_args > 1;
    struct geom_writer w =
        geom_writer_of(r, has_options ? r->arg[1].u.i32 : GEOJSON_DECIMALS_DEFAULT, err);
    struct geom g;
    if (format_argument(r, 0, &g, err) ||
        put_geometry(r, &w, &g, has_options ? r->arg[2].u.i32 : 0))
        return err->code;
    return give_text(r);
}

static int put_json(const struct datum *value, struct arena *arena, struct buf *out,
                    struct err *err)
{
    struct geom_writer w = {out, arena, FORMAT_DECIMALS_DEFAULT, err};
    struct geom g;
    if (geom_load(&value->u.bytes, arena, &g, err))
        return err->code;
    size_t start = out->len;
    geojson_write(&w, &g, format_name_system(g.srid, false, arena), false);
    /* JSON has no NaN and no infinity. */
    return w.rc ? w.rc : json_check(out->data + start, out->len - start, err);
}

int geom_put_json(const struct datum *value, struct buf *out, struct err *err)
{
    struct arena scratch;
    arena_init(&scratch, NULL);
    int rc = put_json(value, &scratch, out, err);
    arena_done(&scratch);
    return rc;
}

ROW_KERNEL(geom_to_json)
{
    if (put_json(&r->arg[0], r->arena, r->text, err))
        return err->code;
    return r->call->info->result == TYPE_JSON
               ? give_text(r)
               : jsonb_in((const char *)r->text->data, r->text->len, r->arena, &r->out, err);
}

ROW_KERNEL(st_geomfromgeojson)
{
    const void *text = row_data(r, 0);
    size_t len = row_len(r, 0);
    struct geom g;
    if (r->call->info->args[0] == TYPE_JSONB) {
        if (jsonb_out(jsonb_of(&r->arg[0].u.bytes), false, r->text, err) ||
            type_check_room(r->arena, r->text->len, err))
            return err->code;
        text = r->text->data;
        len = r->text->len;
    }
    return geojson_read(text, len, SRID_WGS84, r->arena, &g, err) ? (int)err->code
                                                                  : give_geom(r, &g, err);
}

/* ---- features ---- */

/* Finds the first spatial field that has the name in argument 1, unless that is empty. Returns its
 * number from 1, or 0 if there is none. */
static uint32_t find_geometry_field(const struct kern_row *r, struct record row, struct datum *out)
{
    struct record_field f;
    for (uint32_t number = 1; record_next(&row, &f); number++) {
        const char *name = f.name_len ? arena_strndup(r->arena, f.name, f.name_len)
                                      : arena_printf(r->arena, "f%u", number);
        if ((f.type == TYPE_GEOMETRY || f.type == TYPE_GEOGRAPHY) &&
            (!row_len(r, 1) || strcmp(name, row_name(r, 1)) == 0)) {
            *out = f.value;
            return number;
        }
    }
    return 0;
}

static int put_properties(struct kern_row *r, struct record row, uint32_t skipped, struct err *err)
{
    struct record_field f;
    const char *separator = "";
    for (uint32_t number = 1; record_next(&row, &f); number++) {
        if (number == skipped)
            continue;
        buf_put_text(r->text, separator);
        separator = r->arg[3].u.b ? ",\n " : ", ";
        if (f.name_len)
            json_put_string(f.name, f.name_len, r->text);
        else
            buf_printf(r->text, "\"f%u\"", number);
        buf_put_text(r->text, ": ");
        if (json_put_value(r->call->env, f.type, &f.value, false, r->text, err) ||
            type_check_room(r->arena, r->text->len, err))
            return err->code;
    }
    return 0;
}

ROW_KERNEL(st_asgeojson_record)
{
    struct geom_writer w = geom_writer_of(r, r->arg[2].u.i32, err);
    struct record row;
    struct datum value;
    struct geom g;
    if (!record_open(&r->arg[0].u.bytes, &row))
        return err_set(err, ERR_DATA_CORRUPTED, "malformed record");
    uint32_t field = find_geometry_field(r, row, &value);
    if (!field)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "geometry column is missing");
    buf_put_text(r->text, "{\"type\": \"Feature\", \"geometry\": ");
    if (value.null)
        buf_put_text(r->text, "{\"type\": null}");
    else if (geom_load(&value.u.bytes, r->arena, &g, err) ||
             put_geometry(r, &w, &g, OPTION_CRS_UNLESS_WGS84))
        return err->code;
    buf_put_text(r->text, ", \"properties\": {");
    if (put_properties(r, row, field, err))
        return err->code;
    buf_put_text(r->text, "}}");
    return give_text(r);
}
