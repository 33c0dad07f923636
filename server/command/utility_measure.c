/* utility_measure.c: measures the statements that have no plan. */
#include <stdlib.h>

#include "server/command/command.h"
#include "server/monitor/progress.h"

/* As in PostgreSQL, EXECUTE counts for the statement that it runs. */
static bool is_recorded(const struct utility_run *u)
{
    return u->text && u->node->start < u->node->end && u->node->end <= u->len &&
           !ast_is(execute_stmt, u->node) && !ast_is(prepare_stmt, u->node) &&
           !ast_is(deallocate_stmt, u->node);
}

int utility_measure(struct task *task, struct utility_run *u, utility_command *execute,
                    struct err *err)
{
    struct session *s = u->s;
    struct session_progress outer = s->monitor.progress;
    /* The body of a DO block is a string constant, but it is what tells the blocks apart. */
    struct measurement m = {.keeps_constants = ast_is(do_stmt, u->node)};
    bool is_measured = is_recorded(u) && measurement_start(s, &m);
    const char *text = is_measured ? u->text + u->node->start : "";
    size_t len = is_measured ? u->node->end - u->node->start : 0;
    if (is_measured)
        measurement_identify(s, &m, u->query_id ? u->query_id : measurement_query_id(s, text, len),
                             0);
    progress_begin(s, u->node);
    int rc = execute(task, u, err);
    s->monitor.progress = outer;
    if (!is_measured)
        return rc;
    const char *count = strrchr(u->tag, ' ');
    m.rows = count ? strtoull(count, NULL, 10) : 0;
    measurement_stop(s, &m, rc);
    measurement_finish(s, &m, text, len);
    return rc;
}
