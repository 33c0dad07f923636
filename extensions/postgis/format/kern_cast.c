/* kern_cast.c: the casts among the spatial types and PostgreSQL's geometric types. */
#include "extensions/postgis/format/type.h"
#include "extensions/postgis/shape/box.h"
#include "types/type/module/geometry.h"

ROW_KERNEL(geom_to_geography)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code
                                        : geom_store_as(TYPE_GEOGRAPHY, &g, r->arena, &r->out, err);
}

ROW_KERNEL(geom_from_geography)
{
    return give(r, r->arg[0]);
}

ROW_KERNEL(geom_from_input_text)
{
    return type_in(r->call->env, TYPE_GEOMETRY, -1, (const char *)row_data(r, 0), row_len(r, 0),
                   r->arena, &r->out, err);
}

/* ---- boxes ---- */

/* Converts a geometry, a box2d or a box3d to a box2d, a box3d or a box. */
ROW_KERNEL(geom_to_box)
{
    struct geom_box box;
    struct geom g;
    if (r->call->info->args[0] != TYPE_GEOMETRY)
        box = geom_box_load(&r->arg[0].u.bytes);
    else if (geom_argument(r, 0, &g, err))
        return err->code;
    else if (!geom_find_box(&g, &box))
        return give_null(r);
    if (r->call->info->result != TYPE_BOX)
        return give(r, geom_box_store(&box, r->call->info->result, r->arena));
    shape_put_box((struct point){box.xy.x_min, box.xy.y_min},
                  (struct point){box.xy.x_max, box.xy.y_max}, r->text);
    return give_text(r);
}

ROW_KERNEL(geom_from_box)
{
    struct geom_box box = geom_box_load(&r->arg[0].u.bytes);
    return geom_store_box(&box, r->call->info->args[0] == TYPE_BOX3D, r->arena, &r->out, err);
}

/* ---- point, path and polygon ---- */

static uint8_t kind_for(uint32_t type)
{
    return type == TYPE_POINT ? GEOM_POINT : type == TYPE_PATH ? GEOM_LINESTRING : GEOM_POLYGON;
}

ROW_KERNEL(geom_to_geometric)
{
    uint32_t type = r->call->info->result;
    struct geom g;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    if (g.kind != kind_for(type))
        return err_set(err, ERR_INTERNAL_ERROR, "geometry_to_%s only accepts %ss",
                       type_info(type)->name, geom_kind_name(kind_for(type)));
    const struct geom *line = type == TYPE_POLYGON && g.count ? g.parts : &g;
    if (!line->count)
        return give_null(r);
    size_t bytes = line->count * sizeof(struct point) + (type == TYPE_PATH ? sizeof(double) : 0);
    struct point *points = form_zeros(r->arena, bytes, err);
    if (!points)
        return err->code;
    for (uint32_t i = 0; i < line->count && !compute_byte(i); i++)
        memcpy(&points[i], geom_vertex(line, i), sizeof *points);
    return give_bytes(r, points, bytes);
}

/* As in PostGIS, a vertex that repeats the previous one is left out. */
ROW_KERNEL(geom_from_geometric)
{
    struct shape s = shape_of(r->call->info->args[0], &r->arg[0].u.bytes);
    uint32_t count = (uint32_t)shape_points(&s);
    struct geom line, polygon = {GEOM_POLYGON, .count = 1, .parts = &line};
    if (geom_make(s.type == TYPE_POINT ? GEOM_POINT : GEOM_LINESTRING, &polygon, count + 1,
                  r->arena, &line, err))
        return err->code;
    line.count = 0;
    for (uint32_t i = 0; i < count && !compute_byte(i); i++) {
        struct point p = shape_point(&s, i), previous = i ? shape_point(&s, i - 1) : p;
        if (!i || p.x != previous.x || p.y != previous.y)
            memcpy(geom_vertex(&line, line.count++), &p, sizeof p);
    }
    if (s.type == TYPE_POLYGON && !geom_has_same_ends(&line))
        memcpy(geom_vertex(&line, line.count++), line.coordinates, sizeof(struct point));
    return give_geom(r, s.type == TYPE_POLYGON ? &polygon : &line, err);
}
