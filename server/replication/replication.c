/* replication.c: runs the commands of a replication connection. */
#include "server/replication/replication.h"

#include "server/builtin/host_answer.h"
#include "server/command/command.h"
#include "server/replication/commit_header.h"
#include "server/replication/current_lsn.h"
#include "server/replication/origin.h"
#include "server/replication/sender.h"
#include "server/replication/slot_create.h"
#include "server/replication/slot_function.h"
#include "server/replication/slot_view.h"
#include "server/replication/stream_handover.h"
#include "server/session/audit.h"
#include "server/session/session_role.h"
#include "server/session/session_snapshot.h"
#include "server/statement/statement.h"
#include "storage/kv_database.h"
#include "storage/tablet/store.h"

enum { RESULT_COLUMNS = 4 };

static int call_function(struct host_answer *a, enum host_func func, struct err *err)
{
    if (func == HOST_PG_CONTROL_CHECKPOINT)
        return host_server_call(a, func, err);
    return func >= HOST_ORIGIN_CREATE && func <= HOST_ORIGIN_STATUS
               ? origin_call(a, func, err)
               : slot_function_call(a, func, err);
}

static int add_rows(struct session *s, uint32_t table_oid, struct system_rows *rows,
                    struct err *err)
{
    int rc = slot_view_add_rows(s, table_oid, rows, err);
    return rc ? rc : origin_add_rows(s, table_oid, rows, err);
}

const struct replication_hooks replication_hooks = {.call = call_function,
                                                    .add_rows = add_rows,
                                                    .before_commit = commit_header_add,
                                                    .current_lsn = current_lsn_get,
                                                    .archive_lsn = current_lsn_archive,
                                                    .release_slots = slot_give_up_all,
                                                    .list_streams = stream_handover_list,
                                                    .stage_streams = stream_handover_stage,
                                                    .adopt_streams = stream_handover_adopt};

int replication_admit(struct session *s, struct err *err)
{
    return session_require(s, slot_is_permitted(s), err,
                           "must be superuser or replication role to start walsender");
}

void replication_end_export(struct task *task, struct replication_client *client)
{
    if (client->exporter)
        kv_abort(task, client->exporter);
    client->exporter = NULL;
}

static int send_row(struct task *task, struct session *s, const char *const *names,
                    const char *const *cells, uint32_t second_type, struct err *err)
{
    struct result_shape shape;
    utility_text_shape(&s->message_arena, &shape, RESULT_COLUMNS, names);
    shape.columns[1].type_oid = second_type;
    s->client->ops->describe(s->client, &shape);
    shape.columns[1].type_oid = TYPE_TEXT;
    return utility_send_text(task, &(struct utility_run){.s = s}, &shape, cells, 1, err);
}

static int identify_system(struct task *task, struct session *s, struct err *err)
{
    static const char *const names[] = {"systemid", "timeline", "xlogpos", "dbname"};
    unsigned long long identifier = load_le64(store_cluster_id(s->node->store)) >> 1;
    uint64_t lsn;
    if (current_lsn_get(task, s->node, s->db_oid, &lsn, err))
        return err->code;
    const char *cells[] = {
        arena_printf(&s->message_arena, "%llu", identifier), "1",
        arena_printf(&s->message_arena, LSN_FORMAT, LSN_PARTS(lsn ? lsn : SLOT_LSN_BASE)),
        s->database};
    return send_row(task, s, names, cells, s->type_env.pg_version >= PG_18 ? TYPE_INT8 : TYPE_INT4,
                    err);
}

struct slot_options {
    const char *snapshot;
    bool has_failover, is_failover, is_two_phase;
};

static int read_options(const struct command *command, struct slot_options *out, struct err *err)
{
    int rc = 0;
    *out = (struct slot_options){"export"};
    for (const struct plugin_option *o = command->options; o && !rc; o = o->next) {
        if (command_check_repeated(command->options, o, err))
            return err->code;
        out->has_failover |= plugin_option_is(o, "failover");
        if (plugin_option_is(o, "snapshot") && command->kind == COMMAND_CREATE_SLOT)
            out->snapshot = o->value ? o->value : "";
        else if (plugin_option_is(o, "failover"))
            rc = plugin_option_bool(o, &out->is_failover, err);
        else if (plugin_option_is(o, "two_phase"))
            rc = plugin_option_bool(o, &out->is_two_phase, err);
        else
            rc = err_set(err, ERR_SYNTAX_ERROR, "unrecognized option: %s", o->name);
    }
    return !rc && out->is_two_phase ? session_unsupported(err, "two-phase decoding") : rc;
}

/* Returns the rule that keeps the transaction from using a slot's snapshot, or NULL. */
static const char *find_obstacle(const struct session *s)
{
    if (!txn_in_block(s))
        return "must be called inside a transaction";
    if (s->txn.isolation != KV_REPEATABLE_READ)
        return "must be called in REPEATABLE READ isolation mode transaction";
    if (s->txn.ran_statement)
        return "must be called before any query";
    return s->txn.savepoints ? "must not be called in a subtransaction" : NULL;
}

