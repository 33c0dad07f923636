/* message.c: each message of the protocol, in and out. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err_text.h"
#include "base/metric.h"
#include "planner/catalog/public_type.h"
#include "server/notify/notify.h"
#include "server/pgwire/pgwire_int.h"
#include "server/session/session_standby.h"
#include "server/session/statement_log.h"
#include "server/session/transaction_timeout.h"
#include "storage/kv_lock_lease.h"
#include "types/type/scalar/text.h"

/* ---- out ---- */

size_t message_begin(struct pg_conn *c, char type)
{
    buf_put_u8(&c->out, (uint8_t)type);
    size_t at = c->out.len;
    buf_put_be32(&c->out, 0);
    return at;
}

void message_end(struct pg_conn *c, size_t at)
{
    store_be32(c->out.data + at, (uint32_t)(c->out.len - at));
}

static void put_field(struct pg_conn *c, char field, const char *text)
{
    if (!*text)
        return;
    buf_put_u8(&c->out, (uint8_t)field);
    encoding_put(c, text);
}

/* The routine of PostgreSQL's by which clients know an error, for example to prepare again. */
static const char *routine_of(const struct err *e)
{
    static const struct {
        int code;
        const char *words, *routine;
    } known[] = {
        {ERR_FEATURE_NOT_SUPPORTED, "cached plan must not change result type",
         "RevalidateCachedQuery"},
        {ERR_DATATYPE_MISMATCH, "subfield \"", "transformAssignmentIndirection"},
        {ERR_DATATYPE_MISMATCH, "subscripted assignment", "transformAssignmentIndirection"},
        {ERR_DATATYPE_MISMATCH, "but expression is of type", "transformAssignedExpr"},
        {ERR_INVALID_SQL_STATEMENT_NAME, "prepared statement \"", "FetchPreparedStatement"},
        {ERR_UNIQUE_VIOLATION, "duplicate key value", "_bt_check_unique"},
        {ERR_FOREIGN_KEY_VIOLATION, "violates foreign key", "ri_ReportViolation"},
        {ERR_NOT_NULL_VIOLATION, "null value in column", "ExecConstraints"},
        {ERR_CHECK_VIOLATION, "\" violates check constraint", "ExecConstraints"},
        {ERR_UNDEFINED_COLUMN, "does not exist", "errorMissingColumn"},
    };
    if (strcmp(e->file, "raise.c") == 0)
        return "exec_stmt_raise";
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if ((int)e->code == known[i].code && strstr(e->message, known[i].words))
            return known[i].routine;
    return "cairn";
}

void message_error(struct pg_conn *c, const struct err *e, const char *severity)
{
    bool is_error = strcmp(severity, "ERROR") == 0 || strcmp(severity, "FATAL") == 0;
    bool is_last = c->ending && strcmp(severity, "ERROR") == 0;
    /* Drivers report only the last error, which must not hide that the outcome is unknown. */
    if (is_last && e->code == ERR_STATEMENT_COMPLETION_UNKNOWN)
        c->end_error = *e;
    /* The connection ends, and the statement with it: FATAL is about to say so, once. */
    if (is_last && strcmp(e->message, c->end_error.message) == 0) {
        memmove(c->end_error.hint, e->hint, sizeof e->hint); /* It may name a job that goes on. */
        return;
    }
    if (is_error) {
        metric_add(c->core->metrics, METRIC_sql_errors, 1);
        statement_log_error(c->node, c->session, sock_peer(c->sock), e, severity[0] == 'F');
    }
    size_t at = message_begin(c, is_error ? 'E' : 'N');
    char number[16];
    struct buf text = {0};
    put_field(c, 'S', severity);
    put_field(c, 'V', severity);
    put_field(c, 'C',
              strcmp(severity, "NOTICE") == 0 && !e->code ? "00000" : err_sqlstate(e->code));
    buf_put_u8(&c->out, 'M'); /* also an empty one, which RAISE may give */
    encoding_put(c, err_text_get(e, ERR_FIELD_MESSAGE, &text));
    put_field(c, 'D', err_text_get(e, ERR_FIELD_DETAIL, &text));
    put_field(c, 'H', err_text_get(e, ERR_FIELD_HINT, &text));
    if (e->position > 0) {
        snprintf(number, sizeof number, "%d", e->position);
        put_field(c, 'P', number);
    }
    put_field(c, 'W', err_text_get(e, ERR_FIELD_CONTEXT, &text));
    put_field(c, 's', err_text_get(e, ERR_FIELD_SCHEMA, &text));
    put_field(c, 't', err_text_get(e, ERR_FIELD_TABLE, &text));
    put_field(c, 'c', err_text_get(e, ERR_FIELD_COLUMN, &text));
    put_field(c, 'd', err_text_get(e, ERR_FIELD_TYPE, &text));
    put_field(c, 'n', err_text_get(e, ERR_FIELD_CONSTRAINT, &text));
    put_field(c, 'F', e->file);
    if (e->line) {
        snprintf(number, sizeof number, "%d", e->line);
        put_field(c, 'L', number);
    }
    put_field(c, 'R', routine_of(e));
    buf_put_u8(&c->out, 0);
    message_end(c, at);
    buf_done(&text);
    err_text_release(e);
    if (is_error)
        buf_reset(&c->sent_description);
    else
        notice_send_soon(c);
}

