/* window_order.c: sorts the windows of a query by PostgreSQL's rule. */
#include "planner/opt/window_order.h"

#include "base/runtime/compute.h"
#include "base/sort.h"

struct named_keys {
    uint32_t n;
    const struct expr **keys;
};

/* A window whose sort keys are encoded as numbers (`ranks`) that reflect where each key first
 * appears in the query. The window with the greater ranks is computed first. */
struct ranked_window {
    uint32_t index, n_keys;
    uint64_t *ranks;
};

static uint32_t name_key(struct named_keys *named, const struct expr *e)
{
    uint32_t at = 0;
    while (at < named->n && !expr_equal(named->keys[at], e))
        at++;
    compute_tick(1 + at / 8);
    named->keys[at] = e;
    named->n += at == named->n;
    return at;
}

static void name_clauses(const struct query *q, struct named_keys *named)
{
    for (uint32_t i = 0; i < q->n_sort; i++)
        name_key(named, q->targets[q->sort[i].target].expr);
    for (uint32_t i = 0; i < q->n_group; i++)
        name_key(named, q->group[i]);
    for (uint32_t i = 0; i < q->n_distinct_on; i++)
        name_key(named, q->targets[q->distinct_on[i]].expr);
    for (uint32_t i = 0; q->distinct && !q->n_distinct_on && i < q->n_targets; i++)
        if (!q->targets[i].junk)
            name_key(named, q->targets[i].expr);
}

static uint64_t *rank_keys(const struct window_spec *w, struct named_keys *named,
                           struct arena *arena)
{
    uint64_t *ranks = arena_array(arena, uint64_t, w->n_partition + w->n_order + 1);
    for (uint32_t i = 0; i < w->n_order; i++)
        ranks[w->n_partition + i] = (uint64_t)name_key(named, w->order[i].expr) << 2 |
                                    (uint64_t)w->order[i].desc << 1 | w->order[i].nulls_first;
    for (uint32_t i = 0; i < w->n_partition; i++)
        ranks[i] = (uint64_t)name_key(named, w->partition[i]) << 2;
    return ranks;
}

static int compare_windows(const void *left, const void *right, void *ctx)
{
    const struct ranked_window *a = left, *b = right;
    (void)ctx;
    for (uint32_t i = 0; i < a->n_keys && i < b->n_keys; i++)
        if (a->ranks[i] != b->ranks[i])
            return a->ranks[i] > b->ranks[i] ? -1 : 1;
    return (a->n_keys < b->n_keys) - (a->n_keys > b->n_keys);
}

uint32_t *window_order(const struct query *q, struct arena *arena)
{
    uint32_t n = q->n_windows, *order = arena_array(arena, uint32_t, n + 1);
    size_t n_keys = (size_t)q->n_sort + q->n_group + q->n_distinct_on + q->n_targets;
    if (n < 2)
        return order;
    for (uint32_t w = 0; w < n; w++)
        n_keys += q->windows[w].n_partition + q->windows[w].n_order;
    struct named_keys named = {.keys = arena_array(arena, const struct expr *, n_keys + 1)};
    struct ranked_window *ranked = arena_array(arena, struct ranked_window, n);
    name_clauses(q, &named);
    for (uint32_t w = 0; w < n; w++)
        ranked[w] = (struct ranked_window){w, q->windows[w].n_partition + q->windows[w].n_order,
                                           rank_keys(&q->windows[w], &named, arena)};
    sort_stable(ranked, n, sizeof *ranked, compare_windows, NULL, compute_over);
    for (uint32_t w = 0; w < n; w++)
        order[w] = ranked[w].index;
    return order;
}
