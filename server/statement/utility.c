/* utility.c: statements that are neither plans nor DDL: transactions, settings, cursors, PREPARE,
 * EXPLAIN, maintenance. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/backup/backup.h"
#include "server/command/command.h"
#include "server/job/job.h"
#include "server/lock/object_lock.h"
#include "server/notify/notify.h"
#include "server/query/constraint/foreign.h"
#include "server/query/portal/retry_point.h"
#include "server/routine/routine.h"
#include "server/schema/common/ddl.h"
#include "server/sequence/sequence.h"
#include "server/session/advisory.h"
#include "server/session/pg_setting.h"
#include "server/session/run_as_owner.h"
#include "server/session/session_role.h"
#include "server/session/session_snapshot.h"
#include "server/session/session_standby.h"
#include "server/statement/event_fire.h"
#include "server/statement/forward.h"
#include "server/statement/statement_int.h"
#include "types/type/datetime/datetime.h"
#include "types/type/scalar/text.h"

static const char *spelled_setting(struct session *s, const char *name)
{
    const char *spelled = name;
    struct buf ignored = {0};
    setting_value(s, name, &ignored, &spelled);
    buf_done(&ignored);
    return spelled;
}

const struct ast_node *utility_query(const struct ast_node *node)
{
    if (ast_is(explain_stmt, node)) {
        const struct ast_node *of = ast_to(explain_stmt, node)->query;
        return statement_is_plannable(of) ? of : utility_query(of);
    }
    if (ast_is(declare_cursor_stmt, node))
        return ast_to(declare_cursor_stmt, node)->query;
    const struct ast_node *query =
        ast_is(create_table_as, node) ? ast_to(create_table_as, node)->query : node;
    return ast_is(select_stmt, query) ? query : NULL;
}

void utility_shape(struct session *s, const struct ast_node *node, struct arena *arena,
                   struct result_shape *shape)
{
    static const char *const all[] = {"name", "setting", "description"};
    *shape = (struct result_shape){0};
    if (ast_is(variable_show_stmt, node)) {
        const char *name = ast_to(variable_show_stmt, node)->name;
        if (strcmp(name, "all") == 0) {
            utility_text_shape(arena, shape, 3, all);
        } else {
            const char *one = arena_strdup(arena, spelled_setting(s, name));
            utility_text_shape(arena, shape, 1, &one);
        }
        return;
    }
    if (ast_is(cost_model_stmt, node))
        cost_model_shape(ast_to(cost_model_stmt, node), arena, shape);
    if (ast_is(explain_stmt, node)) {
        explain_shape(ast_to(explain_stmt, node), arena, shape);
        return;
    }
    if (ast_is(call_stmt, node)) {
        routine_call_shape(s, node, arena, shape);
        return;
    }
    const struct result_shape *of = NULL;
    struct err ignored;
    if (ast_is(fetch_stmt, node) && !ast_to(fetch_stmt, node)->is_move) {
        struct portal *p = portal_find(s, ast_to(fetch_stmt, node)->name);
        of = p ? &p->shape : NULL;
    } else if (ast_is(execute_stmt, node)) {
        struct prepared *p = prepared_find(s, ast_to(execute_stmt, node)->name, &ignored);
        of = p ? &p->shape : NULL;
    }
    if (!of)
        return;
    result_shape_copy(shape, of, arena);
    for (uint32_t i = 0; i < of->n; i++)
        shape->columns[i].format = 0;
}

/* ---- SHOW ---- */

static int show_all(struct task *task, struct utility_run *u, const struct result_shape *shape,
                    struct err *err)
{
    struct arena arena;
    arena_init(&arena, &u->s->account);
    const struct setting_line *lines;
    uint32_t n = setting_lines(&arena, u->s->settings->env.pg_version, &lines);
    const char **cells = arena_array(&arena, const char *, 3 * n);
    for (uint32_t i = 0; i < n; i++) {
        struct buf value = {0};
        setting_value(u->s, lines[i].name, &value, NULL);
        cells[3 * i] = lines[i].name;
        cells[3 * i + 1] = arena_strdup(&arena, buf_text(&value));
        cells[3 * i + 2] = lines[i].doc;
        buf_done(&value);
    }
    int rc = utility_send_text(task, u, shape, cells, n, err);
    arena_done(&arena);
    return rc;
}

