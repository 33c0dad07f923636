/* replay_lsn_explorer.c: the model checker for the LSN of a standby (recovery/standby.md).
 *
 * A client writes and asks for the current LSN, while the archive runs and the primary is replaced.
 * A standby whose LSN has reached the client's must have the client's writes.
 */
#include "tests/model/explorer.h"

enum rule { COVER, ORDER, DEMOTED, FLOOR, RULES };
static const struct rule_words rules[RULES] = {
    {"cover", "SP1", "the current LSN follows a change set that is newer than every write"},
    {"order", "SP1", "a round has an LSN that was measured before its timestamp"},
    {"demoted", "SP3", "a demoted cluster returns an LSN beyond the end of its journal"},
    {"floor", "SP3", "a new primary continues above the archived LSN"},
};

enum violation { NONE, STALE, STUCK };
static const char *const violations[] = {"none", "a client misses its own write", "stuck"};

enum { WRITES = 3, DEMOTIONS = 2 };

struct position {
    uint8_t writes, lsn;
};

struct state {
    uint8_t violation, demotions, is_demoted, is_in_round, covered_writes, archived_lsn;
    struct position primary, round, standby, client;
};

static void take(struct state *next, const char *step, struct taker *taker)
{
    bool seems_current = next->standby.lsn >= next->client.lsn;
    next->violation = seems_current && next->standby.writes < next->client.writes ? STALE : NONE;
    taker_step(taker, next, "%s", step);
}

static uint8_t find_end(const bool *on, struct state *s)
{
    if (on[FLOOR] && s->primary.lsn < s->archived_lsn)
        s->primary.lsn = s->archived_lsn + 1;
    return s->primary.lsn;
}

static void ask_lsn(const bool *on, struct state next, struct taker *taker)
{
    find_end(on, &next);
    if (on[COVER] && !next.is_demoted && next.covered_writes < next.primary.writes) {
        next.covered_writes = next.primary.writes;
        next.primary.lsn++;
    }

    next.client = next.primary;
    next.client.lsn += on[DEMOTED] && next.is_demoted;
    take(&next, "the client gets the current LSN", taker);
}

static void store_lsn(const bool *on, struct state next, struct taker *taker)
{
    if (find_end(on, &next) > next.archived_lsn)
        next.archived_lsn = next.primary.lsn;
    take(&next, "the archive stores the LSN", taker);
}

static void move_round(const bool *on, struct state next, struct taker *taker)
{
    if (next.is_in_round) {
        next.standby = next.round;
        next.standby.lsn = on[ORDER] ? next.round.lsn : next.archived_lsn;
    } else {
        next.round = (struct position){next.primary.writes, next.archived_lsn};
    }

    next.is_in_round = !next.is_in_round;
    take(&next, next.is_in_round ? "a round begins" : "the standby applies the round", taker);
}

static void change_role(struct state next, struct taker *taker)
{
    next.is_demoted = !next.is_demoted;
    if (next.is_demoted) {
        if (next.demotions++ < DEMOTIONS)
            take(&next, "the primary is demoted", taker);
        return;
    }

    take(&next, "the demotion is undone", taker);
    next.primary.lsn = next.covered_writes = 0;
    take(&next, "another standby is promoted, with an empty journal", taker);
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    struct state next = *(const struct state *)from;
    ask_lsn(model, next, taker);
    store_lsn(model, next, taker);
    move_round(model, next, taker);
    change_role(next, taker);
    if (!next.is_demoted && next.primary.writes++ < WRITES)
        take(&next, "the client writes", taker);
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->standby.writes == WRITES;
}

static struct world world_at(int i)
{
    return (struct world){"switchover", "a client reads its writes around switchovers", true, true,
                          30284};
}

static const struct planted planted[] = {{"switchover", {"cover"}, STALE},
                                         {"switchover", {"order"}, STALE},
                                         {"switchover", {"demoted"}, STALE},
                                         {"switchover", {"floor"}, STALE}};

const struct protocol protocol = PROTOCOL("replay_lsn_explorer", 1, NULL, NULL);
