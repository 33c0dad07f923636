/* emit_join.c: compiles the bounds and the one-sided operands of a join. */
#include "planner/opt/emit/emit_join.h"

#include "planner/opt/node/alternative_terms.h"
#include "planner/opt/node/join_operands.h"
#include "planner/opt/node/join_side.h"
#include "planner/opt/node/range_terms.h"

static int emit_keys(struct planner *p, const struct pnode *join, struct alternative_keys *found,
                     struct plan_list *out, struct err *err)
{
    plan_off keys[PLAN_JOIN_KEYS_MAX];
    for (uint32_t i = 0; i < found->count; i++) {
        struct plan_join_key *key = &found->keys[i];
        if (emit_program(p, join->child[key->side], NULL, &found->exprs[i], 1, false, &key->program,
                         err))
            return err->code;
        keys[i] = plan_put(&p->pb, key, sizeof *key);
    }
    *out = plan_put_list(&p->pb, keys, found->count);
    return 0;
}

int emit_join_range(struct planner *p, const struct pnode *join, struct plan_join_range *out,
                    struct err *err)
{
    struct range_join range;
    if (!range_join_find(p, join, &range))
        return 0;
    if (range.alternatives)
        return emit_keys(p, join, range.alternatives, &out->keys, err);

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

int emit_join_operands(struct planner *p, const struct pnode *join, struct plan_join_operands *out,
                       struct err *err)
{
    struct join_operands found;
    if (!join_operands_find(p, join, &found))
        return 0;
    plan_off programs[PLAN_JOIN_OPERANDS_MAX];
    for (uint32_t i = 0; i < found.count; i++)
        if (emit_program(p, join->child[found.right_mask >> i & 1], NULL, &found.items[i], 1, false,
                         &programs[i], err))
            return err->code;

    out->programs = plan_put_list(&p->pb, programs, found.count);
    out->right_mask = found.right_mask;
    return emit_program(p, join->child[0], join->child[1], found.terms, join->n_terms, true,
                        &out->condition, err);
}
