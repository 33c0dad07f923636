/* Text and binary input and output for tid. */
#include "types/type/module/tid.h"

#include "base/hex.h"
#include "base/runtime/compute.h"

enum { PLAIN_BYTES = 6, DIGITS_MAX = 18 };

/* Parses an integer followed by the delimiter `sign`. Returns the position after the delimiter, or
 * NULL on a syntax error. */
static const char *read_number(const char *p, const char *end, char sign, int64_t *out)
{
    p = form_skip_spaces(p, end);
    bool negative = p < end && *p == '-';
    const char *first = p += negative;
    for (*out = 0; p < end && p - first < DIGITS_MAX && form_is_digit(*p); p++)
        *out = *out * 10 + (*p - '0');
    *out = negative ? -*out : *out;
    return p > first && p < end && *p == sign ? p + 1 : NULL;
}

static bool read_plain(const char *p, const char *end, struct buf *bytes)
{
    int64_t block, offset;
    if (!(p = read_number(p, end, ',', &block)) || read_number(p, end, ')', &offset) != end ||
        block < INT32_MIN || block > UINT32_MAX || offset < 0 || offset > UINT16_MAX)
        return false;
    buf_put_be32(bytes, (uint32_t)block);
    buf_put_be16(bytes, (uint16_t)offset);
    return true;
}

static bool read_key(const char *p, const char *end, struct buf *bytes, struct err *err)
{
    for (; end - p > 2 && !compute_check(1, err); p += 2) {
        int high = hex_value(p[0]), low = hex_value(p[1]);
        if (high < 0 || low < 0)
            return false;
        buf_put_u8(bytes, (uint8_t)(high * 16 + low));
    }
    return end - p == 1 && *p == ')';
}

static int tid_in(const struct type_module_input *in, struct datum *out, struct err *err)
{
    const char *end = in->text + in->len, *p = form_skip_spaces(in->text, end);
    struct buf bytes = compute_buf();
    bool is_read =
        end - p > 2 && *p == '(' &&
        (p[1] == 'x' ? read_key(p + 2, end, &bytes, err) : read_plain(p + 1, end, &bytes));
    return form_finish(is_read ? 0 : form_bad_syntax(in, "tid", err), &bytes, in->arena, out, err);
}

static int tid_out(const struct type_env *env, uint32_t type, const struct datum *value,
                   struct buf *out, struct err *err)
{
    const uint8_t *p = view_data(&value->u.bytes);
    uint32_t len = value->u.bytes.len;
    if (len == PLAIN_BYTES) {
        buf_printf(out, "(%u,%u)", load_be32(p), (unsigned)(p[4] << 8 | p[5]));
        return 0;
    }
    int rc = type_check_size(out->len + 2 * (size_t)len, err);
    buf_put_text(out, "(x");
    for (uint32_t i = 0; !rc && i < len; i++) {
        buf_printf(out, "%02x", p[i]);
        rc = compute_check(1, err);
    }
    buf_put_u8(out, ')');
    return rc;
}

static int tid_recv(const struct type_module_input *in, struct buf_reader *r, struct datum *out,
                    struct err *err)
{
    size_t len = buf_reader_left(r);
    *out = form_bytes(buf_take(r, len), len, in->arena);
    return 0;
}

/* Only six-byte values have a binary format. Drivers would truncate a longer value to six bytes,
 * which would identify the wrong row or none. */
static int tid_send(const struct type_env *env, uint32_t type, const struct datum *value,
                    struct buf *out, struct err *err)
{
    if (value->u.bytes.len != PLAIN_BYTES) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "the binary form of this tid is not supported");
        return err_hint(err, "Cast it to text.");
    }
    buf_put(out, view_data(&value->u.bytes), PLAIN_BYTES);
    return 0;
}

const struct type_module tid_form = {
    .in = tid_in, .out = tid_out, .recv = tid_recv, .send = tid_send};
