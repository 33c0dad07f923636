/* kern_markup.c: the functions that write and read KML, and versions 2 and 3 of GML. */
#include "extensions/postgis/format/type.h"
#include "extensions/postgis/projection/projection.h"
#include "extensions/postgis/projection/reference_system.h"
#include "extensions/postgis/shape/box.h"

enum dialect { DIALECT_KML = 1, DIALECT_GML2, DIALECT_GML3 };
enum {
    OPTION_LONG_CRS = 1,
    OPTION_NO_DIMENSION = 2,
    OPTION_LINESTRING = 4,
    OPTION_RESERVED = 8,
    OPTION_LATITUDE_FIRST = 16,
    OPTION_ENVELOPE = 32,
};
enum { NAME_BYTES_MAX = 1000 };

struct markup {
    struct geom_writer w;
    int32_t dialect, options;
    const char *prefix; /* It is empty, or ends with a colon. */
    const char *crs;    /* It is NULL after the outermost element has been written. */
    const char *id;
};

/* ---- elements ---- */

static void open_element(struct markup *m, const char *name)
{
    buf_printf(m->w.out, "<%s%s>", m->prefix, name);
}

static void close_element(struct markup *m, const char *name)
{
    buf_printf(m->w.out, "</%s%s>", m->prefix, name);
}

/* The caller ends the tag. */
static void begin_tag(struct markup *m, const char *name)
{
    buf_printf(m->w.out, "<%s%s", m->prefix, name);
    if (m->crs)
        buf_printf(m->w.out, " srsName=\"%s\"", m->crs);
    m->crs = NULL;
}

static void put_dimension(struct markup *m, const struct geom *g)
{
    if (m->dialect == DIALECT_GML3 && !(m->options & OPTION_NO_DIMENSION))
        buf_printf(m->w.out, " srsDimension=\"%d\"", 2 + g->has_z);
}

static void put_position(struct markup *m, const double *vertex, bool has_z)
{
    bool is_gml3 = m->dialect == DIALECT_GML3;
    bool is_swapped = is_gml3 && (m->options & OPTION_LATITUDE_FIRST);
    double numbers[] = {vertex[is_swapped], vertex[!is_swapped], has_z ? vertex[2] : 0};
    geom_writer_put_numbers(&m->w, numbers, 2U + has_z, is_gml3 ? ' ' : ',');
}

static void put_vertices(struct markup *m, const struct geom *g)
{
    const char *name = m->dialect != DIALECT_GML3 ? "coordinates"
                       : g->kind == GEOM_POINT    ? "pos"
                                                  : "posList";
    begin_tag(m, name);
    put_dimension(m, g);
    buf_put_u8(m->w.out, '>');
    for (uint32_t i = 0; i < g->count && geom_writer_step(&m->w); i++) {
        buf_put_text(m->w.out, i ? " " : "");
        put_position(m, geom_vertex(g, i), g->has_z);
    }
    close_element(m, name);
}

static bool is_curve(const struct markup *m, uint8_t kind)
{
    return kind == GEOM_LINESTRING && m->dialect == DIALECT_GML3 &&
           !(m->options & OPTION_LINESTRING);
}

static const char *name_shape(const struct markup *m, uint8_t kind)
{
    if (kind == GEOM_COLLECTION || (m->dialect == DIALECT_KML && kind > GEOM_POLYGON))
        return "MultiGeometry";
    if (m->dialect == DIALECT_GML3 && kind > GEOM_MULTIPOINT)
        return kind == GEOM_MULTILINESTRING ? "MultiCurve" : "MultiSurface";
    return is_curve(m, kind) ? "Curve" : geom_kind_name(kind);
}

