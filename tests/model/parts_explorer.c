/* parts_explorer.c: the model checker for the parts of a full backup (recovery.md).
 *
 * Lanes read a shard of four keys. The process can be lost at any time. Its successor continues
 * from the last checkpoint, and may find any other bounds of tablets. A worker can read a part
 * in place of a lane. It can fail, and can outlive the process that has started it.
 */
#include <string.h>

#include "tests/model/explorer.h"

enum { KEYS = 4 };

enum rule { SAVED_BOUNDS, SAVED_POSITION, ALL_LANES, READ_BACK, AWAITED, RULES };
static const struct rule_words rules[RULES] = {
    {"saved_bounds", "BP1", "a saved part keeps its bounds"},
    {"saved_position", "BP1", "an unfinished part continues at its position"},
    {"all_lanes", "BP2", "a checkpoint has every part that was begun"},
    {"read_back", "BP4", "the chain refers only to a data file that was read back"},
    {"awaited", "BP5", "the data file of an abandoned worker is never used"},
};

enum violation { NONE, MISSING, REPEATED, STUCK };
static const char *const violations[] = {"none", "the complete backup lacks a key",
                                         "the backup has a key twice", "stuck"};

/* Parts are indexed by their first key. One that does not exist has the end 0. */
struct part {
    uint8_t position, end;
};

struct worker {
    uint8_t is_running, is_awaited, has_stored;
    uint8_t start, key; /* The worker reads this key of the part with this start. */
};

struct state {
    struct worker worker;
    struct part saved[KEYS], parts[KEYS];
    uint8_t next_start, is_complete;
    uint8_t violation;
};

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->is_complete;
}

static void open_part(const bool *on, const struct state *s, struct taker *taker)
{
    const struct part *saved = &s->saved[s->next_start];
    for (int end = s->next_start + 1; end <= KEYS; end++) {
        if (saved->end && on[SAVED_BOUNDS] && end != saved->end)
            continue;

        struct state next = *s;
        struct part *part = &next.parts[s->next_start];
        if (!saved->end)
            *part = (struct part){s->next_start, (uint8_t)end};
        else if (!on[SAVED_POSITION])
            part->end = part->position;
        next.next_start = (uint8_t)end;
        taker->take(taker, &next, "a lane takes the next part");
    }
}

static void complete(const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.is_complete = true;
    for (int key = 0; key < KEYS; key++) {
        int count = 0;
        for (int start = 0; start <= key; start++)
            count += key < s->parts[start].position;
        if (count != 1)
            next.violation = count ? REPEATED : MISSING;
    }
    taker->take(taker, &next, "the last file is committed");
}

static void move_worker(const bool *on, const struct state *s, struct taker *taker)
{
    const struct worker *w = &s->worker;
    struct state next = *s;
    next.worker.has_stored = true;
    taker->take(taker, &next, "the worker stores its data file");

    next = *s;
    next.worker.is_awaited = false;
    taker->take(taker, &next, "the worker is abandoned");

    next.worker = (struct worker){0};
    taker->take(taker, &next, "the worker fails");

    if ((on[READ_BACK] && !w->has_stored) || (on[AWAITED] && !w->is_awaited))
        return;
    struct part *part = &next.parts[w->start];
    if (!part->end)
        return;
    if (part->position > w->key)
        next.violation = REPEATED;
    else if (part->position < w->key || !w->has_stored)
        next.violation = MISSING;
    part->position = w->key + 1;
    taker->take(taker, &next, "the data file becomes a segment");
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const bool *on = model;
    const struct state *s = from;
    if (s->is_complete)
        return;

    int busy_count = 0;
    for (int start = 0; start < s->next_start; start++) {
        struct state next = *s;
        if (next.parts[start].position++ == s->parts[start].end)
            continue;
        busy_count++;
        if (!s->worker.is_awaited || s->worker.start != start)
            taker->take(taker, &next, "a lane reads a key");

        next = *s;
        next.worker = (struct worker){true, true, false, (uint8_t)start, s->parts[start].position};
        if (!s->worker.is_running)
            taker->take(taker, &next, "a worker starts");
    }
    if (s->worker.is_running)
        move_worker(on, s, taker);
    if (s->next_start < KEYS)
        open_part(on, s, taker);
    if (s->next_start == KEYS && !busy_count)
        complete(s, taker);

    struct state next = *s;
    for (int start = 0; start < KEYS; start++)
        if (on[ALL_LANES] || s->parts[start].position == s->parts[start].end)
            next.saved[start] = s->parts[start];
    taker->take(taker, &next, "a checkpoint is committed");

    next = *s;
    memcpy(next.parts, s->saved, sizeof next.parts);
    next.next_start = 0;
    next.worker.is_awaited = false;
    taker->take(taker, &next, "another process continues");
}

static void start(const void *model, void *state)
{
    memset(state, 0, sizeof(struct state));
}

static struct world world_at(int i)
{
    return (struct world){"resume", "a worker, lost processes and changing bounds", true, true,
                          35816};
}

static const struct planted planted[] = {
    {"resume", {"saved_bounds"}, MISSING}, {"resume", {"saved_position"}, MISSING},
    {"resume", {"all_lanes"}, REPEATED},   {"resume", {"read_back"}, MISSING},
    {"resume", {"awaited"}, REPEATED},
};

const struct protocol protocol = PROTOCOL("parts_explorer", 1, start, NULL);
