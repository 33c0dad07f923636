/* promotion_explorer.c: the model checker for promotions through the archive (recovery/standby.md,
 * SB11 to SB13).
 *
 * A primary commits, archives, stops, is killed, starts again and ends its schedule. Two standbys
 * are promoted at any time. Time can pass between any two actions, which covers a pause and the
 * loss of a majority. The archive is always reachable. It ignores the conditions of writes, and a
 * marker can arrive late.
 *
 * In the scenario "blind", a look can also miss the marker. The primary then adds a file in every
 * tick for as long as it runs, and does not start again.
 */
#include <string.h>

#include "tests/model/explorer.h"

enum { STANDBYS = 2, WRITES = 2, LEASE_TICKS = 2 };

enum rule {
    COLD,
    START,
    BORROW,
    CONFIRM,
    CLAIM,
    WAIT,
    SILENCE,
    DRAIN,
    RECEIPT,
    SUSPEND,
    ROUND,
    CLOSE,
    LAST_LOOK,
    RULES
};
/* The model has one more element than there are rules. */
enum { IS_BLIND = RULES };
static const struct rule_words rules[RULES] = {
    {"cold", "SB11", "a node starts without a lease"},
    {"start", "SB11", "a lease counts from the start of the look for the marker"},
    {"borrow", "SB11", "a lease from another node ends no later than that node's"},
    {"confirm", "SB11", "a commit also needs the lease when it is acknowledged"},
    {"claim", "SB12", "a standby sends its marker only if it has listed no other claim"},
    {"wait", "SB12", "without a final file, a promotion waits until the leases have expired"},
    {"silence", "SB12", "each new file of the primary begins that wait again"},
    {"drain", "SB12", "the final file follows the commits under way, or the end of the lease"},
    {"receipt", "SB12", "after a receipt, a promotion waits for the final file"},
    {"suspend", "SB13", "a stopping cluster suspends commits before its last round"},
    {"round", "SB13", "a stopping cluster waits for its last round"},
    {"close", "SB12", "a promotion that finds a closure after its wait is refused"},
    {"last_look", "SB12", "a schedule ends only if a look after its closure finds no marker"},
};

enum violation { NONE, TWO_WRITERS, LOST_WRITE, STUCK };
static const char *const violations[] = {"none", "two clusters acknowledge writes",
                                         "an acknowledged write is lost without a failure",
                                         "stuck"};

enum life { RUNNING, STOPPING, ARCHIVING, STOPPED, KILLED };
enum role { PRIMARY, DEMOTED, DRAINED };
enum commit { IDLE, ADMITTED, DURABLE };
enum schedule { ACTIVE, CLOSED, ENDED };
enum phase { FOLLOWING, CLAIMED, SENT, MARKED, PROMOTED };

struct state {
    uint8_t life, role, commit, schedule;
    uint8_t written, acknowledged, due, archived; /* These count writes. */
    uint8_t lease_ticks, is_looking, look_ticks;
    uint8_t peer_ticks; /* The lease of another node. */
    uint8_t marker;     /* It is 0, or 1 more than the index of its last writer. */
    uint8_t has_receipt, has_final_file, has_file_in_tick;
    uint8_t phases[STANDBYS], wait_ticks[STANDBYS];
    uint8_t violation;
};

static bool has_promoted(const struct state *s)
{
    return s->phases[0] == PROMOTED || s->phases[1] == PROMOTED;
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return has_promoted(s) || s->schedule != ACTIVE;
}

static void pass_time(const bool *on, struct state s, struct taker *taker)
{
    bool is_archiving = s.life < STOPPED && s.schedule != ENDED;
    if (on[IS_BLIND] && is_archiving && !s.has_file_in_tick && !has_promoted(&s))
        return;

    s.has_file_in_tick = false;
    s.lease_ticks -= s.lease_ticks > 0;
    s.peer_ticks -= s.peer_ticks > 0;
    s.look_ticks -= s.look_ticks > 0;
    for (int i = 0; i < STANDBYS; i++)
        s.wait_ticks[i] -= s.wait_ticks[i] > 0;
    taker->take(taker, &s, "time passes");
}

