/* forward.c: forwards a statement that a proxy can run, or observes its run on this node. */
#include "server/statement/forward.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/metric.h"
#include "planner/catalog/role.h"
#include "server/backup/backup.h"
#include "server/foreign/foreign_wrapper.h"
#include "server/lock/object_lock.h"
#include "server/lock/schema_commit.h"
#include "server/session/audit.h"
#include "server/statement/forward_int.h"
#include "server/statement/statement.h"
#include "storage/tablet/store_requests.h"

/* One statement counts as at most this many requests to a group. */
enum { REQUESTS_MAX = 10000 };

struct forward_core *forward_core_create(void)
{
    struct forward_core *core = mem_zalloc(1, sizeof *core);
    intmap_init(&core->hints);
    intmap_init(&core->databases);
    forward_channels_init(core);
    list_init(&core->proxies);
    list_init(&core->closed_proxies);
    return core;
}

bool forward_core_stop(struct task *task, struct forward_core *core)
{
    forward_channels_close(task, core);
    return forward_proxies_stop(core);
}

void forward_core_destroy(struct forward_core *core)
{
    forward_forget_hints(core);
    intmap_done(&core->hints);
    intmap_done(&core->databases);
    forward_proxies_trim(core, 0);
    buf_done(&core->retired_slots);
    free(core);
}

/* ---- what a proxy can run ---- */

/* Returns true if the statement is its whole transaction, which has done nothing yet. */
static bool is_alone(const struct session *s, const struct forward_run *run)
{
    const struct session_txn *t = &s->txn;
    if (!run->portal)
        return !t->settings;
    return txn_is_new(s) && !t->kv && !t->overlay && !t->notify;
}

/* Returns true if a proxy can stand in for the session (transactions.md, X2). */
static bool is_session_portable(const struct session *s)
{
    bool has_local_state = s->temp.oid || s->temp.catalog || s->advisory || s->random_seeded ||
                           s->replication.origin.id || foreign_wrapper_pins_session(s);
    bool needs_other_output = s->type_env.client_charset || s->client->ops->needs_typed_rows;
    bool is_audited = s->who.audited & (AUDIT_READ | AUDIT_WRITE);
    return !has_local_state && !needs_other_output && !is_audited &&
           custom_settings_bytes(s->settings->custom) <= SETTING_PORTABLE_BYTES_MAX;
}

static uint64_t parameter_bytes(const struct portal *p)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < p->n_params; i++) {
        const struct datum *d = &p->params[i];
        bytes += sizeof *d + (!d->null && d->kind == PHYS_BYTES ? d->u.bytes.len : 0);
    }
    return bytes;
}

static bool is_run_portable(const struct session *s, const struct forward_run *run)
{
    /* Only the origin knows the last name of a dropped role, which SHOW and the logs print. */
    if (!role_name(&s->view, s->role_oid) || !role_name(&s->view, s->session_role_oid))
        return false;

    const struct portal *p = run->portal;
    if (!p)
        return true;

    /* The constants of a prepared statement keep the meaning that they had when it was prepared. */
    const struct prepared *pr = p->prepared;
    bool has_old_constants = (p->plan && p->plan->momentary) ||
                             (pr->settings && pr->settings->plan_hash != s->settings->plan_hash);
    bool is_from_parse = !pr->from_sql && p->n_params == pr->n_types;
    return is_from_parse && !has_old_constants &&
           parameter_bytes(p) <= (uint64_t)OPTIMIZATION(run_at_leader_bytes);
}

bool forward_has_late_notice(const struct session *s, uint64_t saved_us)
{
    mono_ns first = s->forward->first_notice_ns;
    uint64_t delay_ns = (uint64_t)OPTIMIZATION(notice_delay_ms) * 1000000;
    return first && env_mono_ns(s->node->env) - first >= delay_ns + (saved_us * 1000);
}

/* ---- one run ---- */

/* The leader does not count a proxy's requests, so that leaders still follow their clients. */
static void count_requests(struct session *s, const struct kv_usage *usage)
{
    for (uint32_t i = 0; i < usage->n_groups; i++)
        for (uint32_t n = 0; n < usage->requests[i] && n < REQUESTS_MAX; n++)
            store_count_request(s->node->store, usage->groups[i]);
}

/* Returns false if the statement has had no effect, and must run on this node after all. */
static bool run_at_leader(struct task *task, struct session *s, const struct forward_run *run,
                          const struct forward_target *target, struct err *err)
{
    /* Bind has locked the plan's tables. DDL could wait for these locks while the proxy waits for
     * the DDL, and the deadlock detector would not see that cycle. */
    txn_enter(s, false);
    object_unlock_to(task, s, 0);

    struct forward_answer answer;
    s->monitor.is_forwarded = true;
    forward_channel_run(task, s, run, target, &answer, err);
    s->monitor.is_forwarded = false;

    forward_learn_there(s, target, &answer);
    if (!forward_is_final(answer.done.status))
        return false;

    schema_commit_note_database(s);
    count_requests(s, &answer.usage);
    metric_add(s->core->metrics, METRIC_sql_statements_forwarded, 1);
    metric_add(s->core->metrics, METRIC_sql_handoffs, target->is_distant);
    return true;
}