void message_notifications(struct pg_conn *c)
{
    enum { UNSENT_BYTES_MAX = 16 << 20 };
    struct notification note;
    bool got;
    while (!c->ending) {
        c->ending = notify_next(c->task, c->session, &note, &got, &c->end_error) != 0;
        if (c->ending || !got)
            return;
        size_t at = message_begin(c, 'A');
        buf_put_be32(&c->out, note.pid);
        encoding_put(c, note.channel);
        encoding_put(c, note.payload);
        message_end(c, at);
        conn_track_buffers(c);
        task_tick(c->task, 1 + TASK_BYTES(c->out.len - at));

        /* If the wait fails, the other notifications stay queued. */
        struct err ignored;
        if (c->out.len >= UNSENT_BYTES_MAX && conn_flush(c->task, c, &ignored))
            return;
    }
}

void message_ready(struct pg_conn *c)
{
    if (c->session->notify)
        message_notifications(c);
    session_setting_report(c->session);
    session_release_snapshots(c->session);
    size_t at = message_begin(c, 'Z');
    buf_put_u8(&c->out, (uint8_t)session_status(c->session));
    message_end(c, at);
}

static void put_empty(struct pg_conn *c, char type)
{
    message_end(c, message_begin(c, type));
}

static struct pg_conn *conn_of(struct session_client *client)
{
    return (struct pg_conn *)client;
}

void message_parameter(struct session_client *client, const char *name, const char *value)
{
    struct pg_conn *c = conn_of(client);
    size_t at = message_begin(c, 'S');
    buf_put(&c->out, name, strlen(name) + 1);
    encoding_put(c, value);
    message_end(c, at);
}

static void client_complete(struct session_client *client, const char *tag)
{
    struct pg_conn *c = conn_of(client);
    size_t at = message_begin(c, 'C');
    buf_put(&c->out, tag, strlen(tag) + 1);
    message_end(c, at);
    buf_reset(&c->sent_description);
}

static void client_suspended(struct session_client *client)
{
    put_empty(conn_of(client), 's');
    buf_reset(&conn_of(client)->sent_description);
}

static void client_empty(struct session_client *client)
{
    put_empty(conn_of(client), 'I');
}

static void client_error(struct session_client *client, const struct err *err, const char *severity)
{
    message_error(conn_of(client), err, severity);
}

static int client_drain(struct task *task, struct session_client *client, struct err *err)
{
    struct pg_conn *c = conn_of(client);
    return c->out.len >= FLUSH_BYTES ? notice_flush(task, c, err) : 0;
}

static uint64_t client_mark(struct session_client *client)
{
    struct pg_conn *c = conn_of(client);
    return c->flushed + c->out.len;
}

