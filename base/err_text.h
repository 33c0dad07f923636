/* err_text.h: the texts of an error that are longer than their fields in struct err.
 *
 * An error lives on a stack, is copied by assignment and is often dropped, so it cannot own memory.
 * A text that does not fit goes into a store that all threads share. Its field then holds the start
 * of the text as an ordinary string, and a reference behind the string's end:
 *
 *     | start of the text | "..." NUL | padding | ID (8) | length (4) | 1 |
 *
 * Code that passes an error to a client or to another node reads it with err_text_get. The last
 * reader calls err_text_release. The texts of dropped errors are evicted, oldest first, when the
 * store is full. An error whose texts all fit never touches the store.
 *
 * Invariants
 * 1. An ID is never reused, so a stale copy of an error is safe. It shows the start and "...".
 * 2. A stored text changes only by growing, so each copy of an error keeps the text that it had.
 * 3. A pinned text is neither evicted nor released.
 */
#ifndef CAIRN_BASE_ERR_TEXT_H
#define CAIRN_BASE_ERR_TEXT_H

#include "base/buf.h"

enum { ERR_TEXT_STORE_BYTES = 64 << 20 };

/* These numbers are sent to other nodes. */
enum err_field {
    ERR_FIELD_MESSAGE,
    ERR_FIELD_DETAIL,
    ERR_FIELD_HINT,
    ERR_FIELD_CONTEXT,
    ERR_FIELD_SCHEMA,
    ERR_FIELD_TABLE,
    ERR_FIELD_COLUMN,
    ERR_FIELD_TYPE,
    ERR_FIELD_CONSTRAINT,
    ERR_FIELD_COUNT
};

/* These two functions replace a text. One that exceeds ERR_TEXT_BYTES_MAX ends with "...". */
void err_text_set(struct err *err, enum err_field field, const char *text);
void err_text_vformat(struct err *err, enum err_field field, const char *fmt, va_list args)
    PRINTF_LIKE(3, 0);
/* Adds a line to the context, unless the context is full: it has reached ERR_TEXT_BYTES_MAX. */
void err_text_add_context(struct err *err, const char *line);
bool err_text_is_context_full(const struct err *err);

/* Returns the whole text. It is in `err` or in `scratch`, whose contents are replaced. */
const char *err_text_get(const struct err *err, enum err_field field, struct buf *scratch);

/* Frees the long texts of an error and of its copies, unless they are pinned. */
void err_text_release(const struct err *err);
/* Keeps the long texts until err_text_unpin, and returns their size for the caller to charge. The
 * error must not change in between. */
size_t err_text_pin(const struct err *err);
void err_text_unpin(const struct err *err);
/* Returns the memory of the stored texts that are not pinned. */
size_t err_text_stored_bytes(void);

bool err_text_has_long(const struct err *err);
/* Writes the long texts only: for each, 1 + its field's number (1 byte), its size (varint), and
 * the text with its NUL. A zero byte ends the list. */
void err_text_encode(const struct err *err, struct buf *out);
/* Replaces the texts that are in the list. Sets in->bad if the list is malformed. */
void err_text_decode(struct buf_reader *in, struct err *err);

#endif
