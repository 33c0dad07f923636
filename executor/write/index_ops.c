/* index_ops.c: the callbacks of each form of index. */
#include "executor/write/index_ops.h"

static const struct index_ops ordered = {
    .has_row_keys = true,
    .write = index_write_ordered,
    .compare = index_compare_ordered,
    .try_rows = index_try_ordered,
    .build = index_build_ordered,
    .verify = index_verify_ordered,
};

static const struct index_ops inverted = {
    .write = index_write_inverted,
    .compare = index_compare_inverted,
    .try_rows = index_try_inverted,
    .build = index_build_inverted,
    .verify = index_verify_inverted,
};

static const struct index_ops vector = {
    .reads_index = true,
    .write = index_write_vector,
    .compare = index_compare_vector,
    .build = index_build_vector,
    .verify = index_verify_vector,
    .verify_metadata = index_verify_vector_metadata,
};

const struct index_ops *index_ops_of(uint8_t form)
{
    static const struct index_ops *const forms[] = {
        [INDEX_ORDERED] = &ordered,
        [INDEX_INVERTED] = &inverted,
        [INDEX_EMPTY] = &ordered, /* Its predicate is false. */
        [INDEX_VECTOR] = &vector,
    };
    return forms[form];
}
