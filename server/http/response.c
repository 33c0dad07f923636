/* response.c: formats refusals and sends responses, either whole or as a stream of chunks. */
#include <stdarg.h>
#include <stdio.h>

#include "base/err_text.h"
#include "server/http/http_int.h"
#include "server/http/json_result.h"
#include "types/type/datetime/datetime.h"

static const char security_headers[] =
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "
    "img-src 'self' data:; font-src 'self'; connect-src 'self'; base-uri 'none'; "
    "form-action 'none'; frame-ancestors 'none'\r\n"
    "Cross-Origin-Resource-Policy: same-origin\r\n"
    "Referrer-Policy: same-origin\r\n"
    "X-Content-Type-Options: nosniff\r\n";

static const struct status {
    int number;
    enum err_code code; /* The SQLSTATE of a refusal that has none of its own. */
    const char *phrase;
} statuses[] = {
    {200, ERR_OK, "OK"},
    {304, ERR_OK, "Not Modified"},
    {400, ERR_PROTOCOL_VIOLATION, "Bad Request"},
    {401, ERR_INVALID_AUTHORIZATION_SPECIFICATION, "Unauthorized"},
    {403, ERR_INSUFFICIENT_PRIVILEGE, "Forbidden"},
    {404, ERR_PROTOCOL_VIOLATION, "Not Found"},
    {405, ERR_PROTOCOL_VIOLATION, "Method Not Allowed"},
    {408, ERR_PROTOCOL_VIOLATION, "Request Timeout"},
    {409, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "Conflict"},
    {413, ERR_PROGRAM_LIMIT_EXCEEDED, "Content Too Large"},
    {414, ERR_PROGRAM_LIMIT_EXCEEDED, "URI Too Long"},
    {415, ERR_PROTOCOL_VIOLATION, "Unsupported Media Type"},
    {417, ERR_PROTOCOL_VIOLATION, "Expectation Failed"},
    {426, ERR_INVALID_AUTHORIZATION_SPECIFICATION, "Upgrade Required"},
    {429, ERR_TOO_MANY_CONNECTIONS, "Too Many Requests"},
    {431, ERR_PROGRAM_LIMIT_EXCEEDED, "Request Header Fields Too Large"},
    {501, ERR_FEATURE_NOT_SUPPORTED, "Not Implemented"},
    {503, ERR_CANNOT_CONNECT_NOW, "Service Unavailable"},
    {505, ERR_FEATURE_NOT_SUPPORTED, "HTTP Version Not Supported"},
    {500, ERR_INTERNAL_ERROR, "Internal Server Error"},
};

static const struct status *find_status(int number)
{
    const struct status *status = statuses;
    while (status->number != number && status->number != 500)
        status++;
    return status;
}

int http_status_of(const struct err *err)
{
    /* 40003 means that the outcome of a commit is unknown, so its status must invite no retry. */
    static const struct {
        const char *prefix;
        int status;
    } classes[] = {{"08P01", 400}, {"08007", 500}, {"08", 503},    {"23", 409},
                   {"40003", 500}, {"40", 409},    {"42501", 403}, {"55P03", 409},
                   {"53", 503},    {"57P", 503},   {"58", 503},    {"XX", 500}};
    for (size_t i = 0; i < sizeof classes / sizeof *classes; i++)
        if (strncmp(err_sqlstate(err->code), classes[i].prefix, strlen(classes[i].prefix)) == 0)
            return classes[i].status;
    return 400;
}

void http_refuse_error(struct http_answer *a, int status, const struct err *err)
{
    a->status = status;
    buf_reset(&a->body);
    if (!a->is_api) {
        struct buf text = {0};
        buf_printf(&a->body, "%s\n", err_text_get(err, ERR_FIELD_MESSAGE, &text));
        buf_done(&text);
        return;
    }
    buf_put_text(&a->body, "{\"error\":");
    json_result_put_error(&a->body, err, "ERROR");
    buf_put_text(&a->body, "}\n");
}

