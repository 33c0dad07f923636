/* tsvector.h: the tsvector type, a sorted list of a document's lexemes, each with its positions.
 *
 *     0    4          4+4n
 *     +----+----------+--------+--------+-----------+--------+-- - -
 *     | n  | n ends   | length | lexeme | positions | length | ...
 *     +----+----------+--------+--------+-----------+--------+-- - -
 *
 * All numbers are little-endian. `ends` holds the end offset of each lexeme's entry, relative to
 * the end of that array. A length and a position take 2 bytes each. The two highest bits of a
 * position are its weight, from 3 for A to 0 for D.
 *
 * Invariants:
 * 1. Lexemes are unique and sorted by their bytes, which allows binary search.
 * 2. The positions of a lexeme are in ascending order. A lexeme may have no positions.
 */
#ifndef CAIRN_TYPES_TYPE_MODULE_TSVECTOR_H
#define CAIRN_TYPES_TYPE_MODULE_TSVECTOR_H

#include "types/type/type_module.h"

enum {
    TS_LEXEME_BYTES_MAX = 2046,
    TS_POSITION_MAX = 16383, /* Also the mask that removes the weight from a position. */
    TS_WEIGHT_SHIFT = 14,
    TS_POSITIONS_MAX = 256, /* The maximum number of positions per lexeme. */
};

struct ts_lexeme {
    const uint8_t *text;
    uint32_t len;
    uint32_t n_positions;
    const uint8_t *positions;
};

uint32_t tsvector_count(const struct bytes_view *v);
struct ts_lexeme tsvector_lexeme(const struct bytes_view *v, uint32_t i);
/* Finds the lexemes that equal `text`, or that start with it if `prefix` is set. Returns their
 * number and sets *first to the index of the first one. */
uint32_t tsvector_find(const struct bytes_view *v, const uint8_t *text, uint32_t len, bool prefix,
                       uint32_t *first);
/* Returns position i of a lexeme, including its weight bits. */
static inline uint16_t ts_position(const struct ts_lexeme *lexeme, size_t i)
{
    return load_le16(lexeme->positions + 2 * i);
}
int ts_compare_text(const uint8_t *a, uint32_t a_len, const uint8_t *b, uint32_t b_len);
/* Maps the letters 'A' to 'D', in either case, to the weights 3 to 0. Returns -1 for other
 * characters. */
static inline int ts_weight_of(int letter)
{
    return (letter | 32) >= 'a' && (letter | 32) <= 'd' ? 'd' - (letter | 32) : -1;
}

/* Builds a tsvector from lexeme occurrences, which may be added in any order and repeatedly. */
struct tsvector_builder {
    struct arena *arena;
    struct buf words;
    /* The maximum number of positions kept per lexeme. Higher positions are dropped. */
    uint32_t positions_max;
};
struct tsvector_builder tsvector_begin(struct arena *arena);
/* Adds one occurrence of a lexeme. `text` is not copied and must stay valid until tsvector_end.
 * `position` includes the weight bits, and is 0 for no position. */
void tsvector_add(struct tsvector_builder *b, const uint8_t *text, uint32_t len, uint16_t position);
/* Frees the builder. If `rc` is 0, stores the finished value in *out. Otherwise returns `rc`. Fails
 * with program_limit_exceeded (54000) if the value is too large. */
int tsvector_end(int rc, struct tsvector_builder *b, struct datum *out, struct err *err) MUST_CHECK;

/* Parses the quoted or unquoted word at *at into `out` and advances *at. An unquoted word ends
 * before whitespace or a character in `stops`. Error messages name the type in->type. */
int ts_read_word(const struct type_module_input *in, const char **at, const char *stops,
                 struct buf *out, struct err *err) MUST_CHECK;
/* Sets and returns a syntax_error (42601) that quotes the input. */
int ts_syntax_error(const struct type_module_input *in, struct err *err);
void ts_put_word(const uint8_t *text, uint32_t len, struct buf *out);
/* Reads a NUL-terminated lexeme from the binary format and copies it into the input's arena. */
int ts_recv_word(const struct type_module_input *in, struct buf_reader *r, struct ts_lexeme *out,
                 struct err *err) MUST_CHECK;

#endif
