/* removal_explorer.c: the model checker for removing an index or a partition during traffic, and
 * for attaching a partition (transactions.md, S28 to S31).
 *
 * Two nodes each run any number of transactions, one at a time. A node learns of a committed step
 * at any later moment. A statement is planned with its node's catalog and runs later. A transaction
 * that has written can be prepared, after which only the Raft group knows about it.
 */
#include "tests/model/explorer.h"

enum { NODES = 2 };
enum scenario { DROP_INDEX, DETACH, ATTACH, SCENARIOS };

enum rule { PUBLISH, AWAIT, VERSION, DRAIN, KEEP, LOCK_DEFAULT, RULES };
static const struct rule_words rules[RULES] = {
    {"publish", "S28", "users are listed after every node has the previous step"},
    {"await", "S28", "the next step waits for the listed users"},
    {"version", "S29", "the group refuses writers that were planned before the step"},
    {"drain", "S29", "an index is dropped after the writers of older versions have ended"},
    {"keep", "S30", "a transaction keeps a partition that its snapshot has seen"},
    {"lock-default", "S31", "ATTACH waits for the writers of the default partition"},
};

enum violation { NONE, BAD_READ, BAD_WRITE, UNREPEATABLE, STUCK };
static const char *const violations[] = {"none", "a statement uses what has been removed",
                                         "a row is committed where it does not belong",
                                         "a snapshot loses rows", "stuck"};

/* HIDDEN is an invalid index or a pending detach. RETIRED is an index that writers skip, a detached
 * partition, or a default partition that has lost a range of keys. */
enum stage { IN_USE, HIDDEN, RETIRED, DROPPED };

struct node {
    uint8_t known, planned; /* Each is an enum stage. */
    uint8_t is_user, is_running, has_seen, has_written, is_listed, is_awaited;
};

struct state {
    uint8_t violation, stage, has_prepared;
    struct node nodes[NODES];
};

struct model {
    enum scenario scenario;
    const bool *on;
};

static enum stage last_stage(const struct model *m)
{
    return m->scenario == DROP_INDEX ? DROPPED : RETIRED;
}

static void run_statement(const struct model *m, struct state next, int i, struct taker *taker)
{
    struct node *n = &next.nodes[i];
    n->is_running = false;
    if (m->scenario != ATTACH && n->planned == IN_USE && next.stage >= RETIRED)
        next.violation = BAD_READ;
    if (m->scenario == DETACH && n->has_seen && n->planned != IN_USE)
        next.violation = UNREPEATABLE;
    n->has_seen |= n->planned == IN_USE;
    taker_step(taker, &next, "node %d reads", i);
    if (m->scenario == DETACH || n->planned >= RETIRED || next.stage == DROPPED ||
        (m->on[VERSION] && next.stage >= RETIRED))
        return;
    n->has_written = true;
    taker_step(taker, &next, "node %d writes", i);
}

static void move_node(const struct model *m, const struct state *s, int i, struct taker *taker)
{
    struct state next = *s;
    struct node *n = &next.nodes[i];
    n->known = s->stage;
    taker_step(taker, &next, "node %d learns of the step", i);
    next = *s;
    if (s->stage == HIDDEN && !n->is_listed && (n->known == HIDDEN || !m->on[PUBLISH])) {
        n->is_listed = true;
        n->is_awaited = n->is_user && m->on[AWAIT];
        taker_step(taker, &next, "node %d lists its users", i);
    }
    next = *s;
    if (n->is_running) {
        run_statement(m, next, i, taker);
        return;
    }
    n->is_user = n->is_running = true;
    n->planned = m->scenario == DETACH && m->on[KEEP] && n->has_seen ? IN_USE : n->known;
    taker_step(taker, &next, "node %d plans a statement", i);
    next.has_prepared |= n->has_written;
    *n = (struct node){.known = n->known, .is_listed = n->is_listed};
    taker_step(taker, &next, "node %d ends or prepares its transaction", i);
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct model *m = model;
    const struct state *s = from;
    struct state next = *s;
    bool has_writers = s->has_prepared, has_users = false;
    for (int i = 0; i < NODES; i++) {
        move_node(m, s, i, taker);
        has_writers |= s->nodes[i].has_written;
        has_users |= !s->nodes[i].is_listed || s->nodes[i].is_awaited;
    }
    next.has_prepared = false;
    next.violation = s->has_prepared && s->stage == last_stage(m) ? BAD_WRITE : NONE;
    taker_step(taker, &next, "the prepared rows are committed in stage %d", s->stage);
    bool drains = m->scenario == ATTACH ? m->on[LOCK_DEFAULT] : s->stage == RETIRED && m->on[DRAIN];
    if (s->stage == last_stage(m) || (s->stage == HIDDEN && has_users) || (drains && has_writers))
        return;
    next = *s;
    next.stage = m->scenario == ATTACH ? RETIRED : s->stage + 1;
    taker_step(taker, &next, "stage %d is committed", next.stage);
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->stage == last_stage(model);
}

static const void *make_model(int i, const bool *on)
{
    static struct model model;
    model = (struct model){(enum scenario)i, on};
    return &model;
}

static struct world world_at(int i)
{
    static const struct world worlds[SCENARIOS] = {
        {"index", "DROP INDEX CONCURRENTLY", true, true, 3577},
        {"detach", "DETACH PARTITION CONCURRENTLY", true, true, 404},
        {"attach", "ATTACH PARTITION beside a default partition", true, true, 216},
    };
    return worlds[i];
}

static const struct planted planted[] = {
    {"index", {"publish"}, BAD_READ},        {"index", {"await"}, BAD_READ},
    {"index", {"drain"}, BAD_WRITE},         {"detach", {"await"}, BAD_READ},
    {"detach", {"keep"}, UNREPEATABLE},      {"attach", {"version"}, BAD_WRITE},
    {"attach", {"lock-default"}, BAD_WRITE},
};

const struct protocol protocol = PROTOCOL("removal_explorer", SCENARIOS, NULL, make_model);
