/* lease_explorer.c: the model checker for table locks when a node's lease lapses (transactions.md,
 * S12).
 *
 * One node holds locks under a lease. The lease lasts while a majority of its peers support it,
 * each with a time-limited promise to respect those locks. A peer whose promise has expired may
 * report that to a schema change, which revokes the peer's support. Once a majority has done so,
 * the schema change may ignore the locks. After that, the node must never hold a lease while it
 * considers its locks intact. At any time, promises can expire, replies can be delayed or lost, and
 * peers can restart.
 */
#include "tests/model/explorer.h"

enum { PEERS_MAX = 4 };

enum rule { COUNTED, RECHECK, BOOT_EPOCH, MAJORITY, RULES };
static const struct rule_words rules[RULES] = {
    {"counted", "S12", "a peer counts a revocation before it reports that its support is over"},
    {"recheck", "S12", "it reports nothing if it has renewed its promise since it looked"},
    {"boot-epoch", "S12", "a restart of a peer counts as a revocation"},
    {"majority", "S12", "the locks survive only if a majority has revoked nothing"},
};

enum violation { NONE, IGNORED_LOCKS, STUCK };
static const char *const violations[] = {"none", "locks count as intact after they were ignored",
                                         "stuck"};

static const struct scenario {
    struct world world;
    int peers;
    /* The limit on how often, in total, peers may revoke their grant of the lease or restart. */
    int changes_max;
    /* A peer revokes its grant of the lease in one step, and its answers arrive at once. */
    bool is_atomic;
} scenarios[] = {
    {{"three", "three nodes with delayed answers and restarts", false, true, 12435}, 2, 3, false},
    {{"five", "five nodes", false, true, 14181}, 4, 3, true},
};

enum revocation_step { IDLE, SAW_EXPIRED, WAS_OVERTAKEN, HAS_COUNTED };

struct peer {
    uint8_t has_promised, step, said_over, revocations, boot_epoch;
    /* This peer's reply that is in flight to the lease holder. The grant of the lease that it
     * carries has not expired. */
    uint8_t has_answer, answer_revocations, answer_boot_epoch;
    /* What the node that holds the lease knows of this peer. */
    uint8_t supports, seen_revocations, seen_boot_epoch, changed_in_lapse;
};

struct state {
    struct peer peers[PEERS_MAX];
    uint8_t changes, locks_ignored, locks_lost, violation;
};

struct model {
    const bool *on;
    const struct scenario *scenario;
};

static bool is_majority(const struct model *m, int count)
{
    return 2 * count > m->scenario->peers + 1;
}

static bool has_lease(const struct model *m, const struct state *s)
{
    int count = 1;
    for (int i = 0; i < m->scenario->peers; i++)
        count += s->peers[i].supports;
    return is_majority(m, count);
}

static void take(const struct model *m, struct taker *taker, struct state next, int peer,
                 const char *words)
{
    int over = 0;
    for (int i = 0; i < m->scenario->peers; i++)
        over += next.peers[i].said_over;
    next.locks_ignored |= is_majority(m, over);
    if (next.locks_ignored && !next.locks_lost && has_lease(m, &next))
        next.violation = IGNORED_LOCKS;
    taker_step(taker, &next, "peer %d %s", peer + 1, words);
}

static void receive_answer(const struct model *m, struct state *s, struct peer *p)
{
    bool had_lease = has_lease(m, s);
    p->changed_in_lapse |= p->answer_revocations != p->seen_revocations ||
                           (m->on[BOOT_EPOCH] && p->answer_boot_epoch != p->seen_boot_epoch);
    p->seen_revocations = p->answer_revocations;
    p->seen_boot_epoch = p->answer_boot_epoch;
    p->supports = true;
    p->has_answer = p->answer_revocations = p->answer_boot_epoch = 0;
    if (!has_lease(m, s))
        return;
    int unchanged = 0;
    for (int i = 0; i < m->scenario->peers; i++) {
        unchanged += s->peers[i].supports && !s->peers[i].changed_in_lapse;
        s->peers[i].changed_in_lapse = false;
    }
    if (!had_lease && !(m->on[MAJORITY] ? is_majority(m, unchanged + 1) : unchanged > 0))
        s->locks_lost = true;
}

