/* library.c: loads GEOS, runs calls of it, and converts shapes to and from its objects. */
#include "extensions/postgis/geos/library.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/os/shared_object.h"
#include "base/runtime/env.h"
#include "base/runtime/log.h"

enum { RING_VERTICES_MIN = 4, STACK_BYTES_PER_VERTEX = 512, STACK_VERTICES_MAX = 1 << 22 };

static struct geos_library *_Atomic loaded;

/* ---- loading ---- */

static const char *find_functions(struct shared_object *object, struct geos_library *library)
{
    static const struct {
        const char *name;
        size_t offset;
    } functions[] = {
#define GEOS_FUNCTION(name) {#name, offsetof(struct geos_library, name)},
#include "extensions/postgis/geos/library.def"
#undef GEOS_FUNCTION
    };
    for (size_t i = 0; i < sizeof functions / sizeof *functions; i++) {
        void *address = shared_object_symbol(object, functions[i].name);
        if (!address)
            return functions[i].name;
        memcpy((char *)library + functions[i].offset, (const void *)&address, sizeof address);
    }
    /* The algorithms are in a second library, which has geos::util::Interrupt::process(). */
    const char *inner_name = "_ZN4geos4util9Interrupt7processEv";
    const void *inner = shared_object_symbol(object, inner_name);
    library->code = library_code_find(inner);
    return inner ? NULL : inner_name;
}

static void load(struct task *task, void *arg)
{
    struct err *err = arg;
    struct shared_object *object;
    const char *name = "libgeos_c.so.1";
    if (shared_object_open(&name, 1, false, &object, err))
        return;
    struct geos_library *library = mem_zalloc(1, sizeof *library), *none = NULL;
    const char *missing = find_functions(object, library);
    if (missing) {
        err_set(err, ERR_IO_ERROR, "library \"%s\" has no function %s", name, missing);
        shared_object_close(object);
    } else {
        /* GEOS_interruptRequest is never used, because any thread may take it for its own. */
        library->GEOS_interruptRegisterCallback(library_call_check);
    }
    if (missing || !atomic_compare_exchange_strong(&loaded, &none, library))
        free(library);
}

static int load_for_caller(struct err *err)
{
    struct task *task = task_running();
    struct err cause = {0};
    if (task && task->computes)
        job_run(task, load, &cause);
    else
        load(task, &cause);
    if (loaded)
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "node %u cannot load the GEOS library",
            task ? task->env->log->node_id : 0);
    err_detail(err, "The dynamic linker reported: %s.", cause.message);
    return err_hint(err, "Install GEOS 3.11 or later on that node. On Debian and Ubuntu, the "
                         "package is libgeos-c1v5. The node needs no restart.");
}

int geos_library_get(const struct geos_library **out, struct err *err)
{
    int rc = loaded ? 0 : load_for_caller(err);
    *out = loaded;
    return rc;
}

/* ---- to GEOS ---- */

static void note_failure(struct geos_call *c, enum err_code code, const char *message)
{
    if (!c->failure)
        snprintf(c->text, sizeof c->text, "%s", message);
    c->failure = c->failure ? c->failure : code;
}

static void note_error(const char *message, void *arg)
{
    note_failure(arg, ERR_INTERNAL_ERROR, message);
}

static bool check_coordinates(struct geos_call *c, const struct geom *g)
{
    for (uint32_t i = 0; i < g->count; i++)
        for (uint32_t k = 0; k < 2; k++) {
            double value = geom_vertex(g, i)[k];
            if (fabs(value) <= GEOS_NUMBER_MAX || (c->is_validation && !isfinite(value)))
                continue;
            note_failure(c, ERR_INVALID_PARAMETER_VALUE,
                         "a coordinate is not a number between -1e100 and 1e100");
            return false;
        }
    return true;
}

/* Appends the first vertex `extra` times. */
static GEOSCoordSequence *write_vertices(struct geos_call *c, const struct geom *g, uint32_t extra)
{
    size_t width = geom_dimensions(g) * sizeof(double);
    if (!check_coordinates(c, g))
        return NULL;
    if (!extra)
        return GEOS_CALL(c, CoordSeq_copyFromBuffer, g->coordinates, g->count, g->has_z, g->has_m);
    double *copy = library_new(((size_t)g->count + extra) * width);
    char *at = mempcpy(copy, g->coordinates, g->count * width);
    for (uint32_t i = 0; i < extra; i++)
        at = mempcpy(at, g->coordinates, width);
    GEOSCoordSequence *vertices =
        GEOS_CALL(c, CoordSeq_copyFromBuffer, copy, g->count + extra, g->has_z, g->has_m);
    library_delete(copy);
    return vertices;
}

