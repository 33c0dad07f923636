/* operation.c: the operations that make shapes, and PostGIS's rules for their special cases. */
#include "extensions/postgis/geos/operation.h"

#include <math.h>
#include <stdlib.h>
#include <strings.h>

#include "extensions/postgis/geos/library.h"

enum { QUARTER_SEGMENTS_DEFAULT = 8, MITRE_LIMIT_DEFAULT = 5 };

static const char *const names[] = {
    [GEOS_INTERSECTION] = "ST_Intersection",
    [GEOS_UNION] = "ST_Union",
    [GEOS_DIFFERENCE] = "ST_Difference",
    [GEOS_SYMMETRIC_DIFFERENCE] = "ST_SymDifference",
    [GEOS_SNAP] = "ST_Snap",
    [GEOS_UNARY_UNION] = "ST_UnaryUnion",
    [GEOS_REDUCE_PRECISION] = "ST_ReducePrecision",
    [GEOS_BUFFER] = "ST_Buffer",
    [GEOS_OFFSET_CURVE] = "ST_OffsetCurve",
    [GEOS_SIMPLIFY] = "ST_SimplifyPreserveTopology",
    [GEOS_CLIP] = "ST_ClipByBox2D",
    [GEOS_MAKE_VALID] = "ST_MakeValid",
    [GEOS_REPAIR_STRUCTURE] = "ST_MakeValid",
    [GEOS_CENTROID] = "ST_Centroid",
    [GEOS_POINT_ON_SURFACE] = "ST_PointOnSurface",
    [GEOS_CONVEX_HULL] = "ST_ConvexHull",
    [GEOS_ORIENTED_ENVELOPE] = "ST_OrientedEnvelope",
    [GEOS_LINE_MERGE] = "ST_LineMerge",
    [GEOS_NODE] = "ST_Node",
    [GEOS_POLYGONIZE] = "ST_Polygonize",
    [GEOS_BUILD_AREA] = "ST_BuildArea",
};

/* ---- the options of a buffer ---- */

static bool is_word(const char *text, size_t len, const char *word)
{
    return strlen(word) == len && memcmp(text, word, len) == 0;
}

static int set_style(const char *key, size_t key_len, const char *value, size_t len,
                     struct geos_style *style, struct err *err)
{
    static const struct {
        const char *key, *value;
        size_t offset;
        int32_t number;
    } choices[] = {{"endcap", "round", offsetof(struct geos_style, cap), GEOSBUF_CAP_ROUND},
                   {"endcap", "flat", offsetof(struct geos_style, cap), GEOSBUF_CAP_FLAT},
                   {"endcap", "butt", offsetof(struct geos_style, cap), GEOSBUF_CAP_FLAT},
                   {"endcap", "square", offsetof(struct geos_style, cap), GEOSBUF_CAP_SQUARE},
                   {"join", "round", offsetof(struct geos_style, join), GEOSBUF_JOIN_ROUND},
                   {"join", "mitre", offsetof(struct geos_style, join), GEOSBUF_JOIN_MITRE},
                   {"join", "miter", offsetof(struct geos_style, join), GEOSBUF_JOIN_MITRE},
                   {"join", "bevel", offsetof(struct geos_style, join), GEOSBUF_JOIN_BEVEL},
                   {"side", "left", offsetof(struct geos_style, side), 1},
                   {"side", "right", offsetof(struct geos_style, side), -1},
                   {"side", "both", offsetof(struct geos_style, side), 0}};
    char *end = NULL;
    for (size_t i = 0; i < sizeof choices / sizeof *choices; i++)
        if (is_word(key, key_len, choices[i].key) && is_word(value, len, choices[i].value)) {
            memcpy((char *)style + choices[i].offset, &choices[i].number, sizeof(int32_t));
            return 0;
        }
    double number = strtod(value, &end);
    bool is_number = len && end == value + len && fabs(number) <= INT32_MAX;
    if (is_number && is_word(key, key_len, "quad_segs")) {
        style->quarter_segments = (int32_t)number;
    } else if (is_number &&
               (is_word(key, key_len, "mitre_limit") || is_word(key, key_len, "miter_limit"))) {
        style->mitre_limit = number;
    } else {
        err_set(err, ERR_INTERNAL_ERROR, "Invalid buffer parameter: %.*s",
                err_shown((size_t)(value + len - key)), key);
        return err_hint(err, "The parameters are quad_segs=N, endcap=round|flat|butt|square, "
                             "join=round|mitre|bevel, mitre_limit=N and side=both|left|right.");
    }
    return 0;
}

