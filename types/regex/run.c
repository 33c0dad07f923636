/* run.c: states made on demand, and the walks over a text. */
#include "types/regex/run.h"

#include <string.h>

#include "base/config/optimization.h"
#include "base/hash.h"

enum {
    STRETCH = 1 << 14,    /* characters between two counts */
    UNKNOWN = UINT32_MAX, /* the next symbol is not read yet */
};

void automaton_open(struct automaton *a, uint32_t entry, uint32_t stop, bool searching,
                    struct mem_account *account)
{
    *a = (struct automaton){.entry = entry, .stop = stop, .searching = searching};
    arena_init(&a->arena, account);
}

static uint32_t symbol_at(const struct run *run, const uint8_t *at, uint32_t *len)
{
    *len = 0;
    return at == run->end ? SYMBOL_EDGE : alphabet_symbol(&run->p->alphabet, at, run->end, len);
}

static uint32_t symbol_before(const struct run *run, const uint8_t *at)
{
    uint32_t len;
    if (!run->p->has_places || at == run->text)
        return SYMBOL_EDGE;
    const uint8_t *p = at - 1;
    while (p > run->text && (*p & 0xc0) == 0x80)
        p--;
    return alphabet_symbol(&run->p->alphabet, p, run->end, &len);
}

/* ---- closures: what instructions lead to before a character is read ------------------------ */

static struct bench *take_bench(struct run *run)
{
    struct bench *b = run->bench;
    if (!b->marks) {
        size_t n = run->p->n_insts;
        struct arena *arena = &run->re->arena;
        b->marks = arena_zalloc(arena, n * sizeof(uint32_t));
        b->stack = arena_alloc(arena, n * sizeof(uint32_t));
        b->now = arena_alloc(arena, n * sizeof(uint32_t));
        b->then = arena_alloc(arena, n * sizeof(uint32_t));
        b->deeper = arena_new(arena, struct bench);
    }
    run->bench = b->deeper;
    return b;
}

struct closure {
    struct run *run;
    struct automaton *a;
    struct bench *bench;
    uint32_t behind, ahead;
    const uint8_t *at;
    uint32_t *items, n;
    bool open;  /* some wait to know what is ahead */
    bool asked; /* a lookaround: the answer is for this place alone */
};

static void clear_marks(struct bench *b, uint32_t n_insts)
{
    if (++b->mark == 0) {
        memset(b->marks, 0, n_insts * sizeof *b->marks);
        b->mark = 1;
    }
}

static bool ask_look(struct run *run, uint32_t which, const uint8_t *at);

static void follow(struct closure *c, uint32_t from)
{
    const struct program *p = c->run->p;
    struct bench *b = c->bench;
    uint32_t n = 0;
#define PUSH(to)                                                                                   \
    do {                                                                                           \
        if (b->marks[to] != b->mark) {                                                             \
            b->marks[to] = b->mark;                                                                \
            b->stack[n++] = (to);                                                                  \
        }                                                                                          \
    } while (0)
    PUSH(from);
    while (n > 0) {
        uint32_t pc = b->stack[--n];
        struct inst inst = p->insts[pc];
        bool waits = c->ahead == UNKNOWN && (inst.op == INST_AHEAD || inst.op == INST_LOOK);
        if (pc == c->a->stop || inst.op <= INST_SET || waits) {
            c->open |= waits && pc != c->a->stop;
            c->items[c->n++] = pc;
            continue;
        }
        if (inst.op == INST_SPLIT)
            PUSH(inst.arg);
        c->asked |= inst.op == INST_LOOK;
        if (inst.op == INST_SPLIT ||
            (inst.op == INST_BEHIND && program_in_set(p, inst.arg, c->behind)) ||
            (inst.op == INST_AHEAD && program_in_set(p, inst.arg, c->ahead)) ||
            (inst.op == INST_LOOK && ask_look(c->run, inst.arg, c->at)))
            PUSH(inst.next);
    }
#undef PUSH
}

/* ---- states -------------------------------------------------------------------------------- */

