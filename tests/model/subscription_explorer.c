/* subscription_explorer.c: the model checker for the initial copy and the fencing of subscriptions
 * (subscriptions.md).
 *
 * The publisher's transaction n changes both tables, and a table on the subscriber is the number of
 * transactions that it has. Table 0 is ready at the start, and a refresh adds table 1. A worker
 * that has been replaced keeps running. The slot does not exclude it, because it can connect
 * again. */
#include "tests/model/explorer.h"

enum { WORKERS = 2, TABLES = 2, COMMITS = 3 };
enum table_state { ABSENT, PENDING, COPIED, READY };

enum rule { FENCE, COMMIT_FIRST, SKIP, HOLD, REWIND, RAISE, RULES };
static const struct rule_words rules[RULES] = {
    {"fence", "U1", "only the worker of the current epoch commits"},
    {"commit_first", "U2", "a position is confirmed only after it has committed"},
    {"skip", "U3", "a table skips the transactions before its position"},
    {"hold", "U4", "a worker with pending tables confirms nothing new"},
    {"rewind", "U5", "a claim moves the position back to the oldest copy"},
    {"raise", "U5", "the tables that were ready keep the former position"},
};

enum violation { NONE, REPEATED, LOST, STUCK };
static const char *const violations[] = {"none", "a change is applied twice", "a change is lost",
                                         "stuck"};

struct stored {
    uint8_t position, state[TABLES], lsn[TABLES];
};

struct worker {
    bool is_running, is_current, has_snapshot;
    uint8_t snapshot, start;
    struct stored known;
};

struct state {
    uint8_t violation, published, confirmed, rows[TABLES];
    struct stored stored;
    struct worker workers[WORKERS];
};

static void start(const void *model, void *state)
{
    ((struct state *)state)->stored.state[0] = READY;
}

static uint8_t max_of(uint8_t a, uint8_t b)
{
    return a > b ? a : b;
}

static void raise_epoch(struct state *s)
{
    for (int i = 0; i < WORKERS; i++)
        s->workers[i].is_current = false;
}

static void claim(const bool *on, struct state s, int i, struct taker *taker)
{
    struct stored *d = &s.stored;
    if (d->state[1] == COPIED) {
        d->state[1] = READY;
        if (on[RAISE])
            d->lsn[0] = max_of(d->lsn[0], d->position);
        if (on[REWIND] && d->lsn[1] < d->position)
            d->position = d->lsn[1];
    }
    raise_epoch(&s);
    s.workers[i] = (struct worker){true, true, .start = d->position, .known = *d};
    taker_step(taker, &s, "worker %d claims the subscription", i);
}

static void apply(const bool *on, struct state s, int i, struct taker *taker)
{
    struct stored *known = &s.workers[i].known;
    uint8_t n = max_of(known->position, s.confirmed);
    if (n == s.published)
        return;
    for (int t = 0; t < TABLES; t++) {
        if (known->state[t] != READY || (on[SKIP] && n < known->lsn[t]))
            continue;
        if (s.rows[t] != n)
            s.violation = s.rows[t] > n ? REPEATED : LOST;
        s.rows[t]++;
    }
    s.stored.position = known->position = n + 1;
    taker_step(taker, &s, "worker %d applies transaction %d", i, n);
}

static void copy(struct state s, int i, struct taker *taker)
{
    struct worker *w = &s.workers[i];
    if (!w->has_snapshot) {
        w->has_snapshot = true;
        w->snapshot = s.published;
        taker_step(taker, &s, "worker %d takes a snapshot", i);
        return;
    }
    s.violation = s.stored.state[1] == PENDING ? NONE : REPEATED;
    s.stored.state[1] = w->known.state[1] = COPIED;
    s.stored.lsn[1] = s.rows[1] = w->snapshot;
    taker_step(taker, &s, "worker %d commits its copy", i);
}

static void confirm(const bool *on, struct state s, int i, struct taker *taker)
{
    const struct worker *w = &s.workers[i];
    bool is_held = on[HOLD] && (w->known.state[1] == PENDING || w->known.state[1] == COPIED);
    uint8_t lsn = w->known.position + (!on[COMMIT_FIRST] && w->known.position < s.published);
    s.confirmed = max_of(s.confirmed, is_held ? w->start : lsn);
    taker_step(taker, &s, "worker %d confirms", i);
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const bool *on = model;
    const struct state *s = from;
    struct state next = *s;
    if (next.published++ < COMMITS)
        taker_step(taker, &next, "the publisher commits");
    if (s->stored.state[1] == ABSENT) {
        next = *s;
        next.stored.state[1] = PENDING;
        raise_epoch(&next);
        taker_step(taker, &next, "a refresh adds a table");
    }
    for (int i = 0; i < WORKERS; i++) {
        const struct worker *w = &s->workers[i];
        claim(on, *s, i, taker);
        if (w->is_running)
            confirm(on, *s, i, taker);
        if (!w->is_running || (on[FENCE] && !w->is_current))
            continue;
        apply(on, *s, i, taker);
        if (w->known.state[1] == PENDING)
            copy(*s, i, taker);
    }
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return s->rows[0] == COMMITS && s->rows[1] == COMMITS && s->confirmed == COMMITS;
}

static struct world world_at(int i)
{
    return (struct world){"refresh", "two workers, three commits and a new table", true, true,
                          19708};
}

static const struct planted planted[] = {
    {"refresh", {"fence"}, REPEATED}, {"refresh", {"commit_first"}, LOST},
    {"refresh", {"skip"}, REPEATED},  {"refresh", {"hold"}, LOST},
    {"refresh", {"rewind"}, LOST},    {"refresh", {"raise"}, REPEATED}};

const struct protocol protocol = PROTOCOL("subscription_explorer", 1, start, NULL);
