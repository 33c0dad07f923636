#include "types/type/sort.h"

#include "base/runtime/compute.h"

enum { AT_ONCE = 1024 }; /* items, or comparisons */

struct sorting {
    sort_compare_fn *compare;
    void *ctx;
    uint32_t count;
    bool over;
};

static int compare_giving_way(const void *a, const void *b, void *arg)
{
    struct sorting *s = arg;
    if (++s->count % AT_ONCE == 0)
        s->over = compute_over(AT_ONCE / 4);
    return s->over ? 0 : s->compare(a, b, s->ctx);
}

void sort_items(void *items, size_t n, size_t size, sort_compare_fn *compare, void *ctx)
{
    struct sorting s = {.compare = compare, .ctx = ctx};
    if (n > AT_ONCE)
        sort_stable(items, n, size, compare_giving_way, &s, compute_over);
    else
        sort_stable(items, n, size, compare, ctx, NULL);
}
