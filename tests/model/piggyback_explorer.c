/* piggyback_explorer.c: the model checker for frames on another connection (links.md, N10, N11).
 *
 * A connection sends each frame on its own socket or on one of two carriers. The three sockets
 * deliver independently, and a carrier can break and lose what is in flight. The frames must be
 * served in order and without a gap. The connection must end if a frame is lost, and only then.
 */
#include "tests/model/explorer.h"

enum { FRAMES = 5, OWN = 0, SOCKETS = 3, SLOTS = 2 * FRAMES + 1 };

enum rule { OFFSET, NUMBER, BARRIER, ONE_CARRIER, REPORT, RULES };
static const struct rule_words rules[RULES] = {
    {"offset", "N10", "a chunk waits for the earlier bytes of the connection's own socket"},
    {"number", "N10", "chunks are served in the order of their numbers"},
    {"barrier", "N10", "a barrier waits for the earlier chunks"},
    {"one-carrier", "N11", "the carrier changes only after a barrier"},
    {"report", "N11", "the sender writes a barrier when the carrier ends"},
};

enum violation { NONE, ORDER, NEEDLESS_END, STUCK };
static const char *const violations[] = {"none", "a frame is served out of order",
                                         "the connection ends without a loss", "stuck"};

/* A frame, a chunk with one frame, or a barrier, which has a carrier and no frame. */
struct item {
    uint8_t frame, number, offset, carrier;
};

struct state {
    uint8_t violation, is_ended, has_lost;
    uint8_t sent_frames, sent_chunks, carrier;
    uint8_t served_frames, served_chunks;
    uint8_t written[SOCKETS], read[SOCKETS];
    uint8_t is_closed_at_sender[SOCKETS], is_closed_at_receiver[SOCKETS];
    struct item wire[SOCKETS][SLOTS];
    struct item arrived[FRAMES + 1]; /* By the number of the chunk. */
};

static void write_barrier(struct state *s)
{
    if (s->carrier)
        s->wire[OWN][s->written[OWN]++] =
            (struct item){.number = s->sent_chunks, .carrier = s->carrier};
    s->carrier = 0;
}

static void send_frame(const bool *on, const struct state *s, uint8_t via, struct taker *taker)
{
    bool changes_carrier = via != OWN && s->carrier && s->carrier != via;
    if (s->sent_frames == FRAMES || s->is_closed_at_sender[via] ||
        (changes_carrier && on[ONE_CARRIER]))
        return;

    struct state next = *s;
    struct item item = {.frame = ++next.sent_frames};
    if (via == OWN) {
        write_barrier(&next);
    } else {
        item.number = next.sent_chunks++;
        item.offset = next.written[OWN];
        next.carrier = via;
        next.has_lost |= s->is_closed_at_receiver[via];
    }
    next.wire[via][next.written[via]++] = item;
    taker_step(taker, &next, "frame %d is sent on socket %d", item.frame, via);
}

static struct item take_item(struct state *s, int via)
{
    struct item item = s->wire[via][s->read[via]];
    s->wire[via][s->read[via]++] = (struct item){0};
    return item;
}

static void serve(struct state *s, struct item item)
{
    if (item.frame != ++s->served_frames)
        s->violation = ORDER;
}

static void read_own_socket(const bool *on, const struct state *s, struct taker *taker)
{
    if (s->read[OWN] == s->written[OWN])
        return;

    struct state next = *s;
    struct item item = take_item(&next, OWN);
    if (item.frame) {
        serve(&next, item);
        taker_step(taker, &next, "frame %d is served", item.frame);
    } else if (s->served_chunks >= item.number || !on[BARRIER]) {
        taker_step(taker, &next, "a barrier is passed");
    } else if (s->is_closed_at_receiver[item.carrier] && !s->arrived[s->served_chunks].frame) {
        next = (struct state){.is_ended = true, .violation = s->has_lost ? NONE : NEEDLESS_END};
        taker_step(taker, &next, "the connection ends at a barrier");
    }
}

static void serve_chunk(const bool *on, const struct state *s, int number, struct taker *taker)
{
    struct item item = s->arrived[number];
    if (!item.frame || (on[NUMBER] && number != s->served_chunks) ||
        (on[OFFSET] && item.offset > s->read[OWN]))
        return;

    struct state next = *s;
    next.arrived[number] = (struct item){0};
    next.served_chunks++;
    serve(&next, item);
    taker_step(taker, &next, "frame %d is served from a chunk", item.frame);
}

static void move_carrier(const bool *on, const struct state *s, int via, struct taker *taker)
{
    bool has_chunk = s->read[via] < s->written[via];
    struct state next = *s;
    if (has_chunk && !s->is_closed_at_receiver[via]) {
        struct item item = take_item(&next, via);
        next.arrived[item.number] = item;
        taker_step(taker, &next, "frame %d arrives on carrier %d", item.frame, via);
    }

    next = *s;
    next.is_closed_at_receiver[via] = true;
    next.has_lost |= has_chunk;
    taker_step(taker, &next, "carrier %d ends at the receiver", via);

    next = *s;
    next.is_closed_at_sender[via] = true;
    if (on[REPORT] && s->carrier == via)
        write_barrier(&next);
    taker_step(taker, &next, "carrier %d ends at the sender", via);
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    if (s->is_ended)
        return;

    for (int via = OWN; via < SOCKETS; via++)
        send_frame(model, s, (uint8_t)via, taker);
    for (int via = OWN + 1; via < SOCKETS; via++)
        move_carrier(model, s, via, taker);
    for (int number = 0; number < FRAMES; number++)
        serve_chunk(model, s, number, taker);
    read_own_socket(model, s, taker);
}

static bool is_at_rest(const void *model, const void *state)
{
    const struct state *s = state;
    return s->is_ended || s->served_frames == FRAMES;
}

static struct world world_at(int i)
{
    return (struct world){"two-carriers", "five frames take any of three sockets", true, true,
                          53037};
}

static const struct planted planted[] = {{"two-carriers", {"offset"}, ORDER},
                                         {"two-carriers", {"number"}, ORDER},
                                         {"two-carriers", {"barrier"}, ORDER},
                                         {"two-carriers", {"one-carrier"}, NEEDLESS_END},
                                         {"two-carriers", {"report"}, STUCK}};

const struct protocol protocol = PROTOCOL("piggyback_explorer", 1, NULL, NULL);
