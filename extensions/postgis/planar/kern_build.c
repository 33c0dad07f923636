/* kern_build.c: the functions that build a shape from numbers or from other shapes. */
#include "extensions/postgis/planar/planar_int.h"
#include "types/type/type_module.h"

/* The coordinates are the first arguments, and an SRID may follow them. */
static int give_new_point(struct kern_row *r, bool has_z, bool has_m, struct err *err)
{
    double coordinates[4];
    struct geom g = {GEOM_POINT, has_z, has_m, SRID_UNKNOWN, 1, coordinates};
    uint32_t count = geom_dimensions(&g);
    for (uint32_t k = 0; k < count; k++)
        coordinates[k] = r->arg[k].u.f64;
    if (r->n_args > count)
        g.srid = geom_clamp_srid(r->arg[count].u.i32);
    return give_geom(r, &g, err);
}

ROW_KERNEL(st_point)
{
    return give_new_point(r, false, false, err);
}

ROW_KERNEL(st_pointz)
{
    return give_new_point(r, true, false, err);
}

ROW_KERNEL(st_pointm)
{
    return give_new_point(r, false, true, err);
}

ROW_KERNEL(st_pointzm)
{
    return give_new_point(r, true, true, err);
}

static void append_point(struct vertex *v, void *context)
{
    struct geom *line = context;
    vertex_set(line, line->count++, *v);
}

/* Sets *out to a line string through all vertices of `g`. */
static int join_vertices(const struct geom *g, struct arena *arena, struct geom *out,
                         struct err *err)
{
    if (geom_make(GEOM_LINESTRING, g, (uint32_t)geom_count_vertices(g), arena, out, err))
        return err->code;
    out->count = 0;
    planar_each_vertex(g, append_point, out);
    return 0;
}

ROW_KERNEL(st_points)
{
    struct geom g, line, points;
    if (geom_argument(r, 0, &g, err) || join_vertices(&g, r->arena, &line, err) ||
        geom_make(GEOM_MULTIPOINT, &g, line.count, r->arena, &points, err))
        return err->code;
    for (uint32_t i = 0; i < line.count; i++) {
        (void)compute_byte(i);
        points.parts[i] = vertex_slice(&line, i, 1);
    }
    return give_geom(r, &points, err);
}

ROW_KERNEL(st_linefrommultipoint)
{
    struct geom g, line;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    if (g.kind != GEOM_MULTIPOINT)
        return refuse_argument("the argument of ST_LineFromMultiPoint must be a MULTIPOINT", err);
    return join_vertices(&g, r->arena, &line, err) ? (int)err->code : give_geom(r, &line, err);
}

/* ---- from several shapes ---- */

/* Loads the elements that are not NULL, after `*count` places that the caller fills. */
static struct geom *load_elements(struct array *array, uint32_t *count, struct arena *arena,
                                  struct err *err)
{
    struct geom *shapes = form_zeros(arena, ((size_t)array->n + 1) * sizeof *shapes, err);
    struct datum element;
    for (uint32_t i = 0; shapes && i < array->n && array_next(array, &element); i++)
        if (compute_check(1, err) ||
            (!element.null && geom_load(&element.u.bytes, arena, &shapes[(*count)++], err)))
            return NULL;
    return shapes;
}

int planar_combine(struct array *array, planar_combine_fn *combine, struct arena *arena,
                   struct datum *out, struct err *err)
{
    uint32_t count = 0;
    struct geom *shapes = load_elements(array, &count, arena, err);
    if (!shapes)
        return err->code;
    *out = datum_null(PHYS_BYTES);
    return count ? combine(shapes, count, arena, out, err) : 0;
}

static int open_array(const struct datum *value, struct array *out, struct err *err)
{
    return array_open(&value->u.bytes, out) ? 0
                                            : err_set(err, ERR_DATA_CORRUPTED, "malformed array");
}

static int check_alike(const struct geom *a, const struct geom *b, struct err *err)
{
    if (a->has_z != b->has_z || a->has_m != b->has_m)
        return refuse_argument("Operation on geometries with differing dimensionality", err);
    return geom_check_same_srid(a->srid, b->srid, err);
}

int planar_collect(struct geom *shapes, uint32_t count, struct arena *arena, struct datum *out,
                   struct err *err)
{
    struct geom all = shape_of_parts(multi_kind(shapes->kind), shapes, count);
    for (uint32_t i = 1; i < count; i++) {
        (void)compute_byte(i);
        if (check_alike(shapes, &shapes[i], err))
            return err->code;
        if (shapes[i].kind != shapes->kind)
            all.kind = GEOM_COLLECTION;
    }
    return geom_store(&all, arena, out, err);
}

