/* request.c: runs statements over a connection with the extended query protocol, and cancels them.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/err_text.h"
#include "base/mem.h"
#include "base/runtime/wait_event.h"
#include "base/utf8.h"
#include "extensions/postgres_fdw/connection.h"

#define SECOND_NS UINT64_C(1000000000)

/* ---- sending ---- */

static size_t begin_message(struct buf *out, uint8_t type)
{
    buf_put_u8(out, type);
    buf_put_be32(out, 0);
    return out->len - 4;
}

static void end_message(struct buf *out, size_t start)
{
    store_be32(out->data + start, (uint32_t)(out->len - start));
}

/* Writes Parse, Bind and Execute for the unnamed statement and portal, with all values as text. */
static void put_statement(struct buf *out, const struct fdw_statement *s)
{
    size_t start = begin_message(out, 'P');
    buf_put_u8(out, 0);
    buf_put(out, s->sql, strlen(s->sql) + 1);
    buf_put_be16(out, 0);
    end_message(out, start);
    start = begin_message(out, 'B');
    buf_put_be32(out, 0); /* These are two empty names and no format codes. */
    buf_put_be16(out, (uint16_t)s->param_count);
    for (uint32_t i = 0; i < s->param_count; i++) {
        buf_put_be32(out, s->params[i].data ? s->params[i].len : UINT32_MAX);
        if (s->params[i].data)
            buf_put(out, s->params[i].data, s->params[i].len);
    }
    buf_put_be16(out, 0);
    end_message(out, start);
    start = begin_message(out, 'E');
    buf_put_u8(out, 0);
    buf_put_be32(out, 0);
    end_message(out, start);
}

void fdw_connection_defer(struct fdw_connection *c, const char *sql)
{
    put_statement(&c->deferred, &(struct fdw_statement){sql});
    c->deferred_count++;
}

/* Sets *bytes to the approximate size of a request. */
static int measure(const struct fdw_statement *statements, uint32_t count, size_t *bytes,
                   struct err *err)
{
    *bytes = 0;
    for (const struct fdw_statement *s = statements; s < statements + count; s++) {
        *bytes += strlen(s->sql);
        for (uint32_t i = 0; i < s->param_count; i++)
            *bytes += sizeof(uint32_t) + s->params[i].len;
        if (s->param_count > UINT16_MAX || *bytes >= TYPE_BYTES_MAX)
            return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                           "a statement for a foreign server exceeds 1 GB or %d parameters",
                           UINT16_MAX);
    }
    return 0;
}

static int send_request(struct fdw_connection *c, const struct fdw_statement *statements,
                        uint32_t count, struct err *err)
{
    struct buf out = c->deferred;
    c->deferred = (struct buf){0};
    c->deferred_count = 0;
    for (uint32_t i = 0; i < count; i++)
        put_statement(&out, &statements[i]);
    end_message(&out, begin_message(&out, 'S'));
    c->is_busy = true;
    int rc = sock_queue(c->client.sock, &(struct file_iov){out.data, out.len}, 1, err);
    buf_done(&out);
    return rc;
}

/* ---- receiving ---- */

struct answer {
    struct fdw_statement *current, *end;
    uint32_t deferred_count; /* The deferred statements whose results are still to come. */
    struct foreign_value *row;
    /* The first error of the server or of on_row, after which the rest is only skipped. */
    struct err *failure;
    bool has_failed;
};

static bool read_row(struct buf_reader *in, uint32_t count, struct foreign_value *row)
{
    if (buf_take_be16(in) < count)
        return false;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t len = buf_take_be32(in);
        row[i] = len == UINT32_MAX ? (struct foreign_value){0}
                                   : (struct foreign_value){(const char *)buf_take(in, len), len};
    }
    return !in->bad;
}

static void read_tag(struct buf_reader *in, struct fdw_statement *s)
{
    size_t len = strnlen((const char *)in->at, buf_reader_left(in));
    (void)snprintf(s->tag, sizeof s->tag, "%.*s", (int)len, (const char *)in->at);
    const char *number = strrchr(s->tag, ' ');
    s->row_count = number ? strtoull(number, NULL, 10) : 0;
}

/* Returns false if the message is malformed or out of place. */
static bool take_message(struct answer *a, uint8_t type, struct buf_reader *body)
{
    struct fdw_statement *s = a->current;
    if (a->has_failed || type == '1' || type == '2' || type == 'A')
        return true;
    if (type == 'C' && a->deferred_count) {
        a->deferred_count--;
        return true;
    }
    if (s == a->end)
        return false;
    if (type == 'C')
        read_tag(body, a->current++);
    if (type != 'D' || !s->on_row)
        return type == 'C' || type == 'D';
    if (!read_row(body, s->column_count, a->row))
        return false;
    a->has_failed = s->on_row(s->ctx, a->row, a->failure);
    return true;
}

static void take_status(struct fdw_connection *c, struct buf_reader *body)
{
    c->is_busy = false;
    c->status = (char)buf_take_u8(body);
    c->generation += c->status == 'I';
}

/* Reads up to ReadyForQuery. Fails only if the answer cannot be read to its end. */
static int read_answer(struct task *task, struct fdw_connection *c, struct answer *a,
                       struct err *err)
{
    for (;;) {
        struct buf_reader body;
        uint8_t type;
        int rc = pgclient_read(task, &c->client, &type, &body, err);
        if (rc && type != 'E')
            return rc;
        if (type == 'Z') {
            take_status(c, &body);
            return a->has_failed || a->current == a->end ? 0 : pgclient_reject(type, err);
        }
        if (rc && !a->has_failed) {
            *a->failure = *err;
            a->has_failed = true;
            struct buf line = {0};
            buf_printf(&line, "remote SQL command: %.1000s",
                       a->current < a->end ? a->current->sql : "");
            line.len = utf8_valid_prefix(line.data, line.len);
            err_text_add_context(a->failure, buf_text(&line));
            buf_done(&line);
        }
        if (!rc && !take_message(a, type, &body))
            return pgclient_reject(type, err);
    }
}

