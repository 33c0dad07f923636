/* Text and binary input and output for macaddr and macaddr8. */
#include "types/type/module/macaddr.h"

#include "base/hex.h"
#include "base/runtime/compute.h"

struct datum macaddr_widen(const uint8_t six[6])
{
    const uint8_t eight[] = {six[0], six[1], six[2], 0xff, 0xfe, six[3], six[4], six[5]};
    return datum_bytes(eight, sizeof eight);
}

/* Parses an address according to `layout`, in which `b` is a byte of one or two hex digits, `B` is
 * a byte of exactly two, and other characters must match literally. */
static bool read_layout(const char *layout, const char *p, const char *end, uint8_t *out)
{
    for (; *layout; layout++) {
        if ((*layout | 32) != 'b') {
            if (p == end || *p++ != *layout)
                return false;
            continue;
        }
        int digits = 0, value = 0;
        for (; digits < 2 && p < end && hex_value(*p) >= 0; digits++)
            value = value << 4 | hex_value(*p++);
        if (digits < (*layout == 'B' ? 2 : 1))
            return false;
        *out++ = (uint8_t)value;
    }
    return p == end;
}

static size_t read_six(const char *p, const char *end, uint8_t *out)
{
    static const char *const layouts[] = {"b:b:b:b:b:b", "b-b-b-b-b-b", "BBB:BBb", "BBB-BBb",
                                          "BB.BB.Bb",    "BB-BB-Bb",    "BBBBBb"};
    for (size_t i = 0; i < sizeof layouts / sizeof *layouts; i++)
        if (read_layout(layouts[i], p, end, out))
            return 6;
    return 0;
}

/* Parses pairs of hex digits, optionally separated by ':', '-' or '.'. All separators must be the
 * same. Returns the number of bytes, or 0 on a syntax error. */
static size_t read_pairs(const char *p, const char *end, uint8_t *out)
{
    size_t n = 0;
    char separator = 0;
    while (p < end) {
        if (n == 8 || end - p < 2 || hex_value(p[0]) < 0 || hex_value(p[1]) < 0)
            return 0;
        out[n++] = (uint8_t)(hex_value(p[0]) << 4 | hex_value(p[1]));
        p += 2;
        if (p < end && (*p == ':' || *p == '-' || *p == '.')) {
            if (separator && separator != *p)
                return 0;
            separator = *p++;
        }
    }
    return n;
}

static int macaddr_in(const struct type_module_input *in, struct datum *out, struct err *err)
{
    const char *p = in->text, *end = p + in->len;
    bool wide = in->type == TYPE_MACADDR8;
    uint8_t bytes[8];
    p = form_skip_spaces(p, end);
    while (p < end && form_is_space(end[-1]) && !compute_byte((size_t)(end - p)))
        end--;
    size_t n = wide ? read_pairs(p, end, bytes) : read_six(p, end, bytes);
    if (n != 6 && n != 8)
        return form_bad_syntax(in, wide ? "macaddr8" : "macaddr", err);
    *out = wide && n == 6 ? macaddr_widen(bytes) : datum_bytes(bytes, (uint32_t)n);
    return 0;
}

static int macaddr_out(const struct type_env *env, uint32_t type, const struct datum *value,
                       struct buf *out, struct err *err)
{
    for (uint32_t i = 0; i < value->u.bytes.len; i++)
        buf_printf(out, i ? ":%02x" : "%02x", view_data(&value->u.bytes)[i]);
    return 0;
}

static int macaddr_recv(const struct type_module_input *in, struct buf_reader *r, struct datum *out,
                        struct err *err)
{
    bool wide = in->type == TYPE_MACADDR8;
    uint32_t n = wide && in->len != 6 ? 8 : 6;
    const uint8_t *p = buf_take(r, n);
    if (p)
        *out = wide && n == 6 ? macaddr_widen(p) : datum_bytes(p, n);
    return 0;
}

static int macaddr_send(const struct type_env *env, uint32_t type, const struct datum *value,
                        struct buf *out, struct err *err)
{
    buf_put(out, view_data(&value->u.bytes), value->u.bytes.len);
    return 0;
}

const struct type_module macaddr_form = {
    .in = macaddr_in, .out = macaddr_out, .recv = macaddr_recv, .send = macaddr_send};
