#include "server/builtin/host.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/config/tool_session.h"
#include "base/runtime/wait_event.h"
#include "planner/canonical/canonical.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/role.h"
#include "planner/catalog/text_search.h"
#include "server/builtin/host_access.h"
#include "server/builtin/host_answer.h"
#include "server/builtin/host_forward.h"
#include "server/builtin/host_int.h"
#include "server/builtin/host_publication.h"
#include "server/builtin/host_server.h"
#include "server/builtin/host_size.h"
#include "server/builtin/host_stat.h"
#include "server/builtin/newer_keywords.h"
#include "server/job/job.h"
#include "server/notify/notify.h"
#include "server/sequence/sequence.h"
#include "server/session/activity.h"
#include "server/session/replication_hooks.h"
#include "server/session/session_random.h"
#include "server/session/session_retry.h"
#include "server/session/session_role.h"
#include "server/session/session_snapshot.h"
#include "server/session/session_standby.h"
#include "server/session/session_txid.h"
#include "storage/tablet/store.h"
#include "types/type/array.h"
#include "types/type/record.h"

/* ---- session ---- */

static const char *first_schema(const struct host_answer *a)
{
    for (uint32_t i = 0; i < a->view->n_search_path; i++)
        if (catalog_view_namespace_name(a->view, a->view->search_path[i]))
            return catalog_view_namespace_name(a->view, a->view->search_path[i]);
    return NULL;
}

static void add_schema(const struct host_answer *a, uint32_t oid, struct array_builder *names)
{
    const char *name = catalog_view_namespace_name(a->view, oid);
    if (!name)
        return;
    struct datum d = datum_bytes(name, (uint32_t)strlen(name));
    array_add(names, &d);
}

static void answer_schemas(struct host_answer *a)
{
    const uint32_t implicit[] = {a->view->temp_oid, OID_PG_CATALOG};
    struct array_builder b;
    array_begin(&b, TYPE_NAME);
    for (size_t k = 0; a->args[0].u.b && k < sizeof implicit / sizeof *implicit; k++) {
        bool listed = false;
        for (uint32_t i = 0; i < a->view->n_search_path; i++)
            listed |= a->view->search_path[i] == implicit[k];
        if (!listed)
            add_schema(a, implicit[k], &b);
    }
    for (uint32_t i = 0; i < a->view->n_search_path; i++)
        add_schema(a, a->view->search_path[i], &b);
    *a->out = array_end(&b, a->arena);
}

static int answer_setting(struct host_answer *a, bool missing_ok, struct err *err)
{
    struct buf out = {0};
    const char *name = arg_text(a, 0);
    if (setting_value(a->host->session, name, &out, NULL)) {
        answer_buf(a, &out);
        return 0;
    }
    buf_done(&out);
    a->host->session->txn.has_missed_setting = true; /* A routine may catch the error. */
    if (!missing_ok)
        return err_set(err, ERR_UNDEFINED_OBJECT, "unrecognized configuration parameter \"%s\"",
                       name);
    answer_null(a);
    return 0;
}

/* A statement works with a copy of these settings, made when it starts. */
static void refresh_formats(struct type_env *env, const struct type_env *session)
{
    env->zone = session->zone;
    env->date_style = session->date_style;
    env->date_order = session->date_order;
    env->interval_style = session->interval_style;
    env->bytea_output = session->bytea_output;
    env->float_digits_less = session->float_digits_less;
    env->abbrev_set = session->abbrev_set;
    env->pg_version = session->pg_version;
    env->missing_formats = session->missing_formats;
    env->needs_xml_document = session->needs_xml_document;
}

static int answer_set_config(struct host_answer *a, struct err *err)
{
    struct session *s = a->host->session;
    struct buf out = {0};
    if (a->args[0].null)
        return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "SET requires parameter name");
    const char *name = arg_text(a, 0);
    int rc = resolved_setting_set(s, name, a->args[1].null ? NULL : arg_text(a, 1),
                                  !a->args[2].null && a->args[2].u.b, err);
    if (rc)
        return rc;
    refresh_formats(&a->host->host.env, &s->type_env);
    (void)setting_value(s, name, &out, NULL);
    answer_buf(a, &out);
    return 0;
}

