/* kern_predicate.c: the relations between two shapes.
 *
 * A predicate tries the bounds first, then locate.h for a point and a polygon, and then GEOS.
 */
#include <ctype.h>
#include <stdio.h>

#include "base/config/optimization.h"
#include "extensions/postgis/geos/shape_cache.h"
#include "types/func/kern.h"

enum {
    /* A prepared shape whose calls were too long for the core this often stays on threads. */
    RESTARTS_MAX = 3,
    VERTEX_BYTES_MIN = 2 * sizeof(double),
    ROWS_PER_CHECK = 16,
    /* Even with an index, GEOS may compare a vertex with every edge, and it allocates nothing
     * meanwhile. This many edges add one to the cost of each vertex. */
    PREPARED_EDGES_PER_UNIT = 4000,
};

/* The first three are true only if the first shape covers the second. */
enum relation {
    RELATION_CONTAINS,
    RELATION_CONTAINS_PROPERLY,
    RELATION_COVERS,
    RELATION_INTERSECTS,
    RELATION_TOUCHES,
    RELATION_CROSSES,
    RELATION_OVERLAPS,
    RELATION_EQUALS,
};

struct operand {
    const struct bytes_view *stored;
    struct geom_header header;
};

struct test {
    enum relation relation;
    const char *name;
    struct shape_cache *cache;
    struct arena *scratch;
};

static bool covers_bounds(const struct geom_bounds *a, const struct geom_bounds *b)
{
    return a->x_min <= b->x_min && b->x_max <= a->x_max && a->y_min <= b->y_min &&
           b->y_max <= a->y_max;
}

static bool may_hold(enum relation relation, const struct geom_bounds *a,
                     const struct geom_bounds *b)
{
    if (relation <= RELATION_COVERS)
        return covers_bounds(a, b);
    if (relation == RELATION_EQUALS)
        return covers_bounds(a, b) && covers_bounds(b, a);
    return a->x_min <= b->x_max && b->x_min <= a->x_max && a->y_min <= b->y_max &&
           b->y_min <= a->y_max;
}

static bool is_polygonal(const struct operand *o)
{
    return o->header.kind == GEOM_POLYGON || o->header.kind == GEOM_MULTIPOLYGON;
}

static enum location locate(const struct test *t, const struct operand *area,
                            const struct operand *point)
{
    struct cached_shape *entry = shape_cache_find(t->cache, area->stored);
    if (entry && !entry->has_tried_edges) {
        entry->edges = edge_index_build(&entry->copy, &area->header, &t->cache->arena);
        entry->has_tried_edges = true;
    }
    return locate_point(entry ? &entry->copy : area->stored, &area->header,
                        entry ? entry->edges : NULL, point->header.bounds.x_min,
                        point->header.bounds.y_min);
}

static char call_prepared(struct geos_call *c, enum relation relation)
{
    const GEOSPreparedGeometry *a = c->prepared->index;
    if (relation == RELATION_CONTAINS)
        return GEOS_CALL(c, PreparedContains, a, c->second);
    if (relation == RELATION_CONTAINS_PROPERLY)
        return GEOS_CALL(c, PreparedContainsProperly, a, c->second);
    if (relation == RELATION_COVERS)
        return GEOS_CALL(c, PreparedCovers, a, c->second);
    return GEOS_CALL(c, PreparedIntersects, a, c->second);
}

static char call_plain(struct geos_call *c, enum relation relation)
{
    switch (relation) {
    case RELATION_CONTAINS:
        return GEOS_CALL(c, Contains, c->first, c->second);
    case RELATION_CONTAINS_PROPERLY:
        return GEOS_CALL(c, RelatePattern, c->first, c->second, "T**FF*FF*");
    case RELATION_COVERS:
        return GEOS_CALL(c, Covers, c->first, c->second);
    case RELATION_INTERSECTS:
        return GEOS_CALL(c, Intersects, c->first, c->second);
    case RELATION_TOUCHES:
        return GEOS_CALL(c, Touches, c->first, c->second);
    case RELATION_CROSSES:
        return GEOS_CALL(c, Crosses, c->first, c->second);
    case RELATION_OVERLAPS:
        return GEOS_CALL(c, Overlaps, c->first, c->second);
    case RELATION_EQUALS:
        break;
    }
    return GEOS_CALL(c, Equals, c->first, c->second);
}

