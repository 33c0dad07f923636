#include "server/session/session.h"

#include <stdio.h>
#include <string.h>

#include "base/err_text.h"
#include "base/metric.h"
#include "base/password_text.h"
#include "base/runtime/stack.h"
#include "base/utf8.h"
#include "executor/remote.h"
#include "server/session/row_id.h"
#include "server/session/session_admission.h"
#include "server/session/session_forward.h"
#include "server/session/session_locks.h"
#include "server/session/statement_log.h"
#include "server/session/transaction_timeout.h"
#include "storage/kv_cluster_version.h"
#include "storage/kv_unflushed.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_generation.h"

struct sql_core *sql_core_of(struct core *core)
{
    return core->local[CORE_LOCAL_SERVER];
}

/* The planner sees the session's uncommitted rows as rows of a memtable. */
static void add_uncommitted(const struct session *s, const struct kv_schema *schema, uint64_t *rows,
                            uint64_t *bytes)
{
    uint64_t own_rows, own_bytes;
    kv_uncommitted_est(s->txn.kv, schema, &own_rows, &own_bytes);
    *rows += own_rows;
    *bytes += own_bytes;
}

static void estimate_size(void *ctx, const struct kv_schema *schema, uint64_t *rows,
                          uint64_t *bytes)
{
    kv_size_est(((struct session *)ctx)->node->kv, schema, rows, bytes);
    add_uncommitted(ctx, schema, rows, bytes);
}

static void estimate_unflushed(void *ctx, const struct kv_schema *schema, uint64_t *rows,
                               uint64_t *bytes)
{
    kv_unflushed_est(((struct session *)ctx)->node->kv, schema, rows, bytes);
    add_uncommitted(ctx, schema, rows, bytes);
}

void session_planner_options(struct session *s, const struct type_env *env, const char *text,
                             size_t len, struct planner_options *out)
{
    *out = (struct planner_options){
        .view = &s->view,
        .env = env,
        .text = text,
        .text_len = len,
        .unnest = s->settings->s.unnest_subqueries,
        .remote = s->node->remote != NULL,
        .node_count = exec_remote_node_count(s->node->remote),
        .is_replica = session_triggers(s)->is_replica,
        .applies_rows = session_triggers(s)->is_rows_only,
        .tables_only = s->txn.tables_only,
        .validates_rows = s->txn.validation_depth == s->routine_depth + 1,
        .kept_partitions = object_locks_kept(s->txn.locks),
        .serializable = s->txn.isolation == KV_SERIALIZABLE,
        .cluster_version = s->node->store ? store_level(s->node->store) : 0,
        .may_leave_unread = s->node->store != NULL,
        .size_est = estimate_size,
        .unflushed_est = estimate_unflushed,
        .n_param_types = s->params ? s->params->n : 0,
        .param_types = s->params ? s->params->types : NULL,
        .variables = s->params ? s->params->variables : NULL,
        .sealed_extension = s->sealed_extension,
        .ctx = s,
        .role_name = s->role,
        .database_name = s->database,
        .session_role_name = s->session_role};
}

struct trigger_host *session_triggers(struct session *s)
{
    char role[16];
    s->triggers.is_replica =
        s->settings->n_custom &&
        session_settings_plain(s->settings, "session_replication_role", role, sizeof role) &&
        strcmp(role, "replica") == 0;
    s->triggers.is_rows_only =
        s->replication.is_applying_rows && !s->routine_depth && !s->trigger_depth;
    return &s->triggers;
}

int64_t session_clock(struct session *s)
{
    return (int64_t)(session_wall_us(s) - SQL_EPOCH_US);
}

_Static_assert(NODE_SET_MAX <= 64 * ROW_ID_BANKS, "every node needs a bank of row IDs");

/* Returns whether a node above 64 may have been serving when the last row ID was generated. A node
 * that holds a lease knows every node that serves (membership.md, M2). */
