/* cairnsql_token.h: divides unfinished SQL into tokens, for highlighting and completion. */
#ifndef CAIRN_CLIENT_CAIRNSQL_CAIRNSQL_TOKEN_H
#define CAIRN_CLIENT_CAIRNSQL_CAIRNSQL_TOKEN_H

#include <stddef.h>
#include <stdint.h>

enum cairnsql_token_kind {
    TOKEN_END,
    TOKEN_NAME, /* A keyword or an identifier, with its quotes. */
    TOKEN_STRING,
    TOKEN_NUMBER,
    TOKEN_COMMENT,
    TOKEN_COMMAND, /* The name of a backslash command, with the backslash. */
    TOKEN_SYMBOL
};

struct cairnsql_token {
    enum cairnsql_token_kind kind;
    const char *text;
    size_t len;
};

struct cairnsql_keyword {
    const char *word;
    bool is_reserved; /* It cannot be the alias of a table. */
};

/* The build generates this sorted list from the parser's. */
extern const struct cairnsql_keyword cairnsql_keywords[];
extern const size_t cairnsql_keyword_count;

/* Returns the token at or after *at, and moves *at behind it. An open quote runs to the end. */
struct cairnsql_token cairnsql_token_next(const char **at);
/* Returns true if the token is one of the space-separated words, in any case. */
bool cairnsql_token_is(const struct cairnsql_token *token, const char *words);
const struct cairnsql_keyword *cairnsql_token_keyword(const struct cairnsql_token *token);
/* Sets the enum editor_style of each byte of the text. */
void cairnsql_token_highlight(const char *text, uint8_t *styles);

#endif