/* Returns the name of the element around a part, or NULL if there is none. */
static const char *name_member(const struct markup *m, uint8_t kind, uint32_t part)
{
    bool is_gml3 = m->dialect == DIALECT_GML3;
    if (kind == GEOM_POLYGON && is_gml3)
        return part ? "interior" : "exterior";
    if (kind == GEOM_POLYGON)
        return part ? "innerBoundaryIs" : "outerBoundaryIs";
    if (m->dialect == DIALECT_KML)
        return NULL;
    if (kind == GEOM_MULTILINESTRING)
        return is_gml3 ? "curveMember" : "lineStringMember";
    if (kind == GEOM_MULTIPOLYGON)
        return is_gml3 ? "surfaceMember" : "polygonMember";
    return kind == GEOM_MULTIPOINT ? "pointMember" : "geometryMember";
}

static void put_wrapped_vertices(struct markup *m, const char *name, const struct geom *line)
{
    open_element(m, name);
    put_vertices(m, line);
    close_element(m, name);
}

static void put_shape(struct markup *m, const struct geom *g)
{
    const char *name = name_shape(m, g->kind);
    bool is_closed = m->dialect != DIALECT_KML && !g->count;
    begin_tag(m, name);
    if (m->id && m->dialect == DIALECT_GML3)
        buf_printf(m->w.out, " %sid=\"%s\"", m->prefix, m->id);
    buf_put_text(m->w.out, is_closed ? "/>" : ">");
    if (is_closed)
        return;
    if (is_curve(m, g->kind)) {
        open_element(m, "segments");
        put_wrapped_vertices(m, "LineStringSegment", g);
        close_element(m, "segments");
    } else if (!geom_has_parts(g)) {
        put_vertices(m, g);
    }
    for (uint32_t i = 0; geom_has_parts(g) && i < g->count && geom_writer_step(&m->w); i++) {
        const char *member = name_member(m, g->kind, i);
        if (member)
            open_element(m, member);
        if (g->kind == GEOM_POLYGON)
            put_wrapped_vertices(m, "LinearRing", &g->parts[i]);
        else
            put_shape(m, &g->parts[i]);
        if (member)
            close_element(m, member);
    }
    close_element(m, name);
}

static void put_envelope(struct markup *m, const struct geom *g)
{
    static const char *const corners[] = {"lowerCorner", "upperCorner"};
    const char *name = m->dialect == DIALECT_GML3 ? "Envelope" : "Box";
    struct geom_box b;
    begin_tag(m, name);
    if (!geom_find_box(g, &b)) {
        buf_put_text(m->w.out, "/>");
        return;
    }
    double numbers[] = {b.xy.x_min, b.xy.y_min, b.z_min, b.xy.x_max, b.xy.y_max, b.z_max};
    /* Without Z, the third number of each vertex counts as M, which is not written. */
    struct geom line = {GEOM_LINESTRING, g->has_z, !g->has_z, .count = 2, .coordinates = numbers};
    put_dimension(m, g);
    buf_put_u8(m->w.out, '>');
    if (m->dialect != DIALECT_GML3)
        put_vertices(m, &line);
    for (uint32_t i = 0; m->dialect == DIALECT_GML3 && i < line.count; i++) {
        open_element(m, corners[i]);
        put_position(m, geom_vertex(&line, i), g->has_z);
        close_element(m, corners[i]);
    }
    close_element(m, name);
}

/* ---- kernels ---- */

static bool has_argument(const struct kern_row *r, uint32_t arg)
{
    return arg < r->n_args && !r->arg[arg].null;
}

/* Sets *out to a prefix or an identifier followed by `suffix`, or to `empty` for an empty one.
 * Leaves *out alone if the argument is missing or NULL. */
static int read_name(struct kern_row *r, uint32_t arg, const char *suffix, const char *empty,
                     const char **out, struct err *err)
{
    if (!has_argument(r, arg))
        return 0;
    if (row_len(r, arg) > NAME_BYTES_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "a prefix or an identifier cannot exceed %d bytes", NAME_BYTES_MAX);
    const char *name = arena_printf(r->arena, "%.*s%s", (int)row_len(r, arg),
                                    (const char *)row_data(r, arg), suffix);
    if (strpbrk(name, *suffix ? "<>&\"'=/ \t\r\n" : "<>&\""))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "\"%s\" is not a valid name in XML", name);
    *out = row_len(r, arg) ? name : empty;
    return 0;
}

