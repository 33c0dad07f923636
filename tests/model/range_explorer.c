/* range_explorer.c: the model checker for moves of key ranges between groups (ranges.md, N1 to N7
 * and N10 to N12).
 *
 * One key moves among three groups. An ADOPT request stays in the network forever, so it can arrive
 * late and more than once, and a leader can change between any two steps. The gateway's directory
 * starts with the root group, and may learn from any leader at any time. Depending on the scenario,
 * the gateway reads the key while another one writes it, or changes the table's schema.
 *
 * No message carries a clock unless a rule says so. trim_explorer.c checks the files.
 */
#include "tests/model/explorer.h"

enum { GROUPS = 3, MOVES_MAX = 3, SKEW = 8 };

enum rule {
    EPOCH,
    PUBLISH,
    REFUSE,
    RESUME,
    ONCE,
    ONCE_FIRST,
    OVERLAP,
    ABOVE,
    LIMIT,
    NEWEST,
    DELAY,
    AGAIN,
    SOURCE_LEASE,
    TARGET_LEASE,
    NO_GRANT,
    LOCKED,
    IN_TRANSIT,
    MEMBERS,
    VERSION,
    RULES
};
static const struct rule_words rules[RULES] = {
    {"epoch", "N1", "a directory keeps the statement with the higher epoch"},
    {"publish", "N3", "a new leader enters its ranges into the node's directory"},
    {"refuse", "N4", "a group refuses the keys that it has released"},
    {"resume", "N6", "a new leader of the source completes the move"},
    {"once", "N7", "the target ignores a release index that it has adopted"},
    {"once-first", "N7", "the target acknowledges a duplicate even if it would refuse a new move"},
    {"overlap", "N9", "the target refuses keys of an outgoing move that it has not forgotten"},
    {"above", "N7", "the target commits above the timestamp of ADOPT"},
    {"limit", "N7", "that timestamp is above the reads of the source's earlier leaders"},
    {"newest", "N7", "ADOPT raises the target's snapshot floor"},
    {"delay", "N10", "the source delays snapshot requests between RELEASE and CONFIRM"},
    {"again", "N10", "a gateway that learns of a move during a snapshot request asks again"},
    {"source-lease", "N11", "RELEASE waits for the source's read leases"},
    {"target-lease", "N11", "ADOPT waits for the target's read leases"},
    {"no-grant", "N11", "no lease is granted while keys are in transit or arriving"},
    {"locked", "N12", "a strong table lock prevents RELEASE"},
    {"in-transit", "N12", "a strong table lock waits for CONFIRM"},
    {"members", "N12", "a transaction also locks the members that the responses name"},
    {"version", "N12", "ADOPT waits until the target has applied the source's schema version"},
};

enum violation {
    NONE,
    TWO_OWNERS,
    KEPT_TWICE,
    WENT_BACK,
    MISSED_COMMIT,
    CHANGED_READ,
    UNLOCKED,
    WRONG_SCHEMA,
    STUCK
};
static const char *const violations[] = {
    "none",
    "two groups serve the key",
    "a group serves a key whose frozen rows it still keeps",
    "a directory returns to an older statement",
    "a read misses an acknowledged commit",
    "a commit changes what a snapshot has read",
    "a schema change misses a member",
    "a tree has rows of a later schema version",
    "stuck",
};

enum work { WORK_NONE, WORK_READ, WORK_LEASED_READ, WORK_ALTER };

struct scenario {
    struct world world;
    enum work work;
    int groups, moves, leader_changes;
};

static const struct scenario scenarios[] = {
    {{"moves", "three moves and two changes of leader", true, true, 908}, WORK_NONE, 3, 3, 2},
    {{"reads", "a read and a write during two moves", true, true, 23036}, WORK_READ, 3, 2, 1},
    {{"leases", "a leased read during a move and its reverse", true, true, 11714},
     WORK_LEASED_READ,
     2,
     2,
     1},
    {{"locks", "a schema change during three moves", true, true, 5162}, WORK_ALTER, 3, 3, 1},
};

struct model {
    const bool *on;
    const struct scenario *scenario;
};

struct directory {
    uint8_t owner, epoch;
    uint8_t members; /* One bit for each group. */
};

/* Moves are numbered from 1. The number serves as the release index and as the new epoch. */
struct move {
    uint8_t source, target, row_ts, version;
    uint8_t ts; /* It is 0 until ADOPT is sent. */
};

struct group {
    /* These survive a change of leader. */
    struct directory map;
    uint8_t outgoing, is_confirmed, adopted[GROUPS];
    uint8_t row_ts, logged_ts, read_limit, version, is_locked;
    uint8_t lease_ts; /* The closed timestamp of the gateway's lease, or 0. */

