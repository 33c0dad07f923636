/* projection.c: ST_Transform. Consecutive rows with the same systems share one job. */
#include "extensions/postgis/projection/projection.h"

#include <math.h>

#include "base/config/optimization.h"
#include "extensions/postgis/projection/proj_library.h"
#include "extensions/postgis/projection/reference_system.h"
#include "types/func/kern.h"
#include "types/type/type_module.h"

enum { DEFINITION_BYTES_MAX = 8192, RUN_BYTES_MAX = 1 << 20 };

struct conversion {
    const char *from, *to;
    struct geom *shapes;
    uint32_t count, done_count;
    struct err *err;
    const struct proj_library *library;
    struct proj_transformation *transformation;
};

/* ---- Web Mercator ---- */

#define RADIANS (M_PI / 180)
#define MERCATOR_RADIUS 6378137.0

/* Returns whether all vertices are where PROJ neither wraps nor refuses them. */
static bool is_within(const struct geom *g, double x_max, double y_max)
{
    for (uint32_t i = 0; i < g->count; i++) {
        (void)compute_byte(i);
        if (geom_has_parts(g)
                ? !is_within(&g->parts[i], x_max, y_max)
                : !(fabs(geom_vertex(g, i)[0]) <= x_max && fabs(geom_vertex(g, i)[1]) <= y_max))
            return false;
    }
    return true;
}

/* The order of the operations gives PROJ's results to the last bit. */
static void convert_mercator(struct geom *g, bool is_forward)
{
    for (uint32_t i = 0; i < g->count && !compute_over(1); i++) {
        if (geom_has_parts(g)) {
            convert_mercator(&g->parts[i], is_forward);
            continue;
        }
        double *v = geom_vertex(g, i);
        if (is_forward) {
            v[0] = MERCATOR_RADIUS * (v[0] * RADIANS) + 0.0;
            v[1] = MERCATOR_RADIUS * asinh(tan(v[1] * RADIANS)) + 0.0;
        } else {
            v[0] = v[0] * (1 / MERCATOR_RADIUS) * (1 / RADIANS) + 0.0;
            v[1] = atan(sinh(v[1] * (1 / MERCATOR_RADIUS))) * (1 / RADIANS);
        }
    }
}

static void convert_directly(struct conversion *c)
{
    bool is_forward = strcmp(c->from, "EPSG:4326") == 0 && strcmp(c->to, "EPSG:3857") == 0;
    bool is_inverse = strcmp(c->from, "EPSG:3857") == 0 && strcmp(c->to, "EPSG:4326") == 0;
    double x_max = is_forward ? 180 : MERCATOR_RADIUS * M_PI, y_max = is_forward ? 89.9 : 1e8;
    while ((is_forward || is_inverse) && c->done_count < c->count &&
           is_within(&c->shapes[c->done_count], x_max, y_max))
        convert_mercator(&c->shapes[c->done_count++], is_forward);
}

/* ---- PROJ ---- */

static int convert_vertex(const struct conversion *c, double *v, bool has_z)
{
    PJ *operation = c->transformation->operation;
    c->library->proj_errno_reset(operation);
    PJ_COORD result = c->library->proj_trans(operation, PJ_FWD,
                                             (PJ_COORD){{v[0], v[1], has_z ? v[2] : 0, HUGE_VAL}});
    int code = c->library->proj_errno(operation);
    if (code)
        return err_set(c->err, ERR_INTERNAL_ERROR, "transform: %s (%d)",
                       c->library->proj_context_errno_string(c->transformation->context, code),
                       code);
    memcpy(v, result.v, (2 + has_z) * sizeof *v);
    return compute_check(10, c->err);
}

static int convert_shape(const struct conversion *c, struct geom *g)
{
    int rc = 0;
    for (uint32_t i = 0; !rc && i < g->count; i++)
        rc = geom_has_parts(g) ? convert_shape(c, &g->parts[i])
                               : convert_vertex(c, geom_vertex(g, i), g->has_z);
    return rc;
}

static int convert_in_job(void *arg)
{
    struct conversion *c = arg;
    int rc = 0;
    c->transformation = proj_library_take(c->from, c->to, c->err);
    if (!c->transformation)
        return c->err->code;
    while (c->done_count < c->count && !(rc = convert_shape(c, &c->shapes[c->done_count])))
        c->done_count++;
    proj_library_release(c->transformation);
    return rc;
}

static int convert(struct conversion *c)
{
    if (OPTIMIZATION(direct_mercator))
        convert_directly(c);
    if (c->done_count == c->count)
        return 0;
    c->library = proj_library_get(c->err);
    return c->library ? proj_library_run(convert_in_job, c, c->err) : (int)c->err->code;
}

int projection_apply(const char *from, const char *to, struct geom *g, struct err *err)
{
    return convert(&(struct conversion){from, to, g, 1, .err = err});
}

int projection_version(const char **out, struct err *err)
{
    const struct proj_library *library = proj_library_get(err);
    if (!library)
        return err->code;
    *out = library->full_version;
    return 0;
}

ROW_KERNEL(postgis_proj_version)
{
    const struct proj_library *library = proj_library_get(err);
    return library ? give_bytes(r, library->version, strlen(library->version)) : (int)err->code;
}

