/* The xmlagg aggregate, which concatenates values without their XML declarations. A state begins
 * with a marker byte that distinguishes an empty result from no input. */
#include "types/func/aggregate/agg_int.h"
#include "types/type/module/xml.h"

void agg_init_xml(const struct agg_call *call, void *state)
{
    *(struct agg_state_xml *)state = (struct agg_state_xml){0};
}

static int append(const struct agg_call *call, struct agg_state_collect *st, const uint8_t *data,
                  size_t len, struct err *err)
{
    int rc = st->len ? 0 : agg_collect_append(call, st, (const uint8_t *)"x", 1, err);
    return rc ? rc : agg_collect_append(call, st, data, len, err);
}

int agg_merge_xml(const struct agg_call *call, void *state, const uint8_t *data, size_t len,
                  struct err *err)
{
    return len ? append(call, state, data + 1, len - 1, err) : 0;
}

int agg_step_xml(const struct agg_call *call, const struct vec *args, const uint16_t *sel,
                 uint32_t n, uint8_t *const *states, uint32_t at, void *one, struct err *err)
{
    int rc = 0;
    for (uint32_t i = 0; !rc && i < n; i++) {
        struct datum d = vec_datum(&args[0], sel ? sel[i] : i);
        struct xml_head head;
        if (d.null)
            continue;
        const uint8_t *text = view_data(&d.u.bytes);
        (void)xml_head_read((const char *)text, d.u.bytes.len, &head);
        rc = append(call, one ? one : agg_state(states, at, i), text + head.len,
                    d.u.bytes.len - head.len, err);
    }
    return rc;
}

void agg_serialise_xml(const struct agg_call *call, const void *state, struct buf *out)
{
    const struct agg_state_collect *st = state;
    buf_put(out, st->data, st->len);
}

int agg_final_xml(const struct agg_call *call, uint8_t *const *states, uint32_t at, uint32_t n,
                  struct vec *out, struct arena *arena, struct err *err)
{
    vec_alloc(out, PHYS_BYTES, n, arena);
    for (uint32_t i = 0; i < n; i++) {
        const struct agg_state_collect *st = agg_state(states, at, i);
        if (st->len)
            ((struct bytes_view *)out->data)[i] =
                form_bytes(st->data + 1, st->len - 1, arena).u.bytes;
        else
            vec_set_null(out, i, arena);
    }
    return 0;
}
