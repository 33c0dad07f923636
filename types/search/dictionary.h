/* dictionary.h: converts the tokens of a text to lexemes according to a text search configuration.
 *
 * Each word is converted to lower case, dropped if it is a stop word, and stemmed by Snowball's
 * libstemmer. Indexes store the results, so the library is linked in to ensure that all nodes of
 * one build produce the same stems.
 */
#ifndef CAIRN_TYPES_SEARCH_DICTIONARY_H
#define CAIRN_TYPES_SEARCH_DICTIONARY_H

#include "types/search/chain.h"
#include "types/type/module/language.h"
#include "types/type/module/tsvector.h"

struct dictionary; /* The stemmers of one call site. They live as long as the call site. */

/* Removes the tag (type/collator_tag.h) that a document or query has under the locale C. Returns
 * whether there was one. */
bool dictionary_remove_tag(struct datum *text);
/* Sets *out to the dictionary state for the current row of a text search function. If the first
 * argument is a regconfig or regdictionary, it selects the configuration and is removed from the
 * row's arguments. Otherwise default_text_search_config is used. The next argument loses its
 * tag. */
int dictionary_of_row(struct kern_row *r, struct dictionary **out, struct err *err) MUST_CHECK;
uint32_t dictionary_oid(const struct dictionary *d);
/* Returns the dictionary chain for tokens of type `kind`. Pass TOKEN_NONE if the row names a
 * dictionary rather than a configuration. The result is valid until the next call. */
const struct chain *dictionary_chain(struct dictionary *d, enum token_kind kind);
bool dictionary_has_stop_words(const struct language *language);
/* Returns the language whose dictionary handles tokens of type `kind` in the built-in configuration
 * for `language`, or NULL if such tokens are dropped. */
const struct language *dictionary_for(const struct language *language, enum token_kind kind);
/* Looks up `word` in one dictionary and sets *knows to whether the dictionary recognizes it. If so,
 * *out is the lexeme, allocated in `arena`. A stop word yields a lexeme of length 0. */
int dictionary_lookup_word(struct dictionary *d, const struct chain_step *step,
                           struct ts_lexeme word, struct arena *arena, struct ts_lexeme *out,
                           bool *knows, struct err *err) MUST_CHECK;

/* An iterator over the tokens of a text and their lexemes. */
struct lexeme_reader {
    struct dictionary *dictionary;
    struct arena *arena;
    struct tokenizer tokens;
    struct token token; /* The current token. Its kind is TOKEN_NONE at the end of the text. */
    /* The lexeme of the current token. Its length is 0 if the token has no lexeme. */
    struct ts_lexeme lexeme;
    /* The position of the last word read, counting stop words, capped at TS_POSITION_MAX. */
    uint32_t position;
};
struct lexeme_reader lexeme_reader_open(struct dictionary *d, const uint8_t *text, size_t len,
                                        struct arena *arena);
int lexeme_reader_next(struct lexeme_reader *r, struct err *err) MUST_CHECK;

#endif