static bool needs_banks(const struct store *store)
{
    return !store_has_quorum(store) || store_has_high_numbers(store);
}

static uint64_t next_row_id(struct sql_node *node, uint32_t banks)
{
    return row_id_next(store_hlc(node->store), &node->next_row_id, store_boot_epoch(node->store),
                       kv_self(node->kv), banks);
}

uint64_t session_row_id(void *sql_node)
{
    struct sql_node *node = sql_node;
    uint64_t id = store_has_high_numbers(node->store) ? 0 : next_row_id(node, 1);
    return id && !needs_banks(node->store) ? id : next_row_id(node, ROW_ID_BANKS);
}

static uint64_t next_in_bucket(struct sql_node *node, uint32_t bucket, uint32_t n_shards,
                               uint32_t banks)
{
    return row_id_next_in_bucket(node->row_ids, store_hlc(node->store), bucket, n_shards,
                                 store_boot_epoch(node->store), kv_self(node->kv), banks);
}

uint64_t session_row_id_in_bucket(void *sql_node, uint32_t bucket, uint32_t n_shards)
{
    struct sql_node *node = sql_node;
    uint64_t id =
        store_has_high_numbers(node->store) ? 0 : next_in_bucket(node, bucket, n_shards, 1);
    if (needs_banks(node->store))
        id = next_in_bucket(node, bucket, n_shards, ROW_ID_BANKS);
    return id ? id : session_row_id(node);
}

/* ---- messages to the client ---- */

static bool client_wants_notice(const struct session *s, const char *severity)
{
    static const char *const levels[] = {"DEBUG", "DEBUG",  "DEBUG",   "DEBUG", "DEBUG",
                                         "LOG",   "NOTICE", "WARNING", "ERROR"};
    int level = 4;
    for (int i = 0; i < 9; i++)
        if (strcmp(levels[i], severity) == 0)
            level = i;
    return level >= s->settings->s.client_min_messages || strcmp(severity, "INFO") == 0;
}

bool session_wants_notice(const struct session *s, const char *severity)
{
    return client_wants_notice(s, severity) || statement_log_wants_notice(s, severity);
}

void session_notice_err(struct session *s, const char *severity, const struct err *notice)
{
    bool is_sent = client_wants_notice(s, severity);
    if (statement_log_wants_notice(s, severity)) {
        if (session_is_proxy(s)) /* The client's node logs the notice, and filters it again. */
            is_sent = true;
        else
            statement_log_notice(s, severity, notice);
    }
    if (is_sent && s->forward && !s->forward->first_notice_ns)
        s->forward->first_notice_ns = env_mono_ns(s->node->env);
    if (is_sent)
        s->client->ops->error(s->client, notice, severity);
    err_text_release(notice);
}

void session_notice(struct session *s, const char *severity, enum err_code code, const char *fmt,
                    ...)
{
    struct err notice;
    va_list args;
    va_start(args, fmt);
    err_vset(&notice, code, fmt, args);
    va_end(args);
    session_notice_err(s, severity, &notice);
}

int session_unsupported(struct err *err, const char *what)
{
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "%s is not supported", what);
}

/* ---- activity ---- */

void session_show_plain_text(struct session *s, const char *text, size_t len)
{
    size_t n = utf8_cut(text, len, sizeof s->statement_text - 1);
    memcpy(s->statement_text, text, n);
    s->statement_text[n] = 0;
    s->has_password = s->has_syntax_error = false;
}

static void show_text(struct session *s, const char *text, size_t len)
{
    s->has_syntax_error = false;
    /* Bind and Execute bring the same text, which need not be searched again. */
    if (!s->has_password && len < sizeof s->statement_text && !s->statement_text[len] &&
        memcmp(s->statement_text, text, len) == 0)
        return;
    session_show_plain_text(s, text, len);
    s->has_password = password_text_is_secret(text, len);
    if (s->has_password)
        password_text_hide(s->statement_text);
}

