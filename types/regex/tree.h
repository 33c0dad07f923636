/* tree.h: a regular expression as a tree: what it says, before anything is made of it.
 *
 * Kinds of nodes and what they use:
 *
 *     ALTERN   kids: the branches, each a CONCAT            a|b
 *     CONCAT   kids: what follows one another, maybe none   ab
 *     REPEAT   kids[0], min, max, prefer                    a*  a+?  a{2,3}
 *     GROUP    kids[0], number                              (a)
 *     CHARS    chars: one character out of a set            a  .  [a-z]  \d
 *     BACKREF  number                                       \1
 *     PLACE    place: no character, but a place             ^  $  \m  \y
 *     LOOK     kids[0], ahead, negative                     (?=a)  (?<!a)
 *
 * Parentheses that capture nothing leave no node: the ALTERN or CONCAT within stands in its place.
 * Options are applied: the sets hold both cases under `i` and no newline where it is special. So
 * who wants to know which trigrams a match must hold needs this tree alone.
 *
 * Everything lies in the arena given, sets shared where they are alike.
 */
#ifndef CAIRN_TYPES_REGEX_TREE_H
#define CAIRN_TYPES_REGEX_TREE_H

#include "base/arena.h"
#include "types/regex/chars.h"

/* PostgreSQL's options, as its functions' flags and the embedded ones set them. */
enum regex_flags {
    REGEX_EXTENDED = 1, /* ERE; without it BRE */
    REGEX_ADVANCED = 2, /* with REGEX_EXTENDED: ARE, which is the default */
    REGEX_ARE = REGEX_EXTENDED | REGEX_ADVANCED,
    REGEX_LITERAL = 4,                                 /* q */
    REGEX_ICASE = 8,                                   /* i */
    REGEX_EXPANDED = 16,                               /* x */
    REGEX_LINE_STOPS = 32,                             /* p: . and [^...] match no newline */
    REGEX_LINE_EDGES = 64,                             /* w: ^ and $ match at newlines too */
    REGEX_LINES = REGEX_LINE_STOPS | REGEX_LINE_EDGES, /* n */
};

enum { REGEX_LETTERS_SHIFT = 24 }; /* The highest byte of the flags is `letters` (letters.h). */

enum regex_kind {
    REGEX_ALTERN,
    REGEX_CONCAT,
    REGEX_REPEAT,
    REGEX_GROUP,
    REGEX_CHARS,
    REGEX_BACKREF,
    REGEX_PLACE,
    REGEX_LOOK
};

enum regex_place {
    PLACE_TEXT_BEGIN,
    PLACE_TEXT_END,
    PLACE_LINE_BEGIN, /* or the text's */
    PLACE_LINE_END,
    PLACE_WORD_BEGIN,
    PLACE_WORD_END,
    PLACE_WORD_EDGE, /* either of them */
    PLACE_WORD_INNER /* neither */
};

enum regex_prefer { PREFER_NONE = 0, PREFER_LONGER = 1, PREFER_SHORTER = 2 };

enum { REGEX_COUNT_MAX = 255, REGEX_ENDLESS = 256 }; /* of REPEAT's min and max */

struct regex_node {
    uint8_t kind;   /* enum regex_kind */
    uint8_t prefer; /* REPEAT */
    uint8_t place;
    bool ahead, negative; /* LOOK */
    uint16_t min, max;
    uint32_t number; /* GROUP, BACKREF: from 1 */
    uint32_t n_kids;
    uint32_t made; /* LOOK: scratch of who compiles it */
    const struct char_set *chars;
    struct regex_node **kids;
};

struct regex_tree {
    struct regex_node *root;
    uint32_t n_groups;
    uint32_t flags;             /* with the embedded options */
    struct regex_node **groups; /* [n_groups + 1] */
    struct char_set **sets;     /* all that occur */
    uint32_t n_sets;
    const struct char_set *word; /* \w, when a place asks for it */
    const struct char_set *newline;
};

/* Applies an option's letter, embedded or given as a flag. False: there is none of that letter. */
bool regex_option(uint32_t *flags, uint32_t c);

/* Reads a pattern (valid UTF-8). Errors are 2201B in PostgreSQL's words. */
int regex_parse(const uint8_t *pattern, size_t len, uint32_t flags, struct arena *arena,
                struct regex_tree *out, struct err *err) MUST_CHECK;

#endif
