/* row_key.c: encodes a row's sort keys as one byte string. */
#include "executor/rows/row_key.h"

#include "planner/plan/plan_op.h"
#include "types/type/type.h"

void row_key_make(const struct plan *plan, struct plan_list keys, const struct batch *b,
                  uint32_t row, struct buf *out)
{
    buf_reset(out);
    for (uint32_t i = 0; i < keys.n; i++) {
        const struct plan_sort_key *k =
            plan_at(plan, plan_list_get(plan, keys, i), struct plan_sort_key);
        struct datum d = vec_datum(&b->cols[k->column], row);
        type_key_append(out, k->type_oid, k->desc, k->nulls_first, &d);
    }
}
