/* Text and binary input and output for tid. */
#include "types/type/module/tid.h"

#include <string.h>

#include "base/hex.h"
#include "base/runtime/compute.h"

enum { PLAIN_BYTES = 6, DIGITS_MAX = 18, BYTE_DIGITS = 3 };

/* Both prefixes stand for TID_FIRST. */
static const char HEX_PREFIX[] = "(x000000000001", DECIMAL_PREFIX[] = "(0,100000";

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

static bool starts_with(const char *p, const char *end, const char *prefix)
{
    return (size_t)(end - p) > strlen(prefix) && memcmp(p, prefix, strlen(prefix)) == 0;
}

static bool read_decimal_key(const char *p, const char *end, struct buf *bytes, struct err *err)
{
    buf_put(bytes, TID_FIRST, PLAIN_BYTES);
    for (; end - p > BYTE_DIGITS && !compute_check(1, err); p += BYTE_DIGITS) {
        int byte = (p[0] - '0') * 100 + (p[1] - '0') * 10 + (p[2] - '0');
        if (!form_is_digit(p[0]) || !form_is_digit(p[1]) || !form_is_digit(p[2]) ||
            byte > UINT8_MAX)
            return false;
        buf_put_u8(bytes, (uint8_t)byte);
    }
    return end - p == 1 && *p == ')' && bytes->len > PLAIN_BYTES;
}

static bool read_text(const char *p, const char *end, struct buf *bytes, struct err *err)
{
    if (starts_with(p, end, DECIMAL_PREFIX))
        return read_decimal_key(p + strlen(DECIMAL_PREFIX), end, bytes, err);
    if (starts_with(p, end, "(x"))
        return read_key(p + 2, end, bytes, err);
    return starts_with(p, end, "(") && read_plain(p + 1, end, bytes);
}

struct datum tid_text_to_decimal(const struct datum *text, struct arena *arena)
{
    const char *p = (const char *)view_data(&text->u.bytes), *end = p + text->u.bytes.len;
    if (!starts_with(p, end, HEX_PREFIX))
        return *text;

    char *decimal = arena_alloc(arena, 2 * (size_t)text->u.bytes.len);
    char *at = stpcpy(decimal, DECIMAL_PREFIX);
    for (p += strlen(HEX_PREFIX); end - p > 2; p += 2) {
        int high = hex_value(p[0]), low = hex_value(p[1]), byte = high * 16 + low;
        if (high < 0 || low < 0)
            return *text;
        for (int unit = 100; unit; unit /= 10)
            *at++ = (char)('0' + byte / unit % 10);
    }
    *at++ = ')';
    return datum_bytes(decimal, (uint32_t)(at - decimal));
}

static int tid_in(const struct type_module_input *in, struct datum *out, struct err *err)
{
    const char *end = in->text + in->len, *p = form_skip_spaces(in->text, end);
    struct buf bytes = compute_buf();
    bool is_read = read_text(p, end, &bytes, err);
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
