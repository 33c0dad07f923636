/* kern_access.c: the functions that read a property or a part of a shape, and the dumps. */
#include <ctype.h>

#include "extensions/postgis/planar/planar_int.h"
#include "types/type/type_module.h"

static int give_i16(struct kern_row *r, int value)
{
    r->out.u.i16 = (int16_t)value;
    return 0;
}

static int give_kind(struct kern_row *r, const struct geom_header *h, bool is_standard)
{
    const char *name = geom_kind_name(h->kind);
    if (is_standard)
        buf_printf(r->text, "ST_%s", name);
    for (; !is_standard && *name; name++)
        buf_put_u8(r->text, (uint8_t)toupper((unsigned char)*name));
    if (!is_standard && h->has_m && !h->has_z)
        buf_put_u8(r->text, 'M');
    return give_text(r);
}

static int give_coordinate(struct kern_row *r, const struct geom_header *h, int axis,
                           struct err *err)
{
    struct geom g;
    if (h->kind != GEOM_POINT)
        return err_set(err, ERR_INTERNAL_ERROR, "Argument to ST_%c() must have type POINT",
                       "XYZM"[axis]);
    if (h->is_empty || (axis == 2 && !h->has_z) || (axis == 3 && !h->has_m))
        return give_null(r);
    if (axis < 2)
        return give_f64(r, axis ? h->bounds.y_min : h->bounds.x_min);
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_f64(r, vertex_get(&g, 0).at[axis]);
}

ROW_KERNEL(st_srid)
{
    struct geom_header h;
    return geom_peek(&r->arg[0].u.bytes, &h, err) ? (int)err->code : give_i32(r, h.srid);
}

ROW_KERNEL(st_isempty)
{
    struct geom_header h;
    return geom_peek(&r->arg[0].u.bytes, &h, err) ? (int)err->code : give_bool(r, h.is_empty);
}

ROW_KERNEL(st_iscollection)
{
    struct geom_header h;
    return geom_peek(&r->arg[0].u.bytes, &h, err) ? (int)err->code
                                                  : give_bool(r, h.kind > GEOM_POLYGON);
}

ROW_KERNEL(st_ndims)
{
    struct geom_header h;
    return geom_peek(&r->arg[0].u.bytes, &h, err) ? (int)err->code
                                                  : give_i16(r, 2 + h.has_z + h.has_m);
}

ROW_KERNEL(st_zmflag)
{
    struct geom_header h;
    return geom_peek(&r->arg[0].u.bytes, &h, err) ? (int)err->code
                                                  : give_i16(r, 2 * h.has_z + h.has_m);
}

ROW_KERNEL(st_memsize)
{
    struct geom_header h;
    return geom_peek(&r->arg[0].u.bytes, &h, err) ? (int)err->code
                                                  : give_i32(r, (int32_t)row_len(r, 0));
}

ROW_KERNEL(geometrytype)
{
    struct geom_header h;
    return geom_peek(&r->arg[0].u.bytes, &h, err) ? (int)err->code : give_kind(r, &h, false);
}

ROW_KERNEL(st_geometrytype)
{
    struct geom_header h;
    return geom_peek(&r->arg[0].u.bytes, &h, err) ? (int)err->code : give_kind(r, &h, true);
}

ROW_KERNEL(st_x)
{
    struct geom_header h;
    return geom_peek(&r->arg[0].u.bytes, &h, err) ? (int)err->code : give_coordinate(r, &h, 0, err);
}

ROW_KERNEL(st_y)
{
    struct geom_header h;
    return geom_peek(&r->arg[0].u.bytes, &h, err) ? (int)err->code : give_coordinate(r, &h, 1, err);
}

ROW_KERNEL(st_z)
{
    struct geom_header h;
    return geom_peek(&r->arg[0].u.bytes, &h, err) ? (int)err->code : give_coordinate(r, &h, 2, err);
}

ROW_KERNEL(st_m)
{
    struct geom_header h;
    return geom_peek(&r->arg[0].u.bytes, &h, err) ? (int)err->code : give_coordinate(r, &h, 3, err);
}