int geos_parse_style(const char *options, struct geos_style *out, struct err *err)
{
    struct geos_style style = {QUARTER_SEGMENTS_DEFAULT, GEOSBUF_CAP_ROUND, GEOSBUF_JOIN_ROUND,
                               MITRE_LIMIT_DEFAULT};
    for (const char *at = options + strspn(options, " "); *at; at += strspn(at, " ")) {
        size_t len = strcspn(at, " "), key_len = strcspn(at, "= ");
        if (key_len + 1 >= len)
            return err_set(err, ERR_INTERNAL_ERROR, "Missing value for buffer parameter %.*s",
                           err_shown(key_len), at);
        if (set_style(at, key_len, at + key_len + 1, len - key_len - 1, &style, err))
            return err->code;
        at += len;
    }
    *out = style;
    return 0;
}

/* ---- the calls ---- */

static GEOSGeometry *make_buffer(struct geos_call *c, const struct geos_request *q)
{
    GEOSBufferParams *options = c->library->GEOSBufferParams_create_r(c->context);
    if (!options)
        return NULL;
    GEOS_CALL(c, BufferParams_setEndCapStyle, options, q->style.cap);
    GEOS_CALL(c, BufferParams_setJoinStyle, options, q->style.join);
    GEOS_CALL(c, BufferParams_setMitreLimit, options, q->style.mitre_limit);
    GEOS_CALL(c, BufferParams_setQuadrantSegments, options, q->style.quarter_segments);
    GEOS_CALL(c, BufferParams_setSingleSided, options, q->style.side != 0);
    GEOSGeometry *made = GEOS_CALL(c, BufferWithParams, c->first, options,
                                   q->style.side < 0 ? -q->number : q->number);
    GEOS_CALL(c, BufferParams_destroy, options);
    return made;
}

static GEOSGeometry *repair_structure(struct geos_call *c, bool keeps_collapsed)
{
    GEOSMakeValidParams *options = c->library->GEOSMakeValidParams_create_r(c->context);
    GEOS_CALL(c, MakeValidParams_setMethod, options, GEOS_MAKE_VALID_STRUCTURE);
    GEOS_CALL(c, MakeValidParams_setKeepCollapsed, options, keeps_collapsed);
    GEOSGeometry *made = GEOS_CALL(c, MakeValidWithParams, c->first, options);
    GEOS_CALL(c, MakeValidParams_destroy, options);
    return made;
}

static GEOSGeometry *call_operation(struct geos_call *c, const struct geos_request *q)
{
    const GEOSGeometry *a = c->first, *b = c->second;
    double n = q->number;
    switch (q->operation) {
    case GEOS_INTERSECTION:
        return n < 0 ? GEOS_CALL(c, Intersection, a, b) : GEOS_CALL(c, IntersectionPrec, a, b, n);
    case GEOS_UNION:
        return n < 0 ? GEOS_CALL(c, Union, a, b) : GEOS_CALL(c, UnionPrec, a, b, n);
    case GEOS_DIFFERENCE:
        return n < 0 ? GEOS_CALL(c, Difference, a, b) : GEOS_CALL(c, DifferencePrec, a, b, n);
    case GEOS_SYMMETRIC_DIFFERENCE:
        return n < 0 ? GEOS_CALL(c, SymDifference, a, b) : GEOS_CALL(c, SymDifferencePrec, a, b, n);
    case GEOS_SNAP:
        return GEOS_CALL(c, Snap, a, b, n);
    case GEOS_UNARY_UNION:
        return n < 0 ? GEOS_CALL(c, UnaryUnion, a) : GEOS_CALL(c, UnaryUnionPrec, a, n);
    case GEOS_REDUCE_PRECISION:
        return GEOS_CALL(c, Geom_setPrecision, a, n, 0);
    case GEOS_BUFFER:
        return make_buffer(c, q);
    case GEOS_OFFSET_CURVE:
        return GEOS_CALL(c, OffsetCurve, a, n, q->style.quarter_segments, q->style.join,
                         q->style.mitre_limit);
    case GEOS_SIMPLIFY:
        return GEOS_CALL(c, TopologyPreserveSimplify, a, n);
    case GEOS_CLIP:
        return GEOS_CALL(c, ClipByRect, a, q->box.x_min, q->box.y_min, q->box.x_max, q->box.y_max);
    case GEOS_MAKE_VALID:
        return GEOS_CALL(c, MakeValid, a);
    case GEOS_REPAIR_STRUCTURE:
        return repair_structure(c, n != 0);
    case GEOS_CENTROID:
        return GEOS_CALL(c, GetCentroid, a);
    case GEOS_POINT_ON_SURFACE:
        return GEOS_CALL(c, PointOnSurface, a);
    case GEOS_CONVEX_HULL:
        return GEOS_CALL(c, ConvexHull, a);
    case GEOS_ORIENTED_ENVELOPE:
        return GEOS_CALL(c, MinimumRotatedRectangle, a);
    case GEOS_LINE_MERGE:
        return n != 0 ? GEOS_CALL(c, LineMergeDirected, a) : GEOS_CALL(c, LineMerge, a);
    case GEOS_NODE:
        return GEOS_CALL(c, Node, a);
    case GEOS_POLYGONIZE:
        return GEOS_CALL(c, Polygonize, &a, 1);
    case GEOS_BUILD_AREA:
        return GEOS_CALL(c, BuildArea, a);
    }
    return NULL;
}

