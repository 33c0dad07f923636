/* write_vector.c: passes the writes to a vector index on to its method. */
#include "executor/vector_method.h"
#include "executor/write/index_ops.h"

int index_write_vector(struct target *t, const struct index_write *write, bool is_bulk,
                       uint8_t *results, struct arena *arena, struct err *err)
{
    return vector_method()->write(t, write, is_bulk, arena, err);
}

int index_compare_vector(struct target *t, uint32_t index, struct index_change *change,
                         struct arena *arena, struct err *err)
{
    for (uint32_t i = 0; i < change->old->n_rows; i++)
        change->was[i] = change->is[i] = !change->pick || change->pick[i];
    return 0;
}
