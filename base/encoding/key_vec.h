/* key_vec.h: a part of many keys at once, where it is an integer and never null: key.h's bytes. */
#ifndef CAIRN_BASE_ENCODING_KEY_VEC_H
#define CAIRN_BASE_ENCODING_KEY_VEC_H

#include "base/column.h"

/* Bytes that each value takes in a key; 0: the vector is no such one. */
uint32_t key_vec_width(const struct vec *v);
/* The value of rows[i] (NULL: of row i) goes to `to` + i * stride. */
void key_vec_store(const struct vec *v, bool desc, const uint16_t *rows, uint32_t n, uint8_t *to,
                   size_t stride);

#endif
