/* array_order.h: rearranges an array along its first dimension. */
#ifndef CAIRN_TYPES_FUNC_CONTAINER_ARRAY_ORDER_H
#define CAIRN_TYPES_FUNC_CONTAINER_ARRAY_ORDER_H

#include "types/func/kern_row.h"

/* An item is an element, or a subarray if the array has several dimensions. */
struct array_order {
    struct array array;
    struct datum *elements;
    uint32_t width;   /* The number of elements in an item. */
    uint32_t count;   /* The number of items. The caller may lower it. */
    uint32_t *starts; /* The first element of each item. The caller permutes them. */
};

/* Splits the row's first argument into items. Fails with out_of_memory (53200). */
int array_order_open(struct kern_row *r, struct array_order *order, struct err *err) MUST_CHECK;
/* Sets the row's result to the array of the items. Fails if the statement is canceled. */
int array_order_give(struct kern_row *r, struct array_order *order, struct err *err) MUST_CHECK;

#endif
