/* json.h: JSON text: a reader that hands out one event after the other, and the writing of strings.
 *
 * The type json is its text, checked; jsonb (jsonb.h) is built from the same events. The reader
 * keeps one byte a nesting level on the heap and never recurses, so that the depth of a document
 * costs no stack; beyond JSON_DEPTH_MAX it is 54001, about where PostgreSQL's default stack ends.
 *
 *     struct json_reader r;
 *     json_open(&r, text, len, true);
 *     while ((rc = json_next(&r, err)) == 0 && r.event != JSON_DONE) ...
 *     json_close(&r);
 *
 * Invariants
 * 1. [token, token_end) is the text of the last event: a scalar or key with its quotes, or the
 * bracket. What lies between the two brackets of a container is valid JSON text of its own.
 * 2. With `unescape`, `value` holds a string's or key's characters after the escapes, until the
 * next event. Without it escapes are checked for their form only: "\u0000" is a legal json, but not
 * one whose text can be had.
 * 3. Errors, their details and the quoted line are PostgreSQL's. After one the reader is only
 * closed.
 */
#ifndef CAIRN_BASE_JSON_JSON_H
#define CAIRN_BASE_JSON_JSON_H

#include "base/buf.h"
#include "base/err.h"

enum { JSON_DEPTH_MAX = 14000 };

/* The numbers of the values are those in jsonb's bytes too. */
enum json_event {
    JSON_DONE = 0,
    JSON_NULL = 1,
    JSON_FALSE = 2,
    JSON_TRUE = 3,
    JSON_NUMBER = 4,
    JSON_STRING = 5,
    JSON_ARRAY = 6,  /* begins */
    JSON_OBJECT = 7, /* begins */
    JSON_ARRAY_END,
    JSON_OBJECT_END,
    JSON_KEY, /* its value follows */
};

struct json_reader {
    enum json_event event;
    const uint8_t *token, *token_end;
    struct buf value;
    const uint8_t *text, *end;
    struct buf levels; /* '[' or '{' of each open container */
    uint8_t state;
    bool unescape;
};

void json_open(struct json_reader *r, const void *text, size_t len, bool unescape);
int json_next(struct json_reader *r, struct err *err) MUST_CHECK;
void json_close(struct json_reader *r);
/* Containers open after the last event. */
static inline uint32_t json_depth(const struct json_reader *r)
{
    return (uint32_t)r->levels.len;
}
/* Behind a JSON_ARRAY or JSON_OBJECT: goes to its end. token..token_end is then the closing
 * bracket. */
int json_skip(struct json_reader *r, struct err *err) MUST_CHECK;

/* Is this JSON text? */
int json_check(const void *text, size_t len, struct err *err) MUST_CHECK;
/* Appends the content of a string that is given with its quotes, and may have unescaped control
 * characters. Returns false if an escape is invalid or stands for NUL. */
bool json_unquote(const char *text, size_t len, struct buf *out);
/* Appends a string in quotes, escaped. */
void json_put_string(const void *text, size_t len, struct buf *out);
/* What json_typeof calls a value beginning with this event. */
const char *json_event_name(enum json_event event);

#endif
