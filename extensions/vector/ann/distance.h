/* distance.h: sums over two arrays of floats.
 *
 * The arrays need no alignment. The terms are added in single precision and in a fixed order, so
 * every processor returns the same bits. A sum can overflow to infinity or become NaN.
 */
#ifndef CAIRN_EXTENSIONS_VECTOR_ANN_DISTANCE_H
#define CAIRN_EXTENSIONS_VECTOR_ANN_DISTANCE_H

#include <stddef.h>

float distance_dot(const void *a, const void *b, size_t n);
float distance_l2_squared(const void *a, const void *b, size_t n);
float distance_l1(const void *a, const void *b, size_t n);

#endif