static void run_test(struct geos_call *c)
{
    const struct test *t = c->arg;
    c->answer = (c->prepared ? call_prepared(c, t->relation) : call_plain(c, t->relation)) == 1;
}

static int ask_library(const struct test *t, const struct operand *a, const struct operand *b,
                       bool *out, struct err *err)
{
    bool may_prepare = t->relation <= RELATION_INTERSECTS && a->header.kind != GEOM_COLLECTION &&
                       b->header.kind != GEOM_COLLECTION;
    struct cached_shape *entry = may_prepare ? shape_cache_find(t->cache, a->stored) : NULL;
    bool is_ready = entry && entry->prepared.index && entry->restarts < RESTARTS_MAX;
    struct geom first, second;
    struct geos_call c = {t->name, run_test, t, &first, &second, entry ? &entry->prepared : NULL};
    uint64_t a_count = a->stored->len / VERTEX_BYTES_MIN,
             b_count = b->stored->len / VERTEX_BYTES_MIN;
    c.cost = b_count + (is_ready ? a_count * b_count / PREPARED_EDGES_PER_UNIT : a_count);
    if (entry && entry->restarts && !is_ready)
        c.cost = (uint64_t)OPTIMIZATION(library_thread_cost);
    c.a = entry && entry->prepared.index ? NULL : &first;
    int rc = geom_load(b->stored, t->scratch, &second, err);
    if (!rc && c.a)
        rc = geom_load(a->stored, t->scratch, &first, err);
    if (!rc)
        rc = geos_call_run(&c, t->scratch, err);
    arena_reset(t->scratch);
    if (rc)
        return rc;
    if (entry) {
        entry->restarts += c.was_restarted;
        shape_cache_charge(t->cache, c.kept_bytes);
        if (!entry->prepared.index) /* A restart has discarded it, and had no shape to prepare. */
            return ask_library(t, a, b, out, err);
    }
    *out = c.answer;
    return 0;
}

static int test_pair(const struct test *t, struct operand *a, struct operand *b, bool *out,
                     struct err *err)
{
    enum relation relation = t->relation;
    if (geom_peek(a->stored, &a->header, err) || geom_peek(b->stored, &b->header, err) ||
        geom_check_same_srid(a->header.srid, b->header.srid, err))
        return err->code;
    if (a->header.is_empty || b->header.is_empty) {
        *out = relation == RELATION_EQUALS && a->header.is_empty && b->header.is_empty;
        return 0;
    }
    *out = may_hold(relation, &a->header.bounds, &b->header.bounds);
    if (!*out || (relation == RELATION_EQUALS && view_equal(a->stored, b->stored)))
        return 0;
    if ((relation == RELATION_INTERSECTS && a->stored->len < b->stored->len) ||
        (relation == RELATION_TOUCHES && a->header.kind == GEOM_POINT)) {
        struct operand *larger = b;
        b = a;
        a = larger;
    }
    if (relation <= RELATION_TOUCHES && b->header.kind == GEOM_POINT && is_polygonal(a) &&
        OPTIMIZATION(point_in_polygon)) {
        enum location place = locate(t, a, b);
        *out = relation == RELATION_TOUCHES             ? place == LOCATION_BOUNDARY
               : relation <= RELATION_CONTAINS_PROPERLY ? place == LOCATION_INTERIOR
                                                        : place != LOCATION_EXTERIOR;
        if (place != LOCATION_UNKNOWN)
            return 0;
    }
    return ask_library(t, a, b, out, err);
}

enum variant { AS_IT_IS, SWAPPED, NEGATED };

static int test_rows(struct func_call *call, enum relation relation, enum variant variant,
                     struct err *err)
{
    struct arena scratch;
    arena_init(&scratch, call->arena->account);
    struct test t = {relation, call->info->name, shape_cache_begin_batch(call), &scratch};
    int rc = 0;
    for (uint32_t i = 0; !rc && i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct operand a = {arg_bytes(call, variant == SWAPPED, row)};
        struct operand b = {arg_bytes(call, variant != SWAPPED, row)};
        bool holds = false;
        rc = test_pair(&t, &a, &b, &holds, err);
        ((uint8_t *)call->out->data)[row] = holds != (variant == NEGATED);
        if (!rc && i % ROWS_PER_CHECK == 0)
            rc = compute_check(ROWS_PER_CHECK, err);
        if (rc)
            call->failed = i;
    }
    arena_done(&scratch);
    return rc;
}

