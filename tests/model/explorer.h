/* explorer.h: the command-line driver that all model checkers share.
 *
 * A protocol defines rules and small scenarios (`struct world`). With all rules enabled, a search
 * of each scenario must find no violation. The checker is itself tested with injected bugs, each of
 * which disables rules and must cause a known violation in a named scenario. `check` runs the quick
 * scenarios and bugs as part of every test run. `all` runs all of them.
 */
#ifndef CAIRN_TESTS_MODEL_EXPLORER_H
#define CAIRN_TESTS_MODEL_EXPLORER_H

#include "tests/model/search.h"

enum { OFF_MAX = 4 };

struct rule_words {
    /* `where` is the rule's number in the design document, such as transactions.md. */
    const char *name, *where, *text;
};

struct world {
    const char *name, *about;
    bool live;  /* Whether the scenario is small enough for a liveness check. */
    bool quick; /* Whether `check` runs the scenario. */
    /* The expected number of reachable states with all rules enabled, or 0 to skip that check. */
    uint32_t states;
};

/* An injected bug. It disables one rule, and any other rules that would mask its absence. */
struct planted {
    const char *world, *off[OFF_MAX];
    int expected; /* The violation that the search must find. */
    bool slow;    /* If true, `check` skips this bug. */
};

struct protocol {
    const char *program;
    const struct rule_words *rules;
    int n_rules, n_worlds, n_planted;
    const char *const *violations; /* The name of each violation. Index 0 means no violation. */
    int stuck; /* The violation to report for a state that cannot reach a terminal state. */
    const struct planted *planted;
    struct world (*world)(int i);
    /* Searches scenario i, with each rule r disabled for which on[r] is false. */
    void (*search)(int i, const bool *on, uint64_t states_max, bool live,
                   struct search_result *result);
};

/* Parses the command line and runs the requested checks. Returns the exit status, which is 0 if
 * every result was as expected. */
int explorer_main(const struct protocol *protocol, int argc, char **argv);

#endif