static void move_commit(const bool *on, struct state s, struct taker *taker)
{
    bool has_lease = s.lease_ticks || s.schedule == ENDED;
    bool is_open = s.role == PRIMARY && has_lease && (s.life == RUNNING || !on[SUSPEND]);
    if (s.commit == IDLE && is_open && s.written < WRITES) {
        s.commit = ADMITTED;
        taker->take(taker, &s, "a commit passes the fence");
    } else if (s.commit == ADMITTED) {
        s.commit = DURABLE;
        s.written++;
        taker->take(taker, &s, "the commit becomes durable");
    } else if (s.commit == DURABLE && (has_lease || !on[CONFIRM])) {
        s.commit = IDLE;
        s.acknowledged = s.written;
        bool is_missing = s.archived < s.written;
        s.violation = has_promoted(&s) && is_missing ? TWO_WRITERS : NONE;
        taker->take(taker, &s, "the commit is acknowledged");
    }
}

static void move_watcher(const bool *on, struct state s, struct taker *taker)
{
    if (s.is_looking) {
        s.lease_ticks = on[START] ? s.look_ticks : LEASE_TICKS;
        s.is_looking = s.look_ticks = 0;
        taker->take(taker, &s, "the node renews its lease");
        return;
    }

    struct state looking = s;
    looking.is_looking = true;
    looking.look_ticks = LEASE_TICKS;
    if (!s.marker || (on[IS_BLIND] && s.role == PRIMARY))
        taker->take(taker, &looking, "the watcher finds no marker");
    if (!s.marker)
        return;

    if (s.role == PRIMARY) {
        s.role = DEMOTED;
        taker->take(taker, &s, "the watcher demotes the primary");
    } else if (!s.has_receipt) {
        s.has_receipt = true;
        taker->take(taker, &s, "the watcher writes the receipt");
    } else if (s.commit == IDLE || (!s.lease_ticks && !s.peer_ticks) || !on[DRAIN]) {
        s.role = DRAINED;
        taker->take(taker, &s, "the primary stores its final timestamp");
    }
}

static void move_peer(const bool *on, struct state s, struct taker *taker)
{
    struct state renewed = s;
    renewed.peer_ticks = LEASE_TICKS;
    if (!s.marker)
        taker->take(taker, &renewed, "another node finds no marker");

    if (!s.lease_ticks && s.peer_ticks) {
        s.lease_ticks = on[BORROW] ? s.peer_ticks : LEASE_TICKS;
        taker->take(taker, &s, "the node borrows that node's lease");
    }
}

static void archive(const bool *on, struct state s, struct taker *taker)
{
    for (int i = 0; i < STANDBYS; i++)
        if (on[SILENCE] && s.phases[i] == MARKED && !s.has_receipt)
            s.wait_ticks[i] = LEASE_TICKS;

    s.has_file_in_tick = on[IS_BLIND];
    s.archived = s.written;
    s.has_final_file = s.role == DRAINED;
    taker->take(taker, &s, "the primary archives a file");
}

/* The look and the change are one step, because a later marker's writer finds the closure. */
static void move_schedule(const bool *on, struct state s, struct taker *taker)
{
    if (s.schedule == ACTIVE) {
        s.schedule = CLOSED;
        taker->take(taker, &s, "the primary writes a closure");
    } else if (s.schedule == CLOSED && (!s.marker || !on[LAST_LOOK])) {
        s.schedule = ENDED;
        taker->take(taker, &s, "the primary ends its schedule");
    }
}

static void end_process(struct state s, enum life how, struct taker *taker)
{
    s.life = (uint8_t)how;
    s.commit = s.lease_ticks = s.is_looking = s.look_ticks = s.due = 0;
    taker->take(taker, &s, how == KILLED ? "the primary is killed" : "the primary has stopped");
}

