/* powers_of_ten.h: the powers of ten that fit in 64 bits. The table is static, so that the compiler
 * can fold constant indexes. */
#ifndef CAIRN_TYPES_TYPE_NUMERIC_POWERS_OF_TEN_H
#define CAIRN_TYPES_TYPE_NUMERIC_POWERS_OF_TEN_H

#include <stdint.h>

static const uint64_t pow10_u64[20] = {
    1ull,
    10ull,
    100ull,
    1000ull,
    10000ull,
    100000ull,
    1000000ull,
    10000000ull,
    100000000ull,
    1000000000ull,
    10000000000ull,
    100000000000ull,
    1000000000000ull,
    10000000000000ull,
    100000000000000ull,
    1000000000000000ull,
    10000000000000000ull,
    100000000000000000ull,
    1000000000000000000ull,
    10000000000000000000ull,
};

#endif
