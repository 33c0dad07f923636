/* range_join.c: writes the bounds of a range join. */
#include "planner/opt/emit/range_join.h"

int range_join_emit(struct planner *p, const struct pnode *join, struct plan_nested_join *out,
                    struct err *err)
{
    struct range_join range;
    if (!range_join_find(p, join, &range))
        return 0;
    out->keeps_order = join->join_type == PLAN_JOIN_INNER && (join->ordered || join->n_order);
    for (int bound = 0; bound < 2; bound++) {
        if (!bound || !range.is_by_boxes)
            out->bounds[bound].type_oid = range.operands[bound][0]->type;
        for (int side = 0; side < 2; side++)
            if (range.operands[bound][side] &&
                emit_program(p, join->child[side], NULL, &range.operands[bound][side], 1, false,
                             &out->bounds[bound].programs[side], err))
                return err->code;
    }
    return 0;
}
