/* sort.h: sorting the parts of one value, of which a user decides the number. */
#ifndef CAIRN_TYPES_TYPE_SORT_H
#define CAIRN_TYPES_TYPE_SORT_H

#include <stddef.h>

/* qsort_r that gives way (base/compute.h). The order of equal items is not defined. */
void sort_items(void *items, size_t n, size_t size,
                int (*compare)(const void *a, const void *b, void *ctx), void *ctx);

#endif
