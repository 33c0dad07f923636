/* auto_explain.c: logs the plans of slow statements. */
#include "server/query/portal/auto_explain.h"

#include <stdlib.h>
#include <string.h>

#include "server/session/statement_log.h"

static bool has_value(const struct session *s, const char *name, const char *wanted)
{
    char value[16];
    return session_settings_plain(s->settings, name, value, sizeof value) &&
           strcmp(value, wanted) == 0;
}

bool auto_explain_wants_timing(const struct session *s)
{
    return s->settings->explain_min_ms >= 0 && has_value(s, "auto_explain.log_analyze", "on") &&
           has_value(s, "auto_explain.log_timing", "on");
}

static bool is_candidate(const struct session *s, const struct portal *p)
{
    if (s->settings->explain_min_ms < 0 || s->is_background || !p->prepared ||
        p->prepared->is_trusted)
        return false;
    return (!p->caller && !s->routine_depth) ||
           has_value(s, "auto_explain.log_nested_statements", "on");
}

int auto_explain_next(struct portal *p, uint32_t rows_max, struct batch **out, struct err *err)
{
    const struct session *s = p->host.session;
    if (!is_candidate(s, p))
        return exec_next(p->exec, rows_max, out, err);
    mono_ns start = env_mono_ns(s->node->env);
    int rc = exec_next(p->exec, rows_max, out, err);
    p->explain_ns += env_mono_ns(s->node->env) - start + 1; /* Zero means "not measured". */
    return rc;
}

static bool is_sampled(const struct session *s)
{
    char rate[32];
    uint32_t draw;
    env_random(s->node->env, &draw, sizeof draw);
    return session_settings_plain(s->settings, "auto_explain.sample_rate", rate, sizeof rate) &&
           draw < strtod(rate, NULL) * ((double)UINT32_MAX + 1);
}

/* A cursor that was opened before the setting was turned on has no descriptions. */
static bool is_described(const struct plan *plan)
{
    plan_off fragment = plan_list_get(plan, plan_head(plan)->fragments, 0);
    plan_off root = plan_at(plan, fragment, struct plan_fragment)->root;
    return plan_at(plan, root, struct plan_op)->title != 0;
}

static enum explain_format choose_format(const struct session *s)
{
    static const char *const words[] = {
        [EXPLAIN_JSON] = "json", [EXPLAIN_XML] = "xml", [EXPLAIN_YAML] = "yaml"};
    for (enum explain_format format = EXPLAIN_JSON; format <= EXPLAIN_YAML; format++)
        if (has_value(s, "auto_explain.log_format", words[format]))
            return format;
    return EXPLAIN_TEXT;
}

void auto_explain_end(struct portal *p)
{
    if (!p->explain_ns || !p->exec)
        return;
    const struct session *s = p->host.session;
    const struct plan *plan = exec_plan_bytes(p->plan->exec);
    int64_t min_ms = s->settings->explain_min_ms;
    uint64_t duration_us = p->explain_ns / 1000;
    p->explain_ns = 0;
    if (min_ms < 0 || duration_us < (uint64_t)min_ms * 1000 || !is_described(plan) ||
        !is_sampled(s))
        return;
    struct explain_options options = {
        .format = choose_format(s), .costs = true, .timing = auto_explain_wants_timing(s)};
    bool has_actuals = has_value(s, "auto_explain.log_analyze", "on");
    struct buf text = {0};
    plan_explain(plan, has_actuals ? exec_actuals(p->exec) : NULL, &options,
                 &(struct explain_summary){0}, &text);
    const char *statement = p->query ? p->query : s->statement_text;
    if (!p->is_cursor && p->prepared->len)
        statement_log_plan(s, p->prepared->text, p->prepared->len, duration_us, buf_text(&text));
    else
        statement_log_plan(s, statement, strlen(statement), duration_us, buf_text(&text));
    buf_done(&text);
}
