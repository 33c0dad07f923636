/* forward.c: decides which statements run at the leader, from what their earlier runs have done. */
#include "server/statement/forward.h"

#include <ctype.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/metric.h"
#include "planner/catalog/role.h"
#include "server/backup/backup.h"
#include "server/catalog/node_catalog.h"
#include "server/foreign/foreign_wrapper.h"
#include "server/lock/object_lock.h"
#include "server/session/audit.h"
#include "server/statement/forward_int.h"
#include "server/statement/statement.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_requests.h"

enum {
    HINTS_MAX = 4096,
    MISSES_MAX = 10,
    /* One statement counts as at most this many requests to a group. */
    REQUESTS_MAX = 10000,
};
#define HINTS_IDLE_NS (600 * FORWARD_SECOND)

/* What a core knows about the statements that have the same text apart from their literals. */
struct forward_hint {
    uint32_t group;       /* The statement is sent to the leader of this group. */
    uint32_t round_trips; /* Of its last run on this node. */
    int64_t runs_left;    /* It runs this many more times on this node before it is forwarded. */
    uint8_t misses;       /* How often forwarding has recently saved nothing. */
    bool needs_origin;
};

struct forward_core *forward_core_create(void)
{
    struct forward_core *core = mem_zalloc(1, sizeof *core);
    intmap_init(&core->hints);
    handoff_core_init(&core->handoff);
    forward_channels_init(core);
    list_init(&core->proxies);
    list_init(&core->closed_proxies);
    return core;
}

static void forget_hints(struct forward_core *core)
{
    for (size_t i = 0; i < core->hints.entry_count; i++)
        free(core->hints.entries[i].value);
    intmap_clear(&core->hints);
}

bool forward_core_stop(struct task *task, struct forward_core *core)
{
    forward_channels_close(task, core);
    return forward_proxies_stop(core);
}

void forward_core_destroy(struct forward_core *core)
{
    forget_hints(core);
    intmap_done(&core->hints);
    handoff_core_done(&core->handoff);
    forward_proxies_trim(core, 0);
    buf_done(&core->retired_slots);
    free(core);
}

/* ---- hints ---- */

uint64_t forward_hash_text(const struct session *s, const char *text, size_t len)
{
    const uint64_t prime = UINT64_C(0x100000001b3);
    uint64_t hash = ((uint64_t)s->db_oid << 32 | s->role_oid) * prime;
    bool in_string = false, in_name = false;
    for (size_t i = 0; i < len; i++) {
        unsigned char c = (unsigned char)text[i];
        in_string ^= c == '\'';
        in_name = isalpha(c) || c == '_' || (in_name && isdigit(c));
        if (!in_string && (in_name || !(isdigit(c) || c == '-' || c == '.' || c == '\'')))
            hash = (hash ^ c) * prime;
    }
    return hash | 1;
}

/* The result is valid until the task waits. */
static struct forward_hint *find_hint(struct session *s, uint64_t key)
{
    struct forward_core *core = s->sql_core->forward;
    uint64_t number = node_catalog_number(s->node->catalog);
    if (core->catalog_number != number || core->hints.count > HINTS_MAX)
        forget_hints(core);
    core->catalog_number = number;
    return intmap_get(&core->hints, key);
}

static struct forward_hint *need_hint(struct session *s, uint64_t key)
{
    struct forward_hint *hint = find_hint(s, key);
    if (!hint) {
        hint = mem_zalloc(1, sizeof *hint);
        hint->runs_left = OPTIMIZATION(run_at_leader_local_runs);
        intmap_put(&s->sql_core->forward->hints, key, hint);
    }
    s->sql_core->forward->hints_used_until = s->core->now + HINTS_IDLE_NS;
    return hint;
}

node_id forward_leader_of(const struct session *s, uint32_t group)
{
    struct store_route route;
    return store_route(s->node->store, group, &route) ? route.leader_node : 0;
}

static bool has_one_remote_leader(const struct session *s, const struct kv_usage *usage)
{
    node_id leader = usage->n_groups ? forward_leader_of(s, usage->groups[0]) : 0;
    for (uint32_t i = 1; i < usage->n_groups; i++)
        if (forward_leader_of(s, usage->groups[i]) != leader)
            return false;
    return leader && leader != kv_self(s->node->kv);
}