static void sort_items(uint32_t *items, uint32_t n)
{
    static const uint32_t gaps[] = {29524, 9841, 3280, 1093, 364, 121, 40, 13, 4, 1};
    for (size_t g = 0; g < sizeof gaps / sizeof *gaps; g++) {
        uint32_t gap = gaps[g];
        for (uint32_t i = gap; i < n; i++) {
            uint32_t v = items[i], k = i;
            for (; k >= gap && items[k - gap] > v; k -= gap)
                items[k] = items[k - gap];
            items[k] = v;
        }
    }
}

static void make_slots(struct automaton *a, uint32_t n)
{
    struct state **old = a->slots;
    uint32_t old_n = old ? a->slot_mask + 1 : 0;
    a->slots = arena_array(&a->arena, struct state *, n);
    a->slot_mask = n - 1;
    for (uint32_t i = 0; i < old_n; i++) {
        for (struct state *s = old[i], *chain; s; s = chain) {
            chain = s->chain;
            struct state **slot = &a->slots[s->hash & a->slot_mask];
            s->chain = *slot;
            *slot = s;
        }
    }
}

static void drop_states(struct automaton *a)
{
    arena_reset(&a->arena);
    a->slots = NULL;
    a->first = NULL;
    a->n_states = 0;
    a->drops++;
}

static bool has_all_or_no_characters(const struct program *p, uint32_t set, bool all)
{
    for (uint32_t symbol = SYMBOL_EDGE + 1; symbol < p->alphabet.n_symbols; symbol++)
        if (program_in_set(p, set, symbol) != all)
            return false;
    return true;
}

static bool has_item(const struct closure *c, uint32_t pc)
{
    for (uint32_t i = 0; i < c->n; i++)
        if (c->items[i] == pc)
            return true;
    return false;
}

/* Returns true if each item accepts any character or only the end of the text, as in `.*$`. */
static bool is_indifferent(const struct closure *c)
{
    enum { ITEMS_MAX = 4 };
    const struct program *p = c->run->p;
    if (c->n > ITEMS_MAX || !OPTIMIZATION(regex_skip_rest))
        return false;
    for (uint32_t i = 0; i < c->n; i++) {
        struct inst inst = p->insts[c->items[i]];
        if (c->items[i] == c->a->stop)
            continue;
        if ((inst.op != INST_SET && inst.op != INST_AHEAD) ||
            !has_all_or_no_characters(p, inst.arg, inst.op == INST_SET))
            return false;
        if (inst.op == INST_AHEAD && inst.next != c->a->stop)
            return false;
        /* The loop must lead straight back to these items, without a test of the last character. */
        struct inst loop = p->insts[inst.next];
        if (inst.op == INST_SET &&
            (loop.op != INST_SPLIT || !has_item(c, loop.arg) || !has_item(c, loop.next)))
            return false;
    }
    return true;
}

/* The state of these items, an old one if there is one. */
static struct state *intern(const struct closure *c, uint32_t flags)
{
    struct automaton *a = c->a;
    bool ignores_text = is_indifferent(c);
    uint32_t behind = c->open && !ignores_text ? c->behind : 0;
    uint32_t n_symbols = c->run->p->alphabet.n_symbols;
    sort_items(c->items, c->n);
    uint64_t hash = hash_bytes(c->items, c->n * sizeof *c->items, (uint64_t)flags << 32 | behind);
    if (a->slots) {
        for (struct state *s = a->slots[hash & a->slot_mask]; s; s = s->chain)
            if (s->hash == hash && s->n_items == c->n && s->flags == flags && s->behind == behind &&
                memcmp(s->items, c->items, c->n * sizeof *c->items) == 0)
                return s;
    }
    if (a->arena.total_bytes > (size_t)OPTIMIZATION(regex_state_bytes))
        drop_states(a);
    if (!a->slots || a->n_states > a->slot_mask)
        make_slots(a, a->slots ? 4 * (a->slot_mask + 1) : 16);
    struct state *s = arena_zalloc(&a->arena, sizeof *s + n_symbols * sizeof *s->next);
    s->items = arena_memdup(&a->arena, c->items, c->n * sizeof *c->items);
    s->n_items = c->n;
    s->hash = hash;
    s->flags = flags;
    s->behind = behind;
    s->open = c->open;
    s->is_indifferent = ignores_text;
    s->chain = a->slots[hash & a->slot_mask];
    a->slots[hash & a->slot_mask] = s;
    a->n_states++;
    return s;
}