static bool client_rewind(struct session_client *client, uint64_t mark)
{
    struct pg_conn *c = conn_of(client);
    return mark >= c->flushed && notice_rewind(c, mark - c->flushed);
}

static void client_terminate(struct session_client *client)
{
    struct pg_conn *c = conn_of(client);
    if (c->ending)
        return;
    c->ending = true;
    if (c->session && c->session->has_transaction_timed_out)
        err_set(&c->end_error, ERR_TRANSACTION_TIMEOUT, TRANSACTION_TIMEOUT_MESSAGE);
    else if (c->session && c->session->has_recovery_conflict)
        session_fail_recovery_conflict(&c->end_error);
    else if (c->session && c->session->kv_client.has_lost_lock)
        kv_lock_lease_fail(&c->end_error);
    else
        err_set(&c->end_error, ERR_ADMIN_SHUTDOWN,
                "terminating connection due to administrator command");
    if (!c->task)
        core_timer_start(c->core, &c->idle_timer, 0);
}

/* ---- COPY ---- */

static void put_copy_response(struct pg_conn *c, char type, enum copy_format format, uint32_t n)
{
    size_t at = message_begin(c, type);
    buf_put_u8(&c->out, format == COPY_BINARY);
    buf_put_be16(&c->out, (uint16_t)n);
    for (uint32_t i = 0; i < n; i++)
        buf_put_be16(&c->out, format == COPY_BINARY);
    message_end(c, at);
}

static int client_copy_out_begin(struct session_client *client, enum copy_format format, uint32_t n)
{
    put_copy_response(conn_of(client), 'H', format, n);
    return 0;
}

static int client_copy_out(struct task *task, struct session_client *client, const void *data,
                           size_t len, struct err *err)
{
    struct pg_conn *c = conn_of(client);
    size_t at = message_begin(c, 'd');
    c->out.task = task; /* the buffer is the session's own */
    buf_put(&c->out, data, len);
    c->out.task = NULL;
    message_end(c, at);
    return c->out.len >= FLUSH_BYTES ? conn_flush(task, c, err) : 0;
}

static void client_copy_out_end(struct session_client *client)
{
    put_empty(conn_of(client), 'c');
}

static int client_copy_in_begin(struct task *task, struct session_client *client,
                                enum copy_format format, uint32_t n, struct err *err)
{
    struct pg_conn *c = conn_of(client);
    put_copy_response(c, 'G', format, n);
    conn_keep_message(c);
    return conn_flush(task, c, err);
}

static int client_copy_in(struct task *task, struct session_client *client, struct buf *out,
                          bool *end, struct err *err)
{
    struct pg_conn *c = conn_of(client);
    for (;;) {
        char type;
        struct buf_reader body;
        bool got;
        int rc = conn_read_message(task, c, &type, &body, &got, err);
        if (rc)
            return rc;
        if (!got || (type == 'X' && c->is_duplex)) {
            c->ending = c->broken = true;
            return err_set(err, ERR_CONNECTION_FAILURE,
                           "unexpected EOF on client connection with an open transaction");
        }
        switch (type) {
        case 'd':
            buf_put(out, body.at, buf_reader_left(&body));
            *end = false;
            return 0;
        case 'c':
            *end = true;
            return 0;
        case 'f': {
            const char *why =
                memchr(body.at, 0, buf_reader_left(&body)) ? (const char *)body.at : "";
            rc = encoding_take(c, &why, err);
            return rc ? rc : err_set(err, ERR_QUERY_CANCELED, "COPY from stdin failed: %s", why);
        }
        case 'H':
        case 'S':
            break;
        default:
            c->ending = true;
            err_set(&c->end_error, ERR_PROTOCOL_VIOLATION,
                    "terminating connection because protocol synchronization was lost");
            return err_set(err, ERR_PROTOCOL_VIOLATION,
                           "unexpected message type 0x%02X during COPY from stdin",
                           (unsigned char)type);
        }
    }
}

