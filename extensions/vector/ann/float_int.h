/* float_int.h: little-endian floats without alignment. */
#ifndef CAIRN_EXTENSIONS_VECTOR_ANN_FLOAT_INT_H
#define CAIRN_EXTENSIONS_VECTOR_ANN_FLOAT_INT_H

#include <string.h>

#include "base/buf.h"

static inline float ann_load_float(const uint8_t *at)
{
    uint32_t bits = load_le32(at);
    float value;
    memcpy(&value, &bits, sizeof value);
    return value;
}

static inline void ann_store_float(uint8_t *at, float value)
{
    uint32_t bits;
    memcpy(&bits, &value, sizeof bits);
    store_le32(at, bits);
}

#endif