static int show_setting(struct task *task, struct utility_run *u,
                        const struct ast_variable_show_stmt *stmt, struct err *err)
{
    struct session *s = u->s;
    struct arena arena;
    arena_init(&arena, &s->account);
    struct result_shape shape;
    utility_shape(s, &stmt->node, &arena, &shape);
    int rc;
    if (strcmp(stmt->name, "all") == 0) {
        rc = show_all(task, u, &shape, err);
    } else {
        struct buf value = {0};
        if (setting_value(s, stmt->name, &value, NULL)) {
            const char *cell = buf_text(&value);
            rc = utility_send_text(task, u, &shape, &cell, 1, err);
        } else {
            rc = err_set(err, ERR_UNDEFINED_OBJECT, "unrecognized configuration parameter \"%s\"",
                         stmt->name);
        }
        buf_done(&value);
    }
    arena_done(&arena);
    return rc;
}

/* ---- SET ---- */

/* SET TIME ZONE INTERVAL '...': hours east of Greenwich. */
static int put_hours(struct session *s, const struct ast_a_const *c, struct buf *out,
                     struct err *err)
{
    struct arena arena;
    struct datum value;
    arena_init(&arena, &s->account);
    int rc =
        type_in(&s->type_env, TYPE_INTERVAL, -1, c->text, strlen(c->text), &arena, &value, err);
    if (!rc) {
        struct interval span = interval_load(&value.u.bytes);
        if (span.months || span.days)
            rc =
                err_set(err, ERR_INVALID_PARAMETER_VALUE, "cannot specify %s in time zone interval",
                        span.months ? "months" : "days");
        else
            buf_printf(out, "%.17g", (double)span.us / 3600e6);
    }
    arena_done(&arena);
    return rc;
}

/* One argument as text; lists (search_path, DateStyle) joined by commas, identifiers quoted where
 * the parameter is a list of names. */
int utility_setting_text(struct session *s, const struct ast_variable_set_stmt *stmt,
                         struct buf *out, struct err *err)
{
    bool names = strcasecmp(stmt->name, "search_path") == 0;
    for (uint32_t i = 0; i < ast_count(stmt->args); i++) {
        const struct ast_node *arg = stmt->args->items[i];
        if (i)
            buf_put_text(out, ", ");
        if (ast_is(type_cast, arg)) {
            arg = ast_to(type_cast, arg)->arg;
            if (!ast_is(a_const, arg))
                return err_set(err, ERR_SYNTAX_ERROR, "interval constant expected");
            return put_hours(s, ast_to(a_const, arg), out, err);
        }
        if (ast_is(string, arg)) {
            buf_put_text(out, ast_to(string, arg)->text);
            continue;
        }
        if (!ast_is(a_const, arg))
            return err_set(err, ERR_SYNTAX_ERROR, "SET takes constants only");
        const struct ast_a_const *c = ast_to(a_const, arg);
        if (c->kind == AST_CONST_BOOL)
            buf_put_text(out, c->ival ? "on" : "off");
        else if (c->kind == AST_CONST_INT)
            buf_printf(out, "%lld", (long long)c->ival);
        else if (names && c->text)
            text_quote_ident(c->text, strlen(c->text), out);
        else if (c->text)
            buf_put_text(out, c->text);
    }
    return 0;
}

static int set_value(struct session *s, const struct ast_variable_set_stmt *stmt, struct err *err)
{
    struct buf value = {0};
    int rc = stmt->kind == AST_SET_VALUE ? utility_setting_text(s, stmt, &value, err) : 0;
    if (!rc)
        rc = resolved_setting_set(s, stmt->name,
                                  stmt->kind == AST_SET_VALUE ? buf_text(&value) : NULL,
                                  stmt->is_local, err);
    buf_done(&value);
    return rc;
}

static int run_set(struct task *task, struct utility_run *u,
                   const struct ast_variable_set_stmt *stmt, struct err *err)
{
    struct session *s = u->s;
    int rc = 0;
    if (stmt->is_local && s->txn.block == TXN_NONE && !s->routine_depth)
        session_notice(s, "WARNING", ERR_NO_ACTIVE_SQL_TRANSACTION,
                       "SET LOCAL can only be used in transaction blocks");
    switch (stmt->kind) {
    case AST_SET_VALUE:
    case AST_SET_DEFAULT:
    case AST_SET_RESET:
        rc = set_value(s, stmt, err);
        break;
    case AST_SET_CURRENT:
        break;
    case AST_SET_RESET_ALL:
        session_settings_reset(s, false);
        break;
    case AST_SET_MULTI:
        if (strcasecmp(stmt->name, "TRANSACTION SNAPSHOT") == 0)
            return session_import_snapshot(s->task, s,
                                           ast_to(a_const, stmt->args->items[0])->text, err);
        if (strcasecmp(stmt->name, "TRANSACTION") == 0 && s->txn.block == TXN_NONE &&
            !s->routine_depth)
            session_notice(s, "WARNING", ERR_NO_ACTIVE_SQL_TRANSACTION,
                           "SET TRANSACTION can only be used in transaction blocks");
        rc = txn_set_modes(s, stmt->args, strcasecmp(stmt->name, "TRANSACTION") != 0, err);
        break;
    }
    return rc;
}

