/* release_explorer.c: the model checker for row locks that end at the decision (transactions.md,
 * L7 and C9).
 *
 * The first transaction is prepared in the group and has committed. It sets a counter to 1. Its
 * notice may be lost or late, and its gateway confirms the resolve at any time. A second
 * transaction increments the counter. The two replicas take turns as leader, and any prefix of the
 * unapplied entries survives that. A repair replaces the leader's tablet with the other replica's.
 *
 * txn_explorer checks how the outcome is decided. It also ends the locks before the resolve is
 * applied.
 */
#include <string.h>

#include "tests/model/explorer.h"

enum { CHANGES_MAX = 2, LOG_MAX = 4 };

enum rule { WRITTEN_AHEAD, QUEUE_FIRST, HOLDS_CLOSING, CONFIRMS_APPLIED, REPAIR_WAITS, RULES };
static const struct rule_words rules[RULES] = {
    {"written-ahead", "L7", "the leader stores the rows before it releases their locks"},
    {"queue-first", "C9", "queued resolves precede every later entry"},
    {"holds-closing", "L7", "closed timestamps stay below a commit until its resolve is applied"},
    {"confirms-applied", "C9", "only an applied resolve is confirmed without an entry"},
    {"repair-waits", "L7", "a repair waits for the resolves of rows that were written ahead"},
};

enum violation { NONE, LOST_UPDATE, OVERTAKEN, STALE_FOLLOWER, FORGOTTEN, STUCK };
static const char *const violations[] = {"none",
                                         "a writer has missed a committed row",
                                         "a row is written while its predecessor is prepared",
                                         "a follower lacks a row below its closed timestamp",
                                         "the outcome is forgotten while a row is prepared",
                                         "stuck"};

/* The parts of a log entry, which are applied in this order. */
enum { RESOLVES = 1, CONFIRMS = 2, INCREMENTS = 4 };
enum progress { NOT_SENT, LOCKED, PROPOSED, DONE };

struct state {
    uint8_t is_resolved; /* This is the replicated state. */
    uint8_t log[LOG_MAX], log_count;
    uint8_t leader, change_count;
    uint8_t has_row[2];             /* Whether each replica's tablet has the first row. */
    uint8_t is_queued, has_outcome; /* These two are in the leader's memory. */
    uint8_t is_released;
    uint8_t confirmation, second; /* Each is an enum progress. */
    uint8_t violation;
};

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return s->confirmation == DONE && s->second == DONE;
}

static void propose(struct state *s, uint8_t entry, bool takes_queue)
{
    if (takes_queue && s->is_queued) {
        entry |= RESOLVES;
        s->is_queued = false;
    }
    s->log[s->log_count++] = entry;
}

static void apply_first(struct state *s)
{
    uint8_t entry = s->log[0];
    memmove(s->log, s->log + 1, LOG_MAX - 1);
    s->log[--s->log_count] = 0;
    if (entry & (RESOLVES | CONFIRMS) && !s->is_resolved) {
        s->is_resolved = s->has_row[0] = s->has_row[1] = true;
        s->is_released = s->has_outcome = false;
    }
    if (entry & CONFIRMS)
        s->confirmation = DONE;
    if (entry & INCREMENTS) {
        s->second = DONE;
        s->violation = s->is_resolved ? NONE : OVERTAKEN;
    }
}

static void move_leader(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (!s->is_resolved && !s->has_outcome) {
        next.has_outcome = next.is_queued = true;
        taker->take(taker, &next, "the notice arrives, and the rows stay locked");
        next.is_released = true;
        next.has_row[s->leader] |= on[WRITTEN_AHEAD];
        taker->take(taker, &next, "the notice arrives, and the leader releases the rows");
    }
    next = *s;
    if (s->is_queued) {
        propose(&next, 0, true);
        taker->take(taker, &next, "the leader proposes its queue");
    }
    next = *s;
    if (s->log_count) {
        apply_first(&next);
        taker->take(taker, &next, "an entry is applied");
    }
    next = *s;
    if (s->is_resolved || (s->is_released && !on[HOLDS_CLOSING])) {
        next.violation = s->has_row[!s->leader] ? NONE : STALE_FOLLOWER;
        taker->take(taker, &next, "the follower reads at a closed timestamp above the commit");
    }
    next = *s;
    if (!s->is_released || !on[REPAIR_WAITS]) {
        next.has_row[s->leader] = s->has_row[!s->leader];
        taker->take(taker, &next, "a repair replaces the leader's tablet");
    }
}

static void move_gateways(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (!s->confirmation && (s->is_resolved || (s->has_outcome && !on[CONFIRMS_APPLIED]))) {
        next.confirmation = DONE;
        taker->take(taker, &next, "the leader confirms the resolve without an entry");
    } else if (!s->confirmation) {
        next.confirmation = PROPOSED;
        propose(&next, CONFIRMS, true);
        taker->take(taker, &next, "the leader proposes the gateway's resolve");
    }
    next = *s;
    if (!s->second && (s->is_resolved || s->is_released)) {
        next.second = LOCKED;
        next.violation = s->has_row[s->leader] ? NONE : LOST_UPDATE;
        taker->take(taker, &next, "the second transaction locks and reads the row");
    } else if (s->second == LOCKED) {
        next.second = PROPOSED;
        propose(&next, INCREMENTS, on[QUEUE_FIRST]);
        taker->take(taker, &next, "the second transaction commits");
    }
}

static void change_leader(const struct state *s, struct taker *taker)
{
    struct state next = {.is_resolved = s->is_resolved,
                         .leader = !s->leader,
                         .change_count = s->change_count + 1,
                         .has_row = {s->has_row[0], s->has_row[1]},
                         .confirmation = s->confirmation == DONE ? DONE : NOT_SENT,
                         .second = s->second == DONE ? DONE : NOT_SENT};
    if (s->confirmation == DONE && !s->is_resolved)
        next.violation = FORGOTTEN;
    taker->take(taker, &next, "the leader changes, and the unapplied entries are lost");
}

static void make_moves(const void *on, const void *from, struct taker *taker)
{
    const struct state *s = from;
    move_leader(on, s, taker);
    move_gateways(on, s, taker);
    if (s->change_count < CHANGES_MAX)
        change_leader(s, taker);
}

static struct world world_at(int i)
{
    return (struct world){"release", "two commits and two changes of leader", true, true, 221};
}

static const struct planted planted[] = {
    {"release", {"written-ahead"}, LOST_UPDATE},    {"release", {"queue-first"}, OVERTAKEN},
    {"release", {"holds-closing"}, STALE_FOLLOWER}, {"release", {"confirms-applied"}, FORGOTTEN},
    {"release", {"repair-waits"}, LOST_UPDATE},
};

const struct protocol protocol = PROTOCOL("release_explorer", 1, NULL, NULL);
