/* jsonpath_lex.h: the lexer for jsonpath expressions. */
#ifndef CAIRN_TYPES_TYPE_MODULE_JSONPATH_LEX_H
#define CAIRN_TYPES_TYPE_MODULE_JSONPATH_LEX_H

#include "base/buf.h"

enum path_token { PATH_END, PATH_SIGN, PATH_WORD, PATH_STRING, PATH_NAMED, PATH_NUMBER };

struct path_lexer {
    const char *at, *end;
    enum path_token token;
    const char *start; /* The start of the current token, which ends at `at`. */
    /* The token's text with escapes resolved, and without quotes or the $ of a variable. */
    struct buf value;
};

/* Advances to the next token. */
int path_lex(struct path_lexer *l, struct err *err) MUST_CHECK;
/* Sets and returns a syntax_error (42601) of the form "`what` at or near" the current token. */
int path_lex_error(const struct path_lexer *l, const char *what, struct err *err);

#endif
