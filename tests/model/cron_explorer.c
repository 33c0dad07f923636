/* cron_explorer.c: a job of pg_cron starts at most once for each due time, and its runs do not
 * overlap (extensions/pg_cron/README.md).
 *
 * Two nodes both believe that they schedule, and each may see any due time on its clock. A node
 * reads the job's state, locks the job, claims the due time, runs the job, and records the end. The
 * outcome of a claim may be unknown. A node may crash at any step, or lose its lock, which ends its
 * session first (lock-leases.md). Either node may recover a run that it finds unfinished.
 */
#include "tests/model/explorer.h"

enum { NODES = 2, TIMES = 3 };

enum rule { COMPARE, FORWARD, KNOWN, LOCK, PROBE, RECOVER, RULES };
static const struct rule_words rules[RULES] = {
    {"compare", "S1", "a claim succeeds only if the state is still the one that was read"},
    {"forward", "S1", "only a time after the claimed one is due"},
    {"known", "S2", "a job starts only if its claim is known to have committed"},
    {"lock", "S3", "the job's session holds the job's lock from before the claim to the end"},
    {"probe", "S4", "a run is marked as failed only after its lock was found free"},
    {"recover", "S4", "a run that has lost its lock is marked as failed"},
};

enum violation { NONE, TWICE, OVERLAP, FALSE_FAILURE, STUCK };
static const char *const violations[] = {"none", "a job starts twice for one due time",
                                         "two runs overlap", "a live run is marked as failed",
                                         "a run stays unfinished forever"};

enum phase { IDLE, READ, LOCKED, CLAIMING, RUNNING, RECOVERING };

struct node {
    uint8_t phase, seen, due;
};

struct state {
    uint8_t claimed, unfinished; /* The stored state. A run is named by its due time. */
    uint8_t holder;              /* The node that has the lock, from 1. */
    uint8_t started;             /* A set of due times. */
    struct node nodes[NODES];
    uint8_t violation;
};

static void leave(struct state *s, int i)
{
    s->nodes[i] = (struct node){0};
    if (s->holder == i + 1)
        s->holder = 0;
}

static void start(struct state *s, int i)
{
    if (s->started >> s->nodes[i].due & 1)
        s->violation = TWICE;
    else if (s->nodes[!i].phase == RUNNING)
        s->violation = OVERLAP;
    s->started |= (uint8_t)(1 << s->nodes[i].due);
    s->nodes[i].phase = RUNNING;
}

static void move_idle(const bool *on, const struct state *s, int i, struct taker *taker)
{
    struct state next = *s;
    for (int due = on[FORWARD] ? s->claimed + 1 : 1; !s->unfinished && due <= TIMES; due++) {
        next.nodes[i] = (struct node){READ, s->claimed, (uint8_t)due};
        taker_step(taker, &next, "node %d finds time %d due", i, due);
    }
    if (s->unfinished && on[RECOVER] && (!s->holder || !on[PROBE])) {
        next.nodes[i] = (struct node){RECOVERING, .due = s->unfinished};
        taker_step(taker, &next, "node %d finds a run without a lock", i);
    }
}

static void move_claim(const bool *on, const struct state *s, int i, struct taker *taker)
{
    struct state next = *s;
    if (!on[KNOWN]) {
        start(&next, i);
        taker_step(taker, &next, "node %d starts although its claim is lost", i);
        next = *s;
    }
    if (s->unfinished || (on[COMPARE] && s->claimed != s->nodes[i].seen))
        return;
    next.claimed = next.unfinished = s->nodes[i].due;
    next.nodes[i].phase = CLAIMING;
    taker_step(taker, &next, "the claim of node %d commits", i);
}

static void move_node(const bool *on, const struct state *s, int i, struct taker *taker)
{
    const struct node *node = &s->nodes[i], *other = &s->nodes[!i];
    struct state next = *s;
    leave(&next, i);
    taker_step(taker, &next, "node %d crashes, loses its lock or gets no answer", i);
    next = *s;
    if (node->phase == READ && !s->holder) {
        next.holder = (uint8_t)(on[LOCK] ? i + 1 : 0);
        next.nodes[i].phase = LOCKED;
        taker_step(taker, &next, "node %d locks the job", i);
    } else if (node->phase == LOCKED) {
        move_claim(on, s, i, taker);
    } else if (node->phase == CLAIMING) {
        start(&next, i);
        taker_step(taker, &next, "node %d starts the job", i);
    } else if (node->phase >= RUNNING) {
        if (on[LOCK] && other->phase == RUNNING && other->due == node->due)
            next.violation = FALSE_FAILURE;
        if (s->unfinished == node->due)
            next.unfinished = 0;
        leave(&next, i);
        taker_step(taker, &next, "node %d records the end of run %d", i, node->due);
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    for (int i = 0; i < NODES; i++)
        (s->nodes[i].phase == IDLE ? move_idle : move_node)(model, s, i, taker);
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return s->claimed == TIMES && !s->unfinished;
}

static struct world world_at(int i)
{
    return (struct world){"two", "two schedulers with any clocks", true, true, 1758};
}

static const struct planted planted[] = {
    {"two", {"compare"}, TWICE}, {"two", {"forward"}, TWICE},       {"two", {"known"}, TWICE},
    {"two", {"lock"}, OVERLAP},  {"two", {"probe"}, FALSE_FAILURE}, {"two", {"recover"}, STUCK},
};

const struct protocol protocol = PROTOCOL("cron_explorer", 1, NULL, NULL);
