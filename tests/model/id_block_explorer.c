/* id_block_explorer.c: the model checker for blocks of transaction IDs (transactions.md, R19, R20).
 *
 * A node draws blocks from the counter, and runs transactions one after the other. It can restart,
 * or lose its lease and regain it. A reader takes xmax from the counter, and then asks the node, or
 * skips it while it has no lease. txid_explorer.c checks the commits themselves.
 */
#include "tests/model/explorer.h"

enum { BLOCK_IDS = 2, IDS_MAX = 6, FIRST_ID = 1 };

enum rule { CEILING, FENCE, LATE_BLOCK, LEASE_FROM_DRAW, RULES };
static const struct rule_words rules[RULES] = {
    {"ceiling", "S24", "the counter survives the loss of its leader"},
    {"fence", "R19", "a node that has answered assigns no ID below xmax"},
    {"late_block", "R19", "that includes the IDs of a draw that was under way"},
    {"lease_from_draw", "R20", "the lease of an ID counts from before its draw"},
};

enum violation { NONE, REPEATED, MISSED, STUCK };
static const char *const violations[] = {"none", "an ID is assigned twice",
                                         "a finished transaction commits later", "stuck"};

enum step { UNREAD, READ, ANSWERED };

struct state {
    uint8_t violation, step;
    uint8_t counter, xmax, floor;
    uint8_t next, end; /* The node's block. */
    uint8_t drawn;     /* The first ID of a block on its way to the node, or 0. */
    uint8_t open;      /* The ID of the running transaction, or 0. */
    uint8_t listed;    /* The ID that the reader counts as running, or 0. */
    uint8_t used;      /* A bit for each ID that has been assigned. */
    bool is_cut_off;
    bool is_draw_revoked, is_block_revoked, is_open_revoked;
};

static void start(const void *model, void *state)
{
    *(struct state *)state = (struct state){.counter = FIRST_ID};
}

static void move_block(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->drawn) {
        next.next = s->drawn;
        next.end = s->drawn + BLOCK_IDS;
        next.floor = on[LATE_BLOCK] ? s->floor : 0;
        next.is_block_revoked = s->is_draw_revoked;
        next.drawn = 0;
        taker_step(taker, &next, "the block arrives");
    } else if (s->counter + BLOCK_IDS <= FIRST_ID + IDS_MAX && !s->is_cut_off) {
        next.drawn = s->counter;
        next.counter += BLOCK_IDS;
        next.is_draw_revoked = false;
        taker_step(taker, &next, "the counter gives a block");
    }
}

static void move_writer(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->open) {
        bool may_commit = !s->is_open_revoked && !s->is_cut_off;
        bool counts_as_finished = s->step == ANSWERED && s->open < s->xmax && s->open != s->listed;
        next.open = 0;
        next.violation = may_commit && counts_as_finished ? MISSED : NONE;
        taker_step(taker, &next, "transaction %d %s", s->open, may_commit ? "commits" : "fails");
    } else if (s->next < s->end && s->next >= s->floor) {
        next.open = next.next++;
        next.violation = s->used >> next.open & 1 ? REPEATED : NONE;
        next.used |= 1 << next.open;
        next.is_open_revoked = on[LEASE_FROM_DRAW] ? s->is_block_revoked : s->is_cut_off;
        taker_step(taker, &next, "the node assigns %d", next.open);
    }
}

static void move_reader(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.step++;
    if (s->step == UNREAD) {
        next.xmax = s->counter;
        taker_step(taker, &next, "the reader reads the counter");
    } else if (s->step == READ && s->is_cut_off) {
        taker_step(taker, &next, "the reader skips the node");
    } else if (s->step == READ) {
        next.listed = s->open;
        next.floor = on[FENCE] ? s->xmax : 0;
        taker_step(taker, &next, "the reader asks the node");
    }
}

static void move_faults(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.is_cut_off = !s->is_cut_off;
    if (next.is_cut_off)
        next.is_draw_revoked = next.is_block_revoked = next.is_open_revoked = true;
    taker_step(taker, &next, "the node %s its lease", next.is_cut_off ? "loses" : "regains");

    next = *s;
    next.next = next.end = next.drawn = next.open = next.floor = 0;
    taker_step(taker, &next, "the node restarts");

    next = *s;
    next.counter = FIRST_ID;
    if (!on[CEILING])
        taker_step(taker, &next, "the counter's leader changes");
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    move_block(model, from, taker);
    move_writer(model, from, taker);
    move_reader(model, from, taker);
    move_faults(model, from, taker);
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->step == ANSWERED;
}

static struct world world_at(int i)
{
    return (struct world){"one", "one writing node and one reader", true, true};
}

static const struct planted planted[] = {{"one", {"ceiling"}, REPEATED},
                                         {"one", {"fence"}, MISSED},
                                         {"one", {"late_block"}, MISSED},
                                         {"one", {"lease_from_draw"}, MISSED}};

const struct protocol protocol = PROTOCOL("id_block_explorer", 1, start, NULL);