    struct directory published;
    uint8_t clock, floor, arriving, mover;
};

enum mover { MOVER_IDLE, MOVER_STARTED, MOVER_SENT, MOVER_ANSWERED };
enum phase { PHASE_IDLE, PHASE_ROUTED, PHASE_HAS_SNAPSHOT, PHASE_DONE };

struct state {
    struct group groups[GROUPS];
    struct move moves[MOVES_MAX + 1];
    uint8_t move_count, leader_changes, commit_ts;
    struct directory known, routed;
    uint8_t phase, required_ts, snapshot_ts;
    uint8_t violation;
};

static uint8_t larger(uint8_t a, uint8_t b)
{
    return a > b ? a : b;
}

static bool is_in_transit(const struct group *group)
{
    return group->outgoing && !group->is_confirmed;
}

static bool serves(const struct model *m, const struct state *s, int g)
{
    return s->groups[g].map.owner == g && !(m->on[REFUSE] && is_in_transit(&s->groups[g]));
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct model *m = model;
    const struct state *s = state;
    for (int g = 0; g < GROUPS; g++)
        if (s->groups[g].outgoing || s->groups[g].is_locked)
            return false;
    return m->scenario->work == WORK_NONE || s->phase == PHASE_DONE;
}

static void learn(const struct model *m, struct state *s, int g)
{
    const struct directory *news = &s->groups[g].published;
    s->known.members |= news->members;
    if (m->on[EPOCH] && news->epoch <= s->known.epoch)
        return;
    if (news->epoch < s->known.epoch)
        s->violation = WENT_BACK;
    s->known.owner = news->owner;
    s->known.epoch = news->epoch;
}

static void record_move(struct group *group, uint8_t target, uint8_t number)
{
    group->map = (struct directory){target, number, (uint8_t)(group->map.members | 1 << target)};
    group->published = group->map;
}

static void move_release(const struct model *m, const struct state *s, uint8_t g,
                         struct taker *taker)
{
    const struct group *source = &s->groups[g];
    bool is_held =
        (m->on[LOCKED] && source->is_locked) || (m->on[SOURCE_LEASE] && source->lease_ts);
    if (!serves(m, s, g) || source->outgoing || is_held || s->move_count == m->scenario->moves)
        return;

    /* The groups other than the root are alike, so the first move needs only one target. */
    uint8_t targets = s->move_count ? m->scenario->groups : 2;
    for (uint8_t target = 0; target < targets; target++) {
        struct state next = *s;
        next.groups[g].outgoing = ++next.move_count;
        next.groups[g].mover = MOVER_STARTED;
        next.moves[next.move_count] = (struct move){g, target, source->row_ts, source->version, 0};
        if (target != g)
            taker_step(taker, &next, "group %d releases the key to group %d", g, target);
    }
}

static void move_source(const struct model *m, const struct state *s, int g, struct taker *taker)
{
    struct state next = *s;
    struct group *source = &next.groups[g];
    struct move *move = &next.moves[source->outgoing];
    if (source->is_confirmed) {
        source->outgoing = source->is_confirmed = 0;
        taker_step(taker, &next, "group %d applies FORGET", g);
    } else if (source->mover == MOVER_STARTED) {
        /* Of the requests of two leaders, the one with the lower timestamp is the worse case. */
        uint8_t ts = larger(source->clock, m->on[LIMIT] ? source->read_limit : 0);
        if (!move->ts || ts < move->ts)
            move->ts = ts;
        source->mover = MOVER_SENT;
        taker_step(taker, &next, "group %d sends ADOPT at %d", g, ts);
    } else if (source->mover == MOVER_ANSWERED) {
        source->mover = MOVER_IDLE;
        source->is_confirmed = true;
        record_move(source, move->target, source->outgoing);
        taker_step(taker, &next, "group %d applies CONFIRM", g);
    }
}

static void move_request(const struct model *m, const struct state *s, uint8_t number,
                         struct taker *taker)
{
    struct state next = *s;
    const struct move *move = &s->moves[number];
    struct group *source = &next.groups[move->source], *target = &next.groups[move->target];
    bool is_duplicate = target->adopted[move->source] >= number;
    bool is_refused = (m->on[OVERLAP] && target->outgoing) ||
                      (m->on[TARGET_LEASE] && target->lease_ts) ||
                      (m->on[VERSION] && target->version && target->version < move->version);
    bool is_awaited = source->outgoing == number && source->mover == MOVER_SENT;
    if (is_duplicate && is_awaited && (m->on[ONCE_FIRST] || !is_refused)) {
        source->mover = MOVER_ANSWERED;
        taker_step(taker, &next, "group %d acknowledges move %d", move->target, number);
    } else if (!(is_duplicate && m->on[ONCE]) && !is_refused && !target->arriving) {
        target->arriving = number;
        if (m->on[NEWEST])
            target->floor = larger(target->floor, move->ts);
        taker_step(taker, &next, "group %d proposes ADOPT for move %d", move->target, number);
    }
}