static void client_copy_both_begin(struct session_client *client)
{
    struct pg_conn *c = conn_of(client);
    put_copy_response(c, 'W', COPY_TEXT, 0);
    conn_keep_message(c);
    c->is_duplex = true;
}

static int client_flush(struct task *task, struct session_client *client, struct err *err)
{
    return conn_flush(task, conn_of(client), err);
}

static bool client_copy_offer(struct session_client *client, const void *data, size_t len)
{
    struct pg_conn *c = conn_of(client);
    if (c->is_writing || c->out.task || sock_queued_bytes(c->sock) > SOCK_QUEUE_HIGH)
        return false;
    size_t at = message_begin(c, 'd');
    buf_put(&c->out, data, len);
    message_end(c, at);
    conn_send_early(c, c->out.len);
    c->flushed += c->out.len;
    c->out.len = c->out_sent = c->notice_end = 0;
    return true;
}

const struct session_client_ops conn_client_ops = {
    .describe = rows_describe,
    .rows = rows_send,
    .complete = client_complete,
    .suspended = client_suspended,
    .empty = client_empty,
    .error = client_error,
    .parameter = message_parameter,
    .mark = client_mark,
    .rewind = client_rewind,
    .copy_out_begin = client_copy_out_begin,
    .copy_out = client_copy_out,
    .copy_out_end = client_copy_out_end,
    .copy_in_begin = client_copy_in_begin,
    .copy_in = client_copy_in,
    .copy_both_begin = client_copy_both_begin,
    .flush = client_flush,
    .copy_offer = client_copy_offer,
    .notified = conn_notified,
    .drain = client_drain,
    .terminate = client_terminate,
};

/* ---- in ---- */

/* The length of the message is known, so the connection stays in step and only the statement
 * fails. The reader has tried to take every field. */
static int check_message_end(const struct buf_reader *r, struct err *err)
{
    if (r->bad) {
        err_set(err, ERR_PROTOCOL_VIOLATION, "insufficient data left in message");
        return ERR_PROTOCOL_VIOLATION;
    }
    return buf_reader_left(r) ? err_set(err, ERR_PROTOCOL_VIOLATION, "invalid message format") : 0;
}

/* Checks a Describe or Close message, which names a statement ('S') or a portal ('P'). */
static int check_subtype(const struct buf_reader *r, const char *message, uint8_t subtype,
                         struct err *err)
{
    int rc = check_message_end(r, err);
    if (rc || subtype == 'S' || subtype == 'P')
        return rc;
    return err_set(err, ERR_PROTOCOL_VIOLATION, "invalid %s message subtype %d", message, subtype);
}

static void handle_query(struct task *task, struct pg_conn *c, struct buf_reader *r)
{
    const char *text = take_text(r);
    struct err refused;
    arena_reset(&c->session->message_arena);
    if (check_message_end(r, &refused) || encoding_take(c, &text, &refused)) {
        message_error(c, &refused, "ERROR");
        session_fail(task, c->session);
    } else if (c->replication.is_enabled) {
        replication_query(task, &c->replication, c->session, text);
        c->is_duplex = false;
    } else {
        session_query(task, c->session, text, strlen(text));
    }
    if (!c->ending)
        message_ready(c);
}

/* An error of the extended protocol: told, and then nothing until Sync. */
static void fail_extended(struct task *task, struct pg_conn *c, const struct err *err)
{
    message_error(c, err, "ERROR");
    session_fail(task, c->session);
    session_activity_end(c->session);
    c->skipping = true;
}

static int do_parse(struct task *task, struct pg_conn *c, struct buf_reader *r, struct err *err)
{
    const char *name = take_text(r), *text = take_text(r);
    uint16_t n = buf_take_be16(r);
    const uint8_t *types = buf_take(r, (size_t)n * 4);
    if (check_message_end(r, err))
        return err->code;
    arena_reset(&c->session->message_arena);
    uint32_t *oids = arena_array(&c->session->message_arena, uint32_t, (size_t)n + 1);
    for (uint16_t i = 0; i < n; i++)
        oids[i] = public_type_resolve(load_be32(types + (size_t)i * 4));
    int rc = encoding_take(c, &name, err);
    if (!rc)
        rc = encoding_take(c, &text, err);
    if (!rc)
        rc = session_parse(task, c->session, name, text, strlen(text), oids, n, err);
    if (!rc)
        put_empty(c, '1');
    return rc;
}

