/* hold_explorer.c: the model checker for the holds of jobs on one table (resharding.md, T15).
 *
 * Two jobs set, move and lose their holds in any order, which covers late and repeated log entries.
 * The group's threshold rises regardless of them, and the group can be recovered with a loss of
 * writes. The group serves every read at or above the table's threshold.
 */
#include "tests/model/explorer.h"

enum { JOBS = 2, TIME_MAX = 4 };

enum rule { CLAMP, LOWEST, HORIZON, RECOVERY, RULES };
static const struct rule_words rules[RULES] = {
    {"clamp", "T15", "a hold is never set below the table's threshold"},
    {"lowest", "T15", "the table's threshold is at most each of its holds"},
    {"horizon", "T15", "compaction uses the table's threshold, not the group's"},
    {"recovery", "T15", "the recovery of a group voids its holds"},
};

enum violation { NONE, COLLECTED, LOST, REFUSED, STUCK };
static const char *const violations[] = {"none", "a read is served without its row versions",
                                         "a snapshot continues after it has seen lost writes",
                                         "a read is refused despite a hold", "stuck"};

struct state {
    uint8_t violation;
    uint8_t threshold, collected, recovered_at;
    uint8_t holds[JOBS]; /* 0 stands for no hold. */
};

static uint8_t find_table_threshold(const bool *on, const struct state *s)
{
    uint8_t threshold = s->threshold;
    for (int job = 0; job < (on[LOWEST] ? JOBS : 1); job++)
        if (s->holds[job] && s->holds[job] < threshold)
            threshold = s->holds[job];
    return threshold;
}

static void take(const bool *on, struct taker *taker, struct state next, const char *words, int ts)
{
    uint8_t oldest = find_table_threshold(on, &next);
    if (oldest < next.collected)
        next.violation = COLLECTED;
    else if (oldest < next.recovered_at)
        next.violation = LOST;
    for (int job = 0; job < JOBS; job++)
        if (next.holds[job] && next.holds[job] < oldest)
            next.violation = REFUSED;
    taker_step(taker, &next, "%s (time %d)", words, ts);
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const bool *on = model;
    const struct state *s = from;
    uint8_t oldest = find_table_threshold(on, s);
    struct state next = *s;
    next.collected = on[HORIZON] ? oldest : s->threshold;
    take(on, taker, next, "compaction removes older versions", next.collected);
    for (int job = 0; job < JOBS; job++) {
        for (int ts = 0; ts <= TIME_MAX; ts++) {
            next = *s;
            next.holds[job] = (uint8_t)(on[CLAMP] && ts && ts < oldest ? oldest : ts);
            take(on, taker, next, ts ? "a hold is set" : "a hold is released or expires", ts);
        }
    }
    if (s->threshold == TIME_MAX)
        return;
    next = *s;
    next.threshold++;
    take(on, taker, next, "the group's threshold rises", next.threshold);
    next.recovered_at = next.threshold;
    for (int job = 0; on[RECOVERY] && job < JOBS; job++)
        next.holds[job] = 0;
    take(on, taker, next, "the group is recovered", next.threshold);
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->collected == TIME_MAX;
}

static struct world world_at(int i)
{
    return (struct world){"two-jobs", "two jobs hold one table", true, true, 827};
}

static const struct planted planted[] = {{"two-jobs", {"clamp"}, LOST},
                                         {"two-jobs", {"lowest"}, REFUSED},
                                         {"two-jobs", {"horizon"}, COLLECTED},
                                         {"two-jobs", {"recovery"}, LOST}};

const struct protocol protocol = PROTOCOL("hold_explorer", 1, NULL, NULL);
