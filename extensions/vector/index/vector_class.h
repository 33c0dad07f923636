/* vector_class.h: turns the values of an hnsw or ivfflat index into points. */
#ifndef CAIRN_EXTENSIONS_VECTOR_INDEX_VECTOR_CLASS_H
#define CAIRN_EXTENSIONS_VECTOR_INDEX_VECTOR_CLASS_H

#include "extensions/vector/ann/ann_space.h"
#include "types/index/index_class.h"

enum ann_metric vector_class_metric(const struct item_class *class);

/* Returns the space of an index with this operator class. The
 * dimensions are the type modifier of the index's key. */
struct ann_space vector_class_space(uint32_t class_oid, uint32_t dimensions);

/* Computes the point of a value of `type`. `point` has space->stride floats, and `scratch` has
 * space->width. A null has no point, and neither has a zero vector under the cosine distance or a
 * value that vector_class_check_value rejects. Fails with data_exception (22000) if the value has
 * other dimensions than the space. */
int vector_class_point(const struct ann_space *space, uint32_t type, const struct datum *value,
                       float *scratch, float *point, bool *has_point, struct err *err) MUST_CHECK;

/* Fails with program_limit_exceeded (54000) if pgvector could not index the value, in which case it
 * could not restore a dump either. */
int vector_class_check_value(uint32_t type, const struct datum *value, struct err *err) MUST_CHECK;

#endif
