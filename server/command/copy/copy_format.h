/* copy_format.h: COPY's options and its text and csv formats, as pure functions over bytes.
 *
 *   text   fields between delimiters, one line a row; \b \f \n \r \t \v \123 \x41 and a backslash
 *          before anything else stand for a character; the null string is compared before that
 *   csv    RFC 4180 with PostgreSQL's quote, escape, null and force options; newlines inside quotes
 *          belong to the value
 *
 * The first line says how all lines end: \n, \r\n or \r. Another end later on is a fault, so a
 * file is never cut in other places than it was written. \. ends the data.
 *
 * Invariant: a line is only given out whole; copy_find_line tells when more bytes are needed.
 */
#ifndef CAIRN_SERVER_COMMAND_COPY_COPY_FORMAT_H
#define CAIRN_SERVER_COMMAND_COPY_COPY_FORMAT_H

#include "base/arena.h"
#include "base/buf.h"
#include "parser/ast.h"
#include "server/session/session.h"

enum copy_header { COPY_HEADER_NONE, COPY_HEADER_SKIP, COPY_HEADER_MATCH };

enum copy_verbosity { COPY_LOG_DEFAULT, COPY_LOG_SILENT, COPY_LOG_VERBOSE };

struct copy_options {
    enum copy_format format;
    char delimiter, quote, escape;
    const char *null_text;
    enum copy_header header;
    int charset; /* of the file (types/charset) */
    const char *default_text; /* The marker that asks for a column's default, or NULL. */
    bool skips_errors;        /* ON_ERROR ignore */
    uint64_t reject_limit;    /* The number of rows that may be skipped, or 0 for any. */
    enum copy_verbosity verbosity;
    bool is_version_18; /* \. is data in CSV, and must be alone on its line in text. */
    bool force_quote_all, force_not_null_all, force_null_all;
    const struct ast_list *force_quote, *force_not_null, *force_null; /* column names */
};

struct copy_field {
    const char *data; /* NULL = null */
    uint32_t len;
    bool is_default; /* The field is the DEFAULT marker. `data` is then NULL. */
};

/* Options of a COPY statement. 42601, 22023, 0A000. *at: the option an error points at, or NULL. */
int copy_options_read(const struct ast_list *options, bool is_from, int client_charset,
                      bool is_version_18, struct copy_options *out, const struct ast_node **at,
                      struct err *err) MUST_CHECK;

enum copy_eol { COPY_EOL_UNKNOWN, COPY_EOL_NL, COPY_EOL_CRNL, COPY_EOL_CR };

/* Where a scan for the end of a line stands. */
struct copy_scan {
    size_t at; /* first byte not looked at */
    bool in_quotes, escaped;
    uint32_t newlines; /* inside quotes */
};
struct copy_line {
    size_t len, used; /* used: with its end */
    bool found;       /* false: more bytes are needed */
    bool last;        /* no other one follows: \. stood there, or the data is over */
};
/* Looks for the end of the line that starts at data[0]. at_end: no more bytes come. *eol is kept
 * from line to line. 22P04. */
int copy_find_line(const struct copy_options *o, const uint8_t *data, size_t len, bool at_end,
                   enum copy_eol *eol, struct copy_scan *scan, struct copy_line *out,
                   struct err *err) MUST_CHECK;
/* Splits a line; text of fields lies in the line or the arena. *n: how many there were; only
 * fields_max are filled in. 22P04, 22021. */
int copy_split(const struct copy_options *o, const char *line, size_t len, uint32_t fields_max,
               struct copy_field *fields, uint32_t *n, struct arena *arena,
               struct err *err) MUST_CHECK;
/* Appends one value (data NULL = null) in the format; no delimiter. */
void copy_put(const struct copy_options *o, const char *data, size_t len, bool force_quote,
              bool alone, struct buf *out);

#endif
