/* dissect.c: a match divided along its cuts until every group has its place.
 *
 * Each function is given text that its cut's automaton matches. It chooses where parts end, in the
 * order of the parts' wishes, checking with automata that the rest can still match, and only then
 * looks into the parts. Without references the first choice holds. With them a part may turn out
 * not to match; then its groups are forgotten and the next choice is tried. Invariant: a function
 * that fails leaves the groups of its cut unset, and nobody asks an automaton of a reference while
 * groups of an abandoned choice are set.
 */
#include <string.h>

#include "base/hashmap.h"
#include "base/runtime/stack.h"
#include "types/regex/letters.h"
#include "types/regex/lex.h"
#include "types/regex/run.h"
#include "types/type/scalar/text.h"

static struct automaton *automaton_of(struct run *run, const struct cut *cut)
{
    struct regex *re = run->re;
    struct automaton **a = &re->cuts[cut->index];
    if (!*a) {
        *a = arena_new(&re->arena, struct automaton);
        automaton_open(*a, cut->entry, cut->stop, false, re->arena.account);
    }
    return *a;
}

static void forget(struct run *run, const struct cut *cut)
{
    for (uint32_t i = cut->first_group; i <= cut->last_group; i++)
        run->groups[i] = (struct regex_span){REGEX_NOWHERE, REGEX_NOWHERE};
}

/* ---- references ---------------------------------------------------------------------------- */

/* Behind one repetition of the group's text at `at`; NULL: it is not there. */
static const uint8_t *repeat_once(const struct run *run, struct regex_span group, const uint8_t *at,
                                  const uint8_t *stop)
{
    const uint8_t *p = run->text + group.from, *end = run->text + group.to;
    size_t len = (size_t)(end - p);
    if (!run->p->icase)
        return (size_t)(stop - at) >= len && memcmp(p, at, len) == 0 ? at + len : NULL;
    while (p < end) {
        uint32_t n, m;
        if (at == stop)
            return NULL;
        uint32_t x = text_decode(p, end, &n), y = text_decode(at, stop, &m);
        if (x != y && ((x | y) > letters_last_cased(run->p->letters) ||
                       text_lower_char(x) != text_lower_char(y)))
            return NULL;
        p += n;
        at += m;
    }
    return at;
}

/* Behind as many (few) repetitions as the cut allows, between least and stop. */
static const uint8_t *repeat_group(struct run *run, const struct cut *cut, const uint8_t *from,
                                   const uint8_t *least, const uint8_t *stop, bool shortest)
{
    struct regex_span group = run->groups[cut->reference];
    if (group.from == group.to) /* any number of nothing is nothing */
        return least == from ? from : NULL;
    const uint8_t *at = from, *best = NULL;
    for (uint32_t n = 0;; n++) {
        if (n >= cut->min && at >= least) {
            best = at;
            if (shortest)
                break;
        }
        if (n == cut->max && cut->max != REGEX_ENDLESS)
            break;
        at = repeat_once(run, group, at, stop);
        if (!at || !run_steps(run, group.to - group.from))
            break;
    }
    return run->code ? NULL : best;
}

static bool is_set(const struct run *run, const struct cut *cut)
{
    return cut->op == CUT_BACKREF && run->groups[cut->reference].from != REGEX_NOWHERE;
}

/* ---- the ends a cut's text may have -------------------------------------------------------- */

static const uint8_t *longest(struct run *run, const struct cut *cut, const uint8_t *from,
                              const uint8_t *stop)
{
    return is_set(run, cut) ? repeat_group(run, cut, from, from, stop, false)
                            : run_longest(run, automaton_of(run, cut), from, stop);
}

static const uint8_t *shortest(struct run *run, const struct cut *cut, const uint8_t *from,
                               const uint8_t *least, const uint8_t *stop)
{
    return is_set(run, cut) ? repeat_group(run, cut, from, least, stop, true)
                            : run_shortest(run, automaton_of(run, cut), from, least, stop);
}

static const uint8_t *before(const uint8_t *at)
{
    do
        at--;
    while ((*at & 0xc0) == 0x80);
    return at;
}

static const uint8_t *after(const uint8_t *at, const uint8_t *end)
{
    return at + text_char_len(at, end);
}

