/* words.c: picks the words from the scanner's tokens. */
#include "parser/words.h"

#include <ctype.h>
#include <string.h>

#include "parser/scan_int.h"

static bool is_word(const char *text, const struct parse_token *token)
{
    unsigned char first = (unsigned char)text[token->start];
    bool is_literal = text[token->end - 1] == '\''; /* It may begin with a letter, as in E'x'. */
    return !is_literal && (isalpha(first) || first == '_' || first == '"' || first > 127);
}

void words_visit(const char *text, struct arena *arena, words_visitor *visit, void *arg)
{
    struct scan scan;
    struct parse_token token;
    struct err ignored;
    const char *word = NULL;
    scan_init(&scan, text, (uint32_t)strlen(text), arena, &ignored);
    for (bool has_token = true; has_token;) {
        has_token = scan_next(&scan, &token) > 0;
        if (word)
            visit(arg, word, has_token && text[token.start] == '(');
        word = has_token && is_word(text, &token) ? token.text : NULL;
    }
}
