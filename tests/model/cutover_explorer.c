/* cutover_explorer.c: the model checker for the cutover of an import and for its reversal
 * (client/migrate/README.md).
 *
 * Clients write to any server that lets them. The command can be killed before each step, and the
 * next run knows only what the servers have stored. A set of writes is a bit mask. Between runs, a
 * user may also change Cairn's copy, and undoes that when a comparison reports it. After the
 * switch, the user may stop Cairn's clients and force a revert. Cairn may still answer later runs.
 * Each write takes the next value of a sequence.
 */
#include "tests/model/explorer.h"

enum { POSTGRESQL, CAIRN, SERVERS, WRITES = 3 };

enum rule { GUARD, COMPARE, AWAIT, DRAIN, MARK, SWITCH_FIRST, STAY, ATOMIC, RAISE, CLEAR, RULES };
static const struct rule_words rules[RULES] = {
    {"guard", "8", "the target refuses clients during a run"},
    {"compare", "8", "the run that cuts over compares the tables"},
    {"await", "5", "the fence waits for running writers"},
    {"drain", "5", "the switch follows the last change"},
    {"mark", "9", "the way back starts after the last imported change"},
    {"switch-first", "8", "the target opens after the switch is stored"},
    {"stay", "4", "a run does not reopen a switched source"},
    {"atomic", "3", "a batch commits with its position"},
    {"raise", "10", "the sequence moves before a batch of the way back commits"},
    {"clear", "10", "a forced revert clears the position before it reopens PostgreSQL"},
};

enum violation { NONE, LOST, TWO_WRITERS, REPEATED, DIVERGED, COLLIDES, OVERWRITTEN, STUCK };
static const char *const violations[] = {"none",
                                         "an open server lacks an acknowledged write",
                                         "both servers accept writes",
                                         "a write is applied twice",
                                         "the switch is to a changed copy",
                                         "the sequence would repeat the value of a row",
                                         "a change is applied to the reopened database",
                                         "stuck"};

enum phase { OPEN, PAUSED, SWITCHED };
enum step { RESUME, VERIFY, PAUSE, FENCE, CATCH_UP, MARK_START, SWITCH, OPEN_TARGET, CLEAN };

struct server {
    uint8_t phase, is_fenced, has_writer;
    uint8_t rows, unsent; /* `unsent` is the log after the other server's stored position. */
};

struct state {
    uint8_t violation, source, step, write_count, is_copy_changed;
    uint8_t sequence; /* The number of values that PostgreSQL will not assign. */
    uint8_t is_forced, is_position_cleared;
    struct server servers[SERVERS];
};

static bool is_copy_open(const bool *on, const struct state *s)
{
    return s->source == POSTGRESQL && (s->step == RESUME || !on[GUARD]);
}

/* Returns whether the application can write there. It uses the copy only after the switch. */
static bool accepts_writes(const bool *on, const struct state *s, int i)
{
    return !s->servers[i].is_fenced || s->servers[i].has_writer ||
           (i == CAIRN && is_copy_open(on, s) && s->servers[POSTGRESQL].phase == SWITCHED);
}

static void take(const bool *on, struct state next, struct taker *taker, const char *what, int n)
{
    for (int i = 0; i < SERVERS && !next.is_forced; i++)
        if (accepts_writes(on, &next, i) && next.servers[i].rows != (1 << next.write_count) - 1)
            next.violation = LOST;
    if (accepts_writes(on, &next, POSTGRESQL) && next.servers[POSTGRESQL].rows >> next.sequence)
        next.violation = COLLIDES;
    if (!next.is_forced && accepts_writes(on, &next, POSTGRESQL) &&
        accepts_writes(on, &next, CAIRN))
        next.violation = TWO_WRITERS;
    if (next.is_copy_changed && next.servers[POSTGRESQL].phase == SWITCHED)
        next.violation = DIVERGED;
    taker_step(taker, &next, "%s %d", what, n);
}

static void move_client(const bool *on, struct state next, int i, struct taker *taker)
{
    struct server *server = &next.servers[i];
    if (!accepts_writes(on, &next, i) || next.write_count == WRITES)
        return;
    server->has_writer = !server->has_writer;
    take(on, next, taker, "a writer begins or aborts on server", i);
    if (server->has_writer)
        return;
    server->rows |= (uint8_t)(1 << next.write_count);
    server->unsent |= (uint8_t)(1 << next.write_count++);
    next.sequence = i == POSTGRESQL ? next.write_count : next.sequence;
    take(on, next, taker, "a writer commits on server", i);
}

