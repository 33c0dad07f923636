/* library.c: loads GEOS, runs calls of it, and converts shapes to and from its objects. */
#include "extensions/postgis/geos/library.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/os/shared_object.h"
#include "extensions/postgis/geos/operation.h"
#include "types/func/func_oid.h"
#include "types/func/isolated_batch.h"
#include "types/type/record.h"

enum { RING_VERTICES_MIN = 4 };

static struct {
    struct isolated_version version;
    struct geos_library library;
    GEOSContextHandle_t context; /* It is NULL until the library is loaded. */
} geos = {{"GEOS", FN_POSTGIS_GEOS_VERSION}};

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
    return NULL;
}

static int open_library(struct err *err)
{
    struct shared_object *object;
    const char *name = "libgeos_c.so.1";
    if (shared_object_open(&name, 1, false, &object, err))
        return err->code;

    const char *missing = find_functions(object, &geos.library);
    if (!missing)
        return 0;
    shared_object_close(object);
    return err_set(err, ERR_IO_ERROR, "library \"%s\" has no function %s", name, missing);
}

static int load(struct err *err)
{
    struct err cause;
    if (geos.context)
        return 0;
    if (isolated_batch_require(err))
        return err->code;
    if (open_library(&cause)) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "node %u cannot load the GEOS library",
                isolated_batch_node_id());
        err_detail(err, "The dynamic linker reported: %s.", cause.message);
        return err_hint(err, "Install GEOS 3.11 or later on that node. On Debian and Ubuntu, the "
                             "package is libgeos-c1v5. The node needs no restart.");
    }

    geos.context = geos.library.GEOS_init_r();
    isolated_batch_note_version(&geos.version, geos.library.GEOSversion());
    return 0;
}

int geos_version(const char **out, struct err *err)
{
    return isolated_batch_get_version(&geos.version, out, err);
}

ROW_KERNEL(postgis_geos_version)
{
    return load(err) ? (int)err->code : give_bytes(r, geos.version.text, strlen(geos.version.text));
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
    double *copy = mem_alloc(((size_t)g->count + extra) * width);
    char *at = mempcpy(copy, g->coordinates, g->count * width);
    for (uint32_t i = 0; i < extra; i++)
        at = mempcpy(at, g->coordinates, width);
    GEOSCoordSequence *vertices =
        GEOS_CALL(c, CoordSeq_copyFromBuffer, copy, g->count + extra, g->has_z, g->has_m);
    free(copy);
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
    GEOSGeometry **parts = (GEOSGeometry **)mem_zalloc(g->count + 1, sizeof(void *)), *whole = NULL;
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
    for (uint32_t i = 0; !is_whole && i < count; i++)
        GEOS_CALL(c, Geom_destroy, parts[i]);
    free((void *)parts);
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

static void read_result(struct geos_call *c, struct arena *arena)
{
    bool may_have_z = !c->drops_z && (c->a->has_z || (c->b && c->b->has_z));
    struct reader r = {
        c, {.has_z = may_have_z && GEOS_CALL(c, HasZ, c->made) == 1, .srid = c->a->srid}};
    read_shape(&r, c->made, NULL);
    if (c->failure)
        return;
    r.block = arena_alloc(arena, r.bytes);
    r.bytes = 0;
    read_shape(&r, c->made, &c->shape);
}

/* ---- calls ---- */

void geos_prepared_done(struct geos_prepared *prepared)
{
    if (prepared->index)
        geos.library.GEOSPreparedGeom_destroy_r(geos.context, prepared->index);
    if (prepared->shape)
        geos.library.GEOSGeom_destroy_r(geos.context, prepared->shape);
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

int geos_call_run(struct geos_call *c, struct arena *arena, struct err *err)
{
    if (load(err))
        return err->code;
    c->library = &geos.library;
    c->context = geos.context;
    GEOS_CALL(c, Context_setErrorMessageHandler, note_error, c);

    bool has_arguments = write_arguments(c);
    c->has_refused_input = c->failure == ERR_INTERNAL_ERROR;
    if (has_arguments)
        c->run(c);

    if (c->first)
        GEOS_CALL(c, Geom_destroy, c->first);
    if (c->second)
        GEOS_CALL(c, Geom_destroy, c->second);
    if (c->made && !c->failure)
        read_result(c, arena);
    if (c->made)
        GEOS_CALL(c, Geom_destroy, c->made);
    if (c->failure && c->prepared)
        geos_prepared_done(c->prepared);
    return c->failure ? err_set(err, c->failure, "%s: %s", c->name, c->text) : 0;
}

int geos_give_record(struct kern_row *r, const struct datum *values)
{
    const struct func_out *outs;
    uint32_t count = func_outs(r->call->info->oid, &outs);
    record_begin(r->text, count);
    for (uint32_t i = 0; i < count; i++)
        record_add(r->text, outs[i].type, outs[i].name, (uint32_t)strlen(outs[i].name), &values[i]);
    return give_text(r);
}
