/* explorer.h: a protocol's command line: its small worlds, its rules, and what is expected of both.
 *
 * A world is searched with all rules on and must hold. Then rules are taken away: each must be
 * missed in the world named for it, so the explorer is itself tested, by bugs planted in the
 * protocol. `check` does the quick part of both for every test run, `all` does everything.
 */
#ifndef CAIRN_TESTS_MODEL_EXPLORER_H
#define CAIRN_TESTS_MODEL_EXPLORER_H

#include "tests/model/search.h"

enum { OFF_MAX = 4 };

struct rule_words {
    const char *name, *where, *text; /* where: the rule of transactions.md it is part of */
};

struct world {
    const char *name, *about;
    bool live;       /* small enough to also check that everything comes to rest */
    bool quick;      /* part of `check` */
    uint32_t states; /* reachable with all rules on, as last counted; 0: not compared */
};

/* A bug made by taking rules away: one, or one together with those that would mask it. */
struct planted {
    const char *world, *off[OFF_MAX];
    int expected; /* violation */
    bool slow;    /* not part of `check` */
};

struct protocol {
    const char *program;
    const struct rule_words *rules;
    int n_rules, n_worlds, n_planted;
    const char *const *violations; /* their names; 0 is none */
    int stuck;                     /* the violation of a state from which nothing leads to rest */
    const struct planted *planted;
    struct world (*world)(int i);
    /* Searches world i without the rules whose `on` is false. */
    void (*search)(int i, const bool *on, uint64_t states_max, bool live,
                   struct search_result *result);
};

/* The whole program; the exit status says whether everything was as expected. */
int explorer_main(const struct protocol *protocol, int argc, char **argv);

#endif
