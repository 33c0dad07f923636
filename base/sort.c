#include "base/sort.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"

enum { RUN = 12 };

static void insert_run(void **a, size_t n, sort_compare_fn *compare, void *ctx)
{
    for (size_t i = 1; i < n; i++) {
        void *x = a[i];
        size_t j = i;
        while (j > 0 && compare(a[j - 1], x, ctx) > 0) {
            a[j] = a[j - 1];
            j--;
        }
        a[j] = x;
    }
}

/* Moving is told apart from comparing: where runs are in order already there is much of the one and
 * little of the other. */
enum { TICK_ELEMENTS = 4096, TICK_UNITS = 400 };

struct sorting {
    sort_compare_fn *compare;
    void *ctx;
    sort_tick_fn *tick;
    size_t moved; /* since the last tick */
    bool over;
};

static void note_moved(struct sorting *s, size_t n)
{
    s->moved += n;
    if (s->moved < TICK_ELEMENTS)
        return;
    s->moved = 0;
    if (s->tick && s->tick(TICK_UNITS))
        s->over = true;
}

static void move_run(struct sorting *s, void **to, void **from, size_t n)
{
    while (n) {
        size_t part = n < TICK_ELEMENTS ? n : TICK_ELEMENTS;
        memcpy(to, from, part * sizeof *to);
        to += part;
        from += part;
        n -= part;
        note_moved(s, part);
    }
}

/* Merges from[lo, mid) and from[mid, hi) into to[lo, hi). */
static void merge_runs(struct sorting *s, void **from, void **to, size_t lo, size_t mid, size_t hi)
{
    size_t i = lo, j = mid, k = lo;
    if (mid < hi && s->compare(from[mid - 1], from[mid], s->ctx) > 0) {
        while (i < mid && j < hi)
            to[k++] = s->compare(from[i], from[j], s->ctx) <= 0 ? from[i++] : from[j++];
    }
    move_run(s, to + k, from + i, mid - i);
    move_run(s, to + k + (mid - i), from + j, hi - j);
}

static void sort_runs(struct sorting *s, void **items, size_t count, void **scratch)
{
    for (size_t lo = 0; lo < count && !s->over; lo += RUN) {
        insert_run(items + lo, count - lo < RUN ? count - lo : RUN, s->compare, s->ctx);
        note_moved(s, RUN);
    }
    void **from = items, **to = scratch;
    for (size_t width = RUN; width < count; width *= 2) {
        for (size_t lo = 0; lo < count && !s->over; lo += 2 * width) {
            size_t mid = lo + width < count ? lo + width : count;
            size_t hi = mid + width < count ? mid + width : count;
            merge_runs(s, from, to, lo, mid, hi);
        }
        if (s->over)
            break; /* `from` is whole */
        void **swap = from;
        from = to;
        to = swap;
    }
    if (from != items)
        move_run(s, items, from, count);
}

void sort_pointers(void **items, size_t count, sort_compare_fn *compare, void *ctx,
                   sort_tick_fn *tick)
{
    struct sorting s = {.compare = compare, .ctx = ctx, .tick = tick};
    void **scratch = count > RUN ? mem_alloc(count * sizeof *items) : NULL;
    sort_runs(&s, items, count, scratch);
    free(scratch);
}

void sort_stable(void *items, size_t count, size_t size, sort_compare_fn *compare, void *ctx,
                 sort_tick_fn *tick)
{
    char *bytes = items;
    size_t in_order = 1;
    while (in_order < count &&
           compare(bytes + (in_order - 1) * size, bytes + in_order * size, ctx) <= 0)
        in_order++;
    if (in_order >= count)
        return;
    /* Sort pointers, then copy once: elements move twice however many passes there are. */
    struct sorting s = {.compare = compare, .ctx = ctx, .tick = tick};
    void **pointers = mem_alloc(count * 2 * sizeof *pointers);
    for (size_t i = 0; i < count; i++) {
        pointers[i] = bytes + i * size;
        note_moved(&s, 1);
    }
    sort_runs(&s, pointers, count, pointers + count);
    char *out = mem_alloc(count * size);
    for (size_t i = 0; i < count && !s.over; i++) {
        memcpy(out + i * size, pointers[i], size);
        note_moved(&s, 1);
    }
    bool whole = !s.over; /* once begun, the way back is gone to its end */
    for (size_t i = 0; i < count && whole; i += TICK_ELEMENTS) {
        size_t part = count - i < TICK_ELEMENTS ? count - i : TICK_ELEMENTS;
        memcpy(bytes + i * size, out + i * size, part * size);
        note_moved(&s, part);
    }
    free(out);
    free(pointers);
}

size_t sort_lower_bound(const void *items, size_t count, size_t size, const void *key,
                        sort_compare_fn *compare, void *ctx)
{
    size_t lo = 0, hi = count;
    while (lo < hi) {
        size_t mid = lo + (hi - lo) / 2;
        if (compare((const char *)items + mid * size, key, ctx) < 0)
            lo = mid + 1;
        else
            hi = mid;
    }
    return lo;
}
