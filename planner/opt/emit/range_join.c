/* range_join.c: writes the bounds of a range join. */
#include "planner/opt/emit/range_join.h"

#include "planner/opt/node/join_side.h"

int range_join_emit(struct planner *p, const struct pnode *join, struct plan_join_range *out,
                    struct err *err)
{
    struct range_join range;
    if (!range_join_find(p, join, &range))
        return 0;
    out->is_by_boxes = range.is_by_boxes;
    out->keeps_order = join->kind == PLAN_OP_KEPT && join->n_order;
    for (int bound = 0; bound < 2; bound++) {
        out->bounds[bound].type_oid = range.types[bound];
        out->bounds[bound].is_strict = range.is_strict[bound];
        for (int side = 0; side < 2; side++)
            if (range.operands[bound][side] &&
                emit_program(p, join_side_input(join, side), NULL, &range.operands[bound][side], 1,
                             false, &out->bounds[bound].programs[side], err))
                return err->code;
    }
    return 0;
}
