/* Unicode normalization to NFC, NFD, NFKC and NFKD. */
#include "types/type/scalar/text_normal.h"

#include <string.h>
#include <strings.h>

#include "base/runtime/compute.h"
#include "types/type/scalar/text.h"

struct mapping {
    uint32_t from;
    const char *to;
};
struct class_range {
    uint32_t first, last;
    uint8_t class;
};
struct pair {
    uint32_t a, b, to;
};

/* text_normal.def is included four times, once for each of its tables. */
#define COMPAT(from, to)
#define CLASS(first, last, class)
#define PAIR(a, b, to)
#define CANON(from, to) {from, to},
static const struct mapping canonical[] = {
#include "types/type/scalar/text_normal.def"
};
#undef CANON
#undef COMPAT
#define CANON(from, to)
#define COMPAT(from, to) {from, to},
static const struct mapping compatible[] = {
#include "types/type/scalar/text_normal.def"
};
#undef COMPAT
#undef CLASS
#define COMPAT(from, to)
#define CLASS(first, last, class) {first, last, class},
static const struct class_range classes[] = {
#include "types/type/scalar/text_normal.def"
};
#undef CLASS
#undef PAIR
#define CLASS(first, last, class)
#define PAIR(a, b, to) {a, b, to},
static const struct pair pairs[] = {
#include "types/type/scalar/text_normal.def"
};

#define COUNT(table) ((uint32_t)(sizeof(table) / sizeof *(table)))

/* Constants for composing and decomposing Hangul syllables, which consist of a leading consonant, a
 * vowel and an optional trailing consonant. */
enum {
    SYLLABLE = 0xac00,
    LEAD = 0x1100,
    VOWEL = 0x1161,
    TRAIL = 0x11a7, /* One less than the first trailing consonant, so offset 0 means none. */
    N_LEADS = 19,
    N_VOWELS = 21,
    N_TRAILS = 28,
    N_SYLLABLES = N_LEADS * N_VOWELS * N_TRAILS,
};

static const char *find_mapping(const struct mapping *table, uint32_t n, uint32_t c)
{
    uint32_t lo = 0, hi = n;
    while (lo < hi) {
        uint32_t mid = (lo + hi) / 2;
        if (table[mid].from < c)
            lo = mid + 1;
        else
            hi = mid;
    }
    return lo < n && table[lo].from == c ? table[lo].to : NULL;
}

static uint8_t class_of(uint32_t c)
{
    uint32_t lo = 0, hi = COUNT(classes);
    while (lo < hi) {
        uint32_t mid = (lo + hi) / 2;
        if (classes[mid].last < c)
            lo = mid + 1;
        else
            hi = mid;
    }
    return lo < COUNT(classes) && classes[lo].first <= c ? classes[lo].class : 0;
}

/* Returns the composition of code points a and b, or 0 if they do not compose. */
static uint32_t join(uint32_t a, uint32_t b)
{
    if (a >= LEAD && a < LEAD + N_LEADS && b >= VOWEL && b < VOWEL + N_VOWELS)
        return SYLLABLE + ((a - LEAD) * N_VOWELS + (b - VOWEL)) * N_TRAILS;
    if (a >= SYLLABLE && a < SYLLABLE + N_SYLLABLES && (a - SYLLABLE) % N_TRAILS == 0 &&
        b > TRAIL && b < TRAIL + N_TRAILS)
        return a + (b - TRAIL);
    uint32_t lo = 0, hi = COUNT(pairs);
    while (lo < hi) {
        uint32_t mid = (lo + hi) / 2;
        if (pairs[mid].a < a || (pairs[mid].a == a && pairs[mid].b < b))
            lo = mid + 1;
        else
            hi = mid;
    }
    return lo < COUNT(pairs) && pairs[lo].a == a && pairs[lo].b == b ? pairs[lo].to : 0;
}

struct chars {
    uint32_t *items;
    size_t n, cap;
    struct arena *arena;
};

/* Appends a code point in canonical order, moving a combining mark before any preceding marks of a
 * higher combining class. */
static void put_char(struct chars *out, uint32_t c)
{
    if (out->n == out->cap) {
        size_t cap = out->cap * 2;
        uint32_t *more = arena_alloc(out->arena, cap * sizeof *more);
        compute_copy(more, out->items, out->n * sizeof *more);
        out->items = more;
        out->cap = cap;
    }
    uint8_t class = class_of(c);
    size_t at = out->n++;
    for (; class && at && class_of(out->items[at - 1]) > class && !compute_over(1); at--)
        out->items[at] = out->items[at - 1];
    out->items[at] = c;
}

static void decompose(struct chars *out, uint32_t c, bool compat)
{
    if (c >= SYLLABLE && c < SYLLABLE + N_SYLLABLES) {
        uint32_t i = c - SYLLABLE;
        put_char(out, LEAD + i / (N_VOWELS * N_TRAILS));
        put_char(out, VOWEL + i / N_TRAILS % N_VOWELS);
        if (i % N_TRAILS)
            put_char(out, TRAIL + i % N_TRAILS);
        return;
    }
    const char *to = compat ? find_mapping(compatible, COUNT(compatible), c) : NULL;
    if (!to)
        to = find_mapping(canonical, COUNT(canonical), c);
    if (!to) {
        put_char(out, c);
        return;
    }
    const uint8_t *p = (const uint8_t *)to, *end = p + strlen(to);
    for (uint32_t n; p < end; p += n)
        put_char(out, text_decode(p, end, &n));
}

/* Performs canonical composition in place. Each character is combined with the last base character,
 * unless a character of the same or a higher combining class is between them. */
static void compose(struct chars *s)
{
    size_t kept = 0, base = SIZE_MAX;
    uint8_t last = 0;
    for (size_t i = 0; i < s->n; i++) {
        uint32_t c = s->items[i];
        uint8_t class = class_of(c);
        bool free = base != SIZE_MAX && (kept == base + 1 || last < class);
        uint32_t both = free ? join(s->items[base], c) : 0;
        if (both) {
            s->items[base] = both;
            continue;
        }
        if (class == 0)
            base = kept;
        last = class;
        s->items[kept++] = c;
    }
    s->n = kept;
}

bool text_normal_form(const char *name, size_t len, enum text_normal *out)
{
    static const char *const names[] = {"NFC", "NFD", "NFKC", "NFKD"};
    for (uint32_t i = 0; i < COUNT(names); i++) {
        if (strlen(names[i]) == len && strncasecmp(names[i], name, len) == 0) {
            *out = (enum text_normal)i;
            return true;
        }
    }
    return false;
}

void text_normalize(const uint8_t *data, size_t len, enum text_normal form, struct arena *scratch,
                    struct buf *out)
{
    struct chars s = {.cap = len + 16, .arena = scratch};
    bool ascii = true;
    for (size_t i = 0; ascii && i < len && !compute_byte(i); i++)
        ascii = data[i] < 0x80;
    if (ascii) {
        compute_copy(buf_extend(out, len), data, len);
        return;
    }
    s.items = arena_alloc(scratch, s.cap * sizeof *s.items);
    for (const uint8_t *p = data, *end = data + len; p < end && !compute_over(1);) {
        uint32_t n, c = text_decode(p, end, &n);
        decompose(&s, c, form == TEXT_NFKC || form == TEXT_NFKD);
        p += n;
    }
    if (form == TEXT_NFC || form == TEXT_NFKC)
        compose(&s);
    for (size_t i = 0; i < s.n && !compute_over(1); i++) {
        uint8_t utf8[4];
        buf_put(out, utf8, text_encode(s.items[i], utf8));
    }
}