static int answer_setseed(struct host_answer *a, struct err *err)
{
    struct session *s = a->host->session;
    double seed = a->args[0].u.f64;
    if (!(seed >= -1 && seed <= 1))
        return isnan(seed) ? err_set(err, ERR_INVALID_PARAMETER_VALUE,
                                     "setseed parameter NaN is out of allowed range [-1,1]")
                           : err_set(err, ERR_INVALID_PARAMETER_VALUE,
                                     "setseed parameter %g is out of allowed range [-1,1]", seed);
    session_random_seed(s, seed);
    a->out->null = false;
    a->out->u.bytes = view_copy(a->arena, "", 0); /* void */
    return 0;
}

/* Null for what is no TCP connection, as for a local socket. */
static void answer_port(struct host_answer *a, const char *address)
{
    char host[128];
    int port;
    if (host_split_address(address, host, sizeof host, &port))
        answer_int(a, port);
    else
        answer_null(a);
}

/* Null where the address is a name or a path. */
static void answer_address(struct host_answer *a, const char *address)
{
    char host[128];
    int port;
    struct err no_number;
    if (!host_split_address(address, host, sizeof host, &port) ||
        type_in(&type_env_default, TYPE_INET, -1, host, strlen(host), a->arena, a->out, &no_number))
        answer_null(a);
}

static int refuse_function(enum host_func func, struct err *err)
{
    static const uint32_t oids[] = {
#define HOST(NAME, oid, waits) [HOST_##NAME] = oid,
#include "types/expr/host.def"
#undef HOST
    };
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "function %s is not supported",
                   func_info(oids[func])->name);
}

static void answer_channels(struct host_answer *a)
{
    struct array_builder b;
    const char *name;
    array_begin(&b, TYPE_TEXT);
    for (size_t at = 0; (name = notify_next_channel(a->host->session, &at));) {
        struct datum d = datum_bytes(name, (uint32_t)strlen(name));
        array_add(&b, &d);
    }
    *a->out = array_end(&b, a->arena);
}

static void answer_search_steps(struct host_answer *a)
{
    struct buf steps = {0};
    a->out->null = !search_put_steps(a->view, arg_oid(a, 0), &steps);
    a->out->u.bytes = view_copy(a->arena, buf_text(&steps), (uint32_t)steps.len);
    buf_done(&steps);
}

/* What a session remembers: settings, sequences it used, its random numbers. */
static int state_call(struct host_answer *a, enum host_func func, struct err *err)
{
    struct session *s = a->host->session;
    int64_t value = 0;
    int rc;
    switch (func) {
    case HOST_CURRENT_SETTING:
        return answer_setting(a, false, err);
    case HOST_CURRENT_SETTING_MISSING_OK:
        return answer_setting(a, a->args[1].u.b, err);
    case HOST_SET_CONFIG:
        return answer_set_config(a, err);
    case HOST_CURRVAL:
        rc = sequence_currval(s, a->view, arg_oid(a, 0), &value, err);
        break;
    case HOST_LASTVAL:
        rc = sequence_lastval(s, a->view, &value, err);
        break;
    case HOST_PG_NOTIFY:
        answer_text(a, ""); /* void */
        return notify_send(s, a->args[0].null ? "" : arg_text(a, 0),
                           a->args[1].null ? "" : arg_text(a, 1), err);
    case HOST_PG_LISTENING_CHANNELS:
        answer_channels(a);
        return 0;
    case HOST_PG_NOTIFICATION_QUEUE_USAGE:
        a->out->u.f64 = notify_queue_usage(s->node);
        return 0;
    case HOST_CURSOR_KEY:
        return s->above->cursor_key(a->host, a->args, a->arena, a->out, err);
    case HOST_CURRENT_QUERY:
        answer_text(a, s->query);
        return 0;
    case HOST_SEARCH_STEPS:
        answer_search_steps(a);
        return 0;
    case HOST_SETSEED:
        return answer_setseed(a, err);
    default:
        return refuse_function(func, err);
    }
    answer_int(a, value);
    return rc;
}

/* Fails if the role was dropped, because its name may belong to another role by now. */
static int answer_role(struct host_answer *a, uint32_t role, struct err *err)
{
    const char *name = role_name(&a->host->session->view, role);
    if (!name)
        return err_set(err, ERR_UNDEFINED_OBJECT, "invalid role OID: %u", role);
    answer_text(a, name);
    return 0;
}

static void add_field(struct buf *row, uint32_t type, const char *name, struct datum value)
{
    record_add(row, type, name, (uint32_t)strlen(name), &value);
}

