/* words.h: lists the keywords and names in SQL or PL/pgSQL text without parsing it. */
#ifndef CAIRN_PARSER_WORDS_H
#define CAIRN_PARSER_WORDS_H

#include "base/arena.h"

/* `word` is in lowercase unless it was quoted. `is_called` says that a parenthesis follows it. */
typedef void words_visitor(void *arg, const char *word, bool is_called);

/* Calls `visit` for each word outside comments and literals, up to the first invalid token. The
 * words stay valid as long as `arena`. */
void words_visit(const char *text, struct arena *arena, words_visitor *visit, void *arg);

#endif
