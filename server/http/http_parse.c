#include "server/http/http_parse.h"

#include <stdlib.h>
#include <strings.h>

#define DIGITS "0123456789"
#define ALPHANUMERIC DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define TOKEN ALPHANUMERIC "!#$%&'*+-.^_`|~"
#define AUTHORITY ALPHANUMERIC "-._~%!$&'()*+,;=:[]"

enum { CHUNK_LINE_BYTES_MAX = 4096, CHUNK_SIZE_DIGITS_MAX = 16 };

static const struct http_error success = {0};
/* The value of a missing header. Its address distinguishes it from an empty value. */
static const char absent[1];

static struct http_error bad_request(const char *message)
{
    return (struct http_error){400, message};
}

static bool consists_of(const char *text, const char *characters)
{
    return *text && !text[strspn(text, characters)];
}

static bool has_control_character(const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (((unsigned char)text[i] < ' ' && text[i] != '\t') || text[i] == 0x7f)
            return true;
    return false;
}

bool http_list_has(const char *list, const char *element)
{
    size_t len = strlen(element);
    for (const char *at = list; *at; at += strcspn(at, ",")) {
        at += strspn(at, ", \t");
        if (strcspn(at, ",; \t") != len || strncasecmp(at, element, len) != 0)
            continue;
        const char *weight = at + len + strspn(at + len, "; \t");
        return strncasecmp(weight, "q=", 2) != 0 || strtod(weight + 2, NULL) > 0;
    }
    return false;
}

/* ---- the head ---- */

size_t http_head_size(const uint8_t *data, size_t len, size_t searched)
{
    for (size_t i = searched ? searched : 1; i < len; i++)
        if (data[i] == '\n' &&
            (data[i - 1] == '\n' || (i > 1 && data[i - 1] == '\r' && data[i - 2] == '\n')))
            return i + 1;
    return 0;
}

/* Terminates and returns the next line, or returns NULL if it has a control character. */
static char *take_line(char **at, const char *end)
{
    char *line = *at, *stop = memchr(line, '\n', (size_t)(end - line));
    if (!stop)
        return NULL;
    *at = stop + 1;
    stop -= stop > line && stop[-1] == '\r';
    *stop = 0;
    return has_control_character(line, (size_t)(stop - line)) ? NULL : line;
}

/* Sets *authority if the target is an absolute URL. */
static struct http_error parse_target(char *target, struct http_head *out, const char **authority)
{
    if (strncasecmp(target, "http://", 7) == 0 || strncasecmp(target, "https://", 8) == 0) {
        char *start = target + strcspn(target, "/") + 2;
        size_t len = strcspn(start, "/?");
        memmove(target, start, len); /* This makes room for the terminator. */
        target[len] = 0;
        if (!consists_of(target, AUTHORITY))
            return bad_request("the request target has an invalid host");
        *authority = target;
        target = start + len;
    } else if (*target != '/' && strcmp(target, "*") != 0 && strcmp(out->method, "CONNECT") != 0) {
        return bad_request("the request target must be a path or an absolute URL");
    }
    const char *path = strsep(&target, "?");
    out->path = *path ? path : "/";
    out->query = target ? target : "";
    return success;
}

static struct http_error parse_request_line(char *line, struct http_head *out,
                                            const char **authority)
{
    char *method = strsep(&line, " "), *target = strsep(&line, " ");
    if (!line || !consists_of(method, TOKEN) || strchr(target, '\t') || strlen(line) != 8 ||
        strncmp(line, "HTTP/", 5) != 0 || !strchr(DIGITS, line[5]) || line[6] != '.' ||
        !strchr(DIGITS, line[7]))
        return bad_request("the request line is malformed");
    if (line[5] != '1')
        return (struct http_error){505, "only HTTP/1.0 and HTTP/1.1 are supported"};
    out->method = method;
    out->is_http_1_0 = line[7] == '0';
    return parse_target(target, out, authority);
}

struct field {
    const char *name;
    const char **value;
    bool may_repeat; /* It is a list of preferences, of which the first line is enough. */
};

static struct http_error parse_field(char *line, const struct field *fields, struct http_head *out)
{
    const char *name = strsep(&line, ":");
    if (!line || !consists_of(name, TOKEN))
        return bad_request("a header line is malformed or folded");
    char *value = line + strspn(line, " \t");
    for (size_t len = strlen(value); len && strchr(" \t", value[len - 1]); len--)
        value[len - 1] = 0;
    out->has_tool_header |= strcasecmp(name, "X-Cairn") == 0;
    out->is_forwarded |= http_list_has("Forwarded, Via, X-Real-IP", name) ||
                         strncasecmp(name, "X-Forwarded-", strlen("X-Forwarded-")) == 0;
    if (strcasecmp(name, "Connection") == 0) {
        out->wants_close |= http_list_has(value, "close");
        out->wants_keep_alive |= http_list_has(value, "keep-alive");
    }
    for (const struct field *field = fields; field->name; field++) {
        if (strcasecmp(name, field->name) != 0)
            continue;
        if (*field->value == absent)
            *field->value = value;
        else if (!field->may_repeat)
            return bad_request("a header that must be unique is repeated");
    }
    return success;
}

