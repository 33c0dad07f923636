/* numeric_small.h: shortcuts for finite numerics that fit into machine integers. */
#ifndef CAIRN_TYPES_TYPE_NUMERIC_NUMERIC_SMALL_H
#define CAIRN_TYPES_TYPE_NUMERIC_NUMERIC_SMALL_H

#include "types/type/numeric/numeric.h"

/* Returns the same bytes as numeric_close_num. Magnitudes of up to 72 bits use no memory. */
static inline struct bytes_view numeric_small_num(int128 value, int32_t scale, struct arena *arena)
{
    uint128 magnitude = value < 0 ? -(uint128)value : (uint128)value;
    uint64_t low = (uint64_t)magnitude, high = (uint64_t)(magnitude >> 64);
    if (high > UINT8_MAX) {
        struct numeric large = numeric_of_i128(value, scale, arena);
        return numeric_close_num(&large, arena).u.bytes;
    }
    uint64_t magnitude_bytes = high ? 9 : low ? 8 - (uint64_t)__builtin_clzll(low) / 8 : 0;
    uint64_t header = (uint64_t)(value < 0) | (uint64_t)scale << 8;
    uint64_t words[2] = {(3 + magnitude_bytes) | header << 32 | low << 56, low >> 8 | high << 56};
    struct bytes_view view;
    memcpy(&view, words, sizeof view);
    return view;
}

/* Reads a value in the num form. Returns false unless it is finite and inline in its view. */
static inline bool numeric_small_open(const struct bytes_view *view, int128 *value, int32_t *scale)
{
    if (view->len > VIEW_INLINE || view->inl[0] > 1)
        return false;
    int128 magnitude = (int128)view->inl[11] << 64 | load_le64(view->inl + 3);
    *value = view->inl[0] ? -magnitude : magnitude;
    *scale = load_le16(view->inl + 1);
    return true;
}

/* Computes the result of numeric_div as a dec value. Returns false if the divisor is zero or a
 * value is too large. */
bool numeric_small_divide(int64_t dividend, int32_t dividend_scale, int64_t divisor,
                          int32_t divisor_scale, int128 *quotient, int32_t *quotient_scale);

#endif
