/* kern_operation.c: the functions that make shapes with GEOS. */
#include <math.h>

#include "base/config/optimization.h"
#include "extensions/postgis/geos/operation.h"
#include "extensions/postgis/geos/small_shape.h"
#include "extensions/postgis/planar/edit.h"
#include "extensions/postgis/planar/measure.h"
#include "types/func/aggregate/agg_int.h"
#include "types/func/isolated_batch.h"
#include "types/type/type_module.h"

static double optional_number(const struct kern_row *r, uint32_t arg, double otherwise)
{
    return arg < r->n_args ? r->arg[arg].u.f64 : otherwise;
}

static int operate(struct kern_row *r, struct geos_request q, struct geom *out, struct err *err)
{
    struct geom a, b;
    q.a = &a;
    q.b = &b;
    if (geom_argument(r, 0, &a, err) || (q.operation <= GEOS_SNAP && geom_argument(r, 1, &b, err)))
        return err->code;
    return geos_compute(&q, r->arena, out, err);
}

static int give_result(struct kern_row *r, struct geos_request q, struct err *err)
{
    struct geom made = {0};
    return operate(r, q, &made, err) ? (int)err->code : give_geom(r, &made, err);
}

ROW_KERNEL(st_intersection)
{
    return give_result(
        r, (struct geos_request){GEOS_INTERSECTION, .number = optional_number(r, 2, -1)}, err);
}

ROW_KERNEL(st_union)
{
    return give_result(r, (struct geos_request){GEOS_UNION, .number = optional_number(r, 2, -1)},
                       err);
}

ROW_KERNEL(st_difference)
{
    return give_result(
        r, (struct geos_request){GEOS_DIFFERENCE, .number = optional_number(r, 2, -1)}, err);
}

ROW_KERNEL(st_symdifference)
{
    return give_result(
        r, (struct geos_request){GEOS_SYMMETRIC_DIFFERENCE, .number = optional_number(r, 2, -1)},
        err);
}

ROW_KERNEL(st_snap)
{
    return give_result(r, (struct geos_request){GEOS_SNAP, .number = r->arg[2].u.f64}, err);
}

ROW_KERNEL(st_unaryunion)
{
    return give_result(
        r, (struct geos_request){GEOS_UNARY_UNION, .number = optional_number(r, 1, -1)}, err);
}

ROW_KERNEL(st_reduceprecision)
{
    return give_result(r, (struct geos_request){GEOS_REDUCE_PRECISION, .number = r->arg[1].u.f64},
                       err);
}

ROW_KERNEL(st_simplifypreservetopology)
{
    return give_result(r, (struct geos_request){GEOS_SIMPLIFY, .number = r->arg[1].u.f64}, err);
}

ROW_KERNEL(st_centroid)
{
    struct geom g;
    if (geom_argument(r, 0, &g, err))
        return err->code;

    double vertex[2];
    struct geom center = {GEOM_POINT, .srid = g.srid, .count = 1, .coordinates = vertex};
    bool is_found = OPTIMIZATION(small_shapes) && row_len(r, 0) <= SMALL_SHAPE_BYTES_MAX &&
                    small_shape_find_centroid(&g, vertex);
    if (!is_found &&
        geos_compute(&(struct geos_request){GEOS_CENTROID, &g}, r->arena, &center, err))
        return err->code;
    return give_geom(r, &center, err);
}

ROW_KERNEL(st_pointonsurface)
{
    return give_result(r, (struct geos_request){GEOS_POINT_ON_SURFACE}, err);
}

ROW_KERNEL(st_convexhull)
{
    return give_result(r, (struct geos_request){GEOS_CONVEX_HULL}, err);
}

ROW_KERNEL(st_orientedenvelope)
{
    return give_result(r, (struct geos_request){GEOS_ORIENTED_ENVELOPE}, err);
}

ROW_KERNEL(st_linemerge)
{
    return give_result(
        r, (struct geos_request){GEOS_LINE_MERGE, .number = r->n_args > 1 && r->arg[1].u.b}, err);
}

