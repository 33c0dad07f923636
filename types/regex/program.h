/* program.h: what a pattern is compiled to: instructions, and the cuts that find its groups.
 *
 * Instructions are the states of a nondeterministic automaton over the alphabet's symbols. Each
 * leads to `next`; repetitions are written out. Any entry with a stop is an automaton of its own:
 * the whole pattern, what a lookaround asks for, and every cut. So all of them share one array.
 *
 * A cut says how a stretch of text that is known to match is divided further, until each group has
 * its place. Where there are no groups, no references and one preference (longest or shortest),
 * there is nothing to divide: a LEAF. `x(a|b)*?y`:
 *
 *     CONCAT ── LEAF x
 *       └────── CONCAT ── REPEAT ── LEAF a|b, group 1
 *                 └────── LEAF y
 */
#ifndef CAIRN_TYPES_REGEX_PROGRAM_H
#define CAIRN_TYPES_REGEX_PROGRAM_H

#include "types/regex/tree.h"

enum inst_op {
    INST_SYMBOL, /* consumes the symbol arg */
    INST_SET,    /* consumes a symbol of the set arg */
    INST_SPLIT,  /* goes on at arg as well */
    INST_BEHIND, /* goes on if the symbol before is in the set arg */
    INST_AHEAD,  /* if the next one is */
    INST_LOOK,   /* if lookaround arg says so */
    INST_STOP
};

struct inst {
    uint32_t op : 4, arg : 28;
    uint32_t next;
};

struct look {
    uint32_t entry, stop;
    bool ahead, negative;
};

enum cut_op { CUT_LEAF, CUT_CONCAT, CUT_ALTERN, CUT_REPEAT, CUT_BACKREF, CUT_OUTER };

/* What lies in a cut. LONGER and SHORTER (enum regex_prefer) are the cut's own wish. */
enum cut_flags { CUT_MIXED = 4, CUT_GROUPS = 8, CUT_BACKREFS = 16 };

struct cut {
    uint8_t op;
    uint8_t flags;
    uint16_t min, max;                /* REPEAT, BACKREF */
    uint32_t group;                   /* it is this group's text; 0: none's */
    uint32_t first_group, last_group; /* set in it or by it; first > last: none */
    uint32_t reference;               /* BACKREF */
    uint32_t index;                   /* among the program's cuts */
    uint32_t entry, stop;             /* its automaton */
    struct cut *kids, *sibling;       /* CONCAT has two */
    const struct regex_node *is;      /* while compiling: LEAF, REPEAT, BACKREF */
};

enum { PREFIX_MAX = 32 };

struct program {
    struct alphabet alphabet;
    struct inst *insts;
    uint32_t n_insts, cap_insts;
    uint32_t *sets; /* bitmaps over symbols, set_words each */
    uint32_t set_words;
    struct look *looks;
    uint32_t n_looks, cap_looks;
    uint32_t entry, stop;
    struct cut *cuts;
    uint32_t n_cuts;
    uint32_t n_groups;
    bool anchored; /* matches begin where the text does */
    bool icase;
    uint8_t letters;
    bool has_places; /* neighbours matter */
    uint32_t n_prefix;
    uint8_t prefix[PREFIX_MAX]; /* each match begins with it */
};

static inline bool program_in_set(const struct program *p, uint32_t set, uint32_t symbol)
{
    return p->sets[(size_t)set * p->set_words + symbol / 32] >> (symbol % 32) & 1;
}

/* The program lies in `arena`, the tree may be dropped. */
int program_build(struct program *p, const struct regex_tree *tree, struct arena *arena,
                  struct arena *scratch, struct err *err) MUST_CHECK;

/* cut.c: the cuts of a tree, without automata. NULL: nested too deeply. */
struct cut *cut_tree(const struct regex_node *root, struct arena *arena, struct arena *scratch);

#endif
