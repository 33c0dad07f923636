/* vector_target.h: turns the rows of statements into points, and writes or verifies their entries.
 * These are the functions of the same names in struct vector_method. */
#ifndef CAIRN_EXTENSIONS_VECTOR_INDEX_VECTOR_TARGET_H
#define CAIRN_EXTENSIONS_VECTOR_INDEX_VECTOR_TARGET_H

#include "executor/vector_method.h"

int vector_target_write(struct target *t, const struct index_write *write, bool is_bulk,
                        struct arena *arena, struct err *err) MUST_CHECK;
int vector_target_pass_points(struct target *t, uint32_t index, struct batch *rows,
                              vector_point_fn *fn, void *arg, struct err *err) MUST_CHECK;
int vector_target_verify_rows(const struct vector_check *check, struct batch *rows,
                              struct err *err) MUST_CHECK;
int vector_target_verify_metadata(const struct vector_check *check, struct err *err) MUST_CHECK;

#endif