static void move_adopt(const struct model *m, const struct state *s, uint8_t g, struct taker *taker)
{
    struct state next = *s;
    struct group *target = &next.groups[g];
    const struct move *move = &s->moves[target->arriving];
    record_move(target, g, target->arriving);
    target->adopted[move->source] = target->arriving;
    target->arriving = 0;
    target->row_ts = move->row_ts;
    if (!target->version)
        target->version = move->version;
    target->logged_ts = larger(target->logged_ts, m->on[ABOVE] ? move->ts : move->row_ts);
    target->clock = larger(target->clock, target->logged_ts);

    if (target->version < move->version)
        next.violation = WRONG_SCHEMA;
    if (target->outgoing)
        next.violation = KEPT_TWICE;
    for (int other = 0; other < GROUPS; other++)
        if (other != g && serves(m, s, other))
            next.violation = TWO_OWNERS;
    taker_step(taker, &next, "group %d applies ADOPT", g);
}

/* An entry that survives the change is applied before the new leader serves anything (R6). That is
 * the same as a change just after the entry. */
static void move_leader(const struct model *m, const struct state *s, int g, struct taker *taker)
{
    struct state next = *s;
    struct group *group = &next.groups[g];
    next.leader_changes++;
    group->read_limit = larger(group->read_limit, group->clock);
    group->clock = group->floor = group->logged_ts;
    group->arriving = 0;
    group->mover = m->on[RESUME] && is_in_transit(group) ? MOVER_STARTED : MOVER_IDLE;
    if (!m->on[PUBLISH])
        group->published = (struct directory){0};
    taker_step(taker, &next, "the leader of group %d changes", g);
}

static void move_write(const struct model *m, const struct state *s, int g, struct taker *taker)
{
    struct state next = *s;
    struct group *group = &next.groups[g];
    if (s->commit_ts || !serves(m, s, g) || group->lease_ts)
        return;

    next.commit_ts = (uint8_t)(larger(group->clock, group->read_limit) + 1);
    group->row_ts = group->logged_ts = group->clock = group->floor = next.commit_ts;
    if (s->phase == PHASE_DONE && next.commit_ts <= s->snapshot_ts)
        next.violation = CHANGED_READ;
    taker_step(taker, &next, "group %d commits a write at %d", g, next.commit_ts);
}

/* Any group can grant a lease, because it may own other keys of the table. */
static void move_lease(const struct model *m, const struct state *s, int g, struct taker *taker)
{
    struct state next = *s;
    struct group *group = &next.groups[g];
    if (group->lease_ts) {
        group->lease_ts = 0;
        taker_step(taker, &next, "the lease of group %d ends", g);
    } else if (!m->on[NO_GRANT] || !(is_in_transit(group) || group->arriving)) {
        group->lease_ts = group->clock;
        learn(m, &next, g);
        taker_step(taker, &next, "group %d grants a lease at %d", g, group->lease_ts);
    }
}

static void move_snapshot(const struct model *m, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    int g = s->routed.owner;
    const struct group *group = &s->groups[g];
    if (!group->lease_ts) {
        if (m->on[DELAY] && is_in_transit(group))
            return;
        learn(m, &next, g);
    }
    if (m->on[AGAIN] && next.known.epoch != s->routed.epoch) {
        next.routed = next.known;
        taker_step(taker, &next, "the gateway asks group %d, and has learned of a move", g);
        return;
    }

    next.routed = (struct directory){0};
    next.phase = PHASE_HAS_SNAPSHOT;
    next.snapshot_ts = group->lease_ts ? group->lease_ts : group->floor;
    taker_step(taker, &next, "group %d gives the snapshot %d", g, next.snapshot_ts);
    next.snapshot_ts = SKEW;
    if (!group->lease_ts)
        taker_step(taker, &next, "group %d answers, and a faster clock gives the snapshot", g);
}

/* The snapshot is final, so the read never restarts (R4). */
static void move_read(const struct model *m, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    int g = s->known.owner;
    struct group *group = &next.groups[g];
    if (s->phase == PHASE_IDLE) {
        next.phase = PHASE_ROUTED;
        next.routed = s->known;
        next.required_ts = s->commit_ts;
        taker_step(taker, &next, "the statement begins, and chooses group %d", g);
    } else if (s->phase == PHASE_ROUTED) {
        move_snapshot(m, s, taker);
    } else if (s->phase == PHASE_HAS_SNAPSHOT && serves(m, s, g)) {
        next.phase = PHASE_DONE;
        group->clock = larger(group->clock, s->snapshot_ts);
        if (s->snapshot_ts < s->required_ts || group->row_ts < s->required_ts)
            next.violation = MISSED_COMMIT;
        taker_step(taker, &next, "the statement reads in group %d", g);
    }
}

