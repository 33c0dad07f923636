/* test_json_split.c: tests the splitting of JSON, and the decoding of the strings that it finds. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json/json.h"
#include "base/json/json_split.h"

/* In `expected`, a bar follows each item, and an exclamation mark means that the text is bad. */
static void check_items(const char *text, bool allows_final_comma, const char *expected)
{
    struct json_split s = json_split_open(text, text + strlen(text), *text == '{' ? '{' : '[');
    struct buf found = {0};
    s.allows_final_comma = allows_final_comma;
    while (json_split_next(&s))
        buf_printf(&found, "%.*s|", (int)s.len, s.item);
    buf_put(&found, "!", s.is_bad);

    assert_false(json_split_next(&s));
    assert_string_equal(buf_text(&found), expected);
    buf_done(&found);
}

static void test_items(void **state)
{
    check_items(" [ ] ", false, "");
    check_items("[1e+400 , NaN,\"\\\"]\",[{}]]", false, "1e+400|NaN|\"\\\"]\"|[{}]|");
    check_items("{\"a\" : 1,}", true, "\"a\"|1|");
    check_items("{\"a\" : 1,}", false, "\"a\"|1|!");
    check_items("{\"a\":}", true, "\"a\"|!");
    check_items("{\"a\"}", true, "\"a\"|!");
    check_items("{a:1}", true, "!");
    check_items("[,]", true, "!");
    check_items("[1 2]", true, "1|!");
    check_items("[1}", true, "1|!");
    check_items("[1] 2", true, "1|!");
    check_items("", true, "!");
}

static void test_every_prefix_is_bad(void **state)
{
    char text[] = "{\"a\\\\\": [1, {}], \"b\": 2}";
    for (size_t len = strlen(text); len--;)
        for (int is_terminated = 0; is_terminated < 2; is_terminated++) {
            if (is_terminated)
                text[len] = 0;
            struct json_split s = json_split_open(text, is_terminated ? NULL : text + len, '{');
            while (json_split_next(&s))
                assert_true(s.item + s.len <= text + len);
            assert_true(s.is_bad);
        }
}

static void test_unquote(void **state)
{
    static const char valid[] = "\"a\t\\n\\u00E9\\ud83d\\ude00z\"";
    static const char *const invalid[] = {"\"\\u0000\"", "\"\\ud83d\"", "\"\\ud83dx\\ude00\"",
                                          "\"\\ude00\"", "\"\\u12\"",   "\"\\q\""};
    struct buf out = {0};
    buf_put_text(&out, ">");
    assert_true(json_unquote(valid, strlen(valid), &out));
    assert_string_equal(buf_text(&out), ">a\t\n\u00e9\U0001f600z");

    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++)
        assert_false(json_unquote(invalid[i], strlen(invalid[i]), &out));
    buf_done(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_items),
                                       cmocka_unit_test(test_every_prefix_is_bad),
                                       cmocka_unit_test(test_unquote)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
