/* rule_action.c: loads and runs the plan of one rule action in an internal portal. */
#include "server/query/portal/rule_action.h"

#include "base/hash.h"
#include "server/query/portal/portal.h"

int statement_run_step(void *session, struct task *task, struct step_call *call, struct err *err)
{
    struct session *s = session;
    struct portal *p;
    struct cached_plan *plan = NULL;
    portal_create_internal(s, NULL, &p);
    /* The plan is copied to align it. */
    struct plan bytes = {.data = arena_memdup(&p->arena, call->plan, call->plan_len),
                         .size = call->plan_len,
                         .hash = hash_bytes(call->plan, call->plan_len, 0)};
    struct row_target target = {.each = call->each, .ctx = call->ctx};
    int rc = plan_load(s, &bytes, &plan, err);
    if (!rc) {
        p->plan = plan;
        rc = portal_set_params(s, p, call->params, call->n_params);
    }
    if (!rc)
        rc = portal_open_waiting(task, s, p, err);
    if (!rc)
        rc = portal_run(task, s, p, &target, err);
    call->affected = p->affected;
    portal_drop(task, s, p);
    return rc;
}
