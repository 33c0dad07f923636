/* parquet_encoding.c: converts each of Parquet's encodings to the plain one. */
#include "client/parquet/parquet_encoding.h"

static uint64_t unpack(const uint8_t *data, size_t index, unsigned bits)
{
    size_t first = index * bits;
    unsigned __int128 word = 0;
    for (size_t at = (first + bits + 7) / 8; at > first / 8; at--)
        word = word << 8 | data[at - 1];
    return (uint64_t)(word >> first % 8) & (bits == 64 ? UINT64_MAX : (1ULL << bits) - 1);
}

static void put_integer(struct buf *out, uint64_t value, int width)
{
    buf_put_le64(out, value);
    out->len -= 8 - width;
}

bool parquet_decode_hybrid(struct buf_reader in, unsigned bits, size_t count, int width,
                           struct buf *out)
{
    while (count) {
        uint64_t head = buf_take_varint(&in), is_packed = head & 1;
        uint64_t run = (head >> 1) * (is_packed ? 8 : 1);
        run = run < count ? run : count;
        const uint8_t *data = buf_take(&in, ((is_packed ? run : 1) * bits + 7) / 8);
        if (in.bad || bits > 32)
            return false;
        for (size_t i = 0; i < run; i++)
            put_integer(out, unpack(data, is_packed ? i : 0, bits), width);
        count -= run;
    }
    return true;
}

static bool decode_deltas(struct buf_reader *in, size_t count, int width, struct buf *out)
{
    uint64_t block = buf_take_varint(in), parts = buf_take_varint(in), total = buf_take_varint(in);
    uint64_t value = buf_take_svarint(in);
    if (total != count || !parts || block > PARQUET_PAGE_VALUES_MAX || block < parts ||
        block / parts % 8)
        return false;
    put_integer(out, value, width);
    for (count--; count && !in->bad;) {
        uint64_t least = buf_take_svarint(in);
        const uint8_t *bits = buf_take(in, parts);
        for (size_t part = 0; bits && count && part < parts; part++) {
            const uint8_t *data = buf_take(in, block / parts / 8 * bits[part]);
            if (!data || bits[part] > 64)
                return false;
            for (size_t i = 0; count && i < block / parts; i++, count--) {
                value += least + unpack(data, i, bits[part]);
                put_integer(out, value, width);
            }
        }
    }
    return !in->bad;
}

static bool decode_strings(struct buf_reader in, size_t count, bool has_prefixes, int width,
                           struct buf *out)
{
    struct buf prefixes = {0}, lengths = {0}, value = {0};
    bool is_valid = (!has_prefixes || decode_deltas(&in, count, 4, &prefixes)) &&
                    decode_deltas(&in, count, 4, &lengths);
    for (size_t i = 0; is_valid && i < count; i++) {
        size_t prefix = has_prefixes ? load_le32(prefixes.data + 4 * i) : 0;
        size_t len = load_le32(lengths.data + 4 * i);
        const uint8_t *suffix = buf_take(&in, len);
        is_valid = suffix && prefix <= value.len && (!width || prefix + len == width) &&
                   out->len + prefix + len <= PARQUET_PAGE_BYTES_MAX;
        if (!is_valid)
            break;
        value.len = prefix;
        buf_put(&value, suffix, len);
        if (!width)
            buf_put_le32(out, value.len);
        buf_put(out, value.data, value.len);
    }
    buf_done(&prefixes);
    buf_done(&lengths);
    buf_done(&value);
    return is_valid;
}

bool parquet_decode_values(const struct parquet_column *c, int64_t encoding, struct buf_reader in,
                           size_t count, struct buf *out)
{
    size_t len = buf_reader_left(&in);
    bool is_boolean = c->physical == PHYSICAL_BOOLEAN;
    if (!count)
        return true;
    switch (encoding) {
    case ENCODING_PLAIN:
        for (size_t i = 0; is_boolean && i < count && i / 8 < len; i++)
            buf_put_u8(out, unpack(in.at, i, 1));
        buf_put(out, in.at, is_boolean ? 0 : len);
        return true;
    case ENCODING_PLAIN_DICTIONARY:
    case ENCODING_DICTIONARY: {
        unsigned bits = buf_take_u8(&in);
        return parquet_decode_hybrid(in, bits, count, 4, out);
    }
    case ENCODING_RLE:
        return is_boolean && buf_take(&in, 4) && parquet_decode_hybrid(in, 1, count, 1, out);
    case ENCODING_DELTA:
        return (c->width == 4 || c->width == 8) && decode_deltas(&in, count, c->width, out);
    case ENCODING_DELTA_LENGTH:
    case ENCODING_DELTA_BYTES:
        return decode_strings(in, count, encoding == ENCODING_DELTA_BYTES, c->width, out);
    case ENCODING_SPLIT:
        if (!c->width || len != count * c->width)
            return false;
        for (size_t i = 0; i < len; i++)
            buf_put_u8(out, in.at[i % c->width * count + i / c->width]);
        return true;
    default:
        return false;
    }
}
