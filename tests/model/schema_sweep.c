/* schema_sweep.c: generated scenarios for the schema change model. Each pair of transaction scripts
 * (`plans`) runs together with a writer or a reader, under each kind of fault. */
#include <stdio.h>
#include <string.h>

#include "tests/model/schema_model.h"

enum { STATES_MAX = 700000, PLANS = 13, PLANS_WITH_LOCKS = 10, FAULTS = 5 };

/* Transaction scripts in the notation of struct plan. The first PLANS_WITH_LOCKS of them take a
 * strong table lock. The others are only paired with one of those. */
static const char *const plans[PLANS] = {
    "L8A0",   "L5I0", "L8w0",     "L5I0L8A0", "r0L8A0", "w0L5I0", "L8A0w0",
    "L7r0w1", "L5w1", "L4O0L8A0", "w0r1w1",   "r0e0",   "s0r1q0",
};
static const char *const faults[FAULTS] = {"restart", "cut", "leader", "give-up", "late message"};

struct sum {
    int worlds, cut_short, bad;
    uint64_t states;
};

static void search_world(struct sum *sum, const char *one, const char *two, const char *third,
                         int fault)
{
    static struct search_result r;
    struct scenario s = {.plan = {{one, 0}, {two, 1}, {third, 1}},
                         .restarts = fault == 0,
                         .cuts = fault == 1,
                         .changes = fault == 2,
                         .quits = fault == 3,
                         .late = fault == 4};
    schema_search(&s, STATES_MAX, true, &r);
    sum->worlds++;
    sum->states += r.states;
    if (!r.violation && !r.stuck) {
        sum->cut_short += !r.complete;
        return;
    }
    sum->bad++;
    printf("%s, %s, %s; %s: %s\n", one, two, third, faults[fault],
           schema_violations[r.stuck ? STUCK : r.violation]);
    for (int i = 0; i < r.steps; i++)
        printf("  %2d. %s\n", i + 1, r.trace[i]);
}

int schema_sweep(const char *only)
{
    static const char *const thirds[] = {"w0", "r1e0"};
    struct sum sum = {0};
    for (int one = 0; one < PLANS_WITH_LOCKS; one++) {
        if (only && strcmp(only, plans[one]) != 0)
            continue;
        for (int two = one; two < PLANS; two++)
            for (int i = 0; i < 2 * FAULTS; i++)
                search_world(&sum, plans[one], plans[two], thirds[i % 2], i / 2);
        printf("%s: %d worlds so far, %llu states, %d cut short, %d bad\n", plans[one], sum.worlds,
               (unsigned long long)sum.states, sum.cut_short, sum.bad);
    }
    return sum.worlds == 0 || sum.bad;
}
