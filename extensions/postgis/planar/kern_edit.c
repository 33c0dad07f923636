/* kern_edit.c: the functions that return a changed shape. */
#include <math.h>

#include "extensions/postgis/planar/planar_int.h"
#include "types/func/kern.h"
#include "types/type/type_module.h"

static void flip(struct vertex *v, void *context)
{
    *v = (struct vertex){{v->at[1], v->at[0], v->at[2], v->at[3]}};
}

static void shift_longitude(struct vertex *v, void *context)
{
    if (v->at[0] < 0)
        v->at[0] += 360;
    else if (v->at[0] > 180)
        v->at[0] -= 360;
}

ROW_KERNEL(st_setsrid)
{
    return geom_copy_with_srid(&r->arg[0].u.bytes, geom_clamp_srid(r->arg[1].u.i32), r->arena,
                               &r->out, err);
}

ROW_KERNEL(st_reverse)
{
    struct geom g;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    planar_reverse(&g);
    return give_geom(r, &g, err);
}

ROW_KERNEL(st_forcepolygoncw)
{
    struct geom g;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    planar_orient(&g, true);
    return give_geom(r, &g, err);
}

ROW_KERNEL(st_flipcoordinates)
{
    struct geom g;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    planar_each_vertex(&g, flip, NULL);
    return give_geom(r, &g, err);
}

ROW_KERNEL(st_shiftlongitude)
{
    struct geom g;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    planar_each_vertex(&g, shift_longitude, NULL);
    return give_geom(r, &g, err);
}

/* PostGIS also reverses the line strings that a collection has. */
ROW_KERNEL(st_forcepolygonccw)
{
    struct geom g;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    planar_orient(&g, true);
    planar_reverse(&g);
    return give_geom(r, &g, err);
}

/* ---- dimensions and kinds ---- */

static int give_forced(struct kern_row *r, struct geom *g, bool has_z, bool has_m, struct err *err)
{
    if (planar_force(g, has_z, has_m, row_f64(r, 1, 0), row_f64(r, 1U + has_z, 0), r->arena, err))
        return err->code;
    return give_geom(r, g, err);
}

ROW_KERNEL(st_force2d)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_forced(r, &g, false, false, err);
}

ROW_KERNEL(st_force3dz)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_forced(r, &g, true, false, err);
}

ROW_KERNEL(st_force3dm)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_forced(r, &g, false, true, err);
}

ROW_KERNEL(st_force4d)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_forced(r, &g, true, true, err);
}

static int give_multi(struct kern_row *r, struct geom *g, struct err *err)
{
    if (g->kind > GEOM_POLYGON)
        return give(r, r->arg[0]);
    struct geom multi = shape_of_parts(multi_kind(g->kind), g, 1);
    multi.count = !geom_is_empty(g);
    return give_geom(r, &multi, err);
}

ROW_KERNEL(st_multi)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_multi(r, &g, err);
}

ROW_KERNEL(st_forcecollection)
{
    struct geom g;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    struct geom collection = g.kind > GEOM_POLYGON ? g : shape_of_parts(GEOM_COLLECTION, &g, 1);
    collection.kind = GEOM_COLLECTION;
    return give_geom(r, &collection, err);
}

/* Returns the kind of the simple parts with the most dimensions, or 0 if there are none. */
static int highest_kind(const struct geom *g)
{
    int highest = g->kind > GEOM_POLYGON ? 0 : g->kind;
    for (uint32_t i = 0; g->kind > GEOM_POLYGON && i < g->count; i++) {
        int kind = highest_kind(&g->parts[i]);
        highest = kind > highest ? kind : highest;
    }
    return highest;
}

ROW_KERNEL(st_collectionextract)
{
    struct geom g, found;
    int32_t kind = r->n_args > 1 ? r->arg[1].u.i32 : 0;
    if (kind < 0 || kind > GEOM_POLYGON)
        return refuse_argument(
            "ST_CollectionExtract: only point, linestring and polygon may be extracted", err);
    if (geom_argument(r, 0, &g, err))
        return err->code;
    kind = kind ? kind : highest_kind(&g);
    if (kind == g.kind)
        return give(r, r->arg[0]);
    if (g.kind > GEOM_POLYGON && kind
            ? planar_extract(&g, kind, r->arena, &found, err)
            : geom_make(kind ? kind : GEOM_COLLECTION, &g, 0, r->arena, &found, err))
        return err->code;
    return give_geom(r, &found, err);
}

/* ---- affine transformations ---- */

static int give_affine(struct kern_row *r, struct geom *g, const double matrix[3][4],
                       struct err *err)
{
    planar_affine(g, matrix);
    return give_geom(r, g, err);
}

ROW_KERNEL(st_translate)
{
    struct geom g;
    const double matrix[3][4] = {
        {1, 0, 0, r->arg[1].u.f64}, {0, 1, 0, r->arg[2].u.f64}, {0, 0, 1, row_f64(r, 3, 0)}};
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_affine(r, &g, matrix, err);
}

ROW_KERNEL(st_transscale)
{
    struct geom g;
    double x = r->arg[3].u.f64, y = r->arg[4].u.f64;
    const double matrix[3][4] = {
        {x, 0, 0, r->arg[1].u.f64 * x}, {0, y, 0, r->arg[2].u.f64 * y}, {0, 0, 1, 0}};
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_affine(r, &g, matrix, err);
}

