/* Input, output and key encoding for bit and bit varying. */
#include "types/type/bit.h"

#include "base/hex.h"
#include "base/runtime/compute.h"
#include "types/type/scalar/text.h"

struct bits bits_of(const struct bytes_view *v)
{
    return (struct bits){view_data(v) + 1, 8 * ((size_t)v->len - 1) - view_data(v)[0]};
}

uint8_t *bits_begin(size_t n, struct arena *arena, struct err *err)
{
    if (n > BITS_MAX) {
        err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                "bit string length exceeds the maximum allowed (%d)", BITS_MAX);
        return NULL;
    }
    uint8_t *zeros = form_zeros(arena, n / 8 + 3, err);
    return zeros ? zeros + 1 : NULL;
}

void bits_move(uint8_t *bytes, size_t to, struct bits from, size_t first, size_t n)
{
    for (size_t i = 0; i < n && !compute_byte(i); i++)
        bytes[(to + i) / 8] |= (uint8_t)(bits_at(from, first + i) << (7 - (to + i) % 8));
}

struct datum bits_value(uint8_t *bytes, size_t n)
{
    bytes[-1] = (uint8_t)(-n % 8);
    bytes[n / 8] &= (uint8_t)(0xff00 >> n % 8);
    return datum_bytes(bytes - 1, (uint32_t)((n + 7) / 8 + 1));
}

static int fit_length(uint32_t type, int32_t typmod, bool explicit_cast, const struct datum *value,
                      struct arena *arena, struct datum *out, struct err *err)
{
    struct bits b = bits_of(&value->u.bytes);
    size_t n = (size_t)typmod;
    if (typmod <= 0 || b.n == n || (type == TYPE_VARBIT && b.n < n)) {
        *out = *value;
        return 0;
    }
    if (!explicit_cast && type == TYPE_BIT)
        return err_set(err, ERR_STRING_DATA_LENGTH_MISMATCH,
                       "bit string length %zu does not match type bit(%d)", b.n, typmod);
    if (!explicit_cast)
        return err_set(err, ERR_STRING_DATA_RIGHT_TRUNCATION,
                       "bit string too long for type bit varying(%d)", typmod);
    uint8_t *bytes = bits_begin(n, arena, err);
    if (!bytes)
        return err->code;
    compute_copy(bytes, b.bytes, ((b.n < n ? b.n : n) + 7) / 8);
    *out = bits_value(bytes, n);
    return 0;
}

/* Parses a bit string written as 0101, b0101 or, in hexadecimal, x5. */
static int bit_in(const struct type_module_input *in, struct datum *out, struct err *err)
{
    const uint8_t *p = (const uint8_t *)in->text, *end = p + in->len;
    size_t width = p < end && (*p | 32) == 'x' ? 4 : 1;
    p += width == 4 || (p < end && (*p | 32) == 'b');
    size_t n = width * (size_t)(end - p);
    uint8_t *bytes = bits_begin(n, in->arena, err);
    if (!bytes)
        return err->code;
    for (size_t i = 0; p + i < end && !compute_byte(i); i++) {
        int digit = hex_value(p[i]);
        if (digit < 0 || digit >> width)
            return err_set(err, ERR_INVALID_TEXT_REPRESENTATION, "\"%.*s\" is not a valid %s digit",
                           (int)text_char_len(p + i, end), p + i,
                           width == 4 ? "hexadecimal" : "binary");
        bytes[i * width / 8] |= (uint8_t)(digit << (8 - width - i * width % 8));
    }
    struct datum value = bits_value(bytes, n);
    return fit_length(in->type, in->typmod, false, &value, in->arena, out, err);
}

static int bit_out(const struct type_env *env, uint32_t type, const struct datum *value,
                   struct buf *out, struct err *err)
{
    struct bits b = bits_of(&value->u.bytes);
    int rc = type_check_size(b.n, err);
    for (size_t i = 0; !rc && i < b.n && !compute_byte(i); i++)
        buf_put_u8(out, '0' + bits_at(b, i));
    return rc;
}

static int bit_recv(const struct type_module_input *in, struct buf_reader *r, struct datum *out,
                    struct err *err)
{
    size_t n = buf_take_be32(r);
    const uint8_t *p = buf_take(r, (n + 7) / 8);
    if (!p)
        return 0;
    uint8_t *bytes = bits_begin(n, in->arena, err);
    if (!bytes)
        return err->code;
    compute_copy(bytes, p, (n + 7) / 8);
    struct datum value = bits_value(bytes, n);
    return fit_length(in->type, in->typmod, false, &value, in->arena, out, err);
}

static int bit_send(const struct type_env *env, uint32_t type, const struct datum *value,
                    struct buf *out, struct err *err)
{
    struct bits b = bits_of(&value->u.bytes);
    buf_put_be32(out, (uint32_t)b.n);
    buf_put(out, b.bytes, (b.n + 7) / 8);
    return 0;
}

/* Appends a key that orders bit strings by their common bytes first and then by length. */
static void bit_key_append(const struct bytes_view *v, struct buf *out)
{
    struct bits b = bits_of(v);
    for (size_t i = 0; i < (b.n + 7) / 8 && !compute_byte(i); i++)
        buf_put_be16(out, 0x100 | b.bytes[i]);
    buf_put_u8(out, 0);
    buf_put_u8(out, (uint8_t)((b.n + 7) % 8));
}

static int read_length(uint32_t type, const int32_t *numbers, uint32_t count, int32_t *typmod,
                       struct err *err)
{
    return type_module_read_size("length", type_info(type)->name, BITS_TYPMOD_MAX, numbers, count,
                                 typmod, err);
}

static const struct type_modifier modifier = {read_length, fit_length};

const struct type_module bit_form = {.in = bit_in,
                                     .out = bit_out,
                                     .recv = bit_recv,
                                     .send = bit_send,
                                     .key_append = bit_key_append,
                                     .modifier = &modifier};
