/* switchover_explorer.c: the model checker for a switchover (server/backup/role_call.h).
 *
 * The primary has two nodes, each of which commits one write. A commit tests the node's fence, gets
 * its timestamp later, and is then acknowledged. The operator's command can be interrupted after
 * any step and run again, while another operator cancels the switchover. Timestamps count commits.
 */
#include "tests/model/explorer.h"

enum { NODES = 2, UNDOS = 2 };

enum rule { FENCE, DRAIN, AWAIT, HAND_OVER, SAME_DEMOTION, NO_LATE_UNDO, RULES };
static const struct rule_words rules[RULES] = {
    {"fence", "SB7", "a node refuses commits before it is drained"},
    {"drain", "SB7", "the final timestamp follows the commits under way"},
    {"await", "SB7", "the standby has applied the final timestamp"},
    {"hand_over", "SB7", "the primary records its replacement before the promotion"},
    {"same_demotion", "SB7", "the record needs the final timestamp that was awaited"},
    {"no_late_undo", "SB7", "a replaced primary refuses an undo"},
};

enum violation { NONE, LOST_WRITE, STUCK };
static const char *const violations[] = {"none", "an acknowledged write is lost", "stuck"};

enum commit { IDLE, UNDER_WAY, ENDED };
enum step { TO_DEMOTE, TO_AWAIT, TO_HAND_OVER, TO_PROMOTE };

struct state {
    uint8_t violation;
    uint8_t commit[NODES], is_fenced[NODES], is_drained[NODES];
    uint8_t clock, applied, is_promoted;
    uint8_t is_demoted, is_replaced;
    uint8_t final, awaited; /* Each is one more than a timestamp, or 0. */
    uint8_t step, undos;
};

static void start(const void *model, void *state)
{
    *(struct state *)state = (struct state){0};
}

static void take(struct taker *taker, struct state next, const char *what)
{
    next.violation = next.is_promoted && next.applied < next.clock ? LOST_WRITE : NONE;
    taker_step(taker, &next, "%s", what);
}

static void move_node(const bool *on, const struct state *s, int i, struct taker *taker)
{
    struct state next = *s;
    if (s->commit[i] == UNDER_WAY || (s->commit[i] == IDLE && !s->is_fenced[i])) {
        next.clock += s->commit[i] == UNDER_WAY;
        next.commit[i]++;
        take(taker, next, s->commit[i] == IDLE ? "a commit begins" : "a commit is acknowledged");
    }
    next = *s;
    next.is_fenced[i] = s->is_demoted;
    take(taker, next, "a node learns the role");
    if (s->is_demoted && !s->final && (s->is_fenced[i] || !on[FENCE]) &&
        (s->commit[i] != UNDER_WAY || !on[DRAIN])) {
        next = *s;
        next.is_drained[i] = true;
        take(taker, next, "a node is drained");
    }
}

static void move_command(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.step = TO_DEMOTE;
    next.awaited = 0;
    take(taker, next, "the command is run again");
    next = *s;
    if (s->step == TO_DEMOTE && !s->is_demoted) {
        next.is_demoted = true;
        take(taker, next, "the primary is demoted");
    } else if (s->step == TO_DEMOTE && (s->final || (s->is_drained[0] && s->is_drained[1]))) {
        next.awaited = next.final = s->final ? s->final : s->clock + 1;
        next.step++;
        take(taker, next, "the final timestamp is stored");
    } else if (s->step == TO_AWAIT && (s->applied + 1 >= s->awaited || !on[AWAIT])) {
        next.step++;
        take(taker, next, "the command has waited for the standby");
    } else if (s->step == TO_HAND_OVER && (s->final == s->awaited || !on[SAME_DEMOTION])) {
        next.is_replaced = on[HAND_OVER];
        next.step++;
        take(taker, next, "the primary hands over");
    } else if (s->step == TO_PROMOTE) {
        next.is_promoted = true;
        take(taker, next, "the standby is promoted");
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const bool *on = model;
    const struct state *s = from;
    struct state next = *s;
    for (int i = 0; i < NODES; i++)
        move_node(on, s, i, taker);
    move_command(on, s, taker);
    if (!s->is_promoted && s->applied < s->clock) {
        next.applied++;
        take(taker, next, "the standby applies a file");
    }
    if (s->is_demoted && s->undos < UNDOS && (!s->is_replaced || !on[NO_LATE_UNDO])) {
        next = *s;
        next.undos++;
        next.is_demoted = next.is_replaced = next.final = 0;
        next.is_drained[0] = next.is_drained[1] = false;
        take(taker, next, "the switchover is canceled");
    }
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->is_promoted;
}

static struct world world_at(int i)
{
    return (struct world){"two", "two nodes write during a switchover with undos", true, true, 857};
}

static const struct planted planted[] = {
    {"two", {"fence"}, LOST_WRITE},         {"two", {"drain"}, LOST_WRITE},
    {"two", {"await"}, LOST_WRITE},         {"two", {"hand_over"}, LOST_WRITE},
    {"two", {"same_demotion"}, LOST_WRITE}, {"two", {"no_late_undo"}, LOST_WRITE}};

const struct protocol protocol = PROTOCOL("switchover_explorer", 1, start, NULL);
