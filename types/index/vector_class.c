/* vector_class.c: the spaces and points of vector indexes. */
#include "types/index/vector_class.h"

#include "base/runtime/compute.h"
#include "types/type/bit.h"
#include "types/type/extension.h"
#include "types/type/module/vector.h"

enum { ROTATION_SEED = 1 }; /* Stored codes depend on it. */

bool vector_class_is_distance(uint32_t oper)
{
    uint32_t count;
    const struct item_class *classes = item_class_table(&count);
    for (uint32_t i = 0; extension_has(oper) && i < count; i++)
        if (classes[i].distance == oper)
            return true;
    return false;
}

struct ann_space vector_class_space(uint32_t class_oid, uint32_t dimensions)
{
    const struct item_class *class = item_class_by_oid(class_oid);
    enum ann_metric metric = (enum ann_metric) class->metric;
    return class->type == TYPE_SPARSEVEC ? ann_space_make_sparse(metric, dimensions, ROTATION_SEED)
                                         : ann_space_make(metric, dimensions, ROTATION_SEED);
}

int vector_class_point(const struct ann_space *space, uint32_t type, const struct datum *value,
                       float *scratch, float *point, bool *has_point, struct err *err)
{
    *has_point = false;
    if (value->null)
        return 0;
    bool is_bits = ann_space_has_bits(space);
    struct bits bits = is_bits ? bits_of(&value->u.bytes) : (struct bits){0};
    struct vector vector = is_bits ? (struct vector){0} : vector_of(type, &value->u.bytes);
    size_t dimensions = is_bits ? bits.n : vector.dimensions;
    if (dimensions != space->dimensions)
        return err_set(err, ERR_DATA_EXCEPTION, "expected %u dimensions, not %zu",
                       space->dimensions, dimensions);
    const void *elements = is_bits ? bits.bytes : vector.elements;
    if (type == TYPE_HALFVEC) {
        vector_to_floats(&vector, scratch);
        elements = scratch;
    }
    if (!space->is_sparse)
        *has_point = ann_space_point(space, elements, point);
    else if (vector.count <= ANN_SPARSE_ELEMENTS_MAX)
        *has_point = ann_space_sparse_point(space, elements, vector.count, point);
    return compute_check(space->width / 16, err);
}

int vector_class_check_value(uint32_t type, const struct datum *value, struct err *err)
{
    if (type != TYPE_SPARSEVEC || value->null ||
        vector_of(type, &value->u.bytes).count <= ANN_SPARSE_ELEMENTS_MAX)
        return 0;
    return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                   "sparsevec cannot have more than %d non-zero elements for hnsw index",
                   ANN_SPARSE_ELEMENTS_MAX);
}
