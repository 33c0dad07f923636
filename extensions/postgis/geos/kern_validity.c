/* kern_validity.c: whether a shape is valid or simple, and its repair. */
#include <stdio.h>
#include <strings.h>

#include "base/config/optimization.h"
#include "extensions/postgis/geos/library.h"
#include "extensions/postgis/geos/operation.h"
#include "extensions/postgis/geos/small_shape.h"

static void keep_reason(struct geos_call *c, char *reason)
{
    if (!reason)
        return;
    snprintf(c->text, sizeof c->text, "%s", reason);
    GEOS_CALL(c, Free, reason);
}

static void run_detail(struct geos_call *c)
{
    char *reason = NULL;
    c->answer = GEOS_CALL(c, isValidDetail, c->first, *(const int32_t *)c->arg, &reason, NULL) == 1;
    keep_reason(c, reason);
}

static void run_reason(struct geos_call *c)
{
    keep_reason(c, GEOS_CALL(c, isValidReason, c->first));
}

/* A shape that GEOS cannot represent is invalid. */
static int validate(struct geos_call *c, struct arena *arena, struct err *err)
{
    c->name = "ST_IsValid";
    c->is_validation = true;
    int rc = geos_call_run(c, arena, err);
    if (rc != ERR_INTERNAL_ERROR || !c->has_refused_input)
        return rc;
    err_clear(err);
    c->answer = false;
    return 0;
}

int geos_check_valid(const struct geom *g, int32_t flags, struct arena *arena, const char **reason,
                     struct err *err)
{
    struct geos_call c = {.run = run_detail, .arg = &flags, .a = g};
    if (validate(&c, arena, err))
        return err->code;
    *reason = c.answer ? NULL : arena_strdup(arena, c.text);
    return 0;
}

ROW_KERNEL(st_isvalid)
{
    struct geom g;
    if (geom_argument(r, 0, &g, err))
        return err->code;

    bool is_small = OPTIMIZATION(small_shapes) && row_len(r, 0) <= SMALL_SHAPE_BYTES_MAX;
    if (is_small && small_shape_prove_valid(&g))
        return give_bool(r, true);

    const char *reason = NULL;
    if (geos_check_valid(&g, r->n_args > 1 ? r->arg[1].u.i32 : 0, r->arena, &reason, err))
        return err->code;
    return give_bool(r, !reason);
}

ROW_KERNEL(st_isvalidreason)
{
    struct geom g;
    bool has_flags = r->n_args > 1;
    struct geos_call c = {
        .run = has_flags ? run_detail : run_reason, .arg = &r->arg[1].u.i32, .a = &g};
    if (geom_argument(r, 0, &g, err) || validate(&c, r->arena, err))
        return err->code;
    const char *text = c.answer ? "Valid Geometry" : c.text;
    buf_put(r->text, text, strlen(text));
    return give_text(r);
}

static void run_location(struct geos_call *c)
{
    char *reason = NULL;
    int32_t flags = *(const int32_t *)c->arg;
    c->answer = GEOS_CALL(c, isValidDetail, c->first, flags, &reason, &c->made) == 1;
    keep_reason(c, reason);
}

ROW_KERNEL(st_isvaliddetail)
{
    struct geom g;
    struct geos_call c = {.run = run_location, .arg = &r->arg[1].u.i32, .a = &g};
    if (geom_argument(r, 0, &g, err) || validate(&c, r->arena, err))
        return err->code;

    struct datum values[] = {{PHYS_BOOL, .dec_scale = -1, .u.b = c.answer},
                             datum_null(PHYS_BYTES),
                             datum_null(PHYS_BYTES)};
    if (!c.answer)
        values[1] = datum_bytes(c.text, (uint32_t)strlen(c.text));
    c.shape.srid = SRID_UNKNOWN; /* PostGIS gives the location no SRID. */
    if (c.shape.kind && geom_store(&c.shape, r->arena, &values[2], err))
        return err->code;
    return geos_give_record(r, values);
}

static void run_simple(struct geos_call *c)
{
    c->answer = GEOS_CALL(c, isSimple, c->first) == 1;
}

static void run_ring(struct geos_call *c)
{
    c->answer = GEOS_CALL(c, isRing, c->first) == 1;
}

static int test_shape(struct kern_row *r, bool is_ring_test, struct err *err)
{
    struct geom g;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    struct geos_call c = {r->call->info->name, is_ring_test ? run_ring : run_simple, .a = &g};
    if (geom_is_empty(&g))
        return give_bool(r, !is_ring_test);
    if (is_ring_test && g.kind != GEOM_LINESTRING)
        return err_set(err, ERR_INTERNAL_ERROR,
                       "ST_IsRing() should only be called on a linear feature");
    return geos_call_run(&c, r->arena, err) ? (int)err->code : give_bool(r, c.answer);
}

ROW_KERNEL(st_issimple)
{
    return test_shape(r, false, err);
}

ROW_KERNEL(st_isring)
{
    return test_shape(r, true, err);
}

static int read_repair_option(const char *option, struct geos_request *q, struct err *err)
{
    if (strcasecmp(option, "method=linework") == 0)
        q->operation = GEOS_MAKE_VALID;
    else if (strcasecmp(option, "method=structure") == 0)
        q->operation = GEOS_REPAIR_STRUCTURE;
    else if (strcasecmp(option, "keepcollapsed=true") == 0)
        q->number = 1;
    else if (strcasecmp(option, "keepcollapsed=false") == 0)
        q->number = 0;
    else {
        err_set(err, ERR_INTERNAL_ERROR, "Unsupported option of ST_MakeValid: %.*s",
                err_shown(strlen(option)), option);
        return err_hint(err, "Use method=linework|structure and keepcollapsed=true|false.");
    }
    return 0;
}

ROW_KERNEL(st_makevalid)
{
    struct geom g;
    struct geos_request q = {GEOS_MAKE_VALID, &g};
    const char *options = kern_row_options(r, 1, err);
    if (!options)
        return err->code;
    for (const char *at = options + strspn(options, " "); *at; at += strspn(at, " ")) {
        size_t len = strcspn(at, " ");
        if (read_repair_option(arena_strndup(r->arena, at, len), &q, err))
            return err->code;
        at += len;
    }
    if (geom_argument(r, 0, &g, err) || geos_compute(&q, r->arena, &g, err))
        return err->code;
    return give_geom(r, &g, err);
}
