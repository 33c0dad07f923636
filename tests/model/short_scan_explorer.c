/* short_scan_explorer.c: the model checker for scans that read at the gateway's clock, and let the
 * leaders validate that snapshot (transactions.md, R34).
 *
 * One transaction writes a row in each of two groups. The clocks are arbitrary, so each Prepare may
 * get any timestamp that its leader allows. A leader may be replaced at any time. A scan that is
 * refused ends here, because it then follows R1 without having returned a row.
 */
#include "tests/model/explorer.h"

enum { GROUPS = 2, ALL = (1 << GROUPS) - 1 };

enum rule { NEWER, UNBOUNDED, PREPARED, WAITS, RECORDED, INHERITED, HELD_BACK, RULES };
static const struct rule_words rules[RULES] = {
    {"newer", "R34", "a version above the snapshot refuses the scan"},
    {"unbounded", "R34", "so does a version that is more than the clock offset above it"},
    {"prepared", "R34", "so does a row that is prepared above it"},
    {"waits", "R3", "the scan waits for a commit in progress at or below the snapshot"},
    {"recorded", "R2", "a leader prepares above the snapshots that it has served"},
    {"inherited", "R6", "a new leader prepares above the snapshots of its predecessor"},
    {"held-back", "R34", "the scan returns no row until all groups have answered"},
};

enum violation { NONE, TORN, STALE, REPEATED, STUCK };
static const char *const violations[] = {
    "none", "the scan sees half a commit", "the scan misses an acknowledged commit",
    "the scan starts over after it has returned rows", "stuck"};

/* A timestamp, in relation to the snapshot and the clock offset. */
enum time { BELOW, ABOVE, FAR_ABOVE };
enum row { UNWRITTEN, REPLICATING, UNDECIDED, RESOLVED };
enum phase { IDLE, READING, ENDED };

struct state {
    uint8_t violation, phase;
    uint8_t row[GROUPS], prepare_ts[GROUPS];
    uint8_t recorded, read, seen; /* These have a bit for each group. */
    bool must_see;
};

static bool is_committed(const struct state *s)
{
    return s->row[0] >= UNDECIDED && s->row[1] >= UNDECIDED;
}

static uint8_t find_commit_ts(const struct state *s)
{
    return s->prepare_ts[0] > s->prepare_ts[1] ? s->prepare_ts[0] : s->prepare_ts[1];
}

static void move_writer(const struct state *s, int group, struct taker *taker)
{
    struct state next = *s;
    next.row[group]++;
    if (s->row[group] == UNWRITTEN) {
        for (int ts = s->recorded >> group & 1 ? ABOVE : BELOW; ts <= FAR_ABOVE; ts++) {
            next.prepare_ts[group] = (uint8_t)ts;
            taker_step(taker, &next, "group %d proposes a Prepare at time %d", group, ts);
        }
    } else if (s->row[group] == REPLICATING) {
        taker_step(taker, &next, "group %d applies the Prepare", group);
    } else if (s->row[group] == UNDECIDED && is_committed(s)) {
        taker_step(taker, &next, "group %d resolves the commit", group);
    }
}

static void replace_leader(const bool *on, const struct state *s, int group, struct taker *taker)
{
    struct state next = *s;
    if (!on[INHERITED])
        next.recorded &= (uint8_t)(ALL ^ 1 << group);
    if (s->row[group] == REPLICATING) {
        next.row[group] = UNWRITTEN;
        next.prepare_ts[group] = BELOW;
    }
    if (next.recorded != s->recorded || next.row[group] != s->row[group])
        taker_step(taker, &next, "group %d gets a new leader", group);
}

static bool refuses(const bool *on, const struct state *s, int group)
{
    if (s->row[group] == UNDECIDED)
        return on[PREPARED] && s->prepare_ts[group] != BELOW;

    uint8_t ts = s->row[group] == RESOLVED ? find_commit_ts(s) : BELOW;
    return (ts == ABOVE && on[NEWER]) || (ts == FAR_ABOVE && on[UNBOUNDED]);
}

static void read_group(const bool *on, const struct state *s, int group, struct taker *taker)
{
    bool is_in_progress = s->row[group] == REPLICATING || s->row[group] == UNDECIDED;
    if (is_in_progress && s->prepare_ts[group] == BELOW && on[WAITS])
        return;

    struct state next = *s;
    if (refuses(on, s, group)) {
        next.phase = ENDED;
        next.violation = s->read && !on[HELD_BACK] ? REPEATED : NONE;
        taker_step(taker, &next, "group %d refuses the scan", group);
        return;
    }

    uint8_t bit = (uint8_t)(1 << group);
    next.read |= bit;
    next.recorded |= on[RECORDED] ? bit : 0;
    next.seen |= s->row[group] == RESOLVED && find_commit_ts(s) == BELOW ? bit : 0;
    taker_step(taker, &next, "group %d serves the scan", group);
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    for (int group = 0; group < GROUPS && s->phase != ENDED; group++) {
        move_writer(s, group, taker);
        replace_leader(model, s, group, taker);
        if (s->phase == READING && !(s->read >> group & 1))
            read_group(model, s, group, taker);
    }

    struct state next = *s;
    next.phase++;
    if (s->phase == IDLE) {
        next.must_see = is_committed(s);
        taker_step(taker, &next, "the statement begins");
    } else if (s->phase == READING && s->read == ALL) {
        if (s->seen != ALL && (s->seen || s->must_see))
            next.violation = s->must_see ? STALE : TORN;
        taker_step(taker, &next, "the scan returns its rows");
    }
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->phase == ENDED;
}

static struct world world_at(int i)
{
    return (struct world){"range", "a scan and a writer use two groups", true, true, 512};
}

static const struct planted planted[] = {
    {"range", {"newer"}, STALE},        {"range", {"unbounded"}, STALE},
    {"range", {"prepared"}, STALE},     {"range", {"waits"}, STALE},
    {"range", {"recorded"}, TORN},      {"range", {"inherited"}, TORN},
    {"range", {"held-back"}, REPEATED},
};

const struct protocol protocol = PROTOCOL("short_scan_explorer", 1, NULL, NULL);
