/* portal_measure.c: measures the statements that have a plan. */
#include "server/query/portal/portal_measure.h"

#include "server/monitor/example.h"
#include "server/monitor/plan_outline.h"

bool portal_measure_start(struct session *s, struct portal *p, const struct row_target *target)
{
    bool is_users = p->prepared && p->prepared->text && !p->prepared->is_trusted &&
                    (target->to_client || s->routine_depth);
    return is_users && measurement_start(s, &p->measurement);
}

void portal_measure_stop(struct session *s, struct portal *p, const struct row_target *target,
                         int code)
{
    struct measurement *m = &p->measurement;
    measurement_stop(s, m, code);
    if (code)
        return;
    m->rows = p->plan->command == PLAN_SELECT ? m->rows + target->rows : p->affected;
    if (target->done)
        portal_measure_finish(s, p);
}

void portal_measure_plan(struct session *s, struct portal *p)
{
    struct cached_plan *plan = p->plan;
    if (!s->monitor.running && !s->settings->s.track_counts)
        return;
    if (!plan->outline)
        plan->outline = plan_outline_create(&s->view, plan->exec, &plan->arena);
    if (!p->measurement.is_running)
        return;
    if (!plan->query_id)
        plan->query_id = measurement_query_id(s, p->prepared->text, p->prepared->len);
    measurement_identify(s, &p->measurement, plan->query_id, plan->outline->id);
}

void portal_measure_execution(struct task *task, struct portal *p)
{
    struct session *s = p->host.session;
    if (!p->exec || !p->plan->outline ||
        !(s->settings->s.track_counts || s->settings->s.track_statements))
        return;
    exec_set_task(p->exec, task);
    task_mask(task);
    exec_stop(p->exec);
    task_unmask(task);
    measurement_add_execution(s, &p->measurement, p->plan->outline, exec_actuals(p->exec));
    if (!p->prepared || !example_is_due(s, &p->measurement))
        return;
    /* The parameters of a shared plan stand for constants, which the text still has. */
    struct example_call call = {.text = p->prepared->text,
                                .len = p->prepared->len,
                                .env = &p->host.host.env,
                                .param_count = p->plan->literal_typmods ? 0 : p->plan->n_params,
                                .types = p->plan->params,
                                .values = p->params};
    if (call.param_count <= p->n_params)
        example_write(s, &call, &p->measurement.example);
}

void portal_measure_finish(struct session *s, struct portal *p)
{
    if (p->measurement.key.id)
        measurement_finish(s, &p->measurement, p->prepared->text, p->prepared->len);
}
