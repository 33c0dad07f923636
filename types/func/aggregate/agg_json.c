/* json_agg, json_object_agg and their jsonb kin: the text of all values one behind the other, each
 * behind what separates it from the one before, as string_agg keeps its own. */
#include "types/func/aggregate/agg_int.h"
#include "types/func/json/kern_json.h"

void agg_init_json(const struct agg_call *call, void *state)
{
    *(struct agg_state_json *)state = (struct agg_state_json){0};
}

/* Arrays and records begin on a new line, nulls never do. */
static const char *separator(const struct agg_call *call, const struct datum *first)
{
    bool lines = call->n_args == 1 && !first->null && json_is_structured(call->arg_types[0]);
    return lines ? ", \n " : ", ";
}

static int put_item(const struct agg_call *call, const struct datum *values, struct buf *text,
                    struct err *err)
{
    if (call->n_args == 1)
        return json_put_value(call->env, call->arg_types[0], &values[0], false, text, err);
    if (values[0].null)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "field name must not be null");
    int rc = json_put_value(call->env, call->arg_types[0], &values[0], true, text, err);
    buf_put_text(text, " : ");
    return rc ? rc : json_put_value(call->env, call->arg_types[1], &values[1], false, text, err);
}

int agg_step_json(const struct agg_call *call, const struct vec *args, const uint16_t *sel,
                  uint32_t n, uint8_t *const *states, uint32_t at, void *one, struct err *err)
{
    struct buf text = compute_buf();
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < n; i++) {
        uint32_t row = sel ? sel[i] : i;
        struct agg_state_json *st = one ? one : agg_state(states, at, i);
        struct datum values[2] = {vec_datum(&args[0], row)};
        if (call->n_args > 1)
            values[1] = vec_datum(&args[1], row);
        buf_reset(&text);
        buf_put_text(&text, separator(call, &values[0]));
        if (st->text.n++ == 0)
            st->text.first = (uint32_t)text.len;
        rc = put_item(call, values, &text, err);
        if (rc == 0)
            rc = agg_collect_append(call, &st->text, text.data, text.len, err);
    }
    buf_done(&text);
    return rc;
}

void agg_serialise_json(const struct agg_call *call, const void *state, struct buf *out)
{
    agg_serialise_collect(call, state, out);
}

int agg_merge_json(const struct agg_call *call, void *state, const uint8_t *data, size_t len,
                   struct err *err)
{
    return agg_merge_collect(call, state, data, len, err);
}

static int final_text(const struct agg_call *call, uint8_t *const *states, uint32_t at, uint32_t n,
                      const char *open, const char *close, struct vec *out, struct arena *arena,
                      struct err *err)
{
    struct buf text = compute_buf();
    int rc = 0;
    vec_alloc(out, PHYS_BYTES, n, arena);
    for (uint32_t i = 0; rc == 0 && i < n; i++) {
        const struct agg_state_collect *st = agg_state(states, at, i);
        if (st->n == 0) {
            vec_set_null(out, i, arena);
            continue;
        }
        buf_reset(&text);
        buf_put_text(&text, open);
        buf_put(&text, st->data + st->first, st->len - st->first);
        buf_put_text(&text, close);
        struct datum d = datum_bytes(text.data, (uint32_t)text.len);
        if (call->result_type == TYPE_JSONB)
            rc = jsonb_in((const char *)text.data, text.len, arena, &d, err);
        else
            d = compute_copy_datum(&d, arena);
        ((struct bytes_view *)out->data)[i] = d.u.bytes;
    }
    buf_done(&text);
    return rc;
}

int agg_final_json_array(const struct agg_call *call, uint8_t *const *states, uint32_t at,
                         uint32_t n, struct vec *out, struct arena *arena, struct err *err)
{
    return final_text(call, states, at, n, "[", "]", out, arena, err);
}
int agg_final_json_object(const struct agg_call *call, uint8_t *const *states, uint32_t at,
                          uint32_t n, struct vec *out, struct arena *arena, struct err *err)
{
    return final_text(call, states, at, n, "{ ", " }", out, arena, err);
}
