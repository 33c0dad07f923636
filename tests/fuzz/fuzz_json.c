/* Fuzzes JSON text: what json takes jsonb takes too (but for escapes without a character); its
 * text reads back as the same value, whose key and order agree, and whose parts are where the
 * reader sees them. */
#include <assert.h>
#include <string.h>

#include "tests/fuzz/fuzz_main.h"
#include "types/type/jsonb.h"
#include "types/type/scalar/text.h"

/* Each member and item is found again by its key or place. */
static void check_parts(struct jsonb v)
{
    struct jsonb_walk w;
    jsonb_walk_open(&w, v);
    for (enum json_event e; (e = jsonb_walk_next(&w)) != JSON_DONE;) {
        uint32_t n = e == JSON_OBJECT ? jsonb_count(w.node) : 0, at;
        for (uint32_t i = 0; i < n; i++) {
            struct jsonb key = jsonb_key(w.node, i);
            assert(jsonb_find(w.node, key.at, key.len, &at) && at == i);
        }
    }
    jsonb_walk_close(&w);
}

static void check_value(const struct datum *d, struct arena *arena)
{
    struct err err;
    struct datum again;
    struct buf text = {0}, key = {0}, key_again = {0};
    struct jsonb v = jsonb_of(&d->u.bytes);
    bool contains;
    assert(jsonb_out(v, false, &text, &err) == 0);
    assert(jsonb_in((const char *)text.data, text.len, arena, &again, &err) == 0);
    assert(view_equal(&d->u.bytes, &again.u.bytes));
    if (text.len < 10000) { /* indented, a deep one takes its depth squared */
        buf_reset(&text);
        assert(jsonb_out(v, true, &text, &err) == 0);
        assert(json_check(text.data, text.len, &err) == 0);
    }
    assert(jsonb_compare(v, jsonb_of(&again.u.bytes)) == 0);
    assert(jsonb_contains(v, v, &contains, &err) == 0 && contains);
    jsonb_key_append(v, &key);
    jsonb_key_append(jsonb_of(&again.u.bytes), &key_again);
    assert(key.len == key_again.len && memcmp(key.data, key_again.data, key.len) == 0);
    check_parts(v);
    buf_done(&text);
    buf_done(&key);
    buf_done(&key_again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    struct err err;
    struct datum d;
    if (!text_is_valid(data, size))
        return 0;
    arena_init(&arena, NULL);
    int is_json = json_check(data, size, &err);
    int rc = jsonb_in((const char *)data, size, &arena, &d, &err);
    assert(rc == 0 || err.message[0]);
    assert(is_json == 0 || rc != 0);
    if (rc == 0)
        check_value(&d, &arena);
    arena_done(&arena);
    return 0;
}

/* Random documents, some of them as deep as they may be and one level more. */
static void draw_value(struct prng *p, uint32_t depth, struct buf *out)
{
    static const char *const scalars[] = {"null",
                                          "true",
                                          "false",
                                          "0",
                                          "-1.50",
                                          "1e3",
                                          "12345678901234567890",
                                          "\"\"",
                                          "\"a\"",
                                          "\"\\u00e9\"",
                                          "\"\\n\\\"\"",
                                          "1.0",
                                          "\"é\"",
                                          "\"\\ud83d\\ude00\"",
                                          "\"\\u0000\""};
    uint64_t what = prng_below(p, depth ? 4 : 2);
    if (what < 2) {
        buf_put_text(out, scalars[prng_below(p, sizeof scalars / sizeof *scalars)]);
        return;
    }
    buf_put_u8(out, what == 2 ? '[' : '{');
    for (uint64_t i = 0, n = prng_below(p, 5); i < n; i++) {
        buf_put_text(out, i ? ", " : " ");
        if (what == 3)
            buf_printf(out, "\"%c%c\" : ", (int)('a' + prng_below(p, 3)),
                       (int)('a' + prng_below(p, 2)));
        draw_value(p, depth - 1, out);
    }
    buf_put_u8(out, what == 2 ? ']' : '}');
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    if (prng_below(prng, 200)) {
        draw_value(prng, 6, out);
        return;
    }
    uint32_t depth = JSON_DEPTH_MAX + (uint32_t)prng_below(prng, 2);
    bool objects = prng_below(prng, 2);
    for (uint32_t i = 0; i < depth; i++)
        buf_put_text(out, objects ? "{\"a\":" : "[");
    buf_put_u8(out, '1');
    for (uint32_t i = 0; i < depth; i++)
        buf_put_u8(out, objects ? '}' : ']');
}
