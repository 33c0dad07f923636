/* distance.c: sums over two arrays of floats, computed by the processor's kernels. */
#include "extensions/vector/ann/distance.h"

#include "extensions/vector/ann/kernels_int.h"

float distance_dot(const void *a, const void *b, size_t n)
{
    return ann_kernels()->dot(a, b, n);
}

float distance_l2_squared(const void *a, const void *b, size_t n)
{
    return ann_kernels()->l2_squared(a, b, n);
}

float distance_l1(const void *a, const void *b, size_t n)
{
    return ann_kernels()->l1(a, b, n);
}
