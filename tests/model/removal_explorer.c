/* removal_explorer.c: the model checker for removing an index or a partition during traffic, and
 * for attaching a partition (transactions.md, S28 to S32).
 *
 * Two nodes each run any number of transactions, one at a time. A node learns of a committed step
 * at any later moment. A statement is planned with its node's catalog and runs later. A transaction
 * that has written can be prepared, after which only the Raft group knows about it.
 *
 * Node 1 can lose its catalog lease at any moment. The change then ignores its transaction, and the
 * node loads the catalog before it plans another statement.
 */
#include "tests/model/explorer.h"

enum { NODES = 2 };
enum scenario { DROP_INDEX, DETACH, ATTACH, SCENARIOS };

enum rule { PUBLISH, AWAIT, VERSION, DRAIN, KEEP, LOCK_DEFAULT, CONFIRM, LOST, RULES };
static const struct rule_words rules[RULES] = {
    {"publish", "S28", "users are listed after every node has the previous step"},
    {"await", "S28", "the next step waits for the listed users"},
    {"version", "S29", "the group refuses writers that were planned before the step"},
    {"drain", "S29", "an index is dropped after the writers of older versions have ended"},
    {"keep", "S30", "a transaction keeps a partition that its snapshot has seen"},
    {"lock-default", "S31", "ATTACH waits for the writers of the default partition"},
    {"confirm", "S32", "a statement checks the lease and its plan after it has its snapshot"},
    {"lost", "S32", "a transaction fails if its partition was detached without waiting for it"},
};

enum violation { NONE, BAD_READ, BAD_WRITE, UNREPEATABLE, STUCK };
static const char *const violations[] = {"none", "a statement uses what has been removed",
                                         "a row is committed where it does not belong",
                                         "a snapshot loses rows", "stuck"};

/* HIDDEN is an invalid index or a pending detach. RETIRED is an index that writers skip, a detached
 * partition, or a default partition that has lost a range of keys. */
enum stage { IN_USE, HIDDEN, RETIRED, DROPPED };

struct node {
    uint8_t known, view, planned; /* Each is an enum stage. */
    uint8_t is_user, is_running, has_seen, has_written, is_listed, is_awaited;
    uint8_t must_load, is_revoked;
    uint8_t has_snapshot, snapshot; /* The stage in which the running statement took it. */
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
    if (!n->has_snapshot) {
        n->has_snapshot = true;
        /* The transactions of DETACH keep their first snapshot. */
        n->snapshot = m->scenario == DETACH && n->has_seen ? IN_USE : next.stage;
        taker_step(taker, &next, "node %d takes a snapshot", i);
        return;
    }
    bool is_late = n->snapshot >= RETIRED;
    n->is_running = n->has_snapshot = false;
    n->snapshot = IN_USE;
    if (m->on[CONFIRM] && n->is_revoked) {
        if (n->must_load)
            return;
        bool is_lost = m->on[LOST] && m->scenario == DETACH && n->has_seen && n->known == RETIRED;
        if (is_lost || n->known != n->view) {
            taker_step(taker, &next, "node %d discards the statement's result", i);
            return;
        }
    }
    if (m->scenario != ATTACH && n->planned == IN_USE && is_late)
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
    if (i == 1) {
        n->must_load = true;
        n->is_revoked = n->is_user;
        n->is_listed |= s->stage == HIDDEN;
        n->is_awaited = false;
        taker_step(taker, &next, "node %d loses its lease", i);
        next = *s;
    }
    n->known = s->stage;
    n->must_load = false;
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
    if (n->must_load)
        return;
    bool keeps = m->scenario == DETACH && m->on[KEEP] && n->has_seen && n->known == HIDDEN;
    n->is_user = n->is_running = true;
    n->view = n->known;
    n->planned = keeps ? IN_USE : n->known;
    taker_step(taker, &next, "node %d plans a statement", i);
    next.has_prepared |= n->has_written && !n->is_revoked;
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
        {"index", "DROP INDEX CONCURRENTLY", true, true, 42056},
        {"detach", "DETACH PARTITION CONCURRENTLY", true, true, 5261},
        {"attach", "ATTACH PARTITION beside a default partition", true, true, 1920},
    };
    return worlds[i];
}

static const struct planted planted[] = {
    {"index", {"publish"}, BAD_READ},        {"index", {"await"}, BAD_READ},
    {"index", {"drain"}, BAD_WRITE},         {"detach", {"await"}, BAD_READ},
    {"detach", {"keep"}, UNREPEATABLE},      {"attach", {"version"}, BAD_WRITE},
    {"attach", {"lock-default"}, BAD_WRITE}, {"index", {"confirm"}, BAD_READ},
    {"detach", {"confirm"}, BAD_READ},       {"detach", {"lost"}, UNREPEATABLE},
};

const struct protocol protocol = PROTOCOL("removal_explorer", SCENARIOS, NULL, make_model);
