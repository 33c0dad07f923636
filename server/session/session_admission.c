/* session_admission.c: connects a session with its tenant and with admission control. */
#include "server/session/session_admission.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/mem_budget.h"
#include "base/metric.h"

static const struct mem_owner cursor_owner = {"the session's cursors", "statement_mem_limit"};

void session_share_create(struct session *s)
{
    struct session_share *share = s->share = mem_zalloc(1, sizeof *share);
    share->cursors = (struct mem_account){.parent = &s->account, .owner = &cursor_owner};
    session_share_join(s);
}

static void assign_task(struct task *task, const struct session_share *share)
{
    tenant_unref(task->tenant);
    task->tenant = tenant_ref(task->core, share->tag.tenant_id);
    task->tag = share->tag;
}

void session_share_join(struct session *s)
{
    struct session_share *share = s->share;
    if (s->is_background || share->tenant)
        return;
    share->tag.tenant_id = tenant_id(s->who.login_role_oid, s->db_oid);
    share->tenant = tenant_ref(s->core, share->tag.tenant_id);
    mem_release(s->account.parent, s->account.used_bytes);
    s->account.parent = tenant_account(share->tenant, TENANT_SESSIONS, s->account.parent);
    mem_charge_always(s->account.parent, s->account.used_bytes);
    if (!s->core->current->tenant)
        assign_task(s->core->current, share);
}

void session_share_destroy(struct session *s)
{
    if (!s->share)
        return;
    tenant_unref(s->share->tenant);
    free(s->share->tickets);
    free(s->share);
}

uint64_t session_statement_limit(const struct session *s)
{
    uint64_t limit = (uint64_t)s->settings->s.statement_mem_limit * 1024;
    for (const struct mem_account *above = s->account.parent; above; above = above->parent)
        if (above->limit_bytes && above->limit_bytes < limit)
            limit = above->limit_bytes;
    return limit;
}

int session_admit_cursor(struct session *s, struct err *err)
{
    struct mem_account *cursors = &s->share->cursors;
    cursors->limit_bytes = session_statement_limit(s);
    return mem_check(cursors, err);
}

static void add_queues(struct task *task, struct session_share *share)
{
    for (int scope = TENANT_SCOPE_COUNT; scope-- > 0;) {
        if (!share->tenant->config[scope].limit_bytes)
            continue;
        if (!share->tickets)
            share->tickets = mem_zalloc(TENANT_SCOPE_COUNT, sizeof *share->tickets);
        admit_add_queue(task, share->tenant->scopes[scope]->queue, &share->tickets[scope]);
    }
}

/* An administrator must be able to inspect an overloaded node and to end sessions. While statements
 * are queued, one statement of each superuser on a core gets some memory without waiting. */
static void favor_administrator(struct session *s)
{
    enum { POOL_SHARE = 16 };
    if (!s->who.is_superuser || s->is_background)
        return;
    bool is_overloaded =
        mem_budget_pressure() || s->core->metrics->values[METRIC_sql_statements_queued];
    if (!is_overloaded)
        return;

    list_each(struct session, other, &s->sql_core->sessions, link)
    {
        if (other != s && other->ticket.task && other->role_oid == s->role_oid &&
            !other->is_background)
            return;
    }

    s->ticket.base_bytes += s->node->memory.limit_bytes / POOL_SHARE;
    s->ticket.check_bytes += s->node->memory.limit_bytes / POOL_SHARE;
}

void session_admission_begin(struct task *task, struct session *s)
{
    struct tenant *tenant = s->share->tenant;
    if (task->ticket || s->ticket.task)
        return;

    if (tenant)
        tenant_refresh(tenant);
    if (tenant && task->tenant != tenant)
        assign_task(task, s->share);

    struct admit_statement statement = {.account = &s->account,
                                        .limit_bytes = session_statement_limit(s),
                                        .in_transaction = txn_in_block(s) && s->txn.kv};
    /* A number of slots that the operator has chosen applies to the whole node. */
    if (tenant && !s->settings->s.max_active_statements)
        statement.used_slots = &tenant->shared->used_slots;
    admit_begin(task, s->node->admit_queue, &s->ticket, &statement);

    favor_administrator(s);
    if (tenant)
        add_queues(task, s->share);
}

void session_admission_end(struct session *s, uint64_t elapsed_us)
{
    enum { MEASURED_US_MIN = 100 }; /* A quicker statement is not worth reading the clock. */
    struct task *task = s->ticket.task;
    struct task_tag *tag = &s->share->tag;
    admit_end(&s->ticket);
    if (!task || !s->share->tenant)
        return;

    uint64_t last_run_ns =
        elapsed_us < MEASURED_US_MIN ? 0 : env_mono_ns(task->env) - task->resumed;
    tag->recent_ns = fair_queue_decay(task->tag.recent_ns + last_run_ns);
    tag->holds_locks = s->advisory || s->txn.advisory || (s->txn.kv && kv_txn_wrote(s->txn.kv));
    task->tag = *tag;
}