static void run_operation(struct geos_call *c)
{
    c->made = call_operation(c, c->arg);
}

/* ---- special cases ---- */

static struct geom make_empty(enum geom_kind kind, const struct geom *like)
{
    return (struct geom){kind, like->has_z, like->has_m, like->srid};
}

/* Returns true if the result follows from an argument's being empty. */
static bool answer_empty(const struct geos_request *q, struct geom *out)
{
    enum geos_operation op = q->operation;
    if (op <= GEOS_SYMMETRIC_DIFFERENCE && (geom_is_empty(q->a) || geom_is_empty(q->b))) {
        bool is_second = op == GEOS_INTERSECTION ? geom_is_empty(q->b)
                         : op == GEOS_UNION      ? geom_is_empty(q->a)
                         : op == GEOS_DIFFERENCE ? false
                                                 : !geom_is_empty(q->b);
        *out = is_second ? *q->b : *q->a;
        return true;
    }
    if (!geom_is_empty(q->a) || op == GEOS_POLYGONIZE || op == GEOS_SNAP)
        return false;
    if (op == GEOS_BUFFER)
        *out = (struct geom){GEOM_POLYGON, .srid = q->a->srid};
    else if (op == GEOS_BUILD_AREA || op == GEOS_ORIENTED_ENVELOPE)
        *out =
            (struct geom){GEOM_POLYGON, op == GEOS_BUILD_AREA && q->a->has_z, .srid = q->a->srid};
    else if (op == GEOS_CENTROID || op == GEOS_POINT_ON_SURFACE)
        *out = make_empty(GEOM_POINT, q->a);
    else if (op == GEOS_MAKE_VALID || op == GEOS_REPAIR_STRUCTURE)
        *out = (struct geom){q->a->kind, .srid = q->a->srid};
    else
        *out = *q->a;
    return true;
}

/* Returns true if the shape is wholly inside or outside the box. */
static bool answer_clip(const struct geos_request *q, struct geom *out)
{
    struct geom_bounds b;
    const struct geom_bounds *box = &q->box;
    (void)geom_find_bounds(q->a, &b);
    bool is_inside = box->x_min <= b.x_min && b.x_max <= box->x_max && box->y_min <= b.y_min &&
                     b.y_max <= box->y_max;
    bool is_outside = b.x_min > box->x_max || b.x_max < box->x_min || b.y_min > box->y_max ||
                      b.y_max < box->y_min;
    if (is_inside || is_outside)
        *out = is_inside ? *q->a : (struct geom){q->a->kind, .srid = q->a->srid};
    return is_inside || is_outside;
}

