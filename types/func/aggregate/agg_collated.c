/* agg_collated.c: min and max of texts under an ICU collation, without a sort key for each text.
 *
 * The arguments are the text and the collation's rules, which are the same in all rows. The result
 * is the TYPE_COLLATED value of the winning text. A serialized state is empty if there was no text.
 * Otherwise it has this format:
 *
 *     0   le16   the length n of the rules
 *     2   n      the rules
 *     2+n        the text, up to the end
 */
#include "base/runtime/compute.h"
#include "types/func/aggregate/agg_int.h"
#include "types/func/func_oid.h"
#include "types/type/collator_order.h"

/* The state of one call of a function below. */
struct comparer {
    const struct agg_call *call;
    struct collator_order order;
    const struct bytes_view *rules; /* A copy in the arena of the states, once one needs it. */
};

static int offer(struct comparer *c, struct agg_state_collated *state,
                 const struct bytes_view *text, struct err *err)
{
    int32_t order;
    if (state->best.has) {
        if (collator_order_compare(&c->order, text, &state->best.value.u.bytes, &order, err))
            return err->code;
        if (c->call->agg->oid == FN_CAIRN_COLLATED_GREATEST ? order <= 0 : order >= 0)
            return 0;
    } else {
        if (!c->rules) {
            struct bytes_view rules =
                view_copy(c->call->arena, c->order.rules, c->order.rules_length);
            c->rules = arena_memdup(c->call->arena, &rules, sizeof rules);
        }
        state->rules = c->rules;
    }
    struct datum value = datum_bytes(view_data(text), text->len);
    agg_keep_value(c->call, &state->best, &value);
    return 0;
}

void agg_init_collated(const struct agg_call *call, void *state)
{
    *(struct agg_state_collated *)state = (struct agg_state_collated){0};
}

int agg_step_collated(const struct agg_call *call, const struct vec *args, const uint16_t *sel,
                      uint32_t n, uint8_t *const *states, uint32_t at, void *one, struct err *err)
{
    struct comparer c = {.call = call};
    struct datum rules = vec_datum(&args[1], sel ? sel[0] : 0);
    int rc = rules.null ? 0 : collator_order_open(&c.order, &rules.u.bytes, err);
    for (uint32_t i = 0; !rc && !rules.null && i < n; i++) {
        struct datum text = vec_datum(&args[0], sel ? sel[i] : i);
        if (!text.null)
            rc = offer(&c, one ? one : agg_state(states, at, i), &text.u.bytes, err);
    }
    collator_order_close(&c.order);
    return rc;
}

void agg_serialise_collated(const struct agg_call *call, const void *state, struct buf *out)
{
    const struct agg_state_collated *st = state;
    const struct bytes_view *text = &st->best.value.u.bytes;
    if (!st->best.has)
        return;
    buf_put_le16(out, (uint16_t)st->rules->len);
    buf_put(out, view_data(st->rules), st->rules->len);
    compute_copy(buf_extend(out, text->len), view_data(text), text->len);
}

int agg_merge_collated(const struct agg_call *call, void *state, const uint8_t *data, size_t len,
                       struct err *err)
{
    if (!len)
        return 0;
    struct buf_reader r = buf_reader_of(data, len);
    uint32_t rules_length = buf_take_le16(&r);
    if (r.bad || !rules_length || rules_length > buf_reader_left(&r))
        return err_set(err, ERR_DATA_CORRUPTED, "malformed aggregate state");
    struct comparer c = {.call = call};
    struct bytes_view rules = view_of(r.at, rules_length);
    struct bytes_view text =
        view_of(r.at + rules_length, (uint32_t)buf_reader_left(&r) - rules_length);
    int rc = collator_order_open(&c.order, &rules, err);
    if (!rc)
        rc = offer(&c, state, &text, err);
    collator_order_close(&c.order);
    return rc;
}

int agg_final_collated(const struct agg_call *call, uint8_t *const *states, uint32_t at, uint32_t n,
                       struct vec *out, struct arena *arena, struct err *err)
{
    struct collator_order order = {0};
    struct buf value = compute_buf();
    int rc = 0;
    vec_alloc(out, PHYS_BYTES, n, arena);
    for (uint32_t i = 0; !rc && i < n; i++) {
        const struct agg_state_collated *st = agg_state(states, at, i);
        if (!st->best.has) {
            vec_set_null(out, i, arena);
            continue;
        }
        buf_reset(&value);
        rc = collator_order_open(&order, st->rules, err);
        if (!rc)
            rc = collator_put_value(&order.exact, TYPE_TEXT, &st->best.value.u.bytes, &value, err);
        if (!rc)
            ((struct bytes_view *)out->data)[i] = view_copy(arena, value.data, (uint32_t)value.len);
    }
    buf_done(&value);
    collator_order_close(&order);
    return rc;
}