bool forward_try(struct task *task, struct session *s, struct forward_run *run, int *rc,
                 struct err *err)
{
    bool is_from_client = !s->forward && !s->is_background;
    if (!s->node->remote || !is_from_client || !OPTIMIZATION(run_at_leader))
        return false;

    /* Only a whole transaction can run again here if the other node is lost. */
    if (!is_alone(s, run))
        return false;
    if (!is_session_portable(s) || run->len > (size_t)OPTIMIZATION(run_at_leader_bytes))
        return false;

    struct forward_target target;
    bool is_forwarded = forward_choose(s, run, &target) && is_run_portable(s, run);
    if (is_forwarded && run_at_leader(task, s, run, &target, err)) {
        *rc = err->code;
        return true;
    }

    /* The statement runs here, and the hooks record what its next run should know. */
    run->is_observed = true;
    run->earlier_round_trips = task->round_trips;
    run->output_mark = s->client->ops->mark(s->client);
    run->state = (struct session_forward){0};
    s->forward = &run->state;
    return false;
}

void forward_end(struct task *task, struct session *s, struct forward_run *run)
{
    if (!run->is_observed)
        return;

    uint32_t trips = task->round_trips - run->earlier_round_trips;
    if (trips && !run->state.is_excluded)
        forward_learn_here(s, run, trips);
    s->forward = NULL;
}

/* ---- hooks ---- */

static bool locks_several_objects(const struct cached_plan *plan)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < plan->n_depends; i++)
        count += plan->locks[i] != 0;
    return count > 1;
}

/* A plan does not lock the table that a deferrable foreign key references. */
static bool checks_references(const struct session *s)
{
    for (uint32_t i = 0; i < object_lock_count(s); i++)
        if (s->txn.locks->held[i].mode == KV_ROW_SHARE)
            return true;
    return s->references != NULL;
}

/* Returns true if the plan writes the same table whatever its values are. */
static bool writes_fixed_table(const struct session *s, const struct cached_plan *plan)
{
    if (plan->command == PLAN_SELECT)
        return false;

    for (uint32_t i = 0; i < plan->n_depends; i++) {
        const struct cat_object *obj = catalog_view_object(&s->view, plan->depends[i]);
        const struct cat_relation *relation = obj ? obj->relation : NULL;
        if (relation && (relation->partition_key.n || relation->had_heirs))
            return false;
    }
    return true;
}

void forward_note_plan(struct session *s, const struct portal *p, const char *tag)
{
    if (session_is_proxy(s)) {
        forward_proxy_set_tag(s, tag);
        return;
    }

    /* A near leader is worth a proxy only for a short statement with several steps. */
    const struct cached_plan *plan = p->plan;
    bool ran_statements = s->portal_count > p->number + 1;
    bool uses_others =
        locks_several_objects(plan) || (plan->command != PLAN_SELECT && checks_references(s));
    bool writes_with_others = !(plan->flags & PLAN_READ_ONLY) && uses_others;
    double cost_us = (double)plan_head(exec_plan_bytes(plan->exec))->cost_est;
    bool is_long = cost_us > (double)OPTIMIZATION(run_at_leader_cost_us);
    if (is_long || !(ran_statements || writes_with_others))
        session_forward_only_if_distant(s);

    s->forward->writes_fixed_table = s->task->round_trips && writes_fixed_table(s, plan);
}

int forward_note_string(struct session *s, struct err *err)
{
    session_forward_only_if_distant(s);
    /* Each statement has its own timeout, but the origin could time only the whole string. */
    return s->settings->s.statement_timeout ? session_require_origin(s, err) : 0;
}

/* Returns the tag of a command that a proxy can run, or NULL for any other. */
static const char *portable_command_tag(const struct session *s, const struct ast_node *node)
{
    switch (ast_tag_of(node)) {
    case AST_call_stmt:
        return backup_call_is(node) ? NULL : "CALL";
    case AST_do_stmt:
        return session_forward_only_if_distant(s) ? "DO" : NULL;
    default:
        return NULL;
    }
}

int forward_note_command(struct session *s, const struct ast_node *node, struct err *err)
{
    const char *tag = portable_command_tag(s, node);
    bool is_from_client = !s->routine_depth;
    if (!tag) {
        s->forward->is_excluded |= is_from_client;
        return session_require_origin(s, err);
    }

    if (is_from_client && session_is_proxy(s))
        forward_proxy_set_tag(s, tag);
    return 0;
}

int forward_before_commit(struct task *task, struct session *s, struct err *err)
{
    struct session_forward *state = s->forward;
    bool may_gain = state->is_proxy || task->round_trips || !atomic_load(&state->only_if_distant);
    if (s->txn.kv && may_gain) {
        kv_txn_usage(s->txn.kv, &state->usage);
        state->has_written = kv_txn_wrote(s->txn.kv);
    }
    return state->is_proxy ? forward_proxy_before_commit(task, s, err) : 0;
}
