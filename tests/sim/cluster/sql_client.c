#include "tests/sim/cluster/sql_client.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { READ_BYTES = 8192, PROTOCOL = 196608 };

/* ---- bytes ---------------------------------------------------------------------------------- */

/* Waits until n bytes stand at in_at. */
static bool need(struct task *task, struct sql_client *c, size_t n)
{
    struct err err;
    while (c->in.len - c->in_at < n) {
        size_t got = 0;
        buf_reserve(&c->in, READ_BYTES);
        if (sock_read(task, c->sock, c->in.data + c->in.len, READ_BYTES, &got, &err) || !got)
            return false;
        c->in.len += got;
    }
    return true;
}

static bool read_message(struct task *task, struct sql_client *c, char *type,
                         struct buf_reader *body)
{
    if (c->in_at == c->in.len) {
        buf_reset(&c->in);
        c->in_at = 0;
    }
    if (!need(task, c, 5))
        return false;
    *type = (char)c->in.data[c->in_at];
    size_t len = load_be32(c->in.data + c->in_at + 1) - 4;
    if (!need(task, c, 5 + len))
        return false;
    *body = buf_reader_of(c->in.data + c->in_at + 5, len);
    if (c->transcript)
        buf_put(c->transcript, c->in.data + c->in_at, 5 + len);
    c->in_at += 5 + len;
    return true;
}

static size_t begin_message(struct sql_client *c, char type)
{
    if (type)
        buf_put_u8(&c->out, (uint8_t)type);
    buf_put_be32(&c->out, 0);
    return c->out.len - 4;
}

static void end_message(struct sql_client *c, size_t at)
{
    store_be32(c->out.data + at, (uint32_t)(c->out.len - at));
}

static void put_string(struct sql_client *c, const char *text)
{
    buf_put(&c->out, text, strlen(text) + 1);
}

static bool send_all(struct task *task, struct sql_client *c)
{
    struct err err;
    int rc = sock_write(task, c->sock, c->out.data, c->out.len, &err);
    buf_reset(&c->out);
    return !rc;
}

/* ---- answers -------------------------------------------------------------------------------- */

static const char *take_string(struct buf_reader *r)
{
    const char *text = (const char *)r->at;
    const uint8_t *end = memchr(r->at, 0, buf_reader_left(r));
    if (!end) {
        r->bad = true;
        return "";
    }
    r->at = end + 1;
    return text;
}

static void note_error(struct sql_client *c, struct buf_reader body)
{
    for (uint8_t field; (field = buf_take_u8(&body));) {
        const char *text = take_string(&body);
        if (field == 'C')
            snprintf(c->sqlstate, sizeof c->sqlstate, "%s", text);
        else if (field == 'M')
            snprintf(c->message, sizeof c->message, "%s", text);
    }
}

static void note_row(struct sql_client *c, struct buf_reader body)
{
    uint16_t n = buf_take_be16(&body);
    for (uint16_t i = 0; i < n; i++) {
        int32_t len = (int32_t)buf_take_be32(&body);
        const uint8_t *value = len > 0 ? buf_take(&body, (size_t)len) : NULL;
        if (value)
            buf_put(&c->cells, value, (size_t)len);
        buf_put_u8(&c->cells, 0);
    }
    c->n_rows++;
    c->n_cells += n;
}

/* Up to a message of that type, or ReadyForQuery. */
static enum sql_result read_up_to(struct task *task, struct sql_client *c, char last,
                                  struct buf *data)
{
    char type = 0;
    struct buf_reader body;
    c->sqlstate[0] = c->message[0] = c->tag[0] = 0;
    buf_reset(&c->cells);
    c->n_rows = c->n_cells = 0;
    while (type != 'Z') {
        if (!read_message(task, c, &type, &body))
            return SQL_LOST;
        if (type == last && last != 'Z')
            return SQL_DONE;
        if (type == 'd' && data)
            buf_put(data, body.at, buf_reader_left(&body));
        else if (type == 'E')
            note_error(c, body);
        else if (type == 'D')
            note_row(c, body);
        else if (type == 'C')
            snprintf(c->tag, sizeof c->tag, "%s", take_string(&body));
    }
    c->status = (char)buf_take_u8(&body);
    return c->sqlstate[0] ? SQL_REFUSED : SQL_DONE;
}

static enum sql_result read_answer(struct task *task, struct sql_client *c)
{
    return read_up_to(task, c, 'Z', NULL);
}

static void limit_silence(struct task *task, const struct sql_client *c)
{
    task_deadline_set(task, env_mono_ns(task->env) + c->answer_ns, ERR_QUERY_CANCELED,
                      "the server is silent");
}

static enum sql_result end_statement(struct task *task, struct sql_client *c,
                                     enum sql_result result)
{
    task_deadline_set(task, TASK_FOREVER, ERR_QUERY_CANCELED, "");
    if (result == SQL_LOST)
        sql_close(c);
    return result;
}

/* ---- calls ---------------------------------------------------------------------------------- */

