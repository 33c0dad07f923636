/* alphabet.c: all characters divided by the sets of one pattern.
 *
 * The sets' borders cut the code points into spans. All spans begin as one symbol; each set then
 * takes the part of every symbol that lies in it away as a new one, unless that is all of it.
 */
#include <stdlib.h>
#include <string.h>

#include "base/runtime/compute.h"
#include "types/regex/chars.h"

uint32_t alphabet_span(const struct alphabet *a, uint32_t c)
{
    uint32_t lo = 0, hi = a->n_spans;
    while (hi - lo > 1) {
        uint32_t mid = (lo + hi) / 2;
        if (a->starts[mid] <= c)
            lo = mid;
        else
            hi = mid;
    }
    return lo;
}

static int compare_borders(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return x < y ? -1 : x > y;
}

/* The borders of a set, ascending. */
static uint32_t put_borders(const struct char_set *set, uint32_t *out)
{
    uint32_t n = 0;
    for (uint32_t r = 0; r < set->n; r++) {
        out[n++] = set->ranges[r].first;
        if (set->ranges[r].last != UINT32_MAX)
            out[n++] = set->ranges[r].last + 1;
    }
    return n;
}

/* Most sets are small, and few have hundreds of ranges (\w): the largest needs no sorting. */
static void cut_spans(struct alphabet *a, struct char_set *const *sets, uint32_t n,
                      struct arena *arena, struct arena *scratch)
{
    static const struct char_set nothing = {0};
    const struct char_set *largest = &nothing;
    size_t borders = 1;
    for (uint32_t i = 0; i < n; i++) {
        borders += 2 * (size_t)sets[i]->n;
        if (sets[i]->n > largest->n)
            largest = sets[i];
    }
    a->starts = arena_alloc(arena, borders * sizeof *a->starts);
    uint32_t *small = arena_alloc(scratch, borders * sizeof *small);
    uint32_t *large = arena_alloc(scratch, (2 * (size_t)largest->n + 1) * sizeof *large);
    uint32_t n_small = 1, n_large = put_borders(largest, large);
    small[0] = 0;
    for (uint32_t i = 0; i < n; i++)
        if (sets[i] != largest)
            n_small += put_borders(sets[i], small + n_small);
    qsort(small, n_small, sizeof *small, compare_borders);
    a->n_spans = 0;
    for (uint32_t i = 0, k = 0; i < n_small || k < n_large;) {
        bool from_small = k == n_large || (i < n_small && small[i] <= large[k]);
        uint32_t border = from_small ? small[i++] : large[k++];
        if (a->n_spans == 0 || border != a->starts[a->n_spans - 1])
            a->starts[a->n_spans++] = border;
    }
}

struct split {
    uint32_t *spans;   /* how many a symbol has */
    uint32_t *inside;  /* how many of them the set at hand holds */
    uint32_t *becomes; /* the symbol of those */
    uint32_t *touched; /* symbols the set meets */
};

/* For each span s of a set; ranges close to each other are found without a search. */
#define EACH_SPAN(a, set, r, s)                                                                    \
    for (uint32_t r = 0, s = 0; r < (set)->n; r++)                                                 \
        for (s = span_from(a, s, (set)->ranges[r].first);                                          \
             s < (a)->n_spans && (a)->starts[s] <= (set)->ranges[r].last; s++)

static uint32_t span_from(const struct alphabet *a, uint32_t s, uint32_t c)
{
    enum { NEAR = 4 };
    for (uint32_t i = 0; i < NEAR && s < a->n_spans; i++, s++)
        if (a->starts[s] == c) /* each range begins a span */
            return s;
    return alphabet_span(a, c);
}

static void split_by(struct alphabet *a, const struct char_set *set, uint32_t *symbols,
                     struct split *t)
{
    uint32_t n = 0;
    EACH_SPAN(a, set, r, s)
    if (t->inside[symbols[s]]++ == 0)
        t->touched[n++] = symbols[s];
    for (uint32_t i = 0; i < n; i++) {
        uint32_t old = t->touched[i], count = t->inside[old];
        t->inside[old] = 0;
        t->becomes[old] = old;
        if (count == t->spans[old])
            continue; /* all of it: stays whole */
        t->becomes[old] = a->n_symbols;
        t->spans[a->n_symbols++] = count;
        t->spans[old] -= count;
    }
    EACH_SPAN(a, set, r, s)
    symbols[s] = t->becomes[symbols[s]];
}

bool alphabet_build(struct alphabet *a, struct char_set *const *sets, uint32_t n,
                    struct arena *arena, struct arena *scratch)
{
    cut_spans(a, sets, n, arena, scratch);
    uint32_t *symbols = arena_alloc(scratch, a->n_spans * sizeof *symbols);
    struct split t = {.spans = arena_array(scratch, uint32_t, a->n_spans + 2),
                      .inside = arena_array(scratch, uint32_t, a->n_spans + 2),
                      .becomes = arena_array(scratch, uint32_t, a->n_spans + 2),
                      .touched = arena_array(scratch, uint32_t, a->n_spans + 2)};
    for (uint32_t i = 0; i < a->n_spans; i++)
        symbols[i] = 1;
    t.spans[1] = a->n_spans;
    a->n_symbols = 2;
    for (uint32_t i = 0; i < n; i++) {
        split_by(a, sets[i], symbols, &t);
        if (i % 256 == 255)
            compute_tick(500);
    }
    if (a->n_symbols > SYMBOLS_MAX)
        return false;
    a->symbols = arena_alloc(arena, a->n_spans * sizeof *a->symbols);
    for (uint32_t i = 0; i < a->n_spans; i++)
        a->symbols[i] = (uint16_t)symbols[i];
    for (uint32_t s = 0, c = 0; c < LOW_CHARS; c++) {
        while (s + 1 < a->n_spans && a->starts[s + 1] <= c)
            s++;
        a->low[c] = a->symbols[s];
    }
    return true;
}
