/* kern_well_known.c: the functions that read and write well-known text and binary. */
#include "extensions/postgis/format/type.h"

/* The default of the SRID argument. It keeps the SRID of the input. */
enum { SRID_OMITTED = -1 };

int format_argument(struct kern_row *r, uint32_t arg, struct geom *out, struct err *err)
{
    if (r->call->info->args[arg] == TYPE_TEXT &&
        type_in(r->call->env, TYPE_GEOMETRY, -1, (const char *)row_data(r, arg), row_len(r, arg),
                r->arena, &r->arg[arg], err))
        return err->code;
    return geom_argument(r, arg, out, err);
}

/* ---- writing ---- */

static int give_wkt(struct kern_row *r, bool is_extended, struct err *err)
{
    struct geom_writer w =
        geom_writer_of(r, r->n_args > 1 ? r->arg[1].u.i32 : FORMAT_DECIMALS_DEFAULT, err);
    struct geom g;
    if (format_argument(r, 0, &g, err))
        return err->code;
    wkt_write(&w, &g, is_extended);
    return w.rc ? w.rc : give_text(r);
}

ROW_KERNEL(st_astext)
{
    return give_wkt(r, false, err);
}

ROW_KERNEL(st_asewkt)
{
    return give_wkt(r, true, err);
}

static int give_wkb(struct kern_row *r, unsigned options, struct err *err)
{
    struct geom g;
    const char *order = r->n_args > 1 ? row_name(r, 1) : "";
    if (strncmp(order, "xdr", strlen("xdr")) == 0 || strncmp(order, "XDR", strlen("XDR")) == 0)
        options |= WKB_BIG_ENDIAN;
    if (geom_argument(r, 0, &g, err) || wkb_write(&g, options, r->arena, r->text, err))
        return err->code;
    return give_text(r);
}

ROW_KERNEL(st_asbinary)
{
    return give_wkb(r, 0, err);
}

ROW_KERNEL(st_asewkb)
{
    return give_wkb(r, WKB_EXTENDED, err);
}

ROW_KERNEL(st_ashexewkb)
{
    return give_wkb(r, WKB_EXTENDED | WKB_HEX, err);
}

/* ---- reading ---- */

/* Reads text or binary, according to the argument's type. The result is NULL unless the shape is
 * of the given kind, or that is 0. To PostGIS, a shape with only M is of another kind. */
static int give_parsed(struct kern_row *r, uint8_t kind, struct err *err)
{
    uint32_t type = r->call->info->result;
    struct geom g;
    if (r->call->info->args[0] == TYPE_TEXT
            ? wkt_read((const char *)row_data(r, 0), row_len(r, 0), r->arena, &g, err)
            : wkb_read(row_data(r, 0), row_len(r, 0), type == TYPE_GEOMETRY ? WKB_STRICT : 0,
                       r->arena, &g, err))
        return err->code;
    if (r->n_args > 1 && r->arg[1].u.i32 != SRID_OMITTED)
        g.srid = geom_clamp_srid(r->arg[1].u.i32);
    bool is_other = kind && (g.kind != kind || (g.has_m && !g.has_z));
    return is_other ? give_null(r) : geom_store_as(type, &g, r->arena, &r->out, err);
}

ROW_KERNEL(geom_parse)
{
    return give_parsed(r, 0, err);
}

ROW_KERNEL(geom_parse_point)
{
    return give_parsed(r, GEOM_POINT, err);
}

ROW_KERNEL(geom_parse_line)
{
    return give_parsed(r, GEOM_LINESTRING, err);
}

ROW_KERNEL(geom_parse_polygon)
{
    return give_parsed(r, GEOM_POLYGON, err);
}

ROW_KERNEL(geom_parse_multipoint)
{
    return give_parsed(r, GEOM_MULTIPOINT, err);
}

ROW_KERNEL(geom_parse_multiline)
{
    return give_parsed(r, GEOM_MULTILINESTRING, err);
}

ROW_KERNEL(geom_parse_multipolygon)
{
    return give_parsed(r, GEOM_MULTIPOLYGON, err);
}

ROW_KERNEL(geom_parse_collection)
{
    return give_parsed(r, GEOM_COLLECTION, err);
}
