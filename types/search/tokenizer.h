/* tokenizer.h: cuts a text into the tokens of PostgreSQL's default parser.
 *
 * Tokens follow each other without gaps. A hyphenated word and a URL come twice: whole, and then
 * in their parts. Where several readings begin alike (1.2, 1.2.3, 1.2.org, 1.2.org/x) each is tried
 * by a function that returns its end, or NULL.
 */
#ifndef CAIRN_TYPES_SEARCH_TOKENIZER_H
#define CAIRN_TYPES_SEARCH_TOKENIZER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { TOKENIZER_OID = 3722 }; /* in pg_ts_parser */

enum token_kind {
    TOKEN_NONE,
#define TOKEN(NAME, ...) TOKEN_##NAME,
#include "types/search/token.def"
#undef TOKEN
    TOKEN_COUNT
};
enum token_fate { FATE_DROPPED, FATE_KEPT, FATE_STEMMED, FATE_STEMMED_ASCII };

struct token_info {
    const char *alias, *description;
    enum token_fate fate;
};
extern const struct token_info token_infos[TOKEN_COUNT];

/* Do its parts follow it? */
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
    const uint8_t *path, *path_end; /* of the URL whose parts are next */
    const uint8_t *no_host_before;  /* nothing that begins earlier is a host or an address */
    bool in_compound;
    bool in_script; /* or style: all but tags is blank */
};

struct tokenizer tokenizer_open(const uint8_t *text, size_t len);
/* False at the end. It gives way, and ends early when the statement is over
 * (base/runtime/compute.h). */
bool tokenizer_next(struct tokenizer *t, struct token *out);

#endif