/* ---- the kernel ---- */

/* A system is given by a text, or else by an SRID. */
struct system_name {
    const struct bytes_view *text;
    int32_t srid;
};

struct request {
    struct system_name from, to;
    const struct bytes_view *user_systems;
};

/* The arguments are (shape, [from,] to, user systems), or (shape, from text, to text). */
static int read_request(const struct func_call *call, uint32_t row, struct request *out,
                        struct err *err)
{
    struct geom_header header;
    if (geom_peek(arg_bytes(call, 0, row), &header, err))
        return err->code;
    bool has_users = *call->info->name == '_';
    uint32_t to = call->n_args - 1 - has_users;
    *out = (struct request){.user_systems = has_users ? arg_bytes(call, to + 1, row) : NULL};
    if (to == 2)
        out->from.text = arg_bytes(call, 1, row);
    else
        out->from.srid = header.srid;
    if (call->info->args[to] == TYPE_INT4)
        out->to.srid = arg_i32(call, to, row);
    else
        out->to.text = arg_bytes(call, to, row);
    return 0;
}

static bool is_same_text(const struct bytes_view *a, const struct bytes_view *b)
{
    return a == b || (a && b && a->len == b->len && !memcmp(view_data(a), view_data(b), a->len));
}

static bool is_same_system(struct system_name a, struct system_name b)
{
    return a.srid == b.srid && is_same_text(a.text, b.text);
}

static int define_system(const struct request *r, struct system_name name, struct arena *arena,
                         const char **out, struct err *err)
{
    if (!name.text)
        return reference_system_define(name.srid, r->user_systems, arena, out, err);
    if (name.text->len > DEFINITION_BYTES_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "the definition of a coordinate system exceeds %d bytes",
                       DEFINITION_BYTES_MAX);
    *out = arena_strndup(arena, (const char *)view_data(name.text), name.text->len);
    if (strstr(*out, REFERENCE_SYSTEM_SEPARATOR))
        return err_set(err, ERR_INTERNAL_ERROR, "could not parse proj string '%.100s'", *out);
    return 0;
}

static int convert_as_requested(const struct request *r, struct conversion *c, struct arena *arena)
{
    if (!r->to.text && r->to.srid <= SRID_UNKNOWN)
        return err_set(c->err, ERR_INTERNAL_ERROR, "ST_Transform: %d is an invalid target SRID",
                       r->to.srid);
    if (!r->from.text && r->from.srid == SRID_UNKNOWN)
        return err_set(c->err, ERR_INTERNAL_ERROR,
                       "ST_Transform: Input geometry has unknown (0) SRID");
    if (!r->from.text && is_same_system(r->from, r->to)) {
        c->done_count = c->count;
        return 0;
    }
    if (define_system(r, r->from, arena, &c->from, c->err) ||
        define_system(r, r->to, arena, &c->to, c->err))
        return c->err->code;
    return convert(c);
}

/* PostGIS returns NULL if one system is a text and the SRID of the other is unknown. */
static bool gives_null(const struct request *r, struct arena *arena)
{
    const char *definition;
    struct err unknown;
    return !r->from.text != !r->to.text &&
           define_system(r, r->from.text ? r->to : r->from, arena, &definition, &unknown);
}

/* Transforms rows from position *at on, and advances *at beyond those that are done. */
static int transform_run(struct func_call *call, uint32_t *at, struct arena *arena, struct err *err)
{
    struct request first = {0}, next = {0};
    struct err later;
    uint32_t count = 1;
    if (read_request(call, call_row(call, *at), &first, err))
        return err->code;
    if (gives_null(&first, arena)) {
        out_null(call, call_row(call, (*at)++));
        return 0;
    }
    for (size_t bytes = 0; *at + count < call->n; count++) {
        uint32_t row = call_row(call, *at + count);
        bytes += arg_bytes(call, 0, row)->len;
        if (bytes > RUN_BYTES_MAX || read_request(call, row, &next, &later) ||
            !is_same_system(first.from, next.from) || !is_same_system(first.to, next.to) ||
            !is_same_text(first.user_systems, next.user_systems))
            break;
    }
    struct conversion c = {
        .shapes = arena_array(arena, struct geom, count), .count = count, .err = err};
    for (uint32_t i = 0; i < count; i++)
        if (geom_load(arg_bytes(call, 0, call_row(call, *at + i)), arena, &c.shapes[i], err))
            return err->code;
    int rc = convert_as_requested(&first, &c, arena);
    for (uint32_t i = 0; i < c.done_count; i++, ++*at) {
        struct datum stored;
        c.shapes[i].srid = first.to.srid;
        if (geom_store(&c.shapes[i], call->arena, &stored, err))
            return err->code;
        out_view(call, call_row(call, *at), stored.u.bytes);
    }
    return rc;
}

KERNEL(st_transform)
{
    struct arena arena;
    int rc = 0;
    uint32_t at = 0;
    arena_init(&arena, call->arena->account);
    while (!rc && at < call->n) {
        rc = compute_check(1, err) ? (int)err->code : transform_run(call, &at, &arena, err);
        arena_reset(&arena);
    }
    arena_done(&arena);
    return rc ? fail_row(call, at, rc) : 0;
}