void http_refuse(struct http_answer *a, int status, const char *fmt, ...)
{
    struct err err = {.code = (int)find_status(status)->code};
    va_list args;
    va_start(args, fmt);
    err_text_vformat(&err, ERR_FIELD_MESSAGE, fmt, args);
    va_end(args);
    http_refuse_error(a, status, &err);
    err_text_release(&err);
}

static void put_date(struct env *env, struct buf *out)
{
    /* Day 0, which is 2000-01-01, was a Saturday. */
    static const char weekdays[][4] = {"Sat", "Sun", "Mon", "Tue", "Wed", "Thu", "Fri"};
    static const char months[][4] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                     "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
    uint64_t now_us = env_wall_us(env);
    if (now_us < SQL_EPOCH_US) /* A server whose clock is not set must send no date. */
        return;
    uint64_t seconds = (now_us - SQL_EPOCH_US) / 1000000;
    int32_t days = (int32_t)(seconds / 86400), second = (int32_t)(seconds % 86400);
    int32_t year, month, day;
    date_to_ymd(days, &year, &month, &day);
    buf_printf(out, "Date: %s, %02d %s %d %02d:%02d:%02d GMT\r\n", weekdays[days % 7], day,
               months[month - 1], year, second / 3600, second / 60 % 60, second % 60);
}

/* A Basic challenge would make a browser open its password dialog on top of the console. */
static const char *choose_challenge(const struct http_request *r, const struct http_answer *a)
{
    bool is_from_console = a->is_api && (*r->head.origin || *r->head.fetch_site);
    return is_from_console || access_token(r) ? "Bearer" : "Basic";
}

static void put_head(const struct http_request *r, const struct http_answer *a, bool is_whole,
                     struct buf *out)
{
    buf_printf(out, "HTTP/1.1 %d %s\r\nContent-Type: %s\r\n", a->status,
               find_status(a->status)->phrase, a->is_api ? "application/json" : a->type);
    if (is_whole && a->status != 304)
        buf_printf(out, "Content-Length: %zu\r\n", a->body.len);
    else if (!is_whole && !r->head.is_http_1_0)
        buf_put_text(out, "Transfer-Encoding: chunked\r\n");
    put_date(r->node->env, out);
    buf_printf(out, "Cache-Control: %s\r\n", a->may_cache ? "no-cache" : "no-store");
    buf_put_text(out, security_headers);
    buf_put(out, a->headers.data, a->headers.len);
    if (a->status == 401)
        buf_printf(out, "WWW-Authenticate: %s realm=\"Cairn\"\r\n", choose_challenge(r, a));
    else if (a->status == 426)
        buf_put_text(out, "Upgrade: TLS/1.2, HTTP/1.1\r\nConnection: upgrade\r\n");
    else if (a->status == 429)
        buf_put_text(out, "Retry-After: 1\r\n");
    buf_put_text(out, r->conn->is_closing ? "Connection: close\r\n\r\n" : "\r\n");
}

int http_send(struct task *task, const struct http_request *r, struct http_answer *a, bool is_last,
              struct err *err)
{
    bool is_whole = is_last && !a->is_streaming, is_chunked = !is_whole && !r->head.is_http_1_0;
    size_t len = strcmp(r->head.method, "HEAD") == 0 ? 0 : a->body.len;
    struct buf out = {.task = task};
    buf_reserve(&out, len + 1024);
    if (!a->is_streaming)
        put_head(r, a, is_whole, &out);
    if (is_chunked && len)
        buf_printf(&out, "%zx\r\n", len);
    buf_put(&out, a->body.data, len);
    if (is_chunked && len)
        buf_put_text(&out, "\r\n");
    if (is_chunked && is_last && !a->is_aborted)
        buf_put_text(&out, "0\r\n\r\n");
    /* The task's own deadline may be in use for statement_timeout. */
    core_timer_start(task->core, &r->conn->write_timer, env_mono_ns(task->env) + HTTP_TIMEOUT_NS);
    int rc = sock_write(task, r->sock, out.data, out.len, err);
    core_timer_stop(task->core, &r->conn->write_timer);
    buf_done(&out);
    if (rc)
        return rc;
    a->is_streaming = true;
    buf_reset(&a->body);
    return 0;
}