/* The arguments are an optional version, the shape, the digits, options, a prefix and an ID. */
ROW_KERNEL(st_asgml)
{
    uint32_t at = r->call->info->args[0] == TYPE_INT4;
    struct markup m = {
        geom_writer_of(r, has_argument(r, at + 1) ? r->arg[at + 1].u.i32 : FORMAT_DECIMALS_DEFAULT,
                       err),
        !at                  ? DIALECT_GML2
        : has_argument(r, 0) ? r->arg[0].u.i32
                             : 0,
        has_argument(r, at + 2) ? r->arg[at + 2].u.i32 : 0, "gml:"};
    struct geom g;
    if (m.dialect != DIALECT_GML2 && m.dialect != DIALECT_GML3)
        return err_set(err, ERR_INTERNAL_ERROR, "Only GML 2 and GML 3 are supported");
    if (!has_argument(r, at))
        return give_null(r);
    if (m.options & OPTION_RESERVED)
        return err_set(err, ERR_INTERNAL_ERROR, "ST_AsGML has no option %d", OPTION_RESERVED);
    if (format_argument(r, at, &g, err) || read_name(r, at + 3, ":", "", &m.prefix, err) ||
        read_name(r, at + 4, "", NULL, &m.id, err))
        return err->code;
    m.crs = format_name_system(g.srid, m.options & OPTION_LONG_CRS, r->arena);
    if (m.options & OPTION_ENVELOPE)
        put_envelope(&m, &g);
    else if (geom_is_empty(&g))
        return give_null(r);
    else
        put_shape(&m, &g);
    return m.w.rc ? m.w.rc : give_text(r);
}

ROW_KERNEL(st_askml)
{
    struct markup m = {
        geom_writer_of(r, has_argument(r, 1) ? r->arg[1].u.i32 : FORMAT_DECIMALS_DEFAULT, err),
        DIALECT_KML, .prefix = ""};
    const char *system;
    struct geom g;
    if (format_argument(r, 0, &g, err) || read_name(r, 2, ":", "", &m.prefix, err))
        return err->code;
    if (g.srid == SRID_UNKNOWN)
        return err_set(err, ERR_INTERNAL_ERROR, "ST_AsKML: Input geometry has unknown (0) SRID");
    if (geom_is_empty(&g))
        return give_null(r);
    if (g.kind == GEOM_COLLECTION)
        return err_set(err, ERR_INTERNAL_ERROR, "cannot write a GeometryCollection as KML");
    if (g.srid != SRID_WGS84 && r->call->info->args[0] != TYPE_GEOGRAPHY &&
        (reference_system_define(g.srid, NULL, r->arena, &system, err) ||
         projection_apply(system, "EPSG:4326", &g, err)))
        return err->code;
    put_shape(&m, &g);
    return m.w.rc ? m.w.rc : give_text(r);
}

/* ---- input ---- */

ROW_KERNEL(st_geomfromgml)
{
    struct geom g;
    if (markup_read((const char *)row_data(r, 0), row_len(r, 0), false, r->arena, &g, err))
        return err->code;
    if (r->n_args > 1 && r->arg[1].u.i32 != SRID_UNKNOWN)
        g.srid = geom_clamp_srid(r->arg[1].u.i32);
    return give_geom(r, &g, err);
}

ROW_KERNEL(st_geomfromkml)
{
    struct geom g;
    if (markup_read((const char *)row_data(r, 0), row_len(r, 0), true, r->arena, &g, err))
        return err->code;
    return give_geom(r, &g, err);
}
