/* kern_predicate.c: the relations between two shapes.
 *
 * A predicate tries the bounds first, then locate.h for a point and a polygon or small_shape.h for
 * a rectangle, and then GEOS. The rows that need GEOS go to a helper process together.
 */
#include <ctype.h>
#include <stdio.h>

#include "base/config/optimization.h"
#include "extensions/postgis/geos/library.h"
#include "extensions/postgis/geos/relation.h"
#include "extensions/postgis/geos/shape_cache.h"
#include "extensions/postgis/geos/small_shape.h"
#include "types/func/isolated_batch.h"
#include "types/func/kern.h"

enum { ROWS_PER_CHECK = 16 };

struct operand {
    const struct bytes_view *stored;
    struct geom_header header;
};

/* A row that was left to GEOS. */
struct question {
    const struct bytes_view *a, *b;
    uint64_t prepared_id;
    uint32_t position;
};

struct test {
    enum relation relation;
    struct func_call *call;
    struct shape_cache *cache;
    struct arena row_arena;
    uint32_t position;          /* That of the current row. */
    struct question *questions; /* The fields from here on are set by the first question. */
    uint32_t question_count;
    struct vec answers; /* An enum relation_answer for each question. */
    struct isolated_batch *batch;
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

static void begin_requests(struct test *t)
{
    *t->batch = (struct isolated_batch){t->call->info, relation_test, &t->answers, t->call->arena};
}

static int send_question(struct test *t, uint32_t index, bool has_first, struct err *err)
{
    const struct question *q = &t->questions[index];
    struct datum args[] = {{PHYS_BYTES, .null = !has_first, .u.bytes = *q->a},
                           {PHYS_BYTES, .u.bytes = *q->b},
                           datum_i64(t->relation),
                           datum_i64((int64_t)q->prepared_id)};
    return isolated_batch_add(t->batch, q->position, index, args, sizeof args / sizeof *args, err);
}

static int ask_library(struct test *t, const struct operand *a, const struct operand *b,
                       struct err *err)
{
    if (!t->questions) {
        struct arena *arena = t->call->arena;
        t->questions = arena_array(arena, struct question, t->call->n - t->position);
        t->batch = arena_new(arena, struct isolated_batch);
        vec_alloc(&t->answers, PHYS_INT32, t->call->n - t->position, arena);
        begin_requests(t);
    }

    bool may_prepare = t->relation <= RELATION_INTERSECTS && a->header.kind != GEOM_COLLECTION &&
                       b->header.kind != GEOM_COLLECTION;
    struct cached_shape *entry = may_prepare ? shape_cache_find(t->cache, a->stored) : NULL;
    bool was_sent = entry && entry->prepared_id;
    if (entry && !was_sent)
        shape_cache_prepare(t->cache, entry);

    t->questions[t->question_count] =
        (struct question){a->stored, b->stored, entry ? entry->prepared_id : 0, t->position};
    return send_question(t, t->question_count++, !was_sent, err);
}

/* Returns whether the question exists and precedes the failed row, if `rc` says there is one. */
static bool is_answered(const struct test *t, uint32_t index, int rc)
{
    return index < t->question_count && (!rc || t->questions[index].position < t->call->failed);
}

/* Asks again where a helper has lacked a prepared shape, and now includes that shape. */
static int repeat_questions(struct test *t, int rc, struct err *err)
{
    const int32_t *answers = t->answers.data;
    uint64_t last_id = 0;
    begin_requests(t);
    for (uint32_t i = 0; is_answered(t, i, rc); i++) {
        if (answers[i] != RELATION_LACKS_SHAPE)
            continue;
        bool is_known = t->batch->pending_count && t->questions[i].prepared_id == last_id;
        last_id = t->questions[i].prepared_id;
        if (send_question(t, i, !is_known, err))
            rc = fail_row(t->call, t->questions[i].position, err->code);
    }
    return isolated_batch_finish(t->batch, rc, &t->call->failed, err);
}

/* Fills in the rows that were left to GEOS. Returns the first error, which may be `rc`. */
static int collect_answers(struct test *t, bool is_negated, int rc, struct err *err)
{
    rc = isolated_batch_finish(t->batch, rc, &t->call->failed, err);
    rc = repeat_questions(t, rc, err);

    const int32_t *answers = t->answers.data;
    for (uint32_t i = 0; is_answered(t, i, rc); i++) {
        uint32_t position = t->questions[i].position;
        if (bug_if(answers[i] == RELATION_LACKS_SHAPE, err))
            return fail_row(t->call, position, err->code);
        ((uint8_t *)t->call->out->data)[call_row(t->call, position)] =
            (answers[i] == RELATION_HOLDS) != is_negated;
    }
    return rc;
}

/* Sets *out if one shape is a rectangle and the other is small, or else leaves the row to GEOS. */
static int test_intersection(struct test *t, const struct operand *a, const struct operand *b,
                             bool *out, struct err *err)
{
    const struct operand *box = small_shape_is_box(b->stored, &b->header)   ? b
                                : small_shape_is_box(a->stored, &a->header) ? a
                                                                            : NULL;
    const struct bytes_view *other = box == a ? b->stored : a->stored;
    if (!box || other->len > SMALL_SHAPE_BYTES_MAX)
        return ask_library(t, a, b, err);

    struct geom g;
    arena_reset(&t->row_arena);
    if (geom_load(other, &t->row_arena, &g, err))
        return err->code;
    if (!small_shape_test_box(&g, &box->header.bounds, out))
        return ask_library(t, a, b, err);

    /* The use counts, because GEOS may judge an invalid shape differently once it is prepared. */
    (void)shape_cache_find(t->cache, a->stored);
    return 0;
}

/* Sets *out, unless it leaves the row to GEOS. */
static int test_pair(struct test *t, struct operand *a, struct operand *b, bool *out,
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
    if (relation == RELATION_INTERSECTS && OPTIMIZATION(small_shapes))
        return test_intersection(t, a, b, out, err);
    return ask_library(t, a, b, err);
}

enum variant { AS_IT_IS, SWAPPED, NEGATED };

static int test_rows(struct func_call *call, enum relation relation, enum variant variant,
                     struct err *err)
{
    struct test t = {relation, call, shape_cache_begin_batch(call)};
    arena_init(&t.row_arena, call->arena->account);

    int rc = 0;
    for (uint32_t i = 0; !rc && i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct operand a = {arg_bytes(call, variant == SWAPPED, row)};
        struct operand b = {arg_bytes(call, variant != SWAPPED, row)};
        bool holds = false;
        t.position = i;
        rc = test_pair(&t, &a, &b, &holds, err);
        ((uint8_t *)call->out->data)[row] = holds != (variant == NEGATED);
        if (!rc && i % ROWS_PER_CHECK == 0)
            rc = compute_check(ROWS_PER_CHECK, err);
        if (rc)
            call->failed = i;
    }

    arena_done(&t.row_arena);
    return t.questions ? collect_answers(&t, variant == NEGATED, rc, err) : rc;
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
