/* vector_class.c: the spaces and points of vector indexes. */
#include "extensions/vector/index/vector_class.h"

#include "base/runtime/compute.h"
#include "extensions/vector/vector.h"
#include "types/type/bit.h"

enum { ROTATION_SEED = 1 }; /* Stored codes depend on it. */

const struct index_option hnsw_options[] = {
    {"m", 2, 100, 16}, {"ef_construction", 4, 1000, 64}, {NULL}};
const struct index_option ivfflat_options[] = {{"lists", 1, 32768, 100}, {NULL}};

enum ann_metric vector_class_metric(const struct item_class *class)
{
    /* The operators of vector, halfvec, sparsevec and bit have consecutive OIDs. */
    enum { FIRST_DISTANCE = 9510 };
    static const enum ann_metric metrics[] = {
        ANN_L2,      ANN_INNER_PRODUCT, ANN_COSINE, ANN_L1, /* vector */
        ANN_L2,      ANN_INNER_PRODUCT, ANN_COSINE, ANN_L1, /* halfvec */
        ANN_L2,      ANN_INNER_PRODUCT, ANN_COSINE, ANN_L1, /* sparsevec */
        ANN_HAMMING, ANN_JACCARD};
    return metrics[class->distance - FIRST_DISTANCE];
}

struct ann_space vector_class_space(uint32_t class_oid, uint32_t dimensions)
{
    const struct item_class *class = item_class_by_oid(class_oid);
    enum ann_metric metric = vector_class_metric(class);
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