/* ---- DISCARD, maintenance ---- */

static void deallocate_all(struct session *s)
{
    if (s->prepared.count)
        session_bar_retries(s);
    for (size_t i = 0; i < s->prepared.entry_count; i++)
        if (s->prepared.entries[i].value)
            prepared_unref(s->prepared.entries[i].value);
    hashmap_clear(&s->prepared);
}

static int discard(struct task *task, struct utility_run *u, const struct ast_discard_stmt *stmt,
                   struct err *err)
{
    struct session *s = u->s;
    int rc = stmt->kind == AST_DISCARD_ALL ? session_forbid_block(s, "DISCARD ALL", err) : 0;
    if (!rc && (stmt->kind == AST_DISCARD_TEMP || stmt->kind == AST_DISCARD_ALL))
        rc = ddl_temp_discard(task, s, err);
    if (rc)
        return rc;
    if (stmt->kind == AST_DISCARD_SEQUENCES || stmt->kind == AST_DISCARD_ALL)
        sequence_session_done(s);
    if (stmt->kind != AST_DISCARD_ALL)
        return 0;
    portal_drop_all(task, s);
    advisory_release_all(task, s);
    notify_unlisten(s, NULL);
    deallocate_all(s);
    session_settings_reset(s, true);
    return 0;
}

static int deallocate(struct task *task, struct utility_run *u,
                      const struct ast_deallocate_stmt *stmt, struct err *err)
{
    if (!stmt->name) {
        deallocate_all(u->s);
        return 0;
    }
    const struct prepared *statement = prepared_find(u->s, stmt->name, err);
    if (!statement)
        return err->code;
    session_bar_retries_after(u->s, statement->created_at);
    prepared_drop(u->s, stmt->name);
    return 0;
}

static int close_cursor(struct task *task, struct utility_run *u, const struct ast_close_stmt *stmt,
                        struct err *err)
{
    struct session *s = u->s;
    if (stmt->name) {
        struct portal *p = portal_find(s, stmt->name);
        if (!p)
            return err_set(err, ERR_INVALID_CURSOR_NAME, "cursor \"%s\" does not exist",
                           stmt->name);
        if (p->pinned)
            return err_set(err, ERR_INVALID_CURSOR_STATE, "cannot drop active portal \"%s\"",
                           stmt->name);
        portal_drop(task, s, p);
        return 0;
    }
    portal_drop_all(task, s);
    return 0;
}

static int run_checkpoint(struct task *task, struct utility_run *u,
                          const struct ast_checkpoint_stmt *stmt, struct err *err)
{
    return session_require(u->s, session_acts_as(u->s, ROLE_CHECKPOINT), err,
                           "must be superuser or have privileges of pg_checkpoint to do "
                           "CHECKPOINT");
}

static int run_load(struct task *task, struct utility_run *u, const struct ast_load_stmt *stmt,
                    struct err *err)
{
    return pg_setting_has_library(stmt->filename) ? 0 : session_unsupported(err, "LOAD");
}

static int try_set_constraints(struct task *task, void *arg, struct err *err)
{
    const struct utility_run *u = arg;
    return foreign_set_modes(task, u->s, ast_to(constraints_set_stmt, u->node), err);
}

static int set_constraints(struct task *task, struct utility_run *u,
                           const struct ast_constraints_set_stmt *stmt, struct err *err)
{
    return u->s->txn.deferred ? retry_point_run(task, u->s, try_set_constraints, u, err)
                              : try_set_constraints(task, u, err);
}

static int run_listen(struct task *task, struct utility_run *u, const struct ast_listen_stmt *stmt,
                      struct err *err)
{
    return notify_listen(task, u->s, stmt->name, err);
}

static int run_unlisten(struct task *task, struct utility_run *u,
                        const struct ast_unlisten_stmt *stmt, struct err *err)
{
    notify_unlisten(u->s, stmt->name);
    return 0;
}

static int run_notify(struct task *task, struct utility_run *u, const struct ast_notify_stmt *stmt,
                      struct err *err)
{
    return notify_send(u->s, stmt->name, stmt->payload ? stmt->payload : "", err);
}

