/* The pg_trgm functions, which measure the similarity of two texts by the fraction of trigrams that
 * they share. */
#include "extensions/pg_trgm/trigram.h"
#include "types/func/kern_row.h"
#include "types/type/scalar/scalar_io.h"
#include "types/type/sort.h"
#include "types/type/type_module.h"

enum measure { WHOLE_TEXTS, ANY_EXTENT, WHOLE_WORDS };

static const struct {
    const char *name;
    double otherwise;
} thresholds[] = {[WHOLE_TEXTS] = {"pg_trgm.similarity_threshold", 0.3},
                  [ANY_EXTENT] = {"pg_trgm.word_similarity_threshold", 0.6},
                  [WHOLE_WORDS] = {"pg_trgm.strict_word_similarity_threshold", 0.5}};

/* The number of distinct trigrams in a text or an extent of it, and how many of those the other
 * text also has. */
struct tally {
    uint32_t own, shared;
};

static float share(struct tally t, uint32_t n_other)
{
    return t.shared ? (float)t.shared / (float)(t.own + n_other - t.shared) : 0;
}

/* Returns the index of `trigram` in the sorted list, or sorted->n if it is not there. */
static uint32_t find(const struct trigrams *sorted, uint32_t trigram)
{
    uint32_t lo = 0, hi = sorted->n;
    while (lo < hi) {
        uint32_t mid = (lo + hi) / 2;
        if (sorted->items[mid] < trigram)
            lo = mid + 1;
        else
            hi = mid;
    }
    return lo < sorted->n && sorted->items[lo] == trigram ? lo : sorted->n;
}

/* A sliding window over a text's trigrams, used for word similarity. It grows at the end, and drops
 * leading trigrams when that increases its similarity to the search text. */
struct window {
    const struct trigrams *text;
    /* For each position in the text, the index of its trigram among the text's distinct trigrams.
     */
    uint32_t *kinds;
    bool *shared;   /* For each distinct trigram, whether the search text has it too. */
    uint32_t *last; /* For each distinct trigram, its last position in the text so far, plus 1. */
    uint32_t from;
    struct tally tally;
};

static float shorten(struct window *s, uint32_t to, uint32_t n_sought, bool whole_words)
{
    struct tally rest = s->tally;
    float best = share(rest, n_sought);
    for (uint32_t start = s->from, i = start; i <= to && !compute_byte(i - start); i++) {
        if ((!whole_words || s->text->items[i] & TRIGRAM_BEGINS_WORD) &&
            share(rest, n_sought) > best) {
            best = share(rest, n_sought);
            s->from = i;
            s->tally = rest;
        }
        if (s->last[s->kinds[i]] == i + 1) {
            rest.own--;
            rest.shared -= s->shared[s->kinds[i]];
        }
    }
    return best;
}

static int best_window(const struct trigrams *sought, const struct trigrams *text, bool whole_words,
                       struct arena *arena, float *best, struct err *err)
{
    size_t bytes = text->n * sizeof *text->items;
    int rc = type_check_room(arena, bytes, err);
    if (rc)
        return rc;
    struct trigrams kinds = {arena_alloc(arena, bytes), text->n};
    compute_copy(kinds.items, text->items, bytes);
    trigrams_sort(&kinds);
    struct window s = {text, arena_alloc(arena, bytes), arena_array(arena, bool, kinds.n),
                       arena_array(arena, uint32_t, kinds.n)};
    for (uint32_t i = 0; i < text->n && !(rc = compute_check(1, err)); i++) {
        uint32_t trigram = text->items[i] & TRIGRAM_MASK, kind = s.kinds[i] = find(&kinds, trigram);
        s.shared[kind] = find(sought, trigram) < sought->n;
        if (!whole_words && !s.tally.own && !s.shared[kind]) {
            s.from = i + 1;
            continue;
        }
        if (s.last[kind] <= s.from) {
            s.tally.own++;
            s.tally.shared += s.shared[kind];
        }
        s.last[kind] = i + 1;
        if (whole_words ? text->items[i] & TRIGRAM_ENDS_WORD : s.shared[kind]) {
            compute_tick((i - s.from) / 16);
            float here = shorten(&s, i, sought->n, whole_words);
            *best = here > *best ? here : *best;
        }
    }
    return rc;
}

