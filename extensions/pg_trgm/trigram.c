/* Extracts trigrams from texts and LIKE patterns. */
#include "extensions/pg_trgm/trigram.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/runtime/compute.h"
#include "types/type/module/tsquery.h"
#include "types/type/scalar/text.h"
#include "types/type/sort.h"

/* The last three characters read from the current word, including its padding spaces. */
struct window {
    uint32_t chars[3];
    uint32_t n;
    bool in_word;
};

static void slide(struct window *w, uint32_t c, struct trigrams *out)
{
    uint8_t bytes[12];
    uint32_t len = 0;
    memmove(w->chars, w->chars + 1, 2 * sizeof *w->chars);
    w->chars[2] = c;
    if (++w->n < 3)
        return;
    for (int i = 0; i < 3; i++)
        len += text_encode(w->chars[i], bytes + len);
    if (len > 3)
        store_le32(bytes, ts_legacy_crc(bytes, len));
    out->items[out->n++] = load_be32(bytes) >> 8 | (w->chars[1] == ' ' ? TRIGRAM_BEGINS_WORD : 0) |
                           (c == ' ' ? TRIGRAM_ENDS_WORD : 0);
}

/* Extracts the trigrams of a text or LIKE pattern in order. No padding is added next to a wildcard,
 * because it is unknown whether a word begins or ends there. */
static int gather(const uint8_t *p, size_t len, bool is_pattern, struct arena *arena,
                  struct trigrams *out, struct err *err)
{
    const struct window outside = {.chars = {' ', ' ', ' '}, .n = 2};
    const uint8_t *end = p + len;
    struct window w = outside;
    int rc = type_check_room(arena, (len + 1) * sizeof *out->items, err);
    if (rc)
        return rc;
    *out = (struct trigrams){arena_alloc(arena, (len + 1) * sizeof *out->items)};
    for (uint32_t size, i = 0; p < end && !compute_byte(i++); p += size) {
        bool is_wild = is_pattern && (*p == '%' || *p == '_');
        p += is_pattern && *p == '\\' && p + 1 < end;
        uint32_t c = text_decode(p, end, &size);
        if (text_is_alnum_char(c)) {
            slide(&w, text_lower_char(c), out);
            w.in_word = true;
            continue;
        }
        if (w.in_word && !is_wild)
            slide(&w, ' ', out);
        w = is_wild ? (struct window){0} : outside;
    }
    if (w.in_word)
        slide(&w, ' ', out);
    return compute_check(COMPUTE_BYTES(8 * len), err);
}

static int compare_trigrams(const void *a, const void *b, void *ctx)
{
    return (int)*(const uint32_t *)a - (int)*(const uint32_t *)b;
}

/* Sorts and deduplicates a large list using a bitmap of all possible trigrams. */
static void sort_many(struct trigrams *t)
{
    enum { WORDS = TRIGRAM_MASK / 64 + 1 };
    uint64_t *seen = mem_alloc(WORDS * sizeof *seen);
    memset(seen, 0, WORDS * sizeof *seen);
    for (uint32_t i = 0; i < t->n && !compute_byte(i); i++)
        seen[(t->items[i] & TRIGRAM_MASK) / 64] |= 1ULL << t->items[i] % 64;
    t->n = 0;
    for (uint32_t i = 0; i < WORDS && !compute_byte(i); i++)
        for (uint64_t bits = seen[i]; bits; bits &= bits - 1)
            t->items[t->n++] = 64 * i + (uint32_t)__builtin_ctzll(bits);
    free(seen);
}

void trigrams_sort(struct trigrams *t)
{
    enum { MANY = 16384 };
    uint32_t n = t->n;
    if (n > MANY) {
        sort_many(t);
        return;
    }
    for (uint32_t i = 0; i < n; i++)
        t->items[i] &= TRIGRAM_MASK;
    sort_items(t->items, n, sizeof *t->items, compare_trigrams, NULL);
    t->n = 0;
    for (uint32_t i = 0; i < n; i++)
        if (!t->n || t->items[i] != t->items[t->n - 1])
            t->items[t->n++] = t->items[i];
}

int trigrams_in_order(const uint8_t *text, size_t len, struct arena *arena, struct trigrams *out,
                      struct err *err)
{
    return gather(text, len, false, arena, out, err);
}

int trigrams_of_text(const uint8_t *text, size_t len, struct arena *arena, struct trigrams *out,
                     struct err *err)
{
    int rc = gather(text, len, false, arena, out, err);
    if (!rc)
        trigrams_sort(out);
    return rc;
}

int trigrams_of_like(const uint8_t *pattern, size_t len, struct arena *arena, struct trigrams *out,
                     struct err *err)
{
    int rc = gather(pattern, len, true, arena, out, err);
    if (!rc)
        trigrams_sort(out);
    return rc;
}