static struct state *first_state(struct run *run, struct automaton *a, const uint8_t *at)
{
    uint32_t behind = symbol_before(run, at);
    if (a->first && a->first[behind])
        return a->first[behind];
    struct bench *b = take_bench(run);
    struct closure c = {.run = run, .a = a, .bench = b, .behind = behind, .ahead = UNKNOWN};
    c.items = b->then;
    clear_marks(b, run->p->n_insts);
    follow(&c, a->entry);
    struct state *s = intern(&c, a->searching ? STATE_IDLE : 0);
    if (!a->first)
        a->first = arena_array(&a->arena, struct state *, run->p->alphabet.n_symbols);
    a->first[behind] = s;
    run->bench = b;
    return s;
}

static bool consumes(const struct program *p, struct inst inst, uint32_t symbol)
{
    return inst.op == INST_SYMBOL ? inst.arg == symbol
                                  : inst.op == INST_SET && program_in_set(p, inst.arg, symbol);
}

/* The state behind the symbol at `at`, made if need be. */
static struct state *make_next(struct run *run, struct state *s, struct automaton *a,
                               uint32_t symbol, const uint8_t *at)
{
    if (!run_steps(run, 8 * (uint64_t)(s->n_items + 8)))
        return NULL;
    const struct program *p = run->p;
    struct bench *b = take_bench(run);
    const uint32_t *items = s->items;
    uint32_t n = s->n_items, flags = 0;
    struct closure c = {.run = run, .a = a, .bench = b, .behind = s->behind, .ahead = symbol};
    if (s->open) { /* now it is known what is ahead */
        c.at = at;
        c.items = b->now;
        clear_marks(b, p->n_insts);
        for (uint32_t i = 0; i < n; i++)
            if (b->marks[items[i]] != b->mark)
                follow(&c, items[i]);
        items = b->now;
        n = c.n;
    }
    bool asked = c.asked;
    c = (struct closure){.run = run, .a = a, .bench = b, .behind = symbol, .ahead = UNKNOWN};
    c.items = b->then;
    clear_marks(b, p->n_insts);
    for (uint32_t i = 0; i < n; i++) {
        if (items[i] == a->stop)
            flags |= STATE_MATCHED;
        else if (consumes(p, p->insts[items[i]], symbol))
            follow(&c, p->insts[items[i]].next);
    }
    if (symbol != SYMBOL_EDGE && a->searching) {
        flags |= c.n == 0 ? STATE_IDLE : 0;
        follow(&c, a->entry);
    }
    flags |= c.n == 0 && !a->searching ? STATE_DEAD : 0;
    run->bench = b;
    if (run->code)
        return NULL;
    uint64_t drops = a->drops;
    struct state *next = intern(&c, flags);
    if (!asked && a->drops == drops)
        s->next[symbol] = next;
    return next;
}

static inline struct state *next_state(struct run *run, struct state *s, struct automaton *a,
                                       uint32_t symbol, const uint8_t *at)
{
    struct state *next = s->next[symbol];
    return __builtin_expect(next != NULL, 1) ? next : make_next(run, s, a, symbol, at);
}

/* ---- lookarounds --------------------------------------------------------------------------- */

/* Some match ends at `at`: the search goes on from where it was asked last. */
static bool ends_at(struct run *run, struct automaton *a, struct answer *b, const uint8_t *at)
{
    uint32_t len;
    if (!b->state || b->drops != a->drops || b->at > at) {
        b->at = run->text;
        b->state = first_state(run, a, run->text);
    }
    for (;;) {
        uint32_t symbol = symbol_at(run, b->at, &len);
        struct state *s = next_state(run, b->state, a, symbol, b->at);
        if (!s || !run_steps(run, 1))
            return false;
        bool here = b->at == at;
        b->at += len;
        b->state = symbol == SYMBOL_EDGE ? NULL : s;
        b->drops = a->drops;
        if (here)
            return s->flags & STATE_MATCHED;
    }
}

static bool ask_look(struct run *run, uint32_t which, const uint8_t *at)
{
    const struct look *look = &run->p->looks[which];
    struct automaton *a = &run->re->looks[which];
    struct answer *b = &run->re->answers[which];
    if (b->asked != at) {
        b->yes =
            look->ahead ? run_shortest(run, a, at, at, run->end) != NULL : ends_at(run, a, b, at);
        b->asked = at;
    }
    return b->yes != look->negative;
}

