/* http_parse.h: parses the head of an HTTP/1.1 request and decodes its body (RFC 9112).
 *
 * The functions do no I/O. They reject every request whose framing a proxy could read differently,
 * such as one with both Content-Length and Transfer-Encoding.
 */
#ifndef CAIRN_SERVER_HTTP_HTTP_PARSE_H
#define CAIRN_SERVER_HTTP_HTTP_PARSE_H

#include "base/buf.h"

enum { HTTP_HEAD_BYTES_MAX = 32 * 1024 };

/* The result of parsing. The status is 0 on success, and otherwise the HTTP status to send. */
struct http_error {
    int status;
    const char *message;
};

/* The strings point into the parsed text, and are empty if the request lacks that part. */
struct http_head {
    const char *method, *path, *query;
    const char *host, *authorization, *content_type, *content_encoding, *origin, *fetch_site;
    const char *accept_encoding, *accept_language, *user_agent, *if_none_match;
    const char *role; /* The X-Cairn-Role header. */
    uint64_t content_length;
    bool is_http_1_0, is_chunked;
    bool wants_continue, wants_close, wants_keep_alive;
    bool has_tool_header; /* It has the X-Cairn header. */
    bool is_forwarded;    /* It has a header that an HTTP proxy adds. */
};

/* Returns the size of the head including its final empty line, or 0 if the head is incomplete. An
 * earlier call has found the first `searched` bytes to be incomplete. */
size_t http_head_size(const uint8_t *data, size_t len, size_t searched);
/* Parses a head of the size that http_head_size returned, and modifies the text. All strings of
 * *out are valid even after a failure. */
struct http_error http_head_parse(char *text, size_t size, struct http_head *out);
/* Returns whether a comma-separated header value has this element with a weight other than 0. */
bool http_list_has(const char *list, const char *element);

enum http_body_state {
    HTTP_BODY_DONE,
    HTTP_BODY_DATA,
    HTTP_BODY_CHUNK_SIZE,
    HTTP_BODY_CHUNK_END,
    HTTP_BODY_TRAILER,
};

struct http_body {
    enum http_body_state state;
    bool is_chunked;
    uint64_t left_bytes;    /* The rest of the current chunk, or of a body without chunks. */
    uint64_t ignored_bytes; /* The size of the chunk extensions and trailers so far. */
};

void http_body_init(struct http_body *body, const struct http_head *head);
/* Consumes the available bytes of the body from `in` and appends their content to `out`. An
 * incomplete line stays in `in`. Fails as soon as the content is known to exceed `bytes_max`. */
struct http_error http_body_decode(struct http_body *body, struct buf_reader *in, size_t bytes_max,
                                   struct buf *out);

#endif
