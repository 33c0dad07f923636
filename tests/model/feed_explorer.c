/* feed_explorer.c: the model checker for what a standby needs from an archive (backup_copy.c and
 * backup_feed.h in client/backup).
 *
 * In the scenario "staged", a job copies the versions of one key into a staged tablet, which drops
 * tombstones and can forget them. The archive copies the tablet in passes, and completes it after
 * the switch. It must then have the key's state at every time that its file claims.
 *
 * In the scenario "chains", a new chain replaces the old one, which retention then deletes. A
 * reader follows at any speed. It must miss no write, and must not read the new full backup while
 * the old chain exists.
 */
#include "tests/model/explorer.h"

enum { TICKS = 6 };

enum rule { STABLE, CLAMP, COMPLETE, NEWEST, FLOOR, COVER, PASS, RULES };
static const struct rule_words rules[RULES] = {
    {"stable", "1", "a pass ends at the job's stable timestamp"},
    {"clamp", "1", "a deletion that a pass infers gets the pass's timestamp"},
    {"complete", "2", "the last round starts from the last complete pass"},
    {"newest", "2", "a comparison also sees the rows of an incomplete pass"},
    {"floor", "2", "a version above the floor does not hide a deletion below it"},
    {"cover", "3", "a reader continues only in a chain that has all changes since its timestamp"},
    {"pass", "3", "the old chain passes the new full backup before that is complete"},
};

enum violation { NONE, WRONG, MISSED, WASTED, STUCK };
static const char *const violations[] = {"none", "the archive has a wrong row",
                                         "the reader has missed a write",
                                         "the reader reads a full backup without need", "stuck"};

/* The versions of the key, with a bit for each tick. */
struct versions {
    uint8_t puts, deletes;
};

struct staging {
    struct versions source, tablet, backup;
    uint8_t copied, stable; /* The job has copied the key up to `copied`, and all up to `stable`. */
    uint8_t has_forgotten, is_complete;
    uint8_t floor, known, pass, has_visited;
};

struct chains {
    uint8_t old_end, is_old_deleted;
    uint8_t new_from, full_ts, new_end; /* new_end is 0 until the full backup is complete. */
    uint8_t applied, seen;              /* `seen` has a bit for the write of each tick. */
};

struct state {
    uint8_t violation, now;
    struct staging staging;
    struct chains chains;
};

struct model {
    const bool *on;
    bool has_chains;
};

static uint8_t between(int after, int last)
{
    return last > after ? (uint8_t)((2u << last) - (2u << after)) : 0;
}

/* Returns the tick of the newest version at or before `ts`, or 0. */
static int find_newest(struct versions v, int ts)
{
    while (ts && !((v.puts | v.deletes) >> ts & 1))
        ts--;
    return ts;
}

/* Returns the tick of the row as of `ts`, or 0 if there is none. */
static int find_row(struct versions v, int ts)
{
    int newest = find_newest(v, ts);
    return v.deletes >> newest & 1 ? 0 : newest;
}

static void copy_versions(struct versions *to, struct versions from, uint8_t ticks)
{
    to->puts |= from.puts & ticks;
    to->deletes |= from.deletes & ticks;
}

/* ---- a staged table ---- */

/* Reads the changes since g->known into the backup. `pass` is 0 in the last round. */
static void read_tablet(const bool *on, struct staging *g, int floor, int ts, int pass)
{
    uint8_t wanted = between(g->known, pass ? pass : ts);
    uint8_t sent = (uint8_t)(between(floor, ts) | 1 << find_newest(g->tablet, floor));
    bool is_present = find_row(g->tablet, floor) || (!on[FLOOR] && g->tablet.puts & sent);
    if (g->known && g->has_forgotten) {
        if (!is_present && find_row(g->backup, on[NEWEST] ? floor : g->known))
            g->backup.deletes |= (uint8_t)(1 << (pass && on[CLAMP] ? pass : floor));
        sent = (uint8_t)(between(floor, ts) | 1 << find_row(g->tablet, floor));
    }
    copy_versions(&g->backup, g->tablet, sent & wanted);
}

static void complete_table(const bool *on, struct state *s)
{
    struct staging *g = &s->staging;
    copy_versions(&g->tablet, g->source, between(g->copied, s->now));
    g->known = g->pass && !on[COMPLETE] ? g->pass : g->known;
    g->backup = g->known ? g->backup : (struct versions){0};
    read_tablet(on, g, g->floor, s->now, 0);
    for (int ts = g->floor; ts <= s->now; ts++)
        if (find_row(g->backup, ts) != find_row(g->source, ts))
            s->violation = WRONG;
    *g = (struct staging){.is_complete = true};
}

