/* json_result.h: a session_client that writes the output of a session as one JSON document.
 *
 *     {"results":[{"columns":[...],"rows":[...],"command":...}],"notices":[...],"error":{...}}
 *
 * Output is flushed whenever the buffer is full. Until then it can be taken back, which lets the
 * session retry a statement. The document is well-formed even if a statement fails after some of
 * its rows have been sent.
 */
#ifndef CAIRN_SERVER_HTTP_JSON_RESULT_H
#define CAIRN_SERVER_HTTP_JSON_RESULT_H

#include "server/session/session.h"

enum { JSON_RESULT_NOTICES_MAX = 1000 };

struct json_result {
    struct session_client client;

    /* The caller sets these fields. `flush` sends and empties `out`. */
    struct session *session;
    struct buf *out;
    int (*flush)(struct task *task, struct json_result *result, struct err *err);
    uint64_t rows_max; /* 0 means no limit. */
    bool wants_text;

    uint64_t flushed_bytes;
    /* The offsets in the document at which the current result and its rows start. */
    uint64_t result_offset, rows_offset;
    uint64_t row_count; /* The rows of the current result, including those beyond rows_max. */
    bool has_results, is_in_result;
    struct buf notices;
    uint32_t notice_count;
    uint32_t notice_ends[JSON_RESULT_NOTICES_MAX + 1]; /* The size of the first i notices. */
    uint64_t omitted_notice_count;
    bool is_terminated; /* The session must run no further statement. */
    struct err failure; /* The first error. Its code is 0 if there was none. */
};

void json_result_begin(struct json_result *result);
/* Writes the rest of the document except for its closing brace, and frees the notices. */
void json_result_end(struct json_result *result, uint64_t duration_ns);
/* Appends an error or a notice as a JSON object. */
void json_result_put_error(struct buf *out, const struct err *err, const char *severity);

#endif
