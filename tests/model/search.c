/* search.c: the visited set, the breadth-first search, the liveness check and trace replay. */
#include "tests/model/search.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void taker_step(struct taker *taker, const void *next, const char *format, ...)
{
    char what[TEXT_MAX];
    what[0] = 0;
    if (taker->describe) {
        va_list args;
        va_start(args, format);
        (void)vsnprintf(what, sizeof what, format, args);
        va_end(args);
    }
    taker->take(taker, next, what);
}

static void make_initial_state(const struct machine *machine, const void *model, void *state)
{
    memset(state, 0, machine->state_size);
    if (machine->start)
        machine->start(model, state);
}

enum { NONE = UINT32_MAX, TABLE_FIRST = 1 << 16 };

struct slot {
    uint64_t hash; /* The state's hash, or 0 if the slot is free. */
    uint32_t id;
};

struct breadth {
    unsigned char *states;
    uint32_t *ids;
    uint64_t count, room;
};

struct search {
    /* This member must be first, because meet_state() casts it to struct search. */
    struct taker taker;
    const struct machine *machine;
    const void *model;
    struct slot *slots;
    uint64_t slots_size;
    uint32_t *parent;
    uint16_t *step; /* For each state, the index of the parent's move that produced it. */
    uint8_t *home;  /* For each state, whether it can reach a terminal state. */
    uint64_t count, room;
    uint32_t *edge_from, *edge_to;
    uint64_t edges, edges_room;
    bool live;
    struct breadth now, next;
    uint32_t at; /* The state being expanded. */
    uint16_t move;
    uint32_t bad; /* The state with a violation, or NONE. */
    int violation;
};

static void *grow(void *memory, uint64_t count, uint64_t size)
{
    void *p = realloc(memory, count * size);
    if (!p) {
        fprintf(stderr, "explorer: out of memory at %llu items\n", (unsigned long long)count);
        exit(2);
    }
    return p;
}

static uint64_t hash_state(const void *state, size_t left)
{
    const unsigned char *p = state;
    uint64_t h = 0x9e3779b97f4a7c15ull, word;
    for (; left >= sizeof word; left -= sizeof word, p += sizeof word) {
        memcpy(&word, p, sizeof word);
        h = (h ^ word) * 0xff51afd7ed558ccdull;
        h ^= h >> 32;
    }
    word = left;
    memcpy(&word, p, left);
    h = (h ^ word) * 0xc4ceb9fe1a85ec53ull;
    h ^= h >> 29;
    return h ? h : 1;
}

static struct slot *find_slot(struct search *s, uint64_t hash)
{
    uint64_t mask = s->slots_size - 1;
    uint64_t i = hash & mask;
    while (s->slots[i].hash && s->slots[i].hash != hash)
        i = (i + 1) & mask;
    return &s->slots[i];
}

static void grow_table(struct search *s)
{
    struct slot *old = s->slots;
    uint64_t size = s->slots_size;
    s->slots_size = size ? size * 2 : TABLE_FIRST;
    s->slots = grow(NULL, s->slots_size, sizeof *s->slots);
    memset(s->slots, 0, s->slots_size * sizeof *s->slots);
    for (uint64_t i = 0; i < size; i++)
        if (old[i].hash)
            *find_slot(s, old[i].hash) = old[i];
    free(old);
}

static void push_breadth(struct breadth *b, const void *state, size_t size, uint32_t id)
{
    if (b->count == b->room) {
        b->room = b->room ? b->room * 2 : 1024;
        b->states = grow(b->states, b->room, size);
        b->ids = grow(b->ids, b->room, sizeof *b->ids);
    }
    memcpy(b->states + b->count * size, state, size);
    b->ids[b->count++] = id;
}

static uint32_t add_state(struct search *s, const void *state, uint32_t parent, uint16_t step)
{
    if (s->count == s->room) {
        s->room = s->room ? s->room * 2 : 1024;
        s->parent = grow(s->parent, s->room, sizeof *s->parent);
        s->step = grow(s->step, s->room, sizeof *s->step);
        s->home = grow(s->home, s->room, 1);
    }
    s->parent[s->count] = parent;
    s->step[s->count] = step;
    s->home[s->count] = s->live && s->machine->is_at_rest(s->model, state);
    return (uint32_t)s->count++;
}

static void add_edge(struct search *s, uint32_t from, uint32_t to)
{
    if (s->edges == s->edges_room) {
        s->edges_room = s->edges_room ? s->edges_room * 2 : 4096;
        s->edge_from = grow(s->edge_from, s->edges_room, sizeof *s->edge_from);
        s->edge_to = grow(s->edge_to, s->edges_room, sizeof *s->edge_to);
    }
    s->edge_from[s->edges] = from;
    s->edge_to[s->edges] = to;
}