int fdw_connection_report_loss(const struct fdw_connection *c, struct err *err)
{
    err_set(err, ERR_CONNECTION_FAILURE, "connection to server \"%s\" was lost", c->server->name);
    return err_hint(err, "Roll back the transaction. The next one connects again.");
}

static int exchange(struct task *task, struct fdw_connection *c, struct fdw_statement *statements,
                    uint32_t count, struct err *err)
{
    struct answer a = {statements, statements + count, c->deferred_count, .failure = err};
    struct err cause;
    uint32_t width = 1;
    for (uint32_t i = 0; i < count; i++)
        width = statements[i].column_count > width ? statements[i].column_count : width;
    a.row = mem_zalloc(width, sizeof *a.row);
    uint8_t outer = wait_event_begin(task, WAIT_EVENT_FOREIGN_SERVER);
    int rc = send_request(c, statements, count, &cause);
    rc = rc ? rc : read_answer(task, c, &a, &cause);
    wait_event_end(task, outer);
    free(a.row);
    if (!rc)
        return a.has_failed ? err->code : 0;
    if (rc == ERR_OUT_OF_MEMORY)
        return (*err = cause).code;
    if (a.has_failed) /* The server has said why it closes the connection. */
        cause = *err;
    if (task_check(task, err))
        return err->code;
    fdw_connection_close(c);
    fdw_connection_report_loss(c, err);
    return err_detail(err, "%s", cause.message);
}

int fdw_connection_run(struct task *task, struct fdw_connection *c,
                       struct fdw_statement *statements, uint32_t count, struct err *err)
{
    size_t bytes;
    if (c->is_busy)
        fdw_connection_close(c);
    if (!c->client.sock)
        return fdw_connection_report_loss(c, err);
    if (measure(statements, count, &bytes, err))
        return err->code;
    if (!mem_charge(c->client.account, bytes))
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory for a message of %zu bytes", bytes);
    int rc = exchange(task, c, statements, count, err);
    mem_release(c->client.account, bytes);
    return rc;
}

int fdw_connection_command(struct task *task, struct fdw_connection *c, const char *sql,
                           struct err *err)
{
    return fdw_connection_run(task, c, &(struct fdw_statement){sql}, 1, err);
}

/* ---- work with a time limit of its own ---- */

struct cleanup {
    struct fdw_connection *connection;
    const char *sql;
    mono_ns deadline;
    bool has_succeeded;
};

static void set_deadline(struct task *task, mono_ns deadline)
{
    task_cancel_clear(task);
    task_deadline_set(task, deadline, ERR_QUERY_CANCELED, "the foreign server does not answer");
}

/* The work has a fiber of its own, which neither the statement's deadline nor its cancellation
 * reaches. */
static bool run_apart(struct task *task, task_fn *work, struct cleanup *cleanup)
{
    uint8_t outer = wait_event_begin(task, WAIT_EVENT_FOREIGN_SERVER);
    task_join(task, task_spawn_joinable(task->core, task->cls, "postgres_fdw", work, cleanup));
    wait_event_end(task, outer);
    if (!cleanup->has_succeeded)
        fdw_connection_close(cleanup->connection);
    return cleanup->has_succeeded;
}

/* The server ignores a cancel request that arrives before the statement, so it is repeated. */
static void cancel_and_run(struct task *task, void *arg)
{
    struct cleanup *cleanup = arg;
    struct fdw_connection *c = cleanup->connection;
    struct err err;
    while (c->is_busy) {
        set_deadline(task, cleanup->deadline);
        if (pgclient_cancel(task, &c->client, &c->info, &err))
            return;
        set_deadline(task, env_mono_ns(task->env) + SECOND_NS);
        if (read_answer(task, c, &(struct answer){.has_failed = true}, &err) &&
            err.code != ERR_QUERY_CANCELED)
            return;
    }
    set_deadline(task, cleanup->deadline);
    cleanup->has_succeeded = !fdw_connection_command(task, c, cleanup->sql, &err);
}

bool fdw_connection_roll_back(struct task *task, struct fdw_connection *c, const char *sql,
                              uint32_t timeout_s)
{
    struct cleanup cleanup = {c, sql, env_mono_ns(task->env) + timeout_s * SECOND_NS};
    buf_reset(&c->deferred);
    c->deferred_count = 0;
    c->generation++;
    return c->client.sock && run_apart(task, cancel_and_run, &cleanup);
}

static void read_briefly(struct task *task, void *arg)
{
    struct cleanup *cleanup = arg;
    struct buf_reader body;
    struct err err;
    uint8_t type;
    set_deadline(task, cleanup->deadline);
    int rc = pgclient_read(task, &cleanup->connection->client, &type, &body, &err);
    cleanup->has_succeeded = !rc || (rc == ERR_QUERY_CANCELED && type != 'E');
}

bool fdw_connection_probe(struct task *task, struct fdw_connection *c)
{
    struct cleanup cleanup = {c, .deadline = env_mono_ns(task->env) + SECOND_NS / 100};
    return !c->is_busy && !run_apart(task, read_briefly, &cleanup);
}
