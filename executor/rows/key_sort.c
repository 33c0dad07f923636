/* key_sort.c: a most-significant-digit radix sort of byte-string keys. */
#include "executor/rows/key_sort.h"

#include <string.h>

#include "base/buf.h"
#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "base/sort.h"

enum {
    HEAD_BYTES = 64, /* The number of leading key bytes that are searched for differences. */
    WORD_BYTES = 8,
    DIGITS = 256,
    SMALL = 32,    /* The scheduler work units that are charged for sorting one small bucket. */
    STRIDE = 4096, /* The number of keys processed between two checks of the time slice. */
};

struct sorting {
    struct bytes_view *const *keys;
    uint8_t places[WORD_BYTES]; /* The byte positions in a key that make up its sort word. */
    uint32_t n_places;
    bool ended; /* True if the statement was canceled, so that the sort can stop. */
};

static const struct bytes_view *key_of(const struct sorting *s, const struct key_ref *ref)
{
    return &s->keys[ref->batch][ref->row];
}

static inline bool is_ended(struct sorting *s, size_t i)
{
    if (i % STRIDE == STRIDE - 1)
        s->ended |= compute_over(STRIDE / 8);
    return s->ended;
}

/* Finds the first eight byte positions in which any keys differ. A short key is treated as if
 * padded with zeros, which can create ties but never reverses the order of two keys. */
static void choose_places(struct sorting *s, const struct key_ref *refs, size_t n)
{
    uint8_t first[HEAD_BYTES] = {0}, differ[HEAD_BYTES] = {0};
    uint32_t shortest = HEAD_BYTES;
    for (size_t i = 0; i < n && !is_ended(s, i); i++) {
        const struct bytes_view *key = key_of(s, &refs[i]);
        const uint8_t *bytes = view_data(key);
        uint32_t len = key->len < HEAD_BYTES ? key->len : HEAD_BYTES;
        if (!i)
            memcpy(first, bytes, len);
        uint32_t at = 0;
        for (; at + WORD_BYTES <= len; at += WORD_BYTES)
            store_le64(differ + at,
                       load_le64(differ + at) | (load_le64(bytes + at) ^ load_le64(first + at)));
        for (; at < len; at++)
            differ[at] |= bytes[at] ^ first[at];
        shortest = len < shortest ? len : shortest;
    }
    for (uint32_t at = 0; at < HEAD_BYTES && s->n_places < WORD_BYTES; at++)
        if (differ[at] || (at >= shortest && first[at]))
            s->places[s->n_places++] = (uint8_t)at;
}

static void make_words(struct sorting *s, struct key_ref *refs, size_t n)
{
    for (size_t i = 0; i < n && !is_ended(s, i); i++) {
        const struct bytes_view *key = key_of(s, &refs[i]);
        const uint8_t *bytes = view_data(key);
        uint64_t word = 0;
        for (uint32_t k = 0; k < s->n_places; k++)
            word = word << 8 | (s->places[k] < key->len ? bytes[s->places[k]] : 0);
        refs[i].word = word;
    }
}

static int compare_keys(const void *a, const void *b, void *ctx)
{
    const struct bytes_view *x = key_of(ctx, a), *y = key_of(ctx, b);
    if (compute_over(1 + (x->len < y->len ? x->len : y->len) / 1024))
        return 0; /* The statement was canceled, so the order no longer matters. */
    return view_compare(x, y);
}

static void insert_by_word(struct key_ref *refs, size_t n)
{
    for (size_t i = 1; i < n; i++) {
        struct key_ref ref = refs[i];
        size_t at = i;
        for (; at && refs[at - 1].word > ref.word; at--)
            refs[at] = refs[at - 1];
        refs[at] = ref;
    }
}

/* Sorts `refs` by their words, which must differ only in the lowest `digits` bytes. The recursion
 * is therefore at most `digits` levels deep. */
static void sort_words(struct sorting *s, struct key_ref *refs, struct key_ref *spare, size_t n,
                       uint32_t digits)
{
    size_t ordered = 1, ends[DIGITS] = {0};
    while (ordered < n && refs[ordered - 1].word <= refs[ordered].word && !is_ended(s, ordered))
        ordered++;
    s->ended |= compute_over(SMALL);
    if (ordered >= n || s->ended || !digits)
        return;
    size_t small = (size_t)OPTIMIZATION(insertion_sort_rows);
    if (n <= small) {
        insert_by_word(refs, n);
        return;
    }
    uint32_t shift = 8 * (digits - 1);
    for (size_t i = 0; i < n && !is_ended(s, i); i++)
        ends[refs[i].word >> shift & 0xff]++;
    for (size_t d = 0, sum = 0; d < DIGITS; d++) {
        sum += ends[d];
        ends[d] = sum - ends[d];
    }
    for (size_t i = 0; i < n && !is_ended(s, i); i++)
        spare[ends[refs[i].word >> shift & 0xff]++] = refs[i];
    for (size_t i = 0; i < n && !is_ended(s, i); i++)
        refs[i] = spare[i];
    for (size_t d = 0, from = 0; d < DIGITS && !s->ended; from = ends[d++]) {
        if (ends[d] - from > small)
            sort_words(s, refs + from, spare + from, ends[d] - from, digits - 1);
        else
            insert_by_word(refs + from, ends[d] - from);
    }
    s->ended |= compute_over(n < STRIDE ? (uint32_t)n / 4 : STRIDE / 4);
}

int key_sort(struct key_ref *refs, struct key_ref *spare, size_t n, struct bytes_view *const *keys,
             struct err *err)
{
    struct sorting s = {.keys = keys};
    choose_places(&s, refs, n);
    make_words(&s, refs, n);
    sort_words(&s, refs, spare, n, s.n_places);
    for (size_t from = 0, to = 1; to <= n && !is_ended(&s, to); to++) {
        if (to < n && refs[to].word == refs[from].word)
            continue;
        if (to - from > 1) {
            sort_stable(refs + from, to - from, sizeof *refs, compare_keys, &s, compute_over);
            s.ended |= compute_over(0);
        }
        from = to;
    }
    return compute_check(0, err);
}