static void move_life(const bool *on, struct state s, struct taker *taker)
{
    if (s.life == RUNNING) {
        s.life = STOPPING;
        taker->take(taker, &s, "the primary is told to stop");
    } else if (s.life == STOPPING && s.commit == IDLE) {
        s.life = ARCHIVING;
        s.due = s.written;
        taker->take(taker, &s, "the primary asks for a last round");
    } else if (s.life == ARCHIVING && (s.archived >= s.due || !on[ROUND])) {
        end_process(s, STOPPED, taker);
    } else if (s.life >= STOPPED && !on[IS_BLIND]) {
        s.life = RUNNING;
        s.lease_ticks = on[COLD] ? 0 : LEASE_TICKS;
        taker->take(taker, &s, "the primary starts");
    }
}

static void move_standby(const bool *on, struct state s, int i, struct taker *taker)
{
    bool is_handing_over = s.has_receipt && s.life < STOPPED;
    bool has_waited = (!s.wait_ticks[i] || !on[WAIT]) && (!is_handing_over || !on[RECEIPT]);
    bool has_rival = s.marker || (on[CLAIM] && s.phases[1 - i] != FOLLOWING);
    if (s.phases[i] == FOLLOWING && !s.marker) {
        s.phases[i] = CLAIMED;
        taker->take(taker, &s, "a standby writes its claim");
    } else if (s.phases[i] == CLAIMED) {
        s.phases[i] = has_rival ? FOLLOWING : SENT;
        taker->take(taker, &s,
                    has_rival ? "the standby withdraws" : "the standby sends its marker");
    } else if (s.phases[i] == SENT) {
        s.marker = (uint8_t)(i + 1);
        s.phases[i] = MARKED;
        s.wait_ticks[i] = LEASE_TICKS;
        taker->take(taker, &s, "the marker arrives");
    } else if (s.phases[i] == MARKED && s.marker == i + 1 && (s.has_final_file || has_waited)) {
        if (on[CLOSE] && s.schedule != ACTIVE && !s.has_receipt)
            return;

        bool must_have_all = is_handing_over || s.life == STOPPED;
        if (must_have_all && s.archived < s.acknowledged)
            s.violation = LOST_WRITE;
        if (has_promoted(&s))
            s.violation = TWO_WRITERS;
        s.phases[i] = PROMOTED;
        taker->take(taker, &s, "the standby applies the archive and is promoted");
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    pass_time(model, *s, taker);
    move_life(model, *s, taker);
    for (int i = 0; i < STANDBYS; i++)
        move_standby(model, *s, i, taker);
    if (s->life >= STOPPED)
        return;

    move_commit(model, *s, taker);
    end_process(*s, KILLED, taker);
    if (s->schedule == ENDED)
        return;

    move_watcher(model, *s, taker);
    move_peer(model, *s, taker);
    move_schedule(model, *s, taker);
    if (!has_promoted(s)) /* The new primary reads no later file. */
        archive(model, *s, taker);
}

static void start(const void *model, void *state)
{
    memset(state, 0, sizeof(struct state));
}

static struct world world_at(int i)
{
    if (i)
        return (struct world){"blind", "a primary whose looks are stale", true, true, 113144};
    return (struct world){"promotion", "two writes, a primary and two standbys", true, true,
                          122800};
}

static const void *make_model(int i, const bool *on)
{
    static bool model[RULES + 1];
    memcpy(model, on, RULES * sizeof *on);
    model[IS_BLIND] = i;
    return model;
}

static const struct planted planted[] = {
    {"promotion", {"cold"}, TWO_WRITERS},    {"promotion", {"start"}, TWO_WRITERS},
    {"promotion", {"confirm"}, TWO_WRITERS}, {"promotion", {"claim"}, TWO_WRITERS},
    {"promotion", {"wait"}, TWO_WRITERS},    {"promotion", {"drain"}, TWO_WRITERS},
    {"promotion", {"receipt"}, LOST_WRITE},  {"promotion", {"suspend"}, LOST_WRITE},
    {"promotion", {"round"}, LOST_WRITE},    {"promotion", {"borrow"}, TWO_WRITERS},
    {"promotion", {"close"}, TWO_WRITERS},   {"promotion", {"last_look"}, TWO_WRITERS},
    {"blind", {"silence"}, TWO_WRITERS},
};

const struct protocol protocol = PROTOCOL("promotion_explorer", 2, start, make_model);