static int32_t count_rings(const struct geom *g)
{
    int32_t count = g->kind == GEOM_POLYGON ? (int32_t)g->count : 0;
    for (uint32_t i = 0; g->kind > GEOM_POLYGON && i < g->count; i++)
        count += count_rings(&g->parts[i]);
    return count;
}

/* Returns whether the ends of each line and ring have the same x, y and z. */
static bool is_closed(const struct geom *g)
{
    compute_tick(1);
    if (geom_is_empty(g))
        return false;
    if (!geom_has_parts(g))
        return !memcmp(g->coordinates, geom_vertex(g, g->count - 1),
                       (2U + g->has_z) * sizeof(double));
    for (uint32_t i = 0; i < g->count; i++)
        if (!is_closed(&g->parts[i]))
            return false;
    return true;
}

static bool is_oriented(const struct geom *g, bool is_clockwise)
{
    compute_tick(1);
    for (uint32_t i = 0; geom_has_parts(g) && i < g->count; i++)
        if (g->kind == GEOM_POLYGON ? ring_is_clockwise(&g->parts[i]) != (is_clockwise == !i)
                                    : !is_oriented(&g->parts[i], is_clockwise))
            return false;
    return true;
}

/* Gives the vertex or part at `index`, or NULL if there is none. */
static int give_member(struct kern_row *r, const struct geom *g, int64_t index, struct err *err)
{
    if (index < 0 || index >= g->count)
        return give_null(r);
    struct geom member = geom_has_parts(g) ? g->parts[index] : vertex_slice(g, (uint32_t)index, 1);
    return give_geom(r, &member, err);
}

static int give_point(struct kern_row *r, const struct geom *g, int64_t number, struct err *err)
{
    if (g->kind != GEOM_LINESTRING)
        return give_null(r);
    return give_member(r, g, number < 0 ? g->count + number : number - 1, err);
}

static int give_start(struct kern_row *r, const struct geom *g, struct err *err)
{
    while (geom_has_parts(g) && g->count)
        g = g->parts;
    return give_member(r, g, 0, err);
}

static int give_part(struct kern_row *r, const struct geom *g, int64_t number, struct err *err)
{
    if (geom_is_empty(g))
        return give_null(r);
    if (g->kind > GEOM_POLYGON)
        return give_member(r, g, number - 1, err);
    return number == 1 ? give(r, r->arg[0]) : give_null(r);
}

static int give_exterior(struct kern_row *r, struct geom *g, struct err *err)
{
    if (g->kind != GEOM_POLYGON)
        return give_null(r);
    if (g->count)
        return give_member(r, g, 0, err);
    g->kind = GEOM_LINESTRING;
    return give_geom(r, g, err);
}

ROW_KERNEL(st_npoints)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code
                                        : give_i32(r, (int32_t)geom_count_vertices(&g));
}

ROW_KERNEL(st_nrings)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_i32(r, count_rings(&g));
}

ROW_KERNEL(st_numpoints)
{
    struct geom g;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    return g.kind == GEOM_LINESTRING ? give_i32(r, (int32_t)g.count) : give_null(r);
}

ROW_KERNEL(st_numgeometries)
{
    struct geom g;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    return give_i32(r, geom_is_empty(&g) ? 0 : g.kind > GEOM_POLYGON ? (int32_t)g.count : 1);
}

ROW_KERNEL(st_numinteriorrings)
{
    struct geom g;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    return g.kind == GEOM_POLYGON ? give_i32(r, (int32_t)g.count - (g.count > 0)) : give_null(r);
}

ROW_KERNEL(st_dimension)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_i32(r, planar_dimension(&g));
}

ROW_KERNEL(st_isclosed)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_bool(r, is_closed(&g));
}

ROW_KERNEL(st_ispolygoncw)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_bool(r, is_oriented(&g, true));
}

ROW_KERNEL(st_ispolygonccw)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_bool(r, is_oriented(&g, false));
}

ROW_KERNEL(st_pointn)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_point(r, &g, r->arg[1].u.i32, err);
}

ROW_KERNEL(st_startpoint)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_start(r, &g, err);
}

