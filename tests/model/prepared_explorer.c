/* prepared_explorer.c: the model checker for the images of prepared transactions
 * (transactions.md, K7 to K9).
 *
 * One transaction is prepared. Its own session and a backup store its image, and any session may
 * finish it or fail to. At any time the cluster is restored, and two nodes then prepare the image
 * again. Every process can crash, which releases its locks.
 */
#include "tests/model/explorer.h"

enum { NODES = 2, FINISHER = NODES + 1 };

enum rule { ONE_COMMIT, CHECK, IMAGE_FIRST, NAME_FIRST, MARK, RULES };
static const struct rule_words rules[RULES] = {
    {"one_commit", "K7", "the outcome and the deletion of the image are one commit"},
    {"check", "K8", "a writer checks under the header's lock that the transaction still waits"},
    {"image_first", "K8", "PREPARE TRANSACTION is acknowledged after its image"},
    {"name_first", "K9", "the recovery reads an image under the lock on its name"},
    {"mark", "K9", "the cluster refuses writes until every image has its transaction"},
};

enum violation { NONE, RETURNED, LOST, UNLOCKED, STUCK };
static const char *const violations[] = {"none", "a finished transaction is prepared again",
                                         "an acknowledged transaction is lost",
                                         "a session writes the transaction's rows", "stuck"};

enum step { IDLE, HAS_LOCK, HAS_READ };

struct state {
    uint8_t is_prepared, is_acknowledged, is_adopted, has_ended, has_image;
    uint8_t is_restored, has_mark;
    uint8_t header_holder, name_holder; /* A node's number from 1 on, FINISHER, or 0. */
    uint8_t steps[NODES];
    uint8_t violation;
};

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return s->is_restored && !s->has_mark && !s->is_prepared;
}

static void take(struct taker *taker, struct state next, const char *what)
{
    if (next.has_ended && next.is_prepared)
        next.violation = RETURNED;
    taker->take(taker, &next, what);
}

static void crash(const struct state *s, uint8_t node, struct taker *taker)
{
    struct state next = *s;
    next.steps[node - 1] = IDLE;
    next.header_holder = s->header_holder == node ? 0 : s->header_holder;
    next.name_holder = s->name_holder == node ? 0 : s->name_holder;
    take(taker, next, "a node gives up or crashes");
}

static void move_writer(const bool *on, const struct state *s, uint8_t node, struct taker *taker)
{
    struct state next = *s;
    uint8_t *step = &next.steps[node - 1];
    if (*step == IDLE && s->is_prepared && !s->has_image) {
        *step = HAS_READ;
        take(taker, next, "a writer reads the transaction");
    } else if (*step == HAS_READ && !s->header_holder) {
        bool is_waiting = s->is_prepared && !s->is_adopted;
        next.header_holder = is_waiting || !on[CHECK] ? node : 0;
        *step = next.header_holder ? HAS_LOCK : IDLE;
        take(taker, next, "a writer locks the header, and checks the transaction");
    } else if (*step == HAS_LOCK) {
        next.has_image = true;
        next.header_holder = 0;
        *step = IDLE;
        take(taker, next, "a writer commits the image");
    }
}

static void move_finisher(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->is_prepared && !s->is_adopted) {
        next.is_adopted = true;
        take(taker, next, "a session takes the transaction over");
    } else if (s->is_adopted && !s->header_holder) {
        next.header_holder = FINISHER;
        take(taker, next, "the session locks the header");
    } else if (s->header_holder == FINISHER) {
        next.has_ended = true;
        next.has_image &= !on[ONE_COMMIT];
        next.is_prepared = next.is_adopted = next.header_holder = 0;
        take(taker, next, "the session commits the outcome");
    }

    if (s->is_adopted) {
        next = *s;
        next.is_adopted = false;
        next.header_holder = s->header_holder == FINISHER ? 0 : s->header_holder;
        take(taker, next, "the session fails");
    }
}

static void move_recovery(const bool *on, const struct state *s, uint8_t node, struct taker *taker)
{
    struct state next = *s;
    uint8_t *step = &next.steps[node - 1];
    bool is_name_free = !s->name_holder && !s->is_prepared;
    if (*step == IDLE && s->has_image && !s->is_prepared) {
        *step = HAS_READ;
        take(taker, next, "a node lists the image");
    } else if (*step == HAS_READ && is_name_free) {
        next.name_holder = s->has_image || !on[NAME_FIRST] ? node : 0;
        *step = next.name_holder ? HAS_LOCK : IDLE;
        take(taker, next, "a node locks the name, and reads the image");
    } else if (*step == HAS_LOCK) {
        next.is_prepared = true;
        next.name_holder = 0;
        *step = IDLE;
        take(taker, next, "a node prepares the transaction again");
    }
}

static void move_cluster(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    bool awaits_recovery = s->has_image && !s->is_prepared;
    if (!s->is_restored) {
        bool is_lost = s->is_acknowledged && !s->has_ended && !s->has_image;
        take(taker,
             (struct state){.has_ended = s->has_ended,
                            .has_image = s->has_image,
                            .is_restored = true,
                            .has_mark = s->has_image,
                            .violation = is_lost ? LOST : NONE},
             "the cluster is restored to this point in time");
    } else if (s->has_mark && (!awaits_recovery || !on[MARK])) {
        next.has_mark = false;
        next.violation = awaits_recovery ? UNLOCKED : NONE;
        take(taker, next, "a node removes the mark");
    }

    next = *s;
    if (!s->is_restored && !next.is_acknowledged++ && (s->has_image || !on[IMAGE_FIRST]))
        take(taker, next, "PREPARE TRANSACTION is acknowledged");
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    for (int node = 1; node <= NODES; node++) {
        (s->is_restored ? move_recovery : move_writer)(model, s, (uint8_t)node, taker);
        if (s->steps[node - 1] != IDLE)
            crash(s, (uint8_t)node, taker);
    }
    move_finisher(model, s, taker);
    move_cluster(model, s, taker);
}

static void start(const void *model, void *state)
{
    *(struct state *)state = (struct state){.is_prepared = true};
}

static struct world world_at(int i)
{
    return (struct world){"restore", "two nodes, a finishing session and a restore", true, true,
                          86};
}

static const struct planted planted[] = {
    {"restore", {"one_commit"}, RETURNED}, {"restore", {"check"}, RETURNED},
    {"restore", {"image_first"}, LOST},    {"restore", {"name_first"}, RETURNED},
    {"restore", {"mark"}, UNLOCKED},
};

const struct protocol protocol = PROTOCOL("prepared_explorer", 1, start, NULL);
