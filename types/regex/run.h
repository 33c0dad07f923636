/* run.h: automata at work on one text.
 *
 * An automaton is built while it runs: a state is the set of instructions that may come next, made
 * when first reached and kept with its transitions, so a text seen before costs one look-up a
 * character. The states kept are bounded: when they are too many all are dropped and made anew.
 *
 * Whether a match ended at a place may depend on what follows, so a state tells of the place before
 * the last character read (STATE_MATCHED); behind the text's end the edge is read.
 *
 * Every loop counts its steps with run_steps, which lets others go first and notices cancellation.
 * After it failed every function here returns NULL, and run->code says why.
 */
#ifndef CAIRN_TYPES_REGEX_RUN_H
#define CAIRN_TYPES_REGEX_RUN_H

#include "types/regex/program.h"
#include "types/regex/regex.h"

enum state_flags {
    STATE_MATCHED = 1, /* a match ended before the last character */
    STATE_DEAD = 2,    /* none can end any more */
    STATE_IDLE = 4,    /* searching: no match has begun yet */
};

struct state {
    struct state *chain; /* of the same hash slot */
    uint64_t hash;
    uint32_t flags;
    uint32_t n_items;
    uint32_t behind;      /* the symbol before, if items ask for it, else 0 */
    bool open;            /* there are items that ask for neighbours */
    bool is_indifferent;  /* Every character leads to the same state. */
    uint32_t *items;      /* instructions, ascending */
    struct state *next[]; /* by symbol; NULL: not known yet */
};

struct automaton {
    uint32_t entry, stop;
    bool searching; /* a match may begin anywhere */
    struct arena arena;
    struct state **slots; /* [slot_mask + 1] */
    uint32_t slot_mask, n_states;
    uint64_t drops;       /* how often the states were dropped */
    struct state **first; /* by the symbol before */
};

/* Room to compute a state in; lookarounds within lookarounds take one each. */
struct bench {
    struct bench *deeper;
    uint32_t *marks, mark; /* instructions met since the last clean-up */
    uint32_t *stack, *now, *then;
};

/* What a lookaround said last, and how far a lookbehind has read: it goes on from there. */
struct answer {
    const uint8_t *asked; /* NULL: not yet */
    bool yes;
    const uint8_t *at;
    struct state *state;
    uint64_t drops; /* the automaton's when state was reached */
};

struct run {
    struct regex *re;
    const struct program *p;
    const uint8_t *text, *end;
    struct regex_span *groups; /* [n_groups + 1] */
    struct bench *bench;
    uint64_t steps; /* since others last had their turn */
    int code;       /* the error that ends it all */
    struct err *err;
};

struct regex {
    struct program program;
    struct arena arena;
    struct automaton search, whole;
    struct automaton **cuts; /* by cut; made when needed */
    struct automaton *looks; /* by lookaround */
    struct answer *answers;  /* and its last */
    struct bench *bench;
    uint64_t steps; /* of searches before, not yet told: many short ones are long too */
};

/* False: stop, run->code is set. */
bool run_steps(struct run *run, uint64_t steps);

void automaton_open(struct automaton *a, uint32_t entry, uint32_t stop, bool searching,
                    struct mem_account *account);
/* Where the longest match that begins at `from` and ends at or before `stop` ends; NULL: none. */
const uint8_t *run_longest(struct run *run, struct automaton *a, const uint8_t *from,
                           const uint8_t *stop);
/* The shortest one that ends at or behind `least`. */
const uint8_t *run_shortest(struct run *run, struct automaton *a, const uint8_t *from,
                            const uint8_t *least, const uint8_t *stop);
/* Where the first match to end ends, wherever it begins: at *open or behind. */
const uint8_t *run_search(struct run *run, const uint8_t *from, const uint8_t **open);

/* dissect.c: finds the groups' places in the match from..to. False: it is none after all, which
 * only references can cause. */
bool run_dissect(struct run *run, const struct cut *cut, const uint8_t *from, const uint8_t *to);

#endif