void sql_close(struct sql_client *c)
{
    if (c->sock)
        sock_close(c->sock);
    c->sock = NULL;
    buf_reset(&c->in);
    buf_reset(&c->out);
    c->in_at = 0;
}

void sql_done(struct sql_client *c)
{
    sql_close(c);
    buf_done(&c->in);
    buf_done(&c->out);
    buf_done(&c->cells);
}

bool sql_connect(struct task *task, struct sql_client *c, const char *host, uint16_t port)
{
    struct err err;
    c->sqlstate[0] = 0;
    limit_silence(task, c);
    if (sock_connect(task, host, port, &c->sock, &err)) {
        c->sock = NULL;
        end_statement(task, c, SQL_LOST);
        return false;
    }
    size_t at = begin_message(c, 0);
    buf_put_be32(&c->out, PROTOCOL);
    put_string(c, "user");
    put_string(c, "cairn");
    put_string(c, "database");
    put_string(c, c->database ? c->database : "cairn");
    put_string(c, "");
    end_message(c, at);
    enum sql_result result = send_all(task, c) ? read_answer(task, c) : SQL_LOST;
    return end_statement(task, c, result == SQL_REFUSED ? SQL_LOST : result) == SQL_DONE;
}

void sql_prepare(struct sql_client *c, const char *name, const char *text)
{
    size_t at = begin_message(c, 'P');
    put_string(c, name);
    put_string(c, text);
    buf_put_be16(&c->out, 0);
    end_message(c, at);
}

/* Queues Bind, Execute and Sync. Parameters and results are in text format. */
static void put_execution(struct sql_client *c, const char *name, const int64_t *values,
                          uint16_t count)
{
    size_t at = begin_message(c, 'B');
    put_string(c, "");
    put_string(c, name);
    buf_put_be16(&c->out, 0);
    buf_put_be16(&c->out, count);
    for (uint16_t i = 0; i < count; i++) {
        char text[24];
        uint32_t len = (uint32_t)snprintf(text, sizeof text, "%lld", (long long)values[i]);
        buf_put_be32(&c->out, len);
        buf_put(&c->out, text, len);
    }
    buf_put_be16(&c->out, 0);
    end_message(c, at);

    at = begin_message(c, 'E');
    put_string(c, "");
    buf_put_be32(&c->out, 0);
    end_message(c, at);
    end_message(c, begin_message(c, 'S'));
}

enum sql_result sql_execute(struct task *task, struct sql_client *c, const char *name,
                            const int64_t *values, uint16_t count)
{
    if (!c->sock)
        return SQL_LOST;
    put_execution(c, name, values, count);
    limit_silence(task, c);
    return end_statement(task, c, send_all(task, c) ? read_answer(task, c) : SQL_LOST);
}

enum sql_result sql_run(struct task *task, struct sql_client *c, const char *fmt, ...)
{
    va_list args;
    char text[2000];
    va_start(args, fmt);
    int len = vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    if (len < 0 || (size_t)len >= sizeof text)
        abort();
    if (!c->sock) {
        c->sqlstate[0] = 0;
        return SQL_LOST;
    }
    if (c->extended) {
        sql_prepare(c, "", text);
        put_execution(c, "", NULL, 0);
    } else {
        size_t at = begin_message(c, 'Q');
        put_string(c, text);
        end_message(c, at);
    }
    limit_silence(task, c);
    char peer[32];
    uint64_t begun = env_boot_ns(task->env);
    snprintf(peer, sizeof peer, "%s", sock_peer(c->sock));
    enum sql_result r = end_statement(task, c, send_all(task, c) ? read_answer(task, c) : SQL_LOST);
    c->took_ns = env_boot_ns(task->env) - begun;
    if (c->log)
        fprintf(c->log, "%10.6f %10.6f client %u at %s: %s: %s%s %s %s\n", (double)begun / 1e9,
                (double)env_boot_ns(task->env) / 1e9, c->number, peer, text,
                r == SQL_LOST ? "LOST " : "", c->tag, c->sqlstate, c->message);
    return r;
}

bool sql_send(struct task *task, struct sql_client *c, char type, const void *body, size_t len)
{
    if (!c->sock)
        return false;
    size_t at = begin_message(c, type);
    buf_put(&c->out, body, len);
    end_message(c, at);
    limit_silence(task, c);
    return end_statement(task, c, send_all(task, c) ? SQL_DONE : SQL_LOST) == SQL_DONE;
}

enum sql_result sql_await(struct task *task, struct sql_client *c, char type, struct buf *data)
{
    if (!c->sock)
        return SQL_LOST;
    limit_silence(task, c);
    return end_statement(task, c, read_up_to(task, c, type, data));
}

const char *sql_cell(const struct sql_client *c, uint32_t i)
{
    if (i >= c->n_cells)
        return "";
    const char *at = (const char *)c->cells.data;
    while (i--)
        at += strlen(at) + 1;
    return at;
}

int64_t sql_number(const struct sql_client *c, uint32_t i)
{
    return strtoll(sql_cell(c, i), NULL, 10);
}