static int run_do(struct task *task, struct utility_run *u, const struct ast_do_stmt *stmt,
                  struct err *err)
{
    return routine_command(task, u, err);
}

static int run_call(struct task *task, struct utility_run *u, const struct ast_call_stmt *stmt,
                    struct err *err)
{
    if (u->top_level && backup_call_is(u->node))
        return backup_call_run(task, u, err);
    return routine_command(task, u, err);
}

/* ---- the door ---- */

/* Commits the transaction that has created a job, and then runs the job. */
static int attend_job(struct task *task, struct session *s, uint64_t id, bool *begun,
                      struct err *err)
{
    int rc = txn_commit(task, s, err);
    *begun |= !rc;
    if (rc == ERR_STATEMENT_COMPLETION_UNKNOWN)
        job_node_start(s->node, id);
    if (!rc)
        rc = job_attend(task, s, id, err);
    txn_enter(s, false);
    return rc;
}

/* Waits for concurrent DDL that may explain the statement's error, unless the statement could not
 * run again anyway. Returns whether there was such DDL. */
static bool may_succeed_after_ddl(struct task *task, const struct utility_run *u, struct err *err)
{
    return retry_point_admits(u->s->retry_point, u->s, KV_RETRY_SCHEMA, NULL) &&
           object_await_change(task, u->s, u->node, err);
}

struct ddl_attempt {
    struct utility_run *u;
    struct command_result *result;
};

static int try_ddl_step(struct task *task, void *arg, struct err *err)
{
    const struct ddl_attempt *step = arg;
    struct session *s = step->u->s;
    step->result->job_id = 0;
    if (!session_view_refresh(task, s, err) &&
        !event_fire_run_step(task, step->u, step->result, err))
        return 0;

    s->begin_again = s->begin_again || may_succeed_after_ddl(task, step->u, err);
    return err->code;
}

static int run_ddl_once(struct task *task, struct utility_run *u, struct command_result *result,
                        struct err *err)
{
    struct session *s = u->s;
    if (s->txn.read_only && !(statement_traits(u->node) & STMT_READ_ONLY))
        return err_set(err, ERR_READ_ONLY_SQL_TRANSACTION,
                       "cannot execute %s in a read-only transaction", u->tag);
    if (sql_node_is_in_recovery(s->node) && session_admit_in_recovery(s, u->node, u->tag, err))
        return err->code;
    s->txn.ran_statement |= !ast_is(lock_stmt, u->node); /* which takes no snapshot */
    if (retry_point_run(task, s, try_ddl_step, &(struct ddl_attempt){u, result}, err))
        return err->code;
    memcpy(u->tag, result->tag, sizeof u->tag);
    return 0;
}

enum { LOST_MAX = 20 };
#define AGAIN_NS (UINT64_C(2) * 1000000000)

static int run_ddl_steps(struct task *task, struct utility_run *u, struct err *err)
{
    struct session *s = u->s;
    bool begun = false; /* One of several transactions was committed, and stays. */
    struct command_result result = {.is_alone = u->last && u->top_level && txn_is_new(s)};
    int rc = run_ddl_once(task, u, &result, err);
    bool has_job = !rc && result.job_id;
    if (has_job)
        rc = attend_job(task, s, result.job_id, &begun, err);
    for (int lost = 0; !rc && result.build.step;) {
        rc = txn_commit(task, s, err);
        txn_enter(s, false);
        s->txn.isolation = KV_READ_COMMITTED;
        begun |= !rc;
        event_fire_note_commit(s, &result, !rc);
        if (!rc)
            rc = run_ddl_once(task, u, &result, err);
        if (!rc && result.job_id) {
            rc = attend_job(task, s, result.job_id, &begun, err);
            continue;
        }
        bool again = rc == ERR_SERIALIZATION_FAILURE ||
                     (rc == ERR_DEADLOCK_DETECTED && result.build.step >= BUILD_FILL);
        if (!again || !begun || ++lost > LOST_MAX)
            continue;
        ddl_step_back(&result.build); /* a leader changed, or rows made a deadlock */
        txn_abort(task, s);
        txn_enter(s, false);
        rc = task_sleep(task, UINT64_C(100000000), err);
    }
    if (has_job || (rc && begun))
        ddl_access_end_later(s, u->node, u->text, &result, rc ? err : NULL);
    ddl_event_pop(s, &result);
    buf_done(&result.audited);
    buf_done(&result.build.after);
    buf_done(&result.build.end);
    return rc;
}

/* Alone in its transaction it may begin again from the start, its commit included. Long work is not
 * done twice without a word: its client hears 40001. */
