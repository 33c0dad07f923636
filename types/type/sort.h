/* sort.h: sorting the parts of one value, of which a user decides the number. */
#ifndef CAIRN_TYPES_TYPE_SORT_H
#define CAIRN_TYPES_TYPE_SORT_H

#include "base/sort.h"

/* Sorts like sort_stable, but yields (base/runtime/compute.h). If the statement ends meanwhile, the
 * items are left in any order. */
void sort_items(void *items, size_t n, size_t size, sort_compare_fn *compare, void *ctx);

#endif
