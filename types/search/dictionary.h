/* dictionary.h: from a text's tokens to its lexemes, by one configuration.
 *
 * A word is put in lower case, dropped if it is a stop word, and stemmed by Snowball's libstemmer.
 * Indexes hold the results, so the library is linked in: every node of one build stems alike.
 */
#ifndef CAIRN_TYPES_SEARCH_DICTIONARY_H
#define CAIRN_TYPES_SEARCH_DICTIONARY_H

#include "types/search/chain.h"
#include "types/type/module/language.h"
#include "types/type/module/tsvector.h"

struct dictionary; /* the stemmers of one call site; lives as long as it */

/* What a function's row is read by: its first argument if that is a regconfig or regdictionary,
 * which it takes off the arguments; else default_text_search_config. */
int dictionary_of_row(struct kern_row *r, struct dictionary **out, struct err *err) MUST_CHECK;
uint32_t dictionary_oid(const struct dictionary *d);
/* What reads tokens of this kind; TOKEN_NONE where the row names a dictionary. Good until the next
 * call. */
const struct chain *dictionary_chain(struct dictionary *d, enum token_kind kind);
bool dictionary_has_stop_words(const struct language *language);
/* In a built-in configuration: whose words tokens of this kind are; NULL: they are dropped. */
const struct language *dictionary_for(const struct language *language, enum token_kind kind);
/* If the step *knows the word, what it makes of it, in the arena; of length 0 for a stop word. */
int dictionary_ask(struct dictionary *d, const struct chain_step *step, struct ts_lexeme word,
                   struct arena *arena, struct ts_lexeme *out, bool *knows,
                   struct err *err) MUST_CHECK;

/* Goes through a text. */
struct lexeme_reader {
    struct dictionary *dictionary;
    struct arena *arena;
    struct tokenizer tokens;
    struct token token;      /* TOKEN_NONE at the end */
    struct ts_lexeme lexeme; /* of length 0: the token has none */
    uint32_t position;       /* of the last word, stop words counted; at most TS_POSITION_MAX */
};
struct lexeme_reader lexeme_reader_open(struct dictionary *d, const uint8_t *text, size_t len,
                                        struct arena *arena);
int lexeme_reader_next(struct lexeme_reader *r, struct err *err) MUST_CHECK;

#endif
