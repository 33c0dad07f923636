/* kern_overlay.c: buffers and intersections of geographies, which GEOS computes in a projection. */
#include "extensions/postgis/geos/operation.h"
#include "extensions/postgis/index/spatial_box.h"
#include "extensions/postgis/projection/projection.h"
#include "extensions/postgis/projection/reference_system.h"
#include "extensions/postgis/sphere/arc.h"

/* The middle and the size of the shapes' geocentric box, in degrees. */
struct extent {
    double center[2];
    double width, height;
};

static void add_to_box(const struct geom *g, struct unit_box *box)
{
    if (geom_is_empty(g))
        return;
    struct grid_box own = spatial_box_of_shape(g);
    unit_box_add(box, (struct unit){own.low[0], own.low[1], own.low[2]});
    unit_box_add(box, (struct unit){own.high[0], own.high[1], own.high[2]});
}

static struct extent measure_box(const struct unit_box *box)
{
    struct extent e = {0};
    struct unit sum = {0}, directions[8];
    double south = 90, north = -90, place[2];
    for (int i = 0; i < 8; i++) {
        struct unit corner = {(i & 1 ? box->high : box->low).x, (i & 2 ? box->high : box->low).y,
                              (i & 4 ? box->high : box->low).z};
        sum = unit_add(sum, 1, unit_normalize(corner));
        unit_to_place(corner, place);
        south = fmin(south, place[1]);
        north = fmax(north, place[1]);
        directions[i] = unit_normalize((struct unit){corner.x, corner.y});
        for (int k = 0; k < i; k++)
            e.width = fmax(e.width, acos(fmin(1, unit_dot(directions[i], directions[k]))));
    }
    unit_to_place(sum, e.center);
    e.width /= SPHERE_RADIANS;
    e.height = north - south;
    return e;
}

/* Prefers a polar projection, then a zone of UTM, then an equal-area projection on a coarser grid.
 * Larger shapes get Mercator's projection. */
static const char *choose_projection(struct extent e, struct arena *arena)
{
    double longitude = e.center[0], latitude = e.center[1];
    if (fabs(latitude) > 70 && e.height < 45)
        return latitude > 0 ? "+proj=laea +ellps=WGS84 +lat_0=90 +lon_0=-40"
                            : "+proj=laea +ellps=WGS84 +lat_0=-90 +lon_0=0";
    if (e.width < 6)
        return arena_printf(arena, "+proj=utm +ellps=WGS84 +zone=%d%s",
                            (int)fmin(60, floor((longitude + 180) / 6) + 1),
                            latitude < 0 ? " +south" : "");
    double middle = (floor(latitude / 30) + 0.5) * 30;
    double width = fabs(middle) < 30 ? 30 : fabs(middle) < 60 ? 45 : 90;
    if (e.height < 25 && e.width < width)
        return arena_printf(arena, "+proj=laea +ellps=WGS84 +lat_0=%g +lon_0=%g", middle,
                            (floor(longitude / width) + 0.5) * width);
    return "+proj=merc +ellps=WGS84";
}

static int give_overlay(struct kern_row *r, struct geos_request request, struct err *err)
{
    struct geom shapes[2], result;
    struct unit_box box = {{2, 2, 2}, {-2, -2, -2}};
    uint32_t count = request.operation == GEOS_INTERSECTION ? 2 : 1;
    const char *system = NULL;
    for (uint32_t i = 0; i < count; i++) {
        if (geom_argument(r, i, &shapes[i], err))
            return err->code;
        add_to_box(&shapes[i], &box);
    }
    const char *plane = choose_projection(measure_box(&box), r->arena);
    for (uint32_t i = 0; i < count; i++) {
        if (reference_system_define(shapes[i].srid ? shapes[i].srid : SRID_WGS84, NULL, r->arena,
                                    &system, err) ||
            projection_apply(system, plane, &shapes[i], err))
            return err->code;
        shapes[i].srid = SRID_UNKNOWN;
    }
    request.a = &shapes[0];
    request.b = count == 2 ? &shapes[1] : NULL;
    if (geos_compute(&request, r->arena, &result, err) ||
        projection_apply(plane, "EPSG:4326", &result, err))
        return err->code;
    result.srid = SRID_WGS84;
    return give_geom(r, &result, err);
}

ROW_KERNEL(geography_buffer)
{
    struct geos_request request = {GEOS_BUFFER, .number = r->arg[1].u.f64};
    const char *options = r->n_args == 3 && r->call->info->args[2] == TYPE_INT4
                              ? arena_printf(r->arena, "quad_segs=%d", r->arg[2].u.i32)
                              : kern_row_options(r, 2, err);
    if (!options || geos_parse_style(options, &request.style, err))
        return err->code;
    return give_overlay(r, request, err);
}

ROW_KERNEL(geography_intersection)
{
    return give_overlay(r, (struct geos_request){GEOS_INTERSECTION, .number = -1}, err);
}
