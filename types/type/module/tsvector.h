/* tsvector.h: a document as text search sees it: its lexemes in order, each with its positions.
 *
 *     0    4          4+4n
 *     +----+----------+--------+--------+-----------+--------+-- - -
 *     | n  | n ends   | length | lexeme | positions | length | ...
 *     +----+----------+--------+--------+-----------+--------+-- - -
 *
 * All little endian. Ends count from behind the last of them. A length and a position take 2 bytes;
 * a position's highest two bits are its weight (3 = A ... 0 = D).
 *
 * Invariants
 * 1. Lexemes ascend by their bytes and are there once, so one is found by halving.
 * 2. A lexeme's positions ascend. It may have none.
 */
#ifndef CAIRN_TYPES_TYPE_MODULE_TSVECTOR_H
#define CAIRN_TYPES_TYPE_MODULE_TSVECTOR_H

#include "types/type/type_module.h"

enum {
    TS_LEXEME_BYTES_MAX = 2046,
    TS_POSITION_MAX = 16383, /* also the mask of a position without its weight */
    TS_WEIGHT_SHIFT = 14,
    TS_POSITIONS_MAX = 256, /* of one lexeme */
};

struct ts_lexeme {
    const uint8_t *text;
    uint32_t len;
    uint32_t n_positions;
    const uint8_t *positions;
};

uint32_t tsvector_count(const struct bytes_view *v);
struct ts_lexeme tsvector_lexeme(const struct bytes_view *v, uint32_t i);
/* The lexemes that are this text, or with `prefix` begin with it: how many, from *first on. */
uint32_t tsvector_find(const struct bytes_view *v, const uint8_t *text, uint32_t len, bool prefix,
                       uint32_t *first);
/* With its weight. */
static inline uint16_t ts_position(const struct ts_lexeme *lexeme, size_t i)
{
    return load_le16(lexeme->positions + 2 * i);
}
int ts_compare_text(const uint8_t *a, uint32_t a_len, const uint8_t *b, uint32_t b_len);
/* 'A' to 'D' in either case: 3 to 0; else -1. */
static inline int ts_weight_of(int letter)
{
    return (letter | 32) >= 'a' && (letter | 32) <= 'd' ? 'd' - (letter | 32) : -1;
}

/* Lexemes in any order, as often as they occur. */
struct tsvector_builder {
    struct arena *arena;
    struct buf words;
    uint32_t positions_max; /* of one lexeme; later ones are dropped */
};
struct tsvector_builder tsvector_begin(struct arena *arena);
/* The text must stay where it is. position: with its weight; 0 = none. */
void tsvector_add(struct tsvector_builder *b, const uint8_t *text, uint32_t len, uint16_t position);
/* Frees the builder. Makes the value unless rc is an error, which it returns; 54000. */
int tsvector_end(int rc, struct tsvector_builder *b, struct datum *out, struct err *err) MUST_CHECK;

/* Reads the word at *at, quoted or not, into `out`. It ends before a blank or one of `stops`.
 * `type` names the type in errors. */
int ts_read_word(const struct form_input *in, const char **at, const char *stops, struct buf *out,
                 struct err *err) MUST_CHECK;
/* 42601, quoting the input. */
int ts_syntax_error(const struct form_input *in, struct err *err);
void ts_put_word(const uint8_t *text, uint32_t len, struct buf *out);
/* A word of a binary form, which ends with a zero byte, into the arena. */
int ts_recv_word(const struct form_input *in, struct buf_reader *r, struct ts_lexeme *out,
                 struct err *err) MUST_CHECK;

#endif
