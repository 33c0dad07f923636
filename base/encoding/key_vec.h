/* key_vec.h: encodes one key part for many rows at once, in the format of key.h. It supports only
 * integer vectors without nulls. */
#ifndef CAIRN_BASE_ENCODING_KEY_VEC_H
#define CAIRN_BASE_ENCODING_KEY_VEC_H

#include "base/column.h"

/* Returns the number of bytes that each value of `v` takes in a key, or 0 unless `v` is a flat
 * vector of 32-bit or 64-bit integers without nulls. */
uint32_t key_vec_width(const struct vec *v);
/* Encodes `n` values of `v`. The value in row rows[i], or in row i if `rows` is NULL, is written at
 * to + i * stride. */
void key_vec_store(const struct vec *v, bool desc, const uint16_t *rows, uint32_t n, uint8_t *to,
                   size_t stride);

#endif