static void change_copy(const bool *on, struct state next, struct taker *taker)
{
    if (!is_copy_open(on, &next) || next.servers[POSTGRESQL].phase == SWITCHED)
        return;
    next.is_copy_changed = true;
    take(on, next, taker, "a user changes the copy on server", CAIRN);
}

static void apply_change(const bool *on, struct state next, struct taker *taker)
{
    struct server *source = &next.servers[next.source], *target = &next.servers[!next.source];
    uint8_t write = source->unsent & (uint8_t)-source->unsent;
    if (!write || source->phase == SWITCHED || next.is_position_cleared)
        return;
    if (next.source == CAIRN && on[RAISE] && write >> next.sequence) {
        next.sequence = next.write_count;
        take(on, next, taker, "the command raises the sequence to", next.sequence);
        return;
    }
    next.violation = target->rows & write ? REPEATED : NONE;
    if (next.is_forced && !target->is_fenced)
        next.violation = OVERWRITTEN;
    target->rows |= write;
    if (next.source == POSTGRESQL)
        target->unsent |= write;
    if (!on[ATOMIC])
        take(on, next, taker, "the position is lost after write", write);
    source->unsent ^= write;
    take(on, next, taker, "the command applies write", write);
}

static void run_step(const bool *on, struct state next, struct taker *taker)
{
    struct server *source = &next.servers[next.source], *target = &next.servers[!next.source];
    enum step step = next.step++;
    if ((step == FENCE && on[AWAIT] && source->has_writer) ||
        (step == CATCH_UP && on[DRAIN] && source->unsent))
        return;
    if (step == RESUME && source->phase == SWITCHED && on[STAY]) {
        next.step = OPEN_TARGET;
    } else if (step == RESUME) {
        source->phase = OPEN;
        source->is_fenced = false;
    } else if (step == VERIFY && on[COMPARE] && next.is_copy_changed) {
        next.is_copy_changed = false;
        next.step = RESUME;
    } else if (step == PAUSE) {
        source->phase = PAUSED;
    } else if (step == FENCE) {
        source->is_fenced = true;
    } else if (step == MARK_START && on[MARK]) {
        target->unsent = 0;
    } else if (step == (on[SWITCH_FIRST] ? SWITCH : OPEN_TARGET)) {
        source->phase = SWITCHED;
        next.sequence = next.write_count;
    } else if (step == SWITCH || step == OPEN_TARGET) {
        target->is_fenced = false;
    } else if (step == CLEAN) {
        next.source++;
        next.step = RESUME;
    }
    take(on, next, taker, "the command runs step", (int)step);
}

static void force_revert(const bool *on, struct state next, struct taker *taker)
{
    if (next.step != RESUME || next.servers[POSTGRESQL].phase != SWITCHED)
        return;
    if (next.is_forced)
        next.servers[POSTGRESQL].is_fenced = false;
    next.is_position_cleared = on[CLEAR];
    next.is_forced = true;
    take(on, next, taker, "a forced revert takes a step on server", POSTGRESQL);
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return s->source == SERVERS || (s->is_forced && !s->servers[POSTGRESQL].is_fenced);
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    struct state next = *(const struct state *)from;
    for (int i = 0; i < SERVERS && !next.is_forced; i++)
        move_client(model, next, i, taker);
    if (next.source == SERVERS)
        return;
    apply_change(model, next, taker);
    force_revert(model, next, taker);
    if (next.is_forced)
        return;
    run_step(model, next, taker);
    change_copy(model, next, taker);
    next.step = RESUME;
    take(model, next, taker, "the command is killed while it reads server", next.source);
}

static void start(const void *model, void *state)
{
    *(struct state *)state = (struct state){.servers[CAIRN].is_fenced = true};
}

static struct world world_at(int i)
{
    return (struct world){"return", "a cutover and its reversal, with kills", true, true, 908};
}

static const struct planted planted[] = {
    {"return", {"guard"}, DIVERGED},    {"return", {"compare"}, DIVERGED},
    {"return", {"await"}, TWO_WRITERS}, {"return", {"drain"}, LOST},
    {"return", {"mark"}, REPEATED},     {"return", {"switch-first"}, TWO_WRITERS},
    {"return", {"stay"}, TWO_WRITERS},  {"return", {"atomic"}, REPEATED},
    {"return", {"raise"}, COLLIDES},    {"return", {"clear"}, OVERWRITTEN}};

const struct protocol protocol = PROTOCOL("cutover_explorer", 1, start, NULL);