static bool is_line_input(const struct geom *g)
{
    return g->kind <= GEOM_LINESTRING || g->kind == GEOM_MULTIPOINT;
}

int planar_make_line(struct geom *shapes, uint32_t count, struct arena *arena, struct datum *out,
                     struct err *err)
{
    struct geom line = {0};
    uint64_t total = 0;
    for (const struct geom *g = shapes; g < shapes + count; g++) {
        compute_tick(1);
        if (!is_line_input(g))
            continue;
        if (line.kind && geom_check_same_srid(line.srid, g->srid, err))
            return err->code;
        line =
            (struct geom){GEOM_LINESTRING, line.has_z || g->has_z, line.has_m || g->has_m, g->srid};
        total += geom_count_vertices(g);
    }
    *out = datum_null(PHYS_BYTES);
    if (!line.kind)
        return 0;
    if (geom_make(GEOM_LINESTRING, &line, (uint32_t)total, arena, &line, err))
        return err->code;
    line.count = 0;
    for (struct geom *g = shapes; g < shapes + count; g++) {
        if (g->kind == GEOM_LINESTRING && g->count) {
            if (check_alike(&line, g, err))
                return err->code;
            /* A line string that starts at the current end does not repeat that vertex. */
            const double *end = line.count ? geom_vertex(&line, line.count - 1) : NULL;
            if (end && end[0] == g->coordinates[0] && end[1] == g->coordinates[1])
                *g = vertex_slice(g, 1, g->count - 1);
        }
        if (is_line_input(g))
            planar_each_vertex(g, append_point, &line);
    }
    return geom_store(&line, arena, out, err);
}

static int combine_array(struct kern_row *r, planar_combine_fn *combine, struct err *err)
{
    struct array array;
    return open_array(&r->arg[0], &array, err)
               ? (int)err->code
               : planar_combine(&array, combine, r->arena, &r->out, err);
}

ROW_KERNEL(st_collect_array)
{
    return combine_array(r, planar_collect, err);
}

ROW_KERNEL(st_makeline_array)
{
    return combine_array(r, planar_make_line, err);
}

ROW_KERNEL(st_collect)
{
    struct geom pair[2];
    if (r->arg[0].null || r->arg[1].null)
        return give(r, r->arg[r->arg[0].null]);
    if (geom_argument(r, 0, &pair[0], err) || geom_argument(r, 1, &pair[1], err))
        return err->code;
    return planar_collect(pair, 2, r->arena, &r->out, err);
}

ROW_KERNEL(st_makeline)
{
    struct geom pair[2];
    if (geom_argument(r, 0, &pair[0], err) || geom_argument(r, 1, &pair[1], err))
        return err->code;
    if (geom_has_parts(&pair[0]) || geom_has_parts(&pair[1]))
        return refuse_argument("Input geometries must be points or lines", err);
    return planar_make_line(pair, 2, r->arena, &r->out, err);
}

static int give_polygon(struct kern_row *r, struct geom *rings, uint32_t count, struct err *err)
{
    for (const struct geom *ring = rings; ring < rings + count; ring++) {
        const char *fault = ring->kind != GEOM_LINESTRING     ? "be a line"
                            : ring->count < RING_VERTICES_MIN ? "have at least 4 points"
                            : !geom_has_same_ends(ring)       ? "be closed"
                                                              : NULL;
        if (fault)
            return err_set(err, ERR_INTERNAL_ERROR, "%s must %s", ring == rings ? "shell" : "holes",
                           fault);
        if (check_alike(rings, ring, err))
            return err->code;
    }
    struct geom polygon = shape_of_parts(GEOM_POLYGON, rings, count);
    return give_geom(r, &polygon, err);
}

ROW_KERNEL(st_makepolygon)
{
    struct geom g;
    return geom_argument(r, 0, &g, err) ? (int)err->code : give_polygon(r, &g, 1, err);
}

ROW_KERNEL(st_polygon)
{
    struct geom g;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    g.srid = geom_clamp_srid(r->arg[1].u.i32);
    return give_polygon(r, &g, 1, err);
}

ROW_KERNEL(st_makepolygon_with_holes)
{
    struct array holes;
    uint32_t count = 1;
    if (open_array(&r->arg[1], &holes, err))
        return err->code;
    uint32_t hole_count = holes.n;
    struct geom *rings = load_elements(&holes, &count, r->arena, err);
    if (!rings || geom_argument(r, 0, rings, err))
        return err->code;
    return count <= hole_count ? refuse_argument("holes must not be NULL", err)
                               : give_polygon(r, rings, count, err);
}