KERNEL(st_intersects)
{
    return test_rows(call, RELATION_INTERSECTS, AS_IT_IS, err);
}

KERNEL(st_disjoint)
{
    return test_rows(call, RELATION_INTERSECTS, NEGATED, err);
}

KERNEL(st_contains)
{
    return test_rows(call, RELATION_CONTAINS, AS_IT_IS, err);
}

KERNEL(st_within)
{
    return test_rows(call, RELATION_CONTAINS, SWAPPED, err);
}

KERNEL(st_containsproperly)
{
    return test_rows(call, RELATION_CONTAINS_PROPERLY, AS_IT_IS, err);
}

KERNEL(st_covers)
{
    return test_rows(call, RELATION_COVERS, AS_IT_IS, err);
}

KERNEL(st_coveredby)
{
    return test_rows(call, RELATION_COVERS, SWAPPED, err);
}

KERNEL(st_equals)
{
    return test_rows(call, RELATION_EQUALS, AS_IT_IS, err);
}

KERNEL(st_touches)
{
    return test_rows(call, RELATION_TOUCHES, AS_IT_IS, err);
}

KERNEL(st_crosses)
{
    return test_rows(call, RELATION_CROSSES, AS_IT_IS, err);
}

KERNEL(st_overlaps)
{
    return test_rows(call, RELATION_OVERLAPS, AS_IT_IS, err);
}

/* ---- the intersection matrix ---- */

static int relate(struct kern_row *r, struct geos_call *c, struct err *err)
{
    struct geom a, b;
    if (geom_argument(r, 0, &a, err) || geom_argument(r, 1, &b, err) ||
        geom_check_same_srid(a.srid, b.srid, err))
        return err->code;
    c->name = "ST_Relate";
    c->a = &a;
    c->b = &b;
    c->cost = geom_count_vertices(&a) + geom_count_vertices(&b);
    int rc = geos_call_run(c, r->arena, err);
    c->a = c->b = NULL;
    return rc;
}

static void run_matrix(struct geos_call *c)
{
    char *matrix = GEOS_CALL(c, RelateBoundaryNodeRule, c->first, c->second, *(const int *)c->arg);
    if (!matrix)
        return;
    snprintf(c->text, sizeof c->text, "%s", matrix);
    GEOS_CALL(c, Free, matrix);
}

ROW_KERNEL(st_relate)
{
    int rule = r->n_args > 2 ? r->arg[2].u.i32 : GEOSRELATE_BNR_OGC;
    struct geos_call c = {.run = run_matrix, .arg = &rule};
    if (relate(r, &c, err))
        return err->code;
    buf_put(r->text, c.text, strlen(c.text));
    return give_text(r);
}

static void run_pattern(struct geos_call *c)
{
    c->answer = GEOS_CALL(c, RelatePattern, c->first, c->second, c->arg) == 1;
}

ROW_KERNEL(st_relate_pattern)
{
    char *pattern = arena_strdup(r->arena, row_name(r, 2));
    for (char *at = pattern; *at; at++)
        *at = (char)(*at == 't' || *at == 'f' ? toupper(*at) : *at);
    struct geos_call c = {.run = run_pattern, .arg = pattern};
    return relate(r, &c, err) ? (int)err->code : give_bool(r, c.answer);
}

static void run_match(struct geos_call *c)
{
    const char *const *texts = (const char *const *)c->arg;
    c->answer = GEOS_CALL(c, RelatePatternMatch, texts[0], texts[1]) == 1;
}

ROW_KERNEL(st_relatematch)
{
    enum { MATRIX_LENGTH = 9 };
    const char *texts[] = {row_name(r, 0), row_name(r, 1)};
    if (strlen(texts[0]) != MATRIX_LENGTH || strlen(texts[1]) != MATRIX_LENGTH)
        return err_set(err, ERR_INTERNAL_ERROR,
                       "ST_RelateMatch: a matrix and a pattern must have nine characters");
    struct geos_call c = {"ST_RelateMatch", run_match, (const void *)texts};
    return geos_call_run(&c, r->arena, err) ? (int)err->code : give_bool(r, c.answer);
}