static const int16_t *take_formats(struct pg_conn *c, struct buf_reader *r, uint32_t *n)
{
    *n = buf_take_be16(r);
    int16_t *formats = arena_array(&c->session->message_arena, int16_t, *n + 1);
    for (uint32_t i = 0; i < *n && !r->bad; i++)
        formats[i] = (int16_t)buf_take_be16(r);
    return formats;
}

static void take_values(struct pg_conn *c, struct buf_reader *r, struct session_bind *b)
{
    b->formats = take_formats(c, r, &b->n_formats);
    b->n_values = buf_take_be16(r);
    struct bind_value *values =
        arena_array(&c->session->message_arena, struct bind_value, b->n_values + 1);
    for (uint32_t i = 0; i < b->n_values && !r->bad; i++) {
        uint32_t len = buf_take_be32(r);
        if (len == UINT32_MAX)
            continue;
        values[i].len = len;
        values[i].data = buf_take(r, len);
    }
    b->values = values;
}

static int do_bind(struct task *task, struct pg_conn *c, struct buf_reader *r, struct err *err)
{
    arena_reset(&c->session->message_arena);
    struct session_bind b = {.portal = take_text(r)};
    b.statement = take_text(r);
    take_values(c, r, &b);
    b.result_formats = take_formats(c, r, &b.n_result_formats);
    if (check_message_end(r, err))
        return err->code;
    int rc = encoding_take(c, &b.portal, err);
    if (!rc)
        rc = encoding_take(c, &b.statement, err);
    if (!rc)
        rc = session_bind(task, c->session, &b, err);
    if (!rc)
        put_empty(c, '2');
    return rc;
}

static int do_describe(struct task *task, struct pg_conn *c, struct buf_reader *r, struct err *err)
{
    uint8_t what = buf_take_u8(r);
    const char *name = take_text(r);
    if (check_subtype(r, "DESCRIBE", what, err))
        return err->code;
    const struct result_shape *shape = NULL;
    int rc = encoding_take(c, &name, err);
    if (rc)
        return rc;
    if (what == 'S') {
        const uint32_t *types = NULL;
        uint32_t n = 0;
        rc = session_describe_statement(task, c->session, name, &types, &n, &shape, err);
        if (rc && !types)
            return rc;
        size_t at = message_begin(c, 't');
        buf_put_be16(&c->out, (uint16_t)n);
        for (uint32_t i = 0; i < n; i++)
            buf_put_be32(&c->out, public_type_oid(&c->session->view, types[i]));
        message_end(c, at);
    } else {
        rc = session_describe_portal(task, c->session, name, &shape, err);
    }
    if (rc)
        return rc;
    if (shape->has_rows)
        rows_describe(&c->client, shape);
    else
        put_empty(c, 'n');
    return 0;
}

static int do_execute(struct task *task, struct pg_conn *c, struct buf_reader *r, struct err *err)
{
    const char *name = take_text(r);
    uint32_t rows_max = buf_take_be32(r);
    if (check_message_end(r, err))
        return err->code;
    int rc = encoding_take(c, &name, err);
    if (rc)
        return rc;
    char next;
    bool last = conn_peek(c, &next) && next == 'S';
    return session_execute(task, c->session, name, (int32_t)rows_max > 0 ? rows_max : 0, last, err);
}

static int do_close(struct task *task, struct pg_conn *c, struct buf_reader *r, struct err *err)
{
    uint8_t what = buf_take_u8(r);
    const char *name = take_text(r);
    if (check_subtype(r, "CLOSE", what, err))
        return err->code;
    int rc = encoding_take(c, &name, err);
    if (rc)
        return rc;
    if (what == 'S')
        session_close_statement(c->session, name);
    else
        session_close_portal(task, c->session, name);
    put_empty(c, '3');
    return 0;
}