static struct http_error parse_framing(const char *length, const char *codings,
                                       struct http_head *out)
{
    if (codings != absent) {
        const char *comma = strrchr(codings, ',');
        const char *last = comma ? comma + strspn(comma, ", \t") : codings;
        if (length != absent || out->is_http_1_0)
            return bad_request("Transfer-Encoding cannot be used with Content-Length or HTTP/1.0");
        if (strcasecmp(last, "chunked") != 0)
            return bad_request("the last transfer coding must be chunked");
        if (comma)
            return (struct http_error){501, "only the transfer coding chunked is supported"};
        out->is_chunked = true;
    } else if (length != absent) {
        if (!consists_of(length, DIGITS))
            return bad_request("Content-Length is not a number");
        out->content_length = strtoull(length, NULL, 10); /* An overflow gives the maximum. */
    }
    return success;
}

struct http_error http_head_parse(char *text, size_t size, struct http_head *out)
{
    const char *end = text + size, *authority = NULL;
    const char *length = absent, *codings = absent, *expect = absent;
    const struct field fields[] = {{"Host", &out->host},
                                   {"Authorization", &out->authorization},
                                   {"X-Cairn-Role", &out->role},
                                   {"Content-Type", &out->content_type},
                                   {"Content-Encoding", &out->content_encoding},
                                   {"Content-Length", &length},
                                   {"Transfer-Encoding", &codings},
                                   {"Expect", &expect},
                                   {"Origin", &out->origin},
                                   {"Sec-Fetch-Site", &out->fetch_site},
                                   {"Accept-Encoding", &out->accept_encoding, true},
                                   {"Accept-Language", &out->accept_language, true},
                                   {"User-Agent", &out->user_agent, true},
                                   {"If-None-Match", &out->if_none_match, true},
                                   {0}};
    *out = (struct http_head){.method = "", .path = "", .query = ""};
    for (const struct field *field = fields; field->name; field++)
        *field->value = absent;
    char *line = take_line(&text, end);
    if (line && !*line) /* RFC 9112, section 2.2, allows an empty line before the request. */
        line = take_line(&text, end);
    struct http_error error = line ? parse_request_line(line, out, &authority) : success;
    while (!error.status && line && (line = take_line(&text, end)) && *line)
        error = parse_field(line, fields, out);
    if (error.status)
        return error;
    if (!line)
        return bad_request("the request has a control character");
    if (*out->host && !consists_of(out->host, AUTHORITY))
        return bad_request("the Host header is invalid");
    if (*expect && strcasecmp(expect, "100-continue") != 0)
        return (struct http_error){417, "only the expectation 100-continue is supported"};
    out->host = authority ? authority : out->host;
    out->wants_continue = *expect && !out->is_http_1_0;
    return parse_framing(length, codings, out);
}

/* ---- the body ---- */

void http_body_init(struct http_body *body, const struct http_head *head)
{
    *body = (struct http_body){.is_chunked = head->is_chunked, .left_bytes = head->content_length};
    if (head->is_chunked)
        body->state = HTTP_BODY_CHUNK_SIZE;
    else if (head->content_length)
        body->state = HTTP_BODY_DATA;
}

/* Handles a line of the chunked coding. `len` excludes the CRLF that follows the line. */
static struct http_error parse_chunk_line(struct http_body *body, const char *text, size_t len)
{
    char line[CHUNK_LINE_BYTES_MAX];
    size_t digits = 0;
    memcpy(line, text, len);
    line[len] = 0;
    if (body->state == HTTP_BODY_CHUNK_SIZE) {
        digits = strspn(line, DIGITS "abcdefABCDEF");
        const char *extension = line + digits + strspn(line + digits, " \t");
        if (!digits || digits > CHUNK_SIZE_DIGITS_MAX || (digits < len && *extension != ';'))
            return bad_request("the size of a chunk is malformed");
        body->left_bytes = strtoull(line, NULL, 16);
        body->state = body->left_bytes ? HTTP_BODY_DATA : HTTP_BODY_TRAILER;
    } else if (body->state == HTTP_BODY_CHUNK_END) {
        if (len)
            return bad_request("a chunk is longer than its size");
        body->state = HTTP_BODY_CHUNK_SIZE;
    } else if (!len) {
        body->state = HTTP_BODY_DONE;
    } else if (*line == ':' || line[strspn(line, TOKEN)] != ':') {
        return bad_request("a trailer line is malformed");
    }
    body->ignored_bytes += len - digits;
    return body->ignored_bytes > HTTP_HEAD_BYTES_MAX
               ? bad_request("the chunk extensions and trailers are too long")
               : success;
}

struct http_error http_body_decode(struct http_body *body, struct buf_reader *in, size_t bytes_max,
                                   struct buf *out)
{
    struct http_error error = success;
    while (!error.status && body->state != HTTP_BODY_DONE) {
        size_t available = buf_reader_left(in);
        if (body->left_bytes > bytes_max - out->len)
            return (struct http_error){413, "the request body is too large"};
        if (!available)
            break;
        if (body->state == HTTP_BODY_DATA) {
            size_t len = available < body->left_bytes ? available : body->left_bytes;
            buf_put(out, in->at, len);
            in->at += len;
            body->left_bytes -= len;
            if (!body->left_bytes)
                body->state = body->is_chunked ? HTTP_BODY_CHUNK_END : HTTP_BODY_DONE;
            continue;
        }
        const char *line = (const char *)in->at, *stop = memchr(line, '\n', available);
        size_t len = stop ? (size_t)(stop - line) : available;
        if (len >= CHUNK_LINE_BYTES_MAX)
            return bad_request("a line of the chunked body is too long");
        if (!stop)
            break;
        if (!len || line[len - 1] != '\r' || has_control_character(line, len - 1))
            return bad_request("a line of the chunked body is malformed");
        in->at += len + 1;
        error = parse_chunk_line(body, line, len - 1);
    }
    return error;
}