static int choose_snapshot(struct replication_client *client, struct session *s, const char *action,
                           struct kv_txn **out, struct err *err)
{
    if (strcmp(action, "use") == 0) {
        if (find_obstacle(s))
            return err_set(err, ERR_INVALID_TRANSACTION_STATE,
                           "CREATE_REPLICATION_SLOT ... (SNAPSHOT 'use') %s", find_obstacle(s));
        s->txn.ran_statement = true;
        *out = session_kv(s);
    } else if (strcmp(action, "export") == 0) {
        struct kv_txn_options options = session_kv_options(s);
        if (txn_in_block(s))
            return err_set(err, ERR_ACTIVE_SQL_TRANSACTION,
                           "CREATE_REPLICATION_SLOT ... (SNAPSHOT 'export') must not be called "
                           "inside a transaction");
        options.isolation = KV_REPEATABLE_READ;
        *out = client->exporter = kv_txn_begin(s->node->kv, &options);
        kv_txn_set_database(*out, s->db_oid);
    } else if (strcmp(action, "nothing") != 0) {
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "unrecognized value for CREATE_REPLICATION_SLOT option \"snapshot\": \"%s\"",
                       action);
    }
    return 0;
}

static int create_slot(struct task *task, struct replication_client *client, struct session *s,
                       const struct command *command, struct err *err)
{
    static const char *const names[] = {"slot_name", "consistent_point", "snapshot_name",
                                        "output_plugin"};
    struct slot_request request = {command->slot, command->plugin};
    struct slot_options options;
    char snapshot[SNAPSHOT_NAME_BYTES];
    uint64_t lsn;
    txn_enter(s, false);
    if (read_options(command, &options, err) ||
        choose_snapshot(client, s, options.snapshot, &request.snapshot, err))
        return err->code;
    request.flags =
        (command->is_temporary ? SLOT_TEMPORARY : 0) | (options.is_failover ? SLOT_FAILOVER : 0);
    if (slot_create(task, s, &request, &lsn, err) ||
        (client->exporter && session_export_snapshot_of(task, s, client->exporter, snapshot, err)))
        return err->code;
    const char *cells[] = {command->slot,
                           arena_printf(&s->message_arena, LSN_FORMAT, LSN_PARTS(lsn)),
                           client->exporter ? snapshot : NULL, command->plugin};
    return send_row(task, s, names, cells, TYPE_TEXT, err);
}

static int apply_options(struct slot *slot, const void *arg, struct err *err)
{
    const struct slot_options *options = arg;
    if (options->has_failover)
        slot->flags =
            (slot->flags & ~(uint64_t)SLOT_FAILOVER) | (options->is_failover ? SLOT_FAILOVER : 0);
    return 0;
}

static int alter_slot(struct task *task, struct session *s, const struct command *command,
                      struct err *err)
{
    struct slot_options options;
    struct slot slot;
    if (read_options(command, &options, err) || slot_find(task, s->node, command->slot, &slot, err))
        return err->code;
    return slot_store_update(task, s->node, command->slot, apply_options, &options, &slot, err);
}

static int run_command(struct task *task, struct replication_client *client, struct session *s,
                       const struct command *command, struct err *err)
{
    if (txn_check_allowed(s, NULL, err) || session_view_take(task, s, err) ||
        replication_admit(s, err))
        return err->code;
    switch (command->kind) {
    case COMMAND_IDENTIFY:
        return identify_system(task, s, err);
    case COMMAND_CREATE_SLOT:
        return create_slot(task, client, s, command, err);
    case COMMAND_DROP_SLOT:
        return slot_drop(task, s, command->slot, command->waits, err);
    case COMMAND_ALTER_SLOT:
        return alter_slot(task, s, command, err);
    default:
        if (txn_in_block(s))
            return session_forbid_block(s, command->tag, err);
        slot_audit(s, AUDIT_READ, command->tag, command->slot, NULL); /* A stream may never end. */
        return sender_run(task, s, command, err);
    }
}

void replication_query(struct task *task, struct replication_client *client, struct session *s,
                       const char *text)
{
    struct command command;
    struct err err;
    replication_end_export(task, client);
    int rc = command_parse(text, &s->message_arena, &command, &err);
    if (command.kind == COMMAND_SQL) {
        session_query(task, s, text, strlen(text));
        return;
    }
    session_activity_begin(task, s, text, strlen(text));
    /* Neither statement_timeout nor admission control applies to these commands. */
    task_deadline_set(task, TASK_FOREVER, ERR_QUERY_CANCELED, "");
    admit_end(&s->ticket);
    if (!rc)
        rc = run_command(task, client, s, &command, &err);
    if (!rc)
        rc = session_sync(task, s, &err);
    if (command.slot && command.kind != COMMAND_START)
        slot_audit(s, AUDIT_DDL, command.tag, command.slot, rc ? &err : NULL);
    if (rc) {
        s->client->ops->error(s->client, &err, "ERROR");
        session_fail(task, s);
        replication_end_export(task, client);
    } else {
        s->client->ops->complete(s->client, command.tag);
    }
    if (command.kind == COMMAND_START) /* A stream is not a slow statement. */
        s->activity = SESSION_IDLE;
    session_activity_end(s);
    s->task = NULL;
}