static int run_ddl_alone(struct task *task, struct utility_run *u, struct retry_point *whole,
                         struct err *err)
{
    struct session *s = u->s;
    mono_ns until = env_mono_ns(task->env) + AGAIN_NS;
    for (;;) {
        int rc = run_ddl_steps(task, u, err);
        if (!rc)
            rc = txn_commit(task, s, err);
        if (rc != ERR_SERIALIZATION_FAILURE || env_mono_ns(task->env) >= until ||
            !retry_point_admits(whole, s, KV_RETRY_TXN, err) ||
            !s->client->ops->rewind(s->client, whole->output))
            return rc;

        if (retry_point_restore(task, whole, s, KV_RETRY_TXN, err))
            return err->code;
        txn_abort(task, s); /* DDL asks whether its transaction is new, and may have begun jobs. */
        txn_enter(s, false);
        if (task_sleep(task, UINT64_C(100000000), err))
            return err->code;
    }
}

static int run_ddl(struct task *task, struct utility_run *u, struct err *err)
{
    if (!u->last || !u->top_level || !txn_is_new(u->s))
        return run_ddl_steps(task, u, err);

    struct retry_point whole;
    retry_point_init(&whole, u->s);
    whole.is_whole_transaction = true;
    int rc = run_ddl_alone(task, u, &whole, err);
    retry_point_done(&whole, u->s);
    return rc;
}

static int execute(struct task *task, struct utility_run *u, struct err *err)
{
    struct session *s = u->s;
    (void)statement_tag(u->node, u->tag);
    int rc = 0;
    if (s->txn.block != TXN_FAILED && !ast_is(transaction_stmt, u->node))
        rc = ast_is(variable_set_stmt, u->node) ? session_view_take(task, s, err)
                                                : session_view_refresh(task, s, err);
    if (rc)
        return rc;
    switch (ast_tag_of(u->node)) {
#define UTILITY(type, tag, traits, function)                                                       \
    case AST_##type:                                                                               \
        return function(task, u, ast_to(type, u->node), err);
#include "parser/statement.def"
    case AST_create_table_as:
        if (ast_is(execute_stmt, ast_to(create_table_as, u->node)->query))
            return execute_into_table(task, u, run_ddl, err);
        return run_ddl(task, u, err);
    default:
        return bug_if(!statement_is_ddl(u->node), err) ? err->code : run_ddl(task, u, err);
    }
}

/* The statement anew: its first tree was marked by planning. */
static bool reparse(struct task *task, struct utility_run *u)
{
    struct parse_result parsed;
    struct err err;
    if (statement_parse(task, u->s, &u->s->message_arena, u->text, u->len, &parsed, &err))
        return false;
    for (uint32_t i = 0; i < parsed.count; i++)
        if (parsed.statements[i].node->start == u->node->start) {
            u->node = parsed.statements[i].node;
            return true;
        }
    return false;
}

/* Runs a command again while concurrent DDL invalidates the plans that it makes. */
static int execute_replanning(struct task *task, struct utility_run *u, struct retry_point *point,
                              struct err *err)
{
    struct session *s = u->s;
    while (execute(task, u, err)) {
        bool is_outdated =
            s->begin_again || (!statement_is_ddl(u->node) && may_succeed_after_ddl(task, u, err));
        if (!is_outdated || !retry_point_admits(point, s, KV_RETRY_STATEMENT, err) ||
            !s->client->ops->rewind(s->client, point->output) || !reparse(task, u))
            return err->code;

        s->begin_again = false;
        if (retry_point_restore(task, point, s, KV_RETRY_STATEMENT, err))
            return err->code;
    }
    return 0;
}

static int execute_retrying(struct task *task, struct utility_run *u, struct err *err)
{
    struct session *s = u->s;
    if (run_as_owner_check_statement(s, u->node, err))
        return err->code;

    s->begin_again = false;
    bool controls_transactions =
        ast_is(transaction_stmt, u->node) || ast_is(do_stmt, u->node) || ast_is(call_stmt, u->node);
    if (controls_transactions)
        return execute(task, u, err);

    struct retry_point point;
    retry_point_init(&point, s);
    int rc = execute_replanning(task, u, &point, err);
    retry_point_done(&point, s);
    return rc;
}

int utility_execute(struct task *task, struct utility_run *u, struct err *err)
{
    struct unused_options unused = {0};
    if (u->s->forward && forward_note_command(u->s, u->node, err))
        return err->code;
    if (statement_options_check(u->s, u->node, &unused, err) ||
        utility_measure(task, u, execute_retrying, err))
        return err->code;
    unused_options_warn(&unused, u->s);
    return 0;
}