/* The two versions are those of PostgreSQL. The system identifier comes from the cluster ID. */
static void answer_control_system(struct host_answer *a, const struct sql_node *node)
{
    struct buf row = {0};
    uint64_t identifier = load_le64(store_cluster_id(node->store)) >> 1;
    bool is_18 = a->host->session->settings->env.pg_version >= PG_18;
    record_begin(&row, 4);
    add_field(&row, TYPE_INT4, "pg_control_version",
              (struct datum){.kind = PHYS_INT32, .u.i32 = is_18 ? 1800 : 1300});
    add_field(&row, TYPE_INT4, "catalog_version_no",
              (struct datum){.kind = PHYS_INT32, .u.i32 = is_18 ? 202506291 : 202209061});
    add_field(&row, TYPE_INT8, "system_identifier", datum_i64((int64_t)identifier));
    add_field(&row, TYPE_TIMESTAMPTZ, "pg_control_last_modified",
              datum_i64((int64_t)(node->boot_us - SQL_EPOCH_US)));
    answer_buf(a, &row);
}

static void answer_version(struct host_answer *a)
{
    struct buf text = {0};
    buf_printf(&text, "PostgreSQL %s on x86_64-pc-linux-gnu, compiled by gcc, 64-bit",
               a->host->session->settings->s.server_version);
    answer_buf(a, &text);
}

static int session_call(struct host_answer *a, enum host_func func, struct err *err)
{
    struct session *s = a->host->session;
    switch (func) {
    case HOST_CURRENT_DATABASE:
        answer_text(a, s->database);
        return 0;
    case HOST_PG_CLIENT_ENCODING:
        answer_text(a, s->settings->s.client_encoding);
        return 0;
    case HOST_CURRENT_SCHEMA:
        answer_text(a, first_schema(a));
        return 0;
    case HOST_CURRENT_SCHEMAS:
        answer_schemas(a);
        return 0;
    case HOST_CURRENT_USER:
    case HOST_GETPGUSERNAME:
        return answer_role(a, s->role_oid, err);
    case HOST_SYSTEM_USER:
        return host_system_user(a);
    case HOST_SESSION_USER:
        return answer_role(a, s->session_role_oid, err);
    case HOST_VERSION:
        answer_version(a);
        return 0;
    case HOST_PG_BACKEND_PID:
        answer_int(a, s->pid);
        return 0;
    case HOST_PG_POSTMASTER_START_TIME:
        answer_int(a, (int64_t)(s->node->boot_us - SQL_EPOCH_US));
        return 0;
    case HOST_PG_CONF_LOAD_TIME:
        answer_int(a, (int64_t)(atomic_load(&s->node->loaded_us) - SQL_EPOCH_US));
        return 0;
    case HOST_PG_CONTROL_SYSTEM:
        answer_control_system(a, s->node);
        return 0;
    case HOST_PG_RELOAD_CONF:
        atomic_store(&s->node->reload_asked, true);
        answer_bool(a, true);
        return 0;
    case HOST_PG_IS_IN_RECOVERY:
        answer_bool(a, sql_node_is_in_recovery(s->node));
        return 0;
    case HOST_INET_SERVER_PORT:
    case HOST_INET_CLIENT_PORT:
        answer_port(a, func == HOST_INET_SERVER_PORT ? s->node->sql_address : s->client_address);
        return 0;
    case HOST_INET_SERVER_ADDR:
    case HOST_INET_CLIENT_ADDR:
        answer_address(a, func == HOST_INET_SERVER_ADDR ? s->node->sql_address : s->client_address);
        return 0;
    case HOST_PG_MY_TEMP_SCHEMA:
        answer_int(a, a->view->temp_oid);
        return 0;
    case HOST_PG_IS_OTHER_TEMP_SCHEMA:
        answer_bool(a, temp_is_others(a->view, arg_oid(a, 0)));
        return 0;
    case HOST_PG_TABLESPACE_LOCATION:
        answer_text(a, "");
        return 0;
    default:
        return state_call(a, func, err);
    }
}

void session_host_show(const struct session_host *h, const struct session *s,
                       struct catalog_view *view)
{
    view->env = &h->host.env;
    view->analyzer = &canonical_analyzer;
    view->doubles_backslashes = !s->settings->s.standard_conforming_strings;
}

