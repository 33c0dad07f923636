/* aggregate.c: ST_Extent, ST_3DExtent, and the aggregates ST_Collect and ST_MakeLine.
 *
 * The extents have a state of fixed size, which is sent as a box3d, or as nothing if it is empty.
 * The other two have the state of array_agg, and so its order and its charges.
 */
#include <math.h>

#include "extensions/postgis/planar/planar_int.h"
#include "extensions/postgis/shape/box.h"
#include "types/func/aggregate/agg_int.h"

AGG_FAMILY(st_extent)
AGG_FINAL(st_extent)
AGG_FINAL(st_collect)
AGG_FINAL(st_makeline)

struct extent_state {
    struct geom_box box;
    bool has_box;
};
static_assert(sizeof(struct extent_state) <= 64, "extension.def states the size");

static void include_box(struct extent_state *state, const struct geom_box *b)
{
    const struct geom_box *a = state->has_box ? &state->box : b;
    state->box = (struct geom_box){{fmin(a->xy.x_min, b->xy.x_min), fmin(a->xy.y_min, b->xy.y_min),
                                    fmax(a->xy.x_max, b->xy.x_max), fmax(a->xy.y_max, b->xy.y_max)},
                                   fmin(a->z_min, b->z_min),
                                   fmax(a->z_max, b->z_max),
                                   b->srid};
    state->has_box = true;
}

static int include_shape(const struct agg_call *call, struct extent_state *state,
                         const struct bytes_view *stored, struct err *err)
{
    struct geom_header h;
    if (geom_peek(stored, &h, err))
        return err->code;
    struct geom_box box = {.xy = h.bounds, .srid = h.srid};
    if (h.is_empty)
        return 0;
    int rc = 0;
    if (h.has_z && call->result_type == TYPE_BOX3D) {
        struct arena scratch;
        struct geom g;
        arena_init(&scratch, call->arena->account);
        if (!(rc = geom_load(stored, &scratch, &g, err)))
            (void)geom_find_box(&g, &box);
        arena_done(&scratch);
    }
    include_box(state, &box);
    return rc;
}

void agg_init_st_extent(const struct agg_call *call, void *state)
{
    *(struct extent_state *)state = (struct extent_state){0};
}

int agg_step_st_extent(const struct agg_call *call, const struct vec *args, const uint16_t *sel,
                       uint32_t n, uint8_t *const *states, uint32_t at, void *one, struct err *err)
{
    for (uint32_t i = 0; i < n; i++) {
        struct datum d = vec_datum(&args[0], sel ? sel[i] : i);
        if (!d.null && include_shape(call, one ? one : agg_state(states, at, i), &d.u.bytes, err))
            return err->code;
    }
    return 0;
}

void agg_serialise_st_extent(const struct agg_call *call, const void *state, struct buf *out)
{
    const struct extent_state *extent = state;
    if (extent->has_box)
        buf_put(out, &extent->box, BOX3D_BYTES);
}

int agg_merge_st_extent(const struct agg_call *call, void *state, const uint8_t *data, size_t len,
                        struct err *err)
{
    struct geom_box box = {0};
    if (!len)
        return 0;
    if (len != BOX3D_BYTES)
        return err_set(err, ERR_DATA_CORRUPTED, "malformed aggregate state");
    memcpy(&box, data, len);
    include_box(state, &box);
    return 0;
}

int agg_final_st_extent(const struct agg_call *call, uint8_t *const *states, uint32_t at,
                        uint32_t n, struct vec *out, struct arena *arena, struct err *err)
{
    vec_alloc(out, PHYS_BYTES, n, arena);
    for (uint32_t i = 0; i < n; i++) {
        const struct extent_state *extent = agg_state(states, at, i);
        if (extent->has_box)
            ((struct bytes_view *)out->data)[i] =
                geom_box_store(&extent->box, call->result_type, arena).u.bytes;
        else
            vec_set_null(out, i, arena);
    }
    return 0;
}

static int finish_lists(planar_combine_fn *combine, uint8_t *const *states, uint32_t at, uint32_t n,
                        struct vec *out, struct arena *arena, struct err *err)
{
    struct arena scratch;
    int rc = 0;
    arena_init(&scratch, arena->account);
    vec_alloc(out, PHYS_BYTES, n, arena);
    for (uint32_t i = 0; !rc && i < n; i++) {
        const struct agg_state_array *list = agg_state(states, at, i);
        struct datum result = datum_null(PHYS_BYTES);
        if (list->n) {
            struct array shapes = {.elem = TYPE_GEOMETRY,
                                   .n = list->n,
                                   .at = list->data,
                                   .end = list->data + list->len};
            rc = planar_combine(&shapes, combine, &scratch, &result, err);
        }
        if (rc || result.null)
            vec_set_null(out, i, arena);
        else
            ((struct bytes_view *)out->data)[i] = compute_copy_datum(&result, arena).u.bytes;
        arena_reset(&scratch);
    }
    arena_done(&scratch);
    return rc;
}

int agg_final_st_collect(const struct agg_call *call, uint8_t *const *states, uint32_t at,
                         uint32_t n, struct vec *out, struct arena *arena, struct err *err)
{
    return finish_lists(planar_collect, states, at, n, out, arena, err);
}

int agg_final_st_makeline(const struct agg_call *call, uint8_t *const *states, uint32_t at,
                          uint32_t n, struct vec *out, struct arena *arena, struct err *err)
{
    return finish_lists(planar_make_line, states, at, n, out, arena, err);
}
