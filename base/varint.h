/* varint.h: inline versions of the varint functions in buf.h, for loops over many rows. */
#ifndef CAIRN_BASE_VARINT_H
#define CAIRN_BASE_VARINT_H

#include "base/buf.h"

/* Writes `v` as a varint at `at` and returns the position after it. */
static inline uint8_t *varint_put(uint8_t *at, uint64_t v)
{
    for (; v >= 0x80; v >>= 7)
        *at++ = (uint8_t)(v | 0x80);
    *at = (uint8_t)v;
    return at + 1;
}

/* Reads a varint. Values of up to 28 bits are decoded inline, without a function call. */
static inline uint64_t varint_take(struct buf_reader *in)
{
    uint64_t v = 0;
    for (size_t i = 0; i < 4 && i < buf_reader_left(in); i++) {
        v |= (uint64_t)(in->at[i] & 0x7f) << 7 * i;
        if (in->at[i] < 0x80) {
            in->at += i + 1;
            return v;
        }
    }
    /* Pass a copy, so that the compiler can keep `in` in registers. */
    struct buf_reader rest = *in;
    v = buf_take_varint(&rest);
    *in = rest;
    return v;
}

/* Acts as buf_take_sized, except that *len is undefined after a failure. */
static inline const uint8_t *varint_take_sized(struct buf_reader *in, size_t *len)
{
    *len = (size_t)varint_take(in);
    return buf_take(in, *len);
}

/* Writes what buf_put_sized would append, and returns the position after it. Most keys and many
 * rows are so short that two overlapping moves are cheaper than a call. */
static inline uint8_t *varint_put_sized(uint8_t *at, const uint8_t *data, size_t len)
{
    at = varint_put(at, len);
    if (len >= 8 && len <= 16) {
        memcpy(at, data, 8);
        memcpy(at + len - 8, data + len - 8, 8);
    } else if (len == 1) {
        *at = *data;
    } else if (len) {
        memcpy(at, data, len);
    }
    return at + len;
}

/* Appends a key and a row, each as buf_put_sized does. Returns the offset of the key's bytes. */
static inline size_t varint_put_pair(struct buf *out, const uint8_t *key, size_t key_len,
                                     const uint8_t *row, size_t row_len)
{
    buf_reserve(out, 2 * (size_t)VARINT_BYTES_MAX + key_len + (row_len > BUF_LONG ? 0 : row_len));
    uint8_t *start = out->data, *at = varint_put_sized(start + out->len, key, key_len);
    size_t key_end = (size_t)(at - start);
    out->len = row_len > BUF_LONG ? key_end : (size_t)(varint_put_sized(at, row, row_len) - start);
    if (row_len > BUF_LONG)
        buf_put_sized(out, row, row_len);
    return key_end - key_len;
}

#endif
