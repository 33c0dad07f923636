/* ltree.h: the types ltree, a path of labels such as top.science.astronomy, and lquery, a pattern
 * for such paths.
 *
 * Both are stored as their text, with a slash in place of each hyphen. A dot then sorts before
 * every label character, so byte order equals tree order and a subtree is a contiguous range of an
 * index.
 */
#ifndef CAIRN_EXTENSIONS_LTREE_LTREE_H
#define CAIRN_EXTENSIONS_LTREE_LTREE_H

#include "types/type/type_module.h"

enum { TYPE_LTREE = 8501, TYPE_LQUERY = 8503 };
enum { LTREE_LEVELS_MAX = 65535 };

/* Converts between the text and the stored form, in either direction and in place. */
void ltree_swap_hyphens(uint8_t *bytes, size_t len);

/* One level of an lquery pattern, such as `*{1,2}` or `!a|b@*%{2}`. */
struct lquery_level {
    /* The alternatives with their flags, separated by "|". NULL means that any label matches. */
    const char *words, *words_end;
    bool negated;
    uint32_t least, most; /* The minimum and maximum number of labels that the level matches. */
};
/* Parses the lquery level at *p and the dot after it, and advances *p. On a syntax error, returns
 * false with *p at the error. */
bool lquery_next(const char **p, const char *end, struct lquery_level *out);

#endif
