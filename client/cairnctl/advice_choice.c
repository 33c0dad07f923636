/* advice_choice.c: the greedy search for a set of indexes. */
#include "client/cairnctl/advice_choice.h"

#include <math.h>

/* A change of a call's predicted time counts only if it is beyond this factor and this difference.
 * Smaller ones are within the error of the predictions. */
#define WORTH 0.8
#define NOTICEABLE_MS 0.02
/* Each further key multiplies the predicted time by this factor, which favors narrow indexes. */
#define KEY_PRICE 1.1

struct search {
    struct workload *w;
    bool counts_writes;
    uint64_t visit;
    struct pointer_list chosen; /* The indexes, in the order in which they were first chosen. */
};

static void assume(const struct pointer_list *indexes, bool is_assumed)
{
    for (size_t i = 0; i < indexes->count; i++)
        ((struct workload_index *)indexes->items[i])->is_assumed = is_assumed;
}

static bool is_faster(double ms, double other_ms)
{
    return ms < WORTH * other_ms && ms < other_ms - NOTICEABLE_MS;
}

/* Returns what the statement saves if `added` are assumed too. */
static double predict_saving_ms(struct workload *w, const struct workload_statement *s,
                                const struct pointer_list *added, double key_price)
{
    double without_ms = workload_predict_ms(w, s);
    assume(added, true);
    double with_ms = workload_predict_ms(w, s);
    assume(added, false);
    if (is_faster(with_ms, without_ms))
        return s->scale * fmax(without_ms - with_ms * key_price, (without_ms - with_ms) / 100);
    return is_faster(without_ms, with_ms) ? s->scale * (without_ms - with_ms) : 0;
}

/* Returns what the workload gains from those indexes of `set` that are not yet assumed. */
static double predict_gain_ms(struct search *search, const struct pointer_list *set,
                              bool prices_keys)
{
    struct pointer_list added = {0};
    double gain_ms = 0, key_price = 1;
    for (size_t i = 0; i < set->count; i++) {
        struct workload_index *index = set->items[i];
        if (index->is_assumed)
            continue;
        pointer_list_add(&added, &search->w->arena, index);
        key_price *= prices_keys ? pow(KEY_PRICE, index->key_count - 1) : 1;
        gain_ms -= search->counts_writes ? index->write_ms : 0;
    }
    search->visit++;
    for (size_t i = 0; i < added.count; i++) {
        const struct workload_lead *lead = ((struct workload_index *)added.items[i])->lead;
        for (size_t k = 0; k < lead->statements.count; k++) {
            struct workload_statement *s = lead->statements.items[k];
            if (s->visit != search->visit)
                gain_ms += predict_saving_ms(search->w, s, &added, key_price);
            s->visit = search->visit;
        }
    }
    return gain_ms;
}

static bool is_listed(const struct pointer_list *list, const void *item)
{
    for (size_t i = 0; i < list->count; i++)
        if (list->items[i] == item)
            return true;
    return false;
}

/* A choice seldom raises the gain of another candidate. So only the leading candidate is priced
 * again, until it stays ahead. Returns whether any index was chosen for the first time. */
static bool add_greedily(struct search *search)
{
    const struct pointer_list *sets = &search->w->sets;
    double *gains_ms = arena_array(&search->w->arena, double, sets->count + 1);
    size_t old_count = search->chosen.count, priced = sets->count;
    for (size_t i = 0; i < sets->count; i++)
        gains_ms[i] = predict_gain_ms(search, sets->items[i], true);
    for (;;) {
        size_t best = sets->count;
        for (size_t i = 0; i < sets->count; i++)
            best = gains_ms[i] > gains_ms[best] ? i : best;
        if (best == sets->count)
            return search->chosen.count > old_count;
        const struct pointer_list *set = sets->items[best];
        if (best != priced) {
            gains_ms[best] = predict_gain_ms(search, set, true);
            priced = best;
            continue;
        }
        assume(set, true);
        gains_ms[best] = 0;
        for (size_t i = 0; i < set->count; i++)
            if (!is_listed(&search->chosen, set->items[i]))
                pointer_list_add(&search->chosen, &search->w->arena, set->items[i]);
    }
}

/* Early choices are tested first, because they were made without knowing the others. */
static void drop_redundant(struct search *search)
{
    for (bool has_dropped = true; has_dropped;) {
        has_dropped = false;
        for (size_t i = 0; i < search->chosen.count; i++) {
            struct workload_index *index = search->chosen.items[i];
            if (!index->is_assumed)
                continue;
            struct pointer_list alone = {1, 1, &search->chosen.items[i]};
            index->is_assumed = false;
            index->is_assumed = predict_gain_ms(search, &alone, false) > 0;
            has_dropped |= !index->is_assumed;
        }
    }
}

static struct advised_index *describe(struct search *search, struct workload_index *index)
{
    struct workload *w = search->w;
    struct advised_index *advised = arena_new(&w->arena, struct advised_index);
    const struct workload_statement *last = NULL;
    *advised = (struct advised_index){index, search->counts_writes};
    for (size_t i = 0; i < index->lead->statements.count; i++) {
        struct workload_statement *s = index->lead->statements.items[i];
        index->is_assumed = false;
        double without_ms = workload_predict_ms(w, s);
        index->is_assumed = true;
        double with_ms = workload_predict_ms(w, s);
        if (!is_faster(with_ms, without_ms))
            continue;
        pointer_list_add(&advised->statements, &w->arena, s);
        advised->query_count += !last || last->query_id != s->query_id;
        advised->predicted_ms[0] += s->scale * s->first_ms;
        advised->predicted_ms[1] += s->scale * with_ms;
        last = s;
    }
    return advised;
}

static double net_gain_ms(const struct advised_index *advised)
{
    return advised->predicted_ms[0] - advised->predicted_ms[1] - advised->index->write_ms;
}

/* Chooses indexes in addition to the assumed ones, and appends them to `out`. */
static void choose(struct search *search, struct pointer_list *out)
{
    size_t first = out->count;
    search->chosen = (struct pointer_list){0};
    for (bool has_added = true; has_added;) {
        has_added = add_greedily(search);
        drop_redundant(search);
    }
    for (size_t i = 0; i < search->chosen.count; i++) {
        struct workload_index *index = search->chosen.items[i];
        if (!index->is_assumed)
            continue;
        struct advised_index *advised = describe(search, index);
        size_t at = out->count;
        pointer_list_add(out, &search->w->arena, advised);
        for (; at > first && net_gain_ms(out->items[at - 1]) < net_gain_ms(advised); at--)
            out->items[at] = out->items[at - 1];
        out->items[at] = advised;
    }
}

struct pointer_list advice_choose(struct workload *w)
{
    struct search search = {w, .counts_writes = true};
    struct pointer_list advised = {0};
    choose(&search, &advised);
    search.counts_writes = false;
    choose(&search, &advised);
    return advised;
}
