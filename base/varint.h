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

#endif