static int give_buffer(struct kern_row *r, struct geos_request q, struct err *err)
{
    struct geom_header h;
    if (geom_peek(&r->arg[0].u.bytes, &h, err))
        return err->code;

    double vertices[2 * (4 * SMALL_SHAPE_SEGMENTS_MAX + 1)];
    const double center[] = {h.bounds.x_min, h.bounds.y_min};
    bool is_circle = h.kind == GEOM_POINT && !h.is_empty && !h.has_z &&
                     q.style.cap == GEOS_STYLE_ROUND && !q.style.side;
    if (!OPTIMIZATION(small_shapes) || !is_circle ||
        !small_shape_draw_circle(center, q.number, q.style.quarter_segments, vertices))
        return give_result(r, q, err);

    struct geom ring = {GEOM_LINESTRING, .count = 4 * (uint32_t)q.style.quarter_segments + 1,
                        .coordinates = vertices};
    return give_geom(r, &(struct geom){GEOM_POLYGON, .srid = h.srid, .count = 1, .parts = &ring},
                     err);
}

ROW_KERNEL(st_buffer)
{
    struct geos_request q = {GEOS_BUFFER, .number = r->arg[1].u.f64};
    const char *options = kern_row_options(r, 2, err);
    if (!options || geos_parse_style(options, &q.style, err))
        return err->code;
    return give_buffer(r, q, err);
}

ROW_KERNEL(st_buffer_segments)
{
    struct geos_request q = {GEOS_BUFFER, .number = r->arg[1].u.f64};
    if (geos_parse_style("", &q.style, err))
        return err->code;
    q.style.quarter_segments = r->arg[2].u.i32;
    return give_buffer(r, q, err);
}

ROW_KERNEL(st_buildarea)
{
    struct geom_header header;
    struct geom made = {0};
    if (geom_peek(&r->arg[0].u.bytes, &header, err) ||
        operate(r, (struct geos_request){GEOS_BUILD_AREA}, &made, err))
        return err->code;
    return !header.is_empty && geom_is_empty(&made) ? give_null(r) : give_geom(r, &made, err);
}

ROW_KERNEL(st_clipbybox2d)
{
    struct geos_request q = {GEOS_CLIP};
    if (bug_if(row_len(r, 1) < sizeof q.box, err))
        return err->code;
    memcpy(&q.box, row_data(r, 1), sizeof q.box);
    return give_result(r, q, err);
}

/* ---- lines ---- */

ROW_KERNEL(st_node)
{
    struct geom g, made = {0};
    if (geom_argument(r, 0, &g, err))
        return err->code;
    if (planar_dimension(&g) != 1)
        return err_set(err, ERR_INTERNAL_ERROR,
                       "Noding geometries of dimension != 1 is unsupported");
    if (geom_is_empty(&g))
        return give_geom(r, &(struct geom){GEOM_COLLECTION, g.has_z, .srid = g.srid}, err);

    if (geos_compute(&(struct geos_request){GEOS_NODE, &g}, r->arena, &made, err))
        return err->code;
    struct geom result = geom_has_parts(&made) && made.count == 1 ? made.parts[0] : made;
    result.srid = g.srid;
    return give_geom(r, &result, err);
}

/* Replaces each line string in `g` by its offset, which may have several parts. */
static int offset_lines(struct geom *g, struct geos_request q, struct arena *arena, struct err *err)
{
    if (g->kind == GEOM_LINESTRING) {
        q.a = g;
        return geos_compute(&q, arena, g, err);
    }
    if (g->kind != GEOM_MULTILINESTRING && g->kind != GEOM_COLLECTION)
        return err_set(err, ERR_INTERNAL_ERROR, "ST_OffsetCurve: input is not linear");

    for (uint32_t i = 0; i < g->count; i++)
        if (offset_lines(&g->parts[i], q, arena, err))
            return err->code;
    return 0;
}

ROW_KERNEL(st_offsetcurve)
{
    struct geos_request q = {GEOS_OFFSET_CURVE, .number = r->arg[1].u.f64};
    struct geom g, lines;
    const char *options = kern_row_options(r, 2, err);
    if (!options || geos_parse_style(options, &q.style, err) || geom_argument(r, 0, &g, err))
        return err->code;
    if (q.number == 0 || geom_is_empty(&g))
        return give(r, r->arg[0]);
    if (strstr(options, "endcap=") || strstr(options, "side="))
        return err_set(
            err, ERR_INTERNAL_ERROR,
            "ST_OffsetCurve accepts only the parameters quad_segs, join and mitre_limit");

    int32_t srid = g.srid;
    if (planar_force(&g, false, false, 0, 0, r->arena, err) || offset_lines(&g, q, r->arena, err) ||
        planar_extract(&g, GEOM_LINESTRING, r->arena, &lines, err))
        return err->code;
    struct geom result = lines.count == 1 ? lines.parts[0] : geom_has_parts(&g) ? lines : g;
    result.srid = srid;
    return give_geom(r, &result, err);
}