bool forward_has_late_notice(const struct session *s)
{
    mono_ns first = s->forward->first_notice_ns;
    uint64_t delay_ns = (uint64_t)OPTIMIZATION(notice_delay_ms) * 1000000;
    return first && env_mono_ns(s->node->env) - first >= delay_ns;
}

static void learn_from_local_run(struct session *s, const struct forward_run *run, uint32_t trips)
{
    const struct session_forward *state = &run->state;
    uint64_t output_bytes = s->client->ops->mark(s->client) - run->output_mark;
    bool needs_origin = atomic_load(&state->needs_origin) || forward_has_late_notice(s) ||
                        output_bytes > (uint64_t)OPTIMIZATION(run_at_leader_bytes) / 2;
    if (!needs_origin && (trips < OPTIMIZATION(run_at_leader_round_trips) ||
                          !has_one_remote_leader(s, &state->usage)))
        return;
    struct forward_hint *hint = need_hint(s, forward_hash_text(s, run->text, run->len));
    hint->needs_origin |= needs_origin;
    hint->group = state->usage.groups[0];
    hint->round_trips = trips;
    hint->runs_left -= hint->runs_left > 0;
}

static void learn_from_proxy(struct session *s, uint64_t key, const struct forward_answer *answer)
{
    struct forward_hint *hint = find_hint(s, key);
    if (!hint)
        return;
    hint->needs_origin |=
        answer->done.status == FORWARD_NEEDS_ORIGIN || answer->done.has_late_notice;
    if (answer->done.status != FORWARD_COMMITTED)
        return;
    if (answer->usage.n_groups)
        hint->group = answer->usage.groups[0];
    if (OPTIMIZATION_CHOOSES(run_at_leader, answer->done.round_trips + 1 < hint->round_trips)) {
        hint->misses -= hint->misses > 0;
        return;
    }
    /* The data was elsewhere, for example because its group depends on the arguments. */
    hint->misses = hint->misses + 2 < MISSES_MAX ? hint->misses + 2 : MISSES_MAX;
    hint->runs_left = (int64_t)1 << hint->misses;
}

/* ---- the decision ---- */

/* Returns true if the statement is its whole transaction, which has done nothing yet. */
static bool is_alone(const struct session *s, const struct forward_run *run)
{
    const struct session_txn *t = &s->txn;
    if (!run->portal)
        return !t->settings;
    return txn_is_new(s) && !t->kv && !t->overlay && !t->notify;
}

/* Returns true if a proxy can stand in for the session (transactions.md, X2). A session that
 * accepts stale reads must not wait for a leader that it could do without. */
static bool is_session_portable(const struct session *s)
{
    return !s->temp.oid && !s->temp.catalog && !s->advisory && !s->random_seeded &&
           !s->replication.origin.id && !s->settings->s.max_read_staleness &&
           !foreign_wrapper_pins_session(s) && !s->type_env.client_charset &&
           custom_settings_bytes(s->settings->custom) <= SETTING_PORTABLE_BYTES_MAX &&
           !(s->who.audited & (AUDIT_READ | AUDIT_WRITE));
}

/* The constants of a prepared statement keep the meaning that they had when it was prepared. */
static bool is_portal_portable(const struct session *s, const struct portal *p)
{
    const struct prepared *pr = p->prepared;
    return !pr->from_sql && p->n_params == pr->n_types && !(p->plan && p->plan->momentary) &&
           (!pr->settings || pr->settings->plan_hash == s->settings->plan_hash);
}

bool forward_accepts_statements(const struct session *s, node_id leader)
{
    struct sql_node *node = s->node;
    node_id self = kv_self(node->kv);
    return leader && leader != self && leader <= NODE_SET_MAX &&
           s->core->now >= s->sql_core->forward->declined_until[leader] &&
           store_level(node->store) >= KV_LEVEL_ROUND_TRIPS &&
           store_node_alive(node->store, leader) &&
           rpc_version_of(node->rpc, leader).build == rpc_version_of(node->rpc, self).build;
}

void forward_count_requests(struct session *s, const struct kv_usage *usage)
{
    for (uint32_t i = 0; i < usage->n_groups; i++)
        for (uint32_t n = 0; n < usage->requests[i] && n < REQUESTS_MAX; n++)
            store_count_request(s->node->store, usage->groups[i]);
}

