/* Tests that comparing two texts directly gives the order of their sort keys, and that the table of
 * Latin characters gives the same keys as ICU. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/encoding/key.h"
#include "base/prng.h"
#include "types/type/collator_latin.h"
#include "types/type/collator_order.h"
#include "types/type/scalar/text.h"

static const char *const collations[] = {
    "den-US",
    "dfr-CA",
    "dcs",
    "dda",
    "dhu",
    "dth",
    "dja",
    "dvi",
    "dru",
    "dzh",
    "dko",
    "dar-u-kn",
    "dda-u-kk-ka-shifted",
    "dde-u-co-phonebk",
    "den-u-kn",
    "den-u-ka-shifted",
    "den-US@colAlternate=shifted;colReorder=zzzz;kv=symbol",
    "des\n[alternate shifted][maxVariable symbol]&[before 1]0<' '",
    "den-u-kr-cyrl-latn-digit",
    "nund-u-ks-level2",
    "nund-u-ks-level1-kc"};

/* The pieces include contractions, expansions, combining marks and ignorable characters. */
static void add_pieces(struct prng *p, struct buf *text)
{
    static const char *const pieces[] = {
        "a",      "A",      "c",      "h",      "s",      "z",         "l",      "0",      "1",
        "9",      " ",      "-",      "\x01",   "\u00e4", "\u00df",    "\u00b7", "\u0301", "\u0306",
        "\u0308", "\u030a", "\u0323", "\u0438", "\u0439", "\u0e40",    "\u0e01", "\u30ab", "\u30fc",
        "\uac00", "\u0661", "\u0627", "\u0653", "\u0bc6", "\u0bbe",    "\u0fb2", "\u0f71", "\u0f80",
        "\u1100", "\u1161", "\u2019", "\u200d", "\uffff", "\U0001f600"};
    for (uint64_t left = prng_below(p, 4); left; left--)
        buf_put_text(text, pieces[prng_below(p, sizeof pieces / sizeof *pieces)]);
}

static void check_pair(const struct collator_order *order, uint64_t seed)
{
    struct buf texts[2] = {0}, keys[2] = {0};
    struct bytes_view views[2];
    struct err err;
    struct prng p;
    prng_init(&p, seed);
    add_pieces(&p, &texts[0]);
    buf_put_text(&texts[1], buf_text(&texts[0]));
    for (int i = 0; i < 2; i++) {
        add_pieces(&p, &texts[i]);
        views[i] = view_of(buf_text(&texts[i]), (uint32_t)texts[i].len);
        assert_int_equal(collator_put_key(&order->exact, TYPE_TEXT, &views[i], &keys[i], &err), 0);
    }
    int32_t got, wanted = key_compare(keys[0].data, keys[0].len, keys[1].data, keys[1].len);
    assert_int_equal(collator_order_compare(order, &views[0], &views[1], &got, &err), 0);
    if (got != (wanted > 0) - (wanted < 0))
        fail_msg("%s: \"%s\" and \"%s\"", order->rules, buf_text(&texts[0]), buf_text(&texts[1]));
    for (int i = 0; i < 2; i++) {
        buf_done(&texts[i]);
        buf_done(&keys[i]);
    }
}

static void order_is_that_of_keys(void **state)
{
    const char *seeds = getenv("SEEDS");
    uint64_t seed_count = seeds ? strtoull(seeds, NULL, 10) : 20000;
    struct collator_order order = {0};
    for (size_t i = 0; i < sizeof collations / sizeof *collations; i++) {
        struct bytes_view rules = view_of(collations[i], (uint32_t)strlen(collations[i]));
        struct err err;
        assert_int_equal(collator_order_open(&order, &rules, &err), 0);
        for (uint64_t seed = 0; seed < seed_count; seed++)
            check_pair(&order, seed);
    }
    collator_order_close(&order);
}

static void latin_keys_equal_those_of_icu(void **state)
{
    static const char *const locales[] = {
        "len_US@colAlternate=shifted;colReorder=zzzz;kv=symbol",
        "les\n[alternate shifted][maxVariable symbol]&[before 1]0<' '",
        "len_US",
        "lsv",
        "lcs",
        "lhu",
        "lvi",
        "lpl",
        "lru",
        "ltr",
        "lth",
        "lja",
        "lda",
        "llt",
        "lhr",
        "lde-u-co-phonebk",
        "len-u-kr-latn-digit",
        "len\n&z<abc<<q<<<r &a<<b|c"};
    struct prng p;
    struct err err;
    struct buf text = {0}, fast = {0}, wanted = {0};
    prng_init(&p, 1);
    for (size_t i = 0; i < sizeof locales / sizeof *locales; i++) {
        struct collator c;
        assert_int_equal(collator_open(&c, locales[i], &err), 0);
        struct collator plain = {.library = c.library, .icu = c.icu};
        int built = 0;
        for (int round = 0; c.latin && round < 10000; round++) {
            buf_reset(&text);
            buf_reset(&fast);
            buf_reset(&wanted);
            uint64_t length_max = round % 8 ? 8 : round % 500 ? 300 : 20000;
            for (uint64_t left = prng_below(&p, length_max); left; left--) {
                uint8_t bytes[4];
                uint64_t code = prng_below(&p, round % 8 ? 2 : 60)
                                    ? 'a' + prng_below(&p, 8)
                                    : 1 + prng_below(&p, round % 3 ? 0x260 : 0x7f);
                if (length_max > 300 && code > 'h') /* Few of them would otherwise be built. */
                    code = round % 3 ? 0xe9 : 'A';
                if (!prng_below(&p, length_max > 8 ? 200 : 20))
                    code = 0x2010 + prng_below(&p, 0x18);
                buf_put(&text, bytes, text_encode((uint32_t)code, bytes));
            }
            struct bytes_view view = view_of(buf_text(&text), (uint32_t)text.len);
            if (!collator_latin_put_key(c.latin, view_data(&view), view.len, &fast))
                continue;
            assert_int_equal(collator_put_key(&plain, TYPE_TEXT, &view, &wanted, &err), 0);
            assert_int_equal(key_compare(fast.data, fast.len, wanted.data, wanted.len), 0);
            built++;
        }
        assert_true(i > 0 || built > 8000);
        collator_close(&c);
    }
    buf_done(&text);
    buf_done(&fast);
    buf_done(&wanted);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(latin_keys_equal_those_of_icu),
                                       cmocka_unit_test(order_is_that_of_keys)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