/* ---- circles ---- */

ROW_KERNEL(st_minimumboundingcircle)
{
    struct geom g, center = {0}, circle;
    double radius = 0;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    if (geom_is_empty(&g))
        return give_geom(r, &(struct geom){GEOM_POINT, .srid = g.srid}, err);
    if (geos_find_circle(&g, r->arena, &center, &radius, err))
        return err->code;
    if (radius == 0)
        return give_geom(r, &center, err);
    int32_t quarter = r->arg[1].u.i32;
    if (quarter < 1)
        return err_set(err, ERR_INTERNAL_ERROR, "Need at least one segment per quarter-circle.");
    if (type_check_size((size_t)quarter * 8 * sizeof(double), err))
        return err->code;
    uint32_t count = 4 * (uint32_t)quarter;
    if (geom_make(GEOM_POLYGON, &center, 1, r->arena, &circle, err) ||
        geom_make(GEOM_LINESTRING, &center, count + 1, r->arena, circle.parts, err))
        return err->code;
    double step = 2 * M_PI / count;
    radius *= sqrt(1 + pow(tan(step / 2), 2)); /* The edges touch the circle from outside. */
    for (uint32_t i = 0; i <= count; i++) {
        double *v = geom_vertex(circle.parts, i);
        v[0] = center.coordinates[0] + radius * sin(i % count * step);
        v[1] = center.coordinates[1] + radius * cos(i % count * step);
        if (compute_check(1, err))
            return err->code;
    }
    return give_geom(r, &circle, err);
}

/* ---- arrays and aggregates ---- */

static int combine_array(struct kern_row *r, bool is_union, struct err *err)
{
    struct array array;
    struct datum element, last = {0};
    uint32_t count = 0;
    if (!array_open(&r->arg[0].u.bytes, &array))
        return err_set(err, ERR_DATA_CORRUPTED, "malformed array");
    for (struct array rest = array; array_next(&rest, &element); compute_tick(1)) {
        count += !element.null;
        last = element.null ? last : element;
    }
    if (!count)
        return give_null(r);
    if (is_union && count == 1)
        return give(r, compute_copy_datum(&last, r->arena));
    struct geom *shapes = form_zeros(r->arena, count * sizeof *shapes, err), made = {0};
    if (!shapes)
        return err->code;
    for (uint32_t i = 0; array_next(&array, &element);)
        if (!element.null && geom_load(&element.u.bytes, r->arena, &shapes[i++], err))
            return err->code;
    int rc = is_union ? geos_unite(shapes, count, -1, r->arena, &made, err)
                      : geos_polygonize(shapes, count, r->arena, &made, err);
    return rc ? rc : give_geom(r, &made, err);
}

ROW_KERNEL(st_union_array)
{
    return combine_array(r, true, err);
}

ROW_KERNEL(st_polygonize)
{
    return combine_array(r, false, err);
}

/* The state is the core's list of bytes. Each shape is stored as the size of the grid (f64), its
 * length (u32) and its bytes. The largest grid counts. */
AGG_FAMILY(geos_shapes)
AGG_FINAL(geos_shapes)
static_assert(sizeof(struct agg_state_collect) <= 24, "extension.def reserves 24 bytes");

void agg_init_geos_shapes(const struct agg_call *call, void *state)
{
    agg_init_collect(call, state);
}