static void move_support(const struct model *m, const struct state *s, int i, struct taker *taker)
{
    struct state next = *s;
    struct peer *p = &next.peers[i];
    p->has_promised = p->has_answer = true;
    p->said_over = false;
    p->step = m->on[RECHECK] && p->step == HAS_COUNTED ? IDLE : p->step;
    p->step = m->on[RECHECK] && p->step == SAW_EXPIRED ? WAS_OVERTAKEN : p->step;
    p->answer_revocations = p->revocations;
    p->answer_boot_epoch = p->boot_epoch;
    if (m->scenario->is_atomic)
        receive_answer(m, &next, p);
    take(m, taker, next, i, "renews its promise");
    next = *s;
    if (p->has_answer) {
        receive_answer(m, &next, p);
        take(m, taker, next, i, "is heard");
    }
    next = *s;
    if (p->supports) {
        p->supports = false;
        take(m, taker, next, i, "no longer counts for the lease");
    } else if (p->has_promised) {
        p->has_promised = p->has_answer = p->answer_revocations = p->answer_boot_epoch = 0;
        take(m, taker, next, i, "lets its promise expire");
    }
}

static void move_revocation(const struct model *m, const struct state *s, int i,
                            struct taker *taker)
{
    struct state next = *s;
    struct peer *p = &next.peers[i];
    bool may_change = s->changes < m->scenario->changes_max;
    if (p->step == IDLE && !p->has_promised && may_change) {
        next.changes++;
        p->step = m->scenario->is_atomic ? IDLE : SAW_EXPIRED;
        p->said_over |= m->scenario->is_atomic;
        p->revocations += m->scenario->is_atomic && m->on[COUNTED];
        take(m, taker, next, i, "finds its promise expired");
    } else if (p->step == SAW_EXPIRED || p->step == WAS_OVERTAKEN) {
        p->step = p->step == SAW_EXPIRED ? HAS_COUNTED : IDLE;
        p->revocations += m->on[COUNTED];
        take(m, taker, next, i, "counts a revocation");
    } else if (p->step == HAS_COUNTED) {
        p->step = IDLE;
        p->said_over |= !p->has_promised;
        take(m, taker, next, i, "answers the schema change");
    }
    next = *s;
    if (may_change && !m->scenario->is_atomic) {
        next.changes++;
        p->boot_epoch++;
        p->revocations = p->step = 0;
        take(m, taker, next, i, "restarts");
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct model *m = model;
    const struct state *s = from;
    for (int i = 0; i < m->scenario->peers && !s->locks_lost; i++) {
        move_support(m, s, i, taker);
        move_revocation(m, s, i, taker);
    }
}

static void start(const void *model, void *state)
{
    struct state *s = state;
    for (int i = 0; i < ((const struct model *)model)->scenario->peers; i++)
        s->peers[i].has_promised = s->peers[i].supports = true;
}

static bool is_at_rest(const void *model, const void *state)
{
    return true;
}

static struct world world_at(int i)
{
    return scenarios[i].world;
}

static const void *make_model(int i, const bool *on)
{
    static struct model model;
    model = (struct model){on, &scenarios[i]};
    return &model;
}

static const struct planted planted[] = {
    {"three", {"counted"}, IGNORED_LOCKS},
    {"three", {"recheck"}, IGNORED_LOCKS},
    {"three", {"boot-epoch"}, IGNORED_LOCKS},
    {"five", {"majority"}, IGNORED_LOCKS},
};

const struct protocol protocol = PROTOCOL("lease_explorer", COUNT(scenarios), start, make_model);
