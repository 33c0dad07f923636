/* regex.c: expressions opened and closed, and the search for the leftmost match. */
#include "types/regex/regex.h"

#include "base/runtime/compute.h"
#include "types/regex/run.h"

/* A step is about 1.5 ns; others are let in every 50 us or so. */
enum { STEPS_PAUSE = 1 << 15, STEPS_A_UNIT = 64, UNITS_MAX = 10000, STEPS_A_SEARCH = 64 };

bool run_steps(struct run *run, uint64_t steps)
{
    run->steps += steps;
    if (run->steps >= STEPS_PAUSE && run->code == 0) {
        uint64_t units = run->steps / STEPS_A_UNIT;
        run->steps = 0;
        run->code = compute_check(units < UNITS_MAX ? (uint32_t)units : UNITS_MAX, run->err);
    }
    return run->code == 0;
}

int regex_open(const uint8_t *pattern, size_t len, uint32_t flags, struct mem_account *account,
               struct regex **out, struct err *err)
{
    struct arena arena, scratch;
    arena_init(&arena, account);
    arena_init(&scratch, account);
    struct regex *re = arena_new(&arena, struct regex);
    struct regex_tree tree;
    int rc = regex_parse(pattern, len, flags, &scratch, &tree, err);
    if (rc == 0)
        rc = program_build(&re->program, &tree, &arena, &scratch, err);
    if (rc == 0)
        rc = compute_check(10, err);
    arena_done(&scratch);
    if (rc) {
        arena_done(&arena);
        return rc;
    }
    const struct program *p = &re->program;
    automaton_open(&re->search, p->entry, p->stop, true, account);
    automaton_open(&re->whole, p->entry, p->stop, false, account);
    re->cuts = arena_array(&arena, struct automaton *, p->n_cuts);
    re->looks = arena_array(&arena, struct automaton, p->n_looks);
    re->answers = arena_array(&arena, struct answer, p->n_looks);
    for (uint32_t i = 0; i < p->n_looks; i++)
        automaton_open(&re->looks[i], p->looks[i].entry, p->looks[i].stop, !p->looks[i].ahead,
                       account);
    re->bench = arena_new(&arena, struct bench);
    re->arena = arena; /* it holds its own head */
    *out = re;
    return 0;
}

void regex_close(struct regex *re)
{
    if (!re)
        return;
    arena_done(&re->search.arena);
    arena_done(&re->whole.arena);
    for (uint32_t i = 0; i < re->program.n_cuts; i++)
        if (re->cuts[i])
            arena_done(&re->cuts[i]->arena);
    for (uint32_t i = 0; i < re->program.n_looks; i++)
        arena_done(&re->looks[i].arena);
    struct arena arena = re->arena;
    arena_done(&arena);
}

uint32_t regex_groups(const struct regex *re)
{
    return re->program.n_groups;
}

/* ---- the leftmost match -------------------------------------------------------------------- */

static const uint8_t *after(const struct run *run, const uint8_t *at)
{
    uint32_t len;
    if (at == run->end)
        return at + 1;
    alphabet_symbol(&run->p->alphabet, at, run->end, &len);
    return at + len;
}

static void forget_groups(struct run *run)
{
    for (uint32_t i = 1; i <= run->p->n_groups; i++)
        run->groups[i] = (struct regex_span){REGEX_NOWHERE, REGEX_NOWHERE};
}

/* Some match begins at `begin`: run->groups has it. With references the longest (shortest) that
 * looks like one may be none, and the next one is tried. */
static bool match_at(struct run *run, const uint8_t *begin, bool divide)
{
    const struct cut *top = run->p->cuts;
    struct automaton *whole = &run->re->whole;
    bool shorter = top->flags & PREFER_SHORTER;
    const uint8_t *least = begin, *most = run->end;
    for (;;) {
        const uint8_t *end = shorter ? run_shortest(run, whole, begin, least, most)
                                     : run_longest(run, whole, begin, most);
        if (!end)
            return false;
        run->groups[0].from = (uint32_t)(begin - run->text);
        run->groups[0].to = (uint32_t)(end - run->text);
        if (!divide)
            return true;
        forget_groups(run);
        if (run_dissect(run, top, begin, end))
            return true;
        if (run->code || end == (shorter ? most : begin))
            return false;
        if (shorter) {
            least = end + 1;
        } else {
            most = end - 1;
            while (most > begin && (*most & 0xc0) == 0x80)
                most--;
        }
    }
}

/* The first match that begins from..last. */
static bool match_between(struct run *run, const uint8_t *from, const uint8_t *last, bool divide)
{
    for (const uint8_t *at = from; at <= last && !run->code; at = after(run, at))
        if (match_at(run, at, divide))
            return true;
    return false;
}

static bool find(struct run *run, const uint8_t *from, uint32_t n_spans)
{
    const struct program *p = run->p;
    bool refers = p->cuts->flags & CUT_BACKREFS, divide = refers || (n_spans > 1 && p->n_groups);
    if (p->anchored)
        return from == run->text && match_between(run, from, from, divide);
    const uint8_t *open, *close = from;
    do {
        close = run_search(run, close, &open);
        if (!close)
            return false;
        if (n_spans == 0 && !refers)
            return true;
        if (match_between(run, open, close, divide))
            return true;
        close = after(run, close); /* only what looked like a reference was found */
    } while (!run->code && close < run->end);
    return false;
}

int regex_find(struct regex *re, const uint8_t *text, uint32_t len, uint32_t from,
               struct regex_span *spans, uint32_t n_spans, bool *found, struct err *err)
{
    enum { FEW = 16 };
    const struct program *p = &re->program;
    struct regex_span few[FEW];
    struct arena scratch;
    struct run run = {.re = re, .p = p, .text = text, .end = text + len, .bench = re->bench};
    run.err = err;
    run.steps = re->steps;
    run_steps(&run, STEPS_A_SEARCH);
    arena_init(&scratch, re->arena.account);
    run.groups =
        p->n_groups < FEW ? few : arena_array(&scratch, struct regex_span, p->n_groups + 1);
    for (uint32_t i = 0; i < p->n_looks; i++)
        re->answers[i] = (struct answer){0};
    *found = find(&run, text + from, n_spans) && !run.code;
    re->steps = run.steps;
    for (uint32_t i = 0; i < n_spans && *found; i++)
        spans[i] =
            i <= p->n_groups ? run.groups[i] : (struct regex_span){REGEX_NOWHERE, REGEX_NOWHERE};
    arena_done(&scratch);
    return run.code;
}
