/* ltree.h: ltree, a path of labels (top.science.astronomy), and lquery, a pattern for paths.
 *
 * Values of both are their text. A dot sorts before every character of a label, so the order of the
 * bytes is that of the tree, and a subtree is one span of an index.
 */
#ifndef CAIRN_TYPES_TYPE_MODULE_LTREE_H
#define CAIRN_TYPES_TYPE_MODULE_LTREE_H

#include "types/type/type_module.h"

enum { LTREE_LEVELS_MAX = 65535 };

/* One level of a pattern: `*{1,2}`, `!a|b@*%{2}`. */
struct lquery_level {
    const char *words, *words_end; /* with their flags, between bars; none: any label */
    bool negated;
    uint32_t least, most; /* labels that it takes */
};
/* Reads the level at *p and the dot behind it. False: the text is no pattern, from *p on. */
bool lquery_next(const char **p, const char *end, struct lquery_level *out);

#endif
