/* retention_explorer.c: the model checker for the retention of scheduled backups
 * (client/backup/backup_run.h).
 *
 * Two runners create and delete chains in one destination. The model has no lock, because a lease
 * can expire, and no clock, so any chain may seem old enough to be the anchor. A runner can crash
 * at any step, and a chain can be corrupt from the start. Once there is an intact chain, there must
 * always be one, and no incremental file may outlive its base.
 */
#include "tests/model/explorer.h"

enum { RUNNERS = 2, CHAINS = 3, BASE = 1, INCREMENT = 2, CORRUPT = 4 };

enum rule { VERIFY, OLDER, BACKWARD, RULES };
static const struct rule_words rules[RULES] = {
    {"verify", "1", "the anchor is verified before anything is deleted"},
    {"older", "2", "only chains that are older than the anchor are deleted"},
    {"backward", "3", "a chain's files are deleted from the last to the first"},
};

enum violation { NONE, LOST, ORPHAN, STUCK };
static const char *const violations[] = {"none", "the last intact backup was deleted",
                                         "an incremental file has lost its base", "stuck"};

struct state {
    uint8_t violation;
    uint8_t written; /* A bit for each chain. A stalled runner can finish an old chain late. */
    uint8_t chains[CHAINS];
    uint8_t anchors[RUNNERS]; /* One more than the runner's anchor, or 0. */
};

static bool is_intact(uint8_t chain)
{
    return (chain & (BASE | CORRUPT)) == BASE;
}

static bool has_backup(const struct state *s)
{
    return is_intact(s->chains[0]) || is_intact(s->chains[1]) || is_intact(s->chains[2]);
}

static void take(struct taker *taker, const struct state *next, const char *words, int number)
{
    taker_step(taker, next, "%s %d", words, number);
}

static void move_runner(const bool *on, const struct state *s, int runner, int chain,
                        struct taker *taker)
{
    struct state next = *s;
    int anchor = s->anchors[runner] - 1, files = s->chains[chain] & (BASE | INCREMENT);
    if (anchor < 0 && (on[VERIFY] ? is_intact(s->chains[chain]) : files)) {
        next.anchors[runner] = (uint8_t)(chain + 1);
        take(taker, &next, "a runner anchors at chain", chain);
    } else if (chain == anchor) {
        next.anchors[runner] = 0;
        take(taker, &next, "the run ends or crashes for runner", runner);
    } else if (anchor >= 0 && files && (chain < anchor || !on[OLDER])) {
        next.chains[chain] &= (uint8_t)~(on[BACKWARD] && files & INCREMENT ? INCREMENT : BASE);
        if ((next.chains[chain] & (BASE | INCREMENT)) == INCREMENT)
            next.violation = ORPHAN;
        else if (has_backup(s) && !has_backup(&next))
            next.violation = LOST;
        take(taker, &next, "a runner deletes a file of chain", chain);
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    for (int chain = 0; chain < CHAINS; chain++) {
        for (int runner = 0; runner < RUNNERS; runner++)
            move_runner(model, s, runner, chain, taker);
        for (int flaw = 0; flaw <= CORRUPT && !(s->written >> chain & 1); flaw += CORRUPT) {
            struct state next = *s;
            next.written |= (uint8_t)(1 << chain);
            next.chains[chain] = (uint8_t)(BASE | INCREMENT | flaw);
            take(taker, &next, flaw ? "a runner writes corrupt chain" : "a runner writes chain",
                 chain);
        }
    }
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return !s->anchors[0] && !s->anchors[1];
}

static struct world world_at(int i)
{
    return (struct world){"unlocked", "two runners prune three chains at once", true, true, 518};
}

static const struct planted planted[] = {{"unlocked", {"verify"}, LOST},
                                         {"unlocked", {"older"}, LOST},
                                         {"unlocked", {"backward"}, ORPHAN}};

const struct protocol protocol = PROTOCOL("retention_explorer", 1, NULL, NULL);
