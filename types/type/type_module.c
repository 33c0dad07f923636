/* Helper functions shared by the type modules. */
#include "types/type/type_module.h"

#include "base/mem.h"
#include "base/runtime/compute.h"
#include "types/charset/charset.h"
#include "types/type/scalar/text.h"

int form_compare(const struct type_module *form, const struct bytes_view *a,
                 const struct bytes_view *b)
{
    if (form->compare)
        return form->compare(a, b);
    struct buf keys = compute_buf();
    form->key_append(a, &keys);
    uint32_t a_len = (uint32_t)keys.len;
    form->key_append(b, &keys);
    struct bytes_view x = view_of(keys.data, a_len);
    struct bytes_view y = view_of(keys.data + a_len, (uint32_t)keys.len - a_len);
    int cmp = view_compare(&x, &y);
    buf_done(&keys);
    return cmp;
}

struct datum form_bytes(const void *data, size_t len, struct arena *arena)
{
    struct datum d = datum_bytes(data, (uint32_t)len);
    return compute_copy_datum(&d, arena);
}

int type_check_room(const struct arena *arena, size_t bytes, struct err *err)
{
    enum { UNASKED_BYTES = 65536 };
    int rc = type_check_size(bytes, err);
    if (!rc && bytes > UNASKED_BYTES)
        rc = compute_reserve(2 * (uint64_t)bytes, err);
    if (rc)
        return rc;
    if (bytes + arena->total_bytes > UNASKED_BYTES && !mem_has_room(arena->account, 2 * bytes)) {
        err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
        return err_hint(err, "Raise statement_mem_limit, or raise node_mem_limit if concurrent "
                             "statements are using the memory.");
    }
    return compute_check(1, err);
}

void *form_zeros(struct arena *arena, size_t bytes, struct err *err)
{
    enum { PIECE_BYTES = 256 * 1024 };
    if (type_check_room(arena, bytes, err))
        return NULL;
    uint8_t *zeros = arena_alloc(arena, bytes);
    for (size_t at = 0; at < bytes; at += PIECE_BYTES) {
        if (at && compute_check(COMPUTE_BYTES(PIECE_BYTES), err))
            return NULL;
        memset(zeros + at, 0, bytes - at < PIECE_BYTES ? bytes - at : PIECE_BYTES);
    }
    return zeros;
}

int type_module_outcome(int rc, struct err *err)
{
    int over = compute_check(0, err);
    return over ? over : rc;
}

int form_finish(int rc, struct buf *take_bytes, struct arena *arena, struct datum *out,
                struct err *err)
{
    if (!rc)
        rc = type_check_room(arena, take_bytes->len, err);
    if (!rc)
        *out = form_bytes(take_bytes->data, take_bytes->len, arena);
    buf_done(take_bytes);
    return rc;
}

int type_module_read_size(const char *noun, const char *type_name, int32_t max,
                          const int32_t *numbers, uint32_t count, int32_t *out, struct err *err)
{
    if (count != 1)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid type modifier");
    if (numbers[0] < 1)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "%s for type %s must be at least 1", noun,
                       type_name);
    if (numbers[0] > max)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "%s for type %s cannot exceed %d", noun,
                       type_name, max);
    *out = numbers[0];
    return 0;
}

int form_out_text(const struct type_env *env, uint32_t type, const struct datum *value,
                  struct buf *out, struct err *err)
{
    buf_put(out, view_data(&value->u.bytes), value->u.bytes.len);
    return 0;
}

const char *form_skip_spaces(const char *p, const char *end)
{
    for (size_t i = 0; p < end && form_is_space(*p); i++, p++)
        if (compute_byte(i))
            return end;
    return p;
}

const char *form_skip_signs(const char *p, const char *end, const char *signs)
{
    for (size_t i = 0; p < end && *p && strchr(signs, *p); i++, p++)
        if (compute_byte(i))
            return end;
    return p;
}

int form_bad_syntax(const struct type_module_input *in, const char *name, struct err *err)
{
    return err_set(err, ERR_INVALID_TEXT_REPRESENTATION,
                   "invalid input syntax for type %s: \"%.*s\"", name, err_shown(in->len),
                   in->text);
}

int form_recv_text(const struct type_env *env, const void *data, size_t len, struct buf *out,
                   struct err *err)
{
    if (env->client_charset)
        return charset_decode(env->client_charset, data, len, NULL, out, err);
    buf_put(out, data, len);
    return text_check(data, len, err);
}

int form_send_text(const struct type_env *env, const void *text, size_t len, struct buf *out,
                   struct err *err)
{
    return charset_encode(env->client_charset, text, len, out, err);
}