/* ---- walks --------------------------------------------------------------------------------- */

const uint8_t *run_longest(struct run *run, struct automaton *a, const uint8_t *from,
                           const uint8_t *stop)
{
    const struct alphabet *alphabet = &run->p->alphabet;
    const uint8_t *best = NULL, *at = from;
    struct state *s = first_state(run, a, from);
    uint32_t len;
    while (at < stop) {
        const uint8_t *began = at, *pause = stop - at > STRETCH ? at + STRETCH : stop;
        while (at < pause) {
            uint32_t symbol = alphabet_symbol(alphabet, at, run->end, &len);
            if (s->is_indifferent && s->next[symbol] == s && !(s->flags & STATE_DEAD)) {
                began += stop - at; /* The skipped text does not count as work. */
                at = stop;
                break;
            }
            s = next_state(run, s, a, symbol, at);
            if (!s)
                return NULL;
            if (s->flags) {
                if (s->flags & STATE_MATCHED)
                    best = at;
                if (s->flags & STATE_DEAD)
                    return run_steps(run, (uint64_t)(at - began)) ? best : NULL;
            }
            at += len;
        }
        if (!run_steps(run, (uint64_t)(at - began)))
            return NULL;
    }
    s = next_state(run, s, a, symbol_at(run, at, &len), at);
    if (!s)
        return NULL;
    return s->flags & STATE_MATCHED ? at : best;
}

const uint8_t *run_shortest(struct run *run, struct automaton *a, const uint8_t *from,
                            const uint8_t *least, const uint8_t *stop)
{
    const uint8_t *at = from, *counted = from;
    struct state *s = first_state(run, a, from);
    for (;;) {
        uint32_t len, symbol = symbol_at(run, at, &len);
        s = next_state(run, s, a, symbol, at);
        if (!s)
            return NULL;
        if ((s->flags & STATE_MATCHED) && at >= least)
            return run_steps(run, (uint64_t)(at - counted)) ? at : NULL;
        if ((s->flags & STATE_DEAD) || at >= stop)
            break;
        at += len;
        if (at - counted > STRETCH) {
            if (!run_steps(run, (uint64_t)(at - counted)))
                return NULL;
            counted = at;
        }
    }
    run_steps(run, (uint64_t)(at - counted));
    return NULL;
}

/* Where what every match begins with is next. */
static const uint8_t *find_prefix(struct run *run, const uint8_t *at)
{
    const struct program *p = run->p;
    while ((size_t)(run->end - at) >= p->n_prefix) {
        size_t n = (size_t)(run->end - at), window = n > 2 * STRETCH ? 2 * STRETCH : n;
        const uint8_t *found = p->n_prefix == 1 ? memchr(at, p->prefix[0], window)
                                                : memmem(at, window, p->prefix, p->n_prefix);
        if (found || window == n)
            return found;
        if (!run_steps(run, window / 16))
            return NULL;
        at += window - p->n_prefix + 1;
    }
    return NULL;
}

const uint8_t *run_search(struct run *run, const uint8_t *from, const uint8_t **open)
{
    struct automaton *a = &run->re->search;
    bool skips = run->p->n_prefix > 0;
    const uint8_t *at = skips ? find_prefix(run, from) : from, *counted = at;
    if (!at)
        return NULL;
    *open = at;
    struct state *s = first_state(run, a, at);
    for (;;) {
        uint32_t len, symbol = symbol_at(run, at, &len);
        s = next_state(run, s, a, symbol, at);
        if (!s)
            return NULL;
        if (s->flags & STATE_MATCHED)
            return run_steps(run, (uint64_t)(at - counted)) ? at : NULL;
        if (at == run->end)
            return NULL;
        at += len;
        if (s->flags & STATE_IDLE) {
            *open = at;
            if (skips) {
                at = find_prefix(run, at);
                if (!at)
                    return NULL;
                if (at != *open)
                    s = first_state(run, a, at);
                *open = at;
            }
        }
        if (at - counted > STRETCH) {
            if (!run_steps(run, (uint64_t)(at - counted)))
                return NULL;
            counted = at;
        }
    }
}
