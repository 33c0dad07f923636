/* float_rank.h: maps floats to unsigned integers that have their SQL order. */
#ifndef CAIRN_TYPES_TYPE_FLOAT_RANK_H
#define CAIRN_TYPES_TYPE_FLOAT_RANK_H

#include <stdint.h>
#include <string.h>

/* Positive and negative zero have the same rank, and all NaNs have the highest rank. */
static inline uint64_t float_rank(double value)
{
    uint64_t bits;
    if (__builtin_isnan(value))
        return UINT64_MAX;
    value += 0.0;
    memcpy(&bits, &value, sizeof bits);
    return bits >> 63 ? ~bits : bits | (uint64_t)1 << 63;
}

#endif
