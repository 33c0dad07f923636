/* standby_explorer.c: the model checker for a standby cluster (recovery/standby.md, SB1 to SB7).
 *
 * The primary has one table of two shards, which it updates and truncates. Its archive can get a
 * gap. A second follower can take over at any time, while the first goes on until it is refused. An
 * operator promotes the standby at any time, or switches over. Queries see every state.
 */
#include <string.h>

#include "tests/model/explorer.h"

enum { FOLLOWERS = 2, SHARDS = 2, FILES = 3, WRITES = 2 };

enum rule { ATOMIC, FENCE, STORAGE, RELOAD, BESIDE, GOAL, CLOCK, DEMOTE, DRAIN, FINAL, RULES };
static const struct rule_words rules[RULES] = {
    {"atomic", "SB1", "the changes of a step commit together with its timestamp"},
    {"fence", "SB1", "only the follower of the current epoch commits"},
    {"storage", "SB3", "a new physical table of the primary gets new tablets"},
    {"reload", "SB5", "all tables are loaded again after a gap"},
    {"beside", "SB5", "a load goes to staged tablets, beside the visible ones"},
    {"goal", "SB5", "staged tablets are discarded unless their step is repeated"},
    {"clock", "SB6", "a promotion raises the clock above the applied timestamp"},
    {"demote", "SB7", "a switchover first makes the primary refuse commits"},
    {"drain", "SB7", "the final timestamp follows the commits that were under way"},
    {"final", "SB7", "a switchover waits until the final timestamp is applied"},
};

enum violation { NONE, WRONG_CONTENTS, WRITE_AFTER_PROMOTION, REPEATED_ID, LOST_WRITE, STUCK };
static const char *const violations[] = {"none",
                                         "the standby has rows that no file describes",
                                         "a follower changes the promoted cluster",
                                         "the promoted cluster repeats a row ID",
                                         "a switchover loses an acknowledged write",
                                         "stuck"};

enum write { NO_WRITE, TRANSFER, UPDATE, TRUNCATE };
enum phase { NEW, IDLE, LOADING, CHANGING };
enum handover { RUNNING, DEMOTED, DRAINED, SWITCHED, FAILED_OVER };

struct contents {
    uint8_t rows[SHARDS];
    uint8_t storage, clock;
    uint8_t changed; /* The shards that have changed since the previous file, as bits. */
};

struct follower {
    uint8_t phase, from, to, shard;
};

struct state {
    struct contents primary, files[1 + FILES], live;
    uint8_t committing, file_count, handover, final_clock;
    uint8_t gap; /* The changes of the files up to this one are lost. */
    struct follower followers[FOLLOWERS];
    uint8_t epoch, applied, goal, staged[SHARDS], loaded_count;
    uint8_t violation;
};

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->handover >= SWITCHED;
}

static void take(struct taker *taker, struct state next, const char *what)
{
    if (!next.violation && memcmp(next.live.rows, next.files[next.applied].rows, SHARDS) != 0)
        next.violation = WRONG_CONTENTS;
    if (next.handover == SWITCHED && next.files[next.applied].clock != next.primary.clock)
        next.violation = LOST_WRITE;
    taker->take(taker, &next, what);
}

/* ---- the primary and its archive ---- */

static void commit_write(struct state *s)
{
    struct contents *c = &s->primary;
    c->clock++;
    if (s->committing == TRUNCATE) {
        *c = (struct contents){.storage = c->storage + 1, .clock = c->clock};
    } else {
        c->rows[0] = c->clock + 1;
        c->rows[1] = s->committing == TRANSFER ? c->clock + 1 : c->rows[1];
        c->changed |= s->committing == TRANSFER ? 3 : 1;
    }
    s->committing = NO_WRITE;
}

static void move_primary(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    bool accepts = s->handover == RUNNING || (!on[DEMOTE] && s->handover != FAILED_OVER);
    if (s->committing) {
        commit_write(&next);
        take(taker, next, "the primary acknowledges a write");
    }
    for (int write = TRANSFER; write <= TRUNCATE; write++) {
        next = *s;
        next.committing = (uint8_t)write;
        if (accepts && !s->committing && s->primary.clock < WRITES)
            take(taker, next, "a write passes the primary's fence");
    }
    next = *s;
    if (s->file_count < FILES && !is_at_rest(NULL, s) &&
        (!s->file_count || s->files[s->file_count].clock != s->primary.clock)) {
        next.files[++next.file_count] = s->primary;
        next.primary.changed = 0;
        take(taker, next, "the primary archives a file");
        next.gap = next.file_count;
        take(taker, next, "the primary starts a new chain after a gap");
    }
}

/* ---- the followers ---- */

static uint8_t find_changes(const struct state *s, const struct follower *f)
{
    uint8_t changed = 0;
    for (int n = f->from + 1; n <= f->to; n++)
        changed |= n > s->gap ? s->files[n].changed : 0;
    return changed;
}

