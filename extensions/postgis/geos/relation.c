/* relation.c: the predicates of GEOS, and the prepared shapes of a helper process. */
#include "extensions/postgis/geos/relation.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/hashmap.h"
#include "base/list.h"
#include "base/mem.h"
#include "extensions/postgis/geos/library.h"

/* This many shapes are kept whatever their size, so that huge constants are prepared only once. */
enum { KEPT_COUNT_MIN = 4 };

struct kept_shape {
    struct list_node link;
    uint64_t id, bytes;
    struct geos_prepared prepared;
};

static struct {
    bool is_open;
    struct intmap by_id;
    struct list by_use; /* The most recently used shape comes last. */
    uint64_t bytes;
} kept;

uint64_t relation_prepared_bytes(uint32_t stored_bytes)
{
    enum { FIXED_BYTES = 1024, FACTOR = 6 };
    return FIXED_BYTES + (uint64_t)stored_bytes * FACTOR;
}

static void forget_shape(struct kept_shape *shape)
{
    list_remove(&shape->link);
    intmap_remove(&kept.by_id, shape->id);
    kept.bytes -= shape->bytes;
    geos_prepared_done(&shape->prepared);
    free(shape);
}

static struct kept_shape *add_shape(uint64_t id, uint32_t stored_bytes)
{
    list_each_safe(struct kept_shape, oldest, &kept.by_use, link)
    {
        if (kept.by_id.count < KEPT_COUNT_MIN || kept.bytes <= OPTIMIZATION(prepared_shape_bytes))
            break;
        forget_shape(oldest);
    }

    struct kept_shape *shape = mem_alloc(sizeof *shape);
    *shape = (struct kept_shape){.id = id, .bytes = relation_prepared_bytes(stored_bytes)};
    intmap_put(&kept.by_id, id, shape);
    kept.bytes += shape->bytes;
    return shape;
}

/* Returns NULL if the shape is neither kept nor given. */
static struct geos_prepared *find_prepared(uint64_t id, const struct datum *given)
{
    if (!kept.is_open) {
        intmap_init(&kept.by_id);
        list_init(&kept.by_use);
        kept.is_open = true;
    }
    struct kept_shape *shape = intmap_get(&kept.by_id, id);
    if (given->null && !(shape && shape->prepared.index))
        return NULL;

    shape = shape ? shape : add_shape(id, given->u.bytes.len);
    list_remove(&shape->link);
    list_push_back(&kept.by_use, &shape->link);
    return &shape->prepared;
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
    const enum relation *relation = c->arg;
    c->answer = (c->prepared ? call_prepared(c, *relation) : call_plain(c, *relation)) == 1;
}

int relation_test(struct kern_row *r, struct err *err)
{
    enum relation relation = (enum relation)r->arg[2].u.i64;
    uint64_t id = (uint64_t)r->arg[3].u.i64;
    struct geos_prepared *prepared = id ? find_prepared(id, &r->arg[0]) : NULL;
    if (id && !prepared)
        return give_i32(r, RELATION_LACKS_SHAPE);

    struct geom a, b;
    bool is_ready = prepared && prepared->index;
    struct geos_call c = {r->call->info->name,  run_test, &relation,
                          is_ready ? NULL : &a, &b,       prepared};
    if ((!is_ready && geom_argument(r, 0, &a, err)) || geom_argument(r, 1, &b, err) ||
        geos_call_run(&c, r->arena, err))
        return err->code;
    return give_i32(r, c.answer ? RELATION_HOLDS : RELATION_FAILS);
}