static void move_archive(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    struct staging *g = &next.staging;
    complete_table(on, &next);
    taker_step(taker, &next, "the job switches, and the archive completes it at %d", s->now);
    next = *s;
    g->floor = s->now;
    if (!g->pass && g->known < g->stable) {
        g->pass = on[STABLE] ? g->stable : s->now;
    } else if (g->pass && !g->has_visited) {
        read_tablet(on, g, s->now, s->now, g->pass);
        g->has_visited = true;
    } else if (g->pass) {
        g->known = g->pass;
        g->pass = g->has_visited = 0;
    }
    taker_step(taker, &next, "a round at %d leaves the pass at %d", s->now, g->pass);
}

static void move_job(const struct state *s, struct taker *taker)
{
    struct state next = *s;
    struct staging *g = &next.staging;
    if (g->copied > g->stable) {
        g->stable = g->copied;
    } else {
        copy_versions(&g->tablet, g->source, between(g->copied, s->now));
        g->copied = s->now;
    }
    taker_step(taker, &next, "the job has copied up to %d, and offers %d", g->copied, g->stable);
    next = *s;
    int newest = find_newest(g->tablet, g->floor);
    g->has_forgotten = true;
    g->tablet.puts &= between(newest ? newest - 1 : 0, TICKS);
    g->tablet.deletes &= between(newest, TICKS);
    taker_step(taker, &next, "the tablet forgets its history up to %d", g->floor);
    for (int writes = 0; writes < 2 && s->now + 1 < TICKS; writes++) {
        next = *s;
        next.now++;
        if (writes && find_row(g->source, s->now))
            g->source.deletes |= (uint8_t)(1 << next.now);
        else if (writes)
            g->source.puts |= (uint8_t)(1 << next.now);
        taker_step(taker, &next, "tick %d passes with %d writes", next.now, writes);
    }
}

/* ---- two chains ---- */

static void move_chains(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    struct chains *c = &next.chains;
    if (++next.now < TICKS)
        taker_step(taker, &next, "tick %d passes", next.now);
    next = *s;
    *(c->new_end ? &c->new_end : &c->old_end) = s->now;
    taker_step(taker, &next, "the archive reaches %d", s->now);
    next = *s;
    if (!c->full_ts && c->old_end) {
        c->new_from = c->old_end;
        c->full_ts = s->now;
    } else if (c->new_end) {
        c->is_old_deleted = true;
    } else if (!on[PASS] || c->old_end >= c->full_ts) {
        c->new_end = c->full_ts;
    }
    taker_step(taker, &next, "the chain with the full backup at %d advances", c->full_ts);
}

static void move_reader(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    struct chains *c = &next.chains;
    if (!c->is_old_deleted && c->applied < c->old_end) {
        c->seen |= between(c->applied, c->old_end);
        c->applied = c->old_end;
    } else if (c->applied < c->new_end) {
        bool is_reload = on[COVER] && c->applied < c->new_from;
        int after = c->applied > c->new_from ? c->applied : c->new_from;
        if (c->applied < c->full_ts && !c->is_old_deleted)
            next.violation = WASTED;
        c->seen |= between(is_reload ? 0 : after, c->new_end);
        c->applied = c->new_end;
    }
    if (c->seen != between(0, c->applied))
        next.violation = MISSED;
    taker_step(taker, &next, "the reader applies up to %d", c->applied);
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct model *m = model;
    const struct state *s = from;
    if (m->has_chains) {
        move_chains(m->on, s, taker);
        move_reader(m->on, s, taker);
    } else if (!s->staging.is_complete) {
        move_archive(m->on, s, taker);
        move_job(s, taker);
    }
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return ((const struct model *)model)->has_chains ? s->chains.applied == s->now
                                                     : s->staging.is_complete;
}

static const void *make_model(int i, const bool *on)
{
    static struct model model;
    model = (struct model){on, i == 1};
    return &model;
}

static struct world world_at(int i)
{
    return i ? (struct world){"chains", "a new chain replaces the old one", true, true, 1842}
             : (struct world){"staged", "a staged table is archived in passes", true, true, 108106};
}

static const struct planted planted[] = {
    {"staged", {"stable"}, WRONG}, {"staged", {"clamp"}, WRONG}, {"staged", {"complete"}, WRONG},
    {"staged", {"newest"}, WRONG}, {"staged", {"floor"}, WRONG}, {"chains", {"cover"}, MISSED},
    {"chains", {"pass"}, WASTED}};

const struct protocol protocol = PROTOCOL("feed_explorer", 2, NULL, make_model);
