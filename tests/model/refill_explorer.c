/* refill_explorer.c: the model checker for refilling a replica (resharding.md, P6 and P8 to P10).
 *
 * One node sends a snapshot with one file to a follower. The node can be elected again, can give up
 * its log, and can be asked by Raft for a snapshot that it is already sending. The follower can
 * compact the installed file at any time. No transfer may break another one, the file is sent again
 * only if the follower has deleted it, and the follower must catch up.
 */
#include "tests/model/explorer.h"

enum { TRANSFERS = 3, TERMS = 3 };

enum rule { SINGLE, OWN, REUSE, PIN, RULES };
static const struct rule_words rules[RULES] = {
    {"single", "P10", "a leader runs one transfer for a follower in a term"},
    {"own", "P6", "a leader adopts its own earlier transfer even without the log"},
    {"reuse", "P8", "an installed file is not sent again"},
    {"pin", "P8", "a reused file stays on disk until the transfer ends"},
};

enum violation { NONE, RESTARTED, RESENT, LOST, STUCK };
static const char *const violations[] = {"none", "a running transfer was started again",
                                         "a file was sent that the follower has",
                                         "a deleted file was installed", "stuck"};

enum phase { UNUSED, OPENING, SENDING, REUSING, ADOPTING, ENDED };

struct transfer {
    uint8_t phase, term;
};

struct state {
    uint8_t violation;
    uint8_t term;
    bool is_requested; /* Raft waits for the outcome of a snapshot. */
    bool has_log;      /* The log continues from the newest snapshot. */
    bool is_installed; /* The follower has installed the newest snapshot. */
    bool is_named;     /* A tablet of the follower has the file. */
    bool is_caught_up;
    struct transfer transfers[TRANSFERS];
};

static bool has_phase(const struct state *s, enum phase phase)
{
    for (int i = 0; i < TRANSFERS; i++)
        if (s->transfers[i].phase == phase)
            return true;
    return false;
}

static bool is_running(const struct state *s)
{
    return has_phase(s, SENDING) || has_phase(s, REUSING);
}

/* Returns the newest term of a transfer whose phase is in the given range, or -1. */
static int find_term(const struct state *s, enum phase first, enum phase last)
{
    int term = -1;
    for (const struct transfer *t = s->transfers; t < s->transfers + TRANSFERS; t++)
        if (t->phase >= first && t->phase <= last && t->term > term)
            term = t->term;
    return term;
}

static void request(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.is_requested = true;
    if (on[SINGLE] && find_term(s, OPENING, ENDED) == s->term) {
        taker_step(taker, &next, "Raft's request joins the running transfer");
        return;
    }

    for (int i = 0; i < TRANSFERS; i++) {
        if (s->transfers[i].phase != UNUSED)
            continue;
        next.transfers[i] = (struct transfer){OPENING, s->term};
        taker_step(taker, &next, "Raft's request starts transfer %d", i);
        return;
    }
}

static enum phase open_transfer(const bool *on, struct state *s, int term)
{
    if (term != s->term)
        return ENDED;

    if (is_running(s)) {
        bool may_adopt = find_term(s, SENDING, REUSING) < term && (s->has_log || on[OWN]);
        s->violation = may_adopt ? NONE : RESTARTED;
        return ADOPTING;
    }

    s->has_log = true;
    s->is_installed = false;
    s->violation = s->is_named && !on[REUSE] ? RESENT : NONE;
    return s->is_named ? REUSING : SENDING;
}

static void move_transfer(const bool *on, const struct state *s, int i, struct taker *taker)
{
    struct state next = *s;
    struct transfer *t = &next.transfers[i];
    if (t->phase == OPENING) {
        t->phase = (uint8_t)open_transfer(on, &next, t->term);
        taker_step(taker, &next, "transfer %d opens", i);
    } else if (t->phase == ENDED) {
        next.is_requested &= t->term != s->term;
        *t = (struct transfer){0};
        taker_step(taker, &next, "transfer %d reports", i);
    } else if (t->phase != UNUSED) {
        t->phase = ENDED;
        bool is_adopting = s->transfers[i].phase == ADOPTING;
        if (!is_adopting || !is_running(s))
            taker_step(taker, &next, "transfer %d ends without an installation", i);
        if (is_adopting || find_term(s, SENDING, ADOPTING) != s->term)
            return;

        bool is_deleted = s->transfers[i].phase == REUSING && !s->is_named && !on[PIN];
        next.violation = is_deleted ? LOST : NONE;
        next.is_installed = next.is_named = true;
        taker_step(taker, &next, "transfer %d is installed", i);
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    if (s->is_caught_up)
        return;

    for (int i = 0; i < TRANSFERS; i++)
        move_transfer(model, s, i, taker);

    struct state next = *s;
    next.is_caught_up = s->is_installed && s->has_log;
    if (next.is_caught_up)
        taker_step(taker, &next, "the follower catches up");
    else if (!s->is_requested)
        request(model, s, taker);

    next = *s;
    next.has_log = false;
    taker_step(taker, &next, "the leader gives up its log");

    next = *s;
    next.is_named = false;
    taker_step(taker, &next, "the follower compacts the file");

    next = *s;
    next.is_requested = false;
    taker_step(taker, &next, "Raft probes the follower again");
    if (++next.term < TERMS)
        taker_step(taker, &next, "the leader is elected again");
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->is_caught_up;
}

static struct world world_at(int i)
{
    return (struct world){"refill", "one node refills a follower over three terms", true, true,
                          1928};
}

static const struct planted planted[] = {{"refill", {"single"}, RESTARTED},
                                         {"refill", {"own"}, RESTARTED},
                                         {"refill", {"reuse"}, RESENT},
                                         {"refill", {"pin"}, LOST}};

const struct protocol protocol = PROTOCOL("refill_explorer", 1, NULL, NULL);