static GEOSGeometry *write_ring(struct geos_call *c, const struct geom *g)
{
    uint32_t extra = 0;
    if (c->closes_rings && g->count) {
        const double *first = geom_vertex(g, 0), *last = geom_vertex(g, g->count - 1);
        extra = g->count < RING_VERTICES_MIN ? RING_VERTICES_MIN - g->count
                                             : first[0] != last[0] || first[1] != last[1];
    }
    GEOSCoordSequence *vertices = write_vertices(c, g, extra);
    return vertices ? GEOS_CALL(c, Geom_createLinearRing, vertices) : NULL;
}

static GEOSGeometry *write_shape(struct geos_call *c, const struct geom *g);

static GEOSGeometry *write_parts(struct geos_call *c, const struct geom *g)
{
    static const int types[] = {[GEOM_MULTIPOINT] = GEOS_MULTIPOINT,
                                [GEOM_MULTILINESTRING] = GEOS_MULTILINESTRING,
                                [GEOM_MULTIPOLYGON] = GEOS_MULTIPOLYGON,
                                [GEOM_COLLECTION] = GEOS_GEOMETRYCOLLECTION};
    bool is_polygon = g->kind == GEOM_POLYGON, is_whole = true;
    GEOSGeometry **parts = (GEOSGeometry **)library_new(g->count * sizeof(void *)), *whole = NULL;
    uint32_t count = 0;
    for (uint32_t i = 0; is_whole && i < g->count; i++) {
        const struct geom *part = &g->parts[i];
        if (geom_is_empty(part)) /* Several algorithms of GEOS crash on empty parts. */
            continue;
        parts[count] = is_polygon ? write_ring(c, part) : write_shape(c, part);
        is_whole = parts[count] != NULL;
        count += is_whole;
    }
    if (is_whole)
        whole = is_polygon ? GEOS_CALL(c, Geom_createPolygon, parts[0], parts + 1, count - 1)
                           : GEOS_CALL(c, Geom_createCollection, types[g->kind], parts, count);
    library_delete((void *)parts);
    return whole;
}

static GEOSGeometry *write_shape(struct geos_call *c, const struct geom *g)
{
    if (g->kind == GEOM_POLYGON && (!g->count || !g->parts[0].count))
        return c->library->GEOSGeom_createEmptyPolygon_r(c->context);
    if (geom_has_parts(g))
        return write_parts(c, g);
    bool is_point = g->kind == GEOM_POINT;
    if (!g->count)
        return is_point ? c->library->GEOSGeom_createEmptyPoint_r(c->context)
                        : c->library->GEOSGeom_createEmptyLineString_r(c->context);
    GEOSCoordSequence *vertices = write_vertices(c, g, !is_point && g->count == 1);
    if (!vertices)
        return NULL;
    return is_point ? GEOS_CALL(c, Geom_createPoint, vertices)
                    : GEOS_CALL(c, Geom_createLineString, vertices);
}

/* ---- from GEOS ---- */

/* A result is walked twice. The first walk has no block, and only adds up the bytes. */
struct reader {
    struct geos_call *c;
    struct geom like;
    char *block;
    size_t bytes;
};

static void *take(struct reader *r, size_t bytes)
{
    r->bytes += bytes;
    return r->block ? r->block + r->bytes - bytes : NULL;
}