ROW_KERNEL(st_endpoint)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_point(r, &g, -1, err);
}

ROW_KERNEL(st_geometryn)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_part(r, &g, r->arg[1].u.i32, err);
}

ROW_KERNEL(st_exteriorring)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_exterior(r, &g, err);
}

ROW_KERNEL(st_interiorringn)
{
    struct geom g;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    return g.kind == GEOM_POLYGON && r->arg[1].u.i32 > 0 ? give_member(r, &g, r->arg[1].u.i32, err)
                                                         : give_null(r);
}

/* A shape has only one stored form. */
ROW_KERNEL(st_orderingequals)
{
    compute_tick(COMPUTE_BYTES(row_len(r, 0)));
    return give_bool(r, row_len(r, 0) == row_len(r, 1) &&
                            !memcmp(row_data(r, 0), row_data(r, 1), row_len(r, 0)));
}

/* ---- dumps ---- */

struct dump {
    struct kern_row *row;
    struct array_builder rows;
    struct arena scratch; /* It is reset after each row. */
    uint32_t width;       /* The vertices in each row, or 0 for whole parts. */
    int32_t path[SHAPE_DEPTH_MAX + 1];
    struct err *err;
};

static int add_row(struct dump *d, const struct geom *g, uint32_t depth)
{
    struct datum values[2];
    if (geom_store(g, &d->scratch, &values[1], d->err) ||
        type_check_room(d->row->arena, d->rows.bytes.len + values[1].u.bytes.len, d->err))
        return d->err->code;
    struct array_builder path;
    array_begin(&path, TYPE_INT4);
    for (uint32_t i = 0; i < depth; i++)
        array_add(&path, &(struct datum){.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = d->path[i]});
    values[0] = array_end(&path, &d->scratch);
    kern_row_add_record(d->row, &d->rows, values);
    arena_reset(&d->scratch);
    return compute_check(5, d->err);
}

static int add_rows(struct dump *d, const struct geom *g, uint32_t depth)
{
    if (!d->width && g->kind <= GEOM_POLYGON)
        return add_row(d, g, depth);
    for (uint32_t i = 0; i + (geom_has_parts(g) ? 1 : d->width) <= g->count; i++) {
        struct geom member = geom_has_parts(g) ? g->parts[i] : vertex_slice(g, i, d->width);
        d->path[depth] = (int32_t)i + 1;
        if (geom_has_parts(g) ? add_rows(d, &member, depth + 1) : add_row(d, &member, depth + 1))
            return d->err->code;
    }
    return 0;
}

static int add_rings(struct dump *d, const struct geom *g)
{
    if (g->kind != GEOM_POLYGON)
        return refuse_argument("Input is not a polygon", d->err);
    for (uint32_t i = 0; i < g->count; i++) {
        struct geom polygon = shape_of_parts(GEOM_POLYGON, &g->parts[i], 1);
        d->path[0] = (int32_t)i;
        if (add_row(d, &polygon, 1))
            return d->err->code;
    }
    return 0;
}

enum dump_unit { DUMP_PARTS, DUMP_POINTS, DUMP_SEGMENTS, DUMP_RINGS };

static int give_dump(struct kern_row *r, const struct geom *g, enum dump_unit unit, struct err *err)
{
    struct dump d = {.row = r, .width = unit, .err = err};
    array_begin(&d.rows, TYPE_RECORD);
    arena_init(&d.scratch, r->arena->account);
    int rc = unit == DUMP_RINGS ? add_rings(&d, g) : geom_is_empty(g) ? 0 : add_rows(&d, g, 0);
    arena_done(&d.scratch);
    return give_array(r, &d.rows, rc);
}

ROW_KERNEL(st_dump)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_dump(r, &g, DUMP_PARTS, err);
}

ROW_KERNEL(st_dumppoints)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_dump(r, &g, DUMP_POINTS, err);
}

ROW_KERNEL(st_dumpsegments)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_dump(r, &g, DUMP_SEGMENTS, err);
}

ROW_KERNEL(st_dumprings)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_dump(r, &g, DUMP_RINGS, err);
}
