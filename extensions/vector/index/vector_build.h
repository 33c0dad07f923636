/* vector_build.h: computes all rows of a new vector index in bounded memory.
 *
 * The caller passes the table's points two or three times. The first pass takes a sample, which is
 * clustered. If memory allowed only a few points for each cluster, another pass moves each centroid
 * to the mean of all its points. The last pass encodes the entries.
 */
#ifndef CAIRN_EXTENSIONS_VECTOR_INDEX_VECTOR_BUILD_H
#define CAIRN_EXTENSIONS_VECTOR_INDEX_VECTOR_BUILD_H

#include "extensions/vector/index/vector_layout.h"

struct vector_build *vector_build_create(const struct vector_index *index,
                                         struct mem_account *account,
                                         vector_build_output_fn *output, void *arg);
/* `build` may be NULL. */
void vector_build_destroy(struct vector_build *build);
/* Returns false if the next pass is the last. */
bool vector_build_is_training(const struct vector_build *build);
/* Passes a point to the build `arg`. */
extern vector_point_fn vector_build_add;
int vector_build_end_pass(struct vector_build *build, struct err *err) MUST_CHECK;

#endif
