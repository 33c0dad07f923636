/* kern_box.c: the functions that read, build and expand boxes and envelopes. */
#include <math.h>

#include "extensions/postgis/planar/planar_int.h"
#include "extensions/postgis/shape/box.h"

/* ST_3DMakeBox does not order the corners of a box, so these functions compare them. */
ROW_KERNEL(st_xmin)
{
    struct geom_box box = geom_box_load(&r->arg[0].u.bytes);
    return give_f64(r, fmin(box.xy.x_min, box.xy.x_max));
}

ROW_KERNEL(st_xmax)
{
    struct geom_box box = geom_box_load(&r->arg[0].u.bytes);
    return give_f64(r, fmax(box.xy.x_min, box.xy.x_max));
}

ROW_KERNEL(st_ymin)
{
    struct geom_box box = geom_box_load(&r->arg[0].u.bytes);
    return give_f64(r, fmin(box.xy.y_min, box.xy.y_max));
}

ROW_KERNEL(st_ymax)
{
    struct geom_box box = geom_box_load(&r->arg[0].u.bytes);
    return give_f64(r, fmax(box.xy.y_min, box.xy.y_max));
}

ROW_KERNEL(st_zmin)
{
    struct geom_box box = geom_box_load(&r->arg[0].u.bytes);
    return give_f64(r, fmin(box.z_min, box.z_max));
}

ROW_KERNEL(st_zmax)
{
    struct geom_box box = geom_box_load(&r->arg[0].u.bytes);
    return give_f64(r, fmax(box.z_min, box.z_max));
}

ROW_KERNEL(st_makebox)
{
    struct geom a, b;
    if (geom_argument(r, 0, &a, err) || geom_argument(r, 1, &b, err) ||
        geom_check_same_srid(a.srid, b.srid, err))
        return err->code;
    if (a.kind != GEOM_POINT || b.kind != GEOM_POINT || !a.count || !b.count)
        return refuse_argument("the corners of a box must be points that are not empty", err);
    struct vertex p = vertex_get(&a, 0), q = vertex_get(&b, 0);
    struct geom_box box = {{p.at[0], p.at[1], q.at[0], q.at[1]}, p.at[2], q.at[2], a.srid};
    if (r->call->result_type == TYPE_BOX2D)
        box.xy = (struct geom_bounds){fmin(p.at[0], q.at[0]), fmin(p.at[1], q.at[1]),
                                      fmax(p.at[0], q.at[0]), fmax(p.at[1], q.at[1])};
    return give(r, geom_box_store(&box, r->call->result_type, r->arena));
}

/* Returns how far ST_Expand moves the bounds on an axis. A single distance applies to all axes. */
static double margin_of(const struct kern_row *r, uint32_t axis)
{
    return row_f64(r, r->n_args == 2 ? 1 : 1 + axis, 0);
}

ROW_KERNEL(st_expand_box)
{
    struct geom_box b = geom_box_load(&r->arg[0].u.bytes);
    double dx = margin_of(r, 0), dy = margin_of(r, 1), dz = margin_of(r, 2);
    b = (struct geom_box){{b.xy.x_min - dx, b.xy.y_min - dy, b.xy.x_max + dx, b.xy.y_max + dy},
                          b.z_min - dz,
                          b.z_max + dz,
                          b.srid};
    return give(r, geom_box_store(&b, r->call->result_type, r->arena));
}

/* Gives the clockwise rectangle from `low` to `high`, with the dimensions and SRID of `like`. */
static int give_rectangle(struct kern_row *r, const struct geom *like, struct vertex low,
                          struct vertex high, struct err *err)
{
    double coordinates[5 * 4];
    struct vertex corners[] = {low, low, high, high, low};
    struct geom ring = {GEOM_LINESTRING, like->has_z, like->has_m, like->srid, 5, coordinates};
    corners[1].at[1] = high.at[1];
    corners[3].at[1] = low.at[1];
    for (uint32_t i = 0; i < ring.count; i++)
        vertex_set(&ring, i, corners[i]);
    struct geom polygon = shape_of_parts(GEOM_POLYGON, &ring, 1);
    return give_geom(r, &polygon, err);
}

ROW_KERNEL(st_makeenvelope)
{
    return give_rectangle(r, &(struct geom){.srid = geom_clamp_srid(r->arg[4].u.i32)},
                          (struct vertex){{r->arg[0].u.f64, r->arg[1].u.f64}},
                          (struct vertex){{r->arg[2].u.f64, r->arg[3].u.f64}}, err);
}

ROW_KERNEL(st_envelope)
{
    struct geom_header h;
    if (geom_peek(&r->arg[0].u.bytes, &h, err))
        return err->code;
    if (h.is_empty)
        return give(r, r->arg[0]);
    double ends[] = {h.bounds.x_min, h.bounds.y_min, h.bounds.x_max, h.bounds.y_max};
    struct geom line = {GEOM_LINESTRING, false, false, h.srid, 2, ends};
    if (ends[0] != ends[2] && ends[1] != ends[3])
        return give_rectangle(r, &line, vertex_get(&line, 0), vertex_get(&line, 1), err);
    if (ends[0] == ends[2] && ends[1] == ends[3])
        line = vertex_slice(&line, 0, 1);
    return give_geom(r, &line, err);
}

/* As in PostGIS, the holes of a polygon do not count for Z and M. */
static void widen(const struct geom *g, bool is_hole, struct vertex range[2])
{
    for (uint32_t i = 0; i < g->count; i++) {
        if (i % 16 == 0)
            compute_tick(2);
        if (geom_has_parts(g)) {
            widen(&g->parts[i], i && g->kind == GEOM_POLYGON, range);
            continue;
        }
        struct vertex v = vertex_get(g, i);
        for (int k = 0; k < (is_hole ? 2 : 4); k++) {
            range[0].at[k] = fmin(range[0].at[k], v.at[k]);
            range[1].at[k] = fmax(range[1].at[k], v.at[k]);
        }
    }
}

ROW_KERNEL(st_expand)
{
    struct geom g;
    struct vertex range[] = {{{NAN, NAN, NAN, NAN}}, {{NAN, NAN, NAN, NAN}}};
    if (geom_argument(r, 0, &g, err))
        return err->code;
    if (geom_is_empty(&g))
        return give(r, r->arg[0]);
    widen(&g, false, range);
    for (uint32_t k = 0; k < 4; k++) {
        range[0].at[k] -= margin_of(r, k);
        range[1].at[k] += margin_of(r, k);
    }
    return give_rectangle(r, &g, range[0], range[1], err);
}