static void begin_step(const bool *on, struct state *s, struct follower *f, uint8_t to)
{
    bool loads = !s->applied || (on[RELOAD] && s->gap > s->applied) ||
                 (on[STORAGE] && s->files[to].storage != s->live.storage);
    if (s->goal != to && on[GOAL])
        s->loaded_count = s->staged[0] = s->staged[1] = 0;
    s->goal = loads ? to : 0;
    *f = (struct follower){loads ? LOADING : CHANGING, s->applied, to, loads ? s->loaded_count : 0};
}

static void commit_step(struct state *s, struct follower *f)
{
    for (int shard = 0; shard < SHARDS; shard++)
        if (f->phase == LOADING)
            s->live.rows[shard] = s->staged[shard];
        else if (find_changes(s, f) & 1 << shard)
            s->live.rows[shard] = s->files[f->to].rows[shard];
    s->live.storage = s->files[f->to].storage;
    s->applied = f->to;
    s->goal = s->loaded_count = s->staged[0] = s->staged[1] = 0;
    s->violation = is_at_rest(NULL, s) ? WRITE_AFTER_PROMOTION : NONE;
    *f = (struct follower){IDLE};
}

static void send_shard(const bool *on, struct state *s, struct follower *f, bool may_commit)
{
    uint8_t row = s->files[f->to].rows[f->shard];
    if (f->phase == LOADING && s->goal == f->to)
        s->staged[f->shard] = row;
    if (f->phase == LOADING ? !on[BESIDE] && s->applied
                            : !on[ATOMIC] && find_changes(s, f) & 1 << f->shard)
        s->live.rows[f->shard] = row;
    f->shard++;
    if (f->phase == LOADING && may_commit)
        s->loaded_count = f->shard;
}

static void move_follower(const bool *on, const struct state *s, uint8_t epoch, struct taker *taker)
{
    struct state next = *s;
    struct follower *f = &next.followers[epoch - 1];
    bool is_current = s->epoch == epoch;
    if (f->phase == NEW && s->epoch + 1 == epoch) {
        next.epoch = epoch;
        f->phase = IDLE;
        take(taker, next, "a follower claims the standby");
    } else if (f->phase == IDLE && is_current) {
        for (uint8_t to = s->applied + 1; to <= s->file_count; to++, next = *s) {
            begin_step(on, &next, f, to);
            if (to >= s->gap)
                take(taker, next, "a follower begins a step");
        }
    } else if (f->phase >= LOADING && f->shard < SHARDS) {
        send_shard(on, &next, f, is_current);
        take(taker, next, "a follower sends a shard");
    } else if (f->phase == CHANGING && f->from < s->gap && on[RELOAD]) {
        *f = (struct follower){IDLE};
        take(taker, next, "a follower finds that its files are gone");
    } else if (f->phase >= LOADING && (is_current || (!on[FENCE] && is_at_rest(NULL, s)))) {
        commit_step(&next, f);
        take(taker, next, "a step commits");
    }
}

/* ---- the operator ---- */

static void promote(const bool *on, struct state next, enum handover how, struct taker *taker)
{
    uint8_t clock = on[CLOCK] ? next.files[next.applied].clock : 0;
    next.epoch = FOLLOWERS + 1;
    next.handover = (uint8_t)how;
    next.violation = clock < next.files[next.applied].clock ? REPEATED_ID : NONE;
    take(taker, next, how == SWITCHED ? "the switchover promotes" : "the operator promotes");
}

static void move_operator(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->handover == RUNNING && s->applied)
        promote(on, next, FAILED_OVER, taker);
    if (s->handover == RUNNING) {
        next.handover = DEMOTED;
        take(taker, next, "the switchover demotes the primary");
    } else if (s->handover == DEMOTED && (!s->committing || !on[DRAIN])) {
        next.handover = DRAINED;
        next.final_clock = s->primary.clock;
        take(taker, next, "the primary stores its final timestamp");
    } else if (s->handover == DRAINED && s->applied &&
               (s->files[s->applied].clock >= s->final_clock || !on[FINAL])) {
        promote(on, next, SWITCHED, taker);
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    move_primary(model, from, taker);
    for (int epoch = 1; epoch <= FOLLOWERS; epoch++)
        move_follower(model, from, (uint8_t)epoch, taker);
    move_operator(model, from, taker);
}

static void start(const void *model, void *state)
{
    struct state *s = memset(state, 0, sizeof *s);
    s->primary = (struct contents){.rows = {1, 1}, .storage = 1};
}

static struct world world_at(int i)
{
    return (struct world){"standby", "two writes, three files, two followers and an operator", true,
                          true, 97275};
}

static const struct planted planted[] = {
    {"standby", {"atomic"}, WRONG_CONTENTS},  {"standby", {"fence"}, WRITE_AFTER_PROMOTION},
    {"standby", {"storage"}, WRONG_CONTENTS}, {"standby", {"reload"}, WRONG_CONTENTS},
    {"standby", {"beside"}, WRONG_CONTENTS},  {"standby", {"goal"}, WRONG_CONTENTS},
    {"standby", {"clock"}, REPEATED_ID},      {"standby", {"demote"}, LOST_WRITE},
    {"standby", {"drain"}, LOST_WRITE},       {"standby", {"final"}, LOST_WRITE},
};

const struct protocol protocol = PROTOCOL("standby_explorer", 1, start, NULL);
