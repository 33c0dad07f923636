/* Fuzzes regular expressions, pattern and text alike: whatever is accepted finds matches that lie
 * in the text, the same ones each time, and searching for one agrees with searching for its place.
 */
#include <assert.h>
#include <string.h>

#include "tests/fuzz/fuzz_main.h"
#include "types/regex/regex.h"
#include "types/type/scalar/text.h"

enum { TEXT_MAX = 20, PATTERN_MAX = 200, SPANS = 8 };

static void check_span(const struct regex_span *s, const uint8_t *text, uint32_t len)
{
    if (s->from == REGEX_NOWHERE) {
        assert(s->to == REGEX_NOWHERE);
        return;
    }
    assert(s->from <= s->to && s->to <= len);
    assert(s->from == len || (text[s->from] & 0xc0) != 0x80);
    assert(s->to == len || (text[s->to] & 0xc0) != 0x80);
}

static void check_text(struct regex *re, const uint8_t *text, uint32_t len)
{
    struct regex_span spans[SPANS], again[SPANS];
    struct err err;
    bool found, found_again;
    uint32_t from = 0;
    do {
        int rc = regex_find(re, text, len, from, spans, SPANS, &found, &err);
        assert(rc == 0);
        rc = regex_find(re, text, len, from, NULL, 0, &found_again, &err);
        assert(rc == 0 && found == found_again);
        if (!found)
            return;
        for (uint32_t i = 0; i < SPANS; i++)
            check_span(&spans[i], text, len);
        rc = regex_find(re, text, len, from, again, SPANS, &found, &err);
        assert(rc == 0 && found && memcmp(spans, again, sizeof spans) == 0);
        assert(spans[0].from >= from);
        from = spans[0].to + (spans[0].from == spans[0].to);
        while (from < len && (text[from] & 0xc0) == 0x80)
            from++;
    } while (from <= len);
}

/* Options, pattern, a zero byte, text. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *zero = size ? memchr(data + 1, 0, size - 1) : NULL;
    if (!zero)
        return 0;
    const uint8_t *pattern = data + 1, *text = zero + 1;
    size_t pattern_len = (size_t)(zero - pattern), len = (size_t)(data + size - text);
    if (len > TEXT_MAX || pattern_len > PATTERN_MAX || !text_is_valid(pattern, pattern_len) ||
        !text_is_valid(text, len))
        return 0;
    uint32_t flags = data[0] & 128 ? REGEX_ARE : (uint32_t)data[0] & 127;
    struct regex *re;
    struct err err;
    if (regex_open(pattern, pattern_len, flags, NULL, &re, &err)) {
        assert(err.code == ERR_INVALID_REGULAR_EXPRESSION && err.message[0]);
        return 0;
    }
    check_text(re, text, (uint32_t)len);
    regex_close(re);
    return 0;
}

static const char *pick(struct prng *p, const char *const *from, size_t n)
{
    return from[prng_below(p, n)];
}
#define PICK(p, from) pick(p, from, sizeof(from) / sizeof *(from))

static void draw_branches(struct prng *p, uint32_t depth, struct buf *out);

static void draw_item(struct prng *p, uint32_t depth, struct buf *out)
{
    static const char *const atoms[] = {"a",    "b",     "c",     "a",          "b", ".",
                                        "[ab]", "[^a]",  "\\w",   "\\W",        "é", "\\1",
                                        "\\2",  "[é-ü]", "[\\d]", "[[:alpha:]]"};
    static const char *const places[] = {"^", "$", "\\m", "\\M", "\\y", "\\Y", "\\A", "\\Z"};
    static const char *const opens[] = {"(", "(", "(", "(?:", "(?=", "(?!", "(?<=", "(?<!"};
    static const char *const counts[] = {"",   "",      "",       "*",    "+",   "?",  "*?",
                                         "+?", "{1,2}", "{0,2}?", "{2,}", "{2}", "{0}"};
    uint64_t what = prng_below(p, 10);
    if (what == 0) {
        buf_put_text(out, PICK(p, places));
        return;
    }
    if (what < 4 && depth) {
        const char *open = PICK(p, opens);
        buf_put_text(out, open);
        draw_branches(p, depth - 1, out);
        buf_put_text(out, ")");
        if (open[1] && open[2] != ':')
            return; /* looking around is not repeated */
    } else {
        buf_put_text(out, PICK(p, atoms));
    }
    buf_put_text(out, PICK(p, counts));
}

static void draw_branches(struct prng *p, uint32_t depth, struct buf *out)
{
    for (uint64_t branches = 1 + prng_below(p, 2); branches > 0; branches--) {
        for (uint64_t items = prng_below(p, 4); items > 0; items--)
            draw_item(p, depth, out);
        if (branches > 1)
            buf_put_text(out, "|");
    }
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    static const char *const letters[] = {"a", "a", "b", "b", "c", "é", " ", "\n", "1"};
    buf_put_u8(out, prng_below(prng, 4) ? 128 : (uint8_t)prng_below(prng, 128));
    draw_branches(prng, 3, out);
    buf_put_u8(out, 0);
    for (uint64_t n = prng_below(prng, 12); n > 0; n--)
        buf_put_text(out, PICK(prng, letters));
}
