/* write_vector.h: computes the points that rows have in a vector index. */
#ifndef CAIRN_EXECUTOR_WRITE_WRITE_VECTOR_H
#define CAIRN_EXECUTOR_WRITE_WRITE_VECTOR_H

#include "executor/vector/vector_layout.h"
#include "executor/write/write_int.h"

struct vector_index write_vector_index(const struct target *t, uint32_t index);

/* Receives a point for each key. It may use the arena of `row_keys` until it returns. */
typedef int write_vector_fn(void *arg, const struct item_list *row_keys, const float *points,
                            struct err *err);
/* Passes the points of the rows that belong into the index to `fn`, a limited number at a time. */
int write_vector_points(struct target *t, uint32_t index, struct batch *rows, const bool *pick,
                        write_vector_fn *fn, void *arg, struct err *err) MUST_CHECK;

#endif
