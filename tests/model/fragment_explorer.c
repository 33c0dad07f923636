/* fragment_explorer.c: the model checker for the retry of plan fragments (distributed-queries.md,
 * D1 to D4).
 *
 * A gateway gathers four rows from two instances on other nodes, and either node can restart at any
 * step. An instance sends its rows in any order unless it is a plain scan. With a shuffle, each
 * instance first fetches its input from both nodes, and a second run of the producers may divide
 * the rows differently. The client must receive every row exactly once.
 */
#include <string.h>

#include "tests/model/explorer.h"

enum { NODES = 2, ROWS = 4, ALL_ROWS = 15, ALL_NODES = 3 };

enum rule { SKIP, BUFFER, BARRIER, TICKET, RULES };
static const struct rule_words rules[RULES] = {
    {"skip", "D1", "a second run skips as many rows as the client has from the first"},
    {"buffer", "D2", "rows in no fixed order are held back until their instance has ended"},
    {"barrier", "D3", "with a shuffle, all rows are held back until all instances have ended"},
    {"ticket", "D4", "a restarted node refuses the tickets of its earlier life"},
};

enum violation { NONE, TWICE, MISSING, FOREIGN, STUCK };
static const char *const violations[] = {"none", "the client received a row twice",
                                         "the result ended without a row",
                                         "an instance read the rows of another query", "stuck"};

enum shape { SCAN, JOIN, SHUFFLE, SHAPES };
struct model {
    enum shape shape;
    bool on[RULES];
};

enum phase { REMOTE, FAILED, AT_GATEWAY, ENDED };
struct instance {
    uint8_t phase;
    uint8_t unsent; /* A bit for each row. */
    uint8_t held;
    uint8_t delivered_count;
    uint8_t skip_count;
    uint8_t unfetched; /* A bit for each producer. */
};

struct state {
    uint8_t violation;
    uint8_t delivered;
    uint8_t restarted;
    struct instance instances[NODES];
};

/* Two ways to divide the rows among the instances. The first run takes the first one. */
static const uint8_t shares[2][NODES] = {{3, 12}, {5, 10}};

static bool has_barrier(const struct model *m)
{
    return m->shape == SHUFFLE && m->on[BARRIER];
}

static bool have_all_ended(const struct state *s)
{
    return s->instances[0].phase == ENDED && s->instances[1].phase == ENDED;
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return have_all_ended(s) && !s->instances[0].held && !s->instances[1].held;
}

static void take(struct taker *taker, struct state next, const char *words, int i)
{
    if (!next.violation && is_at_rest(NULL, &next) && next.delivered != ALL_ROWS)
        next.violation = MISSING;
    taker_step(taker, &next, "instance %d %s", i, words);
}

static void deliver(struct state *s, int i, uint8_t rows)
{
    if (s->delivered & rows)
        s->violation = TWICE;
    s->delivered |= rows;
    s->instances[i].delivered_count += (uint8_t)__builtin_popcount(rows);
}

static void send_row(const struct model *m, struct state next, int i, uint8_t row,
                     struct taker *taker)
{
    struct instance *in = &next.instances[i];
    in->unsent &= (uint8_t)~row;
    if (in->skip_count)
        in->skip_count--;
    else if (in->phase == REMOTE && m->shape != SCAN && m->on[BUFFER])
        in->held |= row;
    else
        deliver(&next, i, row);
    take(taker, next, "sends a row", i);
}

static void fetch(const struct model *m, struct state next, int i, int node, struct taker *taker)
{
    next.instances[i].unfetched &= (uint8_t)~(1 << node);
    if (next.restarted >> node & 1) {
        next.instances[i].phase = FAILED;
        next.violation = m->on[TICKET] ? NONE : FOREIGN;
    }
    take(taker, next, "asks a producer for its partition", i);
}

static void retry(const struct model *m, struct state next, int i, int division,
                  struct taker *taker)
{
    uint8_t skip_count = m->on[SKIP] ? next.instances[i].delivered_count : 0;
    next.instances[i] =
        (struct instance){.phase = AT_GATEWAY,
                          .unsent = has_barrier(m) ? (uint8_t)ALL_ROWS : shares[division][i],
                          .skip_count = skip_count};
    if (has_barrier(m))
        next.instances[!i] = (struct instance){.phase = ENDED};
    take(taker, next, "starts again at the gateway", i);
}

static void run(const struct model *m, struct state next, int i, struct taker *taker)
{
    struct instance *in = &next.instances[i];
    for (int node = 0; node < NODES; node++)
        if (in->unfetched >> node & 1)
            fetch(m, next, i, node, taker);
    for (int row = 1; row < 1 << ROWS && !in->unfetched; row <<= 1)
        if ((in->unsent & row) && (m->shape != SCAN || !(in->unsent & (row - 1))))
            send_row(m, next, i, (uint8_t)row, taker);
    in->phase = ENDED;
    if (!in->unsent)
        take(taker, next, "ends", i);
}

static void move_instance(const struct model *m, struct state next, int i, struct taker *taker)
{
    struct instance *in = &next.instances[i];
    if (in->phase == FAILED) {
        for (int division = 0; division <= (m->shape == SHUFFLE); division++)
            retry(m, next, i, division, taker);
    } else if (in->phase != ENDED) {
        run(m, next, i, taker);
    } else if (in->held && (!has_barrier(m) || have_all_ended(&next))) {
        deliver(&next, i, in->held);
        in->held = 0;
        take(taker, next, "has its rows passed to the client", i);
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    for (int i = 0; i < NODES; i++) {
        struct state next = *s;
        move_instance(model, next, i, taker);
        if (s->instances[i].phase == REMOTE) {
            next.instances[i].phase = FAILED;
            take(taker, next, "loses its connection", i);
        }
        next.restarted |= (uint8_t)(1 << i);
        if (next.restarted != s->restarted)
            take(taker, next, "has its node restarted", i);
    }
}

static void start(const void *model, void *state)
{
    const struct model *m = model;
    struct state *s = state;
    for (int i = 0; i < NODES; i++) {
        s->instances[i].unsent = shares[0][i];
        s->instances[i].unfetched = m->shape == SHUFFLE ? ALL_NODES : 0;
    }
}

static const void *make_model(int i, const bool *on)
{
    static struct model model;
    model.shape = (enum shape)i;
    memcpy(model.on, on, sizeof model.on);
    return &model;
}

static struct world world_at(int i)
{
    static const struct world worlds[SHAPES] = {
        {"scan", "the instances repeat the order of their rows", true, true, 0},
        {"join", "the instances send their rows in any order", true, true, 0},
        {"shuffle", "the instances read a shuffle", true, true, 0},
    };
    return worlds[i];
}

static const struct planted planted[] = {{"scan", {"skip"}, TWICE},
                                         {"join", {"buffer"}, TWICE},
                                         {"shuffle", {"barrier"}, TWICE},
                                         {"shuffle", {"ticket"}, FOREIGN}};

const struct protocol protocol = PROTOCOL("fragment_explorer", SHAPES, start, make_model);
