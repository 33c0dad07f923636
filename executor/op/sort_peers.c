/* sort_peers.c: a quicksort that orders equal keys exactly as PostgreSQL's does. */
#include "executor/op/sort_peers.h"

#include <assert.h>

#include "base/runtime/compute.h"

enum {
    /* Smaller inputs use insertion sort. Larger ones use a median of three as the pivot. */
    PARTITION_MIN = 7,
    NINTHER_MIN = 41, /* Inputs of at least this size use a median of three medians as the pivot. */
    LONG_KEY = 1024,
};

/* Sets each reference's word to the eight key bytes after the keys' common prefix, padded with
 * zeros. Returns true if equal words imply equal keys. */
static bool make_words(const struct bytes_view *keys, struct key_ref *refs, size_t n)
{
    const struct bytes_view *first = &keys[refs[0].row];
    uint32_t shared = first->len < LONG_KEY ? first->len : LONG_KEY;
    bool is_whole = true;
    for (size_t i = 1; i < n; i++) {
        const struct bytes_view *key = &keys[refs[i].row];
        const uint8_t *a = view_data(first), *b = view_data(key);
        uint32_t at = 0;
        while (at < shared && at < key->len && a[at] == b[at])
            at++;
        shared = at;
        is_whole &= key->len == first->len;
    }
    for (size_t i = 0; i < n; i++) {
        const struct bytes_view *key = &keys[refs[i].row];
        const uint8_t *bytes = view_data(key);
        refs[i].word = 0;
        for (uint32_t at = shared; at < shared + sizeof refs->word; at++)
            refs[i].word = refs[i].word << 8 | (at < key->len ? bytes[at] : 0);
    }
    return is_whole && first->len <= shared + sizeof refs->word;
}

/* Compares two references by their words and then by their keys. `keys` is NULL if the words alone
 * determine the order. */
static inline int compare(const struct bytes_view *keys, const struct key_ref *a,
                          const struct key_ref *b)
{
    if (a->word != b->word || !keys)
        return (a->word > b->word) - (a->word < b->word);
    if (keys[a->row].len >= LONG_KEY && compute_over(keys[a->row].len / LONG_KEY))
        return 0; /* The statement was canceled, so the order no longer matters. */
    return view_compare(&keys[a->row], &keys[b->row]);
}

static void exchange(struct key_ref *a, struct key_ref *b, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        struct key_ref kept = a[i];
        a[i] = b[i];
        b[i] = kept;
    }
}

/* Returns the median of three references. The choice among equal keys affects the final order of
 * peers, so it must match PostgreSQL's. */
static struct key_ref *median(const struct bytes_view *keys, struct key_ref *a, struct key_ref *b,
                              struct key_ref *c)
{
    bool rises = compare(keys, a, b) < 0;
    int then = compare(keys, b, c);
    if (rises ? then < 0 : then > 0)
        return b;
    return (compare(keys, a, c) < 0) == rises ? c : a;
}

static struct key_ref *choose_pivot(const struct bytes_view *keys, struct key_ref *refs, size_t n)
{
    struct key_ref *first = refs, *middle = refs + n / 2, *last = refs + n - 1;
    size_t step = n / 8;
    if (n == PARTITION_MIN)
        return middle;
    if (n < NINTHER_MIN)
        return median(keys, first, middle, last);
    return median(keys, median(keys, first, first + step, first + 2 * step),
                  median(keys, middle - step, middle, middle + step),
                  median(keys, last - 2 * step, last - step, last));
}

/* Partitions `refs` around the pivot refs[0]. Keys equal to the pivot are collected at both ends
 * and then swapped into the middle:
 *
 *     [ equal | less | not seen | greater | equal ]     [ less | equal | greater ]
 *            left   low       high      right
 */
static void partition(const struct bytes_view *keys, struct key_ref *refs, size_t n, size_t *n_less,
                      size_t *n_greater)
{
    size_t left = 1, low = 1, high = n, right = n;
    while (low < high) {
        int order;
        for (; low < high && (order = compare(keys, &refs[low], refs)) <= 0; low++)
            if (order == 0)
                exchange(&refs[left++], &refs[low], 1);
        for (; low < high && (order = compare(keys, &refs[high - 1], refs)) >= 0; high--)
            if (order == 0)
                exchange(&refs[--right], &refs[high - 1], 1);
        if (high - low > 1)
            exchange(&refs[low++], &refs[--high], 1);
    }
    *n_less = low - left;
    *n_greater = right - high;
    size_t moved = left < *n_less ? left : *n_less;
    exchange(refs, refs + low - moved, moved);
    moved = n - right < *n_greater ? n - right : *n_greater;
    exchange(refs + high, refs + n - moved, moved);
}

/* Sorts `refs` with quicksort. Each recursive call gets fewer references than its caller, so the
 * depth is at most SORT_PEERS_MAX. */
static void sort_part(const struct bytes_view *keys, struct key_ref *refs, size_t n)
{
    size_t ordered = 1, n_less, n_greater;
    while (ordered < n && compare(keys, &refs[ordered - 1], &refs[ordered]) <= 0)
        ordered++;
    if (ordered >= n)
        return;
    if (n < PARTITION_MIN) {
        for (size_t i = ordered; i < n; i++)
            for (size_t at = i; at && compare(keys, &refs[at - 1], &refs[at]) > 0; at--)
                exchange(&refs[at - 1], &refs[at], 1);
        return;
    }
    exchange(refs, choose_pivot(keys, refs, n), 1);
    partition(keys, refs, n, &n_less, &n_greater);
    sort_part(keys, refs, n_less);
    sort_part(keys, refs + n - n_greater, n_greater);
}

int sort_peers(struct key_ref *refs, size_t n, const struct bytes_view *keys, struct err *err)
{
    assert(n <= SORT_PEERS_MAX);
    if (n > 1)
        sort_part(make_words(keys, refs, n) ? NULL : keys, refs, n);
    return compute_check((uint32_t)n, err);
}
