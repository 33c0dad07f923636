/* sort.h: our own sorting, with a context.
 *
 * libc's qsort changes algorithm with free memory; results must not depend on that. sort_stable is
 * a merge sort (bottom-up, insertion-sorted runs of 12) with scratch memory of its own, and takes
 * one look at what is in order already; sort_pointers is the same on an array of pointers. compare
 * returns <0, 0, >0 and must be a total order; equal elements keep their order.
 *
 * Who sorts what a user decides the size of says how to give way: compare does it for comparing,
 * tick for moving (both by compute_over of compute.h). Others pass NULL.
 */
#ifndef CAIRN_BASE_SORT_H
#define CAIRN_BASE_SORT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef int sort_compare_fn(const void *a, const void *b, void *ctx);

/* Work done, in units of task.h. True: nobody wants the result any more. The sort then ends soon,
 * with every item there once, in any order. */
typedef bool sort_tick_fn(uint32_t units);

void sort_stable(void *items, size_t count, size_t size, sort_compare_fn *compare, void *ctx,
                 sort_tick_fn *tick);
/* compare gets the pointers themselves, not pointers to them. */
void sort_pointers(void **items, size_t count, sort_compare_fn *compare, void *ctx,
                   sort_tick_fn *tick);
/* First position whose element is not less than key; compare(element, key, ctx). */
size_t sort_lower_bound(const void *items, size_t count, size_t size, const void *key,
                        sort_compare_fn *compare, void *ctx);

#endif
