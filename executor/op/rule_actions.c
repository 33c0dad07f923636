/* rule_actions.c: the STEPS operator, which runs the statements into which rules rewrote a
 * statement (planner/rule_plan.h). The session runs each of them as a nested statement. */
#include "base/runtime/compute.h"
#include "executor/exec_int.h"
#include "executor/trigger_host.h"

struct steps_op {
    struct op op;
    const struct plan_steps *plan;
    struct batch_list out;
    uint32_t at;
    bool done;
};

static int keep_rows(void *op, struct batch *batch, struct err *err)
{
    struct steps_op *s = op;
    return batch_list_add(s->op.x, &s->out, batch, "RETURNING", err);
}

static int run_steps(struct steps_op *s, struct err *err)
{
    struct exec *x = s->op.x;
    const struct plan *bytes = &x->plan->plan;
    int rc = 0;
    for (uint32_t i = 0; !rc && i < s->plan->steps.n; i++) {
        const struct plan_step *step =
            plan_at(bytes, plan_list_get(bytes, s->plan->steps, i), struct plan_step);
        struct step_call call = {.plan = plan_at(bytes, step->plan.at, uint8_t),
                                 .plan_len = step->plan.len,
                                 .params = x->env.params,
                                 .n_params = x->env.n_params,
                                 .each = step->returns ? keep_rows : NULL,
                                 .ctx = s};
        bool computes = compute_hold(x->env.task);
        rc = x->env.triggers->run_step(x->env.triggers->ctx, x->env.task, &call, err);
        compute_close(x->env.task, computes);
        if (step->counts)
            x->affected = call.affected;
    }
    return rc;
}

static int next_steps(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct steps_op *s = (struct steps_op *)op;
    if (!s->done && run_steps(s, err))
        return err->code;
    s->done = true;
    if (s->at < s->out.n) {
        *out = s->out.batches[s->at];
        s->out.batches[s->at++] = NULL;
    }
    return 0;
}

static void close_steps(struct op *op)
{
    batch_list_clear(&((struct steps_op *)op)->out);
}

static const struct op_vtable steps_vtable = {next_steps, NULL, close_steps};

int op_plan_steps(struct exec *x, const struct plan_steps *plan, struct op **out, struct err *err)
{
    if (!x->env.txn || !x->env.triggers)
        return err_set(err, ERR_INTERNAL_ERROR, "a plan fragment cannot write rows");
    if (op_new(x, &plan->op, sizeof(struct steps_op), &steps_vtable, out, err))
        return err->code;
    ((struct steps_op *)*out)->plan = plan;
    (*out)->pure = false;
    return 0;
}