/* ---- kinds of cuts ------------------------------------------------------------------------- */

/* The left part takes what it wishes, as long as the right one matches the rest. */
static bool dissect_concat(struct run *run, const struct cut *cut, const uint8_t *from,
                           const uint8_t *to)
{
    const struct cut *left = cut->kids, *right = left->sibling;
    bool shorter = left->flags & PREFER_SHORTER;
    const uint8_t *mid =
        shorter ? shortest(run, left, from, from, to) : longest(run, left, from, to);
    while (mid && !run->code) {
        if (longest(run, right, mid, to) == to) {
            if (run_dissect(run, left, from, mid)) {
                if (run_dissect(run, right, mid, to))
                    return true;
                forget(run, left);
            }
        }
        if (run->code || mid == (shorter ? to : from))
            break;
        mid = shorter ? shortest(run, left, from, after(mid, to), to)
                      : longest(run, left, from, before(mid));
    }
    return false;
}

static bool dissect_altern(struct run *run, const struct cut *cut, const uint8_t *from,
                           const uint8_t *to)
{
    for (const struct cut *kid = cut->kids; kid && !run->code; kid = kid->sibling)
        if (longest(run, kid, from, to) == to && run_dissect(run, kid, from, to))
            return true;
    return false;
}

/* Repetitions 1..k end at ends[1..k]; ends[0] is where the first begins. */
struct repetitions {
    struct run *run;
    const struct cut *kid;
    struct arena scratch;
    const uint8_t **ends, *to;
    uint32_t cap;
    uint32_t least, most;
    bool shorter;
    uint32_t checked;   /* so many were looked into, and match */
    bool remembers;     /* nothing but the place decides whether it leads to the end */
    struct intmap dead; /* (k, its beginning) that do not */
};

enum { DEAD_MAX = 1 << 20 };

static uint64_t dead_key(const struct repetitions *r, uint32_t k)
{
    uint32_t count = r->most == UINT32_MAX && k > r->least ? r->least : k;
    return (uint64_t)count << 32 | (uint32_t)(r->ends[k - 1] - r->run->text);
}

/* Repetition k leads nowhere from where it begins. */
static void bury(struct repetitions *r, uint32_t k)
{
    if (r->remembers && r->dead.count < DEAD_MAX)
        intmap_put(&r->dead, dead_key(r, k), r);
}

/* Repetition k may be empty only if otherwise there would not be enough of them. */
static bool needs_empty(const struct repetitions *r, uint32_t k, const uint8_t *at)
{
    uint32_t left = 0, wanted = k < r->least ? r->least - k : 0;
    for (const uint8_t *p = at; wanted && p < r->to && left <= wanted; p = after(p, r->to))
        left++;
    return wanted && left <= wanted;
}

/* Repetition k ends at `limit` or before; when the shortest are wished, or behind. False: nowhere.
 */
static bool choose_end(struct repetitions *r, uint32_t k, const uint8_t *limit)
{
    const uint8_t *from = r->ends[k - 1];
    if (r->shorter) {
        if (limit == from && limit != r->to && !needs_empty(r, k, limit))
            limit = after(limit, r->to);
        if (k >= r->most)
            limit = r->to;
        r->ends[k] = shortest(r->run, r->kid, from, limit, r->to);
    } else {
        r->ends[k] = longest(r->run, r->kid, from, limit);
    }
    if (r->checked >= k)
        r->checked = k - 1;
    return r->ends[k] && (r->ends[k] == r->to || k < r->most);
}

/* The last repetition up to k that can end elsewhere, and the limit to that; 0: none. */
static uint32_t step_back(struct repetitions *r, uint32_t k, const uint8_t **limit)
{
    for (; k > 0; k--) {
        const uint8_t *from = r->ends[k - 1], *end = r->ends[k];
        if (r->shorter && end < r->to) {
            *limit = after(end, r->to);
            break;
        }
        if (!r->shorter && end > from) {
            *limit = before(end);
            if (*limit > from || needs_empty(r, k, from))
                break;
        }
        bury(r, k);
    }
    return k;
}