int agg_step_geos_shapes(const struct agg_call *call, const struct vec *args, const uint16_t *sel,
                         uint32_t n, uint8_t *const *states, uint32_t at, void *one,
                         struct err *err)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel ? sel[i] : i;
        if (vec_is_null(&args[0], row))
            continue;
        struct bytes_view shape = vec_datum(&args[0], row).u.bytes;
        struct agg_state_collect *state = one ? one : agg_state(states, at, i);
        bool has_grid = call->n_args > 1 && !vec_is_null(&args[1], row);
        double grid = has_grid ? vec_datum(&args[1], row).u.f64 : -1;
        uint8_t prefix[sizeof grid + sizeof(uint32_t)];
        store_le32(mempcpy(prefix, &grid, sizeof grid), shape.len);
        state->n++;
        if (agg_collect_append(call, state, prefix, sizeof prefix, err) ||
            agg_collect_append(call, state, view_data(&shape), shape.len, err))
            return err->code;
    }
    return 0;
}

void agg_serialise_geos_shapes(const struct agg_call *call, const void *state, struct buf *out)
{
    agg_serialise_collect(call, state, out);
}

int agg_merge_geos_shapes(const struct agg_call *call, void *state, const uint8_t *data, size_t len,
                          struct err *err)
{
    return agg_merge_collect(call, state, data, len, err);
}

/* Runs in a helper. The arguments are the bytes of a state and the number of its shapes. */
static int combine_state(struct kern_row *r, struct err *err)
{
    struct buf_reader in = buf_reader_of(row_data(r, 0), row_len(r, 0));
    uint32_t count = (uint32_t)r->arg[1].u.i64;
    struct geom *shapes = form_zeros(r->arena, count * sizeof *shapes, err), made = {0};
    double grid = -1;
    if (!shapes)
        return err->code;
    for (uint32_t i = 0; i < count; i++) {
        uint64_t bits = buf_take_le64(&in);
        uint32_t len = buf_take_le32(&in);
        const uint8_t *data = buf_take(&in, len);
        double size;
        if (in.bad)
            return err_set(err, ERR_DATA_CORRUPTED, "malformed aggregate state");
        memcpy(&size, &bits, sizeof size);
        grid = size > grid && size > 0 ? size : grid;
        struct bytes_view stored = view_of(data, len);
        if (geom_load(&stored, r->arena, &shapes[i], err))
            return err->code;
    }

    int rc = strcmp(r->call->info->name, "st_polygonize") == 0
                 ? geos_polygonize(shapes, count, r->arena, &made, err)
                 : geos_unite(shapes, count, grid, r->arena, &made, err);
    return rc ? rc : give_geom(r, &made, err);
}

int agg_final_geos_shapes(const struct agg_call *call, uint8_t *const *states, uint32_t at,
                          uint32_t n, struct vec *out, struct arena *arena, struct err *err)
{
    struct isolated_batch batch = {func_info(call->agg->oid), combine_state, out, arena};
    uint32_t failed;
    int rc = 0;
    vec_alloc(out, PHYS_BYTES, n, arena);
    for (uint32_t i = 0; !rc && i < n; i++) {
        const struct agg_state_collect *state = agg_state(states, at, i);
        if (!state->n) {
            vec_set_null(out, i, arena);
            continue;
        }
        struct datum args[] = {datum_bytes(state->data, state->len), datum_i64(state->n)};
        rc = isolated_batch_add(&batch, i, i, args, 2, err);
    }
    return isolated_batch_finish(&batch, rc, &failed, err);
}

/* ---- overloads on text ---- */

/* These overloads decide calls with untyped literals, which could also be geographies. Each calls
 * the function of the same name that has a geometry in place of every leading text. */
ROW_KERNEL(geos_of_text)
{
    const struct func_info *own = r->call->info;
    uint32_t types[KERN_ROW_ARGS_MAX], first,
        count = func_find(own->name, strlen(own->name), &first);
    memcpy(types, own->args, r->n_args * sizeof *types);
    for (uint32_t i = 0; i < r->n_args && types[i] == TYPE_TEXT; i++) {
        struct bytes_view text = r->arg[i].u.bytes;
        types[i] = TYPE_GEOMETRY;
        if (type_in(r->call->env, TYPE_GEOMETRY, -1, (const char *)view_data(&text), text.len,
                    r->arena, &r->arg[i], err))
            return err->code;
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct func_info *f = func_by_name(first + i);
        if (f->n_args == r->n_args && memcmp(f->args, types, r->n_args * sizeof *types) == 0)
            return kern_row_call(r, f->oid, r->arg, &r->out, err);
    }
    return err_set(err, ERR_INTERNAL_ERROR, "function %s has no overload on geometry", own->name);
}