static void move_lock(const struct model *m, const struct state *s, int g, struct taker *taker)
{
    struct state next = *s;
    struct group *group = &next.groups[g];
    bool is_wanted = s->phase != PHASE_DONE && (s->known.members >> g & 1);
    if (s->phase == PHASE_DONE && group->is_locked) {
        group->is_locked = false;
        group->version++;
        taker_step(taker, &next, "group %d applies the schema change, and unlocks the table", g);
    } else if (is_wanted && !group->is_locked && !(m->on[IN_TRANSIT] && is_in_transit(group))) {
        group->is_locked = true;
        if (m->on[MEMBERS])
            learn(m, &next, g);
        taker_step(taker, &next, "the transaction locks the table in group %d", g);
    }
}

static void move_alter(const struct state *s, struct taker *taker)
{
    struct state next = *s;
    for (int g = 0; g < GROUPS; g++) {
        if (s->groups[g].is_locked)
            continue;
        if (s->known.members >> g & 1)
            return;
        if (s->groups[g].version)
            next.violation = UNLOCKED;
    }
    next.phase = PHASE_DONE;
    taker_step(taker, &next, "the schema change commits");
}

static void move_gateway(const struct model *m, const struct state *s, struct taker *taker)
{
    enum work work = m->scenario->work;
    for (int g = 0; g < m->scenario->groups; g++) {
        struct state next = *s;
        learn(m, &next, g);
        if (s->phase != PHASE_DONE)
            taker_step(taker, &next, "the gateway gets a response from group %d", g);
        if (work == WORK_ALTER)
            move_lock(m, s, g, taker);
        else
            move_write(m, s, g, taker);
        if (work == WORK_LEASED_READ)
            move_lease(m, s, g, taker);
    }

    if (work != WORK_ALTER)
        move_read(m, s, taker);
    else if (s->phase != PHASE_DONE)
        move_alter(s, taker);
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct model *m = model;
    const struct state *s = from;
    for (int g = 0; g < m->scenario->groups; g++) {
        move_release(m, s, g, taker);
        move_source(m, s, g, taker);
        if (s->groups[g].arriving)
            move_adopt(m, s, g, taker);
        if (s->leader_changes < m->scenario->leader_changes)
            move_leader(m, s, g, taker);
    }
    for (uint8_t number = 1; number <= s->move_count; number++)
        if (s->moves[number].ts)
            move_request(m, s, number, taker);
    if (m->scenario->work != WORK_NONE)
        move_gateway(m, s, taker);
}

static void start(const void *model, void *state)
{
    struct state *s = state;
    for (int g = 0; g < GROUPS; g++)
        s->groups[g] = (struct group){.clock = 1, .floor = 1, .logged_ts = 1, .read_limit = 1};
    s->groups[0].version = 1;
    s->known.members = 1;
}

static struct world world_at(int i)
{
    return scenarios[i].world;
}

static const void *make_model(int i, const bool *on)
{
    static struct model model;
    model = (struct model){on, &scenarios[i]};
    return &model;
}

static const struct planted planted[] = {
    {"reads", {"epoch"}, WENT_BACK},
    {"reads", {"publish"}, MISSED_COMMIT},
    {"moves", {"refuse"}, TWO_OWNERS},
    {"moves", {"resume"}, STUCK},
    {"moves", {"once"}, KEPT_TWICE},
    {"moves", {"once-first"}, STUCK},
    {"moves", {"overlap"}, KEPT_TWICE},
    {"reads", {"above"}, CHANGED_READ},
    {"reads", {"limit"}, CHANGED_READ},
    {"reads", {"newest"}, MISSED_COMMIT},
    {"reads", {"delay"}, MISSED_COMMIT},
    {"reads", {"again"}, MISSED_COMMIT},
    {"leases", {"source-lease"}, MISSED_COMMIT},
    {"leases", {"target-lease"}, MISSED_COMMIT},
    {"leases", {"no-grant"}, MISSED_COMMIT},
    {"locks", {"locked"}, UNLOCKED},
    {"locks", {"in-transit"}, UNLOCKED},
    {"locks", {"members"}, UNLOCKED},
    {"locks", {"version"}, WRONG_SCHEMA},
};

const struct protocol protocol = PROTOCOL("range_explorer", COUNT(scenarios), start, make_model);
