/* jsonpath_lex.h: the tokens of a path. */
#ifndef CAIRN_TYPES_TYPE_MODULE_JSONPATH_LEX_H
#define CAIRN_TYPES_TYPE_MODULE_JSONPATH_LEX_H

#include "base/buf.h"

enum path_token { PATH_END, PATH_SIGN, PATH_WORD, PATH_STRING, PATH_NAMED, PATH_NUMBER };

struct path_lexer {
    const char *at, *end;
    enum path_token token;
    const char *start; /* the token stands from here to `at` */
    struct buf value;  /* its characters, without quotes, escapes or the $ of a variable */
};

/* Goes on to the next token. */
int path_lex(struct path_lexer *l, struct err *err) MUST_CHECK;
/* 42601: `what` at or near the token. */
int path_lex_error(const struct path_lexer *l, const char *what, struct err *err);

#endif