static void read_shape(struct reader *r, const GEOSGeometry *from, struct geom *out)
{
    static const uint8_t kinds[] = {GEOM_POINT,        GEOM_LINESTRING, GEOM_LINESTRING,
                                    GEOM_POLYGON,      GEOM_MULTIPOINT, GEOM_MULTILINESTRING,
                                    GEOM_MULTIPOLYGON, GEOM_COLLECTION};
    struct geos_call *c = r->c;
    struct geom g = r->like;
    size_t type = (size_t)GEOS_CALL(c, GeomTypeId, from);
    if (type >= sizeof kinds) {
        note_error("the result is of an unknown kind", c);
        return;
    }
    g.kind = kinds[type];
    bool is_empty = GEOS_CALL(c, isEmpty, from), is_polygon = g.kind == GEOM_POLYGON;
    if (!geom_has_parts(&g) && !is_empty) {
        const GEOSCoordSequence *vertices = GEOS_CALL(c, Geom_getCoordSeq, from);
        GEOS_CALL(c, CoordSeq_getSize, vertices, &g.count);
        g.coordinates = take(r, (size_t)g.count * geom_dimensions(&g) * sizeof(double));
        if (g.coordinates)
            GEOS_CALL(c, CoordSeq_copyToBuffer, vertices, g.coordinates, g.has_z, false);
    } else if (!is_empty) {
        g.count = (uint32_t)(is_polygon ? 1 + GEOS_CALL(c, GetNumInteriorRings, from)
                                        : GEOS_CALL(c, GetNumGeometries, from));
        g.parts = take(r, g.count * sizeof g);
        for (int i = 0; i < (int)g.count; i++) {
            const GEOSGeometry *part = !is_polygon ? GEOS_CALL(c, GetGeometryN, from, i)
                                       : i         ? GEOS_CALL(c, GetInteriorRingN, from, i - 1)
                                                   : GEOS_CALL(c, GetExteriorRing, from);
            read_shape(r, part, g.parts ? &g.parts[i] : NULL);
        }
    }
    if (out)
        *out = g;
}

static void read_result(struct geos_call *c)
{
    bool may_have_z = !c->drops_z && (c->a->has_z || (c->b && c->b->has_z));
    struct reader r = {
        c, {.has_z = may_have_z && GEOS_CALL(c, HasZ, c->made) == 1, .srid = c->a->srid}};
    read_shape(&r, c->made, NULL);
    if (c->failure)
        return;
    library_call_charge(r.bytes);
    c->block = r.block = arena_block(r.bytes + 1);
    r.bytes = 0;
    read_shape(&r, c->made, &c->shape);
}

/* ---- calls ---- */

void geos_prepared_done(struct geos_prepared *prepared)
{
    library_heap_done(&prepared->heap);
    *prepared = (struct geos_prepared){0};
}

static bool write_arguments(struct geos_call *c)
{
    struct geos_prepared *p = c->prepared;
    if (p && !p->shape && c->a && (p->shape = write_shape(c, c->a)))
        p->index = GEOS_CALL(c, Prepare, p->shape);
    if (p ? !p->index : c->a && !(c->first = write_shape(c, c->a)))
        return false;
    return !c->b || (c->second = write_shape(c, c->b));
}

static void run_call(void *arg)
{
    struct geos_call *c = arg;
    c->failure = ERR_OK;
    c->first = c->second = c->made = NULL;
    bool has_arguments = write_arguments(c);
    c->has_refused_input = c->failure == ERR_INTERNAL_ERROR;
    if (has_arguments)
        c->run(c);
    if (c->first)
        GEOS_CALL(c, Geom_destroy, c->first);
    if (c->second)
        GEOS_CALL(c, Geom_destroy, c->second);
    if (c->made && !c->failure)
        read_result(c);
    if (c->made)
        GEOS_CALL(c, Geom_destroy, c->made);
}

static void discard_call(void *arg)
{
    struct geos_call *c = arg;
    arena_block_free(c->block);
    c->block = NULL;
    c->has_refused_input = false;
    if (c->prepared)
        geos_prepared_done(c->prepared);
}

int geos_call_run(struct geos_call *c, struct arena *arena, struct err *err)
{
    if (geos_library_get(&c->library, err))
        return err->code;
    uint64_t depth = c->vertex_count < STACK_VERTICES_MAX ? c->vertex_count : STACK_VERTICES_MAX;
    struct library_call call = {.run = run_call,
                                .discard = discard_call,
                                .heap = c->prepared ? &c->prepared->heap : NULL,
                                .arg = c,
                                .code = c->library->code,
                                .account = arena->account,
                                .cost = c->cost,
                                .stack_bytes = depth * STACK_BYTES_PER_VERTEX};
    c->context = c->library->GEOS_init_r();
    GEOS_CALL(c, Context_setErrorMessageHandler, note_error, c);
    int rc = library_call_run(&call, err);
    if (c->block)
        arena_take(arena, c->block);
    if (c->failure && c->prepared)
        geos_prepared_done(c->prepared);
    c->library->GEOS_finish_r(c->context);
    c->kept_bytes = call.kept_bytes;
    c->was_restarted = call.was_restarted;
    if (!rc && c->failure)
        rc = err_set(err, c->failure, "%s: %s", c->name, c->text);
    return rc ? rc : compute_check(1, err);
}
