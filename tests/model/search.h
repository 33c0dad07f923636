/* search.h: breadth-first search of all reachable states of a state machine.
 *
 * A machine provides an initial state and the successors of each state. Examples are the commit
 * protocol (txn_model.h) and schema changes (schema_model.h). States are compared as plain bytes,
 * so equal states must have identical representations.
 *
 * Visited states are stored as 64-bit hashes. A collision would hide a state, and has a probability
 * of about 3e-6 at 10 million states. Only the current and the next level keep full states. Each
 * state records its parent and the number of the step that produced it, so the trace to a violation
 * can be rebuilt by replaying. Breadth-first order makes it a shortest trace.
 *
 * With `live`, the search also stores the transitions and checks liveness. After a complete search
 * without violations, it verifies by backward reachability that every state can reach a terminal
 * state.
 *
 * The search needs about 30 bytes per state, and 8 bytes per transition with `live`. It runs in the
 * caller's thread, and exits with a message if memory runs out.
 */
#ifndef CAIRN_TESTS_MODEL_SEARCH_H
#define CAIRN_TESTS_MODEL_SEARCH_H

#include <stddef.h>
#include <stdint.h>

enum { STEPS_MAX = 200, TEXT_MAX = 160, STATE_MAX = 1024 };

/* The callback that receives each successor of a state. A machine must always emit successors in
 * the same order. `what` describes the step, and may be "" unless `describe` is set. */
struct taker {
    bool describe;
    void (*take)(struct taker *taker, const void *next, const char *what);
};

/* Passes a successor to `taker`. The description is formatted only if the taker wants it. */
void taker_step(struct taker *taker, const void *next, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

struct machine {
    size_t state_size; /* at most STATE_MAX */
    /* Completes the initial state, which starts as all zeros. May be NULL. */
    void (*start)(const void *model, void *state);
    void (*moves)(const void *model, const void *from, struct taker *taker);
    /* Returns true for a terminal state, in which no work or cleanup remains. */
    bool (*is_at_rest)(const void *model, const void *state);
    size_t violation_offset; /* The offset of the state's violation byte, which is 0 if none. */
};

/* Initializes a struct machine whose states have type `type`, with a uint8_t member `violation`. */
#define MACHINE(type, start, moves, is_at_rest)                                                    \
    {sizeof(type), start, moves, is_at_rest, offsetof(type, violation)}

struct search_result {
    uint64_t states, edges;
    int depth;
    bool complete;
    int violation;
    /* If liveness was checked (`live`), the number of states that cannot reach a terminal state. */
    uint64_t stuck;
    int steps;
    /* The steps that lead to the violation, or to the first state that cannot reach a terminal
     * state. */
    char trace[STEPS_MAX][TEXT_MAX];
};

/* Searches until all states are visited, a violation is found, or a level ends with more than
 * `states_max` states. `model` is passed to the callbacks of the machine. Stores the outcome in
 * `result`. */
void search_run(const struct machine *machine, const void *model, uint64_t states_max, bool live,
                struct search_result *result);

#endif