/* Looks into the repetitions that are new. Returns the first that does not match, or 0. */
static uint32_t check_repetitions(struct repetitions *r, uint32_t k)
{
    for (uint32_t i = r->checked + 1; i <= k; i++) {
        forget(r->run, r->kid); /* the last one sets the groups */
        if (!run_dissect(r->run, r->kid, r->ends[i - 1], r->ends[i]))
            return i;
        r->checked = i;
    }
    return 0;
}

/* Whether repetition k, which ends before `to`, may be followed by another. */
static bool goes_on(struct repetitions *r, uint32_t k)
{
    if (!r->shorter && r->ends[k] == r->ends[k - 1] && !needs_empty(r, k, r->ends[k]))
        return false;
    if (k + 2 > r->cap) {
        const uint8_t **more = arena_alloc(&r->scratch, 2 * (size_t)r->cap * sizeof *more);
        memcpy(more, r->ends, r->cap * sizeof *more);
        r->ends = more;
        r->cap *= 2;
    }
    return !r->dead.count || !intmap_get(&r->dead, dead_key(r, k + 1));
}

static bool divide_repetitions(struct repetitions *r)
{
    const uint8_t *limit = r->shorter ? r->ends[0] : r->to;
    for (uint32_t k = 1; k > 0 && run_steps(r->run, 1); k = step_back(r, k, &limit)) {
        while (choose_end(r, k, limit) && r->ends[k] != r->to && goes_on(r, k)) {
            k++;
            limit = r->shorter ? r->ends[k - 1] : r->to;
        }
        if (!r->ends[k] || (r->ends[k] != r->to && k >= r->most)) {
            bury(r, k);
            k--;
        } else if (r->ends[k] == r->to && k >= r->least) {
            k = check_repetitions(r, k);
            if (k == 0)
                return true;
        }
    }
    return false;
}

static bool dissect_repeat(struct run *run, const struct cut *cut, const uint8_t *from,
                           const uint8_t *to)
{
    struct repetitions r = {.run = run, .kid = cut->kids, .to = to, .cap = 16};
    r.shorter = cut->kids->flags & PREFER_SHORTER;
    r.least = cut->min ? cut->min : 1; /* one if possible: it sets the groups */
    r.most = cut->max == REGEX_ENDLESS ? UINT32_MAX : cut->max;
    r.remembers = !(cut->flags & CUT_BACKREFS);
    bool nothing = cut->min == 0 && from == to;
    if (nothing && r.shorter)
        return true;
    arena_init(&r.scratch, run->re->arena.account);
    intmap_init(&r.dead);
    r.ends = arena_alloc(&r.scratch, r.cap * sizeof *r.ends);
    r.ends[0] = from;
    bool found = divide_repetitions(&r);
    intmap_done(&r.dead);
    arena_done(&r.scratch);
    return found || (nothing && !run->code);
}

static bool dissect(struct run *run, const struct cut *cut, const uint8_t *from, const uint8_t *to)
{
    switch (cut->op) {
    case CUT_CONCAT:
        return dissect_concat(run, cut, from, to);
    case CUT_ALTERN:
        return dissect_altern(run, cut, from, to);
    case CUT_REPEAT:
        return dissect_repeat(run, cut, from, to);
    case CUT_OUTER:
        return run_dissect(run, cut->kids, from, to);
    case CUT_BACKREF:
        return is_set(run, cut) && repeat_group(run, cut, from, to, to, true) == to;
    default:
        return true;
    }
}

struct dissect_call {
    struct run *run;
    const struct cut *cut;
    const uint8_t *from, *to;
    bool matches;
};

static int dissect_on(void *arg)
{
    struct dissect_call *c = arg;
    c->matches = dissect(c->run, c->cut, c->from, c->to);
    return 0;
}

bool run_dissect(struct run *run, const struct cut *cut, const uint8_t *from, const uint8_t *to)
{
    struct dissect_call c = {run, cut, from, to, true};
    if (cut->op != CUT_LEAF) {
        if (stack_left() >= STACK_RESERVE)
            dissect_on(&c);
        else if (stack_call(dissect_on, &c, run->err))
            run->code = regex_fault_set(FAULT_TOO_COMPLEX, run->err);
    }
    c.matches = c.matches && !run->code;
    if (c.matches && cut->group)
        run->groups[cut->group] =
            (struct regex_span){(uint32_t)(from - run->text), (uint32_t)(to - run->text)};
    return c.matches;
}