/* What is left of the time that began with the statement's first message. */
static void go_on_timing(struct task *task, struct session *s)
{
    int64_t ms = s->settings->s.statement_timeout;
    if (!ms && task->deadline == TASK_FOREVER)
        return;
    mono_ns now = env_mono_ns(s->node->env);
    if (ms && s->deadline <= now) /* none, or it passed while the client was idle */
        s->deadline = now + (uint64_t)ms * 1000000;
    task_deadline_set(task, ms ? s->deadline : TASK_FOREVER, ERR_QUERY_CANCELED,
                      "canceling statement due to statement timeout");
}

void session_activity_begin(struct task *task, struct session *s, const char *text, size_t len)
{
    s->task = task;
    if (!s->txn.settings)
        session_settings_follow(s);
    s->activity = SESSION_ACTIVE;
    s->statement_count++;
    /* This protects a DROP while it is parsed. ddl_run recognizes one after other text. */
    s->share->is_spared = len > 4 && strncasecmp(text, "drop", 4) == 0;
    s->statement_us = s->activity_us = session_wall_us(s);
    show_text(s, text, len);
    stack_limit_set((size_t)s->settings->s.max_stack_depth * 1024);
    go_on_timing(task, s);
    session_admission_begin(task, s);
}

void session_message_begin(struct task *task, struct session *s, const char *text, size_t len)
{
    s->task = task;
    if (s->activity == SESSION_IDLE)
        s->statement_us = s->activity_us = session_wall_us(s);
    s->activity = SESSION_ACTIVE;
    if (text)
        show_text(s, text, len);
    stack_limit_set((size_t)s->settings->s.max_stack_depth * 1024);
    go_on_timing(task, s);
    session_admission_begin(task, s);
}

void session_message_end(struct session *s, bool sync)
{
    admit_end(&s->ticket);
    if (sync) {
        s->deadline = 0;
        s->activity = SESSION_IDLE;
    }
    if (s->task && s->task->deadline != TASK_FOREVER)
        task_deadline_set(s->task, TASK_FOREVER, ERR_QUERY_CANCELED, "");
    s->task = NULL;
}

void session_timeout_start(struct task *task, struct session *s)
{
    s->deadline = 0;
    go_on_timing(task, s);
}

static void log_if_slow(const struct session *s, uint64_t us)
{
    int64_t limit_ms = s->settings->s.log_min_duration_statement;
    if (limit_ms < 0 || us < (uint64_t)limit_ms * 1000)
        return;
    statement_log_slow(s, us);
}

/* This waits for the end of the statement, so that no retry takes the warning back. */
static void report_finalization(struct session *s)
{
    struct err warning;
    if (!s->task || !s->node->store || !kv_level_take_finalization(s->task, s->node->kv))
        return;

    err_set(&warning, ERR_WARNING, "this statement has finalized the upgrade at cluster version %u",
            store_level(s->node->store));
    err_detail(&warning, "Older releases can no longer open this store, even after a rollback.");
    session_notice_err(s, "WARNING", &warning);
}

void session_activity_end(struct session *s)
{
    report_finalization(s);
    transaction_timeout_update(s);
    uint64_t now_us = env_wall_us(s->node->env);
    session_admission_end(s, now_us - s->statement_us);
    s->deadline = 0;
    if (s->task) {
        if (s->task->deadline != TASK_FOREVER)
            task_deadline_set(s->task, TASK_FOREVER, ERR_QUERY_CANCELED, "");
        task_cancel_clear(s->task);
    }
    if (s->task && s->activity == SESSION_ACTIVE && now_us >= s->statement_us &&
        !session_is_proxy(s)) {
        metric_observe(s->task->core->metrics, METRIC_sql_statement_us, now_us - s->statement_us);
        log_if_slow(s, now_us - s->statement_us);
    }
    metric_set(s->core->metrics, METRIC_sql_memory_bytes, (int64_t)s->sql_core->account.used_bytes);
    s->activity = SESSION_IDLE;
    s->activity_us = now_us;
}
