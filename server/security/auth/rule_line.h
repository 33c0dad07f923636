/* rule_line.h: splits text in the format of pg_hba.conf and pg_ident.conf into fields and words.
 *
 * A field is a list of words that are separated by commas. Double quotes may enclose any part of a
 * word, and two of them inside quotes stand for one. A backslash at the end of a line continues the
 * line. Unlike in PostgreSQL, it does not continue a comment, because stored rules rely on that.
 */
#ifndef CAIRN_SERVER_SECURITY_AUTH_RULE_LINE_H
#define CAIRN_SERVER_SECURITY_AUTH_RULE_LINE_H

#include "base/arena.h"
#include "base/err.h"

enum { RULES_BYTES_MAX = 64 * 1024, RULE_FIELDS_MAX = 48 };

struct rule_word {
    struct rule_word *next;
    const char *text;
    const char *from, *to; /* The word as it is written in the line. */
    bool is_quoted;        /* True if the word begins with a quote, so that it is no keyword. */
};

/* The caller sets the first three members and zeroes the others. */
struct rule_line {
    struct arena *arena;
    const char *noun; /* What messages call a line, such as "login rule". */
    const char *rest; /* The text that has not been read yet. */
    uint32_t number;  /* The number of the line on which the fields begin. */
    uint32_t lines_read;
    uint32_t n_fields, at;
    struct rule_word *fields[RULE_FIELDS_MAX];
    /* True if the line has, outside quotes, a character that only looks like a quote or a space.
     * Text that is copied from a document often does. */
    bool has_lookalike;
};

/* Reads the next line that has fields, or sets n_fields to 0 at the end of the text. */
MUST_CHECK int rule_line_next(struct rule_line *l, struct err *err);
/* Returns the next field, which must be a single word. Returns "" if no field is left or the field
 * is a list. */
const char *rule_line_take(struct rule_line *l);
/* Fails with invalid_parameter_value (22023) and the line number. `word` may be NULL. It is shown
 * only up to an equals sign, because a password may follow. */
int rule_line_refuse(const struct rule_line *l, const char *what, const char *word,
                     struct err *err);
/* Returns login rules without their comments, and with "..." for the value of each secret option.
 * The result ends before a line that cannot be split. */
const char *rule_line_hide_secrets(const char *text, struct arena *arena);
/* Fails like rule_line_refuse, because of has_lookalike. */
int rule_line_refuse_lookalike(const struct rule_line *l, struct err *err);
/* Returns true if the line is one of PostgreSQL's directives that include files. */
bool rule_line_is_include(const struct rule_line *l);

#endif
