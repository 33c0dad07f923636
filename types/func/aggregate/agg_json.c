/* json_agg, json_object_agg and their jsonb kin: the text of all values one behind the other, each
 * behind what separates it from the one before, as string_agg keeps its own. */
#include "types/func/aggregate/agg_int.h"
#include "types/func/builtin_version.h"
#include "types/func/json/json_unique.h"
#include "types/func/json/kern_json.h"

/* A member that a strict aggregate omits still counts as a duplicate key. It stays in the state
 * between two of these bytes, which no JSON text contains. */
enum { OMITTED_MARK = 1 };

static bool is_strict(const struct agg_call *call)
{
    return strstr(call->agg->trans_func, "_strict") != NULL;
}

static bool is_unique(const struct agg_call *call)
{
    return strstr(call->agg->trans_func, "_unique") != NULL;
}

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
    if (values[0].null && call->result_type == TYPE_JSON &&
        (builtin_is_after_15(call->agg->oid) || call->env->pg_version >= PG_18))
        return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "null value not allowed for object key");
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
    bool omits_nulls = is_strict(call), keeps_keys = is_unique(call);
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < n; i++) {
        uint32_t row = sel ? sel[i] : i;
        struct agg_state_json *st = one ? one : agg_state(states, at, i);
        struct datum values[2] = {vec_datum(&args[0], row)};
        if (call->n_args > 1)
            values[1] = vec_datum(&args[1], row);
        buf_reset(&text);
        bool is_omitted = omits_nulls && values[call->n_args > 1].null;
        if (is_omitted)
            buf_put_u8(&text, OMITTED_MARK);
        buf_put_text(&text, separator(call, &values[0]));
        if (st->text.n++ == 0 && !omits_nulls)
            st->text.first = (uint32_t)text.len;
        rc = put_item(call, values, &text, err);
        if (is_omitted)
            buf_put_u8(&text, OMITTED_MARK);
        if (rc == 0 && (!is_omitted || keeps_keys))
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

/* Appends the items of a state without the separator of the first one. */
static void put_items(const struct agg_call *call, const struct agg_state_collect *st,
                      bool with_omitted, struct buf *text)
{
    size_t skipped = is_strict(call) ? strlen(separator(call, &(struct datum){0})) : st->first;
    bool has_marks = is_strict(call) && is_unique(call), is_omitted = false;
    for (size_t at = 0; at < st->len; is_omitted = !is_omitted) {
        const uint8_t *mark = has_marks ? memchr(st->data + at, OMITTED_MARK, st->len - at) : NULL;
        size_t len = mark ? (size_t)(mark - st->data) - at : st->len - at;
        if (len > skipped && (with_omitted || !is_omitted)) {
            buf_put(text, st->data + at + skipped, len - skipped);
            skipped = 0;
        }
        at += len + 1;
        compute_tick(1);
    }
}

static int check_unique(const struct agg_call *call, const struct agg_state_collect *st,
                        struct buf *text, struct err *err)
{
    buf_reset(text);
    buf_put_u8(text, '{');
    put_items(call, st, true, text);
    buf_put_u8(text, '}');
    return json_unique_check(text->data, text->len, false, call->arena, err);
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
        if (is_unique(call) && (rc = check_unique(call, st, &text, err)))
            break;
        buf_reset(&text);
        buf_put_text(&text, open);
        put_items(call, st, false, &text);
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
