/* vector_verify.h: compares the locators and entries of a vector index with the points of rows. */
#ifndef CAIRN_EXTENSIONS_VECTOR_INDEX_VECTOR_VERIFY_H
#define CAIRN_EXTENSIONS_VECTOR_INDEX_VECTOR_VERIFY_H

#include "extensions/vector/index/vector_layout.h"

/* Adds the number of correct locators and entries of these rows to *matched, and the number of rows
 * without a correct entry to *missing. The arena of `row_keys` provides the working memory. */
int vector_verify(const struct vector_index *index, const struct kv_read *read,
                  const struct item_list *row_keys, const float *points, uint64_t *matched,
                  uint64_t *missing, struct err *err) MUST_CHECK;
/* Does the same for the stored rows of the directory, which searches usually take from the
 * cache. */
int vector_verify_directory(const struct vector_index *index, const struct kv_read *read,
                            struct arena *arena, uint64_t *matched, uint64_t *missing,
                            struct err *err) MUST_CHECK;

#endif
