/* regex_matches.h: the matches of a text, one after the other: what regexp_replace, regexp_matches,
 * regexp_split_to_table and their kin share.
 *
 *     regex_matches_open(&m, re, text, len, 0, groups);
 *     while (regex_matches_next(&m, &more, err) == 0 && more) ... m.spans[0] ...
 *
 * An empty match is followed by the next character's. The text must stay where it is.
 */
#ifndef CAIRN_TYPES_FUNC_STRING_REGEX_MATCHES_H
#define CAIRN_TYPES_FUNC_STRING_REGEX_MATCHES_H

#include "base/buf.h"
#include "base/column.h"
#include "types/regex/regex.h"

struct regex_options {
    uint32_t flags; /* enum regex_flags */
    bool global;    /* g */
};

/* The letters a function is given. 22023 for an unknown one. */
int regex_options_read(const struct bytes_view *letters, struct regex_options *out,
                       struct err *err) MUST_CHECK;

/* Appends the regular expression that a SIMILAR TO pattern means: % is .*, _ is ., the rest keeps
 * its meaning; the whole text must match. escape NULL: a backslash; empty: none. */
int regex_of_similar(const struct bytes_view *pattern, const struct bytes_view *escape,
                     struct buf *out, struct err *err) MUST_CHECK;

struct regex_matches {
    struct regex *re;
    const uint8_t *text;
    uint32_t len, at; /* where the next search begins; > len: nowhere */
    uint32_t n_spans;
    struct regex_span *spans; /* the match, its groups */
    uint32_t ended;           /* where the last match did */
    uint32_t piece;           /* where the next piece between matches begins */
    bool split;               /* the last piece is given */
};

/* from: a byte of the text, or len + 1 for behind its end. groups: whether they are wanted; the
 * spans lie in the arena. */
void regex_matches_open(struct regex_matches *m, struct regex *re, const struct bytes_view *text,
                        uint32_t from, bool groups, struct arena *arena);
int regex_matches_next(struct regex_matches *m, bool *more, struct err *err) MUST_CHECK;
/* The groups' texts, or the whole match when there are none, as text[]. */
struct datum regex_matches_array(const struct regex_matches *m, struct arena *arena);
/* The next piece of text between matches; an empty match at the text's ends or right behind another
 * divides nothing. */
int regex_matches_piece(struct regex_matches *m, struct datum *piece, bool *more,
                        struct err *err) MUST_CHECK;
/* Group g's text, which points into the whole. */
struct datum regex_matches_group(const struct regex_matches *m, uint32_t g);

/* ---- set-returning functions: regexp_matches, regexp_split_to_table ------------------------ */

struct regex_rows {
    struct regex_matches m;
    bool splits, global, ended;
    struct buf pattern; /* The source of m.re, which was compiled with `flags`. */
    uint32_t flags;
};

bool regex_rows_is(uint32_t func);
/* args: text, pattern and maybe letters, which must stay where they are. `rows` is zeroed or still
 * open, and then keeps its compiled pattern if that is the same. */
int regex_rows_open(struct regex_rows *rows, uint32_t func, const struct datum *args, uint32_t n,
                    struct arena *arena, struct err *err) MUST_CHECK;
int regex_rows_next(struct regex_rows *rows, struct arena *arena, struct datum *out, bool *more,
                    struct err *err) MUST_CHECK;
void regex_rows_close(struct regex_rows *rows);

#endif
