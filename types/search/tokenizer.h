/* tokenizer.h: splits a text into the same tokens as PostgreSQL's default text search parser.
 *
 * The tokens cover the text without gaps. A hyphenated word or a URL is returned twice, first as a
 * whole and then as its parts. When several token types share a prefix (1.2, 1.2.3, 1.2.org,
 * 1.2.org/x), each type is tried by a function that returns the end of the token, or NULL if the
 * type does not match.
 */
#ifndef CAIRN_TYPES_SEARCH_TOKENIZER_H
#define CAIRN_TYPES_SEARCH_TOKENIZER_H

#include <stddef.h>
#include <stdint.h>

enum { TOKENIZER_OID = 3722 }; /* The OID of the default parser in pg_ts_parser. */

enum token_kind {
    TOKEN_NONE,
#define TOKEN(NAME, ...) TOKEN_##NAME,
#include "types/search/token.def"
#undef TOKEN
    TOKEN_COUNT
};
enum token_treatment { FATE_DROPPED, FATE_KEPT, FATE_STEMMED, FATE_STEMMED_ASCII };

struct token_info {
    const char *alias, *description;
    enum token_treatment fate;
};
extern const struct token_info token_infos[TOKEN_COUNT];

/* Returns true if a token of this type is followed by separate tokens for its parts. */
static inline bool token_is_whole(enum token_kind kind)
{
    return kind == TOKEN_URL || kind == TOKEN_COMPOUND || kind == TOKEN_ASCII_COMPOUND ||
           kind == TOKEN_NUM_COMPOUND;
}

struct token {
    enum token_kind kind;
    const uint8_t *text;
    uint32_t len;
};

struct tokenizer {
    const uint8_t *at, *end;
    const uint8_t *path, *path_end; /* The path of the URL whose parts are returned next. */
    const uint8_t *no_host_before;  /* No host name or email address can begin before this point. */
    bool in_compound;
    bool has_c_locale; /* Every character outside ASCII is a letter. */
    /* True inside an HTML script or style element, where everything except tags is returned as
     * blank. */
    bool in_script;
};

struct tokenizer tokenizer_open(const uint8_t *text, size_t len, bool has_c_locale);
/* Reads the next token into *out. Returns false at the end of the text. The function yields to
 * other fibers and stops early if the statement is canceled (see base/runtime/compute.h). */
bool tokenizer_next(struct tokenizer *t, struct token *out);

#endif
