/* projection.c: ST_Transform. Consecutive rows with the same systems share their definitions. */
#include "extensions/postgis/projection/projection.h"

#include <math.h>

#include "base/config/optimization.h"
#include "extensions/postgis/projection/reference_system.h"
#include "extensions/postgis/projection/transformation.h"
#include "types/func/isolated_batch.h"
#include "types/func/kern.h"
#include "types/type/type_module.h"

enum { DEFINITION_BYTES_MAX = 8192, SCRATCH_BYTES_MAX = 128 << 10 };

enum shortcut { NO_SHORTCUT, SAME_SYSTEM, TO_MERCATOR, FROM_MERCATOR };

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

static enum shortcut find_shortcut(const char *from, const char *to)
{
    if (!OPTIMIZATION(direct_mercator))
        return NO_SHORTCUT;
    if (strcmp(from, "EPSG:4326") == 0 && strcmp(to, "EPSG:3857") == 0)
        return TO_MERCATOR;
    if (strcmp(from, "EPSG:3857") == 0 && strcmp(to, "EPSG:4326") == 0)
        return FROM_MERCATOR;
    return NO_SHORTCUT;
}

/* Returns false, and leaves the shape unchanged, if it needs PROJ. */
static bool convert_directly(enum shortcut shortcut, struct geom *g)
{
    if (shortcut == NO_SHORTCUT || shortcut == SAME_SYSTEM)
        return shortcut == SAME_SYSTEM;
    bool is_forward = shortcut == TO_MERCATOR;
    double x_max = is_forward ? 180 : MERCATOR_RADIUS * M_PI, y_max = is_forward ? 89.9 : 1e8;
    if (!is_within(g, x_max, y_max))
        return false;
    convert_mercator(g, is_forward);
    return true;
}

/* ---- any systems ---- */

int projection_apply(const char *from, const char *to, struct geom *g, struct err *err)
{
    return convert_directly(find_shortcut(from, to), g) ? 0
                                                        : transformation_apply(from, to, g, err);
}

int projection_version(const char **out, struct err *err)
{
    return transformation_version(out, err);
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

/* PostGIS returns NULL if one system is a text and the SRID of the other is unknown. */
static bool gives_null(const struct request *r, struct arena *arena)
{
    const char *definition;
    struct err unknown;
    return !r->from.text != !r->to.text &&
           define_system(r, r->from.text ? r->to : r->from, arena, &definition, &unknown);
}

/* What the kernel does with the rows that have the same request. */
struct conversion {
    struct request request;
    bool is_planned, is_null;
    enum shortcut shortcut;
    struct datum systems; /* The target's SRID and the two definitions, each with a zero byte. */
    struct arena plan_arena, row_arena;
    struct isolated_batch batch;
};

static int plan_conversion(struct conversion *c, const struct request *r, struct err *err)
{
    struct arena *arena = &c->plan_arena;
    arena_reset(arena);
    c->request = *r;
    c->is_planned = true;
    c->is_null = gives_null(r, arena);
    if (c->is_null)
        return 0;

    if (!r->to.text && r->to.srid <= SRID_UNKNOWN)
        return err_set(err, ERR_INTERNAL_ERROR, "ST_Transform: %d is an invalid target SRID",
                       r->to.srid);
    if (!r->from.text && r->from.srid == SRID_UNKNOWN)
        return err_set(err, ERR_INTERNAL_ERROR,
                       "ST_Transform: Input geometry has unknown (0) SRID");
    c->shortcut = SAME_SYSTEM;
    if (!r->from.text && is_same_system(r->from, r->to))
        return 0;

    const char *from = "", *to = "";
    if (define_system(r, r->from, arena, &from, err) || define_system(r, r->to, arena, &to, err))
        return err->code;
    size_t len = sizeof(int32_t) + strlen(from) + 1 + strlen(to) + 1;
    char *systems = arena_alloc(arena, len);
    store_le32(systems, (uint32_t)r->to.srid);
    stpcpy(stpcpy(systems + sizeof(int32_t), from) + 1, to);
    c->systems = datum_bytes(systems, (uint32_t)len);
    c->shortcut = find_shortcut(from, to);
    return 0;
}

/* Runs in a helper. The arguments are a shape and conversion.systems. */
static int transform_with_library(struct kern_row *r, struct err *err)
{
    const char *from = (const char *)row_data(r, 1) + sizeof(int32_t);
    struct geom g;
    if (geom_argument(r, 0, &g, err) ||
        transformation_apply(from, from + strlen(from) + 1, &g, err))
        return err->code;
    g.srid = (int32_t)load_le32(row_data(r, 1));
    return give_geom(r, &g, err);
}

static int transform_row(struct func_call *call, uint32_t position, struct conversion *c,
                         struct err *err)
{
    uint32_t row = call_row(call, position);
    struct request r = {0};
    if (read_request(call, row, &r, err))
        return err->code;
    bool is_planned = c->is_planned && is_same_system(c->request.from, r.from) &&
                      is_same_system(c->request.to, r.to) &&
                      is_same_text(c->request.user_systems, r.user_systems);
    if (!is_planned && (compute_check(1, err) || plan_conversion(c, &r, err)))
        return err->code;
    if (c->is_null) {
        out_null(call, row);
        return 0;
    }

    struct geom g = {0};
    struct datum stored = {PHYS_BYTES, .u.bytes = *arg_bytes(call, 0, row)};
    if (c->shortcut != NO_SHORTCUT && geom_load(&stored.u.bytes, &c->row_arena, &g, err))
        return err->code;
    if (!convert_directly(c->shortcut, &g))
        return isolated_batch_add(&c->batch, position, row, (struct datum[]){stored, c->systems}, 2,
                                  err);

    g.srid = r.to.srid;
    if (geom_store(&g, call->arena, &stored, err))
        return err->code;
    out_view(call, row, stored.u.bytes);
    return 0;
}

KERNEL(st_transform)
{
    struct conversion c = {.batch = {call->info, transform_with_library, call->out, call->arena}};
    arena_init(&c.plan_arena, call->arena->account);
    arena_init(&c.row_arena, call->arena->account);

    int rc = 0;
    for (uint32_t i = 0; !rc && i < call->n; i++) {
        if (transform_row(call, i, &c, err))
            rc = fail_row(call, i, err->code);
        if (c.row_arena.total_bytes > SCRATCH_BYTES_MAX)
            arena_reset(&c.row_arena);
    }

    arena_done(&c.plan_arena);
    arena_done(&c.row_arena);
    return isolated_batch_finish(&c.batch, rc, &call->failed, err);
}