ROW_KERNEL(st_rotate)
{
    struct geom g;
    struct geom_header origin = {.kind = GEOM_POINT};
    if (geom_argument(r, 0, &g, err) ||
        (r->n_args == 3 && geom_peek(&r->arg[2].u.bytes, &origin, err)))
        return err->code;
    if (origin.kind != GEOM_POINT)
        return refuse_argument("the origin of ST_Rotate must be a POINT", err);
    if (origin.is_empty)
        return give_null(r);
    if (isinf(r->arg[1].u.f64))
        return err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE, "input is out of range");
    double x = r->n_args == 4 ? r->arg[2].u.f64 : origin.bounds.x_min;
    double y = r->n_args == 4 ? r->arg[3].u.f64 : origin.bounds.y_min;
    double c = cos(r->arg[1].u.f64), s = sin(r->arg[1].u.f64);
    const double matrix[3][4] = {
        {c, -s, 0, x - c * x + s * y}, {s, c, 0, y - s * x - c * y}, {0, 0, 1, 0}};
    return give_affine(r, &g, matrix, err);
}

static int transform_row(struct func_call *call, uint32_t row, struct arena *scratch,
                         struct err *err)
{
    /* The places of the arguments in the matrix, for two and for three dimensions. */
    static const uint8_t places[][12] = {{0, 1, 4, 5, 3, 7},
                                         {0, 1, 2, 4, 5, 6, 8, 9, 10, 3, 7, 11}};
    double matrix[3][4] = {[2][2] = 1};
    for (uint32_t k = 1; k < call->n_args; k++) {
        uint8_t place = places[call->n_args > 7][k - 1];
        matrix[place / 4][place % 4] = vec_datum(&call->args[k], row).u.f64;
    }
    struct geom g;
    struct datum out;
    if (geom_load(arg_bytes(call, 0, row), scratch, &g, err))
        return err->code;
    planar_affine(&g, matrix);
    if (geom_store(&g, call->arena, &out, err))
        return err->code;
    ((struct bytes_view *)call->out->data)[row] = out.u.bytes;
    return 0;
}

/* ST_Affine has more arguments than a row kernel can take. */
KERNEL(st_affine)
{
    struct arena scratch;
    int rc = 0;
    arena_init(&scratch, call->arena->account);
    for (uint32_t i = 0; !rc && i < call->n; i++) {
        if ((rc = transform_row(call, call_row(call, i), &scratch, err)))
            call->failed = i;
        arena_reset(&scratch);
    }
    arena_done(&scratch);
    return rc;
}

struct scaling {
    struct vertex factor, origin;
};

static void scale(struct vertex *v, void *context)
{
    const struct scaling *s = context;
    for (int k = 0; k < 4; k++)
        v->at[k] = s->origin.at[k] == 0
                       ? v->at[k] * s->factor.at[k]
                       : (v->at[k] - s->origin.at[k]) * s->factor.at[k] + s->origin.at[k];
}

ROW_KERNEL(st_scale)
{
    struct geom g;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    planar_each_vertex(
        &g, scale, &(struct scaling){{{r->arg[1].u.f64, r->arg[2].u.f64, row_f64(r, 3, 1), 1}}});
    return give_geom(r, &g, err);
}

ROW_KERNEL(st_scale_by_point)
{
    struct geom g, factor, origin = {0};
    if (geom_argument(r, 0, &g, err) || geom_argument(r, 1, &factor, err) ||
        (r->n_args > 2 && geom_argument(r, 2, &origin, err)))
        return err->code;
    if (factor.kind != GEOM_POINT)
        return refuse_argument("Scale factor geometry parameter must be a point", err);
    if (planar_force(&factor, true, true, 1, 1, r->arena, err))
        return err->code;
    if (!factor.count)
        return refuse_argument("the factor of ST_Scale must not be empty", err);
    struct scaling s = {vertex_get(&factor, 0)};
    if (origin.kind == GEOM_POINT && origin.count)
        s.origin = vertex_get(&origin, 0);
    s.origin.at[3] = 0;
    planar_each_vertex(&g, scale, &s);
    return give_geom(r, &g, err);
}

/* ---- grids ---- */

static int give_snapped(struct kern_row *r, const double origin[4], const double size[4],
                        struct err *err)
{
    struct geom g;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    if (geom_is_empty(&g) || (size[0] == 0 && size[1] == 0 && size[2] == 0 && size[3] == 0))
        return give(r, r->arg[0]);
    planar_snap(&g, origin, size);
    return give_geom(r, &g, err);
}

ROW_KERNEL(st_snaptogrid)
{
    bool has_origin = r->n_args == 5;
    double origin[4] = {has_origin ? r->arg[1].u.f64 : 0, has_origin ? r->arg[2].u.f64 : 0};
    double size[4] = {r->arg[has_origin ? 3 : 1].u.f64, r->arg[r->n_args - 1].u.f64};
    return give_snapped(r, origin, size, err);
}

ROW_KERNEL(st_snaptogrid_at_point)
{
    struct geom point;
    if (geom_argument(r, 1, &point, err))
        return err->code;
    if (point.kind != GEOM_POINT)
        return refuse_argument("Offset geometry must be a point", err);
    struct vertex origin = point.count ? vertex_get(&point, 0) : (struct vertex){0};
    double size[4] = {r->arg[2].u.f64, r->arg[3].u.f64, r->arg[4].u.f64, r->arg[5].u.f64};
    return give_snapped(r, origin.at, size, err);
}

/* ---- curves, which no shape has ---- */

ROW_KERNEL(st_curvetoline)
{
    return give(r, r->arg[0]);
}

ROW_KERNEL(st_hasarc)
{
    return give_bool(r, false);
}
