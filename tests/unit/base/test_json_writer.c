/* Tests that formats and members give valid JSON for any text. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/json_writer.h"

static void escapes_only_quoted_arguments(void **state)
{
    struct buf out = {0};
    const char *missing = *state;
    json_printf(&out, "[\"%s\",\"%s\",%s,%.*s,%d,%llu,%zu,\"%04llx\",%.*f,%g%c", "a\"\n%d", missing,
                "\"raw\"", 1, "12", -1, 1ULL << 63, sizeof(char), 255ULL, 1, 0.5, 2.0, ']');
    assert_string_equal(
        buf_text(&out),
        "[\"a\\\"\\u000a%d\",null,\"raw\",1,-1,9223372036854775808,1,\"00ff\",0.5,2]");
    buf_done(&out);
}

static void separates_members(void **state)
{
    struct buf out = {0};
    buf_put_text(&out, "{");
    json_put_member(&out, "absent", NULL);
    json_put_member(&out, "a", "{");
    json_put_member(&out, "b", "");
    assert_string_equal(buf_text(&out), "{\"a\":\"{\",\"b\":\"\"");
    buf_done(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(escapes_only_quoted_arguments),
                                       cmocka_unit_test(separates_members)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