static void handle_sync(struct task *task, struct pg_conn *c)
{
    struct err err;
    c->skipping = false;
    c->session->task = task;
    if (session_has_implicit_txn(c->session)) {
        session_message_begin(task, c->session, NULL, 0);
        if (session_sync(task, c->session, &err)) {
            message_error(c, &err, "ERROR");
            session_fail(task, c->session);
        }
    }
    session_message_end(c->session, true);
    message_ready(c);
}

static void handle_function_call(struct task *task, struct pg_conn *c, struct buf_reader *r)
{
    struct err failure;
    arena_reset(&c->session->message_arena);
    uint32_t oid = buf_take_be32(r);
    struct session_bind args = {.n_result_formats = 1};
    take_values(c, r, &args);
    int16_t format = (int16_t)buf_take_be16(r);
    args.result_formats = &format;
    if (check_message_end(r, &failure) || fast_path_call(task, c, oid, &args, &failure))
        fail_extended(task, c, &failure);
    session_message_end(c->session, false);
    handle_sync(task, c);
}

static int handle_extended(struct task *task, struct pg_conn *c, char type, struct buf_reader *r,
                           struct err *err)
{
    int rc = 0;
    switch (type) {
    case 'P':
        rc = do_parse(task, c, r, err);
        break;
    case 'B':
        rc = do_bind(task, c, r, err);
        break;
    case 'D':
        rc = do_describe(task, c, r, err);
        break;
    case 'E':
        rc = do_execute(task, c, r, err);
        break;
    default:
        rc = do_close(task, c, r, err);
        break;
    }
    if (rc)
        fail_extended(task, c, err);
    session_message_end(c->session, false);
    return 0;
}

/* The client may wait for this ReadyForQuery before it lets a later statement of its pipeline
 * finish. A connection that is ending sends its output when it closes. */
static int send_reply(struct task *task, struct pg_conn *c, struct err *err)
{
    if (c->ending)
        return 0;
    if (!conn_pending(c) || c->out.len >= FLUSH_BYTES)
        return conn_flush(task, c, err);
    conn_send_early(c, c->out.len); /* A client that is still sending may not read yet. */
    return 0;
}

/* A query has the snapshot of its Bind message. Usually its Execute follows at once, and takes the
 * snapshot more cheaply. Otherwise the portal is opened before anything else can happen. */
static void open_bound_portal(struct task *task, struct pg_conn *c, char type,
                              struct buf_reader body)
{
    const char *name = session_bound_name(c->session);
    if (!name || type == 'D' || (type == 'S' && !txn_in_block(c->session)))
        return;
    if (type == 'E' && strcmp(take_text(&body), name) == 0)
        return;

    struct err failure;
    if (session_open_bound(task, c->session, &failure))
        fail_extended(task, c, &failure);
    session_message_end(c->session, false);
}

int message_handle(struct task *task, struct pg_conn *c, char type, struct buf_reader *body,
                   bool *over, struct err *err)
{
    if (type == 'X') {
        c->session->monitor.ending = SESSION_CLOSED;
        *over = true;
        return 0;
    }
    if (!c->skipping)
        open_bound_portal(task, c, type, *body);
    if (c->skipping && type != 'S')
        return 0;
    switch (type) {
    case 'Q':
        handle_query(task, c, body);
        return send_reply(task, c, err);
    case 'P':
    case 'B':
    case 'D':
    case 'E':
    case 'C':
        return handle_extended(task, c, type, body, err);
    case 'S':
        handle_sync(task, c);
        return send_reply(task, c, err);
    case 'H':
        return conn_flush(task, c, err);
    case 'd':
    case 'c':
    case 'f':
        return 0; /* what is left of a COPY that failed */
    case 'F':
        handle_function_call(task, c, body);
        return send_reply(task, c, err);
    default:
        return err_set(err, ERR_PROTOCOL_VIOLATION, "unexpected message type 0x%02X",
                       (unsigned char)type);
    }
}