static int host_call(struct expr_host *host, enum host_func func, const struct datum *args,
                     uint32_t n_args, struct arena *arena, struct datum *out, struct err *err)
{
    struct session_host *h = (struct session_host *)host;
    struct host_answer a = {
        .host = h, .view = h->view, .args = args, .n_args = n_args, .arena = arena, .out = out};
    bool handled;
    if (host_check_forwarding(&a, func, err) || host_admit(NULL, &a, func, err))
        return err->code;
    if (func == HOST_UUIDV7 || func == HOST_UUIDV7_SHIFTED)
        return host_answer_uuidv7(&a, err);
    struct catalog_view shown = *h->view;
    session_host_show(h, h->session, &shown);
    a.view = &shown;
    int rc = host_routine_call(&a, func, &handled, err);
    if (!rc && !handled)
        rc = host_catalog_call(&a, func, &handled, err);
    if (!rc && handled)
        newer_keywords_quote(&a, func);
    a.view = h->view;
    return rc || handled ? rc : session_call(&a, func, err);
}

/* ---- what waits ---- */

/* Cancelable. Not a number and what lies in the past: no sleep; without end is three centuries. */
static int sleep_for(struct task *task, struct host_answer *a, double seconds, struct err *err)
{
    static const double longest = 9e9;
    a->out->null = false;
    a->out->u.bytes = view_copy(a->arena, "", 0); /* void */
    if (!(seconds > 0))
        return 0;
    uint8_t outer = wait_event_begin(task, WAIT_EVENT_SLEEP);
    int rc = task_sleep(task, (uint64_t)((seconds < longest ? seconds : longest) * 1e9), err);
    wait_event_end(task, outer);
    return rc;
}

static double interval_seconds(const struct datum *d)
{
    const uint8_t *p = view_data(&d->u.bytes);
    double us = (double)(int64_t)load_le64(p);
    double days = (int32_t)load_le32(p + 8), months = (int32_t)load_le32(p + 12);
    return us / 1e6 + (days + months * 30) * 86400;
}

static void answer_cancel(struct task *task, struct host_answer *a, bool terminate)
{
    struct session *s = a->host->session;
    int32_t pid = a->args[0].u.i32;
    struct activity_end end = {.pid = pid > 0 ? (uint32_t)pid : 0, .terminate = terminate};
    char word[8];
    end.is_conflict = terminate && sql_node_is_in_recovery(s->node) &&
                      session_settings_plain(s->settings, TOOL_SESSION_RECOVERY, word, sizeof word);
    session_bar_retries(s);
    bool done = activity_cancel(task, s->node, &end);
    if (!done)
        session_notice(s, "WARNING", ERR_WARNING, "PID %d is not a PostgreSQL backend process",
                       pid);
    answer_bool(a, done);
}

static int answer_last_value(struct task *task, struct host_answer *a, struct err *err)
{
    uint32_t oid = arg_oid(a, 0) & ~OID_SEQUENCE_STATE;
    bool state = arg_oid(a, 0) & OID_SEQUENCE_STATE, called;
    const struct cat_object *obj = catalog_view_object(a->view, oid);
    int64_t last;
    if (!obj || !obj->relation || !obj->relation->sequence) {
        answer_null(a);
        return 0;
    }
    int rc = sequence_peek(task, a->host->session, a->view, obj, &last, &called, err);
    if (!rc && (called || state))
        answer_int(a, last);
    else
        answer_null(a);
    return rc;
}

static int export_snapshot(struct task *task, struct host_answer *a, struct err *err)
{
    char name[SNAPSHOT_NAME_BYTES];
    if (session_export_snapshot(task, a->host->session, name, err))
        return err->code;
    answer_text(a, name);
    return 0;
}

static int answer_txid(struct task *task, struct host_answer *a, bool assigns, struct err *err)
{
    struct session *s = a->host->session;
    if (!assigns && !session_has_txid(s)) {
        answer_null(a);
        return 0;
    }
    if ((assigns && session_forbid_recovery(s, "pg_current_xact_id()", err)) ||
        session_txid_request(task, s, err))
        return err->code;
    answer_int(a, (int64_t)s->txn.txid);
    return 0;
}

static int answer_txid_status(struct task *task, struct host_answer *a, struct err *err)
{
    const char *status;
    if (session_txid_status(task, a->host->session, (uint64_t)a->args[0].u.i64, &status, err))
        return err->code;
    answer_text(a, status);
    return 0;
}

