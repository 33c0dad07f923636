#include "types/type/sort.h"

#include <stdlib.h>

#include "base/compute.h"

enum { AT_ONCE = 1024 }; /* items, or comparisons */

struct sorting {
    int (*compare)(const void *a, const void *b, void *ctx);
    void *ctx;
    uint32_t count;
};

static int compare_giving_way(const void *a, const void *b, void *arg)
{
    struct sorting *s = arg;
    if (++s->count % AT_ONCE == 0)
        compute_tick(AT_ONCE / 4);
    return s->compare(a, b, s->ctx);
}

void sort_items(void *items, size_t n, size_t size,
                int (*compare)(const void *a, const void *b, void *ctx), void *ctx)
{
    struct sorting s = {.compare = compare, .ctx = ctx};
    if (n > AT_ONCE)
        qsort_r(items, n, size, compare_giving_way, &s);
    else if (n > 1)
        qsort_r(items, n, size, compare, ctx);
}
