/* chars.h: sets of characters, and the alphabet they leave of Unicode.
 *
 * A set is ranges of code points. Classes and cases are those of C.UTF-8 (char_class.def and
 * type/scalar/text_case.def), whatever the process's locale.
 *
 * An alphabet divides all characters by the sets of one pattern: two characters that are in the
 * same sets are one symbol. Automata run over symbols, of which there are few. Symbol 0 is no
 * character but the text's edge.
 */
#ifndef CAIRN_TYPES_REGEX_CHARS_H
#define CAIRN_TYPES_REGEX_CHARS_H

#include "base/arena.h"

struct char_range {
    uint32_t first, last;
};

struct char_set {
    struct char_range *ranges; /* ascending, apart from each other once the set is closed */
    uint32_t n, cap;
    uint32_t index; /* among the pattern's sets */
};

enum char_class {
    CLASS_ALNUM,
    CLASS_ALPHA,
    CLASS_ASCII,
    CLASS_BLANK,
    CLASS_CNTRL,
    CLASS_DIGIT,
    CLASS_GRAPH,
    CLASS_LOWER,
    CLASS_PRINT,
    CLASS_PUNCT,
    CLASS_SPACE,
    CLASS_UPPER,
    CLASS_XDIGIT,
    CLASS_WORD,
    CLASS_COUNT
};

/* CLASS_COUNT: no class of that name. */
enum char_class char_class_find(const uint32_t *name, size_t len);
/* The character of a collating element's POSIX name ("hyphen"); UINT32_MAX: none has it. */
uint32_t char_named(const uint32_t *name, size_t len);

void char_set_add(struct char_set *set, struct arena *arena, uint32_t first, uint32_t last);
/* Also the other case of each character. */
void char_set_add_cases(struct char_set *set, struct arena *arena, uint32_t first, uint32_t last);
void char_set_add_class(struct char_set *set, struct arena *arena, enum char_class class);
void char_set_add_set(struct char_set *set, struct arena *arena, const struct char_set *other);
/* Puts the ranges in order. Everything below needs it. */
void char_set_close(struct char_set *set);
void char_set_invert(struct char_set *set, struct arena *arena);

enum { SYMBOL_EDGE = 0, SYMBOLS_MAX = 32767, LOW_CHARS = 0x800 };

struct alphabet {
    uint32_t n_symbols; /* with the edge */
    uint32_t n_spans;
    uint32_t *starts;        /* [n_spans] spans of code points, the first at 0 */
    uint16_t *symbols;       /* [n_spans] */
    uint16_t low[LOW_CHARS]; /* of one and two bytes: no search */
};

/* False: more symbols than SYMBOLS_MAX. `scratch` may be reset afterwards. */
bool alphabet_build(struct alphabet *a, struct char_set *const *sets, uint32_t n,
                    struct arena *arena, struct arena *scratch);
/* The span that holds c. */
uint32_t alphabet_span(const struct alphabet *a, uint32_t c);

/* The symbol of the character at p; *len its bytes. */
static inline uint32_t alphabet_symbol(const struct alphabet *a, const uint8_t *p,
                                       const uint8_t *end, uint32_t *len)
{
    uint32_t c = p[0];
    size_t left = (size_t)(end - p);
    *len = 1;
    if (c < 0x80)
        return a->low[c];
    if (c < 0xe0 && left >= 2) {
        *len = 2;
        return a->low[(c & 31) << 6 | (p[1] & 63)];
    }
    if (c < 0xf0 && left >= 3) {
        *len = 3;
        c = (c & 15) << 12 | (uint32_t)(p[1] & 63) << 6 | (p[2] & 63);
    } else if (left >= 4) {
        *len = 4;
        c = (c & 7) << 18 | (uint32_t)(p[1] & 63) << 12 | (uint32_t)(p[2] & 63) << 6 | (p[3] & 63);
    }
    return a->symbols[alphabet_span(a, c)];
}

#endif