static int txid_call(struct task *task, struct host_answer *a, enum host_func func, struct err *err)
{
    if (func == HOST_XID_AGE)
        return session_txid_age(task, a->host->session, (uint32_t)a->args[0].u.i64, &a->out->u.i32,
                                err);
    if (func == HOST_TXID_STATUS || func == HOST_PG_XACT_STATUS)
        return answer_txid_status(task, a, err);
    return answer_txid(task, a, func == HOST_TXID_CURRENT || func == HOST_PG_CURRENT_XACT_ID, err);
}

/* Both fields are null for a sequence that the user may not read. */
static int answer_sequence_data(struct task *task, struct host_answer *a, struct err *err)
{
    struct session *s = a->host->session;
    const struct cat_object *obj = catalog_view_object(a->view, arg_oid(a, 0));
    struct datum last = datum_null(PHYS_INT64), is_called = datum_null(PHYS_BOOL);
    struct err denied;
    if (obj && obj->relation && obj->relation->sequence &&
        !temp_is_others(a->view, obj->namespace_oid) &&
        !session_need(s, ACL_OF_SEQUENCE, obj->oid, ACL_SELECT, &denied)) {
        if (sequence_peek(task, s, a->view, obj, &last.u.i64, &is_called.u.b, err))
            return err->code;
        last.null = is_called.null = false;
    }
    struct buf row = {0};
    record_begin(&row, 2);
    add_field(&row, TYPE_INT8, "last_value", last);
    add_field(&row, TYPE_BOOL, "is_called", is_called);
    answer_buf(a, &row);
    return 0;
}

/* Answers the functions of pg_dump and of replication, and passes on all others. */
static int dump_call(struct task *task, struct host_answer *a, enum host_func func, struct err *err)
{
    if (func == HOST_PG_GET_PUBLICATION_TABLES || func == HOST_PG_GET_PUBLICATION_TABLES_ARRAY)
        return host_publication_list_tables(a, func != HOST_PG_GET_PUBLICATION_TABLES, err);
    if (func == HOST_PG_LOGICAL_EMIT_MESSAGE_TEXT || func == HOST_PG_LOGICAL_EMIT_MESSAGE_BYTEA)
        return host_publication_emit_message(task, a, err);
    if (func >= HOST_SLOT_DROP && func <= HOST_SLOT_RESET_STATISTICS)
        return a->host->session->node->replication->call(a, func, err);
    if (func >= HOST_PG_CURRENT_WAL_LSN && func <= HOST_PG_CURRENT_WAL_FLUSH_LSN)
        return host_server_call(a, func, err);
    if (func == HOST_PG_GET_SEQUENCE_DATA)
        return answer_sequence_data(task, a, err);
    if (func >= HOST_PG_RESTORE_RELATION_STATS && func <= HOST_PG_CLEAR_ATTRIBUTE_STATS)
        return a->host->session->above->statistics_call(task, &a->host->host, func, a->args,
                                                        a->n_args, a->out, err);
    return host_advisory_call(task, a, func, err);
}