static void meet_state(struct taker *taker, const void *next, const char *what)
{
    struct search *s = (struct search *)taker;
    size_t size = s->machine->state_size;
    uint16_t move = s->move++;
    (void)what;
    if (s->bad != NONE)
        return;
    if (s->count * 10 > s->slots_size * 6)
        grow_table(s);
    uint64_t hash = hash_state(next, size);
    struct slot *slot = find_slot(s, hash);
    if (!slot->hash) {
        *slot = (struct slot){hash, add_state(s, next, s->at, move)};
        s->violation = ((const uint8_t *)next)[s->machine->violation_offset];
        if (s->violation)
            s->bad = slot->id;
        else
            push_breadth(&s->next, next, size, slot->id);
    }
    if (s->live)
        add_edge(s, s->at, slot->id);
    s->edges++;
}

struct replay {
    struct taker taker;
    int wanted, at;
    size_t size;
    void *state;
    char *text;
};

static void replay_move(struct taker *taker, const void *next, const char *what)
{
    struct replay *r = (struct replay *)taker;
    if (r->at++ != r->wanted)
        return;
    memcpy(r->state, next, r->size);
    snprintf(r->text, TEXT_MAX, "%s", what);
}

static void trace_back(struct search *s, uint32_t id, struct search_result *result)
{
    const struct machine *m = s->machine;
    uint16_t steps[STEPS_MAX];
    int count = 0;
    for (; s->parent[id] != NONE; id = s->parent[id]) {
        assert(count < STEPS_MAX);
        steps[count++] = s->step[id];
    }
    alignas(8) unsigned char from[STATE_MAX], to[STATE_MAX];
    make_initial_state(m, s->model, from);
    result->steps = count;
    for (int i = 0; i < count; i++) {
        struct replay r = {.taker = {true, replay_move},
                           .wanted = steps[count - 1 - i],
                           .size = m->state_size,
                           .state = to,
                           .text = result->trace[i]};
        m->moves(s->model, from, &r.taker);
        memcpy(from, to, m->state_size);
    }
}

/* Marks all states that can reach a terminal state, by searching backward. Returns the number of
 * other states, and stores the first of them in *first. */
static uint64_t count_stuck(struct search *s, uint32_t *first)
{
    uint64_t n = s->count, top = 0, stuck = 0;
    uint32_t *head = grow(NULL, n + 1, sizeof *head), *in = grow(NULL, s->edges + 1, sizeof *in);
    uint32_t *stack = grow(NULL, n + 1, sizeof *stack);
    memset(head, 0, (n + 1) * sizeof *head);
    for (uint64_t i = 0; i < s->edges; i++)
        head[s->edge_to[i] + 1]++;
    for (uint64_t i = 0; i < n; i++)
        head[i + 1] += head[i];
    for (uint64_t i = s->edges; i-- > 0;)
        in[--head[s->edge_to[i] + 1]] = s->edge_from[i];
    /* The predecessors of state v now start at head[v + 1] and end where the next state's start. */
    for (uint32_t v = 0; v < n; v++)
        if (s->home[v])
            stack[top++] = v;
    while (top) {
        uint32_t v = stack[--top];
        uint64_t end = v + 1 < n ? head[v + 2] : s->edges;
        for (uint64_t j = head[v + 1]; j < end; j++)
            if (!s->home[in[j]]) {
                s->home[in[j]] = 1;
                stack[top++] = in[j];
            }
    }
    for (uint64_t v = n; v-- > 0;)
        if (!s->home[v]) {
            stuck++;
            *first = (uint32_t)v;
        }
    free(head);
    free(in);
    free(stack);
    return stuck;
}

static void walk(struct search *s, uint64_t states_max, struct search_result *result)
{
    const struct machine *m = s->machine;
    while (s->now.count && s->bad == NONE && s->count <= states_max) {
        for (uint64_t i = 0; i < s->now.count && s->bad == NONE; i++) {
            s->at = s->now.ids[i];
            s->move = 0;
            m->moves(s->model, s->now.states + i * m->state_size, &s->taker);
        }
        struct breadth done = s->now;
        s->now = s->next;
        s->next = done;
        s->next.count = 0;
        result->depth++;
    }
    result->complete = s->bad == NONE && !s->now.count;
}

void search_run(const struct machine *machine, const void *model, uint64_t states_max, bool live,
                struct search_result *result)
{
    struct search s = {.taker = {false, meet_state},
                       .machine = machine,
                       .model = model,
                       .live = live,
                       .bad = NONE};
    alignas(8) unsigned char start[STATE_MAX];
    assert(machine->state_size <= STATE_MAX);
    memset(result, 0, sizeof *result);
    make_initial_state(machine, model, start);
    grow_table(&s);
    uint32_t first = add_state(&s, start, NONE, 0);
    uint64_t hash = hash_state(start, machine->state_size);
    *find_slot(&s, hash) = (struct slot){hash, first};
    push_breadth(&s.now, start, machine->state_size, first);
    walk(&s, states_max, result);
    result->violation = s.violation;
    if (result->complete && live)
        result->stuck = count_stuck(&s, &s.bad);
    result->states = s.count;
    result->edges = s.edges;
    if (s.bad != NONE)
        trace_back(&s, s.bad, result);
    void *all[] = {s.slots,   s.parent,     s.step,    s.home,        s.edge_from,
                   s.edge_to, s.now.states, s.now.ids, s.next.states, s.next.ids};
    for (unsigned i = 0; i < sizeof all / sizeof all[0]; i++)
        free(all[i]);
}
