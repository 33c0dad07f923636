/* spread_explorer.c: the model checker for moves of staged tablets (ranges.md, N15).
 *
 * One tablet moves among three groups at any time. A job writes it in two rounds, seals the groups
 * that it knows, commits in those, and closes all groups. It can be canceled before the commit, and
 * a write of the first round can arrive again at any time.
 */
#include "tests/model/explorer.h"

enum { GROUPS = 3, ALL = (1 << GROUPS) - 1, MOVES_MAX = 3, LAST_ROUND = 2 };

enum rule { OWNER, FENCE, PIN, TRANSIT, REPEAT, KEEP, CLOSED, RULES };
static const struct rule_words rules[RULES] = {
    {"owner", "N15", "a group applies only the writes to its own keys"},
    {"fence", "N15", "the target inherits the job's fence"},
    {"pin", "N15", "sealed tablets do not leave"},
    {"transit", "N15", "a seal is repeated while a tablet is in transit"},
    {"repeat", "N15", "the job also seals the groups that it learns of meanwhile"},
    {"keep", "N15", "a group with an outgoing move postpones the close"},
    {"closed", "N15", "the target drops the tablets of a closed job"},
};

enum violation { NONE, LOST, NO_FILES, LEAKED, STUCK };
static const char *const violations[] = {"none", "the committed table lacks the last round",
                                         "the target finds no files", "staged tablets remain",
                                         "stuck"};

enum phase { WRITES_FIRST = 1, WRITES_LAST, SEALS, CLOSES };

struct state {
    uint8_t violation;
    uint8_t phase, has_committed, move_count;
    uint8_t known, told;                     /* The job's sets of groups. */
    uint8_t owners, staged, sealed, closed;  /* Sets of groups. */
    uint8_t row[GROUPS], fence[GROUPS];      /* Rounds. */
    uint8_t members[GROUPS];                 /* The groups that each one knows. */
    uint8_t target[GROUPS], adopted[GROUPS]; /* Each outgoing move, with 1 + its target. */
    uint8_t released_fence[GROUPS];
};

static void take(struct taker *taker, struct state next, const char *words, int group)
{
    bool is_quiet = !next.target[0] && !next.target[1] && !next.target[2];
    bool has_row = false;
    for (int g = 0; g < GROUPS; g++)
        has_row |= next.owners & 1 << g && next.row[g] == LAST_ROUND;

    if (next.closed == ALL && is_quiet && next.staged)
        next.violation = LEAKED;
    else if (next.closed == ALL && is_quiet && next.has_committed && !has_row)
        next.violation = LOST;
    taker_step(taker, &next, "%s (group %d)", words, group);
}

static void drop_staged(struct state *s, int g)
{
    if (s->staged & 1 << g)
        s->row[g] = 0;
    s->staged &= ~(1 << g);
}

static void move_tablet(const bool *on, const struct state *s, int g, struct taker *taker)
{
    struct state next = *s;
    int to = s->target[g] - 1;
    if (s->adopted[g]) {
        next.members[g] |= 1 << to;
        next.target[g] = next.adopted[g] = next.released_fence[g] = 0;
        take(taker, next, "the source confirms", g);
    } else if (s->target[g] && !s->target[to]) {
        next.violation = s->closed & 1 << g ? NO_FILES : NONE;
        next.adopted[g] = true;
        next.owners = 1 << to;
        next.staged |= 1 << to;
        next.row[to] = s->row[g];
        if (on[FENCE] && s->fence[to] < s->released_fence[g])
            next.fence[to] = s->released_fence[g];
        if (on[CLOSED] && s->closed & 1 << to)
            drop_staged(&next, to);
        take(taker, next, "the target adopts", to);
    }

    bool may_leave = s->owners & s->staged & ~s->closed & ~(on[PIN] ? s->sealed : 0) & 1 << g;
    for (int step = 1; may_leave && s->move_count < MOVES_MAX && step < GROUPS; step++) {
        next = *s;
        next.move_count++;
        next.owners = 0;
        next.target[g] = 1 + (g + step) % GROUPS;
        next.released_fence[g] = s->fence[g];
        take(taker, next, "the source releases", g);
    }
}

static bool apply_write(const bool *on, struct state *s, int g, uint8_t round)
{
    if (!(s->staged & 1 << g) || round < s->fence[g])
        return false;
    s->fence[g] = round;
    if (on[OWNER] && !(s->owners & 1 << g))
        return false;
    s->row[g] = round;
    return true;
}

static void run_job(const bool *on, const struct state *s, int g, struct taker *taker)
{
    struct state next = *s;
    if (s->phase < SEALS && s->known & 1 << g) {
        next.known |= s->members[g];
        next.phase += apply_write(on, &next, g, s->phase);
        take(taker, next, "the job writes", g);
    } else if (s->phase == SEALS && s->known & ~s->told & 1 << g) {
        next.sealed |= 1 << g;
        next.known |= on[REPEAT] ? s->members[g] : 0;
        next.told |= on[TRANSIT] && s->target[g] ? 0 : 1 << g;
        take(taker, next, "the job seals", g);
    } else if (s->phase == CLOSES && !(s->closed & 1 << g) && !(on[KEEP] && s->target[g])) {
        next.closed |= 1 << g;
        drop_staged(&next, g);
        take(taker, next, "the job closes", g);
    }

    next = *s;
    if (apply_write(on, &next, g, WRITES_FIRST))
        take(taker, next, "a write of the first round arrives", g);
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    if (!s->phase) {
        struct state first = {.phase = WRITES_FIRST, .known = 1, .owners = 1, .staged = 1};
        take(taker, first, "the job creates the table", 0);
        return;
    }
    for (int g = 0; g < GROUPS; g++) {
        move_tablet(model, s, g, taker);
        run_job(model, s, g, taker);
    }

    struct state next = *s;
    next.phase = CLOSES;
    next.known = next.told = 0;
    if (s->phase < CLOSES)
        take(taker, next, "the job is canceled", 0);

    next.has_committed = true;
    next.staged &= ~s->known;
    if (s->phase == SEALS && s->told == s->known)
        take(taker, next, "the job commits", 0);
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->closed == ALL;
}

static struct world world_at(int i)
{
    return (struct world){"three", "a staged tablet moves among three groups", true, true, 25112};
}

static const struct planted planted[] = {
    {"three", {"owner"}, LOST},   {"three", {"fence"}, LOST},  {"three", {"pin"}, LOST},
    {"three", {"transit"}, LOST}, {"three", {"repeat"}, LOST}, {"three", {"keep"}, NO_FILES},
    {"three", {"closed"}, LEAKED}};

const struct protocol protocol = PROTOCOL("spread_explorer", 1, NULL, NULL);