static bool run_at_leader(struct task *task, struct session *s, const struct forward_run *run,
                          struct err *err)
{
    struct forward_core *core = s->sql_core->forward;
    uint64_t key = forward_hash_text(s, run->text, run->len);
    const struct forward_hint *hint = find_hint(s, key);
    if (!hint || hint->runs_left || hint->needs_origin)
        return false;
    node_id leader = forward_leader_of(s, hint->group);
    if (!forward_accepts_statements(s, leader) ||
        (run->portal && !is_portal_portable(s, run->portal)))
        return false;
    /* The same text may have used another region's partition before. */
    if (handoff_is_out_of_region(s, leader))
        return false;
    /* Only the origin knows the last name of a dropped role, which SHOW and the logs print. */
    if (!role_name(&s->view, s->role_oid) || !role_name(&s->view, s->session_role_oid))
        return false;
    core->hints_used_until = s->core->now + HINTS_IDLE_NS;
    txn_enter(s, false);
    /* Bind has locked the plan's tables. DDL could wait for these locks while the proxy waits for
     * the DDL, and the deadlock detector would not see that cycle. */
    object_unlock_to(task, s, 0);
    struct forward_answer answer;
    s->monitor.is_forwarded = true;
    forward_channel_run(task, s, run, leader, hint->group, &answer, err);
    s->monitor.is_forwarded = false;
    learn_from_proxy(s, key, &answer);
    if (answer.done.status == FORWARD_DECLINED)
        core->declined_until[leader] = s->core->now + FORWARD_SECOND;
    if (answer.done.status != FORWARD_COMMITTED && answer.done.status != FORWARD_FAILED)
        return false;
    forward_count_requests(s, &answer.usage);
    metric_add(s->core->metrics, METRIC_sql_statements_forwarded, 1);
    return true;
}

bool forward_try(struct task *task, struct session *s, struct forward_run *run, int *rc,
                 struct err *err)
{
    if (!s->node->remote || s->forward || s->is_background || !OPTIMIZATION(run_at_leader) ||
        !is_alone(s, run) || !is_session_portable(s) || s->client->ops->needs_typed_rows ||
        run->len > (size_t)OPTIMIZATION(run_at_leader_bytes))
        return false;
    if (s->core->now < s->sql_core->forward->hints_used_until && run_at_leader(task, s, run, err)) {
        *rc = err->code;
        return true;
    }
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
        learn_from_local_run(s, run, trips);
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

void forward_note_plan(struct session *s, const struct portal *p, const char *tag)
{
    if (session_is_proxy(s)) {
        forward_proxy_set_tag(s, tag);
        return;
    }
    const struct cached_plan *plan = p->plan;
    bool ran_statements = s->portal_count > p->number + 1;
    bool uses_others =
        locks_several_objects(plan) || (plan->command != PLAN_SELECT && checks_references(s));
    bool writes_with_others = !(plan->flags & PLAN_READ_ONLY) && uses_others;
    double cost_us = (double)plan_head(exec_plan_bytes(plan->exec))->cost_est;
    s->forward->is_excluded |= !(ran_statements || writes_with_others) ||
                               cost_us > (double)OPTIMIZATION(run_at_leader_cost_us);
}

int forward_note_command(struct session *s, const struct ast_node *node, struct err *err)
{
    if (node && ast_is(call_stmt, node) && !backup_call_is(node))
        return 0;
    s->forward->is_excluded |= !s->routine_depth;
    return session_require_origin(s, err);
}

int forward_commit_last(struct task *task, struct session *s, const char *tag, struct err *err)
{
    struct session_handoff *handoff = session_handoff(s);
    if (!handoff)
        return txn_commit(task, s, err);
    handoff->last_tag = tag;
    int rc = txn_commit(task, s, err);
    handoff->last_tag = NULL;
    return rc;
}

int forward_before_commit(struct task *task, struct session *s, struct err *err)
{
    if (s->txn.kv && (!s->forward->is_excluded || session_handoff(s)))
        kv_txn_usage(s->txn.kv, &s->forward->usage);
    return session_is_proxy(s) ? forward_proxy_before_commit(task, s, err) : 0;
}