static int wait_call(struct task *task, struct expr_host *host, enum host_func func,
                     const struct datum *args, uint32_t n_args, struct arena *arena,
                     struct datum *out, struct err *err)
{
    struct session_host *h = (struct session_host *)host;
    struct session *s = h->session;
    struct host_answer a = {
        .host = h, .view = h->view, .args = args, .n_args = n_args, .arena = arena, .out = out};
    int64_t value = 0;
    int rc = host_check_forwarding(&a, func, err) ? err->code : host_admit(task, &a, func, err);
    if (rc)
        return rc;
    switch (func) {
    case HOST_NEXTVAL:
        rc = sequence_nextval(task, s, h->view, arg_oid(&a, 0), host->rows_ahead, &value, err);
        answer_int(&a, value);
        return rc;
    case HOST_SETVAL:
    case HOST_SETVAL_CALLED:
        answer_int(&a, args[1].u.i64);
        return sequence_setval(task, s, h->view, arg_oid(&a, 0), args[1].u.i64,
                               func == HOST_SETVAL || args[2].u.b, err);
    case HOST_PG_SEQUENCE_LAST_VALUE:
        return answer_last_value(task, &a, err);
    case HOST_PG_SLEEP:
        return sleep_for(task, &a, args[0].u.f64, err);
    case HOST_PG_SLEEP_FOR:
        return sleep_for(task, &a, interval_seconds(&args[0]), err);
    case HOST_PG_CANCEL_BACKEND:
    case HOST_PG_TERMINATE_BACKEND:
        answer_cancel(task, &a, func == HOST_PG_TERMINATE_BACKEND);
        return 0;
    case HOST_PG_RELATION_SIZE:
    case HOST_PG_RELATION_SIZE_MAIN:
    case HOST_PG_TABLE_SIZE:
    case HOST_PG_INDEXES_SIZE:
    case HOST_PG_TOTAL_RELATION_SIZE:
    case HOST_PG_DATABASE_SIZE_ID:
    case HOST_PG_DATABASE_SIZE_NAME:
    case HOST_PG_TABLESPACE_SIZE_ID:
    case HOST_PG_TABLESPACE_SIZE_NAME:
        return host_size_call(task, &a, func, err);
    case HOST_PG_STAT_GET_PROGRESS_INFO: /* A function that returns a set is given no task. */
        return host_stat_call(task_running(), &a, func, err);
    case HOST_PG_BLOCKING_PIDS ... HOST_PG_STAT_STATEMENTS_RESET:
        return host_stat_call(task, &a, func, err);
    case HOST_TXID_CURRENT ... HOST_PG_XACT_STATUS:
        return txid_call(task, &a, func, err);
    case HOST_TXID_CURRENT_SNAPSHOT ... HOST_PG_CURRENT_SNAPSHOT:
        return host_snapshot_current(task, h, arena, out, err);
    case HOST_PG_EXPORT_SNAPSHOT:
        return export_snapshot(task, &a, err);
    case HOST_HAS_LARGEOBJECT_PRIVILEGE_NAME ... HOST_HAS_LARGEOBJECT_PRIVILEGE_ID:
        return host_privilege_call(&a, func, &(bool){true}, err);
    case HOST_TS_REWRITE_QUERY ... HOST_QUERY_TO_XML:
    case HOST_PG_GET_OBJECT_ADDRESS:
        return s->above->query_call(&a, func, err);
    case HOST_LO_CREAT ... HOST_LO_PUT:
        return s->above->large_call(task, s, h->read, func, args, arena, out, err);
    case HOST_JOB_RESULT ... HOST_JOB_END:
        return job_sql_call(task, s, func, args, arena, out, err);
    case HOST_PG_EXTENSION_CONFIG_DUMP ... HOST_UNINSTALL_EXTENSION:
        answer_text(&a, ""); /* void */
        return s->above->extension_call(task, s, func, args, err);
    case HOST_CHECK_SELECTION:
    case HOST_CHECK ... HOST_REPAIR_REPLICA:
        return s->above->check_call(task, s, func, args, arena, out, err);
    case HOST_TABLET_SPLIT ... HOST_TABLET_MOVE:
    case HOST_NODE_DRAIN ... HOST_STATUS:
        return host_nodes_call(task, &a, func, err);
    default:
        return dump_call(task, &a, func, err);
    }
}

/* ---- the rest of the interface ---- */

static int64_t clock_now(struct expr_host *host)
{
    return session_clock(((struct session_host *)host)->session);
}

static uint64_t random_u64(struct expr_host *host, bool obeys_seed)
{
    return session_random_next(((struct session_host *)host)->session, obeys_seed);
}

void session_host_init(struct session_host *h, struct session *s, const struct catalog_view *view,
                       int64_t statement_us)
{
    *h = (struct session_host){.session = s, .view = view};
    h->host.env = s->type_env;
    h->host.env.names = &session_type_names;
    h->host.env.names_ctx = h;
    h->host.env.now_us = s->txn.start_us;
    h->host.stmt_now_us = statement_us;
    h->host.clock_now = clock_now;
    h->host.random_u64 = random_u64;
    h->host.is_seeded = s->random_seeded;
    h->host.call = host_call;
    h->host.wait_call = wait_call;
    h->host.routine = s->above ? s->above->call_routine : NULL;
    h->host.ctx = s;
    h->system =
        (struct system_source){.ctx = s, .rows = host_system_rows, .size = host_system_size};
}

void session_host_refresh(struct session_host *h)
{
    refresh_formats(&h->host.env, &h->session->type_env);
}

void host_session_done(struct session *s)
{
    sequence_session_done(s);
    free(s->builtins);
}