static int check_numbers(const struct geos_request *q, struct err *err)
{
    /* Beyond this, GEOS drops vertices that are too close, which takes very long. */
    enum { QUARTER_SEGMENTS_MAX = 1000000 };
    if (llabs(q->style.quarter_segments) > QUARTER_SEGMENTS_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "%s: quad_segs must not exceed %d",
                       names[q->operation], QUARTER_SEGMENTS_MAX);
    const double numbers[] = {q->number, q->box.x_min, q->box.y_min, q->box.x_max, q->box.y_max};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        double size = fabs(numbers[i]);
        if (!(size <= GEOS_NUMBER_MAX) || (!i && size > 0 && size < 1 / GEOS_NUMBER_MAX))
            return err_set(err, ERR_INVALID_PARAMETER_VALUE, "%s: the number %g is out of range",
                           names[q->operation], numbers[i]);
    }
    return 0;
}

/* A repaired collection stays a collection. */
static int wrap_in_multi(struct geom *g, struct arena *arena, struct err *err)
{
    struct geom part = *g;
    if (geom_make(part.kind + GEOM_POLYGON, &part, !geom_is_empty(&part), arena, g, err))
        return err->code;
    if (g->count)
        g->parts[0] = part;
    return 0;
}

int geos_compute(const struct geos_request *q, struct arena *arena, struct geom *out,
                 struct err *err)
{
    enum geos_operation op = q->operation;
    const struct geom *b = op <= GEOS_SNAP ? q->b : NULL;
    if (b && geom_check_same_srid(q->a->srid, b->srid, err))
        return err->code;
    if (answer_empty(q, out) || (op == GEOS_CLIP && answer_clip(q, out)))
        return 0;
    bool is_repair = op == GEOS_MAKE_VALID || op == GEOS_REPAIR_STRUCTURE;
    struct geos_call c = {names[op],
                          run_operation,
                          q,
                          q->a,
                          b,
                          .closes_rings = is_repair || op == GEOS_CLIP,
                          .drops_z = op == GEOS_ORIENTED_ENVELOPE};
    if (check_numbers(q, err) || geos_call_run(&c, arena, err))
        return err->code;
    if (is_repair && q->a->kind > GEOM_POLYGON && c.shape.kind <= GEOM_POLYGON &&
        wrap_in_multi(&c.shape, arena, err))
        return err->code;
    *out = c.shape;
    return 0;
}

/* ---- many shapes ---- */

/* The parts of the result may differ in their dimensions, so it is only fit for GEOS. */
static int gather(struct geom *shapes, uint32_t count, struct geom *out, struct err *err)
{
    *out = (struct geom){GEOM_COLLECTION, .srid = shapes->srid, .count = count, .parts = shapes};
    for (uint32_t i = 0; i < count; i++) {
        out->has_z |= shapes[i].has_z;
        if (geom_check_same_srid(out->srid, shapes[i].srid, err))
            return err->code;
    }
    return 0;
}

int geos_unite(struct geom *shapes, uint32_t count, double grid, struct arena *arena,
               struct geom *out, struct err *err)
{
    struct geom all;
    if (gather(shapes, count, &all, err))
        return err->code;
    if (!geom_is_empty(&all))
        return geos_compute(&(struct geos_request){GEOS_UNARY_UNION, &all, .number = grid}, arena,
                            out, err);
    uint8_t kind = GEOM_POINT;
    for (uint32_t i = 0; i < count; i++)
        kind = shapes[i].kind > kind ? shapes[i].kind : kind;
    *out = make_empty(kind, &all);
    return 0;
}

int geos_polygonize(struct geom *shapes, uint32_t count, struct arena *arena, struct geom *out,
                    struct err *err)
{
    struct geom all;
    if (gather(shapes, count, &all, err))
        return err->code;
    return geos_compute(&(struct geos_request){GEOS_POLYGONIZE, &all}, arena, out, err);
}

/* ---- circles ---- */

static void run_circle(struct geos_call *c)
{
    GEOSGeometry *circle = GEOS_CALL(c, MinimumBoundingCircle, c->first, &c->number, &c->made);
    if (circle)
        GEOS_CALL(c, Geom_destroy, circle);
}

int geos_find_circle(const struct geom *g, struct arena *arena, struct geom *center, double *radius,
                     struct err *err)
{
    struct geos_call c = {"ST_MinimumBoundingCircle", run_circle, .a = g, .closes_rings = true,
                          .drops_z = true};
    if (geos_call_run(&c, arena, err))
        return err->code;
    *center = c.shape;
    *radius = c.number;
    return 0;
}