/* Returns the similarity measure that the function name selects. Names have the form
 * [strict_][word_]similarity[_dist][_commutator][_op]. */
static enum measure measure_of(const struct kern_row *r)
{
    const char *name = r->call->info->name;
    return strstr(name, "strict") ? WHOLE_WORDS : strstr(name, "word") ? ANY_EXTENT : WHOLE_TEXTS;
}

static int compute_similarity(struct kern_row *r, float *out, struct err *err)
{
    uint32_t first = strstr(r->call->info->name, "commutator") != NULL;
    enum measure measure = measure_of(r);
    struct trigrams a, b;
    int rc = trigrams_of_text(row_data(r, first), row_len(r, first), r->arena, &a, err);
    if (!rc)
        rc = (measure == WHOLE_TEXTS ? trigrams_of_text : trigrams_in_order)(
            row_data(r, 1 - first), row_len(r, 1 - first), r->arena, &b, err);
    *out = 0;
    if (rc || !a.n || !b.n)
        return rc;
    if (measure != WHOLE_TEXTS)
        return best_window(&a, &b, measure == WHOLE_WORDS, r->arena, out, err);
    struct tally t = {.own = b.n};
    for (uint32_t i = 0; i < b.n && !compute_byte(i); i++)
        t.shared += find(&a, b.items[i]) < a.n;
    *out = share(t, a.n);
    return 0;
}

static int read_threshold(struct kern_row *r, enum measure measure, double *out, struct err *err)
{
    const char *text = NULL;
    int rc = kern_row_setting(r, thresholds[measure].name, &text, err);
    *out = thresholds[measure].otherwise;
    if (!rc && text && *text)
        rc = scalar_float8_in(text, strlen(text), out, err);
    return rc;
}

ROW_KERNEL(similarity)
{
    return compute_similarity(r, &r->out.u.f32, err);
}

ROW_KERNEL(similarity_dist)
{
    float similarity;
    int rc = compute_similarity(r, &similarity, err);
    return rc ? rc : give_f32(r, 1 - similarity);
}

ROW_KERNEL(similarity_op)
{
    float similarity;
    double threshold;
    int rc = compute_similarity(r, &similarity, err);
    if (rc || (rc = read_threshold(r, measure_of(r), &threshold, err)))
        return rc;
    return give_bool(r, similarity >= threshold);
}

ROW_KERNEL(show_limit)
{
    double threshold;
    int rc = read_threshold(r, WHOLE_TEXTS, &threshold, err);
    return rc ? rc : give_f32(r, (float)threshold);
}

ROW_KERNEL(set_limit)
{
    enum { SET_CONFIG = 2078 };
    const char *name = thresholds[WHOLE_TEXTS].name;
    scalar_put_float4(r->text, r->arg[0].u.f32, 0);
    struct datum set, args[] = {datum_bytes(name, (uint32_t)strlen(name)),
                                datum_bytes(r->text->data, (uint32_t)r->text->len),
                                {.kind = PHYS_BOOL, .dec_scale = -1}};
    if (kern_row_call(r, SET_CONFIG, args, &set, err))
        return err->code;
    return give(r, r->arg[0]);
}

/* Compares trigrams as signed bytes, which is the order in which PostgreSQL's show_trgm lists them.
 */
static int compare_shown(const void *a, const void *b, void *ctx)
{
    return (int)(*(const uint32_t *)a ^ 0x808080) - (int)(*(const uint32_t *)b ^ 0x808080);
}

ROW_KERNEL(show_trgm)
{
    struct trigrams t;
    struct array_builder texts;
    int rc = trigrams_of_text(row_data(r, 0), row_len(r, 0), r->arena, &t, err);
    if (rc)
        return rc;
    sort_items(t.items, t.n, sizeof *t.items, compare_shown, NULL);
    array_begin(&texts, TYPE_TEXT);
    for (uint32_t i = 0; i < t.n && !compute_over(2); i++) {
        char plain[4] = {0};
        store_be32(plain, t.items[i] << 8);
        buf_reset(r->text);
        if (strspn(plain, " 0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ") == 3)
            buf_put_text(r->text, plain);
        else
            buf_printf(r->text, "0x%06x", t.items[i]);
        struct datum text = datum_bytes(r->text->data, (uint32_t)r->text->len);
        array_add(&texts, &text);
    }
    return give_array(r, &texts, 0);
}
