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

#define COUNT(array) ((int)(sizeof(array) / sizeof *(array)))

enum { OFF_MAX = 4 };

struct rule_words {
    /* `where` is the rule's number in the design document, such as transactions.md. */
    const char *name, *where, *text;
};

struct world {
    const char *name, *about;
    /* Whether the scenario is small enough to also check that every state can reach a terminal
     * state (liveness). */
    bool live;
    bool quick; /* Whether the quick `check` command runs the scenario. */
    /* The expected number of reachable states with all rules enabled, or 0 to skip that check. */
    uint32_t states;
};

/* An injected bug. It disables one protocol rule, and any other rules that would mask that rule's
 * absence. */
struct planted {
    const char *world, *off[OFF_MAX];
    int expected; /* The violation that the search must find. */
    bool slow;    /* If true, the quick `check` command skips this injected bug. */
};

struct protocol {
    const char *program;
    const struct rule_words *rules;
    int n_rules, n_planted;
    /* Points to the number of scenarios, which another file may define. */
    const int *n_worlds;
    const char *const *violations; /* The name of each violation. Index 0 means no violation. */
    int stuck; /* The violation to report for a state that cannot reach a terminal state. */
    const struct planted *planted;
    struct world (*world)(int i);
    struct machine machine;
    /* Returns the model for scenario i, with each protocol rule r disabled for which on[r] is
     * false. The model is valid until the next call. If this member is NULL, `on` itself is the
     * model. */
    const void *(*make_model)(int i, const bool *on);
    /* Implements the optional `sweep` command, which checks generated scenarios, and returns the
     * exit status. */
    int (*sweep)(const char *only);
};

/* Initializes a struct protocol from the names that a single-file model defines: struct state,
 * rules, violations, STUCK, planted, world_at, make_moves and is_at_rest. The last two arguments
 * may be NULL. */
#define PROTOCOL(name, world_count, start, model_maker)                                            \
    {.program = (name),                                                                            \
     .rules = rules,                                                                               \
     .n_rules = COUNT(rules),                                                                      \
     .n_planted = COUNT(planted),                                                                  \
     .n_worlds = &(const int){world_count},                                                        \
     .violations = violations,                                                                     \
     .stuck = STUCK,                                                                               \
     .planted = planted,                                                                           \
     .world = world_at,                                                                            \
     .machine = MACHINE(struct state, start, make_moves, is_at_rest),                              \
     .make_model = (model_maker)}

/* Each model checker defines this variable, and main() in explorer.c checks it. The exit status is
 * 0 if every result was as expected. */
extern const struct protocol protocol;

#endif
